//! Limits the number of concurrent enrollment connections, and the number of connections per source
//! and minute.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::net::{FairSlotPool, PoolSlot, source_network};
use hivemind_core::ids::PublicKey;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Maximum number of concurrent connections of members, and the same number of other clients. So
/// other clients never block members that renew their certificates.
pub(crate) const MAX_CONCURRENT_CONNECTIONS: usize = 12;
const MAX_CONCURRENT_PER_SOURCE: usize = 4;
/// Maximum number of connections from one source in one [`WINDOW`]. This suffices to set up a rack
/// of machines behind one address.
const MAX_CONNECTIONS_PER_WINDOW: u32 = 60;
const WINDOW: Duration = Duration::from_secs(60);
/// Maximum number of counted sources. If there are more, the oldest count is discarded.
const MAX_SOURCES: usize = 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ConnectionSource {
    /// A client that is not a member, identified by its network.
    Network(IpAddr),
    /// A member of the cluster, identified by the key of its certificate.
    Member(PublicKey),
}

/// Permission to handle a connection. Dropping it makes room for another one.
pub(super) type ConnectionPermit = PoolSlot<ConnectionSource>;

/// The limits of one enrollment server. Clones share the counts.
#[derive(Clone, Debug)]
pub(super) struct ConnectionLimiter {
    others: FairSlotPool<ConnectionSource>,
    members: FairSlotPool<ConnectionSource>,
    counts: Arc<Mutex<BTreeMap<ConnectionSource, Count>>>,
}

/// Number of connections from a source since the start of its window.
#[derive(Clone, Copy, Debug)]
struct Count {
    since: Instant,
    connections: u32,
}

impl Default for ConnectionLimiter {
    fn default() -> Self {
        let pool = || FairSlotPool::new(MAX_CONCURRENT_CONNECTIONS, MAX_CONCURRENT_PER_SOURCE);
        ConnectionLimiter {
            others: pool(),
            members: pool(),
            counts: Arc::default(),
        }
    }
}

impl ConnectionLimiter {
    /// Returns a permit if the source is within its limits. Never waits.
    pub(super) fn try_acquire(
        &self,
        source: ConnectionSource,
        now: Instant,
    ) -> Option<ConnectionPermit> {
        let (pool, source) = match source {
            ConnectionSource::Network(address) => (
                &self.others,
                ConnectionSource::Network(source_network(address)),
            ),
            ConnectionSource::Member(_) => (&self.members, source),
        };
        let permit = pool.try_acquire(source)?;
        self.count(source, now).then_some(permit)
    }

    /// Counts a connection. Returns `false` if the source has reached its limit.
    fn count(&self, source: ConnectionSource, now: Instant) -> bool {
        let mut counts = self.counts.lock();
        if counts.len() >= MAX_SOURCES && !counts.contains_key(&source) {
            let oldest = counts
                .iter()
                .min_by_key(|(_, count)| count.since)
                .map(|(source, _)| *source);
            oldest.and_then(|oldest| counts.remove(&oldest));
        }
        let count = counts.entry(source).or_insert(Count {
            since: now,
            connections: 0,
        });
        if now.saturating_duration_since(count.since) >= WINDOW {
            *count = Count {
                since: now,
                connections: 0,
            };
        }
        let is_within = count.connections < MAX_CONNECTIONS_PER_WINDOW;
        count.connections += u32::from(is_within);
        is_within
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn network(text: &str) -> ConnectionSource {
        ConnectionSource::Network(text.parse().unwrap())
    }

    fn numbered(number: usize) -> ConnectionSource {
        let [.., high, low] = number.to_be_bytes();
        ConnectionSource::Network(IpAddr::from([10, 0, high, low]))
    }

    #[tokio::test]
    async fn the_number_of_connections_per_source_is_limited_for_each_window() {
        let limiter = ConnectionLimiter::default();
        let now = Instant::now();
        let one = network("10.0.0.1");
        assert!((0..MAX_CONNECTIONS_PER_WINDOW).all(|_| limiter.try_acquire(one, now).is_some()));
        assert!(limiter.try_acquire(one, now).is_none());
        assert!(limiter.try_acquire(network("10.0.0.2"), now).is_some());
        assert!(limiter.try_acquire(one, now + WINDOW).is_some());
    }

    #[tokio::test]
    async fn the_addresses_of_one_ipv6_network_share_a_limit() {
        let limiter = ConnectionLimiter::default();
        let now = Instant::now();
        let mut permits: Vec<_> = (1..=9)
            .filter_map(|number| limiter.try_acquire(network(&format!("2001:db8::{number}")), now))
            .collect();
        assert_eq!(permits.len(), MAX_CONCURRENT_PER_SOURCE);
        assert!(
            limiter
                .try_acquire(network("2001:db8:0:1::1"), now)
                .is_some(),
            "another network"
        );
        permits.pop();
        assert!(
            limiter.try_acquire(network("2001:db8::1"), now).is_some(),
            "a closed connection makes room"
        );
    }

    #[tokio::test]
    async fn other_clients_never_block_members_and_refused_connections_are_not_counted() {
        let limiter = ConnectionLimiter::default();
        let now = Instant::now();
        let others: Vec<_> = (0..100)
            .filter_map(|number| limiter.try_acquire(numbered(number), now))
            .collect();
        assert_eq!(others.len(), MAX_CONCURRENT_CONNECTIONS);
        let members: Vec<_> = (0..100)
            .filter_map(|number| {
                limiter.try_acquire(ConnectionSource::Member(PublicKey([number; 32])), now)
            })
            .collect();
        assert_eq!(members.len(), MAX_CONCURRENT_CONNECTIONS);
        let late = numbered(99);
        assert!(
            (0..2 * MAX_CONNECTIONS_PER_WINDOW).all(|_| limiter.try_acquire(late, now).is_none())
        );
        drop((others, members));
        assert!(limiter.try_acquire(late, now).is_some());
    }

    #[tokio::test]
    async fn the_number_of_counted_sources_is_bounded() {
        let limiter = ConnectionLimiter::default();
        let now = Instant::now();
        assert!(
            (0..2 * MAX_SOURCES).all(|number| limiter.try_acquire(numbered(number), now).is_some())
        );
        assert_eq!(limiter.counts.lock().len(), MAX_SOURCES);
    }
}
