//! Encodes a [`PeerMessage`] as the body of a query.

use hivemind_membership::protocol::codec::{MAX_DECODED_BYTES, PEER_MARKER};
use hivemind_types::{decode_room, encode_room};

use hivemind_membership::protocol::node_message::EncodedPeerMessage;

use super::peer::PeerMessage;
use crate::wire::codec;

impl PeerMessage {
    pub(crate) fn encode(&self) -> EncodedPeerMessage {
        let body = match self {
            PeerMessage::Room(bytes) => encode_room(*bytes),
            other => codec::encode(&(PEER_MARKER, other)),
        };
        EncodedPeerMessage(body.into())
    }

    /// `None` if it is malformed.
    pub(crate) fn decode(encoded: &EncodedPeerMessage) -> Option<PeerMessage> {
        match encoded.0.strip_prefix(&[PEER_MARKER]) {
            Some(body) => codec::decode::<_, MAX_DECODED_BYTES>(body).ok(),
            None => decode_room(&encoded.0).map(PeerMessage::Room),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_message_keeps_its_released_bytes() {
        let cases: [(PeerMessage, &[u8]); 2] = [
            (PeerMessage::Room(9), &[201, 18]),
            (PeerMessage::EntryWanted { after: 9 }, &[203, 6, 9]),
        ];
        for (message, bytes) in cases {
            let encoded = message.encode();
            assert_eq!(encoded.0, bytes);
            assert_eq!(PeerMessage::decode(&encoded), Some(message));
        }
    }
}
