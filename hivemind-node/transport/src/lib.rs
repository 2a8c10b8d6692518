//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! Sends and receives frames between nodes, over QUIC (RFC 9000) with mutual TLS.
//!
//! Each node has one UDP endpoint for IPv4 and IPv6. A connection is identified by the peer's
//! public key, and is opened when the first frame is sent. If two nodes connect to each other at
//! the same time, both keep the connection that the node with the smaller key opened.
//!
//! - [`Channel::Datagram`] uses QUIC datagrams.
//! - [`Channel::Ordered`] uses one long-lived stream in each direction.
//! - [`Channel::Bulk`] uses one stream for each frame, with lower priority. The frames of one
//!   connection arrive in their order.
//!
//! A peer cannot exhaust the memory of a node. If the inbox is full, received data waits in QUIC's
//! flow-control windows. If a peer does not read, frames for it are dropped and counted.

mod acknowledgements;
mod answer_check;
mod bulk;
mod compact_datagrams;
mod connection;
mod connection_priority;
mod connection_table;
mod dialer;
mod frame_header;
mod framing;
mod gap_check;
mod hello;
mod inbox;
mod link_meter;
mod listener;
mod own_waker;
mod partition_filter;
mod path_probe;
mod quic_runtime;
mod random_loss;
mod send_queue;
mod settings;
mod ship_links;
mod stats;
mod tls;
mod udp_socket;
mod uplink_pace;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::{TaskTracker, catch_panic};
use hivemind_core::frame::{Channel, STREAM_LIMIT};
use hivemind_core::ids::PublicKey;
use hivemind_core::machine::{Destination, MachineInput};
use hivemind_core::wire::feature::FeatureName;
use hivemind_pki::random_bytes;
use parking_lot::Mutex;
use quinn::{Endpoint, SendDatagramError, VarInt};
use thiserror::Error;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc, watch};

pub use acknowledgements::{extended_timeout, round_trip};
pub use connection::is_other_ca_error;
pub use connection_priority::PeerPriority;
pub use connection_table::SendOutcome;
pub use hello::WireVersions;
pub use inbox::{Inbox, TransportEvent};
pub use partition_filter::PartitionFilter;
pub use path_probe::{has_listener, has_small_mtu, is_port_closed};
pub use settings::{HandshakeLimit, TransportSettings};
pub use ship_links::LinkBytes;
pub use stats::{ConnectionRefusal, DiscardReason, FrameTraffic, TrafficByChannel, TransportStats};
pub use tls::{ENROLL_ALPN, IdentityError, peer_certificate, peer_public_key};
pub use udp_socket::open as open_udp_socket;

use connection::CloseCode;
use connection_priority::PeerPriorities;
use connection_table::{ConnectionTable, PeerConnection, Route};
use hello::Hello;
use hivemind_pki::{NodeIdentity, Validity};
use inbox::{InboxSender, inbox};
use quic_runtime::QuicRuntime;
use ship_links::ShipLinks;
use udp_socket::ClosableSocket;
use uplink_pace::UplinkPace;

/// Maximum time to send the close messages to the peers. QUIC would also wait for data in flight
/// (RFC 9000 section 10.2), which is not needed here.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(50);

