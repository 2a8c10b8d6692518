//! Parses and checks host files. The format is documented in `docs/reference/host-files.md`.
//! A test generates its tables from the `TYPE: MEANING` comments in each list named `KEYS`.
//!
//! This module does not access the file system: [`parse`] takes the bytes of a file, and returns a
//! [`HostDefinition`] or all errors in the file.

pub(crate) mod check_request;
mod check_tables;
pub(crate) mod check_url;
mod derived_names;
mod dns_records;
mod error;
mod error_list;
mod health_check;
mod host_definition;
mod http_routes;
mod merge;
mod rules;
mod service_definitions;
mod services;
mod table_reader;

use std::net::IpAddr;
use std::path::Path;

use hivemind_base::text_file::{self, NotText};
use hivemind_base::toml_reader::{self, line_and_column};
use hivemind_sections::limits::{MAX_ADDRESSES, invalid_address_reason};
use hivemind_sections::{DnsSection, HostSection, dns_names};
use hivemind_types::ids::NodeName;
use toml::de::DeTable;

pub use error::{FileProblem, HostFileError};
pub use hivemind_base::toml_reader::MAX_ERRORS;
pub use host_definition::HostDefinition;
pub use rules::{HostFileRules, ZoneError};
pub use service_definitions::ServiceDefinitions;

use derived_names::DerivedNames;
use error_list::{ErrorList, locate};
pub use merge::REGISTERED_SERVICES_FILE;
pub(crate) use merge::{ParsedFile, merge};
use table_reader::TableReader;

/// The top-level keys. All are optional, but a file needs at least one.
const KEYS: [&str; 5] = [
    // string: The host name, which must be the node's name (the default). One DNS label: 1 to 63
    // characters of `a-z`, `0-9` and `-`, without a hyphen at either end.
    "name",
    // array of strings: IPv4 and IPv6 addresses, without port or prefix length. Default: the
    // address at which other nodes reach the host.
    "addresses",
    // array of tables: The service instances on the host.
    "service",
    // array of tables: The routes for the reverse proxies.
    "http",
    // array of tables: Additional DNS records.
    "dns",
];

/// Maximum size of a host file, in bytes.
pub const MAX_FILE: usize = 512 << 10;

/// Parses a host file. `file` is its path in error messages. The file name without `.toml` is the
/// default host name.
///
/// # Errors
/// All errors in the file, in the order of its lines, at most [`MAX_ERRORS`]. If the file is not
/// valid TOML, only the first syntax error: what follows it cannot be interpreted reliably.
pub fn parse(
    file: &Path,
    bytes: &[u8],
    rules: &HostFileRules,
) -> Result<HostDefinition, Vec<HostFileError>> {
    parse_host(file, bytes, None, rules).map(|parsed| parsed.host)
}

/// Parses the keys `check…` of `entry`, which are the whole TOML text.
#[cfg(feature = "io")]
pub(crate) fn parse_checks(
    entry: hivemind_sections::catalog::ServiceEntry,
    text: &str,
) -> Result<ServiceDefinitions, Vec<HostFileError>> {
    let mut errors = ErrorList::default();
    let syntax_error = |error: toml::de::Error| FileProblem::Syntax {
        message: error.message().to_owned(),
    };
    let document = DeTable::parse(text)
        .map_err(|error| vec![HostFileError::of_file(Path::new(""), syntax_error(error))])?;
    let table = TableReader::new(
        document.get_ref(),
        0,
        String::new(),
        &health_check::KEYS,
        &mut errors,
    );
    let checks = health_check::read(&table, &entry, &mut errors);
    if !errors.is_empty() {
        return Err(locate(errors, Path::new(""), text));
    }
    Ok(ServiceDefinitions {
        entries: vec![entry],
        checks,
    })
}

