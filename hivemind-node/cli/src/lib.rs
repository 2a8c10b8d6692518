//! The command-line tool `hivemind`: manages a cluster over a node's HTTP API, and creates new nodes.

mod access_args;
mod args;
mod backup;
mod ca;
mod check;
mod client;
mod configs;
mod consumers;
mod credentials;
mod doctor;
mod error;
mod event_follower;
mod events;
mod explain;
mod features;
mod grants;
mod history;
mod hook_args;
mod hooks;
mod id_prefix;
mod init;
mod install_nginx;
mod installed_service;
mod join;
mod kv;
#[path = "../../legacy/cli.rs"]
mod legacy;
mod lock;
mod man_pages;
mod members;
mod new_node;
mod pagination;
mod printer;
mod problems;
mod progress;
mod record_args;
mod record_output;
mod recover;
mod region_copies;
mod regions;
mod registry;
mod registry_args;
mod restore;
mod role_list;
mod run;
mod run_args;
mod run_follower;
mod run_input;
mod runs;
mod serve_commands;
mod server_address;
mod service_args;
mod services;
mod signing_key;
mod status;
mod streams;
mod system_clock;
mod terminal_input;
mod tokens;
mod voters;
mod watch;

use std::process::ExitCode;

use access_args::{CredentialSubcommand, GrantsSubcommand, TokenSubcommand};
pub use args::Cli;
use args::{CaSubcommand, CliSubcommand, FeaturesSubcommand, LeaderSubcommand, MemberSubcommand, VotersSubcommand};
use client::ApiClient;
use error::CliError;
use printer::Printer;
use record_args::{ConsumerSubcommand, KvSubcommand, RegionSubcommand, StreamSubcommand};
use registry_args::{AppSubcommand, SrvSubcommand};
use service_args::ServiceSubcommand;

/// The main function of `hivemind`.
pub fn main() -> ExitCode {
    let cli = legacy::parse_command_line();
    let printer = Printer::new(cli.json);
    let result = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => {
            let result = runtime.block_on(run(cli, &printer));
            // A DNS lookup may still block a thread. Do not wait for it.
            runtime.shutdown_background();
            result
        }
        Err(error) => Err(CliError::Refused(format!("cannot create threads: {error}"))),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            if let Some(message) = error.message() {
                printer::write_stderr(&format!("hivemind: {message}"));
            }
            ExitCode::from(error.exit_status())
        }
    }
}

