//! Transfers a snapshot of the cluster state to a node that joins or has fallen behind.
//!
//! # The problem
//!
//! This is not Raft's `InstallSnapshot`. Most members are outside the Raft group, and the sender
//! need not be the leader. The receiver asks several members at once, so several may respond, and
//! any of them may be faulty. A snapshot with 10,000 members is too large for one frame. And the
//! link of a *ship*, a site behind NAT, may never stay up long enough for a whole snapshot.
//!
//! # The protocol
//!
//! A small snapshot travels in one message. For a large one, the sender responds with the first
//! chunk, and the receiver requests each further chunk by its offset. A snapshot is identified by
//! its [`Position`] in the event log. The sender caches the last few encoded snapshots. If the
//! requested one is gone, it responds with the first chunk of its current one.
//!
//! | state of the receiver | input | next state |
//! |---|---|---|
//! | idle | a first chunk | receiving from that sender |
//! | receiving | the next chunk | receiving; idle after the last chunk |
//! | receiving | a first chunk from the same sender | receiving, from the beginning |
//! | receiving | no chunk between two retries | idle; on a ship, interrupted |
//! | interrupted | a first chunk from the same sender | receiving, at the old offset |
//!
//! A ship keeps one interrupted transfer, the longest. Meanwhile it can receive from another
//! sender, and it returns to the interrupted transfer only if that is further ahead.
//!
//! # Why it is safe
//!
//! - Chunks of different snapshots never mix: sender, position, total size and offset must match.
//! - Memory is bounded: at most two partial snapshots of [`MAX_SNAPSHOT_SIZE`].
//! - A sender cannot occupy the receiver forever. Each chunk but the last must have the full size,
//!   a transfer starts over at most [`MAX_ATTEMPTS`] times, and a sender whose snapshot was
//!   rejected is skipped in the next attempt.
//! - This module only moves bytes. `client` verifies the result like a snapshot that has arrived in
//!   one message.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Position, PublicKey};
use hivemind_types::time::Time;
use hivemind_types::wire::codec;

use crate::context::links::SHIP_RESPONSE;
use crate::context::{Context, DropReason, Recipient};
use crate::protocol::frame::Channel;
use crate::protocol::message::{AdmissionMessage, ClusterSnapshot};
use crate::protocol::node_message::NodeMessage;

/// A snapshot of more members is sent in chunks.
const MAX_MEMBERS_PER_FRAME: usize = 1_000;
/// A ship gets a snapshot of more members in chunks.
const MAX_MEMBERS_PER_SHIP_FRAME: usize = 100;
/// On a ship, a transfer without a chunk for this time gives way to the next response.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);
/// The size of a chunk in bytes. Only the last one may be smaller.
const DEFAULT_CHUNK_SIZE: usize = 256 << 10;
/// The maximum size of a snapshot, in bytes: about 200,000 members.
const MAX_SNAPSHOT_SIZE: usize = 32 << 20;
/// A transfer is abandoned if the sender restarts it this often, because the sender's position
/// keeps changing.
const MAX_ATTEMPTS: u32 = 8;
/// The number of encoded snapshots that are kept for receivers.
const MAX_OUTGOING: usize = 4;
/// The number of receivers whose last snapshot is remembered.
const MAX_RECEIVERS: usize = 256;

/// The size of the chunks for a member.
pub(super) fn chunk_size(peer: &PublicKey, state: &ClusterState) -> usize {
    let is_aboard = state
        .member_by_key(peer)
        .is_some_and(|member| member.is_aboard());
    if is_aboard {
        SHIP_RESPONSE
    } else {
        DEFAULT_CHUNK_SIZE
    }
}

/// Sends snapshots to other nodes.
#[derive(Debug, Default)]
pub(super) struct SnapshotSender {
    /// The last large snapshots, encoded.
    encoded: VecDeque<(Position, Bytes)>,
    /// When each receiver last got a snapshot.
    sent_at: BoundedMap<PublicKey, Time, MAX_RECEIVERS>,
}

