//! Decides which work becomes an [inline task](super::protocol_runtime). Only speed depends on
//! that.
//!
//! An inline task saves two wake-ups, but inputs wait while it runs. So it must be likely to end
//! before more than two inputs arrive. On a busy node, and with a slow disk, work goes to its own
//! thread, and runs beside the protocol.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

/// A hand-over and its response take about this long, so shorter work is an inline task under any
/// load.
const MIN_BUDGET: Duration = Duration::from_micros(200);
/// For longer work, a hand-over makes little difference.
const MAX_BUDGET: Duration = Duration::from_millis(1);
const MAX_DELAYED_INPUTS: u32 = 2;
/// Longer times count as this one, so that an average recovers soon.
const MAX_SAMPLE: Duration = Duration::from_millis(5);
/// An average covers about this many samples.
const SAMPLES: u64 = 32;

/// A moving average of durations. One thread at a time adds to it.
#[derive(Default)]
pub(super) struct UsualTime {
    nanoseconds: AtomicU64,
}

impl UsualTime {
    pub(super) fn measure<T>(&self, work: impl FnOnce() -> T) -> T {
        let start = Instant::now();
        let result = work();
        self.add(start.elapsed());
        result
    }

    fn add(&self, sample: Duration) {
        let sum = self.nanoseconds.load(Ordering::Relaxed) * (SAMPLES - 1)
            + sample.min(MAX_SAMPLE).as_nanos() as u64;
        self.nanoseconds.store(sum / SAMPLES, Ordering::Relaxed);
    }

    fn get(&self) -> Duration {
        Duration::from_nanos(self.nanoseconds.load(Ordering::Relaxed))
    }
}

/// The time that the inline tasks of one step of the driver may take.
#[derive(Default)]
pub(super) struct InlineBudget {
    last_input: Option<Instant>,
    between_inputs: UsualTime,
    left: Duration,
}

impl InlineBudget {
    /// Begins a step with this many inputs.
    pub(super) fn renew(&mut self, inputs: usize, now: Instant) {
        for _ in 0..inputs {
            let last = self.last_input.replace(now);
            self.between_inputs
                .add(last.map_or(MAX_SAMPLE, |last| now - last));
        }
        self.left = (self.between_inputs.get() * MAX_DELAYED_INPUTS).clamp(MIN_BUDGET, MAX_BUDGET);
    }

    /// Takes the time for some work. Returns false if too little is left.
    pub(super) fn take(&mut self, work: &UsualTime) -> bool {
        let Some(left) = self.left.checked_sub(work.get()) else {
            return false;
        };
        self.left = left;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_has_fewer_inline_tasks_the_longer_they_take_and_the_busier_the_node_is() {
        for (inputs_per_ms, work_us, expected) in [
            (1, 90, 11),
            (1, 600, 1),
            (1, 1_500, 0),
            (50, 90, 2),
            (50, 600, 0),
        ] {
            let mut budget = InlineBudget::default();
            let work = UsualTime::default();
            let start = Instant::now();
            for step in 0..300 {
                budget.renew(inputs_per_ms, start + Duration::from_millis(step));
                work.add(Duration::from_micros(work_us));
            }
            let inline_tasks = (0..100).take_while(|_| budget.take(&work)).count();
            assert_eq!(
                inline_tasks, expected,
                "{inputs_per_ms} inputs per ms, work of {work_us} µs"
            );
        }
    }
}
