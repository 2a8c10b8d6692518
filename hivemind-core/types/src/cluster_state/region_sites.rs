//! Where the voters and the leaders of regions may be.

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::ClusterState;
use crate::ids::NodeId;
use crate::wire::command::Refusal;
use crate::wire::imbl_serde;
use crate::wire::region::{RegionInfo, RegionName};
use crate::wire::site::SiteName;

/// The number of sites that an error lists.
const MAX_LISTED_SITES: usize = 20;

/// The sites that regions prefer for their leaders. Empty without the feature `sites`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LeaderSites {
    #[serde(with = "imbl_serde::map")]
    pub(super) by_region: OrdMap<RegionName, SiteName>,
}

impl ClusterState {
    /// The site in which the leader of the region with this name should be. In every scope.
    pub fn leader_site(&self, region: &str) -> Option<&str> {
        self.leader_sites
            .by_region
            .iter()
            .find(|(name, _)| name.as_str() == region)
            .map(|(_, site)| site.as_str())
    }

    /// Checks whether a region can prefer this site for its leader. Only for a complete state.
    ///
    /// # Errors
    /// [`Refusal`]: the feature is off, the region is unknown, or no host of the site can vote in it.
    pub fn check_leader_site(
        &self,
        name: &RegionName,
        site: Option<&SiteName>,
    ) -> Result<(), Refusal> {
        let sites: BTreeSet<&str> = if name.is_global() {
            self.eligible()
                .filter_map(|node| self.site_of(node))
                .collect()
        } else {
            let (_, region) = self.region(name).ok_or(Refusal::NoSuchRegion)?;
            self.hosts_of_region(region)
                .filter(|node| self.fits_region(*node, region))
                .filter_map(|node| self.site_of(node))
                .collect()
        };
        let Some(site) = site.filter(|site| !sites.contains(site.as_str())) else {
            return Ok(());
        };
        let listed: Vec<&str> = sites.into_iter().take(MAX_LISTED_SITES).collect();
        let advice = match listed.is_empty() {
            true => "first set `site` in the settings of its hosts".to_owned(),
            false => format!("choose one of: {}", listed.join(", ")),
        };
        Err(Refusal::Invalid {
            reason: format!("no host of the site {site} can vote in the region {name}; {advice}"),
        })
    }

    /// The members in scope that take part in a region, whether or not they vote.
    pub fn hosts_of_region(&self, region: &RegionInfo) -> impl Iterator<Item = NodeId> {
        let role = region.name.role();
        let name = region.name.clone();
        let is_state_machine = self.is_state_machine(&name);
        // The same as `takes_part`, without its search for the region: a cluster can have many
        // members.
        let hosts = self
            .members
            .values()
            .filter(move |member| match is_state_machine {
                true => self.has_installed(member.node, &name) && self.may_hold(member.node, &name),
                false => member.performs(role.as_str()),
            });
        hosts.map(|member| member.node)
    }

    /// The [hosts](Self::hosts_of_region) of each region, with one pass over the members for all
    /// regions of records.
    pub fn hosts_of_regions(&self) -> BTreeMap<&RegionName, BTreeSet<NodeId>> {
        let mut hosts: BTreeMap<&RegionName, BTreeSet<NodeId>> = self
            .record_regions()
            .map(|(_, region)| (&region.name, BTreeSet::new()))
            .collect();
        if !hosts.is_empty() {
            let names: BTreeMap<_, _> = hosts.keys().map(|name| (name.role(), *name)).collect();
            for member in self.members.values() {
                for name in member
                    .roles
                    .iter()
                    .filter_map(|role| names.get(&role.name).copied())
                {
                    hosts.entry(name).or_default().insert(member.node);
                }
            }
        }
        for (_, region) in self
            .regions
            .iter()
            .filter(|(group, _)| !group.has_records())
        {
            hosts.insert(&region.name, self.hosts_of_region(region).collect());
        }
        hosts
    }

    /// Whether two members can vote in the same region. If one is on a ship, each must be able to
    /// connect to the other.
    pub fn can_vote_together(&self, one: NodeId, other: NodeId) -> bool {
        let are_ashore = !self.is_aboard(one) && !self.is_aboard(other);
        are_ashore || (self.can_connect(one, other) && self.can_connect(other, one))
    }

    /// Whether a member can vote together with a majority of the voters of a region. True if the
    /// region has no voters.
    pub fn fits_region(&self, node: NodeId, region: &RegionInfo) -> bool {
        let partners = region
            .voters
            .iter()
            .filter(|voter| **voter == node || self.can_vote_together(node, **voter));
        region.voters.is_empty() || partners.count() * 2 > region.voters.len()
    }

    /// `None`: the change contradicts the state.
    pub(super) fn leader_site_changed(
        &mut self,
        region: &RegionName,
        site: Option<&SiteName>,
    ) -> Option<()> {
        // Without the feature, the encoded state would lose the change.
        if !self.keeps_sites() || !self.has_region(region) {
            return None;
        }
        match site {
            Some(site) => self
                .leader_sites
                .by_region
                .insert(region.clone(), site.clone()),
            None => self.leader_sites.by_region.remove(region),
        };
        Some(())
    }

    pub(super) fn has_valid_leader_sites(&self) -> bool {
        self.leader_sites
            .by_region
            .keys()
            .all(|name| self.has_region(name))
    }

    fn has_region(&self, name: &RegionName) -> bool {
        name.is_global() || self.region(name).is_some()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_leader_sites_is_as_released() {
        crate::testing::Format::new("leader-sites", 1_u8)
            .with::<super::LeaderSites>("LeaderSites")
            .assert_unchanged();
    }
}
