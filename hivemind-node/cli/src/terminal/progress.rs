//! Shows on a terminal what a slow command is waiting for.

use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

/// The time between updates, and before the line appears.
const INTERVAL: Duration = Duration::from_secs(1);

/// Whether a progress line is active. There is at most one.
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);

/// A line on standard error, with the elapsed time. Dropping it removes the line.
pub(crate) struct ProgressLine(Option<JoinHandle<()>>);

impl ProgressLine {
    /// Starts a progress line. Does nothing if standard error is not a terminal, or if another line
    /// is active: the outer operation has the better description.
    pub(crate) fn start(text: String) -> Self {
        ProgressLine::changing(move || text.clone())
    }

    /// Like [`ProgressLine::start`], with a text that changes.
    pub(crate) fn changing(text: impl Fn() -> String + Send + 'static) -> Self {
        if !io::stderr().is_terminal() || IS_ACTIVE.swap(true, Ordering::Relaxed) {
            return ProgressLine(None);
        }
        ProgressLine(Some(tokio::spawn(async move {
            let start = Instant::now();
            for seconds in 1_u32.. {
                sleep_until(start + INTERVAL * seconds).await;
                write_terminal(&format!("\r\u{1b}[K{} … {seconds} s", text()));
            }
        })))
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if let Some(task) = self.0.take() {
            task.abort();
            erase_progress_line();
            IS_ACTIVE.store(false, Ordering::Relaxed);
        }
    }
}

/// Makes space for a message, which would otherwise continue the progress line. That line returns
/// with its next update.
pub(super) fn erase_progress_line() {
    if IS_ACTIVE.load(Ordering::Relaxed) {
        write_terminal("\r\u{1b}[K");
    }
}

/// Errors are ignored: the terminal may be closed.
fn write_terminal(text: &str) {
    let _ = super::pipe::write_all(io::stderr().as_fd(), text.as_bytes());
}
