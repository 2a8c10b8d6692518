//! Reads a backup, and its files of records in place.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Read as _, Seek as _, SeekFrom};
use std::ops::Range;
use std::os::fd::AsFd as _;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::machine::newer_snapshot_format;
use hivemind_core::storage::{File, FileError, FileId, Files, Job, NewFile, Sizes};
use hivemind_runtime::backup::{BackupFile, BackupFileError, BackupScanner};
use hivemind_storage::checksummed_file::has_right_checksum;
use parking_lot::Mutex;

use super::encryption::{Content, DAMAGED, DecryptionArgs, is_armored, is_encrypted};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The size of one read.
pub(crate) const CHUNK_BYTES: usize = 256 << 10;
/// A larger head is checked before it is read into memory. One flipped bit in its length could
/// otherwise load the whole backup.
const MAX_UNCHECKED_HEAD_BYTES: u64 = 16 << 20;

/// A backup in which each byte has matched its checksum.
pub(crate) struct CheckedBackup {
    pub(crate) head: BackupFile,
    pub(crate) records: Records,
    pub(super) is_encrypted: bool,
}

/// Reads and checks the whole backup. An encrypted one is decrypted only in memory.
pub(crate) fn read_backup(
    path: &Path,
    keys: &DecryptionArgs,
    printer: &Printer,
) -> Result<CheckedBackup, CliError> {
    let unreadable = |error: io::Error| match error.kind() {
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof | io::ErrorKind::WriteZero => {
            unusable(path, DAMAGED)
        }
        _ => CliError::Usage(format!("cannot read {}: {error}", path.display())),
    };
    let mut file = BufReader::new(open(path).map_err(unreadable)?);
    let is_pipe = file.stream_position().is_err();
    let is_armored = is_armored(file.fill_buf().map_err(unreadable)?);
    let is_encrypted = is_encrypted(file.fill_buf().map_err(unreadable)?);
    let mut content = if is_encrypted {
        keys.decrypt(file, path, printer)?
    } else {
        Box::new(file)
    };
    let _progress = printer.progress(format!("checking {}", path.display()));
    let mut scanner = BackupScanner::default();
    let scanned = scan(&mut *content, &mut scanner).map_err(unreadable)?;
    let head = scanned
        .and_then(|()| scanner.finish())
        .map_err(|error| unusable(path, error))?;
    if head
        .backup
        .snapshots
        .iter()
        .any(|(group, state)| newer_snapshot_format(*group, state).is_some())
    {
        return Err(unusable(path, BackupFileError::Newer));
    }
    let mut offsets: Vec<_> = head
        .backup
        .files()
        .into_iter()
        .filter_map(|id| Some((id, *scanner.files().get(&id)?)))
        .collect();
    offsets.sort_by_cached_key(|(_, offset)| *offset);
    let records = Records {
        reader: Mutex::new(Reader {
            content,
            position: None,
        }),
        offsets,
        is_pipe,
        is_armored,
        last_file: Mutex::default(),
    };
    Ok(CheckedBackup {
        head,
        records,
        is_encrypted,
    })
}

/// Opens a file, or standard input for `-`. A backup is read more than once, so a pipe is copied to
/// a private file without a name.
fn open(path: &Path) -> io::Result<std::fs::File> {
    if path.as_os_str() != "-" {
        return std::fs::File::open(path);
    }
    if io::stdin().is_terminal() {
        return Err(io::Error::other(
            "standard input is a terminal; send the backup there, or write ./- for a file with that name",
        ));
    }
    let mut input = std::fs::File::from(io::stdin().as_fd().try_clone_to_owned()?);
    if input.metadata()?.is_file() {
        return Ok(input);
    }
    let copy = tempfile::tempfile().and_then(|mut copy| {
        io::copy(&mut input, &mut copy)
            .and_then(|_| copy.rewind())
            .map(|()| copy)
    });
    copy.map_err(|error| {
        io::Error::other(format!(
            "cannot copy it to {}: {error}; set TMPDIR to another directory",
            std::env::temp_dir().display()
        ))
    })
}

pub(crate) fn unusable(path: &Path, reason: impl Display) -> CliError {
    CliError::Refused(format!("cannot use {}: {reason}", path.display()))
}

