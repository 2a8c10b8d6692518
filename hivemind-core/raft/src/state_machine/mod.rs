//! The interface between a Raft group and the state that it replicates.

pub(crate) mod catch_up;
pub(crate) mod encoding;
pub(crate) mod local_storage;

use hivemind_types::ReadError;
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::{GroupId, Index, NodeId, ProposalId};
use hivemind_types::keys::Keys;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::command::{Outcome, Proposal, Refusal};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{
    CatchUp, Channel, Configuration, Environment, GroupMessage, LocalStorage, SnapshotEncoder,
    VotingChange,
};

/// The state that a group replicates, and how committed entries change it.
///
/// Every voter and learner applies the same entries, and must then have the same state. So no
/// method may use a clock, randomness or settings.
pub trait StateMachine: LocalStorage<CatchUp: CatchUp<Self>> + Clone + Send + 'static {
    /// What nodes propose.
    type Command: Clone + Serialize + DeserializeOwned;
    /// The result of a proposal for the node that made it.
    type Outcome: Clone + From<NotApplied>;
    /// What an entry changed.
    type Event;
    /// Encodes the state in parts.
    type Encoder: SnapshotEncoder + Send + 'static;
    /// A message between nodes, which can carry those of this group.
    type Message: Clone;
    /// What the owner passes to the group with each input.
    type Context<'a>: Environment<Self::Message>;

    /// Whether the owner also learns the voters and learners from another source, and passes them
    /// to [`RaftGroup::observe_members`](crate::RaftGroup::observe_members). If not, the owner must
    /// pass on only messages of nodes that may become voters.
    const HAS_OBSERVED_MEMBERS: bool;

    /// The maximum size of an encoded proposal in bytes.
    const MAX_PROPOSAL_BYTES: usize;

    /// The maximum size of a snapshot in bytes.
    const MAX_SNAPSHOT_BYTES: usize;

    /// Whether the state may be large and change often. Then the log between two snapshots is
    /// longer, so that less time is spent on snapshots.
    const HAS_LARGE_STATE: bool;

    /// Whether the state runs the code of an application. Then a job encodes its snapshots, and the
    /// owner decides when commands are applied.
    const RUNS_PROGRAM: bool = false;

    /// Applies a command. A second proposal with the same id changes nothing and has the same
    /// outcome.
    ///
    /// # Errors
    /// The command needs data that this node cannot read. The state is not valid any more.
    fn apply(
        &mut self,
        proposal: &Proposal<Self::Command>,
        keys: &dyn Keys,
    ) -> Result<(Vec<Self::Event>, Self::Outcome), ReadError>;

    /// Whether this build can apply a proposal. If not, the replica stops before it.
    fn is_supported(_proposal: &Proposal<Self::Command>) -> bool {
        true
    }

    /// The outcome of a recent proposal. Some are only recognized with their command.
    fn known_outcome(
        &self,
        id: ProposalId,
        command: Option<&Self::Command>,
    ) -> Option<Self::Outcome>;

    /// The leader holds a command back while the [backlog](LocalStorage::flush_backlog) exceeds this.
    /// A long log that waits for its snapshot counts as backlog too.
    fn max_flush_backlog(_command: &Self::Command) -> u64 {
        u64::MAX
    }

    /// Adds to an outcome what is sent, but too large to remember.
    fn complete_outcome(&self, _outcome: &mut Self::Outcome) {}

    /// A wrapping sum that each entry changes alike on all voters. Its value may differ between
    /// them, unless the state [runs a program](Self::RUNS_PROGRAM). `None` if the replicas of this
    /// state are not compared.
    fn effects(&self) -> Option<u64>;

    /// A clone without what may differ between correct replicas.
    fn compared_part(&self) -> Self {
        self.clone()
    }

    /// The time of the last applied command.
    fn log_time(&self) -> Timestamp;

    /// Increases with each event.
    fn position(&self) -> Index;

    /// The current voters and learners.
    fn configuration(&self) -> Configuration;

    /// Whether a node is a voter or learner.
    fn is_in_group(&self, node: NodeId) -> bool;

    /// Whether the node with this id can have had this state. Otherwise the log on its disk belongs
    /// to another node.
    fn may_belong_to(&self, node: NodeId) -> bool;

    /// Changes the voters and learners. Several changes at once start a joint configuration.
    /// Returns `None` if the changes are no longer possible. `time` comes from the log clock.
    fn change_configuration(
        &mut self,
        changes: &[VotingChange],
        time: Timestamp,
    ) -> Option<Vec<Self::Event>>;

    /// Ends the joint configuration. Returns `None` if there is none.
    fn leave_joint_configuration(&mut self) -> Option<Vec<Self::Event>>;

    /// Starts a snapshot. The group calls this on a clone.
    fn encoder(self) -> Self::Encoder;

    /// # Errors
    /// [`SnapshotError`] if the bytes are not a valid state.
    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError>;

    /// Addresses a message of the group to the same group on another node. A large one may need
    /// another channel.
    fn wrap(
        group: GroupId,
        channel: Channel,
        message: GroupMessage<Self::Command, Self::Outcome>,
    ) -> (Channel, Self::Message);

    /// Asks the leader to call [`RaftGroup::provide_entry`](crate::RaftGroup::provide_entry). Only
    /// a state with files needs this, to replace its snapshot while the log does not grow.
    fn request_entry(_group: GroupId, _leader: NodeId, _after: u64, _ctx: &mut Self::Context<'_>) {}

    /// Calls a function with a clone, for a replica that continues without the other voters. If the
    /// function meets damage, the state is [repaired](LocalStorage::repair_alone), and the function
    /// begins again.
    fn continue_alone(
        mut self,
        apply: impl Fn(Self) -> Result<Self, ReadError>,
    ) -> Result<Self, ReadError> {
        /// A file can fail and work in turns.
        const MAX_ATTEMPTS: usize = 64;
        for _ in 0..MAX_ATTEMPTS {
            match apply(self.clone()) {
                Err(_) if self.repair_alone() => {}
                result => return result,
            }
        }
        apply(self)
    }
}

/// Why the state machine did not decide about a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum NotApplied {
    /// The group has no leader now.
    NoLeader,
    /// The leader has too many pending proposals, or accepts none during a leadership transfer.
    Busy,
    /// The encoded proposal has more than [`StateMachine::MAX_PROPOSAL_BYTES`].
    TooLarge { bytes: usize, limit: usize },
    /// The proposal may be applied later, or not at all.
    Unknown,
}

impl From<NotApplied> for Outcome {
    fn from(reason: NotApplied) -> Outcome {
        match reason {
            NotApplied::NoLeader => Outcome::Refused(Refusal::Degraded),
            NotApplied::Busy => Outcome::Refused(Refusal::Busy),
            NotApplied::TooLarge { bytes, limit } => Outcome::Refused(Refusal::Invalid {
                reason: format!("the command has {bytes} bytes, more than {limit}"),
            }),
            NotApplied::Unknown => Outcome::OutcomeUnknown,
        }
    }
}
