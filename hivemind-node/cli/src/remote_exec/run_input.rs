//! The standard input of `hivemind run`. Only `--stdin` reads it, because it may belong to a script
//! that runs the CLI in a loop.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Read as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};

use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;

use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The maximum size of the input. In base64, it leaves a third of the size of a run for the
/// command.
const MAX_INPUT_BYTES: usize = 32 << 10;
const WARNING: &str = "warning: the command does not get the standard input of the CLI; pass \
                       --stdin to send it, or add `< /dev/null` if it is not meant for the \
                       command";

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

/// Warns if input waits. Returns whether it has.
pub(crate) fn warn_if_waiting(printer: &Printer) -> bool {
    let is_waiting = !io::stdin().is_terminal()
        && rustix::io::ioctl_fionread(io::stdin()).is_ok_and(|bytes| bytes > 0);
    if is_waiting {
        printer.note(WARNING);
    }
    is_waiting
}

/// Warns of input that the command does not get. On a terminal, asks first if the input was meant
/// for the CLI. Returns whether it has printed the warning.
pub(crate) fn confirm_unread(printer: &Printer) -> Result<bool, CliError> {
    let terminal = match terminal() {
        Some(terminal) if is_meant_for_this_tool() => terminal,
        _ => return Ok(warn_if_waiting(printer)),
    };
    printer.note(WARNING);
    printer.note("type `yes` to run the command without input:");
    let mut answer = String::new();
    match BufReader::new(terminal).read_line(&mut answer) {
        Ok(_) if answer.trim() == "yes" => Ok(true),
        Ok(_) | Err(_) => Err(CliError::Refused("nothing was run".to_owned())),
    }
}

/// The terminal that shows the messages, unless this process is in its background.
fn terminal() -> Option<File> {
    let terminal = File::from(io::stderr().as_fd().try_clone_to_owned().ok()?);
    (terminal.is_terminal()
        && !tcgetpgrp(&terminal).is_ok_and(|foreground| foreground != getpgrp()))
    .then_some(terminal)
}

/// Whether the input is a file that no program has begun to read, or a pipe that no script shares
/// with the CLI.
fn is_meant_for_this_tool() -> bool {
    let Ok(input) = fs::metadata("/dev/stdin") else {
        return false;
    };
    if input.is_file() {
        return input.len() > 0 && rustix::fs::tell(io::stdin()) == Ok(0);
    }
    let has_same_input = |process: u32| {
        fs::metadata(format!("/proc/{process}/fd/0"))
            .is_ok_and(|its| (its.dev(), its.ino()) == (input.dev(), input.ino()))
    };
    input.file_type().is_fifo() && caller().is_some_and(|caller| !has_same_input(caller))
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
