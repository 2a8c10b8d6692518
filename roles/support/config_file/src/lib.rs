//! Installs the configuration files of other programs, so that a program never keeps a configuration that does not work. The command
//! `hivemind watch` and roles such as the example `haproxy` use it.

mod repaired_file;
mod shell_command;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use hivemind_atomic_file::{Rewrite, follow_links, hidden_neighbor, read, remove, replace, rewrite, rewrite_advice};
use thiserror::Error;
use tokio::time::Instant;

pub use repaired_file::RepairedFile;
pub use shell_command::{CommandError, ShellCommand};

/// The variable that has the path of the new file while a command runs.
const FILE_VARIABLE: &str = "HIVEMIND_FILE";
/// Content that the program did not accept is tried again after this time.
const REJECTION_TIME: Duration = Duration::from_mins(5);

/// The configuration file of another program.
///
/// New content is installed in these steps:
///
/// 1. It is written to a file beside the real one, and the command [`check`](Self::check) tests it there.
/// 2. It replaces the real file, which keeps its mode, owner, ACL, extended attributes and links. That is atomic, unless the file has further
///    hard links, is a mount point, or belongs to another user: such a file is overwritten.
/// 3. The command [`reload`](Self::reload) runs. If it fails, the last good content returns, and the command runs again with it. If there was no
///    file, the new one is removed again, and an empty one is emptied. But it stays if the check accepted it: the program may need it to start.
///
/// Nothing happens if the file has this content already. If the process ends during these steps, the next call completes them.
#[derive(Debug)]
pub struct ConfigFile {
    path: PathBuf,
    check: Option<ShellCommand>,
    reload: Option<ShellCommand>,
    /// The last content that passed the check, but that the program did not load.
    rejected: Option<Rejection>,
}

#[derive(Debug)]
struct Rejection {
    content: Vec<u8>,
    error: InstallError,
    until: Instant,
}

/// What [`ConfigFile::install`] did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Installed {
    /// The file has the new content, and the program has loaded it.
    Changed,
    /// The program had loaded this content already.
    Unchanged,
}

/// Why the new content is not in use.
#[derive(Clone, Debug, Error)]
pub enum InstallError {
    /// A file cannot be read or written.
    #[error("cannot write {path}: {source}{}", rewrite_advice(source))]
    File {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        source: Arc<io::Error>,
    },
    /// The path leads to a folder, device or pipe.
    #[error("{path} is not a regular file; choose another path")]
    NotAFile {
        /// The path.
        path: PathBuf,
    },
    /// The check failed. The real file was not changed.
    #[error("{path} stays as it was, because the check rejects the new content: {error}")]
    Check {
        /// The file.
        path: PathBuf,
        /// The error of the command.
        error: CommandError,
    },
    /// The program does not load the new content. The file has its last good content again, or is removed if there was none.
    #[error("{path} is again as it was, because the program does not accept the new content: {error}")]
    Rejected {
        /// The file.
        path: PathBuf,
        /// The error of the command.
        error: CommandError,
    },
    /// The reload fails with the new and with the last good content. The file has the last good one. If there was none, the file only exists if the
    /// check accepted it.
    #[error("the program does not load {path}: {error}; check that the program runs")]
    Reload {
        /// The file.
        path: PathBuf,
        /// The error of the command.
        error: CommandError,
    },
}

