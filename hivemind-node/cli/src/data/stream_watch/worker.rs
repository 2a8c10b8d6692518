//! The option `--exec`: runs a command for each record of a consumer, and acknowledges it after
//! success.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::pin::pin;
use std::process::{ExitStatus, Stdio};

use hivemind_api::model::DeliveredRecord;
use hivemind_base::process::process_tree;
use hivemind_client::retry_delay;
use hivemind_core::regions::Settlement;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use tokio::task::JoinSet;

use super::StreamWatchArgs;
use super::reader::Reader;
use crate::data::kv::content_of;
use crate::error::CliError;
use crate::stop_signals::{self, StopSignals};
use crate::terminal::printer::Printer;

/// The exit statuses of a shell that cannot run a program.
const CANNOT_RUN: [i32; 2] = [126, 127];

struct Worker<'a> {
    reader: &'a Reader<'a>,
    args: &'a StreamWatchArgs,
    command: &'a str,
    printer: &'a Printer,
    /// Records that wait for an earlier one of their subject.
    waiting: VecDeque<DeliveredRecord>,
    running: JoinSet<(DeliveredRecord, io::Result<ExitStatus>)>,
    /// The subjects of `running`.
    busy_subjects: BTreeSet<String>,
    /// The number of commands that may still start.
    remaining: u64,
    has_succeeded: bool,
    has_failed: bool,
    /// Set when no further command starts.
    end: Option<Result<(), CliError>>,
}

/// Runs until a signal, or the number of records in `--count`. Then waits for the commands that
/// run.
pub(super) async fn run(
    reader: &Reader<'_>,
    args: &StreamWatchArgs,
    command: &str,
    mut signals: StopSignals,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut worker = Worker {
        reader,
        args,
        command,
        printer,
        waiting: VecDeque::new(),
        running: JoinSet::new(),
        busy_subjects: BTreeSet::new(),
        remaining: args.count.unwrap_or(u64::MAX),
        has_succeeded: false,
        has_failed: false,
        end: None,
    };
    let mut closed = pin!(printer.closed());
    let mut fetch = None;
    let mut has_explained = false;
    loop {
        worker.start_waiting();
        if !worker.waiting.is_empty() && !std::mem::replace(&mut has_explained, true) {
            printer.note("records with the same subject run one after the other; --parallel needs different subjects");
        }
        if worker.running.is_empty() && (worker.end.is_some() || worker.remaining == 0) {
            return worker.end.unwrap_or(if worker.has_failed {
                Err(CliError::AlreadyReported)
            } else {
                Ok(())
            });
        }
        match worker.free_slots() {
            _ if worker.end.is_some() => fetch = None,
            free @ 1.. if fetch.is_none() => fetch = Some(Box::pin(reader.fetch(free))),
            _ => {}
        }
        tokio::select! {
            biased;
            stop = signals.next() => {
                stop.pass_on(|signal| _ = process_tree::signal_all(signal));
                worker.end.get_or_insert(stop.result());
            }
            // Each further command would fail when it prints.
            () = &mut closed, if worker.end.is_none() => worker.end = Some(Ok(())),
            Some(Ok((delivered, status))) = worker.running.join_next() => worker.settle(&delivered, status),
            () = reader.return_late_records(), if worker.end.is_some() && reader.is_taking() => {}
            Some(fetched) = async { Some(fetch.as_mut()?.await) } => {
                fetch = None;
                match fetched {
                    Ok(records) => worker.waiting.extend(records),
                    Err(error) => worker.end = Some(Err(error)),
                }
            }
        }
    }
}

impl Worker<'_> {
    fn free_slots(&self) -> u16 {
        let slots = usize::from(self.args.parallel)
            .saturating_sub(self.running.len())
            .min(self.remaining.try_into().unwrap_or(usize::MAX));
        u16::try_from(slots.saturating_sub(self.waiting.len())).unwrap_or(u16::MAX)
    }

    fn start_waiting(&mut self) {
        for delivered in std::mem::take(&mut self.waiting) {
            if self.end.is_some() || self.remaining == 0 {
                self.reader
                    .settle(delivered.record.revision, Some(Settlement::Returned));
            } else if self.busy_subjects.contains(&delivered.record.subject) {
                self.waiting.push_back(delivered);
            } else if let Err(error) = self.start(delivered) {
                self.end = Some(Err(error));
            }
        }
    }

    fn start(&mut self, delivered: DeliveredRecord) -> Result<(), CliError> {
        let record = &delivered.record;
        let mut shell = Command::new("/bin/sh");
        let content = content_of(record)?;
        shell.arg("-c").arg(self.command).stdin(Stdio::piped());
        shell
            .env("HIVEMIND_STREAM", self.args.stream.as_str())
            .env("HIVEMIND_SUBJECT", &record.subject);
        shell
            .env("HIVEMIND_REVISION", record.revision.to_string())
            .env("HIVEMIND_ATTEMPT", delivered.attempt.to_string());
        let mut child = shell
            .spawn()
            .map_err(|error| CliError::Refused(format!("cannot start the command: {error}")))?;
        let mut input = child.stdin.take().expect("the input is a pipe");
        self.busy_subjects.insert(record.subject.clone());
        self.remaining -= 1;
        // Not supervised: it ends with the command, which need not read its input.
        self.running.spawn(async move {
            let write = async move { input.write_all(&content).await };
            tokio::select! {
                status = child.wait() => (delivered, status),
                _ = write => (delivered, child.wait().await),
            }
        });
        Ok(())
    }

    fn settle(
        &mut self,
        DeliveredRecord { record, attempt }: &DeliveredRecord,
        status: io::Result<ExitStatus>,
    ) {
        self.busy_subjects.remove(&record.subject);
        if status.as_ref().is_ok_and(ExitStatus::success) {
            self.has_succeeded = true;
            return self.reader.settle(record.revision, Some(Settlement::Done));
        }
        // The later records of the subject must not overtake this one.
        self.waiting.retain(|later| {
            let is_later = later.record.subject == record.subject;
            if is_later {
                self.reader
                    .settle(later.record.revision, Some(Settlement::Returned));
            }
            !is_later
        });
        if self.end.is_some() || stop_signals::has_arrived() {
            return self
                .reader
                .settle(record.revision, Some(Settlement::Returned));
        }
        let retry_after_ms = retry_delay(*attempt).as_secs() * 1000;
        self.reader
            .settle(record.revision, Some(Settlement::Failed { retry_after_ms }));
        self.has_failed = true;
        if !self.has_succeeded
            && status
                .as_ref()
                .is_ok_and(|status| status.code().is_some_and(|code| CANNOT_RUN.contains(&code)))
        {
            self.end = Some(Err(CliError::Refused(
                "the shell cannot run the command; correct --exec".to_owned(),
            )));
        }
        let reason = status.map_or_else(|error| error.to_string(), |status| status.to_string());
        self.printer.note(&format!(
            "record {} ({}) failed in attempt {attempt}: {reason}",
            record.revision, record.subject
        ));
    }
}
