//! The messages between nodes, with one enum for each subsystem.

use std::sync::Arc;

use bytes::Bytes;
pub use hivemind_raft::{GroupMessage, GroupRequest, SnapshotChunk, SnapshotChunkRequest};
pub use hivemind_types::GroupOutcome;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{BootNonce, Index, NeighborhoodId, NodeId, Position};
use hivemind_types::problem::{MemberProblem, Problem};
use hivemind_types::wire::access::PresentedSecret;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::{Checkpoint, LogEvent};
use hivemind_types::wire::host_config::{
    CompactConfigVersion, ConfigVersion, HeldConfig, LeafHashes, LeafSelection,
};
use hivemind_types::wire::member_info::{MemberInfo, PeerHint, SignedJoin};
use hivemind_types::wire::recovery::SignedRecovery;
use hivemind_types::wire::run::{RunId, SignedRun};
use hivemind_types::wire::run_order::{RunQuestion, RunResponse, SignedReport, SignedStep};
use serde::{Deserialize, Serialize};

/// Commands to hosts, and their results.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunsMessage {
    /// Steps of one run for the receiver and its neighbors.
    Steps {
        /// The voter that signed them.
        voter: NodeId,
        /// The id of the run.
        id: RunId,
        /// What the sender of the run has signed.
        run: Arc<SignedRun>,
        /// One step for each target.
        steps: Vec<SignedStep>,
    },
    /// Reports of targets.
    Reports {
        /// The voter that must get them. Any other receiver passes them on.
        voter: NodeId,
        /// The progress of each target, with its signature.
        reports: Vec<SignedReport>,
    },
    /// Asks a voter.
    #[doc(alias = "Request")]
    Question {
        /// A random number that the response repeats.
        number: u64,
        /// What the sender wants to know.
        question: RunQuestion,
        /// See [`GroupRequest::credential`].
        credential: Option<PresentedSecret>,
    },
    /// A voter asks a target for output.
    ReadOutput {
        /// The member that has asked the voter.
        #[doc(alias = "requester")]
        asker: NodeId,
        /// The number of its request.
        number: u64,
        /// The nonce of the run.
        nonce: u128,
        /// The number of bytes to skip.
        offset: u64,
    },
    /// The response to a request.
    Response {
        /// The member that has asked. A voter passes output on to it.
        #[doc(alias = "requester")]
        asker: NodeId,
        /// The number of its request.
        number: u64,
        /// The response of the voter or of the target.
        response: RunResponse,
    },
}

/// Joining the cluster, or returning to it after a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdmissionMessage {
    /// A node requests membership. Any member forwards the request to the leader.
    Join(Box<SignedJoin>),
    /// The join request was accepted.
    Granted {
        /// The nonce of the join request.
        nonce: u64,
        /// The id of the new member.
        node: NodeId,
        /// The cluster state with which the new member starts.
        snapshot: Box<ClusterSnapshot>,
    },
    /// The join request was refused. The same request will never succeed.
    Refused {
        /// The nonce of the join request.
        nonce: u64,
        /// The reason of the refusal.
        refusal: Refusal,
    },
    /// The join request cannot be decided now. The node retries it later.
    RetryLater {
        /// The nonce of the join request.
        nonce: u64,
    },
    /// A member restarted with its data, and wants to continue from its last position.
    Resume {
        /// The last position that it has stored.
        position: Position,
    },
    /// The response to [`AdmissionMessage::Resume`].
    ResumeResponse {
        /// The membership to which the response refers. The node may have joined again since it
        /// sent the request.
        node: NodeId,
        /// Whether and how the member may continue.
        answer: ResumeResponse,
    },
    /// The receiver of the request does not know the state that the node needs. It names voters,
    /// which know it.
    Redirect {
        /// The voters to ask instead.
        voters: Vec<MemberInfo>,
    },
    /// A chunk of an encoded [`ClusterSnapshot`] that exceeds one frame. Replaces
    /// [`AdmissionMessage::Granted`] or [`EventsMessage::Snapshot`].
    SnapshotChunk {
        /// The position of the snapshot.
        position: Position,
        /// The size of the whole snapshot in bytes.
        total: u32,
        /// The offset of this chunk in bytes.
        offset: u32,
        /// The bytes of the chunk.
        bytes: Bytes,
    },
    /// Requests the next chunk. If the sender no longer has this snapshot, it starts to send a
    /// newer one.
    SnapshotChunkRequest {
        /// The position of the snapshot.
        position: Position,
        /// The offset of the next chunk in bytes.
        offset: u32,
    },
    /// The granted membership ended before the node could use it. The node must send a new join
    /// request.
    GrantExpired {
        /// The nonce of the join request.
        nonce: u64,
    },
    /// The generation of the recipient has ended, because the cluster was recovered.
    NewGeneration(Box<SignedRecovery>),
}

