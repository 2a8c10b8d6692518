//! Settings of the transport.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::wire::feature::FeatureName;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use super::hello::WireVersions;

/// Settings of the transport. Timeouts grow with the measured round trip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransportSettings {
    /// Time without packets after which a connection is closed. No keep-alives are sent. Default:
    /// 150 s, which is three rounds of probes through a full neighborhood of 48 members, one per
    /// second.
    ///
    /// A higher value keeps rarely used connections, at about 40 KB each. A value below one round
    /// forces a new connection for each probe.
    pub idle_timeout: Duration,
    /// Timeout of each step of a handshake. Default: 3 s. Round trips of up to twice this time
    /// work. A lower value tries the next address sooner.
    pub handshake_timeout: Duration,
    /// Time without progress after which an incomplete frame closes its connection. Default: 10 s.
    /// A higher value tolerates longer outages. A lower value frees the memory of stalled frames
    /// sooner.
    pub frame_timeout: Duration,
    /// Maximum number of received events in the inbox. Default: 1,024. If the inbox is full, the
    /// node stops receiving, which slows its peers down.
    pub inbox: usize,
    /// Maximum size of the received frames in the inbox, in bytes. Default: 64 MiB, which is 16
    /// frames of the maximum size. A higher value costs memory, which any member can fill.
    pub inbox_bytes: usize,
    /// Maximum number of frames that wait for one dial. Default: 64. The oldest datagram is dropped
    /// first.
    pub backlog_frames: usize,
    /// Maximum size of the frames that wait for one connection, in bytes per channel. Default: 8
    /// MiB. A higher value allows longer bursts to a slow peer. A lower value saves memory.
    pub queue_bytes: usize,
    /// Maximum number of connections. Default: 512. If there are more, idle connections and those
    /// with a low priority are closed. Each connection costs about 40 KB. Those of members behind
    /// NAT do not count.
    pub max_connections: usize,
    /// Maximum number of concurrent incoming handshakes, separately for known peers and for other
    /// addresses. Default: 64. If half of the slots are in use, clients must validate their address
    /// (QUIC Retry, RFC 9000 section 8.1.2).
    pub max_handshakes: usize,
    /// Maximum number of concurrent dials. Default: 128. Others wait. A voter dials up to 96 dead
    /// members at a time, so a lower value delays its dials of the running ones.
    pub max_dials: usize,
    /// Limit for the concurrent handshakes of all nodes in this process, for applications that run
    /// many nodes. Default: none.
    pub shared_handshake_limit: Option<HandshakeLimit>,
    /// Backoff of an address that did not respond. It doubles with each failure, with jitter.
    /// Default: 100 ms. A higher value reduces traffic. A lower value finds a returning peer
    /// sooner.
    pub backoff_initial: Duration,
    /// Maximum backoff of an address. Default: 2 s. An address that stays silent mostly gets small
    /// probes instead of handshakes.
    pub backoff_max: Duration,
    /// Wire versions that the node announces to peers. Default: those of this build. Change it only
    /// in tests of an upgrade, because the node cannot decode other versions.
    pub wire: WireVersions,
    /// Optional features that the node announces to peers. Default: none. A node sets the features
    /// of its own settings here.
    pub features: BTreeSet<FeatureName>,
}

impl TransportSettings {
    /// The time for which both sides continue a handshake that has begun.
    pub(super) fn max_handshake_time(&self) -> Duration {
        self.handshake_timeout.saturating_mul(5)
    }
}

impl Default for TransportSettings {
    fn default() -> Self {
        TransportSettings {
            idle_timeout: Duration::from_secs(150),
            handshake_timeout: Duration::from_secs(3),
            frame_timeout: Duration::from_secs(10),
            inbox: 1024,
            inbox_bytes: 64 << 20,
            backlog_frames: 64,
            queue_bytes: 8 << 20,
            max_connections: 512,
            max_handshakes: 64,
            max_dials: 128,
            shared_handshake_limit: None,
            backoff_initial: Duration::from_millis(100),
            backoff_max: Duration::from_secs(2),
            wire: WireVersions::OWN,
            features: BTreeSet::new(),
        }
    }
}

/// Limits the concurrent handshakes of all nodes in one process. Without a limit, hundreds of nodes
/// on a few cores would start thousands of handshakes, which would all time out. Clones share the
/// limit.
#[derive(Clone, Debug)]
pub struct HandshakeLimit(Arc<Semaphore>);

/// After this time, a handshake no longer counts for the limit, because it waits for the peer and
/// not for this process.
const MAX_COUNTED_TIME: Duration = Duration::from_millis(200);
/// Interval at which a handshake checks whether this process is busy.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

impl HandshakeLimit {
    /// Allows this many concurrent handshakes. A handshake that takes longer than 200 ms no longer
    /// counts. Time in which the process is busy is not included, so a busy process does not start
    /// more and more handshakes.
    pub fn new(handshakes: usize) -> Self {
        HandshakeLimit(Arc::new(Semaphore::new(handshakes.max(1))))
    }

    pub(super) async fn acquire(&self) -> OwnedSemaphorePermit {
        self.0
            .clone()
            .acquire_owned()
            .await
            .expect("the semaphore is never closed")
    }

    /// Returns when a handshake no longer counts. A process is busy if its timers are late.
    pub(super) async fn wait_until_uncounted() {
        let mut counted = Duration::ZERO;
        while counted < MAX_COUNTED_TIME {
            let started = Instant::now();
            tokio::time::sleep(CHECK_INTERVAL).await;
            if started.elapsed() < 2 * CHECK_INTERVAL {
                counted += CHECK_INTERVAL;
            }
        }
    }
}

impl PartialEq for HandshakeLimit {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for HandshakeLimit {}
