//! Shows on a terminal what a slow command is waiting for.

use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The time between updates, and before the line appears.
const INTERVAL: Duration = Duration::from_secs(1);

/// Whether a progress line is active. There is at most one.
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);
/// Whether the terminal shows it.
static IS_SHOWN: AtomicBool = AtomicBool::new(false);

/// A line on standard error, with the elapsed time. Dropping it removes the line.
#[derive(Default)]
pub(crate) struct ProgressLine(Option<JoinHandle<()>>);

impl ProgressLine {
    /// Starts a progress line. Does nothing if standard error is not a terminal, or if another line
    /// is active: the outer operation has the better description.
    pub(crate) fn start(text: String) -> Self {
        ProgressLine::changing(move || text.clone())
    }

    /// Like [`ProgressLine::start`], with a text that changes.
    pub(crate) fn changing(text: impl Fn() -> String + Send + 'static) -> Self {
        if !io::stderr().is_terminal() || IS_ACTIVE.swap(true, Ordering::SeqCst) {
            return ProgressLine(None);
        }
        // Not supervised: it only prints. As a thread, it also runs while the command computes.
        ProgressLine(Some(thread::spawn(move || {
            for seconds in 1_u32.. {
                thread::park_timeout(INTERVAL);
                if !IS_ACTIVE.load(Ordering::SeqCst) {
                    return;
                }
                IS_SHOWN.store(true, Ordering::SeqCst);
                write_terminal(&format!("\r\u{1b}[K{} … {seconds} s", text()));
            }
        })))
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if let Some(thread) = self.0.take() {
            IS_ACTIVE.store(false, Ordering::SeqCst);
            thread.thread().unpark();
            let _ = thread.join();
            erase_progress_line();
        }
    }
}

/// A progress line for work that takes many requests, such as `imported 2000 of 9000 keys`.
#[derive(Default)]
pub(crate) struct ProgressCount {
    count: Arc<AtomicU64>,
    _line: ProgressLine,
}

impl ProgressCount {
    pub(crate) fn start(text: impl Fn(u64) -> String + Send + 'static) -> Self {
        let count = Arc::new(AtomicU64::new(0));
        ProgressCount {
            count: Arc::clone(&count),
            _line: ProgressLine::changing(move || text(count.load(Ordering::Relaxed))),
        }
    }

    /// For work that prints meanwhile. Shows nothing if the output goes to a pipe, whose reader may
    /// use the terminal.
    pub(crate) fn beside_output(text: impl Fn(u64) -> String + Send + 'static) -> Self {
        if super::pipe::is_pipe(io::stdout().as_fd()) {
            return ProgressCount::default();
        }
        ProgressCount::start(text)
    }

    pub(crate) fn add(&self, count: u64) {
        self.count.fetch_add(count, Ordering::Relaxed);
    }
}

/// Makes space for other output, which would otherwise continue the progress line. That line
/// returns with its next update.
pub(super) fn erase_progress_line() {
    if IS_SHOWN.swap(false, Ordering::SeqCst) {
        write_terminal("\r\u{1b}[K");
    }
}

/// Errors are ignored: the terminal may be closed.
fn write_terminal(text: &str) {
    let _ = super::pipe::write_all(io::stderr().as_fd(), text.as_bytes());
}
