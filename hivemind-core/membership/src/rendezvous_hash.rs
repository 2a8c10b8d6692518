//! Rendezvous hashing (Thaler and Ravishankar, 1998): ranks nodes by their responsibility for a
//! subject.
//!
//! All nodes compute the same order without communication. If a node joins or leaves, the order of
//! the others stays the same.

use hivemind_types::ids::NodeId;
use hivemind_types::rng::split_mix;

/// Sorts `nodes` by their responsibility for `subject`, the most responsible first.
pub(crate) fn rank(subject: u64, nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
    let mut ranked: Vec<(u64, NodeId)> = nodes
        .into_iter()
        .map(|node| (weight(subject, node), node))
        .collect();
    ranked.sort_unstable_by(|a, b| b.cmp(a));
    ranked.into_iter().map(|(_, node)| node).collect()
}

fn weight(subject: u64, node: NodeId) -> u64 {
    let mut mixed = subject;
    let mut combined = split_mix(&mut mixed) ^ node.as_u64();
    split_mix(&mut combined)
}
