//! Checks a backup while it is read, in constant memory.
//!
//! A backup with files of records is a list of *parts*:
//!
//! ```text
//! head: a checksummed file, see `BackupFile`
//! file: "hm:recrd"   SHA-256 (32)   length (8, LE)   content
//! ```
//!
//! It begins with a head. An interrupted download continues with another head and the missing
//! files. The last head counts.

use std::collections::BTreeMap;
use std::ops::Range;

use hivemind_core::ids::Digest256;
use hivemind_core::keys::Hasher;
use hivemind_core::storage::FileId;
use hivemind_storage::checksummed_file::{FileKind, stated_size};

use super::{BackupFile, BackupFileError};

const FILE_MAGIC: &[u8; 8] = b"hm:recrd";
/// The size of what precedes the content of a file. A head is longer.
pub(crate) const FILE_PREFIX_BYTES: usize = 8 + 32 + 8;

/// What precedes the content of a file.
pub(crate) fn file_prefix(id: FileId) -> Vec<u8> {
    [FILE_MAGIC, &id.digest.0[..], &id.bytes.to_le_bytes()].concat()
}

fn parse_file_prefix(bytes: &[u8]) -> Option<FileId> {
    let (digest, length) = bytes.strip_prefix(FILE_MAGIC)?.split_first_chunk()?;
    Some(FileId {
        digest: Digest256(*digest),
        bytes: u64::from_le_bytes(*length.first_chunk()?),
    })
}

/// Gets the bytes of a backup in their order.
#[derive(Default)]
pub struct BackupScanner {
    /// The size of the complete parts.
    intact: u64,
    /// The next part so far, without the content of a file.
    buffer: Vec<u8>,
    /// The file of the next part, its hash and its size so far.
    file: Option<(FileId, Hasher, u64)>,
    head: Option<BackupFile>,
    /// The offsets of the last head.
    head_place: Range<u64>,
    files: BTreeMap<FileId, u64>,
}

impl BackupScanner {
    /// Takes the next bytes.
    ///
    /// # Errors
    /// [`BackupFileError`]. The complete parts stay valid.
    pub fn add(&mut self, mut bytes: &[u8]) -> Result<(), BackupFileError> {
        while !bytes.is_empty() {
            let missing = self.part_size()? - self.part_read();
            let chunk = bytes
                .split_off(
                    ..bytes
                        .len()
                        .min(usize::try_from(missing).unwrap_or(usize::MAX)),
                )
                .unwrap_or_default();
            match &mut self.file {
                Some((_, hasher, read)) => {
                    hasher.update(chunk);
                    *read += chunk.len() as u64;
                }
                None => {
                    self.buffer.extend_from_slice(chunk);
                    // Files of records come only after the head.
                    if self.head.is_some()
                        && let Some(id) = parse_file_prefix(&self.buffer)
                    {
                        self.file = Some((id, Hasher::default(), 0));
                    }
                }
            }
            if self.part_size()? == self.part_read() {
                self.end_part()?;
            }
        }
        Ok(())
    }

    fn part_read(&self) -> u64 {
        self.buffer.len() as u64 + self.file.as_ref().map_or(0, |(_, _, read)| *read)
    }

    /// The size of the next part, as far as it is known.
    fn part_size(&self) -> Result<u64, BackupFileError> {
        match &self.file {
            Some((id, ..)) => Ok(id.bytes.saturating_add(FILE_PREFIX_BYTES as u64)),
            None if self.buffer.len() < FILE_PREFIX_BYTES => Ok(FILE_PREFIX_BYTES as u64),
            None if self.head.is_some() => {
                stated_size(FileKind::Backup, &self.buffer).ok_or(BackupFileError::Damaged)
            }
            None => stated_size(FileKind::Backup, &self.buffer).ok_or(BackupFileError::OtherFile),
        }
    }

    fn end_part(&mut self) -> Result<(), BackupFileError> {
        let size = self.part_read();
        match self.file.take() {
            Some((id, hasher, _)) => {
                (hasher.digest() == id.digest)
                    .then_some(())
                    .ok_or(BackupFileError::Damaged)?;
                self.files
                    .insert(id, self.intact + FILE_PREFIX_BYTES as u64);
            }
            None => {
                self.head = Some(BackupFile::decode(&self.buffer)?);
                self.head_place = self.intact..self.intact + size;
            }
        }
        self.intact += size;
        self.buffer = Vec::new();
        Ok(())
    }

    /// Forgets what follows the complete parts, so that a download can continue there. Returns
    /// their size.
    pub fn rewind(&mut self) -> u64 {
        self.buffer = Vec::new();
        self.file = None;
        self.intact
    }

    /// The files so far, with the offset of the content of each.
    pub fn files(&self) -> &BTreeMap<FileId, u64> {
        &self.files
    }

    /// The offsets that the next part claims, if it is a head. The scanner holds a head in memory
    /// until its end.
    pub fn unfinished_head(&self) -> Option<Range<u64>> {
        let size = stated_size(FileKind::Backup, &self.buffer)?;
        Some(self.intact..self.intact.saturating_add(size))
    }

    /// The offsets of the last head.
    #[doc(alias = "head_range")]
    pub fn head_place(&self) -> Range<u64> {
        self.head_place.clone()
    }

    /// The offsets of the parts with the files that a head names, in their order.
    #[doc(alias = "file_ranges")]
    pub fn file_places(&self, head: &BackupFile) -> Vec<Range<u64>> {
        let range = |id: &FileId| {
            self.files
                .get(id)
                .map(|content| content - FILE_PREFIX_BYTES as u64..content + id.bytes)
        };
        let mut ranges: Vec<_> = head.backup.files().iter().filter_map(range).collect();
        ranges.sort_by_cached_key(|range| range.start);
        ranges
    }

    /// The last head, if the backup is complete.
    ///
    /// # Errors
    /// [`BackupFileError::Incomplete`].
    pub fn finish(&mut self) -> Result<BackupFile, BackupFileError> {
        let found = self.intact + self.part_read();
        let current = self.file.as_ref().map(|(id, ..)| *id);
        let named = self
            .head
            .iter()
            .flat_map(|head| head.backup.files())
            .filter(|id| !self.files.contains_key(id) && Some(*id) != current);
        let missing: u64 = named.map(|id| id.bytes + FILE_PREFIX_BYTES as u64).sum();
        let is_between_parts = self.buffer.is_empty() && self.head.is_some();
        let expected = self
            .intact
            .saturating_add(if is_between_parts {
                0
            } else {
                self.part_size()?
            })
            .saturating_add(missing);
        if found == expected
            && let Some(head) = self.head.take()
        {
            return Ok(head);
        }
        Err(BackupFileError::Incomplete { found, expected })
    }
}
