//! Counts the TCP connections of instances, so that a turn can wait for their requests.
//!
//! The kernel lists only the sockets in the daemon's network namespace. So finding no connection
//! proves nothing unless the instance accepts its clients there:
//!
//! | the instance | its connections are |
//! |---|---|
//! | listens in this namespace | counted |
//! | has a listener here, but a test connection ends elsewhere (DNAT, as with Docker) | unknown |
//! | has no listener here, fails its check, and refuses a test connection | none: it is dead |
//! | has no listener here otherwise (a container, another machine) | unknown |

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hivemind_base::net::{TcpSocket, canonical, is_local_address, lookup, tcp_sockets};
use hivemind_sections::HealthStatus;
use hivemind_sections::catalog::ServiceEntry;
use nix::ifaddrs::getifaddrs;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;

use crate::rollout_messages::UNKNOWN_CONNECTIONS;

/// A survey must end before the executor retries its request.
const COUNT_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// The number of addresses of one instance that get a test connection.
const MAX_TESTED_ADDRESSES: usize = 8;
/// The number of instances that are tested at once. This limits the open files.
const BATCH_SIZE: usize = 16;
/// Limits the threads that wait for the resolver.
static LOOKUPS: Semaphore = Semaphore::const_new(4);

/// The number of connections that may have a request in progress, or [`UNKNOWN_CONNECTIONS`].
/// Returns 0 only if it is known that no instance has one.
pub(super) async fn count_connections(entries: &[ServiceEntry]) -> usize {
    let error = match timeout(COUNT_TIMEOUT, try_count(entries)).await {
        Ok(Ok(count)) => return count,
        Ok(Err(error)) => error,
        Err(elapsed) => elapsed.into(),
    };
    tracing::debug!(%error, "cannot count the connections of a service");
    UNKNOWN_CONNECTIONS
}

async fn try_count(entries: &[ServiceEntry]) -> io::Result<usize> {
    let mut instances = Vec::new();
    for entry in entries.iter().filter(|entry| entry.port != 0) {
        instances.push(Instance::resolve(entry).await?);
    }
    let sockets = Sockets::read(&instances).await?;
    let count = sockets.count_busy(&instances);
    if count > 0 {
        return Ok(count);
    }
    for batch in instances.chunks(BATCH_SIZE) {
        if may_have_hidden_clients(batch, &sockets).await? {
            return Ok(UNKNOWN_CONNECTIONS);
        }
    }
    Ok(0)
}

async fn may_have_hidden_clients(instances: &[Instance], sockets: &Sockets) -> io::Result<bool> {
    let mut attempts = JoinSet::new();
    let mut presumed_dead = BTreeSet::new();
    for (index, instance) in instances.iter().enumerate() {
        match sockets.listener_of(instance) {
            // Forwarding a port with DNAT needs root, so other listeners are spared the test.
            Some(listener) if !listener.is_root => continue,
            Some(_) => {}
            None if instance.may_be_dead => drop(presumed_dead.insert(index)),
            None => return Ok(true),
        }
        for server in instance.addresses_to_test()? {
            let attempt = timeout(CONNECT_TIMEOUT, TcpStream::connect(server));
            // Not supervised: a failure is the result of the attempt.
            attempts.spawn(async move { (index, server, attempt.await) });
        }
    }
    let mut accepted = Vec::new();
    while let Some(attempt) = attempts.join_next().await {
        let (index, server, result) = attempt?;
        match result {
            Ok(Ok(stream)) => accepted.push((server, stream)),
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
                presumed_dead.remove(&index);
            }
            // This proves nothing: a firewall may block one of the addresses.
            Ok(Err(_)) | Err(_) => {}
        }
    }
    if !accepted.is_empty() {
        let sockets = Sockets::read(instances).await?;
        for (server, stream) in accepted {
            let client = canonical(stream.local_addr()?);
            if !sockets.all.contains(&Connection { server, client }) {
                return Ok(true);
            }
        }
    }
    Ok(!presumed_dead.is_empty())
}

