//! The command line of `hivemind`: subcommands, options and their help texts.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Args, Parser, Subcommand};
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_core::ids::{NodeName, SectionKind};
use hivemind_core::regions::StreamName;
use hivemind_core::role::GivenSetting;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::feature::FeatureName;
use hivemind_core::wire::region::RegionName;
use hivemind_daemon::ROLES;
use hivemind_daemon::settings_file::{DEFAULT_CONFIG, parse_address};
use hivemind_runtime::{DEFAULT_PORT, RecoveryStatement, RecoveryTextError};

use super::access_args::{CredentialSubcommand, GrantChanges, GrantsSubcommand, TokenSubcommand, parse_label};
use super::hook_args::HookSubcommand;
use super::record_args::{ConsumerSubcommand, KvSubcommand, RegionSubcommand, StreamSubcommand, parse_region_name, parse_stream_name};
use super::registry_args::{AppSubcommand, LockArgs, SrvSubcommand};
use super::run_args::{RunArgs, RunsArgs, ServeCommandsArgs, SigningKeyArgs};
use super::service_args::ServiceSubcommand;
use super::watch::WatchArgs;

/// Manage a hivemind cluster
#[derive(Clone, Debug, Parser)]
#[command(name = "hivemind", version)]
#[command(after_help = "\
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
    /// The selected subcommand.
    #[command(subcommand)]
    pub subcommand: CliSubcommand,
    /// How to connect to a node.
    #[command(flatten)]
    pub server: ServerArgs,
    /// Print JSON instead of tables
    #[arg(long, global = true)]
    pub json: bool,
}

/// Options for the connection to a node.
#[derive(Clone, Debug, Args)]
pub struct ServerArgs {
    /// Settings file. `init` and `join` create it if it is missing; other commands connect to the Unix socket that it names
    #[arg(long, global = true, value_name = "FILE", default_value = DEFAULT_CONFIG)]
    pub config: PathBuf,
    /// URL of a node's HTTP API, instead of the Unix socket [env: HIVEMIND_ADDR]
    #[arg(long, global = true, value_name = "URL")]
    pub endpoint: Option<String>,
    /// CA certificate of the cluster, for https. Default: the one in the data folder [env: HIVEMIND_CA_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    pub ca_file: Option<PathBuf>,
    /// Expected node name in the https certificate. Default: the first label of the URL's host name, or its IP address
    #[arg(long, global = true, value_name = "NAME", value_parser = parse_node_name)]
    pub node: Option<NodeName>,
    /// File with a credential for the HTTP API [env: HIVEMIND_CREDENTIAL_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    pub credential_file: Option<PathBuf>,
}

