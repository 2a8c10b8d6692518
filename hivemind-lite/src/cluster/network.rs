//! Which nodes reach each other after `isolate` and `heal`.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::ids::{NodeName, PublicKey};
use hivemind_core::wire::site::SiteName;
use hivemind_transport::PartitionFilter;

/// The connection of a node to the others.
pub(super) struct Port {
    pub(super) key: PublicKey,
    pub(super) filter: PartitionFilter,
    pub(super) site: Option<SiteName>,
    pub(super) is_isolated: bool,
}

/// The ports of all nodes that have run, and the sites whose links are cut.
#[derive(Default)]
pub(super) struct Network {
    ports: BTreeMap<NodeName, Port>,
    cut_sites: BTreeSet<SiteName>,
}

impl Network {
    pub(super) fn set_port(&mut self, name: &NodeName, port: Port) {
        self.ports.insert(name.clone(), port);
        self.set_filters();
    }

    /// The nodes of the site still reach each other.
    pub(super) fn cut_link(&mut self, site: SiteName) {
        self.cut_sites.insert(site);
        self.set_filters();
    }

    pub(super) fn restore_links(&mut self) {
        self.cut_sites.clear();
        self.set_filters();
    }

    /// Whether the link of a node's site is cut.
    pub(super) fn is_cut_off(&self, name: &NodeName) -> bool {
        self.ports
            .get(name)
            .and_then(|port| port.site.as_ref())
            .is_some_and(|site| self.cut_sites.contains(site))
    }

    fn set_filters(&self) {
        for (name, port) in &self.ports {
            if port.is_isolated {
                port.filter.isolate([]);
            } else if self.is_cut_off(name) {
                port.filter.isolate(
                    self.ports
                        .values()
                        .filter(|other| other.site == port.site)
                        .map(|other| other.key),
                );
            } else {
                port.filter.heal();
            }
        }
    }
}
