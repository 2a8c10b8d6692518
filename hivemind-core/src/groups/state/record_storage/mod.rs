//! Connects the record store to Raft, which knows only files and digests.
//!
//! A group whose data is not a region, such as the state machine of an application, behaves like a
//! state in memory.

mod catch_up;
mod salvage;

use std::sync::Arc;

use hivemind_raft::{
    ContentDigester, LocalStorage, OutgoingSnapshot, RaftGroup, StateMachine as _, channel_for_size,
};
use hivemind_records::repair::{Answer, Question};
use hivemind_records::store::{FileBacked, FileId, Files};
use hivemind_records::{
    Digester, RegionState, SnapshotSource, distrust_records, flush_backlog, has_other_history,
    is_checking_files, request_file_check, trust_records,
};
use hivemind_types::{ContentDigest, Difference};

use self::catch_up::RecordReceiver;
pub(crate) use self::salvage::RegionLog;
use hivemind_membership::context::Context;

use super::replicated_state::ReplicatedState;
use crate::groups::ReplicatedData;
use crate::ids::{Digest256, GroupId, NodeId};
use crate::node_message::{NodeMessage, PeerMessage};
use crate::raft::request_numbers::own_id;
use crate::time::Time;

impl<D: ReplicatedData> LocalStorage for ReplicatedState<D> {
    type CatchUp = RecordReceiver<D>;

    const MANIFEST_VERSION: u8 = hivemind_records::SNAPSHOT_VERSION;

    fn can_use_files(&self) -> bool {
        self.file_backed().is_some()
    }

    fn open_files(&mut self, files: &Arc<dyn Files>) {
        if let Some(data) = self.file_backed_mut() {
            data.open(files);
        }
    }

    fn file_ids(&self) -> Vec<FileId> {
        self.file_backed()
            .map(FileBacked::file_ids)
            .unwrap_or_default()
    }

    fn maintain_files(&mut self, now: Time) -> bool {
        self.file_backed_mut().is_some_and(|data| data.tend(now))
    }

    fn flush_backlog(&self) -> u64 {
        self.region().map_or(0, flush_backlog)
    }

    fn take_snapshot_outdated(&mut self) -> bool {
        self.region_mut().is_some_and(RegionState::take_outdated)
    }

    fn data_bytes(&self) -> u64 {
        self.region().map_or(0, RegionState::bytes)
    }

    fn has_damaged_files(&self) -> bool {
        self.region().is_some_and(RegionState::has_damaged_files)
    }

    fn is_damaged(&self) -> bool {
        self.region().is_some_and(RegionState::is_damaged)
    }

    fn needs_repair(&self) -> bool {
        let damage = self.region().and_then(|region| region.damage(""));
        damage.is_some_and(|damage| damage.problem.is_some())
    }

    fn repair_alone(&mut self) -> bool {
        self.region_mut().is_some_and(RegionState::mend_alone)
    }

    fn request_scrub(&mut self) {
        if let Some(region) = self.region_mut() {
            request_file_check(region);
        }
    }

    fn is_scrubbing(&self) -> bool {
        self.region().is_some_and(is_checking_files)
    }

    fn content_digester(&self) -> Option<Box<dyn ContentDigester>> {
        Some(Box::new(RecordDigester(Digester::new(self.region()?))))
    }

    fn is_repairable(&self) -> bool {
        self.region().is_some()
    }

    fn distrust(&mut self, difference: &Difference) -> bool {
        self.region_mut()
            .is_some_and(|region| distrust_records(region, difference))
    }

    fn trust(&mut self) {
        if let Some(region) = self.region_mut() {
            trust_records(region);
        }
    }

    fn has_other_history(&self, later: &Self) -> bool {
        let regions = self.region().zip(later.region());
        regions.is_some_and(|(own, later)| has_other_history(own, later))
    }
}

struct RecordDigester(Digester);

impl ContentDigester for RecordDigester {
    fn poll(&mut self) -> Option<&ContentDigest> {
        self.0.poll()
    }

    fn progress(&self) -> (u64, u64) {
        self.0.progress()
    }
}

/// The operations of a Raft group that concern records.
pub(crate) trait RegionGroup {
    /// The data of a region, for its repair.
    fn region_mut(&mut self) -> Option<&mut RegionState>;

    /// See [`FileBacked::set_room_of_others`].
    fn set_room_of_others(&mut self, bytes: i64);

    /// See [`hivemind_records::repair::CatchUp::take_obsolete_files`].
    fn take_obsolete_files(&mut self) -> Vec<FileId>;

    /// As the leader, serves a catch-up. Without a request, the message is only a keepalive.
    fn handle_snapshot_request(
        &mut self,
        from: NodeId,
        snapshot: Digest256,
        number: u64,
        request: Option<Question>,
        ctx: &mut Context<'_>,
    );

    /// Passes the leader's response to the catch-up of this node.
    fn handle_snapshot_answer(&mut self, number: u64, answer: Answer, ctx: &mut Context<'_>);
}

impl<D: ReplicatedData> RegionGroup for RaftGroup<ReplicatedState<D>> {
    fn region_mut(&mut self) -> Option<&mut RegionState> {
        self.state_for_repair()?.region_mut()
    }

    fn set_room_of_others(&mut self, bytes: i64) {
        if let Some(data) = self.state_mut().and_then(ReplicatedState::file_backed_mut) {
            data.set_room_of_others(bytes);
        }
    }

    fn take_obsolete_files(&mut self) -> Vec<FileId> {
        self.transfer_handler()
            .catch_up_mut()
            .map(|receiver| receiver.catch_up.take_obsolete_files())
            .unwrap_or_default()
    }

    fn handle_snapshot_request(
        &mut self,
        from: NodeId,
        snapshot: Digest256,
        number: u64,
        request: Option<Question>,
        ctx: &mut Context<'_>,
    ) {
        let id = self.id();
        let mut transfer = self.transfer_handler();
        let Some(outgoing) = transfer.keep_sending(from, snapshot, ctx.now.time) else {
            return;
        };
        let Some(request) = request else { return };
        match source_of::<D>(outgoing).map(|source| source.answer(&request)) {
            Some(Ok(answer)) if !answer.is_uncertain() => {
                PeerMessage::SnapshotAnswer { number, answer }.send(id, from, ctx)
            }
            _ => transfer.abandon_transfer(from),
        }
    }

    fn handle_snapshot_answer(&mut self, number: u64, answer: Answer, ctx: &mut Context<'_>) {
        let mut transfer = self.transfer_handler();
        if let Some(receiver) = transfer.catch_up_mut() {
            receiver.handle_response(number, answer, ctx.now.time);
            transfer.continue_transfer(ctx);
        }
    }
}

impl PeerMessage {
    pub(crate) fn send(&self, group: GroupId, to: NodeId, ctx: &mut Context<'_>) {
        let message = self.encode();
        let channel = channel_for_size(message.0.len());
        let sender = own_id(0, ctx);
        ctx.transmit(
            to,
            channel,
            NodeMessage::Peer {
                group,
                sender,
                message,
            },
        );
    }
}

/// The records of a snapshot, which are decoded at the first request.
fn source_of<D: ReplicatedData>(outgoing: OutgoingSnapshot<'_>) -> Option<&mut SnapshotSource> {
    if outgoing.cache.is_none() {
        let mut region = ReplicatedState::<D>::decode(outgoing.data)
            .ok()?
            .region()?
            .clone();
        region.open(outgoing.files);
        *outgoing.cache = Some(Box::new(SnapshotSource::new(region)));
    }
    outgoing.cache.as_mut()?.downcast_mut()
}
