//! Connects a node to the executor of its host.

use std::collections::VecDeque;
use std::time::Duration;

use hivemind_base::supervisor::TaskTracker;
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::run_order::Step;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use super::executor_message::FromExecutor;
use super::executor_task::{ExecutorTask, QUEUE};
use super::rollout::{answer_reboots, answer_rollouts};
use super::root_service;
use super::transfers::{Released, Transfers};
use crate::NodeHandle;
use crate::commands::Commands;
use crate::driver::ToExecutor;
use crate::host_description::{AgentInputs, Methods, describe_host, publish_labels};
use crate::rollout_messages::{RolloutReply, RolloutRequest};

/// The time between two looks at the methods, and between two looks while no command can run.
const DESCRIBE_INTERVAL: Duration = Duration::from_secs(15);
const FAILED_DESCRIBE_INTERVAL: Duration = Duration::from_secs(2);
/// The number of runs whose executor is remembered.
const MAX_OWNERS: usize = 1_024;

/// Spawns the tasks. They end with the node, and so do the commands that run in it.
pub(crate) fn spawn_agent(node: &NodeHandle, inputs: AgentInputs, tasks: &TaskTracker) {
    tasks.supervise(
        node,
        "runs commands",
        (node.clone(), inputs),
        |(node, inputs)| Box::pin(run_agent(node, inputs)),
    );
}

async fn run_agent(
    node: &NodeHandle,
    AgentInputs {
        requests,
        commands,
        folder,
        role_labels,
    }: &mut AgentInputs,
) {
    let name = node.status().machine.name;
    let (to_local, local_requests) = mpsc::channel(QUEUE);
    let (to_service, service_requests) = mpsc::channel(QUEUE);
    let (reply_sender, replies) = mpsc::channel(QUEUE);
    let host = name.clone();
    let current = commands.clone();
    let settings = Box::new(move || Ok((host.clone(), current.borrow().clone())));
    let local = ExecutorTask::new(
        folder.as_ref().map(|folder| folder.join("commands")),
        node.disk_budget.clone(),
        settings,
        reply_sender.clone(),
    );
    let (methods_sender, methods) = watch::channel(None);
    let socket = || commands.borrow().service.clone().unwrap_or_default();
    let (to_rollouts, rollout_requests) = mpsc::channel(QUEUE);
    let (to_reboots, reboot_requests) = mpsc::channel(QUEUE);
    let (rollout_replies, from_rollouts) = mpsc::channel(QUEUE);
    let transfers = Transfers::new(node, folder.as_deref());
    let executors = Executors {
        to_local,
        to_service,
        to_rollouts,
        to_reboots,
        from_rollouts,
        transfers,
        commands: commands.clone(),
        owners: VecDeque::new(),
    };
    tokio::select! {
        () = local.run(local_requests, watch::Sender::new(true)) => {}
        () = root_service::connect(socket, service_requests, reply_sender) => {}
        () = executors.route(node, requests, replies, methods_sender) => {}
        () = Box::pin(answer_reboots(node, folder.as_deref(), reboot_requests, rollout_replies.clone())) => {}
        () = Box::pin(answer_rollouts(node, rollout_requests, rollout_replies)) => {}
        () = describe_host(node, name, role_labels, commands.clone(), methods) => {}
        () = publish_labels(node, commands.clone()) => {}
        _ = node.stopped() => {}
    }
}

/// The executor in the node, and the one in the root service.
struct Executors {
    to_local: mpsc::Sender<ToExecutor>,
    to_service: mpsc::Sender<ToExecutor>,
    to_rollouts: mpsc::Sender<RolloutRequest>,
    to_reboots: mpsc::Sender<RolloutRequest>,
    from_rollouts: mpsc::Receiver<RolloutReply>,
    transfers: Transfers,
    commands: watch::Receiver<Commands>,
    /// The nonces of the last runs that had to start, and whether the service has them. A run stays
    /// with its executor if the settings change.
    owners: VecDeque<(u128, bool)>,
}

