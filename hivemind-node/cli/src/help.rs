//! The two lists of commands in the help, and the tips for a command line that is not understood.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory as _, Error};

use crate::args::Cli;
use crate::command_tips;

/// The commands of daily work. Their help fits on a screen of 24 lines and 80 columns, together
/// with the next prompt.
const COMMON: (&str, &str) = (
    "Common commands",
    "init join token status members problems doctor ui services explain drain resume run kv backup",
);

const MORE_HELP: &str = "\
`hivemind help --all` lists all commands, options and exit statuses.
`hivemind help COMMAND` explains one command, with an example.";

/// Every command that is not hidden, in the order of the complete help.
const GROUPS: [(&str, &str); 6] = [
    (
        "This host",
        "init join import consul config reload doctor status",
    ),
    (
        "Cluster",
        "members member problems timeline ui events history drain resume leave evict token credential grants voters leader site timing features ca",
    ),
    (
        "Services",
        "services service routes acme explain configs check watch app srv hook",
    ),
    (
        "Data",
        "kv stream consumer queue lock once session logs region",
    ),
    (
        "Commands on hosts",
        "run runs releases rollback signing-key",
    ),
    ("Recovery", "backup restore recover recovery-key"),
];

/// The command line, with a help that lists the common commands.
pub(crate) fn with_short_help() -> Command {
    listing(&[COMMON], MORE_HELP)
}

fn with_complete_help() -> Command {
    listing(&GROUPS, "{all-args}{after-help}")
}

/// The command line, with a help that has these groups of commands, and then the template `rest`.
fn listing(groups: &[(&str, &str)], rest: &str) -> Command {
    let command = Cli::command();
    let header = *command.get_styles().get_header();
    let literal = *command.get_styles().get_literal();
    let width = groups
        .iter()
        .flat_map(|(_, names)| names.split(' '))
        .map(str::len)
        .max()
        .unwrap_or_default();
    let mut list = String::new();
    for (group, names) in groups {
        // Writing to a string cannot fail.
        let _ = writeln!(list, "{header}{group}:{header:#}");
        for found in names
            .split(' ')
            .filter_map(|name| command.find_subcommand(name))
        {
            let about = found.get_about().cloned().unwrap_or_default();
            let _ = writeln!(
                list,
                "  {literal}{:<width$}{literal:#}  {about}",
                found.get_name()
            );
        }
        list.push('\n');
    }
    command
        .mut_subcommands(|command| command.hide(true))
        .override_usage("hivemind [OPTIONS] <COMMAND>")
        .before_help(list.trim_end().to_owned())
        .help_template(
            [
                "{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}",
                rest,
            ]
            .concat(),
        )
}

/// Prints the parser's error or help, and returns the exit status.
pub(crate) fn report(error: Error, arguments: &[OsString]) -> u8 {
    let error = explain(error, arguments);
    let _ = error.print();
    let words = command_tips::words_of(&Cli::command(), arguments);
    match words.first().map(String::as_str) {
        _ if !error.use_stderr() => 0,
        Some("once") => crate::data::once::FAILED,
        _ => 2,
    }
}

/// What to print if the parser has not found a command to run: the complete help, or the parser's
/// own text with a tip.
pub(crate) fn explain(mut error: Error, arguments: &[OsString]) -> Error {
    if asks_for_all(&error, arguments) {
        return with_complete_help()
            .try_get_matches_from(["hivemind", "--help"])
            .expect_err("the parser returns a help as an error");
    }
    let guessed = || command_tips::tip_for_arguments(&Cli::command(), arguments).map(str::to_owned);
    if let Some(tip) = lookalike_tip(&error, arguments)
        .or_else(|| run_tip(&error, arguments))
        .or_else(guessed)
    {
        // A similar spelling would mislead: `hooks` for `hosts`.
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    }
    error
}

/// The parser's own command `help` cannot have an option. It takes `--all` for the name of a
/// command.
fn asks_for_all(error: &Error, arguments: &[OsString]) -> bool {
    let follows_command = matches!(error.get(ContextKind::InvalidSubcommand), Some(ContextValue::String(name)) if name == "--all");
    let follows_option = matches!(arguments, [_, help, all] if help == "--help" && all == "--all");
    follows_option || (follows_command && arguments.iter().any(|argument| argument == "help"))
}

