//! The driver: one task that owns the state machine. It passes inputs to the machine in the order
//! of their arrival, and performs the machine's effects in their order.

mod alarm;
mod clock;
mod disk_writer;
mod job_threads;
mod leader_probes;
mod log_checker;
mod log_reopener;
mod outputs;
mod peer_priority;
mod protocol_runtime;
mod report_log;
mod requests;
mod route_ages;
mod workers;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::{TaskTracker, catch_panic, panic_text};
use hivemind_core::frame::Channel;
use hivemind_core::ids::{NodeName, PublicKey, SectionKind};
use hivemind_core::machine::{
    Effect, HaltReason, InputAnswer, Machine, MachineInput, StartError, Startup,
};
use hivemind_core::role::AnyDesiredState;
use hivemind_core::storage::Files;
use hivemind_core::wire::host_config::Section;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::{
    Source, SourceState, is_ready_to_stop, requested_scrubs, unsaved_state_machines,
};
use thiserror::Error;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

pub use outputs::{AppliedEvent, NodeStatus, RoleReport, StopReason};
pub(crate) use outputs::{AppliedEvents, DriverOutputs, DriverStatus, ToExecutor};
pub use protocol_runtime::ProtocolRuntime;
pub(crate) use requests::{MachineQuery, Request};

use crate::measurements::Measurements;
use crate::problem_board::ProblemSubscriber;
use alarm::Alarm;
pub(crate) use clock::Clock;
use disk_writer::{DiskThreadPanic, DiskWriter};
use hivemind_sections::{RemoteServices, used_part};
use hivemind_storage::{DiskBudget, Storage};
use hivemind_transport::{Inbox, SendOutcome, Transport, TransportEvent};
use leader_probes::LeaderProbes;
use log_checker::LogChecker;
use log_reopener::LogReopener;
use report_log::ReportLog;
use requests::{AcceptedRequest, PendingRequests};
use route_ages::RouteAges;
use workers::WorkerThreads;

/// The maximum number of inputs that the state machine gets before the driver performs their
/// effects.
const MAX_BATCH: usize = 256;
/// How long an orderly stop waits for the snapshots of an application, whose code may hang. systemd
/// kills a service after 90 s.
const MAX_STOP_TIME: Duration = Duration::from_secs(60);
/// The same if no application has anything to store. The worker of a region may hang on its disk.
const MAX_FLUSH_TIME: Duration = Duration::from_secs(2);

/// How to stop a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShutdownMode {
    /// Queued writes are finished and connections are closed.
    Graceful,
    /// As in a crash: queued writes are lost and peers get no notice.
    Abrupt,
}

/// A state machine with its clock and storage, before its task runs.
pub(crate) struct Driver {
    node: NodeName,
    /// Boxed because it is large and each move would copy it on the stack.
    machine: Box<Machine>,
    clock: Clock,
    record_files: Arc<dyn Files>,
    storage: Storage,
    measurements: Arc<Measurements>,
    workers: Arc<WorkerThreads>,
    former_addresses: Vec<SocketAddr>,
    first_request: Option<Request>,
}

/// Where the driver receives its inputs.
pub(crate) struct DriverInputs {
    pub(crate) incoming: Inbox,
    pub(crate) requests: mpsc::Receiver<Request>,
    /// What the roles and tasks of the node find wrong.
    pub(crate) problems: ProblemSubscriber,
    /// If the sender is dropped, the node is killed.
    pub(crate) shutdown: oneshot::Receiver<ShutdownMode>,
}

