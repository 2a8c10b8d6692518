//! Converts the sections of one member into DNS records, grouped by name.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use domain::base::iana::Rtype;
use hivemind_sections::catalog::{OutsideNode, Placement, names};
use hivemind_sections::{DnsRecord, DnsSection, HealthRank, HostSection, RecordData, dns_names};
use hivemind_types::ids::{NodeId, NodeName};

use super::input::NameServer;
use super::rejected_data::RejectReason;
use super::reverse_names::reverse_name;
use super::rrset::{Record, address_in, address_record};
use super::settings::ZoneSettings;
use crate::dns_name::{DnsName, NameKey, ParseNameError};

/// The source of a record. Earlier variants have priority in a conflict: a record in a `dns`
/// section never replaces a name of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RecordSource {
    /// The member is a DNS server of the cluster.
    NameServer,
    /// The addresses of the member.
    Host,
    /// A service instance, with the health rank that it has while its host is up.
    Service(HealthRank),
    /// An instance that is kept on a silent host.
    KeptService(HealthRank),
    /// A record in the `dns` section.
    Dns,
    /// A name that leads to the instances of a silent host.
    SilentHost,
}

/// The records of one member at one name from one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NameRecords {
    pub(crate) key: NameKey,
    pub(crate) source: RecordSource,
    pub(crate) records: Arc<[Record]>,
}

/// Records while they are collected, by name and source.
pub(crate) type RecordsByName = BTreeMap<(NameKey, RecordSource), Vec<Record>>;

/// Converts collected records into a list that is sorted by name and source.
pub(crate) fn into_name_records(records: RecordsByName) -> Vec<NameRecords> {
    records
        .into_iter()
        .map(|((key, source), records)| NameRecords {
            key,
            source,
            records: records.into(),
        })
        .collect()
}

/// The name of a member: `<name>.node.<cluster zone>`.
pub(crate) fn node_name(settings: &ZoneSettings, name: &NodeName) -> DnsName {
    name_below(settings, &["node", name.as_str()])
        .expect("a member's name is a label, and the cluster's zone leaves room for it")
}

/// The name of a host outside the cluster: `<its address in hexadecimal>.addr.<cluster zone>`.
pub(super) fn outside_name(settings: &ZoneSettings, name: &NodeName) -> DnsName {
    name_below(settings, &["addr", name.as_str()])
        .expect("a name is a label, and the cluster's zone leaves room for it")
}

/// The name of a host with addresses.
pub(crate) fn host_name(settings: &ZoneSettings, node: NodeId, name: &NodeName) -> DnsName {
    if node.is_outside() {
        outside_name(settings, name)
    } else {
        node_name(settings, name)
    }
}

/// The name of a name server: `<name>.ns.<cluster zone>`.
pub(crate) fn server_name(settings: &ZoneSettings, name: &NodeName) -> DnsName {
    name_below(settings, &["ns", name.as_str()])
        .expect("a member's name is a label, and the cluster's zone leaves room for it")
}

fn name_below(settings: &ZoneSettings, path: &[&str]) -> Result<DnsName, ParseNameError> {
    path.iter()
        .try_fold(settings.cluster().clone(), |name, label| name.child(label))
}

/// The records of a name server: its addresses, and an NS record at the apex of every zone.
pub(crate) fn name_server_records(
    settings: &ZoneSettings,
    server: &NameServer,
) -> Vec<NameRecords> {
    let name = server_name(settings, &server.name);
    let mut records = RecordsByName::new();
    for address in &server.addresses {
        records
            .entry((name.key(), RecordSource::NameServer))
            .or_default()
            .push(address_record(settings.ttl, *address));
    }
    for zone in settings.zones() {
        records
            .entry((zone.key(), RecordSource::NameServer))
            .or_default()
            .push(Record::new(Rtype::NS, settings.ttl, name.wire()));
    }
    into_name_records(records)
}

/// The address records of a host, and a PTR record for each address in a served reverse zone.
pub(crate) fn host_records(
    settings: &ZoneSettings,
    name: &DnsName,
    section: &HostSection,
) -> RecordsByName {
    let mut records = RecordsByName::new();
    for address in &section.addresses {
        records
            .entry((name.key(), RecordSource::Host))
            .or_default()
            .push(address_record(settings.ttl, *address));
        let reverse = reverse_name(*address).key();
        if settings.zone_of(reverse.as_slice()).is_some() {
            records
                .entry((reverse, RecordSource::Host))
                .or_default()
                .push(Record::new(Rtype::PTR, settings.ttl, name.wire()));
        }
    }
    records
}

/// The address of a named node outside the cluster, at `<name>.node.<cluster zone>`. Empty if DNS
/// cannot have its name.
pub(super) fn outside_node_records(settings: &ZoneSettings, node: &OutsideNode) -> RecordsByName {
    let name = names::dns_part(&node.name).and_then(|name| {
        let path: Vec<&str> = ["node"].into_iter().chain(name.rsplit('.')).collect();
        name_below(settings, &path).ok()
    });
    let record = match node.address.parse() {
        Ok(address) => Some(address_record(settings.ttl, address)),
        Err(_) => DnsName::parse(&node.address)
            .ok()
            .map(|target| Record::new(Rtype::CNAME, settings.ttl, target.wire())),
    };
    name.zip(record)
        .map(|(name, record)| ((name.key(), RecordSource::Host), vec![record]))
        .into_iter()
        .collect()
}

