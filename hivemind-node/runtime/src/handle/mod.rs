//! The methods of [`NodeHandle`] that read the state of a node, and send requests to its driver and
//! to regions.

mod answered_inputs;
mod error;
pub(crate) mod recent_commit;
mod region_access;
pub(crate) mod shared_waits;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::{Supervisor, TaskOwner};
use hivemind_client::RegionClient;
use hivemind_client::internal::NodeSide as _;
use hivemind_core::context::Report;
use hivemind_core::groups::{GroupStatus, ReplicatedData};
use hivemind_core::ids::{GroupId, Index, NodeId, NodeName, Position, PublicKey, Seq};
use hivemind_core::machine::{Machine, MachineInput};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::{Metric, MetricsReader};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::access::{EnrolledKey, PresentedSecret, TokenInfo};
use hivemind_core::wire::command::{Outcome, VoterOverride};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LogEvent;
use hivemind_core::wire::run_order::{QuestionError, RunQuestion, RunResponse};
use hivemind_core::wire::timing::Timing;
use hivemind_core::{ProblemList, Symptom, regions};
use hivemind_pki::{NodeIdentity, Validity};
use hivemind_sections::IntoSections;
use hivemind_transport::LinkBytes;
use tokio::sync::oneshot;
use tokio::time::Instant;

pub use error::{NodePublishError, ReadError, SurveyError};
pub use region_access::until_offline;

use crate::commands::Commands;
use crate::driver::{
    AppliedEvent, DriverStatus, MachineQuery, NodeStatus, Request, RoleReport, StopReason,
};
use crate::feed::Feed;
use crate::measurements::Measurements;
use crate::table_copies::CopyStatus;
use crate::{DiskBudget, NodeHandle};

/// A node's replica of a region.
pub struct RegionCopy {
    /// The name of the region.
    pub name: String,
    /// The data. It shares memory with the node's replica.
    pub data: regions::RegionState,
    /// Above this size, the region refuses new records.
    pub max_bytes: u64,
    /// The number of voters.
    pub voters: usize,
}

impl NodeHandle {
    /// The latest view. `None` until the node is a member for the first time.
    pub fn view(&self) -> Option<Arc<View>> {
        self.view.borrow().clone()
    }

    /// Waits for a view that this handle has not returned yet. Returns `None` when the node has
    /// stopped. Cancel safe.
    pub async fn changed(&mut self) -> Option<Arc<View>> {
        loop {
            self.view.changed().await.ok()?;
            let view = self.view.borrow_and_update().clone();
            if view.is_some() {
                return view;
            }
        }
    }

    /// Waits until `reached` accepts the view. Returns `None` if the node stops first.
    pub async fn wait_for_view(&self, mut reached: impl FnMut(&View) -> bool) -> Option<Arc<View>> {
        let mut view = self.view.clone();
        let found = view
            .wait_for(|view| view.as_deref().is_some_and(&mut reached))
            .await
            .ok()?;
        found.clone()
    }

    /// The node's status.
    pub fn status(&self) -> NodeStatus {
        let status = self.driver_status.borrow().clone();
        self.node_status(status)
    }

    /// Waits until `reached` accepts the status. A change of only the transport's or an `Apply`'s
    /// counters does not trigger a check. Returns `None` if the node stops first.
    pub async fn wait_for_status(
        &self,
        mut reached: impl FnMut(&NodeStatus) -> bool,
    ) -> Option<NodeStatus> {
        let mut status = self.driver_status.clone();
        let found = status
            .wait_for(|status| reached(&self.node_status(status.clone())))
            .await
            .ok()?
            .clone();
        Some(self.node_status(found))
    }

    fn node_status(&self, status: DriverStatus) -> NodeStatus {
        let applies = self
            .applies
            .iter()
            .map(|apply| apply.as_ref().map(|apply| apply.borrow().clone()));
        let roles = status.roles.into_iter().zip(applies);
        NodeStatus {
            machine: status.machine,
            roles: roles
                .map(|((spec, role), apply)| RoleReport { spec, role, apply })
                .collect(),
            transport: self.transport.stats(),
            certificate: self.certificate(),
            stopped: self.stopped.borrow().clone(),
        }
    }

