//! A backup while it is downloaded: the file `NAME.partial`. If the download is interrupted, the
//! next one continues it.
//!
//! An encrypted backup is encrypted before it is written. The CLI has no key to read it again, so
//! it cannot be continued.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use age::Encryptor;
use hivemind_base::atomic_file;
use hivemind_core::ids::Digest256;
use hivemind_core::keys::Hasher;
use hivemind_runtime::backup::{BackupFile, BackupFileError, BackupScanner};

use super::download::{Download, Source};
use super::encryption::is_encrypted;
use super::reader::{CHUNK_BYTES, scan};
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(super) struct PartialBackup {
    path: PathBuf,
    file: File,
    scanner: BackupScanner,
    is_encrypted: bool,
    /// The hash of all that was written to a complete encrypted file.
    written: Option<Digest256>,
    is_saved: bool,
}

/// Hashes what it passes on.
struct HashingWriter<W> {
    output: W,
    hasher: Hasher,
}

impl<W: Write> Write for HashingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let length = self.output.write(bytes)?;
        self.hasher.update(&bytes[..length]);
        Ok(length)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

/// The first bytes of a file that was just opened. They tell its format.
pub(super) fn beginning_of(mut file: &File) -> io::Result<Vec<u8>> {
    let mut beginning = Vec::new();
    file.take(64).read_to_end(&mut beginning)?;
    file.rewind()?;
    Ok(beginning)
}

fn unwritable(path: &Path, error: &io::Error) -> CliError {
    CliError::Refused(format!(
        "cannot write {}: {error}; choose another file",
        path.display()
    ))
}

/// Creates a file. An existing file must be private, because another user may have prepared it.
fn open_private(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options
        .read(true)
        .write(true)
        .mode(0o600)
        .custom_flags(rustix::fs::OFlags::NOFOLLOW.bits() as i32);
    let file = match options.clone().create_new(true).open(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => options.open(path)?,
        created => return created,
    };
    let found = file.metadata()?;
    let is_private = found.is_file()
        && found.uid() == rustix::process::geteuid().as_raw()
        && found.mode() & 0o077 == 0;
    is_private.then_some(file).ok_or_else(|| {
        io::Error::other(format!(
            "{} exists, and is not a private file of this user",
            path.display()
        ))
    })
}

