//! The replica of a group's data on a voter or learner, with the type of the data erased.

pub(super) mod admission;
pub(super) mod clock_guard;
mod disk_space;
mod interests;
pub(super) mod leader_moves;
mod orderly_stop;
pub(crate) mod program;
mod repairs;
pub(super) mod slot;
mod versions;
mod voter_changes;
pub(super) mod worker;

use std::any::Any;
use std::cmp::Ordering;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::{GroupMessage, GroupRequest};
use hivemind_membership::storage::{RecoveredRaftLog, Write};
use hivemind_raft::{
    Configuration, GroupPanic, Job, LogEnd, LogLoss, RaftGroup, RecoverError, RepairCounts,
    SnapshotEncoder,
};
use hivemind_records::query_queue::Asker;
use hivemind_records::store::{FileError, FileId, Files, ReadError};
use hivemind_records::{KnownDate, RunTable};
use hivemind_types::Symptom;
use hivemind_types::error::SnapshotError;
use imbl::OrdMap;

use self::admission::StatusRequest;
use self::clock_guard::JumpStatus;
use super::channel::{Batch, BatchMessage, BatchOutcome, Lane, Status};
use super::state::frozen_copy::FrozenCopy;
use super::state::replicated_state::ReplicatedState;
use super::{AccessRules, CopyProgress, ReplicatedData};
use crate::error::UnknownData;
use crate::ids::{Index, NodeId, ProposalId, RequestId};
use crate::keys::Keys;
use crate::node_message::comparison::{ComparisonMessage, ComparisonStatus};
use crate::node_message::{EncodedPeerMessage, Interest};
use crate::settings::Settings;
use crate::time::{Time, Timestamp};
use crate::wire::command::Proposal;
use crate::wire::event::VotingStatus;

/// About the memory of an input without its bytes.
const INPUT_BYTES: usize = 256;

/// An input of a running replica.
pub(crate) enum ReplicaInput {
    Message {
        from: NodeId,
        message: BatchMessage,
    },
    Peer {
        from: NodeId,
        message: EncodedPeerMessage,
    },
    Interest {
        from: NodeId,
        interest: Interest,
    },
    Comparison {
        from: NodeId,
        message: ComparisonMessage,
    },
    /// Raft's clock advances. The leader also compares its voters with those of the control plane.
    Tick {
        raft_members: OrdMap<NodeId, VotingStatus>,
        spare: BTreeSet<NodeId>,
        /// The name of the data, for its problems.
        name: String,
    },
    Propose(Proposal<Batch>),
    StatusRequest(StatusRequest),
    ReadIndex(ProposalId),
    RequestTimer,
    /// The files of the log or of the snapshot are damaged.
    RewriteLog,
    /// See [`OrderlyStop`](self::orderly_stop::OrderlyStop).
    PrepareStop,
    /// What this node knows about the date.
    Date(KnownDate),
    /// As the leader, let this voter lead, if it can.
    TransferLeadership {
        target: NodeId,
    },
    Persisted {
        number: u64,
    },
    Unreachable {
        node: NodeId,
    },
    PortClosed {
        node: NodeId,
    },
    /// Respond to the query from the data of this node, now or when the data changes.
    Query {
        requester: Asker,
        query: GroupRequest,
    },
}

impl ReplicaInput {
    /// Whether it may read or write the data, or its files.
    pub(crate) fn uses_data(&self) -> bool {
        match self {
            ReplicaInput::Message { message, .. } => {
                matches!(
                    message,
                    GroupMessage::SnapshotChunk(_) | GroupMessage::SnapshotChunkRequest(_)
                )
            }
            ReplicaInput::Date(_) | ReplicaInput::PrepareStop => true,
            input => matches!(
                input,
                ReplicaInput::Peer { .. }
                    | ReplicaInput::Comparison { .. }
                    | ReplicaInput::Tick { .. }
                    | ReplicaInput::Query { .. }
                    | ReplicaInput::StatusRequest(_)
            ),
        }
    }

    /// The origin of a query, which needs a response in any case.
    pub(crate) fn requester(&self) -> Option<Asker> {
        if let ReplicaInput::Query { requester, .. } = self {
            Some(*requester)
        } else {
            None
        }
    }

    /// About its memory, if its sender retries it. Otherwise 0.
    pub(crate) fn droppable_bytes(&self) -> usize {
        INPUT_BYTES
            + match self {
                ReplicaInput::Message {
                    message: GroupMessage::Raft(bytes),
                    ..
                } => bytes.len(),
                ReplicaInput::Peer { message, .. } => message.0.len(),
                ReplicaInput::Message {
                    message: GroupMessage::SnapshotChunk(chunk),
                    ..
                } => chunk.bytes.len(),
                ReplicaInput::Message {
                    message: GroupMessage::Forward(proposal),
                    ..
                }
                | ReplicaInput::Propose(proposal) => proposal.command.commands.len(),
                ReplicaInput::Query { query, .. } => query.body.len(),
                ReplicaInput::Message { .. }
                | ReplicaInput::Comparison { .. }
                | ReplicaInput::Interest { .. }
                | ReplicaInput::ReadIndex(_)
                | ReplicaInput::StatusRequest(_)
                | ReplicaInput::TransferLeadership { .. } => 0,
                _ => return 0,
            }
    }
}

