//! Reads and changes the instances of this host, through the role that publishes them. All errors
//! are for people.

use std::collections::BTreeSet;

use hivemind_sections::catalog::{
    Change, ChangeRequest, ChangeResponse, HostServices, RolloutStage,
};
use hivemind_sections::{ServiceRegistry, ServiceRequestError};
use hivemind_types::Standing;

use crate::NodeHandle;
use crate::host_description::instance_states::{instance_state, serves};
use crate::rollout_messages::{Details, Instance, ServiceState};

const NO_ROLE: &str = "this node lacks the role host, so it cannot drain a service";

pub(super) async fn change_services(node: &NodeHandle, change: Change) -> Result<(), String> {
    let registry = node.role_handle::<ServiceRegistry>().ok_or(NO_ROLE)?;
    match registry.change(ChangeRequest::new(vec![change])).await {
        // An application that registers itself has no instance to check while it restarts.
        Ok(_) | Err(ServiceRequestError::NotFound(_)) => Ok(()),
        Err(error) => Err(error.to_string()),
    }
}

/// `read` is a request without changes.
pub(super) async fn read_services(
    node: &NodeHandle,
    mut read: ChangeRequest,
) -> Result<ChangeResponse, String> {
    let registry = node.role_handle::<ServiceRegistry>().ok_or(NO_ROLE)?;
    read.includes_hints = true;
    let response = registry.change(read).await;
    response.map_err(|error| error.to_string())
}

/// The instances of one service on this host, except for some.
#[derive(Clone, Copy)]
pub(super) struct Selection<'a> {
    pub(super) node: &'a NodeHandle,
    pub(super) service: &'a str,
    /// The ids of the instances that are left out.
    pub(super) others: &'a BTreeSet<String>,
}

impl Selection<'_> {
    /// The services of the host, with only these instances.
    pub(super) async fn read_with(self, read: ChangeRequest) -> Result<HostServices, String> {
        let mut services = read_services(self.node, read).await?.services;
        services.entries.retain(|entry| {
            entry.label() == self.service && !self.others.contains(&entry.key().to_string())
        });
        Ok(services)
    }

    pub(super) async fn read(self) -> Result<HostServices, String> {
        self.read_with(ChangeRequest::default()).await
    }

    pub(super) async fn set_stage(self, stage: RolloutStage) -> Result<(), String> {
        let change = Change::Rollout(self.service.to_owned(), stage, self.others.clone());
        change_services(self.node, change).await
    }

    /// `services` is the result of [`read`](Self::read).
    pub(super) fn state(self, services: &HostServices) -> ServiceState {
        let is_host_drained = is_host_drained(self.node);
        let entries = &services.entries;
        // A broken release may have removed its instances.
        let is_drained = entries.is_empty() || entries.iter().any(|entry| entry.drain.is_some());
        let has_rollout_drain = is_drained
            && services.rollout_drains.contains(self.service)
            && !services.held_drains.contains_key(self.service);
        let is_serving = !is_host_drained && entries.iter().any(|entry| serves(services, entry));
        let first = entries
            .iter()
            .min_by_key(|entry| (entry.drain.is_none(), serves(services, entry)));
        ServiceState {
            instances: entries
                .iter()
                .map(|entry| instance_state(services, entry, is_host_drained))
                .collect(),
            has_rollout_drain,
            details: Details {
                standing: if is_serving {
                    Standing::Serving
                } else {
                    Standing::Idle
                },
                is_worker: first.is_some() && entries.iter().all(|entry| entry.is_worker),
                first_instance: first.map(|entry| Instance {
                    id: entry.key().to_string(),
                    port: entry.port,
                }),
                ..Details::default()
            },
            ..ServiceState::default()
        }
    }
}

pub(super) fn is_host_drained(node: &NodeHandle) -> bool {
    node.view().is_some_and(|view| {
        view.cluster_state
            .host(view.node)
            .is_some_and(|host| host.is_drained)
    })
}
