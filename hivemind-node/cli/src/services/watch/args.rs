//! The command line of `hivemind watch`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use hivemind_core::duration_text::parse as parse_duration;

use super::source::Source;
use crate::data::kv::partial::PartialArgs;

#[derive(Clone, Debug, Args)]
pub(crate) struct WatchArgs {
    /// What to watch: services, services/NAME, members, kv/PREFIX, app/NAME or srv/NAME. A template
    /// needs none
    #[arg(value_name = "LIST", required_unless_present = "template")]
    pub list: Option<Source>,
    /// Jinja template for the output. It can use key(NAME), keys(PREFIX), service(NAME), app(NAME),
    /// srv(NAME), env(NAME), services, members, host, and LIST. Repeat it with --output for several
    /// files
    #[arg(long = "template", id = "template", value_name = "FILE")]
    pub templates: Vec<PathBuf>,
    /// File to write, one for each template. It keeps its owner, ACL and links. Default: standard
    /// output
    #[arg(
        long = "output",
        id = "output",
        value_name = "FILE",
        requires = "template"
    )]
    pub outputs: Vec<PathBuf>,
    /// Mode of the files, such as 600: once for all, or once for each. Default: that of the file,
    /// or 644 less the umask. A file with a protected key gets 600 if it is new or world-readable
    #[arg(long = "mode", id = "mode", value_name = "MODE", requires = "output", value_parser = parse_mode)]
    pub modes: Vec<u32>,
    /// Shell command that tests the new file, $HIVEMIND_FILE, before it is installed. Several are
    /// $HIVEMIND_FILE_1, $HIVEMIND_FILE_2 and so on
    #[arg(long, value_name = "COMMAND", requires = "output")]
    pub check: Option<String>,
    /// Shell command to run once after files have changed. If it fails, the last good files return.
    /// Without a template, it gets the list as JSON on standard input
    #[arg(long, value_name = "COMMAND")]
    pub exec: Option<String>,
    /// Also list the services that clients should not use, for example because they fail or are
    /// drained
    #[arg(long)]
    pub all: bool,
    #[command(flatten)]
    pub partial: PartialArgs,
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

/// A mode as for chmod, in octal digits.
fn parse_mode(text: &str) -> Result<u32, &'static str> {
    let digits = text.strip_prefix("0o").unwrap_or(text);
    let mode = u32::from_str_radix(digits, 8)
        .ok()
        .filter(|mode| *mode <= 0o777 && digits.len() >= 3);
    let mode = mode.ok_or("write three octal digits, such as 600 or 640")?;
    if mode & 0o400 == 0 {
        return Err(
            "the owner must be able to read the file, to compare it with new text; write a mode such as 600",
        );
    }
    Ok(mode)
}
