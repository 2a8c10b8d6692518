//! The JSON form of DNS records:
//! `{"name": "a.hive.", "ttl": 60, "type": "SRV", "data": "10 5 80 b.hive."}`.
//!
//! The data is in zone file format (RFC 1035 section 5.1). Non-ASCII text in TXT strings stays
//! readable; only bytes that are not UTF-8 are escaped.

use std::fmt::{self, Write as _};

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::{DnsRecord, RecordData};

/// A record as a section contains it.
#[derive(Serialize, Deserialize)]
pub(crate) struct EncodedRecord {
    name: String,
    ttl: u32,
    #[serde(rename = "type")]
    record_type: String,
    data: String,
}

impl From<DnsRecord> for EncodedRecord {
    fn from(record: DnsRecord) -> Self {
        let record_type = record.data.type_name().to_owned();
        let data = record.data.to_string();
        EncodedRecord {
            name: record.name,
            ttl: record.ttl,
            record_type,
            data,
        }
    }
}

/// Deserializes a list of records. Skips types that this version does not know, so that a newer
/// host can publish them.
pub(crate) fn known_records<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<DnsRecord>, D::Error> {
    let mut records = Vec::new();
    for EncodedRecord {
        name,
        ttl,
        record_type,
        data,
    } in Vec::deserialize(deserializer)?
    {
        match parse(&record_type, &data) {
            Parsed::Data(data) => records.push(DnsRecord { name, ttl, data }),
            Parsed::UnknownType => {}
            Parsed::Invalid => {
                return Err(D::Error::custom(format_args!(
                    "invalid data of a record of type {record_type}"
                )));
            }
        }
    }
    Ok(records)
}

enum Parsed {
    Data(RecordData),
    UnknownType,
    Invalid,
}

fn parse(record_type: &str, data: &str) -> Parsed {
    let parsed = match record_type {
        "A" => data.parse().ok().map(RecordData::A),
        "AAAA" => data.parse().ok().map(RecordData::Aaaa),
        "CNAME" => Some(RecordData::Cname(data.to_owned())),
        "PTR" => Some(RecordData::Ptr(data.to_owned())),
        "TXT" => parse_strings(data).map(RecordData::Txt),
        "SRV" => parse_srv(data),
        "MX" => parse_mx(data),
        _ => return Parsed::UnknownType,
    };
    parsed.map_or(Parsed::Invalid, Parsed::Data)
}

fn parse_srv(data: &str) -> Option<RecordData> {
    let mut parts = data.split(' ');
    let mut number = || parts.next()?.parse().ok();
    let priority = number()?;
    let weight = number()?;
    let port = number()?;
    let target = parts.next()?.to_owned();
    parts.next().is_none().then_some(RecordData::Srv {
        priority,
        weight,
        port,
        target,
    })
}

fn parse_mx(data: &str) -> Option<RecordData> {
    let (preference, exchange) = data.split_once(' ')?;
    Some(RecordData::Mx {
        preference: preference.parse().ok()?,
        exchange: exchange.to_owned(),
    })
}

/// Parses quoted strings that are separated by spaces.
fn parse_strings(data: &str) -> Option<Vec<Vec<u8>>> {
    let mut strings = Vec::new();
    let mut rest = data.bytes();
    loop {
        match rest.next() {
            None => return Some(strings),
            Some(b' ') => {}
            Some(b'"') => strings.push(parse_string(&mut rest)?),
            Some(_) => return None,
        }
    }
}

/// Parses a string up to its closing quote.
fn parse_string(rest: &mut std::str::Bytes<'_>) -> Option<Vec<u8>> {
    let mut string = Vec::new();
    loop {
        match rest.next()? {
            b'"' => return Some(string),
            b'\\' => match rest.next()? {
                hundreds @ b'0'..=b'9' => {
                    let digits = [hundreds, rest.next()?, rest.next()?];
                    string.push(std::str::from_utf8(&digits).ok()?.parse().ok()?);
                }
                escaped => string.push(escaped),
            },
            byte => string.push(byte),
        }
    }
}

