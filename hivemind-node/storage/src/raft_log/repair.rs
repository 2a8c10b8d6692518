//! Verifies raft-engine's log files before raft-engine opens them, and truncates what a crash left
//! at their end.
//!
//! After a crash, the last file ends with zeros (preallocated space) and perhaps with a torn
//! record. raft-engine's recovery modes do not fit: `AbsoluteConsistency` refuses both, and the
//! laxer modes also delete acknowledged records after a damaged one. None of them verifies all
//! content. Therefore this module verifies every checksum of every file. It removes only zeros at
//! the end of a file, and one torn record at the end of the last file.
//!
//! Every write is synced before the next one starts. So only the last record of a file can be torn,
//! and it was never acknowledged.
//!
//! The sync of the last record may also have failed. Linux then keeps the record in the page cache,
//! but never writes it, and the next sync succeeds (Rebello et al., "Can Applications Recover from
//! fsync Failures?", 2020). So this module always writes that record again.
//!
//! A torn record differs from a damaged one, because some of its bytes never reached the disk.
//! Files are not recycled and content is [scrambled](super::scramble), so missing bytes read as
//! zeros or lie beyond the end of the file, and written data never looks like that. A record counts
//! as damaged if it is complete but does not match its checksums, or if a valid record follows it.
//! In doubt, it counts as damaged. A record that the [watermark](super::receipt) confirms is never
//! torn.

use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use crc32fast::Hasher;
use hivemind_base::atomic_file;

use super::files::{
    CHECKSUM, Extent, Extents, FILE_HEADER, LogFile, Queue, RECORD_HEADER_LENGTH, RecordHeader,
    complete_record_length, list_files, record_header,
};
use super::receipt::Receipt;
use crate::error::LogError;

/// An empty file `NUMBER.reached` says that the log has reached the file with this number. Without
/// it, nothing would show that the newest file is missing.
const MARK_SUFFIX: &str = ".reached";
/// The same for the files with rewritten records.
const REWRITE_MARK_SUFFIX: &str = ".rewritten";
/// Size of a disk sector, in bytes. A disk writes a sector completely or not at all.
const SECTOR: usize = 512;

/// Verifies all log files in `dir`, and truncates data that was never acknowledged. Returns what
/// the files have, all of which is durable.
///
/// # Errors
/// [`LogError`]. A damaged log is not changed.
pub(crate) fn repair_log(dir: &Path, receipt: &Receipt) -> Result<Extents, LogError> {
    let mut verified = Vec::new();
    for queue in Queue::ALL {
        verified.extend(verify_queue(dir, queue, receipt)?);
    }
    let extents: Extents = verified
        .iter()
        .filter_map(|found| Some((found.file, found.extent?)))
        .collect();
    if has_records(&extents) && extents.keys().all(|file| file.queue == Queue::Rewrite) {
        return Err(lacks_newest_files(dir));
    }
    for found in verified {
        let path = found.file.path(dir);
        found
            .repair(&path)
            .map_err(|source| LogError::Io { path, source })?;
    }
    Ok(extents)
}

pub(crate) fn has_records(extents: &Extents) -> bool {
    extents.values().any(|extent| *extent != Extent::EMPTY)
}

fn lacks_newest_files(dir: &Path) -> LogError {
    LogError::damaged(dir, "the newest log files are missing")
}

/// The number of the newest file that [`NewestFile`] has marked. 0 if there is none.
pub(crate) fn newest_marked(dir: &Path, queue: Queue) -> io::Result<u64> {
    let marks = list_files(dir, mark_suffix(queue))?;
    Ok(marks.last().map_or(0, |(number, _)| *number))
}

fn mark_suffix(queue: Queue) -> &'static str {
    match queue {
        Queue::Append => MARK_SUFFIX,
        Queue::Rewrite => REWRITE_MARK_SUFFIX,
    }
}

/// Marks each new log file, so that [`repair_log`] notices if it is lost.
pub(crate) struct NewestFile {
    /// The files up to this number need no mark.
    number: u64,
    suffix: &'static str,
}

