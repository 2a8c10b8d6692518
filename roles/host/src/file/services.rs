//! Reads the `[[service]]` entries of a host file.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hivemind_sections::catalog::ServiceEntry;
use hivemind_sections::catalog::names::{self, ServiceNames};
use hivemind_sections::limits::{
    MAX_DNS_TAGS, MAX_INSTANCES, MAX_TAGS_PER_SERVICE, MAX_WEIGHT, invalid_address_reason,
};
use hivemind_sections::{DEFAULT_WEIGHT, WhenAllFail};
use toml::de::DeValue;

use super::check_tables;
use super::derived_names::check_length;
use super::error::FileProblem;
use super::error_list::ErrorList;
use super::health_check;
use super::rules::HostFileRules;
use super::service_definitions::ServiceDefinitions;
use super::table_reader::{Field, TableReader};

/// The keys of a service instance, apart from those of its health check. A host can have several
/// instances of a service, with different ports or ids.
const KEYS: [&str; 8] = [
    // string, required: At most 62 letters and digits, with `-`, `_` or `.` between them.
    "name",
    // integer: 1 to 65535. Without it, the service is a worker, and needs a health check.
    "port",
    // string: Identifies the instance on its host. Default: the service's DNS label and port, such
    // as `web:8080`.
    "id",
    // string: An IP address or a host name. Default: the host's addresses.
    "address",
    // array of strings: At most 32, each of one line.
    "tags",
    // table of strings: Any metadata, such as `{ version = "2" }`.
    "meta",
    // integer: The share of requests relative to other instances, 1 to 256. A and AAAA responses
    // ignore it. Default: 1.
    "weight",
    // string: What clients get if no instance is healthy: `"all"` instances (the default), or an
    // `"empty"` response.
    "when_all_fail",
];
const META_EXAMPLE: &str = "`meta = { version = \"2\" }`";
const EXAMPLE: &str = "`[[service]]` with `name = \"web\"` and `port = 8080` below it";
const NAME_EXAMPLE: &str = "`name = \"web\"`";
const PORT_EXAMPLE: &str = "`port = 8080`";
const PORT_OR_CHECK_EXAMPLE: &str =
    "`port = 8080`, or for a worker without clients a health check such as `check_ttl = \"30 s\"`";
const PORT_FOR_ADDRESS_EXAMPLE: &str =
    "`port = 8080`, or remove `address`, which a worker cannot have";
const WEIGHT_EXAMPLE: &str = "`weight = 5`";
const WHEN_ALL_FAIL_EXAMPLE: &str = "`when_all_fail = \"empty\"`";
const TAGS_EXAMPLE: &str = "`tags = [\"v2\"]`";

/// The services of a file with their byte offsets, and their health checks.
#[derive(Default)]
pub(crate) struct Services {
    pub(crate) offsets: Vec<usize>,
    pub(crate) definitions: ServiceDefinitions,
}

pub(crate) fn read(
    table: &TableReader<'_>,
    rules: &HostFileRules,
    errors: &mut ErrorList,
) -> Services {
    let mut read = Services::default();
    let Some(field) = table.optional("service") else {
        return read;
    };
    let known = [&KEYS[..], &health_check::KEYS].concat();
    let mut seen = BTreeSet::new();
    let mut tag_count = 0;
    for entry in field.entries(MAX_INSTANCES, EXAMPLE, errors) {
        let Some(table) = entry.table(&known, EXAMPLE, errors) else {
            continue;
        };
        let Some(service) = read_service(&table, errors) else {
            continue;
        };
        let was_within_limit = tag_count <= MAX_DNS_TAGS;
        tag_count += service.dns_tag_count();
        if was_within_limit && tag_count > MAX_DNS_TAGS {
            entry.error(
                FileProblem::TooManyInHost {
                    what: "tags",
                    max: MAX_DNS_TAGS,
                },
                errors,
            );
        }
        if !seen.insert(service.key()) {
            entry.error(
                repeated_id(&service).unwrap_or(FileProblem::DuplicateService {
                    name: service.name,
                    port: service.port,
                }),
                errors,
            );
            continue;
        }
        for dns_name in ServiceNames::new(&service.name, &service.label_tags()).iter() {
            if let Err(problem) =
                check_length(&format!("{dns_name}.service.{}", rules.cluster_zone()))
            {
                errors.add(table.offset(), table.key("name"), problem);
            }
        }
        read.offsets.push(entry.offset);
        read.definitions
            .checks
            .extend(check_tables::read(&table, &service, errors));
        read.definitions.entries.push(service);
    }
    read
}

/// The problem of a service whose id another one has too. `None` if its name and port identify
/// it.
pub(super) fn repeated_id(service: &ServiceEntry) -> Option<FileProblem> {
    if service.is_worker && service.id.is_none() {
        return Some(unknown_value(
            &service.name,
            "another name, or give each worker with this name an `id`",
        ));
    }
    Some(unknown_value(
        service.id.as_ref()?,
        "an id that no other service of this host has",
    ))
}

fn unknown_value(found: &str, known: &'static str) -> FileProblem {
    FileProblem::UnknownValue {
        found: found.chars().take(64).collect(),
        known,
    }
}

