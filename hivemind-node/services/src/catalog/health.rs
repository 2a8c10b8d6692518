//! Counts the instances of each service by their health.

use std::collections::BTreeMap;

use hivemind_api::model::{ListedInstance, ServiceStatus};

/// The instances of a service. Each one counts in exactly one field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServiceHealth {
    /// Their checks pass or warn, or they have none.
    pub healthy: u64,
    /// One of their checks fails.
    pub failing: u64,
    /// Their host is down or unreachable.
    pub down: u64,
    /// An operator has drained them or their host.
    pub drained: u64,
}

impl ServiceHealth {
    /// Whether it has no healthy instance, although it should. It is not a fault if an operator
    /// drains all instances.
    pub fn is_lost(&self) -> bool {
        self.healthy == 0 && self.failing + self.down > 0
    }
}

/// The health of the services with these instances, by their names.
pub fn service_health<'a>(
    instances: impl Iterator<Item = &'a ListedInstance>,
) -> BTreeMap<String, ServiceHealth> {
    let mut services = BTreeMap::<&str, ServiceHealth>::new();
    for listed in instances {
        let instance = &listed.detail.instance;
        let health = services.entry(&instance.name).or_default();
        match instance.status {
            ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning => {
                health.healthy += 1
            }
            ServiceStatus::Failing => health.failing += 1,
            ServiceStatus::Unknown => health.down += 1,
            ServiceStatus::Draining | ServiceStatus::Maintenance => health.drained += 1,
        }
    }
    services
        .into_iter()
        .map(|(name, health)| (name.to_owned(), health))
        .collect()
}
