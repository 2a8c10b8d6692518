//! `hivemind runs`: lists, shows, retries and cancels runs, and prints their output.

use std::io::{self, IsTerminal as _};

use clap::{Args, Subcommand};
use hivemind_api::command_text::command_text;
use hivemind_api::model::{
    CancelBody, HostMethod, PossibleTarget, Run, RunRef, RunTarget, RunTargetState, Runs,
};
use hivemind_api::rfc3339;
use hivemind_api::text_table::table;
use hivemind_client::internal::percent_encoded;
use hivemind_core::size_text;
use hivemind_core::time::Timestamp;

use super::output_lines::OutputLines;
use super::retry::{RetryArgs, retry};
use super::run_follower::{MAX_WAITING_BYTES, POLL_INTERVAL, follow_run};
use super::run_output::{ReadPosition, read_output};
use super::run_state::{RunState, count_list, has_ended, state_text, unsuccessful_counts};
use crate::cluster::role_list::{REGIONS, regions_in, roles_in, table_with_regions};
use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_described;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct RunsArgs {
    #[command(subcommand)]
    pub subcommand: Option<RunsSubcommand>,
    /// Which runs to list.
    #[command(flatten)]
    pub list: ListArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ListArgs {
    /// Only runs with a command whose subject matches, such as 'web1.command.>'
    #[arg(long, value_name = "FILTER", default_value = ">")]
    pub filter: String,
    /// Number of runs to list
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub last: usize,
}

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum RunsSubcommand {
    /// List the last runs
    #[command(after_help = "Example:\n  hivemind runs list")]
    List(ListArgs),
    /// Show a run with the state of each host
    #[command(after_help = "Example:\n  hivemind runs show 1.4711")]
    Show {
        /// Id of the run
        id: String,
    },
    /// Print the output of one host until its command ends. Without a host: of all hosts, as
    /// `hivemind run` does
    #[command(after_help = "Example:\n  hivemind runs logs 1.4711 web3")]
    Logs {
        /// Id of the run
        id: String,
        /// Name of the host
        host: Option<String>,
    },
    /// Cancel a run: stop its running commands, and start no new ones
    #[command(after_help = "Example:\n  hivemind runs cancel 1.4711")]
    Cancel {
        /// Id of the run
        id: String,
        /// Do not wait for hosts that are not reachable. They count as interrupted, although their
        /// command may go on
        #[arg(long)]
        force: bool,
    },
    /// Run the same command again on the hosts where it did not succeed
    #[command(after_help = "Example:\n  hivemind runs retry 1.4711")]
    Retry(RetryArgs),
    /// List all admitted hosts with their labels and methods
    #[command(after_help = "Example:\n  hivemind runs hosts web1")]
    Hosts {
        /// Describe the methods of this host, and the keys that may use them
        host: Option<String>,
    },
}

pub(crate) async fn runs(
    client: ApiClient,
    args: &RunsArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    match &args.subcommand {
        None => list(&client, &args.list, printer).await,
        Some(RunsSubcommand::List(args)) => list(&client, args, printer).await,
        Some(RunsSubcommand::Show { id }) => {
            printer.data(&RunState::load(&client, id).await?, describe)
        }
        Some(RunsSubcommand::Logs { id, host: None }) => {
            follow_run(client, id, false, printer).await
        }
        Some(RunsSubcommand::Logs {
            id,
            host: Some(host),
        }) => logs(&client, id, host, printer).await,
        Some(RunsSubcommand::Cancel { id, force }) => cancel(&client, id, *force, printer).await,
        Some(RunsSubcommand::Retry(args)) => retry(client, args, printer).await,
        Some(RunsSubcommand::Hosts { host }) => hosts(&client, host.as_deref(), printer).await,
    }
}

fn counts(run: &Run) -> String {
    let waiting = run.targets - run.succeeded - run.failed - run.active;
    let mut counts = vec![(run.succeeded, "succeeded")];
    counts.extend(unsuccessful_counts(run));
    counts.extend([(run.active, "running"), (waiting, "waiting")]);
    count_list(counts)
}

async fn list(client: &ApiClient, args: &ListArgs, printer: &Printer) -> Result<(), CliError> {
    let mut all = Runs {
        runs: Vec::new(),
        next: Some(0),
    };
    while let Some(after) = all.next
        && all.runs.len() < args.last
    {
        let limit = (args.last - all.runs.len()).min(1000);
        let page: Runs = client
            .get(&format!(
                "/api/v1/runs?filter={}&after={after}&limit={limit}",
                percent_encoded(&args.filter)
            ))
            .await?;
        all.runs.extend(page.runs);
        all.next = page.next;
    }
    let row = |run: &Run| {
        let rollout = match &run.rollout {
            Some(service) => match &run.release {
                Some(release) => format!("[rollout of {service} {release}] "),
                None => format!("[rollout of {service}] "),
            },
            None if run.reboot => "[reboot] ".to_owned(),
            None => String::new(),
        };
        vec![
            run.id.clone(),
            rfc3339(Timestamp(run.time_ms)),
            run.author.clone(),
            counts(run),
            rollout + &without_middle(&command_text(&run.method, &run.arguments)),
        ]
    };
    printer.data(&all, |all| {
        table(
            &["ID", "SENT", "BY", "HOSTS", "COMMAND"],
            all.runs.iter().rev().map(row),
        )
    })
}

fn describe(state: &RunState) -> String {
    let run = &state.run;
    let is_waiting = run.succeeded + run.failed + run.active < run.targets;
    let facts = [
        ("run", Some(run.id.clone())),
        ("command", Some(command_text(&run.method, &run.arguments))),
        ("rollout", state.run.rollout.clone()),
        ("release", state.run.release.clone()),
        ("replace", state.run.replace.then(|| "yes".to_owned())),
        ("reboot", state.run.reboot.then(|| "yes".to_owned())),
        (
            "file",
            state.run.file.as_ref().map(|file| {
                format!(
                    "{}, {}, SHA-256 {}",
                    file.name,
                    size_text::format(file.bytes),
                    file.sha256
                )
            }),
        ),
        (
            "subject",
            Some(format!("HOST.command.{}.{}", run.method, run.domain)),
        ),
        ("user", run.user.clone()),
        ("folder", run.folder.clone()),
        (
            "env",
            Some(run.variables.join(", ")).filter(|names| !names.is_empty()),
        ),
        (
            "sent",
            Some(format!(
                "{} by {}",
                rfc3339(Timestamp(run.time_ms)),
                run.author
            )),
        ),
        ("key", Some(run.key.clone())),
        (
            "expires",
            is_waiting.then(|| rfc3339(Timestamp(run.expires_ms))),
        ),
        ("stopped", run.cancelled.clone()),
        ("hosts", Some(counts(&state.run))),
    ];
    let facts: String = facts
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name:8} {}\n", value?)))
        .collect();
    let row = |target: &RunTarget| {
        let reachable = state.unreachable.as_ref().map_or("unknown", |_| {
            if state.is_unreachable(&target.host) {
                "no"
            } else {
                "yes"
            }
        });
        let excerpt = target
            .output
            .as_ref()
            .map(|output| output.excerpt.trim_end_matches(r"\n").to_owned())
            .filter(|text| !text.is_empty());
        let blocker = target
            .waits_for
            .as_ref()
            .map(|id| format!("must end run {id} first"));
        let detail: Vec<String> = [
            blocker,
            state.file_progress(target),
            target.reason.clone(),
            excerpt,
        ]
        .into_iter()
        .flatten()
        .collect();
        let output = target
            .output
            .as_ref()
            .map(|output| format!("{} B", output.bytes))
            .unwrap_or_default();
        vec![
            target.host.clone(),
            state_text(target),
            rfc3339(Timestamp(target.since_ms)),
            reachable.to_owned(),
            output,
            detail.join("; "),
        ]
    };
    let rows: Vec<_> = state.targets.values().map(row).collect();
    format!(
        "{facts}\n{}",
        table(
            &["HOST", "STATE", "SINCE", "REACHABLE", "OUTPUT", "DETAIL"],
            rows
        )
    )
}

