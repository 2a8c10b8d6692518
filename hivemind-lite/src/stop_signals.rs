//! The signals that stop the process.

use std::io;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio::time::Instant;

/// A program that Ctrl-C has ended may be noticed this much earlier than the signal.
const SIGNAL_DELAY: Duration = Duration::from_millis(500);

pub(crate) struct StopSignals {
    interrupt: Signal,
    terminate: Signal,
    /// Sent when the terminal is closed.
    hangup: Signal,
    interrupts: Interrupts,
}

/// The time from which SIGINT is meant for this process. `None` while another program uses the
/// terminal.
#[derive(Clone)]
pub(crate) struct Interrupts(watch::Sender<Option<Instant>>);

impl Interrupts {
    /// Leaves Ctrl-C to a program until it has ended.
    pub(crate) async fn leave_to<T>(&self, program: impl Future<Output = T>) -> T {
        self.0.send_replace(None);
        let result = program.await;
        self.0.send_replace(Some(Instant::now() + SIGNAL_DELAY));
        result
    }
}

impl StopSignals {
    pub(crate) fn new() -> io::Result<Self> {
        Ok(StopSignals {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: signal(SignalKind::hangup())?,
            interrupts: Interrupts(watch::Sender::new(Some(Instant::now()))),
        })
    }

    pub(crate) fn interrupts(&self) -> Interrupts {
        self.interrupts.clone()
    }

    /// Like [`Self::wait`], but without SIGHUP.
    pub(crate) async fn wait_for_request(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }

    pub(crate) async fn wait(&mut self) {
        loop {
            tokio::select! {
                _ = self.interrupt.recv() => if self.interrupts.0.borrow().is_some_and(|from| from <= Instant::now()) { return },
                _ = self.terminate.recv() => return,
                _ = self.hangup.recv() => return,
            }
        }
    }
}
