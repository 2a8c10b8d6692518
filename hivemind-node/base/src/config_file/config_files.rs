//! Several configuration files that one program loads together.

use std::path::PathBuf;
use std::time::Duration;

use tokio::time::Instant;

use crate::config_file::installation::Installation;
use crate::config_file::{InstallError, Installed, ShellCommand};

/// Content that the program did not accept is tried again after this time.
pub(crate) const REJECTION_TIME: Duration = Duration::from_mins(5);

/// One of several [`ConfigFiles`].
#[derive(Clone, Debug)]
pub struct OutputFile {
    pub(crate) path: PathBuf,
    pub(crate) mode: Option<u32>,
}

impl OutputFile {
    /// A file that keeps its mode. All users can read a new one.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        OutputFile {
            path: path.into(),
            mode: None,
        }
    }

    /// The file gets this mode, such as `0o600`, before it gets new content.
    #[must_use]
    pub fn mode(self, mode: u32) -> Self {
        OutputFile {
            mode: Some(mode),
            ..self
        }
    }
}

/// Files that are installed like a [`ConfigFile`](crate::config_file::ConfigFile), with one check and one reload
/// for all. If one of these fails, all files keep their last good content.
///
/// The commands find the files in `$HIVEMIND_FILE_1`, `$HIVEMIND_FILE_2` and so on.
/// `$HIVEMIND_FILE` is the first one.
#[derive(Debug)]
pub struct ConfigFiles {
    installation: Installation,
    /// The last contents that passed the check, but that the program did not load.
    rejected: Option<Rejection>,
}

#[derive(Debug)]
struct Rejection {
    contents: Vec<Vec<u8>>,
    error: InstallError,
    until: Instant,
}

impl ConfigFiles {
    /// Files that are replaced without a check and a reload. Their paths must lead to different
    /// files.
    pub fn new(files: Vec<OutputFile>) -> Self {
        ConfigFiles {
            installation: Installation {
                files,
                check: None,
                reload: None,
            },
            rejected: None,
        }
    }

    /// Tests new contents before they are installed. An empty command always succeeds.
    #[must_use]
    pub fn check(mut self, command: impl Into<ShellCommand>) -> Self {
        self.installation.check = Some(command.into()).filter(|command| !command.is_empty());
        self
    }

    /// Makes the program load the files after a change. An empty command always succeeds.
    #[must_use]
    pub fn reload(mut self, command: impl Into<ShellCommand>) -> Self {
        self.installation.reload = Some(command.into()).filter(|command| !command.is_empty());
        self
    }

    /// Changes the [mode](OutputFile::mode) of a file for the next installations. With `None`, the
    /// file keeps its own.
    ///
    /// # Panics
    /// There is no file with this index.
    pub fn set_mode(&mut self, index: usize, mode: Option<u32>) {
        self.installation.files[index].mode = mode;
    }

    /// Like [`ConfigFile::install`](crate::config_file::ConfigFile::install), with a content and a result for
    /// each file.
    ///
    /// # Errors
    /// [`InstallError`]. After a command has failed, it names the first file that has changed.
    ///
    /// # Panics
    /// The numbers of contents and files differ.
    pub async fn install(
        &mut self,
        contents: Vec<Vec<u8>>,
    ) -> Result<Vec<Installed>, InstallError> {
        assert_eq!(
            contents.len(),
            self.installation.files.len(),
            "each file needs a content"
        );
        if let Some(rejected) = &self.rejected
            && rejected.contents == contents
            && Instant::now() < rejected.until
        {
            return Err(rejected.error.clone());
        }
        self.rejected = None;
        let installation = self.installation.clone();
        let (result, contents) = match tokio::task::spawn_blocking(move || {
            (installation.run(&contents), contents)
        })
        .await
        {
            Ok(result) => result,
            Err(ended) => match ended.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                // The runtime shuts down, and nothing was started.
                Err(_) => std::future::pending().await,
            },
        };
        if let Err(error @ InstallError::Rejected { .. }) = &result {
            self.rejected = Some(Rejection {
                contents,
                error: error.clone(),
                until: Instant::now() + REJECTION_TIME,
            });
        }
        result
    }
}
