//! A fail-stop file system for raft-engine: after the first failed write or fsync, every operation
//! fails.
//!
//! raft-engine panics if an fsync fails, and continues in a new file if the disk is full. This
//! wrapper hides such failures from raft-engine and remembers the first one. [`crate::raft_log`]
//! checks for it after every call.
//!
//! It also adds the syncs that crash recovery relies on:
//! - The directory is synced after each removal, so that files disappear in the order of their
//!   removal.
//! - Files with rewritten old records are synced after every record, as the log is.
//! - The header of each file is synced before the first record. So each file has at most one torn
//!   record.
//!
//! It notes each file and each record in the [watermark](super::receipt).

use std::io::{self, Seek, SeekFrom, Write};
use std::ops::Range;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_patiently;
use parking_lot::Mutex;
use raft_engine::Engine;
use raft_engine::env::{FileSystem, Handle, Permission, WriteExt};

use super::files::{LogFile, Queue};
use super::receipt::OpenReceipt;
use crate::data_folder::has_space;

/// A small record gets zeros ahead of it for this many more of its size. The first write to a block
/// changes the metadata of the file, so its sync needs further writes of the disk.
const RECORDS_AHEAD: usize = 64;
/// The limits of these zeros in bytes.
const MIN_ZEROS: usize = 128 << 10;
const MAX_ZEROS: usize = 1 << 20;
/// For larger records, writing each byte twice costs more than it saves.
const MAX_SMALL_RECORD: usize = 96 << 10;
const PAGE_BYTES: usize = 4 << 10;

/// The first failure of a file system, if any. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct FirstFailure(Arc<Mutex<Option<io::Error>>>);

impl FirstFailure {
    pub(crate) fn check(&self) -> io::Result<()> {
        match self.0.lock().as_ref() {
            None => Ok(()),
            Some(first) => Err(without_message(first)),
        }
    }

    fn set(&self, error: &io::Error) {
        self.0.lock().get_or_insert_with(|| without_message(error));
    }

    pub(crate) fn get(&self) -> Option<io::Error> {
        self.check().err()
    }

    /// Remembers an error, and passes it on [without its message](without_message).
    fn note<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.map_err(|error| {
            self.set(&error);
            without_message(&error)
        })
    }

    /// Runs a change of the log. Any error of it stops the file system, also one that raft-engine
    /// did not get from there.
    pub(crate) fn guard(&self, change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let result = change();
        self.check()?;
        result.inspect_err(|error| self.set(error))
    }
}

/// Converts a panic to an error: raft-engine panics on unexpected data.
pub(crate) fn catch_panic<T>(operation: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    panic::catch_unwind(AssertUnwindSafe(operation))
        .unwrap_or_else(|_| Err(io::Error::other("raft-engine panicked")))
}

/// Copies an error without its message. raft-engine continues in a new file if a message contains
/// "nospace".
fn without_message(error: &io::Error) -> io::Error {
    error.raw_os_error().map_or_else(
        || io::Error::from(error.kind()),
        io::Error::from_raw_os_error,
    )
}

/// raft-engine on such a file system, and what that has seen.
pub(crate) struct OpenedEngine<F: FileSystem> {
    pub(crate) engine: Arc<Engine<FailStopFileSystem<F>>>,
    pub(crate) failure: FirstFailure,
    pub(crate) receipt: Arc<OpenReceipt>,
}

/// Wraps a file system, and refuses all operations after the first failure.
#[derive(Debug)]
pub(crate) struct FailStopFileSystem<F> {
    inner: F,
    failure: FirstFailure,
    receipt: Arc<OpenReceipt>,
}

impl<F> FailStopFileSystem<F> {
    pub(crate) fn new(inner: F, receipt: Arc<OpenReceipt>) -> Self {
        FailStopFileSystem {
            inner,
            failure: FirstFailure::default(),
            receipt,
        }
    }

    /// Returns the handle that shows whether an operation has failed.
    pub(crate) fn failure(&self) -> FirstFailure {
        self.failure.clone()
    }
}

impl<F: FileSystem> FailStopFileSystem<F> {
    fn wrap_handle(&self, path: &Path, inner: F::Handle) -> FailStopHandle<F::Handle> {
        let file = LogFile::at(path);
        let syncs_every_record = file.is_some_and(|file| file.queue == Queue::Rewrite);
        FailStopHandle {
            inner: Arc::new(inner),
            path: path.to_owned(),
            failure: self.failure.clone(),
            file,
            receipt: Arc::clone(&self.receipt),
            syncs_every_record,
        }
    }
}

impl<F: FileSystem> FileSystem for FailStopFileSystem<F> {
    type Handle = FailStopHandle<F::Handle>;
    type Reader = F::Reader;
    type Writer = FailStopWriter<F>;

    fn create<P: AsRef<Path>>(&self, path: P) -> io::Result<Self::Handle> {
        self.failure.check()?;
        let created = self
            .failure
            .note(open_patiently(|| self.inner.create(&path)))?;
        // The watermark must not name a file that a crash can remove.
        self.failure.note(atomic_file::sync_parent(path.as_ref()))?;
        Ok(self.wrap_handle(path.as_ref(), created))
    }

