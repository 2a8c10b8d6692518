//! The files that `hivemind watch` renders. One check and one reload serve all of them.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_atomic_file::follow_links;
use hivemind_config_file::{ConfigFiles, InstallError, Installed, OutputFile, ShellCommand};
use tokio::time::{sleep, timeout};

use super::args::WatchArgs;
use super::rendering::Rendered;
use crate::data::kv::{Table, is_in_path, listed};
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::value_parsers::is_standard_output;

/// The time between two looks whether the files still exist.
const LOST_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How long the next update can wait for the list of protected paths. Without a majority of the
/// voters, it does not come.
const PROTECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// The outputs of all templates.
pub(super) struct Files {
    files: Vec<File>,
    installer: ConfigFiles,
    /// The table whose keys the templates read.
    table: Table,
}

struct File {
    template: PathBuf,
    path: PathBuf,
    /// Whether its present content was looked at for protected values.
    is_examined: bool,
    /// The protected paths that a warning has named.
    reported: BTreeSet<String>,
}

impl Files {
    pub(super) fn new(
        args: &WatchArgs,
        table: Table,
        command: impl Fn(&String) -> ShellCommand,
    ) -> Result<Self, CliError> {
        check_arguments(args).map_err(CliError::Usage)?;
        let output_file =
            |(number, path): (usize, &PathBuf)| match args.modes.get(number).or(args.modes.first())
            {
                Some(mode) => OutputFile::new(path).mode(*mode),
                None => OutputFile::new(path),
            };
        let mut installer =
            ConfigFiles::new(args.outputs.iter().enumerate().map(output_file).collect());
        if let Some(check) = &args.check {
            installer = installer.check(command(check));
        }
        if let Some(exec) = &args.exec {
            installer = installer.reload(command(exec));
        }
        let file = |(template, path): (&PathBuf, &PathBuf)| File {
            template: template.clone(),
            path: path.clone(),
            is_examined: false,
            reported: BTreeSet::new(),
        };
        Ok(Files {
            files: args.templates.iter().zip(&args.outputs).map(file).collect(),
            installer,
            table,
        })
    }

    pub(super) fn templates(&self) -> impl Iterator<Item = &Path> {
        self.files.iter().map(|file| file.template.as_path())
    }

    /// Waits until a file is missing.
    pub(super) async fn lost(&self) {
        while self
            .files
            .iter()
            .all(|file| file.path.try_exists().unwrap_or(true))
        {
            sleep(LOST_CHECK_INTERVAL).await;
        }
    }

    /// Installs the results of the [`templates`](Self::templates).
    pub(super) async fn install(
        &mut self,
        rendered: &[Rendered],
        printer: &Printer,
    ) -> Result<(), InstallError> {
        let installed = self
            .installer
            .install(
                rendered
                    .iter()
                    .map(|rendered| rendered.text.clone().into_bytes())
                    .collect(),
            )
            .await;
        for ((file, rendered), installed) in self.files.iter_mut().zip(rendered).zip(installed?) {
            if installed == Installed::Changed {
                let remark = if rendered.text.is_empty() {
                    ", which is now empty"
                } else {
                    ""
                };
                printer.note(&format!("updated {}{remark}", file.path.display()));
                file.is_examined = false;
            }
        }
        self.warn_of_protected_values(rendered, printer).await;
        Ok(())
    }

    /// Names the protected paths whose values are in a file that all users can read.
    async fn warn_of_protected_values(&mut self, rendered: &[Rendered], printer: &Printer) {
        let is_public =
            |path: &Path| fs::metadata(path).is_ok_and(|found| found.mode() & 0o004 != 0);
        let is_due = |(file, rendered): &(&mut File, &Rendered)| {
            !file.is_examined && !rendered.keys.is_empty() && is_public(&file.path)
        };
        let due: Vec<_> = self.files.iter_mut().zip(rendered).filter(is_due).collect();
        if due.is_empty() {
            return;
        }
        // After an error, the next update asks again.
        let Ok(Ok(protected)) = timeout(PROTECTION_TIMEOUT, self.table.protected_paths("")).await
        else {
            return;
        };
        for (file, rendered) in due {
            file.is_examined = true;
            let used = protected
                .iter()
                .filter(|path| rendered.keys.iter().any(|key| is_in_path(key, path)));
            let new: Vec<String> = used
                .filter(|path| file.reported.insert((*path).clone()))
                .cloned()
                .collect();
            if !new.is_empty() {
                printer.note(&format!(
                    "warning: all users can read {}, which has protected values of {}; pass --mode 600 or --mode 640",
                    file.path.display(),
                    listed(&new)
                ));
            }
        }
    }
}

fn check_arguments(args: &WatchArgs) -> Result<(), String> {
    if args.outputs.len() != args.templates.len()
        || args.outputs.iter().any(|path| is_standard_output(path))
    {
        return Err(
            "pass one --output FILE for each --template; only a single template can be printed"
                .to_owned(),
        );
    }
    if args.modes.len() > 1 && args.modes.len() != args.outputs.len() {
        return Err("pass --mode once for all files, or once for each --output".to_owned());
    }
    let templates: BTreeSet<PathBuf> = args.templates.iter().map(|path| resolved(path)).collect();
    let mut outputs = BTreeSet::new();
    for output in &args.outputs {
        if templates.contains(&resolved(output)) {
            return Err(format!(
                "--output {} would replace a template; choose another file",
                output.display()
            ));
        }
        if !outputs.insert(resolved(output)) {
            return Err(format!(
                "two templates have the output {}; choose another file for one of them",
                output.display()
            ));
        }
    }
    Ok(())
}

/// The same path for all names of a file, which need not exist.
fn resolved(path: &Path) -> PathBuf {
    let path = follow_links(path)
        .and_then(std::path::absolute)
        .unwrap_or_else(|_| path.to_owned());
    let in_real_folder = || Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?));
    in_real_folder().unwrap_or_else(|| path.clone())
}
