//! Reads the `[[dns]]` entries of a host file.

use hivemind_base::toml_reader::line_and_column;
use hivemind_sections::limits::{MAX_RECORDS, MAX_TTL, MAX_TXT_DATA, MAX_TXT_STRING};
use hivemind_sections::{DnsRecord, PRIVATE_REVERSE_ZONES, RecordData, dns_names};
use hivemind_types::duration_text::whole_seconds;
use toml::de::DeValue;

use super::derived_names::{DerivedNames, RecordConflict, check_length};
use super::error::FileProblem;
use super::error_list::ErrorList;
use super::rules::HostFileRules;
use super::table_reader::{Field, TableReader};

/// The time to live of a record without `ttl`, in seconds.
pub(crate) const DEFAULT_TTL: u32 = 60;

/// The keys of a DNS record. Names are always absolute, with or without the final dot. They have at
/// most 255 bytes in wire format, and can contain `_`.
#[rustfmt::skip] // It would move each comment behind the previous key.
const KEYS: [&str; 4] = [
    // string, required: The record's name, in one of the allowed zones.
    "name",
    // string, required: The record type.
    "type",
    // string, required: The value, in the format of the record type.
    "data",
    // duration: How long resolvers can cache the record, 0 to 2147483647 s. Default: 60 s.
    "ttl",
];
const EXAMPLE: &str = "`[[dns]]` with `name`, `type` and `data` below it";
const NAME_EXAMPLE: &str = "`name = \"blog.example.org.\"`";
const TYPE_EXAMPLE: &str = "`type = \"CNAME\"`";
const DATA_EXAMPLE: &str = "for example `data = \"10.0.0.11\"`";
const TTL_EXAMPLE: &str = "`ttl = 60`";
const TXT_EXAMPLE: &str = "`data = \"v=spf1 -all\"`";

/// A record with its position in the file.
pub(crate) struct RecordEntry {
    pub(crate) record: DnsRecord,
    /// Where the entry starts, in bytes.
    pub(crate) offset: usize,
    key: String,
}

pub(crate) fn read(
    table: &TableReader<'_>,
    rules: &HostFileRules,
    errors: &mut ErrorList,
) -> Vec<RecordEntry> {
    let Some(field) = table.optional("dns") else {
        return Vec::new();
    };
    let mut records = Vec::new();
    for entry in field.entries(MAX_RECORDS, EXAMPLE, errors) {
        let Some(table) = entry.table(&KEYS, EXAMPLE, errors) else {
            continue;
        };
        let name = table.required("name", NAME_EXAMPLE, errors);
        let record_type = read_type(&table, errors);
        let data = table.required("data", DATA_EXAMPLE, errors);
        let ttl = read_ttl(&table, errors);
        let name = name.and_then(|field| read_name(&field, record_type, rules, errors));
        let data = record_type
            .zip(data)
            .and_then(|(record_type, field)| record_type.read_data(&field, errors));
        if let (Some(name), Some(data), Some(ttl)) = (name, data, ttl) {
            records.push(RecordEntry {
                record: DnsRecord { name, ttl, data },
                offset: entry.offset,
                key: entry.key,
            });
        }
    }
    records
}

/// Adds an error for each record that conflicts with another one of the file, or with a derived
/// name.
pub(crate) fn check_conflicts(
    text: &str,
    table: &TableReader<'_>,
    entries: &[RecordEntry],
    derived_names: &DerivedNames,
    errors: &mut ErrorList,
) {
    if let Err(problem) = check_length(derived_names.host_name()) {
        errors.add(table.offset(), "name", problem);
    }
    let records: Vec<&DnsRecord> = entries.iter().map(|entry| &entry.record).collect();
    for (index, conflict) in derived_names.conflicts(&records) {
        let RecordEntry {
            record,
            offset,
            key,
        } = &entries[index];
        let cname_conflict = |other| FileProblem::CnameConflict {
            name: record.name.clone(),
            other,
        };
        let problem = match conflict {
            RecordConflict::Problem(problem) => problem,
            RecordConflict::DuplicateOf(first) => FileProblem::DuplicateRecord {
                line: line_and_column(text, entries[first].offset).0,
            },
            RecordConflict::CnameAfterRecord(other) => cname_conflict(describe(records[other])),
            RecordConflict::RecordAfterCname(_) => cname_conflict(describe(record)),
        };
        errors.add(*offset, key, problem);
    }
}