/// What the machine knows of a replica without waiting for its worker.
#[derive(Default)]
pub(crate) struct ReplicaStatus {
    /// See [`ReplicatedData::KIND`].
    pub(crate) kind: &'static str,
    /// This node, if the replica is running.
    pub(crate) node: Option<NodeId>,
    pub(crate) is_voter_or_learner: bool,
    pub(crate) leader: Option<NodeId>,
    pub(crate) term: u64,
    /// See [`RaftGroup::state_bytes`].
    pub(crate) state_bytes: usize,
    /// `None` on the leader.
    pub(crate) leader_heard_at: Option<Time>,
    /// The last tick of a replica that runs an application. While it ticks, a late response is not
    /// a sign of a fault.
    pub(crate) program_ticked_at: Option<Time>,
    /// The number of applied commands. `None` without a copy of the data, like the next two
    /// fields.
    pub(crate) position: Option<Index>,
    pub(crate) configuration: Option<Arc<Configuration>>,
    /// The runs of a region.
    pub(crate) runs: Option<RunTable>,
    /// See [`RaftGroup::departed_voters`].
    pub(crate) departed_voters: BTreeSet<NodeId>,
    /// See [`RaftGroup::stays_behind`].
    pub(crate) is_stalled: bool,
    /// See [`RaftGroup::awaits_repair`].
    pub(crate) awaits_repair: bool,
    /// Whether an orderly stop of the node must wait for the replica.
    pub(crate) delays_stop: bool,
    /// Whether the next start would replay entries with the code of an application.
    pub(crate) would_replay: bool,
    /// See [`RaftGroup::loss`].
    pub(crate) loss: Option<LogLoss>,
    /// See [`RaftGroup::oldest_log_write`].
    pub(crate) oldest_log_write: Option<Time>,
    /// See [`DiskSpace::compare_with`](self::disk_space::DiskSpace::compare_with). `None` without
    /// a leader.
    pub(crate) free_space_vs_leader: Option<Ordering>,
    pub(crate) repair_counts: RepairCounts,
    /// `None` unless the replicas are compared.
    pub(crate) comparison: Option<ComparisonStatus>,
    /// Whether the copy has damage besides the records that no voter can read, as of the last tick.
    pub(crate) is_in_repair: bool,
    /// `None` unless a transfer or repair is going on.
    pub(crate) progress: Option<CopyProgress>,
    /// What the transfer or the repair waits for, as of the last tick.
    pub(crate) copy_problem: Option<String>,
    pub(crate) jumps: JumpStatus,
    /// Why the data cannot write its files.
    pub(crate) file_failure: Option<FileError>,
    /// See [`ReplicatedData::problems`]. Only the leader has them, as of its last tick.
    pub(crate) problems: Arc<[Symptom]>,
}

impl ReplicaStatus {
    /// The nodes whose votes the group may need. `None` without a copy of the data.
    pub(crate) fn needed_voters(&self) -> Option<BTreeSet<NodeId>> {
        let configuration = self.configuration.as_ref()?;
        let voters = &configuration.incoming | &configuration.outgoing;
        Some(&voters | &self.departed_voters)
    }

    /// Whether this node is a voter or learner, and has heard a leader recently.
    pub(crate) fn has_contact(&self, settings: &Settings, now: Time) -> bool {
        self.is_voter_or_learner
            && self.time_without_leader(now) < settings.control.voter_degraded_after
    }

    /// The time since this node last had contact with the leader. A learner does not notice its
    /// failure otherwise.
    pub(crate) fn time_without_leader(&self, now: Time) -> Duration {
        self.leader_heard_at
            .map_or(Duration::ZERO, |heard_at| now.since(heard_at))
    }
}

