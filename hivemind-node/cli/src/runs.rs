//! `hivemind runs`: lists, shows and cancels runs, and prints their output.

use hivemind_api::model::{CancelBody, HostMethod, PossibleTarget, PossibleTargets, Run, RunRef, RunTarget, RunTargetState, Runs};
use hivemind_core::time::Timestamp;
use hivemind_server::rfc3339;

use super::client::{ApiClient, url_encode};
use super::error::CliError;
use super::printer::{Printer, table};
use super::role_list::{REGIONS, regions_in, roles_in, table_with_regions};
use super::run_args::{RunsArgs, RunsSubcommand};
use super::run_follower::{POLL_INTERVAL, ReadPosition, RunState, follow_run, has_ended, read_output, state_text};

/// A list shows this many characters of a command.
const MAX_COMMAND_CHARACTERS: usize = 60;

pub(super) async fn runs(client: ApiClient, args: &RunsArgs, printer: &Printer) -> Result<(), CliError> {
    match &args.subcommand {
        None => list(&client, args, printer).await,
        Some(RunsSubcommand::Show { id }) => printer.data(&RunState::load(&client, id).await?, describe),
        Some(RunsSubcommand::Logs { id, host: None }) => follow_run(client, id, false, printer).await,
        Some(RunsSubcommand::Logs { id, host: Some(host) }) => logs(&client, id, host, printer).await,
        Some(RunsSubcommand::Cancel { id, force }) => cancel(&client, id, *force, printer).await,
        Some(RunsSubcommand::Hosts { host }) => hosts(&client, host.as_deref(), printer).await,
    }
}

/// The command as it was typed.
fn command_text(run: &Run) -> String {
    let is_plain = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "-_./=:,+@%".contains(c));
    let words = run.arguments.iter().map(|word| if is_plain(word) { word.clone() } else { format!("'{}'", word.replace('\'', r"'\''")) });
    let method = (run.method != hivemind_core::wire::run::SHELL_COMMAND).then(|| format!("({})", run.method));
    method.into_iter().chain(words).collect::<Vec<_>>().join(" ")
}

fn counts(run: &Run) -> String {
    let waiting = run.targets - run.succeeded - run.failed - run.active;
    let counts = [(run.succeeded, "succeeded"), (run.failed, "without success"), (run.active, "running"), (waiting, "waiting")];
    counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, name)| format!("{count} {name}")).collect::<Vec<_>>().join(", ")
}

async fn list(client: &ApiClient, args: &RunsArgs, printer: &Printer) -> Result<(), CliError> {
    let mut all = Runs { runs: Vec::new(), next: Some(0) };
    while let Some(after) = all.next.filter(|_| all.runs.len() < args.last) {
        let limit = (args.last - all.runs.len()).min(1000);
        let page: Runs = client.get(&format!("/api/v1/runs?filter={}&after={after}&limit={limit}", url_encode(&args.filter))).await?;
        all.runs.extend(page.runs);
        all.next = page.next;
    }
    let row = |run: &Run| {
        let mut command = command_text(run);
        if let Some((end, _)) = command.char_indices().nth(MAX_COMMAND_CHARACTERS) {
            command.replace_range(end.., "…");
        }
        vec![run.id.clone(), rfc3339(Timestamp(run.time_ms)), run.author.clone(), counts(run), command]
    };
    printer.data(&all, |all| table(&["ID", "SENT", "BY", "HOSTS", "COMMAND"], &all.runs.iter().rev().map(row).collect::<Vec<_>>()))
}

