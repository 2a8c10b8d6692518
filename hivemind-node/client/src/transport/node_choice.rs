//! Which node a client tries first.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// The client leaves a node after cancelled calls have waited this long for it, without a response
/// in between. A caller with a short deadline would otherwise never let it see a timeout.
const MAX_VAIN_WAIT: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(crate) struct NodeChoice(Mutex<Preferred>);

#[derive(Debug, Default)]
struct Preferred {
    number: usize,
    /// The total time of the calls that were cancelled since its last response.
    vain_wait: Duration,
    responded_at: Option<Instant>,
}

impl NodeChoice {
    fn lock(&self) -> MutexGuard<'_, Preferred> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn number(&self) -> usize {
        self.lock().number
    }

    /// Many requests can fail at one node. Only the first of them changes the choice.
    pub(super) fn leave(&self, number: usize, next: usize) {
        let mut preferred = self.lock();
        if preferred.number == number {
            *preferred = Preferred {
                number: next,
                ..Preferred::default()
            };
        }
    }

    /// Observes a call that the node should answer at once. `next` is the node after it.
    pub(super) fn begin_call(&self, number: usize, next: usize) -> OpenCall<'_> {
        OpenCall {
            choice: self,
            number,
            next,
            since: Instant::now(),
        }
    }

    pub(super) fn on_response(&self, number: usize) {
        let mut preferred = self.lock();
        if preferred.number == number {
            preferred.vain_wait = Duration::ZERO;
            preferred.responded_at = Some(Instant::now());
        }
    }
}

/// If this is dropped, and the node has not responded since its start, the wait was in vain.
pub(super) struct OpenCall<'a> {
    choice: &'a NodeChoice,
    number: usize,
    next: usize,
    since: Instant,
}

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        let mut preferred = self.choice.lock();
        if preferred.number != self.number || preferred.responded_at >= Some(self.since) {
            return;
        }
        preferred.vain_wait += self.since.elapsed();
        if preferred.vain_wait >= MAX_VAIN_WAIT {
            drop(preferred);
            self.choice.leave(self.number, self.next);
        }
    }
}