/// Why the state machine could not be created.
#[derive(Debug, Error)]
pub(crate) enum DriverError {
    #[error(transparent)]
    Start(#[from] StartError),
    #[error("{0}")]
    Panicked(String),
}

impl Driver {
    /// Creates the state machine. It does nothing before [`Driver::start`].
    pub(crate) fn new(startup: Startup, storage: Storage) -> Result<Self, DriverError> {
        let clock = Clock::starting_now();
        let node = startup.name.clone();
        let created = catch_unwind(AssertUnwindSafe(|| {
            Machine::new(startup, clock.now()).map(Box::new)
        }));
        let mut machine = created
            .map_err(|payload| DriverError::Panicked(panic_text(payload.as_ref()).to_owned()))??;
        let record_files = storage.files_for_machine();
        machine.use_record_files(Arc::clone(&record_files));
        let workers = Arc::new(WorkerThreads::new(storage.group_logs().as_ref()));
        machine.use_workers(Arc::clone(&workers) as _);
        if let Some(error) = storage.groups_error() {
            machine.set_group_logs_unreadable(error);
        }
        Ok(Driver {
            node,
            machine,
            clock,
            record_files,
            storage,
            measurements: Arc::default(),
            workers,
            former_addresses: Vec::new(),
            first_request: None,
        })
    }

    /// Call this on each node, because a node ashore needs the same rule as the ships that follow
    /// it.
    pub(crate) fn set_remote_services(&mut self, services: &RemoteServices) {
        hivemind_core::set_used_parts(&mut self.machine, used_part, services.labels().cloned());
    }

    pub(crate) fn status(&self) -> DriverStatus {
        DriverStatus::of(&self.machine)
    }

    /// The addresses of the member with this key, according to the stored state.
    pub(crate) fn addresses_of(&self, key: &PublicKey) -> Vec<SocketAddr> {
        self.machine.queries().addresses_of(key)
    }

    /// The member with this key, according to the stored state.
    pub(crate) fn member_with(&self, key: &PublicKey) -> Option<MemberInfo> {
        self.machine.queries().member_with(key).cloned()
    }

    /// The addresses of the voters, according to the stored state. Empty if the member with this
    /// key votes itself.
    pub(crate) fn voters_other_than(&self, key: &PublicKey) -> Vec<SocketAddr> {
        self.machine.queries().voters_other_than(key)
    }

    /// Another process with this node's key may run at these addresses, but the network may not be
    /// up yet. The node looks for it before it handles its first frame, and stops if it is there.
    pub(crate) fn check_at_first_frame(&mut self, former_addresses: Vec<SocketAddr>) {
        self.former_addresses = former_addresses;
    }

    /// The body of a section in the stored config of this node.
    pub(crate) fn own_section(&self, kind: &SectionKind) -> Option<Bytes> {
        self.machine.own_section(kind)
    }

    /// Changes the stored config before the node sends anything, and before the requests of roles.
    pub(crate) fn publish_first(&mut self, sections: Vec<Section>) {
        let (response, _unread) = oneshot::channel();
        self.first_request = Some(Request::Publish { sections, response });
    }

    /// Keeps the view incomplete until a task reports this source.
    pub(crate) fn await_source(&mut self, source: Source, state: SourceState) {
        self.machine.handle_input(
            MachineInput::SourceChanged { source, state },
            self.clock.now(),
        );
    }

    /// The clock by which [`DriverStatus`] gives times.
    pub(crate) fn clock(&self) -> Clock {
        self.clock
    }

    pub(crate) fn measurements(&self) -> Arc<Measurements> {
        Arc::clone(&self.measurements)
    }

    pub(crate) fn record_files(&self) -> Arc<dyn Files> {
        Arc::clone(&self.record_files)
    }

    pub(crate) fn disk_budget(&self) -> DiskBudget {
        self.storage.disk_budget()
    }

    /// Spawns the driver's task.
    pub(crate) fn start(
        self,
        inputs: DriverInputs,
        outputs: DriverOutputs,
        transport: Transport,
        tasks: &TaskTracker,
    ) {
        let measurements = self.measurements();
        let start_disk =
            |storage, tasks: &TaskTracker| DiskWriter::start(storage, &measurements, tasks);
        // Not supervised: the machine cannot continue after a panic, so the task stops the node.
        tasks.spawn(
            self.into_task(start_disk, inputs, outputs, transport, tasks)
                .run(),
        );
    }

