//! The steps that install new contents, and that bring the last good ones back. They block.

use std::ffi::OsStr;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::atomic_file::{Rewrite, follow_links, hidden_neighbor, read, remove, replace, rewrite};

use crate::config_file::{CommandError, InstallError, Installed, OutputFile, ShellCommand};

/// The variable that has the path of the first file while a command runs. With a number after it,
/// there is one for each file.
const FILE_VARIABLE: &str = "HIVEMIND_FILE";

/// The files and commands of a program.
#[derive(Clone, Debug)]
pub(crate) struct Installation {
    pub(crate) files: Vec<OutputFile>,
    pub(crate) check: Option<ShellCommand>,
    pub(crate) reload: Option<ShellCommand>,
}

impl Installation {
    pub(crate) fn run(&self, contents: &[Vec<u8>]) -> Result<Vec<Installed>, InstallError> {
        let files = self
            .files
            .iter()
            .zip(contents)
            .map(|(file, content)| Update::new(file, content))
            .collect::<Result<Vec<_>, _>>()?;
        let result = files
            .iter()
            .map(|file| {
                if file.is_due() {
                    Installed::Changed
                } else {
                    Installed::Unchanged
                }
            })
            .collect();
        let due: Vec<&Update<'_>> = files.iter().filter(|file| file.is_due()).collect();
        self.replace_contents(&files)?;
        if let Some(reload) = &self.reload
            && !due.is_empty()
        {
            self.load(reload, &files, &due)?;
        }
        due.iter().try_for_each(|file| file.forget_last_good())?;
        Ok(result)
    }

    /// No file changes before all new contents are on the disk, and have passed the check.
    fn replace_contents(&self, files: &[Update<'_>]) -> Result<(), InstallError> {
        let (changed, unchanged): (Vec<&Update<'_>>, Vec<_>) =
            files.iter().partition(|file| file.differs());
        unchanged
            .iter()
            .try_for_each(|file| file.set_mode().map_err(at(&file.path)))?;
        let Some(first) = changed.first() else {
            return Ok(());
        };
        let mut rewrites = Vec::new();
        for file in &changed {
            rewrites.push(
                Rewrite::begin_with_mode(&file.path, file.content, file.mode)
                    .map_err(at(&file.path))?,
            );
        }
        if let Some(check) = &self.check {
            let new_path = |file: &Update<'_>| {
                if file.differs() {
                    hidden_neighbor(&file.path, "new")
                } else {
                    file.path.clone()
                }
            };
            let checked = run_with_paths(check, &Vec::from_iter(files.iter().map(new_path)));
            checked.map_err(|error| InstallError::Check {
                path: first.path.clone(),
                error,
            })?;
        }
        for file in changed
            .iter()
            .filter(|file| self.reload.is_some() && !file.last_good.exists())
        {
            replace(&file.last_good, file.current.as_deref().unwrap_or_default())
                .map_err(at(&file.last_good))?;
        }
        for (file, new) in changed.iter().zip(rewrites) {
            new.commit().map_err(at(&file.path))?;
        }
        Ok(())
    }

    /// Lets the program load the files. If it does not accept them, those that are `due` get their
    /// last good contents back.
    fn load(
        &self,
        reload: &ShellCommand,
        files: &[Update<'_>],
        due: &[&Update<'_>],
    ) -> Result<(), InstallError> {
        let paths: Vec<PathBuf> = files.iter().map(|file| file.path.clone()).collect();
        let Err(error) = run_with_paths(reload, &paths) else {
            return Ok(());
        };
        let path = due[0].path.clone();
        let mut reverted = Vec::new();
        for file in due {
            if file.revert(self.check.is_some())? {
                reverted.push(file);
            }
        }
        if reverted.is_empty() || run_with_paths(reload, &paths).is_err() {
            return Err(InstallError::Reload { path, error });
        }
        reverted
            .iter()
            .try_for_each(|file| file.forget_last_good())?;
        Err(InstallError::Rejected { path, error })
    }
}

/// A file, and the content that it should have.
struct Update<'a> {
    /// The file itself, not a link to it.
    path: PathBuf,
    mode: Option<u32>,
    content: &'a [u8],
    /// Its content before the installation. `None` if it did not exist.
    current: Option<Vec<u8>>,
    /// While this file exists, the program may not have loaded the real one. It is empty if there
    /// was no file before.
    last_good: PathBuf,
}

impl<'a> Update<'a> {
    fn new(file: &OutputFile, content: &'a [u8]) -> Result<Self, InstallError> {
        let path = follow_links(&file.path).map_err(at(&file.path))?;
        // A device would be replaced, and reading a pipe could take forever.
        if fs::metadata(&path).is_ok_and(|found| !found.is_file()) {
            return Err(InstallError::NotAFile { path });
        }
        let current = read(&path).map_err(at(&path))?;
        Ok(Update {
            last_good: hidden_neighbor(&path, "last-good"),
            path,
            mode: file.mode,
            content,
            current,
        })
    }

    fn differs(&self) -> bool {
        self.current.as_deref() != Some(self.content)
    }

    /// Whether the program has yet to load the content.
    fn is_due(&self) -> bool {
        self.differs() || self.last_good.exists()
    }

    fn set_mode(&self) -> io::Result<()> {
        match self.mode {
            Some(mode) if fs::metadata(&self.path)?.mode() & 0o7777 != mode => {
                fs::set_permissions(&self.path, Permissions::from_mode(mode))
            }
            _ => Ok(()),
        }
    }

    /// Brings the last good content back. Returns `false` if there is none, and the new one stays
    /// because a check has accepted it.
    fn revert(&self, is_checked: bool) -> Result<bool, InstallError> {
        let last_good = read(&self.last_good)
            .map_err(at(&self.last_good))?
            .unwrap_or_default();
        if !last_good.is_empty() {
            rewrite(&self.path, &last_good).map_err(at(&self.path))?;
            return Ok(true);
        }
        if is_checked {
            return Ok(false);
        }
        // Otherwise, the program could fail at its next start.
        let was_empty = self.current.as_ref().is_some_and(Vec::is_empty);
        if was_empty {
            rewrite(&self.path, b"")
        } else {
            remove(&self.path)
        }
        .map_err(at(&self.path))?;
        self.forget_last_good()?;
        Ok(true)
    }

    fn forget_last_good(&self) -> Result<(), InstallError> {
        remove(&self.last_good).map_err(at(&self.last_good))
    }
}

fn run_with_paths(command: &ShellCommand, paths: &[PathBuf]) -> Result<(), CommandError> {
    let names: Vec<String> = (1..=paths.len())
        .map(|number| format!("{FILE_VARIABLE}_{number}"))
        .collect();
    let mut variables: Vec<(&str, &OsStr)> = names
        .iter()
        .zip(paths)
        .map(|(name, path)| (name.as_str(), path.as_os_str()))
        .collect();
    variables.extend(
        paths
            .first()
            .map(|first| (FILE_VARIABLE, first.as_os_str())),
    );
    command.run(&variables, None)
}

/// Turns an error of the operating system into one about this file.
fn at(path: &Path) -> impl FnOnce(io::Error) -> InstallError {
    move |source| InstallError::File {
        path: path.to_owned(),
        source: Arc::new(source),
    }
}
