//! `hivemind run`: selects hosts, signs a command for them, and sends it.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use hivemind_api::model::{RunBody, RunRef, SelectedTargets, SelectorBody};
use hivemind_core::duration_text::milliseconds;
use hivemind_core::duration_text::parse as parse_duration;
use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::size_text;
use hivemind_core::wire::codec;
use hivemind_core::wire::host_selector::{HostSelector, SITE_LABEL};
use hivemind_core::wire::run::{
    DEFAULT_DOMAIN, MAX_TARGETS, MethodName, RunSpec, SHELL_COMMAND, SignedRun,
};
use hivemind_runtime::runs::input::add_input;

use super::rollout::{Instances, RolloutArgs};
use super::run_follower::follow_run;
use super::run_order::note_order;
use super::run_state::{RunState, name_list};
use super::signing_key::SigningKeyArgs;
use super::{command_line, reboot, run_file, run_input, signing_key};
use crate::connection::client::ApiClient;
use crate::connection::features::require_newest_feature;
use crate::error::CliError;
use crate::system_clock::wall_time;
use crate::terminal::input::confirm;
use crate::terminal::printer::Printer;
use crate::value_parsers::Share;

/// The default expiry of a run whose hosts take turns, or fetch a file.
const LONG_EXPIRY: Duration = Duration::from_hours(24);
/// With a lower limit, the user has probably forgotten the unit.
const MIN_USEFUL_MEMORY: u64 = 1 << 20;

#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Targets")]
pub(crate) struct RunArgs {
    /// Hosts by name. `*` stands for any text, and `?` for one character
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub on: Vec<String>,
    /// Only hosts with one of these roles
    #[arg(long, value_name = "ROLE", value_delimiter = ',')]
    pub role: Vec<String>,
    /// Only hosts that publish one of these services
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub service: Vec<String>,
    /// Only hosts in one of these sites
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub site: Vec<String>,
    /// Only hosts with all these labels
    #[arg(long, value_name = "LABEL", value_delimiter = ',')]
    pub label: Vec<String>,
    /// Do not ask if all hosts match. Without other conditions: all hosts
    #[arg(long)]
    pub all: bool,
    /// Print the hosts that match, and run nothing
    #[arg(long)]
    pub dry_run: bool,
    /// At most this many hosts run the command at the same time. To reboot hosts one by one, use
    /// --reboot instead
    #[arg(long, value_name = "N|N%", value_parser = Share::parse, help_heading = "Run")]
    pub at_once: Option<Share>,
    /// Do not start on more hosts after this many have failed
    #[arg(long, value_name = "N|N%", value_parser = Share::parse, help_heading = "Run")]
    pub stop_after: Option<Share>,
    /// A host that has not started after this time never does. Default: 10m, or 1d with --at-once,
    /// --rollout, --reboot or --file
    #[arg(long, value_name = "TIME", value_parser = parse_duration, help_heading = "Run")]
    pub expires: Option<Duration>,
    /// Start the command again, up to N times, if a crash of its host interrupts it
    #[arg(long, value_name = "N", num_args = 0..=1, default_value_t = 0, default_missing_value = "1", help_heading = "Run")]
    pub retry: u8,
    /// Let the voters keep the last 64 KiB of each host's output, so that it can be read while the
    /// host is away
    #[arg(long, help_heading = "Run")]
    pub keep_output: bool,
    /// The service to drain for the command.
    #[command(flatten)]
    pub rollout: RolloutArgs,
    /// How long to follow the run.
    #[command(flatten)]
    pub follow: FollowArgs,
    /// The signing key.
    #[command(flatten, next_help_heading = None::<&str>)]
    pub key: SigningKeyArgs,
    /// Method that handles the command. `hivemind runs hosts` lists those of each host
    #[arg(long, value_name = "NAME", default_value = SHELL_COMMAND, value_parser = parse_method_name, help_heading = "Command")]
    pub method: MethodName,
    /// What the command is about. A host runs the commands of one method and domain one after the
    /// other
    #[arg(long, value_name = "NAME", default_value = DEFAULT_DOMAIN, value_parser = parse_method_name, help_heading = "Command")]
    pub domain: MethodName,
    /// Run this file of this machine, up to 63 KiB, with the interpreter in its first line or else
    /// sh
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with = "method",
        help_heading = "Command"
    )]
    pub script: Option<PathBuf>,
    /// Send this file of this machine, up to 256 MiB. The command finds it at $HIVEMIND_FILE
    #[arg(long, value_name = "PATH", help_heading = "Command")]
    pub file: Option<PathBuf>,
    /// User that runs the program
    #[arg(long, value_name = "NAME", help_heading = "Command")]
    pub user: Option<String>,
    /// Directory in which it runs. Default: /
    #[arg(long, value_name = "PATH", help_heading = "Command")]
    pub folder: Option<String>,
    /// An environment variable
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_variable, help_heading = "Command")]
    pub env: Vec<(String, String)>,
    /// Send the standard input, up to 32 KiB, to the program on each host
    #[arg(long, help_heading = "Command")]
    pub stdin: bool,
    /// Run even if the standard input has data, and leave that unread, as in a loop over lines
    #[arg(long, conflicts_with = "stdin", help_heading = "Command")]
    pub no_stdin: bool,
    /// Pass `&&` or `||` to the program as an argument
    #[arg(long, help_heading = "Command")]
    pub literal: bool,
    /// Stop the command after this time
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = parse_duration, help_heading = "Command")]
    pub timeout: Duration,
    /// Output that each host keeps. Beyond it, the middle is left out, and the command goes on
    #[arg(long, value_name = "SIZE", default_value = "16MiB", value_parser = size_text::parse, help_heading = "Command")]
    pub max_output: u64,
    /// Memory that each of its processes can allocate, such as 512M
    #[arg(long, value_name = "SIZE", value_parser = size_text::parse, help_heading = "Command")]
    pub max_memory: Option<u64>,
    /// Size of each file that it writes
    #[arg(long, value_name = "SIZE", value_parser = size_text::parse, help_heading = "Command")]
    pub max_file_size: Option<u64>,
    /// Number of its processes and threads. The system does not limit those of root
    #[arg(long, value_name = "N", help_heading = "Command")]
    pub max_processes: Option<u64>,
    /// The program and its arguments, or the arguments of the script or method. No shell interprets
    /// them
    #[arg(last = true)]
    pub command: Vec<String>,
}

