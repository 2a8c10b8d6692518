//! Adds the header to outgoing messages, and finds the key and the addresses of their recipients.
//! Holds back the frames between a refused ship and the shore.

use hivemind_membership::admission::RefusedShips;
use hivemind_membership::context::Recipient;
use hivemind_membership::context::links::{LARGE_BODY, Links};
use hivemind_membership::context::transmit::Transmit;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::{Channel, DATAGRAM_LIMIT, Header};
use hivemind_membership::protocol::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, ProblemsMessage, RunsMessage,
};
use hivemind_membership::swim::Membership;

use super::peer_table::PeerTable;
use crate::cluster_state::ClusterState;
use crate::ids::{Epoch, NodeId};
use crate::machine::effect_queue::EffectQueue;
use crate::machine::{Destination, Effect, Machine, Phase};
use crate::node_message::symptoms::SymptomsMessage;
use crate::node_message::{NodeFrame, NodeMessage};
use crate::settings::Settings;

impl Machine {
    pub(crate) fn send_messages(&mut self, messages: Vec<Transmit>) {
        if messages.is_empty() {
            return;
        }
        let mut sender = FrameSender {
            header: self.header(),
            phase: self.phase,
            is_refused: self.condition_monitor.condition().degraded && self.admission.is_refused(),
            returning_voter: self.sites.returning_voter(),
            settings: &self.settings,
            state: self.event_log.as_ref().map(EventLog::cluster_state),
            peers: &self.peers,
            membership: &self.membership,
            refused_ships: &self.refused_ships,
            links: &mut self.timers.links,
            effects: &mut self.effects,
        };
        sender.send(messages);
    }

    /// The header of all frames that this node sends now.
    fn header(&self) -> Header {
        // The log of a node that joins again belongs to its former membership.
        let position = match &self.event_log {
            Some(log) if self.phase != Phase::Joining => Some(log.position()),
            Some(_) | None => None,
        };
        let no_epoch = Epoch {
            generation: 0,
            number: 0,
            tag: 0,
        };
        let epoch = self
            .identity
            .as_ref()
            .map_or(no_epoch, |identity| identity.epoch);
        // A node that follows a new generation still has the state of the former one.
        let position = position.filter(|position| position.epoch.history() == epoch.history());
        Header {
            cluster: self.identity.as_ref().map(|identity| identity.cluster),
            epoch: position.map_or(epoch, |position| position.epoch),
            from: self.node(),
            boot: self.boot,
            index: position.map_or_else(Default::default, |position| position.index),
            chain: position.map_or(0, |position| Header::chain_prefix(&position)),
            leader_heartbeat: self.condition_monitor.leader_heartbeat(),
            clock: u32::try_from(self.now.wall.0 / 1000).unwrap_or(u32::MAX),
        }
    }
}

/// Turns messages into frames for the driver.
struct FrameSender<'a> {
    header: Header,
    phase: Phase,
    /// This node is on a ship that the shore refuses, and hears no leader.
    is_refused: bool,
    /// The voter that is about to become the home voter of this ship.
    returning_voter: Option<NodeId>,
    settings: &'a Settings,
    state: Option<&'a ClusterState>,
    peers: &'a PeerTable,
    membership: &'a Membership,
    refused_ships: &'a RefusedShips,
    links: &'a mut Links,
    effects: &'a mut EffectQueue,
}

impl FrameSender<'_> {
    fn send(&mut self, messages: Vec<Transmit>) {
        let header = self.header;
        for Transmit {
            to,
            channel,
            message,
        } in messages
        {
            if self.is_withheld(&to, &message) || self.is_needless_search(&to) {
                continue;
            }
            let to = match to {
                Recipient::Key(key) => Some(Destination {
                    key: Some(key),
                    addresses: Vec::new(),
                }),
                Recipient::Peer { key, address } => Some(Destination {
                    key: Some(key),
                    addresses: vec![address],
                }),
                Recipient::Address(address) => Some(Destination {
                    key: None,
                    addresses: vec![address],
                }),
                Recipient::Node(node) => {
                    let to = self.state.and_then(|state| {
                        self.peers
                            .destination(header.from, node, state, self.membership)
                    });
                    // The link may have been measured before the peer had this id.
                    if let Some(key) = to.as_ref().and_then(|to| to.key) {
                        self.links.identify(node, key);
                    }
                    to
                }
            };
            // The recipient has left, or its key is not known yet.
            let Some(to) = to else { continue };
            let may_be_overtaken = may_be_overtaken(&message);
            let bytes = NodeFrame { header, message }.encode();
            let channel = match channel {
                _ if may_be_overtaken && bytes.len() > LARGE_BODY => Channel::Bulk,
                Channel::Datagram if bytes.len() > DATAGRAM_LIMIT => Channel::Ordered,
                channel => channel,
            };
            self.effects.push(Effect::Send { to, channel, bytes });
        }
    }

    /// Whether a frame would only open a further connection ashore, just before this ship has a
    /// home voter again.
    fn is_needless_search(&self, to: &Recipient) -> bool {
        let Some(voter) = self.returning_voter else {
            return false;
        };
        let Some(state) = self.state else {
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
    fn is_withheld(&self, to: &Recipient, message: &NodeMessage) -> bool {
        let Recipient::Node(node) = *to else {
            return false;
        };
        let Some(state) = self.state else {
            return false;
        };
        // A refused ship only asks the shore whether it may return.
        if self.is_refused && !state.is_aboard(node) {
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
                    .missing_features(&member.key, node, state, self.settings)
                    .is_empty()
            })
    }
}

/// Whether a message can be large, and later messages need not wait for it.
fn may_be_overtaken(message: &NodeMessage) -> bool {
    matches!(
        message,
        NodeMessage::Admission(
            AdmissionMessage::SnapshotChunk { .. } | AdmissionMessage::Granted { .. }
        ) | NodeMessage::Events(EventsMessage::PullResponse(_))
            | NodeMessage::Configs(ConfigsMessage::Offer { .. })
            | NodeMessage::Problems(ProblemsMessage::Response(_))
            | NodeMessage::Symptoms(SymptomsMessage::Response(_))
            | NodeMessage::Runs(RunsMessage::Response { .. })
            | NodeMessage::Comparison { .. }
    )
}
