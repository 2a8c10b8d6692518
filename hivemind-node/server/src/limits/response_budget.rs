//! One memory limit for all large responses of a server.
//!
//! A response stays in memory until its client has read it, so a few hundred slow clients could
//! exhaust the memory of a node. Each request therefore has a [`Reservation`], in one of three
//! states:
//!
//! - Empty: the response is small, or not built yet.
//! - Holding bytes: they return to the budget when the reservation is dropped.
//! - Waiting: the budget is exhausted. The request drops what it has built, and runs its handler
//!   again once the bytes are reserved. Meanwhile, the server closes the connections of clients
//!   that do not read.
//!
//! A request in the queue holds no bytes, so requests cannot deadlock. The queue is last in, first
//! out, so that a new request does not wait behind hundreds of stalled clients.
//!
//! A handler that has changed something must not run again, so its response never waits. The gap
//! between [`SHARED`] and [`LIMIT`] is kept for such responses.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::open_connections::{OpenConnection, OpenConnections, STALL_POLL, STALL_TIME};

/// The size of the budget. Above it, connections are closed as soon as a write to them blocks.
const LIMIT: usize = 128 << 20;
/// Requests wait while they would exceed this. The rest is for the responses to changes, which
/// cannot start again.
const SHARED: usize = 112 << 20;
/// Responses below [`HUGE_RESPONSE`] wait at this limit already. They come in hundreds, and each
/// connection needs memory too.
const SHARED_BY_MANY: usize = 72 << 20;
const HUGE_RESPONSE: usize = 16 << 20;
/// A larger response, which only a backup is, counts with this size. It is more than half of
/// [`SHARED`], so there is only one at a time.
pub(crate) const MAX_RESERVATION: usize = 64 << 20;
/// A response of up to this size does not count, and never waits. The number of connections limits
/// these.
pub(crate) const SMALL_RESPONSE: usize = 64 << 10;
/// A request that newer ones keep passing gives up after this many times its grace period.
const MAX_WAITS: u32 = 4;

/// The use of the budget up to which a request for this many bytes gets them.
fn limit_for(bytes: usize) -> usize {
    if bytes < HUGE_RESPONSE {
        SHARED_BY_MANY
    } else {
        SHARED
    }
}

/// The budget of one server.
#[derive(Debug)]
pub(crate) struct ResponseBudget {
    connections: Arc<OpenConnections>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    used: usize,
    /// The bytes for which requests wait, and what wakes them, by the order of their arrival.
    waiting: BTreeMap<u64, (usize, Arc<Notify>)>,
    arrivals: u64,
    /// How many requests have got capacity after a wait.
    admissions: u64,
    /// The number of responses that have each shared body, by its address and size. Such a body
    /// counts once.
    shared: BTreeMap<(usize, usize), usize>,
}

impl State {
    fn arrive(&mut self) -> u64 {
        self.arrivals += 1;
        self.arrivals
    }

    /// The newest request, if there is capacity for it. Older ones must not take that capacity bit
    /// by bit. They pass only a backup, which may wait for another backup.
    fn next(&self) -> Option<(&u64, &(usize, Arc<Notify>))> {
        let fits = |bytes: usize| self.used + bytes <= limit_for(bytes);
        let newest = self
            .waiting
            .iter()
            .rev()
            .find(|(_, (bytes, _))| *bytes < MAX_RESERVATION || fits(*bytes));
        newest.filter(|(_, (bytes, _))| fits(*bytes))
    }

    /// The capacity that a request must leave for the newest one that waits.
    fn kept_from(&self, arrival: u64) -> usize {
        let newer = self.waiting.range(arrival + 1..).rev();
        newer
            .map(|(_, (bytes, _))| *bytes)
            .find(|bytes| *bytes < MAX_RESERVATION)
            .unwrap_or(0)
    }

    /// Wakes only the request that gets capacity, or else the one that frees capacity. Thousands
    /// may wait.
    fn wake(&self) {
        if let Some((_, (_, woken))) = self.next().or_else(|| self.waiting.last_key_value()) {
            woken.notify_one();
        }
    }
}

impl ResponseBudget {
    pub(crate) fn new(connections: Arc<OpenConnections>) -> Self {
        ResponseBudget {
            connections,
            state: Mutex::default(),
        }
    }

    /// The reserved bytes.
    pub(crate) fn used(&self) -> usize {
        self.state.lock().used
    }

    /// Frees `excess` bytes, as far as clients hold them that have not read for this time.
    fn close_blocked(&self, mut excess: usize, time: Duration) {
        let mut blocked = self.connections.waiting_for(time);
        // What is closed already frees its bytes in a moment.
        blocked.sort_by_cached_key(|connection| !connection.is_closing());
        for connection in blocked {
            let reserved = connection.reserved.load(Ordering::Relaxed);
            if excess > 0 && reserved > 0 && connection.is_blocked() {
                self.connections.close(&connection);
                excess = excess.saturating_sub(reserved);
            }
        }
    }
}

