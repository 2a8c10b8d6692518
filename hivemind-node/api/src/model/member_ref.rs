//! How other resources name a member, and its state.

use serde::{Deserialize, Serialize};

/// A reference to a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MemberRef {
    /// The member's id. Ids are never reused.
    pub id: String,
    /// The member's name. Missing if this node does not know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// A member's state as one node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum MemberState {
    /// It answers, or no failure is known.
    Reachable,
    /// It does not answer.
    Unreachable,
    /// It announced a restart and has not returned yet.
    Restarting,
    /// The node that answers has heard no leader since its own start, so the member may have failed.
    Unknown,
}
