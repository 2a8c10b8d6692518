//! The files that `hivemind watch` renders. One check and one reload serve all of them.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_api::key_escape::stored_key;
use hivemind_base::atomic_file::follow_links;
use hivemind_base::config_file::{ConfigFiles, InstallError, Installed, OutputFile, ShellCommand};
use hivemind_records::marked_path;
use rustix::fs::Mode;
use rustix::process::umask;
use tokio::time::sleep;

use super::args::WatchArgs;
use super::followers::Lists;
use super::rendering::{NoOutput, Rendered};
use super::source::Source;
use crate::data::kv::is_protected;
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::terminal::private_output::{PRIVATE_MODE, is_public};
use crate::value_parsers::is_standard_output;

/// The time between two looks whether the files still exist.
const LOST_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The mode of a new file without protected keys, before the umask.
const PUBLIC_MODE: u32 = 0o644;

/// The outputs of all templates.
pub(super) struct Files {
    files: Vec<File>,
    installer: ConfigFiles,
    /// The mode of a new file without protected keys. `None` if the user has chosen the modes.
    new_mode: Option<u32>,
}

struct File {
    template: PathBuf,
    path: PathBuf,
}

impl Files {
    pub(super) fn new(
        args: &WatchArgs,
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
        };
        Ok(Files {
            files: args.templates.iter().zip(&args.outputs).map(file).collect(),
            installer,
            new_mode: args
                .modes
                .is_empty()
                .then(|| PUBLIC_MODE & !current_umask()),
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

    /// Sets the modes for the next installation, unless the user has chosen them. They depend on
    /// the protected paths, which become a source in `used`. So a file also becomes private if a
    /// key is protected later.
    pub(super) fn choose_modes(
        &mut self,
        rendered: &[Rendered],
        lists: &Lists,
        used: &mut BTreeSet<Source>,
        printer: &Printer,
    ) -> Result<(), NoOutput> {
        let Some(new_mode) = self.new_mode else {
            return Ok(());
        };
        let mut marked = Vec::new();
        if rendered.iter().any(|rendered| !rendered.keys.is_empty()) {
            let source = Source::marks();
            used.insert(source.clone());
            let marks = lists.get(&source).ok_or(NoOutput::WaitsFor(source))?;
            let path_of = |mark: &String| marked_path(&stored_key(mark)).map(str::to_owned);
            marked.extend(marks.keys().filter_map(path_of));
        }
        for (index, (file, rendered)) in self.files.iter().zip(rendered).enumerate() {
            let is_secret = rendered.keys.iter().any(|key| is_protected(key, &marked));
            let present = fs::metadata(&file.path).map(|found| found.mode() & 0o7777);
            let mode = match (present, is_secret) {
                (Ok(_), false) => None,
                (Err(_), false) => Some(new_mode),
                // Also if the file is deleted before the installation.
                (Ok(mode), true) if !is_public(mode) => Some(mode),
                (Ok(_), true) => {
                    printer.note(&format!(
                        "{} has a protected key, so it gets the mode 600; choose another with --mode",
                        file.path.display()
                    ));
                    Some(PRIVATE_MODE)
                }
                (Err(_), true) => Some(PRIVATE_MODE),
            };
            self.installer.set_mode(index, mode);
        }
        Ok(())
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
        for ((file, rendered), installed) in self.files.iter().zip(rendered).zip(installed?) {
            if installed == Installed::Changed {
                let remark = if rendered.text.is_empty() {
                    ", which is now empty"
                } else {
                    ""
                };
                printer.note(&format!("updated {}{remark}", file.path.display()));
            }
        }
        Ok(())
    }
}

/// The umask of this process. The only portable way to read it is to set it.
fn current_umask() -> u32 {
    let former = umask(Mode::RWXG | Mode::RWXO);
    umask(former);
    former.bits()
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
