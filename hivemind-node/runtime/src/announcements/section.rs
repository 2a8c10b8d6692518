//! What a host tells the readers of its site about its entries, in a section of its config.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use hivemind_api::registry::entry::IGNORE_DNS_PROBLEMS;
use hivemind_api::registry::{Endpoint, Entry};
use hivemind_core::ids::{NodeId, NodeName, SectionKind};
use hivemind_core::regions::{Record, Revision, Subject};
use hivemind_core::view::View;
use hivemind_core::wire::grants::Right;
use hivemind_core::wire::region::RegionName;
use hivemind_records::access::AccessRules;
use hivemind_records::check_registry_key;
use hivemind_sections::dns_names::parse_label;
use hivemind_sections::{HostSection, Section as _, ServiceSection};
use hivemind_types::wire::host_config::ANNOUNCED_SECTION;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// The content of the section, by the keys of the registry. It is JSON.
pub(crate) type Notices = BTreeMap<Subject, Notice>;

/// The last change of one entry. It counts for a reader whose cache of the registry does not have
/// this change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Notice {
    /// The [public form](public_form) of the entry. `None`: it has ended.
    pub(crate) entry: Option<String>,
    pub(crate) author: String,
    /// The records from this revision on are at least as new. `None`: the change is not committed
    /// yet.
    pub(crate) revision: Option<Revision>,
}

impl Notice {
    /// Whether it is newer than a record with this revision, or than a cache that is complete up to
    /// it.
    pub(crate) fn is_newer_than(&self, known: Revision) -> bool {
        self.revision.is_none_or(|revision| revision > known)
    }

    /// Whether a record of its key is outdated. A host can say that only of what was registered
    /// through it.
    pub(crate) fn hides(&self, record: &Record, host: &NodeName) -> bool {
        self.is_newer_than(record.revision)
            && Entry::of(record).and_then(|entry| entry.member()).as_ref() == Some(host)
    }
}

pub(super) fn publishes_services(host: NodeId, view: &View) -> bool {
    view.cluster_state
        .member(host)
        .is_some_and(|host| host.publishes(&ServiceSection::kind()))
}

/// Whether the notice of a host counts. A reader cannot check the permissions of its caller, so the
/// host must be able to add this instance by itself: with a host file, or with its own grants.
pub(crate) fn may_announce(host: NodeId, key: &Subject, view: &View) -> bool {
    if publishes_services(host, view) {
        return true;
    }
    let rules = AccessRules::of(&view.cluster_state).for_region(RegionName::GLOBAL);
    rules
        .access(host, None)
        .is_some_and(|access| check_registry_key(&access, Right::Write, key.as_str()).is_ok())
}

pub(crate) fn kind() -> SectionKind {
    SectionKind::new(ANNOUNCED_SECTION).expect("a valid kind")
}

/// An empty body removes the section.
pub(super) fn encode(notices: &Notices) -> Bytes {
    if notices.is_empty() {
        Bytes::new()
    } else {
        serde_json::to_vec(notices)
            .expect("the keys are texts")
            .into()
    }
}

/// What DNS servers and proxies need of an entry. A config can be read without a grant, so this
/// lacks passwords, paths and further fields. `None` unless the entry is registered on the host of
/// this view, and all its endpoints are there.
pub(super) fn public_form(key: &Subject, entry: &Entry, view: &View) -> Option<String> {
    if entry.member()? != view.member(view.node)?.name || !may_announce(view.node, key, view) {
        return None;
    }
    let mut endpoints = Map::new();
    for (name, text) in entry.endpoints() {
        let public = match Endpoint::parse(&text) {
            Some(endpoint) => own_address(&endpoint, view)?,
            None => "unix:///".to_owned(),
        };
        endpoints.insert(name, public.into());
    }
    let mut public = json!({ "name": entry.name().ok()?, "endpoints": endpoints });
    for field in ["tags", "meta", "weight", IGNORE_DNS_PROBLEMS] {
        if let Some(value) = entry.field::<Value>(field) {
            public[field] = value;
        }
    }
    Some(public.to_string())
}

/// The host and the port of an endpoint on this host.
fn own_address(endpoint: &Endpoint, view: &View) -> Option<String> {
    let own = view.member(view.node)?;
    let port = endpoint.port.unwrap_or_default();
    let address = endpoint
        .host
        .parse::<IpAddr>()
        .ok()
        .map(|address| address.to_canonical());
    let is_member = endpoint.is_local()
        || member_in(&endpoint.host).as_ref() == Some(&own.name)
        || own
            .addresses
            .iter()
            .any(|peer| Some(peer.ip().to_canonical()) == address);
    if is_member {
        return Some(format!("localhost:{port}"));
    }
    // A host file can name further addresses.
    let address = address?;
    let published = HostSection::decode(
        &view
            .configs
            .get(&view.node)?
            .config
            .section(&HostSection::kind())?
            .body,
    )
    .ok()?;
    published
        .addresses
        .contains(&address)
        .then(|| SocketAddr::new(address, port).to_string())
}

/// The member that a host name stands for: `web1`, or `web1.node.hive`.
pub(crate) fn member_in(host: &str) -> Option<NodeName> {
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    let (name, rest) = host.split_once('.').unwrap_or((&host, "node"));
    (rest == "node" || rest.starts_with("node."))
        .then(|| parse_label(name, NodeName::MAX_LEN).ok())
        .flatten()
}
