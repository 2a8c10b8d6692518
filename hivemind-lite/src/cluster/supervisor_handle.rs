//! Handles to supervisors: they send requests, and read the state of the node.

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};

use super::served_zone::{ServedZone, SharedDnsServer};
use super::shared_resources::SharedResources;
use super::supervisor::Supervisor;
use super::supervisor_messages::{
    NodeDefinition, PendingReply, Reply, SupervisorError, SupervisorRequest, SupervisorState,
    wait_for_reply,
};
use crate::display::NodeState;
use crate::roles::{DnsServer, HostDefinition};

/// Capacity of the request queue of a supervisor.
const REQUESTS_CAPACITY: usize = 64;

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
    /// Starts a supervisor, but not the node. `dns_server` is the server of a DNS node, which is
    /// already bound.
    pub(super) fn start(
        definition: NodeDefinition,
        dns_server: Option<DnsServer>,
        shared: Arc<SharedResources>,
    ) -> Self {
        let (requests, receiver) = mpsc::channel(REQUESTS_CAPACITY);
        let initial = SupervisorState {
            node_state: NodeState::Starting,
            is_isolated: false,
            handle: None,
            published: None,
        };
        let (state_sender, state) = watch::channel(initial);
        let (zone_sender, served_zone) = watch::channel(ServedZone::default());
        let definition = Arc::new(definition);
        let dns_server = SharedDnsServer(Arc::new(Mutex::new(dns_server)));
        let supervisor = Supervisor::new(
            definition.clone(),
            shared.clone(),
            state_sender,
            zone_sender,
            dns_server.clone(),
        );
        // `run` has a supervisor that restarts it.
        tokio::spawn(supervisor.run(receiver));
        SupervisorHandle {
            definition,
            requests,
            state,
            dns_server,
            served_zone,
            shared,
        }
    }

    /// Sends a request and waits for its result.
    pub(super) async fn request(
        &self,
        request: impl FnOnce(Reply) -> SupervisorRequest,
    ) -> Result<(), SupervisorError> {
        wait_for_reply(self.send_request(request).await).await
    }

    /// Sends a request without waiting for its result. [`wait_for_reply`] does that.
    pub(super) async fn send_request(
        &self,
        request: impl FnOnce(Reply) -> SupervisorRequest,
    ) -> PendingReply {
        let (reply, pending) = oneshot::channel();
        // If the supervisor has ended, the reply is dropped, which the receiver notices.
        let _ = self.requests.send(request(reply)).await;
        pending
    }

    /// Publishes a host file after all earlier requests.
    pub(super) async fn publish(&self, host: HostDefinition) {
        // This only fails when the process ends.
        let _ = self
            .requests
            .send(SupervisorRequest::Publish(Box::new(host)))
            .await;
    }

    /// The address for connections from other nodes: the current one, or the last one if the node
    /// is stopped.
    pub(super) fn address(&self) -> Option<SocketAddr> {
        self.shared.address_of(&self.definition.name)
    }

    pub(super) fn state(&self) -> SupervisorState {
        self.state.borrow().clone()
    }

    /// Whether the node is isolated, alone or with its site.
    pub(super) fn is_disconnected(&self) -> bool {
        self.state().is_isolated || self.shared.network().is_cut_off(&self.definition.name)
    }

    /// The zone that the node serves, if it is a DNS server.
    pub(super) fn served_zone(&self) -> ServedZone {
        *self.served_zone.borrow()
    }

    /// The DNS addresses of the node while it answers queries, each with the number of responses.
    pub(super) fn dns_responses(&self) -> Vec<(SocketAddr, u64)> {
        let server = self.dns_server.lock();
        let Some(server) = server.as_ref() else {
            return Vec::new();
        };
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
        server
            .addresses()
            .iter()
            .map(|address| (*address, responses.iter().sum()))
            .collect()
    }
}
