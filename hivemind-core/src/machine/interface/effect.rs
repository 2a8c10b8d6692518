//! The effects of a machine: everything that it asks the driver to do.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::context::Report;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::GroupOutcome;
use hivemind_membership::storage::Write;
use hivemind_raft::RecoverError;
use hivemind_types::ProblemList;

use crate::error::UnknownData;
use crate::ids::{NodeId, Position, PublicKey, RequestId, SectionKind, Seq, WriteId};
use crate::role::AnyDesiredState;
use crate::runs::OutputRequest;
use crate::view::{View, ViewChanges};
use crate::wire::command::Outcome;
use crate::wire::event::{Event, LogEvent};
use crate::wire::run_order::{Order, RunResponse};

/// Something that the driver must do. Carry out effects in order.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Write these to disk, in order, and report [`Stored`](crate::machine::MachineInput::Stored)
    /// when they are durable. A batch may pass earlier ones of another
    /// [`Lane`](crate::storage::Lane).
    Store {
        /// Identifies the batch in the report.
        write_id: WriteId,
        /// The writes of the batch.
        writes: Vec<Write>,
    },
    /// Send a frame. Report failures as described for
    /// [`Unsent`](crate::machine::MachineInput::Unsent).
    Send {
        /// The recipient and its addresses.
        to: Destination,
        /// Datagram or stream.
        channel: Channel,
        /// The encoded frame.
        bytes: Bytes,
    },
    /// Respond to a request of the driver.
    Reply {
        /// The id of the request.
        request: RequestId,
        /// The response to it.
        reply: Reply,
    },
    /// The view changed.
    View {
        /// The new view.
        view: Arc<View>,
        /// What changed since the last view.
        changed: ViewChanges,
    },
    /// An event was applied. Events are not repeated after a restart. A resync skips events.
    Applied {
        /// The position after the event.
        position: Position,
        /// The event as it is stored in the log.
        logged: LogEvent,
        /// The decoded event.
        event: Arc<Event>,
    },
    /// A role has a new desired state.
    Desired {
        /// The role's index, in order of installation.
        role: usize,
        /// The state to apply.
        desired: AnyDesiredState,
    },
    /// Pass this to the host's [`Executor`](crate::runs::Executor). It may be dropped: a voter
    /// repeats it.
    Order(Order),
    /// Read output of a command, and respond with [`Output`](crate::machine::MachineInput::Output).
    /// It may be dropped.
    ReadOutput(OutputRequest),
    /// Log and count this report.
    Report(Report),
    /// The node stopped for good. No effect follows.
    Halt(HaltReason),
}

/// The recipient of a frame. The driver uses a connection with that key, or makes one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    /// The key that the recipient must prove. `None` accepts any certificate of the cluster.
    pub key: Option<PublicKey>,
    /// Possible addresses, best first. If empty, only an existing connection is used.
    pub addresses: Vec<SocketAddr>,
}

/// The response to a request of the driver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Responds to [`Publish`](crate::machine::MachineInput::Publish): the config is durable on
    /// this node.
    Published {
        /// The seq of the config.
        seq: Seq,
    },
    /// Responds to [`Publish`](crate::machine::MachineInput::Publish): nothing was changed.
    NotPublished(PublishError),
    /// Responds to [`Propose`](crate::machine::MachineInput::Propose).
    Proposed(Outcome),
    /// Responds to [`Read`](crate::machine::MachineInput::Read): reads of the view are now
    /// linearizable.
    Readable {
        /// The view has at least this position.
        position: Position,
    },
    /// Responds to [`Read`](crate::machine::MachineInput::Read): the control plane did not respond
    /// in time.
    NotReadable,
    /// Responds to [`ProposeToGroup`](crate::machine::MachineInput::ProposeToGroup).
    GroupOutcome(GroupOutcome),
    /// Responds to [`ReadGroup`](crate::machine::MachineInput::ReadGroup).
    GroupRead {
        /// Whether [`Machine::group_data`](crate::machine::Machine::group_data) is up to date for
        /// the read. If not, the group did not respond in time, or this node has no copy of its
        /// data.
        is_confirmed: bool,
    },
    /// Responds to [`QueryGroup`](crate::machine::MachineInput::QueryGroup), in the encoding of the
    /// group's data. `None`: no voter could respond in time.
    GroupAnswer(Option<Bytes>),
    /// Responds to [`ListProblems`](crate::machine::MachineInput::ListProblems).
    Problems(ProblemList),
    /// Responds to [`ConfirmAtVoters`](crate::machine::MachineInput::ConfirmAtVoters).
    ConfirmedAtVoters {
        /// The voters that have not applied the events, or could not be reached.
        missing: Vec<NodeId>,
    },
    /// Responds to [`Recover`](crate::machine::MachineInput::Recover).
    Recovered(Result<(), RecoveryError>),
    /// Responds to [`AskAboutRuns`](crate::machine::MachineInput::AskAboutRuns).
    Runs(RunResponse),
}

