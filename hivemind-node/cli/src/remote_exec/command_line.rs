//! The arguments of a run, and how they were typed. With `--script`, they contain a file, so hosts
//! of every version can run it.

use std::path::Path;

use hivemind_core::wire::run::SHELL_COMMAND;

use crate::error::CliError;
use crate::terminal::input::read_file;

/// Saves the script in a private directory, runs it, and removes it. Its arguments: the name, the
/// text, the interpreter and its option. Calling the interpreter also works where temporary files
/// cannot be executed.
const LAUNCHER: [&str; 3] = [
    "/bin/sh",
    "-c",
    concat!(
        r#"hivemind_folder=$(command -p mktemp -d) || exit 126; trap 'command -p rm -rf "$hivemind_folder"' EXIT; trap : TERM; "#,
        r#"printf %s "$1" > "$hivemind_folder/$0" && command -p chmod 700 "$hivemind_folder/$0" || exit 126; "#,
        "hivemind_program=$2 hivemind_option=$3; shift 3; ",
        r#""$hivemind_program" ${hivemind_option:+"$hivemind_option"} "$hivemind_folder/$0" "$@""#,
    ),
];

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

/// The name and the arguments of the script, if a command runs one.
fn script_of(command: &[String]) -> Option<(&String, &[String])> {
    let (launcher, [name, _text, _interpreter, _option, arguments @ ..]) =
        command.split_at_checked(LAUNCHER.len())?
    else {
        return None;
    };
    (launcher == LAUNCHER).then_some((name, arguments))
}

/// The command as it was typed.
pub(super) fn command_text(method: &str, arguments: &[String]) -> String {
    if method == SHELL_COMMAND && arguments.is_empty() {
        return "(only the reboot)".to_owned();
    }
    let as_typed = |(name, arguments): (&String, &[String])| {
        [&["--script".to_owned(), name.clone()], arguments].concat()
    };
    let arguments = script_of(arguments).map_or_else(|| arguments.to_vec(), as_typed);
    let is_plain = |word: &str| {
        !word.is_empty()
            && word
                .chars()
                .all(|c| c.is_alphanumeric() || "-_./=:,+@%".contains(c))
    };
    let words = arguments.iter().map(|word| {
        if is_plain(word) {
            word.clone()
        } else {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
    });
    let method = (method != SHELL_COMMAND).then(|| format!("({method})"));
    method
        .into_iter()
        .chain(words)
        .collect::<Vec<_>>()
        .join(" ")
}
