//! The status of a node.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::members::VotingStatus;
use super::problems::Problem;
use crate::model::member_ref::MemberRef;

/// The status of this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Status {
    /// The version of hivemind.
    pub version: String,
    /// The node's name.
    pub name: String,
    /// The node's member id. Missing until it has joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The id of the cluster, in hexadecimal. Missing until the node knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// The phase of the node's life cycle.
    pub phase: Phase,
    /// Whether the node is a voter or learner of the Raft group.
    pub voting_status: VotingStatus,
    /// The leader. Missing if this node does not know it; only voters do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<MemberRef>,
    /// The latest Raft term that this node knows.
    pub term: u64,
    /// The position of the event log up to which this node knows the cluster. Missing until it has joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<String>,
    /// Milliseconds since this node last heard from the leader. Missing if it has not since its start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_last_contact_ms: Option<u64>,
    /// Problems that make this node's data incomplete or old.
    pub condition: Condition,
    /// Whether an operator took the services of this host out of all answers.
    #[serde(default)]
    pub drained: bool,
    /// Why the operator did that, if that was said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drain_reason: Option<String>,
    /// The number of members in the cluster.
    pub members: u64,
    /// The number of neighborhoods in the cluster.
    pub neighborhoods: u32,
    /// The number of hosts whose config this node stores.
    pub configs: u64,
    /// The version of the node's own config; 0 if it has none.
    pub own_config_seq: u64,
    /// Invalid frames from other nodes that this node has dropped since its start.
    pub dropped_frames: u64,
    /// The tables that this node copies because its programs read them. It answers with the copies if no voter does.
    #[serde(default)]
    pub table_copies: Vec<TableCopy>,
    /// The lasting problems of this node. `/api/v1/problems` has those of the whole cluster.
    #[serde(default)]
    pub problems: Vec<Problem>,
    /// The node's certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Certificate>,
    /// The node's roles, in order of installation.
    pub roles: Vec<Role>,
    /// The site of the host. Missing if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Whether the host has no contact with a majority of the voters. It may still work in its site. Missing if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_off: bool,
    /// The labels of the host: `rack=a7` has the name `rack`, and `edge` an empty value. Missing if this node knows none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The state machines in which the node takes part. Missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub state_machines: Vec<String>,
}

/// A copy of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TableCopy {
    /// The region.
    pub region: String,
    /// The table.
    pub table: String,
    /// The number of keys.
    pub keys: u64,
    /// Their size in bytes.
    pub bytes: u64,
    /// No voter has answered since this time (RFC 3339), so the copy may be old. Missing if it is up to date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale_since: Option<String>,
}

/// The validity of a node's certificate. The node renews it after half of its lifetime.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Certificate {
    /// When it expires, in milliseconds since 1970. Other nodes accept it for 90 more days.
    pub expires_ms: u64,
    /// The same time in UTC (RFC 3339).
    pub expires: String,
    /// Whether the renewal is overdue, by this node's clock.
    pub renewal_overdue: bool,
}

/// Problems that make a node's data incomplete or old. All are false in normal operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Condition {
    /// The voters have no quorum: no node can join or leave. Everything else works.
    pub degraded: bool,
    /// The data may be old: the node has heard no leader since its start, or is resyncing.
    pub stale: bool,
    /// The node subscribes to configs and has not received all of them yet.
    pub incomplete: bool,
}

/// A phase in the life cycle of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The node writes its new start to disk before it contacts others.
    Starting,
    /// The node asks to join the cluster.
    Joining,
    /// The node was a member, and asks whether it still is.
    Resuming,
    /// The node is a member.
    Member,
    /// The node is a member, and fetches the state of the cluster again.
    Resyncing,
    /// The node has stopped.
    Stopped,
}

/// The status of a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Role {
    /// The role's name.
    pub name: String,
    /// Whether the host was admitted for the role. Otherwise it does not perform it.
    #[serde(default)]
    pub admitted: bool,
    /// The section kinds that it publishes.
    pub publishes: Vec<String>,
    /// The section kinds that it subscribes to.
    pub subscribes: Vec<String>,
    /// How often the role has applied its desired state successfully; 0 if it has nothing to apply.
    pub applied: u64,
    /// How often applying it failed.
    pub failures: u64,
    /// The current error. Missing if the last attempt succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The answer of a node that is ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Readiness {
    /// The node's phase, which is always [`Phase::Member`].
    pub phase: Phase,
    /// Whether no majority of the voters answers, or this node is cut off from it. The node then serves the last data that it received.
    #[serde(default)]
    pub degraded: bool,
    /// Milliseconds since this node last heard from the leader, or since its start.
    #[serde(default)]
    pub leader_last_contact_ms: u64,
}
