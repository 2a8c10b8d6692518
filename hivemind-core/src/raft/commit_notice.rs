//! Decides when the leader of a region tells its followers of a commit.
//!
//! Each message with entries has the commit index. A message for the commit alone costs almost as much. So if writes follow each other
//! closely, the leader waits a moment for the next one. That delays only the local reads and the watchers of followers.

use std::time::Duration;

use super::pending_timer::PendingTimer;
use crate::time::Time;

/// The longest wait for the next write.
pub(super) const MAX_DELAY: Duration = Duration::from_millis(4);

#[derive(Debug, Default)]
pub(super) struct CommitNotice {
    last_commit: Option<Time>,
    /// Whether the notice of the next commit waits.
    pub(super) may_wait: bool,
    is_owed: bool,
    timer: PendingTimer,
}

impl CommitNotice {
    /// Entries were sent. If a follower has proposed one, it gets the commit before the outcome, unless further entries follow.
    pub(super) fn on_append(&mut self, is_from_follower: bool, now: Time) {
        self.may_wait = !is_from_follower && self.last_commit.is_some_and(|commit| now.since(commit) < MAX_DELAY / 2);
        self.is_owed = false;
    }

    /// Returns whether the caller must set a timer of [`MAX_DELAY`].
    pub(super) fn on_commit(&mut self, now: Time) -> bool {
        (self.last_commit, self.is_owed) = (Some(now), self.may_wait);
        self.is_owed && self.timer.arm(now, MAX_DELAY)
    }

    /// Returns whether the notice must be sent now.
    pub(super) fn on_timer(&mut self, now: Time) -> bool {
        self.timer.fire(now) && std::mem::take(&mut self.is_owed)
    }
}
