//! Accepts connections from a TCP listener or the Unix socket, with a limit on open connections.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use hivemind_net::{FairSlotPool, PoolSlot, source_network};
use hivemind_supervisor::TaskOwner as _;
use tokio::net::TcpListener;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::app_state::AppState;
use super::connection::Connection;
use super::counters::ConnectionRejection;
use super::open_connections::{OpenConnection, OpenConnections, STALL_POLL};
use super::request_pipeline::RequestPipeline;
use super::tls::TlsHandshaker;
use super::unix_socket::UnixSocket;

/// When the server stops, open requests get this long to finish. Event streams end at once.
const STOP_GRACE: Duration = Duration::from_secs(2);
/// Delay after a failed accept, for example because no file descriptors are left.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// With TLS, one client network may have an eighth of all connections.
const NETWORK_SHARE: usize = 8;

/// A socket that accepts connections.
pub(super) enum Listener {
    /// The main address. Other computers can connect only if it has TLS.
    Tcp(TcpListener, Option<TlsHandshaker>),
    /// An address for plain HTTP in a trusted network.
    Plaintext(TcpListener),
    Unix(UnixSocket),
}

impl Listener {
    /// Waits for the next connection. Cancel safe.
    async fn accept(&self) -> io::Result<Connection> {
        match self {
            Listener::Tcp(listener, tls) => listener.accept().await.map(|(stream, client)| Connection::Tcp(stream, client, tls.clone())),
            Listener::Plaintext(listener) => listener.accept().await.map(|(stream, client)| Connection::Plaintext(stream, client)),
            Listener::Unix(socket) => socket.listener.accept().await.map(|(stream, _)| Connection::Unix(stream)),
        }
    }
}

/// Limits the open connections of one listener. The limits are separate, so remote clients cannot block operators on the Unix socket.
struct ConnectionLimiter {
    /// See [`OpenConnection::listener`].
    listener: usize,
    slots: Arc<Semaphore>,
    /// Limits each client network, if other computers can connect.
    by_network: Option<FairSlotPool<IpAddr>>,
}

/// Permission for one connection. The slots are free again when it is dropped.
struct ConnectionPermit {
    _slot: OwnedSemaphorePermit,
    _network_slot: Option<PoolSlot<IpAddr>>,
}

impl ConnectionLimiter {
    fn new(app: &AppState, has_remote_clients: bool) -> Self {
        let max = app.settings.limits.connections.max(1);
        let by_network = has_remote_clients.then(|| FairSlotPool::new(max, max / NETWORK_SHARE));
        ConnectionLimiter { listener: app.connections.add_listener(), slots: Arc::new(Semaphore::new(max)), by_network }
    }

    /// Waits until one more connection may be open. Returns `None` if the client's network has as many connections as it may. A stalled
    /// connection is closed if that makes room.
    async fn permit(&self, network: Option<IpAddr>, connections: &OpenConnections) -> Option<ConnectionPermit> {
        let is_own = |connection: &OpenConnection| connection.listener == self.listener;
        let slot = loop {
            if let Some(slot) = connections.take_slot(|| Arc::clone(&self.slots).try_acquire_owned().ok(), is_own).await {
                break slot;
            }
            if let Ok(slot) = timeout(STALL_POLL, Arc::clone(&self.slots).acquire_owned()).await {
                break slot.expect("the semaphore is never closed");
            }
        };
        let network_slot = match self.by_network.as_ref().zip(network) {
            Some((pool, client)) => {
                Some(connections.take_slot(|| pool.try_acquire(client), |other| is_own(other) && other.network == network).await?)
            }
            None => None,
        };
        Some(ConnectionPermit { _slot: slot, _network_slot: network_slot })
    }
}

/// Accepts connections until the server stops, and serves each one in a task. If other computers can connect, each network gets
/// only a part of the connections.
pub(super) async fn accept_connections(listener: Listener, app: Arc<AppState>, router: Router) {
    let limiter = ConnectionLimiter::new(&app, matches!(listener, Listener::Tcp(_, Some(_)) | Listener::Plaintext(_)));
    let (mut connections, mut shutdown) = (JoinSet::new(), app.shutdown.clone());
    let mut supervisor = app.handle.supervisor("accepts HTTP connections");
    while supervisor.must_restart(accept_until_stop(&listener, &app, &router, &limiter, &mut connections), shutdown.stopped()).await {}
    drop(listener);
    finish(connections).await;
}

async fn accept_until_stop(
    listener: &Listener,
    app: &Arc<AppState>,
    router: &Router,
    limiter: &ConnectionLimiter,
    connections: &mut JoinSet<()>,
) {
    let mut shutdown = app.shutdown.clone();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok(connection) => {
                    app.counters.count_connection();
                    let network = connection.client_ip().map(source_network);
                    // Further connections wait in the kernel's queue.
                    let permit = tokio::select! {
                        permit = limiter.permit(network, &app.connections) => permit,
                        () = shutdown.stopped() => return,
                    };
                    let Some(permit) = permit else {
                        app.counters.count_rejection(ConnectionRejection::TooMany);
                        continue;
                    };
                    let open = app.connections.add(limiter.listener, network);
                    let serving = connection.serve(RequestPipeline::new(Arc::clone(app), router.clone(), Arc::clone(&open)), shutdown.clone());
                    // Not supervised: if it ends, the client connects again.
                    connections.spawn(async move {
                        let _permit = permit;
                        tokio::select! {
                            () = serving => {}
                            () = open.closing() => {}
                        }
                    });
                }
                Err(error) => {
                    let listener = if matches!(listener, Listener::Unix(_)) { "socket" } else { "net" };
                    tracing::warn!(listener, %error, "cannot accept an HTTP connection");
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            },
            // A panic in one connection does not affect the others.
            Some(_ended) = connections.join_next() => {}
            () = shutdown.stopped() => return,
        }
    }
}

/// Waits until all connections are closed, and aborts them after the grace period.
async fn finish(mut connections: JoinSet<()>) {
    let all = async { while connections.join_next().await.is_some() {} };
    if timeout(STOP_GRACE, all).await.is_err() {
        connections.shutdown().await;
    }
}
