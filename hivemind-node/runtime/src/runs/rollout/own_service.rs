//! Carries out the requests of rollouts with the role that publishes the services of this host.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_core::wire::run::RunId;
use hivemind_sections::catalog::{
    Change, ChangeRequest, HostServices, RolloutStage, ServiceEntry, Target,
};
use hivemind_sections::{
    Health, HealthStatus, ServiceRegistry, ServiceRequestError, ServiceSelector,
};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::connections::count_connections;
use super::later_turns::{outlook, refuse_if_replaced};
use super::readers::Readers;
use crate::NodeHandle;
use crate::rollout_messages::{
    Action, CheckResult, InstanceState, RolloutReply, RolloutRequest, ServiceState,
};

/// The number of surveys that go on at once.
const MAX_SURVEYS: usize = 32;
/// While a drain waits for the next turn, the host checks this often that it still should.
const HOLD_INTERVAL: Duration = Duration::from_secs(1);
const NO_ROLE: &str = "this node lacks the role host, so it cannot drain a service";

/// Returns when the requests end.
pub(in crate::runs) async fn answer_rollouts(
    node: &NodeHandle,
    requests: mpsc::Receiver<RolloutRequest>,
    replies: mpsc::Sender<RolloutReply>,
) {
    let readers = Readers::new(node.clone());
    let has_held = Notify::new();
    let responder = Responder {
        node,
        readers: &readers,
        has_held: &has_held,
        unserved: BTreeSet::new(),
    };
    tokio::select! {
        () = responder.run(requests, replies) => {}
        () = release_held_drains(node, &readers, &has_held) => {}
    }
}

struct Responder<'a> {
    node: &'a NodeHandle,
    readers: &'a Readers,
    has_held: &'a Notify,
    /// The services with a release that has had no clients yet. Only these stay drained for the
    /// next turn.
    unserved: BTreeSet<String>,
}

impl Responder<'_> {
    /// Changes keep their order; only surveys, which wait for other members, run beside them.
    async fn run(
        mut self,
        mut requests: mpsc::Receiver<RolloutRequest>,
        replies: mpsc::Sender<RolloutReply>,
    ) {
        let mut surveys = JoinSet::new();
        loop {
            let reply = tokio::select! {
                Some(surveyed) = surveys.join_next() => surveyed.ok(),
                request = requests.recv(), if surveys.len() < MAX_SURVEYS => match request {
                    None => return,
                    Some(request) if request.action == Action::Survey => {
                        let node = self.node.clone();
                        let readers = self.readers.clone();
                        // Not supervised: the executor repeats a request without a reply.
                        surveys.spawn(async move {
                            request.reply(survey(&node, &readers, &request).await)
                        });
                        None
                    }
                    Some(request) => Some(request.reply(Box::pin(self.apply(&request)).await)),
                },
            };
            if let Some(reply) = reply {
                // The same holds if the queue is full.
                let _ = replies.try_send(reply);
            }
        }
    }

    /// Returns the state after the action. The error is for people.
    async fn apply(&mut self, request: &RolloutRequest) -> Result<ServiceState, String> {
        let node = self.node;
        let service = &request.service;
        let set = |stage| change_services(node, Change::Rollout(service.clone(), stage));
        match request.action {
            Action::Read | Action::Survey => {}
            Action::Drain => {
                refuse_if_replaced(node, request.run, service).await?;
                set(RolloutStage::Running(request.run)).await?;
            }
            Action::Recheck => {
                self.unserved.insert(service.clone());
                let selector = ServiceSelector {
                    name: service.clone(),
                    port: None,
                };
                change_services(node, Change::Recheck(Target::Named(selector))).await?;
            }
            Action::Resume => {
                if self.unserved.remove(service)
                    && should_hold(node, self.readers, request.run, service).await == Some(true)
                {
                    set(RolloutStage::Held(request.run)).await?;
                    self.has_held.notify_one();
                } else {
                    set(RolloutStage::Ended).await?;
                }
            }
            Action::Abandon => set(RolloutStage::Failed(request.run)).await?,
            Action::CheckServices | Action::CheckVotes | Action::CheckCaughtUp => {
                return Err("only a reboot checks the whole host".to_owned());
            }
        }
        let services = read_service(node, service).await?;
        let mut state = state_of(node, service, &services);
        if services.held_drains.contains_key(service) {
            // The daemon may have restarted since the check.
            self.unserved.insert(service.clone());
            state.has_rollout_drain = request.action == Action::Resume;
        } else if !state.has_rollout_drain {
            self.unserved.remove(service);
        }
        Ok(state)
    }
}