// How long the CLI follows a run that it has sent.
#[derive(Clone, Debug, Args)]
pub(crate) struct FollowArgs {
    /// Print the id of the run, and do not wait for it
    #[arg(long, conflicts_with = "wait", help_heading = "Run")]
    pub detach: bool,
    /// Also wait for hosts that are not reachable
    #[arg(long, help_heading = "Run")]
    pub wait: bool,
}

pub(crate) async fn run(
    client: ApiClient,
    args: &RunArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    if args.dry_run {
        let selected = select(&client, args, printer).await?;
        return printer.data(&selected, |selected| {
            selected
                .targets
                .iter()
                .map(|host| format!("{host}\n"))
                .collect()
        });
    }
    let mut spec = spec_of(args);
    if let Some(file) = &args.script {
        spec.arguments = command_line::of_script(file, &args.command)?;
    }
    if args.script.is_none() && args.method.as_str() == SHELL_COMMAND {
        check_command(args, printer)?;
    }
    if let Some(bytes) = args.max_memory.filter(|bytes| *bytes < MIN_USEFUL_MEMORY) {
        printer.note(&format!(
            "warning: hardly any program starts with --max-memory of {}; add a unit: 512M",
            size_text::format(bytes)
        ));
    }
    check_reboot_options(args, printer)?;
    let check = |spec: &RunSpec| {
        spec.check()
            .map_err(|error| CliError::Usage(error.to_string()))
    };
    check(&spec)?;
    let key = signing_key::load(&args.key)?;
    if args.rollout.release.is_some() {
        require_newest_feature(&client, "--release").await?;
    }
    if args.stdin {
        if args.method.as_str() != SHELL_COMMAND {
            return Err(CliError::Usage(format!(
                "only the method {SHELL_COMMAND} takes --stdin; pass the data as arguments"
            )));
        }
        add_input(&mut spec, &run_input::read(printer)?);
        check(&spec)?;
    }
    let upload = run_file::open(args.file.as_deref()).await?;
    let selected = select(&client, args, printer).await?;
    confirm_all_hosts(&selected, args, printer)?;
    let may_lose_input = may_lose_input(args);
    if may_lose_input {
        run_input::refuse_unsent().await?;
    }
    let (names, cluster) = verified_targets(&client, &selected, args)?;
    spec.at_once = args
        .at_once
        .map_or(spec.at_once, |share| share.of(names.len()));
    spec.stop_after = args
        .stop_after
        .map_or(spec.stop_after, |share| share.of(names.len()));
    if let Some(rollout) = spec.rollout.as_mut().filter(|rollout| rollout.reboots) {
        rollout.last_host = reboot::own_host(&client)
            .await?
            .filter(|own| names.contains(own));
        if let Some(own) = &rollout.last_host {
            printer.note(&format!(
                "{own} goes last; if you lose this terminal, the run goes on, and `hivemind runs` shows its result"
            ));
        }
    }
    if let Some(upload) = upload {
        spec.file = Some(run_file::send(&client, upload, printer).await?);
    }
    let run = key.sign(spec, &names, cluster, wall_time());
    send(client, &run, &names, &args.follow, printer).await?;
    if may_lose_input {
        run_input::report_late()?;
    }
    Ok(())
}