/// The subcommands of `hivemind`.
#[derive(Clone, Debug, Subcommand)]
pub enum CliSubcommand {
    /// Create a cluster, with this host as its first voter
    #[command(after_help = "Example:\n  hivemind init --name eu1 --address 192.0.2.1")]
    Init(InitArgs),
    /// Join a cluster with this host
    ///
    /// Creates the settings file. If there is one, the host joins with its name, roles and other settings, and the file stays as it is.
    #[command(after_help = "Example:\n  hivemind join --token-file token --name web1")]
    Join(JoinArgs),
    /// Manage join tokens
    Token {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: TokenSubcommand,
    },
    /// Manage credentials for the HTTP API
    Credential {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: CredentialSubcommand,
    },
    /// Switch the grants on records off or on for the whole cluster
    Grants {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: GrantsSubcommand,
    },
    /// List the members of the cluster
    #[command(after_help = "Example:\n  hivemind members --all")]
    Members {
        /// Also list the admitted hosts that are not members now, and when they last were. Only voters know them
        #[arg(long)]
        all: bool,
    },
    /// Change what a host may do
    Member {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: MemberSubcommand,
    },
    /// List the problems of the whole cluster, and what to do about them
    #[command(after_help = "Example:\n  hivemind problems")]
    Problems,
    /// Stop sending clients to the services of a host, for example before maintenance. NAME.node.hive stays
    #[command(after_help = "Example:\n  hivemind drain web1 --reason 'new disk' --wait")]
    Drain {
        /// Host to drain. Default: the node that receives the request
        #[arg(value_parser = parse_node_name)]
        name: Option<NodeName>,
        /// Return when clients no longer send new requests to the host, after 10 seconds
        #[arg(long)]
        wait: bool,
        /// Why, for other operators. `hivemind services` and `hivemind members` show it
        #[arg(long, value_name = "TEXT", value_parser = parse_label)]
        reason: Option<Label>,
    },
    /// Put the services of a drained host back into the answers
    #[command(after_help = "Example:\n  hivemind resume web1")]
    Resume {
        /// Host to resume. Default: the node that receives the request
        #[arg(value_parser = parse_node_name)]
        name: Option<NodeName>,
    },
    /// Show the status of the node
    #[command(after_help = "Example:\n  hivemind status")]
    Status,
    /// List the events of the cluster
    #[command(after_help = "Example:\n  hivemind events --follow")]
    Events {
        /// Print new events until Ctrl-C. Reconnects if the node restarts
        #[arg(long, short)]
        follow: bool,
    },
    /// List the configs that hosts publish, or show the content of one
    #[command(after_help = "Example:\n  hivemind configs web1")]
    Configs {
        /// Host whose config to show
        #[arg(value_parser = parse_node_name)]
        host: Option<NodeName>,
    },
    /// List the services that hosts publish
    #[command(after_help = "Example:\n  hivemind services")]
    Services,
    /// Show what hosts publish at a DNS name, and what is left out of the answer and why
    #[command(after_help = "Example:\n  hivemind explain web.service.hive")]
    Explain {
        /// The DNS name
        name: String,
    },
    /// Render a file or run a command whenever services or members change. Without --template and --exec, print the changes as JSON lines
    ///
    /// Runs until SIGTERM, and reconnects if the node restarts. SIGHUP reads the template again.
    #[command(after_help = "\
Examples:
  hivemind watch services --exec 'jq . > services.json'
  hivemind watch services --template web.j2 --output web.conf --exec 'systemctl reload web'

Example:
  hivemind watch members")]
    Watch(WatchArgs),
    /// Change the services of this host, besides those in its host files
    Service {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: ServiceSubcommand,
    },
    /// Read and change the configurations of applications in the registry
    App {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: AppSubcommand,
    },
    /// Read and change the hosts of services in the registry
    Srv {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: SrvSubcommand,
    },
    /// Run a command while this machine holds a lock, which only one machine of the cluster can have
    ///
    /// If the lock is lost, for example because the voters cannot be reached, the command gets SIGTERM, and then SIGKILL before another machine
    /// can get the lock. The exit status is that of the command.
    #[command(after_help = "Example:\n  hivemind lock backup --wait 10m -- /usr/local/bin/backup --all")]
    Lock(LockArgs),
    /// Run a command on other hosts
    ///
    /// Prints the output of each host as it arrives, and then a summary. The run goes on if this tool or its node stops. Each host runs the
    /// command at most once, and only if it allows your signing key.
    #[command(after_help = "\
Exit status:
  0  all hosts ended with 0
  1  at least one did not, or the run was refused
  4  none has failed, but some are not reachable and can still run the command

Example:
  hivemind run --on 'web*' -- uptime")]
    Run(Box<RunArgs>),
    /// List the last runs, or show, follow or cancel one
    #[command(after_help = "Example:\n  hivemind runs --filter 'web1.command.>'")]
    Runs(RunsArgs),
    /// Print the public half of your key for `hivemind run`. Creates the key if there is none
    #[command(after_help = "Example:\n  hivemind signing-key")]
    SigningKey(SigningKeyArgs),
    /// Run the command of `hivemind lock`
    #[command(hide = true)]
    RunLocked {
        /// Supervise the command, and read the end of the lease from this file descriptor of the caller. Otherwise, become the command.
        #[arg(long)]
        deadlines: Option<u32>,
        /// The process id of the caller.
        parent: u32,
        /// The command.
        #[arg(last = true, required = true)]
        command: Vec<OsString>,
    },
    /// Read and write key-value data, which a majority of the voters stores
    Kv {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: KvSubcommand,
        /// Another table than `kv`. `hivemind stream create NAME --table` creates one
        #[arg(long, global = true, value_name = "NAME", value_parser = parse_stream_name)]
        table: Option<StreamName>,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = parse_region_name)]
        region: Option<RegionName>,
    },
    /// Create streams, and write and read their records
    Stream {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: StreamSubcommand,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = parse_region_name)]
        region: Option<RegionName>,
    },
    /// Manage consumers: durable positions in streams, which several readers share
    Consumer {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: ConsumerSubcommand,
        /// Region that has the records. Default: global
        #[arg(long, global = true, value_name = "NAME", value_parser = parse_region_name)]
        region: Option<RegionName>,
    },
    /// Manage web-hooks: HTTP requests after each change of an application or service
    Hook {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: HookSubcommand,
    },
    /// Manage regions: groups of hosts that keep keys and streams of their own
    Region {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: RegionSubcommand,
    },
    /// List or change the voters, and show how many more failures the cluster and each region survive
    #[command(after_help = "Example:\n  hivemind voters --can-stop eu2")]
    Voters {
        /// Exit with status 0 only if the cluster and all regions certainly continue when this host stops now
        #[arg(long, value_name = "NAME", value_parser = parse_node_name)]
        can_stop: Option<NodeName>,
        /// The subcommand. Default: `list`.
        #[command(subcommand)]
        subcommand: Option<VotersSubcommand>,
    },
    /// Manage the leader of the Raft group
    Leader {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: LeaderSubcommand,
    },
    /// Show the history and the problems of a member or former member, for example why it left
    #[command(visible_alias = "why", after_help = "Example:\n  hivemind history web1")]
    History {
        /// Name or id of the member
        name: String,
    },
    /// Remove a member. The host can join again with a new token and an empty data folder
    #[command(after_help = "Example:\n  hivemind leave")]
    Leave {
        /// Member to remove. Default: the node that receives the request
        #[arg(value_parser = parse_node_name)]
        name: Option<NodeName>,
    },
    /// Remove a host, and revoke its key and the join token that admitted it
    #[command(after_help = "Example:\n  hivemind evict web1")]
    Evict {
        /// Member, or admitted host, to evict
        #[arg(value_parser = parse_node_name)]
        name: NodeName,
        /// Do not revoke the join token
        #[arg(long)]
        keep_token: bool,
    },
    /// List the features of new versions, enable them, or hold them back
    Features {
        /// The selected subcommand.
        #[command(subcommand)]
        subcommand: FeaturesSubcommand,
    },
    /// Print the cluster's CA certificate, or rotate the CA
    #[command(after_help = "Examples:\n  hivemind ca > hivemind-ca.pem\n  hivemind ca rotate", args_conflicts_with_subcommands = true)]
    Ca {
        /// The subcommand. Default: print the certificate.
        #[command(subcommand)]
        subcommand: Option<CaSubcommand>,
    },
    /// Continue the cluster with this voter alone, after the majority of the voters was lost for good
    ///
    /// Do not use it if the other voters still run and only the connection to them is broken: their later changes would be undone.
    #[command(after_help = "Example:\n  hivemind recover --key-file recovery-key")]
    Recover(RecoverArgs),
    /// Save the state of the cluster to a file. Only voters can do this
    ///
    /// The file contains the members, join tokens and credentials, but no configs, which hosts publish again.
    #[command(after_help = "Example:\n  hivemind backup --with-ca-key cluster.backup")]
    Backup(BackupArgs),
    /// Continue a cluster that lost all its voters, with this host and a backup
    ///
    /// Creates the settings file, unless there is one. The host becomes the only voter.
    #[command(after_help = "Example:\n  hivemind restore cluster.backup --name eu4 --key-file recovery-key")]
    Restore(RestoreArgs),
    /// Replace the recovery key, and print the new one. Do this if it was lost or stolen
    #[command(after_help = "Example:\n  hivemind recovery-key > recovery-key")]
    RecoveryKey,
    /// Check this host: settings, data folder, certificate, clock, ports and daemon
    #[command(after_help = "Example:\n  hivemind doctor")]
    Doctor,
    /// Check host files
    ///
    /// Works without a node. If the settings file has a [roles.host] table, all files together describe one host, as in the daemon.
    /// Otherwise each file describes its own host.
    #[command(after_help = "Example:\n  hivemind check\n  hivemind check --host eu2 --zone hive. hosts/eu2")]
    Check(CheckArgs),
    /// Print a completion script for a shell
    #[command(after_help = "Example:\n  hivemind completions bash > /etc/bash_completion.d/hivemind")]
    Completions {
        /// Shell that will use the script
        shell: clap_complete::Shell,
    },
    /// Install the nginx configuration that the role `nginx` asks for. The service hivemind-nginx runs this as root
    #[command(after_help = "Example:\n  hivemind install-nginx --certificates /etc/letsencrypt/live")]
    InstallNginx(InstallNginxArgs),
    /// Run the signed commands that the daemon receives. The service hivemind-commands runs this as root
    #[command(after_help = "Example:\n  hivemind serve-commands --socket /run/hivemind-commands.sock")]
    ServeCommands(ServeCommandsArgs),
    /// Write the manual pages
    #[command(after_help = "Example:\n  hivemind man --dir /usr/local/share/man")]
    Man {
        /// Folder for man1 and man8
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
}

