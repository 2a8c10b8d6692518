//! `hivemind lock`: runs a command while this machine holds a lock, which is the lease of the
//! leader of a service.

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;
use hivemind_api::LockName;
use hivemind_api::model::Status;
use hivemind_api::registry::EntryName;
use hivemind_base::process::process_tree;
use hivemind_client::internal::lease_clock;
use hivemind_client::internal::{resume_lock_request, routes, with_shared_queue_entry};
use hivemind_client::{ClientError, Lock, LockRequest, Lost};
use hivemind_core::duration_text::parse as parse_duration;
use hivemind_core::printable::Printable;
use hivemind_core::time::Time;
use hivemind_core::wire::region::RegionName;
use rustix::process::{Pid, kill_process};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::locked_command::{Stage, WaitingProcess, result_of};
use crate::connection::client::ApiClient;
use crate::connection::event_follower::wait_for_node;
use crate::error::CliError;
use crate::stop_signals::StopSignals;
use crate::terminal::printer::{Printer, write_stderr};

#[derive(Clone, Debug, Args)]
pub(crate) struct LockArgs {
    /// Name of the lock. The holder leads the service with this name
    #[arg(value_parser = LockName::new)]
    pub name: LockName,
    /// Region that has the lock. The same name in another region is another lock. Default: global
    #[arg(long, value_name = "NAME", value_parser = RegionName::new)]
    pub region: Option<RegionName>,
    /// If this machine fails, another one gets the lock after this time
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub ttl: Duration,
    /// Give up after this time, with exit status 1. 0s: do not wait. Default: no limit
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub wait: Option<Duration>,
    /// Name of the holder, as registered with `hivemind srv set`. Default: the name of the node
    #[arg(long = "as", value_name = "HOST", value_parser = EntryName::new)]
    pub holder: Option<EntryName>,
    /// Command to run, with its arguments. $HIVEMIND_LOCK_TOKEN is a fencing token that grows with
    /// each holder
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub command: Vec<OsString>,
}

/// Runs the command. Its exit status becomes the one of `hivemind`.
pub(crate) async fn lock(
    client: ApiClient,
    args: &LockArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let deadline = args.wait.map(|wait| lease_clock() + wait);
    // It starts while the region decides.
    let supervisor = WaitingProcess::start(Stage::Supervisor, &args.command).await?;
    // Without --wait, the commands of a timer would pile up while the daemon is off.
    if let Some(wait) = args.wait.filter(|wait| !wait.is_zero()) {
        let _ = timeout(wait, wait_for_node(&client, printer)).await;
    }
    let holder = match &args.holder {
        Some(holder) => Some(holder.to_string()),
        None => name_of_node(&client).await?,
    };
    let mut request = client
        .with_region(args.region.as_ref())
        .library()?
        .lock(args.name.as_str())
        .ttl(args.ttl);
    if let Some(holder) = holder {
        request = request.holder(&holder);
    }
    if args.wait != Some(Duration::ZERO) {
        request = with_shared_queue_entry(request);
    }
    let lock = acquire(&request, deadline, printer).await?;
    let result = run(supervisor, &lock, args).await;
    // Otherwise it ends after its TTL.
    let _ = lock.release().await;
    result
}

/// `None` without the `read` permission, which a lock does not need. The holder then has the name
/// of this machine.
async fn name_of_node(client: &ApiClient) -> Result<Option<String>, CliError> {
    match client.get::<Status>(&routes::status()).await {
        Err(CliError::Refused(_) | CliError::Denied(_)) => Ok(None),
        status => Ok(Some(status?.name)),
    }
}

/// Without a deadline, it waits only if the first attempt finds another holder.
async fn acquire(
    request: &LockRequest,
    deadline: Option<Time>,
    printer: &Printer,
) -> Result<Lock, ClientError> {
    let remaining = || deadline.map_or(Duration::MAX, |deadline| deadline.since(lease_clock()));
    let error = match request.clone().wait(Duration::ZERO).await {
        Err(error) if !remaining().is_zero() => error,
        result => return result,
    };
    if let ClientError::LockHeld { name, holder, .. } = &error {
        printer.note(&format!(
            "waiting for the lock {name}, which {} has",
            Printable(holder)
        ));
    } else if !error.is_temporary() || deadline.is_none() {
        return Err(error);
    }
    resume_lock_request(request.clone().wait(remaining()), &error).await
}

/// Runs the command, and stops it if the lock is lost.
async fn run(mut supervisor: WaitingProcess, lock: &Lock, args: &LockArgs) -> Result<(), CliError> {
    let mut signals = StopSignals::all()?;
    process_tree::adopt_orphans()
        .map_err(|error| CliError::Refused(format!("cannot watch the command: {error}")))?;
    // One write, so that the command never runs without a deadline.
    supervisor.send(&[lock.token().to_be_bytes(), deadline_of(lock)].concat());
    let id = supervisor.child.id();
    let pid = id.and_then(|id| Pid::from_raw(id.cast_signed()));
    let loss = loop {
        tokio::select! {
            status = supervisor.child.wait() => {
                // If the supervisor was killed, the command may still run.
                process_tree::stop_all(Duration::ZERO).await;
                return result_of(status);
            }
            loss = lock.lost() => break loss,
            // The supervisor sends it to the command, as soon as that has started.
            stop = signals.next() => stop.pass_on(|signal| _ = pid.map(|pid| kill_process(pid, signal))),
            () = sleep(args.ttl / 20) => {}
        }
        supervisor.send(&deadline_of(lock));
    };
    let reason = match loss {
        Lost::NotRenewed => "the lock could not be renewed in time".to_owned(),
        refusal => Printable(&refusal).to_string(),
    };
    // Not supervised: it only prints. A full pipe must not delay the stop.
    spawn_blocking(move || write_stderr(&format!("{reason}; stopping the command")));
    // A shell would leave the programs behind that it runs.
    process_tree::stop_all(lock.remaining()).await;
    Err(CliError::Refused(format!(
        "lost the lock {} before the command had ended",
        args.name
    )))
}

/// The end of the lease, in milliseconds of the [`lease_clock`].
fn deadline_of(lock: &Lock) -> [u8; 8] {
    // In this order, a pause between the two calls makes the deadline earlier.
    let deadline = lease_clock() + lock.remaining();
    let millis = u64::try_from(deadline.since(Time::default()).as_millis()).unwrap_or(u64::MAX);
    millis.to_be_bytes()
}
