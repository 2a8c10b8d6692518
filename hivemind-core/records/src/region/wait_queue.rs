//! The waiters for one lock or consumer. Each opening *calls* one of them, in the order of their
//! tickets.
//!
//! | a waiter | can be called | until |
//! |---|---|---|
//! | has an open query | yes | its idle answer |
//! | has got an idle answer | yes; it learns that with its next query | it asks again, or is forgotten |
//! | was called, or has left | no | the same |
//!
//! A call ends when its opening is gone, whichever waiter has taken it. If the opening is still
//! there after [`CALL_TIME`], it calls the next waiter. A call reserves nothing: only the log
//! decides which waiter gets a lock or a record. So a wrong or lost line costs only time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::time::Time;

use crate::model::Revision;
use crate::request::wait_queue::{Ticket, Turn};

/// The time in which a waiter that was called should take its opening.
pub const CALL_TIME: Duration = Duration::from_millis(250);
/// A waiter keeps its place for this time after an answer.
const RETURN_TIME: Duration = Duration::from_secs(2);

struct Place<Q> {
    ticket: Ticket,
    /// There are several if the waiter repeats a request at another node.
    queries: Vec<Q>,
    /// The time that its next call gives it.
    call_time: Duration,
    /// When the queries get their idle answer. Without any: when the waiter is forgotten.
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
pub(crate) struct Line<Q> {
    places: BTreeMap<u128, Place<Q>>,
    by_end: BTreeSet<(Time, u128)>,
    callable: BTreeSet<(Ticket, u128)>,
    /// By the number of their opening.
    calls: BTreeMap<Revision, Call>,
    open_queries: usize,
    answers: Vec<(Q, Turn)>,
}

impl<Q> Line<Q> {
    pub(crate) fn new() -> Self {
        Line {
            places: BTreeMap::new(),
            by_end: BTreeSet::new(),
            callable: BTreeSet::new(),
            calls: BTreeMap::new(),
            open_queries: 0,
            answers: Vec::new(),
        }
    }

    /// The number of places and open queries.
    pub(crate) fn size(&self) -> usize {
        self.places.len() + self.open_queries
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
            .places
            .get(&waiter)
            .is_some_and(|place| place.ticket == ticket);
        let place = self.places.entry(waiter).or_insert_with(|| Place {
            ticket,
            queries: Vec::new(),
            call_time: CALL_TIME,
            ends_at: now,
        });
        self.by_end.remove(&(place.ends_at, waiter));
        place.ends_at = if place.queries.is_empty() {
            deadline
        } else {
            place.ends_at.min(deadline)
        };
        self.by_end.insert((place.ends_at, waiter));
        place.queries.push(query);
        self.open_queries += 1;

        // The time of the call goes on, so a waiter that fails again and again cannot hold up the
        // line.
        if self
            .calls
            .values()
            .any(|call| call.waiters.contains(&waiter))
        {
            self.answer(waiter, true, now);
        } else if !self.callable.contains(&(place.ticket, waiter)) {
            // It has lost its opening to another waiter. Over a slow link, that would happen at
            // each turn.
            place.call_time = if is_back {
                RETURN_TIME.min(place.call_time * 2)
            } else {
                CALL_TIME
            };
            place.ticket = ticket;
            self.callable.insert((ticket, waiter));
        }
    }

    /// The waiter gets no turn unless it asks again.
    pub(crate) fn leave(&mut self, waiter: u128, now: Time) {
        let Some(place) = self.places.get(&waiter) else {
            return;
        };
        self.callable.remove(&(place.ticket, waiter));
        for call in self.calls.values_mut() {
            call.waiters.retain(|called| *called != waiter);
        }
        self.answer(waiter, false, now);
    }

    fn answer(&mut self, waiter: u128, has_come: bool, now: Time) {
        let place = self
            .places
            .get_mut(&waiter)
            .expect("only a waiter with a place gets an answer");
        let turn = Turn {
            has_come,
            ticket: place.ticket,
        };
        self.open_queries -= place.queries.len();
        self.answers
            .extend(place.queries.drain(..).map(|query| (query, turn)));
        self.by_end.remove(&(place.ends_at, waiter));
        place.ends_at = now + RETURN_TIME;
        self.by_end.insert((place.ends_at, waiter));
    }

    /// The number of openings that [`Line::advance`] can use.
    pub(crate) fn demand(&self) -> usize {
        self.callable.len() + self.calls.len()
    }

    /// Calls waiters for the openings that exist now, and ends the waits whose time is over.
    /// Returns all new answers.
    pub(crate) fn advance(&mut self, openings: &[Revision], now: Time) -> Vec<(Q, Turn)> {
        let mut earlier = std::mem::take(&mut self.calls);
        for opening in openings {
            let mut call = earlier.remove(opening).unwrap_or_default();
            if call.ends_at <= now {
                call.missed += call.waiters.len();
                call.waiters.clear();
            }
            if call.waiters.is_empty() {
                self.call_next(&mut call, now);
            }
            if !call.waiters.is_empty() {
                self.calls.insert(*opening, call);
            }
        }
        self.expire(now);
        debug_assert_eq!(
            self.by_end.len(),
            self.places.len(),
            "each place has one end"
        );
        debug_assert!(
            self.callable.is_empty() || self.calls.len() == openings.len(),
            "no waiter waits beside an unused opening"
        );
        std::mem::take(&mut self.answers)
    }

    fn call_next(&mut self, call: &mut Call, now: Time) {
        // That is 1, 1, 1, 2, 4 and so on. A few slow waiters do not disturb the order, and a
        // paused program with many costs little time.
        let count = call.missed.saturating_sub(1).max(1);
        call.ends_at = now;
        while call.waiters.len() < count
            && let Some((_, waiter)) = self.callable.pop_first()
        {
            call.waiters.push(waiter);
            call.ends_at = call.ends_at.max(now + self.places[&waiter].call_time);
            self.answer(waiter, true, now);
        }
    }

    fn expire(&mut self, now: Time) {
        while let Some(&(ends_at, waiter)) = self.by_end.first()
            && ends_at <= now
        {
            let place = &self.places[&waiter];
            if place.queries.is_empty() {
                self.callable.remove(&(place.ticket, waiter));
                self.places.remove(&waiter);
                self.by_end.pop_first();
            } else {
                self.answer(waiter, false, now);
            }
        }
    }

    /// When the line must advance even without a change. `None`: it is empty.
    pub(crate) fn due_at(&self) -> Option<Time> {
        let &(first_end, _) = self.by_end.first()?;
        Some(
            self.calls
                .values()
                .map(|call| call.ends_at)
                .fold(first_end, Time::min),
        )
    }

    /// Ends the line. Returns the queries that still need an answer.
    pub(crate) fn into_queries(self) -> impl Iterator<Item = Q> {
        let answered = self.answers.into_iter().map(|(query, _)| query);
        answered.chain(self.places.into_values().flat_map(|place| place.queries))
    }
}
