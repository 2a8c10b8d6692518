//! A backup while it is downloaded: the file `NAME.partial`. If the download is interrupted, the next one continues it.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_api::model::BackupOptions;
use hivemind_atomic_file as atomic_file;
use hivemind_runtime::backup::{BackupFile, BackupFileError, BackupScanner};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::terminal::progress::ProgressLine;

/// The maximum number of saved files that a request names. Its body may have 1 MiB.
const MAX_SAVED_FILES: usize = 10_000;
/// The size of one read.
const CHUNK_BYTES: usize = 256 << 10;

/// Passes a file to a scanner, up to its end or the first fault.
pub(super) fn scan(mut file: impl Read, scanner: &mut BackupScanner) -> io::Result<Result<(), BackupFileError>> {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let length = file.read(&mut buffer)?;
        let added = scanner.add(&buffer[..length]);
        if length == 0 || added.is_err() {
            return Ok(added);
        }
    }
}

pub(super) struct PartialBackup {
    path: PathBuf,
    file: File,
    scanner: BackupScanner,
    is_saved: bool,
}

fn unwritable(path: &Path, error: &io::Error) -> CliError {
    CliError::Refused(format!("cannot write {}: {error}; choose another file", path.display()))
}

/// Creates a file. An existing file must be private, because another user may have prepared it.
fn open_private(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.read(true).write(true).mode(0o600).custom_flags(rustix::fs::OFlags::NOFOLLOW.bits() as i32);
    let file = match options.clone().create_new(true).open(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => options.open(path)?,
        created => return created,
    };
    let found = file.metadata()?;
    let is_private = found.is_file() && found.uid() == rustix::process::geteuid().as_raw() && found.mode() & 0o077 == 0;
    is_private.then_some(file).ok_or_else(|| io::Error::other(format!("{} exists, and is not a private file of this user", path.display())))
}

impl PartialBackup {
    /// Creates the file for the backup at `target`, or keeps the intact parts of an earlier attempt.
    pub(super) fn open(target: &Path, printer: &Printer) -> Result<Self, CliError> {
        let (path, mut scanner) = (target.with_added_extension("partial"), BackupScanner::default());
        let mut open = || {
            let mut file = open_private(&path)?;
            // Some network file systems have no locks.
            if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
                return Err(io::Error::other("another command writes it"));
            }
            if scan(&file, &mut scanner)? == Err(BackupFileError::OtherFile) {
                return Err(io::Error::other(format!("{} exists, and is not a part of a backup", path.display())));
            }
            if scanner.files().is_empty() {
                scanner = BackupScanner::default();
            }
            file.set_len(scanner.rewind())?;
            file.seek(SeekFrom::End(0)).map(|_| file)
        };
        let file = open().map_err(|error| unwritable(target, &error))?;
        if !scanner.files().is_empty() {
            printer.note(&format!("continuing after the {} MiB in {}", scanner.rewind() >> 20, path.display()));
        }
        Ok(PartialBackup { path, file, scanner, is_saved: false })
    }

    /// Appends what is missing, and checks it.
    pub(super) async fn download(&mut self, client: &ApiClient, options: BackupOptions) -> Result<BackupFile, CliError> {
        let saved_files = self.scanner.files().keys().take(MAX_SAVED_FILES).map(ToString::to_string).collect();
        let mut response = client.download("/api/v1/backup", &BackupOptions { saved_files, ..options }).await?;
        let total = response.headers.get("content-length").and_then(|length| length.to_str().ok()?.parse::<u64>().ok()).unwrap_or_default();
        let received = Arc::new(AtomicU64::new(0));
        let shown = Arc::clone(&received);
        let _progress = ProgressLine::changing(move || format!("saved {} of {} MiB", shown.load(Ordering::Relaxed) >> 20, total >> 20));
        let unusable = |error: BackupFileError| CliError::NoAnswer(format!("{client} sent an unusable backup: {error}"));
        let interrupted = |error: String| {
            CliError::NoAnswer(format!(
                "the backup from {client} was interrupted: {error}. Run this command again to continue it. If it stops at the same place, see \
                 `hivemind problems` for a repair that it must wait for, or use another voter"
            ))
        };
        while let Some(chunk) = response.next_chunk().await.map_err(interrupted)? {
            self.file.write_all(&chunk).map_err(|error| unwritable(&self.path, &error))?;
            self.scanner.add(&chunk).map_err(unusable)?;
            received.fetch_add(chunk.len() as u64, Ordering::Relaxed);
        }
        let head = self.scanner.finish().map_err(unusable)?;
        // The parts of an earlier attempt can have records that were removed since.
        if self.scanner.head_place().start > 0 {
            keep_only(&self.file, self.scanner.head_place(), &self.scanner.file_places(&head))
                .map_err(|error| unwritable(&self.path, &error))?;
        }
        Ok(head)
    }

    /// Gives the complete file its name, and returns its size.
    pub(super) fn save_as(mut self, path: &Path) -> Result<u64, CliError> {
        let saved = self.file.sync_all().and_then(|()| std::fs::rename(&self.path, path));
        self.is_saved = saved.is_ok();
        saved.and_then(|()| atomic_file::sync_parent(path)).map_err(|error| unwritable(path, &error))?;
        self.file.metadata().map(|found| found.len()).map_err(|error| unwritable(path, &error))
    }
}

