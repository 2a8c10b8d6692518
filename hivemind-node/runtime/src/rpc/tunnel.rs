//! Byte streams over which one member forwards HTTP requests to another. Each [`Tunnel`] is a QUIC
//! stream of an RPC connection.
//!
//! A forwarded write must not be sent to a second member if the first one may have executed it. So
//! a tunnel opens in two steps: the client sends [`EnrollmentRequest::Tunnel`], and the server
//! confirms with one byte once it has a slot in its queue. The client sends the HTTP request only
//! after that. After any earlier failure, it can safely try another member.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::{Arc, Weak};
use std::time::Duration;

use hivemind_core::ids::PublicKey;
use hivemind_core::wire::codec;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_transport::{extended_timeout, round_trip};
use parking_lot::Mutex;
use quinn::{Connection, RecvStream, SendStream, VarInt};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};

use super::client::RpcClient;
use super::error::{Cause, RpcError, within};
use super::protocol::EnrollmentRequest;
use crate::NodeHandle;

/// How long a member may take to accept a tunnel, and a client to begin one, besides some round
/// trips.
const OPEN_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of tunnels that one connection can have at once. QUIC needs memory for each that it
/// permits, so the limit starts low, and stays at twice the number that are open.
const STREAMS: RangeInclusive<u32> = 64..=32_768;
/// The bytes that a client may send ahead, on all its tunnels.
const RECEIVE_WINDOW: u32 = 256 << 10;
/// A node keeps connections to this many members: usually a voter and an observer.
const KEPT_CONNECTIONS: usize = 2;
/// For each scrape of its metrics, a voter asks the voters of all regions.
const KEPT_CONNECTIONS_OF_VOTER: usize = 1_024;

/// The number of new tunnels that may wait for the server.
const QUEUE: usize = 64;

/// An encrypted byte stream to another member.
pub struct Tunnel {
    /// The address of the other member.
    pub peer: SocketAddr,
    /// Reads and writes the bytes.
    pub stream: tokio::io::Join<RecvStream, SendStream>,
    /// Its clones count the open tunnels of a connection. Keep it as long as the stream.
    pub count: Arc<()>,
}

/// Both ends of the tunnels of a node. Clones are the same.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tunnels(Arc<Mutex<TunnelEnds>>);

#[derive(Debug, Default)]
struct TunnelEnds {
    /// Gets the tunnels that other members open.
    server: Option<mpsc::Sender<Tunnel>>,
    /// The last connections that this node has opened, each with the key of its member. Further
    /// tunnels need no handshake.
    connections: Vec<(PublicKey, Connection)>,
    /// The locks of the addresses that this node is dialing.
    dialing: BTreeMap<SocketAddr, Weak<tokio::sync::Mutex<()>>>,
    /// The members that have a connection to this node, by the [`Tunnel::peer`] of its tunnels.
    clients: BTreeMap<SocketAddr, PublicKey>,
}

impl Tunnels {
    fn dial_lock(&self, address: SocketAddr) -> Arc<tokio::sync::Mutex<()>> {
        let dialing = &mut self.0.lock().dialing;
        dialing.retain(|_, lock| lock.strong_count() > 0);
        let lock = dialing
            .get(&address)
            .and_then(Weak::upgrade)
            .unwrap_or_default();
        dialing.insert(address, Arc::downgrade(&lock));
        lock
    }
}

#[doc(hidden)]
impl NodeHandle {
    /// Returns the tunnels that members open from now on, instead of the former receiver. Without a
    /// receiver, they are refused.
    pub fn accept_tunnels(&self) -> mpsc::Receiver<Tunnel> {
        let (sender, tunnels) = mpsc::channel(QUEUE);
        self.tunnels.0.lock().server = Some(sender);
        tunnels
    }

    /// The key of the member that has opened the tunnels with this [`Tunnel::peer`].
    pub fn tunnel_client(&self, peer: SocketAddr) -> Option<PublicKey> {
        self.tunnels.0.lock().clients.get(&peer).copied()
    }

