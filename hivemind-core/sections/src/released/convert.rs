//! Converts services and checks. A released shape omits what it has no field for.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::wire::access::Label;

use super::check_definition::CheckDefinition;
use super::instance_list::{CREDENTIAL, Instance, InstanceList};
use super::registered_host::RegisteredService;
use crate::catalog::{
    CheckKey, CheckSpec, CheckState, HostServices, Probe, ServiceEntry, UrlProbe,
};
use crate::{Health, HealthStatus, Service, ServiceSection, WhenAllFail};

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

impl From<RegisteredService> for ServiceEntry {
    fn from(registered: RegisteredService) -> Self {
        ServiceEntry {
            registration: Some(registered.registration),
            ..registered.service.into()
        }
    }
}

impl ServiceEntry {
    pub(super) fn to_service_with(&self, health: Option<Health>) -> Service {
        Service {
            name: self.label(),
            port: self.port,
            tags: self.label_tags(),
            weight: self.valid_weight(),
            health,
            when_all_fail: self.when_all_fail,
            drained: self.drain.is_some(),
            drain_reason: self
                .drain
                .as_deref()
                .and_then(|reason| Label::new(reason).ok()),
        }
    }

    /// Whether its released shape is a [`Service`]. A worker has none, and any other entry is an
    /// [`Instance`].
    pub(crate) fn is_service(&self) -> bool {
        self.id.is_none() && self.address.is_empty() && !self.is_worker
    }

    pub(crate) fn to_service(&self) -> Option<Service> {
        self.is_service()
            .then(|| self.to_service_with(Health::worst(self.checks.values())))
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

impl From<Instance> for ServiceEntry {
    fn from(instance: Instance) -> Self {
        let credential = instance.credential();
        let Instance {
            name,
            port,
            address,
            tags,
            meta,
            weight,
            drain,
            mut extra,
        } = instance;
        extra.remove(CREDENTIAL);
        let when_all_fail = WhenAllFail::Empty;
        ServiceEntry {
            name,
            port,
            address,
            tags,
            meta,
            weight,
            when_all_fail,
            drain,
            credential,
            extra,
            ..ServiceEntry::default()
        }
    }
}

impl Instance {
    /// The instance in the catalog.
    pub fn to_entry(&self, id: &str) -> ServiceEntry {
        ServiceEntry {
            id: Some(id.to_owned()),
            ..self.clone().into()
        }
    }
}

impl From<&ServiceEntry> for Instance {
    fn from(entry: &ServiceEntry) -> Self {
        let ServiceEntry {
            name,
            port,
            address,
            tags,
            meta,
            weight,
            drain,
            credential,
            extra,
            ..
        } = entry.clone();
        Instance {
            name,
            port,
            address,
            tags,
            meta,
            weight,
            drain,
            extra,
        }
        .registered_by(credential)
    }
}

impl From<&HostServices> for InstanceList {
    fn from(host: &HostServices) -> Self {
        let mut list = InstanceList {
            instances: BTreeMap::new(),
            checks: host.host_checks.clone(),
        };
        let is_instance = |entry: &&ServiceEntry| !entry.is_service() && !entry.is_worker;
        for entry in host.entries.iter().filter(is_instance) {
            list.instances.insert(entry.key().to_string(), entry.into());
            list.checks.extend(entry.checks.clone());
        }
        list
    }
}

impl From<InstanceList> for HostServices {
    fn from(list: InstanceList) -> Self {
        let mut checks: BTreeMap<String, BTreeMap<String, CheckState>> = BTreeMap::new();
        for (id, check) in list.checks {
            checks
                .entry(check.instance.clone())
                .or_default()
                .insert(id, check);
        }
        let mut host = HostServices {
            host_checks: checks.remove("").unwrap_or_default(),
            ..HostServices::default()
        };
        for (id, instance) in list.instances {
            host.entries.push(ServiceEntry {
                checks: checks.remove(&id).unwrap_or_default(),
                id: Some(id),
                ..instance.into()
            });
        }
        host
    }
}

impl From<CheckDefinition> for CheckSpec {
    fn from(check: CheckDefinition) -> Self {
        let CheckDefinition {
            url,
            method,
            headers,
            accepts_any_certificate,
            ..
        } = check;
        let probe = UrlProbe {
            url,
            method,
            headers,
            accepts_any_certificate,
            ..UrlProbe::default()
        };
        CheckSpec {
            name: check.name,
            notes: check.notes,
            probe: if probe.url.is_empty() {
                Probe::Report
            } else {
                Probe::Url(probe)
            },
            interval: check.interval,
            timeout: check.timeout.unwrap_or(Duration::from_secs(10)),
            failures: check.failures,
            failures_before_warning: 0,
            successes: check.successes,
            first_status: check.first_status.or(Some(HealthStatus::Failing)),
            remove_after: check.remove_after,
        }
    }
}

impl CheckDefinition {
    /// A check of the catalog in this shape. A check with a program then waits for reports, and so
    /// fails.
    pub fn of(key: &CheckKey, check: &CheckSpec) -> Self {
        let CheckSpec {
            name,
            notes,
            probe,
            interval,
            timeout,
            failures,
            successes,
            first_status,
            remove_after,
            ..
        } = check.clone();
        let UrlProbe {
            url,
            method,
            mut headers,
            accepts_any_certificate,
            server_name,
            ..
        } = match probe {
            Probe::Url(probe) => probe,
            Probe::Report | Probe::Program(_) => UrlProbe::default(),
        };
        // This shape has the name for the certificate only in that header.
        if !headers.keys().any(|name| name.eq_ignore_ascii_case("host")) {
            headers.extend(server_name.map(|name| ("Host".to_owned(), name)));
        }
        let instance = key.instance();
        let timeout = Some(timeout);
        CheckDefinition {
            name,
            notes,
            instance,
            url,
            interval,
            timeout,
            method,
            headers,
            accepts_any_certificate,
            failures,
            successes,
            first_status,
            remove_after,
        }
    }
}
