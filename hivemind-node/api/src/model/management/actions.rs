//! Requests that change members, votes or the leader, and their results.

use serde::{Deserialize, Serialize};

use crate::model::member_ref::MemberRef;

/// A permission on the records of a stream, or of all: `write global/orders`, `read */*`.
pub(super) const GRANT_PATTERN: &str = concat!(
    r"^(register (\*|[a-z0-9_-]{1,64})",
    r"|append (\*|[a-z0-9_-]{1,64})/(\*|[a-z0-9_-]{1,64}(/[!-)+,\x2d0-=?-~]{1,64}(\.[!-)+,\x2d0-=?-~]{1,64}){0,7})?)",
    r"|(read|write|admin) (\*|[a-z0-9_-]{1,64})/(\*|[a-z0-9_-]{1,64}(/[!-)+-.0-=?-~]{1,64}){0,8}))$"
);

/// An action on a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Ends the membership. The host can join again with a new join token.
    Leave,
    /// Ends the membership and revokes the host's key.
    Evict,
    /// Makes a member a voter, even if the cluster has enough voters.
    AddVoter,
    /// Removes a member from the voters until an operator adds it again.
    RemoveVoter,
    /// Stops sending clients to the services of a host.
    Drain,
    /// Puts the services of a host back into the answers.
    Resume,
}

/// The optional body of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ActionBody {
    /// The id that the member must have. If the name belongs to another member now, nothing is done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Only for evictions: whether the join token that admitted the host stays valid. By default, it is revoked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_token: bool,
    /// Only for a removal: also remove the last host that publishes a path with an include. That path then gets the status 503.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_outage: bool,
}

/// The optional body when a host is drained.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DrainMemberBody {
    /// The id that the member must have. If the name belongs to another member now, nothing is done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Why, for other operators. 1 to 64 characters.
    #[cfg_attr(
        feature = "schema",
        schemars(
            length(min = 1, max = 64),
            regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")
        )
    )]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What a host may do. It must perform no other role now. Omitted fields do not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PermissionsBody {
    /// All roles that the host may have: at most 16, without duplicates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")), extend("uniqueItems" = true)))]
    pub roles: Option<Vec<String>>,
    /// Whether it may become a voter. It may then also do everything with records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voter: Option<bool>,
    /// All grants on records, such as `write global/orders` or `read */*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(inner(regex(pattern = GRANT_PATTERN))))]
    pub grants: Option<Vec<String>>,
}

/// What a host may do after the change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PermissionsResult {
    /// The name of the host.
    pub name: String,
    /// All roles that the host may have.
    pub roles: Vec<String>,
    /// Whether it may become a voter.
    pub voter: bool,
    /// What it may do with records, unless it may become a voter.
    #[serde(default)]
    pub grants: Vec<String>,
    /// Voters that have not confirmed the change. Until they are reachable again, they may still decide by the former grants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
    /// Whether the change was made or only checked.
    pub outcome: ActionOutcome,
    /// The position at which it was made. In a dry run, the position at which it was checked.
    pub position: String,
}

/// The result of an action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ActionResult {
    /// The action that was requested.
    pub action: Action,
    /// The member that it applies to.
    pub member: MemberRef,
    /// Whether the action was done or only checked.
    pub outcome: ActionOutcome,
    /// The position at which the action took effect: the member is removed, votes, or no longer votes. In a dry run, the position at
    /// which it was checked. A node that ended its own membership reports the last position that it knows.
    pub position: String,
    /// After an eviction: the join token that admitted the host, if there was one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<EvictedToken>,
}

/// The join token that admitted an evicted host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct EvictedToken {
    /// The id of the token.
    pub id: String,
    /// Whether it can still admit hosts. It cannot if it was revoked, has expired or is used up.
    pub usable: bool,
    /// Other hosts that it admitted. At most 100.
    pub other_hosts: Vec<String>,
}

/// The optional body of a leadership transfer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TransferBody {
    /// The name of the new leader. Default: the voter whose log is most up to date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
}

/// The result of a leadership transfer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LeaderTransferResult {
    /// The new leader, if this node knows it; only voters do. In a dry run, the requested target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<MemberRef>,
    /// Whether leadership was transferred or only checked.
    pub outcome: ActionOutcome,
    /// The last position that the former leader knew. In a dry run, the position at which the transfer was checked.
    pub position: String,
}

/// Whether a request was carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ActionOutcome {
    /// Dry run: nothing was changed. The request would be accepted now.
    DryRun,
    /// The change is committed by a quorum.
    Committed,
}
