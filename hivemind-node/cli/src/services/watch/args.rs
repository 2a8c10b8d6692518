//! The command line of `hivemind watch`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use hivemind_core::duration_text::parse as parse_duration;

use super::source::Source;

/// Arguments of `hivemind watch`.
#[derive(Clone, Debug, Args)]
pub struct WatchArgs {
    /// What to watch: services, members, kv/PREFIX, app/NAME or srv/NAME. A template needs none
    #[arg(value_name = "LIST", required_unless_present = "template")]
    pub list: Option<Source>,
    /// Jinja template for the output. It can use key(NAME), keys(PREFIX), service(NAME), app(NAME), srv(NAME), services, members, and LIST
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
