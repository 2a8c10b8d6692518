//! The simulated network: decides which frames arrive, when they arrive, and which connections
//! break.
//!
//! It behaves like a QUIC transport:
//!
//! - Datagrams can be lost, duplicated and reordered.
//! - The ordered stream and the bulk stream of a pair of nodes each keep their order; loss delays
//!   them.
//! - Links have a bandwidth, and a full send queue drops frames (`bandwidth.rs`).
//! - A connection belongs to one start of each process. If one side stops, the other notices by a
//!   timeout. If it restarted, the other notices by a reset.
//! - A cut link drops frames silently, in one direction. Existing connections survive it; new ones
//!   cannot be opened.
//! - A held link sends its frames when it is released. So frames on other links overtake them.
//! - Nodes connect by handshakes, within the limits of the real transport (`dialer.rs`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;

use crate::bandwidth::{Bandwidth, Packet};
use crate::dialer::{Dialer, FailedDial, RouteOutcome, TransportLimits};
use crate::fault_profile::FaultProfile;
use crate::link_faults::{LinkFaults, NodeSet};
use crate::nat::Routers;

/// Size of each handshake flight, in bytes. Certificates need more than one packet.
const HANDSHAKE_BYTES: usize = 1_800;

/// A connection without frames for this time is closed if another peer needs its place.
const MIN_IDLE_TIME: Duration = Duration::from_millis(500);
/// Average pause before a node dials a busy peer again.
const BUSY_RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The index of a simulated node in the world. It stays the same when the process restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(pub u32);

impl Slot {
    /// Returns the slot as an index into a list of nodes.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// What happens to a frame that is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The frame arrives. A datagram may arrive twice.
    Arrives {
        /// Time of arrival.
        first: Time,
        /// Time of the second arrival of a duplicated datagram.
        duplicate: Option<Time>,
    },
    /// The frame is lost, and no one is notified.
    Lost,
    /// The frame is lost. At this time, the sender learns that the connection broke.
    ConnectionBreaks(Time),
    /// There is no connection to the recipient.
    NoConnection(RouteOutcome),
}

/// The recipient of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recipient {
    /// Slot of the recipient.
    pub slot: Slot,
    /// True if the sender addressed the node by its key, and not only by its address.
    pub by_key: bool,
}

/// The response of a node to the first message of a handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandshakeResponse {
    /// The node refuses because it is at a limit.
    Refused,
    /// The handshake continues after this delay.
    Accepted(Duration),
}

/// One side's state of a connection.
#[derive(Clone, Copy, Debug)]
struct ConnectionState {
    /// Boot count of the process at the other side.
    peer_boot_count: u32,
    /// Time at which the handshake is complete. Nothing arrives earlier.
    ready_at: Time,
    /// Arrival time of the last frame on the ordered stream.
    last_ordered_at: Time,
    /// Arrival time of the last frame on the bulk stream.
    last_bulk_at: Time,
    /// Time at which the connection breaks, once a frame could not be delivered. Until then all
    /// further frames are lost.
    breaks_at: Option<Time>,
    /// Time of the last frame, in either direction.
    last_used_at: Time,
    /// It was found to be too important to make room for others.
    is_essential: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Endpoint {
    /// Boot count of the running process.
    boot_count: Option<u32>,
    isolated: bool,
}

/// The network between all nodes of a world.
#[derive(Debug)]
pub struct Network {
    profile: FaultProfile,
    rng: Rng,
    endpoints: Vec<Endpoint>,
    /// The connections of each node, by peer. One map for all pairs would be slow.
    connections: Vec<BTreeMap<Slot, ConnectionState>>,
    dialers: Vec<Dialer>,
    limits: TransportLimits,
    pub(crate) link_faults: LinkFaults,
    pub(crate) routers: Routers,
    pub(crate) bandwidth: Bandwidth,
}

impl Network {
    /// Creates a network without nodes.
    pub fn new(profile: FaultProfile, rng: Rng) -> Self {
        let limits = TransportLimits::default();
        let link_faults = LinkFaults::default();
        Network {
            profile,
            rng,
            endpoints: Vec::new(),
            connections: Vec::new(),
            dialers: Vec::new(),
            limits,
            link_faults,
            routers: Routers::default(),
            bandwidth: Bandwidth::default(),
        }
    }

