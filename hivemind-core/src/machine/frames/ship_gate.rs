//! Stops the frames between a refused ship and the shore, on both sides. Also stops the search of a
//! ship that has found the shore.

use hivemind_membership::context::Recipient;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::message::AdmissionMessage;

use crate::ids::PublicKey;
use crate::machine::{Machine, Phase};
use crate::node_message::{NodeFrame, NodeMessage};

impl Machine {
    /// Handles a frame of a refused ship, or the notice that this node is on one. Returns false for
    /// any other frame.
    pub(super) fn intercept_refused(&mut self, peer: PublicKey, frame: &NodeFrame) -> bool {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else {
            return false;
        };
        if let NodeMessage::Admission(AdmissionMessage::Refused { refusal, .. }) = &frame.message
            && state.is_aboard(self.node())
        {
            self.admission.on_ship_refused(peer, refusal.clone().into());
            return true;
        }
        let replicated = self.control.as_ref().and_then(|control| control.state());
        let is_decided =
            || replicated.is_some_and(|replicated| replicated.admission.has_decided_on(&peer));
        self.phase == Phase::Member
            && self
                .refused_ships
                .refuses(peer, frame, is_decided, state, &mut context!(self))
    }

    /// Whether a frame would only open a further connection ashore, just before this ship has a
    /// home voter again.
    pub(super) fn is_needless_search(&self, to: &Recipient) -> bool {
        let Some(voter) = self.sites.returning_voter() else {
            return false;
        };
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else {
            return false;
        };
        // Only a member sends the keepalives that end this state.
        if self.phase != Phase::Member {
            return false;
        }
        match *to {
            Recipient::Node(node) => {
                node != voter && state.member(node).is_some_and(|member| !member.is_aboard())
            }
            Recipient::Address(_) => true,
            Recipient::Key(_) | Recipient::Peer { .. } => false,
        }
    }

    /// Whether a message must not be sent, because its recipient or this node is refused.
    pub(super) fn is_withheld(&self, to: &Recipient, message: &NodeMessage) -> bool {
        let Recipient::Node(node) = *to else {
            return false;
        };
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else {
            return false;
        };
        if self.condition_monitor.condition().degraded
            && self.admission.is_refused()
            && !state.is_aboard(node)
        {
            return !matches!(
                message,
                NodeMessage::Admission(AdmissionMessage::Resume { .. })
            );
        }
        // The host cannot ask for events, but its neighbors would push them.
        matches!(message, NodeMessage::Events(_))
            && state.member(node).is_some_and(|member| {
                !self
                    .refused_ships
                    .missing_features(&member.key, node, state, &self.settings)
                    .is_empty()
            })
    }
}
