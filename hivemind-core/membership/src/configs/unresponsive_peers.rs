//! Finds peers that do not respond to messages about configs. Most peers are outside the
//! neighborhood that SWIM monitors.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::context::links::Links;

#[derive(Debug, Default)]
pub(super) struct UnresponsivePeers {
    /// When the first message without a response was sent.
    waiting_since: BTreeMap<NodeId, Time>,
    unresponsive: BTreeSet<NodeId>,
}

impl UnresponsivePeers {
    /// A message was sent that needs a response.
    pub(super) fn expect_response(&mut self, node: NodeId, now: Time) {
        self.waiting_since.entry(node).or_insert(now);
    }

    /// A message came from `node`. Returns whether it was unresponsive before.
    pub(super) fn mark_responsive(&mut self, node: NodeId) -> bool {
        self.waiting_since.remove(&node);
        self.unresponsive.remove(&node)
    }

    /// Marks nodes as unresponsive if their response is late by more than `timeout`. Returns the
    /// newly marked ones.
    pub(super) fn expire(&mut self, now: Time, timeout: Duration, links: &Links) -> Vec<NodeId> {
        let is_late =
            |node: &NodeId, since: &mut Time| now > links.get(*node).overdue_at(*since, timeout);
        self.waiting_since
            .extract_if(.., is_late)
            .map(|(node, _)| node)
            .filter(|node| self.unresponsive.insert(*node))
            .collect()
    }

    /// Marks a node as unresponsive. Returns whether it was not before.
    pub(super) fn mark_unresponsive(&mut self, node: NodeId) -> bool {
        self.waiting_since.remove(&node);
        self.unresponsive.insert(node)
    }

    pub(super) fn is_unresponsive(&self, node: NodeId) -> bool {
        self.unresponsive.contains(&node)
    }

    pub(super) fn unresponsive_nodes(&self) -> Vec<NodeId> {
        self.unresponsive.iter().copied().collect()
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.waiting_since.remove(&node);
        self.unresponsive.remove(&node);
    }
}
