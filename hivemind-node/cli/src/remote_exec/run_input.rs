//! The standard input of `hivemind run`. Only `--stdin` reads it, because it may belong to a script
//! that runs the CLI in a loop.
//!
//! Without that flag, `run -- tee FILE < new` would empty the file. So a run is refused if input
//! waits for it. But SSH and CI runners leave a pipe open that never brings any, and must work too.

use std::fs::{self, Metadata};
use std::io::{self, IsTerminal as _, Read as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::Path;
use std::time::Duration;

use tokio::net::unix::pipe::Receiver;
use tokio::time::timeout;

use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The maximum size of the input. In base64, it leaves a third of the size of a run for the
/// command.
const MAX_INPUT_BYTES: usize = 32 << 10;
/// How long to wait for input that is on its way, as through SSH.
const ARRIVAL_TIME: Duration = Duration::from_millis(250);
/// How long the previous program of a pipeline has to end without output.
const PIPELINE_TIME: Duration = Duration::from_secs(3);
const ADVICE: &str = "pass --stdin to send it, or --no-stdin if it is not meant for the command";

/// Reads the whole input.
pub(crate) fn read(printer: &Printer) -> Result<Vec<u8>, CliError> {
    if io::stdin().is_terminal() {
        printer.note("type the input of the command, and end it with Ctrl-D");
    }
    let mut input = Vec::new();
    let read = io::stdin()
        .take(MAX_INPUT_BYTES as u64 + 1)
        .read_to_end(&mut input);
    read.map_err(|error| CliError::Usage(format!("cannot read the standard input: {error}")))?;
    if input.len() > MAX_INPUT_BYTES {
        return Err(CliError::Usage(format!(
            "the standard input has more than {} KiB, so nothing was run; send it with --file",
            MAX_INPUT_BYTES >> 10
        )));
    }
    Ok(input)
}

/// Refuses input that the command would not get. It stays unread.
pub(crate) async fn refuse_unsent() -> Result<(), CliError> {
    let Ok(input) = fs::metadata("/dev/stdin") else {
        return Ok(());
    };
    let has_input = if input.is_file() {
        // A file that another program has begun to read belongs to that one.
        input.len() > 0 && rustix::fs::tell(io::stdin()) == Ok(0)
    } else if is_end_of_pipeline(&input) {
        !becomes_readable(PIPELINE_TIME).await || is_waiting()
    } else {
        !io::stdin().is_terminal() && becomes_readable(ARRIVAL_TIME).await && is_waiting()
    };
    if has_input {
        return Err(CliError::Usage(format!(
            "nothing was run, because the command would not get the standard input; {ADVICE}"
        )));
    }
    Ok(())
}

/// Fails if input has arrived too late for [`refuse_unsent`].
pub(crate) fn report_late() -> Result<(), CliError> {
    let is_file = fs::metadata("/dev/stdin").is_ok_and(|input| input.is_file());
    if !is_file && !io::stdin().is_terminal() && is_waiting() {
        return Err(CliError::Refused(format!(
            "the run was sent without the standard input, which has arrived since; check its effect, and next time {ADVICE}"
        )));
    }
    Ok(())
}

/// Whether a path, such as `/dev/stdin`, leads to the standard input.
pub(crate) fn is_at(path: &Path) -> bool {
    fs::metadata("/dev/stdin").is_ok_and(|input| is_same(&input, path))
}

fn is_same(input: &Metadata, path: impl AsRef<Path>) -> bool {
    fs::metadata(path).is_ok_and(|other| (other.dev(), other.ino()) == (input.dev(), input.ino()))
}

fn is_waiting() -> bool {
    rustix::io::ioctl_fionread(io::stdin()).is_ok_and(|bytes| bytes > 0)
}

/// Whether the input has data, or ends, within this time.
async fn becomes_readable(time: Duration) -> bool {
    // The checked function would make the input non-blocking, also for the processes that share it.
    let input = io::stdin().as_fd().try_clone_to_owned();
    match input.and_then(Receiver::from_owned_fd_unchecked) {
        Ok(input) => timeout(time, input.readable()).await.is_ok(),
        // A read of a device such as /dev/null never waits.
        Err(_) => true,
    }
}

/// Whether the input is the standard output of another program, and no script shares it with the
/// CLI.
fn is_end_of_pipeline(input: &Metadata) -> bool {
    let is_inherited = |caller| is_same(input, format!("/proc/{caller}/fd/0"));
    if !input.file_type().is_fifo() || caller().is_none_or(is_inherited) {
        return false;
    }
    // Unlike `stat`, reading a link does not wait for the file system of another process's output.
    let pipe = fs::read_link("/proc/self/fd/0").ok();
    let mut processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    pipe.is_some()
        && processes.any(|process| fs::read_link(process.path().join("fd/1")).ok() == pipe)
}

/// The process that has started the CLI. Programs such as `sudo`, whose arguments end with those of
/// the CLI, are skipped.
fn caller() -> Option<u32> {
    let own = fs::read("/proc/self/cmdline").ok()?;
    let arguments = &own[own.iter().position(|byte| *byte == 0)?..];
    let mut process = std::os::unix::process::parent_id();
    while fs::read(format!("/proc/{process}/cmdline"))
        .ok()?
        .ends_with(arguments)
    {
        let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
        process = status
            .lines()
            .find_map(|line| line.strip_prefix("PPid:"))?
            .trim()
            .parse()
            .ok()?;
    }
    Some(process)
}
