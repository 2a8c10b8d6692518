//! Sends and receives snapshots for raft-rs, and compacts its log.

use std::sync::Arc;

use hivemind_types::error::{SnapshotError, UnknownData};
use hivemind_types::ids::{Digest256, NodeId};
use hivemind_types::time::Time;
use hivemind_types::{File, FileReader};
use raft::eraftpb::{Message, MessageType};
use raft::{ProgressState, Storage as _};

use super::decisions::log_decision;
use super::snapshot_transfer::{ChunkResult, SnapshotReceiver, SnapshotSender};
use super::{RaftNode, message_validation};
use crate::log::raft_log;
use crate::{
    EncodedSnapshot, RaftWrite, RecoveredRaftLog, SnapshotChunk, SnapshotChunkRequest,
    StateMachine, encode_snapshot,
};

/// The maximum size of the log entries that stay although a snapshot covers them: 8 MiB, and more
/// while a snapshot is being sent.
const MAX_KEPT_BYTES: usize = 8 << 20;
const MAX_KEPT_BYTES_WHILE_SENDING: usize = 64 << 20;
/// The size of the newest log entries that stay in memory although no follower is known to need
/// them: 4 MiB. A new leader sends them to followers that are behind.
const SPARE_ENTRY_BYTES: usize = 4 << 20;

/// A complete snapshot of the leader. The records in its files have not arrived yet.
pub struct Offer<S> {
    /// The leader that has sent it.
    pub from: NodeId,
    /// The hash that identifies the snapshot.
    pub digest: Digest256,
    /// The decoded snapshot.
    pub state: S,
    pub(crate) message: Message,
}

impl<S: StateMachine> Offer<S> {
    /// The last entry that the snapshot covers.
    pub fn index(&self) -> u64 {
        snapshot_index_of(&self.message)
    }

    /// The term of its sender.
    pub(crate) fn term(&self) -> u64 {
        self.message.term
    }

    /// A request behind the end of the snapshot. It tells the sender that the transfer goes on, and
    /// gets no response.
    pub(crate) fn reminder(&self) -> SnapshotChunkRequest {
        SnapshotChunkRequest {
            digest: self.digest,
            offset: self.message.get_snapshot().data.len() as u64,
        }
    }

    /// Call this after the state has got the files of this node.
    pub fn encode_again(&mut self) {
        self.message.mut_snapshot().data = encode_snapshot(self.state.clone(), self.index())
            .data
            .into();
    }
}

/// What follows from a chunk of a snapshot.
pub(crate) enum Received<S> {
    Nothing,
    Request(SnapshotChunkRequest),
    Complete(Box<Offer<S>>),
}

/// Why a chunk of a snapshot was not accepted.
pub(crate) enum ChunkError {
    /// The violated rule. The sender is at fault.
    Invalid(&'static str),
    /// The leader runs a newer version.
    Unknown(UnknownData),
}

impl From<&'static str> for ChunkError {
    fn from(reason: &'static str) -> Self {
        ChunkError::Invalid(reason)
    }
}

impl From<SnapshotError> for ChunkError {
    fn from(error: SnapshotError) -> Self {
        error.unknown_data().map_or(
            ChunkError::Invalid("a snapshot with an invalid state"),
            ChunkError::Unknown,
        )
    }
}

impl RaftNode {
    /// A log with all votes and entries of this node. `state` is at the applied index. `None` while
    /// it installs a snapshot of the leader.
    pub(crate) fn export_log<S: StateMachine>(
        &self,
        state: Option<&S>,
    ) -> Option<RecoveredRaftLog> {
        let store = self.raft.store();
        if self.applied_index < store.snapshot_index() {
            return None;
        }
        let mut log = RecoveredRaftLog::default();
        if let Some(state) = state {
            let term = store.term_of(self.applied_index)?;
            let snapshot =
                raft_log::snapshot_of(encode_snapshot(state.clone(), self.applied_index), term);
            log.apply(raft_log::snapshot_write(&snapshot));
        }
        log.apply(raft_log::log_write(
            Some(&self.hard_state_for_disk()),
            store.entries_above(self.applied_index),
        ));
        Some(log)
    }

