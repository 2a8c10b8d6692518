//! The service instances in an entry of the registry, and why an endpoint is not one.

use std::collections::BTreeMap;
use std::net::IpAddr;

use hivemind_api::registry::{Endpoint, Entry, EntryPath, OutsideService};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{Record, Revision, Subject};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_sections::catalog::{OutsideNode, Registration, ServiceEntry, names};
use hivemind_sections::limits::{MAX_TAGS_PER_SERVICE, invalid_address_reason};

use super::ephemeral_owner::EphemeralOwner;
use crate::announcements::section::member_in;

/// The endpoint of a service that has several. The others are services of their own.
const MAIN_ENDPOINT: &str = "http";

/// The maximum size of a tag, and of all metadata. Each endpoint of an entry has a copy, on each
/// node that reads services.
const MAX_OPTION_BYTES: usize = 4096;

/// Where an endpoint leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The member through which the entry was registered.
    Origin(NodeName),
    /// A name that only a member can have.
    Member(NodeName),
    Address(IpAddr),
    /// The DNS name of a machine outside the cluster.
    HostName(String),
    /// The [node](EntryInstances::outside_node) of the entry.
    OutsideNode,
}

impl Target {
    pub(super) fn leads_to(&self, host: &MemberInfo) -> bool {
        match self {
            Target::Origin(name) | Target::Member(name) => *name == host.name,
            Target::Address(address) => host
                .addresses
                .iter()
                .any(|own| own.ip().to_canonical() == *address),
            Target::HostName(_) | Target::OutsideNode => false,
        }
    }
}

/// Whether an entry that is registered through `host` has an endpoint on that host.
pub(super) fn runs_on(entry: &Entry, host: &MemberInfo) -> bool {
    let leads_there = |endpoint: &String| {
        instance(MAIN_ENDPOINT, endpoint, Some(&host.name))
            .is_ok_and(|(target, _)| target.leads_to(host))
    };
    entry.is_local() || entry.endpoints().values().any(leads_there)
}

/// The service in the key `srv/SERVICE/HOST`.
pub(super) fn service_in(key: &Subject) -> &str {
    key.as_str().split('/').nth(1).unwrap_or_default()
}

/// What DNS servers and proxies get of an entry.
#[derive(Debug, Default)]
pub(super) struct EntryInstances {
    pub(super) revision: Revision,
    pub(super) instances: Vec<(Target, ServiceEntry)>,
    /// Why the entry, or the first of its endpoints, is left out.
    pub(super) fault: Option<String>,
    /// Whether it is intended that something is left out.
    pub(super) ignores_problems: bool,
    pub(super) is_bound: bool,
    /// The member on whose machine it was registered.
    pub(super) origin: Option<NodeName>,
    pub(super) owner: Option<EphemeralOwner>,
    /// The machine outside the cluster that it names. It then has at most one instance.
    pub(super) outside_node: Option<OutsideNode>,
}

