//! What `hivemind watch` does with a list: it writes a file, runs a command, or prints.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::path::{Path, PathBuf};

use hivemind_base::config_file::ShellCommand;

use super::args::WatchArgs;
use super::files::Files;
use super::followers::Lists;
use super::rendering::{NoOutput, read_template, render};
use super::source::{Items, Source};
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::value_parsers::is_standard_output;

/// What to do with the list.
pub(super) enum Output {
    /// Prints the difference to the list that was printed last, as JSON lines.
    Changes(Items),
    /// Passes the list to a command as JSON, if it differs from the last one.
    Command {
        command: ShellCommand,
        last: Option<Vec<u8>>,
    },
    /// Prints the rendered template.
    Text { template: PathBuf },
    /// Renders templates to files.
    Files(Box<Files>),
}

impl Output {
    /// Also checks the templates.
    pub(super) fn new(args: &WatchArgs) -> Result<Self, CliError> {
        let command = |text: &String| {
            ShellCommand::from(text.as_str())
                .time_limit(args.timeout)
                .prints()
        };
        for template in &args.templates {
            read_template(template).map_err(CliError::Usage)?;
        }
        let prints =
            args.outputs.len() <= 1 && args.outputs.iter().all(|path| is_standard_output(path));
        let needs_file = args.exec.is_some() || args.check.is_some() || !args.modes.is_empty();
        match (args.templates.as_slice(), &args.exec) {
            ([], Some(exec)) => Ok(Output::Command {
                command: command(exec),
                last: None,
            }),
            ([], None) => Ok(Output::Changes(Items::new())),
            ([_], _) if prints && needs_file => Err(CliError::Usage(
                "after a --template, --exec, --check and --mode need --output FILE: they are for that file".to_owned(),
            )),
            ([template], _) if prints => Ok(Output::Text {
                template: template.clone(),
            }),
            _ => Ok(Output::Files(Box::new(Files::new(
                args,
                command,
            )?))),
        }
    }

    pub(super) fn prints(&self) -> bool {
        matches!(self, Output::Changes(_) | Output::Text { .. })
    }

    /// Waits until a file that was written is missing. Never returns without files.
    pub(super) async fn lost(&self) {
        let Output::Files(files) = self else {
            return pending().await;
        };
        files.lost().await;
    }

    /// Writes, passes on or prints `list` and what a template needs. Does nothing if that has not
    /// changed. Adds the sources to `used`.
    pub(super) async fn apply(
        &mut self,
        list: Option<&Source>,
        lists: Lists,
        used: &mut BTreeSet<Source>,
        printer: &Printer,
    ) -> Result<(), NoOutput> {
        used.extend(list.cloned());
        let list = list
            .map(|source| {
                lists
                    .get(source)
                    .map(|items| (source, items))
                    .ok_or_else(|| NoOutput::WaitsFor(source.clone()))
            })
            .transpose()?;
        let mut render =
            |template: &Path| render(template, list.map(|(source, _)| source), &lists, used);
        match self {
            Output::Changes(printed) => {
                let Some((source, items)) = list else {
                    return Ok(());
                };
                let removed = printed
                    .iter()
                    .filter(|(key, _)| !items.contains_key(*key))
                    .map(|(_, item)| ("removed", item));
                let changed = items
                    .iter()
                    .filter(|(key, item)| printed.get(*key) != Some(item))
                    .map(|(_, item)| (source.item_name(), item));
                for (name, item) in removed.chain(changed) {
                    printer
                        .data(&BTreeMap::from([(name, item)]), |_| String::new())
                        .map_err(unprinted)?;
                }
                printed.clone_from(items);
                Ok(())
            }
            Output::Command { command, last } => {
                let json = list.map(|(source, items)| source.data(items).get().as_bytes().to_vec());
                if *last == json {
                    return Ok(());
                }
                let command = command.clone();
                let input = json.clone();
                tokio::task::spawn_blocking(move || command.run(&[], input))
                    .await
                    .map_err(failed)?
                    .map_err(failed)?;
                *last = json;
                Ok(())
            }
            Output::Text { template } => printer.text(&render(template)?.text).map_err(unprinted),
            Output::Files(files) => {
                // Each template asks for its sources, also if an earlier one waits.
                let rendered: Vec<_> = files.templates().map(render).collect();
                let rendered = rendered.into_iter().collect::<Result<Vec<_>, _>>()?;
                files.choose_modes(&rendered, &lists, used, printer)?;
                files.install(&rendered, printer).await.map_err(failed)
            }
        }
    }
}

fn failed(error: impl ToString) -> NoOutput {
    NoOutput::Failed(error.to_string())
}

fn unprinted(error: CliError) -> NoOutput {
    failed(error.message().unwrap_or_default())
}
