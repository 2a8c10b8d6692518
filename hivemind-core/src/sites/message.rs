//! The messages about sites.
//!
//! Released programs match [`Message`] exhaustively, so it cannot get variants. Only the codec here knows that these messages are sent as
//! SWIM packets of a neighborhood that cannot exist. Older nodes ignore them.

use serde::{Deserialize, Serialize};

use crate::context::Context;
use crate::error::WireError;
use crate::frame::{Channel, STREAM_LIMIT};
use crate::ids::{Index, NeighborhoodId, NodeId};
use crate::message::{FailureReport, MembershipMessage, Message};
use crate::wire::codec;

const NO_NEIGHBORHOOD: NeighborhoodId = NeighborhoodId(u32::MAX);
const NEVER_CREATED: Index = Index(u64::MAX);

/// Add variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SiteMessage {
    /// From a host of a ship to its home voter.
    Keepalive {
        /// Its neighbors that do not answer it.
        failed: Vec<NodeId>,
    },
    /// The answer. Its header has the leader heartbeat and the position of the event log.
    KeepaliveAck {
        /// Whether the voter lacks a leader. The ship cannot tell that itself, because heartbeats also reach it from subscribers ashore.
        is_degraded: bool,
    },
    /// From a voter to the others: what it has received since its last such message.
    Heard {
        /// The members with a site that sent any frame.
        members: Vec<NodeId>,
        /// The hosts of ships that sent a keepalive.
        homed: Vec<NodeId>,
    },
    /// From a subscriber to any member.
    VerdictRequest,
    /// The answer: the neighbors that do not answer the sender.
    Verdicts(FailureReport),
}

impl SiteMessage {
    pub(super) fn send(&self, to: NodeId, ctx: &mut Context<'_>) {
        let channel = if matches!(self, SiteMessage::Heard { .. }) { Channel::Ordered } else { Channel::Datagram };
        let packet = codec::encode(self).into();
        ctx.send(
            to,
            channel,
            Message::Membership(MembershipMessage::Swim { neighborhood: NO_NEIGHBORHOOD, created: NEVER_CREATED, packet }),
        );
    }

    /// `None` if the message belongs to another subsystem.
    pub(crate) fn decode(message: &Message) -> Option<Result<SiteMessage, WireError>> {
        match message {
            Message::Membership(MembershipMessage::Swim { neighborhood: NO_NEIGHBORHOOD, created: NEVER_CREATED, packet }) => {
                Some(codec::decode::<SiteMessage, STREAM_LIMIT>(packet))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_site_messages_is_as_released() {
        hivemind_types::testing::Format::new("site-messages", 1_u8).with::<SiteMessage>("SiteMessage").assert_unchanged();
    }
}
