//! The files of an outbox.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, BufRead as _, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_in_place;
use hivemind_storage::{DiskBudget, DiskUse};

/// The size at which [`Outbox::add`] refuses events.
const MAX_BYTES: u64 = 256 << 20;
/// A file gets no more events when it has reached this size, or a smaller one on a small disk.
const FILE_BYTES: u64 = 8 << 20;
/// The maximum size of a batch. A single event can be larger.
const BATCH_BYTES: usize = 512 << 10;
/// The maximum number of events of a batch.
const BATCH_EVENTS: usize = 1_000;
const ENDING: &str = ".jsonl";
/// The file with the index of the oldest event.
const POSITION: &str = "position";
/// The file with the number of the event with the index 0.
const NUMBERING: &str = "numbering";

/// A queue of events on disk. Each event is a line, and has an index. The files are named after the
/// index of their first event.
///
/// A killed process loses nothing. A machine that loses power can lose what was added since the
/// last sync.
#[derive(Debug)]
pub struct Outbox {
    folder: PathBuf,
    /// The size of each file, by the index of its first event. The last one gets new events.
    files: BTreeMap<u64, u64>,
    last: File,
    is_synced: bool,
    /// The index of the oldest event, and its position in its file.
    start: (u64, u64),
    /// The index of the next new event.
    end: u64,
    /// Events before this index may have been sent. After a start, these are all.
    sent: u64,
    max_bytes: u64,
    file_bytes: u64,
    budget: DiskBudget,
    /// There was no free space for an event. Then new ones are refused until there is enough free
    /// space again.
    is_full: bool,
}

/// The oldest events.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// The index of the first one.
    pub first: u64,
    /// The events, without the ends of the lines.
    pub events: Vec<Vec<u8>>,
}

impl Outbox {
    /// Opens the outbox in a directory, or creates both.
    pub fn open(folder: &Path) -> io::Result<Self> {
        let mut files = list_files(folder)?;
        let position = read_number(&folder.join(POSITION))?.unwrap_or_default();
        let first_of_last = files.last_key_value().map_or(position, |(first, _)| *first);
        let mut last = open_file(folder, first_of_last)?;
        let mut text = Vec::new();
        last.read_to_end(&mut text)?;
        // A write may have been interrupted.
        let valid = text
            .iter()
            .rposition(|byte| *byte == b'\n')
            .map_or(0, |end| end + 1);
        last.set_len(valid as u64)?;
        files.insert(first_of_last, valid as u64);
        let end = first_of_last + count_lines(&text[..valid]);
        let first = *files.first_key_value().expect("there is a file").0;
        let mut outbox = Outbox {
            folder: folder.to_owned(),
            files,
            last,
            // The last process may have been killed before its sync.
            is_synced: false,
            start: (first, 0),
            end,
            sent: end,
            max_bytes: MAX_BYTES,
            file_bytes: FILE_BYTES,
            budget: DiskBudget::default(),
            is_full: false,
        };
        outbox.skip_to(position)?;
        Ok(outbox)
    }

    /// Keeps the outbox within the budget of its disk.
    #[must_use]
    pub fn within(self, budget: &DiskBudget) -> Self {
        Outbox {
            file_bytes: FILE_BYTES.min(budget.segment_bytes()),
            budget: budget.clone(),
            ..self
        }
    }

    /// Adds an event: one line of JSON. Returns `false` if there is no free space.
    pub fn add(&mut self, event: &str) -> io::Result<bool> {
        let size = event.len() as u64 + 1;
        let bytes = self.files.values().sum::<u64>() + size;
        self.is_full = bytes
            > if self.is_full {
                self.max_bytes / 10 * 9
            } else {
                self.max_bytes
            };
        if self.is_full {
            return Ok(false);
        }
        self.budget
            .check_growth(DiskUse::Syslog, self.bytes(), size)?;
        self.append(&format!("{event}\n"), false).map(|()| true)
    }

