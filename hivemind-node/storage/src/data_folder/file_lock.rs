//! A child process holds all file locks of its parent until it has started its program, so a
//! released lock can last a moment longer.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

/// Waits up to half a second until a file is not locked. The caller then takes the lock, and
/// reports if that fails.
pub fn wait_until_unlocked(path: &Path) {
    let Ok(file) = File::open(path) else { return };
    if file
        .try_lock()
        .and_then(|()| file.unlock().map_err(std::fs::TryLockError::Error))
        .is_err()
    {
        let (sender, unlocked) = std::sync::mpsc::sync_channel(1);
        // Not supervised: a file lock has no timeout, and the thread ends when the lock is free.
        let _ = std::thread::Builder::new()
            .spawn(move || sender.send(file.lock().and_then(|()| file.unlock())));
        let _ = unlocked.recv_timeout(Duration::from_millis(500));
    }
}