impl SnapshotSender {
    /// Sends a snapshot: a small one with `message`, a large one in chunks.
    pub(super) fn send(
        &mut self,
        peer: PublicKey,
        channel: Channel,
        snapshot: ClusterSnapshot,
        message: impl FnOnce(Box<ClusterSnapshot>) -> NodeMessage,
        ctx: &mut Context<'_>,
    ) {
        // The requests that a peer has retried during a slow handshake arrive together.
        if self.sent_at.get(&peer).is_some_and(|sent_at| {
            ctx.timers
                .links
                .of_key(&peer)
                .may_carry(*sent_at, ctx.now.time)
        }) {
            return;
        }
        self.sent_at.insert(peer, ctx.now.time);
        let state = &snapshot.cluster_state;
        let size = chunk_size(&peer, state);
        let is_for_ship = size < DEFAULT_CHUNK_SIZE;
        // The position does not identify a slice, because each neighborhood has its own.
        let max_members = if is_for_ship && state.is_full() {
            MAX_MEMBERS_PER_SHIP_FRAME
        } else {
            MAX_MEMBERS_PER_FRAME
        };
        let is_small = state.members().len() <= max_members;
        let message = if is_small {
            message(Box::new(snapshot))
        } else {
            self.first_chunk(&snapshot, size)
        };
        ctx.transmit_to(Recipient::Key(peer), channel, message);
    }

    /// Starts to send a snapshot in chunks.
    pub(super) fn first_chunk(&mut self, snapshot: &ClusterSnapshot, size: usize) -> NodeMessage {
        let position = snapshot.cluster_state.position();
        self.chunk(position, 0, size).unwrap_or_else(|| {
            self.add(position, codec::encode(snapshot).into());
            self.chunk(position, 0, size)
                .expect("a snapshot is not empty")
        })
    }

    fn add(&mut self, position: Position, bytes: Bytes) {
        self.encoded.push_back((position, bytes));
        if self.encoded.len() > MAX_OUTGOING {
            self.encoded.pop_front();
        }
    }

    /// The chunk of a snapshot at `offset`. `None` if this node does not have it.
    pub(super) fn chunk(
        &mut self,
        position: Position,
        offset: usize,
        size: usize,
    ) -> Option<NodeMessage> {
        let index = self
            .encoded
            .iter()
            .position(|(known, _)| *known == position)?;
        // A snapshot that is still in use is dropped last.
        let (_, bytes) = self.encoded.remove(index)?;
        self.add(position, bytes.clone());
        let end = offset.saturating_add(size).min(bytes.len());
        let chunk = (offset < end).then(|| bytes.slice(offset..end))?;
        let chunk = AdmissionMessage::SnapshotChunk {
            position,
            total: bytes.len() as u32,
            offset: offset as u32,
            bytes: chunk,
        };
        Some(NodeMessage::Admission(chunk))
    }
}

/// Receives a large snapshot, from one sender at a time.
#[derive(Debug, Default)]
pub(super) struct SnapshotReceiver {
    incoming: Option<IncomingSnapshot>,
    /// On a ship: the transfer that had come furthest when it stopped.
    interrupted: Option<IncomingSnapshot>,
    /// When the last chunk was requested.
    requested_at: Time,
    /// A chunk has arrived since the node last retried its request.
    chunk_received: bool,
    /// The sender of the last snapshot, which was complete but not accepted.
    rejected_sender: Option<PublicKey>,
    /// The rejected sender of the previous attempt. Other senders go first in this attempt.
    skipped_sender: Option<PublicKey>,
}

/// The received part of a snapshot.
#[derive(Debug)]
struct IncomingSnapshot {
    from: PublicKey,
    position: Position,
    total: usize,
    /// The size of each chunk but the last.
    chunk_size: usize,
    bytes: Vec<u8>,
    /// How often the transfer was started or resumed.
    attempts: u32,
}

