//! Verifies raft-engine's log files before raft-engine opens them, and truncates what a crash left at their end.
//!
//! After a crash, the last file ends with zeros (preallocated space) and perhaps with a torn record. raft-engine's recovery modes do not
//! fit: `AbsoluteConsistency` refuses both, and the laxer modes also delete acknowledged records after a damaged one. None of them verifies
//! all content. Therefore this module verifies every checksum of every file. It removes only zeros at the end of a file, and one torn
//! record at the end of the last file.
//!
//! Every write is synced before the next one starts. So only the last record of a file can be torn, and it was never acknowledged.
//!
//! The sync of the last record may also have failed. Linux then keeps the record in the page cache, but never writes it, and the next sync
//! succeeds (Rebello et al., "Can Applications Recover from fsync Failures?", 2020). So this module always writes that record again.
//!
//! A torn record differs from a damaged one, because some of its bytes never reached the disk. Files are not recycled and content is
//! [scrambled](super::scramble), so missing bytes read as zeros or lie beyond the end of the file, and written data never looks like
//! that. A record counts as damaged if it is complete but does not match its checksums, or if a valid record follows it. In doubt, it
//! counts as damaged.

use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use crc32fast::Hasher;
use hivemind_atomic_file as atomic_file;

use super::error::LogError;
use super::fail_stop_file_system::REWRITE_SUFFIX;

const LOG_SUFFIX: &str = ".raftlog";
/// An empty file `NUMBER.reached` says that the log has reached the file with this number. Without it, nothing would show that the newest
/// file is missing.
const MARK_SUFFIX: &str = ".reached";
/// The same for the files with rewritten records.
const REWRITE_MARK_SUFFIX: &str = ".rewritten";
/// File header of raft-engine: magic number, format version 2, no alignment.
const FILE_HEADER: &[u8] =
    b"RAFT-LOG-FILE-HEADER-9986AB3E47F320B394C8E84916EB0ED5\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00";
/// Length of a record header: `length << 8 | compression` and the offset of the items, 8 bytes each, big-endian.
const RECORD_HEADER_LENGTH: usize = 16;
const CHECKSUM: usize = 4;
/// Size of a disk sector, in bytes. A disk writes a sector completely or not at all.
const SECTOR: usize = 512;

/// Verifies all log files in `dir`, and truncates data that was never acknowledged. Returns whether the folder has a log with records.
///
/// # Errors
/// [`LogError`]. The damaged file is not changed.
pub(super) fn repair_log(dir: &Path) -> Result<bool, LogError> {
    let log = repair_files(dir, LOG_SUFFIX)?;
    let rewrites = repair_files(dir, REWRITE_SUFFIX)?;
    let last = |suffix| last_number(dir, suffix).map_err(|source| LogError::Io { path: dir.to_path_buf(), source });
    let lacks_marked_file = last(MARK_SUFFIX)? > last(LOG_SUFFIX)? || last(REWRITE_MARK_SUFFIX)? > last(REWRITE_SUFFIX)?;
    if (rewrites.has_records && !log.has_files) || lacks_marked_file {
        return Err(LogError::Damaged { file: dir.to_path_buf(), why: "the newest log files are missing".into() });
    }
    Ok(log.has_records || rewrites.has_records)
}

/// Marks each new log file, so that [`repair_log`] notices if it is lost.
pub(super) struct NewestFile {
    /// The files up to this number need no mark.
    number: u64,
    suffix: &'static str,
}

impl NewestFile {
    /// The first file of a log needs no mark: a voter knows that it had a log.
    pub(super) fn of(dir: &Path) -> io::Result<Self> {
        Ok(NewestFile { number: last_number(dir, MARK_SUFFIX)?.max(1), suffix: MARK_SUFFIX })
    }

    pub(super) fn of_rewrites(dir: &Path) -> io::Result<Self> {
        Ok(NewestFile { number: last_number(dir, REWRITE_MARK_SUFFIX)?, suffix: REWRITE_MARK_SUFFIX })
    }

    /// Call this after a synced write to the file with this number, before it is acknowledged.
    pub(super) fn mark(&mut self, dir: &Path, number: u64) -> io::Result<()> {
        if number <= self.number {
            return Ok(());
        }
        self.number = number;
        let former = list_files(dir, self.suffix)?;
        atomic_file::replace(&dir.join(format!("{number:016}{}", self.suffix)), &[])?;
        former.iter().try_for_each(|(_, mark)| fs::remove_file(mark))
    }
}