/// Removes the addresses of a host that the clients of this server must not get, and their reverse
/// names.
pub(super) fn remove_unserved(placement: &Placement, records: &mut RecordsByName) {
    if !placement.is_on_other_ship && !placement.is_out_of_reach {
        return;
    }
    let is_served =
        |address: Option<IpAddr>| address.is_none_or(|address| placement.serves(address));
    records.retain(|(key, _), at_name| {
        at_name.retain(|record| is_served(address_in(record.rtype, &record.data)));
        !at_name.is_empty() && is_served(dns_names::reversed_address(&key.name().to_string()))
    });
}

/// Copies of a host's names in the [mirrors](ZoneSettings::mirrors) of its datacenter. The targets
/// of SRV records are in the mirror too.
pub(crate) fn mirrored(
    settings: &ZoneSettings,
    records: &RecordsByName,
    datacenter: Option<&str>,
) -> RecordsByName {
    let mut copies = RecordsByName::new();
    for (zone, apex) in settings
        .mirrors()
        .filter(|(_, apex)| settings.has_datacenter(apex, datacenter))
    {
        let moved = |record: &Record| match record.data.strip_suffix(settings.cluster().wire()) {
            Some(start)
                if record.rtype == Rtype::SRV
                    && (start.ends_with(b"\x04node") || start.ends_with(b"\x04addr")) =>
            {
                Record::new(Rtype::SRV, record.ttl, [start, zone.wire()].concat())
            }
            _ => record.clone(),
        };
        let cluster = settings.cluster().key();
        copies.extend(records.iter().filter_map(|((key, source), own)| {
            Some((
                (key.moved(&cluster, apex)?, *source),
                own.iter().map(moved).collect(),
            ))
        }));
    }
    copies
}

/// The records in the `dns` section of a host.
pub(crate) fn dns_section_records(
    settings: &ZoneSettings,
    host: &NodeName,
    section: &DnsSection,
) -> Result<RecordsByName, RejectReason> {
    let cluster_zone = settings.cluster().to_string();
    let mut records = RecordsByName::new();
    for record in &section.records {
        let name = parse_name(&record.name)?;
        if dns_names::belongs_to_others(&record.name, &cluster_zone, host) {
            return Err(RejectReason::NameOfOthers { name });
        }
        let key = name.key();
        let Some((_, apex)) = settings.zone_of(key.as_slice()) else {
            return Err(RejectReason::OutsideZones { name });
        };
        if !settings.can_publish(host, &record.name) {
            return Err(RejectReason::NotAllowed { name });
        }
        let record = dns_record_data(record)?;
        let records = records.entry((key, RecordSource::Dns)).or_default();
        records.push(record);
        // The apex of a zone has an SOA record, so a CNAME is never valid there.
        let cname = records.iter().find(|record| record.rtype == Rtype::CNAME);
        if cname.is_some_and(|cname| {
            apex || records
                .iter()
                .any(|other| other.rtype != cname.rtype || other.data != cname.data)
        }) {
            return Err(RejectReason::CnameBesideData { name });
        }
    }
    Ok(records)
}

fn parse_name(text: &str) -> Result<DnsName, RejectReason> {
    DnsName::parse(text).map_err(|error| RejectReason::Name {
        text: text.to_owned(),
        error,
    })
}

fn dns_record_data(record: &DnsRecord) -> Result<Record, RejectReason> {
    let ttl = record.ttl;
    Ok(match &record.data {
        RecordData::A(address) => Record::new(Rtype::A, ttl, address.octets()),
        RecordData::Aaaa(address) => Record::new(Rtype::AAAA, ttl, address.octets()),
        RecordData::Cname(target) => Record::new(Rtype::CNAME, ttl, parse_name(target)?.wire()),
        RecordData::Ptr(target) => Record::new(Rtype::PTR, ttl, parse_name(target)?.wire()),
        RecordData::Srv {
            priority,
            weight,
            port,
            target,
        } => Record::srv(ttl, *priority, *weight, *port, &parse_name(target)?),
        RecordData::Mx {
            preference,
            exchange,
        } => Record::new(
            Rtype::MX,
            ttl,
            [&preference.to_be_bytes(), parse_name(exchange)?.wire()].concat(),
        ),
        RecordData::Txt(strings) => Record::new(Rtype::TXT, ttl, text(strings)),
    })
}

/// Encodes the strings of a TXT record, each with its length byte (RFC 1035 section 3.3.14).
fn text(strings: &[Vec<u8>]) -> Vec<u8> {
    let with_length = |string: &Vec<u8>| {
        let length =
            u8::try_from(string.len()).expect("a valid section has strings of at most 255 bytes");
        [&[length], &string[..]].concat()
    };
    strings.iter().flat_map(with_length).collect()
}
