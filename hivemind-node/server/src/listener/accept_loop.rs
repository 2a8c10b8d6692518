//! Accepts connections from a TCP listener, the Unix socket or other members, with a limit on open
//! connections.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::TaskOwner as _;
use hivemind_core::problem::ProblemKind;
use hivemind_runtime::Tunnel;
use rustix::io::Errno;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_rustls::TlsAcceptor;

use super::connection::Connection;
use super::unix_socket::UnixSocket;
use crate::client_addr::ClientAddr;
use crate::limits::admission::Shortage;
use crate::pipeline::{Api, RequestPipeline};
use crate::request::connection_slot::ConnectionSlot;
use crate::state::AppState;

/// The number of requests with large bodies that a listener handles at once. Further ones wait.
const MAX_UPLOADS: usize = 256;
/// When the server stops, open requests get this long to finish. Event streams end at once.
const STOP_GRACE: Duration = Duration::from_secs(2);
/// Delay after a failed accept.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The time between two looks at the file of the Unix socket.
const SOCKET_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A socket that accepts connections.
pub(crate) enum Listener {
    /// The main address. Other computers can connect only if it has TLS.
    Tcp(TcpListener, Option<TlsAcceptor>),
    /// An address for plain HTTP in a trusted network.
    Plaintext(TcpListener),
    Unix(UnixSocket),
    /// The tunnels of other members.
    Members(mpsc::Receiver<Tunnel>),
}

impl Listener {
    /// Waits for the next connection. Cancel safe.
    async fn accept(&mut self) -> io::Result<Connection> {
        Ok(match self {
            Listener::Tcp(listener, tls) => {
                let (stream, client) = listener.accept().await?;
                match tls {
                    Some(acceptor) => Connection::Tls(stream, client, acceptor.clone()),
                    None => Connection::Plain(stream, ClientAddr::Tcp(client)),
                }
            }
            Listener::Plaintext(listener) => {
                let (stream, client) = listener.accept().await?;
                Connection::Plain(stream, ClientAddr::Plaintext(client))
            }
            Listener::Unix(socket) => Connection::Unix(socket.listener.accept().await?.0),
            Listener::Members(tunnels) => match tunnels.recv().await {
                Some(tunnel) => Connection::Member(Box::new(tunnel)),
                // Another server of the node gets them now.
                None => std::future::pending().await,
            },
        })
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

/// Accepts connections until the server stops, and serves each one in a task.
pub(crate) async fn accept_connections(mut listener: Listener, app: Arc<AppState>, api: Api) {
    let uploads = Arc::new(Semaphore::new(MAX_UPLOADS));
    let mut connections = JoinSet::new();
    let mut shutdown = app.shutdown.clone();
    let mut supervisor = app.handle.supervisor("accepts HTTP connections");
    while supervisor
        .must_restart(
            accept_until_stop(&mut listener, &app, &api, &uploads, &mut connections),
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
    uploads: &Arc<Semaphore>,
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
                    // Further connections wait in the kernel's queue.
                    let open = tokio::select! {
                        open = app.admission.admit(is_socket) => open,
                        () = shutdown.stopped() => return,
                    };
                    let slot = Arc::new(ConnectionSlot::new(Arc::clone(&open), Arc::clone(uploads)));
                    let serving = connection.serve(RequestPipeline::new(Arc::clone(app), api.clone(), slot), shutdown.clone());
                    // Not supervised: if it ends, the client connects again.
                    connections.spawn(async move {
                        tokio::select! {
                            () = serving => {}
                            () = open.closing() => {}
                        }
                    });
                }
                Err(error) if Errno::from_io_error(&error) == Some(Errno::MFILE) => {
                    app.admission.relieve(Shortage::Files).await;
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
