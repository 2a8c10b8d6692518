//! Follows a run: prints the output of each host as it arrives, and then a summary.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{Run, RunTarget, RunTargetState};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::output_lines::OutputLines;
use super::run_file::PROGRESS_INTERVAL;
use super::run_order::note_order;
use super::run_output::{ReadPosition, read_output};
use super::run_state::{
    RunState, count_list, has_ended, name_list, state_text, unsuccessful_counts,
};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::stop_signals::StopSignals;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

/// How long a request waits for a change. It is also the time between two reads of the output of a
/// command that runs.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long to wait for hosts that are not reachable. They may be restarting.
const ABSENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of hosts whose output is read in one round.
const MAX_READS: usize = 16;
/// How often a read of the output of an ended command may fail in a row.
const MAX_FAILURES: u32 = 4;
/// The maximum size of the unfinished lines of all hosts, in bytes. Beyond it, a line is printed in
/// parts.
pub(super) const MAX_WAITING_BYTES: usize = 64 << 20;
/// How long to wait for the end of the run after the reader of the output is gone.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(2);

/// The output of one host on its way to the terminal.
#[derive(Default)]
struct HostOutput {
    position: ReadPosition,
    lines: OutputLines,
    /// When to read again. `None`: at once.
    next_read: Option<Instant>,
    failures: u32,
    /// The last message about its part of the file.
    progress: Option<String>,
    /// Why the rest of the output cannot be read.
    error: Option<String>,
}

struct Follower<'a> {
    client: Arc<ApiClient>,
    printer: &'a Printer,
    state: RunState,
    /// The hosts whose end was not printed yet.
    open: BTreeMap<String, HostOutput>,
    /// The length of the longest name.
    width: usize,
    /// Notified when output could not be printed, because its reader is gone.
    unread: &'a Notify,
}

/// Returns when all hosts have ended, or if the rest depends on unreachable ones and
/// `waits_for_all` is not set. Fails unless all ended with 0.
pub(crate) async fn follow_run(
    client: ApiClient,
    id: &str,
    waits_for_all: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let goes_on = format!(
        "the run goes on: `hivemind runs logs {id}` follows it again, and `hivemind runs cancel {id}` stops it"
    );
    let mut signals = StopSignals::all()?;
    let unread = Notify::new();
    let is_unread = async {
        unread.notified().await;
        sleep(UNREAD_TIMEOUT).await;
    };
    let follow = async {
        let state = RunState::load(&client, id).await?;
        let open = state
            .targets
            .keys()
            .map(|host| (host.clone(), HostOutput::default()))
            .collect();
        let width = state.targets.keys().map(String::len).max().unwrap_or(0);
        let mut follower = Follower {
            client: Arc::new(client),
            printer,
            state,
            open,
            width,
            unread: &unread,
        };
        follower.follow(waits_for_all).await?;
        follower.summarize()
    };
    tokio::select! {
        result = follow => result.map_err(|error| match error {
            CliError::NoAnswer(error) => CliError::ResultUnknown(format!("{error}; {goes_on}")),
            error => error,
        }),
        () = is_unread => Err(CliError::ResultUnknown(format!("nobody reads the output; {goes_on}"))),
        stop = signals.next() => {
            printer.note(&goes_on);
            Err(stop.error())
        }
    }
}

