//! The instances that clients have registered with an id, and the drains of all instances.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_sections::ServiceRequestError;
use hivemind_sections::catalog::{
    CheckKey, CheckSpec, HostServices, Probe, ServiceEntry, ServiceKey, ServiceReleases,
};

use super::rollout_drains::RolloutDrains;
use crate::file::check_url::{CheckUrl, Scheme};
use crate::file::{ServiceDefinitions, check_request};

const MAX_TIME: Duration = Duration::from_hours(365 * 24);

/// A clone shares the instances until they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Registrations {
    /// Instances and checks, both sorted by their ids.
    pub(super) with_id: Arc<ServiceDefinitions>,
    /// The drained instances that the host publishes, with the reason.
    pub(super) drains: BTreeMap<ServiceKey, String>,
    /// See [`HostServices::registry_drains`]. They outlast their entries, because an application
    /// registers again when it restarts.
    pub(super) registry_drains: BTreeMap<String, String>,
    pub(super) rollout_drains: RolloutDrains,
    /// They outlast the instances of their services too.
    pub(super) releases: BTreeMap<String, ServiceReleases>,
}

impl Registrations {
    pub(super) fn entry(&self, key: &ServiceKey) -> Option<&ServiceEntry> {
        let ServiceKey::Id(id) = key else { return None };
        let entries = &self.with_id.entries;
        entries.get(
            entries
                .binary_search_by(|entry| entry.id.as_ref().cmp(&Some(id)))
                .ok()?,
        )
    }

    pub(super) fn check(&self, id: &str) -> Option<&(CheckKey, CheckSpec)> {
        let checks = &self.with_id.checks;
        checks.get(
            checks
                .binary_search_by(|(key, _)| key.id.as_str().cmp(id))
                .ok()?,
        )
    }

    pub(super) fn put(&mut self, entry: ServiceEntry) {
        let entries = &mut Arc::make_mut(&mut self.with_id).entries;
        match entries.binary_search_by(|other| other.id.cmp(&entry.id)) {
            Ok(position) => entries[position] = entry,
            Err(position) => entries.insert(position, entry),
        }
    }

    pub(super) fn put_check(&mut self, key: CheckKey, check: CheckSpec) {
        let checks = &mut Arc::make_mut(&mut self.with_id).checks;
        match checks.binary_search_by(|(other, _)| other.id.cmp(&key.id)) {
            Ok(position) => checks[position] = (key, check),
            Err(position) => checks.insert(position, (key, check)),
        }
    }

    pub(super) fn remove(&mut self, entry: &ServiceEntry) {
        Arc::make_mut(&mut self.with_id)
            .entries
            .retain(|other| other.id != entry.id);
        self.clear_checks(&entry.key());
    }

    pub(super) fn clear_checks(&mut self, service: &ServiceKey) {
        Arc::make_mut(&mut self.with_id)
            .checks
            .retain(|(key, _)| key.service.as_ref() != Some(service));
    }

    pub(super) fn remove_check(&mut self, id: &str) {
        Arc::make_mut(&mut self.with_id)
            .checks
            .retain(|(key, _)| key.id != id);
    }

    pub(super) fn with_drains(&self, mut services: HostServices) -> HostServices {
        for entry in &mut services.entries {
            entry.drain = self.drains.get(&entry.key()).cloned();
        }
        services.registry_drains.clone_from(&self.registry_drains);
        self.rollout_drains.add_to(&mut services);
        services.releases.clone_from(&self.releases);
        services
    }
}

/// Validates a check that did not come through the parser of host files.
pub(super) fn validate_check(key: &CheckKey, check: &CheckSpec) -> Result<(), ServiceRequestError> {
    let needs = |what| {
        Err(ServiceRequestError::Invalid(format!(
            "the check {:?} needs {what}",
            key.id
        )))
    };
    if [check.interval, check.timeout]
        .into_iter()
        .chain(check.remove_after)
        .any(|time| time.is_zero() || time > MAX_TIME)
    {
        return needs("times above zero, and of at most a year");
    }
    match &check.probe {
        Probe::Url(probe) => match CheckUrl::parse(&probe.url) {
            None => needs(
                "a URL without a password, such as http://127.0.0.1:8080/health, or an address of TCP or gRPC with a port",
            ),
            Some(url) if url.scheme != Scheme::Tcp && !check_request::is_valid(probe) => needs(
                "a usual method, at most 32 headers of one line, and a body of at most 16 KiB",
            ),
            Some(_) => Ok(()),
        },
        Probe::Program(command)
            if !command
                .first()
                .is_some_and(|program| program.starts_with('/')) =>
        {
            needs("the absolute path of a program")
        }
        _ => Ok(()),
    }
}
