//! The sites of the nodes, and the one link with which each site reaches all others.

use hivemind_core::time::Time;
use hivemind_core::wire::site::SiteName;

use crate::network::Slot;

#[derive(Debug)]
struct SiteLink {
    site: SiteName,
    is_cut: bool,
    repaired_at: Option<Time>,
}

/// The links of all sites. A thousand of them can be cut and repaired one by one.
#[derive(Debug, Default)]
pub struct SiteLinks {
    links: Vec<SiteLink>,
    /// The index of the link of each slot.
    of_slots: Vec<Option<usize>>,
}

impl SiteLinks {
    /// Puts a node in a site, and returns the number of the site.
    pub fn add(&mut self, slot: Slot, site: &SiteName) -> usize {
        let number = self
            .links
            .iter()
            .rposition(|link| link.site == *site)
            .unwrap_or(self.links.len());
        if number == self.links.len() {
            self.links.push(SiteLink {
                site: site.clone(),
                is_cut: false,
                repaired_at: None,
            });
        }
        self.of_slots
            .resize(self.of_slots.len().max(slot.index() + 1), None);
        self.of_slots[slot.index()] = Some(number);
        number
    }

    fn number_of(&self, slot: Slot) -> Option<usize> {
        self.of_slots.get(slot.index()).copied().flatten()
    }

    /// Returns whether two nodes have the same site.
    pub fn are_together(&self, one: Slot, other: Slot) -> bool {
        self.number_of(one)
            .is_some_and(|number| self.number_of(other) == Some(number))
    }

    /// Cuts or repairs the link of the site in which a node is.
    pub fn set_cut(&mut self, slot: Slot, is_cut: bool, now: Time) {
        let number = self.number_of(slot).expect("the node has a site");
        let link = &mut self.links[number];
        if std::mem::replace(&mut link.is_cut, is_cut) {
            link.repaired_at = Some(now);
        }
    }

    fn between(&self, one: Slot, other: Slot) -> impl Iterator<Item = &SiteLink> {
        let numbers = [one, other].map(|slot| self.number_of(slot));
        numbers
            .into_iter()
            .flatten()
            .filter(move |_| numbers[0] != numbers[1])
            .map(|number| &self.links[number])
    }

    /// Returns whether a link between two nodes is cut.
    pub fn is_cut(&self, one: Slot, other: Slot) -> bool {
        self.between(one, other).any(|link| link.is_cut)
    }

    /// Returns when a link between two nodes was last repaired.
    pub fn repaired_at(&self, one: Slot, other: Slot) -> Option<Time> {
        self.between(one, other)
            .filter_map(|link| link.repaired_at)
            .max()
    }
}
