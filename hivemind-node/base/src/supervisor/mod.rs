//! No background task ends unnoticed. If one panics, or returns although it is still needed, its
//! [`Supervisor`] shows a problem, waits, and lets it start again.
//!
//! ```
//! # use hivemind_types::role::ProblemReporter;
//! # use hivemind_base::supervisor::Supervisor;
//! # async fn serve() {}
//! # async fn stopped() {}
//! # async fn example(problems: ProblemReporter) {
//! let mut supervisor = Supervisor::new("answers queries", problems);
//! while supervisor.must_restart(serve(), stopped()).await {}
//! # }
//! ```

mod backoff;
mod problem_sources;
mod task_tracker;

use std::any::Any;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use hivemind_types::role::ProblemReporter;
use tokio::time::{sleep, timeout};

pub use backoff::Backoff;
pub use problem_sources::ProblemSources;
pub use task_tracker::{TaskOwner, TaskRun, TaskTracker};

/// The delays before restarts.
const RESTARTS: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(30));
/// A task works again when it has run for this time.
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// Watches the runs of one task. Dropping it ends the problem of the task.
#[derive(Debug)]
pub struct Supervisor {
    job: String,
    problems: ProblemReporter,
    backoff: Backoff,
}

impl Supervisor {
    /// `job` completes the words "the task that", for example "renews the certificate". The
    /// supervisor replaces all problems of `problems`, so it needs a reporter of its own: see
    /// [`ProblemSources`].
    pub fn new(job: impl Into<String>, problems: ProblemReporter) -> Self {
        Supervisor {
            job: job.into(),
            problems,
            backoff: RESTARTS,
        }
    }

    /// Runs the task until it returns or panics. Returns `true` after a delay if it must run again.
    /// `hivemind problems` reports it from its failure until it has run for ten seconds.
    ///
    /// `stopped` is ready when the task is not needed any more. It is first polled after the task
    /// has ended, so the task must notice a stop itself.
    pub async fn must_restart(
        &mut self,
        task: impl Future<Output = ()>,
        stopped: impl Future,
    ) -> bool {
        let ended = {
            let mut task = pin!(catch_panic(task));
            let early_end = if self.backoff.is_failing() {
                timeout(STABLE_AFTER, &mut task).await.ok()
            } else {
                None
            };
            match early_end {
                Some(ended) => ended,
                None => {
                    self.end_problem();
                    task.await
                }
            }
        };
        tokio::select! {
            biased;
            _ = stopped => false,
            () = self.report_and_wait(ended) => true,
        }
    }

    async fn report_and_wait(&mut self, ended: Result<(), String>) {
        // The first failure says most about the cause.
        if !self.backoff.is_failing() {
            let reason = ended.map_or_else(
                |panic| format!("it panicked: {panic:.300}"),
                |()| "it ended".to_owned(),
            );
            let message = format!(
                "the task that {} has failed, and is restarted; report this bug: {reason}",
                self.job
            );
            self.problems
                .set_named(&format!("task/{}", self.job), [message]);
        }
        sleep(self.backoff.next_delay()).await;
    }

    fn end_problem(&mut self) {
        if self.backoff.is_failing() {
            self.backoff.reset();
            self.problems.set(Vec::new());
        }
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.end_problem();
    }
}

/// Runs a future to its end.
///
/// # Errors
/// The message of its panic.
pub async fn catch_panic<T>(future: impl Future<Output = T>) -> Result<T, String> {
    let mut future = pin!(future);
    poll_fn(
        |context| match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context))) {
            Ok(poll) => poll.map(Ok),
            Err(payload) => Poll::Ready(Err(panic_text(payload.as_ref()).to_owned())),
        },
    )
    .await
}

/// The message of a panic.
pub fn panic_text(payload: &(dyn Any + Send)) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("a panic without a message")
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::sync::watch;
    use tokio::time::Instant;

    use super::*;

    fn supervisor() -> (Supervisor, watch::Receiver<Vec<String>>) {
        let (sender, problems) = watch::channel(Vec::new());
        (
            Supervisor::new(
                "counts",
                ProblemReporter::new(move |problems| drop(sender.send_replace(problems))),
            ),
            problems,
        )
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_panics_is_one_problem_until_it_has_run_for_a_while() {
        let (mut supervisor, mut problems) = supervisor();
        let mut delays = Vec::new();
        for run in 0..11 {
            let start = Instant::now();
            assert!(
                supervisor
                    .must_restart(async { panic!("injected panic {run}") }, pending::<()>())
                    .await
            );
            delays.push(start.elapsed().as_millis());
            assert!(
                matches!(&problems.borrow()[..], [problem] if problem.contains("counts") && problem.ends_with("injected panic 0"))
            );
        }
        assert_eq!(
            delays,
            [
                100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000
            ]
        );
        let start = Instant::now();
        let works = async { drop(problems.wait_for(Vec::is_empty).await) };
        assert!(supervisor.must_restart(works, pending::<()>()).await);
        assert_eq!(start.elapsed(), STABLE_AFTER + RESTARTS.delay_after(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_returns_is_restarted_only_while_it_is_needed() {
        let (mut supervisor, problems) = supervisor();
        assert!(!supervisor.must_restart(ready(()), ready(())).await);
        assert!(!problems.has_changed().unwrap());
        assert!(supervisor.must_restart(ready(()), pending::<()>()).await);
        assert_eq!(problems.borrow().len(), 1);
        assert!(
            !supervisor
                .must_restart(ready(()), sleep(RESTARTS.delay_after(1)))
                .await,
            "a stop ends the delay"
        );
        drop(supervisor);
        assert!(problems.borrow().is_empty());
    }
}