    /// Adds whole lines, without a limit of size. After an error, it has none of them.
    pub(super) fn append(&mut self, lines: &str, must_sync: bool) -> io::Result<()> {
        let (_, &length) = self.files.last_key_value().expect("there is a file");
        if length >= self.file_bytes {
            self.begin_file()?;
        }
        let mut length = self.files.last_entry().expect("there is a file");
        let written = self.last.write_all(lines.as_bytes()).and_then(|()| {
            if must_sync {
                self.last.sync_data()
            } else {
                Ok(())
            }
        });
        if let Err(error) = written {
            // The disk may be full. Nothing must follow a part of a line.
            self.last.set_len(*length.get())?;
            return Err(error);
        }
        *length.get_mut() += lines.len() as u64;
        self.end += count_lines(lines.as_bytes());
        self.is_synced = must_sync;
        Ok(())
    }

    fn begin_file(&mut self) -> io::Result<()> {
        self.sync()?;
        self.last = open_file(&self.folder, self.end)?;
        self.files.insert(self.end, 0);
        atomic_file::sync_folder(&self.folder)
    }

    /// Deletes the last file too, if all its events are removed.
    pub(super) fn erase_if_empty(&mut self) -> io::Result<()> {
        if self.indexes().is_empty() && !self.files.contains_key(&self.end) {
            self.begin_file()?;
        }
        self.delete_sent_files()
    }

    /// The indexes of all events.
    pub(super) fn indexes(&self) -> Range<u64> {
        self.start.0..self.end
    }

    /// The size of all events.
    pub(super) fn bytes(&self) -> u64 {
        self.files
            .values()
            .sum::<u64>()
            .saturating_sub(self.start.1)
    }

    /// Whether the last file was deleted. New events must not go there.
    pub fn is_deleted(&self) -> bool {
        !self.last.metadata().is_ok_and(|last| last.nlink() > 0)
    }

    /// Reads all present events, from the oldest one on.
    pub(super) fn lines(&self) -> io::Result<impl Iterator<Item = io::Result<Vec<u8>>> + use<>> {
        let mut readers = Vec::new();
        let mut offset = self.start.1;
        for (first, size) in &self.files {
            let mut file = File::open(self.path(*first))?;
            file.seek(SeekFrom::Start(offset))?;
            readers.push(file.take(size.saturating_sub(offset)));
            offset = 0;
        }
        Ok(readers
            .into_iter()
            .flat_map(|file| io::BufReader::new(file).split(b'\n')))
    }

    /// Makes all events durable.
    pub fn sync(&mut self) -> io::Result<()> {
        if !self.is_synced {
            self.last.sync_data()?;
            self.is_synced = true;
        }
        Ok(())
    }

    /// Prepares to send the oldest events: makes them durable, so that no other event ever gets
    /// their numbers.
    pub fn begin_sending(&mut self, count: usize) -> io::Result<()> {
        self.sync()?;
        self.sent = self.sent.max(self.start.0 + count as u64);
        Ok(())
    }

    /// The oldest events. Empty if there are none.
    pub fn batch(&mut self) -> io::Result<Batch> {
        self.delete_sent_files()?;
        let (first, offset) = self.start;
        if first == self.end {
            return Ok(Batch {
                first,
                events: Vec::new(),
            });
        }
        let mut file =
            File::open(self.path(*self.files.first_key_value().expect("there is a file").0))?;
        file.seek(SeekFrom::Start(offset))?;
        let mut text = Vec::with_capacity(BATCH_BYTES);
        let mut reader = io::BufReader::new(&mut file);
        let mut events = Vec::new();
        while events.len() < BATCH_EVENTS && text.len() < BATCH_BYTES {
            let start = text.len();
            reader.read_until(b'\n', &mut text)?;
            match text[start..].strip_suffix(b"\n") {
                Some(event) => events.push(event.to_vec()),
                None => break,
            }
        }
        Ok(Batch { first, events })
    }

