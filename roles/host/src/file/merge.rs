//! Merges several host files into one host. Files that are valid one by one can still conflict with
//! each other.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use hivemind_base::text_file;

use hivemind_base::toml_reader::line_and_column;
use hivemind_sections::catalog::ServiceKey;
use hivemind_sections::limits::{
    MAX_ADDRESSES, MAX_DNS_TAGS, MAX_HEADERS_PER_HOST, MAX_INSTANCES, MAX_RECORDS, MAX_ROUTES,
    MAX_SERVER_NAMES_PER_HOST,
};
use hivemind_sections::{DnsRecord, DnsSection, HostSection, HttpRoutes};
use hivemind_types::ids::NodeName;

use super::derived_names::{DerivedNames, RecordConflict};
use super::dns_records::describe;
use super::error::{FileProblem, HostFileError};
use super::error_list::{ErrorList, locate};
use super::rules::HostFileRules;
use super::service_definitions::ServiceDefinitions;
use super::services::repeated_id;
use super::{EntryOffsets, HostDefinition, ParsedHost, parse_host};

/// The name of the host file in the data directory, which has the services that were registered
/// with `hivemind service`.
pub const REGISTERED_SERVICES_FILE: &str = "host-services.toml";

/// A valid file that describes the host or a part of it.
#[derive(Debug)]
pub(crate) struct ParsedFile {
    path: PathBuf,
    /// Needed for the line numbers of later errors.
    text: String,
    host: HostDefinition,
    offsets: EntryOffsets,
}

impl ParsedFile {
    /// Parses a file that describes the host `name`.
    ///
    /// # Errors
    /// Those of [`parse`](super::parse), and an error if the file names another host.
    pub(crate) fn parse(
        path: &Path,
        bytes: &[u8],
        name: &NodeName,
        rules: &HostFileRules,
    ) -> Result<ParsedFile, Vec<HostFileError>> {
        let ParsedHost { host, offsets, .. } = parse_host(path, bytes, Some(name), rules)?;
        let text = text_file::decode(bytes).expect("a parsed file is text");
        Ok(ParsedFile {
            path: path.to_owned(),
            text: text.into_owned(),
            host,
            offsets,
        })
    }

    /// Whether this file has the registered services.
    fn is_registered(&self) -> bool {
        self.path
            .file_name()
            .is_some_and(|name| name == REGISTERED_SERVICES_FILE)
    }

    /// `file:line` of a service, if this file defines it.
    #[cfg(feature = "io")]
    pub(crate) fn location_of(&self, service: &ServiceKey) -> Option<String> {
        let mut services = self
            .host
            .services
            .entries
            .iter()
            .zip(&self.offsets.services);
        services
            .find(|(one, _)| one.key() == *service)
            .map(|(_, offset)| self.location(*offset))
    }

    /// `file:line` of a byte offset.
    fn location(&self, offset: usize) -> String {
        format!(
            "{}:{}",
            self.path.display(),
            line_and_column(&self.text, offset).0
        )
    }
}

/// The errors that only show when a file is merged with others, by file.
#[derive(Default)]
struct Conflicts(BTreeMap<PathBuf, ErrorList>);

impl Conflicts {
    fn add(&mut self, file: &ParsedFile, offset: usize, key: String, problem: FileProblem) {
        let errors = self.0.entry(file.path.clone()).or_default();
        errors.add(offset, key, problem);
    }
}

/// The origin of a record: its file, its index there, and its byte offset.
type RecordOrigin<'a> = (&'a ParsedFile, usize, usize);

