//! Tells the journal of systemd the priority of each line, with the prefixes of sd-daemon(3).
//! Otherwise, all lines have the priority `info`.

use std::fs::File;
use std::io::{self, Write, stderr};
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;

use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use super::writer::LogWriter;

/// Creates the writer for each message on standard error.
pub(super) struct LogOutput {
    writer: LogWriter,
    is_journal: bool,
}

/// Puts a prefix before each line. Each call of `write` must pass complete lines.
pub(super) struct PrefixWriter {
    writer: LogWriter,
    prefix: Option<&'static str>,
}

impl LogOutput {
    pub(super) fn new(writer: LogWriter) -> Self {
        // Other programs inherit the variable, so it may describe another stream: see
        // systemd.exec(5).
        let is_journal = std::env::var("JOURNAL_STREAM")
            .is_ok_and(|journal| stderr_id().is_ok_and(|own| own == journal));
        LogOutput { writer, is_journal }
    }

    pub(super) fn at(&self, level: Level) -> PrefixWriter {
        let prefix = match level {
            Level::ERROR => "<3>",
            Level::WARN => "<4>",
            Level::INFO => "<6>",
            _ => "<7>",
        };
        PrefixWriter {
            writer: self.writer.clone(),
            prefix: self.is_journal.then_some(prefix),
        }
    }
}

/// The device and the inode of standard error.
fn stderr_id() -> io::Result<String> {
    let metadata = File::from(stderr().as_fd().try_clone_to_owned()?).metadata()?;
    Ok(format!("{}:{}", metadata.dev(), metadata.ino()))
}

impl MakeWriter<'_> for LogOutput {
    type Writer = PrefixWriter;

    fn make_writer(&self) -> PrefixWriter {
        self.at(Level::INFO)
    }

    fn make_writer_for(&self, metadata: &Metadata<'_>) -> PrefixWriter {
        self.at(*metadata.level())
    }
}

impl Write for PrefixWriter {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let Some(prefix) = self.prefix else {
            return self.writer.write(lines);
        };
        for line in lines.split_inclusive(|byte| *byte == b'\n') {
            self.writer.write_all(&[prefix.as_bytes(), line].concat())?;
        }
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}
