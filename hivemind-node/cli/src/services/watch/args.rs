//! The command line of `hivemind watch`.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use hivemind_api::registry::EntryName;
use hivemind_core::duration_text::parse as parse_duration;

/// Arguments of `hivemind watch`.
#[derive(Clone, Debug, Args)]
pub struct WatchArgs {
    /// What to watch: services, members, app/NAME (the configuration of an application), or srv/NAME (the registered hosts of a service)
    #[arg(value_name = "LIST")]
    pub list: WatchedList,
    /// Jinja template for the output. Its data is the list, as in the HTTP API
    #[arg(long, value_name = "FILE")]
    pub template: Option<PathBuf>,
    /// File to write. It keeps its mode, owner, ACL and links. Default: standard output
    #[arg(long, value_name = "FILE", requires = "template")]
    pub output: Option<PathBuf>,
    /// Shell command that tests the new file, $HIVEMIND_FILE, before it is installed
    #[arg(long, value_name = "COMMAND", requires = "output")]
    pub check: Option<String>,
    /// Shell command to run after the file has changed. If it fails, the last good file returns. Without a template, it gets the list as
    /// JSON on standard input
    #[arg(long, value_name = "COMMAND")]
    pub exec: Option<String>,
    /// Also list the services that clients should not use, for example because they fail or are drained
    #[arg(long)]
    pub all: bool,
    /// Stop after the first output. The exit status tells whether it succeeded
    #[arg(long)]
    pub once: bool,
    /// Wait after a change until nothing has changed for this time
    #[arg(long, value_name = "TIME", default_value = "200ms", value_parser = parse_duration)]
    pub quiet_time: Duration,
    /// Do not wait longer than this after a change. Default: 4 times the quiet time
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub max_delay: Option<Duration>,
    /// Kill a command that takes longer
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = parse_duration)]
    pub timeout: Duration,
}

/// A list or object of the HTTP API that changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchedList {
    /// The instances of services that clients should use
    Services,
    /// The members of the cluster
    Members,
    /// The configuration of an application in the registry.
    Application(EntryName),
    /// The hosts of a service in the registry.
    Hosts(EntryName),
}

impl FromStr for WatchedList {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = |name: &str| EntryName::new(name).map_err(|error| error.to_string());
        match text.split_once('/') {
            None if text == "services" => Ok(WatchedList::Services),
            None if text == "members" => Ok(WatchedList::Members),
            Some(("app", application)) => name(application).map(WatchedList::Application),
            Some(("srv", service)) => name(service).map(WatchedList::Hosts),
            _ => Err("it must be services, members, app/NAME or srv/NAME".to_owned()),
        }
    }
}
