//! Writes to an output whose reader may be slow, stopped or gone.

use std::io::{self, IsTerminal as _};
use std::os::fd::{AsFd, AsRawFd as _, BorrowedFd};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, Mode, OFlags, fstat, open};
use rustix::io::{Errno, ioctl_fionread, write};

use crate::stop_signals;

/// A pipe that is ready takes this many bytes without blocking.
const CHUNK_BYTES: usize = 4096;
/// The time between two looks for a signal while the output is full.
const FULL_PAUSE: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 200_000_000,
};
/// How often, and how long, to wait for a quick reader. Timers of the runtime take a millisecond at
/// least.
const QUICK_READER: (usize, Timespec) = (
    10,
    Timespec {
        tv_sec: 0,
        tv_nsec: 20_000,
    },
);

/// Returns `false` if the reader is gone, or if it does not read and this process should end.
pub(super) fn write_all(out: BorrowedFd<'_>, mut bytes: &[u8]) -> io::Result<bool> {
    // A terminal that is ready can still block. Opened again, it has flags of its own.
    let flags = OFlags::WRONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let terminal = out
        .is_terminal()
        .then(|| {
            open(
                format!("/proc/self/fd/{}", out.as_raw_fd()),
                flags,
                Mode::empty(),
            )
            .ok()
        })
        .flatten();
    let out = terminal.as_ref().map_or(out, AsFd::as_fd);
    // A file has no reader that could stop.
    let is_file = has_type(out, FileType::RegularFile);
    let limit = if is_file { usize::MAX } else { CHUNK_BYTES };
    while !bytes.is_empty() {
        let written = match poll(&mut [PollFd::new(&out, PollFlags::OUT)], Some(&FULL_PAUSE)) {
            Ok(0) if stop_signals::has_arrived() => return Ok(false),
            Ok(0) | Err(Errno::INTR) => continue,
            _ => write(out, &bytes[..bytes.len().min(limit)]),
        };
        match written {
            Ok(length) => bytes = &bytes[length..],
            Err(Errno::INTR | Errno::AGAIN) => {}
            Err(Errno::PIPE | Errno::CONNRESET) => return Ok(false),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(true)
}

/// Whether the output is a pipe with bytes that its reader has not taken.
pub(super) fn has_unread(out: BorrowedFd<'_>) -> bool {
    let is_unread = |_| {
        let is_unread = ioctl_fionread(out).is_ok_and(|bytes| bytes > 0);
        if is_unread {
            let _ = poll(&mut [], Some(&QUICK_READER.1));
        }
        is_unread
    };
    is_pipe(out) && (0..QUICK_READER.0).all(is_unread)
}

pub(super) fn is_pipe(out: BorrowedFd<'_>) -> bool {
    has_type(out, FileType::Fifo)
}

fn has_type(out: BorrowedFd<'_>, wanted: FileType) -> bool {
    fstat(out).is_ok_and(|status| FileType::from_raw_mode(status.st_mode) == wanted)
}
