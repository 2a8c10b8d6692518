//! The command line of `hivemind`: its commands and their help texts. The options of a command are
//! beside its code.
//!
//! Only the selected command builds its options, which halves the time of a start. Clap then takes
//! the doc comment of a type with options for the help of its command, so such types have none.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Parser, Subcommand};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::StreamName;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::region::RegionName;

use crate::cluster::access::credentials::CredentialSubcommand;
use crate::cluster::access::grants::GrantsSubcommand;
use crate::cluster::access::tokens::TokenSubcommand;
use crate::cluster::ca::CaSubcommand;
use crate::cluster::features::FeaturesSubcommand;
use crate::cluster::members::{ListArgs, MemberSubcommand};
use crate::cluster::monitoring::timeline::TimelineArgs;
use crate::cluster::monitoring::ui::UiArgs;
use crate::cluster::raft_groups::leaders::LeaderSubcommand;
use crate::cluster::raft_groups::voters::VotersSubcommand;
use crate::cluster::removal::RemovalArgs;
use crate::cluster::sites::SiteSubcommand;
use crate::cluster::timing::TimingArgs;
use crate::connection::server_address::ServerArgs;
use crate::data::consumers::ConsumerSubcommand;
use crate::data::hooks::HookSubcommand;
use crate::data::kv::KvSubcommand;
use crate::data::lock::LockArgs;
use crate::data::logs::LogsArgs;
use crate::data::once::OnceArgs;
use crate::data::queue::QueueSubcommand;
use crate::data::regions::RegionSubcommand;
use crate::data::registry::{AppSubcommand, SrvSubcommand};
use crate::data::sessions::SessionSubcommand;
use crate::data::streams::StreamSubcommand;
use crate::import::ImportSubcommand;
use crate::import::switch::ConsulSubcommand;
use crate::recovery::backup::BackupArgs;
use crate::recovery::recover::RecoverArgs;
use crate::recovery::restore::RestoreArgs;
use crate::remote_exec::releases::{ReleasesArgs, RollbackArgs};
use crate::remote_exec::run::RunArgs;
use crate::remote_exec::runs::RunsArgs;
use crate::remote_exec::serve_commands::ServeCommandsArgs;
use crate::remote_exec::signing_key::SigningKeyArgs;
use crate::services::acme::AcmeSubcommand;
use crate::services::configs::ServicesArgs;
use crate::services::own_services::ServiceSubcommand;
use crate::services::routes::RoutesSubcommand;
use crate::services::watch::WatchArgs;
use crate::setup::check::CheckArgs;
use crate::setup::init::InitArgs;
use crate::setup::install_nginx::InstallNginxArgs;
use crate::setup::join::JoinArgs;

/// Manage a hivemind cluster
#[derive(Clone, Debug, Parser)]
#[command(name = "hivemind", version = hivemind_daemon::VERSION)]
#[command(after_help = "\
Nouns such as `kv` take the verbs list, show, create, set and delete. For details: hivemind kv --help

Exit status:
  0    success
  1    refused, nothing was changed
  2    invalid arguments or settings
  3    no answer, nothing was changed
  4    result unknown, the change may have been made
  5-7  the daemon, run with --foreground, has failed: see `hivemind-node --help`
  130  interrupted by Ctrl-C

Example:
  hivemind init --name eu1")]
pub struct Cli {
    #[command(subcommand)]
    pub(crate) subcommand: CliSubcommand,
    #[command(flatten)]
    pub(crate) server: ServerArgs,
    /// Print JSON instead of tables
    #[arg(long, global = true)]
    pub(crate) json: bool,
}