/// Why a transport cannot start.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum BindError {
    /// The address is in use, does not belong to this machine, or needs more privileges.
    #[error(
        "cannot listen on {address} (UDP): {source}; stop the program that uses it, or choose another address or port (0 for any free port)"
    )]
    Address {
        /// The address that was requested.
        address: SocketAddr,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The identity is not valid.
    #[error(transparent)]
    Identity(#[from] IdentityError),
}

/// A node's QUIC endpoint. Clones share it.
#[derive(Clone, Debug)]
pub struct Transport {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    own_key: PublicKey,
    hello: Hello,
    address: SocketAddr,
    socket: Arc<ClosableSocket>,
    endpoint: Endpoint,
    connection_table: Mutex<ConnectionTable>,
    counters: stats::Counters,
    filter: PartitionFilter,
    peer_priorities: PeerPriorities,
    started_at: tokio::time::Instant,
    ship_links: ShipLinks,
    ship_configs: tls::ShipConfigs,
    uplink_pace: Mutex<UplinkPace>,
    /// On a ship: held during a handshake that follows a silence.
    first_handshake: tokio::sync::Mutex<()>,
    inbox: InboxSender,
    links: link_meter::LinkReports,
    settings: TransportSettings,
    dials: Semaphore,
    certificate_resolver: Arc<tls::CertificateResolver>,
    enrollments: Mutex<Enrollments>,
    /// The features in the hellos that the driver has not taken yet.
    new_peers: Mutex<BTreeMap<PublicKey, BTreeSet<FeatureName>>>,
    /// The address of the last process with this node's key on another machine.
    copy: watch::Sender<Option<SocketAddr>>,
    /// Why no connections are accepted any more.
    failure: watch::Sender<Option<String>>,
    tasks: TaskTracker,
}

impl Transport {
    /// Starts to listen on `listen`. The port can be 0 for any free port.
    ///
    /// The caller must read events from the returned [`Inbox`], because a full inbox stops all
    /// receiving. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// [`BindError`].
    pub fn bind(
        listen: SocketAddr,
        identity: &NodeIdentity,
        settings: TransportSettings,
    ) -> Result<(Self, Inbox), BindError> {
        let configs = tls::QuicConfigs::new(identity, &settings)?;
        let instance = u64::from_be_bytes(random_bytes());
        let open = || {
            let socket = udp_socket::open(listen)?;
            let address = socket.local_addr()?;
            let socket = Arc::new(ClosableSocket::new(socket)?);
            let runtime = Arc::new(QuicRuntime);
            let endpoint = Endpoint::new_with_abstract_socket(
                configs.endpoint,
                Some(configs.server),
                socket.clone(),
                runtime,
            )?;
            Ok((endpoint, address, socket))
        };
        let (mut endpoint, address, socket) = open().map_err(|source| BindError::Address {
            address: listen,
            source,
        })?;
        endpoint.set_default_client_config(configs.client);
        let (inbox, incoming) = inbox(settings.inbox, settings.inbox_bytes);
        let own_key = identity.public();
        let shared = Arc::new(Shared {
            own_key,
            hello: Hello::new(instance, settings.wire, settings.features.clone()),
            address,
            socket,
            endpoint,
            connection_table: Mutex::new(ConnectionTable::new(own_key)),
            counters: stats::Counters::default(),
            filter: PartitionFilter::default(),
            peer_priorities: PeerPriorities::default(),
            started_at: tokio::time::Instant::now(),
            ship_links: ShipLinks::default(),
            ship_configs: configs.ship,
            uplink_pace: Mutex::default(),
            first_handshake: tokio::sync::Mutex::default(),
            inbox,
            links: link_meter::LinkReports::default(),
            dials: Semaphore::new(settings.max_dials),
            certificate_resolver: configs.certificate_resolver,
            enrollments: Mutex::new(Enrollments::Disabled),
            new_peers: Mutex::default(),
            settings,
            copy: watch::Sender::new(None),
            failure: watch::Sender::new(None),
            tasks: TaskTracker::new(),
        });
        let accepting = shared.clone();
        // Not supervised: an endpoint that has failed cannot continue, so the driver stops the node.
        shared.tasks.spawn(async move {
            let ended = catch_panic(listener::accept(accepting.clone())).await;
            let reason = ended.map_or_else(
                |panic| format!("of a bug: {panic}"),
                |()| "its UDP socket has failed".to_owned(),
            );
            accepting.failure.send_replace(Some(reason));
        });
        Ok((Transport { shared }, incoming))
    }

    /// Waits until the transport accepts no connections any more. Returns the reason. Cancel safe.
    pub async fn failed(&self) -> String {
        let mut failure = self.shared.failure.subscribe();
        let reason = failure
            .wait_for(Option::is_some)
            .await
            .expect("`self` holds the sender");
        reason.clone().unwrap_or_default()
    }

    /// The last address at which a copy of this node's data directory was started and refused.
    pub fn refused_copy(&self) -> watch::Receiver<Option<SocketAddr>> {
        self.shared.copy.subscribe()
    }

    /// Returns a [`MachineInput::Connected`] for each peer that has connected since the last call.
    /// That covers all frames in the inbox.
    pub fn take_new_peers(&self) -> Vec<MachineInput> {
        let peers = std::mem::take(&mut *self.shared.new_peers.lock());
        peers
            .into_iter()
            .map(|(peer, features)| MachineInput::Connected { peer, features })
            .collect()
    }

    /// Waits for new measurements of connections, and returns a [`MachineInput::Link`] for each
    /// peer. Cancel safe.
    pub async fn link_reports(&self) -> Vec<MachineInput> {
        self.shared.links.take().await
    }

    /// When a transfer to or from each peer last stalled, although other packets of that peer
    /// arrived.
    pub fn stalled_transfers(&self) -> watch::Receiver<BTreeMap<PublicKey, tokio::time::Instant>> {
        self.shared.links.stalls.subscribe()
    }

    /// The round trip to a peer. Without a connection to it, the shortest one to any peer, or zero.
    pub fn round_trip_to(&self, peer: &PublicKey) -> Duration {
        self.shared.connection_table.lock().round_trip_to(peer)
    }

    /// Returns the address on which the node listens, with the actual port.
    pub fn local_addr(&self) -> SocketAddr {
        self.shared.address
    }

    /// Returns the public key of this node.
    pub fn public(&self) -> PublicKey {
        self.shared.own_key
    }

    /// Uses another certificate of the same key for new connections. Existing connections stay
    /// open.
    ///
    /// # Errors
    /// [`IdentityError`]: the old certificate stays in use.
    pub fn replace_identity(&self, identity: &NodeIdentity) -> Result<(), IdentityError> {
        // The shore may accept this one.
        *self.shared.uplink_pace.lock() = UplinkPace::default();
        self.shared.certificate_resolver.replace_identity(identity)
    }

    /// The current certificate and key of this node.
    pub fn identity(&self) -> NodeIdentity {
        self.shared.certificate_resolver.identity()
    }

    /// Returns the validity of the current certificate, or `None` if no trusted CA issued it.
    pub fn certificate(&self) -> Option<Validity> {
        self.shared.certificate_resolver.validity()
    }

    /// Returns the TLS certificate resolver, for servers of other protocols.
    pub fn certificate_resolver(&self) -> Arc<dyn rustls::server::ResolvesServerCert> {
        self.shared.certificate_resolver.clone()
    }

    /// Returns the receiver of enrollment connections. At most `capacity` connections wait in it.
    ///
    /// Before the first call, the transport refuses such connections.
    pub fn accept_enrollments(&self, capacity: usize) -> mpsc::Receiver<quinn::Connection> {
        let (sender, receiver) = mpsc::channel(capacity);
        let mut enrollments = self.shared.enrollments.lock();
        if !matches!(*enrollments, Enrollments::Closed) {
            *enrollments = Enrollments::Enabled(sender);
        }
        receiver
    }

    /// Returns the first of `addresses` at which another process with this node's key listens. It
    /// then runs on the same data directory, or one of the two on a copy.
    pub async fn find_other_instance(&self, addresses: &[SocketAddr]) -> Option<SocketAddr> {
        dialer::find_other_instance(&self.shared, addresses).await
    }

    /// Returns the filter that simulates network partitions.
    pub fn filter(&self) -> &PartitionFilter {
        &self.shared.filter
    }

    /// Sets the function that returns the priority of a peer. If there are too many connections,
    /// those with the lowest priority are closed.
    ///
    /// Only the first call has an effect. The function must not call this transport.
    pub fn set_peer_priorities(
        &self,
        priority: impl Fn(&PublicKey) -> PeerPriority + Send + Sync + 'static,
    ) {
        self.shared.peer_priorities.set(priority);
    }

    /// Sets the function that names the ship whose link lies between this node and a peer, or a
    /// seed without a known key. Failing dials across such a link are limited.
    ///
    /// Only the first call has an effect. The function must not call this transport.
    pub fn set_ship_links(
        &self,
        ship_towards: impl Fn(Option<&PublicKey>) -> Option<String> + Send + Sync + 'static,
    ) {
        self.shared
            .ship_links
            .finder
            .get_or_init(|| Box::new(ship_towards));
    }

    /// The bytes of this node's connections across the link of each ship, since the start.
    pub fn ship_bytes(&self) -> BTreeMap<String, LinkBytes> {
        self.shared.ship_links.totals()
    }

    /// Returns the counters since the start.
    pub fn stats(&self) -> TransportStats {
        let open = self.shared.connection_table.lock().count();
        self.shared.counters.stats(open)
    }

    /// Sends or queues a frame. Never waits. Frames that cannot be sent are dropped and counted.
    /// Must be called within a tokio runtime.
    pub fn send(&self, to: &Destination, channel: Channel, bytes: Bytes) -> SendOutcome {
        let shared = &self.shared;
        if bytes.is_empty() || bytes.len() > STREAM_LIMIT {
            shared.counters.discarded(DiscardReason::TooLarge, 1);
            return SendOutcome::Dropped;
        }
        if !shared.filter.passes(to.key.as_ref()) {
            shared.counters.discarded(DiscardReason::Blocked, 1);
            return SendOutcome::Dropped;
        }
        // A ship seldom asks its seeds. Its dials of a former key at the same address must not cost
        // it that chance.
        if to.key.is_none() && shared.ship_links.ship_towards(None).is_some() {
            shared.connection_table.lock().end_backoffs(&to.addresses);
        }
        let route = shared
            .connection_table
            .lock()
            .route(to, channel, bytes, &shared.settings);
        let outcome = route.outcome();
        match route {
            Route::Connected(connection, bytes) => shared.transmit(&connection, channel, bytes),
            Route::Queued { dropped: 0 } => {}
            Route::Queued { dropped } => shared
                .counters
                .discarded(DiscardReason::BacklogFull, dropped),
            Route::Dial { target, addresses } => {
                // Not supervised: after a failure, the next frame dials again.
                shared
                    .tasks
                    .spawn(dialer::dial(shared.clone(), target, addresses))
            }
            Route::Discard(why) => shared.counters.discarded(why, 1),
        }
        outcome
    }

    /// Closes all connections, notifies the peers, and frees the port. Returns when all tasks have
    /// ended.
    pub async fn close(&self) {
        let shared = &self.shared;
        shared.close_all();
        // A peer that does not get the message detects the closed connection by itself.
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, shared.endpoint.wait_idle()).await;
        shared.socket.close();
        shared.wait_until_ended().await;
    }

    /// Stops without notifying the peers, like a crash, and frees the port. Returns when all tasks
    /// have ended.
    pub async fn abort(&self) {
        self.shared.socket.close();
        self.shared.close_all();
        self.shared.wait_until_ended().await;
    }
}

