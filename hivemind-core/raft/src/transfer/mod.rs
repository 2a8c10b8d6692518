//! Brings a follower to the state of the leader's snapshot.
//!
//! Plain Raft sends the whole state in a snapshot. That of a large state only names files, so the
//! follower must fetch more before it may acknowledge it. A new learner
//! [fetches these](file_transfer). A voter with a state of its own
//! [fetches the records that it lacks, or that differ](crate::CatchUp). If that state has
//! records which the leader never had, it is [set aside](crate::comparison).
//!
//! A snapshot *arrives* in chunks, is an *offer* while its files or records are fetched, and is
//! then *installed*. raft-rs sees it only at the last step. So the follower never acknowledges a
//! state whose records are not on its disk.

mod file_transfer;

use std::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{Digest256, NodeId};
use hivemind_types::time::Time;
use hivemind_types::{FileError, Files};

use self::file_transfer::{FileReceiver, Next};
use crate::group_core::GroupCore;
use crate::raft_node::decisions::log_decision;
use crate::raft_node::snapshots::{ChunkError, Received};
use crate::{
    Backlog, CatchUp, CatchUpOutcome, CatchUpProof, Channel, Environment as _, GroupMessage, Offer,
    SnapshotChunk, SnapshotChunkRequest, StateMachine, TransferPlan,
};

/// Where a state has come from.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Origin {
    leader: NodeId,
    term: u64,
    index: u64,
}

struct StateReceiver<S: StateMachine> {
    files: FileReceiver<Box<Offer<S>>>,
    catch_up: Option<Box<S::CatchUp>>,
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

impl<S: StateMachine> StateReceiver<S> {
    fn new(files: Arc<dyn Files>) -> Self {
        StateReceiver {
            files: FileReceiver::new(files),
            catch_up: None,
            has_mismatch: false,
            has_other_records: false,
            proven: None,
            index: 0,
        }
    }
}

/// The snapshot that this node has received, but not installed.
pub struct StateTransfer<S: StateMachine> {
    /// See [`StateTransfer::offered_state`].
    offer: Option<Box<Offer<S>>>,
    /// `None` on a node without files.
    receiver: Option<StateReceiver<S>>,
}

impl<S: StateMachine> StateTransfer<S> {
    pub(crate) fn new() -> Self {
        StateTransfer {
            offer: None,
            receiver: None,
        }
    }

    pub(crate) fn use_files(&mut self, files: Option<Arc<dyn Files>>) {
        self.receiver = files.map(StateReceiver::new);
    }

    /// The state of this node differs after all.
    pub(crate) fn forget_proof(&mut self) {
        if let Some(receiver) = &mut self.receiver
            && receiver.proven.take().is_some()
        {
            receiver.catch_up = None;
        }
    }

    /// The response to the last request may still be on its way.
    pub(crate) fn postpone(&mut self, now: Time) {
        let Some(receiver) = &mut self.receiver else {
            return;
        };
        receiver.files.postpone(now);
        if let Some(catch_up) = &mut receiver.catch_up {
            catch_up.postpone(now);
        }
    }

    /// The state of an application that the leader has sent. The owner lets the application restore
    /// it, and then calls [`TransferHandler::accept_offer`]. So an application that cannot read it
    /// keeps its own data, and does not become a voter.
    pub fn offered_state(&self) -> Option<&S> {
        self.offer.as_ref().map(|offer| &offer.state)
    }

    /// The catch-up that is running.
    pub(crate) fn catch_up(&self) -> Option<&S::CatchUp> {
        let catch_up = self.receiver.as_ref()?.catch_up.as_deref()?;
        catch_up.is_active().then_some(catch_up)
    }

    /// The bytes that this node has fetched for the leader's snapshot, and about all that it needs.
    pub fn progress(&self) -> Option<(u64, u64)> {
        self.catch_up()
            .map(CatchUp::progress)
            .or_else(|| self.receiver.as_ref()?.files.progress())
    }

    /// Why this node cannot store what it fetches.
    pub fn failure(&self) -> Option<FileError> {
        self.catch_up().map_or_else(
            || self.receiver.as_ref()?.files.failure.clone(),
            CatchUp::failure,
        )
    }
}

/// A snapshot that the leader is sending, from which its owner serves a [`CatchUp`].
pub struct OutgoingSnapshot<'a> {
    /// The encoded state.
    pub data: &'a Bytes,
    /// The files of this node.
    pub files: &'a Arc<dyn Files>,
    /// What the owner has decoded for earlier requests. It is dropped with the transfer.
    pub cache: &'a mut Option<Box<dyn Any + Send>>,
}

/// Sends and receives snapshots.
pub struct TransferHandler<'a, S: StateMachine> {
    pub(crate) core: &'a mut GroupCore<S>,
    pub(crate) backlog: &'a mut Backlog<S>,
    pub(crate) transfer: &'a mut StateTransfer<S>,
}

