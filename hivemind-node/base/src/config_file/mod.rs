//! Installs the configuration files of other programs, so that a program never keeps a
//! configuration that does not work. The command `hivemind watch` and roles such as the example
//! `haproxy` use it.

mod config_files;
mod installation;
mod repaired_file;
mod shell_command;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use crate::atomic_file::rewrite_advice;
use thiserror::Error;

pub use config_files::{ConfigFiles, OutputFile};
pub use repaired_file::RepairedFile;
pub use shell_command::{CommandError, ShellCommand};

/// The configuration file of another program.
///
/// New content is installed in these steps:
///
/// 1. It is written to a file beside the real one, and the command [`check`](Self::check) tests it
///    there.
/// 2. It replaces the real file, which keeps its mode, owner, ACL, extended attributes and links.
///    That is atomic, unless the file has further hard links, is a mount point, or belongs to
///    another user: such a file is overwritten.
/// 3. The command [`reload`](Self::reload) runs. If it fails, the last good content returns, and
///    the command runs again with it. If there was no file, the new one is removed again, and an
///    empty one is emptied. But it stays if the check accepted it: the program may need it to
///    start.
///
/// Nothing happens if the file has this content already. If the process ends during these steps,
/// the next call completes them.
#[derive(Debug)]
pub struct ConfigFile(ConfigFiles);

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
    /// The path leads to a directory, device or pipe.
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
    /// The program does not load the new content. The file has its last good content again, or is
    /// removed if there was none.
    #[error(
        "{path} is again as it was, because the program does not accept the new content: {error}"
    )]
    Rejected {
        /// The file.
        path: PathBuf,
        /// The error of the command.
        error: CommandError,
    },
    /// The reload fails with the new and with the last good content. The file has the last good
    /// one. If there was none, the file only exists if the check accepted it.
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
        ConfigFile(ConfigFiles::new(vec![OutputFile::new(path)]))
    }

    /// Tests new content before it is installed. The command finds it in the file `$HIVEMIND_FILE`.
    /// An empty command always succeeds.
    #[must_use]
    pub fn check(self, command: impl Into<ShellCommand>) -> Self {
        ConfigFile(self.0.check(command))
    }

    /// Makes the program load the file after a change. An empty command always succeeds.
    #[must_use]
    pub fn reload(self, command: impl Into<ShellCommand>) -> Self {
        ConfigFile(self.0.reload(command))
    }

    /// Installs new content. Call this again after an error. Content that the program did not
    /// accept is tried again after five minutes; until then, the same error returns.
    ///
    /// The commands run in a thread of their own. If the returned future is dropped, they still
    /// finish.
    ///
    /// # Errors
    /// [`InstallError`].
    pub async fn install(
        &mut self,
        content: impl Into<Vec<u8>>,
    ) -> Result<Installed, InstallError> {
        self.0
            .install(vec![content.into()])
            .await
            .map(|installed| installed[0])
    }
}

#[cfg(test)]
mod tests;
