//! Waits for a free file descriptor. Their lack is not a fault of the disk, and usually passes.

use std::io;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_millis(20);
/// They take 10 s, which is well below the timeout of a write.
const ATTEMPTS: usize = 500;

/// Whether the process or the system has too many open files.
pub fn lacks_descriptor(error: &io::Error) -> bool {
    const ENFILE: i32 = 23;
    const EMFILE: i32 = 24;
    matches!(error.raw_os_error(), Some(ENFILE | EMFILE))
}

/// Retries `open` while no descriptor is free, for at most 10 s.
#[doc(alias = "retry")]
pub fn open_patiently<T>(mut open: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    for _ in 1..ATTEMPTS {
        match open() {
            Err(error) if lacks_descriptor(&error) => std::thread::park_timeout(INTERVAL),
            result => return result,
        }
    }
    open()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lack_of_a_descriptor_repeats_an_open() {
        let mut errors = [24, 23, 5, 24]
            .map(io::Error::from_raw_os_error)
            .into_iter();
        let result = open_patiently(|| errors.next().map_or(Ok(()), Err));
        assert_eq!(result.unwrap_err().raw_os_error(), Some(5));
    }
}