impl Follower<'_> {
    async fn follow(&mut self, waits_for_all: bool) -> Result<(), CliError> {
        note_order(&self.client, &self.state, self.printer).await;
        // A host that reboots is absent on purpose. The voters end its turn if it does not return.
        let waits_for_all = waits_for_all || self.state.run.reboot;
        let mut last_activity = Instant::now();
        let mut last_update = Instant::now();
        let mut last_progress = Instant::now();
        loop {
            if last_progress.elapsed() >= PROGRESS_INTERVAL {
                self.note_progress();
                last_progress = Instant::now();
            }
            let has_read = !self.printer.json && self.read_outputs().await?;
            self.print_ends()?;
            if self.open.is_empty() {
                return Ok(());
            }
            if has_read
                || (self
                    .open
                    .keys()
                    .any(|host| !self.state.is_unreachable(host))
                    && !self.state.is_stalled())
            {
                last_activity = Instant::now();
            } else if !waits_for_all && last_activity.elapsed() >= ABSENCE_TIMEOUT {
                return Ok(());
            }
            if self.state.run.succeeded + self.state.run.failed == self.state.run.targets {
                sleep(if has_read {
                    Duration::ZERO
                } else {
                    POLL_INTERVAL / 5
                })
                .await;
            } else if !has_read || last_update.elapsed() >= POLL_INTERVAL {
                self.state
                    .update(
                        &self.client,
                        if has_read {
                            Duration::ZERO
                        } else {
                            POLL_INTERVAL
                        },
                    )
                    .await?;
                last_update = Instant::now();
            }
        }
    }

    /// Names the hosts that have got more of the file.
    fn note_progress(&mut self) {
        let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (host, output) in &mut self.open {
            let Some(text) = self.state.file_progress(&self.state.targets[host]) else {
                continue;
            };
            if output.progress.as_ref() != Some(&text) {
                output.progress = Some(text.clone());
                groups.entry(text).or_default().push(host);
            }
        }
        for (text, hosts) in groups {
            self.printer
                .note(&format!("{}: {text}", name_list(hosts.into_iter())));
        }
    }

    /// Reads and prints the next output of the hosts whose turn it is. Returns whether any has
    /// more.
    async fn read_outputs(&mut self) -> Result<bool, CliError> {
        let now = Instant::now();
        let is_wanted = |(host, output): &(&String, &HostOutput)| {
            let target = &self.state.targets[*host];
            let is_due = output.next_read.is_none_or(|next| next <= now);
            match &target.output {
                Some(summary) => {
                    output.position.offset < summary.bytes && (is_due || output.failures == 0)
                }
                None => {
                    target.state == RunTargetState::Running
                        && is_due
                        && !self.state.is_unreachable(host)
                }
            }
        };
        let mut wanted: Vec<(&String, &HostOutput)> = self
            .open
            .iter()
            .filter(|(_, output)| output.error.is_none())
            .filter(is_wanted)
            .collect();
        wanted.sort_by_cached_key(|(host, output)| {
            (!has_ended(&self.state.targets[*host]), output.next_read)
        });
        let mut has_more = wanted
            .get(MAX_READS)
            .is_some_and(|(host, _)| has_ended(&self.state.targets[*host]));
        let mut reads = JoinSet::new();
        for (host, output) in wanted.into_iter().take(MAX_READS) {
            let client = Arc::clone(&self.client);
            let id = self.state.run.id.clone();
            let host = host.clone();
            let offset = output.position.offset;
            let is_kept = self.state.is_output_kept(&self.state.targets[&host]);
            reads.spawn(async move {
                (
                    read_output(&client, &id, &host, offset, is_kept).await,
                    host,
                )
            });
        }
        let mut reads = reads.join_all().await;
        reads.sort_by(|one, other| one.1.cmp(&other.1));
        for (read, host) in reads {
            let prefix = self.prefix(&host);
            let others = self.open.iter().filter(|(other, _)| **other != host);
            let capacity = MAX_WAITING_BYTES
                .saturating_sub(others.map(|(_, output)| output.lines.len()).sum());
            let (is_final, Some(output)) = (
                has_ended(&self.state.targets[&host]),
                self.open.get_mut(&host),
            ) else {
                continue;
            };
            output.next_read = Some(Instant::now() + POLL_INTERVAL);
            match read {
                Ok(part) if part.bytes.is_empty() && is_final => {
                    output.error = Some("the host has only a part of it".to_owned())
                }
                Ok(part) => {
                    output.position.advance(&part, &host, self.printer);
                    output.failures = 0;
                    if part.has_more {
                        output.next_read = None;
                        has_more = true;
                    }
                    let lines = output.lines.add(&part.bytes, capacity, &prefix);
                    self.print(&lines)?;
                }
                Err(CliError::NoAnswer(_)) if output.failures < MAX_FAILURES => {
                    output.failures += 1
                }
                Err(error) if is_final => {
                    output.error = Some(error.message().unwrap_or_default().to_owned())
                }
                // The host may return.
                Err(_) => {}
            }
        }
        Ok(has_more)
    }

    fn prefix(&self, host: &str) -> String {
        format!("{host:0$} | ", self.width)
    }

    fn print(&self, lines: &str) -> Result<(), CliError> {
        if !self.printer.progress_text(lines)? {
            self.unread.notify_one();
        }
        Ok(())
    }

    /// Finishes the hosts that have ended, and whose output was read.
    fn print_ends(&mut self) -> Result<(), CliError> {
        let is_finished = |host: &String, output: &mut HostOutput| {
            let target = &self.state.targets[host];
            let is_read = target
                .output
                .as_ref()
                .is_none_or(|summary| output.position.offset >= summary.bytes);
            has_ended(target) && (is_read || output.error.is_some() || self.printer.json)
        };
        let finished: Vec<(String, HostOutput)> = self.open.extract_if(.., is_finished).collect();
        if self.printer.json {
            return Ok(());
        }
        for (host, mut output) in finished {
            self.print(&output.lines.take(&self.prefix(&host)))?;
            if let Some(error) = output.error {
                self.printer
                    .note(&format!("{host}: cannot read all output: {error}"));
            } else if output.position.differs_from(&self.state.targets[&host]) {
                self.printer.note(&format!(
                    "{host}: the output above does not have the hash that the host has reported"
                ));
            }
        }
        Ok(())
    }

    /// A host on which a rollout fails gives the next step itself. After a cancellation or a crash,
    /// it cannot.
    fn note_unfinished_turns(&self) {
        let is_unfinished = |target: &&RunTarget| match target.state {
            RunTargetState::Running | RunTargetState::Interrupted => true,
            RunTargetState::Cancelled => target.output.is_some(),
            _ => false,
        };
        let hosts: Vec<&str> = self
            .state
            .targets
            .values()
            .filter(is_unfinished)
            .map(|target| target.host.as_str())
            .collect();
        if self.state.run.reboot {
            for host in hosts {
                self.printer.note(&format!(
                    "{host} may stay drained; if it works, run `hivemind resume {host}`"
                ));
            }
        } else if let Some(service) = &self.state.run.rollout
            && !hosts.is_empty()
        {
            let hosts = name_list(hosts.into_iter());
            self.printer.note(&format!(
                "{service} may stay drained on {hosts}; the next rollout starts there"
            ));
        }
    }

    fn summarize(&self) -> Result<(), CliError> {
        let Run {
            id,
            targets,
            succeeded,
            failed,
            ..
        } = &self.state.run;
        let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for target in self
            .state
            .targets
            .values()
            .filter(|target| target.exit_status != Some(0) || target.reason.is_some())
        {
            let obstacle = if self.state.is_unreachable(&target.host) {
                "not reachable"
            } else {
                "--at-once has no free place"
            };
            let detail = if has_ended(target) {
                target.reason.as_deref()
            } else {
                Some(obstacle)
            };
            let text = state_text(target)
                + &detail
                    .map(|detail| format!(": {detail}"))
                    .unwrap_or_default();
            groups.entry(text).or_default().push(&target.host);
        }
        if self.printer.json {
            self.printer.result(&self.state, |_| String::new())?;
        } else {
            for (text, hosts) in groups {
                self.printer
                    .note(&format!("{}: {text}", name_list(hosts.into_iter())))
            }
            self.note_unfinished_turns();
            let hosts = if *targets == 1 { "host" } else { "hosts" };
            let mut line = format!("run {id}: {succeeded} of {targets} {hosts} succeeded");
            if *failed > 0 {
                line += ", ";
                line += &count_list(unsuccessful_counts(&self.state.run));
            }
            self.printer.note(&line);
        }
        match (targets - succeeded - failed, failed) {
            (0, 0) => Ok(()),
            (0, _) => Err(CliError::AlreadyReported),
            (open, _) => {
                let cancel = if self.state.run.active > 0 {
                    "cancel --force"
                } else {
                    "cancel"
                };
                let is_waiting = self.state.run.active < open;
                let until = if is_waiting {
                    format!(
                        ", which can start it until {}",
                        format_time(Some(self.state.run.expires_ms))
                    )
                } else {
                    String::new()
                };
                let message = format!(
                    "the run stays open for {open} of its hosts{until}: `hivemind runs show {id}` shows their state, and `hivemind runs {cancel} {id}` ends it"
                );
                Err(if *failed > 0 {
                    CliError::Refused(message)
                } else {
                    CliError::ResultUnknown(message)
                })
            }
        }
    }
}
