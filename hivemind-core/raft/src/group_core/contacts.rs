//! When this node last heard each voter or learner, and a leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

pub(crate) struct Contacts {
    heard_at: BTreeMap<NodeId, Time>,
    /// Those whose connection has ended since.
    disconnected: BTreeSet<NodeId>,
    /// The start of the group counts too, and so does the end of this node's own leadership.
    pub(crate) leader_heard_at: Time,
}

impl Contacts {
    pub(crate) fn new(now: Time) -> Self {
        Contacts {
            heard_at: BTreeMap::new(),
            disconnected: BTreeSet::new(),
            leader_heard_at: now,
        }
    }

    /// A valid Raft message has arrived.
    pub(crate) fn record(&mut self, from: NodeId, leader: Option<NodeId>, now: Time) {
        self.heard_at.insert(from, now);
        self.disconnected.remove(&from);
        if leader == Some(from) {
            self.leader_heard_at = now;
        }
    }

    pub(crate) fn on_disconnected(&mut self, node: NodeId) {
        if self.heard_at.contains_key(&node) {
            self.disconnected.insert(node);
        }
    }

    pub(crate) fn is_disconnected(&self, node: NodeId) -> bool {
        self.disconnected.contains(&node)
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.heard_at.keys().copied()
    }

    pub(crate) fn heard_within(&self, limit: Duration, now: Time) -> impl Iterator<Item = NodeId> {
        self.heard_at
            .iter()
            .filter(move |(_, at)| now.since(**at) <= limit)
            .map(|(&node, _)| node)
    }

    pub(crate) fn is_heard_since_last_leader(&self, node: NodeId) -> bool {
        self.heard_at
            .get(&node)
            .is_some_and(|at| *at > self.leader_heard_at)
    }

    pub(crate) fn retain(&mut self, is_in_group: impl Fn(NodeId) -> bool) {
        self.heard_at.retain(|node, _| is_in_group(*node));
        self.disconnected.retain(|node| is_in_group(*node));
    }
}
