//! Adds the header to outgoing messages, and finds the key and the addresses of their recipients.

use hivemind_membership::context::Recipient;
use hivemind_membership::context::links::LARGE_BODY;
use hivemind_membership::context::transmit::Transmit;
use hivemind_membership::protocol::frame::{Channel, DATAGRAM_LIMIT, Header};
use hivemind_membership::protocol::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, ProblemsMessage, RunsMessage,
};

use crate::ids::Epoch;
use crate::machine::{Destination, Effect, Machine, Phase};
use crate::node_message::symptoms::SymptomsMessage;
use crate::node_message::{NodeFrame, NodeMessage};

impl Machine {
    pub(crate) fn send_messages(&mut self, messages: Vec<Transmit>) {
        if messages.is_empty() {
            return;
        }
        let header = self.header();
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
                    let to = self.event_log.as_ref().and_then(|log| {
                        self.peers.destination(
                            header.from,
                            node,
                            log.cluster_state(),
                            &self.membership,
                        )
                    });
                    // The link may have been measured before the peer had this id.
                    if let Some(key) = to.as_ref().and_then(|to| to.key) {
                        self.timers.links.identify(node, key);
                    }
                    to
                }
            };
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

    /// The header of all frames that this node sends now.
    fn header(&self) -> Header {
        let position = self
            .event_log
            .as_ref()
            .filter(|_| self.phase != Phase::Joining)
            .map(|log| log.position());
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
