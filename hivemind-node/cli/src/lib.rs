//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! The CLI `hivemind`: manages a cluster over a node's HTTP API, and creates new nodes.

mod args;
mod client_path;
mod cluster;
mod command_tips;
mod connection;
mod data;
mod dns_client;
mod ensure;
mod error;
mod help;
mod import;
mod man_pages;
mod recovery;
mod remote_exec;
mod services;
mod setup;
mod stop_signals;
mod system_clock;
mod terminal;
mod time_options;
mod value_parsers;

use std::process::ExitCode;

use clap::CommandFactory as _;

pub use self::args::Cli;
use self::args::CliSubcommand;
use self::cluster::access::{credentials, grants, tokens};
use self::cluster::ca::CaSubcommand;
use self::cluster::monitoring::{events, history, problems, status};
use self::cluster::raft_groups::voters::VotersSubcommand;
use self::cluster::raft_groups::{leaders, voters};
use self::cluster::{ca, features, members, sites, timing};
pub use self::command_tips::tip_for;
use self::connection::client::ApiClient;
use self::data::{consumers, hooks, kv, lock, logs, regions, registry, streams};
use self::error::CliError;
pub use self::help::{command_names, is_command};
use self::recovery::{backup, recover, restore};
use self::remote_exec::{releases, run, runs, serve_commands, signing_key};
use self::services::{configs, explain, own_services, watch};
use self::setup::{check, doctor, init, install_nginx, join, settings};
use self::terminal::printer::{self, Printer};

/// What `hivemind-lite` needs so that the CLI finds it.
pub mod lite {
    pub use crate::connection::lite::{SIGNING_KEY_FILE, VARIABLE, is_private, user_folder};
    pub use hivemind_daemon::settings_file::SOCKET_FILE;
}

/// The exit status after Ctrl-C.
const INTERRUPTED: u8 = 130;

/// The main function of `hivemind`.
pub fn main() -> ExitCode {
    let cli = match parse_command_line() {
        Ok(cli) => cli,
        Err(status) => return ExitCode::from(status),
    };
    let printer = Printer::new(cli.json);
    // With more threads, each part of a response would wait for another one to wake up.
    let result = match tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
    {
        Ok(runtime) => {
            let result = runtime.block_on(run(cli, &printer));
            // A DNS lookup may still block a thread. Do not wait for it.
            hivemind_runtime::shut_down_promptly(runtime);
            result
        }
        Err(error) => Err(CliError::Refused(format!("cannot start: {error}"))),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            if let Some(message) = error.message() {
                printer::write_stderr(&format!("hivemind: {message}"));
            }
            if matches!(error, CliError::Refused(_))
                && let Some(tip) = command_tips::tip_for_arguments(
                    &Cli::command(),
                    &Vec::from_iter(std::env::args_os()),
                )
            {
                printer.tip(tip);
            }
            if error.exit_status() == INTERRUPTED {
                stop_signals::end_by_typed_interrupt();
            }
            ExitCode::from(error.exit_status())
        }
    }
}

/// After a help or a mistake, this returns the exit status.
fn parse_command_line() -> Result<Cli, u8> {
    let arguments = Vec::from_iter(std::env::args_os());
    let matches = help::with_short_help().try_get_matches_from(&arguments);
    let cli = matches.and_then(|matches| clap::FromArgMatches::from_arg_matches(&matches));
    cli.map_err(|error| help::report(error, &arguments))
}

