//! How many failures the Raft groups survive.

use serde::{Deserialize, Serialize};

use super::comparison::CopyComparison;
use super::members::{MemberRef, Voters};
use super::placement::Placement;
use super::regions::{Region, StateMachineReport};

/// The voters of the cluster, and the state of all Raft groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct VoterReport {
    /// The voters of the cluster.
    #[serde(flatten)]
    pub list: Voters,
    /// The control plane, the region `global`, and the other regions and state machines, except those on other ships.
    #[serde(default)]
    pub groups: Vec<VoterGroup>,
}

/// The control plane or a region, according to what its voters have answered just now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct VoterCopy {
    /// The member that it is about.
    pub member: MemberRef,
    /// What it has answered.
    pub state: VoterCopyState,
}

/// What a member has answered about its copy. Only a current one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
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

/// The regions of the cluster, with their state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RegionReports {
    /// The regions, sorted by name.
    pub regions: Vec<RegionReport>,
}

/// The regions and the state machines of the cluster, with their state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "RegionReports")]
#[non_exhaustive]
pub struct GroupReports {
    /// The regions, sorted by name. Each has keys and streams.
    pub regions: Vec<RegionReport>,
    /// The state machines of programs, sorted by name.
    #[serde(default)]
    pub state_machines: Vec<RegionReport>,
}

/// A region, with its state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RegionReport {
    /// The region and its hosts.
    #[serde(flatten)]
    pub region: Region,
    /// What its voters have answered. Missing if the region is on another ship, or was created during the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<VoterGroup>,
}

/// Whether all Raft groups continue if a member stops now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CanStop {
    /// The member that it is about.
    pub member: MemberRef,
    /// True only if that is certain.
    pub can_stop: bool,
    /// Why not, and what to do.
    pub reasons: Vec<String>,
}

/// A report about voters or a region, with the transfers and repairs that are going on, and the sites of the voters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "{T}WithProgress")]
#[non_exhaustive]
pub struct WithProgress<T> {
    /// The voters, or the region.
    #[serde(flatten)]
    pub report: T,
    /// The copies that are not whole. Empty without the feature `records-3`.
    #[serde(default)]
    pub progress: Vec<CopyProgress>,
    /// The sites and the leader of each group.
    #[serde(default)]
    pub placements: Vec<Placement>,
    /// When the copies of each group were compared. Empty without the feature `v0-1-3`.
    #[serde(default)]
    pub comparisons: Vec<CopyComparison>,
    /// The groups in this report that are state machines.
    #[serde(default)]
    pub state_machines: Vec<StateMachineReport>,
}

impl<T> WithProgress<T> {
    /// Adds the progress and the placements to a report.
    pub fn new(report: T, progress: Vec<CopyProgress>, placements: Vec<Placement>) -> Self {
        WithProgress {
            report,
            progress,
            placements,
            comparisons: Vec::new(),
            state_machines: Vec::new(),
        }
    }
}

/// How far a member is with the transfer or the repair of its copy of a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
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
