//! The credential of the CLI. A command that runs for long finds a new secret in its file.

use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use crate::error::CliError;

/// A file with a secret.
pub(super) struct CredentialFile {
    path: PathBuf,
    last_secret: Mutex<String>,
}

impl CredentialFile {
    pub(super) fn open(path: PathBuf) -> Result<Self, CliError> {
        let last_secret = Mutex::new(read_secret(&path)?);
        Ok(CredentialFile { path, last_secret })
    }

    /// The secret that the file has now. The last one stays while the file is missing or empty,
    /// because a process may be replacing it.
    pub(super) fn secret(&self) -> String {
        let mut last = self.last_secret.lock();
        // A pipe can be read only once.
        if self.path.is_file()
            && let Ok(secret) = read_secret(&self.path)
            && !secret.is_empty()
        {
            *last = secret;
        }
        last.clone()
    }
}

fn read_secret(file: &Path) -> Result<String, CliError> {
    let text = hivemind_base::atomic_file::read_text(file).map_err(|error| {
        CliError::Usage(format!(
            "cannot read the credential file {}: {error}",
            file.display()
        ))
    })?;
    // `hivemind init` prints the recovery key on a second line.
    Ok(text
        .trim()
        .lines()
        .next()
        .unwrap_or_default()
        .trim()
        .to_owned())
}