/// Subcommands of `hivemind member`.
#[derive(Clone, Debug, Subcommand)]
pub enum MemberSubcommand {
    /// Change what a host may do: its roles, whether it may become a voter, and its access to records. Its settings decide what it does of that
    #[command(
        after_help = "Example:\n  hivemind member set web1 --roles host,dns_processor\n  hivemind member set web1 --grant 'write global/orders'"
    )]
    Set {
        /// Host to change
        #[arg(value_parser = parse_node_name)]
        name: NodeName,
        /// All roles that it may have, separated by commas. Its regions stay. Default: no change
        #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = parse_section_kind)]
        roles: Option<Vec<SectionKind>>,
        /// All regions in which it may take part, separated by commas. Default: no change
        #[arg(long, value_name = "REGION", value_delimiter = ',', value_parser = parse_region_name)]
        regions: Option<Vec<RegionName>>,
        /// Let it take part in no region
        #[arg(long, conflicts_with = "regions")]
        no_regions: bool,
        /// Whether it may become a voter. Default: no change
        #[arg(long, value_name = "true|false", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        voter: Option<bool>,
        #[command(flatten)]
        grants: GrantChanges,
    },
}

/// Arguments of `hivemind recover`.
#[derive(Clone, Debug, clap::Args)]
pub struct RecoverArgs {
    /// File with the recovery key, which `hivemind init` printed. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Recover without the key. Then run `hivemind recover --follow` on each other host
    #[arg(long, conflicts_with = "key_file")]
    pub without_key: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
    /// Follow another voter that continued the cluster. `hivemind recover` on that voter prints this statement
    #[arg(long, value_name = "STATEMENT", value_parser = parse_recovery_statement, conflicts_with_all = ["key_file", "without_key"])]
    pub follow: Option<RecoveryStatement>,
    /// End the problems about changes that the last recovery discarded, on all hosts. Run this on a voter when you have repeated those changes
    #[arg(long, conflicts_with_all = ["key_file", "without_key", "follow", "yes"])]
    pub acknowledge: bool,
}

