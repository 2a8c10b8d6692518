//! A timer for a deadline that changes often.

use std::pin::Pin;

use tokio::task::yield_now;
use tokio::time::{Instant, Sleep, sleep_until};

/// Setting a timer of tokio takes a lock, and may wake another thread. This one is only set again
/// for an earlier time, or after it has fired.
#[derive(Default)]
pub(super) struct Alarm(Option<Pin<Box<Sleep>>>);

impl Alarm {
    /// Like [`Alarm::wait`], but a former deadline does not wake the thread.
    pub(super) async fn wait_only_for(&mut self, due: Option<Instant>) {
        // After a reset to a later time, tokio would still wake at the earlier one.
        self.0.take_if(|sleep| Some(sleep.deadline()) != due);
        // Tokio would round a time that has just come up to its next millisecond. Even then the
        // connections get a turn first, so that timers cannot starve them.
        let has_come = due.is_some_and(|due| due <= Instant::now());
        tokio::select! {
            biased;
            () = self.wait(due) => {}
            () = yield_now(), if has_come => {}
        }
    }

    /// Waits until a time. `None`: for ever. Cancel safe.
    pub(super) async fn wait(&mut self, due: Option<Instant>) {
        let Some(due) = due else {
            return std::future::pending().await;
        };
        let sleep = self.0.get_or_insert_with(|| Box::pin(sleep_until(due)));
        if sleep.deadline() < due {
            sleep.as_mut().await;
        }
        if sleep.deadline() != due {
            sleep.as_mut().reset(due);
        }
        sleep.await;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_time_that_has_come_is_not_rounded_up_but_other_tasks_run_first() {
        tokio::time::advance(Duration::from_micros(1_100)).await;
        let now = Instant::now();
        // Not supervised: it does nothing.
        let other = tokio::spawn(async {});
        Alarm::default().wait_only_for(Some(now)).await;
        assert!(other.is_finished());
        assert_eq!(Instant::now(), now);
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_last_deadline_counts() {
        let mut alarm = Alarm::default();
        for (cancelled, awaited) in [(5, 9), (9, 5), (5, 5)] {
            let start = Instant::now();
            let after = |seconds| start + Duration::from_secs(seconds);
            assert!(
                timeout(Duration::from_secs(1), alarm.wait(Some(after(cancelled))))
                    .await
                    .is_err()
            );
            alarm.wait(Some(after(awaited))).await;
            assert_eq!(Instant::now(), after(awaited));
        }
    }
}
