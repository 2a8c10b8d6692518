//! The inputs of a machine: everything that can happen to a node.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;

use crate::frame::Channel;
use crate::ids::{GroupId, Index, NodeId, PublicKey, RequestId, WriteId};
use crate::message::GroupRequest;
use crate::problem::Finding;
use crate::runs::OutputRequest;
use crate::wire::access::PresentedSecret;
use crate::wire::command::Command;
use crate::wire::host_config::Section;
use crate::wire::recovery::SignedRecovery;
use crate::wire::run::RunReport;
use crate::wire::run_order::{OutputChunk, RunQuestion};

/// Something that happened to a node.
#[derive(Clone, Debug)]
pub enum Input {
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
        /// The time that the frame waited in this process. A node that reads its input late does not count the
        /// silence of others.
        queued_for: Duration,
    },
    /// A connection was lost, or could not be made.
    Disconnected {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// A frame was not sent, but the peer may be alive: the connection is still being made, this node reached a limit,
    /// or the peer is busy.
    ///
    /// Reported once for each such [`Effect::Send`](super::Effect::Send) on [`Channel::Datagram`], but not for frames
    /// that a connection accepted.
    Unsent {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// None of a peer's addresses has answered for 1.2 s. This counts like several unanswered pings. Reported once per
    /// attempt to connect, which may continue.
    DialUnanswered {
        /// The key of the peer.
        peer: PublicKey,
    },
    /// The writes of an [`Effect::Store`](super::Effect::Store) are durable.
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
    /// A write to the log of a Raft group other than the control plane's failed. Only this group stops.
    GroupStoreFailed {
        /// The failed write.
        write_id: WriteId,
        /// Why the write failed, for the log.
        error: String,
    },
    /// The names of the seeds now resolve to other addresses. The next join request goes there.
    SeedsChanged {
        /// All addresses of seeds. They replace the known ones.
        addresses: Vec<SocketAddr>,
    },
    /// Programs have registered something else for these hosts. See [`View::registered`](crate::view::View::registered).
    Registered {
        /// The new value for each host. `None`: nothing is registered any more.
        hosts: Vec<(NodeId, Option<Bytes>)>,
    },
    /// Replaces the host's sections of these kinds. A section with an empty body is removed.
    Publish {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// At most one section per kind.
        sections: Vec<Section>,
    },
    /// Proposes a command.
    Propose {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// The command to replicate.
        command: Command,
    },
    /// Proposes a command to a Raft group other than the control plane's.
    ProposeToGroup {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The command.
        command: GroupRequest,
    },
    /// Starts a linearizable read of a group's data, of which this node must have a copy.
    ReadGroup {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
    },
    /// Asks about a group's data. A node without a copy of the data asks a voter.
    QueryGroup {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The query.
        query: GroupRequest,
        /// Whether the answer must include everything that was committed before the query.
        is_linearizable: bool,
    },
    /// Waits until all voters have applied the events up to an index, but not for long.
    ConfirmAtVoters {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// The index of the last event.
        index: Index,
    },
    /// Continues the cluster after it lost the majority of its voters: begins the generation of
    /// [`Machine::plan_recovery`](super::Machine::plan_recovery), or follows the generation of another voter.
    Recover {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// The statement, signed or not.
        recovery: Box<SignedRecovery>,
    },
    /// What is wrong in the driver or in the outer half of a role. It replaces the former list.
    DriverFindings {
        /// The findings.
        findings: Vec<Finding>,
    },
    /// Asks for the problems of the whole cluster.
    ListProblems {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
    },
    /// Asks a voter about hosts, or about the output of a command.
    AskAboutRuns {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
        /// What the caller wants to know about runs.
        question: RunQuestion,
        /// `None`: the question has the rights of the node.
        credential: Option<PresentedSecret>,
    },
    /// The executor answers an [`Effect::Order`](super::Effect::Order), or its command has ended.
    RunProgress {
        /// The report for the voters.
        report: RunReport,
    },
    /// Answers [`Effect::ReadOutput`](super::Effect::ReadOutput).
    Output {
        /// The request that the executor has answered.
        request: OutputRequest,
        /// `None`: this host has no such output.
        chunk: Option<OutputChunk>,
    },
    /// Starts a linearizable read. The reply comes when the view includes everything that was committed
    /// before this request.
    Read {
        /// Identifies the [`Reply`](super::Reply).
        request: RequestId,
    },
}