/// Where an instance accepts its clients.
struct Instance {
    port: u16,
    /// Empty: all addresses of this machine.
    ips: Vec<IpAddr>,
    is_local: bool,
    /// Whether a refused test connection shows that it has no clients.
    may_be_dead: bool,
}

impl Instance {
    async fn resolve(entry: &ServiceEntry) -> io::Result<Self> {
        let mut ips = Vec::new();
        if let Ok(ip) = entry.address.parse::<IpAddr>() {
            ips.push(ip.to_canonical());
        } else if !entry.address.is_empty() {
            let found = lookup((entry.address.clone(), entry.port), &LOOKUPS).await?;
            ips.extend(found.iter().map(|address| address.ip().to_canonical()));
        }
        ips.retain(|ip| !ip.is_unspecified());
        let is_local = ips
            .iter()
            .all(|ip| ip.is_loopback() || is_local_address(*ip));
        // The daemon contacts another machine only for an instance that it checks over the network.
        let has_failed = entry.checks.values().any(|check| {
            let connects = matches!(check.kind.as_str(), "http" | "grpc" | "tcp");
            check.health.status == HealthStatus::Failing && (is_local || connects)
        });
        Ok(Instance {
            port: entry.port,
            ips,
            is_local,
            may_be_dead: has_failed && !entry.awaits_check,
        })
    }

    fn matches(&self, socket: SocketAddr) -> bool {
        let ip = socket.ip();
        socket.port() == self.port
            && (self.ips.is_empty() || ip.is_unspecified() || self.ips.contains(&ip))
    }