/// The bytes that one response has of the budget. They are free again when it is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    budget: Arc<ResponseBudget>,
    connection: Arc<OpenConnection>,
    /// Changes only while the state of the budget is locked.
    bytes: AtomicUsize,
    /// Its position in the queue. Handlers take different times, so the start of a wait does not
    /// show which request is the newest.
    arrival: AtomicU64,
    /// The address of its body, if other responses can have the same one. The size is final then.
    shared_body: Option<usize>,
}

/// The bytes that count for a response of this size.
fn counted(size: usize) -> usize {
    if size <= SMALL_RESPONSE {
        0
    } else {
        size.min(MAX_RESERVATION)
    }
}

impl Reservation {
    /// An empty reservation.
    pub(crate) fn new(budget: Arc<ResponseBudget>, connection: Arc<OpenConnection>) -> Self {
        let arrival = budget.state.lock().arrive().into();
        Reservation {
            budget,
            connection,
            bytes: AtomicUsize::new(0),
            arrival,
            shared_body: None,
        }
    }

    /// The next events of a stream count as a new request.
    pub(crate) fn arrive_again(&self) {
        self.arrival
            .store(self.budget.state.lock().arrive(), Ordering::Relaxed);
    }

    fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    fn store(&self, state: &mut State, bytes: usize) {
        let former = self.bytes.swap(bytes, Ordering::Relaxed);
        state.used = state.used - former + bytes;
        self.connection.reserved.fetch_add(bytes, Ordering::Relaxed);
        self.connection
            .reserved
            .fetch_sub(former, Ordering::Relaxed);
        if bytes < former {
            state.wake();
        }
    }

    /// Reserves `size` bytes. Returns `false` if the budget does not have them.
    pub(crate) fn try_grow(&self, size: usize) -> bool {
        let bytes = counted(size);
        if bytes <= self.bytes() {
            return true;
        }
        let mut state = self.budget.state.lock();
        let fits = self.fits(&state, bytes);
        if fits {
            self.store(&mut state, bytes);
        }
        fits
    }

    /// Like [`Reservation::try_grow`], for the final body of a response. It needs no capacity if
    /// another response has the same bytes in memory.
    pub(crate) fn try_share(&mut self, body: &Bytes) -> bool {
        let bytes = counted(body.len());
        if bytes == 0 {
            return true;
        }
        let address = body.as_ptr().addr();
        let mut state = self.budget.state.lock();
        let is_counted = state.shared.contains_key(&(address, bytes));
        if !is_counted && bytes > self.bytes() && !self.fits(&state, bytes) {
            return false;
        }
        self.store(&mut state, bytes);
        if is_counted {
            state.used -= bytes;
            state.wake();
        }
        *state.shared.entry((address, bytes)).or_default() += 1;
        self.shared_body = Some(address);
        true
    }

    fn fits(&self, state: &State, bytes: usize) -> bool {
        let kept = state.kept_from(self.arrival.load(Ordering::Relaxed));
        let limit = if kept == 0 {
            limit_for(bytes)
        } else {
            limit_for(bytes).min(limit_for(kept))
        };
        state.used - self.bytes() + bytes + kept <= limit
    }

    /// Counts `size` bytes that exist already, if that is more than before.
    pub(crate) fn grow(&self, size: usize) {
        self.set(size.max(self.bytes()));
    }

    /// Counts exactly `size` bytes that exist already.
    pub(crate) fn set(&self, size: usize) {
        if counted(size) == self.bytes() {
            return;
        }
        let mut state = self.budget.state.lock();
        self.store(&mut state, counted(size));
        if state.used > LIMIT {
            self.budget
                .close_blocked(state.used - LIMIT, Duration::ZERO);
        }
    }

    /// Like [`Reservation::wait_for`]. Returns `false` if the queue has not moved for the time
    /// `grace_period`.
    pub(crate) async fn wait_while_queue_advances(
        &self,
        size: usize,
        grace_period: Duration,
    ) -> bool {
        let mut admitted = pin!(self.wait_for(size));
        for _ in 0..MAX_WAITS {
            let admissions = self.budget.state.lock().admissions;
            if timeout(grace_period, &mut admitted).await.is_ok() {
                return true;
            }
            if self.budget.state.lock().admissions == admissions {
                break;
            }
        }
        false
    }

