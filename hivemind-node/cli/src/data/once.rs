//! `hivemind once`: lets one of several hosts run a job that each has a timer for.
//!
//! The hosts race to create a key with a TTL. A lost race must differ from every failure, or a host
//! that can never win would skip the job in silence. systemd skips a unit if its `ExecCondition=`
//! exits with 1 to 254, and fails it after 255. So all failures of this command have that status.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::time::Duration;

use clap::Args;
use hivemind_api::model::ApiErrorKind;
use hivemind_core::duration_text::parse as parse_duration;
use hivemind_core::printable::Printable;
use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, Revision, StreamName, Subject};
use hivemind_core::wire::region::RegionName;

use crate::connection::client::ApiClient;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::{Printer, write_stderr};

/// The exit status after any failure of `hivemind once`, also for invalid arguments.
pub(crate) const FAILED: u8 = 255;
/// The exit status after a lost race, without a command.
const SKIPPED: u8 = 1;

#[derive(Clone, Debug, Args)]
pub(crate) struct OnceArgs {
    /// Key that the hosts race to create. Its value is the winner's host name
    #[arg(value_parser = Subject::new)]
    pub key: Subject,
    /// Other hosts skip the job for this time. Choose it between the clocks' difference and the
    /// job's interval
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub ttl: Duration,
    /// Region that has the key. Default: global
    #[arg(long, value_name = "NAME", value_parser = RegionName::new)]
    pub region: Option<RegionName>,
    /// Command to run, with its arguments. Without it, the exit status says whether to run the job
    #[arg(last = true, value_name = "COMMAND")]
    pub command: Vec<OsString>,
}

/// Becomes the command if this host wins.
pub(crate) async fn once(
    server: &ServerArgs,
    args: &OnceArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let has_won = claim(server, args, printer)
        .await
        .map_err(|error| failure(error.message().unwrap_or_default()))?;
    match (has_won, args.command.as_slice()) {
        (true, [program, arguments @ ..]) => {
            let error = std::process::Command::new(program).args(arguments).exec();
            Err(failure(&format!(
                "cannot run {}: {error}",
                program.display()
            )))
        }
        (false, []) => Err(CliError::Command { status: SKIPPED }),
        (true, []) | (false, [_, ..]) => Ok(()),
    }
}

fn failure(message: &str) -> CliError {
    write_stderr(&format!("hivemind: {message}"));
    CliError::Command { status: FAILED }
}

/// Returns whether this host has created the key.
async fn claim(server: &ServerArgs, args: &OnceArgs, printer: &Printer) -> Result<bool, CliError> {
    let OnceArgs { key, ttl, .. } = args;
    if *ttl < Duration::from_secs(1) {
        return Err(CliError::Usage("--ttl must be at least 1s".to_owned()));
    }
    let client = ApiClient::new(server, printer)?.with_region(args.region.as_ref());
    let region = client.library()?;
    let host = hivemind_base::net::host_name();
    let record = NewRecord {
        expected: Some(Revision(0)),
        lifetime_ms: Some(u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX)),
        ..NewRecord::new(key.clone(), host.into())
    };
    let table = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    // The client retries a lost response with the same id, so its own key is never a conflict.
    match region.write(&table, vec![record]).await {
        Ok(_) => return Ok(true),
        Err(error) if error.kind() == ApiErrorKind::Changed => {}
        Err(error) => return Err(error.into()),
    }
    // Without a record, the winner's key has just expired.
    if let Some(found) = region.get(key.as_str()).await? {
        if found.expires.is_none() {
            return Err(CliError::Refused(format!(
                "the key {key} has no TTL, so no host would ever run the job; delete it, or choose another key"
            )));
        }
        // cron sends a mail for any output.
        if args.command.is_empty() {
            let winner = String::from_utf8_lossy(&found.body);
            printer.note(&format!("{} has claimed {key}", Printable(&winner)));
        }
    }
    Ok(false)
}