/// Passes a file to a scanner, up to its end or the first fault.
pub(super) fn scan(
    file: &mut dyn Content,
    scanner: &mut BackupScanner,
) -> io::Result<Result<(), BackupFileError>> {
    let mut buffer = vec![0; CHUNK_BYTES];
    let mut checked_until = 0;
    loop {
        let length = file.read(&mut buffer)?;
        let added = scanner.add(&buffer[..length]);
        if length == 0 || added.is_err() {
            return Ok(added);
        }
        if let Some(head) = scanner.unfinished_head()
            && head.end - head.start > MAX_UNCHECKED_HEAD_BYTES
            && head.end > checked_until
        {
            checked_until = head.end;
            if let Err(error) = check_head(file, head)? {
                return Ok(Err(error));
            }
        }
    }
}

/// Checks the head at these offsets, and returns to the current one.
fn check_head(file: &mut dyn Content, head: Range<u64>) -> io::Result<Result<(), BackupFileError>> {
    // A pipe can be read only once.
    let Ok(position) = file.stream_position() else {
        return Ok(Ok(()));
    };
    file.seek(SeekFrom::Start(head.start))?;
    let mut part = (&mut *file).take(head.end - head.start);
    let is_intact = has_right_checksum(&mut part);
    if part.limit() > 0
        && is_intact
            .as_ref()
            .err()
            .is_none_or(|error| error.kind() == io::ErrorKind::UnexpectedEof)
    {
        return Ok(Err(BackupFileError::Incomplete {
            found: head.end - part.limit(),
            expected: head.end,
        }));
    }
    if !is_intact? {
        return Ok(Err(BackupFileError::Damaged));
    }
    file.seek(SeekFrom::Start(position))?;
    Ok(Ok(()))
}

/// The files of records in an open backup.
pub(crate) struct Records {
    reader: Mutex<Reader>,
    /// Each file with the offset of its content, in the order of the backup.
    pub(crate) offsets: Vec<(FileId, u64)>,
    /// A pipe cannot be read again.
    pub(super) is_pipe: bool,
    is_armored: bool,
    /// The file of an armored backup that was read last. It saves the seeks between its blocks.
    last_file: Mutex<Option<(FileId, Bytes)>>,
}

struct Reader {
    content: Box<dyn Content>,
    /// Where the last read has ended. `None` after an error.
    position: Option<u64>,
}

impl Records {
    pub(crate) fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let mut reader = self.reader.lock();
        match reader
            .position
            .take()
            .and_then(|position| offset.checked_sub(position))
        {
            Some(gap) if self.is_armored || gap <= CHUNK_BYTES as u64 => {
                io::copy(&mut reader.content.by_ref().take(gap), &mut io::sink())?
            }
            _ => reader.content.seek(SeekFrom::Start(offset))?,
        };
        reader.content.read_exact(buffer)?;
        reader.position = Some(offset + buffer.len() as u64);
        Ok(())
    }

    /// The files for a region. They can only be read.
    pub(crate) fn into_files(self) -> Arc<dyn Files> {
        let backup = Arc::new(self);
        let files = backup.offsets.iter().map(|&(id, start)| {
            (
                id,
                Arc::new(FileInBackup {
                    backup: Arc::clone(&backup),
                    id,
                    start,
                }) as _,
            )
        });
        Arc::new(FilesInBackup(files.collect()))
    }
}

impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records").finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct FilesInBackup(BTreeMap<FileId, Arc<dyn File>>);

impl Files for FilesInBackup {
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>> {
        self.0.get(id).cloned()
    }

    fn all(&self) -> Vec<Arc<dyn File>> {
        self.0.values().cloned().collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        Err(FileError::Failed("a backup cannot be changed".to_owned()))
    }

    fn remove_unused(&self) {}

    fn spawn(&self, job: Job) {
        job();
    }

    fn room(&self) -> i64 {
        0
    }

    fn sizes(&self) -> Sizes {
        Sizes::DEFAULT
    }
}

#[derive(Debug)]
struct FileInBackup {
    backup: Arc<Records>,
    id: FileId,
    /// The offset of its content in the backup.
    start: u64,
}

impl File for FileInBackup {
    fn id(&self) -> FileId {
        self.id
    }

    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        if !self.backup.is_armored {
            return self.read_in_place(offset, length);
        }
        let mut last_file = self.backup.last_file.lock();
        let content = match last_file.take().filter(|(id, _)| *id == self.id) {
            Some((_, content)) => content,
            None => self.read_in_place(0, self.id.bytes as usize)?,
        };
        let bytes = Bytes::copy_from_slice(&content[offset as usize..][..length]);
        *last_file = Some((self.id, content));
        Ok(bytes)
    }
}

impl FileInBackup {
    fn read_in_place(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        let mut bytes = vec![0; length];
        self.backup
            .read_at(&mut bytes, self.start + offset)
            .map_err(|error| FileError::Failed(error.to_string()))?;
        Ok(bytes.into())
    }
}
