//! Converts between an instance and the [`Service`] that applications and the plain section have. A
//! service omits what it has no field for.

use hivemind_types::wire::access::Label;

use crate::catalog::{CheckKey, CheckSpec, CheckState, HostServices, ServiceEntry};
use crate::{Health, Service, ServiceSection};

impl From<Service> for ServiceEntry {
    fn from(
        Service {
            name,
            port,
            tags,
            weight,
            health,
            when_all_fail,
            drained,
            drain_reason,
        }: Service,
    ) -> Self {
        let drain = drained.then(|| {
            drain_reason
                .map(|reason| reason.to_string())
                .unwrap_or_default()
        });
        let mut entry = ServiceEntry {
            name,
            port,
            tags,
            weight,
            when_all_fail,
            drain,
            ..ServiceEntry::default()
        };
        if let Some(health) = health {
            let key = CheckKey::only(entry.key());
            let name = CheckSpec::default_name(&entry.name);
            let check = CheckState {
                name,
                notes: String::new(),
                instance: key.instance(),
                kind: String::new(),
                health,
            };
            entry.checks.insert(key.id, check);
        }
        entry
    }
}

impl ServiceEntry {
    /// Whether it has neither an id nor an address, and is not a worker.
    pub(crate) fn is_service(&self) -> bool {
        self.id.is_none() && self.address.is_empty() && !self.is_worker
    }

    pub(super) fn to_service(&self) -> Option<Service> {
        self.is_service().then(|| Service {
            name: self.label(),
            port: self.port,
            tags: self.label_tags(),
            weight: self.valid_weight(),
            health: Health::worst(self.checks.values()),
            when_all_fail: self.when_all_fail,
            drained: self.drain.is_some(),
            drain_reason: self
                .drain
                .as_deref()
                .and_then(|reason| Label::new(reason).ok()),
        })
    }
}

impl From<&HostServices> for ServiceSection {
    fn from(host: &HostServices) -> Self {
        ServiceSection {
            services: host
                .entries
                .iter()
                .filter_map(ServiceEntry::to_service)
                .collect(),
        }
    }
}