/// The content of a host file, with the positions that later errors need.
#[derive(Clone, Debug)]
pub(crate) struct ParsedHost {
    pub(crate) host: HostDefinition,
    /// Line and column of `name`, or the start of the file if it has none.
    pub(crate) name_location: (usize, usize),
    pub(crate) offsets: EntryOffsets,
}

/// Where each entry of a host file starts, in bytes. The order is that of the entries.
#[derive(Clone, Debug)]
pub(crate) struct EntryOffsets {
    pub(crate) addresses: Vec<usize>,
    pub(crate) services: Vec<usize>,
    pub(crate) routes: Vec<usize>,
    pub(crate) records: Vec<usize>,
}

impl EntryOffsets {
    /// Whether the file has entries with this key.
    fn has(&self, key: &str) -> bool {
        [
            ("service", &self.services),
            ("http", &self.routes),
            ("dns", &self.records),
        ]
        .iter()
        .any(|(known, offsets)| *known == key && !offsets.is_empty())
    }
}

/// Like [`parse`], but also returns positions. If `expected_name` is given, the file must describe
/// that host.
pub(crate) fn parse_host(
    file: &Path,
    bytes: &[u8],
    expected_name: Option<&NodeName>,
    rules: &HostFileRules,
) -> Result<ParsedHost, Vec<HostFileError>> {
    let file_error = |problem| HostFileError::of_file(file, problem);
    if bytes.len() > MAX_FILE {
        return Err(vec![file_error(FileProblem::TooLarge {
            size: bytes.len() as u64,
            max: MAX_FILE,
        })]);
    }
    let text = &*text_file::decode(bytes).map_err(|NotText { offset, .. }| {
        let line = bytes[..offset]
            .iter()
            .filter(|&&byte| byte == b'\n')
            .count()
            + 1;
        vec![HostFileError {
            line,
            ..file_error(FileProblem::NotUtf8 { offset })
        }]
    })?;
    let mut errors = ErrorList::default();
    let (document, syntax_error) = toml_reader::parse(text);
    if let Some((offset, message)) = syntax_error {
        errors.add(offset, "", FileProblem::Syntax { message });
        return Err(locate(errors, file, text));
    }
    // An editor may have truncated the file in order to save it. A file with comments is intended.
    if text.trim().is_empty() {
        return Err(vec![file_error(FileProblem::Empty)]);
    }
    let table = TableReader::new(&document, 0, String::new(), &KEYS, &mut errors);
    match read_host(file, text, &table, expected_name, rules, &mut errors) {
        Some((host, offsets)) if errors.is_empty() => {
            let name_location =
                line_and_column(text, table.optional("name").map_or(0, |field| field.offset));
            Ok(ParsedHost {
                host,
                name_location,
                offsets,
            })
        }
        Some(_) | None => Err(locate(errors, file, text)),
    }
}

/// The value of `name` in a file that may have any errors in other lines.
#[cfg(feature = "io")]
pub(crate) fn declared_name(bytes: &[u8]) -> Option<String> {
    let text = text_file::decode(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes));
    let mut top_level = text
        .lines()
        .take_while(|line| !line.trim_start().starts_with('['));
    top_level.find_map(|line| {
        Some(
            DeTable::parse(line)
                .ok()?
                .get_ref()
                .get("name")?
                .get_ref()
                .as_str()?
                .to_owned(),
        )
    })
}

