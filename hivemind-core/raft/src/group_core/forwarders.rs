//! Remembers which voter has forwarded the last request of each node.
//!
//! The response of the leader takes this way too, because the direct link may be cut.

use std::collections::BTreeMap;

use hivemind_types::ids::NodeId;

/// The maximum number of nodes whose requests arrive through another voter. More nodes only get
/// direct responses.
const MAX_FORWARDERS: usize = 1024;

#[derive(Default)]
pub(crate) struct Forwarders {
    by_origin: BTreeMap<NodeId, NodeId>,
}

impl Forwarders {
    /// A request of `origin` has arrived from the node `from`.
    pub(crate) fn record(&mut self, origin: NodeId, from: NodeId) {
        if origin == from {
            self.by_origin.remove(&origin);
        } else if self.by_origin.len() < MAX_FORWARDERS || self.by_origin.contains_key(&origin) {
            self.by_origin.insert(origin, from);
        }
    }

    /// `None` if the last request of the node has come directly.
    pub(crate) fn of(&self, origin: NodeId) -> Option<NodeId> {
        self.by_origin.get(&origin).copied()
    }
}