    /// Frees its bytes, and waits for capacity for `size` bytes. Cancel safe.
    pub(crate) async fn wait_for(&self, size: usize) {
        self.set(0);
        let budget = &*self.budget;
        let bytes = counted(size);
        let queued = QueueEntry::new(budget, self.arrival.load(Ordering::Relaxed), bytes);
        loop {
            let is_newest = {
                let mut state = budget.state.lock();
                if state
                    .next()
                    .is_some_and(|(arrival, _)| *arrival == queued.arrival)
                {
                    state.admissions += 1;
                    return self.store(&mut state, bytes);
                }
                // One search for stalled clients is enough.
                let is_newest = state
                    .waiting
                    .last_key_value()
                    .is_some_and(|(arrival, _)| *arrival == queued.arrival);
                if is_newest {
                    let needed: usize = state.waiting.values().map(|(bytes, _)| bytes).sum();
                    budget.close_blocked(
                        (state.used + needed).saturating_sub(limit_for(bytes)),
                        STALL_TIME,
                    );
                }
                is_newest
            };
            if is_newest {
                let _elapsed = timeout(STALL_POLL, queued.woken.notified()).await;
            } else {
                queued.woken.notified().await;
            }
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let Some(address) = self.shared_body else {
            return self.set(0);
        };
        let body = (address, self.bytes());
        let mut state = self.budget.state.lock();
        let holders = state
            .shared
            .remove(&body)
            .expect("the size of a shared body is final");
        if holders > 1 {
            // The body still counts for the others.
            state.shared.insert(body, holders - 1);
            state.used += self.bytes();
        }
        self.store(&mut state, 0);
    }
}

/// The entry of a request in the queue, until it is dropped.
struct QueueEntry<'a> {
    budget: &'a ResponseBudget,
    arrival: u64,
    woken: Arc<Notify>,
}

impl<'a> QueueEntry<'a> {
    fn new(budget: &'a ResponseBudget, arrival: u64, bytes: usize) -> Self {
        let woken = Arc::default();
        budget
            .state
            .lock()
            .waiting
            .insert(arrival, (bytes, Arc::clone(&woken)));
        QueueEntry {
            budget,
            arrival,
            woken,
        }
    }
}

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        let mut state = self.budget.state.lock();
        state.waiting.remove(&self.arrival);
        state.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn budget() -> Arc<ResponseBudget> {
        Arc::new(ResponseBudget::new(Arc::default()))
    }

    fn reserve(budget: &Arc<ResponseBudget>, size: usize) -> Reservation {
        let reservation = Reservation::new(Arc::clone(budget), budget.connections.add());
        assert!(reservation.try_grow(size));
        reservation
    }

    async fn gets_capacity(reservation: &Reservation, size: usize) -> bool {
        timeout(STALL_TIME * 10, reservation.wait_for(size))
            .await
            .is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_client_that_does_not_read_loses_its_room() {
        let budget = budget();
        let [reading, stalled, new] =
            [SHARED / 2, SHARED / 2, 0].map(|size| reserve(&budget, size));
        assert!(new.try_grow(SMALL_RESPONSE) && !new.try_grow(MIB));
        assert!(!gets_capacity(&new, MIB).await);
        assert_eq!(
            (
                budget.connections.closed(),
                budget.state.lock().waiting.len()
            ),
            (0, 0)
        );

        stalled.connection.note_write(true);
        let close = async move { stalled.connection.closing().await };
        assert!(tokio::join!(gets_capacity(&new, MIB), close).0);
        assert!(!reading.connection.is_closing());
        assert_eq!(budget.used(), SHARED / 2 + MIB);
    }

    #[tokio::test(start_paused = true)]
    async fn there_is_one_huge_response_at_a_time_and_the_newest_request_gets_the_room() {
        let budget = budget();
        let [backup, older, newer] = [usize::MAX, 0, 0].map(|size| reserve(&budget, size));
        let finish = async move { drop(backup) };
        // The handler of the older request has taken longer.
        assert_eq!(
            tokio::join!(biased; gets_capacity(&newer, usize::MAX), gets_capacity(&older, usize::MAX), finish),
            (true, false, ())
        );
    }

    #[tokio::test(start_paused = true)]
    async fn older_requests_do_not_take_the_room_that_a_large_one_waits_for() {
        let budget = budget();
        let [_slow, first, second, older, late, newer] =
            [SHARED - 48 * MIB, 24 * MIB, 24 * MIB, 0, 0, 0].map(|size| reserve(&budget, size));
        let finish = async move {
            drop(first);
            assert!(!late.try_grow(MIB));
            tokio::time::sleep(STALL_POLL).await;
            drop(second);
        };
        assert_eq!(
            tokio::join!(biased; gets_capacity(&newer, 48 * MIB), gets_capacity(&older, MIB), finish),
            (true, false, ())
        );
    }

    #[tokio::test(start_paused = true)]
    async fn responses_to_changes_displace_the_client_that_has_not_read_for_longest() {
        let budget = budget();
        let [later, earlier, change] =
            [SHARED / 2, SHARED / 2, 0].map(|size| reserve(&budget, size));
        earlier.connection.note_write(true);
        tokio::time::advance(STALL_POLL).await;
        later.connection.note_write(true);
        change.set(LIMIT - SHARED);
        assert_eq!(budget.connections.closed(), 0);
        for more in [1, 2] {
            change.set(LIMIT - SHARED + more);
            assert_eq!(
                (
                    earlier.connection.is_closing(),
                    later.connection.is_closing()
                ),
                (true, false)
            );
        }
    }
}