/// The data in zone file format.
impl fmt::Display for RecordData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecordData::A(address) => write!(f, "{address}"),
            RecordData::Aaaa(address) => write!(f, "{address}"),
            RecordData::Cname(target) | RecordData::Ptr(target) => f.write_str(target),
            RecordData::Srv {
                priority,
                weight,
                port,
                target,
            } => write!(f, "{priority} {weight} {port} {target}"),
            RecordData::Mx {
                preference,
                exchange,
            } => write!(f, "{preference} {exchange}"),
            RecordData::Txt(strings) => {
                for (number, string) in strings.iter().enumerate() {
                    f.write_str(if number == 0 { "" } else { " " })?;
                    write_quoted(string, f)?;
                }
                Ok(())
            }
        }
    }
}

fn write_quoted(string: &[u8], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_char('"')?;
    for chunk in string.utf8_chunks() {
        for character in chunk.valid().chars() {
            match character {
                '"' | '\\' => write!(f, "\\{character}")?,
                control if control.is_ascii_control() => write!(f, "\\{:03}", u32::from(control))?,
                other => f.write_char(other)?,
            }
        }
        chunk
            .invalid()
            .iter()
            .try_for_each(|byte| write!(f, "\\{byte:03}"))?;
    }
    f.write_char('"')
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DnsSection, Section as _};

    fn record(data: RecordData) -> DnsRecord {
        DnsRecord {
            name: "a.hive.".to_owned(),
            ttl: 60,
            data,
        }
    }

    #[test]
    fn every_record_survives_encoding() {
        let strings = [
            &b"v=spf1 -all"[..],
            b"",
            b"a\"b\\c \x00\x1b\x7f",
            "\u{e4}".as_bytes(),
            b"\xff\xc3",
            b"\\255",
        ];
        let records = vec![
            record(RecordData::A("10.0.0.1".parse().unwrap())),
            record(RecordData::Aaaa("fd00::1".parse().unwrap())),
            record(RecordData::Cname("b.hive.".to_owned())),
            record(RecordData::Ptr("b.hive.".to_owned())),
            record(RecordData::Srv {
                priority: 1,
                weight: 2,
                port: 3,
                target: "b.hive.".to_owned(),
            }),
            record(RecordData::Mx {
                preference: 10,
                exchange: "b.hive.".to_owned(),
            }),
            record(RecordData::Mx {
                preference: 0,
                exchange: ".".to_owned(),
            }),
            record(RecordData::Txt(strings.map(<[u8]>::to_vec).to_vec())),
        ];
        let section = DnsSection { records };
        assert_eq!(DnsSection::decode(&section.encode()), Ok(section));
    }

    #[test]
    fn a_record_is_readable_as_json() {
        let section = DnsSection {
            records: vec![record(RecordData::Txt(vec![b"\xc3\xa4\xff".to_vec()]))],
        };
        let json: serde_json::Value = serde_json::from_slice(&section.encode()).unwrap();
        assert_eq!(
            json,
            serde_json::json!({ "records": [{ "name": "a.hive.", "ttl": 60, "type": "TXT", "data": "\"\u{e4}\\255\"" }] })
        );
    }

    #[test]
    fn invalid_data_of_a_known_type_is_rejected() {
        for (record_type, data) in [
            ("A", "::1"),
            ("AAAA", "x"),
            ("SRV", "1 2 3"),
            ("SRV", "1 2 3 a. b."),
            ("MX", "a."),
            ("MX", "1 a. b."),
            ("TXT", "x"),
            ("TXT", "\"x"),
            ("TXT", "\"\\999\""),
        ] {
            let section = serde_json::json!({ "records": [{ "name": "a.hive.", "ttl": 60, "type": record_type, "data": data }] });
            assert!(
                DnsSection::decode(section.to_string().as_bytes()).is_err(),
                "{record_type} {data}"
            );
        }
    }
}
