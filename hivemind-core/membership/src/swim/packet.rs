//! Encodes and decodes SWIM packets.
//!
//! A packet is a header and a list of updates. All its identities belong to the neighborhood that
//! the surrounding frame names, so each takes only about nine bytes. foca's broadcasts are not
//! used.

use bytes::{Buf, BufMut, Bytes};
use foca::{Codec, Header, Member, Message, State};
use hivemind_types::ids::{BootNonce, Index, NeighborhoodId, NodeId};
use thiserror::Error;

use super::identity::SwimIdentity;

/// The size of the largest SWIM packet, in bytes. The frame around it needs at most 105 more, and
/// must not exceed [`DATAGRAM_LIMIT`](crate::protocol::frame::DATAGRAM_LIMIT).
pub(super) const MAX_PACKET_BYTES: usize = 1_045;
/// The size of the longest encoded header, in bytes: three identities of at most 24 bytes, and some
/// numbers.
const MAX_HEADER_BYTES: usize = 96;

/// Why a packet cannot be decoded, or an update does not fit. All but [`SwimPacketError::Full`] are
/// the sender's fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum SwimPacketError {
    /// The packet ends too early.
    #[error("the packet ends too early")]
    Truncated,
    /// A number is too large for its field.
    #[error("a number is out of range")]
    Range,
    /// The tag of a message or state is unknown.
    #[error("unknown tag")]
    Tag,
    /// There are bytes after the end of the packet.
    #[error("bytes after the end of the packet")]
    Trailing,
    /// The packet is full. This is not a fault: the rest is sent in a later packet.
    #[error("the packet is full")]
    Full,
}

/// Encodes and decodes the identities of one neighborhood.
#[derive(Clone, Copy, Debug)]
pub(super) struct SwimCodec {
    /// The neighborhood of all identities.
    pub(super) neighborhood: NeighborhoodId,
    /// The event that created it.
    pub(super) created: Index,
}

/// A decoded SWIM packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SwimPacket {
    /// The sender, the recipient and the message.
    pub(super) header: Header<SwimIdentity>,
    /// Gossip about other members.
    pub(super) updates: Vec<Member<SwimIdentity>>,
}

impl SwimPacket {
    /// # Errors
    /// [`SwimPacketError`]. The sender is at fault.
    pub(super) fn decode(
        bytes: &Bytes,
        mut codec: SwimCodec,
    ) -> Result<SwimPacket, SwimPacketError> {
        if bytes.len() > MAX_PACKET_BYTES {
            return Err(SwimPacketError::Trailing);
        }
        let mut rest = bytes.clone();
        let header = codec.decode_header(&mut rest)?;
        let mut updates = Vec::new();
        if has_updates(&header.message) && rest.has_remaining() {
            for _ in 0..rest.try_get_u16().map_err(|_| SwimPacketError::Truncated)? {
                updates.push(codec.decode_member(&mut rest)?);
            }
        }
        if rest.has_remaining() {
            return Err(SwimPacketError::Trailing);
        }
        Ok(SwimPacket { header, updates })
    }

    /// Encodes the packet in the form that foca decodes.
    pub(super) fn encode_for_foca(&self, mut codec: SwimCodec) -> Result<Vec<u8>, SwimPacketError> {
        let mut bytes = Vec::new();
        codec.encode_header(&self.header, &mut bytes)?;
        if has_updates(&self.header.message) && !self.updates.is_empty() {
            bytes.put_u16(u16::try_from(self.updates.len()).map_err(|_| SwimPacketError::Range)?);
            for update in &self.updates {
                codec.encode_member(update, &mut bytes)?;
            }
        }
        Ok(bytes)
    }

    /// Whether it only says that other members have started. That excludes suspicions, failures, and
    /// the refutation of either.
    pub(super) fn is_gossip_of_starts(&self) -> bool {
        let is_start = |update: &Member<SwimIdentity>| {
            update.state() == State::Alive && update.incarnation() == 0 && update.id().renewal == 1
        };
        self.header.message == Message::Gossip
            && self.header.src_incarnation == 0
            && self.header.src.renewal == 1
            && !self.updates.is_empty()
            && self.updates.iter().all(is_start)
    }

    /// The member that the message is about, if it is neither the sender nor the recipient.
    pub(super) fn third_party(&self) -> Option<SwimIdentity> {
        match &self.header.message {
            Message::PingReq { target, .. } | Message::IndirectAck { target, .. } => Some(*target),
            Message::IndirectPing { origin, .. } | Message::ForwardedAck { origin, .. } => {
                Some(*origin)
            }
            _ => None,
        }
    }
}

fn has_updates(message: &Message<SwimIdentity>) -> bool {
    !matches!(message, Message::Announce | Message::TurnUndead)
}

impl SwimCodec {
    fn put_identity(identity: &SwimIdentity, out: &mut Vec<u8>) {
        put_varint(u64::from(identity.node.generation()), out);
        put_varint(identity.node.counter(), out);
        put_varint(u64::from(identity.boot.count()), out);
        out.put_u32(identity.boot.0 as u32);
        put_varint(u64::from(identity.renewal), out);
    }

    fn take_identity(&self, buf: &mut impl Buf) -> Result<SwimIdentity, SwimPacketError> {
        let generation = u16::try_from(take_varint(buf)?).map_err(|_| SwimPacketError::Range)?;
        let counter = take_varint(buf)?;
        let node = NodeId::new(generation, counter);
        let count = u32::try_from(take_varint(buf)?).map_err(|_| SwimPacketError::Range)?;
        let random = buf.try_get_u32().map_err(|_| SwimPacketError::Truncated)?;
        let renewal = u32::try_from(take_varint(buf)?).map_err(|_| SwimPacketError::Range)?;
        if node.counter() != counter {
            return Err(SwimPacketError::Range);
        }
        Ok(SwimIdentity {
            node,
            neighborhood: self.neighborhood,
            created: self.created,
            boot: BootNonce::new(count, random),
            renewal,
        })
    }