pub(crate) fn describe(record: &DnsRecord) -> String {
    format!("a record of type {}", record.data.type_name())
}

/// The record types that a host file can contain, each with the format of its `data`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RecordType {
    /// An IPv4 address: `"10.0.0.11"`.
    A,
    /// An IPv6 address: `"fd00::11"`.
    Aaaa,
    /// The target of the alias, in any zone: `"web1.node.hive."`.
    Cname,
    /// Up to 4,096 bytes of text, which is split into strings of 255 bytes. To split it yourself,
    /// write an array: `["v=DKIM1; ", "p=…"]`.
    Txt,
    /// Priority, weight, port and target: `"10 5 5060 sip1.node.hive."`. The target `.` means that
    /// the service does not exist.
    Srv,
    /// The name of an address: `"web1.node.hive."`.
    Ptr,
    /// Preference and mail server: `"10 mail1.node.hive."`. The server `.` means that the domain
    /// accepts no mail.
    Mx,
}

fn read_type(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<RecordType> {
    let field = table.required("type", TYPE_EXAMPLE, errors)?;
    let text = field.string(TYPE_EXAMPLE, errors)?;
    match text.to_ascii_uppercase().as_str() {
        "A" => Some(RecordType::A),
        "AAAA" => Some(RecordType::Aaaa),
        "CNAME" => Some(RecordType::Cname),
        "TXT" => Some(RecordType::Txt),
        "SRV" => Some(RecordType::Srv),
        "PTR" => Some(RecordType::Ptr),
        "MX" => Some(RecordType::Mx),
        _ => {
            field.error(
                FileProblem::UnknownRecordType {
                    found: text.to_owned(),
                },
                errors,
            );
            None
        }
    }
}

fn read_name(
    field: &Field<'_>,
    record_type: Option<RecordType>,
    rules: &HostFileRules,
    errors: &mut ErrorList,
) -> Option<String> {
    let text = field.string(NAME_EXAMPLE, errors)?;
    let name = dns_names::parse_absolute(text)
        .map_err(|problem| field.error(problem, errors))
        .ok()?;
    let in_private_reverse_zone = || {
        PRIVATE_REVERSE_ZONES
            .iter()
            .any(|zone| dns_names::is_in_zone(&name, zone))
    };
    let is_allowed = rules.zones().any(|zone| dns_names::is_in_zone(&name, zone))
        || (record_type == Some(RecordType::Ptr) && in_private_reverse_zone());
    if !is_allowed {
        let zones: Vec<&str> = rules.zones().collect();
        field.error(
            FileProblem::OutsideZones {
                name,
                zones: zones.join(", "),
            },
            errors,
        );
        return None;
    }
    Some(name)
}

fn read_ttl(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<u32> {
    match table.optional("ttl") {
        Some(field) => {
            let ttl = field.duration(
                0..=MAX_TTL,
                TTL_EXAMPLE,
                |ttl| FileProblem::InvalidTtl { ttl },
                errors,
            )?;
            whole_seconds(ttl).try_into().ok()
        }
        None => Some(DEFAULT_TTL),
    }
}

impl RecordType {
    fn read_data(self, field: &Field<'_>, errors: &mut ErrorList) -> Option<RecordData> {
        let parse: fn(&str) -> Result<RecordData, FileProblem> = match self {
            RecordType::A => |text| {
                text.parse()
                    .map(RecordData::A)
                    .map_err(|_| invalid_data("A", text, "`data = \"10.0.0.11\"`"))
            },
            RecordType::Aaaa => |text| {
                text.parse()
                    .map(RecordData::Aaaa)
                    .map_err(|_| invalid_data("AAAA", text, "`data = \"fd00::11\"`"))
            },
            RecordType::Cname => |text| Ok(RecordData::Cname(dns_names::parse_absolute(text)?)),
            RecordType::Ptr => |text| Ok(RecordData::Ptr(dns_names::parse_absolute(text)?)),
            RecordType::Srv => parse_srv,
            RecordType::Mx => parse_mx,
            RecordType::Txt => return read_txt(field, errors),
        };
        let text = field.string(DATA_EXAMPLE, errors)?;
        parse(text)
            .map_err(|problem| field.error(problem, errors))
            .ok()
    }
}

fn invalid_data(record_type: &'static str, text: &str, example: &'static str) -> FileProblem {
    FileProblem::InvalidRecordData {
        record_type,
        data: text.chars().take(80).collect(),
        example,
    }
}

/// Parses `PRIORITY WEIGHT PORT TARGET` (RFC 2782). The target `.` means that the service does not
/// exist; only then the port may be 0.
fn parse_srv(text: &str) -> Result<RecordData, FileProblem> {
    let invalid = || {
        invalid_data(
            "SRV",
            text,
            "`data = \"10 5 8080 web1.node.hive.\"` (priority, weight, port, target)",
        )
    };
    let number = |part: &str| part.parse::<u16>().map_err(|_| invalid());
    let parts: Vec<&str> = text.split_ascii_whitespace().collect();
    let [priority, weight, port, target] = parts.as_slice() else {
        return Err(invalid());
    };
    let priority = number(priority)?;
    let weight = number(weight)?;
    let port = number(port)?;
    let target = match *target {
        "." => ".".to_owned(),
        _ if port == 0 => {
            return Err(FileProblem::InvalidPort {
                port: port.to_string(),
            });
        }
        name => dns_names::parse_absolute(name)?,
    };
    Ok(RecordData::Srv {
        priority,
        weight,
        port,
        target,
    })
}

/// Parses `PREFERENCE EXCHANGE` (RFC 1035 section 3.3.9). The exchange `.` means that the domain
/// accepts no mail (RFC 7505).
fn parse_mx(text: &str) -> Result<RecordData, FileProblem> {
    let invalid = || {
        invalid_data(
            "MX",
            text,
            "`data = \"10 mail1.node.hive.\"` (preference, mail server)",
        )
    };
    let parts: Vec<&str> = text.split_ascii_whitespace().collect();
    let [preference, exchange] = parts.as_slice() else {
        return Err(invalid());
    };
    let preference = preference.parse().map_err(|_| invalid())?;
    let exchange = if *exchange == "." {
        ".".to_owned()
    } else {
        dns_names::parse_absolute(exchange)?
    };
    Ok(RecordData::Mx {
        preference,
        exchange,
    })
}

/// Reads one text, which is split into strings of the maximum size, or an array of strings.
fn read_txt(field: &Field<'_>, errors: &mut ErrorList) -> Option<RecordData> {
    let strings: Vec<Vec<u8>> = match field.value {
        DeValue::Array(_) => {
            let errors_before = errors.len();
            let entries = field.entries(MAX_TXT_DATA, TXT_EXAMPLE, errors);
            let strings = entries
                .iter()
                .filter_map(|entry| entry.text(MAX_TXT_STRING, TXT_EXAMPLE, errors))
                .map(String::into_bytes)
                .collect();
            if errors.len() > errors_before {
                return None;
            }
            strings
        }
        _ => {
            let text = field.string(TXT_EXAMPLE, errors)?.as_bytes();
            text.chunks(MAX_TXT_STRING).map(<[u8]>::to_vec).collect()
        }
    };
    let size = strings.iter().map(|string| string.len() + 1).sum();
    if size > MAX_TXT_DATA {
        field.error(
            FileProblem::TextTooLong {
                size,
                max: MAX_TXT_DATA,
            },
            errors,
        );
        return None;
    }
    // A TXT record has at least one string (RFC 1035 section 3.3.14), which may be empty.
    Some(RecordData::Txt(if strings.is_empty() {
        vec![Vec::new()]
    } else {
        strings
    }))
}
