//! The recovery of a cluster that lost the majority of its voters.

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;
use super::region_copies::RegionPlan;
use crate::model::member_ref::MemberRef;

/// What a voter would keep if it continued the cluster alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RecoveryPlan {
    /// The last event that the voter knows. Later ones are lost.
    pub position: String,
    /// The other voters that do not answer.
    pub lost_voters: Vec<MemberRef>,
    /// The other voters that run. They know no newer changes, and follow the recovery.
    pub running_voters: Vec<MemberRef>,
    /// The statement to sign and send.
    pub statement: String,
    /// The regions that operators created.
    #[serde(default)]
    pub regions: Vec<RegionPlan>,
}

/// The body of a request to recover the cluster, with all its options.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RecoveryBody {
    /// The statement of the plan. Members follow without further action if it is signed with the recovery key.
    pub statement: String,
    /// Follow another voter although this node hears the leader of a working cluster, or continue with this voter although its copy is outvoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
}

/// The body of a request to replace the recovery key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RecoveryKeyBody {
    /// The public half of the new key, an Ed25519 key in hexadecimal. Keep the private half on no host of the cluster.
    #[cfg_attr(feature = "schema", schemars(regex(pattern = "^[0-9a-f]{64}$")))]
    pub public_key: String,
}

/// The result of replacing the recovery key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RecoveryKeyResult {
    /// Whether the key was replaced or the request only checked.
    pub outcome: ActionOutcome,
    /// The position of the change. In a dry run, the position at which the request was checked.
    pub position: String,
}

/// The result of a recovery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RecoveryResult {
    /// The number of the new generation.
    pub generation: u32,
    /// The signed statement. A member that does not follow by itself needs it.
    pub statement: String,
}
