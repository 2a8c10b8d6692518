//! The drains of the services on the node's own host. Comparing them before and after a resume
//! shows what it has changed.

use hivemind_client::internal::ApiNode as _;
use hivemind_sections::ServiceSelector;
use hivemind_sections::catalog::{ChangeRequest, HostServices, names};
use tokio::time::timeout_at;

use crate::request::context::RequestContext;

#[derive(PartialEq)]
struct Drain {
    id: String,
    /// It has no port for a worker, or if a rollout has left a service without instances.
    service: ServiceSelector,
    is_worker: bool,
}

impl Drain {
    fn has_instance(&self) -> bool {
        self.service.port.is_some() || self.is_worker
    }
}

/// The drains of operators and rollouts, excluding a drain of the whole host.
pub(super) struct OwnDrains(Vec<Drain>);

impl OwnDrains {
    /// `None` if the host cannot list its services. A resume must work nevertheless.
    pub(super) async fn read(request: &RequestContext) -> Option<Self> {
        let registry = request.app.handle.services()?;
        let error =
            match timeout_at(request.deadline, registry.change(ChangeRequest::default())).await {
                Ok(Ok(response)) => return Some(Self::of(&response.services)),
                Ok(Err(error)) => error.to_string(),
                Err(error) => error.to_string(),
            };
        tracing::debug!(error, "cannot read the drains of this host");
        None
    }

    fn of(services: &HostServices) -> Self {
        let entries = &services.entries;
        let published = entries
            .iter()
            .filter(|entry| entry.drain.is_some())
            .map(|entry| Drain {
                id: entry.key().to_string(),
                service: entry.into(),
                is_worker: entry.is_worker,
            });
        let without_instances = services
            .rollout_drains
            .iter()
            .filter(|name| entries.iter().all(|entry| entry.label() != **name));
        let others = services
            .registry_drains
            .keys()
            .chain(without_instances)
            .filter_map(|id| {
                Some(Drain {
                    id: id.clone(),
                    service: id.parse().ok()?,
                    is_worker: false,
                })
            });
        OwnDrains(published.chain(others).collect())
    }

    /// Whether `instance` has a drain that is gone `later`.
    pub(super) fn has_ended(&self, instance: &ServiceSelector, later: &Self) -> bool {
        self.of_service(instance)
            .filter(|drain| !drain.has_instance() || drain.service.port == instance.port)
            .any(|drain| !later.0.contains(drain))
    }

    /// The ids of the drained instances of a service, at any port.
    pub(super) fn ids_of(&self, service: &ServiceSelector) -> Vec<String> {
        self.of_service(service)
            .filter(|drain| drain.has_instance())
            .map(|drain| drain.id.clone())
            .collect()
    }

    fn of_service(&self, service: &ServiceSelector) -> impl Iterator<Item = &Drain> {
        self.0
            .iter()
            .filter(|drain| names::is_same_service(&drain.service.name, &service.name))
    }
}
