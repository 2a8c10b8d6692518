//! What a check shares with the [listener watch](crate::listener_watch), and with rollouts.

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Says when a check has passed, and lets it run early.
#[derive(Debug, Default)]
pub(crate) struct CheckLink {
    /// When the last successful probe began, or the last such report arrived.
    passed_at: Mutex<Option<Instant>>,
    new_process: Notify,
    interval_end: Notify,
}

impl CheckLink {
    pub(crate) fn note_pass(&self, began_at: Instant) {
        *self.passed_at.lock() = Some(began_at);
    }

    pub(crate) fn has_passed_since(&self, time: Instant) -> bool {
        self.passed_at
            .lock()
            .is_some_and(|passed_at| passed_at >= time)
    }

    /// Makes the check probe at once, and then often until it passes.
    pub(crate) fn announce_new_process(&self) {
        self.new_process.notify_one();
    }

    /// Makes the next regular probe due now, unless one is running.
    pub(super) fn end_interval(&self) {
        self.interval_end.notify_waiters();
    }

    /// Waits for [`end_interval`](Self::end_interval). Cancel safe.
    pub(super) async fn interval_ended(&self) {
        self.interval_end.notified().await;
    }

    /// Waits for [`announce_new_process`](Self::announce_new_process). Cancel safe.
    pub(super) async fn new_process(&self) {
        self.new_process.notified().await;
    }
}
