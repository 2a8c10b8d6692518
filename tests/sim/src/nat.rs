//! The routers of nodes behind NAT. One lets a packet in only if its node has recently sent one to
//! that peer.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::time::Time;

use crate::network::Slot;

/// A router forgets a mapping after this time without an outgoing packet.
pub const MAPPING_LIFETIME: Duration = Duration::from_secs(30);

/// The routers of a network.
#[derive(Debug, Default)]
pub struct Routers {
    /// For each node behind NAT: when it last sent to each peer.
    mappings: BTreeMap<Slot, BTreeMap<Slot, Time>>,
}

impl Routers {
    /// Puts a node behind a router of its own.
    pub fn add(&mut self, slot: Slot) {
        self.mappings.entry(slot).or_default();
    }

    /// Returns whether a node is behind NAT.
    pub fn hides(&self, slot: Slot) -> bool {
        self.mappings.contains_key(&slot)
    }

    /// Restarts all routers.
    pub fn forget_mappings(&mut self) {
        self.mappings.values_mut().for_each(BTreeMap::clear);
    }

    /// Returns whether a packet gets through. Each mapping has its own port, so two nodes behind
    /// NAT never reach each other.
    pub fn pass(&mut self, now: Time, from: Slot, to: Slot) -> bool {
        if let Some(mappings) = self.mappings.get_mut(&from) {
            mappings.insert(to, now);
            return !self.mappings.contains_key(&to);
        }
        self.mappings.get(&to).is_none_or(|mappings| {
            mappings
                .get(&from)
                .is_some_and(|sent| now.since(*sent) < MAPPING_LIFETIME)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_timely_answers_get_in() {
        let [inside, other_inside, peer, stranger] = [0, 1, 2, 3].map(Slot);
        let now = Time::ZERO;
        let mut routers = Routers::default();
        routers.add(inside);
        routers.add(other_inside);
        assert!(!routers.pass(now, peer, inside));
        assert!(routers.pass(now, inside, peer) && routers.pass(now, peer, inside));
        assert!(
            !routers.pass(now, stranger, inside)
                && !routers.pass(now + MAPPING_LIFETIME, peer, inside)
        );
        assert!(
            !routers.pass(now, inside, other_inside) && !routers.pass(now, other_inside, inside)
        );
        routers.forget_mappings();
        assert!(!routers.pass(now, peer, inside));
    }
}
