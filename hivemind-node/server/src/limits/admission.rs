//! Decides how many connections and streams a server has, and which connections give way.
//!
//! Each connection is an open file, so all listeners share one limit. Below it, no client waits.
//! At the limit, a new connection waits in the kernel's queue while the server closes others:
//!
//! 1. those that are not [trusted](OpenConnection::trust), such as ones that send nothing;
//! 2. those whose clients have been idle for longest.
//!
//! A *stream* is an event stream or a long poll. It is never idle, so streams get only three
//! quarters of the connections. The rest stays open to the requests that renew leases.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_base::net::source_network;
use parking_lot::Mutex;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::time::{Instant, sleep};

use super::open_connections::{OpenConnection, OpenConnections, STALL_TIME};
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::settings::HttpLimits;

/// The open files that connections leave to the rest of the node, but at most half of all.
const RESERVED_FILES: usize = 2_048;
/// The connections and streams that the Unix socket can have above the limits, so that an operator
/// reaches a full server.
const SOCKET_RESERVE: usize = 32;
/// The maximum number of untrusted connections. It limits the memory that a client without a
/// credential can take.
const MAX_UNTRUSTED: usize = 10_000;
/// A client has this long for its next request before its connection can give way.
const GRACE: Duration = Duration::from_millis(500);
/// The maximum number of connections that one search closes.
const MAX_CLOSED_AT_ONCE: usize = 256;
/// The time that closed connections need to end.
const CLOSING_TIME: Duration = Duration::from_millis(2);
/// The pause after a search that has found nothing to close.
const SEARCH_INTERVAL: Duration = Duration::from_millis(50);
/// A shortage is a problem until it has not occurred for this long.
const PROBLEM_TIME: Duration = Duration::from_secs(20);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Lets this process open as many files as the system allows it, up to 65,536. Each connection
/// needs one, and shells begin with 1,024.
pub fn raise_file_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(u64::MAX).min(65_536);
    if current.is_some_and(|current| current < wanted) {
        // Otherwise, there are fewer connections.
        let _ = setrlimit(
            Resource::Nofile,
            Rlimit {
                current: Some(wanted),
                maximum,
            },
        );
    }
}

/// The number of files that this process may open. An operator can change it while the node runs.
fn file_limit() -> usize {
    let limit = getrlimit(Resource::Nofile).current;
    limit.map_or(usize::MAX, |limit| limit.try_into().unwrap_or(usize::MAX))
}

/// What a server has run out of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Shortage {
    Files,
    Connections,
    Streams,
    UntrustedConnections,
}

/// The client for which a stream counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Socket,
    Network(IpAddr),
}

impl From<ClientAddr> for Owner {
    fn from(client: ClientAddr) -> Self {
        match client {
            ClientAddr::Unix(_) => Owner::Socket,
            _ if client.is_loopback() => Owner::Network(Ipv4Addr::LOCALHOST.into()),
            ClientAddr::Tcp(address)
            | ClientAddr::Plaintext(address)
            | ClientAddr::Member(address) => Owner::Network(source_network(address.ip())),
        }
    }
}

#[derive(Debug, Default)]
struct State {
    streams: usize,
    streams_by_owner: BTreeMap<Owner, usize>,
    /// When each shortage has last occurred.
    shortages: BTreeMap<Shortage, Instant>,
}

/// The limits on the connections and streams of one server.
#[derive(Debug)]
pub(crate) struct Admission {
    limits: HttpLimits,
    connections: Arc<OpenConnections>,
    state: Mutex<State>,
}

/// Counts as a stream until it is dropped.
#[derive(Debug)]
pub(crate) struct StreamPermit {
    admission: Arc<Admission>,
    owner: Owner,
}

impl Admission {
    pub(crate) fn new(limits: HttpLimits, connections: Arc<OpenConnections>) -> Self {
        Admission {
            limits,
            connections,
            state: Mutex::default(),
        }
    }

