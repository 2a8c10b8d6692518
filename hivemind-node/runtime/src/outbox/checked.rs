//! An outbox in which each change is durable, and each loss is noticed.

use std::fs::File;
use std::io::{self, Write as _};
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use data_encoding::BASE64;
use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_in_place;
use hivemind_core::wire::codec;
use hivemind_storage::DiskBudget;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::files::Outbox;
use super::repair::{format_line, parse_line, repair};

/// The file with the index of the oldest item.
const START: &str = "start";
/// The file with the index after the last confirmed item. It shows if the end of the outbox is
/// missing.
const END: &str = "end";
const MAX_ITEM_BYTES: usize = 1 << 20;

/// An [`Outbox`] of items. A reader gets `None` in the place of each damaged or missing item. All
/// methods block.
#[derive(Debug)]
pub(crate) struct CheckedOutbox<T> {
    folder: PathBuf,
    outbox: Outbox,
    budget: DiskBudget,
    items: PhantomData<T>,
}

impl<T: Serialize + DeserializeOwned> CheckedOutbox<T> {
    pub(crate) fn open(folder: PathBuf, budget: &DiskBudget) -> io::Result<Self> {
        let start = read_mark(&folder.join(START))?;
        let end = read_mark(&folder.join(END))?.unwrap_or_default();
        Ok(CheckedOutbox {
            outbox: open_repaired(&folder, start, end)?.within(budget),
            folder,
            budget: budget.clone(),
            items: PhantomData,
        })
    }

    /// Checks all files again.
    pub(crate) fn verify(&mut self) -> io::Result<()> {
        let indexes = self.outbox.indexes();
        self.outbox =
            open_repaired(&self.folder, Some(indexes.start), indexes.end)?.within(&self.budget);
        Ok(())
    }

    pub(crate) fn count(&self) -> u64 {
        let indexes = self.outbox.indexes();
        indexes.end - indexes.start
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.outbox.bytes()
    }

    /// The bytes that an item takes in a file.
    pub(crate) fn size_of(item: &T) -> u64 {
        (format_line(0, "").len() + BASE64.encode_len(codec::encode(item).len())) as u64
    }

    /// Adds all items, or none. The caller asks the budget, because only it knows whether they are
    /// new or move.
    pub(crate) fn add(&mut self, items: &[T]) -> io::Result<()> {
        if items.is_empty() {
            return Ok(());
        }
        if self.outbox.is_deleted() {
            self.verify()?;
        }
        let indexes = self.outbox.indexes().end..;
        let lines: String = items
            .iter()
            .zip(indexes)
            .map(|(item, index)| format_line(index, &BASE64.encode(&codec::encode(item))))
            .collect();
        self.outbox.append(&lines, true)?;
        // The items are durable, and a mark that is behind does no harm.
        let _ = write_mark(&self.folder.join(END), self.outbox.indexes().end);
        Ok(())
    }

    /// Up to `limit` of the oldest items, as far as they fit in a batch.
    pub(crate) fn oldest(&mut self, limit: usize) -> io::Result<Vec<Option<T>>> {
        if let Some(items) = self.intact_batch(limit) {
            return Ok(items);
        }
        self.verify()?;
        self.intact_batch(limit).ok_or_else(|| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                "a file is damaged again after its repair",
            )
        })
    }

    fn intact_batch(&mut self, limit: usize) -> Option<Vec<Option<T>>> {
        let batch = self
            .outbox
            .batch()
            .inspect_err(|error| tracing::debug!(%error, "cannot read an outbox"))
            .ok()?;
        if batch.events.is_empty() && self.count() > 0 {
            return None;
        }
        let item = |(line, index): (&Vec<u8>, u64)| {
            parse_line(line)
                .filter(|(found, _)| *found == index)
                .map(|(_, content)| decode(content))
        };
        batch
            .events
            .iter()
            .zip(batch.first..)
            .take(limit)
            .map(item)
            .collect()
    }

    /// Reads all present items, one at a time.
    pub(crate) fn items(&self) -> io::Result<impl Iterator<Item = io::Result<Option<T>>> + use<T>> {
        Ok(self
            .outbox
            .lines()?
            .map(|line| line.map(|line| decode(parse_line(&line)?.1))))
    }

    /// Removes this number of the oldest items.
    pub(crate) fn remove(&mut self, count: u64) -> io::Result<()> {
        let start = self.outbox.indexes().start + count;
        write_mark(&self.folder.join(START), start)?.sync_data()?;
        self.outbox.skip_to(start)
    }

    /// Removed items stay in their file until it has no others.
    pub(crate) fn erase_if_empty(&mut self) -> io::Result<()> {
        self.outbox.erase_if_empty()
    }
}

fn open_repaired(folder: &Path, start: Option<u64>, end: u64) -> io::Result<Outbox> {
    repair(folder, start, end)?;
    let mut outbox = Outbox::open(folder)?;
    outbox.sync()?;
    write_mark(&folder.join(START), outbox.indexes().start)?;
    write_mark(&folder.join(END), outbox.indexes().end)?;
    atomic_file::sync_folder(folder)?;
    Ok(outbox)
}

fn decode<T: DeserializeOwned>(content: &str) -> Option<T> {
    codec::decode::<T, MAX_ITEM_BYTES>(&BASE64.decode(content.as_bytes()).ok()?).ok()
}

/// `None` if the file is missing or damaged.
fn read_mark(path: &Path) -> io::Result<Option<u64>> {
    let text = atomic_file::read(path)?.unwrap_or_default();
    Ok(text
        .split(|byte| *byte == b'\n')
        .next()
        .and_then(parse_line)
        .map(|(index, _)| index))
}

/// A mark is overwritten in its place, so that a full disk can still be emptied.
fn write_mark(path: &Path, index: u64) -> io::Result<File> {
    let mut file = open_in_place(path)?;
    file.write_all(format_line(index, "").as_bytes())?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_encoding_of_checked_lines_is_as_released() {
        hivemind_types::testing::Format::new("queue-lines", 1_u8)
            .with_bytes("line", format_line(7, "AA==").into_bytes())
            .assert_unchanged();
    }

    #[test]
    fn each_item_is_intact_or_reported_after_any_changed_byte_or_cut() {
        let length = 4 * format_line(0, "AA==").len();
        for (at, is_cut) in (0..length).flat_map(|at| [(at, false), (at, true)]) {
            let folder = tempfile::tempdir().unwrap();
            let open = || {
                CheckedOutbox::<u8>::open(folder.path().to_owned(), &DiskBudget::default()).unwrap()
            };
            let mut outbox = open();
            outbox.add(&[0, 1, 2, 3]).unwrap();
            outbox.remove(1).unwrap();
            let path = folder.path().join("0.jsonl");
            let mut text = fs::read(&path).unwrap();
            text[at] = b'#';
            fs::write(&path, if is_cut { &text[..at] } else { &text[..] }).unwrap();

            let items = open().oldest(9).unwrap();
            assert_eq!(items.len(), 3, "{at}");
            assert!(
                items
                    .iter()
                    .zip(1..)
                    .all(|(item, number)| item.is_none_or(|item| item == number)),
                "{at}"
            );
            assert!(is_cut || items.iter().any(Option::is_some), "{at}");
        }
    }
}