impl PartialBackup {
    /// Creates the file for the backup at `target`, or keeps the intact parts of an earlier
    /// attempt.
    pub(super) fn open(target: &Path) -> Result<Self, CliError> {
        let path = target.with_added_extension("partial");
        let mut scanner = BackupScanner::default();
        let mut open = || {
            let mut file = open_private(&path)?;
            // Some network file systems have no locks.
            if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
                return Err(io::Error::other("another command writes it"));
            }
            if !is_encrypted(&beginning_of(&file)?)
                && scan(&mut file, &mut scanner)? == Err(BackupFileError::OtherFile)
            {
                return Err(io::Error::other(format!(
                    "{} exists, and is not a part of a backup",
                    path.display()
                )));
            }
            if scanner.files().is_empty() {
                scanner = BackupScanner::default();
            }
            file.set_len(scanner.rewind())?;
            file.seek(SeekFrom::End(0)).map(|_| file)
        };
        let file = open().map_err(|error| unwritable(target, &error))?;
        Ok(PartialBackup {
            path,
            file,
            scanner,
            is_encrypted: false,
            written: None,
            is_saved: false,
        })
    }

    /// Appends what is missing, and checks it.
    pub(super) async fn download(
        &mut self,
        source: &mut Source,
        printer: &Printer,
    ) -> Result<BackupFile, CliError> {
        // Only a node leaves out what an earlier attempt has saved.
        if matches!(source, Source::Folders(_)) {
            self.clear()?;
        }
        if !self.scanner.files().is_empty() {
            printer.note(&format!(
                "continuing after the {} MiB in {}",
                self.scanner.rewind() >> 20,
                self.path.display()
            ));
        }
        let mut output = self
            .file
            .try_clone()
            .map_err(|error| unwritable(&self.path, &error))?;
        let head = self.receive(source, &mut output).await?;
        // The parts of an earlier attempt can have records that were removed since.
        if self.scanner.head_place().start > 0 {
            keep_only(
                &self.file,
                self.scanner.head_place(),
                &self.scanner.file_places(&head),
            )
            .map_err(|error| unwritable(&self.path, &error))?;
        }
        Ok(head)
    }

    /// Replaces the parts of an earlier attempt with a whole encrypted backup, and checks it.
    pub(super) async fn download_encrypted(
        &mut self,
        source: &mut Source,
        encryptor: Encryptor,
    ) -> Result<BackupFile, CliError> {
        self.is_encrypted = true;
        self.clear()?;
        let begin = || {
            encryptor.wrap_output(HashingWriter {
                output: self.file.try_clone()?,
                hasher: Hasher::default(),
            })
        };
        let mut output = begin().map_err(|error| unwritable(&self.path, &error))?;
        let head = self.receive(source, &mut output).await?;
        let finished = output
            .finish()
            .map_err(|error| unwritable(&self.path, &error))?;
        self.written = Some(finished.hasher.digest());
        Ok(head)
    }

    fn clear(&mut self) -> Result<(), CliError> {
        self.scanner = BackupScanner::default();
        self.file
            .set_len(0)
            .and_then(|()| self.file.rewind())
            .map_err(|error| unwritable(&self.path, &error))
    }

    async fn receive(
        &mut self,
        source: &mut Source,
        output: &mut impl Write,
    ) -> Result<BackupFile, CliError> {
        let download = Download {
            scanner: &mut self.scanner,
            can_continue: !self.is_encrypted,
        };
        download
            .run(source, |chunk| {
                output
                    .write_all(chunk)
                    .map_err(|error| unwritable(&self.path, &error))
            })
            .await
    }

    /// Reads the complete file from the disk again, and checks each byte.
    pub(super) fn verify(&mut self) -> Result<(), CliError> {
        if self
            .is_intact()
            .map_err(|error| unwritable(&self.path, &error))?
        {
            return Ok(());
        }
        Err(CliError::Refused(format!(
            "{} differs from what was written to it; check the disk. All older backups stay",
            self.path.display()
        )))
    }

    fn is_intact(&mut self) -> io::Result<bool> {
        self.file.sync_all()?;
        // Otherwise, the page cache would serve the read. Not every file system takes the advice.
        let _ignored = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed);
        self.file.rewind()?;
        if let Some(written) = self.written {
            let mut read = HashingWriter {
                output: io::sink(),
                hasher: Hasher::default(),
            };
            io::copy(&mut self.file, &mut read)?;
            return Ok(read.hasher.digest() == written);
        }
        let mut scanner = BackupScanner::default();
        Ok(scan(&mut self.file, &mut scanner)?.is_ok() && scanner.finish().is_ok())
    }

    /// Gives the complete file its name, and returns its size.
    pub(super) fn save_as(mut self, path: &Path) -> Result<u64, CliError> {
        let saved = self
            .file
            .sync_all()
            .and_then(|()| std::fs::rename(&self.path, path));
        self.is_saved = saved.is_ok();
        saved
            .and_then(|()| atomic_file::sync_parent(path))
            .map_err(|error| unwritable(path, &error))?;
        self.file
            .metadata()
            .map(|found| found.len())
            .map_err(|error| unwritable(path, &error))
    }
}

impl Drop for PartialBackup {
    fn drop(&mut self) {
        // Without files of records, there is nothing to continue.
        if !self.is_saved && (self.is_encrypted || self.scanner.files().is_empty()) {
            let _already_gone = std::fs::remove_file(&self.path);
        }
    }
}

/// Moves the head to the start, lets the parts follow, and cuts off the rest. The parts are in
/// their order.
///
/// It works in place, because the disk may have no space for a second backup. After a crash, the
/// next attempt keeps what is still intact.
fn keep_only(file: &File, head: Range<u64>, parts: &[Range<u64>]) -> io::Result<()> {
    let mut end = head.end - head.start;
    let mut head_bytes = vec![0; end as usize];
    file.read_exact_at(&mut head_bytes, head.start)?;
    let mut moves = Vec::new();
    for part in parts {
        for from in part.clone().step_by(CHUNK_BYTES) {
            let length = (part.end - from).min(CHUNK_BYTES as u64);
            moves.push(Move {
                from,
                to: end,
                length: length as usize,
            });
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
            let expected: Vec<&[u8]> = [&head]
                .into_iter()
                .chain(&parts)
                .map(|part| &content[part.start as usize..part.end as usize])
                .collect();
            let mut found = Vec::new();
            file.read_to_end(&mut found).unwrap();
            assert!(found == expected.concat(), "a head of {head_bytes} bytes");
        }
    }
}
