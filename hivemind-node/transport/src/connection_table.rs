//! Table of connections, dials in progress and addresses in backoff. Decides how a frame is sent,
//! and performs no I/O.

use std::collections::{HashMap, HashSet, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::Backoff;
use hivemind_core::frame::Channel;
use hivemind_core::ids::PublicKey;
use hivemind_core::machine::Destination;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::acknowledgements::{extended_timeout, round_trip};
use super::answer_check::AnswerCheck;
use super::compact_datagrams::CompactDatagrams;
use super::connection_priority::{PeerPriorities, PeerPriority, connection_to_close};
use super::gap_check::{GapCheck, StreamCounts};
use super::link_meter::LinkMeter;
use super::send_queue::{FrameSender, PendingFrames};
use super::settings::TransportSettings;
use super::stats::DiscardReason;

/// Maximum number of connections to one peer. The oldest is closed if there are more. A
/// simultaneous dial and a restart need fewer.
const MAX_PER_PEER: usize = 4;
const MAX_DIALING: usize = 256;
const MAX_BACKOFFS: usize = 4096;
/// At least one in this many dials of a silent address is a handshake, because a firewall may drop
/// path probes.
const MAX_DIALS_PER_HANDSHAKE: u32 = 64;
/// A longer round trip is remembered for the next handshake with that address.
const SLOW_ROUND_TRIP: Duration = Duration::from_millis(500);
/// Maximum number of remembered addresses of known peers. If there are more, all are forgotten, and
/// are remembered again with their next connection.
const MAX_KNOWN_ADDRESSES: usize = 4096;

#[derive(Debug)]
pub(super) struct PeerConnection {
    pub(super) peer: PublicKey,
    /// Random number of the peer's transport. It changes when the peer restarts.
    pub(super) instance: u64,
    pub(super) is_outgoing: bool,
    pub(super) quic: quinn::Connection,
    pub(super) ordered: FrameSender,
    pub(super) bulk: FrameSender,
    /// Notified when another connection to the same peer is used instead.
    pub(super) superseded: Notify,
    pub(super) last_activity: LastActivity,
    pub(super) last_received: LastActivity,
    pub(super) compact_datagrams: Mutex<CompactDatagrams>,
    pub(super) meter: LinkMeter,
    pub(super) answers: Mutex<AnswerCheck>,
    pub(super) gaps: Mutex<GapCheck>,
}

#[derive(Debug)]
pub(super) struct LastActivity {
    created: Instant,
    last_frame_ms: AtomicU64,
}

impl LastActivity {
    pub(super) fn now() -> Self {
        LastActivity {
            created: Instant::now(),
            last_frame_ms: AtomicU64::new(0),
        }
    }

    pub(super) fn touch(&self) {
        self.last_frame_ms.store(self.age(), Ordering::Relaxed);
    }

    pub(super) fn idle_time(&self) -> Duration {
        Duration::from_millis(
            self.age()
                .saturating_sub(self.last_frame_ms.load(Ordering::Relaxed)),
        )
    }

    fn age(&self) -> u64 {
        u64::try_from(self.created.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl PeerConnection {
    pub(super) fn encode_datagram(&self, frame: &Bytes) -> Bytes {
        self.compact_datagrams.lock().encode(frame)
    }

    /// `None`: the datagram counts as lost.
    pub(super) fn decode_datagram(&self, datagram: Bytes) -> Option<Bytes> {
        self.compact_datagrams.lock().decode(&datagram)
    }

    /// Whether the peer does not respond. Call this before each frame is sent.
    pub(super) fn is_silent(&self) -> bool {
        let mut answers = self.answers.lock();
        answers.is_silent(
            || self.quic.stats().udp_rx.datagrams,
            || round_trip(&self.quic),
        )
    }

    /// Whether the peer's stream data has been unreadable for `timeout` and some round trips. Call
    /// this before each frame is sent.
    pub(super) fn has_lasting_gap(&self, timeout: Duration) -> bool {
        let mut gaps = self.gaps.lock();
        gaps.has_lasting_gap(
            || StreamCounts {
                arrivals: self.quic.stats().frame_rx.stream,
                reads: self.meter.stream_reads(),
            },
            || extended_timeout(timeout, round_trip(&self.quic)),
        )
    }

    /// Returns the current address of the peer. IPv4 addresses are not mapped to IPv6.
    pub(super) fn remote_address(&self) -> SocketAddr {
        canonical(self.quic.remote_address())
    }
}

/// Converts an IPv4 address that a dual-stack socket reports as IPv6 to its usual form.
pub(super) fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum DialTarget {
    /// The peer with this key.
    Key(PublicKey),
    /// Any peer at this address.
    Address(SocketAddr),
}

impl DialTarget {
    pub(super) fn key(&self) -> Option<&PublicKey> {
        match self {
            DialTarget::Key(key) => Some(key),
            DialTarget::Address(_) => None,
        }
    }
}

#[derive(Debug)]
pub(super) enum Route {
    Connected(Arc<PeerConnection>, Bytes),
    /// The frame was queued for a dial in progress. `dropped` frames were discarded to make room.
    Queued {
        dropped: usize,
    },
    /// The frame was queued. The caller must dial the target.
    Dial {
        target: DialTarget,
        addresses: Vec<SocketAddr>,
    },
    Discard(DiscardReason),
}

impl Route {
    pub(super) fn outcome(&self) -> SendOutcome {
        match self {
            Route::Connected(..) => SendOutcome::Sent,
            Route::Queued { .. }
            | Route::Dial { .. }
            | Route::Discard(DiscardReason::BacklogFull) => SendOutcome::NotSent,
            Route::Discard(_) => SendOutcome::Dropped,
        }
    }
}

/// The immediate result of sending a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendOutcome {
    /// The frame was passed to an open connection.
    Sent,
    /// The frame was not sent yet, or was dropped because of a local limit. This says nothing about
    /// the recipient.
    NotSent,
    /// The frame was dropped: the recipient did not respond recently, has no known address, or is
    /// blocked by the filter.
    Dropped,
}

/// What the caller must do after a connection was added.
#[derive(Debug, Default)]
pub(super) struct AddedConnection {
    pub(super) pending_frames: Vec<(Channel, Bytes)>,
    /// Connections to close immediately: they belong to an earlier process of the peer, or are too
    /// many.
    pub(super) obsolete: Vec<Arc<PeerConnection>>,
    /// Connections to close after a delay, because another connection to the same peer is
    /// preferred.
    pub(super) superseded: Vec<Arc<PeerConnection>>,
    /// Connections to close because the maximum number of connections is reached.
    pub(super) displaced: Vec<Arc<PeerConnection>>,
}

#[derive(Debug)]
struct AddressBackoff {
    failures: u32,
    until: Instant,
}

#[derive(Debug)]
pub(super) struct ConnectionTable {
    own_key: PublicKey,
    peers: HashMap<PublicKey, Vec<Arc<PeerConnection>>>,
    dialing: HashMap<DialTarget, PendingFrames>,
    backoffs: HashMap<SocketAddr, AddressBackoff>,
    /// Addresses of peers whose keys were verified, or that this node dialed by key.
    known_addresses: HashSet<SocketAddr>,
    /// The round trips of slow addresses.
    round_trips: HashMap<SocketAddr, Duration>,
    closed: bool,
}

impl ConnectionTable {
    pub(super) fn new(own_key: PublicKey) -> Self {
        let peers = HashMap::new();
        let dialing = HashMap::new();
        let backoffs = HashMap::new();
        ConnectionTable {
            own_key,
            peers,
            dialing,
            backoffs,
            known_addresses: HashSet::new(),
            round_trips: HashMap::new(),
            closed: false,
        }
    }

    pub(super) fn count(&self) -> usize {
        self.peers.values().map(Vec::len).sum()
    }

    /// Whether more than `max` connections count for the limit.
    fn exceeds(&self, max: usize, peer_priorities: &PeerPriorities) -> bool {
        let counted = self
            .peers
            .iter()
            .filter(|(peer, _)| peer_priorities.of(peer) != PeerPriority::BehindNat);
        self.count() > max
            && counted
                .map(|(_, connections)| connections.len())
                .sum::<usize>()
                > max
    }

    /// Decides how to send a frame. Queues it if there is no connection yet.
    pub(super) fn route(
        &mut self,
        to: &Destination,
        channel: Channel,
        bytes: Bytes,
        settings: &TransportSettings,
    ) -> Route {
        if self.closed {
            return Route::Discard(DiscardReason::Closed);
        }
        if let Some(connection) = self.connected(to) {
            return Route::Connected(connection, bytes);
        }
        let Some(target) =
            to.key
                .map(DialTarget::Key)
                .or(to.addresses.first().copied().map(DialTarget::Address))
        else {
            return Route::Discard(DiscardReason::NoRoute);
        };
        if let Some(pending_frames) = self.dialing.get_mut(&target) {
            return Route::Queued {
                dropped: pending_frames.push(
                    channel,
                    bytes,
                    settings.backlog_frames,
                    settings.queue_bytes,
                ),
            };
        }
        if to.addresses.is_empty() {
            return Route::Discard(DiscardReason::NoRoute);
        }
        let addresses = self.without_backoff(&to.addresses, Instant::now());
        if addresses.is_empty() {
            return Route::Discard(DiscardReason::Unreachable);
        }
        if self.dialing.len() >= MAX_DIALING {
            return Route::Discard(DiscardReason::BacklogFull);
        }
        if to.key.is_some() {
            addresses
                .iter()
                .for_each(|address| self.remember_address(*address));
        }
        let mut pending_frames = PendingFrames::default();
        pending_frames.push(
            channel,
            bytes,
            settings.backlog_frames,
            settings.queue_bytes,
        );
        self.dialing.insert(target, pending_frames);
        Route::Dial { target, addresses }
    }

    fn connected(&self, to: &Destination) -> Option<Arc<PeerConnection>> {
        match &to.key {
            Some(key) => self.preferred(key),
            None => {
                let peers = self.peers.iter().find(|(_, connections)| {
                    connections
                        .iter()
                        .any(|connection| to.addresses.contains(&connection.remote_address()))
                });
                peers.and_then(|(key, _)| self.preferred(key))
            }
        }
    }

    /// Returns the preferred connection to a peer.
    ///
    /// If there are several, both sides prefer the one that the node with the smaller key opened.
    /// So a simultaneous dial ends with one connection.
    fn preferred(&self, peer: &PublicKey) -> Option<Arc<PeerConnection>> {
        let connections = self.peers.get(peer)?;
        if let [only] = &connections[..] {
            return Some(only.clone());
        }
        let outgoing = connections.iter().find(|connection| connection.is_outgoing);
        // After an outage, the peer may have given up a connection that still seems open here.
        let incoming = connections
            .iter()
            .filter(|connection| !connection.is_outgoing);
        let incoming = incoming.min_by_key(|connection| connection.last_received.idle_time());
        let preferred = if self.own_key < *peer {
            outgoing.or(incoming)
        } else {
            incoming.or(outgoing)
        };
        preferred.cloned()
    }

    pub(super) fn is_connected(&self, target: &DialTarget) -> bool {
        match target {
            DialTarget::Key(key) => self.peers.contains_key(key),
            DialTarget::Address(at) => self
                .peers
                .values()
                .flatten()
                .any(|connection| connection.remote_address() == *at),
        }
    }

    fn remember_address(&mut self, address: SocketAddr) {
        if self.known_addresses.len() >= MAX_KNOWN_ADDRESSES {
            self.known_addresses.clear();
        }
        self.known_addresses.insert(canonical(address));
    }

    pub(super) fn is_known_address(&self, address: &SocketAddr) -> bool {
        self.known_addresses.contains(address)
    }

    /// Returns whether a connection to this peer can be added. If `max` connections are open, it
    /// must replace one with a lower priority.
    pub(super) fn has_capacity_for(
        &self,
        peer: &PublicKey,
        peer_priorities: &PeerPriorities,
        max: usize,
    ) -> bool {
        max.checked_sub(1)
            .is_some_and(|others| !self.exceeds(others, peer_priorities))
            || self.peers.contains_key(peer)
            || peer_priorities.of(peer) == PeerPriority::BehindNat
            || self.connection_to_close(peer, peer_priorities).is_some()
    }

    fn connection_to_close(
        &self,
        new_peer: &PublicKey,
        peer_priorities: &PeerPriorities,
    ) -> Option<Arc<PeerConnection>> {
        let others = self.peers.iter().filter(|(peer, _)| *peer != new_peer);
        let others = others.flat_map(|(peer, connections)| {
            let priority = peer_priorities.of(peer);
            connections
                .iter()
                .map(move |connection| (priority, connection.last_activity.idle_time(), connection))
        });
        connection_to_close(others, peer_priorities.of(new_peer)).cloned()
    }

    /// Adds a new connection. Returns `None` if the transport is closed. If more than `max`
    /// connections are open, those with the lowest priority are removed.
    pub(super) fn add(
        &mut self,
        connection: &Arc<PeerConnection>,
        peer_priorities: &PeerPriorities,
        max: usize,
    ) -> Option<AddedConnection> {
        if self.closed {
            return None;
        }
        let mut added = AddedConnection::default();
        let connections = self.peers.entry(connection.peer).or_default();
        added
            .obsolete
            .extend(connections.extract_if(.., |old| old.instance != connection.instance));
        if connections.len() >= MAX_PER_PEER {
            added.obsolete.push(connections.remove(0));
        }
        connections.push(connection.clone());
        let preferred = self
            .preferred(&connection.peer)
            .expect("a connection was just added");
        // Only the side that opened a connection closes it, because the other side may not know yet
        // that there are two.
        let not_preferred = self.peers[&connection.peer]
            .iter()
            .filter(|other| other.is_outgoing && !Arc::ptr_eq(other, &preferred));
        added.superseded.extend(not_preferred.cloned());
        let remote = connection.remote_address();
        self.note_answer(remote, round_trip(&connection.quic));
        self.remember_address(remote);
        while self.exceeds(max, peer_priorities)
            && let Some(lowest) = self.connection_to_close(&connection.peer, peer_priorities)
        {
            self.remove(&lowest);
            added.displaced.push(lowest);
        }
        for target in [
            DialTarget::Key(connection.peer),
            DialTarget::Address(remote),
        ] {
            added.pending_frames.extend(
                self.dialing
                    .get_mut(&target)
                    .map(PendingFrames::take)
                    .unwrap_or_default(),
            );
        }
        Some(added)
    }

    /// Removes a closed connection. Returns whether it was the last one to its peer, unless the
    /// transport is closed.
    pub(super) fn remove(&mut self, connection: &Arc<PeerConnection>) -> bool {
        let Some(connections) = self.peers.get_mut(&connection.peer) else {
            return false;
        };
        let before = connections.len();
        connections.retain(|other| !Arc::ptr_eq(other, connection));
        let was_last = connections.is_empty() && before > 0;
        if was_last {
            self.peers.remove(&connection.peer);
        }
        was_last && !self.closed
    }

    /// Returns whether there is no connection to the target although the transport is open.
    pub(super) fn is_lost(&self, target: &DialTarget) -> bool {
        !self.closed && !self.is_connected(target)
    }

    /// Ends a dial, and returns the frames that are still queued for it.
    pub(super) fn finish_dial(&mut self, target: &DialTarget) -> VecDeque<(Channel, Bytes)> {
        self.dialing
            .remove(target)
            .map(|mut pending_frames| pending_frames.take())
            .unwrap_or_default()
    }

    /// Starts or extends the backoff of an address that did not respond with the expected key.
    pub(super) fn start_backoff(&mut self, address: SocketAddr, settings: &TransportSettings) {
        let now = Instant::now();
        if self.backoffs.len() >= MAX_BACKOFFS {
            self.backoffs.retain(|_, backoff| backoff.until > now);
        }
        let failures = self
            .backoffs
            .get(&address)
            .map_or(0, |backoff| backoff.failures)
            .saturating_add(1);
        let delay = Backoff::new(settings.backoff_initial, settings.backoff_max)
            .with_jitter(50, 100)
            .delay_after(failures);
        if self.backoffs.len() < MAX_BACKOFFS || self.backoffs.contains_key(&address) {
            self.backoffs.insert(
                address,
                AddressBackoff {
                    failures,
                    until: now + delay,
                },
            );
        }
    }

    pub(super) fn end_backoffs(&mut self, addresses: &[SocketAddr]) {
        self.backoffs
            .retain(|address, _| !addresses.contains(address));
    }

    /// An address has responded after this time. Ends its backoff.
    pub(super) fn note_answer(&mut self, address: SocketAddr, round_trip: Duration) {
        self.backoffs.remove(&address);
        if round_trip < SLOW_ROUND_TRIP {
            self.round_trips.remove(&address);
            return;
        }
        if self.round_trips.len() >= MAX_KNOWN_ADDRESSES {
            self.round_trips.clear();
        }
        self.round_trips.insert(address, round_trip);
    }

    /// The round trip of the last handshake with an address. Zero if that was fast, or is unknown.
    pub(super) fn round_trip_at(&self, address: SocketAddr) -> Duration {
        self.round_trips.get(&address).copied().unwrap_or_default()
    }

    /// The round trip to a peer, or else the shortest one of any connection: the link of this host
    /// takes at most that long.
    pub(super) fn round_trip_to(&self, peer: &PublicKey) -> Duration {
        match self.preferred(peer) {
            Some(connection) => round_trip(&connection.quic),
            None => self
                .peers
                .values()
                .flatten()
                .map(|connection| round_trip(&connection.quic))
                .min()
                .unwrap_or_default(),
        }
    }

    /// Whether an address must respond to a path probe before it gets a handshake. The time between
    /// other handshakes doubles.
    pub(super) fn needs_path_probe(&self, address: SocketAddr) -> bool {
        let failures = self
            .backoffs
            .get(&address)
            .map_or(0, |backoff| backoff.failures);
        !failures.is_power_of_two() && !failures.is_multiple_of(MAX_DIALS_PER_HANDSHAKE)
    }

    fn without_backoff(&self, addresses: &[SocketAddr], now: Instant) -> Vec<SocketAddr> {
        addresses
            .iter()
            .copied()
            .filter(|address| {
                self.backoffs
                    .get(address)
                    .is_none_or(|backoff| backoff.until <= now)
            })
            .collect()
    }

    /// Closes the table. Returns the number of queued frames.
    pub(super) fn close(&mut self) -> usize {
        self.closed = true;
        self.dialing.values().map(PendingFrames::len).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(key: Option<u8>, addresses: &[&str]) -> Destination {
        let addresses = addresses.iter().map(|text| text.parse().unwrap()).collect();
        Destination {
            key: key.map(|number| PublicKey([number; 32])),
            addresses,
        }
    }

    fn route(connection_table: &mut ConnectionTable, to: &Destination) -> Route {
        connection_table.route(
            to,
            Channel::Ordered,
            Bytes::from_static(b"x"),
            &TransportSettings::default(),
        )
    }

    #[test]
    fn the_first_frame_starts_a_dial_and_later_ones_are_queued() {
        let mut connection_table = ConnectionTable::new(PublicKey([1; 32]));
        let peer = to(Some(2), &["127.0.0.1:1", "127.0.0.1:2"]);
        assert!(
            matches!(route(&mut connection_table, &peer), Route::Dial { addresses, .. } if addresses == peer.addresses)
        );
        assert!(matches!(
            route(&mut connection_table, &peer),
            Route::Queued { dropped: 0 }
        ));
        assert_eq!(
            connection_table
                .finish_dial(&DialTarget::Key(PublicKey([2; 32])))
                .len(),
            2
        );
        assert!(matches!(
            route(&mut connection_table, &peer),
            Route::Dial { .. }
        ));
    }

    #[test]
    fn without_an_address_there_is_no_route() {
        let mut connection_table = ConnectionTable::new(PublicKey([1; 32]));
        assert!(matches!(
            route(&mut connection_table, &to(Some(2), &[])),
            Route::Discard(DiscardReason::NoRoute)
        ));
        assert!(matches!(
            route(&mut connection_table, &to(None, &[])),
            Route::Discard(DiscardReason::NoRoute)
        ));
    }

    #[test]
    fn an_address_in_backoff_is_skipped() {
        let mut connection_table = ConnectionTable::new(PublicKey([1; 32]));
        let peer = to(Some(2), &["127.0.0.1:1", "127.0.0.1:2"]);
        let settings = TransportSettings {
            backoff_initial: Duration::from_secs(60),
            ..TransportSettings::default()
        };
        let settings = TransportSettings {
            backoff_max: Duration::from_secs(60),
            ..settings
        };
        connection_table.start_backoff(peer.addresses[0], &settings);
        assert!(
            matches!(route(&mut connection_table, &peer), Route::Dial { addresses, .. } if addresses == peer.addresses[1..])
        );
        connection_table.finish_dial(&DialTarget::Key(PublicKey([2; 32])));
        connection_table.start_backoff(peer.addresses[1], &settings);
        assert!(matches!(
            route(&mut connection_table, &peer),
            Route::Discard(DiscardReason::Unreachable)
        ));
    }

    #[test]
    fn the_number_of_dials_is_limited() {
        let mut connection_table = ConnectionTable::new(PublicKey([1; 32]));
        for port in 1..=MAX_DIALING {
            assert!(matches!(
                route(
                    &mut connection_table,
                    &to(None, &[&format!("127.0.0.1:{port}")])
                ),
                Route::Dial { .. }
            ));
        }
        let one_more = route(&mut connection_table, &to(None, &["127.0.0.2:1"]));
        assert!(matches!(
            one_more,
            Route::Discard(DiscardReason::BacklogFull)
        ));
        assert_eq!(
            one_more.outcome(),
            SendOutcome::NotSent,
            "a local limit says nothing about the peer"
        );
    }

    #[test]
    fn an_address_is_known_after_a_dial_by_key() {
        let mut connection_table = ConnectionTable::new(PublicKey([1; 32]));
        let peer = to(Some(2), &["127.0.0.1:1"]);
        let seed = to(None, &["127.0.0.1:2"]);
        route(&mut connection_table, &peer);
        route(&mut connection_table, &seed);
        assert!(
            connection_table.is_known_address(&peer.addresses[0])
                && !connection_table.is_known_address(&seed.addresses[0])
        );
    }

    #[test]
    fn a_closed_table_discards_all_frames() {
        let mut connection_table = ConnectionTable::new(PublicKey([1; 32]));
        route(&mut connection_table, &to(Some(2), &["127.0.0.1:1"]));
        assert_eq!(connection_table.close(), 1);
        assert!(matches!(
            route(&mut connection_table, &to(Some(2), &["127.0.0.1:1"])),
            Route::Discard(DiscardReason::Closed)
        ));
    }
}
