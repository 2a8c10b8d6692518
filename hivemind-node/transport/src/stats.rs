//! Counters of the transport. They include every frame and connection that it drops or refuses.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_core::frame::Channel;

/// Why a frame was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiscardReason {
    /// The node has neither a connection to the recipient nor an address to dial.
    NoRoute,
    /// The recipient could not be reached, now or a moment ago.
    Unreachable,
    /// Too many frames or dials are waiting.
    BacklogFull,
    /// The recipient reads more slowly than frames are sent.
    QueueFull,
    /// The frame is empty or too large.
    TooLarge,
    /// The connection was closed before the frame was sent.
    Closed,
    /// The [`PartitionFilter`](super::PartitionFilter) blocks the peer.
    Blocked,
}

impl DiscardReason {
    /// All variants, in the order of declaration. The counters use the same order.
    pub const ALL: [DiscardReason; 7] = [
        DiscardReason::NoRoute,
        DiscardReason::Unreachable,
        DiscardReason::BacklogFull,
        DiscardReason::QueueFull,
        DiscardReason::TooLarge,
        DiscardReason::Closed,
        DiscardReason::Blocked,
    ];

    /// Returns the name in the metrics.
    pub fn name(self) -> &'static str {
        match self {
            DiscardReason::NoRoute => "no_route",
            DiscardReason::Unreachable => "unreachable",
            DiscardReason::BacklogFull => "backlog_full",
            DiscardReason::QueueFull => "queue_full",
            DiscardReason::TooLarge => "too_large",
            DiscardReason::Closed => "closed",
            DiscardReason::Blocked => "blocked",
        }
    }
}

/// Why this node refused or closed a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConnectionRefusal {
    /// The peer has no certificate.
    NoCertificate,
    /// Another CA issued the peer's certificate, or the peer says so about ours.
    OtherCa,
    /// The handshake failed for another reason, or timed out. Examples are random data, another
    /// protocol, or a port scan.
    Handshake,
    /// The peer does not have the key that was dialed.
    OtherKey,
    /// The node connected to itself.
    SelfConnection,
    /// There are too many connections or handshakes. The peer is told that the node is busy, and
    /// retries soon.
    TooMany,
    /// The peer sent an invalid frame, for example a truncated one.
    Malformed,
    /// A client wants to enroll, but this node has no enrollment server.
    NotEnrolling,
    /// The nodes have no wire version in common.
    OtherVersion,
}

impl ConnectionRefusal {
    /// All variants, in the order of declaration. The counters use the same order.
    pub const ALL: [ConnectionRefusal; 9] = [
        ConnectionRefusal::NoCertificate,
        ConnectionRefusal::OtherCa,
        ConnectionRefusal::Handshake,
        ConnectionRefusal::OtherKey,
        ConnectionRefusal::SelfConnection,
        ConnectionRefusal::TooMany,
        ConnectionRefusal::Malformed,
        ConnectionRefusal::NotEnrolling,
        ConnectionRefusal::OtherVersion,
    ];

    /// Returns the name in the metrics.
    pub fn name(self) -> &'static str {
        match self {
            ConnectionRefusal::NoCertificate => "no_certificate",
            ConnectionRefusal::OtherCa => "other_ca",
            ConnectionRefusal::Handshake => "handshake",
            ConnectionRefusal::OtherKey => "other_key",
            ConnectionRefusal::SelfConnection => "self_connection",
            ConnectionRefusal::TooMany => "too_many",
            ConnectionRefusal::Malformed => "malformed",
            ConnectionRefusal::NotEnrolling => "not_enrolling",
            ConnectionRefusal::OtherVersion => "other_version",
        }
    }
}

/// Number of frames and their size, without the overhead of QUIC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FrameTraffic {
    /// Number of frames.
    pub frames: u64,
    /// Number of bytes.
    pub bytes: u64,
}

/// Traffic of each channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrafficByChannel {
    /// Traffic of [`Channel::Datagram`].
    pub datagram: FrameTraffic,
    /// Traffic of [`Channel::Ordered`].
    pub ordered: FrameTraffic,
    /// Traffic of [`Channel::Bulk`].
    pub bulk: FrameTraffic,
}

