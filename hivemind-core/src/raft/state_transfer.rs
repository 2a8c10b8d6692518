//! Brings a follower to the state of the leader's snapshot.
//!
//! The snapshot of a large region only names files. A new learner
//! [fetches these](super::file_transfer). A voter with a state of its own
//! [fetches the records that it lacks, or that differ](super::record_transfer). If that state has
//! records which the leader never had, it is [set aside](super::difference).
//!
//! A snapshot *arrives* in chunks, is an *offer* while its files or records are fetched, and is
//! then *installed*. raft-rs sees it only at the last step. So the follower never acknowledges a
//! state whose records are not on its disk.

use std::sync::Arc;

use hivemind_records::internal::{
    Proof, SnapshotSource, has_dropped_records, has_other_history, set_proof,
};
use hivemind_records::repair::{Answer, CatchUp, Plan, Question};
use hivemind_records::store::{FileBacked as _, FileError, FileId, Files};

use super::file_transfer::{FileReceiver, Next};
use super::raft_node::{ChunkError, Offer, Received};
use super::record_transfer::RecordReceiver;
use super::{RaftGroup, StateMachine};
use crate::context::Context;
use crate::error::UnknownData;
use crate::frame::Channel;
use crate::ids::{Digest256, NodeId};
use crate::message::{GroupMessage, SnapshotChunk, SnapshotChunkRequest};
use crate::node_message::PeerMessage;
use crate::time::Time;

/// Where a state has come from.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Origin {
    leader: NodeId,
    term: u64,
    index: u64,
}

pub(super) struct StateReceiver<S> {
    files: FileReceiver<Box<Offer<S>>>,
    records: Option<Box<RecordReceiver<S>>>,
    /// The own state does not lead to that of the leader.
    has_mismatch: bool,
    /// The own state has records that the leader never had.
    has_other_records: bool,
    /// The last state that was proven to be the leader's. Under load, the log may have moved on
    /// during that proof, and would do so again.
    proven: Option<Origin>,
    /// The index of the last offer.
    index: u64,
}

impl<S> StateReceiver<S> {
    pub(super) fn new(files: Arc<dyn Files>) -> Self {
        StateReceiver {
            files: FileReceiver::new(files),
            records: None,
            has_mismatch: false,
            has_other_records: false,
            proven: None,
            index: 0,
        }
    }

    /// The own state differs after all.
    pub(super) fn forget_proof(&mut self) {
        if self.proven.take().is_some() {
            self.records = None;
        }
    }

    /// The answer to the last request may still be on its way.
    pub(super) fn postpone(&mut self, now: Time) {
        self.files.postpone(now);
        if let Some(records) = &mut self.records {
            records.timer.on_request(now);
        }
    }
}

/// The follower's side.
impl<S: StateMachine> RaftGroup<S> {
    pub(super) fn handle_snapshot_chunk(
        &mut self,
        from: NodeId,
        chunk: &SnapshotChunk,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        if !self.accepts_raft_from(from) {
            return Err("a snapshot from a node that is not a voter or learner");
        }
        // If each new offer replaced the one that is being restored, a slow restore might never
        // end.
        if self.offer.is_some() {
            return Ok(());
        }
        // Only the first chunk of a snapshot has a head.
        let receiver = self.receiver.as_mut().filter(|_| chunk.head.is_empty());
        let is_of_file = receiver.is_some_and(|receiver| {
            receiver.files.add_chunk(chunk, ctx.now.time) || chunk.offset == 0
        });
        match if is_of_file {
            Ok(Received::Nothing)
        } else {
            self.raft.receive_chunk(from, chunk, ctx.now.time)
        } {
            Ok(Received::Nothing) => {}
            Ok(Received::Request(request)) => self.send(
                from,
                Channel::Ordered,
                GroupMessage::SnapshotChunkRequest(request),
                ctx,
            ),
            Ok(Received::Complete(offer)) if S::RUNS_PROGRAM => self.offer = Some(offer),
            Ok(Received::Complete(offer)) => self.take_offer(offer, ctx),
            Err(ChunkError::Invalid(reason)) => return Err(reason),
            Err(ChunkError::Unknown(data)) => self.stop(data),
        }
        self.contacts.record(from, self.raft.leader(), ctx.now.time);
        self.continue_transfer(ctx);
        Ok(())
    }

    /// The state of a program that the leader has sent. The owner lets the program restore it, and
    /// then calls [`RaftGroup::accept_offer`]. So a program that cannot read it keeps its own data,
    /// and does not become a voter.
    pub(crate) fn offered_state(&self) -> Option<&S> {
        self.offer.as_ref().map(|offer| &offer.state)
    }

    pub(crate) fn accept_offer(&mut self, ctx: &mut Context<'_>) {
        if let Some(offer) = self.offer.take() {
            self.take_offer(offer, ctx);
            self.continue_transfer(ctx);
        }
    }

