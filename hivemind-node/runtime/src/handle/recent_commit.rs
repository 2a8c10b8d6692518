//! A node can be degraded for a while after its link has returned. A write that succeeds meanwhile
//! shows that reads will succeed too.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// Within this time, a node notices that its link has returned.
const LIFETIME: Duration = Duration::from_secs(40);

/// When the region `global` has last applied a command of this node while that was degraded. Clones
/// share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentCommit(watch::Sender<Option<Instant>>);

impl RecentCommit {
    pub(super) fn note(&self) {
        self.0.send_replace(Some(Instant::now()));
    }

    /// Ends when the last commit says nothing about the link any more.
    pub(super) async fn until_outdated(&self) {
        let last = *self.0.borrow();
        if let Some(last) = last {
            sleep_until(last + LIFETIME).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_commit_counts_for_a_limited_time() {
        let commit = RecentCommit::default();
        assert!(
            timeout(Duration::ZERO, commit.until_outdated())
                .await
                .is_ok()
        );
        commit.note();
        assert!(
            timeout(LIFETIME / 2, commit.until_outdated())
                .await
                .is_err()
        );
        assert!(timeout(LIFETIME, commit.until_outdated()).await.is_ok());
    }
}
