//! Brings a follower to the leader's snapshot with only the records that it lacks.
//!
//! [`CatchUp`] decides what to request. This module sends these requests to the leader, one at a
//! time, and retries those that get no response.

use std::sync::Arc;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_raft::{CatchUpOutcome, CatchUpProof, Offer, RequestTimer, TransferPlan};
use hivemind_records::repair::{Answer, CatchUp, CatchUpStep, Plan, Question};
use hivemind_records::store::{FileError, Files};
use hivemind_records::{Proof, has_dropped_records, set_proof, waits_for_disk};

use crate::groups::ReplicatedData;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::GroupId;
use crate::node_message::PeerMessage;
use crate::time::Time;

/// While its jobs run, the receiver says this often that it still needs the snapshot.
const KEEPALIVE_INTERVAL: Duration = Duration::from_millis(250);

/// A receiver that has waited this long for its disk falls silent. The leader then offers its
/// newest snapshot, which may need less disk space.
const MAX_DISK_WAIT: Duration = Duration::from_secs(5);

pub(crate) struct RecordReceiver<D> {
    pub(super) catch_up: CatchUp,
    /// The index of the snapshot at which it aims.
    index: u64,
    /// `None` after the leader has stopped responding. What has arrived stays for the next offer.
    offer: Option<Box<Offer<ReplicatedState<D>>>>,
    /// The request without a response, with its number.
    open: Option<(u64, Question)>,
    timer: RequestTimer,
    sent_at: Time,
    /// When it last did something other than waiting for its disk.
    worked_at: Time,
}

impl<D> RecordReceiver<D> {
    pub(super) fn handle_response(&mut self, number: u64, answer: Answer, now: Time) {
        if self.open.take_if(|(open, _)| *open == number).is_some() {
            self.timer.on_chunk(now);
            self.catch_up.take(answer);
        }
    }
}

impl<D: ReplicatedData> hivemind_raft::CatchUp<ReplicatedState<D>> for RecordReceiver<D> {
    fn plan(
        own: &ReplicatedState<D>,
        offered: &ReplicatedState<D>,
        can_catch_up: bool,
    ) -> TransferPlan {
        let Some((own, newer)) = own.region().zip(offered.region()) else {
            return TransferPlan::Files;
        };
        match Plan::new(own, newer, can_catch_up) {
            Plan::Records => TransferPlan::CatchUp,
            Plan::Wait => TransferPlan::Wait,
            _ => TransferPlan::Files,
        }
    }

    fn start(
        former: Option<Box<Self>>,
        own: &ReplicatedState<D>,
        offer: Box<Offer<ReplicatedState<D>>>,
        proof: CatchUpProof,
        files: &Arc<dyn Files>,
        now: Time,
    ) -> Box<Self> {
        let regions = own.region().zip(offer.state.region());
        let (own, newer) = regions.expect("only regions plan a catch-up");
        let mut catch_up = match former.filter(|former| former.index <= offer.index()) {
            Some(mut former) => {
                former.catch_up.aim_at(newer.clone());
                former.catch_up
            }
            None => CatchUp::new(own, newer.clone(), files),
        };
        let proof = match proof {
            CatchUpProof::Digests => Proof::Digests,

            CatchUpProof::Earlier => Proof::Earlier,
        };
        set_proof(&mut catch_up, proof);
        Box::new(RecordReceiver {
            catch_up,
            index: offer.index(),
            offer: Some(offer),
            open: None,
            timer: RequestTimer::new(now),
            sent_at: now,
            worked_at: now,
        })
    }

    fn poll(
        &mut self,
        group: GroupId,
        ctx: &mut Context<'_>,
    ) -> Option<CatchUpOutcome<ReplicatedState<D>>> {
        let offer = self.offer.as_mut()?;
        let now = ctx.now.time;
        let must_ask = if self.open.is_some() {
            let Ok(is_overdue) = self.timer.is_overdue(now) else {
                self.offer = None;
                return None;
            };
            is_overdue
        } else {
            match self.catch_up.poll(now) {
                // A random number cannot be that of a request from before a restart.
                CatchUpStep::Ask(question) => self.open = Some((ctx.rng.next(), question)),
                CatchUpStep::Done(region) => {
                    *offer.state.region_mut()? = *region;
                    offer.encode_again();
                    return self.offer.take().map(CatchUpOutcome::Reached);
                }
                CatchUpStep::Mismatch => return self.offer.take().map(CatchUpOutcome::Mismatch),
                // The time of its jobs says nothing about the link.
                _ => self.timer.on_idle(now),
            }
            self.open.is_some()
        };
        if must_ask {
            self.timer.on_request(now);
        }
        if self.open.is_some() || !waits_for_disk(&self.catch_up) {
            self.worked_at = now;
        }
        let keeps_snapshot = now.since(self.worked_at) < MAX_DISK_WAIT;
        if must_ask || (keeps_snapshot && now.since(self.sent_at) >= KEEPALIVE_INTERVAL) {
            self.sent_at = now;
            let request = if must_ask { self.open.clone() } else { None };
            let (number, question) = request.unzip();
            PeerMessage::SnapshotQuestion {
                snapshot: offer.digest,
                number: number.unwrap_or(0),
                question,
            }
            .send(group, offer.from, ctx);
        }
        None
    }

    fn postpone(&mut self, now: Time) {
        self.timer.on_request(now);
    }

    fn is_active(&self) -> bool {
        self.offer.is_some()
    }

    fn has_dropped_data(&self) -> bool {
        has_dropped_records(&self.catch_up)
    }

    fn progress(&self) -> (u64, u64) {
        self.catch_up.progress()
    }

    fn failure(&self) -> Option<FileError> {
        self.catch_up.failure()
    }
}
