//! Counts the instances of each service by their health.

use std::collections::BTreeMap;

use hivemind_api::model::{ListedInstance, ServiceStatus};
use imbl::{OrdMap, OrdSet};

/// The instances of a service. Each one counts in exactly one public field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServiceHealth {
    /// Their checks pass or warn, or they have none.
    pub healthy: u64,
    /// One of their checks fails.
    pub failing: u64,
    /// Their host is down or unreachable.
    pub down: u64,
    /// An operator, a rollout or a reboot has drained them or their host.
    pub drained: u64,
    /// Those of `healthy` that have lost their listener.
    pub(crate) without_listener: u64,
}

impl ServiceHealth {
    /// Whether it has no healthy instance, although it should. It is not a fault if an operator
    /// drains all instances.
    pub fn is_lost(&self) -> bool {
        self.healthy == 0 && self.failing + self.down > 0
    }

    fn count_of(&mut self, status: ServiceStatus) -> &mut u64 {
        match status {
            ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning => {
                &mut self.healthy
            }
            ServiceStatus::Failing => &mut self.failing,
            ServiceStatus::Unknown => &mut self.down,
            ServiceStatus::Draining | ServiceStatus::Maintenance => &mut self.drained,
        }
    }
}

/// Whether only its checks make an instance look healthy.
fn is_without_listener(listed: &ListedInstance) -> bool {
    listed.lost_listener && listed.status != ServiceStatus::Failing
}

/// The health of all services, which follows the changes of single instances. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct HealthIndex {
    services: OrdMap<String, ServiceHealth>,
    /// The services without a healthy instance that still listens.
    unhealthy: OrdSet<String>,
}

impl HealthIndex {
    /// Counts an instance with its new state instead of its old one.
    pub(super) fn replace(
        &mut self,
        service: &str,
        old: Option<&ListedInstance>,
        new: Option<&ListedInstance>,
    ) {
        let mut health = self.services.remove(service).unwrap_or_default();
        self.unhealthy.remove(service);
        if let Some(listed) = old {
            *health.count_of(listed.status) -= 1;
            health.without_listener -= u64::from(is_without_listener(listed));
        }
        if let Some(listed) = new {
            *health.count_of(listed.status) += 1;
            health.without_listener += u64::from(is_without_listener(listed));
        }
        if health == ServiceHealth::default() {
            return;
        }
        self.services.insert(service.to_owned(), health);
        if health.healthy == health.without_listener {
            self.unhealthy.insert(service.to_owned());
        }
    }

    pub(super) fn all(&self) -> &OrdMap<String, ServiceHealth> {
        &self.services
    }

    pub(super) fn unhealthy(&self) -> BTreeMap<String, ServiceHealth> {
        let with_health = |name: &String| (name.clone(), self.services[name]);
        self.unhealthy.iter().map(with_health).collect()
    }
}