    /// Loopback is not enough: Docker passes it through a proxy, which other clients bypass.
    fn addresses_to_test(&self) -> io::Result<Vec<SocketAddr>> {
        let mut ips = self.ips.clone();
        if ips.is_empty() {
            for address in getifaddrs()?.filter_map(|interface| interface.address) {
                if let Some(v4) = address.as_sockaddr_in() {
                    ips.push(IpAddr::V4(v4.ip().into()));
                } else if let Some(v6) = address.as_sockaddr_in6()
                    && !v6.ip().is_unicast_link_local()
                {
                    ips.push(v6.ip().into());
                }
            }
        }
        ips.truncate(MAX_TESTED_ADDRESSES);
        Ok(ips
            .iter()
            .map(|ip| SocketAddr::new(*ip, self.port))
            .collect())
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Connection {
    server: SocketAddr,
    client: SocketAddr,
}

struct Listener {
    address: SocketAddr,
    is_root: bool,
}

/// The server sockets on some ports, in the daemon's network namespace.
#[derive(Default)]
struct Sockets {
    listeners: Vec<Listener>,
    all: BTreeSet<Connection>,
    /// The connections on which a client may be waiting for a response.
    busy: BTreeSet<Connection>,
}

impl Sockets {
    async fn read(instances: &[Instance]) -> io::Result<Self> {
        let ports: BTreeSet<u16> = instances.iter().map(|instance| instance.port).collect();
        spawn_blocking(move || {
            let found = tcp_sockets(|socket| {
                ports.contains(&socket.local.port()) || ports.contains(&socket.remote.port())
            })?;
            Ok(Sockets::new(&found, &ports))
        })
        .await?
    }

    fn new(found: &[TcpSocket], ports: &BTreeSet<u16>) -> Self {
        let mut sockets = Sockets::default();
        let mut closed_by_client = BTreeSet::new();
        for socket in found {
            let is_open = socket.inode != 0;
            if !is_open && ports.contains(&socket.remote.port()) {
                closed_by_client.insert(Connection {
                    server: socket.remote,
                    client: socket.local,
                });
            }
            if !ports.contains(&socket.local.port()) {
                continue;
            }
            if socket.state == TcpSocket::LISTEN {
                sockets.listeners.push(Listener {
                    address: socket.local,
                    is_root: socket.user == 0,
                });
                continue;
            }
            let connection = Connection {
                server: socket.local,
                client: socket.remote,
            };
            sockets.all.insert(connection);
            // A half-closed connection still carries data in one direction, and the kernel sends
            // the rest of a response after the server closes it. A FIN counts as one byte.
            if socket.state == TcpSocket::ESTABLISHED || is_open || socket.send_queue > 1 {
                sockets.busy.insert(connection);
            }
        }
        // Otherwise finished health checks and test connections would count, if the server is slow
        // to close them.
        sockets.busy.retain(|busy| !closed_by_client.contains(busy));
        sockets
    }

    fn count_busy(&self, instances: &[Instance]) -> usize {
        let is_to_instance = |busy: &&Connection| {
            instances
                .iter()
                .any(|instance| instance.matches(busy.server))
        };
        self.busy.iter().filter(is_to_instance).count()
    }

    fn listener_of(&self, instance: &Instance) -> Option<&Listener> {
        if !instance.is_local {
            return None;
        }
        self.listeners
            .iter()
            .find(|listener| instance.matches(listener.address))
    }
}

#[cfg(test)]
mod tests {
    use hivemind_sections::Health;
    use hivemind_sections::catalog::CheckSpec;
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;

    use super::*;

    async fn count(address: &str, port: u16, status: HealthStatus) -> usize {
        let mut entry = ServiceEntry::new("web", port);
        entry.address = address.to_owned();
        let health = Health {
            status,
            output: String::new(),
        };
        entry.checks.insert(
            String::new(),
            CheckSpec::default().state(String::new(), health),
        );
        try_count(&[entry]).await.unwrap()
    }

    #[tokio::test]
    async fn a_half_closed_connection_counts_however_the_address_is_written() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = listener.local_addr().unwrap();
        let count = |address| count(address, server.port(), HealthStatus::Passing);
        let mut client = TcpStream::connect(server).await.unwrap();
        let _accepted = listener.accept().await.unwrap();
        client.shutdown().await.unwrap();
        for address in ["", "0.0.0.0", "127.0.0.1", "::ffff:127.0.0.1", "localhost"] {
            assert!(
                (1..UNKNOWN_CONNECTIONS).contains(&count(address).await),
                "{address}"
            );
        }
        assert_eq!(count("127.0.0.2").await, UNKNOWN_CONNECTIONS);
        drop(client);
        assert_eq!(count("127.0.0.1").await, 0);
    }

    #[tokio::test]
    async fn without_a_listener_only_a_dead_instance_is_known_to_have_no_clients() {
        let closed = tokio::net::TcpSocket::new_v4().unwrap();
        closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let port = closed.local_addr().unwrap().port();
        assert_eq!(
            count("127.0.0.1", port, HealthStatus::Passing).await,
            UNKNOWN_CONNECTIONS
        );
        assert_eq!(count("127.0.0.1", port, HealthStatus::Failing).await, 0);
        assert_eq!(
            count("", 0, HealthStatus::Passing).await,
            0,
            "it has no port"
        );
    }

    #[test]
    fn a_connection_is_busy_while_its_client_may_expect_data() {
        for (name, state, send_queue, inode, expected) in [
            ("not yet accepted", 1, 0, 0, 1),
            ("half-closed by the client", 8, 0, 7, 1),
            ("half-closed by the server", 5, 0, 7, 1),
            ("closed with an unsent response", 4, 900, 0, 1),
            ("closed with an unacknowledged FIN", 4, 1, 0, 0),
            ("abandoned in the backlog", 8, 0, 0, 0),
            ("TIME_WAIT", 6, 0, 0, 0),
            ("listening", 10, 0, 7, 0),
        ] {
            let socket = TcpSocket {
                local: ([127, 0, 0, 1], 80).into(),
                remote: ([127, 0, 0, 2], 9000).into(),
                state,
                send_queue,
                user: 33,
                inode,
            };
            let sockets = Sockets::new(&[socket], &BTreeSet::from([80]));
            assert_eq!(sockets.busy.len(), expected, "{name}");
        }
    }
}
