//! The command line of `hivemind-node`.

use std::path::PathBuf;

use clap::Parser;

use crate::settings_file::DEFAULT_CONFIG;

/// The version of the binaries, and their commit.
pub const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    " (",
    env!("HIVEMIND_COMMIT"),
    ")"
);

/// Run a node of a hivemind cluster
///
/// Run `hivemind init` or `hivemind join` first, or put a join token into the file join-token
/// beside the settings file. SIGTERM stops the daemon. SIGHUP reloads the settings.
#[derive(Clone, Debug, Parser)]
#[command(name = "hivemind-node", version = VERSION)]
#[command(after_help = "\
Exit status:
  0  stopped by a signal
  1  cannot start or continue now; a restart may help
  2  invalid arguments or settings
  5  not a member: the host has not joined, left, was evicted or is refused
  6  another process runs with a copy of the data directory
  7  the data directory is damaged, or belongs to another node, user or program

Example:
  hivemind-node --config /etc/hivemind/node.toml")]
pub struct Args {
    /// Settings file of the node
    #[arg(long, value_name = "FILE", default_value = DEFAULT_CONFIG)]
    pub config: PathBuf,
}