/// Whether a restarted member may continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResumeResponse {
    /// It is still a member. It pulls the events that it missed.
    Accepted,
    /// It is still a member, but the events that it missed were compacted. It must request a
    /// snapshot.
    MustResync,
    /// Its membership has ended. It must join again.
    NotAMember,
    /// The process with this start runs on a copy of the data directory of another running process,
    /// which keeps the id.
    DuplicateId {
        /// The nonce of the start. Another process with the same key ignores the message.
        boot: BootNonce,
    },
}

/// The cluster state with which a new or resynchronizing member starts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSnapshot {
    /// The state: members, neighborhoods, voters with their keys, epoch and position.
    pub cluster_state: ClusterState,
    /// A voter's signature for the position of the state.
    pub checkpoint: Checkpoint,
}

/// Messages for failure detection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MembershipMessage {
    /// A packet between two SWIM instances (foca) of one neighborhood.
    Swim {
        /// The neighborhood of the instance.
        neighborhood: NeighborhoodId,
        /// The index of the event that created this neighborhood. A different index means another
        /// instance.
        created: Index,
        /// The encoded foca packet.
        packet: Bytes,
    },
    /// A direct probe, independent of SWIM.
    Ping {
        /// An arbitrary number that the response repeats.
        token: u64,
    },
    /// The response to [`MembershipMessage::Ping`].
    Pong {
        /// The number of the ping.
        token: u64,
    },
    /// Tells each voter which members the sender cannot reach. It replaces the sender's previous
    /// report.
    FailureReport(FailureReport),
    /// Members of many neighborhoods, from which the receiver chooses its remote peers. The first
    /// entry is the sender.
    PeerSample {
        /// At most eight members.
        members: Vec<PeerHint>,
        /// Whether the receiver responds with a sample of its own.
        reply_wanted: bool,
    },
    /// Tells a voter that a neighborhood is alive. Delegates of the neighborhood send it. The frame
    /// header carries their position and the latest leader heartbeat.
    NeighborhoodKeepalive {
        /// The neighborhood of the sender.
        neighborhood: NeighborhoodId,
    },
    /// The leader asks another voter to probe a member itself and to report the result.
    ProbeRequest {
        /// The member of which too few failure reports exist.
        suspect: NodeId,
    },
    /// The leader tells the other voters which nodes do not follow the log, so that they can show
    /// it to operators. Repeated while this lasts.
    NotFollowing {
        /// The voters and learners, by id. Never empty.
        nodes: Vec<NodeId>,
    },
}

/// Lasting problems of the members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProblemsMessage {
    /// Tells each voter the problems of the sender, at most
    /// [`MAX_PROBLEMS`](hivemind_types::problem::MAX_PROBLEMS). It replaces the former list.
    Report(Vec<Problem>),
    /// Asks a voter for the problems of all members.
    Request,
    /// The response to [`ProblemsMessage::Request`].
    Response(Vec<MemberProblem>),
    /// A voter passes a [`ProblemsMessage::Report`] on to the other voters, because the member may
    /// not reach all of them.
    Forwarded {
        /// The member that sent the report.
        member: NodeId,
        /// The problems of that member.
        problems: Vec<Problem>,
    },
}

/// The maximum number of members in one [`FailureReport`]: as many as fit in a datagram.
pub const MAX_REPORTED_MEMBERS: usize = 100;
/// A failure report is repeated for this time after it has named a new member, and in each turn of
/// its neighborhood.
pub(crate) const REPORT_TURN: std::time::Duration = std::time::Duration::from_secs(4);

