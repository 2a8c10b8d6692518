//! The service instances in an entry of the registry, and why an endpoint is not one.

use std::net::IpAddr;

use hivemind_api::registry::{Endpoint, Entry, EntryPath};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{Record, Revision};
use hivemind_sections::dns_names::{MAX_SERVICE_LABEL, parse_label};
use hivemind_sections::limits::invalid_address_reason;
use hivemind_sections::{RegisteredService, Registration, Service};

/// The endpoint of a service that has several. The others are services of their own.
const MAIN_ENDPOINT: &str = "http";

/// Where an endpoint leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The member through which the entry was registered.
    Origin(NodeName),
    /// A name that only a member can have.
    Member(NodeName),
    Address(IpAddr),
}

/// What DNS servers and proxies get of an entry.
#[derive(Debug, Default)]
pub(super) struct EntryInstances {
    pub(super) revision: Revision,
    pub(super) instances: Vec<(Target, RegisteredService)>,
    /// Why the entry, or the first of its endpoints, is left out.
    pub(super) fault: Option<String>,
    /// Whether it is intended that something is left out.
    pub(super) ignores_problems: bool,
}

impl EntryInstances {
    /// The endpoints of a record that have a place in DNS: a valid name, a port, and an address or the name of a member. `None` if the record is not
    /// a host of a service.
    pub(super) fn of(record: &Record) -> Option<Self> {
        let path = EntryPath::of(&record.subject)?;
        let EntryPath::Host { service, .. } = &path else { return None };
        let mut found = EntryInstances { revision: record.revision, ..EntryInstances::default() };
        // Programs can write the record as a key, without any check.
        let Some(entry) = Entry::of(record) else {
            return Some(EntryInstances { fault: Some("it is not a JSON object".to_owned()), ..found });
        };
        let (member, endpoints) = (entry.member(), entry.endpoints());
        found.ignores_problems = entry.ignores_dns_problems();
        if endpoints.is_empty() {
            found.fault = entry.check_fields(&path).err().map(|error| printable(&error.to_string()));
        }
        let main = endpoints.get_key_value(MAIN_ENDPOINT).or_else(|| endpoints.first_key_value()).map(|(name, _)| name);
        for (name, text) in &endpoints {
            let is_main = Some(name) == main;
            // A further endpoint such as `unix:///run/dm.sock` is not meant for other machines.
            if !is_main && text.split_once("://").is_some_and(|(_, rest)| rest.starts_with('/')) {
                continue;
            }
            let service = if is_main { service.to_string() } else { format!("{service}-{name}") };
            match instance(&service, text, member.as_ref()) {
                Ok((target, mut service)) => {
                    service.tags.extend(parse_label(name, MAX_SERVICE_LABEL).map(|tag| tag.to_string()));
                    let registration = Registration { entry: record.subject.to_string(), author: record.author.to_string() };
                    found.instances.push((target, RegisteredService { service, registration }));
                }
                Err(reason) => {
                    found.fault.get_or_insert_with(|| format!("its endpoint `{}` {}", printable(name), printable(&reason)));
                }
            }
        }
        Some(found)
    }
}

/// The instance of `service` at an endpoint. The error completes the words "its endpoint".
fn instance(service: &str, text: &str, origin: Option<&NodeName>) -> Result<(Target, Service), String> {
    let service = parse_label(service, MAX_SERVICE_LABEL).map_err(|error| format!("gives the service no valid DNS name: {error}"))?;
    let endpoint = Endpoint::parse(text).ok_or("names no host")?;
    let port = endpoint.port.filter(|port| *port != 0).ok_or("has no port")?;
    let host = endpoint.host.trim_end_matches('.');
    let target = match host.parse::<IpAddr>().map(|address| address.to_canonical()) {
        _ if endpoint.is_local() => Target::Origin(origin.ok_or("is a loopback address of an unknown machine")?.clone()),
        Ok(address) => invalid_address_reason(address).map_or(Ok(Target::Address(address)), |reason| Err(format!("is {reason}")))?,
        Err(_) => match member_in(host).ok_or_else(|| format!("names {host}, which is neither an IP address nor a member"))? {
            member if Some(&member) == origin => Target::Origin(member),
            member => Target::Member(member),
        },
    };
    Ok((target, Service::new(service.as_str(), port)))
}

/// The member that a host name stands for: `web1`, or `web1.node.hive`.
fn member_in(host: &str) -> Option<NodeName> {
    let host = host.to_ascii_lowercase();
    let (name, rest) = host.split_once('.').unwrap_or((&host, "node"));
    (rest == "node" || rest.starts_with("node.")).then(|| parse_label(name, NodeName::MAX_LEN).ok()).flatten()
}

/// The beginning of a text that a client has chosen, for a message.
fn printable(text: &str) -> String {
    text.chars().take(160).map(|c| if c == ' ' || c.is_ascii_graphic() { c } else { '?' }).collect()
}