impl EntryInstances {
    /// The endpoints of a record that have a place in DNS: a valid name, a port, and an address or
    /// a host name. `None` if the record is not a host of a service.
    pub(super) fn of(record: &Record) -> Option<Self> {
        let path = EntryPath::of(&record.subject)?;
        let EntryPath::Host { service, .. } = &path else {
            return None;
        };
        let mut found = EntryInstances {
            revision: record.revision,
            ..EntryInstances::default()
        };
        // Clients can write the record as a key, without any check.
        let Some(entry) = Entry::of(record) else {
            return Some(EntryInstances {
                fault: Some("it is not a JSON object".to_owned()),
                ..found
            });
        };
        let member = entry.member();
        let endpoints = entry.endpoints();
        found.ignores_problems = entry.ignores_dns_problems();
        found.origin.clone_from(&member);
        found.is_bound = entry.is_bound();
        found.owner = EphemeralOwner::of(&entry);
        let registration = Registration {
            entry: record.subject.to_string(),
            author: record.author.to_string(),
        };
        match OutsideService::from_entry(&path, &entry) {
            Ok(None) => {}
            Ok(Some(outside)) => return Some(found.with_outside_service(outside, registration)),
            Err(reason) => {
                return Some(EntryInstances {
                    fault: Some(printable(&reason)),
                    ..found
                });
            }
        }
        if endpoints.is_empty() {
            found.fault = entry
                .check_fields(&path)
                .err()
                .map(|error| printable(&error.to_string()));
        }
        let main = endpoints
            .get_key_value(MAIN_ENDPOINT)
            .or_else(|| endpoints.first_key_value())
            .map(|(name, _)| name);
        for (name, text) in &endpoints {
            let is_main = Some(name) == main;
            // A further endpoint such as `unix:///run/dm.sock` is not meant for other machines.
            if !is_main
                && text
                    .split_once("://")
                    .is_some_and(|(_, rest)| rest.starts_with('/'))
            {
                continue;
            }
            let service = if is_main {
                service.to_string()
            } else {
                format!("{service}-{name}")
            };
            match instance(&service, text, member.as_ref()) {
                Ok((target, mut service)) => {
                    service.tags.extend(names::dns_part(name));
                    add_options(&mut service, &entry);
                    service.registration = Some(registration.clone());
                    found.instances.push((target, service));
                }
                Err(reason) => {
                    found.fault.get_or_insert_with(|| {
                        format!("its endpoint `{}` {}", printable(name), printable(&reason))
                    });
                }
            }
        }
        Some(found)
    }

    fn with_outside_service(mut self, outside: OutsideService, registration: Registration) -> Self {
        if let Some(mut service) = outside.service {
            service.registration = Some(registration);
            self.instances.push((Target::OutsideNode, service));
        }
        self.outside_node = Some(outside.node);
        self
    }
}

/// Adds the fields `tags`, `meta` and `weight` of an entry. With another type, such a field means
/// something else to its client.
fn add_options(service: &mut ServiceEntry, entry: &Entry) {
    for tag in entry
        .field::<Vec<String>>("tags")
        .unwrap_or_default()
        .into_iter()
        .take(MAX_TAGS_PER_SERVICE)
    {
        if tag.len() <= MAX_OPTION_BYTES && !service.tags.contains(&tag) {
            service.tags.push(tag);
        }
    }
    let fits = |meta: &BTreeMap<String, String>| {
        meta.iter()
            .map(|(name, value)| name.len() + value.len())
            .sum::<usize>()
            <= MAX_OPTION_BYTES
    };
    service.meta = entry.field("meta").filter(fits).unwrap_or_default();
    service.weight = entry.field("weight").unwrap_or(service.weight);
}

/// The instance of `service` at an endpoint. The error completes the words "its endpoint".
fn instance(
    service: &str,
    text: &str,
    origin: Option<&NodeName>,
) -> Result<(Target, ServiceEntry), String> {
    let name = names::parse_name(service)
        .map_err(|error| format!("gives the service no valid DNS name: {error}"))?;
    let endpoint = Endpoint::parse(text).ok_or("names no host")?;
    let port = endpoint
        .port
        .filter(|port| *port != 0)
        .ok_or("has no port")?;
    let host = endpoint.host.trim_end_matches('.');
    let mut service = ServiceEntry::new(&name, port);
    let target = match host.parse::<IpAddr>().map(|address| address.to_canonical()) {
        _ if endpoint.is_local() => Target::Origin(
            origin
                .ok_or("is a loopback address of an unknown machine")?
                .clone(),
        ),
        Ok(address) => invalid_address_reason(address)
            .map_or(Ok(Target::Address(address)), |reason| {
                Err(format!("is {reason}"))
            })?,
        Err(_) => match member_in(host) {
            Some(member) if Some(&member) == origin => Target::Origin(member),
            Some(member) => Target::Member(member),
            None => {
                service.address = host.to_ascii_lowercase();
                let name = service.host_name().ok_or_else(|| {
                    format!("names {host}, which is neither an IP address nor a host name")
                })?;
                Target::HostName(name.to_owned())
            }
        },
    };
    Ok((target, service))
}

/// The beginning of a text that a client has chosen, for a message.
fn printable(text: &str) -> String {
    text.chars()
        .take(160)
        .map(|c| {
            if c == ' ' || c.is_ascii_graphic() {
                c
            } else {
                '?'
            }
        })
        .collect()
}