    /// Adds a node without a process.
    pub fn add(&mut self) {
        self.endpoints.push(Endpoint::default());
        self.connections.push(BTreeMap::new());
        self.dialers.push(Dialer::default());
    }

    /// Records that the process in `slot` has started.
    pub fn process_started(&mut self, slot: Slot, boot_count: u32) {
        self.endpoints[slot.index()].boot_count = Some(boot_count);
    }

    /// Records that the process in `slot` has stopped. Its peers notice later.
    pub fn process_stopped(&mut self, slot: Slot) {
        self.endpoints[slot.index()].boot_count = None;
        self.connections[slot.index()].clear();
        self.dialers[slot.index()] = Dialer::default();
        self.bandwidth.process_stopped(slot);
    }

    /// Returns whether the process with this boot count still runs.
    pub fn is_up(&self, slot: Slot, boot_count: u32) -> bool {
        self.endpoints
            .get(slot.index())
            .is_some_and(|peer| peer.boot_count == Some(boot_count))
    }

    /// Changes the behaviour of all links.
    pub fn set_profile(&mut self, profile: FaultProfile) {
        self.profile = profile;
    }

    /// Changes the limits of all nodes, and closes the least recently used connections above them.
    pub fn set_limits(&mut self, limits: TransportLimits) {
        self.limits = limits;
        for slot in (0..self.connections.len() as u32).map(Slot) {
            let counted = self.connections[slot.index()]
                .iter()
                .filter(|(peer, _)| !self.routers.hides(**peer));
            let by_use: BTreeSet<_> = counted
                .map(|(peer, connection)| (connection.last_used_at, *peer))
                .collect();
            for (_, peer) in by_use.into_iter().rev().skip(limits.max_connections) {
                self.remove_connection(slot, peer);
                self.remove_connection(peer, slot);
            }
        }
    }

    /// Isolates a node from all others.
    pub fn isolate(&mut self, slot: Slot) {
        if !std::mem::replace(&mut self.endpoints[slot.index()].isolated, true) {
            self.cut(NodeSet::of(&[slot]), NodeSet::All);
            self.cut(NodeSet::All, NodeSet::of(&[slot]));
        }
    }

    /// Returns whether a node is isolated.
    pub fn is_isolated(&self, slot: Slot) -> bool {
        self.endpoints[slot.index()].isolated
    }

    /// Cuts all links from one set of nodes to another.
    pub fn cut(&mut self, from: NodeSet, to: NodeSet) {
        self.link_faults.cut(from, to);
    }

    /// Adds packet loss to all links from one set of nodes to another, in parts per million.
    pub fn add_loss(&mut self, from: NodeSet, to: NodeSet, loss_ppm: u32) {
        self.link_faults.add_loss(from, to, loss_ppm);
    }

    /// Holds the frames from one node to another until a time.
    pub fn hold(&mut self, from: Slot, to: Slot, until: Time) {
        self.link_faults.hold(from, to, until);
    }

    /// Ends all link faults.
    pub fn heal(&mut self, now: Time) {
        for peer in &mut self.endpoints {
            peer.isolated = false;
        }
        self.link_faults.heal(now);
        self.bandwidth.heal();
    }

    /// See [`LinkFaults::last_disconnected`].
    pub fn last_disconnected(&self, one: Slot, other: Slot, now: Time) -> Option<Time> {
        self.link_faults
            .last_disconnected(one, other, now)
            .max(self.link_faults.sites.repaired_at(one, other))
    }

    /// Returns whether `from` believes that it has a connection to `to`.
    pub fn is_connected(&self, from: Slot, to: Slot) -> bool {
        self.connections[from.index()].contains_key(&to)
    }