/// Prints the exact output of one host, until its command has ended.
async fn logs(client: &ApiClient, id: &str, host: &str, printer: &Printer) -> Result<(), CliError> {
    let mut state = RunState::load(client, id).await?;
    let mut position = ReadPosition::default();
    let mut lines = OutputLines::default();
    let is_terminal = io::stdout().is_terminal();
    loop {
        let unknown = || {
            CliError::Refused(format!(
                "{host} is not a target of the run; `hivemind runs show {id}` lists them"
            ))
        };
        let target = state.targets.get(host).ok_or_else(unknown)?;
        let has_started = target.output.is_some()
            || matches!(
                target.state,
                RunTargetState::Running | RunTargetState::Interrupted
            );
        if !has_started && (has_ended(target) || state.is_unreachable(host)) {
            return Err(CliError::Refused(format!(
                "the command has not started on {host}; its state is {}",
                state_text(target)
            )));
        }
        let mut has_more = has_started;
        while has_more {
            let part = read_output(
                client,
                &state.run.id,
                host,
                position.offset,
                state.is_output_kept(target),
            )
            .await?;
            position.advance(&part, host, printer);
            has_more = part.has_more;
            if is_terminal {
                printer.text(&lines.add(&part.bytes, MAX_WAITING_BYTES, ""))?
            } else {
                printer.content(&part.bytes)?
            }
        }
        if has_ended(target) {
            printer.text(&lines.take(""))?;
        }
        if position.differs_from(target) {
            return Err(CliError::Refused(format!(
                "this output does not have the hash that {host} has reported; it may be incomplete"
            )));
        }
        if has_ended(target) {
            return Ok(());
        }
        tokio::select! {
            updated = state.update(client, POLL_INTERVAL) => updated?,
            () = printer.closed() => return Ok(()),
        }
    }
}

