//! The services of one source, with their checks.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::catalog::{
    CheckKey, CheckSpec, CheckState, HostServices, Probe, ServiceEntry, ServiceKey,
};
use hivemind_sections::{Health, HealthStatus, Url};

/// Instances without their drains and results, and the checks that the host runs for them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub struct ServiceDefinitions {
    /// The instances, in the order of their source.
    pub entries: Vec<ServiceEntry>,
    /// The checks of the instances, and of the whole host.
    pub checks: Vec<(CheckKey, CheckSpec)>,
}

impl ServiceDefinitions {
    #[cfg(feature = "io")]
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.checks.is_empty()
    }

    /// These services, and then those of another source.
    #[cfg(feature = "io")]
    pub(crate) fn and(&self, other: &ServiceDefinitions) -> Self {
        ServiceDefinitions {
            entries: [&self.entries[..], &other.entries].concat(),
            checks: [&self.checks[..], &other.checks].concat(),
        }
    }

    /// The services with the results of their checks. A check without a result fails.
    pub(crate) fn with_results(
        &self,
        result: impl Fn(&CheckKey, &CheckSpec) -> Option<Health>,
    ) -> HostServices {
        let mut states: BTreeMap<Option<ServiceKey>, BTreeMap<String, CheckState>> =
            BTreeMap::new();
        for (key, check) in &self.checks {
            let health = result(key, check).unwrap_or(Health {
                status: HealthStatus::Failing,
                output: String::new(),
            });
            states
                .entry(key.service.clone())
                .or_default()
                .insert(key.id.clone(), check.state(key.instance(), health));
        }
        let mut services = HostServices::new(self.entries.clone());
        services.host_checks = states.remove(&None).unwrap_or_default();
        for entry in &mut services.entries {
            entry.checks = states.remove(&Some(entry.key())).unwrap_or_default();
        }
        services.unchecked_ports = self.unchecked_ports();
        services
    }

    /// See [`HostServices::unchecked_ports`].
    fn unchecked_ports(&self) -> BTreeSet<u16> {
        let mut checked: BTreeMap<&ServiceKey, Vec<u16>> = BTreeMap::new();
        for (key, check) in &self.checks {
            if let Some(service) = &key.service
                && let Probe::Url(probe) = &check.probe
            {
                let url = Url::split(&probe.url);
                checked
                    .entry(service)
                    .or_default()
                    .extend(url.port().ok().flatten().or(url.default_port()));
            }
        }
        let is_unchecked = |entry: &&ServiceEntry| {
            checked
                .get(&entry.key())
                .is_some_and(|ports| !ports.contains(&entry.port))
        };
        self.entries
            .iter()
            .filter(|entry| !entry.is_worker)
            .filter(is_unchecked)
            .map(|entry| entry.port)
            .collect()
    }

    /// The services before any check has run. This is enough to compare them with the limits.
    pub fn without_results(&self) -> HostServices {
        self.with_results(|_, _| None)
    }
}