    /// Returns whether the connection from `from` to `to` has broken by `now`. False if a new
    /// connection has replaced the broken one.
    pub fn has_broken(&self, now: Time, from: Slot, to: Slot) -> bool {
        self.connections[from.index()]
            .get(&to)
            .is_none_or(|connection| {
                connection
                    .breaks_at
                    .is_some_and(|breaks_at| breaks_at <= now)
            })
    }

    /// Removes `from`'s side of a broken connection.
    pub fn remove_connection(&mut self, from: Slot, to: Slot) {
        self.connections[from.index()].remove(&to);
    }

    /// Returns the boot count of the process that a frame would reach, or `None` if the link is cut
    /// or a process is down.
    fn reachable_process(&self, from: Slot, to: Slot) -> Option<u32> {
        if self.link_faults.is_cut(from, to) || self.endpoints[from.index()].boot_count.is_none() {
            return None;
        }
        self.endpoints[to.index()].boot_count
    }

    /// Returns whether `from` has a connection on which its packets reach `to`.
    pub(crate) fn carries(&self, from: Slot, to: Slot) -> bool {
        let Some(connection) = self.connections[from.index()].get(&to) else {
            return false;
        };
        connection.breaks_at.is_none()
            && self.reachable_process(from, to) == Some(connection.peer_boot_count)
    }

    /// Sends the next packet that waits for a slow link.
    pub(crate) fn send_packet(&mut self, now: Time, from: Slot, to: Slot) -> Option<Packet> {
        let mut packet = self.bandwidth.send_packet(now, from, to, &mut self.rng)?;
        // Progress needs packets in one direction, and acknowledgments in the other.
        packet.reports_progress &= self.last_disconnected(from, to, now) != Some(now);
        self.mark_used(now, from, to);
        self.mark_used(now, to, from);
        Some(packet)
    }

    /// Sends a frame on the connection between two nodes. Without one, the frame waits; see
    /// [`Delivery::NoConnection`].
    pub fn send(
        &mut self,
        now: Time,
        from: Slot,
        recipient: Recipient,
        channel: Channel,
        bytes: &Bytes,
    ) -> Delivery {
        match self.bandwidth.start_fast(
            now,
            (from, recipient.slot, channel),
            bytes.len(),
            self.profile.byte_nanos,
        ) {
            Some(start) => self.send_at(now, start, from, recipient, channel, bytes),
            None => Delivery::Lost,
        }
    }

    /// Like [`Network::send`], for a frame that leaves its send queue at `start`.
    pub(crate) fn send_at(
        &mut self,
        now: Time,
        start: Time,
        from: Slot,
        recipient: Recipient,
        channel: Channel,
        bytes: &Bytes,
    ) -> Delivery {
        let to = recipient.slot;
        // A sender that is not notified of the break opens a new connection all the same.
        let is_usable = |connection: &&ConnectionState| {
            connection
                .breaks_at
                .is_none_or(|breaks_at| now <= breaks_at)
        };
        let Some(connection) = self.connections[from.index()]
            .get(&to)
            .filter(is_usable)
            .copied()
        else {
            return Delivery::NoConnection(self.dialers[from.index()].route(
                now,
                to,
                recipient.by_key,
                (channel, bytes),
                &self.limits,
            ));
        };
        if !self.passes_nat(now, from, to) {
            return Delivery::Lost;
        }
        if let Some(breaks_at) = connection.breaks_at {
            // A process that has restarted there does not know this connection, and resets it
            // before the timeout.
            let reset = now + self.round_trip(from, to);
            let is_reset = reset < breaks_at
                && self.reachable_process(from, to).is_some()
                && self.reachable_process(to, from).is_some();
            if !is_reset {
                return Delivery::Lost;
            }
            self.connections[from.index()].insert(
                to,
                ConnectionState {
                    breaks_at: Some(reset),
                    ..connection
                },
            );
            return Delivery::ConnectionBreaks(reset);
        }
        let breaks_at = match self.reachable_process(from, to) {
            Some(boot_count)
                if boot_count == connection.peer_boot_count && self.mark_used(now, to, from) =>
            {
                return self.deliver(
                    start,
                    from,
                    to,
                    ConnectionState {
                        last_used_at: now,
                        ..connection
                    },
                    channel,
                    bytes.len(),
                );
            }
            // The reset cannot get through, so the connection times out.
            Some(_) if self.link_faults.is_cut(to, from) => now + self.profile.idle_timeout,
            // The restarted process does not know this connection, and resets it (RFC 9000 section
            // 10.3).
            Some(_) => now + self.round_trip(from, to),
            None if self.link_faults.is_cut(from, to) => return Delivery::Lost,
            None => now + self.profile.idle_timeout,
        };
        self.connections[from.index()].insert(
            to,
            ConnectionState {
                breaks_at: Some(breaks_at),
                ..connection
            },
        );
        Delivery::ConnectionBreaks(breaks_at)
    }