impl Drop for PartialBackup {
    fn drop(&mut self) {
        // Without files of records, there is nothing to continue.
        if !self.is_saved && self.scanner.files().is_empty() {
            let _already_gone = std::fs::remove_file(&self.path);
        }
    }
}

/// Moves the head to the start, lets the parts follow, and cuts off the rest. The parts are in their order.
///
/// It works in place, because the disk may have no room for a second backup. After a crash, the next attempt keeps what is still intact.
fn keep_only(file: &File, head: Range<u64>, parts: &[Range<u64>]) -> io::Result<()> {
    let mut end = head.end - head.start;
    let mut head_bytes = vec![0; end as usize];
    file.read_exact_at(&mut head_bytes, head.start)?;
    let mut moves = Vec::new();
    for part in parts {
        for from in part.clone().step_by(CHUNK_BYTES) {
            let length = (part.end - from).min(CHUNK_BYTES as u64);
            moves.push(Move { from, to: end, length: length as usize });
            end += length;
        }
    }
    // In these orders, no chunk overwrites one that has not moved yet.
    let to_start = moves.iter().filter(|chunk| chunk.to < chunk.from);
    let to_end = moves.iter().rev().filter(|chunk| chunk.to > chunk.from);
    let mut buffer = vec![0; CHUNK_BYTES];
    for chunk in to_start.chain(to_end) {
        file.read_exact_at(&mut buffer[..chunk.length], chunk.from)?;
        file.write_all_at(&buffer[..chunk.length], chunk.to)?;
    }
    file.write_all_at(&head_bytes, 0)?;
    file.set_len(end)
}

/// A chunk that moves within a file, in bytes.
struct Move {
    from: u64,
    to: u64,
    length: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_head_and_its_parts_stay_whatever_the_size_of_the_head() {
        let content: Vec<u8> = (0..750_000_u32).flat_map(u32::to_le_bytes).collect();
        let parts = [1_000..700_000, 750_000..1_400_000, 2_400_000..3_000_000];
        for head_bytes in [10, 1_000, 1_001, 51_000, 1_000_000] {
            let head = 1_400_000..1_400_000 + head_bytes;
            let mut file = tempfile::tempfile().unwrap();
            file.write_all_at(&content, 0).unwrap();
            keep_only(&file, head.clone(), &parts).unwrap();
            let expected: Vec<&[u8]> =
                [&head].into_iter().chain(&parts).map(|part| &content[part.start as usize..part.end as usize]).collect();
            let mut found = Vec::new();
            file.read_to_end(&mut found).unwrap();
            assert!(found == expected.concat(), "a head of {head_bytes} bytes");
        }
    }
}