    /// Handles a chunk of a snapshot.
    ///
    /// # Errors
    /// [`ChunkError`] if the chunk is invalid, or the complete snapshot has an unknown format.
    pub(crate) fn receive_chunk<S: StateMachine>(
        &mut self,
        from: NodeId,
        chunk: &SnapshotChunk,
        now: Time,
    ) -> Result<Received<S>, ChunkError> {
        if chunk.offset == 0 {
            let head = message_validation::read_head(from, &chunk.head, self.id)?;
            if head.term < self.term() {
                return Ok(Received::Nothing);
            }
            let total = usize::try_from(chunk.total)
                .ok()
                .filter(|total| *total <= S::MAX_SNAPSHOT_BYTES)
                .ok_or("a snapshot above the size limit")?;
            match self
                .incoming_snapshot
                .as_mut()
                .filter(|receiver| receiver.is_of(chunk))
            {
                Some(receiver) => receiver.resume(from, chunk.head.clone()),
                None => {
                    self.incoming_snapshot = Some(SnapshotReceiver::begin(from, chunk, total, now))
                }
            }
        }
        let Some(receiver) = self
            .incoming_snapshot
            .as_mut()
            .filter(|receiver| receiver.is_of(chunk))
        else {
            return Ok(Received::Nothing);
        };
        match receiver.add_chunk(chunk, now) {
            Ok(ChunkResult::Duplicate) => Ok(Received::Nothing),
            Ok(ChunkResult::Incomplete(request)) => Ok(Received::Request(request)),
            Ok(ChunkResult::Complete(head, data)) => {
                self.incoming_snapshot = None;
                let (message, state) = message_validation::complete_snapshot(
                    message_validation::read_head(from, &head, self.id)?,
                    data,
                )?;
                Ok(Received::Complete(Box::new(Offer {
                    from,
                    digest: chunk.digest,
                    state,
                    message,
                })))
            }
            Err(reason) => {
                self.incoming_snapshot = None;
                Err(reason.into())
            }
        }
    }

    /// Passes a snapshot to raft-rs. It ignores one whose entries are in the log.
    /// Returns whether it has accepted this one.
    pub(crate) fn step_snapshot(&mut self, message: Message) -> bool {
        let index = snapshot_index_of(&message);
        let from = NodeId::from_u64(message.from);
        let _refused_if_late = self.raft.step(message);
        self.track_role("a leader has sent a snapshot", Some(from));
        self.raft
            .snap()
            .is_some_and(|accepted| accepted.get_metadata().index == index)
    }

    /// The files that the snapshot of the log names.
    pub(crate) fn snapshot_files(&self) -> &[Arc<dyn File>] {
        &self.snapshot_files
    }

    pub(crate) fn set_snapshot_files(&mut self, files: Vec<Arc<dyn File>>) {
        self.snapshot_files = files;
    }

    /// The transfer of a snapshot to a node, if there is one.
    pub(crate) fn sender_to(&mut self, node: NodeId) -> Option<&mut SnapshotSender> {
        self.outgoing_snapshots.get_mut(&node)
    }

    /// Starts to send a snapshot that is later than an index, although the follower has the
    /// entries. Returns its first chunk. `None`: it is being sent, or must be created first.
    pub(crate) fn offer_snapshot(
        &mut self,
        to: NodeId,
        after: u64,
        now: Time,
    ) -> Option<SnapshotChunk> {
        if self.applied_index <= after
            || self
                .outgoing_snapshots
                .get(&to)
                .is_some_and(|sender| !sender.is_late(now))
        {
            return None;
        }
        let mut message = Message {
            from: self.id.as_u64(),
            to: to.as_u64(),
            term: self.term(),
            ..Message::default()
        };
        message.set_msg_type(MessageType::MsgSnapshot);
        message.set_snapshot(self.raft.store().snapshot(after + 1, to.as_u64()).ok()?);
        let first = self.start_snapshot_transfer(to, message, now);
        self.sender_to(to)?.is_wanted = true;
        Some(first)
    }

    /// A former leader must not keep the files of its snapshots.
    pub(crate) fn end_abandoned_transfers(&mut self, now: Time) {
        if !self.is_leader() {
            self.outgoing_snapshots
                .retain(|_, sender| !sender.is_late(now));
        }
    }

    /// See [`RaftLog::release_snapshot`](crate::log::raft_log::RaftLog::release_snapshot).
    pub(crate) fn release_snapshot(&mut self) {
        self.raft.mut_store().release_snapshot();
    }

    /// Ends all transfers. Their receivers get nothing until a snapshot is encoded again.
    pub(crate) fn withdraw_snapshot(&mut self) {
        self.release_snapshot();
        for node in self.outgoing_snapshots.keys().copied().collect::<Vec<_>>() {
            self.report_unreachable(node);
        }
        self.outgoing_snapshots.clear();
    }

    /// The write that removes all entries from the disk that the snapshot covers. The storage then
    /// erases their bytes.
    pub(crate) fn erase_covered_entries(&mut self) -> Option<RaftWrite> {
        let below = self.snapshot_index() + 1;
        self.raft.mut_store().compact_disk(below)
    }

    /// Starts the timeouts of the transfers from and to a node again.
    pub(crate) fn postpone_transfers(&mut self, peer: NodeId, now: Time) {
        if let Some(sender) = self.outgoing_snapshots.get_mut(&peer) {
            sender.postpone(now);
        }
        if let Some(receiver) = &mut self.incoming_snapshot {
            receiver.postpone(peer, now);
        }
    }

    /// Retries the request for a chunk that did not arrive in time.
    pub(crate) fn retry_chunk_request(
        &mut self,
        now: Time,
    ) -> Option<(NodeId, SnapshotChunkRequest)> {
        let receiver = self.incoming_snapshot.as_mut()?;
        let request = receiver.retry(now);
        if request.is_err() {
            self.incoming_snapshot = None;
        }
        request.ok().flatten()
    }

