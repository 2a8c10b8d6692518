//! Puts nodes in sites and behind NAT, and cuts the links of sites.

use hivemind_core::wire::site::SiteName;
use hivemind_sections::internal::RemoteServices;

use super::World;
use crate::bandwidth::SlowLink;
use crate::incidents::Incident;
use crate::network::Slot;

impl World {
    /// Puts a node behind NAT, before its first start.
    pub fn put_behind_nat(&mut self, slot: Slot) {
        self.nodes[slot.index()].is_behind_nat = true;
        self.network.routers.add(slot);
    }

    /// Restarts the routers of all nodes behind NAT.
    pub fn forget_nat_mappings(&mut self) {
        self.network.routers.forget_mappings();
    }

    /// Puts a node in a site, before its first start. It reaches other sites over `link`.
    pub fn put_in_site(&mut self, slot: Slot, site: &SiteName, link: SlowLink) {
        self.nodes[slot.index()].site = Some(site.clone());
        let number = self.network.link_faults.sites.add(slot, site);
        self.network.bandwidth.limit_beyond(slot, number, link);
    }

    /// Limits a node aboard to some services of other sites, from its next start on.
    pub fn set_remote_services(&mut self, slot: Slot, services: RemoteServices) {
        self.nodes[slot.index()].remote_services = services;
    }

    /// Cuts or repairs the link of the site in which a node is.
    pub fn cut_site_of(&mut self, slot: Slot, is_cut: bool) {
        self.incidents.add(Incident::Partition, u64::from(is_cut));
        self.network.link_faults.sites.set_cut(slot, is_cut, self.now);
        self.trace.add_word(u64::from(slot.0) << 9 | u64::from(is_cut) << 8 | 25);
    }
}
