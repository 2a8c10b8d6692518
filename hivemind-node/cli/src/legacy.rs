//! The former commands, flags and environment variables of `hivemind`. They are not in the help.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use hivemind_api::model::{AdmittedHost, AdmittedHosts};
use hivemind_api::text_table::table;
use hivemind_core::role::parse_address;
use hivemind_core::wire::access::Label;
use hivemind_daemon::roles::DNS_ROLE;
use hivemind_daemon::settings_file::Assignment;

use crate::args::{Cli, CliSubcommand};
use crate::cluster::access::credentials::{CreateArgs, CredentialSubcommand};
use crate::cluster::access::id_prefix::short_id;
use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::help;
use crate::legacy_names::{HAS_FORMER_NAMES, IS_OLD_COMMAND};
use crate::setup::init::InitArgs;
use crate::setup::join::JoinArgs;
use crate::setup::node_options::NewNodeArgs;
use crate::terminal::printer::Printer;

/// Today's names of the commands that the old version had too, and that print responses of a node.
const OLD_COMMANDS: &str = "ca configs credential events evict features history leader leave members services status token voters";

/// Whether the command is `admitted`, which today's types cannot express.
static IS_ADMITTED: AtomicBool = AtomicBool::new(false);

fn command_with_aliases() -> Command {
    let dns_listen = Arg::new("dns_listen")
        .long("dns-listen")
        .action(ArgAction::Append)
        .hide(true);
    let dns_listen = dns_listen.value_parser(|text: &str| parse_address(text, 53));
    let label = Arg::new("former_label")
        .long("label")
        .value_parser(Label::new)
        .conflicts_with("label")
        .hide(true);
    help::with_short_help()
        .mut_arg("endpoint", |flag| flag.alias("at"))
        .mut_arg("ca_file", |flag| flag.alias("ca"))
        .mut_subcommands(|command| match command.get_name() {
            "ca" => command.alias("authority"),
            "init" | "join" => command.arg(dns_listen.clone()),
            "credential" => command.mut_subcommands(|inner| {
                if inner.get_name() == "create" {
                    inner.arg(label.clone())
                } else {
                    inner
                }
            }),
            _ => command,
        })
        .subcommand(
            Command::new("admitted")
                .about("List the admitted hosts that are not members")
                .hide(true),
        )
}

/// Parses the command line, in today's form or the former one. After a help or a mistake, it
/// returns the exit status.
pub(crate) fn parse_command_line() -> Result<Cli, u8> {
    let arguments = Vec::from_iter(std::env::args_os());
    let matches = command_with_aliases()
        .try_get_matches_from(&arguments)
        .or_else(|error| backup_named_verify(&arguments).ok_or(error));
    let matches = matches.map_err(|error| help::report(error, &arguments))?;
    let mut cli =
        translate(&matches).unwrap_or_else(|error| error.format(&mut Cli::command()).exit());
    if cli.server.credential_file.is_none()
        && std::env::var_os("HIVEMIND_CREDENTIAL_FILE").is_none()
    {
        cli.server.credential_file = std::env::var_os("HIVEMIND_TOKEN_FILE").map(Into::into);
    }
    let name = matches.subcommand_name().unwrap_or_default();
    // The parser does not say whether an alias was used.
    let has_former_name = name == "admitted"
        || (name == "ca" && arguments.iter().any(|argument| argument == "authority"));
    IS_ADMITTED.store(name == "admitted", Ordering::Relaxed);
    IS_OLD_COMMAND.store(
        has_former_name || OLD_COMMANDS.split(' ').any(|old| old == name),
        Ordering::Relaxed,
    );
    HAS_FORMER_NAMES.store(has_former_name, Ordering::Relaxed);
    Ok(cli)
}

/// Without a further file, the word `verify` after `backup` is the file to create, as it was before
/// that subcommand existed.
fn backup_named_verify(arguments: &[OsString]) -> Option<ArgMatches> {
    // No argument can have this name.
    let without_verify =
        |backup: Command| backup.mut_subcommand("verify", |verify| verify.name("\0"));
    command_with_aliases()
        .mut_subcommand("backup", without_verify)
        .try_get_matches_from(arguments)
        .ok()
}

fn translate(matches: &ArgMatches) -> Result<Cli, clap::Error> {
    let Some((name, inner)) = matches.subcommand() else {
        return Cli::from_arg_matches(matches);
    };
    if name == "admitted" {
        return Ok(Cli {
            subcommand: CliSubcommand::Status,
            server: ServerArgs::from_arg_matches(matches)?,
            json: matches.get_flag("json"),
        });
    }
    let mut cli = Cli::from_arg_matches(matches)?;
    match &mut cli.subcommand {
        CliSubcommand::Init(InitArgs { node, .. }) | CliSubcommand::Join(JoinArgs { node, .. }) => {
            add_dns_addresses(inner, node)
        }
        CliSubcommand::Credential {
            subcommand:
                CredentialSubcommand::Create(CreateArgs {
                    label: label @ None,
                    ..
                }),
        } => {
            *label = inner
                .subcommand()
                .and_then(|(_, create)| create.get_one::<Label>("former_label"))
                .cloned();
        }
        _ => {}
    }
    Ok(cli)
}

/// `--dns-listen` is the setting `listen` of the DNS role. It was ignored without that role.
fn add_dns_addresses(matches: &ArgMatches, node: &mut NewNodeArgs) {
    let addresses: Vec<String> = matches
        .get_many::<SocketAddr>("dns_listen")
        .into_iter()
        .flatten()
        .map(ToString::to_string)
        .collect();
    if !addresses.is_empty() && node.roles.iter().any(|role| role == DNS_ROLE) {
        node.settings.push(Assignment::list(
            &format!("roles.{DNS_ROLE}.listen"),
            addresses,
        ));
    }
}

/// Runs the command if only the old version had it.
pub(crate) async fn run(server: &ServerArgs, printer: &Printer) -> Option<Result<(), CliError>> {
    if IS_ADMITTED.load(Ordering::Relaxed) {
        Some(admitted(server, printer).await)
    } else {
        None
    }
}

async fn admitted(server: &ServerArgs, printer: &Printer) -> Result<(), CliError> {
    let mut list: AdmittedHosts =
        fetch_all(&ApiClient::new(server, printer)?, "/api/v1/admitted").await?;
    list.hosts.retain(|host| !host.member);
    let row = |host: &AdmittedHost| {
        let voter = if host.voter { "yes" } else { "no" };
        let token = short_id(host.token.as_deref().unwrap_or_default());
        vec![
            host.name.clone(),
            short_id(&host.public_key),
            host.roles.join(","),
            voter.to_owned(),
            token,
        ]
    };
    printer.data(&list, |list| {
        table(
            &["NAME", "KEY", "ROLES", "VOTER", "TOKEN"],
            list.hosts.iter().map(row),
        )
    })
}