    /// Restarts the transfer of snapshots whose recipients stopped requesting chunks.
    pub(crate) fn retry_snapshots(&mut self, now: Time) {
        let progress = self.raft.raft.prs();
        let waits = |node: NodeId| {
            progress
                .get(node.as_u64())
                .is_some_and(|one| one.state == ProgressState::Snapshot)
        };
        self.outgoing_snapshots
            .retain(|node, sender| sender.is_wanted || waits(*node));
        let overdue: Vec<NodeId> = self
            .outgoing_snapshots
            .iter()
            .filter(|(_, sender)| sender.is_late(now))
            .map(|(&node, _)| node)
            .collect();
        for node in overdue {
            self.report_unreachable(node);
        }
    }

    /// The term of the last applied entry, unless the snapshot covers that.
    pub(crate) fn term_of_next_snapshot(&self) -> Option<u64> {
        if self.applied_index > self.snapshot_index() {
            self.raft.store().term_of(self.applied_index)
        } else {
            None
        }
    }

    /// Whether a follower needs a newer snapshot than the existing one. Resets the flag.
    pub(crate) fn take_snapshot_needed(&self) -> bool {
        self.raft.store().take_outdated()
    }

    pub(crate) fn is_sending_snapshot(&self) -> bool {
        !self.outgoing_snapshots.is_empty()
    }

    /// Frees the data of the snapshot if it is large. It stays on disk.
    pub(crate) fn release_large_snapshot(&mut self) {
        self.raft.mut_store().release_large_snapshot();
    }

    /// Whether the snapshot is not in memory, but the applied state is exactly its content.
    pub(crate) fn can_restore_snapshot(&self) -> bool {
        self.raft.store().is_snapshot_released() && self.applied_index == self.snapshot_index()
    }

    /// Takes the data of the released snapshot, which was encoded again.
    pub(crate) fn restore_snapshot(&mut self, snapshot: EncodedSnapshot) {
        self.raft.mut_store().restore_snapshot(snapshot);
    }

    /// Frees old entries up to `through`, which must be applied. A leader keeps the entries that a
    /// follower lacks. All stay on disk.
    pub(crate) fn release_entries(&mut self, mut through: u64) {
        if self.is_leader() {
            for (_, progress) in self.raft.raft.prs().iter() {
                through = through.min(progress.matched);
            }
        }
        self.raft
            .mut_store()
            .release_entries(through, SPARE_ENTRY_BYTES);
    }

    /// Stores a snapshot of this node and compacts the log. It keeps the last `kept` entries. If an
    /// older snapshot is being sent, it also keeps the entries after that, up to `max_kept` in
    /// total.
    pub(crate) fn store_snapshot(
        &mut self,
        snapshot: EncodedSnapshot,
        kept: u64,
        max_kept: u64,
        now: Time,
    ) -> (u64, Vec<RaftWrite>) {
        debug_assert!(
            snapshot.index > self.snapshot_index(),
            "a snapshot replaces only an older one"
        );
        debug_assert!(
            snapshot.index <= self.applied_index,
            "a snapshot covers only applied entries"
        );
        let earliest = self
            .outgoing_snapshots
            .values()
            .map(|sender| sender.index)
            .min()
            .unwrap_or(snapshot.index);
        let kept_bytes = if earliest < snapshot.index {
            MAX_KEPT_BYTES_WHILE_SENDING
        } else {
            MAX_KEPT_BYTES
        };
        let kept = kept
            .max(snapshot.index.saturating_sub(earliest))
            .min(max_kept);
        let writes = self.raft.mut_store().compact(snapshot, kept, kept_bytes);
        (self.persist(now), writes)
    }

    /// See [`RaftLog::write_snapshot_again`](crate::log::raft_log::RaftLog::write_snapshot_again).
    pub(crate) fn store_snapshot_again(&mut self, now: Time) -> (u64, Vec<RaftWrite>) {
        (
            self.persist(now),
            self.raft.mut_store().write_snapshot_again(),
        )
    }

    /// Starts to send a snapshot. Returns its first chunk.
    pub(crate) fn start_snapshot_transfer(
        &mut self,
        to: NodeId,
        mut message: Message,
        now: Time,
    ) -> SnapshotChunk {
        let digest = self.raft.store().digest_of(message.get_snapshot());
        let index = snapshot_index_of(&message);
        let data = std::mem::take(&mut message.mut_snapshot().data);
        log_decision!(self, peer = %to, index, bytes = data.len(), "sending a snapshot");
        let mut sender =
            SnapshotSender::new(raft_log::protobuf_bytes(&message), data, digest, index, now);
        sender.files = self
            .snapshot_files
            .iter()
            .cloned()
            .map(FileReader::new)
            .collect();
        let first = sender.chunk(0).expect("a snapshot is never empty");
        self.outgoing_snapshots.insert(to, sender);
        first
    }
}

/// The Raft index of the snapshot in a message.
fn snapshot_index_of(message: &Message) -> u64 {
    message.get_snapshot().get_metadata().index
}