#[derive(Clone, Debug, Subcommand)]
#[command(defer = true)]
pub(crate) enum CliSubcommand {
    /// Create a cluster, with this host as its first voter
    #[command(after_help = "Example:\n  hivemind init --name eu1 --address 192.0.2.1")]
    Init(InitArgs),
    /// Join a cluster with this host
    ///
    /// Creates the settings file. An existing file is not changed; additional options are saved in
    /// the data directory.
    #[command(after_help = "Example:\n  hivemind join --token-file token --name web1")]
    Join(JoinArgs),
    /// Import keys, services and tokens from Consul
    Import {
        #[command(subcommand)]
        subcommand: ImportSubcommand,
    },
    /// Switch from Consul's agents to hivemind, or switch back
    Consul {
        #[command(subcommand)]
        subcommand: ConsulSubcommand,
    },
    /// Print the settings of the daemon, and where each comes from
    #[command(after_help = "Example:\n  hivemind config http")]
    Config {
        /// Only this setting, or those of this table
        setting: Option<String>,
    },
    /// Reload the daemon's settings, and print what has changed
    #[command(after_help = "Example:\n  hivemind reload")]
    Reload {
        /// Only print what would change
        #[arg(long)]
        dry_run: bool,
    },
    /// Manage join tokens
    #[command(alias = "tokens")]
    Token {
        #[command(subcommand)]
        subcommand: TokenSubcommand,
    },
    /// Manage credentials (API tokens) for the HTTP API
    #[command(alias = "credentials")]
    Credential {
        #[command(subcommand)]
        subcommand: CredentialSubcommand,
    },
    /// Enable or disable access control for keys and streams
    Grants {
        #[command(subcommand)]
        subcommand: GrantsSubcommand,
    },
    /// List the members, and the hosts that have failed
    #[command(after_help = "Example:\n  hivemind members --all")]
    Members(ListArgs),
    /// Show or remove a member, or change its permissions
    Member {
        #[command(subcommand)]
        subcommand: MemberSubcommand,
    },
    /// List the problems of the whole cluster, and what to do about them
    #[command(after_help = "Example:\n  hivemind problems\n  hivemind problems --check")]
    Problems {
        /// Report the result in the exit status: 0 without problems, 1 with problems, 3 if unknown.
        /// Notices do not count
        #[arg(long)]
        check: bool,
        /// Show all effects of each problem, not only the first five
        #[arg(long)]
        all: bool,
    },
    /// Stop sending clients to the services of a host
    ///
    /// Use it before maintenance, for example. The name NAME.node.hive stays.
    #[command(after_help = "Example:\n  hivemind drain web1 --reason 'new disk' --wait")]
    Drain {
        /// Host to drain. Default: the node that receives the request
        #[arg(value_parser = NodeName::new)]
        name: Option<NodeName>,
        /// Return when clients no longer send new requests to the host, after 10 seconds
        #[arg(long)]
        wait: bool,
        /// Reason, for other operators. `hivemind services` and `hivemind members` show it
        #[arg(long, value_name = "TEXT", value_parser = Label::new)]
        reason: Option<Label>,
        /// Also drain the last healthy instance of a service or tag
        #[arg(long)]
        allow_outage: bool,
    },
    /// Send clients to a drained host again
    #[command(after_help = "Example:\n  hivemind resume web1")]
    Resume {
        /// Host to resume. Default: the node that receives the request
        #[arg(value_parser = NodeName::new)]
        name: Option<NodeName>,
    },
    /// Show the status of the node
    #[command(after_help = "Example:\n  hivemind status")]
    Status,
    /// List what has changed: hosts, health, keys, runs and problems
    #[command(after_help = "Example:\n  hivemind timeline --since 10min --service web")]
    Timeline(TimelineArgs),
    /// Open the web console in a browser, with the CLI's permissions
    #[command(
        after_help = "Example:\n  hivemind ui --endpoint https://eu1.example.org:6553 --ca-file hivemind-ca.pem --credential-file secret"
    )]
    Ui(UiArgs),
    /// List the events of the cluster
    #[command(after_help = "Example:\n  hivemind events --follow")]
    Events {
        /// Print new events until Ctrl-C. Reconnects if the node restarts
        #[arg(long, short)]
        follow: bool,
    },
    /// Show what hosts publish: addresses, DNS records and services
    #[command(after_help = "Example:\n  hivemind configs web1")]
    Configs {
        /// Host whose config to show
        #[arg(value_parser = NodeName::new)]
        host: Option<NodeName>,
    },
    /// List the services that hosts publish
    #[command(after_help = "Example:\n  hivemind services web")]
    Services(ServicesArgs),
    /// List the HTTP routes, and whether each proxy serves them
    #[command(
        alias = "route",
        args_conflicts_with_subcommands = true,
        after_help = "Example:\n  hivemind routes www.example.org"
    )]
    Routes {
        /// Only the routes that match this server name. Exit status 1 if there are none
        name: Option<String>,
        #[command(subcommand)]
        subcommand: Option<RoutesSubcommand>,
    },
    /// Show or enable automatic HTTPS certificates, such as those of Let's Encrypt
    #[command(after_help = "Example:\n  hivemind acme")]
    Acme {
        #[command(subcommand)]
        subcommand: Option<AcmeSubcommand>,
    },
    /// Troubleshoot a DNS name: show and test what is published there
    ///
    /// Queries the resolver of this machine, the DNS servers, the proxies and the ports of the
    /// instances, and names the first step that fails. HIVEMIND_RESOLVER names another resolver, or
    /// is `off`.
    #[command(after_help = "Example:\n  hivemind explain web.service.hive")]
    Explain {
        /// The DNS name, or a URL with that name
        name: String,
        /// Ask only the node, and assume that DNS servers and proxies work
        #[arg(long)]
        offline: bool,
    },
    /// Render a file or run a command whenever keys, services or members change
    ///
    /// Without --template and --exec, prints the changes as JSON lines. Runs until SIGTERM, and
    /// reconnects if the node restarts. SIGHUP reads the template again.
    #[command(after_help = "\