    fn take_offer(&mut self, offer: Box<Offer<S>>, ctx: &Context<'_>) {
        let needed = offer.state.file_ids();
        if offer.index() <= self.raft.applied_index() {
            return self.raft.step_snapshot(*offer);
        }
        let proof = self.proof_for(&offer);
        let has_diverged = self.has_diverged();
        let Some((receiver, files)) = self.receiver.as_mut().zip(self.files.as_ref()) else {
            let version = hivemind_records::SNAPSHOT_VERSION;
            return if needed.is_empty() {
                self.install(*offer)
            } else {
                self.stop(UnknownData::Snapshot { version })
            };
        };
        receiver.files.pause();
        receiver.index = offer.index();
        let regions = self
            .state
            .as_ref()
            .and_then(S::region)
            .zip(offer.state.region());
        let can_catch_up = self.has_peer_messages && !receiver.has_mismatch;
        match regions.map(|(own, newer)| (Plan::new(own, newer, can_catch_up), own, newer)) {
            Some((Plan::Records, own, newer)) => {
                let mut catch_up = match receiver
                    .records
                    .take()
                    .filter(|former| former.index <= offer.index())
                {
                    Some(mut former) => {
                        former.catch_up.aim_at(newer.clone());
                        former.catch_up
                    }
                    None => CatchUp::new(own, newer.clone(), files),
                };
                set_proof(&mut catch_up, proof);
                receiver.records =
                    Some(Box::new(RecordReceiver::new(catch_up, offer, ctx.now.time)));
            }
            // The leader offers a snapshot again. A state that differs cannot help with its repair,
            // so it does not wait for that.
            Some((Plan::Wait, ..)) if !has_diverged && !receiver.has_other_records => {}
            _ => {
                receiver.records = None;
                receiver
                    .files
                    .begin(offer.from, offer, needed, ctx.now.time);
            }
        }
    }

    fn proof_for(&self, offer: &Offer<S>) -> Proof {
        let own = Origin {
            leader: offer.from,
            term: offer.term(),
            index: self.raft.applied_index(),
        };
        if self
            .receiver
            .as_ref()
            .is_some_and(|receiver| receiver.proven == Some(own))
        {
            Proof::Earlier
        } else if self.has_digests {
            Proof::Digests
        } else {
            Proof::Records
        }
    }

    /// Call this after each message of a transfer, and at each tick.
    pub(super) fn continue_transfer(&mut self, ctx: &mut Context<'_>) {
        let Some(receiver) = &mut self.receiver else {
            return;
        };
        // What has arrived stays until the state has reached the snapshot, in one way or another.
        if receiver.index > 0 && receiver.index <= self.raft.applied_index() {
            let proven = receiver.proven;
            self.receiver = self.files.clone().map(|files| StateReceiver {
                proven,
                ..StateReceiver::new(files)
            });
            return;
        }
        receiver.has_other_records |= receiver
            .records
            .as_ref()
            .is_some_and(|records| has_dropped_records(&records.catch_up));
        match receiver
            .records
            .as_mut()
            .and_then(|records| records.poll(self.id, ctx))
        {
            Some(Ok(offer)) => {
                self.repair_counts.catch_ups += 1;
                self.install(*offer);
            }
            Some(Err(offer)) => {
                receiver.has_mismatch = true;
                self.take_offer(offer, ctx);
            }
            None => match receiver.files.next(ctx.now.time) {
                Next::Wait => {}
                Next::Ask(from, request) => self.send(
                    from,
                    Channel::Ordered,
                    GroupMessage::SnapshotChunkRequest(request),
                    ctx,
                ),
                Next::Install(offer) => self.install(*offer),
            },
        }
    }

    /// All files of the offered state are durable.
    fn install(&mut self, mut offer: Offer<S>) {
        // Its handles keep the files, also if another offer comes first.
        if let Some((data, files)) = offer.state.file_backed_mut().zip(self.files.as_ref()) {
            data.open(files);
        }
        if self.would_lose_records(&offer) {
            self.set_state_aside();
        }
        if let Some(receiver) = &mut self.receiver {
            receiver.has_other_records = false;
            receiver.proven = Some(Origin {
                leader: offer.from,
                term: offer.term(),
                index: offer.index(),
            });
        }
        if self.is_stalled() || self.has_diverged() {
            self.backlog.shortcut = Some((offer.index(), offer.state.clone()));
        }
        self.raft.step_snapshot(offer);
    }