    fn max_connections(&self) -> usize {
        let files = file_limit();
        let available = files - RESERVED_FILES.min(files / 2);
        self.limits.connections.min(available).max(1)
    }

    fn max_streams(&self) -> usize {
        let connections = self.max_connections();
        self.limits.streams.min(connections - connections / 4)
    }

    /// What keeps a new connection out.
    fn shortage(&self, is_socket: bool) -> Option<Shortage> {
        let reserve = if is_socket { SOCKET_RESERVE } else { 0 };
        if self.connections.count().saturating_sub(reserve) >= self.max_connections() {
            Some(Shortage::Connections)
        } else if !is_socket && self.connections.untrusted() >= MAX_UNTRUSTED {
            Some(Shortage::UntrustedConnections)
        } else {
            None
        }
    }

    /// Waits until one more connection may be open.
    pub(crate) async fn admit(&self, is_socket: bool) -> Arc<OpenConnection> {
        while let Some(shortage) = self.shortage(is_socket) {
            self.relieve(shortage).await;
        }
        self.connections.add()
    }

    /// Closes connections that can give way, and waits a moment for them to end.
    pub(crate) async fn relieve(&self, shortage: Shortage) {
        self.state.lock().shortages.insert(shortage, Instant::now());
        // A search among thousands of connections is too slow for each new one.
        let batch = (self.max_connections() / 16).clamp(1, MAX_CLOSED_AT_ONCE);
        let mut expendable = self.connections.untrusted_for(GRACE);
        // Otherwise, a flood of silent connections would push out all idle clients.
        if expendable.is_empty() && self.connections.untrusted() < batch {
            expendable = self.connections.waiting_for(GRACE);
        }
        if expendable.is_empty() {
            return sleep(SEARCH_INTERVAL).await;
        }
        for connection in expendable.into_iter().take(batch) {
            self.connections.close(&connection);
        }
        sleep(CLOSING_TIME).await;
    }

    /// Admits a stream. The last eighth is for clients with few streams, so that one client cannot
    /// block all others.
    pub(crate) fn admit_stream(
        self: &Arc<Self>,
        client: ClientAddr,
    ) -> Result<StreamPermit, ApiError> {
        let max = self.max_streams();
        let owner = Owner::from(client);
        let mut state = self.state.lock();
        let owned = state.streams_by_owner.get(&owner).copied().unwrap_or(0);
        let limit = if owned < max / 64 { max } else { max - max / 8 };
        let is_reserved = owner == Owner::Socket && owned < SOCKET_RESERVE;
        if state.streams >= limit && !is_reserved {
            state.shortages.insert(Shortage::Streams, Instant::now());
            let detail = "too many open event streams and long polls; close some, or see `hivemind problems`";
            return Err(ApiError::new(ApiErrorKind::TooMany, detail).retry_after(10));
        }
        state.streams += 1;
        state.streams_by_owner.insert(owner, owned + 1);
        Ok(StreamPermit {
            admission: Arc::clone(self),
            owner,
        })
    }

    /// The number of open streams.
    pub(crate) fn streams(&self) -> usize {
        self.state.lock().streams
    }

    /// Passes the current problem to `report`. While streams are short, it also closes connections
    /// whose clients do not read. Never returns.
    pub(crate) async fn monitor(&self, report: impl Fn(Option<String>)) {
        loop {
            let shortages = self.recent_shortages();
            if shortages.contains(&Shortage::Streams) {
                for connection in self.connections.waiting_for(STALL_TIME) {
                    if connection.is_blocked() {
                        self.connections.close(&connection);
                    }
                }
            }
            report(shortages.first().map(|shortage| self.describe(*shortage)));
            sleep(REPORT_INTERVAL).await;
        }
    }

    fn recent_shortages(&self) -> Vec<Shortage> {
        let mut state = self.state.lock();
        if let Some(shortage) = self.shortage(false) {
            state.shortages.insert(shortage, Instant::now());
        }
        state
            .shortages
            .retain(|_, last| last.elapsed() < PROBLEM_TIME);
        state.shortages.keys().copied().collect()
    }

