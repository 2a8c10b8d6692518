//! Limits the probes that run at once, so that hanging checks leave the node the open files that it
//! needs for its disk. Also starts probes together.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use hivemind_sections::catalog::Probe;
use hivemind_types::role::ProblemReporter;
use rustix::process::{Resource, getrlimit};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout};

/// Probes may have one of this many files that the process can open.
const SHARE: u64 = 4;
/// The pipes and handles of a program that runs.
const FILES_OF_PROGRAM: u32 = 6;
/// `hivemind problems` reports a longer wait for a permit.
const LATE_AFTER: Duration = Duration::from_secs(10);

/// Probes start at multiples of this time. Waking the daemon costs as much as a probe.
const TICK: Duration = Duration::from_millis(100);

/// The open files that all probes of a host share. Probes get them in the order of their arrival.
pub(crate) struct ProbeSlots {
    files: Semaphore,
    /// The first tick.
    origin: Instant,
    late_probes: AtomicUsize,
    problem: ProblemReporter,
}

/// Keeps the problem while a probe waits, which can end with an abort of its task.
struct LateProbe<'a>(&'a ProbeSlots);

impl ProbeSlots {
    pub(crate) fn new(problem: ProblemReporter) -> Arc<Self> {
        let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        let files = (limit / SHARE).clamp(FILES_OF_PROGRAM.into(), u16::MAX.into());
        Arc::new(ProbeSlots::with_files(files as usize, problem))
    }

    fn with_files(files: usize, problem: ProblemReporter) -> Self {
        ProbeSlots {
            files: Semaphore::new(files),
            origin: Instant::now(),
            late_probes: AtomicUsize::new(0),
            problem,
        }
    }

    /// The tick at or before `due`, unless that would shorten each `interval`.
    pub(crate) fn align(&self, due: Instant, interval: Duration) -> Instant {
        if !interval.as_nanos().is_multiple_of(TICK.as_nanos()) {
            return due;
        }
        let excess = due.duration_since(self.origin).as_nanos() % TICK.as_nanos();
        due - Duration::from_nanos(excess as u64)
    }

    /// Waits until a probe may run. Its check keeps its result meanwhile, because the delay says
    /// nothing about the service.
    pub(crate) async fn acquire(&self, probe: &Probe) -> SemaphorePermit<'_> {
        let files = if matches!(probe, Probe::Program(_)) {
            FILES_OF_PROGRAM
        } else {
            1
        };
        let mut permit = std::pin::pin!(async {
            self.files
                .acquire_many(files)
                .await
                .expect("the semaphore is never closed")
        });
        if let Ok(permit) = timeout(LATE_AFTER, &mut permit).await {
            return permit;
        }
        let _late = LateProbe::new(self);
        permit.await
    }
}

impl<'a> LateProbe<'a> {
    fn new(slots: &'a ProbeSlots) -> Self {
        if slots.late_probes.fetch_add(1, Ordering::Relaxed) == 0 {
            let problem = "health checks run late, because those that wait for answers use all open files that checks may have; \
                           raise the limit of the daemon (LimitNOFILE), or shorten check_timeout";
            slots.problem.set_named("late-checks", [problem.to_owned()]);
        }
        LateProbe(slots)
    }
}

impl Drop for LateProbe<'_> {
    fn drop(&mut self) {
        if self.0.late_probes.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.0.problem.set(Vec::new());
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::watch;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_probe_without_free_files_waits_and_is_a_problem_until_its_turn() {
        let (sender, mut problems) = watch::channel(Vec::new());
        let slots = ProbeSlots::with_files(
            8,
            ProblemReporter::new(move |problems| drop(sender.send_replace(problems))),
        );
        let program = Probe::Program(Vec::new());
        let hanging = slots.acquire(&program).await;
        let end_when_reported = async {
            timeout(
                2 * LATE_AFTER,
                problems.wait_for(|problems| problems.len() == 1),
            )
            .await
            .unwrap()
            .unwrap();
            drop(hanging);
        };
        let (_turn, ()) = tokio::join!(slots.acquire(&program), end_when_reported);
        assert!(problems.borrow().is_empty());
    }
}
