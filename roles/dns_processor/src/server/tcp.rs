//! Answers queries over TCP. Each message has its length before it (RFC 1035 section 4.2.2), and a
//! client can send any number of queries on one connection (RFC 7766).

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hivemind_base::net::source_network;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, Id, JoinSet};
use tokio::time::{timeout, timeout_at};

use super::Shared;
use super::counters::increment;
use super::query_context::QueryContext;
use crate::answer::{Transport, answer_in_context};

/// Maximum number of connections per listener. A new connection above the limit closes an idle one.
const MAX_CONNECTIONS: usize = 256;
/// Maximum number of connections per client that are not closed for those of other clients.
const MAX_PER_CLIENT: usize = MAX_CONNECTIONS / 4;
/// Maximum time between two queries of a client, and for receiving a response.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time from the first to the last byte of a query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);
/// If more queries are already received, responses are collected up to this size in bytes and sent
/// together. This and [`READ_BUFFER`] limit the number of pending queries per connection.
const MAX_PENDING_RESPONSES: usize = 16 << 10;
/// Size of the read buffer, in bytes.
const READ_BUFFER: usize = 4 << 10;
/// Pause after an error in `accept`, such as a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Accepts connections and answers queries until the server stops. Then it completes pending
/// queries.
pub(super) async fn serve(listener: &TcpListener, shared: &Arc<Shared>) {
    let mut stopped = pin!(shared.stopped());
    let mut connections = JoinSet::new();
    let mut open_connections = OpenConnections::default();
    loop {
        tokio::select! {
            () = &mut stopped => break,
            Some(ended) = connections.join_next_with_id() => {
                let id = ended.map_or_else(|error| error.id(), |(id, ())| id);
                open_connections.connections.remove(&id);
            }
            accepted = listener.accept() => match accepted {
                Ok((stream, address)) => {
                    let client = source_network(address.ip());
                    if open_connections.evict_for(client) {
                        increment(&shared.counters.connections_displaced);
                    }
                    let last_activity = LastActivity::new(&open_connections.activity_counter);
                    // Not supervised: if it ends, the client connects again.
                    let task = connections.spawn(connection(stream, last_activity.clone(), shared.clone()));
                    open_connections.connections.insert(task.id(), Connection { client, last_activity, task });
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot accept a DNS connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },
        }
    }
    while connections.join_next().await.is_some() {}
}

/// The connections of a listener, without aborted ones.
#[derive(Default)]
struct OpenConnections {
    connections: HashMap<Id, Connection>,
    /// A logical clock that each activity advances.
    activity_counter: Arc<AtomicU64>,
}

struct Connection {
    client: IpAddr,
    last_activity: LastActivity,
    task: AbortHandle,
}

/// When a connection was accepted or last sent a complete query, by the logical clock.
#[derive(Clone)]
struct LastActivity {
    activity_counter: Arc<AtomicU64>,
    last: Arc<AtomicU64>,
}

impl LastActivity {
    fn new(activity_counter: &Arc<AtomicU64>) -> Self {
        let last_activity = LastActivity {
            activity_counter: activity_counter.clone(),
            last: Arc::default(),
        };
        last_activity.touch();
        last_activity
    }

    fn touch(&self) {
        self.last.store(
            self.activity_counter.fetch_add(1, Ordering::Relaxed),
            Ordering::Relaxed,
        );
    }
}

impl OpenConnections {
    /// Closes the longest idle connection if the limit is reached, to make room for one of
    /// `new_client`. Returns whether it did.
    ///
    /// If the new client already has [`MAX_PER_CLIENT`] connections, one of its own is closed.
    /// Otherwise it is one of a client that exceeds this number, if there is one.
    fn evict_for(&mut self, new_client: IpAddr) -> bool {
        if self.connections.len() < MAX_CONNECTIONS {
            return false;
        }
        let mut counts: HashMap<IpAddr, usize> = HashMap::new();
        for connection in self.connections.values() {
            *counts.entry(connection.client).or_default() += 1;
        }
        let is_above_limit = |client: &IpAddr| {
            counts
                .get(client)
                .is_some_and(|&count| count > MAX_PER_CLIENT)
        };
        let close_own = counts
            .get(&new_client)
            .is_some_and(|&count| count >= MAX_PER_CLIENT);
        let is_any_above_limit = counts.keys().any(is_above_limit);
        let can_be_closed = |connection: &&Connection| match close_own {
            true => connection.client == new_client,
            false => !is_any_above_limit || is_above_limit(&connection.client),
        };
        let candidates = self.connections.values().filter(can_be_closed);
        let longest_idle = candidates
            .min_by_key(|connection| connection.last_activity.last.load(Ordering::Relaxed));
        let Some(task) = longest_idle.map(|connection| connection.task.clone()) else {
            return false;
        };
        task.abort();
        self.connections.remove(&task.id());
        true
    }
}

async fn connection(stream: TcpStream, last_activity: LastActivity, shared: Arc<Shared>) {
    let mut stopped = pin!(shared.stopped());
    // Send small responses at once, without waiting for the acknowledgement of the previous one.
    let _ = stream.set_nodelay(true);
    let mut stream = BufReader::with_capacity(READ_BUFFER, stream);
    let mut query = Vec::new();
    let mut responses = Vec::new();
    loop {
        let next = tokio::select! {
            () = &mut stopped => return,
            next = read(&mut stream, &mut query) => next,
        };
        match next {
            Ok(true) => last_activity.touch(),
            Ok(false) => return,
            Err(_) => break,
        }
        respond(&query, &mut responses, &shared).await;
        if responses.len() < MAX_PENDING_RESPONSES && holds_message(stream.buffer()) {
            continue;
        }
        if !matches!(
            timeout(IDLE_TIMEOUT, stream.write_all(&responses)).await,
            Ok(Ok(()))
        ) {
            break;
        }
        responses.clear();
    }
    increment(&shared.counters.connections_dropped);
}

/// Reads the next message. Returns false if the client closed the connection, and an error if it is
/// too slow.
async fn read(stream: &mut BufReader<TcpStream>, query: &mut Vec<u8>) -> io::Result<bool> {
    let mut length = [0; 2];
    if timeout(IDLE_TIMEOUT, stream.read(&mut length[..1])).await?? == 0 {
        return Ok(false);
    }
    let rest = async {
        stream.read_exact(&mut length[1..]).await?;
        query.resize(u16::from_be_bytes(length).into(), 0);
        stream.read_exact(query).await
    };
    timeout(QUERY_TIMEOUT, rest).await??;
    Ok(true)
}

/// Whether the buffer contains a complete message.
fn holds_message(buffer: &[u8]) -> bool {
    buffer
        .split_first_chunk()
        .is_some_and(|(length, rest)| rest.len() >= u16::from_be_bytes(*length) as usize)
}

/// Answers a query. Appends the length of the response and the response.
async fn respond(query: &[u8], responses: &mut Vec<u8>, shared: &Shared) {
    let at = responses.len();
    responses.extend_from_slice(&[0; 2]);
    let zone = shared.zone();
    let mut finished_lookups = shared.outside_names.finished_lookups();
    let outcome = loop {
        let mut context = QueryContext::new(&shared.outside_names, None);
        let outcome = answer_in_context(&zone, query, Transport::Tcp, &mut context, responses);
        let Some(deadline) = context.wait_until() else {
            break outcome;
        };
        if timeout_at(deadline, finished_lookups.changed())
            .await
            .is_err()
        {
            break outcome;
        }
        responses.truncate(at + 2);
    };
    shared.counters.count(outcome);
    match u16::try_from(responses.len() - at - 2) {
        Ok(0) => responses.truncate(at),
        Ok(length) => responses[at..at + 2].copy_from_slice(&length.to_be_bytes()),
        Err(_) => unreachable!("a response has at most 65,535 octets"),
    }
}
