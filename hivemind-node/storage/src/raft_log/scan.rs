//! Finds the valid records in the files of a damaged log, and the holes between them. It changes
//! nothing.

use std::ops::Range;
use std::path::Path;
use std::{fs, io};

use hivemind_core::EntryId;
use hivemind_core::ids::GroupId;
use protobuf::Message as _;
use raft::eraftpb::HardState;

use super::files::{FILE_HEADER, Item, LogFile, Queue, complete_record_length, decode_items};
use super::receipt::Receipt;
use super::repair::{is_torn, newest_marked, written_length};
use super::stored_entry::LogTag;
use super::{HARD_STATE_KEY, group_of};
use crate::snapshot_files::SnapshotId;
use crate::snapshot_files::parity::BLOCK;

/// A record or a hole.
pub(crate) struct Span<'a> {
    pub(crate) queue: Queue,
    /// `None` for a hole. A record has valid checksums, but the disk may have misplaced it.
    pub(crate) record: Option<&'a [u8]>,
    /// Whether the watermark already says what it has changed.
    pub(crate) is_in_receipt: bool,
}

/// Visits all spans in the order of their writes. A torn end is not a hole.
pub(crate) fn scan(
    dir: &Path,
    receipt: &Receipt,
    mut visit: impl FnMut(Span<'_>),
) -> io::Result<()> {
    for queue in Queue::ALL {
        let files = queue.files(dir)?;
        // The watermark may be old, so it covers a missing file only if it names a later one.
        let missing = |number| Span {
            queue,
            record: None,
            is_in_receipt: receipt_end(receipt, LogFile { queue, number }) == usize::MAX,
        };
        for (index, &file) in files.iter().enumerate() {
            if index > 0 && files[index - 1].number + 1 != file.number {
                visit(missing(file.number - 1));
            }
            let content = fs::read(file.path(dir))?;
            FileScan {
                file,
                content: &content,
                is_last: index + 1 == files.len(),
            }
            .run(receipt, &mut visit);
        }
        let marked = newest_marked(dir, queue)?;
        if files.last().is_none_or(|last| last.number < marked)
            && (marked > 0 || queue == Queue::Append)
        {
            visit(missing(marked.max(1)));
        }
    }
    Ok(())
}

/// The offset up to which the watermark knows the changes in a file. A rewritten record changes
/// nothing.
fn receipt_end(receipt: &Receipt, file: LogFile) -> usize {
    match receipt.files.last_key_value() {
        Some((newest, _)) if file < *newest => usize::MAX,
        Some((newest, extent)) if file == *newest => extent.end,
        Some(_) | None => 0,
    }
}

/// Whether a record is newer than the watermark. A misplaced one is older, or belongs to another
/// log.
fn is_later(record: &[u8], receipt: &Receipt) -> bool {
    let items = decode_items(record).unwrap_or_default();
    items
        .iter()
        .any(|(region, item)| group_of(*region).is_some_and(|group| advances(group, item, receipt)))
}

/// Whether an item takes a group further than the watermark says.
fn advances(group: GroupId, item: &Item, receipt: &Receipt) -> bool {
    let Some(known) = receipt.groups.get(&group) else {
        // The control plane shares its log with no other group.
        return group != GroupId::CONTROL && !receipt.groups.contains_key(&GroupId::CONTROL);
    };
    let progress = |bytes: &[u8]| {
        HardState::parse_from_bytes(bytes)
            .ok()
            .map(|state| (state.term, state.vote != raft::INVALID_ID, state.commit))
    };
    let end = known
        .last_entry
        .max(known.snapshot_id.map(SnapshotId::last_entry));
    match item {
        Item::Entries(entries) => entries.last().is_some_and(|last| {
            let is_foreign = receipt
                .owner
                .is_some_and(|owner| LogTag::of(owner, group).rejects(last));
            !is_foreign
                && Some(EntryId {
                    term: last.term,
                    index: last.index,
                }) > end
        }),
        Item::Put { key, value } => {
            key == HARD_STATE_KEY
                && progress(value.as_slice()) > known.hard_state.as_deref().and_then(progress)
        }
        Item::Clean | Item::Compact => false,
    }
}

struct FileScan<'a> {
    file: LogFile,
    content: &'a [u8],
    is_last: bool,
}

impl FileScan<'_> {
    fn run(&self, receipt: &Receipt, visit: &mut impl FnMut(Span<'_>)) {
        let queue = self.file.queue;
        let records = self.records();
        let receipt_end = receipt_end(receipt, self.file);
        let has_later_write = records.iter().any(|record| {
            record.start >= receipt_end && is_later(&self.content[record.clone()], receipt)
        });
        let may_have_later_write = has_later_write || receipt.may_be_behind();
        let receipt_end = if !may_have_later_write && self.ends_with_block_of(receipt_end, &records)
        {
            usize::MAX
        } else {
            receipt_end
        };
        let mut end = FILE_HEADER.len();
        for record in records {
            // No record that was written here crosses the end of the watermark.
            if record.start < receipt_end && receipt_end < record.end {
                continue;
            }
            if record.start > end {
                visit(Span {
                    queue,
                    record: None,
                    is_in_receipt: record.start <= receipt_end,
                });
            }
            end = record.end;
            visit(Span {
                queue,
                record: Some(&self.content[record]),
                is_in_receipt: end <= receipt_end,
            });
        }
        // A torn write leaves confirmed records intact. So this is damage, and nothing shows how
        // many later records it has taken.
        if may_have_later_write && end < receipt_end && receipt_end != usize::MAX {
            return visit(Span {
                queue,
                record: None,
                is_in_receipt: false,
            });
        }
        let rest = self.content.get(end..).unwrap_or_default();
        let is_whole = if self.is_last {
            is_torn(rest, end, self.file.signature())
        } else {
            self.content.len() == end
        };
        if !is_whole {
            visit(Span {
                queue,
                record: None,
                is_in_receipt: self.content.len() <= receipt_end,
            });
        }
    }

    /// Whether the block in which the watermark ends is damaged, and nothing follows it.
    fn ends_with_block_of(&self, receipt_end: usize, records: &[Range<usize>]) -> bool {
        let is_intact = receipt_end <= FILE_HEADER.len()
            || records
                .iter()
                .any(|record| [record.start, record.end].contains(&receipt_end));
        self.is_last
            && !is_intact
            && written_length(self.content).div_ceil(BLOCK) <= receipt_end.div_ceil(BLOCK)
    }

    fn records(&self) -> Vec<Range<usize>> {
        let written = written_length(self.content);
        let mut records = Vec::new();
        let mut at = FILE_HEADER.len();
        while at < written {
            // A record begins with the highest byte of its length, which is zero.
            if self.content[at] == 0
                && let Some(length) =
                    complete_record_length(&self.content[at..], self.file.signature())
            {
                records.push(at..at + length);
                at += length;
            } else {
                at += 1;
            }
        }
        records
    }
}
