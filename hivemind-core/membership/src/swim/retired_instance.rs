//! SWIM in a former neighborhood: it only responds to probes, for a while.
//!
//! Members apply a change of neighborhoods at different times. Late members still probe in the
//! former neighborhood, and must get responses there. This instance sends no probes, and neither
//! spreads nor believes gossip.

use std::collections::BTreeSet;

use bytes::Bytes;
use foca::{Header, Message, State};
use hivemind_types::ids::{Index, NeighborhoodId, NodeId};

use super::identity::SwimIdentity;
use super::packet::{SwimCodec, SwimPacket};
use crate::context::DropReason;

/// Responds to SWIM probes in one former neighborhood.
pub(super) struct RetiredInstance {
    number: u64,
    codec: SwimCodec,
    /// This node's identity in that neighborhood.
    own: SwimIdentity,
    incarnation: u16,
    peers: BTreeSet<NodeId>,
}

impl RetiredInstance {
    /// Takes the place of the instance `number`.
    pub(super) fn new(
        number: u64,
        codec: SwimCodec,
        own: SwimIdentity,
        peers: BTreeSet<NodeId>,
    ) -> Self {
        RetiredInstance {
            number,
            codec,
            own,
            incarnation: 0,
            peers,
        }
    }

    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// The neighborhood, and the event that created it.
    pub(super) fn neighborhood(&self) -> (NeighborhoodId, Index) {
        (self.codec.neighborhood, self.codec.created)
    }

    pub(super) fn remove_peer(&mut self, node: NodeId) {
        self.peers.remove(&node);
    }

    /// The response to a SWIM packet, if it needs one.
    ///
    /// # Errors
    /// [`DropReason`] if the packet is invalid, or its sender was not a member of that
    /// neighborhood.
    pub(super) fn answer(
        &mut self,
        sender: NodeId,
        bytes: &Bytes,
    ) -> Result<Option<Bytes>, DropReason> {
        if !self.peers.contains(&sender) {
            return Err(DropReason::NotAMember);
        }
        let packet = SwimPacket::decode(bytes, self.codec)
            .map_err(|_| DropReason::Invalid("a SWIM packet that cannot be decoded"))?;
        if packet.header.src.node != sender || packet.header.dst.node != self.own.node {
            return Err(DropReason::Invalid(
                "a SWIM packet with another sender or recipient",
            ));
        }
        // SWIM refutes a suspicion by a response with a higher incarnation.
        for update in packet
            .updates
            .iter()
            .filter(|update| *update.id() == self.own && update.state() == State::Suspect)
        {
            self.incarnation = self.incarnation.max(update.incarnation().saturating_add(1));
        }
        let message = match packet.header.message {
            Message::Ping(number) => Some(Message::Ack(number)),
            Message::IndirectPing {
                origin,
                probe_number,
            } => Some(Message::IndirectAck {
                target: origin,
                probe_number,
            }),
            _ => None,
        };
        let reply = message.map(|message| SwimPacket {
            header: Header {
                src: self.own,
                src_incarnation: self.incarnation,
                dst: packet.header.src,
                message,
            },
            updates: Vec::new(),
        });
        let bytes = reply.map(|reply| {
            reply
                .encode_for_foca(self.codec)
                .expect("identities from a packet fit in a packet without updates")
        });
        Ok(bytes.map(Bytes::from))
    }
}
