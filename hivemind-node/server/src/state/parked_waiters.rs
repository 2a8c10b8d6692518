//! Keeps the position in a wait queue between two requests of a client that knows nothing about
//! lines.
//!
//! Such a client has only the name of a holder, which several can share. So each request has its
//! own position, and leaves it to the next request with that name.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use hivemind_client::internal::Ticket;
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
        let mut waiters = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if waiters.len() == MAX_WAITERS {
            waiters.pop_front();
        }
        waiters.push_back((Instant::now(), waiter));
    }

    pub(crate) fn take(&self, owner: u128) -> Option<ParkedWaiter> {
        let mut waiters = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let expired = waiters.partition_point(|(since, _)| since.elapsed() > KEEP_TIME);
        waiters.drain(..expired);
        let position = waiters
            .iter()
            .position(|(_, waiter)| waiter.owner == owner)?;
        waiters.remove(position).map(|(_, waiter)| waiter)
    }
}
