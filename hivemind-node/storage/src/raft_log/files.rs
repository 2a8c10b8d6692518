//! The layout of raft-engine's files. raft-engine itself cannot read past damage.
//!
//! A file has a header, and then records. A record is
//! `header | entries, checksum | items, checksum`. Its items say what it changes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use hivemind_base::atomic_file::open_patiently;
use protobuf::{CodedInputStream, Message as _};
use raft::eraftpb::Entry;
use serde::{Deserialize, Serialize};

/// File header of raft-engine: magic number, format version 2, no alignment.
pub(crate) const FILE_HEADER: &[u8] =
    b"RAFT-LOG-FILE-HEADER-9986AB3E47F320B394C8E84916EB0ED5\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00";
/// Length of a record header: `length << 8 | compression` and the offset of the items, 8 bytes
/// each, big-endian.
pub(crate) const RECORD_HEADER_LENGTH: usize = 16;
pub(crate) const CHECKSUM: usize = 4;

/// The two sets of files, the older one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Queue {
    /// Old records that are still needed.
    Rewrite,
    /// Each write adds a record here.
    Append,
}

impl Queue {
    pub(crate) const ALL: [Queue; 2] = [Queue::Rewrite, Queue::Append];

    fn suffix(self) -> &'static str {
        match self {
            Queue::Rewrite => ".rewrite",
            Queue::Append => ".raftlog",
        }
    }

    /// The files of this queue, the oldest first.
    pub(crate) fn files(self, dir: &Path) -> io::Result<Vec<LogFile>> {
        Ok(list_files(dir, self.suffix())?
            .into_iter()
            .map(|(number, _)| LogFile {
                queue: self,
                number,
            })
            .collect())
    }
}

/// Names a file of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LogFile {
    pub(crate) queue: Queue,
    pub(crate) number: u64,
}

impl LogFile {
    pub(crate) fn at(path: &Path) -> Option<LogFile> {
        Queue::ALL.into_iter().find_map(|queue| {
            Some(LogFile {
                queue,
                number: number_of(path, queue.suffix())?,
            })
        })
    }

    pub(crate) fn path(self, dir: &Path) -> PathBuf {
        dir.join(format!("{:016}{}", self.number, self.queue.suffix()))
    }

    /// raft-engine adds the low half of the file number to the checksums.
    pub(crate) fn signature(self) -> u32 {
        self.number as u32
    }
}

fn number_of(path: &Path, suffix: &str) -> Option<u64> {
    path.file_name()?
        .to_str()?
        .strip_suffix(suffix)?
        .parse()
        .ok()
}

/// The files whose name is a number and a suffix, sorted by that number.
pub(crate) fn list_files(dir: &Path, suffix: &str) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut files = Vec::new();
    for entry in open_patiently(|| fs::read_dir(dir))? {
        let path = entry?.path();
        files.extend(number_of(&path, suffix).map(|number| (number, path)));
    }
    files.sort_unstable();
    Ok(files)
}

/// Identifies the first records of a file. A valid record of another place or another log changes
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extent {
    /// The offset after the last of these records.
    pub(crate) end: usize,
    /// A checksum of their checksums.
    fingerprint: u32,
}

/// The extent of each file of a log.
pub(crate) type Extents = BTreeMap<LogFile, Extent>;

impl Extent {
    pub(crate) const EMPTY: Extent = Extent {
        end: FILE_HEADER.len(),
        fingerprint: 0,
    };

    /// The extent with one more record, which must be complete.
    pub(crate) fn with(self, record: &[u8]) -> Extent {
        let header = record_header(record).expect("a complete record has a header");
        let mut hasher = crc32fast::Hasher::new_with_initial(self.fingerprint);
        hasher.update(&record[header.items - CHECKSUM..header.items]);
        hasher.update(&record[header.length - CHECKSUM..]);
        Extent {
            end: self.end + record.len(),
            fingerprint: hasher.finalize(),
        }
    }

    /// The extent after the header, and after each record up to the first invalid one.
    pub(crate) fn all_of(file: LogFile, content: &[u8]) -> impl Iterator<Item = Extent> {
        std::iter::successors(
            content.starts_with(FILE_HEADER).then_some(Extent::EMPTY),
            move |extent| {
                let rest = &content[extent.end..];
                complete_record_length(rest, file.signature())
                    .map(|length| extent.with(&rest[..length]))
            },
        )
    }