impl<S: StateMachine> TransferHandler<'_, S> {
    pub(crate) fn handle_snapshot_chunk(
        &mut self,
        from: NodeId,
        chunk: &SnapshotChunk,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        if !self.core.accepts_raft_from(from) {
            return Err("a snapshot from a node that is not a voter or learner");
        }
        // If each new offer replaced the one that is being restored, a slow restore might never
        // end.
        if self.transfer.offer.is_some() {
            return Ok(());
        }
        // Only the first chunk of a snapshot has a head.
        let is_of_file = chunk.head.is_empty()
            && self.transfer.receiver.as_mut().is_some_and(|receiver| {
                receiver.files.add_chunk(chunk, ctx.now().time) || chunk.offset == 0
            });
        let received = if is_of_file {
            Ok(Received::Nothing)
        } else {
            self.core.raft.receive_chunk(from, chunk, ctx.now().time)
        };
        match received {
            Ok(Received::Nothing) => {}
            Ok(Received::Request(request)) => self.request_chunk(from, request, ctx),
            Ok(Received::Complete(offer)) if S::RUNS_PROGRAM => self.transfer.offer = Some(offer),
            Ok(Received::Complete(offer)) => self.take_offer(offer, ctx),
            Err(ChunkError::Invalid(reason)) => return Err(reason),
            Err(ChunkError::Unknown(data)) => self.core.stop(data),
        }
        self.core
            .contacts
            .record(from, self.core.raft.leader(), ctx.now().time);
        self.continue_transfer(ctx);
        Ok(())
    }

    fn request_chunk(
        &mut self,
        from: NodeId,
        request: SnapshotChunkRequest,
        ctx: &mut S::Context<'_>,
    ) {
        let message = GroupMessage::SnapshotChunkRequest(request);
        self.core.send(from, Channel::Ordered, message, ctx);
    }

    /// Installs the [offered state](StateTransfer::offered_state).
    pub fn accept_offer(&mut self, ctx: &mut S::Context<'_>) {
        if let Some(offer) = self.transfer.offer.take() {
            self.take_offer(offer, ctx);
            self.continue_transfer(ctx);
        }
    }

    fn take_offer(&mut self, offer: Box<Offer<S>>, ctx: &S::Context<'_>) {
        let needed = offer.state.file_ids();
        if offer.index() <= self.core.raft.applied_index() {
            return self.core.step_snapshot(*offer);
        }
        let proof = self.proof_for(&offer);
        let has_diverged = self.backlog.has_diverged();
        let Some((receiver, files)) = self
            .transfer
            .receiver
            .as_mut()
            .zip(self.core.files.as_ref())
        else {
            let version = S::MANIFEST_VERSION;
            return if needed.is_empty() {
                self.install(*offer)
            } else {
                self.core.stop(UnknownData::Snapshot { version })
            };
        };
        receiver.files.pause();
        receiver.index = offer.index();

        let can_catch_up = !receiver.has_mismatch;
        let plan = self
            .core
            .state
            .as_ref()
            .map(|own| (S::CatchUp::plan(own, &offer.state, can_catch_up), own));
        match plan {
            Some((TransferPlan::CatchUp, own)) => {
                let former = receiver.catch_up.take();
                let catch_up = S::CatchUp::start(former, own, offer, proof, files, ctx.now().time);
                receiver.catch_up = Some(catch_up);
            }
            // The leader offers a snapshot again. A state that differs cannot help with its repair,
            // so it does not wait for that.
            Some((TransferPlan::Wait, _)) if !has_diverged && !receiver.has_other_records => {}
            _ => {
                receiver.catch_up = None;
                receiver
                    .files
                    .begin(offer.from, offer, needed, ctx.now().time);
            }
        }
    }

    fn proof_for(&self, offer: &Offer<S>) -> CatchUpProof {
        let own = Origin {
            leader: offer.from,
            term: offer.term(),
            index: self.core.raft.applied_index(),
        };
        if self
            .transfer
            .receiver
            .as_ref()
            .is_some_and(|receiver| receiver.proven == Some(own))
        {
            CatchUpProof::Earlier
        } else {
            CatchUpProof::Digests
        }
    }

    /// Call this after each message of a transfer, and at each tick.
    pub fn continue_transfer(&mut self, ctx: &mut S::Context<'_>) {
        let Some(receiver) = &mut self.transfer.receiver else {
            return;
        };
        // What has arrived stays until the state has reached the snapshot, in one way or another.
        if receiver.index > 0 && receiver.index <= self.core.raft.applied_index() {
            let proven = receiver.proven;
            self.transfer.receiver = self.core.files.clone().map(|files| StateReceiver {
                proven,
                ..StateReceiver::new(files)
            });
            return;
        }
        receiver.has_other_records |= receiver
            .catch_up
            .as_ref()
            .is_some_and(|catch_up| catch_up.has_dropped_data());
        match receiver
            .catch_up
            .as_mut()
            .and_then(|catch_up| catch_up.poll(self.core.id, ctx))
        {
            Some(CatchUpOutcome::Reached(offer)) => {
                self.core.repair_counts.catch_ups += 1;
                self.install(*offer);
            }
            Some(CatchUpOutcome::Mismatch(offer)) => {
                receiver.has_mismatch = true;
                self.take_offer(offer, ctx);
            }
            None => match receiver.files.next(ctx.now().time) {
                Next::Wait => {}
                Next::Ask(from, request) => self.request_chunk(from, request, ctx),
                Next::Install(offer) => self.install(*offer),
            },
        }
    }

    /// All files of the offered state are durable.
    fn install(&mut self, mut offer: Offer<S>) {
        // Its handles keep the files, also if another offer comes first.
        if let Some(files) = &self.core.files {
            offer.state.open_files(files);
        }
        if self.would_lose_records(&offer) {
            self.core.set_state_aside();
        }
        if let Some(receiver) = &mut self.transfer.receiver {
            receiver.has_other_records = false;
            receiver.proven = Some(Origin {
                leader: offer.from,
                term: offer.term(),
                index: offer.index(),
            });
        }
        if self.backlog.is_stalled() || self.backlog.has_diverged() {
            self.backlog.shortcut = Some((offer.index(), offer.state.clone()));
        }
        self.core.step_snapshot(offer);
    }

    /// Whether the own state may be the only copy of some writes.
    fn would_lose_records(&self, offer: &Offer<S>) -> bool {
        // Such a state is set aside already, or has only missed an early entry.
        if self.backlog.has_diverged() {
            return false;
        }

        self.transfer
            .receiver
            .as_ref()
            .is_some_and(|receiver| receiver.has_other_records)
            || self
                .core
                .state
                .as_ref()
                .is_some_and(|own| own.has_other_history(&offer.state))
    }

    /// Handles a request for the next chunk. Ignores it if this node is no longer sending the
    /// snapshot.
    pub(crate) fn handle_snapshot_chunk_request(
        &mut self,
        from: NodeId,
        request: SnapshotChunkRequest,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        if !self.core.accepts_raft_from(from) {
            return Err("a request for a snapshot from a node that is not a voter or learner");
        }
        match self
            .core
            .raft
            .sender_to(from)
            .map(|sender| sender.handle_request(request, ctx.now().time))
        {
            Some(Ok(Some(chunk))) => {
                self.core
                    .send(from, Channel::Bulk, GroupMessage::SnapshotChunk(chunk), ctx)
            }
            Some(Err(reason)) => {
                log_decision!(self.core.raft, peer = %from, %reason, "cannot send a snapshot");
                self.abandon_transfer(from);
            }
            Some(Ok(None)) | None => {}
        }
        Ok(())
    }

    /// A file of the snapshot is damaged. The follower gets a new snapshot when the state has
    /// replaced that file.
    pub fn abandon_transfer(&mut self, to: NodeId) {
        self.core.raft.release_snapshot();
        self.core.raft.report_unreachable(to);
    }

    /// Sends a stalled follower a snapshot that is later than an index. The follower asks until it
    /// gets one.
    pub fn provide_snapshot(&mut self, to: NodeId, after: u64, ctx: &mut S::Context<'_>) {
        self.core.provide_entry(after);
        if self.core.raft.is_leader()
            && let Some(chunk) = self.core.raft.offer_snapshot(to, after, ctx.now().time)
        {
            self.core
                .send(to, Channel::Bulk, GroupMessage::SnapshotChunk(chunk), ctx);
        }
    }

    /// Continues the transfer, and retries an overdue request for a chunk.
    pub(crate) fn tick(&mut self, ctx: &mut S::Context<'_>) {
        self.continue_transfer(ctx);
        let reminder = self
            .transfer
            .offer
            .as_ref()
            .map(|offer| (offer.from, offer.reminder()));
        if let Some((from, request)) =
            reminder.or_else(|| self.core.raft.retry_chunk_request(ctx.now().time))
        {
            self.request_chunk(from, request, ctx);
        }
    }

    /// The catch-up, even if it waits for the next offer. After passing it a response, call
    /// [`Self::continue_transfer`].
    pub fn catch_up_mut(&mut self) -> Option<&mut S::CatchUp> {
        self.transfer.receiver.as_mut()?.catch_up.as_deref_mut()
    }

    /// Notes that a follower still needs the snapshot with this digest, and returns it. `None` if
    /// this node is not sending it.
    pub fn keep_sending(
        &mut self,
        to: NodeId,
        digest: Digest256,
        now: Time,
    ) -> Option<OutgoingSnapshot<'_>> {
        let sender = self
            .core
            .raft
            .sender_to(to)
            .filter(|sender| sender.digest == digest)?;
        let files = self.core.files.as_ref()?;
        sender.on_request(now);
        Some(OutgoingSnapshot {
            data: &sender.data,
            files,
            cache: &mut sender.cache,
        })
    }
}
