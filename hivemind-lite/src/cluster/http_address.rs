//! The HTTP API of a cluster in one process has one address, which stays the same when the node
//! behind it restarts.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::{OnceLock, Weak};

use hivemind_api::Anonymous;
use hivemind_runtime::NodeHandle;
use hivemind_server::{HttpBindError, HttpListener, HttpServer, HttpSettings, LiteNodes};
use hivemind_services::web_hooks::WebHookDeliveries;
use parking_lot::Mutex;

use super::supervisor_messages::SupervisorError;

/// An HTTP address and its server, if one is running.
#[derive(Debug)]
pub(super) struct HttpAddress {
    settings: HttpSettings,
    state: Mutex<EndpointState>,
    /// The cluster, as soon as it exists.
    pub(super) nodes: OnceLock<Weak<dyn LiteNodes>>,
}

#[derive(Debug)]
enum EndpointState {
    /// The address is bound, but requests are not served yet.
    Bound(Box<HttpListener>),
    /// The server of a node serves requests.
    Serving(HttpServer),
    /// The address is released.
    Closed,
}

impl HttpAddress {
    /// Binds the address before any node starts, so that an error is reported early.
    pub(super) fn bind(listen: SocketAddr, dns_ports: Vec<u16>) -> Result<Self, HttpBindError> {
        let settings = HttpSettings {
            listen,
            anonymous: Anonymous::Write,
            other_ports: dns_ports,
            ..HttpSettings::default()
        };
        let listener = HttpListener::bind(settings)?;
        // If the port was 0, later servers use the same port as the first.
        let settings = listener.settings().clone();
        Ok(HttpAddress {
            settings,
            nodes: OnceLock::new(),
            state: Mutex::new(EndpointState::Bound(Box::new(listener))),
        })
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.settings.listen
    }

    pub(super) fn settings(&self) -> &HttpSettings {
        &self.settings
    }

    /// Starts to serve the API of a node, also at a Unix socket if there is one.
    pub(super) fn open(
        &self,
        handle: NodeHandle,
        web_hooks: WebHookDeliveries,
        socket: Option<&Path>,
        data_dir: &Path,
        is_demo: bool,
    ) -> Result<(), SupervisorError> {
        let mut state = self.state.lock();
        let listener = match std::mem::replace(&mut *state, EndpointState::Closed) {
            EndpointState::Bound(listener) => *listener,
            EndpointState::Closed => HttpListener::bind(self.settings.clone())?,
            serving @ EndpointState::Serving(_) => {
                *state = serving;
                return Ok(());
            }
        };
        let listener = match socket {
            Some(path) => listener.with_socket(path)?,
            None => listener,
        };
        let listener = listener
            .with_data_dir(data_dir)
            .with_lite(self.nodes.get().cloned(), is_demo);
        *state = EndpointState::Serving(listener.serve(handle, web_hooks));
        Ok(())
    }

    /// Stops the server and releases the address.
    pub(super) async fn close(&self) {
        let state = std::mem::replace(&mut *self.state.lock(), EndpointState::Closed);
        if let EndpointState::Serving(server) = state {
            server.stop().await;
        }
    }
}