    fn passes_nat(&mut self, now: Time, from: Slot, to: Slot) -> bool {
        self.link_faults.sites.are_together(from, to) || self.routers.pass(now, from, to)
    }

    /// Records a frame at the receiving side of a connection. Returns false if that side has no
    /// connection and is not opening one. The side that responded to a handshake has the connection
    /// first.
    fn mark_used(&mut self, now: Time, slot: Slot, peer: Slot) -> bool {
        match self.connections[slot.index()].get_mut(&peer) {
            Some(connection) => {
                connection.last_used_at = now;
                true
            }
            None => self.dialers[slot.index()].is_dialing(peer),
        }
    }

    /// Returns the dialer of a node.
    pub fn dialer(&mut self, slot: Slot) -> &mut Dialer {
        &mut self.dialers[slot.index()]
    }

    /// Starts the next connection attempt of a node. Returns the peer and the attempt's number.
    pub fn start_dial(&mut self, slot: Slot) -> Option<(Slot, u64)> {
        self.dialers[slot.index()].start_next(&self.limits)
    }

    /// Returns the time limit of a handshake. It grows by four round trips of slow links.
    pub fn connect_timeout(&self, from: Slot, to: Slot) -> Duration {
        self.profile.connect_timeout + self.bandwidth.delay(from, to) * 8
    }

    /// Returns when a handshake message arrives that is sent now, or `None` if it is lost.
    pub fn handshake_arrival(&mut self, now: Time, from: Slot, to: Slot) -> Option<Time> {
        if self.reachable_process(from, to).is_none() || !self.passes_nat(now, from, to) {
            return None;
        }
        Some(now + self.stream_latency(from, to, HANDSHAKE_BYTES))
    }

    /// Handles the first message of a handshake from another node.
    pub fn answer_handshake(&mut self, now: Time, slot: Slot, from: Slot) -> HandshakeResponse {
        let deadline = now + self.connect_timeout(from, slot);
        if !self.dialers[slot.index()].accept_handshake(now, from, deadline, &self.limits) {
            return HandshakeResponse::Refused;
        }
        let is_busy = self.dialers[slot.index()].is_busy(&self.limits);
        HandshakeResponse::Accepted(if is_busy {
            self.round_trip(slot, from)
        } else {
            Duration::ZERO
        })
    }

    /// Opens a node's side of a connection. No frame arrives before `ready_at`.
    pub fn connect(&mut self, slot: Slot, peer: Slot, ready_at: Time) {
        let peer_boot_count = self.endpoints[peer.index()].boot_count.unwrap_or_default();
        let before = self.connections[slot.index()]
            .get(&peer)
            .filter(|connection| {
                connection.peer_boot_count == peer_boot_count && connection.breaks_at.is_none()
            });
        let last_ordered_at = before.map_or(ready_at, |connection| {
            connection.last_ordered_at.max(ready_at)
        });
        let last_bulk_at =
            before.map_or(ready_at, |connection| connection.last_bulk_at.max(ready_at));
        let connections = &mut self.connections[slot.index()];
        connections.insert(
            peer,
            ConnectionState {
                peer_boot_count,
                ready_at,
                last_ordered_at,
                last_bulk_at,
                breaks_at: None,
                last_used_at: ready_at,
                is_essential: false,
            },
        );
    }