/// Whether a service should stay drained after its turn in the rollout `id`: another turn follows
/// at once, and no reader needs this host. `None` if the region cannot tell.
async fn should_hold(
    node: &NodeHandle,
    readers: &Readers,
    id: RunId,
    service: &str,
) -> Option<bool> {
    let is_overdue = outlook(node, id, service)
        .await
        .map(|outlook| outlook.has_overdue_turn);
    if is_overdue != Some(false)
        && let Ok(services) = read_service(node, service).await
    {
        let mut state = state_of(node, service, &services);
        readers.ask_all(service, &mut state).await;
        if state.readers.iter().any(|reader| reader.needs_host) {
            return Some(false);
        }
    }
    is_overdue
}

/// Resumes each service that waits for a turn in vain, also after a restart. Never returns.
async fn release_held_drains(node: &NodeHandle, readers: &Readers, has_held: &Notify) {
    node.wait_for_status(|status| status.machine.phase == Phase::Member)
        .await;
    loop {
        let read = match node.role_handle::<ServiceRegistry>() {
            Some(registry) => registry.change(ChangeRequest::default()).await,
            None => std::future::pending().await,
        };
        match read.map(|response| response.services.held_drains) {
            Ok(held) if held.is_empty() => has_held.notified().await,
            Ok(held) => {
                for (service, id) in held {
                    if Box::pin(should_hold(node, readers, id, &service)).await != Some(false) {
                        continue;
                    }
                    let release = Change::Rollout(service, RolloutStage::Released(id));
                    if let Err(error) = change_services(node, release).await {
                        tracing::debug!(%error, "cannot end the drain of a rollout");
                    }
                }
            }
            Err(error) => tracing::debug!(%error, "cannot read the drains of rollouts"),
        }
        sleep(HOLD_INTERVAL).await;
    }
}

/// The error is for people.
pub(super) async fn change_services(node: &NodeHandle, change: Change) -> Result<(), String> {
    let registry = node.role_handle::<ServiceRegistry>().ok_or(NO_ROLE)?;
    match registry.change(ChangeRequest::new(vec![change])).await {
        // A program that registers itself has no instance to check while it restarts.
        Ok(_) | Err(ServiceRequestError::NotFound(_)) => Ok(()),
        Err(error) => Err(error.to_string()),
    }
}

/// The error is for people.
pub(super) async fn read_services(node: &NodeHandle) -> Result<HostServices, String> {
    let registry = node.role_handle::<ServiceRegistry>().ok_or(NO_ROLE)?;
    let mut read = ChangeRequest::default();
    read.verifies_redirects = true;
    let response = registry
        .change(read)
        .await
        .map_err(|error| error.to_string())?;
    Ok(response.services)
}

async fn read_service(node: &NodeHandle, service: &str) -> Result<HostServices, String> {
    let mut services = read_services(node).await?;
    services.entries.retain(|entry| entry.label() == service);
    Ok(services)
}

fn state_of(node: &NodeHandle, service: &str, services: &HostServices) -> ServiceState {
    let is_host_drained = node.view().is_some_and(|view| {
        view.cluster_state
            .host(view.node)
            .is_some_and(|host| host.is_drained)
    });
    ServiceState {
        instances: services
            .entries
            .iter()
            .map(|entry| instance_state(services, entry, is_host_drained))
            .collect(),
        has_rollout_drain: services.rollout_drains.contains(service)
            && !services.held_drains.contains_key(service),
        ..ServiceState::default()
    }
}

pub(super) fn instance_state(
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

async fn survey(
    node: &NodeHandle,
    readers: &Readers,
    request: &RolloutRequest,
) -> Result<ServiceState, String> {
    let services = read_service(node, &request.service).await?;
    let mut state = state_of(node, &request.service, &services);
    let ((), connections) = tokio::join!(
        readers.ask_all(&request.service, &mut state),
        count_connections(&services.entries)
    );
    state.connections = connections;
    // A survey during the drain is the last step before the command, so this comes last.
    if state.has_rollout_drain {
        refuse_if_replaced(node, request.run, &request.service).await?;
    }
    Ok(state)
}
