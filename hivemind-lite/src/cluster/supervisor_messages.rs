//! What a supervisor and its handles exchange: requests, replies, and the state of the node.

use std::net::SocketAddr;

use hivemind_core::ids::{NodeId, NodeName, Seq};
use hivemind_runtime::{NodeHandle, NodeStartError};
use hivemind_server::{HttpBindError, UnixSocketError};
use thiserror::Error;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::display::{NodeState, NodeType};
use crate::roles::{DnsBindError, HostDefinition};

/// The fixed properties of a node.
#[derive(Clone, Debug)]
pub(super) struct NodeDefinition {
    pub(super) name: NodeName,
    pub(super) node_type: NodeType,
    /// The address for DNS queries, if the node is a DNS server.
    pub(super) dns: Option<SocketAddr>,
}

/// Why a supervisor did not do what was requested.
#[derive(Debug, Error)]
pub(crate) enum SupervisorError {
    /// The node must run for this request.
    #[error("{0} is not running; type `start {0}` first")]
    NotRunning(NodeName),
    /// The node cannot be started twice.
    #[error("{0} is already running")]
    AlreadyRunning(NodeName),
    /// The host has no valid host file.
    #[error(
        "{0} has no valid host file; add one to the directory of host files, and the host starts"
    )]
    NoHostFile(NodeName),
    /// The DNS address of the node cannot be bound.
    #[error("--dns-listen: {0}")]
    Dns(#[from] DnsBindError),
    /// The HTTP address cannot be bound.
    #[error(transparent)]
    Http(#[from] HttpBindError),
    /// The socket for the CLI cannot be created.
    #[error(transparent)]
    Socket(#[from] UnixSocketError),
    /// The node library could not start the node.
    #[error("cannot start {name}: {source}")]
    Start {
        /// The name of the node.
        name: NodeName,
        /// The error of the node library.
        source: NodeStartError,
    },
    /// The cluster did not end the membership.
    #[error("{name} cannot leave the cluster: {reason}")]
    CannotLeave {
        /// The name of the node.
        name: NodeName,
        /// The reason, and what to do.
        reason: String,
    },
    /// All nodes are stopping.
    #[error("the cluster is stopping")]
    Stopping,
}

pub(super) type Reply = oneshot::Sender<Result<(), SupervisorError>>;
/// Receives the result of a request.
pub(super) type PendingReply = oneshot::Receiver<Result<(), SupervisorError>>;

/// Waits for the result of a request.
pub(super) async fn wait_for_reply(reply: PendingReply) -> Result<(), SupervisorError> {
    reply.await.unwrap_or(Err(SupervisorError::Stopping))
}

/// The membership of a node.
#[derive(Clone, Debug)]
pub(super) struct Membership {
    pub(super) id: NodeId,
    /// Another node, which can propose the end of this membership.
    pub(super) proposer: NodeHandle,
}

/// A request to a supervisor.
#[derive(Debug)]
pub(super) enum SupervisorRequest {
    /// Start the node.
    Start(Reply),
    /// Start a host with an invalid host file. It keeps what it published before.
    StartWithLastValid(Reply),
    /// Stop the node abruptly, as in a crash.
    Kill(Reply),
    /// End the membership of the node, then stop it.
    Leave {
        membership: Membership,
        reply: Reply,
    },
    /// The host file was removed: end the membership of the node if it has one, and stop it.
    Remove {
        membership: Option<Membership>,
        reply: Reply,
    },
    /// Publish this host file, with the results of its health checks. Starts the node if it has not
    /// run yet.
    Publish(Box<HostDefinition>),
    /// Disconnect the node from all others, or connect it again.
    SetIsolated(bool, Reply),
    /// Stop the node and end the supervisor.
    Shutdown(Reply),
}

/// The current state of a node.
#[derive(Clone, Debug)]
pub(super) struct SupervisorState {
    pub(super) node_state: NodeState,
    pub(super) is_isolated: bool,
    /// The handle of the node while it runs.
    pub(super) handle: Option<NodeHandle>,
    /// The config version that was published last, and when.
    pub(super) published: Option<(Seq, Instant)>,
}