    fn into_task(
        self,
        start_disk: impl FnOnce(Storage, &TaskTracker) -> DiskWriter,
        inputs: DriverInputs,
        outputs: DriverOutputs,
        transport: Transport,
        tasks: &TaskTracker,
    ) -> DriverTask {
        transport.set_ship_links(peer_priority::ship_links(outputs.view.subscribe()));
        transport.set_peer_priorities(peer_priority::by_view(outputs.view.subscribe()));
        let mut pending = PendingRequests::new(self.measurements);
        let batch = Vec::from_iter(self.first_request.map(|request| pending.accept(request)));
        DriverTask {
            needed_format: self.storage.needed_format(),
            reopener: self.storage.group_logs().map(LogReopener::new),
            leader_probes: LeaderProbes::default(),
            log_checker: LogChecker::new(self.storage.log_checks()),
            disk: start_disk(self.storage, tasks),
            machine: self.machine,
            workers: self.workers,
            clock: self.clock,
            log: ReportLog::new(self.node.clone()),
            node: self.node,
            transport,
            inputs,
            outputs,
            pending,
            route_ages: RouteAges::default(),
            replies: 0,
            alarm: Alarm::default(),
            batch,
            effects: Vec::new(),
            unsent: BTreeSet::new(),
            withheld: BTreeMap::new(),
            former_addresses: self.former_addresses,
            stopping_since: None,
        }
    }
}

struct DriverTask {
    node: NodeName,
    machine: Box<Machine>,
    clock: Clock,
    disk: DiskWriter,
    /// `None` without a data directory.
    reopener: Option<LogReopener>,
    leader_probes: LeaderProbes,
    log_checker: LogChecker,
    workers: Arc<WorkerThreads>,
    /// See [`Storage::needed_format`].
    needed_format: Arc<AtomicU32>,
    transport: Transport,
    inputs: DriverInputs,
    outputs: DriverOutputs,
    pending: PendingRequests,
    route_ages: RouteAges,
    /// The number of replies since a request last woke the driver.
    replies: usize,
    alarm: Alarm,
    /// The inputs of the next step.
    batch: Vec<AcceptedRequest>,
    /// A buffer for the effects of a step.
    effects: Vec<Effect>,
    /// Peers to which a datagram could not be sent. The state machine does not know it yet.
    unsent: BTreeSet<PublicKey>,
    /// The desired states of roles that the cluster did not admit on this node, by the index of the
    /// role.
    withheld: BTreeMap<usize, AnyDesiredState>,
    /// See [`Driver::check_at_first_frame`]. Empty afterwards.
    former_addresses: Vec<SocketAddr>,
    /// Set during an orderly stop.
    stopping_since: Option<Instant>,
    log: ReportLog,
}

enum Wakeup {
    Input(MachineInput),
    /// A timer of the state machine is due.
    Timeout,
    /// Datagrams could not be sent.
    Unsent,
    /// The transport has measured connections.
    Links(Vec<MachineInput>),
    /// A worker has run a task.
    Worker,
    Request(Request),
    Shutdown(ShutdownMode),
    DiskPanic(DiskThreadPanic),
    TransportFailed(String),
}

impl DriverTask {
    async fn run(mut self) {
        let reason = catch_panic(self.run_until_stop())
            .await
            .unwrap_or_else(StopReason::Panicked);
        self.shut_down(reason).await;
    }

    async fn run_until_stop(&mut self) -> StopReason {
        // A new state machine may have effects already.
        let mut result = self.step().await;
        loop {
            self.outputs.publish_status(&self.machine);
            match result {
                Ok(()) if self.is_stop_due() => {
                    for name in unsaved_state_machines(&self.machine) {
                        tracing::warn!(
                            name,
                            "a state machine has not stored its state; the next start replays its log"
                        );
                    }
                    return StopReason::Requested;
                }
                Ok(()) => result = self.process_inputs().await,
                Err(reason) => return reason,
            }
        }
    }

    /// Whether an orderly stop has nothing more to wait for. The timers of the machine make sure
    /// that this is asked often.
    fn is_stop_due(&self) -> bool {
        let Some(since) = self.stopping_since else {
            return false;
        };
        let limit = if unsaved_state_machines(&self.machine).is_empty() {
            MAX_FLUSH_TIME
        } else {
            MAX_STOP_TIME
        };
        is_ready_to_stop(&self.machine) || since.elapsed() >= limit
    }

