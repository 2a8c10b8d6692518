//! Gives an answer what the server knows about outside names and recent clients.

use std::collections::HashMap;
use std::hash::Hash;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::time::Instant;

use super::outside_names::OutsideNames;
use crate::answer::AnswerContext;
use crate::dns_name::DnsName;

/// A proxy asks again within this time.
const SOCKET_TTL: Duration = Duration::from_secs(60);
/// A resolver retries a failed query within this time.
const DENIAL_TTL: Duration = Duration::from_millis(500);
/// A [`RecentKeys`] keeps at least this many keys, and at most twice as many.
const GENERATION_SIZE: usize = 2048;

/// What one UDP socket of the server remembers of its clients.
#[derive(Default)]
pub(super) struct RecentClients {
    /// The sockets that got a part of a large service.
    sockets: RecentKeys<SocketAddr>,
    /// The resolvers that were denied the alias of a service.
    denials: RecentKeys<(IpAddr, DnsName)>,
}

/// The sender of a datagram.
pub(super) struct UdpClient<'s> {
    pub(super) address: SocketAddr,
    /// Whether its query has waited for a lookup.
    pub(super) has_waited: bool,
    pub(super) recent: &'s mut RecentClients,
}

/// The context of one attempt to answer a query.
pub(super) struct QueryContext<'s> {
    names: &'s OutsideNames,
    /// `None` for TCP.
    client: Option<UdpClient<'s>>,
    wait_until: Option<Instant>,
}

impl<'s> QueryContext<'s> {
    pub(super) fn new(names: &'s OutsideNames, client: Option<UdpClient<'s>>) -> Self {
        QueryContext {
            names,
            client,
            wait_until: None,
        }
    }

    /// If the answer lacks the result of a lookup: until when another attempt is worth waiting for.
    pub(super) fn wait_until(&self) -> Option<Instant> {
        self.wait_until
    }
}

impl AnswerContext for QueryContext<'_> {
    fn outside_addresses(&mut self, name: &[u8]) -> Vec<IpAddr> {
        let known = self.names.get(DnsName::of_wire(name));
        self.wait_until = self.wait_until.max(known.wait_until);
        known.addresses
    }

    fn keeps_socket(&mut self) -> bool {
        let Some(client) = &mut self.client else {
            return true;
        };
        // The next attempt for the same query must not look like a second query.
        if self.wait_until.is_some() {
            return false;
        }
        let is_known = client.recent.sockets.take(&client.address, SOCKET_TTL);
        client.recent.sockets.insert(client.address);
        is_known
    }

    fn insists_on_alias(&mut self, service: &[u8]) -> bool {
        let Some(client) = &mut self.client else {
            return true;
        };
        let denial = (client.address.ip(), DnsName::of_wire(service));
        // A query that has waited was sent before any denial.
        let insists = client.recent.denials.take(&denial, DENIAL_TTL) && !client.has_waited;
        if !insists {
            client.recent.denials.insert(denial);
        }
        insists
    }

    fn needs_no_alias(&mut self, service: &[u8]) {
        if let Some(client) = &mut self.client {
            client.recent.denials.take(
                &(client.address.ip(), DnsName::of_wire(service)),
                DENIAL_TTL,
            );
        }
    }
}

/// The keys that were inserted last, with their times.
struct RecentKeys<K> {
    current: HashMap<K, Instant>,
    previous: HashMap<K, Instant>,
}

impl<K> Default for RecentKeys<K> {
    fn default() -> Self {
        RecentKeys {
            current: HashMap::new(),
            previous: HashMap::new(),
        }
    }
}

impl<K: Hash + Eq> RecentKeys<K> {
    fn insert(&mut self, key: K) {
        if self.current.len() >= GENERATION_SIZE {
            self.previous = std::mem::take(&mut self.current);
        }
        self.current.insert(key, Instant::now());
    }

    /// Removes a key. Returns whether it was inserted within `ttl`.
    fn take(&mut self, key: &K, ttl: Duration) -> bool {
        let inserted = self.current.remove(key).max(self.previous.remove(key));
        inserted.is_some_and(|inserted| inserted.elapsed() < ttl)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn keys_are_forgotten_by_number_and_by_age() {
        let mut recent = RecentKeys::default();
        for key in 0..=2 * GENERATION_SIZE {
            recent.insert(key);
        }
        assert!(!recent.take(&0, SOCKET_TTL));
        assert!(recent.take(&GENERATION_SIZE, SOCKET_TTL));
        tokio::time::advance(SOCKET_TTL).await;
        assert!(!recent.take(&(2 * GENERATION_SIZE), SOCKET_TTL));
    }
}