Examples:
  hivemind watch services --exec 'jq . > services.json'
  hivemind watch --template web.j2 --output web.conf --exec 'systemctl reload web'

Example:
  hivemind watch members")]
    Watch(WatchArgs),
    /// Show services, or register and drain those of this host
    Service {
        #[command(subcommand)]
        subcommand: ServiceSubcommand,
    },
    /// Read and change the configurations of applications in the registry
    #[command(alias = "apps")]
    App {
        #[command(subcommand)]
        subcommand: AppSubcommand,
    },
    /// Read and change the services in the registry. `services` lists those of all sources
    Srv {
        #[command(subcommand)]
        subcommand: SrvSubcommand,
    },
    /// Run a command while holding a distributed lock
    ///
    /// If the lock is lost, for example because the voters cannot be reached, the command gets
    /// SIGTERM, and then SIGKILL before another machine can get the lock. SIGINT, SIGTERM, SIGHUP
    /// and SIGQUIT are passed on to it. The exit status is that of the command.
    #[command(
        after_help = "Example:\n  hivemind lock backup --wait 10m -- /usr/local/bin/backup --all"
    )]
    Lock(LockArgs),
    /// Run a scheduled job on only one of the hosts that start it
    ///
    /// The first host creates a key, and the others skip the job until that expires. Without a
    /// command, it suits `ExecCondition=` in a systemd unit.
    #[command(after_help = "\
Exit status:
  0    without a command: this host runs the job. With one: it has succeeded, or was skipped
  1    without a command: another host runs the job
  255  any failure of hivemind, such as a rejected credential or a lost quorum
Any other status is that of the command.

Example:
  hivemind once jobs/report --ttl 12h -- /usr/local/bin/backup --all")]
    Once(OnceArgs),
    /// Run a command on other hosts, or deploy with a rollout
    ///
    /// Prints the output of each host as it arrives, and then a summary. The run continues if the
    /// CLI or its node stops. Each host runs the command at most once, and only if it allows your
    /// signing key.
    #[command(after_help = "\
Exit status:
  0  all hosts ended with 0
  1  at least one did not, or the run was refused
  4  none has failed, but some are not reachable and can still run the command

