//! The section `service` as plain JSON.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::run::RunId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{from_json, to_json};
use crate::catalog::{CheckState, HostServices, ServiceEntry, ServiceReleases, is_default};
use crate::limits::{MAX_SERVICES, MAX_TAGS_PER_HOST, check_count};
use crate::{Section, SectionError, Service, ServiceSection, WhenAllFail};

/// The maximum size of [`PlainSection::checks`].
const MAX_CHECKS: usize = 512;
/// The name in [`Instance::extra`] of the credential that has registered an instance.
const CREDENTIAL: &str = "@credential";

/// `None` if the services exceed the limits of this form.
pub(super) fn encode(host: &HostServices) -> Option<Vec<u8>> {
    let (others, workers) = host.split_workers();
    let section = PlainSection {
        model: incomplete_entries(&others)?,
        workers,
        ..PlainSection::new(&others)
    };
    Some(to_json(&section)).filter(|bytes| bytes.len() <= SECTION_LIMIT)
}

pub(super) fn decode(bytes: &[u8]) -> Result<HostServices, SectionError> {
    // An application that publishes only `services` may use the names of the other fields for
    // something else.
    let section = from_json(bytes).or_else(|_| {
        from_json(bytes).map(|ServiceSection { services }| PlainSection {
            services,
            ..PlainSection::default()
        })
    });
    section?.into_model()
}

/// The value of [`PlainSection::model`] for services without workers. `None` if a reader would
/// reject them.
fn incomplete_entries(host: &HostServices) -> Option<Vec<(usize, ServiceEntry)>> {
    // The conversion would fail too, but only at its end.
    let services = host.entries.iter().filter(|one| one.is_service()).count();
    if services.max(host.entries.len() - services) > MAX_SERVICES {
        return None;
    }
    let decoded = PlainSection::new(host).into_model().ok()?;
    // A client can choose an id that this form needs for something else.
    if decoded.entries.len() != host.entries.len() || decoded.host_checks != host.host_checks {
        return None;
    }
    let entries = host.entries.iter().enumerate();
    let incomplete = entries
        .filter(|(position, entry)| decoded.entries[*position] != **entry)
        .map(|(position, entry)| (position, entry.clone()));
    Some(incomplete.collect())
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct PlainSection {
    services: Vec<Service>,
    /// The instances with an id or an address, by their keys.
    #[serde(skip_serializing_if = "is_default")]
    instances: BTreeMap<String, Instance>,
    /// The checks of `instances` and of the whole host, by their ids.
    #[serde(skip_serializing_if = "is_default")]
    checks: BTreeMap<String, CheckState>,
    /// The kind of the check of each of `services` that has one.
    #[serde(skip_serializing_if = "is_default")]
    check_kinds: Vec<String>,
    #[serde(skip_serializing_if = "is_default")]
    registry_drains: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "is_default")]
    rollout_drains: BTreeSet<String>,
    #[serde(skip_serializing_if = "is_default")]
    held_drains: BTreeMap<String, RunId>,
    #[serde(skip_serializing_if = "is_default")]
    releases: BTreeMap<String, ServiceReleases>,
    #[serde(skip_serializing_if = "is_default")]
    labels: Vec<String>,
    #[serde(skip_serializing_if = "is_default")]
    unchecked_ports: BTreeSet<u16>,
    #[serde(skip_serializing_if = "is_default")]
    is_ephemeral: bool,
    #[serde(skip_serializing_if = "is_default")]
    is_shutting_down: bool,
    /// The instances about which the other fields cannot say all, by their positions in `services`
    /// and then `instances`.
    #[serde(skip_serializing_if = "is_default")]
    model: Vec<(usize, ServiceEntry)>,
    #[serde(skip_serializing_if = "is_default")]
    workers: Vec<ServiceEntry>,
}

