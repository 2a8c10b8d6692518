//! Checks frames of members of other neighborhoods, whose keys this node does not know from the
//! cluster state.

use std::collections::{BTreeMap, VecDeque};

use hivemind_membership::context::DropReason;
use hivemind_membership::protocol::message::{AdmissionMessage, MembershipMessage};

use crate::ids::{NodeId, PublicKey};
use crate::node_message::NodeMessage;

/// The maximum number of remembered peers. The oldest is forgotten first.
const MAX_PEERS: usize = 256;

/// The keys of members of other neighborhoods, as proven by their connections.
#[derive(Debug, Default)]
pub(super) struct OutOfScopePeers {
    keys: BTreeMap<NodeId, PublicKey>,
    order: VecDeque<NodeId>,
}

impl OutOfScopePeers {
    pub(super) fn key(&self, node: NodeId) -> Option<PublicKey> {
        self.keys.get(&node).copied()
    }

    /// Checks a frame of `node`, whose connection proves the key `peer`. `has_other_id`: the
    /// cluster state lists this key for another node.
    ///
    /// # Errors
    /// The reason why the frame must be dropped.
    pub(super) fn check(
        &mut self,
        peer: PublicKey,
        node: NodeId,
        message: &NodeMessage,
        has_other_id: bool,
    ) -> Result<(), DropReason> {
        if !needs_no_trust(message) {
            return Err(DropReason::OutOfScope);
        }
        if has_other_id || !self.add(node, peer) {
            return Err(DropReason::KeyMismatch);
        }
        Ok(())
    }

    /// Remembers that `node` has this key. Returns false if the key already belongs to another id,
    /// since rate limits apply per id.
    fn add(&mut self, node: NodeId, key: PublicKey) -> bool {
        if self
            .keys
            .iter()
            .any(|(other, known)| *known == key && *other != node)
        {
            return false;
        }
        if self.keys.insert(node, key).is_none() {
            self.order.push_back(node);
        }
        while self.order.len() > MAX_PEERS {
            if let Some(oldest) = self.order.pop_front() {
                self.keys.remove(&oldest);
            }
        }
        true
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        if self.keys.remove(&node).is_some() {
            self.order.retain(|other| *other != node);
        }
    }
}

/// Whether a message is harmless if its sender lies: events, which voters sign, and requests and
/// hints.
fn needs_no_trust(message: &NodeMessage) -> bool {
    match message {
        NodeMessage::Admission(AdmissionMessage::Resume { .. } | AdmissionMessage::ResumeResponse { .. }) | NodeMessage::Events(_) => true,
        NodeMessage::Membership(
            MembershipMessage::Ping { .. }
            | MembershipMessage::Pong { .. }
            | MembershipMessage::PeerSample { .. }
            // The sender was a neighbor until now, and does not know about the change yet.
            | MembershipMessage::Swim { .. },
        ) => true,
        // A subscriber asks members of all neighborhoods for their verdicts. Other messages count
        // only from a known member.
        NodeMessage::Site(_) => true,
        NodeMessage::Admission(_)
        | NodeMessage::Membership(_)
        | NodeMessage::Control(_)
        | NodeMessage::Configs(_)
        | NodeMessage::Problems(_)
        | NodeMessage::Symptoms(_)
        | NodeMessage::Suspects(_)
        | NodeMessage::Fork(_)
        | NodeMessage::Runs(_)
        | NodeMessage::Comparison { .. }
        | NodeMessage::Clock(_)
        | NodeMessage::Ship(_)
        | NodeMessage::Handover { .. }
        | NodeMessage::Backup(_)
        | NodeMessage::Interest { .. }
        | NodeMessage::Group { .. }
        | NodeMessage::Peer { .. }
        | NodeMessage::Request { .. }
        | NodeMessage::Response { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_can_use_only_one_id() {
        let key = PublicKey([1; 32]);
        let other_key = PublicKey([2; 32]);
        let node = |number| NodeId::new(1, number);
        let mut peers = OutOfScopePeers::default();
        assert!(peers.add(node(1), key) && peers.add(node(1), key));
        assert!(!peers.add(node(2), key) && peers.add(node(2), other_key));
        peers.remove(node(1));
        assert!(peers.add(node(3), key), "it joined again under a new id");
    }
}
