//! The queue of the waiters for one lock or consumer.
//!
//! If a released lock woke all its waiters, each would propose a write, and all but one would fail.
//! The queue avoids this thundering herd. A *permit* is a free lock or a deliverable record. Each
//! permit *calls* (wakes) one waiter, in the order of their tickets. Waiters use long polls, which
//! end with an *idle response* if their turn has not come.
//!
//! | a waiter | can be called | until |
//! |---|---|---|
//! | has an open query | yes | its idle response |
//! | has got an idle response | yes; it learns that with its next query | it asks again, or is forgotten |
//! | was called, or has left | no | the same |
//!
//! A call ends when its permit is gone, whichever waiter has taken it. If the permit is still
//! there after [`CALL_TIME`], it calls the next waiter. A call reserves nothing: only the log
//! decides which waiter gets a lock or a record. So a wrong or lost wait queue costs only time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::time::Time;

use crate::model::Revision;
use crate::request::wait_queue::{Ticket, Turn};

/// The time in which a waiter that was called should take its permit.
pub const CALL_TIME: Duration = Duration::from_millis(250);
/// A waiter keeps its slot for this time after a response.
const RETURN_TIME: Duration = Duration::from_secs(2);

struct Slot<Q> {
    ticket: Ticket,
    /// There are several if the waiter retries a request at another node.
    queries: Vec<Q>,
    /// The time that its next call gives it.
    call_time: Duration,
    /// When the queries get their idle response. Without any: when the waiter is forgotten.
    ends_at: Time,
}

#[derive(Default)]
struct Call {
    /// The waiters whose turn it is.
    waiters: Vec<u128>,
    ends_at: Time,
    /// The number of waiters that have let their time pass.
    missed: usize,
}

/// `Q` is an open query.
pub(crate) struct WaitQueue<Q> {
    slots: BTreeMap<u128, Slot<Q>>,
    by_end: BTreeSet<(Time, u128)>,
    callable: BTreeSet<(Ticket, u128)>,
    /// By the number of their permit.
    calls: BTreeMap<Revision, Call>,
    open_queries: usize,
    answers: Vec<(Q, Turn)>,
}

impl<Q> WaitQueue<Q> {
    pub(crate) fn new() -> Self {
        WaitQueue {
            slots: BTreeMap::new(),
            by_end: BTreeSet::new(),
            callable: BTreeSet::new(),
            calls: BTreeMap::new(),
            open_queries: 0,
            answers: Vec::new(),
        }
    }

    /// The number of slots and open queries.
    pub(crate) fn size(&self) -> usize {
        self.slots.len() + self.open_queries
    }

    /// Keeps a query until its turn or its deadline. A waiter that can still be called keeps its
    /// earlier ticket.
    pub(crate) fn join(
        &mut self,
        waiter: u128,
        ticket: Ticket,
        query: Q,
        deadline: Time,
        now: Time,
    ) {
        let is_back = self
            .slots
            .get(&waiter)
            .is_some_and(|slot| slot.ticket == ticket);
        let slot = self.slots.entry(waiter).or_insert_with(|| Slot {
            ticket,
            queries: Vec::new(),
            call_time: CALL_TIME,
            ends_at: now,
        });
        self.by_end.remove(&(slot.ends_at, waiter));
        slot.ends_at = if slot.queries.is_empty() {
            deadline
        } else {
            slot.ends_at.min(deadline)
        };
        self.by_end.insert((slot.ends_at, waiter));
        slot.queries.push(query);
        self.open_queries += 1;

        // The time of the call goes on, so a waiter that fails again and again cannot hold up the
        // wait queue.
        if self
            .calls
            .values()
            .any(|call| call.waiters.contains(&waiter))
        {
            self.answer(waiter, true, now);
        } else if !self.callable.contains(&(slot.ticket, waiter)) {
            // It has lost its permit to another waiter. Over a slow link, that would happen at
            // each turn.
            slot.call_time = if is_back {
                RETURN_TIME.min(slot.call_time * 2)
            } else {
                CALL_TIME
            };
            slot.ticket = ticket;
            self.callable.insert((ticket, waiter));
        }
    }