/// Why a new generation did not begin. Nothing was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryError {
    /// The node has no replicated state.
    #[error(
        "this node has no complete replica of the cluster's state, because it is not a voter, or \
         joins again. Run `hivemind recover` on another voter; `hivemind members` lists them. If \
         none is left, continue from a backup on a new machine with `hivemind restore`"
    )]
    NotAVoter,
    /// The control plane works.
    #[error("a majority of the voters answers, so there is nothing to recover")]
    HasMajority,
    /// The signature does not match the cluster's recovery key.
    #[error("this is not the recovery key of the cluster")]
    WrongKey,
    /// The statement does not fit the state of this node.
    #[error(
        "the recovery belongs to another cluster, to an earlier generation, or to an earlier state; start again"
    )]
    Outdated,
    /// The node would leave a cluster that works.
    #[error(
        "this host hears the leader of a working cluster, which may stop if the host follows. If the statement is from the test of a backup, \
         do not use it. If you have just stopped the voters, try again in 15 s. To give up the working cluster and its newer changes, pass --force"
    )]
    HearsLeader,
    /// The replica of `global` has stopped, so the node cannot set its records aside.
    #[error(
        "the region global has stopped on this host, so it cannot set its copy aside; repair what `hivemind problems` shows, and try again"
    )]
    GlobalHasStopped,
    /// The same for a state machine that has the voters of the cluster.
    #[error(
        "a state machine has stopped on this host, and its data would be lost; repair what `hivemind problems` shows, and try again"
    )]
    StateMachineHasStopped,
    /// The cluster would continue with a copy that has differed from those of the other voters.
    #[error(
        "the replica on this host has differed from those of the other voters, and may have \
         wrong data. Prefer another voter: stop the daemon here, and run the command there. Or \
         restore a backup. To continue with this replica anyway, pass --outvoted-copy"
    )]
    Outvoted,
}

/// Why a config was not published. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PublishError {
    /// No role of this node publishes sections of this kind.
    #[error(
        "no role of this node publishes sections of kind {kind}; add the kind to a role's `publishes`"
    )]
    NotDeclared {
        /// The kind of the section.
        kind: SectionKind,
    },
    /// A section or the whole config is too large.
    #[error("the config would have {size} bytes; the limit is {limit}")]
    TooLarge {
        /// Its size in bytes.
        size: usize,
        /// The largest allowed size in bytes.
        limit: usize,
    },
    /// Two sections have the same kind.
    #[error("there are two sections of kind {kind}; publish only one")]
    DuplicateKind {
        /// The kind of both.
        kind: SectionKind,
    },
}

/// Why a machine stopped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HaltReason {
    /// A write to the disk failed.
    #[error("the disk failed: {0}; no acknowledged data is lost")]
    Storage(String),
    /// The Raft log on disk is inconsistent.
    #[error(
        "{0}; while a majority of voters is healthy, move this node's data directory aside, and \
         let it join again"
    )]
    RaftLog(String),
    /// The node must be upgraded. It continues from its disk afterwards.
    #[error(
        "this version of hivemind does not know {0}; install the version that the other nodes run, and start the node again; no data is lost"
    )]
    UnknownData(UnknownData),
    /// This process runs on a copy of the data directory of another running process, which keeps
    /// the id.
    #[error(
        "another machine runs with a copy of this data directory, as the same member {node}. If \
         that one is the copy, stop it, and start this daemon again. Otherwise move this data \
         directory and node.toml aside, and join this host under another name with a new token"
    )]
    DuplicateIdentity {
        /// The id of both.
        node: NodeId,
    },
    /// The cluster refused the node.
    #[error("the cluster refused this node: {0}")]
    Refused(crate::wire::command::Refusal),
    /// The node left the cluster on request, or was evicted.
    #[error("this node left the cluster")]
    Left,
}

impl From<RecoverError> for HaltReason {
    fn from(error: RecoverError) -> Self {
        match error {
            RecoverError::Unknown(data) => HaltReason::UnknownData(data),
            damage => HaltReason::RaftLog(damage.to_string()),
        }
    }
}