Example:
  hivemind run --on 'web*' -- uptime
  hivemind run --reboot --all")]
    Run(Box<RunArgs>),
    /// List the last runs, or show, follow or cancel one
    #[command(after_help = "Example:\n  hivemind runs --filter 'web1.command.>'")]
    Runs(RunsArgs),
    /// List the releases of a service, with their results and authors
    #[command(after_help = "Example:\n  hivemind releases web\n  hivemind releases web --current")]
    Releases(ReleasesArgs),
    /// Return a service to an earlier release
    ///
    /// Shows the command of that release's rollout, and repeats it with --replace and your
    /// signature. Your key, or one that you name with --trust, must have signed the original.
    #[command(after_help = "Example:\n  hivemind rollback web\n  hivemind rollback web v41")]
    Rollback(RollbackArgs),
    /// Print your public key for `hivemind run`, creating the key pair if needed
    #[command(after_help = "Example:\n  hivemind signing-key")]
    SigningKey(SigningKeyArgs),
    /// Run the command of `hivemind lock`
    #[command(hide = true)]
    RunLocked {
        /// Supervise the command, and read the end of the lease from this file descriptor of the
        /// caller. Otherwise, become the command.
        #[arg(long)]
        deadlines: Option<u32>,
        /// The process id of the caller.
        parent: u32,
        /// The command.
        #[arg(last = true, required = true)]
        command: Vec<OsString>,
    },
    /// Manage sessions: leases that lock keys
    Session {
        #[command(subcommand)]
        subcommand: SessionSubcommand,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = RegionName::new)]
        region: Option<RegionName>,
    },
    /// Read and write keys and their values
    Kv {
        #[command(subcommand)]
        subcommand: KvSubcommand,
        /// Table to use instead of `kv`. `hivemind stream create NAME --table` creates one
        #[arg(long, global = true, value_name = "NAME", value_parser = StreamName::new)]
        table: Option<StreamName>,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = RegionName::new)]
        region: Option<RegionName>,
    },
    /// Create streams, and write and read their records
    #[command(alias = "streams")]
    Stream {
        #[command(subcommand)]
        subcommand: StreamSubcommand,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = RegionName::new)]
        region: Option<RegionName>,
    },
    /// Manage consumers: durable positions in streams, which several readers share
    #[command(alias = "consumers")]
    Consumer {
        #[command(subcommand)]
        subcommand: ConsumerSubcommand,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = RegionName::new)]
        region: Option<RegionName>,
    },
    /// Show the events queued on hosts, and retry or drop rejected ones
    #[command(alias = "queues")]
    Queue {
        #[command(subcommand)]
        subcommand: QueueSubcommand,
    },
    /// Print the syslog messages of all hosts
    #[command(
        after_help = "Example:\n  hivemind logs --host 'web*' --program nginx --level warning --since 10min --follow"
    )]
    Logs(LogsArgs),
    /// Manage webhooks: HTTP requests about problems, or changes of an `app` or `srv`
    #[command(alias = "hooks")]
    Hook {
        #[command(subcommand)]
        subcommand: HookSubcommand,
    },
    /// Manage regions: Raft groups with their own keys and streams
    #[command(alias = "regions")]
    Region {
        #[command(subcommand)]
        subcommand: RegionSubcommand,
    },
    /// List or change the voters, and show how many failures they tolerate
    #[command(
        alias = "voter",
        after_help = "Example:\n  hivemind voters --can-stop eu2"
    )]
    Voters {
        /// Exit with status 0 only if each Raft group of the cluster is sure to keep its quorum
        /// without this host
        #[arg(long, value_name = "NAME", value_parser = NodeName::new)]
        can_stop: Option<NodeName>,
        /// The subcommand. Default: `list`.
        #[command(subcommand)]
        subcommand: Option<VotersSubcommand>,
    },
    /// Transfer leadership of the cluster or of a region
    Leader {
        #[command(subcommand)]
        subcommand: LeaderSubcommand,
    },
    /// Show what happened to a host, for example why it left
    #[command(
        visible_alias = "why",
        after_help = "Example:\n  hivemind history web1"
    )]
    History {
        /// Name or id of the member
        name: String,
    },
    /// Remove a member. To rejoin, it needs a new token and an empty data directory
    #[command(after_help = "Example:\n  hivemind leave")]
    Leave {
        /// Member to remove. Default: the node that receives the request
        #[arg(value_parser = NodeName::new)]
        name: Option<NodeName>,
        /// The flags that confirm the removal.
        #[command(flatten)]
        args: RemovalArgs,
    },
    /// Lock a stolen host out: revoke its key and the join token that admitted it
    #[command(
        after_help = "Example:\n  hivemind evict web1\n\nTo replace a host and keep its join token, use `hivemind member delete NAME`."
    )]
    Evict {
        /// Member, or admitted host, to evict
        #[arg(value_parser = NodeName::new)]
        name: NodeName,
        /// Do not revoke the join token
        #[arg(long)]
        keep_token: bool,
        /// The flags that confirm the removal.
        #[command(flatten)]
        args: RemovalArgs,
    },
    /// Show or set how long ships may be offline
    Site {
        #[command(subcommand)]
        subcommand: SiteSubcommand,
    },
    /// Show or set failure-detection timeouts
    #[command(
        after_help = "Example:\n  hivemind timing\n  hivemind timing --release-after 1min --replace-after 5min"
    )]
    Timing(TimingArgs),
    /// List the features of new versions, enable them, or hold them back
    #[command(alias = "feature")]
    Features {
        #[command(subcommand)]
        subcommand: FeaturesSubcommand,
    },
    /// Print the cluster's CA certificate, or rotate the CA
    #[command(
        after_help = "Examples:\n  hivemind ca > hivemind-ca.pem\n  hivemind ca rotate",
        args_conflicts_with_subcommands = true
    )]
    Ca {
        /// The subcommand. Default: print the certificate.
        #[command(subcommand)]
        subcommand: Option<CaSubcommand>,
    },
    /// Recover from permanent quorum loss, with this host as the only voter
    ///
    /// Do not use it if the other voters still run and only the connection to them is broken: their
    /// later changes would be undone.
    #[command(after_help = "Example:\n  hivemind recover --key-file recovery-key")]
    Recover(RecoverArgs),
    /// Save the state of the cluster to a file, or verify such a file
    ///
    /// The file contains the members, join tokens, credentials and all keys and streams.
    /// Hosts publish their configs again.
    #[command(after_help = "Example:\n  hivemind backup --with-ca-key cluster.backup")]
    #[command(subcommand_negates_reqs = true, disable_help_subcommand = true)]
    #[command(
        override_usage = "hivemind backup [OPTIONS] <FILE>\n       hivemind backup verify [OPTIONS] <FILE>"
    )]
    Backup(BackupArgs),
    /// Restore the cluster from a backup
    ///
    /// Use it if all voters are lost. Creates the settings file if it is missing. This host becomes
    /// the only voter.
    #[command(
        after_help = "Example:\n  hivemind restore cluster.backup --name eu4 --key-file recovery-key"
    )]
    Restore(RestoreArgs),
    /// Replace the recovery key, and print the new one. Do this if it was lost or stolen
    #[command(after_help = "Example:\n  hivemind recovery-key --yes > recovery-key.new")]
    RecoveryKey {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Diagnose this host
    ///
    /// Checks its settings, data directory, certificate, clock, ports, daemon and resolver.
    #[command(after_help = "Example:\n  hivemind doctor")]
    Doctor,
    /// Check host files
    ///
    /// Works without a node. If the settings file has a [roles.host] table, all files together
    /// describe one host, as in the daemon. Otherwise each file describes its own host.
    #[command(
        after_help = "Example:\n  hivemind check\n  hivemind check --host eu2 --zone hive. hosts/eu2"
    )]
    Check(CheckArgs),
    /// Print a completion script for a shell
    #[command(
        hide = true,
        after_help = "Example:\n  hivemind completions bash > /etc/bash_completion.d/hivemind"
    )]
    Completions {
        /// Shell that will use the script
        shell: clap_complete::Shell,
    },
    /// Install the nginx configuration that the role `nginx` asks for. The service hivemind-nginx
    /// runs this as root
    #[command(
        hide = true,
        after_help = "Example:\n  hivemind install-nginx --certificates /etc/letsencrypt/live"
    )]
    InstallNginx(InstallNginxArgs),
    /// Run the signed commands that the daemon receives. The service hivemind-commands runs this as
    /// root
    #[command(
        hide = true,
        after_help = "Example:\n  hivemind serve-commands --socket /run/hivemind-commands.sock"
    )]
    ServeCommands(ServeCommandsArgs),
    /// Write the manual pages
    #[command(
        hide = true,
        after_help = "Example:\n  hivemind man --dir /usr/local/share/man"
    )]
    Man {
        /// Directory for man1 and man8
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn no_doc_comment_of_a_type_replaces_the_help_of_a_command() {
        for mut command in Cli::command().get_subcommands().cloned() {
            let help = |command: &clap::Command| {
                [command.get_about(), command.get_long_about()].map(Option::<&_>::cloned)
            };
            let declared = help(&command);
            command.build();
            assert_eq!(help(&command), declared);
        }
    }

    #[test]
    fn the_command_line_is_consistent_and_every_subcommand_has_an_example() {
        let mut command = Cli::command().disable_help_subcommand(true);
        command.build();
        command.clone().debug_assert();
        let mut stack: Vec<_> = command
            .get_subcommands_mut()
            .map(|command| command.clone())
            .collect();
        while let Some(mut command) = stack.pop() {
            if command.is_hide_set() {
                continue;
            }
            if command.has_subcommands() {
                stack.extend(command.get_subcommands_mut().map(|command| command.clone()));
                continue;
            }
            assert!(
                command
                    .render_help()
                    .to_string()
                    .contains("Example:\n  hivemind "),
                "{}",
                command.get_name()
            );
        }
    }
}