    /// Removes the oldest events, which [`Outbox::batch`] has returned.
    pub fn remove(&mut self, events: &[Vec<u8>]) -> io::Result<()> {
        self.start.0 += events.len() as u64;
        self.start.1 += events
            .iter()
            .map(|event| event.len() as u64 + 1)
            .sum::<u64>();
        self.delete_sent_files()?;
        // If this is lost, the stream shows what was written.
        write_position(&self.folder, self.start.0)
    }

    /// The stream has all events before this index. Removes them, but none that was not sent.
    pub fn confirm_until(&mut self, index: u64) -> io::Result<()> {
        self.skip_to(index.min(self.sent))
    }

    /// Removes all events before this index.
    pub(super) fn skip_to(&mut self, index: u64) -> io::Result<()> {
        while self.start.0 < index.min(self.end) {
            let Batch { first, events } = self.batch()?;
            let count = usize::try_from(index - first)
                .map_or(events.len(), |count| count.min(events.len()));
            if count == 0 {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    "a file of the outbox is shorter than before",
                ));
            }
            self.remove(&events[..count])?;
        }
        Ok(())
    }

    fn delete_sent_files(&mut self) -> io::Result<()> {
        while self.files.len() > 1 {
            let (&first, &size) = self.files.first_key_value().expect("there are several");
            if self.start.1 < size {
                break;
            }
            fs::remove_file(self.path(first))?;
            self.files.pop_first();
            self.start = (*self.files.first_key_value().expect("one is left").0, 0);
        }
        Ok(())
    }

    /// The number of the event with the index 0. `None` if it is not chosen yet.
    pub fn numbering(&self) -> io::Result<Option<u64>> {
        read_number(&self.folder.join(NUMBERING))
    }

    /// Chooses the number of the event with the index 0 for good.
    pub fn set_numbering(&self, first: u64) -> io::Result<()> {
        atomic_file::replace(&self.folder.join(NUMBERING), first.to_string().as_bytes())
    }

    fn path(&self, first: u64) -> PathBuf {
        path_of(&self.folder, first)
    }
}

/// Durably creates the directory and its parents, if they are missing.
pub(crate) fn create_folder(folder: &Path) -> io::Result<()> {
    let missing = folder
        .ancestors()
        .take_while(|path| !path.as_os_str().is_empty() && !path.exists())
        .count();
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)?;
    folder
        .ancestors()
        .take(missing)
        .try_for_each(atomic_file::sync_parent)
}

/// The size of each file, by the index of its first event. Creates the directory if it is missing.
pub(super) fn list_files(folder: &Path) -> io::Result<BTreeMap<u64, u64>> {
    create_folder(folder)?;
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if let Some(first) = entry
            .file_name()
            .to_str()
            .and_then(|name| name.strip_suffix(ENDING)?.parse().ok())
        {
            files.insert(first, entry.metadata()?.len());
        }
    }
    Ok(files)
}

pub(super) fn path_of(folder: &Path, first: u64) -> PathBuf {
    folder.join(format!("{first}{ENDING}"))
}

fn open_file(folder: &Path, first: u64) -> io::Result<File> {
    OpenOptions::new()
        .read(true)
        .append(true)
        .create(true)
        .mode(0o600)
        .open(path_of(folder, first))
}

/// Overwrites the position in its place, so that a full disk can still be emptied.
pub(super) fn write_position(folder: &Path, index: u64) -> io::Result<()> {
    let text = index.to_string();
    let mut file = open_in_place(&folder.join(POSITION))?;
    // The end of a longer number must never follow this one.
    if file.metadata()?.len() > text.len() as u64 {
        file.set_len(0)?;
    }
    file.write_all(text.as_bytes())
}

fn count_lines(text: &[u8]) -> u64 {
    text.iter().filter(|byte| **byte == b'\n').count() as u64
}