#[derive(Debug)]
enum Enrollments {
    /// They are refused, because there is no enrollment server yet.
    Disabled,
    /// They are sent to the enrollment server.
    Enabled(mpsc::Sender<quinn::Connection>),
    /// They are refused, because the transport is closed. A receiver that is requested later ends
    /// immediately.
    Closed,
}

impl Shared {
    fn forward_enrollment(&self, connection: quinn::Connection) -> Result<(), ConnectionRefusal> {
        let result = match &*self.enrollments.lock() {
            Enrollments::Enabled(server) => Some(server.try_send(connection.clone())),
            Enrollments::Disabled | Enrollments::Closed => None,
        };
        let refusal = match result {
            Some(Ok(())) => return Ok(()),
            Some(Err(TrySendError::Full(_))) => ConnectionRefusal::TooMany,
            Some(Err(TrySendError::Closed(_))) | None => ConnectionRefusal::NotEnrolling,
        };
        CloseCode::EnrollmentUnavailable.close(&connection);
        Err(refusal)
    }

    fn close_all(&self) {
        *self.enrollments.lock() = Enrollments::Closed;
        let waited = self.connection_table.lock().close();
        self.counters.discarded(DiscardReason::Closed, waited);
        self.endpoint
            .close(VarInt::from_u32(CloseCode::Stopping as u32), b"");
    }

