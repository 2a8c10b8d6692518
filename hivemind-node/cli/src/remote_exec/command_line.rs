//! The arguments of a run. With `--script`, they contain a file, so hosts
//! of every version can run it.

use std::path::Path;

use hivemind_api::command_text::LAUNCHER;

use crate::error::CliError;
use crate::terminal::input::read_file;

/// The command that runs a script with these arguments.
pub(super) fn of_script(file: &Path, arguments: &[String]) -> Result<Vec<String>, CliError> {
    let text = read_file(file)?.replace("\r\n", "\n");
    let first_line = text
        .lines()
        .next()
        .and_then(|line| line.strip_prefix("#!"))
        .unwrap_or("/bin/sh")
        .trim();
    let (interpreter, option) = first_line
        .split_once([' ', '\t'])
        .unwrap_or((first_line, ""));
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let own = LAUNCHER
        .into_iter()
        .chain([&name, text.as_str(), interpreter, option.trim()]);
    Ok(own
        .map(str::to_owned)
        .chain(arguments.iter().cloned())
        .collect())
}

/// An argument after which a shell would start another command. `;` is missing, because
/// `find -exec` needs it.
pub(super) fn separator(command: &[String]) -> Option<&String> {
    command
        .iter()
        .find(|word| ["&&", "||"].contains(&word.as_str()))
}

/// An argument that a shell would take for a pipe or a redirection. Programs such as `cut` and
/// `grep` have their own use for these.
pub(super) fn redirection(command: &[String]) -> Option<&String> {
    command
        .iter()
        .find(|word| ["|", ">", ">>", "<", "2>&1"].contains(&word.as_str()))
}
