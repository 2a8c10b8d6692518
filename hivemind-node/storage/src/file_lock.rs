//! Locks files. A child process holds all locks of its parent until it has started its program, so a released lock can last a moment longer.

use std::fs::{File, TryLockError};
use std::time::Duration;

/// Like [`File::try_lock`], but tries for half a second.
#[allow(clippy::disallowed_methods, reason = "a file lock has no timeout, so this bounded wait polls")]
pub(crate) fn lock_soon(file: &File) -> Result<(), TryLockError> {
    for _ in 0..50 {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => std::thread::sleep(Duration::from_millis(10)),
            result => return result,
        }
    }
    file.try_lock()
}
