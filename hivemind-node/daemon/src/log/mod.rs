//! Sets up the log on standard error.

mod priority;
mod rate_limit;
mod writer;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::fmt::{self, Debug};
use std::io::{self, IsTerminal as _, Write as _, stderr};
use std::panic::PanicHookInfo;
use std::time::Duration;

use hivemind_base::supervisor::Supervisor;
use hivemind_core::printable::{Printable, printable_lines};
use hivemind_core::role::{Metric, MetricsReader};
use tokio::task::spawn_blocking;
use tracing::Level;
use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::{Writer, debug_fn};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{Registry, registry, reload};

use self::priority::LogOutput;
use self::rate_limit::{LogRateLimit, WINDOW};
use self::writer::LogWriter;
use crate::settings_file::{LogFormat, LogLevel, LogTable};

/// Messages of crates whose names begin with this are logged at the configured level. The crates of
/// all roles do.
const HIVEMIND_CRATES: &str = "hivemind";
/// How long the process waits at its end until its log is written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Controls the log of this process.
#[derive(Clone, Debug)]
pub struct LogHandle {
    filter: reload::Handle<Targets, Registry>,
    rate_limit: LogRateLimit,
    writer: LogWriter,
}

impl LogHandle {
    /// Starts to log, also the panics of all threads. If the process has a log already, for example
    /// because it runs several nodes, that log stays in use.
    ///
    /// # Errors
    /// The system does not start another thread.
    pub fn start(settings: LogTable) -> io::Result<Self> {
        let rate_limit = LogRateLimit::default();
        let writer = LogWriter::start(stderr())?;
        let (targets, filter) = reload::Layer::new(targets(settings.level));
        let lines = tracing_subscriber::fmt::layer()
            .with_writer(LogOutput::new(writer.clone()))
            .with_ansi(stderr().is_terminal());
        let subscriber = registry().with(targets).with(rate_limit.clone());
        // This fails only if the process has a log already.
        let _ = match settings.format {
            LogFormat::Text => {
                let lines = lines.fmt_fields(debug_fn(write_field).delimited(" "));
                subscriber.with(lines).try_init()
            }
            LogFormat::Json => subscriber.with(lines.json()).try_init(),
        };
        // The default hook writes to standard error itself, and would block the thread.
        std::panic::set_hook(Box::new(log_panic));
        Ok(LogHandle {
            filter,
            rate_limit,
            writer,
        })
    }

    /// Reports dropped lines, and panics of the thread that writes the log. Never returns.
    pub(super) async fn monitor(&self, mut supervisor: Supervisor) {
        let panics = async {
            while supervisor
                .must_restart(self.writer.pass_on_panic(), std::future::pending::<()>())
                .await
            {}
        };
        tokio::join!(panics, self.report_dropped_lines());
    }

    async fn report_dropped_lines(&self) {
        loop {
            tokio::time::sleep(WINDOW).await;
            self.report_dropped();
        }
    }

    fn report_dropped(&self) {
        self.rate_limit.report_dropped();
        let lines = self.writer.take_dropped();
        if lines > 0 {
            tracing::warn!(
                lines,
                "log lines were dropped because nothing read standard error"
            );
        }
    }

    /// The metrics of the log.
    pub(super) fn metrics(&self) -> MetricsReader {
        let writer = self.writer.clone();
        let rate_limit = self.rate_limit.clone();
        MetricsReader::new(move || {
            vec![
                Metric {
                    name: "hivemind_log_dropped_lines_total",
                    help: "Log lines that were dropped because nothing read standard error.",
                    value: writer.dropped(),
                },
                Metric {
                    name: "hivemind_audit_dropped_lines_total",
                    help: "Lines of the audit log that the rate limit dropped.",
                    value: rate_limit.dropped_audit_lines(),
                },
            ]
        })
    }

    /// Waits until the log is written, but not long if nothing reads it.
    pub(super) async fn flush(&self) {
        self.report_dropped();
        let writer = self.writer.clone();
        // Fails only if the runtime is stopping.
        let _ = spawn_blocking(move || writer.wait_until_written(FLUSH_TIMEOUT)).await;
    }

    /// Changes the log level.
    pub(crate) fn set_level(&self, level: LogLevel) {
        // This fails only if another log is in use.
        let _ = self.filter.reload(targets(level));
    }
}

/// Writes the last message of the process to standard error, but does not wait long if nothing
/// reads it.
pub(super) fn write_last_message(text: &str) {
    // Without another thread, the message is lost. The exit status remains.
    if let Ok(writer) = LogWriter::start(stderr()) {
        let _ = LogOutput::new(writer.clone())
            .at(Level::ERROR)
            .write_all(printable_lines(text).as_bytes());
        writer.wait_until_written(FLUSH_TIMEOUT);
    }
}

/// Logs a panic. `RUST_BACKTRACE=1` adds a backtrace.
fn log_panic(panic: &PanicHookInfo<'_>) {
    let backtrace = Backtrace::capture();
    let backtrace = (backtrace.status() == BacktraceStatus::Captured)
        .then(|| tracing::field::display(backtrace));
    tracing::error!(backtrace, "a thread panicked, which is a bug: {panic}");
}

/// Writes a field of a log line. Control characters are escaped: text from another node must not
/// forge log lines.
pub fn write_field(line: &mut Writer<'_>, field: &Field, value: &dyn Debug) -> fmt::Result {
    let value = Printable(format_args!("{value:?}"));
    match field.name() {
        "message" => write!(line, "{value}"),
        name => write!(line, "{name}={value}"),
    }
}

/// The filter for a log level. Libraries log only errors, and warnings at the level `debug`.
fn targets(level: LogLevel) -> Targets {
    let (libraries, hivemind) = match level {
        LogLevel::Error => (LevelFilter::ERROR, LevelFilter::ERROR),
        LogLevel::Warn => (LevelFilter::ERROR, LevelFilter::WARN),
        LogLevel::Info => (LevelFilter::ERROR, LevelFilter::INFO),
        LogLevel::Debug => (LevelFilter::WARN, LevelFilter::DEBUG),
    };
    Targets::new()
        .with_default(libraries)
        .with_target(HIVEMIND_CRATES, hivemind)
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::sync::{Arc, Mutex};

    use super::*;

    #[derive(Clone, Default)]
    struct Buffer(Arc<Mutex<Vec<u8>>>);

    impl Write for Buffer {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn text_from_a_peer_cannot_forge_a_log_line() {
        let buffer = Buffer::default();
        let writer = buffer.clone();
        let lines = tracing_subscriber::fmt::layer()
            .with_writer(move || writer.clone())
            .with_ansi(false);
        let log = registry().with(lines.fmt_fields(debug_fn(write_field).delimited(" ")));
        let reason = "no\n2026-12-17T17:00:00Z ERROR hivemind_node: forged\u{1b}[2J";
        tracing::subscriber::with_default(log, || tracing::warn!(%reason, "refused: {reason}"));
        let text = String::from_utf8(buffer.0.lock().unwrap().clone()).unwrap();
        assert_eq!(text.lines().count(), 1, "{text}");
        assert!(
            text.contains("refused: no\\n2026")
                && text.contains(" reason=no\\n2026")
                && !text.contains('\u{1b}'),
            "{text}"
        );
    }
}