    /// Closes idle connections until a node has room for one to `peer`. Returns whether it has.
    pub fn free_connection_slot(
        &mut self,
        now: Time,
        slot: Slot,
        peer: Slot,
        is_essential: impl Fn(Slot) -> bool,
    ) -> bool {
        let connections = &self.connections[slot.index()];
        if connections.len() < self.limits.max_connections
            || connections.contains_key(&peer)
            || self.routers.hides(peer)
        {
            return true;
        }
        let count = connections
            .keys()
            .filter(|other| !self.routers.hides(**other))
            .count();
        for _ in self.limits.max_connections..=count {
            let connections = &mut self.connections[slot.index()];
            let (other, used_at) = loop {
                let closable = connections
                    .iter_mut()
                    .filter(|(_, connection)| !connection.is_essential);
                let Some((&other, oldest)) =
                    closable.min_by_key(|(_, connection)| connection.last_used_at)
                else {
                    return false;
                };
                oldest.is_essential = self.routers.hides(other) || is_essential(other);
                if !oldest.is_essential {
                    break (other, oldest.last_used_at);
                }
            };
            if now.since(used_at) < MIN_IDLE_TIME && !is_essential(peer) {
                return false;
            }
            self.remove_connection(slot, other);
            self.remove_connection(other, slot);
        }
        true
    }

    /// Gives up a connection attempt.
    pub fn give_up(&mut self, now: Time, slot: Slot, peer: Slot) -> FailedDial {
        self.dialers[slot.index()].give_up(now, peer, &self.limits, &mut self.rng)
    }

    /// Returns a random pause until a busy peer is dialed again.
    pub fn busy_retry_pause(&mut self) -> Duration {
        BUSY_RETRY_PAUSE / 2 + self.rng.duration_below(BUSY_RETRY_PAUSE)
    }

    fn round_trip(&mut self, from: Slot, to: Slot) -> Duration {
        self.stream_latency(from, to, 0) + self.stream_latency(to, from, 0)
    }

    fn stream_latency(&mut self, from: Slot, to: Slot, length: usize) -> Duration {
        self.bandwidth.delay(from, to)
            + self.profile.stream_latency(
                length,
                self.link_faults.loss_ppm(from, to),
                &mut self.rng,
            )
    }

