//! The inputs of a machine: everything that can happen to a node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::GroupRequest;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_types::Symptom;

use crate::copies::region_backup::RegionBackup;
use crate::ids::{GroupId, Index, NodeId, PublicKey, RequestId, WriteId};
use crate::machine::interface::source::{Source, SourceState};
use crate::machine::{HostCopies, RecoveryError, RegionRecoveryError, SurveyId, SurveyResult};
use crate::node_message::backup::BackupMessage;
use crate::node_message::comparison::CopyChoice;
use crate::problem::Finding;
use crate::runs::OutputRequest;
use crate::wire::access::PresentedSecret;
use crate::wire::control_operation::ControlOperation;
use crate::wire::feature::FeatureName;
use crate::wire::host_config::Section;
use crate::wire::recovery::{Recovery, SignedRecovery};
use crate::wire::region::RegionName;
use crate::wire::run::RunReport;
use crate::wire::run_order::{OutputChunk, RunQuestion};

/// Something that happened to a node.
#[derive(Clone, Debug)]
pub enum MachineInput {
    /// Time passed. Early and additional timeouts are harmless.
    Timeout,
    /// A frame arrived.
    Received {
        /// The proven key of the sender.
        peer: PublicKey,
        /// The address of the sender.
        source: SocketAddr,
        /// Datagram or stream.
        channel: Channel,
        /// The encoded frame.
        bytes: Bytes,
        /// The time that the frame waited in this process. A node that reads its input late does
        /// not count the silence of others.
        queued_for: Duration,
    },
    /// A connection was opened. Report this before its first frame. Otherwise, a ship that the
    /// cluster refuses may stop.
    Connected {
        /// The proven key of the peer.
        peer: PublicKey,
        /// The features in the settings of its process.
        features: BTreeSet<FeatureName>,
    },
    /// A host of a ship cannot connect, because it does not trust the CA of this node.
    Distrusted {
        /// The proven key of the host.
        peer: PublicKey,
    },
    /// A connection was lost, or could not be made.
    Disconnected {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// The machine of a peer has reported that no process listens at its port. See
    /// `internal::overdue_leaders`.
    PortClosed {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// A measurement of a connection. Report it when the round trip has changed much, and about
    /// every 200 ms while a frame takes that long and makes progress. A fast, idle connection needs
    /// no report.
    Link {
        /// The key of the peer.
        peer: PublicKey,
        /// The smoothed time of a round trip.
        round_trip: Duration,
        /// Whether bytes of an incomplete frame have arrived at either end since the last report.
        has_progress: bool,
    },
    /// A frame was not sent, but the peer may be alive: the connection is still being made, this
    /// node reached a limit, or the peer is busy.
    ///
    /// Reported once for each such [`Effect::Send`](crate::machine::Effect::Send) on
    /// [`Channel::Datagram`], but not for frames that a connection accepted.
    Unsent {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// None of a peer's addresses has responded for 1.2 s. This counts like several unanswered
    /// pings. Reported once per attempt to connect, which may continue.
    DialUnanswered {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// The writes of an [`Effect::Store`](crate::machine::Effect::Store) are durable.
    Stored {
        /// The id of the batch.
        write_id: WriteId,
    },
    /// A write failed. The node stops.
    StoreFailed {
        /// The id of the batch.
        write_id: WriteId,
        /// The error of the disk.
        error: String,
    },
    /// A write to the log of a Raft group other than the control plane's failed. Only this group
    /// stops, until [`MachineInput::GroupLogsReopened`].
    GroupStoreFailed {
        /// The failed write.
        write_id: WriteId,
        /// Why the write failed, for the log.
        error: String,
    },
    /// The driver has tried to open those logs again, because the machine
    /// [awaits them](crate::machine::Machine::awaits_group_logs). All writes to them must fail from
    /// the first failure until the machine does not await them any more.
    GroupLogsReopened {
        /// The last write before the attempt. The results of all writes to these logs up to this
        /// one were reported.
        after: WriteId,
        /// The log of each group, or why they still cannot be used. All of it is durable: what
        /// followed the last good sync was written again.
        logs: Result<BTreeMap<GroupId, RecoveredRaftLog>, String>,
    },
    /// The driver has read the Raft logs and snapshots of the running node. It repeats that until
    /// it finds no damage.
    LogsChecked {
        /// The groups with a damaged file.
        damaged: BTreeSet<GroupId>,
        /// The number of requests by operators before the check began.
        requests: u64,
    },
    /// The driver has got more of a source of the view. The machine waits only for the sources that
    /// the first inputs name.
    SourceChanged {
        /// A source that the driver supplies.
        source: Source,
        /// How much of it the machine has now.
        state: SourceState,
    },
    /// The names of the seeds now resolve to other addresses. The next join request goes there.
    SeedsChanged {
        /// All addresses of seeds. They replace the known ones.
        addresses: Vec<SocketAddr>,
    },
    /// Applications have registered something else for these hosts. See
    /// [`View::registered`](crate::view::View::registered).
    Registered {
        /// The new value for each host. `None`: nothing is registered any more.
        hosts: Vec<(NodeId, Option<Bytes>)>,
    },
    /// A role has other settings, so all roles compute their desired states again.
    RoleSettingsChanged,
    /// The application needs all members and their sections from now on.
    WatchMembers,
    /// The driver has tried the ports of silent hosts. Without this input, clients do not keep
    /// their instances.
    #[doc(alias = "probe")]
    PortsTried(std::sync::Arc<hivemind_types::PortProbes>),
    /// Replaces the host's sections of these kinds. A section with an empty body is removed.
    Publish {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// At most one section per kind.
        sections: Vec<Section>,
    },
    /// Proposes an operation to the control plane.
    Propose {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The operation to replicate.
        operation: ControlOperation,
    },
    /// Proposes a command to a Raft group other than the control plane's.
    ProposeToGroup {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The command.
        command: GroupRequest,
    },
    /// The same, but the node goes on for 15 s more before it says that the outcome is unknown. The
    /// command is still applied at most once.
    #[doc(alias = "extended_timeout")]
    ProposePatiently {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The Raft group that applies the command.
        group: GroupId,
        /// The encoded command, with the credential of its caller.
        command: GroupRequest,
    },
    /// Starts a linearizable read of a group's data, of which this node must have a replica.
    ReadGroup {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
    },
    /// Asks about a group's data. A node without a replica asks a voter.
    QueryGroup {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The query.
        query: GroupRequest,
        /// Whether the response must include everything that was committed before the query.
        is_linearizable: bool,
    },
    /// Waits until all voters have applied the events up to an index, but not for long.
    ConfirmAtVoters {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The index of the last event.
        index: Index,
    },
    /// Continues the cluster after it lost the majority of its voters: begins the generation of
    /// [`MachineInput::PlanRecovery`], or follows the generation of another voter.
    Recover {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// The statement, signed or not.
        recovery: Box<SignedRecovery>,
    },
    /// What is wrong in the driver or in the outer half of a role. It replaces the former list.
    DriverFindings {
        /// The findings.
        findings: Vec<Finding>,
    },
    /// The same, with ids, subjects and severities.
    DriverSymptoms {
        /// All that is wrong now.
        symptoms: Vec<Symptom>,
    },
    /// Asks for the problems of the whole cluster.
    ListProblems {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
    },
    /// Asks a voter about hosts, or about the output of a command.
    AskAboutRuns {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
        /// What the caller wants to know about runs.
        question: RunQuestion,
        /// `None`: the request has the permissions of the node.
        credential: Option<PresentedSecret>,
    },
    /// The executor responds to an [`Effect::Order`](crate::machine::Effect::Order), or its command
    /// has ended.
    RunProgress {
        /// The report for the voters.
        report: RunReport,
    },
    /// Responds to [`Effect::ReadOutput`](crate::machine::Effect::ReadOutput).
    Output {
        /// The request to which the executor has responded.
        request: OutputRequest,
        /// `None`: this host has no such output.
        chunk: Option<OutputChunk>,
    },
    /// Starts a linearizable read. The reply comes when the view includes everything that was
    /// committed before this request.
    Read {
        /// Identifies the [`Reply`](crate::machine::Reply).
        request: RequestId,
    },
    /// Workers have run [`Task`](crate::machine::Task)s. Additional reports are harmless.
    TasksFinished,
    /// Asks the leader of a region to transfer leadership. It obeys the voters of the region and of
    /// the cluster, if the target has caught up. A survey shows the result. This needs the feature
    /// `sites`.
    RequestRegionLeader {
        /// The Raft group of the region.
        group: GroupId,
        /// The voter that should lead.
        target: NodeId,
    },
    /// The node is about to stop. The state machines of applications store their states, and do not
    /// continue afterwards. Regions flush their deferred entries. The driver goes on until
    /// `internal::is_ready_to_stop`.
    PrepareStop,
    /// Asks the leader of a region or of the control plane to compare the replicas now. It obeys
    /// the voters of the group and of the cluster. The request can be lost. A survey shows the
    /// result.
    CompareCopies {
        /// The Raft group.
        group: GroupId,
        /// The copy that replaces the others if they differ and no majority agrees.
        trusted: Option<CopyChoice>,
    },
    /// Begins to ask the voters of all groups whether they could take part in a decision. Returns
    /// [`InputAnswer::SurveyStarted`].
    StartSurvey,
    /// Continues a survey. Repeat it every few milliseconds. Returns [`InputAnswer::Survey`].
    PollSurvey {
        /// The survey that was started.
        id: SurveyId,
    },
    /// Asks what an operator must sign so that this node continues the cluster alone. Returns
    /// [`InputAnswer::RecoveryPlan`].
    PlanRecovery {
        /// The latest generation that any member knows.
        last_generation: u16,
        /// Decides between two recovered voters: members follow the one with the higher number.
        number: u32,
    },
    /// Chooses the copy of this node with which a region continues. Returns
    /// [`InputAnswer::RegionRecoveryPlan`].
    PlanRegionRecovery {
        /// The name of the region.
        name: RegionName,
        /// The [id](crate::machine::CopyInfo::id) of the copy that the operator wants, even if
        /// another one is newer, or if it has another name.
        selected: Option<String>,
        /// The copies of the other hosts that have responded.
        others: Vec<HostCopies>,
    },
    /// Like [`MachineInput::PlanRegionRecovery`], with a backup as the copy. The node must have its
    /// files of records.
    PlanRegionRestore {
        /// The region and its data.
        backup: Box<RegionBackup>,
        /// The copies of the other hosts that have responded.
        others: Vec<HostCopies>,
    },
    /// Sends a message about the backup of a region. It can be lost.
    SendBackup(BackupMessage),
    /// Deletes a copy of a region, unless the cluster uses it. Returns
    /// [`InputAnswer::RegionCopyDeleted`].
    DeleteRegionCopy {
        /// The [id](crate::machine::CopyInfo::id) of the copy.
        id: String,
    },
}

/// The response to an input that the machine decides at once. An input with a [`RequestId`] gets a
/// [`Reply`](crate::machine::Reply) instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InputAnswer {
    /// The id for [`MachineInput::PollSurvey`].
    SurveyStarted(SurveyId),
    /// What the voters have reported so far. `None` if too many other surveys have begun since.
    Survey(Option<SurveyResult>),
    /// The statement for [`MachineInput::Recover`].
    RecoveryPlan(Result<Recovery, RecoveryError>),
    /// The operation that continues the region, for [`MachineInput::Propose`].
    RegionRecoveryPlan(Result<ControlOperation, RegionRecoveryError>),
    /// Whether the copy existed, and was not in use.
    RegionCopyDeleted(bool),
    /// The received frame has this message for the driver. Its sender has permission to send it.
    Backup(BackupMessage),
}
