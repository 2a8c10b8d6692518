//! How many failures the Raft groups survive.

use serde::{Deserialize, Serialize};

use crate::model::member_ref::MemberRef;

/// The control plane or a region, according to what its voters have answered just now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct VoterGroup {
    /// The name of the region or state machine. Missing for the control plane.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// Whether a majority of its voters has confirmed a leader.
    pub has_quorum: bool,
    /// Whether it is replacing voters, or has not started.
    pub changing: bool,
    /// How many more voters may fail, whichever they are.
    pub tolerated_failures: u64,
    /// The members that vote, should vote, or did so until just now, sorted by id.
    pub copies: Vec<VoterCopy>,
}

/// The copy that a member has of a Raft group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct VoterCopy {
    /// The member that it is about.
    pub member: MemberRef,
    /// What it has answered.
    pub state: VoterCopyState,
}

/// What a member has answered about its copy. Only a current one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum VoterCopyState {
    /// The member hears a leader, and has caught up.
    Current,
    /// The member runs, but has not shown that it has caught up, or is repairing its copy.
    Behind,
    /// The member has no copy, or cannot use it.
    Missing,
    /// The member is down, or has not answered within two seconds.
    NoAnswer,
}

/// Whether all Raft groups continue if a member stops now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CanStop {
    /// The member that it is about.
    pub member: MemberRef,
    /// True only if that is certain.
    pub can_stop: bool,
    /// Why not, and what to do.
    pub reasons: Vec<String>,
}

/// How far a member is with the transfer or the repair of its copy of a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CopyProgress {
    /// The name of the region.
    pub region: String,
    /// The member that has the copy.
    pub member: MemberRef,
    /// The bytes that it has fetched from other voters.
    pub fetched_bytes: u64,
    /// About all bytes that it needs. Missing in a repair.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_bytes: Option<u64>,
    /// The damaged files that it has not replaced yet.
    pub damaged_files: u64,
    /// The records that it has lost with such files, and has not got back yet.
    pub missing_records: u64,
    /// Whether no voter has these records, so that they wait for an operator.
    pub needs_salvage: bool,
}

impl CopyProgress {
    /// A replica with nothing fetched and nothing missing.
    pub fn new(region: String, member: MemberRef) -> Self {
        CopyProgress {
            region,
            member,
            fetched_bytes: 0,
            expected_bytes: None,
            damaged_files: 0,
            missing_records: 0,
            needs_salvage: false,
        }
    }
}
