//! The file of a run, as its sender signs it.

use thiserror::Error;

use crate::ids::Digest256;

/// The limit of Linux for the name of a file, in bytes.
const MAX_NAME_BYTES: usize = 255;

/// Describes a file that was uploaded for a run. The signature of the run covers all of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunFile {
    upload: u128,
    name: String,
    bytes: u64,
    hash: Digest256,
}

/// Why a run cannot have a file. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RunFileError {
    /// The file exceeds [`RunFile::MAX_BYTES`].
    #[error(
        "it is too large: it has {0} bytes, and the limit is 256 MiB; compress it, or split it"
    )]
    TooLarge(u64),
    /// The name is a path, or cannot be printed.
    #[error(
        "its name must be 1 to {MAX_NAME_BYTES} bytes of UTF-8, without '/' and control characters; rename it"
    )]
    Name,
}

impl RunFile {
    /// The maximum size of the content: 256 MiB.
    pub const MAX_BYTES: u64 = 256 << 20;

    /// Describes the content of an upload.
    ///
    /// # Errors
    /// [`RunFileError`].
    pub fn new(
        upload: u128,
        name: &str,
        bytes: u64,
        hash: Digest256,
    ) -> Result<Self, RunFileError> {
        if bytes > Self::MAX_BYTES {
            return Err(RunFileError::TooLarge(bytes));
        }
        // A host creates the file under this name, possibly as root.
        let is_path = matches!(name, "" | "." | "..") || name.contains('/');
        if is_path || name.len() > MAX_NAME_BYTES || name.contains(char::is_control) {
            return Err(RunFileError::Name);
        }
        Ok(RunFile {
            upload,
            name: name.to_owned(),
            bytes,
            hash,
        })
    }

    /// The random number under which the voters keep the content.
    pub fn upload(&self) -> u128 {
        self.upload
    }

    /// Its name, without a directory.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The size of the content.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The SHA-256 hash of the content.
    pub fn hash(&self) -> Digest256 {
        self.hash
    }
}