    /// Whether the own state may be the only copy of some writes.
    fn would_lose_records(&self, offer: &Offer<S>) -> bool {
        // Such a state is set aside already, or has only missed an early entry.
        if self.has_diverged() {
            return false;
        }
        let regions = self
            .state
            .as_ref()
            .and_then(S::region)
            .zip(offer.state.region());
        self.receiver
            .as_ref()
            .is_some_and(|receiver| receiver.has_other_records)
            || regions.is_some_and(|(own, later)| has_other_history(own, later))
    }

    pub(crate) fn handle_snapshot_answer(
        &mut self,
        number: u64,
        answer: Answer,
        ctx: &mut Context<'_>,
    ) {
        if let Some(records) = self
            .receiver
            .as_mut()
            .and_then(|receiver| receiver.records.as_mut())
        {
            records.take(number, answer, ctx.now.time);
            self.continue_transfer(ctx);
        }
    }

    pub(super) fn catch_up(&self) -> Option<&CatchUp> {
        Some(
            &self
                .receiver
                .as_ref()?
                .records
                .as_ref()
                .filter(|records| records.is_active())?
                .catch_up,
        )
    }

    /// The bytes that this node has fetched for the leader's snapshot, and about all that it needs.
    pub(crate) fn transfer_progress(&self) -> Option<(u64, u64)> {
        self.catch_up()
            .map(CatchUp::progress)
            .or_else(|| self.receiver.as_ref()?.files.progress())
    }

    /// Why this node cannot store what it fetches.
    pub(crate) fn transfer_failure(&self) -> Option<FileError> {
        self.catch_up().map_or_else(
            || self.receiver.as_ref()?.files.failure.clone(),
            CatchUp::failure,
        )
    }

    /// See [`CatchUp::take_obsolete_files`].
    pub(crate) fn take_obsolete_files(&mut self) -> Vec<FileId> {
        let records = self
            .receiver
            .as_mut()
            .and_then(|receiver| receiver.records.as_mut());
        records
            .map(|records| records.catch_up.take_obsolete_files())
            .unwrap_or_default()
    }
}

/// The leader's side.
impl<S: StateMachine> RaftGroup<S> {
    /// Handles a request for the next chunk. Ignores it if this node is no longer sending the
    /// snapshot.
    pub(super) fn handle_snapshot_chunk_request(
        &mut self,
        from: NodeId,
        request: SnapshotChunkRequest,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        if !self.accepts_raft_from(from) {
            return Err("a request for a snapshot from a node that is not a voter or learner");
        }
        match self
            .raft
            .sender_to(from)
            .map(|sender| sender.handle_request(request, ctx.now.time))
        {
            Some(Ok(Some(chunk))) => {
                self.send(from, Channel::Bulk, GroupMessage::SnapshotChunk(chunk), ctx)
            }
            Some(Err(_)) => self.abandon_transfer(from),
            Some(Ok(None)) | None => {}
        }
        Ok(())
    }

    pub(crate) fn handle_snapshot_question(
        &mut self,
        from: NodeId,
        snapshot: Digest256,
        number: u64,
        question: Option<Question>,
        ctx: &mut Context<'_>,
    ) {
        let Some((sender, files)) = self
            .raft
            .sender_to(from)
            .filter(|sender| sender.digest == snapshot)
            .zip(self.files.as_ref())
        else {
            return;
        };
        sender.on_request(ctx.now.time);
        let Some(question) = question else { return };
        if sender.source.is_none()
            && let Some(mut region) = S::decode(&sender.data)
                .ok()
                .and_then(|state| state.region().cloned())
        {
            region.open(files);
            sender.source = Some(Box::new(SnapshotSource::new(region)));
        }
        match sender
            .source
            .as_mut()
            .map(|source| source.answer(&question))
        {
            Some(Ok(answer)) if !answer.is_uncertain() => {
                PeerMessage::SnapshotAnswer { number, answer }.send(self.id, from, ctx)
            }
            _ => self.abandon_transfer(from),
        }
    }

    /// A file of the snapshot is damaged. The follower gets a new snapshot when the state has
    /// replaced that file.
    fn abandon_transfer(&mut self, to: NodeId) {
        self.raft.release_snapshot();
        self.raft.report_unreachable(to);
    }

    /// Appends an empty entry, unless there is one after this index.
    pub(crate) fn provide_entry(&mut self, after: u64) {
        if self.raft.is_established() && self.raft.last_index() <= after {
            self.raft.propose_nothing();
        }
    }

    /// Sends a stalled follower a snapshot that is later than an index. The follower asks until it
    /// gets one.
    pub(crate) fn provide_snapshot(&mut self, to: NodeId, after: u64, ctx: &mut Context<'_>) {
        self.provide_entry(after);
        if self.raft.is_leader()
            && let Some(chunk) = self.raft.offer_snapshot(to, after, ctx.now.time)
        {
            self.send(to, Channel::Bulk, GroupMessage::SnapshotChunk(chunk), ctx);
        }
    }
}
