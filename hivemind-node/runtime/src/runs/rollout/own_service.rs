//! Carries out the requests of rollouts with the role that publishes the services of this host.

use hivemind_sections::catalog::{
    Change, ChangeRequest, HostServices, RolloutStage, ServiceEntry, Target,
};
use hivemind_sections::{
    Health, HealthStatus, ServiceRegistry, ServiceRequestError, ServiceSelector,
};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::connections::count_connections;
use super::readers::Readers;
use crate::NodeHandle;
use crate::rollout_messages::{
    Action, CheckResult, InstanceState, RolloutReply, RolloutRequest, ServiceState,
};

/// The number of surveys that go on at once.
const MAX_SURVEYS: usize = 32;

/// Returns when the requests end. Changes keep their order; only surveys, which wait for other
/// members, run beside them.
pub(in crate::runs) async fn answer_rollouts(
    node: &NodeHandle,
    mut requests: mpsc::Receiver<RolloutRequest>,
    replies: mpsc::Sender<RolloutReply>,
) {
    let readers = Readers::new(node.clone());
    let mut surveys = JoinSet::new();
    loop {
        let reply = tokio::select! {
            Some(surveyed) = surveys.join_next() => surveyed.ok(),
            request = requests.recv(), if surveys.len() < MAX_SURVEYS => {
                let Some(request) = request else { return };
                match apply(node, &request).await {
                    Ok(services) if request.action == Action::Survey => {
                        let state = state_of(node, &request.service, &services);
                        // Not supervised: the executor repeats a request without a reply.
                        surveys.spawn(survey(readers.clone(), request, services, state));
                        None
                    }
                    applied => Some(request.reply(applied.map(|services| state_of(node, &request.service, &services)))),
                }
            }
        };
        if let Some(reply) = reply {
            // The same holds if the queue is full.
            let _ = replies.try_send(reply);
        }
    }
}

/// Returns the instances of the service after the action. The error is for people.
async fn apply(node: &NodeHandle, request: &RolloutRequest) -> Result<HostServices, String> {
    let registry = node
        .role_handle::<ServiceRegistry>()
        .ok_or("this node lacks the role host, so it cannot drain a service")?;
    let service = request.service.clone();
    let change = match request.action {
        Action::Read | Action::Survey => None,
        Action::Drain => Some(Change::Rollout(service, RolloutStage::Running(request.run))),
        Action::Recheck => Some(Change::Recheck(Target::Named(ServiceSelector {
            name: service,
            port: None,
        }))),
        Action::Resume => Some(Change::Rollout(service, RolloutStage::Ended)),
        Action::Abandon => Some(Change::Rollout(service, RolloutStage::Failed(request.run))),
    };
    if let Some(change) = change {
        match registry.change(ChangeRequest::new(vec![change])).await {
            // A program that registers itself has no instance to check while it restarts.
            Ok(_) | Err(ServiceRequestError::NotFound(_)) => {}
            Err(error) => return Err(error.to_string()),
        }
    }
    let mut read = ChangeRequest::default();
    read.verifies_redirects = true;
    let mut services = registry
        .change(read)
        .await
        .map_err(|error| error.to_string())?
        .services;
    services
        .entries
        .retain(|entry| entry.label() == request.service);
    Ok(services)
}

fn state_of(node: &NodeHandle, service: &str, services: &HostServices) -> ServiceState {
    let is_host_drained = node.view().is_some_and(|view| {
        view.cluster_state
            .host(view.node)
            .is_some_and(|host| host.is_drained)
    });
    let describe = |entry: &ServiceEntry| {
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
    };
    ServiceState {
        instances: services.entries.iter().map(describe).collect(),
        has_rollout_drain: services.rollout_drains.contains(service),
        ..ServiceState::default()
    }
}

async fn survey(
    readers: Readers,
    request: RolloutRequest,
    services: HostServices,
    mut state: ServiceState,
) -> RolloutReply {
    let ((), connections) = tokio::join!(
        readers.ask_all(&request.service, &mut state),
        count_connections(&services.entries)
    );
    state.connections = connections;
    request.reply(Ok(state))
}