/// Merges `files`, in their order, into the host `name`. The same address may appear in several
/// files.
///
/// # Errors
/// All conflicts between the files, by file and line, at most [`MAX_ERRORS`](super::MAX_ERRORS) per file. A conflict
/// is reported for the later file.
pub(crate) fn merge(
    name: &NodeName,
    files: &[&ParsedFile],
    rules: &HostFileRules,
) -> Result<HostDefinition, Vec<HostFileError>> {
    let mut errors = Conflicts::default();
    let host = merge_addresses(files, &mut errors);
    let services = merge_services(files, &mut errors);
    let http = merge_routes(files, &mut errors);
    let (origins, records): (Vec<RecordOrigin<'_>>, Vec<&DnsRecord>) =
        merge_records(files, &mut errors).into_iter().unzip();
    let derived_names = DerivedNames::new(name, rules);
    for (index, conflict) in derived_names.conflicts(&records) {
        let (file, index_in_file, offset) = origins[index];
        let name = records[index].name.clone();
        let location = |other: usize| origins[other].0.location(origins[other].2);
        let problem = match conflict {
            RecordConflict::Problem(problem) => problem,
            RecordConflict::DuplicateOf(other) => FileProblem::DuplicateRecordInOtherFile {
                location: location(other),
            },
            RecordConflict::CnameAfterRecord(other) | RecordConflict::RecordAfterCname(other) => {
                FileProblem::CnameConflictInOtherFile {
                    name,
                    other: describe(records[other]),
                    location: location(other),
                }
            }
        };
        errors.add(file, offset, format!("dns[{index_in_file}]"), problem);
    }
    let dns = DnsSection {
        records: records.into_iter().cloned().collect(),
    };
    let host = HostDefinition {
        name: name.clone(),
        host,
        services,
        http,
        dns,
    };
    for (key, problem) in host.oversized_parts() {
        if let Some(last_file) = files.iter().rfind(|file| file.offsets.has(key)) {
            errors.add(last_file, 0, String::new(), problem);
        }
    }
    if errors.0.is_empty() {
        return Ok(host);
    }
    let errors_of = |file: &&ParsedFile| {
        let errors = errors.0.remove(&file.path).unwrap_or_default();
        locate(errors, &file.path, &file.text)
    };
    Err(files.iter().flat_map(errors_of).collect())
}

fn merge_addresses(files: &[&ParsedFile], errors: &mut Conflicts) -> HostSection {
    let mut addresses = Vec::new();
    for file in files {
        for (index, (address, offset)) in file
            .host
            .host
            .addresses
            .iter()
            .zip(&file.offsets.addresses)
            .enumerate()
        {
            if addresses.contains(address) {
                continue;
            }
            if addresses.len() == MAX_ADDRESSES {
                let problem = FileProblem::TooManyInHost {
                    what: "addresses",
                    max: MAX_ADDRESSES,
                };
                errors.add(file, *offset, format!("addresses[{index}]"), problem);
                return HostSection { addresses };
            }
            addresses.push(*address);
        }
    }
    HostSection { addresses }
}

fn merge_services(files: &[&ParsedFile], errors: &mut Conflicts) -> ServiceDefinitions {
    let mut services = ServiceDefinitions::default();
    let mut seen: BTreeMap<ServiceKey, (&ParsedFile, usize)> = BTreeMap::new();
    let mut tag_count = 0;
    let mut error_at = |file: &ParsedFile, index: usize, problem| {
        let key = format!("service[{index}]");
        errors.add(file, file.offsets.services[index], key, problem);
    };
    for file in files {
        for (index, service) in file.host.services.entries.iter().enumerate() {
            if let Some(&(first_file, first_index)) = seen.get(&service.key()) {
                let also_registered = FileProblem::AlsoRegistered {
                    service: service.key().to_string(),
                };
                // The error names the file that a person can edit.
                if first_file.is_registered() {
                    error_at(file, index, also_registered);
                } else if file.is_registered() {
                    error_at(first_file, first_index, also_registered);
                } else {
                    let location = first_file.location(first_file.offsets.services[first_index]);
                    let repeated = FileProblem::DuplicateServiceInOtherFile {
                        name: service.name.clone(),
                        port: service.port,
                        location,
                    };
                    error_at(file, index, repeated_id(service).unwrap_or(repeated));
                }
                continue;
            }
            seen.insert(service.key(), (*file, index));
            tag_count += service.dns_tag_count();
            let limits = [
                ("services", seen.len(), MAX_INSTANCES),
                ("tags", tag_count, MAX_DNS_TAGS),
            ];
            if let Some((what, _, max)) = limits.into_iter().find(|(_, count, max)| count > max) {
                error_at(file, index, FileProblem::TooManyInHost { what, max });
                return services;
            }
            services.entries.push(service.clone());
        }
        services
            .checks
            .extend_from_slice(&file.host.services.checks);
    }
    services
}

fn merge_routes(files: &[&ParsedFile], errors: &mut Conflicts) -> HttpRoutes {
    let mut merged = HttpRoutes::default();
    let mut name_count = 0;
    let mut header_count = 0;
    let mut seen: BTreeMap<(&str, &str), (&ParsedFile, usize)> = BTreeMap::new();
    for file in files {
        for (index, (route, offset)) in file
            .host
            .http
            .section
            .routes
            .iter()
            .zip(&file.offsets.routes)
            .enumerate()
        {
            let key = format!("http[{index}]");
            if merged.section.routes.len() == MAX_ROUTES {
                let problem = FileProblem::TooManyInHost {
                    what: "HTTP routes",
                    max: MAX_ROUTES,
                };
                errors.add(file, *offset, key, problem);
                return merged;
            }
            name_count += route.names.len();
            header_count += route.names.len() * route.headers.len();
            let limits = [
                ("server names", name_count, MAX_SERVER_NAMES_PER_HOST),
                (
                    "headers, for each server name,",
                    header_count,
                    MAX_HEADERS_PER_HOST,
                ),
            ];
            if let Some((what, _, max)) = limits.into_iter().find(|(_, count, max)| count > max) {
                errors.add(file, *offset, key, FileProblem::TooManyInHost { what, max });
                return merged;
            }
            for name in &route.names {
                if let Some((first_file, first_offset)) =
                    seen.insert((name, &route.path), (*file, *offset))
                {
                    let route = format!("{name}{}", route.path);
                    let location = first_file.location(first_offset);
                    let problem = FileProblem::DuplicateRouteInOtherFile { route, location };
                    errors.add(file, *offset, key.clone(), problem);
                }
            }
            merged.push_from(&file.host.http, index);
        }
    }
    merged
}

fn merge_records<'a>(
    files: &[&'a ParsedFile],
    errors: &mut Conflicts,
) -> Vec<(RecordOrigin<'a>, &'a DnsRecord)> {
    let mut records = Vec::new();
    for file in files {
        for (index, (record, offset)) in file
            .host
            .dns
            .records
            .iter()
            .zip(&file.offsets.records)
            .enumerate()
        {
            if records.len() == MAX_RECORDS {
                let problem = FileProblem::TooManyInHost {
                    what: "records",
                    max: MAX_RECORDS,
                };
                errors.add(file, *offset, format!("dns[{index}]"), problem);
                return records;
            }
            records.push(((*file, index, *offset), record));
        }
    }
    records
}