/// Arguments of `hivemind backup`.
#[derive(Clone, Debug, clap::Args)]
pub struct BackupArgs {
    /// The file to create
    pub file: PathBuf,
    /// Include the private key of the CA, encrypted with a passphrase. Without it, a restored cluster gets a new CA
    #[arg(long)]
    pub with_ca_key: bool,
    /// File with the passphrase for the CA key, at least 12 characters. Default: ask for it
    #[arg(long, value_name = "FILE", requires = "with_ca_key")]
    pub passphrase_file: Option<PathBuf>,
    /// Replace the file if it exists
    #[arg(long)]
    pub force: bool,
    /// Save a copy of the region global that this host has set aside, with the state of the cluster at that time
    #[arg(long, value_name = "ID", value_parser = super::record_args::parse_copy_id)]
    pub copy: Option<String>,
}

/// Arguments of `hivemind restore`.
#[derive(Clone, Debug, Args)]
pub struct RestoreArgs {
    /// The file that `hivemind backup` created
    pub file: PathBuf,
    /// Name of this host. If a host in the backup has this name, this host replaces it
    #[arg(long, value_parser = parse_node_name)]
    pub name: NodeName,
    /// File with the recovery key, which `hivemind init` printed. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Restore without the recovery key. Then run `hivemind recover --follow` on each other host
    #[arg(long, conflicts_with = "key_file")]
    pub without_key: bool,
    /// File with the passphrase of the CA key in the backup. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub passphrase_file: Option<PathBuf>,
    /// Create a new CA although the backup contains the key of one, for example because that one was replaced since
    #[arg(long, conflicts_with = "passphrase_file")]
    pub new_ca: bool,
    /// The latest generation of the cluster, or any higher number. Only needed if the cluster was recovered or restored after this backup,
    /// and none of the hosts that followed answers
    #[arg(long, value_name = "NUMBER", default_value_t = 0, hide_default_value = true)]
    pub last_generation: u16,
    /// Address of a running host that has moved since this backup. The command asks it for the current recovery key and generation;
    /// repeatable
    #[arg(long = "running-host", value_name = "ADDR", value_parser = parse_peer_address)]
    pub running_hosts: Vec<SocketAddr>,
    /// Continue this region with its records in the backup, even if its voters run. They set their copies aside; repeatable
    #[arg(long = "reset-region", value_name = "NAME", value_parser = parse_region_name)]
    pub reset_regions: Vec<RegionName>,
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

/// Arguments of `hivemind check`.
#[derive(Clone, Debug, clap::Args)]
pub struct CheckArgs {
    /// Host files, or folders of host files. Default: the folder in the settings file
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Treat all files as parts of this host, and ignore the settings file
    #[arg(long, value_name = "NAME", value_parser = parse_node_name, conflicts_with = "each")]
    pub host: Option<NodeName>,
    /// Treat each file as a host of its own, like hivemind-lite, and ignore the settings file
    #[arg(long)]
    pub each: bool,
    /// Zone that the files may publish into; repeatable, the cluster's zone first. Default: the zones in the settings file, or hive.
    #[arg(long = "zone", value_name = "NAME")]
    pub zones: Vec<String>,
}

/// Arguments of `hivemind install-nginx`.
#[derive(Clone, Debug, clap::Args)]
pub struct InstallNginxArgs {
    /// Data folder of the daemon
    #[arg(long, value_name = "DIR", default_value = hivemind_daemon::settings_file::DEFAULT_DATA_DIR)]
    pub data_dir: PathBuf,
    /// Folder of the TLS certificates that routes name
    #[arg(long, value_name = "DIR", default_value = hivemind_daemon::roles::NGINX_CERTIFICATES)]
    pub certificates: PathBuf,
    /// Template of the configuration, which only root can write. Default: /etc/nginx/hivemind.conf.j2 if it exists, or the built-in one
    #[arg(long, value_name = "FILE")]
    pub template: Option<PathBuf>,
}

/// Subcommands of `hivemind ca`.
#[derive(Clone, Debug, Subcommand)]
pub enum CaSubcommand {
    /// List the trusted CAs
    #[command(after_help = "Example:\n  hivemind ca show")]
    Show,
    /// Create a new CA. The former one stays trusted until you retire it
    #[command(after_help = "Example:\n  hivemind ca rotate")]
    Rotate,
    /// Stop trusting the former CA after a rotation
    #[command(after_help = "Example:\n  hivemind ca retire")]
    Retire {
        /// Retire it within a day of the rotation. Use this if its key was stolen
        #[arg(long)]
        now: bool,
    },
}

/// Subcommands of `hivemind features`.
#[derive(Clone, Debug, Subcommand)]
pub enum FeaturesSubcommand {
    /// List the features, and the hosts that lack them
    #[command(after_help = "Example:\n  hivemind features list")]
    List,
    /// Enable a feature now, and permanently. All members must support it
    ///
    /// The cluster does this by itself when all hosts have supported the feature for a day. Afterwards, no host can go back to an older
    /// version.
    #[command(after_help = "Example:\n  hivemind features enable NAME")]
    Enable {
        /// Name of the feature
        #[arg(value_parser = parse_feature_name)]
        name: FeatureName,
    },
    /// Keep the cluster from enabling a feature, so that hosts can still go back to an older version
    #[command(after_help = "Example:\n  hivemind features hold NAME")]
    Hold {
        /// Name of the feature
        #[arg(value_parser = parse_feature_name)]
        name: FeatureName,
    },
    /// Release the hold on a feature. If all hosts have supported it for a day, the cluster enables it at once
    #[command(after_help = "Example:\n  hivemind features release NAME")]
    Release {
        /// Name of the feature
        #[arg(value_parser = parse_feature_name)]
        name: FeatureName,
    },
}

/// Settings of a new node, for `hivemind init` and `hivemind join`. If the settings file exists, the given ones must agree with it.
#[derive(Clone, Debug, Args)]
pub struct NewNodeArgs {
    /// Folder for the node's data. Default: /var/lib/hivemind
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// UDP address for connections from other nodes. Default: [::]:6550
    #[arg(long, value_name = "ADDR", value_parser = parse_peer_address)]
    pub listen: Option<SocketAddr>,
    /// Address where other nodes reach this host; repeatable, best first. Default: the address of --listen, or of the network interface
    #[arg(long = "address", value_name = "ADDR", value_parser = parse_peer_address)]
    pub addresses: Vec<SocketAddr>,
    /// TCP address of the HTTP API. If it is not a loopback address, the API uses HTTPS and needs a credential. Default: 127.0.0.1:6553
    #[arg(long, value_name = "ADDR", value_parser = parse_http_address)]
    pub http_listen: Option<SocketAddr>,
    /// Roles, separated by commas. Default: observer for init, host for join, none for join --voter
    #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = role_names())]
    pub roles: Vec<String>,
    /// Regions in which the host takes part, separated by commas. Default: none
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = parse_region_name)]
    pub regions: Vec<RegionName>,
    /// Setting of one of the roles, for example dns_processor.listen=192.0.2.1; repeatable. Separate the entries of a list by commas
    #[arg(long = "set", value_name = "ROLE.SETTING=VALUE", value_parser = parse_role_setting)]
    pub role_settings: Vec<GivenSetting>,
    /// Run the daemon in the foreground
    #[arg(long)]
    pub foreground: bool,
}

