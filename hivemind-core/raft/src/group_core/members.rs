//! What a node knows about the voters and learners, besides the configuration in its state.
//!
//! That configuration can be old: the leader sends no entries to a removed node. So a node also
//! learns of its removal from the event log, or from the response to its request for a vote. Such
//! news counts only while it is newer than the state.
//!
//! A removed node starts no elections, but keeps its log and still votes. So wrong news can delay
//! an election, but cannot undo a commit.

use std::collections::BTreeSet;

use hivemind_types::ids::{Index, NodeId};
use hivemind_types::wire::event::VotingStatus;
use imbl::OrdMap;

/// The maximum number of former voters and learners to remember.
const MAX_FORMER_MEMBERS: usize = 64;

/// The voters and learners after an event of the event log.
struct Observation {
    index: Index,
    members: OrdMap<NodeId, VotingStatus>,
}

#[derive(Default)]
pub(crate) struct Members {
    /// Only the group of the control plane has this.
    observed: Option<Observation>,
    /// Nodes that were voters or learners before.
    former: BTreeSet<NodeId>,
    /// The voters that the last configuration changes removed, until a later entry is applied. Only
    /// then do the other voters have on disk that the change is committed. If they restart before,
    /// they may need the votes of the removed ones.
    pub(crate) departed_voters: BTreeSet<NodeId>,
    /// Whether this node was removed from the group. It does not start elections until it is added
    /// again.
    pub(crate) is_removed: bool,
}

impl Members {
    pub(crate) fn observe(&mut self, index: Index, members: &OrdMap<NodeId, VotingStatus>) {
        if self
            .observed
            .as_ref()
            .is_none_or(|known| known.index <= index)
        {
            self.observed = Some(Observation {
                index,
                members: members.clone(),
            });
        }
    }

    /// Whether the event log lists a node. `None` unless the event log is ahead of the `applied`
    /// state, or there is no state.
    pub(crate) fn is_listed(&self, node: NodeId, applied: Option<Index>) -> Option<bool> {
        let observed = self.observed.as_ref()?;
        if applied.is_some_and(|applied| applied >= observed.index) {
            return None;
        }
        Some(observed.members.contains_key(&node))
    }

    pub(crate) fn is_observed_as_removed(&self, node: NodeId, applied: Index) -> bool {
        self.is_listed(node, Some(applied)) == Some(false)
    }

    pub(crate) fn is_former(&self, node: NodeId) -> bool {
        self.former.contains(&node)
    }

    /// The configuration has changed. `heard` are the nodes that have sent Raft messages before.
    pub(crate) fn update_former(
        &mut self,
        heard: impl Iterator<Item = NodeId>,
        is_in_group: impl Fn(NodeId) -> bool,
    ) {
        self.former.extend(heard);
        self.former.retain(|node| !is_in_group(*node));
        while self.former.len() > MAX_FORMER_MEMBERS {
            self.former.pop_first();
        }
    }
}
