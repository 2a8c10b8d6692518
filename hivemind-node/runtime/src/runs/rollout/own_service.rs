//! Carries out the requests of rollouts with the role that publishes the services of this host. All
//! errors are for people.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::view::View;
use hivemind_records::TurnChange;
use hivemind_sections::ServiceSelector;
use hivemind_sections::catalog::{Change, InstalledRelease, RolloutStage, Target};
use hivemind_types::Standing;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::connections::count_connections;
use super::instance_watch::InstanceWatch;
use super::instances::{Selection, change_services};
use super::left_drains::{LeftDrains, works};
use super::link::REPEAT_AFTER;
use super::other_turns::{change_turn, progress, refuse_if_replaced};
use super::readers::Readers;
use crate::NodeHandle;
use crate::rollout_messages::{
    Action, Observation, RolloutReply, RolloutRequest, ServiceState, WatchRequest,
};

/// The number of surveys that go on at once.
const MAX_SURVEYS: usize = 32;
/// A turn that waits for its clients sends its next request within this time.
const NEXT_GUARD: Duration = Duration::from_secs(3);

/// After its start, the daemon waits this long for the data of the cluster.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns when the requests end.
pub(in crate::runs) async fn answer_rollouts(
    node: &NodeHandle,
    requests: mpsc::Receiver<RolloutRequest>,
    replies: mpsc::Sender<RolloutReply>,
) {
    // A daemon that has just started must not take its missing data for a change of the cluster.
    let is_complete = |view: &View| view.member(view.node).is_some() && !view.condition.incomplete;
    let _ = timeout(START_TIMEOUT, node.wait_for_view(is_complete)).await;
    let readers = Readers::new(node.clone());
    let drains = Arc::new(LeftDrains::new(node.clone(), readers.clone()));
    let watch = Arc::new(InstanceWatch::new(node.clone()));
    let responder = Responder {
        node: node.clone(),
        readers,
        drains: Arc::clone(&drains),
        watch: Arc::clone(&watch),
    };
    tokio::select! {
        () = Box::pin(responder.run(requests, replies)) => {}
        () = drains.run() => {}
        () = Box::pin(watch.run()) => {}
    }
}

#[derive(Clone)]
struct Responder {
    node: NodeHandle,
    readers: Readers,
    drains: Arc<LeftDrains>,
    watch: Arc<InstanceWatch>,
}

impl Responder {
    /// Changes keep their order; only surveys, which wait for other members, run beside them.
    async fn run(
        self,
        mut requests: mpsc::Receiver<RolloutRequest>,
        replies: mpsc::Sender<RolloutReply>,
    ) {
        let mut surveys = JoinSet::new();
        loop {
            let request = tokio::select! {
                Some(_) = surveys.join_next() => continue,
                request = requests.recv(), if surveys.len() < MAX_SURVEYS => request,
            };
            let Some(request) = request else { return };
            let is_survey = matches!(
                request.action,
                Action::Survey | Action::Guard | Action::Observe(_)
            );
            let respond = self.clone().respond(request, replies.clone());
            if is_survey {
                // Not supervised: the executor retries a request without a reply.
                surveys.spawn(respond);
            } else {
                respond.await;
            }
        }
    }

    async fn respond(self, request: RolloutRequest, replies: mpsc::Sender<RolloutReply>) {
        let state = Box::pin(self.answer(&request)).await;
        // The executor retries its request if the queue is full.
        let _ = replies.try_send(request.reply(state));
    }

    /// Returns the state after the action.
    async fn answer(&self, request: &RolloutRequest) -> Result<ServiceState, String> {
        let node = &self.node;
        let run = request.run;
        let service = &request.service;
        let step = Selection {
            node,
            service,
            others: &request.scope.others,
        };
        match &request.action {
            Action::Survey | Action::Guard => return self.survey(step, request).await,
            Action::Observe(watch) => return Ok(self.observe(request, watch).await),
            Action::Resume => return self.resume(step, request).await,
            Action::Pause | Action::Continue => return change_pause(node, request).await,
            Action::Fail(reason) => {
                let reason = reason.clone();
                let is_first = change_turn(node, run, TurnChange::Fail { reason }).await;
                let mut state = ServiceState::default();
                state.details.is_accepted = is_first.ok_or("the voters do not respond")?;
                return Ok(state);
            }
            Action::DrainIfReplaced => {
                return Ok(ServiceState {
                    has_rollout_drain: self.drains.try_leave(step, run, Standing::Serving).await?,
                    ..ServiceState::default()
                });
            }
            Action::Read | Action::Verify | Action::Watch | Action::DrainFaulty => {}
            Action::Drain => {
                refuse_if_replaced(node, run, service).await?;
                self.drains.leave_to_turn(service, NEXT_GUARD);
                step.set_stage(RolloutStage::Running(run)).await?;
            }
            Action::Undrain => step.set_stage(RolloutStage::Ended).await?,
            Action::SetRelease(name) => {
                let name = name.clone();
                let release = InstalledRelease { name, run };
                let change = Change::Release(service.clone(), release, step.others.clone());
                change_services(node, change).await?;
            }
            Action::Recheck => recheck(step).await?,
            Action::Abandon => self.abandon(step, request).await?,
            Action::CheckServices | Action::CheckVotes | Action::CheckCaughtUp => {
                return Err("only a reboot checks the whole host".to_owned());
            }
        }
        Ok(step.state(&step.read().await?))
    }