/// A command that was copied from a web page may have a no-break space or a typographic dash.
fn lookalike_tip(error: &Error, arguments: &[OsString]) -> Option<String> {
    if !matches!(
        error.kind(),
        ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument
    ) {
        return None;
    }
    arguments
        .iter()
        .find_map(|argument| hivemind_base::text_file::lookalike_advice(argument.to_str()?))
}

/// Unlike `ssh`, `run` takes its command after `--`, and starts no shell.
fn run_tip(error: &Error, arguments: &[OsString]) -> Option<String> {
    let is_word = matches!(error.get(ContextKind::InvalidArg), Some(ContextValue::String(word)) if !word.starts_with('-'));
    let is_run = command_tips::words_of(&Cli::command(), arguments)
        .first()
        .is_some_and(|word| word == "run");
    (error.kind() == ErrorKind::UnknownArgument && is_word && is_run).then(|| {
        "write `-- PROGRAM ARGUMENT…` for a program of the hosts, `-- sh -c '…'` for a shell, or \
         `--script FILE` for a script of this machine"
            .to_owned()
    })
}

/// Whether the CLI has a command with this name.
pub fn is_command(name: &str) -> bool {
    Cli::command().find_subcommand(name).is_some()
}

/// The names of the commands in the complete help.
pub fn command_names() -> impl Iterator<Item = &'static str> {
    GROUPS.iter().flat_map(|(_, names)| names.split(' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer_to(line: &str) -> Error {
        let arguments: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        explain(
            with_short_help()
                .try_get_matches_from(&arguments)
                .unwrap_err(),
            &arguments,
        )
    }

    #[test]
    fn the_first_help_fits_on_one_screen_and_leads_to_the_rest() {
        for line in [
            "hivemind",
            "hivemind -h",
            "hivemind --help",
            "hivemind help",
        ] {
            let help = answer_to(line).to_string();
            assert!(
                help.lines().count() < 24 && help.lines().all(|line| line.len() <= 80),
                "{help}"
            );
            assert!(
                COMMON
                    .1
                    .split(' ')
                    .all(|name| help.contains(&format!("\n  {name} "))),
                "{help}"
            );
            for word in ["hivemind help --all", "rollout", "doctor"] {
                assert!(help.contains(word), "{help}");
            }
        }
    }

    #[test]
    fn the_complete_help_has_every_command() {
        for line in [
            "hivemind help --all",
            "hivemind --help --all",
            "hivemind --config a help --all",
        ] {
            let answer = answer_to(line);
            assert_eq!(answer.exit_code(), 0, "{answer}");
            let help = answer.to_string();
            assert!(
                command_names().all(|name| help.contains(&format!("\n  {name} "))),
                "{help}"
            );
        }
    }

    #[test]
    fn the_tip_for_a_guess_replaces_similar_spellings() {
        let answer = answer_to("hivemind hosts").to_string();
        assert!(
            answer.contains("hivemind members") && !answer.contains("hooks"),
            "{answer}"
        );
        assert!(
            answer_to("hivemind memebrs")
                .to_string()
                .contains("'members'")
        );
    }

    #[test]
    fn every_visible_command_is_in_one_group_and_has_a_short_description() {
        let command = Cli::command();
        let mut visible: Vec<&str> = command
            .get_subcommands()
            .filter(|command| !command.is_hide_set())
            .map(Command::get_name)
            .collect();
        let mut grouped: Vec<&str> = command_names().collect();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(visible, grouped);
        let help = with_complete_help().render_help().to_string();
        let commands = help.split_once("Options:").unwrap().0;
        assert!(
            commands.lines().all(|line| line.len() <= 100) && !help.contains("install-nginx"),
            "{help}"
        );
        assert!(
            help.split_once("Connection:")
                .unwrap()
                .1
                .contains("--endpoint"),
            "{help}"
        );
    }

    #[test]
    fn every_noun_takes_the_same_verbs_or_says_what_to_do_instead() {
        for noun in
            "member token credential service app srv hook kv stream consumer region runs".split(' ')
        {
            for verb in ["list", "show", "create", "set", "delete"] {
                let answer = answer_to(&format!("hivemind {noun} {verb} --help"));
                let has_tip = command_tips::tip_for(&[noun, verb])
                    .is_some_and(|tip| answer.to_string().contains(tip));
                assert!(
                    answer.kind() == ErrorKind::DisplayHelp || has_tip,
                    "{noun} {verb}: {answer}"
                );
            }
        }
    }
}
