//! The former commands, flags and environment variables of `hivemind`, and the former names in its JSON output. They are not in the help.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::{HeaderMap, HeaderValue, Response};
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use hivemind_api::model::{AdmittedHost, AdmittedHosts};
use hivemind_core::role::{GivenSetting, parse_address};
use hivemind_core::wire::access::Label;
use hivemind_daemon::ROLES;
use hivemind_daemon::roles::DNS_ROLE;
use hivemind_server::legacy::{NAMES, names};
use serde::Serialize;

use super::access_args::{CredentialSubcommand, parse_label};
use super::args::{Cli, CliSubcommand, InitArgs, JoinArgs, NewNodeArgs, ServerArgs};
use super::client::ApiClient;
use super::error::CliError;
use super::pagination::fetch_all;
use super::printer::{Printer, table};

/// Today's names of the commands that the old version had too, and that print responses of a node.
const OLD_COMMANDS: &str = "ca configs credential events evict features history leader leave members services status token voters";

/// Whether the command is one of [`OLD_COMMANDS`].
static IS_OLD_COMMAND: AtomicBool = AtomicBool::new(false);
/// Whether the node serves the former names, or the command was called by its former name.
static HAS_FORMER_NAMES: AtomicBool = AtomicBool::new(false);
/// Whether the command is `admitted`, which today's types cannot express.
static IS_ADMITTED: AtomicBool = AtomicBool::new(false);

fn command_with_aliases() -> Command {
    let dns_listen = Arg::new("dns_listen").long("dns-listen").action(ArgAction::Append).hide(true);
    let dns_listen = dns_listen.value_parser(|text: &str| parse_address(text, 53));
    let label = Arg::new("former_label").long("label").value_parser(parse_label).conflicts_with("label").hide(true);
    Cli::command()
        .mut_arg("endpoint", |flag| flag.alias("at"))
        .mut_arg("ca_file", |flag| flag.alias("ca"))
        .mut_subcommands(|command| match command.get_name() {
            "ca" => command.alias("authority"),
            "init" | "join" => command.arg(dns_listen.clone()),
            "credential" => command.mut_subcommands(|inner| if inner.get_name() == "create" { inner.arg(label.clone()) } else { inner }),
            _ => command,
        })
        .subcommand(Command::new("admitted").about("List the admitted hosts that are not members").hide(true))
}

/// Parses the command line, in today's form or the former one.
pub(super) fn parse_command_line() -> Cli {
    let matches = command_with_aliases().get_matches();
    let mut cli = translate(&matches).unwrap_or_else(|error| error.format(&mut Cli::command()).exit());
    if cli.server.credential_file.is_none() && std::env::var_os("HIVEMIND_CREDENTIAL_FILE").is_none() {
        cli.server.credential_file = std::env::var_os("HIVEMIND_TOKEN_FILE").map(Into::into);
    }
    let name = matches.subcommand_name().unwrap_or_default();
    // The parser does not say whether an alias was used.
    let has_former_name = name == "admitted" || (name == "ca" && std::env::args_os().any(|argument| argument == "authority"));
    IS_ADMITTED.store(name == "admitted", Ordering::Relaxed);
    IS_OLD_COMMAND.store(has_former_name || OLD_COMMANDS.split(' ').any(|old| old == name), Ordering::Relaxed);
    HAS_FORMER_NAMES.store(has_former_name, Ordering::Relaxed);
    cli
}

fn translate(matches: &ArgMatches) -> Result<Cli, clap::Error> {
    let Some((name, inner)) = matches.subcommand() else { return Cli::from_arg_matches(matches) };
    if name == "admitted" {
        return Ok(Cli {
            subcommand: CliSubcommand::Status,
            server: ServerArgs::from_arg_matches(matches)?,
            json: matches.get_flag("json"),
        });
    }
    let mut cli = Cli::from_arg_matches(matches)?;
    match &mut cli.subcommand {
        CliSubcommand::Init(InitArgs { node, .. }) | CliSubcommand::Join(JoinArgs { node, .. }) => add_dns_addresses(inner, node)?,
        CliSubcommand::Credential { subcommand: CredentialSubcommand::Create { label: label @ None, .. } } => {
            *label = inner.subcommand().and_then(|(_, create)| create.get_one::<Label>("former_label")).cloned();
        }
        _ => {}
    }
    Ok(cli)
}

/// `--dns-listen` is the setting `listen` of the DNS role. It was ignored without that role.
fn add_dns_addresses(matches: &ArgMatches, node: &mut NewNodeArgs) -> Result<(), clap::Error> {
    let addresses: Vec<String> = matches.get_many::<SocketAddr>("dns_listen").into_iter().flatten().map(ToString::to_string).collect();
    if !addresses.is_empty() && node.roles.iter().any(|role| role == DNS_ROLE) {
        let setting = GivenSetting::parse(ROLES, &format!("{DNS_ROLE}.listen={}", addresses.join(",")));
        node.role_settings.push(setting.map_err(|error| clap::Error::raw(clap::error::ErrorKind::InvalidValue, error))?);
    }
    Ok(())
}

/// Runs the command if only the old version had it.
pub(super) async fn run(server: &ServerArgs, printer: &Printer) -> Option<Result<(), CliError>> {
    if IS_ADMITTED.load(Ordering::Relaxed) { Some(admitted(server, printer).await) } else { None }
}

async fn admitted(server: &ServerArgs, printer: &Printer) -> Result<(), CliError> {
    let mut list: AdmittedHosts = fetch_all(&ApiClient::new(server, printer)?, "/api/v1/admitted").await?;
    list.hosts.retain(|host| !host.member);
    let short = |id: &str| id.chars().take(12).collect::<String>();
    let row = |host: &AdmittedHost| {
        let (voter, token) = (if host.voter { "yes" } else { "no" }, short(host.token.as_deref().unwrap_or_default()));
        vec![host.name.clone(), short(&host.public_key), host.roles.join(","), voter.to_owned(), token]
    };
    printer.data(&list, |list| table(&["NAME", "KEY", "ROLES", "VOTER", "TOKEN"], &list.hosts.iter().map(row).collect::<Vec<_>>()))
}

/// The tool reads today's names.
pub(super) fn decline_former_names(request: &mut HeaderMap) {
    request.insert(NAMES, HeaderValue::from_static("current"));
}

/// Notes whether the node serves the former names to other clients.
pub(super) fn note_former_names<B>(response: Response<B>) -> Response<B> {
    HAS_FORMER_NAMES.fetch_or(response.headers().contains_key(NAMES), Ordering::Relaxed);
    response
}

/// Encodes the output of `--json`, with the former names if other clients of the node get them.
pub(super) fn to_json<T: Serialize>(data: &T) -> serde_json::Result<String> {
    if !(IS_OLD_COMMAND.load(Ordering::Relaxed) && HAS_FORMER_NAMES.load(Ordering::Relaxed)) {
        return serde_json::to_string(data);
    }
    let mut value = serde_json::to_value(data)?;
    names::add_to_json(&mut value);
    Ok(value.to_string())
}
