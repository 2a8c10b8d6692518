//! Checks the Raft logs and snapshots of the running node: daily, after a failed read, and when an
//! operator verifies a region.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_core::ids::GroupId;
use hivemind_core::machine::MachineInput;
use hivemind_storage::LogScrubber;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::Instant;

/// It counts from the start, which has read all files.
const INTERVAL: Duration = Duration::from_hours(24);
/// The time for a repair. Each check that still finds damage causes new snapshots.
const DELAYS_AFTER_DAMAGE: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(300));

pub(super) struct LogChecker {
    checks: Vec<LogScrubber>,
    running: Option<JoinHandle<BTreeSet<GroupId>>>,
    due: Instant,
    /// Set while the last check has found damage.
    delays: Option<Backoff>,
    /// The number of requests by operators when the last check began.
    requests: u64,
}

impl LogChecker {
    pub(super) fn new(checks: Vec<LogScrubber>) -> Self {
        LogChecker {
            checks,
            running: None,
            due: Instant::now() + INTERVAL,
            delays: None,
            requests: 0,
        }
    }

    /// Starts a check if one is due. A node with a log has frequent timers, so this needs none.
    pub(super) fn review(&mut self, requests: u64) {
        let is_newly_suspect =
            self.delays.is_none() && self.checks.iter().any(LogScrubber::is_suspect);
        let is_due = is_newly_suspect || requests != self.requests || Instant::now() >= self.due;
        if is_due && self.running.is_none() {
            self.requests = requests;
            let checks = self.checks.clone();
            self.running = Some(spawn_blocking(move || {
                checks
                    .iter()
                    .flat_map(LogScrubber::damaged_groups)
                    .collect()
            }));
        }
    }

    /// Waits for the result of the running check, or for ever. Cancel safe.
    pub(super) async fn next_result(&mut self) -> MachineInput {
        let Some(running) = &mut self.running else {
            return std::future::pending().await;
        };
        let damaged = running.await.unwrap_or_default();
        self.running = None;
        if damaged.is_empty() {
            self.delays = None;
            self.due = Instant::now() + INTERVAL;
        } else {
            self.due = Instant::now() + self.delays.get_or_insert(DELAYS_AFTER_DAMAGE).next_delay();
        }
        MachineInput::LogsChecked {
            damaged,
            requests: self.requests,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn runs_check(checker: &mut LogChecker, requests: u64) -> bool {
        checker.review(requests);
        checker.running.is_some()
            && matches!(
                checker.next_result().await,
                MachineInput::LogsChecked { .. }
            )
    }

    #[tokio::test(start_paused = true)]
    async fn logs_are_checked_once_for_each_request_and_each_day() {
        let mut checker = LogChecker::new(Vec::new());
        assert!(!runs_check(&mut checker, 0).await);
        assert!(runs_check(&mut checker, 1).await);
        assert!(!runs_check(&mut checker, 1).await);
        tokio::time::advance(INTERVAL).await;
        assert!(runs_check(&mut checker, 1).await);
        assert!(!runs_check(&mut checker, 1).await);
    }
}
