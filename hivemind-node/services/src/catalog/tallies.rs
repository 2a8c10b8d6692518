//! Counts the instances of a service by their health ranks, for each kind of reader.

use hivemind_sections::Tally;

use super::instances::Rank;

/// Proxies choose among the instances with an IP address, and DNS among all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tallies {
    for_proxies: Tally,
    for_dns: Tally,
}

impl Tallies {
    pub(super) fn add(&mut self, rank: Rank) {
        let Some(health) = rank.health else { return };
        self.for_proxies.add(health, rank.has_ip.into());
        self.for_dns.add(health, 1);
    }

    pub(super) fn remove(&mut self, rank: Rank) {
        let Some(health) = rank.health else { return };
        self.for_proxies.remove(health, rank.has_ip.into());
        self.for_dns.remove(health, 1);
    }

    pub(super) fn is_served(&self, rank: Rank) -> bool {
        rank.has_ip
            && rank
                .health
                .is_some_and(|health| self.for_proxies.serves(health))
    }

    pub(super) fn is_only_in_dns(&self, rank: Rank) -> bool {
        !rank.has_ip
            && rank
                .health
                .is_some_and(|health| self.for_dns.serves(health))
    }

    /// Whether both decide the same for each instance.
    pub(super) fn serves_like(&self, other: &Tallies) -> bool {
        self.for_proxies.serves_like(&other.for_proxies) && self.for_dns.serves_like(&other.for_dns)
    }
}