    /// Waits for the next input, and handles it with the frames and requests that have arrived by
    /// then.
    async fn process_inputs(&mut self) -> Result<(), StopReason> {
        let wakeup = self.next_wakeup().await;
        self.pending.read_clock();
        let first = match wakeup {
            Wakeup::Input(result @ MachineInput::GroupLogsReopened { .. }) => {
                self.reopener
                    .as_mut()
                    .expect("it has started the attempt")
                    .finish(result, &mut self.machine, self.clock.now());
                None
            }
            Wakeup::Input(input) => Some(AcceptedRequest::Input(input)),
            Wakeup::Request(request) => {
                // Tokio runs the driver right after the first task that sends a request. Those of
                // the others should share its packet or write.
                if std::mem::take(&mut self.replies) > 1 {
                    tokio::task::yield_now().await;
                }
                Some(self.pending.accept(request))
            }
            Wakeup::Worker => None,
            Wakeup::Links(reports) => {
                self.batch
                    .extend(reports.into_iter().map(AcceptedRequest::Input));
                return self.step().await;
            }
            Wakeup::Timeout => return self.fire_timers().await,
            Wakeup::Unsent => {
                let unsent = std::mem::take(&mut self.unsent).into_iter();
                self.batch.extend(
                    unsent.map(|peer| AcceptedRequest::Input(MachineInput::Unsent { peer })),
                );
                return self.step().await;
            }
            Wakeup::Shutdown(ShutdownMode::Graceful) if is_ready_to_stop(&self.machine) => {
                return Err(StopReason::Requested);
            }
            Wakeup::Shutdown(ShutdownMode::Graceful) => {
                self.stopping_since = Some(Instant::now());
                Some(AcceptedRequest::Input(MachineInput::PrepareStop))
            }
            Wakeup::Shutdown(ShutdownMode::Abrupt) => return Err(StopReason::Killed),
            Wakeup::DiskPanic(DiskThreadPanic(text)) => return Err(StopReason::Panicked(text)),
            Wakeup::TransportFailed(reason) => return Err(StopReason::TransportFailed(reason)),
        };
        self.batch.extend(first);
        while self.batch.len() < MAX_BATCH {
            if let Some(received) = self.inputs.incoming.try_recv_timed() {
                self.batch.push(AcceptedRequest::Input(input_of(received)));
            } else if self.pending.has_capacity()
                && let Ok(request) = self.inputs.requests.try_recv()
            {
                self.batch.push(self.pending.accept(request));
            } else {
                break;
            }
        }
        self.step().await
    }

    /// Lets the state machine act on its timers, after it has read the frames that have already
    /// arrived: a response that waits in the inbox must not count as missing. Later frames are not
    /// read first, so they cannot delay the timers.
    async fn fire_timers(&mut self) -> Result<(), StopReason> {
        for _ in 0..self.inputs.incoming.waiting() {
            let Some(received) = self.inputs.incoming.try_recv_timed() else {
                break;
            };
            self.batch.push(AcceptedRequest::Input(input_of(received)));
            if self.batch.len() >= MAX_BATCH {
                self.step().await?;
            }
        }
        self.batch
            .push(AcceptedRequest::Input(MachineInput::Timeout));
        self.step().await
    }

