//! The content of a host file as it was read, and which files are host files.

use std::io;
use std::path::Path;

use crate::file::{FileProblem, HostFileError, MAX_FILE};

/// The result of reading a host file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileContent {
    /// The bytes of the file.
    Bytes(Vec<u8>),
    /// The file is larger than [`MAX_FILE`] and was not read.
    TooLarge {
        /// The size of the file, in bytes.
        size: u64,
    },
    /// The file exists but cannot be read.
    Unreadable {
        /// The error of the operating system.
        reason: String,
    },
}

impl From<io::Error> for FileContent {
    fn from(error: io::Error) -> Self {
        FileContent::Unreadable {
            reason: error.to_string(),
        }
    }
}

impl FileContent {
    /// The bytes of the file.
    ///
    /// # Errors
    /// One error for the whole file if it was not read.
    pub(crate) fn bytes(&self, path: &Path) -> Result<&[u8], Vec<HostFileError>> {
        let problem = match self {
            FileContent::Bytes(bytes) => return Ok(bytes),
            FileContent::TooLarge { size } => FileProblem::TooLarge {
                size: *size,
                max: MAX_FILE,
            },
            FileContent::Unreadable { reason } => FileProblem::Unreadable {
                reason: reason.clone(),
            },
        };
        Err(vec![HostFileError::of_file(path, problem)])
    }
}

/// Whether a path names a host file: `*.toml`, except hidden files and the backups of editors
/// (`web1.toml~`, `.web1.toml.swp`, `#web1.toml#`).
pub fn is_host_file(path: &Path) -> bool {
    hivemind_base::toml_reader::is_toml_file(path)
        && !path
            .file_name()
            .unwrap_or_default()
            .as_encoded_bytes()
            .starts_with(b"#")
}
