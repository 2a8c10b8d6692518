//! Frames: a version byte, a header with information about the sender, and a message.

use bytes::Bytes;
pub use hivemind_raft::{BULK_BYTES, Channel, DATAGRAM_LIMIT, STREAM_LIMIT};
use hivemind_types::error::WireError;
use hivemind_types::ids::{BootNonce, ClusterId, Digest256, Epoch, Index, NodeId, Position};
use hivemind_types::wire::codec;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The protocol version of this build.
pub const VERSION: u8 = hivemind_types::wire::PROTOCOL_VERSION;

/// The initial buffer size. Most frames fit, including typical SWIM packets.
const TYPICAL_FRAME_SIZE: usize = 128;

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
    #[inline]
    pub fn chain_prefix(position: &Position) -> u32 {
        Header::chain_hash_prefix(&position.chain)
    }

    /// The first 32 bits of a chain hash.
    #[inline]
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