/// The members that the sender cannot reach with its own pings, at most [`MAX_REPORTED_MEMBERS`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureReport {
    /// Members that were silent for so long that the sender considers them failed.
    pub failed: Vec<NodeId>,
    /// Members that missed the last pings. The leader starts to probe them, but they do not have to
    /// leave yet.
    pub suspected: Vec<NodeId>,
}

/// Consecutive events, with signatures of voters that prove them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventBatch {
    /// The events in order, without a gap.
    pub events: Vec<LogEvent>,
    /// The checkpoints in order. The last one covers the last event.
    pub checkpoints: Vec<Checkpoint>,
}

/// Distribution of the event log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventsMessage {
    /// New events, sent without a request.
    Push(EventBatch),
    /// Announces the sender's position, which is in the frame header. A receiver that is behind
    /// pulls the events.
    Announce,
    /// Requests the events after a position.
    Pull {
        /// The position of the requesting node.
        after: Position,
    },
    /// The response to a pull. Empty if the sender has no newer events.
    PullResponse(EventBatch),
    /// The response to a pull of events that the sender has already dropped.
    Compacted {
        /// The first index that the sender still has.
        floor: Index,
    },
    /// The response to a pull that the sender cannot serve now. Another peer may have the events.
    TryAnotherPeer,
    /// Requests a snapshot of the cluster state.
    ResyncRequest,
    /// The response to [`EventsMessage::ResyncRequest`].
    Snapshot(Box<ClusterSnapshot>),
}

/// Distribution of the hosts' configs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConfigsMessage {
    /// A config for a subscriber, or for a neighbor that keeps a replica. The response is
    /// [`ConfigsMessage::Stored`].
    Offer {
        /// The config and the member for which it is in force.
        entry: HeldConfig,
        /// The subscriber that started to distribute it. [`NodeId::NONE`] if the host itself sends
        /// it.
        root: NodeId,
    },
    /// The sender has this version and expects that the receiver has it too. The receiver responds
    /// with [`ConfigsMessage::Stored`] if so, otherwise with [`ConfigsMessage::Fetch`].
    Advertise {
        /// The member whose config it is.
        member: NodeId,
        /// The version that the sender has.
        version: ConfigVersion,
        /// The subscriber that started to distribute it.
        root: NodeId,
    },
    /// The version that the sender has stored for a host.
    Stored {
        /// The member whose config it is.
        member: NodeId,
        /// The stored version, or `None`.
        version: Option<ConfigVersion>,
    },
    /// Compares the stores of two subscribers. The response is [`ConfigsMessage::InSync`],
    /// [`ConfigsMessage::LeafHashes`], [`ConfigsMessage::Versions`] or [`ConfigsMessage::Busy`]. A
    /// receiver that is behind responds with its own hashes.
    Compare {
        /// The last event that the sender has applied. The comparison ignores members that joined
        /// later.
        index: Index,
        /// One hash for each bucket. Empty if the sender has no configs.
        buckets: Vec<u64>,
    },
    /// Both stores are equal.
    InSync {
        /// Whether the sender has the configs of all members.
        complete: bool,
    },
    /// The stores differ, but the sender is comparing with another subscriber now.
    Busy,
    /// The buckets that differ, with one hash for each leaf.
    LeafHashes {
        /// As many buckets as fit in one message.
        buckets: Vec<LeafHashes>,
        /// Whether further buckets differ.
        rest: bool,
    },
    /// Config versions that the sender has.
    Versions {
        /// The leaves that `held` covers completely. If empty, `held` lists versions that the
        /// receiver lacks.
        leaves: Vec<LeafSelection>,
        /// The versions, ordered by member.
        held: Vec<CompactConfigVersion>,
        /// Whether the sender has the configs of all members.
        complete: bool,
        /// Whether the stores differ in other leaves too.
        rest: bool,
    },
    /// Requests the configs of some members.
    Fetch {
        /// The members whose configs are requested.
        nodes: Vec<NodeId>,
    },
    /// The response to [`ConfigsMessage::Fetch`]. Requested members in neither list did not fit.
    Batch {
        /// As many configs as fit in one message.
        configs: Vec<HeldConfig>,
        /// Requested members whose configs the sender does not have.
        missing: Vec<NodeId>,
    },
    /// A resuming host asks for the highest version of its config that the receiver has. The
    /// response is [`ConfigsMessage::Stored`].
    SeqRequest,
}
