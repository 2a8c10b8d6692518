//! Tells the cluster what this host offers, so that runs can select it.

pub(crate) mod instance_states;
mod published_labels;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_core::ids::NodeName;
use hivemind_core::machine::Phase;
use hivemind_core::regions::RunCommand;
use hivemind_core::wire::host_selector::{HostDescription, MethodDescription, VERSION_LABEL};
use hivemind_core::wire::region::RegionName;
use hivemind_sections::Section as _;
use hivemind_sections::catalog::{HostServices, ServiceEntry};
use hivemind_types::{drained_label, idle_label, release_label};
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use self::instance_states::idle_services;
pub(crate) use self::published_labels::publish_labels;
use crate::NodeHandle;
use crate::commands::Commands;
use crate::driver::ToExecutor;

/// A description names all services. So a host pauses this long for each instance, and describes a
/// series of registrations together.
const PAUSE_PER_INSTANCE: Duration = Duration::from_micros(500);
/// The pauses after the cluster did not accept the description.
const RETRIES: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(60));
/// A description must keep space for its methods.
const MAX_IDLE_LABELS: usize = 64;

pub(crate) type Methods = BTreeMap<String, MethodDescription>;

/// What the task that responds to runs needs.
pub(crate) struct AgentInputs {
    /// The orders and requests for output that the machine has received.
    pub(crate) requests: mpsc::Receiver<ToExecutor>,
    pub(crate) commands: watch::Receiver<Commands>,
    /// The data directory.
    pub(crate) folder: Option<PathBuf>,
    /// The labels that the roles give the host.
    pub(crate) role_labels: Vec<String>,
}

/// The services that this host has published. Empty if there are none, or the node has stopped.
pub(crate) async fn own_services(node: &NodeHandle) -> HostServices {
    let section = node
        .query(|machine| machine.own_section(&HostServices::kind()))
        .await
        .ok()
        .flatten();
    section
        .and_then(|body| HostServices::decode(&body).ok())
        .unwrap_or_default()
}

/// Keeps the description of this host in the region up to date.
pub(crate) async fn describe_host(
    node: &NodeHandle,
    host: NodeName,
    role_labels: &[String],
    commands: watch::Receiver<Commands>,
    mut methods: watch::Receiver<Option<Methods>>,
) {
    let region = node.region(RegionName::GLOBAL);
    let mut accepted = None;
    let mut backoff = RETRIES;
    if methods.wait_for(Option::is_some).await.is_err() {
        return;
    }
    while let Some(status) = node
        .wait_for_status(|status| status.machine.phase == Phase::Member)
        .await
    {
        let services = own_services(node).await;
        let mut description = HostDescription {
            roles: status
                .roles
                .iter()
                .map(|role| role.spec.name.to_string())
                .collect(),
            services: services.entries.iter().map(ServiceEntry::label).collect(),
            labels: commands
                .borrow()
                .labels
                .iter()
                .chain(role_labels)
                .cloned()
                .collect(),
            methods: methods.borrow_and_update().clone().unwrap_or_default(),
        };
        description
            .labels
            .insert(format!("{VERSION_LABEL}{}", env!("CARGO_PKG_VERSION")));
        // The next rollout must select this host and start with it, even if the broken release has
        // removed its instances.
        description.labels.extend(
            services
                .rollout_drains
                .iter()
                .map(|service| drained_label(service)),
        );
        // Rollouts begin with hosts that serve no clients. Others need no write for their health.
        if !description.methods.is_empty() {
            let idle = idle_services(&services).into_iter().take(MAX_IDLE_LABELS);
            description
                .labels
                .extend(idle.map(|service| idle_label(&service)));
        }
        description.labels.extend(release_labels(&services));
        description.services.extend(services.rollout_drains);
        while !description.is_within_limits() && description.methods.pop_last().is_some() {}
        // A recovery may have lost the description.
        let current = Some((
            status
                .machine
                .position
                .map(|position| position.epoch.generation),
            description.clone(),
        ));
        if current != accepted {
            if region
                .propose(requests::Runs {
                    command: RunCommand::Describe {
                        host: host.clone(),
                        description,
                    },
                })
                .await
                .is_err()
            {
                sleep(backoff.next_delay()).await;
                continue;
            }
            accepted = current;
            backoff = RETRIES;
        }
        sleep(
            PAUSE_PER_INSTANCE
                * u32::try_from(services.entries.len()).expect("decoding limits the instances"),
        )
        .await;
        tokio::select! {
            _ = methods.changed() => {}
            _ = node.wait_for_status(|new| new.machine.own_seq != status.machine.own_seq) => {}
        }
    }
}

/// The voters compare these with the current release of each service.
fn release_labels(services: &HostServices) -> impl Iterator<Item = String> {
    let changed = services.entries.iter().filter(|entry| {
        !services.releases.is_empty() && services.releases.contains_key(&entry.label())
    });
    changed.map(|entry| {
        let name = services
            .release_of(entry)
            .map_or("", |release| &release.name);
        release_label(&entry.label(), name)
    })
}