/// The highest number of the files with a suffix. 0 if there are none.
fn last_number(dir: &Path, suffix: &str) -> io::Result<u64> {
    Ok(list_files(dir, suffix)?.last().map_or(0, |(number, _)| *number))
}

/// Result of the repair of one of raft-engine's two sets of files: the log, and the rewritten old records.
struct FileStatus {
    has_files: bool,
    has_records: bool,
}

fn repair_files(dir: &Path, suffix: &str) -> Result<FileStatus, LogError> {
    let files = list_files(dir, suffix).map_err(|source| LogError::Io { path: dir.to_path_buf(), source })?;
    if let Some(gap) = files.windows(2).find(|pair| pair[0].0 + 1 != pair[1].0) {
        return Err(LogError::Damaged { file: gap[0].1.clone(), why: "the next file is missing".into() });
    }
    let mut status = FileStatus { has_files: false, has_records: false };
    for (index, (number, file)) in files.iter().enumerate() {
        let failed = |source| LogError::Io { path: file.clone(), source };
        let content = fs::read(file).map_err(failed)?;
        let is_last = index + 1 == files.len();
        // raft-engine adds the low half of the file number to the checksums.
        let state = check_file(&content, *number as u32);
        status.has_files |= state != FileContent::NoHeader;
        match state {
            FileContent::Complete { end } | FileContent::ZeroPadded { end } | FileContent::Torn { end } if is_last => {
                write_last_record_again(file, &content[..end]).map_err(failed)?;
            }
            FileContent::Complete { .. } => {}
            FileContent::ZeroPadded { end } => truncate_file(file, end).map_err(failed)?,
            // The file header is synced before the first record, so this file never had records.
            FileContent::NoHeader if is_last => atomic_file::remove(file).map_err(failed)?,
            FileContent::Torn { end } | FileContent::Damaged { end } => {
                let why = format!("the record at byte {end} does not match its checksum");
                return Err(LogError::Damaged { file: file.clone(), why });
            }
            FileContent::NoHeader => {
                return Err(LogError::Damaged { file: file.clone(), why: "the file is empty, but others follow it".into() });
            }
        }
        status.has_records |= state.end() > FILE_HEADER.len();
    }
    Ok(status)
}

fn list_files(dir: &Path, suffix: &str) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let number =
            path.file_name().and_then(|name| name.to_str()).and_then(|name| name.strip_suffix(suffix)).and_then(|name| name.parse().ok());
        files.extend(number.map(|number| (number, path)));
    }
    files.sort_unstable();
    Ok(files)
}

/// Makes `valid` the durable content of a file that begins with it. Without a record, the header is written again. This needs no new room.
fn write_last_record_again(file: &Path, valid: &[u8]) -> io::Result<()> {
    let mut last = 0;
    let mut next = FILE_HEADER.len();
    while let Some(header) = record_header(&valid[next..]) {
        last = next;
        next += header.length;
    }
    let file = OpenOptions::new().write(true).open(file)?;
    file.set_len(valid.len() as u64)?;
    file.write_all_at(&valid[last..], last as u64)?;
    file.sync_data()
}

fn truncate_file(file: &Path, end: usize) -> io::Result<()> {
    let file = OpenOptions::new().write(true).open(file)?;
    file.set_len(end as u64)?;
    file.sync_all()
}

/// Content of a log file. `end` is the offset after the last valid record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FileContent {
    Complete {
        end: usize,
    },
    /// Valid records, then zeros.
    ZeroPadded {
        end: usize,
    },
    /// Valid records, then a torn one.
    Torn {
        end: usize,
    },
    /// Valid records, then damaged data.
    Damaged {
        end: usize,
    },
    /// The file header is missing or incomplete.
    NoHeader,
}

impl FileContent {
    fn end(self) -> usize {
        match self {
            FileContent::Complete { end } | FileContent::ZeroPadded { end } | FileContent::Torn { end } | FileContent::Damaged { end } => {
                end
            }
            FileContent::NoHeader => 0,
        }
    }
}

fn check_file(file: &[u8], signature: u32) -> FileContent {
    let same = file.iter().zip(FILE_HEADER).take_while(|(found, written)| found == written).count();
    if same < FILE_HEADER.len() {
        return if is_zero(&file[same..]) { FileContent::NoHeader } else { FileContent::Damaged { end: 0 } };
    }
    let mut end = FILE_HEADER.len();
    while let Some(length) = complete_record_length(&file[end..], signature) {
        end += length;
    }
    match &file[end..] {
        [] => FileContent::Complete { end },
        rest if is_zero(rest) => FileContent::ZeroPadded { end },
        rest if is_torn(rest, end, signature) => FileContent::Torn { end },
        _ => FileContent::Damaged { end },
    }
}

