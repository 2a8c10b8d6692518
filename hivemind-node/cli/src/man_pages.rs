//! `hivemind man` and `hivemind completions`: manual pages and shell completions, generated from
//! the command-line definitions.

use std::path::Path;
use std::{fs, io};

use clap::CommandFactory as _;
use clap_mangen::Man;
use hivemind_daemon::Args;

use crate::args::Cli;
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::value_parsers::is_standard_output;

/// Writes `man1/hivemind.1`, a page for each subcommand, and `man8/hivemind-node.8`.
pub(crate) fn write_man_pages(folder: &Path, printer: &Printer) -> Result<(), CliError> {
    if is_standard_output(folder) {
        return Err(CliError::Usage(
            "there are many pages, so they cannot be printed; pass a directory with --dir"
                .to_owned(),
        ));
    }
    let written = write_tool_pages(&folder.join("man1"))
        .and_then(|()| write_daemon_page(&folder.join("man8")));
    written.map_err(|error| {
        CliError::Refused(format!(
            "cannot write to {}: {error}; choose another directory with --dir",
            folder.display()
        ))
    })?;
    printer.note(&format!("wrote the manual pages to {}", folder.display()));
    Ok(())
}

fn write_tool_pages(folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    clap_mangen::generate_to(Cli::command(), folder)
}

fn write_daemon_page(folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let mut page = Vec::new();
    Man::new(Args::command().name("hivemind-node"))
        .section("8")
        .render(&mut page)?;
    fs::write(folder.join("hivemind-node.8"), page)
}

/// Prints a completion script.
pub(crate) fn print_completions(
    shell: clap_complete::Shell,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "hivemind", &mut script);
    printer.text(&String::from_utf8_lossy(&script))
}