    /// Waits until all tasks have ended and no connection uses the socket.
    async fn wait_until_ended(&self) {
        self.tasks.wait_until_empty().await;
        // quinn has no notification for this.
        while !self.socket.is_closed() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Sends a frame on an open connection. Never waits.
    fn transmit(&self, connection: &PeerConnection, channel: Channel, bytes: Bytes) {
        if !self.filter.passes(Some(&connection.peer)) {
            return self.counters.discarded(DiscardReason::Blocked, 1);
        }
        let length = bytes.len();
        connection.last_activity.touch();
        if connection.is_silent() || connection.has_lasting_gap(self.settings.frame_timeout) {
            // The next frame opens a new connection.
            CloseCode::Stalled.close(&connection.quic);
        }
        let sent = match channel {
            Channel::Datagram => self.send_datagram(connection, bytes),
            Channel::Ordered => connection
                .ordered
                .try_send(bytes)
                .map_err(|_| DiscardReason::QueueFull),
            Channel::Bulk => connection
                .bulk
                .try_send(bytes)
                .map_err(|_| DiscardReason::QueueFull),
        };
        match sent {
            Ok(()) => self.counters.sent(channel, length),
            Err(why) => self.counters.discarded(why, 1),
        }
    }

    fn send_datagram(
        &self,
        connection: &PeerConnection,
        bytes: Bytes,
    ) -> Result<(), DiscardReason> {
        match connection
            .quic
            .send_datagram(connection.encode_datagram(&bytes))
        {
            Ok(()) => Ok(()),
            Err(SendDatagramError::ConnectionLost(_)) => Err(DiscardReason::Closed),
            Err(
                SendDatagramError::TooLarge
                | SendDatagramError::UnsupportedByPeer
                | SendDatagramError::Disabled,
            ) => {
                self.counters
                    .datagrams_by_stream
                    .fetch_add(1, Ordering::Relaxed);
                connection
                    .bulk
                    .try_send(bytes)
                    .map_err(|_| DiscardReason::QueueFull)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{ClusterId, NodeName};

    use super::*;
    use hivemind_pki::CertificateAuthority;
    use hivemind_pki::node_keys::Ed25519Keys;

    #[tokio::test]
    async fn enrollments_of_a_closed_transport_end_immediately() {
        let ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let identity = ca
            .issue(
                Arc::new(Ed25519Keys::generate().unwrap()),
                &NodeName::new("a").unwrap(),
            )
            .unwrap();
        let address = (std::net::Ipv4Addr::LOCALHOST, 0).into();
        let (transport, incoming) =
            Transport::bind(address, &identity, TransportSettings::default()).unwrap();
        drop(incoming);
        transport.close().await;
        assert!(transport.accept_enrollments(1).recv().await.is_none());
    }

    #[tokio::test]
    async fn a_closed_transport_frees_its_memory() {
        let ca = CertificateAuthority::new(ClusterId(1)).unwrap();
        let bind = |name: &str| {
            let identity = ca
                .issue(
                    Arc::new(Ed25519Keys::generate().unwrap()),
                    &NodeName::new(name).unwrap(),
                )
                .unwrap();
            Transport::bind(
                (std::net::Ipv4Addr::LOCALHOST, 0).into(),
                &identity,
                TransportSettings::default(),
            )
            .unwrap()
        };
        let (peer, mut incoming) = bind("peer");
        for is_crash in [false, true] {
            let (transport, _incoming) = bind("closed");
            let to = Destination {
                key: Some(peer.public()),
                addresses: vec![peer.local_addr()],
            };
            transport.send(&to, Channel::Ordered, Bytes::from_static(b"x"));
            incoming.recv().await.unwrap();
            let shared = Arc::downgrade(&transport.shared);
            let socket = Arc::downgrade(&transport.shared.socket);
            if is_crash {
                transport.abort().await
            } else {
                transport.close().await
            }
            drop(transport);
            assert_eq!(shared.strong_count(), 0, "crash: {is_crash}");
            // quinn frees the endpoint, with megabytes of buffers, when all connections are drained
            // (RFC 9000 section 10.2).
            let freed = async {
                while socket.strong_count() > 0 {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            };
            assert!(
                tokio::time::timeout(Duration::from_secs(10), freed)
                    .await
                    .is_ok(),
                "crash: {is_crash}"
            );
        }
    }
}