    /// Opens a tunnel to the first of these members that accepts one. Those to which this node has
    /// a connection come first. Tries at most `attempts` new connections.
    pub async fn open_tunnel(&self, members: &[&MemberInfo], attempts: usize) -> Option<Tunnel> {
        try_open_tunnel(self, members, attempts).await.ok()
    }

    /// Opens a tunnel whose connection ends with it. A voter has no capacity for a lasting
    /// connection of every host.
    pub async fn open_single_tunnel(&self, member: &MemberInfo) -> Option<Tunnel> {
        if !self.may_dial(member) {
            return None;
        }
        for &address in &member.addresses {
            if let Ok((tunnel, _)) = dial(self, member, address, |client| client).await {
                return Some(tunnel);
            }
        }
        None
    }

    /// The address of a host on another ship may belong to any machine here.
    fn may_dial(&self, member: &MemberInfo) -> bool {
        !member.is_aboard()
            || self
                .view()
                .is_some_and(|view| view.cluster_state.can_connect(view.node, member.node))
    }
}

/// Like [`NodeHandle::open_tunnel`].
///
/// # Errors
/// One error for each new connection that failed.
pub async fn try_open_tunnel(
    node: &NodeHandle,
    members: &[&MemberInfo],
    attempts: usize,
) -> Result<Tunnel, Vec<RpcError>> {
    let mut kept = node.tunnels.0.lock().connections.clone();
    kept.retain(|(key, _)| members.iter().any(|member| member.key == *key));
    for (_, connection) in &kept {
        match within(open_timeout(connection), open(connection)).await {
            Ok(tunnel) => return Ok(tunnel),
            Err(cause) => {
                let address = connection.remote_address();
                tracing::debug!(%address, %cause, "cannot reuse a connection for a tunnel");
            }
        }
        node.tunnels
            .0
            .lock()
            .connections
            .retain(|(_, other)| other.stable_id() != connection.stable_id());
    }

    let candidates: Vec<_> = members
        .iter()
        .filter(|member| node.may_dial(member))
        .flat_map(|member| member.addresses.iter().map(|address| (*member, *address)))
        .take(attempts)
        .collect();
    let mut errors = Vec::new();
    for (member, address) in candidates {
        match dial_or_share(node, member, address).await {
            Ok(tunnel) => return Ok(tunnel),
            Err(cause) => errors.push(RpcError::at(&member.name, address, cause)),
        }
    }
    Err(errors)
}

/// Opens a tunnel on a new connection, and keeps that. Concurrent requests share one, because a
/// member accepts only a few connections from each host.
async fn dial_or_share(
    node: &NodeHandle,
    member: &MemberInfo,
    address: SocketAddr,
) -> Result<Tunnel, Cause> {
    let lock = node.tunnels.dial_lock(address);
    let patience = extended_timeout(OPEN_TIMEOUT, node.transport.round_trip_to(&member.key));
    let turn = timeout(patience, lock.lock())
        .await
        .map_err(|_elapsed| Cause::ConnectTimeout)?;
    let kept = node.tunnels.0.lock().connections.clone();
    if let Some((_, connection)) = kept.iter().find(|(key, _)| *key == member.key) {
        drop(turn);
        return within(open_timeout(connection), open(connection)).await;
    }
    let (tunnel, connection) = dial(node, member, address, RpcClient::for_long_waits).await?;
    keep_connection(node, member.key, connection);
    Ok(tunnel)
}