impl SnapshotReceiver {
    /// The sender of the transfer in progress.
    pub(super) fn sender(&self) -> Option<PublicKey> {
        self.incoming.as_ref().map(|incoming| incoming.from)
    }

    /// Continues the transfer if chunks keep arriving. Otherwise abandons it and returns false. The
    /// node then retries its request. A sender whose snapshot was rejected is skipped once, so that
    /// it cannot always be the first to respond.
    pub(super) fn resume(&mut self, ctx: &mut Context<'_>) -> bool {
        if std::mem::take(&mut self.chunk_received) && self.request_next_chunk(ctx) {
            return true;
        }
        self.interrupt();
        self.skipped_sender = self.rejected_sender.take();
        false
    }

    /// The node does not wait for a snapshot any more. A ship may only have lost its link.
    pub(super) fn end_request(&mut self) {
        self.interrupt();
        *self = SnapshotReceiver {
            interrupted: self.interrupted.take(),
            ..SnapshotReceiver::default()
        };
    }

    /// Stops the transfer in progress. Keeps its bytes if it is worth resuming.
    fn interrupt(&mut self) {
        let Some(incoming) = self.incoming.take() else {
            return;
        };
        // Only ships get small chunks, and only they resume a transfer.
        let is_resumable = incoming.chunk_size < DEFAULT_CHUNK_SIZE;
        // Require more than one chunk per attempt. Otherwise a stalled sender blocks all others.
        let makes_progress =
            incoming.bytes.len() > incoming.attempts as usize * incoming.chunk_size;
        let is_furthest = self
            .interrupted
            .as_ref()
            .is_none_or(|earlier| earlier.bytes.len() < incoming.bytes.len());
        if is_resumable && makes_progress && is_furthest {
            self.interrupted = Some(incoming);
        }
    }

    /// Resumes the interrupted transfer if `peer` was its sender, and it is ahead of the current
    /// one. Returns whether it did; the caller then ignores the first chunk that `peer` has sent.
    fn resume_interrupted(&mut self, peer: PublicKey, ctx: &mut Context<'_>) -> bool {
        if ctx.now.time.since(self.requested_at) >= CHUNK_TIMEOUT {
            self.interrupt();
        }
        let arrived = self
            .incoming
            .as_ref()
            .map_or(0, |incoming| incoming.bytes.len());
        let Some(mut interrupted) = self
            .interrupted
            .take_if(|interrupted| interrupted.from == peer && interrupted.bytes.len() > arrived)
        else {
            return false;
        };
        interrupted.attempts += 1;
        self.incoming = Some(interrupted);
        self.chunk_received = true;
        self.request_next_chunk(ctx)
    }

    /// Adds a chunk, and requests the next one. Returns the snapshot when it is complete.
    ///
    /// # Errors
    /// The reason why the chunk or the complete snapshot was dropped.
    pub(super) fn add_chunk(
        &mut self,
        peer: PublicKey,
        position: Position,
        total: u32,
        offset: u32,
        bytes: &[u8],
        ctx: &mut Context<'_>,
    ) -> Result<Option<ClusterSnapshot>, DropReason> {
        let total = total as usize;
        if total > MAX_SNAPSHOT_SIZE {
            return Err(DropReason::Invalid("a snapshot above the size limit"));
        }
        let is_aboard = ctx
            .settings
            .location()
            .is_some_and(|location| location.is_behind_nat);
        let is_first_ship_chunk = is_aboard && offset == 0 && bytes.len() == SHIP_RESPONSE;
        if is_first_ship_chunk && self.resume_interrupted(peer, ctx) {
            return Ok(None);
        }
        let Some(incoming) = self.incoming_from(peer, position, total, offset == 0) else {
            return Ok(None);
        };
        if is_first_ship_chunk {
            incoming.chunk_size = SHIP_RESPONSE;
        }
        if !incoming.append(position, total, offset as usize, bytes) {
            return Ok(None);
        }
        if incoming.bytes.len() < total {
            self.chunk_received = true;
            self.request_next_chunk(ctx);
            return Ok(None);
        }
        self.interrupted = None;
        codec::decode::<ClusterSnapshot, MAX_SNAPSHOT_SIZE>(&self.take_incoming())
            .map(Some)
            .map_err(DropReason::Wire)
    }