fn read_number(path: &Path) -> io::Result<Option<u64>> {
    Ok(atomic_file::read(path)?.and_then(|text| String::from_utf8(text).ok()?.trim().parse().ok()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(outbox: &mut Outbox) -> (u64, Vec<String>) {
        let batch = outbox.batch().unwrap();
        (
            batch.first,
            batch
                .events
                .into_iter()
                .map(|event| String::from_utf8(event).unwrap())
                .collect(),
        )
    }

    #[test]
    fn events_survive_a_restart_until_they_are_removed() {
        let folder = tempfile::tempdir().unwrap();
        let mut outbox = Outbox::open(folder.path()).unwrap();
        assert_eq!(texts(&mut outbox), (0, Vec::new()));
        for event in ["a", "b", "c"] {
            assert!(outbox.add(event).unwrap());
        }
        outbox.remove(&[b"a".to_vec()]).unwrap();
        outbox.set_numbering(7).unwrap();
        drop(outbox);
        // The process was killed during a write.
        let file = folder.path().join("0.jsonl");
        let text = fs::read_to_string(&file).unwrap();
        fs::write(&file, text + "torn").unwrap();
        let mut outbox = Outbox::open(folder.path()).unwrap();
        assert_eq!(
            (texts(&mut outbox), outbox.numbering().unwrap()),
            ((1, vec!["b".to_owned(), "c".to_owned()]), Some(7))
        );
        assert!(outbox.add("d").unwrap());
        outbox.begin_sending(2).unwrap();
        // The stream may have an event with any number.
        outbox.confirm_until(9).unwrap();
        assert_eq!(texts(&mut outbox), (3, vec!["d".to_owned()]));
        outbox.begin_sending(1).unwrap();
        drop(outbox);
        // A power failure can lose the position, but not what the stream has.
        fs::write(folder.path().join(POSITION), "").unwrap();
        let mut outbox = Outbox::open(folder.path()).unwrap();
        assert_eq!(texts(&mut outbox).0, 0);
        outbox.confirm_until(4).unwrap();
        drop(outbox);
        assert_eq!(
            texts(&mut Outbox::open(folder.path()).unwrap()),
            (4, Vec::new())
        );
    }

    #[test]
    fn old_files_are_deleted_and_the_size_is_limited() {
        let folder = tempfile::tempdir().unwrap();
        let mut outbox = Outbox {
            max_bytes: 3 * FILE_BYTES,
            ..Outbox::open(folder.path()).unwrap()
        };
        let event = "x".repeat(100_000);
        let mut added = 0;
        while outbox.add(&event).unwrap() {
            added += 1;
        }
        assert_eq!(added, 3 * FILE_BYTES / (event.len() as u64 + 1));
        let files = || {
            fs::read_dir(folder.path())
                .unwrap()
                .filter(|entry| entry.as_ref().unwrap().path().extension().is_some())
                .count()
        };
        assert_eq!(files(), 3);
        assert!(
            !outbox.add("small").unwrap(),
            "it accepts nothing until there is enough room"
        );
        let mut found = 0;
        while let Batch { first, events } = outbox.batch().unwrap()
            && !events.is_empty()
        {
            assert_eq!(first, found);
            found += events.len() as u64;
            outbox.remove(&events).unwrap();
        }
        assert_eq!((found, files()), (added, 1));
        assert!(outbox.add(&event).unwrap());
        assert_eq!(
            Outbox::open(folder.path()).unwrap().batch().unwrap().first,
            added
        );
    }

    #[test]
    fn an_outbox_stops_at_its_budget_and_continues_when_it_is_emptied() {
        let folder = tempfile::tempdir().unwrap();
        let budget = DiskBudget::default();
        budget.simulate(2_560_000, 100_000);
        let mut outbox = Outbox::open(folder.path()).unwrap().within(&budget);
        let event = "x".repeat(999);
        assert_eq!(
            (0..100).take_while(|_| outbox.add(&event).is_ok()).count(),
            10
        );
        let batch = outbox.batch().unwrap();
        outbox.remove(&batch.events).unwrap();
        assert!(outbox.add(&event).unwrap());
    }
}