    /// Publishes a section, or several at once: `publish(&section)`, `publish((&host, &service))`.
    /// It replaces the node's last section of the same kind. When this returns, the section is
    /// durable on this node, and spreads to the subscribers. That works without a quorum.
    ///
    /// # Errors
    /// [`NodePublishError`].
    pub async fn publish(&self, sections: impl IntoSections) -> Result<Seq, NodePublishError> {
        let sections = sections.into_sections()?;
        let published = self
            .ask(|response| Request::Publish { sections, response })
            .await;
        Ok(published.map_err(|_| NodePublishError::Stopped)??)
    }

    /// Waits until the view includes everything that was committed before this call. A
    /// [`NodeHandle::view`] after it is linearizable.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn read(&self) -> Result<Position, ReadError> {
        let position = self.ask(|response| Request::Read { response }).await?;
        position.ok_or(ReadError::Unavailable)
    }

    /// Subscribes to the decisions of the voters that the node applies from now on. To learn who
    /// comes and goes, use [`watch_members`](Self::watch_members).
    pub fn events(&self) -> Feed<AppliedEvent> {
        self.events.subscribe()
    }

    /// Waits until the node has stopped. Returns the reason.
    pub async fn stopped(&self) -> StopReason {
        let mut stopped = self.stopped.clone();
        let reason = stopped
            .wait_for(Option::is_some)
            .await
            .map(|reason| reason.clone());
        // The sender is dropped without a reason only if the runtime shuts down.
        reason.ok().flatten().unwrap_or(StopReason::Killed)
    }

    /// The object of this type that one of the node's roles offers. `None` if there is no such
    /// role, or if it has not started.
    pub fn role_handle<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.role_handles
            .iter()
            .filter_map(|handle| handle.get())
            .find_map(|handle| Arc::clone(handle).downcast().ok())
    }

    /// A client of the region with this name, which writes in the name of this node. Every cluster
    /// has the region `global`.
    pub fn region(&self, name: &str) -> RegionClient {
        RegionClient::of_node(
            Arc::new(self.clone()),
            name,
            self.driver_status.borrow().machine.name.as_str().into(),
        )
    }
}

/// What the HTTP API, the daemon and tests need.
#[doc(hidden)]
impl NodeHandle {
    /// Whether the node has not stopped.
    pub fn is_running(&self) -> bool {
        self.stopped.borrow().is_none()
    }

    /// Time since the node last heard from the leader. `None` if it has not since its start. It may
    /// be slightly too long.
    pub fn time_since_leader_contact(&self) -> Option<Duration> {
        let heard = self.driver_status.borrow().last_leader_heartbeat?;
        Some(Instant::now().saturating_duration_since(self.clock.instant(heard)))
    }

    /// The budget that each writer to the data directory must ask.
    pub fn disk_budget(&self) -> DiskBudget {
        self.disk_budget.clone()
    }

    /// The data directory. `None` if the node keeps everything in memory.
    pub fn data_folder(&self) -> Option<PathBuf> {
        self.disk_budget.folder()
    }

    /// Lets the roles compute their desired states again, after a change of their settings.
    pub async fn update_roles(&self) {
        self.send_input(MachineInput::RoleSettingsChanged).await;
    }

    /// Time since the start of the node.
    pub fn uptime(&self) -> Duration {
        self.clock.now().time.since_origin()
    }

    /// The lasting problems of the whole cluster, with their causes. `None` if the node has stopped.
    pub async fn problem_list(&self) -> Option<ProblemList> {
        self.ask(|response| Request::ListProblems { response })
            .await
            .ok()
    }

    /// Replaces the problems from one source.
    pub fn report_symptoms(&self, source: &str, symptoms: Vec<Symptom>) {
        self.problems.report(source, symptoms);
    }

