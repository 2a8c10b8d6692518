//! `hivemind watch`: renders files or runs a command whenever data of the cluster changes.

mod args;
mod files;
mod followers;
mod output;
mod own_host;
mod rendering;
mod source;
mod stuck_report;

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_base::process::process_tree;
use hivemind_base::supervisor::Backoff;
use hivemind_daemon::ServiceNotifier;
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

pub(crate) use self::args::WatchArgs;
use self::followers::{Followers, Lists};
use self::output::Output;
use self::rendering::{NoOutput, literal_keys};
use self::source::Source;
use self::stuck_report::{OutputState, StuckReport};
use crate::connection::client::ApiClient;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::stop_signals::{Stop, StopSignals};
use crate::terminal::printer::Printer;

/// The delays before a failed output is tried again.
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_mins(5));
/// How long the node may take to send a complete list before that is reported.
const FIRST_LIST_TIMEOUT: Duration = Duration::from_secs(30);

/// Runs until SIGTERM. With `--once`, until the first output has succeeded or failed.
pub(crate) async fn watch(server: &ServerArgs, args: &WatchArgs) -> Result<(), CliError> {
    // JSON escapes control characters itself. In templates, texts of other hosts must not add
    // lines.
    let printer = Printer::new(args.templates.is_empty());
    let client = ApiClient::new(server, &printer)?;
    let output = Output::new(args)?;
    let stuck = StuckReport::new(client.clone(), args, output.prints());
    let (mut followers, lists) = Followers::new(client, args);
    for source in args.templates.iter().flat_map(|path| literal_keys(path)) {
        followers.prefetch(&source);
    }
    let service_manager = ServiceNotifier::from_environment();
    let watcher = Watcher {
        args,
        followers,
        lists,
        output,
        stuck: &stuck,
        printer: &printer,
        service_manager,
    };
    tokio::select! {
        result = watcher.run() => result,
        never = stuck.repeat(&printer) => match never {},
    }
}

/// Passes each change of the sources to the output.
struct Watcher<'a> {
    args: &'a WatchArgs,
    followers: Followers,
    lists: watch::Receiver<Lists>,
    output: Output,
    stuck: &'a StuckReport,
    printer: &'a Printer,
    service_manager: ServiceNotifier,
}

impl Watcher<'_> {
    async fn run(mut self) -> Result<(), CliError> {
        let mut signals = StopSignals::with(&[Signal::QUIT])?;
        let mut hangup = signal(SignalKind::hangup())
            .map_err(|error| CliError::Refused(format!("cannot handle signals: {error}")))?;
        let prints = self.output.prints();
        let mut attempts = 1;
        // The source for which the output waits, and when to report that.
        let mut waiting: Option<(Source, Option<Instant>)> = None;
        loop {
            let lists = self.lists.borrow_and_update().clone();
            let mut used = BTreeSet::new();
            // A list that arrives during the rendering counts only for the next one.
            let answered: BTreeSet<_> = lists.keys().cloned().collect();
            let update = self
                .output
                .apply(self.args.list.as_ref(), lists, &mut used, self.printer);
            let (applied, stop) =
                finish(self.stuck.during(update, self.args.timeout), &mut signals).await;
            for source in &used {
                self.followers.add(source);
            }
            let has_output = applied.is_ok();
            let is_failing = matches!(applied, Err(NoOutput::Failed(_)));
            let former = waiting.take();
            self.stuck.set(match &applied {
                Ok(()) => OutputState::Current,
                Err(NoOutput::WaitsFor(_)) => OutputState::Waiting,
                Err(NoOutput::Failed(_)) => OutputState::Failing,
            });
            match applied {
                Ok(()) => {
                    attempts = 1;
                    self.followers.retain(&used);
                    self.service_manager
                        .send("READY=1\nSTATUS=The output is up to date.");
                }
                Err(NoOutput::WaitsFor(source)) => {
                    // If the node has responded, the source does not exist.
                    let time = if answered.contains(&source) {
                        Duration::ZERO
                    } else {
                        FIRST_LIST_TIMEOUT
                    };
                    let same = former
                        .filter(|(same, at)| *same == source && (at.is_none() || !time.is_zero()));
                    waiting = same.or(Some((source, Some(Instant::now() + time))));
                }
                Err(NoOutput::Failed(error))
                    if self.args.once && stop.is_none_or(|stop| stop.signal == Signal::TERM) =>
                {
                    return Err(CliError::Refused(error));
                }
                Err(NoOutput::Failed(error)) => self.report(&error),
            }
            if (self.args.once && waiting.is_none()) || stop.is_some() {
                return stop.map_or(Ok(()), Stop::result);
            }
            let report_at = waiting.as_ref().and_then(|(_, at)| *at);
            tokio::select! {
                stop = signals.next() => return stop.result(),
                () = self.printer.closed(), if prints => return Ok(()),
                error = self.followers.failed() => {
                    // A service manager starts this again and again, and no process lives long
                    // enough for the usual report.
                    self.stuck.set(OutputState::Failing);
                    self.stuck.send().await;
                    return Err(error);
                }
                () = wait_for_change(&mut self.lists, waiting.is_some(), self.args) => {}
                // The template may have changed.
                _ = hangup.recv() => {}
                () = self.output.lost(), if has_output => {}
                () = sleep(RETRY_DELAYS.delay_after(attempts)), if is_failing => attempts += 1,
                () = sleep_until(report_at.unwrap_or_else(Instant::now)), if report_at.is_some() => {
                    let Some((source, at)) = &mut waiting else { continue };
                    let message = source.missing(answered.contains(source));
                    if self.args.once {
                        return Err(CliError::NoAnswer(message));
                    }
                    self.report(&message);
                    *at = None;
                }
            }
        }
    }

    /// Reports a problem in the log, and in the status of the service.
    fn report(&self, problem: &str) {
        self.printer.note(problem);
        self.service_manager
            .send(&format!("STATUS={}", problem.replace('\n', " ")));
    }
}

/// Waits for the end of `work`, and also returns the last signal. A first SIGTERM lets a command
/// finish; other signals are passed on to it.
async fn finish<T>(work: impl Future<Output = T>, signals: &mut StopSignals) -> (T, Option<Stop>) {
    let mut work = std::pin::pin!(work);
    let mut last = None;
    loop {
        tokio::select! {
            result = &mut work => return (result, signals.try_next().or(last)),
            stop = signals.next() => {
                if last.replace(stop).is_some() || stop.signal != Signal::TERM {
                    // A command has a process group of its own, which the terminal does not reach.
                    process_tree::signal_all(stop.signal);
                    // If it has tried to read the terminal, it is suspended.
                    process_tree::signal_all(Signal::CONT);
                }
            }
        }
    }
}

/// Waits for a change, and then until the lists are quiet, but not longer than the longest delay.
/// If the output waits, a change counts at once.
async fn wait_for_change(lists: &mut watch::Receiver<Lists>, is_urgent: bool, args: &WatchArgs) {
    // The followers have the sender.
    let _ = lists.changed().await;
    let deadline = Instant::now() + args.max_delay.unwrap_or(args.quiet_time * 4);
    while !is_urgent
        && matches!(
            timeout_at(deadline, timeout(args.quiet_time, lists.changed())).await,
            Ok(Ok(Ok(())))
        )
    {}
}
