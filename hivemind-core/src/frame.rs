//! Frames: a version byte, a header with information about the sender, and a message.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::WireError;
use crate::ids::{BootNonce, ClusterId, Digest256, Epoch, Index, NodeId, Position};
pub use crate::released::message::Frame;
use crate::wire::codec;

/// The protocol version of this build.
pub const VERSION: u8 = crate::wire::PROTOCOL_VERSION;
/// The maximum size of a frame in a datagram. With the overhead of QUIC it fits the initial MTU of
/// 1,200 bytes.
pub const DATAGRAM_LIMIT: usize = 1_150;
/// The maximum size of a frame on a stream.
pub const STREAM_LIMIT: usize = 4 << 20;

/// The initial buffer size. Most frames fit, including typical SWIM packets.
const TYPICAL_FRAME_SIZE: usize = 128;

/// The kind of transport for a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channel {
    /// A QUIC datagram: unordered and unreliable. At most [`DATAGRAM_LIMIT`] bytes.
    Datagram,
    /// The long-lived QUIC stream between two nodes: ordered and reliable. At most [`STREAM_LIMIT`]
    /// bytes.
    Ordered,
    /// A separate QUIC stream with low priority. The frames of one connection keep their order. At
    /// most [`STREAM_LIMIT`] bytes.
    Bulk,
}

/// Content above this size in bytes takes [`Channel::Bulk`]. A link of 512 kbit/s needs half a
/// second for it.
pub(crate) const BULK_BYTES: usize = 32 << 10;

impl Channel {
    /// The stream for content of this size.
    pub(crate) fn for_size(bytes: usize) -> Channel {
        if bytes > BULK_BYTES {
            Channel::Bulk
        } else {
            Channel::Ordered
        }
    }
}

/// A counter that the leader increments regularly while it has a quorum. All nodes pass on the
/// greatest value that they know. If it stops growing, the cluster has no leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LeaderHeartbeat {
    /// The leader's Raft term.
    pub term: u64,
    /// The number of heartbeats in this term.
    pub count: u64,
}

/// Information about the sender of a frame. Frames from another cluster, generation or epoch tag
/// are dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The sender's cluster. `None` if the sender has not joined yet.
    pub cluster: Option<ClusterId>,
    /// The sender's epoch. Meaningless if `cluster` is `None`.
    pub epoch: Epoch,
    /// The sender's node id, or [`NodeId::NONE`].
    pub from: NodeId,
    /// Identifies the current start of the sender's process.
    pub boot: BootNonce,
    /// The last event that the sender has applied.
    pub index: Index,
    /// The first 32 bits of the sender's chain hash at this index. If they differ from the
    /// receiver's, the logs have forked.
    pub chain: u32,
    /// The latest leader heartbeat that the sender knows.
    pub leader_heartbeat: LeaderHeartbeat,
    /// The wall clock of the sender, in seconds since 1970.
    pub clock: u32,
}

impl Header {
    /// The first 32 bits of a position's chain hash.
    pub fn chain_prefix(position: &Position) -> u32 {
        Header::chain_hash_prefix(&position.chain)
    }

    /// The first 32 bits of a chain hash.
    pub fn chain_hash_prefix(chain: &Digest256) -> u32 {
        (chain.prefix() >> 32) as u32
    }
}

pub(crate) fn encode(header: &Header, message: &impl Serialize) -> Bytes {
    let mut bytes = Vec::with_capacity(TYPICAL_FRAME_SIZE);
    bytes.push(VERSION);
    codec::encode_into(header, &mut bytes);
    codec::encode_into(message, &mut bytes);
    bytes.into()
}

/// Decodes a frame that was received over `channel`.
///
/// # Errors
/// [`WireError`] if the frame is invalid. The sender is at fault.
pub(crate) fn decode<M: DeserializeOwned>(
    bytes: &[u8],
    channel: Channel,
) -> Result<(Header, M), WireError> {
    let limit = match channel {
        Channel::Datagram => DATAGRAM_LIMIT,
        Channel::Ordered | Channel::Bulk => STREAM_LIMIT,
    };
    if bytes.len() > limit {
        return Err(WireError::TooLarge {
            length: bytes.len(),
            limit,
        });
    }
    let (&version, body) = bytes.split_first().ok_or(WireError::Empty)?;
    if version != VERSION {
        return Err(WireError::Version {
            found: version,
            supported: VERSION,
        });
    }
    let (header, read) = codec::decode_prefix::<Header, STREAM_LIMIT>(body)?;
    let message = codec::decode::<M, STREAM_LIMIT>(&body[read..])?;
    Ok((header, message))
}