    fn deliver(
        &mut self,
        start: Time,
        from: Slot,
        to: Slot,
        connection: ConnectionState,
        channel: Channel,
        length: usize,
    ) -> Delivery {
        let start = start
            .max(connection.ready_at)
            .max(self.link_faults.held_until(from, to));
        match channel {
            Channel::Datagram => {
                if self
                    .profile
                    .draw_loss(self.link_faults.loss_ppm(from, to), &mut self.rng)
                {
                    return Delivery::Lost;
                }
                let first = start
                    + self.bandwidth.delay(from, to)
                    + self.profile.latency(length, &mut self.rng);
                let twice = self.profile.duplicate_ppm > 0
                    && self.rng.chance_ppm(self.profile.duplicate_ppm);
                let duplicate = twice.then(|| first + self.profile.latency(length, &mut self.rng));
                Delivery::Arrives { first, duplicate }
            }
            Channel::Ordered => {
                let first =
                    (start + self.stream_latency(from, to, length)).max(connection.last_ordered_at);
                self.connections[from.index()].insert(
                    to,
                    ConnectionState {
                        last_ordered_at: first,
                        ..connection
                    },
                );
                Delivery::Arrives {
                    first,
                    duplicate: None,
                }
            }
            Channel::Bulk => {
                let first =
                    (start + self.stream_latency(from, to, length)).max(connection.last_bulk_at);
                self.connections[from.index()].insert(
                    to,
                    ConnectionState {
                        last_bulk_at: first,
                        ..connection
                    },
                );
                Delivery::Arrives {
                    first,
                    duplicate: None,
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault_profile::FaultLevel;

    const A: Slot = Slot(0);
    const B: Slot = Slot(1);

    /// Two nodes with a connection between them.
    fn pair(faults: FaultLevel) -> Network {
        let mut network = Network::new(faults.profile(), Rng::new(1));
        for slot in [A, B] {
            network.add();
            network.process_started(slot, 1);
        }
        connect_both(&mut network, millis(0));
        network
    }

    fn connect_both(network: &mut Network, now: Time) {
        network.connect(A, B, now);
        network.connect(B, A, now);
    }

    fn send(network: &mut Network, now: Time, from: Slot, to: Slot, channel: Channel) -> Delivery {
        network.send(
            now,
            from,
            Recipient {
                slot: to,
                by_key: true,
            },
            channel,
            &Bytes::from_static(&[0; 100]),
        )
    }

    fn millis(count: u64) -> Time {
        Time::from_origin(Duration::from_millis(count))
    }

    #[test]
    fn the_ordered_stream_keeps_its_order_under_loss_and_datagrams_do_not() {
        let mut network = pair(FaultLevel::Lan);
        let mut last = Time::ZERO;
        let mut lost = 0;
        let mut twice = 0;
        let mut overtaken = 0;
        let mut newest = Time::ZERO;
        for step in 0..20_000 {
            let now = Time::from_origin(Duration::from_micros(100 * step));
            match send(&mut network, now, A, B, Channel::Ordered) {
                Delivery::Arrives {
                    first,
                    duplicate: None,
                } if first >= last => last = first,
                other => panic!("the stream lost its order: {other:?} after {last:?}"),
            }
            match send(&mut network, now, A, B, Channel::Datagram) {
                Delivery::Arrives { first, duplicate } => {
                    twice += u32::from(duplicate.is_some());
                    overtaken += u32::from(first < newest);
                    newest = newest.max(first);
                }
                Delivery::Lost => lost += 1,
                other => panic!("{other:?}"),
            }
        }
        assert!((100..400).contains(&lost), "1 % of 20,000 lost: {lost}");
        assert!(
            twice > 0 && overtaken > 0,
            "{twice} doubled, {overtaken} overtaken"
        );
    }

    #[test]
    fn a_connection_to_a_dead_peer_breaks_once_after_the_timeout() {
        let mut network = pair(FaultLevel::None);
        network.process_stopped(B);
        assert_eq!(
            send(&mut network, millis(10), A, B, Channel::Ordered),
            Delivery::ConnectionBreaks(millis(30_010))
        );
        assert_eq!(
            send(&mut network, millis(20), A, B, Channel::Ordered),
            Delivery::Lost
        );
        network.remove_connection(A, B);
        assert!(!network.is_connected(A, B));
        assert_eq!(
            send(&mut network, millis(30), A, B, Channel::Ordered),
            Delivery::NoConnection(RouteOutcome::Queued { starts_dial: true })
        );
    }

    #[test]
    fn a_restarted_peer_resets_the_old_connection_at_once() {
        let mut network = pair(FaultLevel::None);
        network.process_stopped(B);
        network.process_started(B, 2);
        let Delivery::ConnectionBreaks(at) = send(&mut network, millis(10), A, B, Channel::Ordered)
        else {
            panic!("the old connection still works")
        };
        assert!(at < millis(20));
        network.remove_connection(A, B);
        connect_both(&mut network, millis(20));
        assert!(matches!(
            send(&mut network, millis(20), A, B, Channel::Ordered),
            Delivery::Arrives { .. }
        ));
    }

    #[test]
    fn a_peer_that_comes_back_resets_a_connection_that_was_failing() {
        let mut network = pair(FaultLevel::None);
        network.process_stopped(B);
        assert_eq!(
            send(&mut network, millis(10), A, B, Channel::Ordered),
            Delivery::ConnectionBreaks(millis(30_010))
        );
        network.process_started(B, 2);
        let Delivery::ConnectionBreaks(reset) =
            send(&mut network, millis(20), A, B, Channel::Ordered)
        else {
            panic!("no reset")
        };
        assert!(
            reset < millis(30)
                && !network.has_broken(millis(20), A, B)
                && network.has_broken(reset, A, B)
        );
        network.remove_connection(A, B);
        connect_both(&mut network, millis(30));
        assert!(
            !network.has_broken(millis(30_010), A, B),
            "the timeout belonged to the previous connection"
        );
    }

    #[test]
    fn a_new_connection_is_opened_after_an_unreported_break() {
        let mut network = pair(FaultLevel::None);
        network.process_stopped(B);
        network.process_started(B, 2);
        let Delivery::ConnectionBreaks(at) = send(&mut network, millis(10), A, B, Channel::Ordered)
        else {
            panic!("the old connection still works")
        };
        assert_eq!(
            send(&mut network, at, A, B, Channel::Ordered),
            Delivery::Lost
        );
        let later = send(
            &mut network,
            at + Duration::from_millis(1),
            A,
            B,
            Channel::Ordered,
        );
        assert_eq!(
            later,
            Delivery::NoConnection(RouteOutcome::Queued { starts_dial: true })
        );
    }

    #[test]
    fn an_isolated_node_keeps_its_connections() {
        let mut network = pair(FaultLevel::None);
        network.isolate(A);
        assert_eq!(
            send(&mut network, millis(3), A, B, Channel::Ordered),
            Delivery::Lost
        );
        assert_eq!(network.handshake_arrival(millis(3), B, A), None);
        network.heal(millis(4));
        assert!(
            matches!(
                send(&mut network, millis(4), A, B, Channel::Ordered),
                Delivery::Arrives { .. }
            ),
            "the connection still exists"
        );
    }

    #[test]
    fn a_held_link_delivers_its_frames_in_order_after_its_release() {
        let mut network = pair(FaultLevel::None);
        network.hold(A, B, millis(500));
        let mut arrival = |from, to| match send(&mut network, millis(9), from, to, Channel::Ordered)
        {
            Delivery::Arrives { first, .. } => first,
            other => panic!("{other:?}"),
        };
        let first = arrival(A, B);
        let second = arrival(A, B);
        let opposite = arrival(B, A);
        assert!(opposite < millis(20) && millis(500) < first && first <= second);
        assert_eq!(
            [100, 900].map(|now| network.last_disconnected(B, A, millis(now))),
            [Some(millis(100)), Some(millis(500))]
        );
    }

    #[test]
    fn a_one_way_cut_stops_one_direction() {
        let mut network = pair(FaultLevel::None);
        network.cut(NodeSet::of(&[A]), NodeSet::of(&[B]));
        assert_eq!(
            send(&mut network, millis(9), A, B, Channel::Datagram),
            Delivery::Lost
        );
        assert!(matches!(
            send(&mut network, millis(9), B, A, Channel::Datagram),
            Delivery::Arrives { .. }
        ));
        assert!(
            network.handshake_arrival(millis(9), A, B).is_none()
                && network.handshake_arrival(millis(9), B, A).is_some()
        );
    }

    #[test]
    fn a_reset_that_is_lost_becomes_a_timeout() {
        let mut network = pair(FaultLevel::None);
        network.process_stopped(B);
        network.process_started(B, 2);
        network.cut(NodeSet::of(&[B]), NodeSet::of(&[A]));
        assert_eq!(
            send(&mut network, millis(10), A, B, Channel::Ordered),
            Delivery::ConnectionBreaks(millis(30_010))
        );
    }
}
