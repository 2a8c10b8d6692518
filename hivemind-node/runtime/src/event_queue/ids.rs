//! Gives ids to queued events, and remembers which of them the sender must check.
//!
//! A process begins at a random id, and counts from there. The region remembers only a few ranges
//! of ids, so that is how it still knows the events in a much older copy of the disk.
//!
//! But a host that is reverted with its memory continues its ids a second time, and the region
//! would skip the new events as duplicates. So all ids after the first request are *unchecked* until
//! the region has said that it lacks them. If it has one, the host begins at another random id.

use std::io::{self, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_in_place;
use hivemind_client::internal::unique_id;
use hivemind_core::keys::hash;
use hivemind_core::wire::codec;

use super::entry::Entry;
use crate::outbox::{create_folder, format_line, parse_line};

/// One line with a checksum, as in an outbox. It lists ranges as hexadecimal `START-END`.
const FILE: &str = "unchecked-ids";
/// A range includes all ids that can follow, so that further events need no write of the file.
const RANGE_LENGTH: u128 = 1 << 64;
/// A first id leaves out these high bits, so that no range overflows.
const SPARE_BITS: u32 = 8;

/// The new id of an event whose id the region knows. It depends only on the event, because a crash
/// can repeat the replacement.
pub(super) fn replacement_id(entry: &Entry) -> u128 {
    let digest = hash(&[&codec::encode(entry)]);
    u128::from_le_bytes(std::array::from_fn(|at| digest.0[at])) >> SPARE_BITS
}

/// All methods block.
#[derive(Debug)]
pub(super) struct Ids {
    folder: PathBuf,
    /// `None`: the next request begins at a random id.
    next: Option<u128>,
    /// Each random beginning adds one range.
    unchecked: Vec<Range<u128>>,
}

impl Ids {
    /// `waiting` has the ids of the waiting events. If the file is damaged, all are unchecked.
    pub(super) fn open(
        folder: &Path,
        waiting: impl Iterator<Item = io::Result<u128>>,
    ) -> io::Result<Self> {
        let path = folder.join(FILE);
        let bytes = atomic_file::read(&path)?.unwrap_or_default();
        let waiting = ranges_of(waiting)?;
        let unchecked = match parse_ranges(&bytes) {
            Some(mut ranges) => {
                // No further event gets an id of a former process.
                ranges.retain(|range| waiting.iter().any(|ids| overlap(range, ids)));
                ranges
            }
            None if bytes.is_empty() => Vec::new(),
            None => {
                tracing::warn!(file = %path.display(), "ignored a damaged file of the queue");
                waiting
            }
        };
        Ok(Ids {
            folder: folder.to_owned(),
            next: None,
            unchecked,
        })
    }

    /// The region knows this unchecked id, so it may know the following ones too.
    pub(super) fn on_collision(&mut self, id: u128) {
        if self.next == self.unchecked_from(id).map(|ids| ids.end) {
            self.next = None;
        }
    }

    /// The first id for the next request.
    pub(super) fn peek(&self) -> u128 {
        self.next.unwrap_or_else(|| unique_id() >> SPARE_BITS)
    }

    /// Uses up the ids of a request. Call this before its events are stored.
    pub(super) fn take(&mut self, ids: Range<u128>) -> io::Result<()> {
        if self.next.is_some() && self.unchecked_from(ids.start).is_none() {
            let mut ranges = self.unchecked.clone();
            ranges.push(ids.start..ids.start + RANGE_LENGTH);
            self.save(ranges)?;
        }
        self.next = Some(ids.end);
        Ok(())
    }

    /// If `id` is unchecked: it and the ids that follow it so far. Later requests need their own
    /// check, because a revert can come before them.
    pub(super) fn unchecked_from(&self, id: u128) -> Option<Range<u128>> {
        let range = self.unchecked.iter().find(|range| range.contains(&id))?;
        let next = self.next.filter(|next| range.contains(next));
        Some(id..next.unwrap_or(range.end))
    }

    /// Takes the start of a result of [`Ids::unchecked_from`], before these events are sent.
    pub(super) fn mark_checked(&mut self, ids: &Range<u128>) -> io::Result<()> {
        let mut ranges = self.unchecked.clone();
        for range in ranges.iter_mut().filter(|range| range.contains(&ids.start)) {
            range.start = ids.end;
        }
        ranges.retain(|range| !range.is_empty());
        self.save(ranges)
    }

    /// The file is overwritten in its place, so that a full disk can still be emptied.
    fn save(&mut self, ranges: Vec<Range<u128>>) -> io::Result<()> {
        // An operator may have deleted the directory.
        create_folder(&self.folder)?;
        let mut file = open_in_place(&self.folder.join(FILE))?;
        let former_length = file.metadata()?.len();
        if former_length == 0 {
            atomic_file::sync_folder(&self.folder)?;
        }
        // Empty lines replace the rest, because a crash could keep a truncation without the write.
        let mut bytes = format_ranges(&ranges).into_bytes();
        bytes.resize(bytes.len().max(former_length as usize), b'\n');
        file.write_all(&bytes)?;
        file.sync_data()?;
        self.unchecked = ranges;
        Ok(())
    }
}

fn overlap(one: &Range<u128>, other: &Range<u128>) -> bool {
    one.start < other.end && other.start < one.end
}

fn ranges_of(ids: impl Iterator<Item = io::Result<u128>>) -> io::Result<Vec<Range<u128>>> {
    let mut ranges: Vec<Range<u128>> = Vec::new();
    for id in ids {
        let id = id?;
        match ranges.last_mut() {
            Some(last) if last.end == id => last.end += 1,
            _ => ranges.push(id..id + 1),
        }
    }
    Ok(ranges)
}

fn format_ranges(ranges: &[Range<u128>]) -> String {
    let format_range = |range: &Range<u128>| format!("{:032x}-{:032x}", range.start, range.end);
    let words = Vec::from_iter(ranges.iter().map(format_range));
    format_line(0, &words.join(" "))
}

fn parse_ranges(bytes: &[u8]) -> Option<Vec<Range<u128>>> {
    let parse_range = |word: &str| {
        let (start, end) = word.split_once('-')?;
        Some(u128::from_str_radix(start, 16).ok()?..u128::from_str_radix(end, 16).ok()?)
    };
    let (_, words) = parse_line(bytes.split(|byte| *byte == b'\n').next()?)?;
    words.split_whitespace().map(parse_range).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(folder: &Path, waiting: &[u128]) -> Ids {
        Ids::open(folder, waiting.iter().copied().map(Ok)).unwrap()
    }

    fn take_one(ids: &mut Ids) -> u128 {
        let id = ids.peek();
        ids.take(id..id + 1).unwrap();
        id
    }

    #[test]
    fn the_file_keeps_its_format() {
        let text = "aecbe850 0000000000000000 \
            00000000000000000000000000000001-00000000000000000000000000000003 \
            0000000000000000000000000000000a-000000000000000000000000000000ff\n";
        let ranges = [1..3, 10..255];
        assert_eq!(format_ranges(&ranges), text);
        assert_eq!(parse_ranges(text.as_bytes()).unwrap(), ranges);
        assert_eq!(parse_ranges(text.replace("ff", "fe").as_bytes()), None);
        assert_eq!(
            parse_ranges(format_ranges(&[]).as_bytes()),
            Some(Vec::new())
        );
    }

    #[test]
    fn only_a_collision_in_the_present_range_begins_another_one() {
        let folder = tempfile::tempdir().unwrap();
        let mut ids = open(folder.path(), &[]);
        let former = [take_one(&mut ids), take_one(&mut ids)];
        let mut ids = open(folder.path(), &former);
        let present = [take_one(&mut ids), take_one(&mut ids)];
        ids.on_collision(former[1]);
        assert_eq!(ids.peek(), present[1] + 1);
        ids.on_collision(present[1]);
        assert_ne!(ids.peek(), present[1] + 1);
        assert!(ids.unchecked_from(present[1]).is_some());
    }

    #[test]
    fn a_restart_forgets_the_ranges_without_a_waiting_event() {
        let folder = tempfile::tempdir().unwrap();
        for _restart in 0..3 {
            let mut ids = open(folder.path(), &[]);
            take_one(&mut ids);
            take_one(&mut ids);
            assert_eq!(ids.unchecked.len(), 1);
        }
    }

    #[test]
    fn a_restart_keeps_which_ids_are_checked() {
        let folder = tempfile::tempdir().unwrap();
        let mut ids = open(folder.path(), &[]);
        let mut taken = vec![take_one(&mut ids), take_one(&mut ids)];
        let asked = ids.unchecked_from(taken[1]).unwrap();
        taken.push(take_one(&mut ids));
        ids.mark_checked(&asked).unwrap();

        let mut ids = open(folder.path(), &taken);
        taken.extend([take_one(&mut ids), take_one(&mut ids)]);
        let unchecked = || {
            let ids = open(folder.path(), &taken);
            Vec::from_iter((0..5).filter(|at| ids.unchecked_from(taken[*at]).is_some()))
        };
        assert_eq!(unchecked(), [2, 4]);
        ids.mark_checked(&ids.unchecked_from(taken[2]).unwrap())
            .unwrap();
        assert_eq!(unchecked(), [4]);
    }
}
