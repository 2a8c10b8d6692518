//! The checksums of lines, and the repair of an outbox whose lines have them.
//!
//! A line is `CHECKSUM INDEX CONTENT`. A repair puts a line without content in the place of each
//! damaged or missing line. So all others keep their indexes, and the reader learns of each loss.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use hivemind_base::atomic_file;

use super::files::{list_files, path_of, write_position};

/// If a file seems to lack more lines, the next file does not belong to the outbox.
const MAX_LINES: u64 = 1 << 24;

pub(crate) fn format_line(index: u64, content: &str) -> String {
    let text = format!("{index:016x} {content}");
    format!("{:08x} {text}\n", crc32fast::hash(text.as_bytes()))
}

/// The index and the content of a line without its end. `None` if it is damaged.
pub(crate) fn parse_line(line: &[u8]) -> Option<(u64, &str)> {
    let (checksum, text) = str::from_utf8(line).ok()?.split_once(' ')?;
    let (index, content) = text.split_once(' ')?;
    let is_intact = u32::from_str_radix(checksum, 16) == Ok(crc32fast::hash(text.as_bytes()));
    is_intact.then_some((u64::from_str_radix(index, 16).ok()?, content))
}

/// Gives each index from `start` to at least `end` an intact line. Without `start`, all lines
/// count.
pub(super) fn repair(folder: &Path, start: Option<u64>, end: u64) -> io::Result<()> {
    let mut firsts: Vec<u64> = list_files(folder)?.into_keys().collect();
    let start = start.or(firsts.first().copied()).unwrap_or_default();
    if firsts.first().is_none_or(|first| start < *first) {
        firsts.insert(0, start);
    }
    for (number, first) in firsts.iter().enumerate() {
        repair_file(
            folder,
            *first,
            firsts.get(number + 1).copied(),
            end.max(start),
        )?;
    }
    write_position(folder, start)
}

/// `next` is the first index of the next file. The last file reaches at least to `known_end`.
fn repair_file(folder: &Path, first: u64, next: Option<u64>, known_end: u64) -> io::Result<()> {
    let path = path_of(folder, first);
    let found = atomic_file::read(&path)?.unwrap_or_default();
    let mut contents = BTreeMap::new();
    let mut found_end = first;
    for line in found.split_inclusive(|byte| *byte == b'\n') {
        match parse_line(line.strip_suffix(b"\n").unwrap_or(line)) {
            Some((index, content)) => {
                contents.insert(index, content);
                found_end = index.saturating_add(1);
            }
            // An interrupted write leaves a line without an end, which was never confirmed.
            None => found_end = found_end.saturating_add(line.ends_with(b"\n").into()),
        }
    }
    let end = next.unwrap_or(found_end.max(known_end));
    if end.saturating_sub(first) > MAX_LINES {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("the file after {} does not continue it", path.display()),
        ));
    }
    let repaired: String = (first..end)
        .map(|index| format_line(index, contents.get(&index).copied().unwrap_or_default()))
        .collect();
    if repaired.as_bytes() == found {
        return Ok(());
    }
    let lost = (first..end)
        .filter(|index| !contents.contains_key(index))
        .count();
    tracing::warn!(file = %path.display(), lost, "repaired a file of the queue");
    if lost > 0 && !found.is_empty() {
        atomic_file::replace(
            &folder.join(format!("{first}-{:08x}.damaged", crc32fast::hash(&found))),
            &found,
        )?;
    }
    atomic_file::replace(&path, repaired.as_bytes())
}
