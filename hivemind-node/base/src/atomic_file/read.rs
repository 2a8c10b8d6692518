//! Reads whole files.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

use crate::text_file;

/// The maximum size of a file that people write, in bytes.
const MAX_TEXT_BYTES: u64 = 16 << 20;

/// Returns the content of the file at `path`, or `None` if it does not exist.
pub fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the [text](text_file::decode) of a file that a person may have saved with any editor.
pub fn read_text(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    if File::open(path)?
        .take(MAX_TEXT_BYTES + 1)
        .read_to_end(&mut bytes)? as u64
        > MAX_TEXT_BYTES
    {
        return Err(io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("it is larger than {} MiB", MAX_TEXT_BYTES >> 20),
        ));
    }
    text_file::decode(&bytes)
        .map(String::from)
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}