impl PlainSection {
    /// All but the fields `model` and `workers`.
    fn new(host: &HostServices) -> Self {
        let mut instances = BTreeMap::new();
        let mut checks = host.host_checks.clone();
        for entry in host.entries.iter().filter(|entry| !entry.is_service()) {
            instances.insert(entry.key().to_string(), Instance::new(entry));
            checks.extend(entry.checks.clone());
        }
        let plain = host.entries.iter().filter(|entry| entry.is_service());
        let check_kinds = plain
            .filter_map(|entry| Some(entry.checks.values().next()?.kind.clone()))
            .collect();
        PlainSection {
            services: ServiceSection::from(host).services,
            instances,
            checks,
            check_kinds,
            registry_drains: host.registry_drains.clone(),
            rollout_drains: host.rollout_drains.clone(),
            held_drains: host.held_drains.clone(),
            releases: host.releases.clone(),
            labels: host.labels.clone(),
            unchecked_ports: host.unchecked_ports.clone(),
            is_ephemeral: host.is_ephemeral,
            is_shutting_down: host.is_shutting_down,
            model: Vec::new(),
            workers: Vec::new(),
        }
    }

    fn into_model(self) -> Result<HostServices, SectionError> {
        let section = ServiceSection {
            services: self.services,
        };
        section.check()?;
        check_count("services with an id", self.instances.len(), MAX_SERVICES)?;
        check_count("checks", self.checks.len(), MAX_CHECKS)?;
        let mut plain: Vec<ServiceEntry> = section
            .services
            .into_iter()
            .map(ServiceEntry::from)
            .collect();
        for (check, kind) in plain
            .iter_mut()
            .flat_map(|entry| entry.checks.values_mut())
            .zip(self.check_kinds)
        {
            check.kind = kind;
        }
        let mut checks: BTreeMap<String, BTreeMap<String, CheckState>> = BTreeMap::new();
        for (id, check) in self.checks {
            let of_instance = checks.entry(check.instance.clone()).or_default();
            of_instance.insert(id, check);
        }
        let mut host = HostServices {
            host_checks: checks.remove("").unwrap_or_default(),
            registry_drains: self.registry_drains,
            rollout_drains: self.rollout_drains,
            held_drains: self.held_drains,
            releases: self.releases,
            labels: self.labels,
            unchecked_ports: self.unchecked_ports,
            is_ephemeral: self.is_ephemeral,
            is_shutting_down: self.is_shutting_down,
            entries: Vec::new(),
        };
        for (id, instance) in self.instances {
            host.entries.push(ServiceEntry {
                checks: checks.remove(&id).unwrap_or_default(),
                ..instance.into_entry(id)
            });
        }
        let tags = host.entries.iter().map(|entry| entry.label_tags().len());
        check_count("tags that are DNS labels", tags.sum(), MAX_TAGS_PER_HOST)?;
        host.entries.splice(..0, plain);
        for (position, entry) in self.model {
            *host
                .entries
                .get_mut(position)
                .ok_or_else(|| SectionError::Decode(format!("it has no instance {position}")))? =
                entry;
        }
        host.add_workers(self.workers);
        Ok(host)
    }
}

/// The fields of a [`ServiceEntry`] that [`PlainSection::instances`] has.
#[derive(Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Instance {
    name: String,
    port: u16,
    address: String,
    tags: Vec<String>,
    meta: BTreeMap<String, String>,
    weight: u16,
    drain: Option<String>,
    extra: Map<String, Value>,
}

impl Instance {
    fn new(entry: &ServiceEntry) -> Self {
        let mut extra = entry.extra.clone();
        if let Some(id) = entry.credential {
            extra.insert(CREDENTIAL.to_owned(), id.to_string().into());
        }
        Instance {
            name: entry.name.clone(),
            port: entry.port,
            address: entry.address.clone(),
            tags: entry.tags.clone(),
            meta: entry.meta.clone(),
            weight: entry.weight,
            drain: entry.drain.clone(),
            extra,
        }
    }

    fn into_entry(mut self, id: String) -> ServiceEntry {
        let credential = self.extra.remove(CREDENTIAL);
        let credential = credential.and_then(|id| u64::from_str_radix(id.as_str()?, 16).ok());
        ServiceEntry {
            id: Some(id),
            name: self.name,
            port: self.port,
            address: self.address,
            tags: self.tags,
            meta: self.meta,
            weight: self.weight,
            when_all_fail: WhenAllFail::Empty,
            drain: self.drain,
            credential: credential.map(CredentialId),
            extra: self.extra,
            ..ServiceEntry::default()
        }
    }
}

/// Decodes an instance as the field `instances` has it, in a section or in the store of a host.
///
/// # Errors
/// The JSON is not such an instance.
pub fn decode_instance(id: String, json: &Value) -> serde_json::Result<ServiceEntry> {
    Ok(Instance::deserialize(json)?.into_entry(id))
}