pub(crate) enum ReplicaOutput {
    /// A message of this node violates a rule.
    Invalid(NodeId, &'static str),
    /// The group has a new leader.
    LeaderElected,
    Persist {
        number: u64,
        writes: Vec<Write>,
    },
    Outcome {
        id: ProposalId,
        outcome: BatchOutcome,
    },
    /// The response to a status request of this node.
    Status {
        number: u64,
        status: Status,
        lane: Lane,
    },
    ReadIndex {
        id: ProposalId,
        index: Option<Index>,
    },
    Answer {
        requester: Asker,
        answer: Option<Bytes>,
    },
    /// This node cannot read what a query of its driver needs. Another voter may.
    Unanswered {
        request: RequestId,
        query: GroupRequest,
    },
    /// The replica needs the disk space of these files, which have only removed records.
    ObsoleteFiles(Vec<FileId>),
    /// The data differs from that of the other voters. It must be set aside before the next write.
    Differs(LogEnd, Box<dyn FrozenCopy>),
    /// The replica has forgotten entries that it acknowledged, because the disk of this node was
    /// replaced by an old copy.
    EntriesForgotten,
    /// The leader lacks entries that this node has applied, because the disks of other voters have
    /// lost them.
    OtherHistory,
    /// A newer version wrote the next entry or snapshot. The replica must stop until the node is
    /// upgraded.
    UnknownData(UnknownData),
    /// Run this beside the replica, and then process the replica.
    Job(Job),
    /// The application cannot use its state. The replica must stop until the next start.
    Failed(String),
}

impl ReplicaOutput {
    /// Tells a requester that this replica does not respond to its query.
    fn no_answer(requester: Asker) -> Self {
        ReplicaOutput::Answer {
            requester,
            answer: None,
        }
    }
}

pub(crate) trait Replica: Send {
    /// Starts a new group, together with the other voters.
    fn bootstrap(
        &mut self,
        node: NodeId,
        voters: &BTreeSet<NodeId>,
        seed: u64,
        ctx: &mut Context<'_>,
    );
    fn recover(
        &mut self,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Result<(), RecoverError>;
    fn start_learner(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>);
    fn stop(&mut self);
    /// A log from which the running replica can [recover](Replica::recover). `None` while it gets
    /// the data of the leader.
    fn export_log(&self) -> Option<RecoveredRaftLog>;
    /// The log with which this node continues the group alone. Without a copy of the data, the
    /// group starts with its initial data.
    fn log_as_sole_voter(
        &self,
        generation: u16,
        steps: u16,
        ctx: &Context<'_>,
    ) -> Result<RecoveredRaftLog, ReadError>;
    /// The end of the log, with the entries that are not known to be committed.
    fn log_end(&self, keys: &dyn Keys) -> Option<LogEnd>;
    /// The panic that an entry in the log will cause when it is committed.
    fn coming_panic(&self, keys: &dyn Keys) -> Option<GroupPanic>;
    /// See [`ReplicatedData::changes_after`]. Includes commands that may be committed without the
    /// knowledge of this node.
    fn changes_after(&self, time: Timestamp, max: usize, keys: &dyn Keys) -> Vec<String>;
    /// Encodes the data for a backup. `None` without a copy of the data, or if that differs from
    /// those of the other voters.
    fn encoder(&self) -> Option<Box<dyn SnapshotEncoder + Send>>;
    /// The log with which `voter` continues the group alone from a backup, `steps` generations
    /// later. Without a snapshot, the group starts with its initial data. Fails if the snapshot is
    /// damaged, or of another version.
    fn restored_log(
        &self,
        voter: NodeId,
        snapshot: Option<&[u8]>,
        steps: u16,
    ) -> Result<RecoveredRaftLog, SnapshotError>;
    /// All that the replica has. `None` without a copy of the data.
    fn freeze(&self) -> Option<Box<dyn FrozenCopy>>;
    /// Decodes what [`FrozenCopy::encode`] has written.
    fn decode_copy(&self, bytes: &[u8]) -> Result<Box<dyn FrozenCopy>, SnapshotError>;
    /// The data of a backup, and the end of a log that begins with it.
    fn copy_of_snapshot(
        &self,
        snapshot: &[u8],
    ) -> Result<(LogEnd, Box<dyn FrozenCopy>), SnapshotError>;

    /// The current term and vote, which the node must never forget under its id. `None` if the
    /// replica is not running.
    fn ballot(&self) -> Option<Bytes>;
    fn data(&self) -> Option<&dyn Any>;

    /// Where the data may keep files. Call this before the first input.
    fn set_files(&mut self, files: Option<&Arc<dyn Files>>);
    /// The data at this entry was set aside, because it differs. Call this before
    /// [`Replica::recover`].
    fn set_differing_end(&mut self, end: LogEnd);
    /// Determines the permissions of all requests from now on, and whether the leader refuses
    /// proposals that add data.
    fn set_conditions(&mut self, rules: &AccessRules, is_disk_full: bool);
    fn handle(&mut self, input: ReplicaInput, ctx: &mut Context<'_>);
    /// Tells the origin of a query that there is no response.
    fn give_up(&mut self, requester: Option<Asker>);
    /// Processes the pending work of the group and its consequences. Unless `may_use_data` is set,
    /// it stops before the data, and returns false; then a call with that flag must come before the
    /// next input.
    fn process(&mut self, may_use_data: bool, ctx: &mut Context<'_>) -> bool;
    fn take_outputs(&mut self) -> VecDeque<ReplicaOutput>;
    fn status(&self) -> ReplicaStatus;
}

/// As the leader, appends a command that no client has sent.
fn append_own<D: ReplicatedData>(
    group: &mut RaftGroup<ReplicatedState<D>>,
    command: Vec<u8>,
    ctx: &mut Context<'_>,
) -> ProposalId {
    let id = group.next_internal_id(ctx);
    let proposal = Proposal {
        id,
        time: ctx.now.wall,
        command: command.into(),
    };
    let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
    group.append(proposal, deadline, ctx);
    id
}
