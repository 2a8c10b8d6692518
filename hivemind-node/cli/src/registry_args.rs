//! The command line of `hivemind app`, `hivemind srv` and `hivemind lock`.

use std::ffi::OsString;
use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::registry::{EntryName, EntryNameError};

use super::record_args::parse_any_duration;

fn parse_entry_name(text: &str) -> Result<EntryName, EntryNameError> {
    EntryName::new(text)
}

/// Subcommands of `hivemind app`.
#[derive(Clone, Debug, Subcommand)]
pub enum AppSubcommand {
    /// Print the configuration of an application. With --json also its other fields. Exit status 1 if it does not exist
    #[command(after_help = "Example:\n  hivemind app get dm")]
    Get {
        /// Application
        #[arg(value_parser = parse_entry_name)]
        name: EntryName,
    },
    /// Set the configuration of an application. Other fields stay as they are
    #[command(after_help = "Example:\n  hivemind app put dm '{\"port\": 5432}'\n  hivemind app put dm - < dm.json")]
    Put {
        /// Application
        #[arg(value_parser = parse_entry_name)]
        name: EntryName,
        /// Any JSON, or `-` for standard input. At most 512 KiB
        #[arg(value_name = "CONFIG", allow_hyphen_values = true)]
        value: String,
    },
    /// Change the configuration of an application with your editor: $VISUAL, $EDITOR, or else `editor`
    #[command(after_help = "Example:\n  hivemind app edit dm")]
    Edit {
        /// Application
        #[arg(value_parser = parse_entry_name)]
        name: EntryName,
    },
    /// List the applications and their configurations
    #[command(after_help = "Example:\n  hivemind app list")]
    List,
    /// Delete the configuration of an application. Exit status 1 if it does not exist
    #[command(after_help = "Example:\n  hivemind app delete dm")]
    Delete {
        /// Application
        #[arg(value_parser = parse_entry_name)]
        name: EntryName,
    },
}

/// Subcommands of `hivemind srv`.
#[derive(Clone, Debug, Subcommand)]
pub enum SrvSubcommand {
    /// Print what a host has registered, as JSON. Exit status 1 if it does not exist
    #[command(after_help = "Example:\n  hivemind srv get dm host1")]
    Get {
        /// Service
        #[arg(value_parser = parse_entry_name)]
        service: EntryName,
        /// Host
        #[arg(value_parser = parse_entry_name)]
        host: EntryName,
    },
    /// Register a host of a service, or change its endpoints. Other fields stay as they are
    #[command(after_help = "Example:\n  hivemind srv put dm host1 http=http://localhost:5432/ --ttl 2m")]
    Put {
        /// Service
        #[arg(value_parser = parse_entry_name)]
        service: EntryName,
        /// Host
        #[arg(value_parser = parse_entry_name)]
        host: EntryName,
        /// Where clients reach it. `localhost` stands for this host
        #[arg(required = true, value_name = "NAME=URL", value_parser = parse_endpoint)]
        endpoints: Vec<(String, String)>,
        /// Remove the host after this time, unless it is registered again
        #[arg(long, value_name = "TIME", value_parser = parse_any_duration)]
        ttl: Option<Duration>,
        /// Remove the host when this machine leaves the cluster, or fails
        #[arg(long)]
        bind: bool,
    },
    /// Change the endpoints of a host with your editor: $VISUAL, $EDITOR, or else `editor`. Other fields stay as they are
    #[command(after_help = "Example:\n  hivemind srv edit dm host1")]
    Edit {
        /// Service
        #[arg(value_parser = parse_entry_name)]
        service: EntryName,
        /// Host
        #[arg(value_parser = parse_entry_name)]
        host: EntryName,
    },
    /// List the registered services, or the hosts of one
    #[command(after_help = "Example:\n  hivemind srv list dm")]
    List {
        /// Service
        #[arg(value_parser = parse_entry_name)]
        service: Option<EntryName>,
    },
    /// Remove a host of a service, or all its hosts. Exit status 1 if there are none
    #[command(after_help = "Example:\n  hivemind srv delete dm host1")]
    Delete {
        /// Service
        #[arg(value_parser = parse_entry_name)]
        service: EntryName,
        /// Host. Default: all
        #[arg(value_parser = parse_entry_name)]
        host: Option<EntryName>,
    },
}

fn parse_endpoint(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, url)) if !name.is_empty() && !name.contains("://") && !url.is_empty() => Ok((name.to_owned(), url.to_owned())),
        _ => Err("write a name and a URL, such as http=http://localhost:5432/".to_owned()),
    }
}

/// Arguments of `hivemind lock`.
#[derive(Clone, Debug, Args)]
pub struct LockArgs {
    /// Name of the lock. The holder leads the service with this name
    #[arg(value_parser = parse_entry_name)]
    pub name: EntryName,
    /// If this machine fails, another one gets the lock after this time
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_any_duration)]
    pub ttl: Duration,
    /// Give up after this time, with exit status 1. 0s: do not wait. Default: no limit
    #[arg(long, value_name = "TIME", value_parser = parse_any_duration)]
    pub wait: Option<Duration>,
    /// Name of the holder, as registered with `hivemind srv put`. Default: the name of the node
    #[arg(long = "as", value_name = "HOST", value_parser = parse_entry_name)]
    pub holder: Option<EntryName>,
    /// Command to run, with its arguments. $HIVEMIND_LOCK_TOKEN is a number that grows with each holder
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub command: Vec<OsString>,
}