async fn run(cli: Cli, printer: &Printer) -> Result<(), CliError> {
    if let Some(result) = legacy::run(&cli.server, printer).await {
        return result;
    }
    let client = || ApiClient::new(&cli.server, printer);
    match &cli.subcommand {
        CliSubcommand::Init(args) => init::init(&cli.server, args, printer).await,
        CliSubcommand::Join(args) => join::join(&cli.server, args, printer).await,
        CliSubcommand::Token { subcommand } => match subcommand {
            TokenSubcommand::Create(args) => tokens::create(&client()?, args, printer).await,
            TokenSubcommand::List => tokens::list(&client()?, printer).await,
            TokenSubcommand::Revoke { id } => tokens::revoke(&client()?, id, printer).await,
        },
        CliSubcommand::Credential { subcommand } => match subcommand {
            CredentialSubcommand::Create { label, right, grants } => {
                credentials::create(&client()?, label.as_ref(), *right, grants, printer).await
            }
            CredentialSubcommand::Set { id, right, grants } => credentials::set(&client()?, id, *right, grants, printer).await,
            CredentialSubcommand::List => credentials::list(&client()?, printer).await,
            CredentialSubcommand::Revoke { id } => credentials::revoke(&client()?, id, printer).await,
        },
        CliSubcommand::Members { all } => members::list(&client()?, *all, printer).await,
        CliSubcommand::Grants { subcommand } => match subcommand {
            GrantsSubcommand::Show => grants::show(&client()?, printer).await,
            GrantsSubcommand::Off => grants::switch(&client()?, false, printer).await,
            GrantsSubcommand::On => grants::switch(&client()?, true, printer).await,
        },
        CliSubcommand::Member { subcommand: MemberSubcommand::Set { name, roles, regions, no_regions, voter, grants } } => {
            let regions = if *no_regions { Some(&[][..]) } else { regions.as_deref() };
            members::set(&client()?, name, (roles.as_deref(), regions), *voter, grants, printer).await
        }
        CliSubcommand::Problems => problems::problems(&client()?, printer).await,
        CliSubcommand::Drain { name, wait, reason } => members::drain(&client()?, name.as_ref(), reason.as_ref(), *wait, printer).await,
        CliSubcommand::Resume { name } => members::resume(&client()?, name.as_ref(), printer).await,
        CliSubcommand::Status => status::status(&client()?, printer).await,
        CliSubcommand::Events { follow } => events::events(&client()?, *follow, printer).await,
        CliSubcommand::Configs { host: None } => configs::list_configs(&client()?, printer).await,
        CliSubcommand::Configs { host: Some(host) } => configs::show_config(&client()?, host, printer).await,
        CliSubcommand::Services => configs::list_services(&client()?, printer).await,
        CliSubcommand::Explain { name } => explain::explain(&client()?, &cli.server, name, printer).await,
        CliSubcommand::Watch(args) => watch::watch(&cli.server, args).await,
        CliSubcommand::App { subcommand } => match subcommand {
            AppSubcommand::Get { name } => registry::get_application(&client()?, name, printer).await,
            AppSubcommand::Put { name, value } => registry::put_application(&client()?, name, value, printer).await,
            AppSubcommand::Edit { name } => registry::edit_application(&client()?, name, printer).await,
            AppSubcommand::List => registry::list_applications(&client()?, printer).await,
            AppSubcommand::Delete { name } => registry::delete_application(&client()?, name, printer).await,
        },
        CliSubcommand::Srv { subcommand } => match subcommand {
            SrvSubcommand::Get { service, host } => registry::get_host(&client()?, service, host, printer).await,
            SrvSubcommand::Put { service, host, endpoints, ttl, bind } => {
                registry::put_host(&client()?, (service, host), endpoints, (*ttl, *bind), printer).await
            }
            SrvSubcommand::Edit { service, host } => registry::edit_host(&client()?, service, host, printer).await,
            SrvSubcommand::List { service } => registry::list_hosts(&client()?, service.as_ref(), printer).await,
            SrvSubcommand::Delete { service, host } => registry::delete_host(&client()?, service, host.as_ref(), printer).await,
        },
        CliSubcommand::Run(args) => run::run(client()?, args, printer).await,
        CliSubcommand::Runs(args) => runs::runs(client()?, args, printer).await,
        CliSubcommand::SigningKey(args) => signing_key::show(args, printer),
        CliSubcommand::ServeCommands(args) => serve_commands::serve_commands(args).await,
        CliSubcommand::Lock(args) => lock::lock(&client()?, args, printer).await,
        CliSubcommand::RunLocked { deadlines: None, parent, command } => lock::become_command(*parent, command),
        CliSubcommand::RunLocked { deadlines: Some(pipe), parent, command } => lock::supervise(*parent, *pipe, command).await,
        CliSubcommand::Service { subcommand } => match subcommand {
            ServiceSubcommand::Add(args) => services::add(&client()?, args, printer).await,
            ServiceSubcommand::Remove { service } => services::remove(&client()?, service, printer).await,
            ServiceSubcommand::Drain { service, wait, reason } => {
                services::drain(&client()?, service, reason.as_ref(), *wait, printer).await
            }
            ServiceSubcommand::Resume { service } => services::resume(&client()?, service, printer).await,
            ServiceSubcommand::Report { service, status, output } => services::report(&client()?, service, *status, output, printer).await,
        },
        CliSubcommand::Region { subcommand } => match subcommand {
            RegionSubcommand::Create { name, voters } => regions::create(&client()?, name, *voters, printer).await,
            RegionSubcommand::List => regions::list(&client()?, printer).await,
            RegionSubcommand::Show { name } => regions::show(&client()?, name, printer).await,
            RegionSubcommand::Delete { name, yes } => regions::delete(&client()?, name, *yes, printer).await,
            RegionSubcommand::Recover { name, copy, yes } => region_copies::recover(&client()?, name, copy.as_deref(), *yes, printer).await,
            RegionSubcommand::Copies { name } => region_copies::list(&client()?, name.as_ref(), printer).await,
            RegionSubcommand::DeleteCopy { id, yes } => region_copies::delete(&client()?, id, *yes, printer).await,
        },
        CliSubcommand::Kv { subcommand, table, region } => {
            let table = kv::Table::new(client()?.with_region(region.as_ref()), table.as_ref());
            match subcommand {
                KvSubcommand::Put { key, value, ttl, if_revision, if_absent } => {
                    let expected = if_revision.or(if_absent.then_some(0));
                    table.put(key, value, *ttl, expected, printer).await
                }
                KvSubcommand::Get { key } => table.get(key, printer).await,
                KvSubcommand::List { prefix } => table.list(prefix, printer).await,
                KvSubcommand::Delete { key, if_revision } => table.delete(key, *if_revision, printer).await,
                KvSubcommand::Watch { prefix } => table.watch(prefix, printer).await,
            }
        }
        CliSubcommand::Stream { subcommand, region } => {
            let client = client()?.with_region(region.as_ref());
            match subcommand {
                StreamSubcommand::Create { name, table, limits } => streams::create(&client, name, limits, *table, printer).await,
                StreamSubcommand::Set { name, limits } => streams::set(&client, name, limits, printer).await,
                StreamSubcommand::List => streams::list(&client, printer).await,
                StreamSubcommand::Show { name } => streams::show(&client, name, printer).await,
                StreamSubcommand::Delete { name, yes } => streams::delete(&client, name, *yes, printer).await,
                StreamSubcommand::Append { stream, subject } => streams::append(&client, stream, subject, printer).await,
                StreamSubcommand::Watch(args) => streams::watch(&client, args, printer).await,
            }
        }
        CliSubcommand::Consumer { subcommand, region } => {
            let client = client()?.with_region(region.as_ref());
            match subcommand {
                ConsumerSubcommand::Create(args) => consumers::create(&client, args, printer).await,
                ConsumerSubcommand::Show { stream, consumer } => consumers::show(&client, stream, consumer, printer).await,
                ConsumerSubcommand::Delete { stream, consumer } => consumers::delete(&client, stream, consumer, printer).await,
            }
        }
        CliSubcommand::Hook { subcommand } => hooks::run(&client()?, subcommand, printer).await,
        CliSubcommand::Voters { can_stop: Some(_), subcommand: Some(_) } => {
            Err(CliError::Usage("--can-stop only asks a question; omit the subcommand".to_owned()))
        }
        CliSubcommand::Voters { can_stop: Some(name), subcommand: None } => voters::can_stop(&client()?, name, printer).await,
        CliSubcommand::Voters { can_stop: None, subcommand } => match subcommand {
            None | Some(VotersSubcommand::List) => voters::list(&client()?, printer).await,
            Some(VotersSubcommand::Add { name }) => voters::add(&client()?, name, printer).await,
            Some(VotersSubcommand::Remove { name }) => voters::remove(&client()?, name, printer).await,
        },
        CliSubcommand::Leader { subcommand: LeaderSubcommand::Transfer { name } } => {
            voters::transfer_leadership(&client()?, name.as_ref(), printer).await
        }
        CliSubcommand::History { name } => history::history(&client()?, name, printer).await,
        CliSubcommand::Leave { name } => members::leave(&client()?, name.as_ref(), printer).await,
        CliSubcommand::Evict { name, keep_token } => members::evict(&client()?, name, *keep_token, printer).await,
        CliSubcommand::Features { subcommand } => match subcommand {
            FeaturesSubcommand::List => features::list(&client()?, printer).await,
            FeaturesSubcommand::Enable { name } => features::enable(&client()?, name.as_str(), printer).await,
            FeaturesSubcommand::Hold { name } => features::hold(&client()?, name.as_str(), printer).await,
            FeaturesSubcommand::Release { name } => features::release(&client()?, name.as_str(), printer).await,
        },
        CliSubcommand::Ca { subcommand } => match subcommand {
            None => ca::print_certificates(&cli.server, printer),
            Some(CaSubcommand::Show) => ca::show(&client()?, printer).await,
            Some(CaSubcommand::Rotate) => ca::rotate(&client()?, printer).await,
            Some(CaSubcommand::Retire { now }) => ca::retire(&client()?, *now, printer).await,
        },
        CliSubcommand::Recover(args) => recover::recover(&client()?, args, printer).await,
        CliSubcommand::Backup(args) => backup::backup(&client()?, args, printer).await,
        CliSubcommand::Restore(args) => restore::restore(&cli.server, args, printer).await,
        CliSubcommand::RecoveryKey => recover::replace_key(&client()?, printer).await,
        CliSubcommand::Doctor => doctor::doctor(&cli.server, printer).await,
        CliSubcommand::Check(args) => check::check(&cli.server, args, printer),
        CliSubcommand::Completions { shell } => man_pages::print_completions(*shell, printer),
        CliSubcommand::InstallNginx(args) => install_nginx::install_nginx(args).await,
        CliSubcommand::Man { dir } => man_pages::write_man_pages(dir, printer),
    }
}
