//! The history of one member.

use serde::{Deserialize, Serialize};

use super::events::Event;
use super::members::Member;
use super::problems::MemberProblem;
use crate::model::member_ref::MemberRef;

/// What this node knows about a member or former member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MemberHistory {
    /// The name of the member.
    pub name: String,
    /// The current member with this name, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<Member>,
    /// The name of the node that recorded this history and answers the request.
    pub observed_by: String,
    /// Whether that node is the leader. Only the leader receives the failure reports of other members.
    pub is_leader: bool,
    /// The leader. Missing if the node does not know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<MemberRef>,
    /// When the node began to observe, in milliseconds since 1970. From before that, it only has events.
    pub observed_since_ms: u64,
    /// The current problems that the member reports, or that others report about it.
    #[serde(default)]
    pub problems: Vec<MemberProblem>,
    /// The number of older entries that were discarded.
    pub discarded: u64,
    /// The entries, oldest first.
    pub entries: Vec<HistoryEntry>,
}

/// An entry in the history of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HistoryEntry {
    /// When it happened, in milliseconds since 1970: events by the clock of the voters, observations by that of the node. Missing for the
    /// first events of a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<u64>,
    /// What happened to the member.
    #[serde(flatten)]
    pub kind: HistoryEntryKind,
    /// The site of the host. Missing if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Whether the host has no contact with a majority of the voters. It may still work in its site. Missing if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_off: bool,
}

/// What happened to a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum HistoryEntryKind {
    /// An event about the member was committed to the event log.
    Committed {
        /// The position of the event, as in the list of all events.
        position: String,
        /// The event that was committed.
        event: Event,
    },
    /// The observing node cannot reach the member.
    Unreachable,
    /// The observing node can reach the member again.
    Reachable,
    /// Another member reported to the observing node, which was the leader, that it cannot reach the member.
    FailureReported {
        /// The member that sent the report.
        reporter: MemberRef,
    },
}