async fn cancel(
    client: &ApiClient,
    id: &str,
    force: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let run: RunRef = client
        .post(
            &format!("/api/v1/runs/{}/cancel", percent_encoded(id)),
            &CancelBody { force },
        )
        .await?;
    let state = RunState::load(client, &run.id).await.ok();
    printer.result(&run, |RunRef { id }| {
        match state
            .as_ref()
            .map(|state| (&state.run.cancelled, state.run.active))
        {
            Some((None, _)) => format!("run {id} had ended already\n"),
            Some((Some(_), 1..)) => {
                format!("cancelled run {id}; `hivemind runs show {id}` shows when its commands have stopped\n")
            }
            Some((Some(_), 0)) | None => format!("cancelled run {id}\n"),
        }
    })
}

async fn hosts(client: &ApiClient, only: Option<&str>, printer: &Printer) -> Result<(), CliError> {
    let all = fetch_described(client).await?;
    let Some(name) = only else {
        let row = |host: &PossibleTarget| {
            let methods: Vec<&str> = host
                .methods
                .iter()
                .map(|method| method.name.as_str())
                .collect();
            let reachable = if host.reachable { "yes" } else { "no" }.to_owned();
            vec![
                host.name.clone(),
                reachable,
                roles_in(&host.roles),
                regions_in(&host.roles),
                host.services.join(","),
                host.labels.join(","),
                methods.join(","),
            ]
        };
        let headers = [
            "HOST",
            "REACHABLE",
            "ROLES",
            REGIONS,
            "SERVICES",
            "LABELS",
            "METHODS",
        ];
        return printer.data(&all, |all| {
            table_with_regions(&headers, all.hosts.iter().map(row).collect())
        });
    };
    let unknown = || {
        CliError::Refused(format!(
            "no host `{name}` was admitted; `hivemind runs hosts` lists all"
        ))
    };
    let row = |method: &HostMethod| {
        vec![
            method.name.clone(),
            method.summary.clone(),
            method.keys.join(","),
        ]
    };
    let host = all
        .hosts
        .iter()
        .find(|host| host.name == name)
        .ok_or_else(unknown)?;
    printer.data(host, |host| {
        table(&["METHOD", "SUMMARY", "KEYS"], host.methods.iter().map(row))
    })
}

/// The end of a long command often names what it deploys.
fn without_middle(command: &str) -> String {
    const KEPT: usize = 30;
    let chars: Vec<char> = command.replace('\n', " ").chars().collect();
    if chars.len() <= 2 * KEPT {
        return String::from_iter(chars);
    }
    let (start, end) = (&chars[..KEPT], &chars[chars.len() - KEPT..]);
    start.iter().chain(&['…']).chain(end).collect()
}
