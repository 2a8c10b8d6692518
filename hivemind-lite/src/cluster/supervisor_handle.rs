//! Handles to supervisors: they send requests, and read the state of the node.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hivemind_core::ids::{NodeId, NodeName, Seq};
use hivemind_core::wire::host_config::Section;
use hivemind_runtime::{NodeHandle, NodeStartError};
use hivemind_server::HttpBindError;
use thiserror::Error;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

use super::served_zone::ServedZone;
use super::shared_resources::SharedResources;
use super::supervisor::Supervisor;
use crate::display::{NodeState, NodeType};
use crate::roles::{DnsBindError, DnsServer};

/// Capacity of the request queue of a supervisor.
const REQUESTS_CAPACITY: usize = 64;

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
    #[error("{0} has no valid host file; add one to the folder of host files, and the host starts")]
    NoHostFile(NodeName),
    /// The DNS address of the node cannot be bound.
    #[error("--dns-listen: {0}")]
    Dns(#[from] DnsBindError),
    /// The HTTP address cannot be bound.
    #[error(transparent)]
    Http(#[from] HttpBindError),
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

type Reply = oneshot::Sender<Result<(), SupervisorError>>;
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
    Leave { membership: Membership, reply: Reply },
    /// The host file was removed: end the membership of the node if it has one, and stop it.
    Remove { membership: Option<Membership>, reply: Reply },
    /// Publish these sections. Starts the node if it has not run yet.
    Publish(Vec<Section>),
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

/// A handle to the supervisor of one node.
#[derive(Clone)]
pub(super) struct SupervisorHandle {
    pub(super) definition: Arc<NodeDefinition>,
    requests: mpsc::Sender<SupervisorRequest>,
    state: watch::Receiver<SupervisorState>,
    dns_server: SharedDnsServer,
    served_zone: watch::Receiver<ServedZone>,
    shared: Arc<SharedResources>,
}

impl SupervisorHandle {
    /// Starts a supervisor, but not the node. `dns_server` is the server of a DNS node, which is already bound.
    pub(super) fn spawn(definition: NodeDefinition, dns_server: Option<DnsServer>, shared: Arc<SharedResources>) -> Self {
        let (requests, receiver) = mpsc::channel(REQUESTS_CAPACITY);
        let initial = SupervisorState { node_state: NodeState::Starting, is_isolated: false, handle: None, published: None };
        let (state_sender, state) = watch::channel(initial);
        let (zone_sender, served_zone) = watch::channel(ServedZone::default());
        let definition = Arc::new(definition);
        let dns_server = SharedDnsServer(Arc::new(Mutex::new(dns_server)));
        let supervisor = Supervisor::new(definition.clone(), shared.clone(), state_sender, zone_sender, dns_server.clone());
        tokio::spawn(supervisor.run(receiver));
        SupervisorHandle { definition, requests, state, dns_server, served_zone, shared }
    }

    /// Sends a request and waits for its result.
    pub(super) async fn request(&self, request: impl FnOnce(Reply) -> SupervisorRequest) -> Result<(), SupervisorError> {
        wait_for_reply(self.send_request(request).await).await
    }

    /// Sends a request without waiting for its result. [`wait_for_reply`] does that.
    pub(super) async fn send_request(&self, request: impl FnOnce(Reply) -> SupervisorRequest) -> PendingReply {
        let (reply, pending) = oneshot::channel();
        // If the supervisor has ended, the reply is dropped, which the receiver notices.
        let _ = self.requests.send(request(reply)).await;
        pending
    }

    /// Publishes sections after all earlier requests.
    pub(super) async fn publish(&self, sections: Vec<Section>) {
        // This only fails when the process ends.
        let _ = self.requests.send(SupervisorRequest::Publish(sections)).await;
    }

    /// The address for connections from other nodes: the current one, or the last one if the node is stopped.
    pub(super) fn address(&self) -> Option<SocketAddr> {
        self.shared.address_of(&self.definition.name)
    }

    pub(super) fn state(&self) -> SupervisorState {
        self.state.borrow().clone()
    }

    /// The zone that the node serves, if it is a DNS server.
    pub(super) fn served_zone(&self) -> ServedZone {
        *self.served_zone.borrow()
    }

    /// The DNS addresses of the node while it answers queries, each with the number of responses.
    pub(super) fn dns_responses(&self) -> Vec<(SocketAddr, u64)> {
        let server = self.dns_server.lock();
        let Some(server) = server.as_ref() else { return Vec::new() };
        let statistics = server.statistics();
        let responses = [
            statistics.answers,
            statistics.no_data,
            statistics.nx_domain,
            statistics.serv_fail,
            statistics.refused,
            statistics.form_err,
            statistics.not_imp,
            statistics.bad_vers,
        ];
        server.addresses().iter().map(|address| (*address, responses.iter().sum())).collect()
    }
}

/// The DNS server of a node, shared by the supervisor and its handles. Empty while the node does not answer queries.
#[derive(Clone, Debug)]
pub(super) struct SharedDnsServer(Arc<Mutex<Option<DnsServer>>>);

impl SharedDnsServer {
    pub(super) fn lock(&self) -> MutexGuard<'_, Option<DnsServer>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stops the server and releases its address.
    pub(super) async fn stop(&self) {
        let server = self.lock().take();
        if let Some(server) = server {
            server.stop().await;
        }
    }
}
