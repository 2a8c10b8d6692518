//! Which instances of this host serve clients.

use std::collections::BTreeSet;

use hivemind_sections::catalog::{HostServices, ServiceEntry};
use hivemind_sections::{Health, HealthStatus};

use crate::rollout_messages::{CheckResult, InstanceState};

/// Whether clients get an instance as a working one, unless its whole host is drained.
pub(crate) fn serves(services: &HostServices, entry: &ServiceEntry) -> bool {
    let instance = instance_state(services, entry, false);
    !instance.is_drained && instance.check != CheckResult::Failing && !entry.lost_listener
}

/// The labels of the services without an instance that [`serves`].
pub(super) fn idle_services(services: &HostServices) -> BTreeSet<String> {
    let labels = |is_serving: bool| -> BTreeSet<String> {
        let entries = services.entries.iter();
        let selected = entries.filter(|entry| serves(services, entry) == is_serving);
        selected.map(ServiceEntry::label).collect()
    };
    &labels(false) - &labels(true)
}

pub(crate) fn instance_state(
    services: &HostServices,
    entry: &ServiceEntry,
    is_host_drained: bool,
) -> InstanceState {
    let health = Health::worst(services.checks_of(entry).map(|(_, check)| check));
    let check = match health.as_ref().map(|health| health.status) {
        None => CheckResult::Unchecked,
        // A check of the whole host says nothing about a release.
        Some(_) if entry.checks.is_empty() => CheckResult::Unchecked,
        Some(_) if services.awaits_check(entry) => CheckResult::Pending,
        Some(HealthStatus::Passing) => CheckResult::Passing,
        Some(HealthStatus::Warning) => CheckResult::Warning,
        Some(HealthStatus::Failing) => CheckResult::Failing,
    };
    let output = health.map(|health| health.output).unwrap_or_default();
    InstanceState {
        id: entry.key().to_string(),
        is_drained: is_host_drained || entry.drain.is_some(),
        check,
        output,
    }
}