    fn take_message(&self, buf: &mut impl Buf) -> Result<Message<SwimIdentity>, SwimPacketError> {
        let tag = take_byte(buf)?;
        Ok(match tag {
            0 => Message::Ping(take_byte(buf)?),
            1 => Message::Ack(take_byte(buf)?),
            2 => Message::PingReq {
                probe_number: take_byte(buf)?,
                target: self.take_identity(buf)?,
            },
            3 => Message::IndirectPing {
                probe_number: take_byte(buf)?,
                origin: self.take_identity(buf)?,
            },
            4 => Message::IndirectAck {
                probe_number: take_byte(buf)?,
                target: self.take_identity(buf)?,
            },
            5 => Message::ForwardedAck {
                probe_number: take_byte(buf)?,
                origin: self.take_identity(buf)?,
            },
            6 => Message::Announce,
            7 => Message::Feed,
            8 => Message::Gossip,
            10 => Message::TurnUndead,
            _ => return Err(SwimPacketError::Tag),
        })
    }

    fn put_message(message: &Message<SwimIdentity>, out: &mut Vec<u8>) {
        let (tag, number, identity) = match message {
            Message::Ping(number) => (0, Some(*number), None),
            Message::Ack(number) => (1, Some(*number), None),
            Message::PingReq {
                target,
                probe_number,
            } => (2, Some(*probe_number), Some(target)),
            Message::IndirectPing {
                origin,
                probe_number,
            } => (3, Some(*probe_number), Some(origin)),
            Message::IndirectAck {
                target,
                probe_number,
            } => (4, Some(*probe_number), Some(target)),
            Message::ForwardedAck {
                origin,
                probe_number,
            } => (5, Some(*probe_number), Some(origin)),
            Message::Announce => (6, None, None),
            Message::Feed => (7, None, None),
            Message::Gossip => (8, None, None),
            // foca only sends these if there are broadcasts.
            Message::Broadcast => (9, None, None),
            Message::TurnUndead => (10, None, None),
        };
        out.put_u8(tag);
        out.extend(number);
        identity.inspect(|identity| Self::put_identity(identity, out));
    }

    /// Writes all of `encoded` or nothing, as foca requires.
    fn flush(encoded: &[u8], mut buf: impl BufMut) -> Result<(), SwimPacketError> {
        if buf.remaining_mut() < encoded.len() {
            return Err(SwimPacketError::Full);
        }
        buf.put_slice(encoded);
        Ok(())
    }
}

impl Codec<SwimIdentity> for SwimCodec {
    type Error = SwimPacketError;

    fn encode_header(
        &mut self,
        header: &Header<SwimIdentity>,
        buf: impl BufMut,
    ) -> Result<(), SwimPacketError> {
        let mut out = Vec::with_capacity(MAX_HEADER_BYTES);
        Self::put_identity(&header.src, &mut out);
        put_varint(u64::from(header.src_incarnation), &mut out);
        Self::put_identity(&header.dst, &mut out);
        Self::put_message(&header.message, &mut out);
        Self::flush(&out, buf)
    }

    fn decode_header(
        &mut self,
        mut buf: impl Buf,
    ) -> Result<Header<SwimIdentity>, SwimPacketError> {
        let src = self.take_identity(&mut buf)?;
        let src_incarnation =
            u16::try_from(take_varint(&mut buf)?).map_err(|_| SwimPacketError::Range)?;
        let dst = self.take_identity(&mut buf)?;
        let message = self.take_message(&mut buf)?;
        Ok(Header {
            src,
            src_incarnation,
            dst,
            message,
        })
    }

    fn encode_member(
        &mut self,
        member: &Member<SwimIdentity>,
        buf: impl BufMut,
    ) -> Result<(), SwimPacketError> {
        let mut out = Vec::with_capacity(MAX_HEADER_BYTES);
        Self::put_identity(member.id(), &mut out);
        put_varint(u64::from(member.incarnation()), &mut out);
        out.put_u8(match member.state() {
            State::Alive => 0,
            State::Suspect => 1,
            State::Down => 2,
        });
        Self::flush(&out, buf)
    }

    fn decode_member(
        &mut self,
        mut buf: impl Buf,
    ) -> Result<Member<SwimIdentity>, SwimPacketError> {
        let identity = self.take_identity(&mut buf)?;
        let incarnation =
            u16::try_from(take_varint(&mut buf)?).map_err(|_| SwimPacketError::Range)?;
        let state = match take_byte(&mut buf)? {
            0 => State::Alive,
            1 => State::Suspect,
            2 => State::Down,
            _ => return Err(SwimPacketError::Tag),
        };
        Ok(Member::new(identity, incarnation, state))
    }
}

/// Writes a number as LEB128: seven bits per byte, the lowest first.
fn put_varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.put_u8(value as u8 | 0x80);
        value >>= 7;
    }
    out.put_u8(value as u8);
}

fn take_varint(buf: &mut impl Buf) -> Result<u64, SwimPacketError> {
    let mut value = 0u64;
    for shift in (0..64).step_by(7) {
        let byte = take_byte(buf)?;
        let bits = u64::from(byte & 0x7f);
        if bits << shift >> shift != bits {
            return Err(SwimPacketError::Range);
        }
        value |= bits << shift;
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(SwimPacketError::Range)
}

fn take_byte(buf: &mut impl Buf) -> Result<u8, SwimPacketError> {
    buf.try_get_u8().map_err(|_| SwimPacketError::Truncated)
}