impl ConfigFile {
    /// A file that is replaced without a check and a reload.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        ConfigFile { path: path.into(), check: None, reload: None, rejected: None }
    }

    /// Tests new content before it is installed. The command finds it in the file `$HIVEMIND_FILE`. An empty command always succeeds.
    #[must_use]
    pub fn check(self, command: impl Into<ShellCommand>) -> Self {
        ConfigFile { check: Some(command.into()).filter(|command| !command.is_empty()), ..self }
    }

    /// Makes the program load the file after a change. An empty command always succeeds.
    #[must_use]
    pub fn reload(self, command: impl Into<ShellCommand>) -> Self {
        ConfigFile { reload: Some(command.into()).filter(|command| !command.is_empty()), ..self }
    }

    /// Installs new content. Call this again after an error. Content that the program did not accept is tried again after five minutes; until
    /// then, the same error returns.
    ///
    /// The commands run in a thread of their own. If the returned future is dropped, they still finish.
    ///
    /// # Errors
    /// [`InstallError`].
    pub async fn install(&mut self, content: impl Into<Vec<u8>>) -> Result<Installed, InstallError> {
        let content = content.into();
        if let Some(rejected) = &self.rejected
            && rejected.content == content
            && Instant::now() < rejected.until
        {
            return Err(rejected.error.clone());
        }
        self.rejected = None;
        let installation = Installation { path: self.path.clone(), check: self.check.clone(), reload: self.reload.clone(), content };
        let (result, content) = match tokio::task::spawn_blocking(move || (installation.run(), installation.content)).await {
            Ok(result) => result,
            Err(ended) => match ended.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                // The runtime shuts down, and nothing was started.
                Err(_) => std::future::pending().await,
            },
        };
        if let Err(error @ InstallError::Rejected { .. }) = &result {
            self.rejected = Some(Rejection { content, error: error.clone(), until: Instant::now() + REJECTION_TIME });
        }
        result
    }
}

/// One installation of new content.
struct Installation {
    path: PathBuf,
    check: Option<ShellCommand>,
    reload: Option<ShellCommand>,
    content: Vec<u8>,
}

impl Installation {
    fn run(&self) -> Result<Installed, InstallError> {
        let at = |path: &Path| {
            let path = path.to_owned();
            move |source| InstallError::File { path, source: Arc::new(source) }
        };
        let path = follow_links(&self.path).map_err(at(&self.path))?;
        // A device would be replaced, and reading a pipe could take forever.
        if fs::metadata(&path).is_ok_and(|found| !found.is_file()) {
            return Err(InstallError::NotAFile { path });
        }
        // While it exists, the program may not have loaded the real file. It is empty if there was no file before.
        let last_good = hidden_neighbor(&path, "last-good");
        let current = read(&path).map_err(at(&path))?;
        let was_empty = current.as_ref().is_some_and(Vec::is_empty);
        if current.as_ref() != Some(&self.content) {
            let new = Rewrite::begin(&path, &self.content).map_err(at(&path))?;
            if let Some(check) = &self.check
                && let Err(error) = check.run(&[(FILE_VARIABLE, hidden_neighbor(&path, "new").as_os_str())], None)
            {
                return Err(InstallError::Check { path, error });
            }
            if self.reload.is_some() && !last_good.exists() {
                replace(&last_good, &current.unwrap_or_default()).map_err(at(&last_good))?;
            }
            new.commit().map_err(at(&path))?;
        } else if !last_good.exists() {
            return Ok(Installed::Unchanged);
        }
        let Some(reload) = &self.reload else {
            return remove(&last_good).map(|()| Installed::Changed).map_err(at(&last_good));
        };
        let run = || reload.run(&[(FILE_VARIABLE, path.as_os_str())], None);
        let Err(error) = run() else {
            return remove(&last_good).map(|()| Installed::Changed).map_err(at(&last_good));
        };
        // An empty file means that there is no last good content.
        if let Some(content) = read(&last_good).map_err(at(&last_good))?.filter(|content| !content.is_empty()) {
            rewrite(&path, &content).map_err(at(&path))?;
        } else if self.check.is_some() {
            return Err(InstallError::Reload { path, error });
        } else {
            // Otherwise, the program could fail at its next start.
            if was_empty { rewrite(&path, b"") } else { remove(&path) }.map_err(at(&path))?;
            remove(&last_good).map_err(at(&last_good))?;
        }
        if run().is_err() {
            return Err(InstallError::Reload { path, error });
        }
        remove(&last_good).map_err(at(&last_good))?;
        Err(InstallError::Rejected { path, error })
    }
}

#[cfg(test)]
mod tests;
