//! Puts nodes in sites and behind NAT, and cuts the links of sites.

use hivemind_core::machine::MachineInput;
use hivemind_core::wire::site::SiteName;
use hivemind_sections::RemoteServices;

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

    /// Gives a node the hello of a host behind NAT, once for each process. The input has no
    /// effects.
    pub(super) fn greet(&mut self, slot: Slot, from: Slot) {
        let Ok([node, sender]) = self.nodes.get_disjoint_mut([slot.index(), from.index()]) else {
            return;
        };
        let (Some(process), Some(sending)) = (&mut node.process, &sender.process) else {
            return;
        };
        if sender.is_behind_nat
            && process.greeted_by.insert(from, sending.started_at) != Some(sending.started_at)
        {
            let features = sending.machine.settings().features.clone();
            process.machine.handle_input(
                MachineInput::Connected {
                    peer: sender.key(),
                    features,
                },
                node.clock.read(self.now),
            );
        }
    }

    /// Decides which features of the shared settings the next process of a node lacks.
    pub fn set_missing_features(&mut self, slot: Slot, features: &'static [&'static str]) {
        self.nodes[slot.index()].missing_features = features;
    }

    /// Cuts or repairs the link of the site in which a node is.
    pub fn cut_site_of(&mut self, slot: Slot, is_cut: bool) {
        self.incidents.add(Incident::Partition, u64::from(is_cut));
        self.network
            .link_faults
            .sites
            .set_cut(slot, is_cut, self.now);
        self.trace
            .add_word(u64::from(slot.0) << 9 | u64::from(is_cut) << 8 | 25);
    }
}
