//! Caches what a voter fetches from other members for its metrics.
//!
//! A member may be slow or dead, but a scrape must not wait for it. So each fetch runs in a task
//! that outlives the scrape, and a late response serves the next scrape. Concurrent scrapes share
//! the task. Without scrapes, nothing is sent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{StateMachineReport, VoterGroup};
use hivemind_core::ProblemList;
use hivemind_core::ids::NodeId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use super::member_metrics::MemberMetrics;

/// Scrapes wait for a fetch until it has run for this long.
const SCRAPE_WAIT: Duration = Duration::from_secs(1);
/// A fetch has failed after this time.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The pause after a failure. Each attempt needs a new connection, and members limit those.
const RETRY_DELAY: Duration = Duration::from_secs(3);
/// An older response counts as unknown. This is twice the default interval of Prometheus.
const MAX_AGE: Duration = Duration::from_mins(2);

#[derive(Default)]
pub(crate) struct ScrapeCache {
    pub(crate) groups: CachedFetch<GroupMetrics>,
    /// The problems of the cluster, and whether these are all.
    pub(crate) problems: CachedFetch<ProblemList>,
    pub(crate) members: Mutex<BTreeMap<NodeId, Arc<CachedFetch<MemberMetrics>>>>,
}

/// The responses of the voters of all groups.
#[derive(Default)]
pub(crate) struct GroupMetrics {
    pub(crate) groups: Vec<VoterGroup>,
    pub(crate) state_machines: Vec<StateMachineReport>,
}

/// The last result of a recurring fetch, and whether another one is running.
#[derive(Default)]
pub(crate) struct CachedFetch<T>(watch::Sender<State<T>>);

#[derive(Default)]
struct State<T> {
    running_since: Option<Instant>,
    ended: Option<Instant>,
    /// `None` if the last attempt has failed.
    answer: Option<Arc<T>>,
}

impl<T> CachedFetch<T> {
    /// Begins an attempt, and returns the future that a task must run. `None` if one is running, or
    /// has just failed.
    pub(crate) fn begin<F: Future<Output = Option<T>>>(
        &self,
        ask: F,
    ) -> Option<impl Future<Output = ()> + use<T, F>> {
        let has_begun = self.0.send_if_modified(|state| {
            // A task that has panicked must not block all later ones.
            let is_running = state
                .running_since
                .is_some_and(|start| start.elapsed() <= TIMEOUT);
            let has_just_failed = state.answer.is_none()
                && state.ended.is_some_and(|end| end.elapsed() < RETRY_DELAY);
            if is_running || has_just_failed {
                return false;
            }
            state.running_since = Some(Instant::now());
            true
        });
        let state = self.0.clone();
        has_begun.then_some(async move {
            let answer = timeout(TIMEOUT, ask)
                .await
                .inspect_err(|_| tracing::debug!("a fetch for the metrics has timed out"))
                .ok()
                .flatten()
                .map(Arc::new);
            state.send_replace(State {
                running_since: None,
                ended: Some(Instant::now()),
                answer,
            });
        })
    }

    /// The response of the running attempt if it comes soon, or else the one before.
    pub(crate) async fn answer(&self) -> Option<Arc<T>> {
        let running_since = self.0.borrow().running_since;
        if let Some(start) = running_since {
            let _ = timeout_at(
                start + SCRAPE_WAIT,
                self.0
                    .subscribe()
                    .wait_for(|state| state.running_since != running_since),
            )
            .await;
        }
        let state = self.0.borrow();
        if state.ended?.elapsed() > MAX_AGE {
            return None;
        }
        state.answer.clone()
    }

    /// When the last attempt has ended, unless it had a useful response.
    pub(crate) fn failed_at(&self, is_useful: impl Fn(&T) -> bool) -> Option<Instant> {
        let state = self.0.borrow();
        if state.answer.as_deref().is_some_and(is_useful) {
            return None;
        }
        state.ended
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_late_answer_serves_the_next_scrape_and_a_failure_ends_it() {
        let cached = CachedFetch::default();
        let (member, answer) = oneshot::channel();
        let slow = tokio::spawn(cached.begin(async { answer.await.ok() }).unwrap());
        assert_eq!(cached.answer().await, None);
        assert!(
            cached.begin(ready(None)).is_none(),
            "scrapes share an attempt"
        );
        member.send(7).unwrap();
        slow.await.unwrap();

        let dead = tokio::spawn(cached.begin(pending()).unwrap());
        assert_eq!(cached.answer().await.as_deref(), Some(&7));
        dead.await.unwrap();
        assert_eq!(cached.answer().await, None);
        assert!(cached.begin(ready(None)).is_none(), "it pauses");

        tokio::time::advance(RETRY_DELAY).await;
        tokio::spawn(cached.begin(ready(Some(8))).unwrap());
        assert_eq!(cached.answer().await.as_deref(), Some(&8));
        tokio::time::advance(2 * MAX_AGE).await;
        assert_eq!(cached.answer().await, None);
    }
}
