//! Members, neighborhoods and voters.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::comparison::CopyComparison;
use super::fault_tolerance::{CopyProgress, VoterGroup};
use super::placement::Placement;
use super::regions::StateMachineReport;
use crate::model::member_ref::{MemberRef, MemberState};

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Member {
    /// The member's id, assigned when it joined.
    pub id: String,
    /// The member's name.
    pub name: String,
    /// The host's public key, in hexadecimal. It stays the same if the host joins again.
    pub public_key: String,
    /// The addresses where it listens for other nodes, best first.
    #[cfg_attr(feature = "schema", schemars(with = "Vec<String>"))]
    pub addresses: Vec<SocketAddr>,
    /// Whether nodes outside its site cannot connect to it. It then cannot vote, and has addresses only if it has a site.
    #[serde(default)]
    pub behind_nat: bool,
    /// The names of its roles.
    pub roles: Vec<String>,
    /// The member's state as this node sees it.
    pub state: MemberState,
    /// The deadline of an announced restart, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restarting_until_ms: Option<u64>,
    /// Whether an operator drained it: clients do not get its services.
    #[serde(default)]
    pub drained: bool,
    /// Why the operator drained it, if that was said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drain_reason: Option<String>,
    /// Whether it is a voter or learner of the Raft group.
    pub voting_status: VotingStatus,
    /// Whether it may become a voter.
    pub voter_eligible: bool,
    /// What its programs may do with records if they have no credential.
    #[serde(default)]
    pub grants: Vec<String>,
    /// Its neighborhood. Missing if this node does not know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub neighborhood: Option<u32>,
    /// The index of the event with which it joined; 0 for the first member.
    pub joined_index: u64,
    /// The site of the host. Missing if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Whether the host has no contact with a majority of the voters. It may still work in its site. Missing if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_off: bool,
    /// The labels of the host: `rack=a7` has the name `rack`, and `edge` an empty value. Missing if this node knows none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
}

/// A member's status in the Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum VotingStatus {
    /// Not in the group.
    None,
    /// It receives the Raft log but does not vote.
    Learner,
    /// It votes on changes of the cluster.
    Voter,
}

/// Members, sorted by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Members {
    /// The members of this page.
    pub members: Vec<Member>,
    /// The number of members in the cluster, including those whose details this node does not have.
    pub total: u64,
    /// Whether this node has the details of all members. Voters and subscribers do.
    pub complete: bool,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The hosts that the cluster has removed as failed, and that have not returned and were not evicted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FailedHosts {
    /// The hosts, sorted by name.
    pub failed: Vec<FailedHost>,
}

/// A host that the cluster has removed as failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FailedHost {
    /// The name of the host.
    pub name: String,
    /// When it was removed, in milliseconds since 1970.
    pub failed_ms: u64,
    /// Its last addresses and roles. Missing if a node of version 0.1.5 knows only its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<Member>,
}

/// Neighborhoods, sorted by number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Neighborhoods {
    /// The neighborhoods that this node knows: all, or only its own.
    pub neighborhoods: Vec<Neighborhood>,
    /// The number of neighborhoods in the cluster.
    pub total: u32,
    /// Whether the list has all of them.
    pub complete: bool,
}

/// A group of members that probe each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Neighborhood {
    /// The number of the neighborhood.
    pub id: u32,
    /// The index of the event that created it; 0 for the first one.
    pub created_index: u64,
    /// Its members, sorted by id.
    pub members: Vec<MemberRef>,
}

/// The voters of the cluster, and the state of all Raft groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Voters {
    /// The voters and learners, sorted by id, and the members whose vote an operator removed, if this node knows them.
    pub voters: Vec<Voter>,
    /// The leader. Missing if this node does not know it; only voters do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<MemberRef>,
    /// The latest Raft term that this node knows.
    pub term: u64,
    /// The control plane, the region `global`, and the other regions and state machines, except those on other ships.
    #[serde(default)]
    pub groups: Vec<VoterGroup>,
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

/// A voter or learner, or a member whose vote an operator removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Voter {
    /// The member that it is about.
    pub member: MemberRef,
    /// Its status. It is a learner until it votes in the control plane and in the region `global`, with copies that have caught up.
    pub voting_status: VotingStatus,
    /// The member's state as this node sees it.
    pub state: MemberState,
    /// An operator's decision about its vote. Missing if there is none, or if this node is not a voter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voter_override: Option<VoterOverride>,
}

/// An operator's decision about a member's vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum VoterOverride {
    /// The member always votes, even if there are enough voters.
    Always,
    /// The member does not vote until an operator adds it again.
    Never,
}