    /// Replaces the problems of this kind from one source outside the node. For `hivemind-lite`.
    pub fn replace_problems(&self, kind: ProblemKind, source: &str, problems: Vec<String>) {
        self.problems.set(kind, source, problems);
    }

    /// Replaces the problems of this kind that a task of the node found.
    pub fn set_problem(&self, kind: ProblemKind, problem: Option<String>) {
        self.problems.set(
            kind,
            &kind.name().replace('_', "-"),
            problem.into_iter().collect(),
        );
    }

    /// Replaces the problem of this kind that one part of the daemon found.
    pub fn set_problems_of(&self, part: &str, kind: ProblemKind, problem: Option<String>) {
        self.problems.set(kind, part, problem.into_iter().collect());
    }

    /// Validity of the node's current certificate. `None` if the trusted CAs did not issue it.
    pub fn certificate(&self) -> Option<Validity> {
        self.transport.certificate()
    }

    /// Whether a majority confirms that this node has all acknowledged changes of a group.
    pub(crate) async fn confirm_copy(&self, group: GroupId) -> Result<bool, ReadError> {
        self.ask(|response| Request::ReadGroup { group, response })
            .await
    }

    /// The snapshot of a region and its files, if this node has a replica, and a majority of the
    /// region's voters confirms that it is current. A state machine that waits for its application
    /// needs no confirmation.
    pub(crate) async fn region_backup(
        &self,
        group: GroupId,
    ) -> Option<(Bytes, Vec<Arc<dyn hivemind_core::storage::File>>)> {
        let source = match self
            .query(move |machine| hivemind_core::held_backup(machine, group))
            .await
            .ok()?
        {
            Some(held) => held,
            None if self.confirm_copy(group).await.ok()? => self
                .query(move |machine| machine.region_backup(group))
                .await
                .ok()?,
            None => return None,
        };
        let encoded = tokio::task::spawn_blocking(|| source.encode_with_files())
            .await
            .ok()?;
        let (mut backup, files) = encoded
            .inspect_err(|error| tracing::warn!("cannot send a region for a backup: {error}"))
            .ok()?;
        Some((backup.snapshots.remove(&group)?, files))
    }

    /// The node's current key, certificate and trusted roots.
    pub fn identity(&self) -> NodeIdentity {
        self.transport.identity()
    }

    /// Resolves to the node's current certificate in each TLS handshake.
    pub fn certificate_resolver(&self) -> Arc<dyn rustls::server::ResolvesServerCert> {
        self.transport.certificate_resolver()
    }

    /// The bytes of this node's connections across the link of each ship, since the start.
    pub fn ship_bytes(&self) -> impl Iterator<Item = (String, LinkBytes)> + use<> {
        self.transport.ship_bytes().into_iter()
    }

    /// The latencies of the node, and the free space on its disk.
    pub fn measurements(&self) -> &Measurements {
        &self.measurements
    }

    /// The current metrics of all roles.
    pub fn role_metrics(&self) -> Vec<Metric> {
        self.role_metrics
            .iter()
            .flat_map(MetricsReader::read)
            .collect()
    }

    /// Whether the view has this node on a ship.
    pub(crate) fn is_aboard(&self) -> bool {
        self.view()
            .is_some_and(|view| view.cluster_state.is_aboard(view.node))
    }

    /// Passes an input without a reply to the state machine.
    pub(crate) async fn send_input(&self, input: MachineInput) {
        // An error means that the node has stopped.
        let _ = self.requests.send(Request::Input(Box::new(input))).await;
    }

    /// Asks a voter about hosts, or about the output of a command.
    pub(crate) async fn ask_about_runs(
        &self,
        question: RunQuestion,
        credential: Option<PresentedSecret>,
    ) -> RunResponse {
        let request = |response| Request::AskAboutRuns {
            question,
            credential,
            response,
        };
        self.ask(request)
            .await
            .unwrap_or(RunResponse::Failed(QuestionError::NoAnswer))
    }

