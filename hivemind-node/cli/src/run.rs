//! `hivemind run`: selects hosts, signs a command for them, and sends it.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{RunBody, RunRef, SelectedTargets, SelectorBody};
use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::wire::codec;
use hivemind_core::wire::host_selector::HostSelector;
use hivemind_core::wire::run::{RunSpec, SHELL_COMMAND};
use hivemind_runtime::runs::input::add_input;

use super::client::ApiClient;
use super::error::CliError;
use super::printer::Printer;
use super::run_args::RunArgs;
use super::run_follower::{follow_run, name_list};
use super::system_clock::wall_time;
use super::terminal_input::confirm;
use super::{run_input, signing_key};

/// The default expiry of a run whose hosts take turns.
const ROLLING_EXPIRY: Duration = Duration::from_hours(24);
/// How often the run is sent if the response is lost. The cluster recognizes it.
const ATTEMPTS: usize = 3;

pub(super) async fn run(client: ApiClient, args: &RunArgs, printer: &Printer) -> Result<(), CliError> {
    if args.dry_run {
        let selected = select(&client, args).await?;
        return printer.data(&selected, |selected| selected.targets.iter().map(|host| format!("{host}\n")).collect());
    }
    let mut spec = spec_of(args);
    let check = |spec: &RunSpec| spec.check().map_err(|error| CliError::Usage(error.to_string()));
    check(&spec)?;
    let key = signing_key::load(&args.key)?;
    if args.stdin {
        if args.method.as_str() != SHELL_COMMAND {
            return Err(CliError::Usage(format!("only the method {SHELL_COMMAND} takes --stdin; pass the data as arguments")));
        }
        add_input(&mut spec, &run_input::read(printer)?);
        check(&spec)?;
    }
    let SelectedTargets { cluster, targets, admitted } = select(&client, args).await?;
    let is_named = !args.on.is_empty() && args.on.iter().all(|name| !name.contains(['*', '?']));
    if targets.len() == admitted as usize && !is_named && !args.all {
        if !io::stdin().is_terminal() {
            return Err(CliError::Usage(format!("all {admitted} hosts of the cluster match; pass --all if you mean that")));
        }
        printer.note(&format!("this runs on all {admitted} hosts of the cluster"));
        confirm(false, printer)?;
    }
    let is_input_settled = args.stdin || run_input::confirm_unread(printer)?;
    // The node must not get a signature for other hosts than the operator has named.
    let selector = HostSelector::named(&args.on);
    let names: Option<Vec<NodeName>> = targets.iter().map(|name| NodeName::new(name).ok().filter(|_| selector.allows_name(name))).collect();
    let (names, cluster) = names
        .zip(u64::from_str_radix(&cluster, 16).ok())
        .ok_or_else(|| CliError::Refused(format!("{client} answered with hosts that do not match --on; do not trust this node")))?;
    let signed = STANDARD.encode(codec::encode(&key.sign(spec, &names, ClusterId(cluster), wall_time())));
    let body = RunBody { signed, targets };
    let mut sent: Result<RunRef, CliError> = client.post("/api/v1/runs", &body).await;
    for _ in 1..ATTEMPTS {
        if let Err(CliError::ResultUnknown(first)) = sent {
            sent = client.post("/api/v1/runs", &body).await.map_err(|_| CliError::ResultUnknown(first));
        }
    }
    let run = sent?;
    let result = if args.detach {
        printer.result(&run, |run| format!("{}\n", run.id))
    } else {
        printer.note(&format!("run {} on {}", run.id, name_list(body.targets.iter().map(String::as_str))));
        follow_run(client, &run.id, args.wait, printer).await
    };
    // A slow program may have filled the pipe meanwhile.
    if !is_input_settled {
        run_input::warn_if_waiting(printer);
    }
    result
}

async fn select(client: &ApiClient, args: &RunArgs) -> Result<SelectedTargets, CliError> {
    let body =
        SelectorBody { names: args.on.clone(), roles: args.role.clone(), services: args.service.clone(), labels: args.label.clone() };
    if body == SelectorBody::default() && !args.all {
        return Err(CliError::Usage("select hosts with --on, --role, --service or --label, or pass --all".to_owned()));
    }
    client.query("/api/v1/targets/select", &body).await
}

fn spec_of(args: &RunArgs) -> RunSpec {
    let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let mut spec = RunSpec::new(args.method.clone(), &args.command);
    (spec.domain, spec.user, spec.folder, spec.environment) =
        (args.domain.clone(), args.user.clone(), args.folder.clone(), args.env.clone());
    (spec.max_output, spec.max_memory, spec.max_file_size) = (args.max_output, args.max_memory, args.max_file_size);
    (spec.max_processes, spec.timeout_ms, spec.retries) = (args.max_processes, ms(args.timeout), args.retry);
    (spec.at_once, spec.stop_after) = (args.at_once.unwrap_or(0), args.stop_after.unwrap_or(0));
    spec.expires_ms = args.expires.or(args.at_once.map(|_| ROLLING_EXPIRY)).map_or(spec.expires_ms, ms);
    spec
}