impl NewestFile {
    pub(crate) fn of(dir: &Path, queue: Queue) -> io::Result<Self> {
        let mut number = newest_marked(dir, queue)?;
        // The first file of a log needs no mark: a voter knows that it had a log.
        if queue == Queue::Append {
            number = number.max(1);
        }
        let suffix = mark_suffix(queue);
        Ok(NewestFile { number, suffix })
    }

    /// Call this after a synced write to the file with this number, before it is acknowledged.
    pub(crate) fn mark(&mut self, dir: &Path, number: u64) -> io::Result<()> {
        if number <= self.number {
            return Ok(());
        }
        self.number = number;
        let former = list_files(dir, self.suffix)?;
        atomic_file::replace(&dir.join(format!("{number:016}{}", self.suffix)), &[])?;
        former
            .iter()
            .try_for_each(|(_, mark)| fs::remove_file(mark))
    }
}

fn verify_queue(
    dir: &Path,
    queue: Queue,
    receipt: &Receipt,
) -> Result<Vec<VerifiedFile>, LogError> {
    let failed = LogError::at(dir);
    let files = queue.files(dir).map_err(failed)?;
    if let Some(gap) = files
        .windows(2)
        .find(|pair| pair[0].number + 1 != pair[1].number)
    {
        return Err(LogError::damaged(
            &gap[0].path(dir),
            "the next file is missing",
        ));
    }
    let mut verified = Vec::new();
    for file in &files {
        let content = fs::read(file.path(dir)).map_err(LogError::at(&file.path(dir)))?;
        let found = VerifiedFile::new(*file, &content, files.last() == Some(file), receipt);
        verified.push(found.map_err(|why| LogError::damaged(&file.path(dir), why))?);
    }
    let newest = verified
        .iter()
        .rfind(|found| found.extent.is_some())
        .map_or(0, |found| found.file.number);
    let lacks_confirmed_file = receipt
        .files
        .keys()
        .any(|file| file.queue == queue && file.number > newest);
    if lacks_confirmed_file || newest_marked(dir, queue).map_err(failed)? > newest {
        return Err(lacks_newest_files(dir));
    }
    Ok(verified)
}

/// A file that has only valid records, and what a crash can leave after them.
struct VerifiedFile {
    file: LogFile,
    /// `None` if the header is incomplete. The header is synced before the first record, so such a
    /// file never had records.
    extent: Option<Extent>,
    size: usize,
    is_last: bool,
}

impl VerifiedFile {
    /// The error describes the damage.
    fn new(
        file: LogFile,
        content: &[u8],
        is_last: bool,
        receipt: &Receipt,
    ) -> Result<Self, String> {
        let extents: Vec<Extent> = Extent::all_of(file, content).collect();
        let extent = extents.last().copied();
        let end = extent.map_or(0, |extent| extent.end);
        let rest = &content[end..];
        let is_rest_harmless = match extent {
            None => is_last && FILE_HEADER.starts_with(&rest[..written_length(rest)]),
            Some(_) => is_zero(rest) || (is_last && is_torn(rest, end, file.signature())),
        };
        if !is_rest_harmless {
            return Err(format!(
                "the record at byte {end} does not match its checksum"
            ));
        }
        if let Some(confirmed) = receipt
            .files
            .get(&file)
            .filter(|confirmed| !extents.contains(confirmed))
        {
            return Err(format!(
                "it does not have the {} bytes that were written",
                confirmed.end
            ));
        }
        Ok(VerifiedFile {
            file,
            extent,
            size: content.len(),
            is_last,
        })
    }

    fn repair(&self, path: &Path) -> io::Result<()> {
        match self.extent {
            None => atomic_file::remove(path),
            Some(extent) if self.is_last => {
                let mut valid = vec![0; extent.end];
                fs::File::open(path)?.read_exact_at(&mut valid, 0)?;
                write_last_record_again(path, &valid)
            }
            Some(extent) if extent.end < self.size => truncate_file(path, extent.end),
            Some(_) => Ok(()),
        }
    }
}

