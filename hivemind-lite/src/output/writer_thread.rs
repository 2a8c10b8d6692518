//! A thread that writes output, so that a slow reader blocks nothing else.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};

use rustyline::ExternalPrinter;
use tokio::time::Instant;

/// Capacity of the queue. Items above it are dropped.
const QUEUE_CAPACITY: usize = 4096;
/// Moves to the start of the line and erases it (ECMA-48: CR, EL).
const ERASE_LINE: &str = "\r\x1b[K";

/// Something to write.
pub(super) enum OutputItem {
    /// Text for standard output, above the status line.
    Data(String),
    /// Text for standard error, above the status line.
    Message(String),
    /// The new status line.
    StatusLine(String),
    /// Prints all further text, instead of the status line.
    StartEditor(Box<dyn ExternalPrinter + Send>),
    /// The line editor is no longer used.
    StopEditor,
    /// Dropped when everything before it is written, which its receiver notices.
    FlushMarker(SyncSender<()>),
}

/// A handle to the thread.
#[derive(Debug)]
pub(super) struct WriterThread {
    queue: SyncSender<OutputItem>,
    /// The number of items that were dropped since the last message about it.
    dropped: Arc<AtomicUsize>,
}

impl WriterThread {
    /// Starts the thread. It runs until the process ends.
    pub(super) fn start(
        stdout: impl Write + Send + 'static,
        stderr: impl Write + Send + 'static,
    ) -> io::Result<Self> {
        let (queue, items) = sync_channel(QUEUE_CAPACITY);
        let dropped = Arc::new(AtomicUsize::new(0));
        let dropped_in_thread = dropped.clone();
        // Not supervised: it ignores all errors, and no other output could show its end. A panic prints its own message.
        std::thread::Builder::new()
            .name("output".to_owned())
            .spawn(move || write_items(&items, &dropped_in_thread, stdout, stderr))?;
        Ok(WriterThread { queue, dropped })
    }

    /// Queues an item. Drops it if the queue is full.
    pub(super) fn write(&self, item: OutputItem) {
        if let Err(TrySendError::Full(_)) = self.queue.try_send(item) {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Waits until all queued items are written, or until `deadline`. Does not wait if the queue is
    /// full, since then nothing reads the output.
    pub(super) fn flush(&self, deadline: Option<Instant>) {
        let (marker, flushed) = sync_channel(1);
        if self
            .queue
            .try_send(OutputItem::FlushMarker(marker))
            .is_err()
        {
            return;
        }
        // Both calls always return an error: the marker was dropped, or the time is over.
        match deadline {
            Some(deadline) => {
                _ = flushed.recv_timeout(deadline.saturating_duration_since(Instant::now()));
            }
            None => _ = flushed.recv(),
        }
    }
}

fn write_items(
    items: &Receiver<OutputItem>,
    dropped: &AtomicUsize,
    mut stdout: impl Write,
    mut stderr: impl Write,
) {
    let mut status_line = String::new();
    let mut editor: Option<Box<dyn ExternalPrinter + Send>> = None;
    for item in items {
        let dropped = dropped.swap(0, Ordering::Relaxed);
        if dropped > 0 {
            write(
                &mut stderr,
                &format!(
                    "({dropped} messages were dropped because the output was not read in time)\n"
                ),
            );
        }
        match item {
            OutputItem::StartEditor(printer) => {
                write(&mut stderr, ERASE_LINE);
                status_line.clear();
                editor = Some(printer);
            }
            OutputItem::StopEditor => {
                write(&mut stderr, ERASE_LINE);
                editor = None;
            }
            OutputItem::StatusLine(_) if editor.is_some() => {}
            OutputItem::Data(text) | OutputItem::Message(text)
                if let Some(printer) = &mut editor =>
            {
                // This fails when the user has ended the editor.
                if printer.print(text.clone()).is_err() {
                    write(&mut stderr, &text);
                }
            }
            OutputItem::Data(text) => {
                write_above(&mut stderr, &status_line, |_| write(&mut stdout, &text))
            }
            OutputItem::Message(text) => {
                write_above(&mut stderr, &status_line, |stderr| write(stderr, &text))
            }
            OutputItem::StatusLine(text) => {
                write(&mut stderr, &format!("{ERASE_LINE}{text}"));
                status_line = text;
            }
            OutputItem::FlushMarker(marker) => drop(marker),
        }
    }
}

/// Erases the status line, calls `write_text`, and writes the status line again.
fn write_above<E: Write>(stderr: &mut E, status_line: &str, write_text: impl FnOnce(&mut E)) {
    if status_line.is_empty() {
        return write_text(stderr);
    }
    write(stderr, ERASE_LINE);
    write_text(stderr);
    write(stderr, status_line);
}

/// Writes and flushes. Ignores errors, since there is no other output to report them.
fn write(to: &mut impl Write, text: &str) {
    let _ = to.write_all(text.as_bytes()).and_then(|()| to.flush());
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Blocks until the other end of the channel reads.
    struct BlockingWriter(SyncSender<Vec<u8>>);

    impl Write for BlockingWriter {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0
                .send(bytes.to_vec())
                .map_err(|_| io::ErrorKind::BrokenPipe)?;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn output_that_is_not_read_is_dropped_and_counted() {
        let (sender, read) = sync_channel(1);
        let thread =
            WriterThread::start(BlockingWriter(sender.clone()), BlockingWriter(sender)).unwrap();
        for _ in 0..2 * QUEUE_CAPACITY {
            thread.write(OutputItem::Data("x\n".to_owned()));
        }
        thread.flush(Some(Instant::now()));
        drop(thread);
        let written: Vec<u8> = read.into_iter().flatten().collect();
        let written = String::from_utf8(written).unwrap();
        assert!(written.contains(" messages were dropped"), "{written}");
        assert!(written.matches("x\n").count() < 2 * QUEUE_CAPACITY);
    }
}
