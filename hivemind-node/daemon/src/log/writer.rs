//! Writes the log on a thread of its own, so that a reader that hangs (a stopped journald, a
//! terminal after Ctrl-S) never blocks the node.

use std::any::Any;
use std::io::{self, Write};
use std::mem::take;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use tokio::sync::Notify;

/// The maximum size in bytes of the lines that wait for the thread. Lines above it are dropped.
const MAX_WAITING: usize = 1 << 20;

/// Queues log lines for the thread. Each call of `write` must pass complete lines. Clones share the
/// queue.
#[derive(Clone, Debug, Default)]
pub(super) struct LogWriter {
    queue: Arc<Queue>,
}

#[derive(Debug, Default)]
struct Queue {
    state: Mutex<QueueState>,
    /// Notified when lines are queued, and when the thread has written all of them.
    changed: Condvar,
    /// Notified when [`QueueState::panic`] is set.
    panicked: Notify,
}

#[derive(Debug, Default)]
struct QueueState {
    waiting: Vec<u8>,
    /// Whether the thread is writing lines that it took from `waiting`.
    is_writing: bool,
    /// The number of lines that were dropped since the start.
    dropped: u64,
    /// The part of `dropped` that [`LogWriter::take_dropped`] has returned.
    reported: u64,
    /// A panic of the thread that [`LogWriter::pass_on_panic`] has not taken yet.
    panic: Option<Box<dyn Any + Send>>,
}

impl QueueState {
    fn is_idle(&self) -> bool {
        self.waiting.is_empty() && !self.is_writing
    }
}

impl LogWriter {
    /// Starts the thread. It runs until the process ends.
    ///
    /// # Errors
    /// The system does not start another thread.
    pub(super) fn start(output: impl Write + Send + 'static) -> io::Result<Self> {
        let writer = LogWriter::default();
        let queue = writer.queue.clone();
        // It never returns, and survives a panic. `pass_on_panic` takes the panic to a supervisor.
        thread::Builder::new()
            .name("log".to_owned())
            .spawn(move || queue.write_lines(output))?;
        Ok(writer)
    }

    /// Waits for a panic of the thread, and continues it in the calling task.
    pub(super) async fn pass_on_panic(&self) {
        loop {
            self.queue.panicked.notified().await;
            let panic = self.queue.state.lock().panic.take();
            if let Some(panic) = panic {
                resume_unwind(panic);
            }
        }
    }

    /// The number of lines that were dropped since the start, because the reader was too slow or is
    /// gone.
    pub(super) fn dropped(&self) -> u64 {
        self.queue.state.lock().dropped
    }

    /// Returns how many lines were dropped since the last call. Returns 0 while lines wait, because
    /// a report would be dropped too.
    pub(super) fn take_dropped(&self) -> u64 {
        let mut state = self.queue.state.lock();
        if !state.is_idle() {
            return 0;
        }
        let unreported = state.dropped - state.reported;
        state.reported = state.dropped;
        unreported
    }

    /// Waits until all lines are written, for at most `timeout`. Blocks the thread.
    pub(super) fn wait_until_written(&self, timeout: Duration) {
        let mut state = self.queue.state.lock();
        self.queue
            .changed
            .wait_while_for(&mut state, |state| !state.is_idle(), timeout);
    }
}

impl Write for LogWriter {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let mut state = self.queue.state.lock();
        if state.waiting.len() + lines.len() <= MAX_WAITING {
            state.waiting.extend_from_slice(lines);
            // The thread may run at once, and would have to wait for the lock.
            drop(state);
            self.queue.changed.notify_all();
        } else {
            state.dropped += count_lines(lines);
        }
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Queue {
    /// The thread: writes all lines that are queued. If the reader is gone, the lines count as
    /// dropped.
    fn write_lines(&self, mut output: impl Write) {
        loop {
            let mut state = self.state.lock();
            self.changed
                .wait_while(&mut state, |state| state.waiting.is_empty());
            let lines = take(&mut state.waiting);
            state.is_writing = true;
            drop(state);
            let result = catch_unwind(AssertUnwindSafe(|| output.write_all(&lines)));
            let mut state = self.state.lock();
            state.is_writing = false;
            if !matches!(result, Ok(Ok(()))) {
                state.dropped += count_lines(&lines);
            }
            if let Err(panic) = result {
                // The panic has queued a line about itself. Writing it could cause the next panic,
                // without an end.
                state.dropped += count_lines(&take(&mut state.waiting));
                state.panic = Some(panic);
                self.panicked.notify_one();
            }
            self.changed.notify_all();
        }
    }
}

fn count_lines(lines: &[u8]) -> u64 {
    lines.iter().filter(|byte| **byte == b'\n').count() as u64
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::sync_channel;

    use super::*;

    const LINE: &[u8] = b"a line of the log\n";
    /// Only a failing test reaches it.
    const TIMEOUT: Duration = Duration::from_secs(60);

    /// Calls a function before each write.
    struct Output<F>(F);

    impl<F: FnMut()> Write for Output<F> {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0();
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn lines_for_a_hanging_reader_are_dropped_above_the_limit_and_counted() {
        let (release, hanging) = sync_channel::<()>(0);
        let mut writer =
            LogWriter::start(Output(move || hanging.recv().unwrap_or_default())).unwrap();
        // The thread takes at most one full queue before it hangs.
        let lines = 3 * MAX_WAITING / LINE.len();
        for _ in 0..lines {
            writer.write_all(LINE).unwrap();
        }
        let dropped = writer.dropped();
        assert!(
            (MAX_WAITING / LINE.len()..lines).contains(&usize::try_from(dropped).unwrap()),
            "{dropped} of {lines}"
        );
        assert_eq!(writer.take_dropped(), 0, "a report would wait too");
        writer.wait_until_written(Duration::ZERO);

        drop(release);
        writer.wait_until_written(TIMEOUT);
        assert_eq!((writer.take_dropped(), writer.take_dropped()), (dropped, 0));
    }

    #[tokio::test]
    async fn the_thread_passes_a_panic_on_and_writes_the_next_line() {
        let mut has_panicked = false;
        let mut writer = LogWriter::start(Output(move || {
            assert!(std::mem::replace(&mut has_panicked, true), "injected panic")
        }))
        .unwrap();
        writer.write_all(LINE).unwrap();
        let passed_on = tokio::time::timeout(
            TIMEOUT,
            hivemind_base::supervisor::catch_panic(writer.pass_on_panic()),
        )
        .await;
        assert_eq!(passed_on, Ok(Err("injected panic".to_owned())));
        writer.write_all(LINE).unwrap();
        writer.wait_until_written(TIMEOUT);
        assert_eq!(
            writer.take_dropped(),
            1,
            "only the first line is lost, and none waits"
        );
    }

    #[test]
    fn lines_for_a_reader_that_is_gone_count_as_dropped() {
        let (reader, output) = io::pipe().unwrap();
        drop(reader);
        let mut writer = LogWriter::start(output).unwrap();
        writer.write_all(LINE).unwrap();
        writer.wait_until_written(TIMEOUT);
        assert_eq!(writer.dropped(), 1);
    }
}
