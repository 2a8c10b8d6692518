//! Regions: the groups of hosts that keep records.

use serde::{Deserialize, Serialize};

use super::comparison::CopyComparison;
use super::fault_tolerance::{CopyProgress, VoterGroup};
use super::placement::Placement;
use crate::model::member_ref::{MemberRef, MemberState};

/// The regions and the state machines of the cluster, with their state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Regions {
    /// The regions, sorted by name. Each has keys and streams.
    pub regions: Vec<Region>,
    /// The state machines of programs, sorted by name.
    #[serde(default)]
    pub state_machines: Vec<Region>,
}

/// A group of hosts that keep keys and streams of their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Region {
    /// The name of the region.
    pub name: String,
    /// The number of voters that it should have.
    pub size: u64,
    /// Whether it can have records. A new region waits until as many hosts take part in it as it should have voters.
    pub ready: bool,
    /// The hosts that take part in it, sorted by id. A node that is not a voter may not know all hosts that do not vote.
    pub hosts: Vec<RegionHost>,
    /// What its voters have answered. Missing if the region is on another ship, or was created during the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<VoterGroup>,
}

/// A region, with the transfers and repairs that are going on, and the sites of its voters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegionDetail {
    /// The region as in the list of all.
    #[serde(flatten)]
    pub region: Region,
    /// The copies that are not whole.
    #[serde(default)]
    pub progress: Vec<CopyProgress>,
    /// The sites and the leader of each group.
    #[serde(default)]
    pub placements: Vec<Placement>,
    /// When the copies of each group were compared.
    #[serde(default)]
    pub comparisons: Vec<CopyComparison>,
    /// The groups in this report that are state machines.
    #[serde(default)]
    pub state_machines: Vec<StateMachineReport>,
}

/// A host that takes part in a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegionHost {
    /// The member that it is about.
    pub member: MemberRef,
    /// Whether it is a voter, which keeps the records. The others can replace voters that fail.
    pub voter: bool,
    /// The member's state as this node sees it.
    pub state: MemberState,
}

/// The new size of a region or state machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RegionSize {
    /// The number of voters that it should have.
    #[cfg_attr(feature = "schema", schemars(extend("enum" = [1, 3, 5, 7])))]
    pub voters: u8,
}

/// The settings of a new region or state machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RegionBody {
    /// The number of voters that it should have. Default: 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(extend("enum" = [1, 3, 5, 7, null])))]
    pub voters: Option<u8>,
    /// Keep the state machine of a program with this name, instead of records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub state_machine: bool,
}

/// A Raft group that keeps the state machine of a program, instead of records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct StateMachineReport {
    /// Its name. The other parts of a report have it in `region`.
    pub name: String,
    /// The version with which it applies commands. Missing if no voter answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// The highest version that one of its programs supports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest_version: Option<u32>,
    /// The hosts that must run a newer program before the version rises.
    pub held_back_by: Vec<String>,
    /// After a restore or recovery: the hosts that keep its data until a host with its program has taken that over.
    pub stored_on: Vec<String>,
}