    fn open<P: AsRef<Path>>(&self, path: P, permission: Permission) -> io::Result<Self::Handle> {
        let opened = self.failure.note(self.inner.open(&path, permission))?;
        Ok(self.wrap_handle(path.as_ref(), opened))
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> io::Result<()> {
        self.failure.check()?;
        if let Some(file) = LogFile::at(path.as_ref()) {
            self.receipt.remove_file(file);
        }
        match self.inner.delete(&path) {
            // The node has replaced a file that the disk had lost.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            result => self.failure.note(result)?,
        }
        self.failure.note(atomic_file::sync_parent(path.as_ref()))
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> io::Result<()> {
        self.failure.check()?;
        self.failure.note(self.inner.rename(from, to))
    }

    fn new_reader(&self, handle: Arc<Self::Handle>) -> io::Result<Self::Reader> {
        self.inner.new_reader(handle.inner.clone())
    }

    fn new_writer(&self, handle: Arc<Self::Handle>) -> io::Result<Self::Writer> {
        let inner = self
            .failure
            .note(self.inner.new_writer(handle.inner.clone()))?;
        Ok(FailStopWriter {
            inner,
            handle,
            position: 0,
            written: 0,
            allocated: 0,
        })
    }
}

#[derive(Debug)]
pub(crate) struct FailStopHandle<H> {
    inner: Arc<H>,
    path: PathBuf,
    failure: FirstFailure,
    /// `None` for a file without records.
    file: Option<LogFile>,
    receipt: Arc<OpenReceipt>,
    /// Whether each write is followed by an fsync.
    syncs_every_record: bool,
}

impl<H: Handle> FailStopHandle<H> {
    fn unless_failed(&self, operation: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        self.failure.check()?;
        self.failure.note(operation())
    }
}

impl<H: Handle> Handle for FailStopHandle<H> {
    fn truncate(&self, offset: usize) -> io::Result<()> {
        self.unless_failed(|| self.inner.truncate(offset))
    }

    fn file_size(&self) -> io::Result<usize> {
        self.inner.file_size()
    }

    /// Always returns `Ok`, because raft-engine panics on an error. [`FirstFailure::get`] returns
    /// the failure.
    fn sync(&self) -> io::Result<()> {
        let _is_remembered = self.unless_failed(|| self.inner.sync());
        Ok(())
    }
}

pub(crate) struct FailStopWriter<F: FileSystem> {
    inner: F::Writer,
    handle: Arc<FailStopHandle<F::Handle>>,
    /// The offset of the next write. The header is at 0.
    position: usize,
    /// The end of the zeros that were written ahead.
    written: usize,
    /// The end of the space that the file system has reserved. Zeros within it cannot fill the
    /// disk.
    allocated: usize,
}

/// Fills a range that begins at the position of the file, for records of about this size.
///
/// Linux may cache the bytes of one write as one unit (a large folio), and each later sync then
/// handles that whole unit. So the chunks are about as small as the records.
fn write_zeros(
    file: &mut impl Write,
    mut range: Range<usize>,
    record_bytes: usize,
) -> io::Result<()> {
    let zeros = vec![0; record_bytes.next_power_of_two().max(PAGE_BYTES)];
    while !range.is_empty() {
        let length = range.len().min(zeros.len() - range.start % zeros.len());
        file.write_all(&zeros[..length])?;
        range.start += length;
    }
    Ok(())
}

impl<F: FileSystem> Write for FailStopWriter<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let FailStopWriter {
            inner,
            handle,
            position,
            written,
            allocated,
        } = self;
        let is_header = *position == 0;
        let end = *position + bytes.len();
        // The zeros come first, so that a write that fails leaves no complete record.
        if !is_header && bytes.len() <= MAX_SMALL_RECORD && (*written..*allocated).contains(&end) {
            *written =
                (end + (bytes.len() * RECORDS_AHEAD).clamp(MIN_ZEROS, MAX_ZEROS)).min(*allocated);
            handle.unless_failed(|| write_zeros(inner, *position..*written, bytes.len()))?;
            handle.unless_failed(|| inner.seek(SeekFrom::Start(*position as u64)).map(drop))?;
        }
        // Write everything at once, so that a record is synced as a whole.
        handle.unless_failed(|| inner.write_all(bytes))?;
        *position = end;
        // raft-engine syncs the header of the first file only together with the first record.
        if is_header || handle.syncs_every_record {
            handle.sync()?;
        }
        match handle.file {
            _ if handle.failure.get().is_some() => {}
            Some(file) if is_header => handle.receipt.add_file(file),
            Some(file) => handle.receipt.add_record(file, bytes),
            None => {}
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<F: FileSystem> Seek for FailStopWriter<F> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.inner
            .seek(to)
            .inspect(|position| self.position = *position as usize)
    }
}

impl<F: FileSystem> WriteExt for FailStopWriter<F> {
    fn truncate(&mut self, offset: usize) -> io::Result<()> {
        self.written = offset;
        self.allocated = offset;
        let FailStopWriter { inner, handle, .. } = self;
        handle.unless_failed(|| inner.truncate(offset))
    }

    /// Preallocates space. A failure here is ignored, because the write itself then fails.
    fn allocate(&mut self, offset: usize, size: usize) -> io::Result<()> {
        self.handle.failure.check()?;
        // No client waits for rewritten records, so speed is not worth the space.
        if self.handle.syncs_every_record {
            return Ok(());
        }
        // Other files need the last space. Some file systems also keep what a failed allocation has
        // taken.
        if matches!(has_space(&self.handle.path, 2 * size as u64), Ok(false)) {
            return Ok(());
        }
        self.inner
            .allocate(offset, size)
            .inspect(|()| self.allocated = offset + size)
    }
}
