//! *Local regions*: those whose voters are all in one site. They work while that site is
//! partitioned.

use super::ClusterState;
use crate::ids::NodeId;
use crate::wire::region::RegionInfo;

impl ClusterState {
    /// The site that has all voters of a region, if there is one. In every scope.
    pub fn site_of_region(&self, region: &RegionInfo) -> Option<&str> {
        let site = self.site_of(*region.voters.first()?)?;
        region
            .voters
            .iter()
            .all(|voter| self.site_of(*voter) == Some(site))
            .then_some(site)
    }

    /// The regions of records whose voters are all in the site of a host. `global` is never among
    /// them.
    pub fn local_regions(&self, node: NodeId) -> impl Iterator<Item = &RegionInfo> {
        let site = self.site_of(node);
        site.into_iter().flat_map(move |site| {
            self.record_regions()
                .map(|(_, region)| region)
                .filter(move |region| self.site_of_region(region) == Some(site))
        })
    }

    /// The region with this name, if it is among the [local regions](ClusterState::local_regions)
    /// of a host.
    pub fn local_region(&self, name: &str, node: NodeId) -> Option<&RegionInfo> {
        self.local_regions(node)
            .find(|region| region.name.as_str() == name)
    }

    /// The ship that has all voters of a region, if there is one.
    pub fn ship_of_region(&self, region: &RegionInfo) -> Option<&str> {
        if !region.voters.iter().all(|voter| self.is_aboard(*voter)) {
            return None;
        }
        self.site_of_region(region)
    }

    /// Whether a member can send requests to a region. Only its own site reaches a region on a
    /// ship.
    pub fn reaches_region(&self, node: NodeId, region: &RegionInfo) -> bool {
        self.ship_of_region(region)
            .is_none_or(|ship| self.site_of(node) == Some(ship))
    }
}
