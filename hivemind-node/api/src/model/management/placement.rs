//! The sites of voters and leaders.

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;
use crate::model::member_ref::MemberRef;

/// The name of a site.
pub(super) const SITE_PATTERN: &str = "^[a-z0-9]([a-z0-9-]{0,26}[a-z0-9])?$";

/// Where the control plane or a region has its voters and its leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Placement {
    /// The name of the region. Missing for the control plane.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// The leader of a region, if it has answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<MemberRef>,
    /// The site that a region prefers for its leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_site: Option<String>,
    /// The ship that has the region, if this node is not on it. Only its hosts can ask the voters, so the report lacks this group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ship: Option<String>,
    /// The sites of its voters, sorted by name. Empty if no voter has a site.
    pub sites: Vec<SiteVoters>,
}

/// The voters that a Raft group has in one site.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SiteVoters {
    /// The name of the site. Missing for the hosts without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// The members there that vote, should vote, or did so until just now.
    pub voters: Vec<MemberRef>,
    /// Whether the loss of this site would stop the group now.
    pub needed: bool,
}

/// The site for a host, or for the leader of a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SiteBody {
    /// The name of the site. Null or missing: any site.
    #[serde(default)]
    #[cfg_attr(feature = "schema", schemars(regex(pattern = SITE_PATTERN)))]
    pub site: Option<String>,
}

/// The site for a host, or for the leader of a region, after a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SiteResult {
    /// The name of the site. Missing: any site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Whether the change was made or only checked.
    pub outcome: ActionOutcome,
    /// The position at which it was made. In a dry run, the position at which it was checked.
    pub position: String,
}
