//! Opens the logs of the regions again after a failure, until the machine accepts them.

use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_core::machine::{Machine, MachineInput};
use hivemind_core::time::Now;
use hivemind_storage::GroupLogs;
use tokio::time::Instant;

use super::disk_writer::DiskWriter;

/// Each attempt reads all logs, and each success may cost an election.
const DELAYS: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(4));
/// A failure after this time counts as a new one, and gets the shortest delay.
const STABLE_TIME: Duration = Duration::from_secs(5);

enum State {
    Working { since: Instant },
    Waiting { until: Instant },
    Opening,
}

pub(super) struct LogReopener {
    logs: GroupLogs,
    state: State,
    delays: Backoff,
}

impl LogReopener {
    pub(super) fn new(logs: GroupLogs) -> Self {
        LogReopener {
            logs,
            state: State::Working {
                since: Instant::now(),
            },
            delays: DELAYS,
        }
    }

    /// The latest time for the next [`LogReopener::review`].
    pub(super) fn due(&self) -> Option<Instant> {
        match self.state {
            State::Waiting { until } => Some(until),
            State::Working { .. } | State::Opening => None,
        }
    }

    /// Plans or starts an attempt. Call this after all effects of the machine.
    pub(super) async fn review(&mut self, machine: &mut Machine, disk: &mut DiskWriter) {
        // In an idle cluster, no write would reveal that an erasure has failed.
        if !machine.awaits_group_logs()
            && disk.is_idle()
            && let Some(error) = self.logs.error()
        {
            machine.set_group_logs_unreadable(error);
        }
        match (&self.state, machine.awaits_group_logs()) {
            (State::Working { since }, true) => {
                if since.elapsed() >= STABLE_TIME {
                    self.delays.reset();
                }
                self.wait();
            }
            (State::Waiting { until }, true) if *until <= Instant::now() => {
                self.state = State::Opening;
                disk.reopen(self.logs.clone()).await;
            }
            (State::Waiting { .. }, false) => {
                self.state = State::Working {
                    since: Instant::now(),
                }
            }
            _ => {}
        }
    }

    /// Passes the result of an attempt to the machine.
    pub(super) fn finish(&mut self, result: MachineInput, machine: &mut Machine, now: Now) {
        let was_awaited = machine.awaits_group_logs();
        machine.handle_input(result, now);
        if was_awaited && !machine.awaits_group_logs() {
            self.logs.resume();
            self.state = State::Working {
                since: Instant::now(),
            };
        } else {
            self.wait();
        }
    }

    fn wait(&mut self) {
        self.state = State::Waiting {
            until: Instant::now() + self.delays.next_delay(),
        };
    }
}