    /// Replaces the commands that this node runs. Commands that have started go on.
    pub fn set_commands(&self, commands: Commands) {
        self.commands.send_replace(commands);
    }

    /// The [labels](Commands::labels) that this node has now.
    pub fn labels(&self) -> Vec<String> {
        self.commands.borrow().labels.clone()
    }

    /// Proposes an operation to the control plane, through another voter if one does not respond.
    /// It is applied at most once.
    pub async fn propose(&self, operation: ControlOperation) -> Outcome {
        let request = |response| Request::Propose {
            operation: Box::new(operation),
            response,
        };
        self.ask(request).await.unwrap_or(Outcome::OutcomeUnknown)
    }

    /// Proposes a command to a Raft group of
    /// [`NodeBuilder::raft_group`](super::NodeBuilder::raft_group). It is applied at most once.
    pub async fn propose_to_group(
        &self,
        group: GroupId,
        command: impl Into<GroupRequest>,
    ) -> GroupOutcome {
        self.send_command(group, command.into(), false).await
    }

    pub(crate) async fn send_command(
        &self,
        group: GroupId,
        command: GroupRequest,
        retries_unknown: bool,
    ) -> GroupOutcome {
        let request = |response| Request::ProposeToGroup {
            group,
            command,
            retries_unknown,
            response,
        };
        self.ask(request).await.unwrap_or(GroupOutcome::Unknown)
    }

    /// Asks about the data of such a group, on a voter if this node has no replica. `None`: no
    /// voter could respond.
    pub(crate) async fn query_group(
        &self,
        group: GroupId,
        query: GroupRequest,
        is_linearizable: bool,
    ) -> Option<Bytes> {
        let request = |response| Request::QueryGroup {
            group,
            query,
            is_linearizable,
            response,
        };
        self.ask(request).await.ok()?
    }

    /// Waits until all voters have applied the events up to `index`, so that a change of
    /// permissions is in effect for all records. Returns the voters that have not confirmed it
    /// after three seconds.
    pub async fn confirm_at_voters(&self, index: Index) -> Vec<NodeId> {
        let request = |response| Request::ConfirmAtVoters { index, response };
        self.ask(request).await.unwrap_or_default()
    }

    /// The current data of such a group: everything that was committed before this call. `None` if
    /// this node has no replica, or if the group has no quorum.
    pub async fn read_group<D: ReplicatedData>(&self, group: GroupId) -> Option<D> {
        if !self.confirm_copy(group).await.ok()? {
            return None;
        }
        self.query(move |machine| machine.group_data::<D>(group).cloned())
            .await
            .ok()?
    }

    /// This node's replicas of regions.
    pub async fn region_copies(&self) -> Vec<RegionCopy> {
        let copies = self.query(|machine| {
            let max_bytes = machine.settings().regions.max_bytes;
            let copy = |status: GroupStatus| {
                let data = machine
                    .group_data::<regions::RegionState>(status.group)
                    .cloned()?;
                Some(RegionCopy {
                    name: status.name,
                    max_bytes: data.limit(max_bytes),
                    data,
                    voters: status.voters.len(),
                })
            };
            machine.groups().filter_map(copy).collect()
        });
        copies.await.unwrap_or_default()
    }