/// Counters since the start of the transport.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransportStats {
    /// Connections that are open now.
    pub open: usize,
    /// Connections that this node opened.
    pub dialed: u64,
    /// Connections that peers opened.
    pub accepted: u64,
    /// Dials that failed.
    pub dial_failures: u64,
    /// Dials that a busy peer refused. They are retried soon and do not count as failed.
    pub busy_peers: u64,
    /// Datagrams that were sent on a stream, because they were too large for the path.
    pub datagrams_by_stream: u64,
    /// Traffic to peers.
    pub sent: TrafficByChannel,
    /// Traffic from peers.
    pub received: TrafficByChannel,
    /// Number of dropped frames by reason. Reasons without frames are left out.
    pub discarded: BTreeMap<DiscardReason, u64>,
    /// Number of refused connections by reason. Reasons without connections are left out.
    pub refused: BTreeMap<ConnectionRefusal, u64>,
}

#[derive(Debug, Default)]
struct TrafficCounter {
    frames: AtomicU64,
    bytes: AtomicU64,
}

impl TrafficCounter {
    fn add(&self, bytes: usize) {
        self.frames.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    fn traffic(&self) -> FrameTraffic {
        FrameTraffic {
            frames: self.frames.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
        }
    }
}

#[derive(Debug, Default)]
struct ChannelTrafficCounters {
    datagram: TrafficCounter,
    ordered: TrafficCounter,
    bulk: TrafficCounter,
}

impl ChannelTrafficCounters {
    fn of(&self, channel: Channel) -> &TrafficCounter {
        match channel {
            Channel::Datagram => &self.datagram,
            Channel::Ordered => &self.ordered,
            Channel::Bulk => &self.bulk,
        }
    }

    fn traffic(&self) -> TrafficByChannel {
        TrafficByChannel {
            datagram: self.datagram.traffic(),
            ordered: self.ordered.traffic(),
            bulk: self.bulk.traffic(),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) dialed: AtomicU64,
    pub(super) accepted: AtomicU64,
    pub(super) dial_failures: AtomicU64,
    pub(super) busy_peers: AtomicU64,
    pub(super) datagrams_by_stream: AtomicU64,
    sent: ChannelTrafficCounters,
    received: ChannelTrafficCounters,
    discarded: [AtomicU64; DiscardReason::ALL.len()],
    refused: [AtomicU64; ConnectionRefusal::ALL.len()],
}

impl Counters {
    pub(super) fn sent(&self, channel: Channel, bytes: usize) {
        self.sent.of(channel).add(bytes);
    }

    pub(super) fn received(&self, channel: Channel, bytes: usize) {
        self.received.of(channel).add(bytes);
    }

    pub(super) fn discarded(&self, reason: DiscardReason, frames: usize) {
        self.discarded[reason as usize].fetch_add(frames as u64, Ordering::Relaxed);
    }

    pub(super) fn refused(&self, reason: ConnectionRefusal) {
        self.refused[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn stats(&self, open: usize) -> TransportStats {
        TransportStats {
            open,
            dialed: self.dialed.load(Ordering::Relaxed),
            accepted: self.accepted.load(Ordering::Relaxed),
            dial_failures: self.dial_failures.load(Ordering::Relaxed),
            busy_peers: self.busy_peers.load(Ordering::Relaxed),
            datagrams_by_stream: self.datagrams_by_stream.load(Ordering::Relaxed),
            sent: self.sent.traffic(),
            received: self.received.traffic(),
            discarded: nonzero_counts(&DiscardReason::ALL, &self.discarded),
            refused: nonzero_counts(&ConnectionRefusal::ALL, &self.refused),
        }
    }
}

fn nonzero_counts<K: Copy + Ord>(reasons: &[K], counts: &[AtomicU64]) -> BTreeMap<K, u64> {
    let counts = counts.iter().map(|count| count.load(Ordering::Relaxed));
    reasons
        .iter()
        .copied()
        .zip(counts)
        .filter(|(_, count)| *count > 0)
        .collect()
}
