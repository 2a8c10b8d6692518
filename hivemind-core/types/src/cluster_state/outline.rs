//! A small cluster state that version 0.1.2 can decode, whatever features the cluster has.

use std::collections::BTreeSet;

use super::{ClusterState, Neighborhood};
use crate::ids::{GroupId, Index, NeighborhoodId, NodeId};
use crate::wire::grants::Grants;
use crate::wire::member_info::MemberInfo;
use crate::wire::region::RegionInfo;

impl ClusterState {
    /// Only the id of the cluster, these regions, and the sites of their hosts. It is for encoding:
    /// no node can run with it.
    pub(crate) fn outline(&self, regions: Vec<(GroupId, RegionInfo)>) -> Option<ClusterState> {
        let voter = self.voters().next()?;
        let hosts: BTreeSet<NodeId> = regions
            .iter()
            .flat_map(|(_, region)| region.members())
            .chain([voter])
            .collect();
        let mut outline = ClusterState::bootstrap(
            self.cluster,
            self.epoch(),
            self.limits,
            self.outline_of_member(voter)?,
        );
        for &host in &hosts {
            outline.insert_member(self.outline_of_member(host)?)?;
        }
        outline.member_ids = hosts.iter().copied().collect();
        outline.neighborhoods.insert(
            NeighborhoodId(0),
            Neighborhood {
                created: Index(0),
                members: hosts.into_iter().collect(),
            },
        );
        outline.features.clear();
        outline.regions = regions.into_iter().collect();
        outline.last_region = GroupId(u32::MAX);
        Some(outline)
    }

    /// Roles and grants can have forms that version 0.1.2 refuses.
    fn outline_of_member(&self, node: NodeId) -> Option<MemberInfo> {
        let member = MemberInfo::clone(self.members.get(&node)?);
        Some(MemberInfo {
            roles: Vec::new(),
            grants: Grants::default(),
            ..member
        })
    }
}