    fn describe(&self, shortage: Shortage) -> String {
        let connections = self.max_connections();
        let more_files = format!(
            "raise the limit of {} open files (LimitNOFILE, or `ulimit -n`)",
            file_limit()
        );
        let remedy = if connections < self.limits.connections {
            &more_files
        } else {
            "spread the clients over more nodes"
        };
        let cause = match shortage {
            Shortage::Files => format!("the process has no file descriptors left; {more_files}"),
            Shortage::Connections => format!(
                "at {connections} connections, it closes idle ones, and new clients wait; {remedy}"
            ),
            Shortage::Streams => format!(
                "near {} event streams and long polls, it refuses further ones; {remedy}",
                self.max_streams()
            ),
            Shortage::UntrustedConnections => format!(
                "{MAX_UNTRUSTED} connections have sent no valid request, so new clients wait; find their source, and block it"
            ),
        };
        format!("the listeners of the HTTP API are full: {cause}")
    }
}

impl Drop for StreamPermit {
    fn drop(&mut self) {
        let mut state = self.admission.state.lock();
        state.streams -= 1;
        if let Some(owned @ 2..) = state.streams_by_owner.remove(&self.owner) {
            state.streams_by_owner.insert(self.owner, owned - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, timeout};

    use super::*;
    use crate::client_addr::UnixPeer;
    use crate::limits::open_connections::Phase;

    fn admission(connections: usize) -> Arc<Admission> {
        let limits = HttpLimits {
            connections,
            ..HttpLimits::default()
        };
        Arc::new(Admission::new(limits, Arc::default()))
    }

    #[tokio::test(start_paused = true)]
    async fn silent_connections_give_way_first_then_idle_ones_and_busy_ones_never() {
        let admission = admission(3);
        let busy = admission.admit(false).await;
        let idle = admission.admit(false).await;
        let silent = admission.admit(false).await;
        busy.trust();
        idle.trust();
        idle.set_phase(Phase::Answered);
        let mut admitted = Vec::new();
        for expected in [silent, idle] {
            let ended = async move { expected.closing().await };
            let both = async { tokio::join!(admission.admit(false), ended) };
            let (new, ()) = timeout(2 * GRACE, both).await.unwrap();
            new.trust();
            admitted.push(new);
        }
        assert!(timeout(PROBLEM_TIME, admission.admit(false)).await.is_err());
        assert_eq!(admission.connections.closed(), 2);
        timeout(GRACE, admission.admit(true)).await.unwrap();

        assert_eq!(admission.recent_shortages(), [Shortage::Connections]);
        admitted.clear();
        advance(PROBLEM_TIME).await;
        assert_eq!(admission.recent_shortages(), []);
    }

    #[tokio::test]
    async fn the_streams_of_one_client_leave_capacity_to_other_clients_and_to_requests() {
        let admission = admission(256);
        let net = |address: &str| ClientAddr::Tcp(format!("{address}:1").parse().unwrap());
        let all_of = |client| -> Vec<_> {
            std::iter::from_fn(|| admission.admit_stream(client).ok()).collect()
        };
        let mut streams = all_of(net("192.0.2.1"));
        assert_eq!(streams.len(), 168);
        assert_eq!(all_of(net("127.0.0.1")).len(), 3);
        streams.extend((2..20).flat_map(|host| all_of(net(&format!("192.0.2.{host}")))));
        assert_eq!(admission.streams(), 192);
        let socket = ClientAddr::Unix(UnixPeer { uid: 0, pid: None });
        assert_eq!(all_of(socket).len(), SOCKET_RESERVE);
        assert_eq!(admission.recent_shortages(), [Shortage::Streams]);
        drop(streams);
        assert!(admission.state.lock().streams_by_owner.is_empty());
    }
}
