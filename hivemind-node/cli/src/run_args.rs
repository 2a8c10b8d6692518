//! The command lines of `hivemind run`, `hivemind runs`, and the root service that runs commands.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_core::wire::run::{DEFAULT_DOMAIN, MethodName, SHELL_COMMAND};

use super::record_args::{parse_any_duration, parse_size};

/// The options of `hivemind run`.
#[derive(Clone, Debug, Args)]
pub struct RunArgs {
    /// Hosts by name. `*` stands for any text, and `?` for one character
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = "Targets")]
    pub on: Vec<String>,
    /// Only hosts with one of these roles
    #[arg(long, value_name = "ROLE", value_delimiter = ',', help_heading = "Targets")]
    pub role: Vec<String>,
    /// Only hosts that publish one of these services
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = "Targets")]
    pub service: Vec<String>,
    /// Only hosts with all these labels
    #[arg(long, value_name = "LABEL", value_delimiter = ',', help_heading = "Targets")]
    pub label: Vec<String>,
    /// Do not ask if all hosts match. Without other conditions: all hosts
    #[arg(long, help_heading = "Targets")]
    pub all: bool,
    /// Print the hosts that match, and run nothing
    #[arg(long, help_heading = "Targets")]
    pub dry_run: bool,
    /// At most this many hosts run the command at the same time
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..), help_heading = "Run")]
    pub at_once: Option<u32>,
    /// Start on no further host after this many have failed
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..), help_heading = "Run")]
    pub stop_after: Option<u32>,
    /// A host that has not started after this time never does. Default: 10m, or 1d with --at-once
    #[arg(long, value_name = "TIME", value_parser = parse_any_duration, help_heading = "Run")]
    pub expires: Option<Duration>,
    /// Start the command again, up to N times, if a crash of its host interrupts it
    #[arg(long, value_name = "N", num_args = 0..=1, default_value_t = 0, default_missing_value = "1", help_heading = "Run")]
    pub retry: u8,
    /// Print the id of the run, and do not wait for it
    #[arg(long, conflicts_with = "wait", help_heading = "Run")]
    pub detach: bool,
    /// Also wait for hosts that are not reachable
    #[arg(long, help_heading = "Run")]
    pub wait: bool,
    /// The signing key.
    #[command(flatten)]
    pub key: SigningKeyArgs,
    /// Method that handles the command. `hivemind runs hosts` lists those of each host
    #[arg(long, value_name = "NAME", default_value = SHELL_COMMAND, value_parser = parse_method_name, help_heading = "Command")]
    pub method: MethodName,
    /// What the command is about. A host runs the commands of one method and domain one after the other
    #[arg(long, value_name = "NAME", default_value = DEFAULT_DOMAIN, value_parser = parse_method_name, help_heading = "Command")]
    pub domain: MethodName,
    /// User that runs the program
    #[arg(long, value_name = "NAME", help_heading = "Command")]
    pub user: Option<String>,
    /// Folder in which it runs. Default: /
    #[arg(long, value_name = "PATH", help_heading = "Command")]
    pub folder: Option<String>,
    /// An environment variable. Other members can read it
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_variable, help_heading = "Command")]
    pub env: Vec<(String, String)>,
    /// Send the standard input, up to 32 KiB, to the program on each host. Other members can read it
    #[arg(long, help_heading = "Command")]
    pub stdin: bool,
    /// Stop the command after this time
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_any_duration, help_heading = "Command")]
    pub timeout: Duration,
    /// Stop the command if it prints more
    #[arg(long, value_name = "SIZE", default_value = "16MiB", value_parser = parse_size, help_heading = "Command")]
    pub max_output: u64,
    /// Memory that each of its processes can allocate
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = "Command")]
    pub max_memory: Option<u64>,
    /// Size of each file that it writes
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = "Command")]
    pub max_file_size: Option<u64>,
    /// Number of its processes and threads. The system does not limit those of root
    #[arg(long, value_name = "N", help_heading = "Command")]
    pub max_processes: Option<u64>,
    /// The program and its arguments, or the arguments of the method. No shell interprets them
    #[arg(last = true)]
    pub command: Vec<String>,
}

/// Where the signing key is.
#[derive(Clone, Debug, Args)]
pub struct SigningKeyArgs {
    /// File with the signing key. Default: ~/.config/hivemind/signing-key [env: HIVEMIND_SIGNING_KEY_FILE]
    #[arg(long, value_name = "FILE")]
    pub signing_key_file: Option<PathBuf>,
}

/// The options of `hivemind runs`.
#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct RunsArgs {
    /// The selected subcommand.
    #[command(subcommand)]
    pub subcommand: Option<RunsSubcommand>,
    /// Only runs with a command whose subject matches, such as 'web1.command.>'
    #[arg(long, value_name = "FILTER", default_value = ">")]
    pub filter: String,
    /// Number of runs to list
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub last: usize,
}

/// The subcommands of `hivemind runs`.
#[derive(Clone, Debug, Subcommand)]
pub enum RunsSubcommand {
    /// Show a run with the state of each host
    #[command(after_help = "Example:\n  hivemind runs show 1.4711")]
    Show {
        /// Id of the run
        id: String,
    },
    /// Print the output of one host until its command ends. Without a host: of all hosts, as `hivemind run` does
    #[command(after_help = "Example:\n  hivemind runs logs 1.4711 web3")]
    Logs {
        /// Id of the run
        id: String,
        /// Name of the host
        host: Option<String>,
    },
    /// Start on no further host, and stop the commands that run
    #[command(after_help = "Example:\n  hivemind runs cancel 1.4711")]
    Cancel {
        /// Id of the run
        id: String,
        /// Do not wait for hosts that are not reachable. They count as interrupted, although their command may go on
        #[arg(long)]
        force: bool,
    },
    /// List all admitted hosts with their labels and methods
    #[command(after_help = "Example:\n  hivemind runs hosts web1")]
    Hosts {
        /// Describe the methods of this host, and the keys that may use them
        host: Option<String>,
    },
}

/// The options of `hivemind serve-commands`.
#[derive(Clone, Debug, Args)]
pub struct ServeCommandsArgs {
    /// File with the name of the host and the table `commands`. No other user may be able to change it
    #[arg(long, value_name = "FILE", default_value = "/etc/hivemind-commands.toml")]
    pub settings: PathBuf,
    /// Folder for the journal and the output
    #[arg(long, value_name = "DIR", default_value = "/var/lib/hivemind-commands")]
    pub data_dir: PathBuf,
    /// Listen on this Unix socket. Default: standard input is the listening socket, as systemd passes it
    #[arg(long, value_name = "PATH")]
    pub socket: Option<PathBuf>,
}

fn parse_method_name(text: &str) -> Result<MethodName, String> {
    MethodName::new(text).map_err(|_| "write 1 to 32 characters of a-z, 0-9, '-' and '_'".to_owned())
}

fn parse_variable(text: &str) -> Result<(String, String), String> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or_else(|| "write NAME=VALUE".to_owned())
}
