//! Generates the reference of the CLI from its help texts.

use clap::{Arg, Command, CommandFactory as _};
use hivemind_cli::Cli;
use hivemind_test_support::reference_page::assert_up_to_date;

#[test]
fn the_reference_of_the_cli_is_up_to_date() {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();
    let mut page = "## Global flags and exit codes\n\n".to_owned();
    page += &argument_list(&root, None);
    page += &notes(&root);
    page += &subcommand_sections(&root, "## hivemind");
    assert_up_to_date("docs/reference/cli.md", &page);
}

/// Describes all commands below `parent`. Their headings begin with `prefix`.
fn subcommand_sections(parent: &Command, prefix: &str) -> String {
    let mut text = String::new();
    for command in parent
        .get_subcommands()
        .filter(|command| !command.is_hide_set())
    {
        let heading = format!("{prefix} {}", command.get_name());
        let about = command.get_long_about().or(command.get_about()).unwrap();
        text += &format!("{heading}\n\n{}", sentences(&about.to_string()));
        for alias in command.get_visible_aliases() {
            text += &format!(" Alias: `{alias}`.");
        }
        text += "\n\n";
        text += &argument_list(command, Some(parent));
        text += &notes(command);
        text += &subcommand_sections(command, &format!("#{heading}"));
    }
    text
}

/// Lists the positional arguments in their order, and then the flags, except inherited ones.
fn argument_list(command: &Command, parent: Option<&Command>) -> String {
    let flags = command
        .get_arguments()
        .filter(|argument| !argument.is_positional());
    let mut list = String::new();
    for argument in command.get_positionals().chain(flags) {
        let is_inherited = parent.is_some_and(|parent| is_inherited_from(parent, argument));
        if !is_inherited && !argument.is_hide_set() {
            list += &format!("- `{}`: {}\n", syntax(argument), meaning(argument));
        }
    }
    if !list.is_empty() {
        list.push('\n');
    }
    list
}

fn is_inherited_from(parent: &Command, argument: &Arg) -> bool {
    let id = argument.get_id();
    let is_global = argument.is_global_set() || id == "help";
    is_global && parent.get_arguments().any(|other| other.get_id() == id)
}

/// For example `-f, --follow`, `--ttl <TIME>` or `[NAME]...`.
fn syntax(argument: &Arg) -> String {
    if argument.is_positional() {
        let separator = if argument.is_last_set() { "-- " } else { "" };
        return format!("{separator}{argument}");
    }
    match (argument.get_short(), argument.get_long()) {
        (Some(short), Some(_)) => format!("-{short}, {argument}"),
        _ => argument.to_string(),
    }
}

fn meaning(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help());
    let help = help.unwrap_or_else(|| panic!("{argument} has no help text"));
    let mut text = sentences(&help.to_string());
    if argument.is_required_set() && !argument.is_positional() {
        text += " Required.";
    }
    if !argument.get_action().takes_values() {
        return text;
    }
    let mut values = Vec::new();
    for value in argument
        .get_possible_values()
        .iter()
        .filter(|value| !value.is_hide_set())
    {
        values.push(match value.get_help() {
            Some(help) => format!("`{}` ({help})", value.get_name()),
            None => format!("`{}`", value.get_name()),
        });
    }
    if !values.is_empty() && !argument.is_hide_possible_values_set() {
        text += &format!(" Values: {}.", values.join(", "));
    }
    let defaults = argument.get_default_values().iter();
    let defaults: Vec<_> = defaults.map(|value| value.to_string_lossy()).collect();
    let default = defaults.join(",");
    if !default.is_empty() && !argument.is_hide_default_value_set() {
        text += &format!(" Default: `{default}`.");
    }
    text
}

/// What the help prints below the flags, without the examples.
fn notes(command: &Command) -> String {
    let help = command
        .get_after_help()
        .map(ToString::to_string)
        .unwrap_or_default();
    let paragraphs: Vec<&str> = help
        .split_terminator("\n\n")
        .filter(|paragraph| !paragraph.starts_with("Example"))
        .collect();
    if paragraphs.is_empty() {
        return String::new();
    }
    format!("```text\n{}\n```\n\n", paragraphs.join("\n\n"))
}

/// Joins the paragraphs of a help text into one line, and ends each with a period.
fn sentences(help: &str) -> String {
    let paragraphs: Vec<String> = help
        .split("\n\n")
        .map(|paragraph| format!("{}.", paragraph.trim_end_matches('.').replace('\n', " ")))
        .collect();
    paragraphs.join(" ")
}
