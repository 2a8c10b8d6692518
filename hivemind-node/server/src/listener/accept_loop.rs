//! Accepts connections from a TCP listener, the Unix socket or other members, with a limit on open
//! connections.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_net::source_network;
use hivemind_runtime::Tunnel;
use hivemind_supervisor::TaskOwner as _;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::connection::Connection;
use super::unix_socket::UnixSocket;
use crate::pipeline::{Api, RequestPipeline};
use crate::request::connection_slot::ConnectionLimiter;
use crate::state::AppState;
use crate::state::counters::ConnectionRejection;
use crate::tls::TlsHandshaker;

/// One client network may have an eighth of all connections. A trusted client of a role must leave
/// that much to others.
const NETWORK_SHARE: usize = 8;
/// When the server stops, open requests get this long to finish. Event streams end at once.
const STOP_GRACE: Duration = Duration::from_secs(2);
/// Delay after a failed accept, for example because no file descriptors are left.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The time between two looks at the file of the Unix socket.
const SOCKET_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A socket that accepts connections.
pub(crate) enum Listener {
    /// The main address. Other computers can connect only if it has TLS.
    Tcp(TcpListener, Option<TlsHandshaker>),
    /// An address for plain HTTP in a trusted network.
    Plaintext(TcpListener),
    Unix(UnixSocket),
    /// The tunnels of other members.
    Members(mpsc::Receiver<Tunnel>),
}

impl Listener {
    /// Waits for the next connection. Cancel safe.
    async fn accept(&mut self) -> io::Result<Connection> {
        match self {
            Listener::Tcp(listener, tls) => listener
                .accept()
                .await
                .map(|(stream, client)| Connection::Tcp(stream, client, tls.clone())),
            Listener::Plaintext(listener) => listener
                .accept()
                .await
                .map(|(stream, client)| Connection::Plaintext(stream, client)),
            Listener::Unix(socket) => socket
                .listener
                .accept()
                .await
                .map(|(stream, _)| Connection::Unix(stream)),
            Listener::Members(tunnels) => match tunnels.recv().await {
                Some(tunnel) => Ok(Connection::Member(Box::new(tunnel))),
                // Another server of the node gets them now.
                None => std::future::pending().await,
            },
        }
    }

    fn restore_socket(&mut self, app: &AppState) {
        let Listener::Unix(socket) = self else { return };
        let restored = socket.restore();
        if matches!(restored, Ok(true)) {
            tracing::warn!("the Unix socket was removed; created it again");
        }
        let problem = restored
            .err()
            .map(|error| format!("the CLI cannot reach this daemon: {error}"));
        app.handle
            .set_problems_of("Unix socket", ProblemKind::Settings, problem);
    }
}

/// Accepts connections until the server stops, and serves each one in a task. If other computers
/// can connect, each network gets only a part of the connections.
pub(crate) async fn accept_connections(mut listener: Listener, app: Arc<AppState>, api: Api) {
    let all = app.settings.limits.connections;
    let per_network = match (&listener, &api) {
        // Consul lets a client open 200 at once, and consul-template does so when it starts.
        (Listener::Plaintext(_), Api::OfRole(_)) => Some(all - all / NETWORK_SHARE),
        (Listener::Tcp(_, Some(_)) | Listener::Plaintext(_) | Listener::Members(_), _) => {
            Some(all / NETWORK_SHARE)
        }
        (Listener::Tcp(_, None) | Listener::Unix(_), _) => None,
    };
    let limiter = ConnectionLimiter::new(&app, per_network);
    let mut connections = JoinSet::new();
    let mut shutdown = app.shutdown.clone();
    let mut supervisor = app.handle.supervisor("accepts HTTP connections");
    while supervisor
        .must_restart(
            accept_until_stop(&mut listener, &app, &api, &limiter, &mut connections),
            shutdown.stopped(),
        )
        .await
    {}
    drop(listener);
    finish(connections).await;
}

async fn accept_until_stop(
    listener: &mut Listener,
    app: &Arc<AppState>,
    api: &Api,
    limiter: &Arc<ConnectionLimiter>,
    connections: &mut JoinSet<()>,
) {
    let mut shutdown = app.shutdown.clone();
    let mut socket_check = interval(SOCKET_CHECK_INTERVAL);
    let is_socket = matches!(listener, Listener::Unix(_));
    socket_check.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok(connection) => {
                    app.counters.count_connection();
                    // Local applications have as many connections as with a listener on loopback.
                    let limited_ip = connection.client_ip().filter(|ip| !(app.has_plain_loopback && ip.is_loopback()));
                    let network = limited_ip.map(source_network);
                    // Further connections wait in the kernel's queue.
                    let slot = tokio::select! {
                        slot = limiter.admit(network) => slot,
                        () = shutdown.stopped() => return,
                    };
                    let Some(slot) = slot else {
                        app.counters.count_rejection(ConnectionRejection::TooMany);
                        continue;
                    };
                    let open = Arc::clone(&slot.connection);
                    let serving = connection.serve(RequestPipeline::new(Arc::clone(app), api.clone(), slot), shutdown.clone());
                    // Not supervised: if it ends, the client connects again.
                    connections.spawn(async move {
                        tokio::select! {
                            () = serving => {}
                            () = open.closing() => {}
                        }
                    });
                }
                Err(error) => {
                    let listener = if is_socket { "socket" } else { "net" };
                    tracing::warn!(listener, %error, "cannot accept an HTTP connection");
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            },
            _ = socket_check.tick(), if is_socket => listener.restore_socket(app),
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
