//! Reads the small JSON files in the data directory that a node can start without.

use std::io;
use std::path::Path;

use serde::de::DeserializeOwned;

/// Returns `None` if the file is missing, unreadable or damaged. Logs the cause unless it is
/// missing. Blocks.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    try_read_json(path).unwrap_or_else(|error| {
        tracing::debug!(path = %path.display(), %error, "ignoring an unreadable cache file");
        None
    })
}

fn try_read_json<T: DeserializeOwned>(path: &Path) -> io::Result<Option<T>> {
    let Some(bytes) = hivemind_base::atomic_file::read(path)? else {
        return Ok(None);
    };
    // The parser's own message can quote the content.
    let value = serde_json::from_slice(&bytes)
        .map_err(|error| io::Error::other(format!("invalid JSON at column {}", error.column())))?;
    Ok(Some(value))
}