/// `None` if its name or port is missing or invalid. The other keys are read anyway, so that one
/// run finds all errors.
fn read_service(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<ServiceEntry> {
    let name = read_name(table, errors);
    let port = read_port(table, errors);
    let mut service = ServiceEntry {
        id: table
            .optional("id")
            .and_then(|field| read_line(&field, "`id = \"web-1\"`", errors)),
        tags: read_tags(table, errors),
        meta: read_meta(table, errors),
        weight: read_weight(table, errors),
        when_all_fail: read_when_all_fail(table, errors),
        ..Default::default()
    };
    read_address(table, &mut service, errors);
    service.name = name?;
    service.port = port?;
    service.is_worker = service.port == 0;
    Some(service)
}

fn read_line(field: &Field<'_>, example: &'static str, errors: &mut ErrorList) -> Option<String> {
    let text = field.string(example, errors)?;
    if text.is_empty() || text.contains(char::is_control) {
        field.error(unknown_value(text, "a text of one line"), errors);
        return None;
    }
    Some(text.to_owned())
}

fn read_address(table: &TableReader<'_>, service: &mut ServiceEntry, errors: &mut ErrorList) {
    let Some(field) = table.optional("address") else {
        return;
    };
    let Some(text) = field.string("`address = \"10.0.0.11\"`", errors) else {
        return;
    };
    service.address = text.to_owned();
    match text.parse::<IpAddr>().map(invalid_address_reason) {
        Ok(Some(what)) => field.error(
            FileProblem::InvalidAddress {
                address: text.to_owned(),
                what,
            },
            errors,
        ),
        Err(_) if service.host_name().is_none() => field.error(
            unknown_value(text, "an IP address or a host name, without a port"),
            errors,
        ),
        Ok(None) | Err(_) => {}
    }
}

fn read_meta(table: &TableReader<'_>, errors: &mut ErrorList) -> BTreeMap<String, String> {
    let pairs = table
        .optional("meta")
        .map(|field| field.pairs(META_EXAMPLE, errors))
        .unwrap_or_default();
    pairs
        .into_iter()
        .filter_map(|(name, field)| Some((name, field.string(META_EXAMPLE, errors)?.to_owned())))
        .collect()
}

fn read_name(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<String> {
    let field = table.required("name", NAME_EXAMPLE, errors)?;
    let name = field.string(NAME_EXAMPLE, errors)?;
    names::parse_name(name)
        .map_err(|problem| field.error(problem, errors))
        .ok()
}

fn has_check(table: &TableReader<'_>) -> bool {
    let is_empty = |field: &Field<'_>| matches!(field.value, DeValue::Array(all) if all.is_empty());
    table.optional("check").is_some()
        || table.optional("check_ttl").is_some()
        || table
            .optional("checks")
            .is_some_and(|list| !is_empty(&list))
}

/// 0 for a worker.
fn read_port(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<u16> {
    let field = if table.optional("address").is_some() {
        // An address is for clients, so its author has probably forgotten the port.
        table.required("port", PORT_FOR_ADDRESS_EXAMPLE, errors)?
    } else if has_check(table) && table.optional("port").is_none() {
        return Some(0);
    } else {
        table.required("port", PORT_OR_CHECK_EXAMPLE, errors)?
    };
    let port = field.integer(
        1..=u16::MAX.into(),
        PORT_EXAMPLE,
        |port| FileProblem::InvalidPort { port },
        errors,
    )?;
    u16::try_from(port).ok()
}

/// The default if the weight is missing or invalid.
fn read_weight(table: &TableReader<'_>, errors: &mut ErrorList) -> u16 {
    let max = u32::from(MAX_WEIGHT);
    let out_of_range = |number| FileProblem::OutOfRange {
        number,
        min: 1,
        max,
    };
    let weight = table
        .optional("weight")
        .and_then(|field| field.integer(1..=max, WEIGHT_EXAMPLE, out_of_range, errors));
    weight
        .and_then(|weight| u16::try_from(weight).ok())
        .unwrap_or(DEFAULT_WEIGHT)
}

/// The default if the value is missing or invalid.
fn read_when_all_fail(table: &TableReader<'_>, errors: &mut ErrorList) -> WhenAllFail {
    let Some(field) = table.optional("when_all_fail") else {
        return WhenAllFail::default();
    };
    match field.string(WHEN_ALL_FAIL_EXAMPLE, errors) {
        Some(word) if word.eq_ignore_ascii_case("all") => WhenAllFail::All,
        Some(word) if word.eq_ignore_ascii_case("empty") => WhenAllFail::Empty,
        Some(found) => {
            let found = found.chars().take(40).collect();
            field.error(
                FileProblem::UnknownValue {
                    found,
                    known: "\"all\" or \"empty\"",
                },
                errors,
            );
            WhenAllFail::default()
        }
        None => WhenAllFail::default(),
    }
}

fn read_tags(table: &TableReader<'_>, errors: &mut ErrorList) -> Vec<String> {
    let Some(field) = table.optional("tags") else {
        return Vec::new();
    };
    let mut written = BTreeSet::new();
    let mut tags = Vec::new();
    for entry in field.entries(MAX_TAGS_PER_SERVICE, TAGS_EXAMPLE, errors) {
        let Some(text) = read_line(&entry, TAGS_EXAMPLE, errors) else {
            continue;
        };
        if !written.insert(text.clone()) {
            entry.error(FileProblem::DuplicateTag { tag: text }, errors);
            continue;
        }
        // The case of a longer text can matter, as in a rule for a proxy.
        let tag = names::plain_label(&text).unwrap_or(text);
        if !tags.contains(&tag) {
            tags.push(tag);
        }
    }
    tags
}