fn describe(state: &RunState) -> String {
    let run = &state.run;
    let is_waiting = run.succeeded + run.failed + run.active < run.targets;
    let facts = [
        ("run", Some(run.id.clone())),
        ("command", Some(command_text(run))),
        ("subject", Some(format!("HOST.command.{}.{}", run.method, run.domain))),
        ("user", run.user.clone()),
        ("folder", run.folder.clone()),
        ("env", Some(run.variables.join(", ")).filter(|names| !names.is_empty())),
        ("sent", Some(format!("{} by {}", rfc3339(Timestamp(run.time_ms)), run.author))),
        ("key", Some(run.key.clone())),
        ("expires", is_waiting.then(|| rfc3339(Timestamp(run.expires_ms)))),
        ("stopped", run.cancelled.clone()),
        ("hosts", Some(counts(run))),
    ];
    let facts: String = facts.into_iter().filter_map(|(name, value)| Some(format!("{name:8} {}\n", value?))).collect();
    let row = |target: &RunTarget| {
        let reachable = state.unreachable.as_ref().map_or("unknown", |_| if state.is_unreachable(&target.host) { "no" } else { "yes" });
        let excerpt =
            target.output.as_ref().map(|output| output.excerpt.trim_end_matches(r"\n").to_owned()).filter(|text| !text.is_empty());
        let blocker = target.waits_for.as_ref().map(|id| format!("must end run {id} first"));
        let detail: Vec<String> = [blocker, target.reason.clone(), excerpt].into_iter().flatten().collect();
        let output = target.output.as_ref().map(|output| format!("{} B", output.bytes)).unwrap_or_default();
        vec![target.host.clone(), state_text(target), rfc3339(Timestamp(target.since_ms)), reachable.to_owned(), output, detail.join("; ")]
    };
    let rows: Vec<_> = state.targets.values().map(row).collect();
    format!("{facts}\n{}", table(&["HOST", "STATE", "SINCE", "REACHABLE", "OUTPUT", "DETAIL"], &rows))
}

/// Prints the exact output of one host, until its command has ended.
async fn logs(client: &ApiClient, id: &str, host: &str, printer: &Printer) -> Result<(), CliError> {
    let (mut state, mut position) = (RunState::load(client, id).await?, ReadPosition::default());
    loop {
        let unknown = || CliError::Refused(format!("{host} is not a target of the run; `hivemind runs show {id}` lists them"));
        let target = state.targets.get(host).ok_or_else(unknown)?;
        let has_started = target.output.is_some() || matches!(target.state, RunTargetState::Running | RunTargetState::Interrupted);
        if !has_started && (has_ended(target) || state.is_unreachable(host)) {
            return Err(CliError::Refused(format!("the command has not started on {host}; its state is {}", state_text(target))));
        }
        let mut has_more = has_started;
        while has_more {
            let bytes;
            (bytes, has_more) = read_output(client, &state.run.id, host, position.offset).await?;
            position.advance(&bytes);
            if !bytes.is_empty() {
                printer.content(&bytes)?;
            }
        }
        if position.differs_from(target) {
            return Err(CliError::Refused(format!("this output does not have the hash that {host} has reported; it may be incomplete")));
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

async fn cancel(client: &ApiClient, id: &str, force: bool, printer: &Printer) -> Result<(), CliError> {
    let run: RunRef = client.post(&format!("/api/v1/runs/{}/cancel", url_encode(id)), &CancelBody { force }).await?;
    let state = RunState::load(client, &run.id).await.ok();
    printer.result(&run, |RunRef { id }| match state.as_ref().map(|state| (&state.run.cancelled, state.run.active)) {
        Some((None, _)) => format!("run {id} had ended already\n"),
        Some((Some(_), 1..)) => format!("cancelled run {id}; `hivemind runs show {id}` shows when its commands have stopped\n"),
        Some((Some(_), 0)) | None => format!("cancelled run {id}\n"),
    })
}

async fn hosts(client: &ApiClient, only: Option<&str>, printer: &Printer) -> Result<(), CliError> {
    let mut all = PossibleTargets { hosts: Vec::new() };
    loop {
        let after = all.hosts.last().map(|last| format!("?after={}", url_encode(&last.name))).unwrap_or_default();
        let page: PossibleTargets = client.get(&format!("/api/v1/targets{after}")).await?;
        if page.hosts.is_empty() {
            break;
        }
        all.hosts.extend(page.hosts);
    }
    let Some(name) = only else {
        let row = |host: &PossibleTarget| {
            let methods: Vec<&str> = host.methods.iter().map(|method| method.name.as_str()).collect();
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
        let headers = ["HOST", "REACHABLE", "ROLES", REGIONS, "SERVICES", "LABELS", "METHODS"];
        return printer.data(&all, |all| table_with_regions(&headers, all.hosts.iter().map(row).collect()));
    };
    let unknown = || CliError::Refused(format!("no host `{name}` was admitted; `hivemind runs hosts` lists all"));
    let row = |method: &HostMethod| vec![method.name.clone(), method.summary.clone(), method.keys.join(",")];
    let host = all.hosts.iter().find(|host| host.name == name).ok_or_else(unknown)?;
    printer.data(host, |host| table(&["METHOD", "SUMMARY", "KEYS"], &host.methods.iter().map(row).collect::<Vec<_>>()))
}