    /// Reads the state of the node.
    pub async fn query<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Machine) -> T + Send + 'static,
    ) -> Result<T, ReadError> {
        self.ask(|response| {
            let query = move |machine: &Machine| drop(response.send(read(machine)));
            Request::Query(MachineQuery(Box::new(query)))
        })
        .await
    }

    /// Sends a request to the driver, and waits for its response.
    pub(crate) async fn ask<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<T>) -> Request,
    ) -> Result<T, ReadError> {
        let (response, received) = oneshot::channel();
        let sent = self.requests.send(request(response)).await;
        sent.map_err(|_| ReadError::Stopped)?;
        received.await.map_err(|_| ReadError::Stopped)
    }

    /// How long a host may be silent before each consequence.
    ///
    /// # Errors
    /// [`ReadError::Stopped`].
    pub async fn timing(&self) -> Result<Timing, ReadError> {
        match self.view().and_then(|view| view.cluster_state.timing()) {
            Some(timing) => Ok(timing),
            None => self.query(|machine| Timing::of(machine.settings())).await,
        }
    }

    /// Sets these times for the whole cluster. Only voters may, and the times must pass
    /// [`Timing::check`].
    pub async fn set_timing(&self, timing: Timing) -> Outcome {
        self.propose(ControlOperation::SetTiming { timing }).await
    }

    /// A number that changes when this machine reboots. `None` if the system does not show its boot
    /// id.
    pub fn boot(&self) -> Option<u64> {
        self.boot
    }

    /// The tables that this node caches because clients read them here.
    pub fn table_copies(&self) -> Vec<CopyStatus> {
        self.table_copies.statuses()
    }

    /// The join tokens. `None` if this node is not a voter or has stopped.
    pub async fn tokens(&self) -> Option<Vec<TokenInfo>> {
        let read = |machine: &Machine| machine.queries().tokens();
        self.query(read).await.ok()?
    }

    /// All hosts that were admitted, members or not. `None` if this node is not a voter or has
    /// stopped.
    pub async fn admitted(&self) -> Option<Vec<EnrolledKey>> {
        let read = |machine: &Machine| machine.queries().enrolled_keys();
        self.query(read).await.ok()?
    }

    /// The operators' decisions about which members vote. `None` if this node is not a voter or has
    /// stopped.
    pub async fn voter_overrides(&self) -> Option<Vec<(NodeId, VoterOverride)>> {
        let read = |machine: &Machine| machine.queries().voter_overrides();
        self.query(read).await.ok()?
    }

    /// The last events that this node keeps, oldest first. Empty if the node has stopped.
    pub async fn history(&self) -> Vec<LogEvent> {
        let read = |machine: &Machine| machine.queries().history();
        self.query(read).await.unwrap_or_default()
    }

    /// The current wall time.
    pub fn wall_time(&self) -> Timestamp {
        self.clock.now().wall
    }

    /// The name under which a key was admitted. Only voters know all admitted keys.
    pub async fn admitted_name(&self, key: PublicKey) -> Option<NodeName> {
        let read = move |machine: &Machine| machine.queries().admitted_name(&key);
        self.query(read).await.ok()?
    }

    /// Subscribes to the node's reports, which it also logs.
    pub fn reports(&self) -> Feed<Arc<Report>> {
        self.reports.subscribe()
    }
}

impl TaskOwner for NodeHandle {
    fn supervisor(&self, job: &str) -> Supervisor {
        self.problems.supervisor(job)
    }

    async fn stopping(&self) {
        self.requests.closed().await;
    }
}

#[cfg(test)]
mod tests {
    use hivemind_base::supervisor::TaskTracker;
    use tokio::sync::watch;

    #[tokio::test]
    async fn a_task_that_fails_is_a_problem_of_the_node_and_runs_again_until_the_node_stops() {
        let cluster = crate::testing::TestCluster::start(1).await.unwrap();
        let node = cluster.node("node1").unwrap().clone();
        let tasks = TaskTracker::new();
        let (runs_in, mut runs) = watch::channel(0);
        tasks.supervise(&node, "counts its runs", runs_in, |runs| {
            Box::pin(async move {
                runs.send_modify(|runs| *runs += 1);
                assert!(*runs.borrow() > 1, "injected panic");
            })
        });
        let is_shown = |problem: &hivemind_types::problem::Problem| {
            problem.finding.message.contains("counts its runs")
        };
        let test = async {
            runs.wait_for(|runs| *runs >= 3).await.unwrap();
            node.wait_for_status(|status| status.machine.problems.iter().any(is_shown))
                .await
                .unwrap();
            cluster.stop().await;
            tasks.wait_until_empty().await;
        };
        tokio::time::timeout(std::time::Duration::from_secs(60), test)
            .await
            .unwrap();
    }
}