/// Whether there is a command, and no option says what the standard input is for.
fn may_lose_input(args: &RunArgs) -> bool {
    let is_bare_reboot = args.rollout.reboot && args.command.is_empty() && args.script.is_none();
    let mut files = [&args.script, &args.file, &args.key.signing_key_file]
        .into_iter()
        .flatten();
    !(args.stdin || args.no_stdin || is_bare_reboot || files.any(|file| run_input::is_at(file)))
}

/// Refuses a program and arguments that would do harm which the user may not expect.
fn check_command(args: &RunArgs, printer: &Printer) -> Result<(), CliError> {
    const SHELL_ADVICE: &str = "for a shell, write `-- sh -c '…'`, or use --script";
    if !args.literal {
        // `rm -r old '&&' ls /srv` would delete /srv.
        if let Some(separator) = command_line::separator(&args.command) {
            return Err(CliError::Usage(format!(
                "nothing was run, because the program would get `{separator}` and the next command as its arguments; {SHELL_ADVICE}; pass --literal if you mean that"
            )));
        }
        if let Some(operator) = command_line::redirection(&args.command) {
            printer.note(&format!(
                "the program gets `{operator}` as an argument; {SHELL_ADVICE}"
            ));
        }
    }
    if reboot::is_reboot_command(&args.command) && !args.rollout.allow_outage {
        let reason = if args.rollout.reboot {
            "--reboot reboots each host after the command; leave the reboot out of the command"
        } else {
            "this command reboots hosts without a drain, and the run does not wait for them; use --reboot instead"
        };
        return Err(CliError::Usage(format!(
            "nothing was run, because {reason}, or pass --allow-outage"
        )));
    }
    Ok(())
}

fn check_reboot_options(args: &RunArgs, printer: &Printer) -> Result<(), CliError> {
    if !args.rollout.reboot {
        return Ok(());
    }
    if args.at_once.is_some_and(|share| share.of(MAX_TARGETS) != 1) {
        return Err(CliError::Usage(
            "--reboot takes one host at a time; leave out --at-once".to_owned(),
        ));
    }
    if args.retry > 0 {
        printer.note("warning: --retry has no effect, because a turn reboots at most once");
    }
    Ok(())
}

/// Asks for confirmation if the run reaches all hosts, and the options do not show that intent.
fn confirm_all_hosts(
    selected: &SelectedTargets,
    args: &RunArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let admitted = selected.admitted;
    let is_named = !args.on.is_empty() && args.on.iter().all(|name| !name.contains(['*', '?']));
    // A small cluster runs its service on all hosts. With its default limits, a rollout stops at
    // the first that fails.
    let is_careful =
        args.rollout.rollout.is_some() && args.at_once.is_none() && args.stop_after.is_none();
    if selected.targets.len() == admitted as usize && !is_named && !is_careful && !args.all {
        if !io::stdin().is_terminal() {
            return Err(CliError::Usage(format!(
                "all {admitted} hosts of the cluster match; pass --all if you mean that"
            )));
        }
        printer.note(&format!("this runs on all {admitted} hosts of the cluster"));
        confirm(false, printer)?;
    }
    Ok(())
}