    async fn next_wakeup(&mut self) -> Wakeup {
        let due = self
            .machine
            .poll_timeout()
            .map(|time| self.clock.instant(time));
        let due = due
            .into_iter()
            .chain(self.reopener.as_ref().and_then(LogReopener::due))
            .min();
        let has_capacity = self.pending.has_capacity();
        let is_unsent = !self.unsent.is_empty();
        tokio::select! {
            biased;
            mode = &mut self.inputs.shutdown, if self.stopping_since.is_none() => Wakeup::Shutdown(mode.unwrap_or(ShutdownMode::Abrupt)),
            result = self.disk.next_result() => result.map_or_else(Wakeup::DiskPanic, Wakeup::Input),
            result = self.log_checker.next_result() => Wakeup::Input(result),
            result = self.leader_probes.next_result() => Wakeup::Input(result),
            reason = self.transport.failed() => Wakeup::TransportFailed(reason),
            // Before the timers, whose deadlines they move.
            reports = self.transport.link_reports() => Wakeup::Links(reports),
            () = self.alarm.wait_only_for(due) => Wakeup::Timeout,
            () = std::future::ready(()), if is_unsent => Wakeup::Unsent,
            () = self.workers.finished() => Wakeup::Worker,
            Some(request) = self.inputs.requests.recv(), if has_capacity => Wakeup::Request(request),
            Some(symptoms) = self.inputs.problems.next() => Wakeup::Input(MachineInput::DriverSymptoms { symptoms }),
            Some(received) = self.inputs.incoming.recv_timed() => Wakeup::Input(input_of(received)),
        }
    }

    /// Passes the batch to the state machine, and performs all effects.
    async fn step(&mut self) -> Result<(), StopReason> {
        if !self.former_addresses.is_empty()
            && self
                .batch
                .iter()
                .any(|input| matches!(input, AcceptedRequest::Input(MachineInput::Received { .. })))
        {
            let addresses = std::mem::take(&mut self.former_addresses);
            if self
                .transport
                .find_other_instance(&addresses)
                .await
                .is_some()
            {
                return Err(HaltReason::DuplicateIdentity {
                    node: self.machine.status().node,
                }
                .into());
            }
        }
        let mut now = self.clock.now();
        self.machine.handle_input(MachineInput::TasksFinished, now);
        for connected in self.transport.take_new_peers() {
            self.machine.handle_input(connected, now);
        }
        if let Some(section) = self.route_ages.completed_section(&self.machine, now) {
            // First, so that it replaces no newer routes.
            self.batch
                .insert(0, self.pending.accept_own_section(section));
        }
        let has_timeout = matches!(
            self.batch.last(),
            Some(AcceptedRequest::Input(MachineInput::Timeout))
        );
        for mut request in self.batch.drain(..) {
            if !request.is_only_queued() {
                now = self.clock.now();
            }
            if let AcceptedRequest::Input(MachineInput::Publish { sections, .. }) = &mut request {
                self.route_ages.add_history(sections, &self.machine, now);
            }
            match request {
                AcceptedRequest::Input(input) => {
                    if let Some(InputAnswer::Backup(message)) =
                        self.machine.handle_input(input, now)
                    {
                        let _unread = self.outputs.backup_messages.send(message);
                    }
                }
                AcceptedRequest::Ask { input, response } => {
                    drop(response.send(self.machine.handle_input(input, now)))
                }
                AcceptedRequest::Query(MachineQuery(read)) => read(&self.machine),
                AcceptedRequest::KeepRouteRecords(records) => {
                    let section = self.route_ages.section_with(&records, &self.machine, now);
                    // At once, so that it replaces no newer routes.
                    if let Some(AcceptedRequest::Input(input)) =
                        section.map(|section| self.pending.accept_own_section(section))
                    {
                        self.machine.handle_input(input, now);
                    }
                }
            }
        }
        let mut effects = std::mem::take(&mut self.effects);
        effects.extend(std::iter::from_fn(|| self.machine.poll_effect()));
        if effects
            .iter()
            .any(|effect| matches!(effect, Effect::Store { .. }))
        {
            self.needed_format
                .fetch_max(self.machine.stored_format(), Ordering::Release);
        }
        self.pending.read_clock();
        for effect in effects.drain(..) {
            self.perform(effect).await?;
        }
        effects.shrink_to(2 * MAX_BATCH);
        self.effects = effects;
        // After the writes, so that the workers run while the disk syncs.
        self.workers.dispatch();
        // Timers fire often enough, so no request has to wait for this.
        if has_timeout || self.machine.awaits_group_logs() {
            self.leader_probes.review(&self.machine);
            self.log_checker.review(requested_scrubs(&self.machine));
            if let Some(reopener) = &mut self.reopener {
                reopener.review(&mut self.machine, &mut self.disk).await;
            }
        }
        Ok(())
    }

