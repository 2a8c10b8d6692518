//! Sends the questions of a [`CatchUp`] to the leader, one at a time, and repeats those that get no
//! answer.

use std::time::Duration;

use hivemind_records::internal::waits_for_disk;
use hivemind_records::repair::{Answer, CatchUp, CatchUpStep, Question};

use super::StateMachine;
use super::raft_node::Offer;
use super::snapshot_transfer::RequestTimer;
use crate::context::Context;
use crate::ids::GroupId;
use crate::node_message::PeerMessage;
use crate::time::Time;

/// While its jobs run, the receiver says this often that it still needs the snapshot.
const KEEPALIVE_INTERVAL: Duration = Duration::from_millis(250);

/// A receiver that has waited this long for its disk falls silent. The leader then offers its
/// newest snapshot, which may need less room.
const MAX_DISK_WAIT: Duration = Duration::from_secs(5);

/// The offer with the own files, or unchanged as the error if these do not lead there.
type CaughtUp<S> = Result<Box<Offer<S>>, Box<Offer<S>>>;

pub(super) struct RecordReceiver<S> {
    pub(super) catch_up: CatchUp,
    /// The index of the snapshot at which it aims.
    pub(super) index: u64,
    /// `None` after the leader has stopped answering. What has arrived stays for the next offer.
    offer: Option<Box<Offer<S>>>,
    /// The question without an answer, with its number.
    open: Option<(u64, Question)>,
    pub(super) timer: RequestTimer,
    sent_at: Time,
    /// When it last did something other than waiting for its disk.
    worked_at: Time,
}

impl<S: StateMachine> RecordReceiver<S> {
    pub(super) fn new(catch_up: CatchUp, offer: Box<Offer<S>>, now: Time) -> Self {
        RecordReceiver {
            catch_up,
            index: offer.index(),
            offer: Some(offer),
            open: None,
            timer: RequestTimer::new(now),
            sent_at: now,
            worked_at: now,
        }
    }

    pub(super) fn is_active(&self) -> bool {
        self.offer.is_some()
    }

    pub(super) fn take(&mut self, number: u64, answer: Answer, now: Time) {
        if self.open.take_if(|(open, _)| *open == number).is_some() {
            self.timer.on_chunk(now);
            self.catch_up.take(answer);
        }
    }

    /// Sends what is due. Returns `None` until the end.
    pub(super) fn poll(&mut self, group: GroupId, ctx: &mut Context<'_>) -> Option<CaughtUp<S>> {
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
                // A random number cannot be that of a question from before a restart.
                CatchUpStep::Ask(question) => self.open = Some((ctx.rng.next(), question)),
                CatchUpStep::Done(region) => {
                    *offer.state.region_mut()? = *region;
                    offer.encode_again();
                    return self.offer.take().map(Ok);
                }
                CatchUpStep::Mismatch => return self.offer.take().map(Err),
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
            let (number, question) = self.open.clone().filter(|_| must_ask).unzip();
            PeerMessage::SnapshotQuestion {
                snapshot: offer.digest,
                number: number.unwrap_or(0),
                question,
            }
            .send(group, offer.from, ctx);
        }
        None
    }
}
