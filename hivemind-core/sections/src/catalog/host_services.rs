//! All services of one host.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::wire::run::RunId;
use serde::{Deserialize, Serialize};

use super::check::CheckState;
use super::entry::{ServiceEntry, ServiceKey};
use super::is_default;
use super::release::{InstalledRelease, ServiceReleases};
use crate::limits::{MAX_HOST_CHECKS, check_count, short_line};
use crate::services_size::ServicesSize;
use crate::{HealthStatus, SectionError};

/// The content of the section `service`. Read and write it through [`Section`](crate::Section),
/// which knows its encodings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostServices {
    /// The instances. Those without an id or an address are first, and the others are sorted by
    /// their ids. Workers are last.
    pub entries: Vec<ServiceEntry>,
    /// The checks that count for all instances with an id, by their ids.
    #[serde(skip_serializing_if = "is_default")]
    pub host_checks: BTreeMap<String, CheckState>,
    /// The drained instances that only the registry has, by the text of their [key](ServiceKey),
    /// with the reason.
    #[serde(skip_serializing_if = "is_default")]
    pub registry_drains: BTreeMap<String, String>,
    /// The labels of the services that a rollout has drained, also of those without an instance.
    #[serde(skip_serializing_if = "is_default")]
    pub rollout_drains: BTreeSet<String>,
    /// Those of `rollout_drains` that only wait for the next rollout, each with the last one.
    #[serde(skip_serializing_if = "is_default")]
    pub held_drains: BTreeMap<String, RunId>,
    /// What rollouts have installed, by the labels of the services.
    #[serde(skip_serializing_if = "is_default")]
    pub releases: BTreeMap<String, ServiceReleases>,
    /// The labels in the settings of the host: `edge`, `rack=a7`.
    #[serde(skip_serializing_if = "is_default")]
    pub labels: Vec<String>,
    /// The ports of the instances whose HTTP, gRPC or TCP checks all connect to other ports.
    #[serde(skip_serializing_if = "is_default")]
    pub unchecked_ports: BTreeSet<u16>,
    /// Whether the host is ephemeral. Clients do not keep its instances if it falls silent.
    #[serde(skip_serializing_if = "is_default")]
    pub is_ephemeral: bool,
    /// Whether the machine shuts down. Clients do not keep its instances when its daemon stops.
    #[serde(skip_serializing_if = "is_default")]
    pub is_shutting_down: bool,
}

impl HostServices {
    /// A host with these instances.
    pub fn new(mut entries: Vec<ServiceEntry>) -> Self {
        // The sort is stable, so the first ones keep the order of their files.
        entries.sort_by_cached_key(|entry| {
            (!entry.is_service()).then(|| (entry.is_worker, entry.key().to_string()))
        });
        HostServices {
            entries,
            ..HostServices::default()
        }
    }

    /// The labels as names and values. A label without `=` has an empty value. Of several with one
    /// name, the last one counts.
    pub fn label_values(&self) -> BTreeMap<String, String> {
        let pairs = self
            .labels
            .iter()
            .map(|label| label.split_once('=').unwrap_or((label, "")));
        pairs
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    /// The release of an instance, if a rollout has changed it. Rollouts skip the registry.
    pub fn release_of(&self, entry: &ServiceEntry) -> Option<&InstalledRelease> {
        if self.releases.is_empty() || (entry.registration.is_some() && entry.checks.is_empty()) {
            return None;
        }
        self.releases
            .get(&entry.label())?
            .of(&entry.key().to_string())
    }

    /// All checks with their ids.
    pub fn checks(&self) -> impl Iterator<Item = (&String, &CheckState)> {
        self.entries
            .iter()
            .flat_map(|entry| &entry.checks)
            .chain(&self.host_checks)
    }

    /// The checks that count for an instance. An application can add a check of the whole host,
    /// which must not stop the plain services of its operator.
    pub fn checks_of<'a>(
        &'a self,
        entry: &'a ServiceEntry,
    ) -> impl Iterator<Item = (&'a String, &'a CheckState)> {
        self.host_checks
            .iter()
            .filter(|_| entry.id.is_some())
            .chain(&entry.checks)
    }

    /// Whether an instance lacks a result since its last resume, or since the return of its host,
    /// and no check is known to fail.
    ///
    /// Its health says nothing then. It belongs to a former process, or it is failing.
    pub fn awaits_check(&self, entry: &ServiceEntry) -> bool {
        entry.awaits_check && self.checks_of(entry).next().is_some()
    }

    /// Whether an instance has failed or left repeatedly, and has not been stable since. Its checks
    /// still decide its health.
    pub fn is_flapping(&self, entry: &ServiceEntry) -> bool {
        entry.is_flapping && entry.drain.is_none()
    }

    /// Lets each instance whose checks pass [await](Self::awaits_check) new results.
    pub fn outdate_results(&mut self) {
        for position in 0..self.entries.len() {
            let statuses = self
                .checks_of(&self.entries[position])
                .map(|(_, check)| check.health.status);
            let worst = statuses.max_by_key(|status| *status as u8);
            self.entries[position].awaits_check |=
                worst.is_some_and(|status| status != HealthStatus::Failing);
        }
    }

    /// Whether an HTTP, gRPC or TCP check of an instance connects to its port.
    pub fn checks_port_of(&self, entry: &ServiceEntry) -> bool {
        let connects = entry
            .checks
            .values()
            .any(|check| matches!(check.kind.as_str(), "http" | "grpc" | "tcp"));
        connects && !entry.is_worker && !self.unchecked_ports.contains(&entry.port)
    }

    /// Adds the instances of the registry. Those with the same name and port are one, with all
    /// their tags. If the host publishes such an instance itself, that one counts.
    pub fn add_from_registry(&mut self, registered: Vec<ServiceEntry>) {
        if registered.is_empty() {
            return;
        }
        let published = self.entries.len();
        let mut positions: BTreeMap<ServiceKey, usize> = self
            .entries
            .iter()
            .map(ServiceEntry::key)
            .zip(0..)
            .collect();
        for mut entry in registered {
            let position = *positions.entry(entry.key()).or_insert(self.entries.len());
            let Some(known) = self.entries.get_mut(position) else {
                entry.drain = self.registry_drains.get(&entry.key().to_string()).cloned();
                self.entries.push(entry);
                continue;
            };
            known.registration = known.registration.take().or(entry.registration);
            if position >= published {
                entry.tags.retain(|tag| !known.tags.contains(tag));
                known.tags.extend(entry.tags);
            }
        }
    }

    /// The measures that need no encoding.
    pub(crate) fn counts(&self) -> ServicesSize {
        ServicesSize {
            instances: self.entries.len(),
            checks: self.checks().count(),
            dns_tags: self.entries.iter().map(ServiceEntry::dns_tag_count).sum(),
            ..ServicesSize::default()
        }
    }

    pub(crate) fn check_limits(&self, limit: ServicesSize) -> Result<(), SectionError> {
        self.counts().check(limit)?;
        check_count(
            "checks of the whole host",
            self.host_checks.len(),
            MAX_HOST_CHECKS,
        )?;
        let mut seen = BTreeSet::new();
        match self.entries.iter().find(|entry| !seen.insert(entry.key())) {
            Some(entry) => Err(SectionError::DuplicateEntry {
                what: format!("the service {:?}", short_line(&entry.key().to_string())),
            }),
            None => Ok(()),
        }
    }
}