/// A record header with plausible values.
#[derive(Clone, Copy, Debug)]
struct RecordHeader {
    length: usize,
    items: usize,
}

fn record_header(bytes: &[u8]) -> Option<RecordHeader> {
    let read_u64 = |from: usize| bytes.get(from..from + 8).map(|eight| u64::from_be_bytes(eight.try_into().expect("eight bytes")));
    let (first, items) = (read_u64(0)?, usize::try_from(read_u64(8)?).ok()?);
    let length = usize::try_from(first >> 8).ok()?;
    // The low byte is the compression type. hivemind never compresses records.
    (first & 0xff == 0 && items >= RECORD_HEADER_LENGTH && length > items + CHECKSUM).then_some(RecordHeader { length, items })
}

/// Returns the length of the record at the start of `bytes`, if the record is complete and valid.
fn complete_record_length(bytes: &[u8], signature: u32) -> Option<usize> {
    let RecordHeader { length, items } = record_header(bytes)?;
    let record = bytes.get(..length)?;
    let (entries, footer) = (&record[RECORD_HEADER_LENGTH..items], &record[items..]);
    (has_valid_checksum(footer, signature) && (entries.is_empty() || has_valid_checksum(entries, 0))).then_some(length)
}

/// Returns whether `block` ends with the checksum of the bytes before it.
fn has_valid_checksum(block: &[u8], signature: u32) -> bool {
    block
        .split_last_chunk::<CHECKSUM>()
        .is_some_and(|(content, checksum)| crc32fast::hash(content) ^ signature == u32::from_le_bytes(*checksum))
}

/// Returns whether `rest`, the end of a file from offset `at` on, is one torn record.
fn is_torn(rest: &[u8], at: usize, signature: u32) -> bool {
    let written_length = rest.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    if written_length < RECORD_HEADER_LENGTH {
        return true;
    }
    // A record begins with the highest byte of its length, which is zero.
    if (1..written_length).any(|from| rest[from] == 0 && complete_record_length(&rest[from..], signature).is_some()) {
        return false;
    }
    let Some(header) = record_header(rest) else {
        return is_sector_missing(&rest[..written_length], at);
    };
    let has_data_after_it = written_length > header.length;
    if has_data_after_it || is_complete_with_other_length(&rest[..written_length], header, signature) {
        return false;
    }
    is_checksum_missing(rest, header, signature) || is_sector_missing(&rest[..written_length], at)
}

/// Returns whether the checksum at the end of the record is completely or partly missing.
fn is_checksum_missing(rest: &[u8], header: RecordHeader, signature: u32) -> bool {
    let content_end = header.length - CHECKSUM;
    let stored: [u8; CHECKSUM] = std::array::from_fn(|offset| rest.get(content_end + offset).copied().unwrap_or(0));
    let written = stored.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    match written {
        0 => true,
        CHECKSUM => false,
        some => {
            // The content before it was written, because a part of the checksum was.
            let expected = (crc32fast::hash(&rest[header.items..content_end]) ^ signature).to_le_bytes();
            // If the real checksum ends with zeros, nothing is missing, and the content was changed.
            stored[..some] == expected[..some] && stored != expected
        }
    }
}

/// Returns whether a sector in the middle of the record was never written and still reads as zeros.
fn is_sector_missing(written: &[u8], at: usize) -> bool {
    let first = (SECTOR - at % SECTOR).min(written.len());
    // A record header starts with zeros, so a few zero bytes before the end of a sector prove nothing.
    let (start, sectors) = written.split_at(first);
    (first >= RECORD_HEADER_LENGTH / 2 && is_zero(start)) || sectors.chunks_exact(SECTOR).any(is_zero)
}

/// Returns whether the items have a valid checksum at another offset than the header says. Then the record is complete, and its
/// length was changed.
fn is_complete_with_other_length(written: &[u8], header: RecordHeader, signature: u32) -> bool {
    let mut hasher = Hasher::new();
    let checksum_at = |end: usize| -> [u8; CHECKSUM] { std::array::from_fn(|index| written.get(end + index).copied().unwrap_or(0)) };
    (header.items..written.len()).any(|index| {
        hasher.update(&written[index..=index]);
        let end = index + 1;
        end + CHECKSUM != header.length && hasher.clone().finalize() ^ signature == u32::from_le_bytes(checksum_at(end))
    })
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}
