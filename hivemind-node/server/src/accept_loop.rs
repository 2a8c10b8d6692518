//! Accepts connections from a TCP listener or the Unix socket, with a limit on open connections.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use hivemind_net::{FairSlotPool, PoolSlot, source_network};
use hivemind_supervisor::TaskOwner as _;
use tokio::net::{TcpListener, TcpStream, UnixStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::app_state::{AppState, ShutdownSignal};
use super::counters::ConnectionRejection;
use super::open_connections::{OpenConnection, OpenConnections, STALL_POLL};
use super::request_pipeline::RequestPipeline;
use super::unix_socket::UnixSocket;

/// When the server stops, open requests get this long to finish. Event streams end at once.
const STOP_GRACE: Duration = Duration::from_secs(2);
/// Delay after a failed accept, for example because no file descriptors are left.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// With TLS, one client network may have an eighth of all connections.
const NETWORK_SHARE: usize = 8;

/// A socket that accepts connections.
pub(super) trait Listener: Send + Sync + 'static {
    /// An accepted connection, with the client's address if there is one.
    type Connection: Send;
    /// The name of this listener in the log.
    const NAME: &'static str;

    /// Waits for the next connection.
    fn accept_next(&self) -> impl Future<Output = io::Result<Self::Connection>> + Send;

    /// The client's IP address. `None` for the Unix socket.
    fn client_ip(connection: &Self::Connection) -> Option<IpAddr>;
}

impl Listener for TcpListener {
    type Connection = (TcpStream, SocketAddr);
    const NAME: &'static str = "net";

    async fn accept_next(&self) -> io::Result<Self::Connection> {
        self.accept().await
    }

    fn client_ip((_, client): &Self::Connection) -> Option<IpAddr> {
        Some(client.ip())
    }
}

impl Listener for UnixSocket {
    type Connection = UnixStream;
    const NAME: &'static str = "socket";

    async fn accept_next(&self) -> io::Result<Self::Connection> {
        self.listener.accept().await.map(|(stream, _)| stream)
    }

    fn client_ip(_: &Self::Connection) -> Option<IpAddr> {
        None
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

/// Accepts connections until the server stops, and serves each one in a task with `serve`. If other computers can connect, each network gets
/// only a part of the connections.
pub(super) async fn accept_connections<L: Listener, F: Future<Output = ()> + Send + 'static>(
    listener: L,
    app: Arc<AppState>,
    router: Router,
    has_remote_clients: bool,
    serve: impl Fn(L::Connection, RequestPipeline, ShutdownSignal) -> F,
) {
    let limiter = ConnectionLimiter::new(&app, has_remote_clients);
    let (mut connections, mut shutdown) = (JoinSet::new(), app.shutdown.clone());
    let mut supervisor = app.handle.supervisor("accepts HTTP connections");
    while supervisor.must_restart(accept_until_stop(&listener, &app, &router, &limiter, &mut connections, &serve), shutdown.stopped()).await
    {
    }
    drop(listener);
    finish(connections).await;
}

async fn accept_until_stop<L: Listener, F: Future<Output = ()> + Send + 'static>(
    listener: &L,
    app: &Arc<AppState>,
    router: &Router,
    limiter: &ConnectionLimiter,
    connections: &mut JoinSet<()>,
    serve: &impl Fn(L::Connection, RequestPipeline, ShutdownSignal) -> F,
) {
    let mut shutdown = app.shutdown.clone();
    loop {
        tokio::select! {
            accepted = listener.accept_next() => match accepted {
                Ok(connection) => {
                    app.counters.count_connection();
                    let network = L::client_ip(&connection).map(source_network);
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
                    let serving = serve(connection, RequestPipeline::new(Arc::clone(app), router.clone(), Arc::clone(&open)), shutdown.clone());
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
                    tracing::warn!(listener = L::NAME, %error, "cannot accept an HTTP connection");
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