    /// The reply has only the observation.
    async fn observe(&self, request: &RolloutRequest, watch: &WatchRequest) -> ServiceState {
        let RolloutRequest { run, service, .. } = request;
        let mut observation = Observation::default();
        if watch.counts_requests {
            observation.traffic = Some(self.readers.count_requests(service, *run).await);
        }
        observation.fault = self.watch.take_fault(service, *run, watch);
        if watch.asks_region {
            observation.progress = progress(&self.node, *run).await;
        }
        ServiceState {
            observation: Some(observation),
            ..ServiceState::default()
        }
    }

    async fn survey(
        &self,
        step: Selection<'_>,
        request: &RolloutRequest,
    ) -> Result<ServiceState, String> {
        let run = request.run;
        self.drains.leave_to_turn(step.service, REPEAT_AFTER);
        let services = step.read().await?;
        let mut state = step.state(&services);
        let ((), connections) = tokio::join!(
            self.readers.ask_all(step, &mut state),
            count_connections(&services.entries)
        );
        state.connections = connections;
        // This is the last step before the command, so the region comes last.
        if request.action == Action::Guard {
            let (replacement, progress) = tokio::join!(
                refuse_if_replaced(&self.node, run, step.service),
                progress(&self.node, run)
            );
            replacement?;
            state.details.progress = progress;
        }
        self.drains.leave_to_turn(step.service, NEXT_GUARD);
        Ok(state)
    }

    /// In the reply, `has_rollout_drain` says whether the instances wait for the next rollout.
    async fn resume(
        &self,
        step: Selection<'_>,
        request: &RolloutRequest,
    ) -> Result<ServiceState, String> {
        let run = request.run;
        let is_drained = step.read().await?.rollout_drains.contains(step.service);
        let is_held = is_drained && self.drains.try_hold(step, run).await?;
        if !is_held {
            // This includes the instances that earlier steps have held.
            let changed = Selection {
                others: &request.scope.pending,
                ..step
            };
            changed.set_stage(RolloutStage::Ended).await?;
        }
        let mut state = step.state(&step.read().await?);
        state.has_rollout_drain = is_held;
        state.details.progress = progress(&self.node, run).await;
        Ok(state)
    }

    async fn abandon(&self, step: Selection<'_>, request: &RolloutRequest) -> Result<(), String> {
        let instances = step.state(&step.read().await?).instances;
        let standing = if instances.iter().any(works) {
            Standing::Serving
        } else {
            Standing::Idle
        };
        if !self.drains.try_leave(step, request.run, standing).await? {
            step.set_stage(RolloutStage::Ended).await?;
        }
        Ok(())
    }
}

async fn recheck(step: Selection<'_>) -> Result<(), String> {
    if step.others.is_empty() {
        let name = step.service.to_owned();
        let all = Target::Named(ServiceSelector { name, port: None });
        return change_services(step.node, Change::Recheck(all)).await;
    }
    for entry in step.read().await?.entries {
        let one = Target::Id(entry.key().to_string());
        change_services(step.node, Change::Recheck(one)).await?;
    }
    Ok(())
}

/// The reply has only [`Details::is_accepted`](crate::rollout_messages::Details::is_accepted).
pub(super) async fn change_pause(
    node: &NodeHandle,
    request: &RolloutRequest,
) -> Result<ServiceState, String> {
    let change = match request.action {
        Action::Pause => TurnChange::Pause,
        _ => TurnChange::Continue,
    };
    let mut state = ServiceState::default();
    state.details.is_accepted = change_turn(node, request.run, change).await == Some(true);
    Ok(state)
}
