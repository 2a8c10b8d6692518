//! Version 96024b3 published its three kinds of sections in the binary encoding. Today they are
//! JSON.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use hivemind_core::wire::{codec, host_config};
use hivemind_sections::{
    DnsRecord, DnsSection, HostSection, RecordData, Section, Service, ServiceSection,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;

#[derive(Deserialize)]
enum OldRecordData {
    A(Ipv4Addr),
    Aaaa(Ipv6Addr),
    Cname(String),
    Txt(Vec<Vec<u8>>),
    Srv(u16, u16, u16, String),
    Ptr(String),
}

fn record((name, ttl, data): (String, u32, OldRecordData)) -> DnsRecord {
    let data = match data {
        OldRecordData::A(address) => RecordData::A(address),
        OldRecordData::Aaaa(address) => RecordData::Aaaa(address),
        OldRecordData::Cname(target) => RecordData::Cname(target),
        OldRecordData::Txt(texts) => RecordData::Txt(texts),
        OldRecordData::Srv(priority, weight, port, target) => RecordData::Srv {
            priority,
            weight,
            port,
            target,
        },
        OldRecordData::Ptr(target) => RecordData::Ptr(target),
    };
    DnsRecord { name, ttl, data }
}

fn service((name, port, tags): (String, u16, Vec<String>)) -> Service {
    Service {
        tags,
        ..Service::new(&name, port)
    }
}

fn list<T: DeserializeOwned, U>(body: &[u8], convert: fn(T) -> U) -> Option<Vec<U>> {
    Some(
        codec::decode::<Vec<T>, { codec::SECTION_LIMIT }>(body)
            .ok()?
            .into_iter()
            .map(convert)
            .collect(),
    )
}

/// Converts sections. Those of other kinds, and invalid ones, stay as they are.
pub(super) fn convert(sections: &mut [host_config::Section]) {
    for section in sections {
        let converted = match section.kind.as_str() {
            HostSection::KIND => list(&section.body, |address: IpAddr| address)
                .map(|addresses| HostSection { addresses }.encode()),
            ServiceSection::KIND => {
                list(&section.body, service).map(|services| ServiceSection { services }.encode())
            }
            DnsSection::KIND => {
                list(&section.body, record).map(|records| DnsSection { records }.encode())
            }
            _ => None,
        };
        if let Some(body) = converted {
            section.body = body.into();
        }
    }
}
