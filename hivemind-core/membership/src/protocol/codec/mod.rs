//! The messages that are encoded as other messages. These bytes never change, and the list never
//! grows.
//!
//! | message | is encoded as |
//! |---|---|
//! | `Site` | a SWIM packet of a neighborhood that cannot exist |
//! | `Peer` | a query with the number 0, which no real query has. It begins with [`PEER_MARKER`], or is a report of free space |
//! | `Request` | such a query that begins with `CHANNEL_MARKER` |
//! | `Response` | a `GroupMessage::Answer` with that number and that marker |

#[cfg(test)]
mod tests;

use bytes::Bytes;
use hivemind_types::decode_room;
use hivemind_types::error::WireError;
use hivemind_types::ids::{GroupId, Index, NeighborhoodId, ProposalId};
use hivemind_types::wire::codec;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::frame::STREAM_LIMIT;
use crate::protocol::message::{GroupMessage, MembershipMessage};
use crate::protocol::node_message::{EncodedPeerMessage, NodeMessage};

/// The limit for decoding the content of such a message. The decoder counts each integer with its
/// full width.
pub const MAX_DECODED_BYTES: usize = 4 * STREAM_LIMIT;

const NO_NEIGHBORHOOD: NeighborhoodId = NeighborhoodId(u32::MAX);
const NEVER_CREATED: Index = Index(u64::MAX);
/// The first byte of a message between the voters of a region.
pub const PEER_MARKER: u8 = 203;
const CHANNEL_MARKER: u8 = 204;

impl Serialize for NodeMessage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // This calls the derived function, not the trait.
        NodeMessage::serialize(disguise(self).as_ref().unwrap_or(self), serializer)
    }
}

impl<'de> Deserialize<'de> for NodeMessage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let message = NodeMessage::deserialize(deserializer)?;
        reveal(message).map_err(serde::de::Error::custom)
    }
}

/// The message whose bytes this one has. `None` if it is encoded as what it is.
fn disguise(message: &NodeMessage) -> Option<NodeMessage> {
    Some(match message {
        NodeMessage::Site(message) => {
            let packet = codec::encode(message).into();
            NodeMessage::Membership(MembershipMessage::Swim {
                neighborhood: NO_NEIGHBORHOOD,
                created: NEVER_CREATED,
                packet,
            })
        }
        NodeMessage::Peer {
            group,
            sender,
            message,
        } => query(*group, *sender, message.0.clone()),
        NodeMessage::Request {
            group,
            requester,
            request,
        } => query(*group, *requester, channel_body(request)),
        NodeMessage::Response {
            group,
            requester,
            response,
        } => {
            let id = ProposalId {
                counter: 0,
                ..*requester
            };
            NodeMessage::Group {
                group: *group,
                message: GroupMessage::Answer {
                    id,
                    answer: Some(channel_body(response)),
                },
            }
        }
        _ => return None,
    })
}

fn query(group: GroupId, process: ProposalId, body: Bytes) -> NodeMessage {
    let id = ProposalId {
        counter: 0,
        ..process
    };
    NodeMessage::Group {
        group,
        message: GroupMessage::Query {
            id,
            query: body.into(),
            is_linearizable: false,
        },
    }
}

fn channel_body(content: &impl Serialize) -> Bytes {
    codec::encode_exact(&(CHANNEL_MARKER, content)).into()
}

/// The reverse of [`disguise`].
fn reveal(message: NodeMessage) -> Result<NodeMessage, WireError> {
    Ok(match message {
        NodeMessage::Membership(MembershipMessage::Swim {
            neighborhood: NO_NEIGHBORHOOD,
            created: NEVER_CREATED,
            packet,
        }) => NodeMessage::Site(codec::decode::<_, STREAM_LIMIT>(&packet)?),
        NodeMessage::Group {
            group,
            message: GroupMessage::Query { id, query, .. },
        } if is_of_peer(id, &query.body) => NodeMessage::Peer {
            group,
            sender: id,
            message: EncodedPeerMessage(query.body),
        },
        NodeMessage::Group {
            group,
            message: GroupMessage::Query { id, query, .. },
        } if is_of_channel(id, &query.body) => NodeMessage::Request {
            group,
            requester: id,
            request: codec::decode::<_, MAX_DECODED_BYTES>(&query.body[1..])?,
        },
        NodeMessage::Group {
            group,
            message:
                GroupMessage::Answer {
                    id,
                    answer: Some(body),
                },
        } if is_of_channel(id, &body) => NodeMessage::Response {
            group,
            requester: id,
            response: codec::decode::<_, MAX_DECODED_BYTES>(&body[1..])?,
        },
        plain => plain,
    })
}

fn is_of_peer(id: ProposalId, body: &[u8]) -> bool {
    id.counter == 0 && (body.starts_with(&[PEER_MARKER]) || decode_room(body).is_some())
}

fn is_of_channel(id: ProposalId, body: &[u8]) -> bool {
    id.counter == 0 && body.starts_with(&[CHANNEL_MARKER])
}
