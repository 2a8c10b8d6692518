//! Regions: the groups of members that keep the records of streams and tables.
//!
//! Every cluster has the region [`RegionName::GLOBAL`], whose voters are those of the control
//! plane. Operators create others. Members take part in a region by performing the role
//! [`RegionName::role`], so that the same rules admit them as for any other role.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::ids::{GroupId, NodeId, SectionKind};

/// The maximum number of regions besides [`RegionName::GLOBAL`], until the feature `v0-1-3` raises
/// it to 256.
pub const MAX_REGIONS: usize = 15;
/// The same with that feature. Every node knows all regions and their voters.
pub(crate) const MAX_CLUSTER_REGIONS: usize = 256;
/// The maximum number of state machines with voters of their own. They do not count for
/// [`MAX_REGIONS`].
pub const MAX_STATE_MACHINES: usize = 64;
/// The maximum number of voters that a region can have.
pub const MAX_REGION_VOTERS: u8 = 7;
/// The maximum number of nodes that are about to leave the Raft group of a region.
pub const MAX_LEAVING: usize = 8;

/// The beginning of the role that a member performs to take part in a region.
const ROLE_PREFIX: &str = "region-";

/// A text is not a valid [`RegionName`]. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "the name of a region has 1 to {} characters of a-z, 0-9, '-' and '_'",
    RegionName::MAX_LEN
)]
pub struct RegionNameError;

/// The name of a region: 1 to 24 characters of `a-z`, `0-9`, `-` and `_`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RegionName(SectionKind);

impl RegionName {
    /// The maximum length in bytes.
    pub const MAX_LEN: usize = 24;
    /// The name of the region that every cluster has.
    pub const GLOBAL: &str = "global";

    /// Checks a name.
    ///
    /// # Errors
    /// [`RegionNameError`].
    pub fn new(name: &str) -> Result<Self, RegionNameError> {
        let name = SectionKind::new(name)
            .ok()
            .filter(|name| name.as_str().len() <= Self::MAX_LEN);
        name.map(RegionName).ok_or(RegionNameError)
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }

    /// Whether this is the region that every cluster has.
    pub fn is_global(&self) -> bool {
        self.as_str() == Self::GLOBAL
    }

    /// The role of the members that take part in the region.
    pub fn role(&self) -> SectionKind {
        SectionKind::new(&format!("{ROLE_PREFIX}{}", self.0)).expect("the name is short enough")
    }

    /// The region in which the members with this role take part.
    pub fn of_role(role: &SectionKind) -> Option<Self> {
        RegionName::new(role.as_str().strip_prefix(ROLE_PREFIX)?).ok()
    }
}

crate::checked_text!(RegionName, RegionNameError);

/// A region that an operator created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionInfo {
    /// The name, which no other region has.
    pub name: RegionName,
    /// The number of voters that it should have. It is odd.
    pub size: u8,
    /// The members that should be its voters. The leader of its Raft group adds and removes voters
    /// until they are.
    pub voters: BTreeSet<NodeId>,
    /// Other members whose votes the Raft group may still need.
    pub leaving: BTreeSet<NodeId>,
    /// The voters that the Raft group has reported last. Before it has started: the voters that
    /// start it. Empty until enough members take part. Some may have left the cluster since.
    pub reported: BTreeSet<NodeId>,
    /// Whether the Raft group has had a leader.
    pub has_started: bool,
    /// The former Raft group of the region, if an operator recovered the region from the replica of
    /// one voter. That voter starts the new one.
    pub recovered_from: Option<GroupId>,
    /// Whether a region was deleted before this one was created. It may have had the same name, so
    /// this one starts with higher revisions.
    pub follows_deletion: bool,
}

impl RegionInfo {
    /// The members that have a part in the Raft group.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.voters.iter().chain(&self.leaving).copied()
    }

    /// Whether a member is one of [`RegionInfo::members`].
    pub fn has_member(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.leaving.contains(&node)
    }

    /// Whether an operator has recovered the region, and nothing has happened since.
    pub fn is_just_recovered(&self) -> bool {
        self.recovered_from.is_some() && !self.has_started && self.voters == self.reported
    }

    /// Whether the Raft group has started and has exactly the wanted voters, as far as is known.
    pub fn is_settled(&self) -> bool {
        self.has_started && self.leaving.is_empty() && self.reported == self.voters
    }

    /// Whether all values are within their limits.
    pub fn is_valid(&self) -> bool {
        let max_voters = usize::from(MAX_REGION_VOTERS);
        is_valid_size(self.size)
            && !self.name.is_global()
            && self.reported.len().max(self.voters.len()) <= max_voters
            && self.leaving.len() <= MAX_LEAVING
            && self.voters.is_disjoint(&self.leaving)
    }
}

/// Whether a region can have this number of voters. An even number tolerates no more failures than
/// one voter fewer.
pub fn is_valid_size(voters: u8) -> bool {
    voters % 2 == 1 && voters <= MAX_REGION_VOTERS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_name_has_a_role() {
        let name = RegionName::new(&"a".repeat(RegionName::MAX_LEN)).unwrap();
        assert_eq!(RegionName::of_role(&name.role()), Some(name));
        assert!(RegionName::new(&"a".repeat(RegionName::MAX_LEN + 1)).is_err());
        assert!(RegionName::new("EU").is_err() && RegionName::new("").is_err());
        assert_eq!(
            RegionName::of_role(&SectionKind::new("host").unwrap()),
            None
        );
    }
}
