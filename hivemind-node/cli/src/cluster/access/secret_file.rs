//! The files of `--secret-file` and `--save-secret`.
//!
//! A new secret is first only *proposed*, in a hidden file. It is on the disk before the cluster
//! gets it, so an interrupted run loses nothing. It replaces the real file when the credential
//! exists. The content of the real file is never proposed, because it may be revoked.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use hivemind_api::model::{AdoptedSecret, CredentialDetail};
use hivemind_base::atomic_file;
use hivemind_runtime::CredentialSecret;

use crate::error::CliError;

pub(super) fn read_secret(file: &Path) -> Result<AdoptedSecret, CliError> {
    let unusable = |reason: String| {
        CliError::Usage(format!(
            "cannot use the secret in {}: {reason}",
            file.display()
        ))
    };
    let text = atomic_file::read_text(file).map_err(|error| unusable(error.to_string()))?;
    AdoptedSecret::try_from(text.trim().to_owned()).map_err(|reason| unusable(reason.to_owned()))
}

/// Whether this is the present secret of a credential.
pub(super) fn has_secret(detail: &CredentialDetail, secret: &AdoptedSecret) -> bool {
    let fingerprint = CredentialSecret::fingerprint(
        &detail.credential.id,
        &CredentialSecret::hash_of(secret.as_str()),
    );
    detail.fingerprint == Some(fingerprint)
}

/// Whether standard output looks like `> FILE`. A log is appended to or also has the errors, and a
/// file that captures output has no name.
pub(super) fn is_output_overwritten() -> io::Result<bool> {
    let output = fs::metadata("/dev/stdout")?;
    let has_errors = fs::metadata("/dev/stderr")
        .is_ok_and(|errors| errors.dev() == output.dev() && errors.ino() == output.ino());
    let appends = rustix::fs::fcntl_getfl(io::stdout())?.contains(rustix::fs::OFlags::APPEND);
    Ok(output.is_file() && output.len() == 0 && output.nlink() > 0 && !appends && !has_errors)
}

/// The file that gets the secret of a new credential.
pub(super) struct SecretFile {
    path: PathBuf,
    proposal: PathBuf,
    _locked_folder: File,
}

impl SecretFile {
    /// Waits until no other run uses the directory of the file.
    pub(super) fn lock(path: &Path) -> Result<Self, CliError> {
        let lock = || -> io::Result<Self> {
            let path = atomic_file::follow_links(&std::path::absolute(path)?)?;
            if path.exists() && !path.is_file() {
                return Err(io::Error::other("it is not a regular file"));
            }
            let folder = File::open(path.parent().unwrap_or(&path))?;
            folder.lock()?;
            Ok(SecretFile {
                proposal: atomic_file::hidden_neighbor(&path, "proposed"),
                path,
                _locked_folder: folder,
            })
        };
        lock().map_err(|error| unwritable(path, &error))
    }

    /// The secret for a new credential. The request of an interrupted run may still arrive, so its
    /// secret stays the same.
    pub(super) fn propose(&self) -> Result<AdoptedSecret, CliError> {
        // In a shared directory, another user could have put a secret there.
        let is_own = |found: fs::Metadata| {
            found.is_file() && found.uid() == rustix::process::geteuid().as_raw()
        };
        if !fs::symlink_metadata(&self.proposal).is_ok_and(is_own) {
            let line = format!("{}\n", CredentialSecret::generate().line());
            atomic_file::replace(&self.proposal, line.as_bytes())
                .map_err(|error| unwritable(&self.path, &error))?;
        }
        read_secret(&self.proposal)
    }

    /// Call this when a credential has the proposed secret.
    pub(super) fn confirm(&self) -> Result<(), CliError> {
        let moved = fs::rename(&self.proposal, &self.path)
            .and_then(|()| atomic_file::sync_parent(&self.path));
        moved.map_err(|error| unwritable(&self.path, &error))
    }

    /// Completes an interrupted run. Returns what is wrong if the file then lacks the secret of the
    /// existing credential.
    pub(super) fn check(&self, existing: &CredentialDetail) -> Result<Option<String>, CliError> {
        if self.proposal.exists() {
            if has_secret(existing, &read_secret(&self.proposal)?) {
                self.confirm()?;
            } else {
                // A run on another machine was faster.
                atomic_file::remove(&self.proposal)
                    .map_err(|error| unwritable(&self.path, &error))?;
            }
        }
        Ok(match read_secret(&self.path) {
            Ok(secret) if !has_secret(existing, &secret) => {
                Some(format!("{} has another secret", self.path.display()))
            }
            Ok(_) => None,
            Err(error) => error.message().map(str::to_owned),
        })
    }
}

fn unwritable(path: &Path, error: &io::Error) -> CliError {
    CliError::Usage(format!(
        "cannot save a secret in {}: {error}; choose a file in a directory that you can write to",
        path.display()
    ))
}
