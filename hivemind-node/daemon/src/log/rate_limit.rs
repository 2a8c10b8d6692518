//! Limits how many lines each source line of the program may log, so that a repeated message cannot
//! fill the disk.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_runtime::audit;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// The maximum number of log lines per source line within [`WINDOW`].
const MAX_LINES: u64 = 200;
/// The time window of the limit. Dropped lines are reported at the same interval.
pub(super) const WINDOW: Duration = Duration::from_secs(10);

/// A `tracing` layer that drops log lines over the limit, and counts them. Clones share their
/// state.
#[derive(Clone, Debug, Default)]
pub(super) struct LogRateLimit {
    /// Bounded by the number of log statements in the program.
    counters: Arc<Mutex<BTreeMap<SourceLine, Counter>>>,
}

/// The file and line of a log statement.
type SourceLine = (&'static str, u32);

#[derive(Debug)]
struct Counter {
    target: &'static str,
    window_start: Instant,
    lines: u64,
    dropped: u64,
    /// The part of `dropped` that the log has reported.
    reported: u64,
}

impl LogRateLimit {
    /// Counts a log line, and returns whether it is within the limit.
    fn allow(&self, metadata: &Metadata<'static>, now: Instant) -> bool {
        let source = (
            metadata.file().unwrap_or(metadata.name()),
            metadata.line().unwrap_or_default(),
        );
        let mut counters = self.counters.lock();
        let counter = counters.entry(source).or_insert(Counter {
            target: metadata.target(),
            window_start: now,
            lines: 0,
            dropped: 0,
            reported: 0,
        });
        if now.duration_since(counter.window_start) >= WINDOW {
            counter.window_start = now;
            counter.lines = 0;
        }
        counter.lines += 1;
        let is_allowed = counter.lines <= MAX_LINES;
        counter.dropped += u64::from(!is_allowed);
        is_allowed
    }

    /// Logs how many lines were dropped since the last call.
    pub(super) fn report_dropped(&self) {
        for (source, lines) in self.take_dropped() {
            tracing::warn!(%source, lines, "log lines were dropped by the rate limit");
        }
    }

    /// The number of lines that were ever dropped from the audit log.
    pub(super) fn dropped_audit_lines(&self) -> u64 {
        self.counters
            .lock()
            .values()
            .filter(|counter| counter.target.starts_with(audit::PREFIX))
            .map(|counter| counter.dropped)
            .sum()
    }

    fn take_dropped(&self) -> Vec<(String, u64)> {
        let mut dropped = Vec::new();
        for ((file, line), counter) in self
            .counters
            .lock()
            .iter_mut()
            .filter(|(_, counter)| counter.dropped > counter.reported)
        {
            // A search for the audit lines must also find their gaps.
            let source = if counter.target.starts_with(audit::PREFIX) {
                counter.target.to_owned()
            } else {
                format!("{file}:{line}")
            };
            dropped.push((source, counter.dropped - counter.reported));
            counter.reported = counter.dropped;
        }
        dropped
    }
}

impl<S: Subscriber> Layer<S> for LogRateLimit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        self.allow(event.metadata(), Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Write};

    use tracing_subscriber::layer::SubscriberExt as _;
    use tracing_subscriber::{fmt, registry};

    use super::*;

    #[derive(Clone, Default)]
    struct Buffer(Arc<Mutex<Vec<u8>>>);

    impl Write for Buffer {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn lines_over_the_limit_are_dropped_and_counted() {
        let buffer = Buffer::default();
        let rate_limit = LogRateLimit::default();
        let writer = buffer.clone();
        let lines = fmt::layer()
            .with_ansi(false)
            .with_writer(move || writer.clone());
        let _guard =
            tracing::subscriber::set_default(registry().with(rate_limit.clone()).with(lines));
        let log_repeatedly =
            |times: u64| (0..times).for_each(|number| tracing::error!(number, "repeated"));
        log_repeatedly(MAX_LINES + 50);
        tracing::error!("from another source line");
        rate_limit.report_dropped();
        rate_limit.report_dropped();
        tokio::time::advance(WINDOW).await;
        log_repeatedly(1);
        let text = String::from_utf8(buffer.0.lock().clone()).unwrap();
        assert_eq!(
            text.matches("repeated").count() as u64,
            MAX_LINES + 1,
            "the next window allows more"
        );
        assert_eq!(text.matches("from another source line").count(), 1);
        assert_eq!(text.matches("lines=50").count(), 1, "{text}");
        assert!(text.contains("log/rate_limit.rs:"), "{text}");
    }
}