    /// Whether a file begins with these records.
    pub(crate) fn is_in(self, file: LogFile, content: &[u8]) -> bool {
        Extent::all_of(file, content).any(|extent| extent == self)
    }
}

/// One change in a record.
pub(crate) enum Item {
    Entries(Vec<Entry>),
    Put {
        key: Vec<u8>,
        value: Vec<u8>,
    },
    /// Removes all entries and values.
    Clean,
    /// Removes old entries.
    Compact,
}

/// The items of a valid record, each with its region of raft-engine. `None` if hivemind never
/// writes such a record.
pub(crate) fn decode_items(record: &[u8]) -> Option<Vec<(u64, Item)>> {
    const ENTRIES: u8 = 1;
    const CLEAN: [u8; 2] = [2, 1];
    const COMPACT: [u8; 2] = [2, 2];
    const PUT: [u8; 2] = [3, 1];

    let header = record_header(record)?;
    let block = &record[RECORD_HEADER_LENGTH..header.items];
    let mut input = CodedInputStream::from_bytes(&record[header.items..]);
    let mut offset = 0;
    let mut items = Vec::new();
    for _ in 0..input.read_uint64().ok()? {
        let region = input.read_uint64().ok()?;
        let item = match input.read_raw_byte().ok()? {
            ENTRIES => Item::Entries(decode_entries(&mut input, block, &mut offset)?),
            kind => match [kind, input.read_raw_byte().ok()?] {
                CLEAN => Item::Clean,
                COMPACT => input.read_uint64().ok().map(|_below| Item::Compact)?,
                PUT => Item::Put {
                    key: input.read_bytes().ok()?,
                    value: input.read_bytes().ok()?,
                },
                _ => return None,
            },
        };
        items.push((region, item));
    }
    Some(items)
}

/// The item has the number of its entries, the first index, and where each entry ends in `block`.
/// The first one begins at `offset`.
fn decode_entries(
    input: &mut CodedInputStream<'_>,
    block: &[u8],
    offset: &mut usize,
) -> Option<Vec<Entry>> {
    let count = input.read_uint64().ok()?;
    let _first_index = input.read_uint64().ok()?;
    let mut entries = Vec::new();
    for _ in 0..count {
        let end = input.read_uint32().ok()? as usize;
        entries.push(Entry::parse_from_bytes(block.get(*offset..end)?).ok()?);
        *offset = end;
    }
    Some(entries)
}

/// A record header with plausible values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecordHeader {
    pub(crate) length: usize,
    pub(crate) items: usize,
}

pub(crate) fn record_header(bytes: &[u8]) -> Option<RecordHeader> {
    let read_u64 = |from: usize| {
        bytes
            .get(from..from + 8)
            .map(|eight| u64::from_be_bytes(eight.try_into().expect("eight bytes")))
    };
    let first = read_u64(0)?;
    let items = usize::try_from(read_u64(8)?).ok()?;
    let length = usize::try_from(first >> 8).ok()?;
    // The low byte is the compression type. hivemind never compresses records.
    (first & 0xff == 0 && items >= RECORD_HEADER_LENGTH && length > items.saturating_add(CHECKSUM))
        .then_some(RecordHeader { length, items })
}

/// Returns the length of the record at the start of `bytes`, if the record is complete and valid.
pub(crate) fn complete_record_length(bytes: &[u8], signature: u32) -> Option<usize> {
    let RecordHeader { length, items } = record_header(bytes)?;
    let record = bytes.get(..length)?;
    let entries = &record[RECORD_HEADER_LENGTH..items];
    let footer = &record[items..];
    (has_valid_checksum(footer, signature)
        && (entries.is_empty() || has_valid_checksum(entries, 0)))
    .then_some(length)
}

/// Returns whether `block` ends with the checksum of the bytes before it.
fn has_valid_checksum(block: &[u8], signature: u32) -> bool {
    block
        .split_last_chunk::<CHECKSUM>()
        .is_some_and(|(content, checksum)| {
            crc32fast::hash(content) ^ signature == u32::from_le_bytes(*checksum)
        })
}
