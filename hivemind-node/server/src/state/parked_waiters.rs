//! Keeps a client's position in the wait queue of a lock between two of its long polls.
//!
//! A client that sends no ticket would go to the end of the queue with each request. It sends only
//! the name of a holder, which several clients can share. So each request has its own waiter, and
//! parks it here for the next request with that name.
//!
//! Losing a parked waiter costs only fairness: the Raft log decides which client gets the lock.

use std::collections::VecDeque;
use std::time::Duration;

use hivemind_client::internal::Ticket;
use parking_lot::Mutex;
use tokio::time::Instant;

/// A client that returns later goes to the end of the wait queue.
const KEEP_TIME: Duration = Duration::from_secs(2);
/// Above this number, the oldest position is forgotten.
const MAX_WAITERS: usize = 4_096;

pub(crate) struct ParkedWaiter {
    /// Stands for the sender, the lock, and the name of the holder.
    pub(crate) owner: u128,
    pub(crate) id: u128,
    pub(crate) ticket: Ticket,
}

/// The oldest is the first.
#[derive(Default)]
pub(crate) struct ParkedWaiters(Mutex<VecDeque<(Instant, ParkedWaiter)>>);

impl ParkedWaiters {
    pub(crate) fn park(&self, waiter: ParkedWaiter) {
        let mut waiters = self.0.lock();
        if waiters.len() == MAX_WAITERS {
            waiters.pop_front();
        }
        waiters.push_back((Instant::now(), waiter));
    }

    pub(crate) fn take(&self, owner: u128) -> Option<ParkedWaiter> {
        let mut waiters = self.0.lock();
        let expired = waiters.partition_point(|(since, _)| since.elapsed() > KEEP_TIME);
        waiters.drain(..expired);
        let position = waiters
            .iter()
            .position(|(_, waiter)| waiter.owner == owner)?;
        waiters.remove(position).map(|(_, waiter)| waiter)
    }
}
