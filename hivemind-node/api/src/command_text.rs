//! Shows the command of a run as it was typed.

use hivemind_types::wire::run::SHELL_COMMAND;

/// The start of the command for `--script`. It saves the script in a private directory, runs it, and removes it. Its arguments: the name, the
/// text, the interpreter and its option. Calling the interpreter also works where temporary files
/// cannot be executed.
pub const LAUNCHER: [&str; 3] = [
    "/bin/sh",
    "-c",
    concat!(
        r#"hivemind_folder=$(command -p mktemp -d) || exit 126; trap 'command -p rm -rf "$hivemind_folder"' EXIT; trap : TERM; "#,
        r#"printf %s "$1" > "$hivemind_folder/$0" && command -p chmod 700 "$hivemind_folder/$0" || exit 126; "#,
        "hivemind_program=$2 hivemind_option=$3; shift 3; ",
        r#""$hivemind_program" ${hivemind_option:+"$hivemind_option"} "$hivemind_folder/$0" "$@""#,
    ),
];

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
pub fn command_text(method: &str, arguments: &[String]) -> String {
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