    /// Requests the next chunk of the incoming snapshot. Returns false if no transfer is in
    /// progress.
    fn request_next_chunk(&mut self, ctx: &mut Context<'_>) -> bool {
        let Some(incoming) = &self.incoming else {
            return false;
        };
        let position = incoming.position;
        let offset = incoming.bytes.len() as u32;
        let request =
            NodeMessage::Admission(AdmissionMessage::SnapshotChunkRequest { position, offset });
        ctx.transmit_to(Recipient::Key(incoming.from), Channel::Ordered, request);
        self.requested_at = ctx.now.time;
        true
    }

    /// The incoming snapshot to which a chunk of `from` belongs. `None` if the chunk must be
    /// ignored.
    fn incoming_from(
        &mut self,
        from: PublicKey,
        position: Position,
        total: usize,
        is_first: bool,
    ) -> Option<&mut IncomingSnapshot> {
        let is_skipped = [self.rejected_sender, self.skipped_sender].contains(&Some(from));
        if is_first
            && !is_skipped
            && self
                .incoming
                .as_ref()
                .is_none_or(|incoming| incoming.from == from)
        {
            let attempts = self
                .incoming
                .as_ref()
                .map_or(0, |incoming| incoming.attempts)
                + 1;
            self.incoming = Some(IncomingSnapshot {
                from,
                position,
                total,
                chunk_size: DEFAULT_CHUNK_SIZE,
                bytes: Vec::new(),
                attempts,
            });
            if attempts > MAX_ATTEMPTS {
                self.take_incoming();
            }
        }
        self.incoming
            .as_mut()
            .filter(|incoming| incoming.from == from)
    }

    /// Ends the incoming transfer and returns its bytes. Nothing more is accepted from its sender
    /// in this attempt.
    fn take_incoming(&mut self) -> Vec<u8> {
        let incoming = self.incoming.take();
        self.rejected_sender = incoming.as_ref().map(|incoming| incoming.from);
        incoming.map(|incoming| incoming.bytes).unwrap_or_default()
    }
}