    /// The waiter gets no turn unless it asks again.
    pub(crate) fn leave(&mut self, waiter: u128, now: Time) {
        let Some(slot) = self.slots.get(&waiter) else {
            return;
        };
        self.callable.remove(&(slot.ticket, waiter));
        for call in self.calls.values_mut() {
            call.waiters.retain(|called| *called != waiter);
        }
        self.answer(waiter, false, now);
    }

    fn answer(&mut self, waiter: u128, has_come: bool, now: Time) {
        let slot = self
            .slots
            .get_mut(&waiter)
            .expect("only a waiter with a slot gets an answer");
        let turn = Turn {
            has_come,
            ticket: slot.ticket,
        };
        self.open_queries -= slot.queries.len();
        self.answers
            .extend(slot.queries.drain(..).map(|query| (query, turn)));
        self.by_end.remove(&(slot.ends_at, waiter));
        slot.ends_at = now + RETURN_TIME;
        self.by_end.insert((slot.ends_at, waiter));
    }

    /// The number of permits that [`WaitQueue::advance`] can use.
    pub(crate) fn demand(&self) -> usize {
        self.callable.len() + self.calls.len()
    }

    /// Calls waiters for the permits that exist now, and ends the waits whose time is over. Returns
    /// all new responses.
    pub(crate) fn advance(&mut self, permits: &[Revision], now: Time) -> Vec<(Q, Turn)> {
        let mut earlier = std::mem::take(&mut self.calls);
        for permit in permits {
            let mut call = earlier.remove(permit).unwrap_or_default();
            if call.ends_at <= now {
                call.missed += call.waiters.len();
                call.waiters.clear();
            }
            if call.waiters.is_empty() {
                self.call_next(&mut call, now);
            }
            if !call.waiters.is_empty() {
                self.calls.insert(*permit, call);
            }
        }
        self.expire(now);
        debug_assert_eq!(self.by_end.len(), self.slots.len(), "each slot has one end");
        debug_assert!(
            self.callable.is_empty() || self.calls.len() == permits.len(),
            "no waiter waits beside an unused permit"
        );
        std::mem::take(&mut self.answers)
    }

    fn call_next(&mut self, call: &mut Call, now: Time) {
        // That is 1, 1, 1, 2, 4 and so on. A few slow waiters do not disturb the order, and a
        // paused client with many costs little time.
        let count = call.missed.saturating_sub(1).max(1);
        call.ends_at = now;
        while call.waiters.len() < count
            && let Some((_, waiter)) = self.callable.pop_first()
        {
            call.waiters.push(waiter);
            call.ends_at = call.ends_at.max(now + self.slots[&waiter].call_time);
            self.answer(waiter, true, now);
        }
    }

    fn expire(&mut self, now: Time) {
        while let Some(&(ends_at, waiter)) = self.by_end.first()
            && ends_at <= now
        {
            let slot = &self.slots[&waiter];
            if slot.queries.is_empty() {
                self.callable.remove(&(slot.ticket, waiter));
                self.slots.remove(&waiter);
                self.by_end.pop_first();
            } else {
                self.answer(waiter, false, now);
            }
        }
    }

    /// When the wait queue must advance even without a change. `None`: it is empty.
    pub(crate) fn due_at(&self) -> Option<Time> {
        let &(first_end, _) = self.by_end.first()?;
        Some(
            self.calls
                .values()
                .map(|call| call.ends_at)
                .fold(first_end, Time::min),
        )
    }

    /// Ends the wait queue. Returns the queries that still need a response.
    pub(crate) fn into_queries(self) -> impl Iterator<Item = Q> {
        let answered = self.answers.into_iter().map(|(query, _)| query);
        answered.chain(self.slots.into_values().flat_map(|slot| slot.queries))
    }
}
