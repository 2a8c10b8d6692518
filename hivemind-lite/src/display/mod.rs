//! Formats the state of the cluster as text for the console commands. It has no side effects.

mod configs;
mod events;
mod members;
mod status;
#[cfg(test)]
pub(crate) mod test_cluster;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{NodeId, NodeName, Position, Seq};
use hivemind_core::machine::{Phase, Status};
use hivemind_core::view::View;
use hivemind_core::wire::event::VotingStatus;

pub use configs::configs;
pub use events::{RecentEvents, events};
pub use members::members;
pub use status::{ClusterHealth, INVALID_HOST_FILE, status};

/// The purpose of a node of this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeType {
    /// It votes in the Raft group.
    Voter,
    /// It is a DNS server.
    Dns,
    /// It publishes a host file.
    Host,
}

/// The state of a node of this process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The node has not started yet.
    Starting,
    /// The node runs. It may still be joining the cluster.
    Running,
    /// `kill` stopped the node.
    Killed,
    /// The node has left the cluster and is stopped.
    Left,
    /// The host file was removed, and the node is stopped.
    Removed,
    /// The node could not start or stopped unexpectedly, with the reason.
    Failed(String),
}

/// The state of one node at one moment.
#[derive(Clone, Debug)]
pub struct NodeOverview {
    /// The name of the node.
    pub name: NodeName,
    /// The purpose of the node.
    pub node_type: NodeType,
    /// Whether the node runs, and if not, why.
    pub state: NodeState,
    /// Whether `isolate` disconnected the node.
    pub is_isolated: bool,
    /// The current or last address for other nodes.
    pub address: Option<SocketAddr>,
    /// The status that the node reports while it runs.
    pub status: Option<Status>,
    /// The view of the node while it runs.
    pub view: Option<Arc<View>>,
    /// Its addresses for DNS queries, each with the number of responses.
    pub dns_responses: Vec<(SocketAddr, u64)>,
    /// The config version that it published last, and the time since then.
    pub published: Option<(Seq, Duration)>,
}

/// The state of all nodes of the process at one moment.
#[derive(Clone, Debug, Default)]
pub struct Overview {
    /// All nodes: voters, then DNS servers, then hosts.
    pub nodes: Vec<NodeOverview>,
    /// The errors in host files.
    pub file_errors: Vec<String>,
}

impl NodeOverview {
    /// Whether the node runs. It may still be joining the cluster.
    pub fn is_running(&self) -> bool {
        matches!(self.state, NodeState::Running | NodeState::Starting)
            && self
                .status
                .as_ref()
                .is_some_and(|status| status.phase != Phase::Stopped)
    }

    /// Whether the node is a member of the cluster, according to itself.
    pub fn is_member(&self) -> bool {
        self.status
            .as_ref()
            .is_some_and(|status| matches!(status.phase, Phase::Member | Phase::Resyncing))
    }

    /// Whether the node sees no quorum of voters.
    pub(crate) fn sees_no_quorum(&self) -> bool {
        self.status
            .as_ref()
            .is_some_and(|status| status.condition.degraded)
    }

    fn position(&self) -> Option<Position> {
        self.view.as_ref().map(|view| view.cluster_state.position())
    }
}

impl Overview {
    /// The node with this name.
    pub fn node(&self, name: &NodeName) -> Option<&NodeOverview> {
        self.nodes.iter().find(|node| &node.name == name)
    }

    /// The view with the latest position. Views of connected nodes and of voters have priority.
    pub(crate) fn best_view(&self) -> Option<&Arc<View>> {
        let candidates = self
            .nodes
            .iter()
            .filter(|node| node.is_running() && node.view.is_some());
        let rank = |node: &&NodeOverview| {
            (
                node.position().map(|position| position.index),
                !node.is_isolated,
                node.node_type == NodeType::Voter,
            )
        };
        candidates.max_by_key(rank)?.view.as_ref()
    }

    /// The name of a member, or its id if it is no longer a member.
    fn name_of(&self, node: NodeId) -> String {
        let name = self.best_view().and_then(|view| {
            view.cluster_state
                .member(node)
                .map(|member| member.name.to_string())
        });
        name.unwrap_or_else(|| node.to_string())
    }
}

/// The name of a voting status in tables.
fn voting_status_name(status: VotingStatus) -> &'static str {
    match status {
        VotingStatus::None => "-",
        VotingStatus::Learner => "learner",
        VotingStatus::Voter => "voter",
    }
}

/// Formats a duration in its largest unit, such as `5 min`.
fn format_duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{} min", seconds / 60),
        3600..86400 => format!("{} h", seconds / 3600),
        _ => format!("{} d", seconds / 86400),
    }
}

/// Formats a number with a noun: `1 host`, `2 hosts`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Joins names with commas. After five names, it only gives the number of the others.
pub(crate) fn short_list(names: &[String]) -> String {
    const MAX_NAMES: usize = 5;
    match names.len().checked_sub(MAX_NAMES) {
        Some(more @ 1..) => format!("{} and {more} more", names[..MAX_NAMES].join(", ")),
        Some(0) | None => names.join(", "),
    }
}
