//! Links that are cut, lose packets or hold them, and which links were cut recently.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hivemind_core::time::Time;

use crate::network::Slot;
use crate::site_links::SiteLinks;

/// Cuts are forgotten this long after they ended.
const RETENTION: Duration = Duration::from_secs(120);
/// Loss rate of a cut link, in parts per million.
const TOTAL_LOSS_PPM: u32 = 1_000_000;

/// A set of nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeSet {
    /// A bit set, indexed by slot.
    Listed(Vec<u64>),
    /// All nodes, also later ones.
    All,
}

impl NodeSet {
    /// Creates the set of `slots`.
    pub fn of(slots: &[Slot]) -> Self {
        let mut bits = vec![0; slots.iter().max().map_or(0, |last| last.index() / 64 + 1)];
        for slot in slots {
            bits[slot.index() / 64] |= 1 << (slot.index() % 64);
        }
        NodeSet::Listed(bits)
    }

    fn contains(&self, slot: Slot) -> bool {
        match self {
            NodeSet::Listed(bits) => bits
                .get(slot.index() / 64)
                .is_some_and(|word| word & (1 << (slot.index() % 64)) != 0),
            NodeSet::All => true,
        }
    }
}

/// Packet loss on all links from one set of nodes to another.
#[derive(Clone, Debug)]
struct LinkFault {
    from: NodeSet,
    to: NodeSet,
    loss_ppm: u32,
}

impl LinkFault {
    fn covers(&self, from: Slot, to: Slot) -> bool {
        self.from.contains(from) && self.to.contains(to)
    }
}

/// All faulty links of a network.
#[derive(Debug, Default)]
pub struct LinkFaults {
    active: Vec<LinkFault>,
    /// Cuts that have ended, with the time at which they ended.
    ended: VecDeque<(Time, LinkFault)>,
    /// The links that hold or held their packets, with the time at which they release them.
    held: BTreeMap<(Slot, Slot), Time>,
    pub(crate) sites: SiteLinks,
}

impl LinkFaults {
    /// Cuts all links from `from` to `to`.
    pub fn cut(&mut self, from: NodeSet, to: NodeSet) {
        self.active.push(LinkFault {
            from,
            to,
            loss_ppm: TOTAL_LOSS_PPM,
        });
    }

    /// Loses `loss_ppm` parts per million of the packets from `from` to `to`, in addition to the
    /// general loss.
    pub fn add_loss(&mut self, from: NodeSet, to: NodeSet, loss_ppm: u32) {
        self.active.push(LinkFault {
            from,
            to,
            loss_ppm: loss_ppm.min(TOTAL_LOSS_PPM - 100_000),
        });
    }

    /// Holds all packets from `from` to `to` until a time.
    pub fn hold(&mut self, from: Slot, to: Slot, until: Time) {
        self.held
            .insert((from, to), until.max(self.held_until(from, to)));
    }

    /// Returns the time before which no packet from `from` to `to` is on its way.
    pub fn held_until(&self, from: Slot, to: Slot) -> Time {
        self.held.get(&(from, to)).copied().unwrap_or(Time::ZERO)
    }

    /// Ends all faults. Held links keep their time.
    pub fn heal(&mut self, now: Time) {
        self.ended
            .retain(|(ended, _)| now.since(*ended) < RETENTION);
        self.ended.extend(
            self.active
                .drain(..)
                .filter(|fault| fault.loss_ppm == TOTAL_LOSS_PPM)
                .map(|fault| (now, fault)),
        );
    }

    /// Returns whether the link from one node to another is cut.
    pub fn is_cut(&self, from: Slot, to: Slot) -> bool {
        self.sites.is_cut(from, to)
            || self
                .active
                .iter()
                .any(|fault| fault.loss_ppm == TOTAL_LOSS_PPM && fault.covers(from, to))
    }

    /// Returns the additional loss on a link that is not cut, in parts per million.
    pub fn loss_ppm(&self, from: Slot, to: Slot) -> u32 {
        let lossy = self
            .active
            .iter()
            .filter(|fault| fault.loss_ppm < TOTAL_LOSS_PPM && fault.covers(from, to));
        lossy.map(|fault| fault.loss_ppm).max().unwrap_or(0)
    }

    /// Returns when the link between two nodes was last cut, in either direction: `now` if it is
    /// cut, `None` if it was not cut recently. A link that holds its packets counts as cut.
    pub fn last_disconnected(&self, one: Slot, other: Slot, now: Time) -> Option<Time> {
        if self.is_cut(one, other) || self.is_cut(other, one) {
            return Some(now);
        }
        let ended = self
            .ended
            .iter()
            .rev()
            .find(|(_, cut)| cut.covers(one, other) || cut.covers(other, one));
        let released = self
            .held
            .get(&(one, other))
            .max(self.held.get(&(other, one)));
        ended
            .map(|(ended, _)| *ended)
            .max(released.map(|released| now.min(*released)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::from_origin(Duration::from_secs(seconds))
    }

    #[test]
    fn a_one_way_cut_affects_one_direction_and_is_remembered_for_both() {
        let a = Slot(1);
        let b = Slot(70);
        let c = Slot(3);
        let mut faults = LinkFaults::default();
        faults.cut(NodeSet::of(&[a]), NodeSet::of(&[b]));
        assert!(faults.is_cut(a, b) && !faults.is_cut(b, a) && !faults.is_cut(a, c));
        assert_eq!(
            faults.loss_ppm(a, b),
            0,
            "a cut link has no additional loss"
        );
        assert_eq!(
            (
                faults.last_disconnected(b, a, at(5)),
                faults.last_disconnected(a, c, at(5))
            ),
            (Some(at(5)), None)
        );
        faults.heal(at(6));
        assert!(!faults.is_cut(a, b));
        assert_eq!(
            (
                faults.last_disconnected(b, a, at(9)),
                faults.last_disconnected(b, c, at(9))
            ),
            (Some(at(6)), None)
        );
        faults.heal(at(500));
        assert_eq!(
            faults.last_disconnected(a, b, at(500)),
            None,
            "the cut ended long ago"
        );
    }

    #[test]
    fn a_lossy_link_is_not_cut() {
        let mut faults = LinkFaults::default();
        faults.add_loss(NodeSet::of(&[Slot(0)]), NodeSet::All, 200_000);
        assert!(!faults.is_cut(Slot(0), Slot(9)));
        assert_eq!(
            (
                faults.loss_ppm(Slot(0), Slot(9)),
                faults.loss_ppm(Slot(9), Slot(0))
            ),
            (200_000, 0)
        );
    }
}
