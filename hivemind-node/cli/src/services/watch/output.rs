//! What `hivemind watch` does with a list: it writes a file, runs a command, or prints.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_config_file::{ConfigFile, Installed, ShellCommand};
use tokio::time::sleep;

use super::args::WatchArgs;
use super::followers::Lists;
use super::rendering::{NoOutput, read_template, render};
use super::source::{Items, Source};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The time between two looks whether the file still exists.
const LOST_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// What to do with the list.
pub(super) enum Output {
    /// Prints the difference to the list that was printed last, as JSON lines.
    Changes(Items),
    /// Passes the list to a command as JSON, if it differs from the last one.
    Command { command: ShellCommand, last: Option<Vec<u8>> },
    /// Prints the rendered template.
    Text { template: PathBuf },
    /// Renders the template to a file.
    File { template: PathBuf, path: PathBuf, file: Box<ConfigFile> },
}

impl Output {
    /// Also checks the template.
    pub(super) fn new(args: &WatchArgs) -> Result<Self, CliError> {
        let command = |text: &String| ShellCommand::from(text.as_str()).time_limit(args.timeout).prints();
        if let Some(template) = &args.template {
            read_template(template).map_err(CliError::Usage)?;
            if args.output.as_ref().is_some_and(|output| output.canonicalize().ok() == template.canonicalize().ok()) {
                return Err(CliError::Usage("--output would replace the template; choose another file".to_owned()));
            }
        }
        if args.template.is_some() && args.output.is_none() && args.exec.is_some() {
            return Err(CliError::Usage("--exec after a --template needs --output FILE: it runs when that file has changed".to_owned()));
        }
        Ok(match (args.template.clone(), args.output.clone(), &args.exec) {
            (Some(template), Some(path), exec) => {
                let mut file = ConfigFile::new(&path);
                if let Some(check) = &args.check {
                    file = file.check(command(check));
                }
                if let Some(exec) = exec {
                    file = file.reload(command(exec));
                }
                Output::File { template, path, file: Box::new(file) }
            }
            (Some(template), None, _) => Output::Text { template },
            (None, _, Some(exec)) => Output::Command { command: command(exec), last: None },
            (None, _, None) => Output::Changes(Items::new()),
        })
    }

    /// Waits until the file that was written is missing. Never returns without a file.
    pub(super) async fn lost(&self) {
        let Output::File { path, .. } = self else { return pending().await };
        while path.try_exists().unwrap_or(true) {
            sleep(LOST_CHECK_INTERVAL).await;
        }
    }

    /// Writes, passes on or prints `list` and what a template needs. Does nothing if that has not changed. Adds the sources to `used`.
    pub(super) async fn apply(
        &mut self,
        list: Option<&Source>,
        lists: Lists,
        used: &mut BTreeSet<Source>,
        printer: &Printer,
    ) -> Result<(), NoOutput> {
        used.extend(list.cloned());
        let list = list
            .map(|source| lists.get(source).map(|items| (source, items)).ok_or_else(|| NoOutput::WaitsFor(source.clone())))
            .transpose()?;
        let data = list.map(|(source, items)| source.data(items));
        let mut render = |template: &PathBuf| {
            let data = data.as_ref().map(|data| serde_json::from_str(data.get())).transpose().map_err(failed)?;
            render(template, data.unwrap_or_default(), &lists, used)
        };
        match self {
            Output::Changes(printed) => {
                let Some((source, items)) = list else { return Ok(()) };
                let removed = printed.iter().filter(|(key, _)| !items.contains_key(*key)).map(|(_, item)| ("removed", item));
                let changed =
                    items.iter().filter(|(key, item)| printed.get(*key) != Some(item)).map(|(_, item)| (source.item_name(), item));
                for (name, item) in removed.chain(changed) {
                    printer.data(&BTreeMap::from([(name, item)]), |_| String::new()).map_err(unprinted)?;
                }
                printed.clone_from(items);
                Ok(())
            }
            Output::Command { command, last } => {
                let json = data.as_ref().map(|data| data.get().as_bytes().to_vec());
                if *last == json {
                    return Ok(());
                }
                let (command, input) = (command.clone(), json.clone());
                tokio::task::spawn_blocking(move || command.run(&[], input)).await.map_err(failed)?.map_err(failed)?;
                *last = json;
                Ok(())
            }
            Output::Text { template } => printer.text(&render(template)?).map_err(unprinted),
            Output::File { template, path, file } => {
                if file.install(render(template)?).await.map_err(failed)? == Installed::Changed {
                    printer.note(&format!("updated {}", path.display()));
                }
                Ok(())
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