/// Makes `valid` the durable content of a file that begins with it. Without a record, the header is
/// written again. This needs no new space.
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

/// The length without the zeros at the end.
pub(crate) fn written_length(bytes: &[u8]) -> usize {
    bytes
        .iter()
        .rposition(|byte| *byte != 0)
        .map_or(0, |last| last + 1)
}

/// Returns whether `rest`, the end of a file from offset `at` on, is one torn record.
pub(crate) fn is_torn(rest: &[u8], at: usize, signature: u32) -> bool {
    let written_length = written_length(rest);
    if written_length < RECORD_HEADER_LENGTH {
        return true;
    }
    // A record begins with the highest byte of its length, which is zero.
    if (1..written_length)
        .any(|from| rest[from] == 0 && complete_record_length(&rest[from..], signature).is_some())
    {
        return false;
    }
    let Some(header) = record_header(rest) else {
        // Only the sectors of the header itself can explain that it is invalid.
        let header_sectors = (at + RECORD_HEADER_LENGTH).next_multiple_of(SECTOR) - at;
        return is_length_missing(rest, at)
            || is_sector_missing(&rest[..written_length.min(header_sectors)], at);
    };
    let has_data_after_it = written_length > header.length;
    if has_data_after_it && is_length_missing(rest, at) {
        return true;
    }
    if has_data_after_it
        || is_complete_with_other_length(&rest[..written_length], header, signature)
    {
        return false;
    }
    is_checksum_missing(rest, header, signature) || is_sector_missing(&rest[..written_length], at)
}

/// Returns whether a sector ends within the length of the record, and reads as zeros up to there.
fn is_length_missing(rest: &[u8], at: usize) -> bool {
    let first = SECTOR - at % SECTOR;
    // The first three bytes of a length are always zero.
    (4..RECORD_HEADER_LENGTH / 2).contains(&first) && is_zero(&rest[..first])
}

/// Returns whether the checksum at the end of the record is completely or partly missing.
fn is_checksum_missing(rest: &[u8], header: RecordHeader, signature: u32) -> bool {
    let content_end = header.length - CHECKSUM;
    let stored: [u8; CHECKSUM] =
        std::array::from_fn(|offset| rest.get(content_end + offset).copied().unwrap_or(0));
    let written = written_length(&stored);
    match written {
        0 => true,
        CHECKSUM => false,
        some => {
            // The content before it was written, because a part of the checksum was.
            let expected =
                (crc32fast::hash(&rest[header.items..content_end]) ^ signature).to_le_bytes();
            // If the real checksum ends with zeros, nothing is missing, and the content was
            // changed.
            stored[..some] == expected[..some] && stored != expected
        }
    }
}

/// Returns whether a sector in the middle of the record was never written and still reads as zeros.
fn is_sector_missing(written: &[u8], at: usize) -> bool {
    let first = (SECTOR - at % SECTOR).min(written.len());
    // A record header starts with zeros, so a few zero bytes before the end of a sector prove
    // nothing.
    let (start, sectors) = written.split_at(first);
    (first >= RECORD_HEADER_LENGTH / 2 && is_zero(start))
        || sectors.chunks_exact(SECTOR).any(is_zero)
}

/// Returns whether the items have a valid checksum at another offset than the header says. Then the
/// record is complete, and its length was changed.
fn is_complete_with_other_length(written: &[u8], header: RecordHeader, signature: u32) -> bool {
    let mut hasher = Hasher::new();
    let checksum_at = |end: usize| -> [u8; CHECKSUM] {
        std::array::from_fn(|index| written.get(end + index).copied().unwrap_or(0))
    };
    (header.items..written.len()).any(|index| {
        hasher.update(&written[index..=index]);
        let end = index + 1;
        end + CHECKSUM != header.length
            && hasher.clone().finalize() ^ signature == u32::from_le_bytes(checksum_at(end))
    })
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}