/// Checks the node's selection: it must not get a signature for hosts that `--on` excludes.
fn verified_targets(
    client: &ApiClient,
    selected: &SelectedTargets,
    args: &RunArgs,
) -> Result<(Vec<NodeName>, ClusterId), CliError> {
    let selector = HostSelector::named(&args.on);
    let names: Option<Vec<NodeName>> = selected
        .targets
        .iter()
        .map(|name| {
            if selector.allows_name(name) {
                NodeName::new(name).ok()
            } else {
                None
            }
        })
        .collect();
    let cluster = u64::from_str_radix(&selected.cluster, 16)
        .ok()
        .map(ClusterId);
    names.zip(cluster).ok_or_else(|| {
        CliError::Refused(format!(
            "{client} answered with hosts that do not match --on; do not trust this node"
        ))
    })
}

/// Sends a run that was signed for these hosts, and follows it.
pub(super) async fn send(
    client: ApiClient,
    run: &SignedRun,
    hosts: &[NodeName],
    args: &FollowArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = RunBody {
        signed: STANDARD.encode(codec::encode(run)),
        targets: hosts.iter().map(ToString::to_string).collect(),
    };
    let sent = client.post_repeatable("/api/v1/runs", &body).await;
    if let (Err(_), Some(file)) = (&sent, &run.request.spec.file) {
        run_file::discard(&client, file.upload()).await;
    }
    let is_rollout = run.request.spec.rollout.is_some();
    let run: RunRef = sent?;
    if args.detach {
        // The run was accepted, so a failure of this read must not fail the command.
        if is_rollout && let Ok(state) = RunState::load(&client, &run.id).await {
            note_order(&client, &state, printer).await;
        }
        return printer.result(&run, |run| format!("{}\n", run.id));
    }
    printer.note(&format!(
        "run {} on {}",
        run.id,
        name_list(body.targets.iter().map(String::as_str))
    ));
    follow_run(client, &run.id, args.wait, printer).await
}

async fn select(
    client: &ApiClient,
    args: &RunArgs,
    printer: &Printer,
) -> Result<SelectedTargets, CliError> {
    let services = args
        .service
        .iter()
        .chain(&args.rollout.rollout)
        .cloned()
        .collect();
    let sites = args.site.iter().map(|site| format!("{SITE_LABEL}{site}"));
    let labels = args.label.iter().cloned().chain(sites).collect();
    let body = SelectorBody {
        names: args.on.clone(),
        roles: args.role.clone(),
        services,
        labels,
    };
    if body == SelectorBody::default() && !args.all {
        return Err(CliError::Usage(
            "select hosts with --on, --site, --role, --service or --label, or pass --all"
                .to_owned(),
        ));
    }
    let selection = client.query("/api/v1/targets/select", &body);
    if args.rollout.reboot {
        let selected: SelectedTargets = selection.await?;
        reboot::check(client, &selected.targets, &args.rollout, printer).await?;
        return Ok(selected);
    }
    let Some(service) = &args.rollout.rollout else {
        return selection.await;
    };
    // The skipped instances come first, because they can be the reason why no host matches.
    let instances = Instances::fetch(client, service, printer).await?;
    let selected: SelectedTargets = selection.await?;
    let at_once = args
        .at_once
        .map_or(1, |share| share.of(selected.targets.len()));
    instances.check(&selected.targets, at_once, &args.rollout)?;
    Ok(selected)
}

fn spec_of(args: &RunArgs) -> RunSpec {
    let mut spec = RunSpec::new(args.method.clone(), &args.command);
    if let Some(rollout) = args.rollout.to_rollout() {
        spec = spec.with_rollout(rollout);
    }
    spec.domain = args.domain.clone();
    spec.user = args.user.clone();
    spec.folder = args.folder.clone();
    spec.environment = args.env.clone();
    spec.max_output = args.max_output;
    spec.max_memory = args.max_memory;
    spec.max_file_size = args.max_file_size;
    spec.max_processes = args.max_processes;
    spec.timeout_ms = milliseconds(args.timeout);
    spec.retries = args.retry;
    spec.keeps_output = args.keep_output;
    let takes_long = args.at_once.is_some() || args.file.is_some();
    spec.expires_ms = args
        .expires
        .or(takes_long.then_some(LONG_EXPIRY))
        .map_or(spec.expires_ms, milliseconds);
    spec
}

fn parse_method_name(text: &str) -> Result<MethodName, String> {
    MethodName::new(text)
        .map_err(|_| "write 1 to 32 characters of a-z, 0-9, '-' and '_'".to_owned())
}

fn parse_variable(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .ok_or_else(|| "write NAME=VALUE".to_owned())
}
