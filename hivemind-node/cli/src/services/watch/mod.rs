//! `hivemind watch`: renders a file or runs a command whenever a list of the cluster changes.

mod args;
mod list_follower;
mod output;

use std::time::Duration;

use hivemind_api::model::{Member, RegisteredHost, ServiceInstance};
use hivemind_daemon::ServiceNotifier;
use hivemind_process::process_tree;
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

pub(crate) use self::args::WatchArgs;
use self::args::WatchedList;
use self::list_follower::{Application, Item, Items, ListFollower};
use self::output::Output;
use crate::connection::client::ApiClient;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::stop_signals::{Stop, StopSignals};
use crate::terminal::printer::Printer;

/// The first and the longest delay before a failed output is tried again. Each delay is twice the previous one.
const RETRY_DELAYS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_mins(5));
/// How long the node may take to send a complete list before that is reported.
const FIRST_LIST_TIMEOUT: Duration = Duration::from_secs(30);

/// Runs until SIGTERM. With `--once`, until the first output has succeeded or failed.
pub(crate) async fn watch(server: &ServerArgs, args: &WatchArgs) -> Result<(), CliError> {
    match &args.list {
        WatchedList::Services => watch_list::<ServiceInstance>(server, args, "/api/v1/services").await,
        WatchedList::Members => watch_list::<Member>(server, args, "/api/v1/members").await,
        WatchedList::Application(name) => watch_list::<Application>(server, args, &format!("/app/{name}")).await,
        WatchedList::Hosts(service) => {
            // Templates and commands need the passwords. The printed list may end up in a log.
            let passwords = if args.template.is_some() || args.exec.is_some() { "shown" } else { "hidden" };
            watch_list::<RegisteredHost>(server, args, &format!("/srv/{service}?passwords={passwords}")).await
        }
    }
}

async fn watch_list<T: Item>(server: &ServerArgs, args: &WatchArgs, path: &str) -> Result<(), CliError> {
    let output = Output::<T>::new(args)?;
    // JSON escapes control characters itself. In templates, texts of other hosts must not add lines.
    let printer = Printer::new(args.template.is_none());
    let client = ApiClient::new(server, &printer)?;
    let (follower, list) = ListFollower::new(client, path.to_owned(), args.all);
    let watcher = Watcher { args, list, output, printer: &printer, service_manager: ServiceNotifier::from_environment() };
    let mut watcher = std::pin::pin!(watcher.run());
    tokio::select! {
        biased;
        result = &mut watcher => result.map(drop),
        error = follower.run(&printer, args.once) => {
            // The watcher ends too, but not before a running command.
            if watcher.await? == End::Finished { Ok(()) } else { Err(error) }
        }
    }
}

/// Why a watcher ended.
#[derive(PartialEq, Eq)]
enum End {
    /// Its work is done, or it was asked to stop.
    Finished,
    /// The list does not change any more.
    ListClosed,
}

/// Passes each change of a list to the output.
struct Watcher<'a, T> {
    args: &'a WatchArgs,
    list: watch::Receiver<Option<Items<T>>>,
    output: Output<T>,
    printer: &'a Printer,
    service_manager: ServiceNotifier,
}

impl<T: Item> Watcher<'_, T> {
    async fn run(mut self) -> Result<End, CliError> {
        let mut signals = StopSignals::with(&[Signal::QUIT])?;
        let mut hangup = signal(SignalKind::hangup()).map_err(|error| CliError::Refused(format!("cannot handle signals: {error}")))?;
        let prints = matches!(self.output, Output::Changes(_) | Output::Text { .. });
        let first_list_deadline = Instant::now() + FIRST_LIST_TIMEOUT;
        let (min_delay, max_delay) = RETRY_DELAYS;
        let (mut is_late, mut delay, mut is_failing, mut has_output) = (false, min_delay, false, false);
        loop {
            let has_list = self.list.borrow().is_some();
            tokio::select! {
                stop = signals.next() => return stop.result().map(|()| End::Finished),
                () = self.printer.closed(), if prints => return Ok(End::Finished),
                is_open = wait_for_change(&mut self.list, self.args) => if !is_open { return Ok(End::ListClosed) },
                // The template may have changed.
                _ = hangup.recv() => {}
                () = self.output.lost(), if has_output => {}
                () = sleep(delay), if is_failing => delay = max_delay.min(delay * 2),
                () = sleep_until(first_list_deadline), if !has_list && !is_late => {
                    let reason = T::missing();
                    if self.args.once {
                        return Err(CliError::NoAnswer(reason));
                    }
                    self.report(&reason);
                    is_late = true;
                }
            }
            let Some(items) = self.list.borrow_and_update().clone() else { continue };
            let (applied, stop) = finish(self.output.apply(items, self.printer), &mut signals).await;
            (is_failing, has_output) = (applied.is_err(), applied.is_ok());
            match applied {
                Ok(()) => {
                    delay = min_delay;
                    self.service_manager.send("READY=1\nSTATUS=The output is up to date.");
                }
                Err(error) if self.args.once && stop.is_none_or(|stop| stop.signal == Signal::TERM) => {
                    return Err(CliError::Refused(error));
                }
                Err(error) => self.report(&error),
            }
            if self.args.once || stop.is_some() {
                return stop.map_or(Ok(()), Stop::result).map(|()| End::Finished);
            }
        }
    }

    /// Reports a problem in the log, and in the status of the service.
    fn report(&self, problem: &str) {
        self.printer.note(problem);
        self.service_manager.send(&format!("STATUS={}", problem.replace('\n', " ")));
    }
}

/// Waits for the end of `work`, and also returns the last signal. A first SIGTERM lets a command finish; other signals are passed on to it.
async fn finish<T>(work: impl Future<Output = T>, signals: &mut StopSignals) -> (T, Option<Stop>) {
    let (mut work, mut last) = (std::pin::pin!(work), None);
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

/// Waits for a change, and then until the list is quiet, but not longer than the longest delay. The first list counts at once. Returns
/// `false` if no change can follow.
async fn wait_for_change<T>(list: &mut watch::Receiver<Option<T>>, args: &WatchArgs) -> bool {
    let is_first = list.borrow().is_none();
    if list.changed().await.is_err() {
        return false;
    }
    let deadline = Instant::now() + args.max_delay.unwrap_or(args.quiet_time * 4);
    while !is_first && matches!(timeout_at(deadline, timeout(args.quiet_time, list.changed())).await, Ok(Ok(Ok(())))) {}
    true
}
