//! What `hivemind watch` does with a list: it writes a file, runs a command, or prints.

use std::collections::BTreeMap;
use std::fs;
use std::future::pending;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_config_file::{ConfigFile, Installed, ShellCommand};
use hivemind_template::Template;
use serde_json::Value;
use tokio::time::sleep;

use super::args::WatchArgs;
use super::list_follower::{Item, Items};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The time between two looks whether the file still exists.
const LOST_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// What to do with the list.
pub(super) enum Output<T> {
    /// Prints the difference to the list that was printed last, as JSON lines.
    Changes(Items<T>),
    /// Passes the list to a command as JSON, if it differs from the last one.
    Command { command: ShellCommand, last: Option<Vec<u8>> },
    /// Prints the rendered template.
    Text { template: PathBuf },
    /// Renders the template to a file.
    File { template: PathBuf, path: PathBuf, file: Box<ConfigFile> },
}

impl<T: Item> Output<T> {
    /// Also checks the template.
    pub(super) fn new(args: &WatchArgs) -> Result<Self, CliError> {
        let command = |text: &String| ShellCommand::from(text.as_str()).time_limit(args.timeout).prints();
        if let Some(template) = &args.template {
            read_template(template).map_err(CliError::Usage)?;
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

    /// Writes, passes on or prints the list. Does nothing if it has not changed.
    pub(super) async fn apply(&mut self, items: Items<T>, printer: &Printer) -> Result<(), String> {
        match self {
            Output::Changes(printed) => {
                let removed = printed.iter().filter(|(key, _)| !items.contains_key(*key)).map(|(_, item)| ("removed", item));
                let changed = items.iter().filter(|(key, item)| printed.get(*key) != Some(item)).map(|(_, item)| (T::NAME, item));
                for (name, item) in removed.chain(changed) {
                    printer.data(&BTreeMap::from([(name, item)]), |_| String::new()).map_err(message)?;
                }
                *printed = items;
                Ok(())
            }
            Output::Command { command, last } => {
                let json = T::data(&items).and_then(|data| serde_json::to_vec(&data)).map_err(|error| error.to_string())?;
                if last.as_ref() == Some(&json) {
                    return Ok(());
                }
                let (command, input) = (command.clone(), json.clone());
                let run = tokio::task::spawn_blocking(move || command.run(&[], Some(input)));
                run.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
                *last = Some(json);
                Ok(())
            }
            Output::Text { template } => printer.text(&render(template, &items)?).map_err(message),
            Output::File { template, path, file } => {
                let text = render(template, &items)?;
                if file.install(text).await.map_err(|error| error.to_string())? == Installed::Changed {
                    printer.note(&format!("updated {}", path.display()));
                }
                Ok(())
            }
        }
    }
}

fn message(error: CliError) -> String {
    error.message().unwrap_or_default().to_owned()
}

fn render<T: Item>(template: &Path, items: &Items<T>) -> Result<String, String> {
    let data: Value = T::data(items).and_then(|data| serde_json::from_str(data.get())).map_err(|error| error.to_string())?;
    read_template(template)?.render(data).map_err(|error| format!("{error}; correct the template: the last output stays"))
}

/// Reads the template again for each change, so that an edited one needs no restart.
fn read_template(path: &Path) -> Result<Template, String> {
    if fs::metadata(path).is_ok_and(|found| !found.is_file()) {
        return Err(format!(
            "the template {} is not a regular file; save it as one, because it is read again after each change",
            path.display()
        ));
    }
    let text = hivemind_atomic_file::read_text(path).map_err(|error| format!("cannot read the template {}: {error}", path.display()))?;
    Template::new(&path.display().to_string(), text).map_err(|error| error.to_string())
}