async fn run(cli: Cli, printer: &Printer) -> Result<(), CliError> {
    stop_signals::handle_as_first_process()?;
    let client = || ApiClient::new(&cli.server, printer);
    match &cli.subcommand {
        CliSubcommand::Init(args) => init::init(&cli.server, args, printer).await,
        CliSubcommand::Join(args) => join::join(&cli.server, args, printer).await,
        CliSubcommand::Token { subcommand } => tokens::run(client, subcommand, printer).await,
        CliSubcommand::Credential { subcommand } => {
            credentials::run(&client()?, subcommand, printer).await
        }
        CliSubcommand::Config { setting } => {
            settings::show(&cli.server, setting.as_deref(), printer).await
        }
        CliSubcommand::Reload { dry_run } => settings::reload(&client()?, *dry_run, printer).await,
        CliSubcommand::Members(args) => members::list(&client()?, args, printer).await,
        CliSubcommand::Site { subcommand } => sites::run(&client()?, subcommand, printer).await,
        CliSubcommand::Timing(args) => timing::run(&client()?, args, printer).await,
        CliSubcommand::Grants { subcommand } => grants::run(&client()?, subcommand, printer).await,
        CliSubcommand::Member { subcommand } => members::run(&client()?, subcommand, printer).await,
        CliSubcommand::Problems { check, all } => {
            problems::problems(&client()?, *check, *all, printer).await
        }
        CliSubcommand::Drain {
            name,
            wait,
            reason,
            allow_outage,
        } => {
            members::drain(
                &client()?,
                name.as_ref(),
                reason.as_ref(),
                *wait,
                *allow_outage,
                printer,
            )
            .await
        }
        CliSubcommand::Resume { name } => members::resume(&client()?, name.as_ref(), printer).await,
        CliSubcommand::Timeline(args) => {
            cluster::monitoring::timeline::timeline(&client()?, args, printer).await
        }
        CliSubcommand::Ui(args) => cluster::monitoring::ui::ui(client()?, args, printer).await,
        CliSubcommand::Status => status::status(&client()?, printer).await,
        CliSubcommand::Events { follow } => events::events(&client()?, *follow, printer).await,
        CliSubcommand::Configs { host: None } => configs::list_configs(&client()?, printer).await,
        CliSubcommand::Configs { host: Some(host) } => {
            configs::show_config(&client()?, host, printer).await
        }
        CliSubcommand::Services(args) => configs::list_services(&client()?, args, printer).await,
        CliSubcommand::Routes { name, subcommand } => {
            services::routes::run(&client()?, name.as_deref(), subcommand.as_ref(), printer).await
        }
        CliSubcommand::Acme { subcommand } => {
            services::acme::run(&client()?, subcommand.as_ref(), printer).await
        }
        CliSubcommand::Explain { name, offline } => {
            explain::explain(&client()?, &cli.server, name, *offline, printer).await
        }
        CliSubcommand::Watch(args) => watch::watch(&cli.server, args).await,
        CliSubcommand::App { subcommand } => registry::app(&client()?, subcommand, printer).await,
        CliSubcommand::Srv { subcommand } => registry::srv(&client()?, subcommand, printer).await,
        CliSubcommand::Run(args) => run::run(client()?, args, printer).await,
        CliSubcommand::Runs(args) => runs::runs(client()?, args, printer).await,
        CliSubcommand::Releases(args) => releases::releases(client()?, args, printer).await,
        CliSubcommand::Rollback(args) => releases::rollback(client()?, args, printer).await,
        CliSubcommand::SigningKey(args) => signing_key::show(args, printer),
        CliSubcommand::ServeCommands(args) => serve_commands::serve_commands(args).await,
        CliSubcommand::Lock(args) => lock::lock(client()?, args, printer).await,
        CliSubcommand::Once(args) => data::once::once(&cli.server, args, printer).await,
        CliSubcommand::RunLocked {
            deadlines: None,
            parent,
            command,
        } => lock::become_command(*parent, command),
        CliSubcommand::RunLocked {
            deadlines: Some(pipe),
            parent,
            command,
        } => lock::supervise(*parent, *pipe, command).await,
        CliSubcommand::Service { subcommand } => {
            own_services::run(&client()?, subcommand, printer).await
        }
        CliSubcommand::Region { subcommand } => regions::run(&client()?, subcommand, printer).await,
        CliSubcommand::Session { subcommand, region } => {
            data::sessions::run(&client()?.with_region(region.as_ref()), subcommand, printer).await
        }
        CliSubcommand::Kv {
            subcommand,
            table,
            region,
        } => {
            let client = if matches!(subcommand, kv::KvSubcommand::Transaction { .. }) {
                client()?.with_exact_texts()
            } else {
                client()?
            };
            kv::run(
                &kv::Table::new(client.with_region(region.as_ref()), table.as_ref()),
                subcommand,
                printer,
            )
            .await
        }
        CliSubcommand::Stream { subcommand, region } => {
            streams::run(client()?.with_region(region.as_ref()), subcommand, printer).await
        }
        CliSubcommand::Consumer { subcommand, region } => {
            consumers::run(&client()?.with_region(region.as_ref()), subcommand, printer).await
        }
        CliSubcommand::Queue { subcommand } => {
            data::queue::run(&client()?, subcommand, printer).await
        }
        CliSubcommand::Logs(args) => logs::logs(&client()?, args, printer).await,
        CliSubcommand::Hook { subcommand } => hooks::run(&client()?, subcommand, printer).await,
        CliSubcommand::Voters {
            can_stop: Some(_),
            subcommand: Some(_),
        } => Err(CliError::Usage(
            "--can-stop only asks a question; omit the subcommand".to_owned(),
        )),
        CliSubcommand::Voters {
            can_stop: Some(name),
            subcommand: None,
        } => voters::can_stop(&client()?, name, printer).await,
        CliSubcommand::Voters {
            can_stop: None,
            subcommand,
        } => match subcommand {
            None | Some(VotersSubcommand::List) => voters::list(&client()?, printer).await,
            Some(VotersSubcommand::Add { name }) => voters::add(&client()?, name, printer).await,
            Some(VotersSubcommand::Remove { name }) => {
                voters::remove(&client()?, name, printer).await
            }
        },
        CliSubcommand::Leader { subcommand } => leaders::run(&client()?, subcommand, printer).await,
        CliSubcommand::History { name } => history::history(&client()?, name, printer).await,
        CliSubcommand::Leave { name, args } => {
            cluster::removal::leave(&client()?, name.as_ref(), *args, printer).await
        }
        CliSubcommand::Evict {
            name,
            keep_token,
            args,
        } => cluster::removal::evict(&client()?, name, *keep_token, *args, printer).await,
        CliSubcommand::Features { subcommand } => {
            features::run(&client()?, subcommand, printer).await
        }
        CliSubcommand::Ca { subcommand } => match subcommand {
            None => ca::print_certificates(&cli.server, printer).await,
            Some(CaSubcommand::Show) => ca::show(&client()?, printer).await,
            Some(CaSubcommand::Rotate { yes }) => ca::rotate(&client()?, *yes, printer).await,
            Some(CaSubcommand::Retire { now, yes }) => {
                ca::retire(&client()?, *now, *yes, printer).await
            }
        },
        CliSubcommand::Recover(args) => recover::recover(&client()?, args, printer).await,
        CliSubcommand::Backup(args) => backup::run(&cli.server, args, printer).await,
        CliSubcommand::Restore(args) => restore::restore(&cli.server, args, printer).await,
        CliSubcommand::RecoveryKey { yes } => recover::replace_key(&client()?, *yes, printer).await,
        CliSubcommand::Import { subcommand } => {
            Box::pin(import::run(&cli.server, subcommand, printer)).await
        }
        CliSubcommand::Consul { subcommand } => {
            Box::pin(import::switch::run(client()?, subcommand, printer)).await
        }
        CliSubcommand::Doctor => doctor::doctor(&cli.server, printer).await,
        CliSubcommand::Check(args) => check::check(&cli.server, args, printer).await,
        CliSubcommand::Completions { shell } => man_pages::print_completions(*shell, printer),
        CliSubcommand::InstallNginx(args) => install_nginx::install_nginx(args).await,
        CliSubcommand::Man { dir } => man_pages::write_man_pages(dir, printer),
    }
}