impl Executors {
    fn send(&mut self, request: ToExecutor) {
        let commands = self.commands.borrow();
        let (nonce, is_start) = match &request {
            ToExecutor::Order(order) | ToExecutor::OrderWithFile(order, _) => (
                Some(order.run.request.nonce),
                matches!(order.step, Step::Start { .. }),
            ),
            ToExecutor::ReadOutput(request) => (Some(request.nonce), false),
            ToExecutor::Rollout(reply)
            | ToExecutor::Turn(reply, _)
            | ToExecutor::Observed(reply, _) => (Some(reply.nonce), false),
            ToExecutor::ReadOutputEnd(nonce) => (Some(*nonce), false),
            ToExecutor::Describe => (None, false),
        };
        let owner = self
            .owners
            .iter()
            .find(|(known, _)| Some(*known) == nonce)
            .map(|(_, is_service)| *is_service);
        let uses_service = owner.unwrap_or(commands.allow.is_empty())
            && commands
                .service
                .as_ref()
                .is_some_and(|socket| socket.exists());
        if is_start
            && owner.is_none()
            && let Some(nonce) = nonce
        {
            self.owners.truncate(MAX_OWNERS - 1);
            self.owners.push_front((nonce, uses_service));
        }
        // Voters retry what is dropped.
        let _ = if uses_service {
            &self.to_service
        } else {
            &self.to_local
        }
        .try_send(request);
    }

    fn send_reply(&mut self, mut reply: RolloutReply) {
        let Ok(state) = &mut reply.state else {
            return self.send(ToExecutor::Turn(reply, Box::default()));
        };
        if let Some(observation) = state.observation.take() {
            return self.send(ToExecutor::Observed(reply, Box::new(observation)));
        }
        // The state does not encode its details, so they travel beside it.
        let details = Box::new(std::mem::take(&mut state.details));
        self.send(ToExecutor::Turn(reply, details));
    }

    async fn pass_on(&mut self, node: &NodeHandle, released: Released) {
        match released {
            Released::ToVoters(report) => {
                node.send_input(MachineInput::RunProgress { report }).await
            }
            Released::ToExecutor(request) => self.send(request),
        }
    }

    async fn route(
        mut self,
        node: &NodeHandle,
        requests: &mut mpsc::Receiver<ToExecutor>,
        mut replies: mpsc::Receiver<FromExecutor>,
        methods: watch::Sender<Option<Methods>>,
    ) {
        let mut next_look = std::pin::pin!(sleep(Duration::ZERO));
        loop {
            tokio::select! {
                // The transfers must know a run before its report.
                biased;
                Some(request) = requests.recv() => {
                    if let Some(request) = self.transfers.handle_request(request) {
                        self.send(request);
                    }
                }
                Some(released) = self.transfers.next() => self.pass_on(node, released).await,
                Some(reply) = self.from_rollouts.recv() => self.send_reply(reply),
                Ok(()) = self.commands.changed() => self.send(ToExecutor::Describe),
                () = &mut next_look => {
                    self.send(ToExecutor::Describe);
                    next_look.set(sleep(DESCRIBE_INTERVAL));
                }
                Some(reply) = replies.recv() => match reply {
                    FromExecutor::Report(report) => {
                        if let Some(released) = self.transfers.handle_report(report) {
                            self.pass_on(node, released).await;
                        }
                    }
                    FromExecutor::OutputEnd(nonce, end) => self.transfers.handle_output(nonce, end),
                    FromExecutor::Output(request, chunk) => node.send_input(MachineInput::Output { request, chunk }).await,
                    FromExecutor::Rollout(_) | FromExecutor::Reboot(_) => {}
                    // The executor retries what is dropped.
                    FromExecutor::Turn { mut request, scope, reboots } => {
                        request.scope = scope;
                        let responder = if reboots { &self.to_reboots } else { &self.to_rollouts };
                        drop(responder.try_send(request));
                    }
                    FromExecutor::Methods(found) => {
                        if found.is_err() {
                            next_look.set(sleep(FAILED_DESCRIBE_INTERVAL));
                        }
                        node.set_problems_of("commands", ProblemKind::Settings, found.clone().err());
                        methods.send_replace(Some(found.unwrap_or_default()));
                    }
                },
            }
        }
    }
}