/// Arguments of `hivemind init`.
#[derive(Clone, Debug, Args)]
pub struct InitArgs {
    /// Name of this host
    #[arg(long, value_parser = parse_node_name)]
    pub name: NodeName,
    /// Hold all optional features back, so that hosts with an older version can join
    #[arg(long)]
    pub hold_features: bool,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

/// Arguments of `hivemind join`.
#[derive(Clone, Debug, Args)]
pub struct JoinArgs {
    /// Join token, or `-` for standard input. Other users can see arguments: prefer `-` or --token-file
    #[arg(required_unless_present = "token_file")]
    pub token: Option<String>,
    /// File with the join token
    #[arg(long, value_name = "FILE", conflicts_with = "token")]
    pub token_file: Option<PathBuf>,
    /// Name of this host. Default: the name in the settings file, or the host name of the machine
    #[arg(long, value_parser = parse_node_name)]
    pub name: Option<NodeName>,
    /// Allow this host to become a voter. The token must allow it too
    #[arg(long)]
    pub voter: bool,
    /// Other hosts cannot connect to this one, so it opens all connections itself. It cannot vote
    #[arg(long)]
    pub behind_nat: bool,
    /// The settings of the new node.
    #[command(flatten)]
    pub node: NewNodeArgs,
}

/// Subcommands of `hivemind voters`.
#[derive(Clone, Debug, Subcommand)]
pub enum VotersSubcommand {
    /// List the voters, and the members that an operator added or removed
    #[command(after_help = "Example:\n  hivemind voters list")]
    List,
    /// Make a member a permanent voter. Run this on a voter
    #[command(after_help = "Example:\n  hivemind voters add eu4")]
    Add {
        /// Member. Its settings must have `voter = true`
        #[arg(value_parser = parse_node_name)]
        name: NodeName,
    },
    /// Remove a member from the voters until you add it again. Run this on a voter
    #[command(after_help = "Example:\n  hivemind voters remove eu2")]
    Remove {
        /// Voter to remove
        #[arg(value_parser = parse_node_name)]
        name: NodeName,
    },
}

/// Subcommands of `hivemind leader`.
#[derive(Clone, Debug, Subcommand)]
pub enum LeaderSubcommand {
    /// Transfer leadership to another voter
    #[command(after_help = "Example:\n  hivemind leader transfer eu2")]
    Transfer {
        /// New leader. Default: the voter with the most complete log
        #[arg(value_parser = parse_node_name)]
        name: Option<NodeName>,
    },
}

pub(super) fn parse_section_kind(text: &str) -> Result<SectionKind, String> {
    SectionKind::new(text).map_err(|error| error.to_string())
}

fn parse_feature_name(text: &str) -> Result<FeatureName, String> {
    FeatureName::new(text).map_err(|error| error.to_string())
}

fn parse_recovery_statement(text: &str) -> Result<RecoveryStatement, String> {
    text.parse().map_err(|error: RecoveryTextError| error.to_string())
}

fn parse_node_name(text: &str) -> Result<NodeName, String> {
    NodeName::new(text).map_err(|error| error.to_string())
}

fn parse_peer_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_PORT)
}

fn parse_http_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_HTTP_PORT)
}

fn parse_role_setting(text: &str) -> Result<GivenSetting, String> {
    GivenSetting::parse(ROLES, text)
}

fn role_names() -> PossibleValuesParser {
    PossibleValuesParser::new(ROLES.iter().map(|role| PossibleValue::new(role.name()).help(role.summary)))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_line_is_consistent_and_every_subcommand_has_an_example() {
        let mut command = Cli::command();
        command.clone().debug_assert();
        let mut stack: Vec<_> = command.get_subcommands_mut().map(|command| command.clone()).collect();
        while let Some(mut command) = stack.pop() {
            if command.is_hide_set() {
                continue;
            }
            if command.has_subcommands() {
                stack.extend(command.get_subcommands_mut().map(|command| command.clone()));
                continue;
            }
            assert!(command.render_help().to_string().contains("Example:\n  hivemind "), "{}", command.get_name());
        }
    }
}
