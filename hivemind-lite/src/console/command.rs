//! The commands of the console, and their help.

use clap::builder::Styles;
use clap::error::ErrorKind;
use clap::{Parser, Subcommand};
use hivemind_sections::spelling::closest_match;

/// A line of input. The help of this parser is the output of `help`.
#[derive(Debug, Parser)]
#[command(
    no_binary_name = true,
    name = "",
    disable_help_flag = true,
    disable_help_subcommand = true,
    styles = Styles::plain(),
    help_template = "Commands:\n  hivemind Run the CLI, as in a shell. Most of its commands need no `hivemind` before them: kv list\n{subcommands}"
)]
struct Line {
    #[command(subcommand)]
    command: Command,
}

/// A command. The comments below are the text of `help`.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
#[command(disable_help_flag = true)]
pub enum Command {
    /// Show the health of the cluster: leader, DNS servers, problems
    Status,
    /// List all nodes with their id, roles, address, state and vote
    Members,
    /// List the last 50 events of the cluster
    Events,
    /// List the published version of each host, and the DNS servers that use it
    Configs,
    /// Stop a node abruptly, as in a crash: kill NAME
    Kill {
        /// The name of the node.
        name: String,
    },
    /// Start a node that was killed, has failed or has left: start NAME
    Start {
        /// The name of the node.
        name: String,
    },
    /// Disconnect each of these nodes or sites from all others: isolate NAME...
    Isolate {
        /// The names of the nodes or sites.
        #[arg(required = true, num_args = 1..)]
        names: Vec<String>,
    },
    /// Connect all isolated nodes and sites again
    Heal,
    /// Remove a node from the cluster and stop it: leave NAME
    Leave {
        /// The name of the node.
        name: String,
    },
    /// Show this list
    Help,
    /// Stop all nodes and exit
    Quit,
}

/// Parses a line. Returns `None` for a blank one.
///
/// # Errors
/// A message for the user, in one line.
pub fn parse(line: &str) -> Result<Option<Command>, String> {
    let words: Vec<&str> = line.split_whitespace().collect();
    if words.is_empty() {
        return Ok(None);
    }
    Line::try_parse_from(&words)
        .map(|line| Some(line.command))
        .map_err(|error| explain(&words, &error))
}

/// The line for a shell, if it is a command of the CLI. Where the console has a command with the
/// same name, that needs an option, or the word `hivemind` before it.
pub(super) fn as_cli_command(line: &str) -> Option<String> {
    let mut words = line.split_whitespace();
    let first = words.next()?;
    if first == "hivemind" {
        return Some(line.to_owned());
    }
    if first == "help" && words.clone().eq(["--all"]) {
        return Some(format!("hivemind {line}"));
    }
    if first == "help" && words.clone().next().is_some_and(hivemind_cli::is_command) {
        return Some(format!(
            "hivemind {} --help",
            words.collect::<Vec<_>>().join(" ")
        ));
    }
    let is_own =
        names().iter().any(|name| name == first) && !words.any(|word| word.starts_with('-'));
    (!is_own && hivemind_cli::is_command(first)).then(|| format!("hivemind {line}"))
}

/// The names of the commands of the console and of the CLI.
pub(super) fn all_names() -> Vec<String> {
    let own = names();
    let of_cli = hivemind_cli::command_names()
        .chain(["hivemind"])
        .map(str::to_owned)
        .filter(|name| !own.contains(name));
    own.iter().cloned().chain(of_cli).collect()
}

/// The names of the console's own commands.
fn names() -> Vec<String> {
    <Line as clap::CommandFactory>::command()
        .get_subcommands()
        .map(|command| command.get_name().to_owned())
        .collect()
}

/// Whether a command is followed by the names of nodes.
pub(super) fn takes_nodes(command: &str) -> bool {
    let line = <Line as clap::CommandFactory>::command();
    line.find_subcommand(command)
        .is_some_and(|command| command.get_positionals().next().is_some())
}

/// The list of all commands.
pub fn help() -> String {
    <Line as clap::CommandFactory>::command()
        .render_help()
        .to_string()
}

/// An error repeats at most this many characters of an unknown command.
const MAX_ECHOED: usize = 64;

fn explain(words: &[&str], error: &clap::Error) -> String {
    let command = words[0];
    let known = names();
    let all = all_names();
    if !known.iter().any(|name| name == command) {
        if let Some(tip) = hivemind_cli::tip_for(words) {
            return format!("unknown command `{command}`; {tip}");
        }
        let beginning = known
            .iter()
            .map(String::as_str)
            .find(|name| name.starts_with(command));
        let command: String = command.chars().take(MAX_ECHOED).collect();
        return match beginning.or_else(|| closest_match(&command, all.iter().map(String::as_str))) {
            Some(closest) => format!("unknown command `{command}`; did you mean `{closest}`?"),
            None => format!("unknown command `{command}`; type `help` for a list"),
        };
    }
    match error.kind() {
        ErrorKind::MissingRequiredArgument => {
            format!("`{command}` needs the name of a node, which `members` lists: {command} NAME")
        }
        ErrorKind::UnknownArgument | ErrorKind::TooManyValues => {
            format!("too many words after `{command}`; type `help` for its usage")
        }
        _ => format!(
            "invalid command `{}`; type `help` for a list",
            words.join(" ")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_parsed_and_listed_in_the_help() {
        let name = || "web1".to_owned();
        for (line, command) in [
            ("status", Command::Status),
            (" members ", Command::Members),
            ("events", Command::Events),
            ("configs", Command::Configs),
            ("kill web1", Command::Kill { name: name() }),
            ("start\tweb1", Command::Start { name: name() }),
            (
                "isolate web1 voter1",
                Command::Isolate {
                    names: vec![name(), "voter1".to_owned()],
                },
            ),
            ("heal", Command::Heal),
            ("leave web1", Command::Leave { name: name() }),
            ("help", Command::Help),
            ("quit", Command::Quit),
        ] {
            assert_eq!(parse(line), Ok(Some(command)), "{line}");
            let word = line.split_whitespace().next().unwrap();
            assert!(
                help()
                    .lines()
                    .any(|line| line.trim_start().starts_with(word)),
                "{word} in\n{}",
                help()
            );
        }
        assert_eq!(parse("  \t"), Ok(None));
    }

    #[test]
    fn the_tool_gets_its_commands_unless_the_console_has_them() {
        for line in [
            "kv get 'a b'",
            "members --json",
            "service list | head",
            "help --all",
        ] {
            assert_eq!(as_cli_command(line), Some(format!("hivemind {line}")));
        }
        assert_eq!(
            as_cli_command("hivemind leave").as_deref(),
            Some("hivemind leave")
        );
        for line in [
            "",
            "leave",
            "leave web1",
            "status",
            "help",
            "kill -9 1",
            "rm x",
        ] {
            assert_eq!(as_cli_command(line), None, "{line}");
        }
    }

    #[test]
    fn an_invalid_line_gets_advice() {
        for (line, advice) in [
            ("stauts", "`status`"),
            ("stat", "`status`"),
            ("hosts", "hivemind members"),
            ("Quit", "`quit`"),
            ("dance now", "`help`"),
            ("kill", "kill NAME"),
            ("isolate", "isolate NAME"),
            ("kill web1 web2", "`help`"),
            ("status now", "`help`"),
            ("kill --force", "`help`"),
        ] {
            let error = parse(line).unwrap_err();
            assert!(error.contains(advice), "{line}: {error}");
        }
    }
}