/// Opens a new connection with its first tunnel, and logs a failure.
async fn dial(
    node: &NodeHandle,
    member: &MemberInfo,
    address: SocketAddr,
    configure: fn(RpcClient) -> RpcClient,
) -> Result<(Tunnel, Connection), Cause> {
    let attempt = async {
        let mut client = configure(RpcClient::member(&node.identity())?);
        client.round_trip = node.transport.round_trip_to(&member.key);
        let deadline = Instant::now() + extended_timeout(OPEN_TIMEOUT, client.round_trip);
        let connection = timeout_at(deadline, client.connect_to_member(address, member.key))
            .await
            .unwrap_or(Err(Cause::ConnectTimeout))?;
        let tunnel = timeout_at(deadline, open(&connection))
            .await
            .unwrap_or(Err(Cause::Timeout))?;
        Ok((tunnel, connection))
    };
    attempt.await.inspect_err(|cause| {
        tracing::debug!(peer = %member.name, %address, %cause, "cannot open a tunnel");
    })
}

fn keep_connection(node: &NodeHandle, key: PublicKey, connection: Connection) {
    let is_voter = node
        .view()
        .is_some_and(|view| view.cluster_state.is_voter(view.node));
    let connections = &mut node.tunnels.0.lock().connections;
    connections.insert(0, (key, connection));
    connections.truncate(if is_voter {
        KEPT_CONNECTIONS_OF_VOTER
    } else {
        KEPT_CONNECTIONS
    });
}

fn open_timeout(connection: &Connection) -> Duration {
    extended_timeout(OPEN_TIMEOUT, round_trip(connection))
}

async fn open(connection: &Connection) -> Result<Tunnel, Cause> {
    let (mut send, mut receive) = connection.open_bi().await?;
    send.write_all(&codec::encode(&EnrollmentRequest::Tunnel))
        .await?;
    receive.read_exact(&mut [0]).await?;
    Ok(Tunnel {
        peer: connection.remote_address(),
        stream: tokio::io::join(receive, send),
        count: Arc::default(),
    })
}

/// Passes the tunnels of a connection to the server, until the client is not a member any more.
/// `first` has begun already.
pub(crate) async fn accept_tunnels(
    node: &NodeHandle,
    key: PublicKey,
    connection: &Connection,
    first: (SendStream, RecvStream),
) {
    connection.set_receive_window(VarInt::from_u32(RECEIVE_WINDOW));
    let peer = connection.remote_address();
    node.tunnels.0.lock().clients.insert(peer, key);
    tokio::select! {
        biased;
        _ = node.wait_for_view(|view| view.cluster_state.member_by_key(&key).is_none()) => {}
        ended = accept(node, connection, peer, first) => {
            if let Err(cause) = ended {
                tracing::debug!(%peer, %cause, "a connection for tunnels has ended");
            }
        }
    }
    node.tunnels.0.lock().clients.remove(&peer);
}

async fn accept(
    node: &NodeHandle,
    connection: &Connection,
    peer: SocketAddr,
    (mut send, mut receive): (SendStream, RecvStream),
) -> Result<(), Cause> {
    let expected = codec::encode(&EnrollmentRequest::Tunnel);
    let count = Arc::new(());
    loop {
        let wanted = u32::try_from(2 * Arc::strong_count(&count)).unwrap_or(u32::MAX);
        let limit = wanted.clamp(*STREAMS.start(), *STREAMS.end());
        connection.set_max_concurrent_bi_streams(VarInt::from_u32(limit));
        let Some(server) = node.tunnels.0.lock().server.clone() else {
            return Ok(());
        };
        let Ok(permit) = server.reserve().await else {
            return Ok(());
        };
        // If the client has given up, the server finds the stream closed.
        let _ = timeout(open_timeout(connection), send.write_all(&[0]))
            .await
            .map_err(|_elapsed| Cause::Timeout)?;
        permit.send(Tunnel {
            peer,
            stream: tokio::io::join(receive, send),
            count: Arc::clone(&count),
        });
        let mut start = vec![0; expected.len()];
        (send, receive) = connection.accept_bi().await?;
        within(open_timeout(connection), receive.read_exact(&mut start)).await?;
        if start != expected {
            return Err(Cause::InvalidMessage);
        }
    }
}