fn read_host(
    file: &Path,
    text: &str,
    table: &TableReader<'_>,
    expected_name: Option<&NodeName>,
    rules: &HostFileRules,
    errors: &mut ErrorList,
) -> Option<(HostDefinition, EntryOffsets)> {
    let name = read_name(file, table, expected_name, rules, errors);
    let (address_offsets, addresses): (Vec<usize>, Vec<_>) =
        read_addresses(table, errors).into_iter().unzip();
    let services = services::read(table, rules, errors);
    let routes = http_routes::read(table, errors);
    let records = dns_records::read(table, rules, errors);
    let name = name?;
    let derived_names = DerivedNames::new(&name, rules);
    dns_records::check_conflicts(text, table, &records, &derived_names, errors);
    let record_offsets = records.iter().map(|entry| entry.offset).collect();
    let offsets = EntryOffsets {
        addresses: address_offsets,
        services: services.offsets,
        routes: routes.offsets,
        records: record_offsets,
    };
    let records = records.into_iter().map(|entry| entry.record).collect();
    let host = HostDefinition {
        name,
        host: HostSection { addresses },
        services: services.definitions,
        http: routes.http,
        dns: DnsSection { records },
    };
    if errors.is_empty() {
        for (key, problem) in host.oversized_parts() {
            table.error(key, problem, errors);
        }
    }
    Some((host, offsets))
}

/// The host name: from `name`, otherwise the expected name, otherwise from the file name.
fn read_name(
    file: &Path,
    table: &TableReader<'_>,
    expected_name: Option<&NodeName>,
    rules: &HostFileRules,
    errors: &mut ErrorList,
) -> Option<NodeName> {
    let (offset, name) = match (table.optional("name"), expected_name) {
        (Some(field), _) => {
            let text = field.string("`name = \"web1\"`", errors)?;
            (
                field.offset,
                dns_names::parse_label(text, dns_names::MAX_LABEL)
                    .map_err(FileProblem::InvalidName),
            )
        }
        (None, Some(expected)) => return Some(expected.clone()),
        (None, None) => {
            let stem = file.file_stem().unwrap_or_default().to_string_lossy();
            let name = dns_names::parse_label(&stem, dns_names::MAX_LABEL);
            (
                0,
                name.map_err(|error| FileProblem::InvalidFileName {
                    reason: error.to_string(),
                }),
            )
        }
    };
    let checked = name.and_then(
        |name| match (expected_name, rules.reserved_pattern(&name)) {
            (Some(expected), _) if *expected != name => Err(FileProblem::WrongHostName {
                name: name.to_string(),
                expected: expected.to_string(),
            }),
            (_, Some(pattern)) => Err(FileProblem::ReservedName {
                name: name.to_string(),
                pattern,
            }),
            (_, None) => Ok(name),
        },
    );
    checked
        .map_err(|problem| errors.add(offset, "name", problem))
        .ok()
}

/// The addresses, with their byte offsets.
fn read_addresses(table: &TableReader<'_>, errors: &mut ErrorList) -> Vec<(usize, IpAddr)> {
    let example = "`addresses = [\"10.0.0.11\", \"fd00::11\"]`";
    let Some(field) = table.optional("addresses") else {
        return Vec::new();
    };
    let mut addresses: Vec<(usize, IpAddr)> = Vec::new();
    for entry in field.entries(MAX_ADDRESSES, example, errors) {
        let Some(text) = entry.string(example, errors) else {
            continue;
        };
        match parse_address(text) {
            Ok(address) if addresses.iter().any(|(_, known)| *known == address) => {
                entry.error(
                    FileProblem::DuplicateAddress {
                        address: address.to_string(),
                    },
                    errors,
                );
            }
            Ok(address) => addresses.push((entry.offset, address)),
            Err(problem) => entry.error(problem, errors),
        }
    }
    addresses
}

fn parse_address(text: &str) -> Result<IpAddr, FileProblem> {
    let address: IpAddr = text.parse().map_err(|_| FileProblem::MalformedAddress {
        text: text.to_owned(),
    })?;
    if let IpAddr::V6(v6) = address
        && let Some(ipv4) = v6.to_ipv4_mapped()
    {
        return Err(FileProblem::MappedAddress {
            address: address.to_string(),
            ipv4: ipv4.to_string(),
        });
    }
    match invalid_address_reason(address) {
        Some(what) => Err(FileProblem::InvalidAddress {
            address: address.to_string(),
            what,
        }),
        None => Ok(address),
    }
}