impl IncomingSnapshot {
    /// Appends a chunk if it is the next one. Requires chunks of full size, so that a malicious
    /// sender cannot prolong the transfer.
    fn append(&mut self, position: Position, total: usize, offset: usize, bytes: &[u8]) -> bool {
        let is_next =
            self.position == position && self.total == total && self.bytes.len() == offset;
        let is_valid = is_next
            && !bytes.is_empty()
            && bytes.len() == self.chunk_size.min(total.saturating_sub(offset));
        if is_valid {
            self.bytes.extend_from_slice(bytes);
        }
        is_valid
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::ids::Index;

    use super::*;
    use crate::fixture::{TestContext, bootstrap};

    const FIRST: PublicKey = PublicKey([1; 32]);
    const SECOND: PublicKey = PublicKey([2; 32]);

    #[test]
    fn chunks_add_up_to_the_snapshot_and_unexpected_chunks_are_ignored() {
        let position = bootstrap().position();
        let snapshot: Vec<u8> = (0..3 * DEFAULT_CHUNK_SIZE + 5).map(|at| at as u8).collect();
        let mut sender = SnapshotSender::default();
        sender.add(position, snapshot.clone().into());
        let mut incoming = IncomingSnapshot {
            from: FIRST,
            position,
            total: snapshot.len(),
            chunk_size: DEFAULT_CHUNK_SIZE,
            bytes: Vec::new(),
            attempts: 1,
        };
        assert!(
            !incoming.append(position, snapshot.len(), 7, &[1]),
            "not the first chunk"
        );
        while let Some(NodeMessage::Admission(AdmissionMessage::SnapshotChunk {
            position,
            total,
            offset,
            bytes,
        })) = sender.chunk(position, incoming.bytes.len(), DEFAULT_CHUNK_SIZE)
        {
            assert!(
                !incoming.append(position, total as usize + 1, offset as usize, &bytes),
                "another snapshot"
            );
            assert!(
                !incoming.append(position, total as usize, offset as usize, &bytes[..1]),
                "a chunk that is too small"
            );
            assert!(incoming.append(position, total as usize, offset as usize, &bytes));
            assert!(
                !incoming.append(position, total as usize, offset as usize, &bytes),
                "a repeated chunk"
            );
        }
        assert_eq!(incoming.bytes, snapshot);
    }

    #[test]
    fn after_a_rejected_snapshot_other_senders_go_first() {
        let mut context = TestContext::new(3);
        let position = bootstrap().position();
        let mut receiver = SnapshotReceiver::default();
        assert!(
            receiver
                .incoming_from(FIRST, position, 1, true)
                .expect("it is the first sender")
                .append(position, 1, 0, &[7])
        );
        assert!(
            receiver.incoming_from(SECOND, position, 1, true).is_none(),
            "only one transfer at a time"
        );
        assert_eq!(receiver.take_incoming(), [7]);
        assert!(receiver.incoming_from(FIRST, position, 1, true).is_none());
        assert!(!receiver.resume(&mut context.ctx()), "no chunk has arrived");
        assert!(
            receiver.incoming_from(FIRST, position, 1, true).is_none(),
            "it is skipped in the next attempt"
        );
        assert!(receiver.incoming_from(SECOND, position, 1, true).is_some());
        assert!(!receiver.resume(&mut context.ctx()), "no chunk has arrived");
        assert!(
            receiver.incoming_from(FIRST, position, 1, true).is_some(),
            "it may be the only sender"
        );
    }

    #[test]
    fn a_sender_that_restarts_the_transfer_too_often_is_given_up() {
        let position = bootstrap().position();
        let mut receiver = SnapshotReceiver::default();
        let attempts =
            (0..100).take_while(|_| receiver.incoming_from(FIRST, position, 1, true).is_some());
        assert_eq!(attempts.count() as u32, MAX_ATTEMPTS);
        assert!(receiver.incoming_from(SECOND, position, 1, true).is_some());
    }

    #[test]
    fn a_ship_continues_an_interrupted_transfer_while_its_sender_delivers() {
        let mut context = TestContext::new(3);
        let position = bootstrap().position();
        let bytes = vec![7; 2 * SHIP_RESPONSE];
        let incoming = IncomingSnapshot {
            from: FIRST,
            position,
            total: DEFAULT_CHUNK_SIZE,
            chunk_size: SHIP_RESPONSE,
            bytes,
            attempts: 1,
        };
        let mut receiver = SnapshotReceiver {
            incoming: Some(incoming),
            ..SnapshotReceiver::default()
        };
        receiver.end_request();
        assert!(!receiver.resume_interrupted(SECOND, &mut context.ctx()));
        assert!(receiver.resume_interrupted(FIRST, &mut context.ctx()));
        assert!(receiver.incoming.as_mut().unwrap().append(
            position,
            DEFAULT_CHUNK_SIZE,
            2 * SHIP_RESPONSE,
            &[7; SHIP_RESPONSE]
        ));
        receiver.end_request();
        assert!(receiver.resume_interrupted(FIRST, &mut context.ctx()));
        receiver.end_request();
        assert!(
            !receiver.resume_interrupted(FIRST, &mut context.ctx()),
            "its last chance has brought nothing"
        );
    }

    #[test]
    fn only_the_latest_outgoing_snapshots_are_kept() {
        let mut sender = SnapshotSender::default();
        for index in 0..6 {
            sender.add(
                Position {
                    index: Index(index),
                    ..bootstrap().position()
                },
                vec![1].into(),
            );
        }
        assert_eq!(sender.encoded.len(), MAX_OUTGOING);
    }
}