    async fn perform(&mut self, effect: Effect) -> Result<(), StopReason> {
        match effect {
            Effect::Store { write_id, writes } => self.disk.write(write_id, writes).await,
            Effect::Send { to, channel, bytes } => {
                let outcome = self.transport.send(&to, channel, bytes);
                if let (SendOutcome::NotSent, Channel::Datagram, Some(peer)) =
                    (outcome, channel, to.key)
                {
                    self.unsent.insert(peer);
                }
            }
            Effect::Reply { request, reply } => {
                self.replies += 1;
                self.pending.answer(request, reply);
            }
            Effect::View { view, changed: _ } => {
                self.outputs
                    .events
                    .skip_to(view.cluster_state.position().index);
                self.outputs.view.send_replace(Some(view));
                self.send_desired();
            }
            Effect::Applied {
                position,
                logged,
                event,
            } => {
                let event = logged.change_of_view().map_or(event, Arc::new);
                self.outputs.events.send(AppliedEvent {
                    position,
                    logged,
                    event,
                });
            }
            Effect::Desired { role, desired } => {
                self.withheld.insert(role, desired);
                self.send_desired();
            }
            Effect::Order(order) => drop(self.outputs.executor.try_send(ToExecutor::Order(order))),
            Effect::ReadOutput(request) => drop(
                self.outputs
                    .executor
                    .try_send(ToExecutor::ReadOutput(request)),
            ),
            Effect::Report(report) => {
                self.log.log(&report, Instant::now());
                self.outputs.reports.send(Arc::new(report));
            }
            Effect::Halt(reason) => return Err(StopReason::Halted(reason)),
        }
        Ok(())
    }

    /// Passes new desired states to the roles. Withholds those of roles that the cluster did not
    /// admit on this node: other members do not send it the configs for them, so the states would
    /// be wrong.
    fn send_desired(&mut self) {
        if self.withheld.is_empty() {
            return;
        }
        let view = self.outputs.view.borrow().clone();
        let member = view
            .as_ref()
            .and_then(|view| view.cluster_state.member(view.node));
        self.withheld.retain(|role, desired| {
            let name = self.machine.roles().nth(*role).map(|(spec, _)| &spec.name);
            if member
                .is_some_and(|member| member.roles.iter().all(|joined| Some(&joined.name) != name))
            {
                return true;
            }
            if let Some(sender) = self.outputs.desired.get(*role).and_then(Option::as_ref) {
                sender.send_replace(Some(desired.clone()));
            }
            false
        });
    }

    async fn shut_down(self, reason: StopReason) {
        match &reason {
            // Leaving the cluster is a normal end.
            StopReason::Requested | StopReason::Killed | StopReason::Halted(HaltReason::Left) => {
                tracing::info!(node = %self.node, "{reason}")
            }
            StopReason::Halted(_) | StopReason::Panicked(_) | StopReason::TransportFailed(_) => {
                tracing::error!(node = %self.node, "{reason}")
            }
        }
        // Drop the inbox first. Otherwise a transport task that waits to put a frame there blocks
        // the shutdown of the transport.
        drop(self.inputs);
        if reason == StopReason::Killed {
            self.disk.abandon();
            self.transport.abort().await;
        } else {
            self.transport.close().await;
        }
        self.outputs.stopped.send_replace(Some(reason));
    }
}

fn input_of((incoming, arrived): (TransportEvent, Instant)) -> MachineInput {
    match incoming {
        TransportEvent::Frame {
            peer,
            source,
            channel,
            bytes,
        } => MachineInput::Received {
            peer,
            source,
            channel,
            bytes,
            queued_for: arrived.elapsed(),
        },
        TransportEvent::Disconnected { peer } => MachineInput::Disconnected { peer },
        TransportEvent::DialUnanswered { peer } => MachineInput::DialUnanswered { peer },
    }
}

#[cfg(test)]
mod tests;
