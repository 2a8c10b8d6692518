//! Keeps the place in a line between two requests of a client that knows nothing about lines.
//!
//! Such a client has only the name of a holder, which several can share. So each request has its
//! own place, and leaves it to the next request with that name.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use hivemind_client::internal::Ticket;
use tokio::time::Instant;

/// A client that returns later goes to the end of the line.
const KEEP_TIME: Duration = Duration::from_secs(2);
/// Above this number, the oldest place is forgotten.
const MAX_PLACES: usize = 4_096;

pub(crate) struct KeptPlace {
    /// Stands for the sender, the lock, and the name of the holder.
    pub(crate) owner: u128,
    pub(crate) waiter: u128,
    pub(crate) ticket: Ticket,
}

/// The oldest is the first.
#[derive(Default)]
pub(crate) struct KeptPlaces(Mutex<VecDeque<(Instant, KeptPlace)>>);

impl KeptPlaces {
    pub(crate) fn keep(&self, place: KeptPlace) {
        let mut places = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if places.len() == MAX_PLACES {
            places.pop_front();
        }
        places.push_back((Instant::now(), place));
    }

    pub(crate) fn take(&self, owner: u128) -> Option<KeptPlace> {
        let mut places = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let expired = places.partition_point(|(since, _)| since.elapsed() > KEEP_TIME);
        places.drain(..expired);
        let position = places.iter().position(|(_, place)| place.owner == owner)?;
        places.remove(position).map(|(_, place)| place)
    }
}
