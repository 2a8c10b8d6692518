//! The entries that one node has recorded: in memory, and in a file with a line of JSON for each.

use std::collections::VecDeque;
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::sync::Arc;

use hivemind_api::model::{Timeline, TimelineEntry};
use hivemind_core::time::Timestamp;
use hivemind_runtime::{DiskBudget, DiskUse};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::selection::Selection;

/// The name of the file in the data directory. The number is the version of its format.
pub const JOURNAL_FILE: &str = "timeline-1";

/// The maximum number of entries. The file has up to twice as many lines.
const MAX_ENTRIES: usize = 10_000;

/// The maximum age of an entry in milliseconds: 30 days.
const MAX_AGE_MS: u64 = 30 * 86_400_000;

/// A longer time between two entries may be a jump of the clock. In milliseconds.
const MAX_GAP_MS: u64 = 86_400_000;

/// No valid file is larger.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// The recorded entries of a node.
#[derive(Debug, Default)]
pub struct Journal {
    entries: Mutex<Entries>,
    file: Option<Mutex<JournalFile>>,
    /// The number of entries that were ever added.
    added: watch::Sender<u64>,
}

/// Sorted by id, each with its number in the order of arrival.
type Entries = VecDeque<(u64, Arc<TimelineEntry>)>;

#[derive(Debug)]
struct JournalFile {
    path: PathBuf,
    /// The number of the last entry in it.
    saved: u64,
    /// The number of lines that can be appended. 0 if the file may end within a line.
    remaining_lines: usize,
}

impl Journal {
    /// Continues the journal in this file. Damaged lines are left out.
    pub fn open(path: PathBuf) -> Self {
        let journal = Journal::default();
        let lines = File::open(&path).into_iter().flat_map(|file| {
            BufReader::new(file.take(MAX_FILE_BYTES))
                .split(b'\n')
                .map_while(Result::ok)
        });
        lines
            .filter_map(|line| serde_json::from_slice(&line).ok())
            .for_each(|entry| journal.add(entry));
        let saved = *journal.added.borrow();
        Journal {
            file: Some(Mutex::new(JournalFile {
                path,
                saved,
                remaining_lines: 0,
            })),
            ..journal
        }
    }

    /// Adds an entry, unless there is one with its id.
    pub fn add(&self, entry: TimelineEntry) {
        let mut entries = self.entries.lock();
        let Err(index) = entries.binary_search_by(|(_, known)| known.id.cmp(&entry.id)) else {
            return;
        };
        self.added.send_modify(|added| {
            *added += 1;
            entries.insert(index, (*added, Arc::new(entry)));
        });
        if entries.len() > MAX_ENTRIES {
            entries.pop_front();
        }
    }

    /// Counts the entries that are added.
    pub fn subscribe(&self) -> watch::Receiver<u64> {
        self.added.subscribe()
    }

    /// The entries that came after the first `seen` ones, the oldest first. Updates `seen`.
    pub fn added_after(&self, seen: &mut u64) -> Vec<Arc<TimelineEntry>> {
        let entries = self.entries.lock();
        let known = std::mem::replace(seen, *self.added.borrow());
        let new = entries
            .iter()
            .rev()
            .filter(|(number, _)| *number > known)
            .take((*seen - known) as usize);
        let mut new: Vec<_> = new.map(|(_, entry)| Arc::clone(entry)).collect();
        new.reverse();
        new
    }

    /// A page with the selected entries.
    pub fn page(&self, selection: &Selection, now: Timestamp) -> Timeline {
        let mut page = selection.empty_page(now);
        let entries = self.entries.lock();
        let entries = entries.iter().rev().map(|(_, entry)| &**entry);
        selection.add_to(
            &mut page,
            &mut entries.take_while(|entry| is_recent(entry, now)),
            None,
        );
        page
    }

    /// Writes the new entries to the file. It blocks. The error says what to do.
    pub(crate) fn save(&self, now: Timestamp, budget: &DiskBudget) -> Result<(), String> {
        let Some(file) = &self.file else {
            return Ok(());
        };
        let mut file = file.lock();
        let result = self.write(&mut file, now, budget);
        result.map_err(|error| {
            format!(
                "cannot write the timeline to {}: {error}; check the disk, or a restart loses the new entries",
                file.path.display()
            )
        })
    }

    fn write(&self, file: &mut JournalFile, now: Timestamp, budget: &DiskBudget) -> io::Result<()> {
        let held = std::fs::metadata(&file.path).map_or(0, |found| found.len());
        let lines = |entries: &[Arc<TimelineEntry>]| -> io::Result<String> {
            let lines = entries
                .iter()
                .map(|entry| Ok(serde_json::to_string(entry)? + "\n"))
                .collect::<io::Result<String>>()?;
            budget.check_growth(DiskUse::Timeline, held, lines.len() as u64)?;
            Ok(lines)
        };
        let mut saved = file.saved;
        let new = self.added_after(&mut saved);
        if new.is_empty() {
            return Ok(());
        }
        file.remaining_lines = match std::mem::take(&mut file.remaining_lines)
            .checked_sub(new.len())
            .zip(OpenOptions::new().append(true).open(&file.path).ok())
        {
            Some((remaining_lines, mut opened)) => opened
                .write_all(lines(&new)?.as_bytes())
                .map(|()| remaining_lines)?,
            None => hivemind_base::atomic_file::replace(
                &file.path,
                lines(without_old(&self.added_after(&mut 0), now))?.as_bytes(),
            )
            .map(|()| MAX_ENTRIES)?,
        };
        file.saved = saved;
        Ok(())
    }
}

/// Leaves out the entries that are too old even if the clock has jumped. Pages only hide the
/// others, so they return with the right date.
fn without_old(entries: &[Arc<TimelineEntry>], now: Timestamp) -> &[Arc<TimelineEntry>] {
    let mut age_ms = 0;
    let mut later_ms = now.0;
    for (index, entry) in entries.iter().enumerate().rev() {
        age_ms += later_ms.saturating_sub(entry.time_ms).min(MAX_GAP_MS);
        later_ms = later_ms.min(entry.time_ms);
        if age_ms > MAX_AGE_MS {
            return &entries[index + 1..];
        }
    }
    entries
}

fn is_recent(entry: &TimelineEntry, now: Timestamp) -> bool {
    entry.time_ms >= now.0.saturating_sub(MAX_AGE_MS)
}

#[cfg(test)]
mod tests {
    use super::super::entry::entry;
    use super::*;

    fn add(journal: &Journal, times: impl Iterator<Item = u64>) {
        times.for_each(|time| journal.add(entry(Timestamp(time), "member", "a\nb".to_owned())));
    }

    fn times(journal: &Journal, now: u64) -> Vec<u64> {
        let page = journal.page(
            &Selection {
                limit: usize::MAX,
                ..Selection::default()
            },
            Timestamp(now),
        );
        page.entries.iter().map(|entry| entry.time_ms).collect()
    }

    #[test]
    fn a_torn_line_costs_no_other_entry_and_none_is_repeated() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(JOURNAL_FILE);
        for new in [[2, 1], [2, 3]] {
            let journal = Journal::open(path.clone());
            for time in new {
                add(&journal, time..=time);
                journal.save(Timestamp(5), &DiskBudget::default()).unwrap();
            }
            OpenOptions::new()
                .append(true)
                .open(&path)
                .unwrap()
                .write_all(b"{\"id\":\"\xff")
                .unwrap();
        }
        assert_eq!(times(&Journal::open(path), 5), [3, 2, 1]);
    }

    #[test]
    fn the_limits_of_size_and_age_hold() {
        let folder = tempfile::tempdir().unwrap();
        let journal = Journal::open(folder.path().join(JOURNAL_FILE));
        for start in (0..25_000).step_by(5_000) {
            add(&journal, start..start + 5_000);
            journal.save(Timestamp(0), &DiskBudget::default()).unwrap();
            assert!(
                std::fs::read_to_string(folder.path().join(JOURNAL_FILE))
                    .unwrap()
                    .lines()
                    .count()
                    <= 2 * MAX_ENTRIES
            );
        }
        assert!(times(&journal, 0).into_iter().eq((15_000..25_000).rev()));
        assert_eq!(times(&journal, MAX_AGE_MS + 24_998), [24_999, 24_998]);
    }

    #[test]
    fn a_jump_of_the_clock_takes_only_one_day_from_the_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(JOURNAL_FILE);
        let journal = Journal::open(path.clone());
        add(&journal, (0..=40).map(|day| day * MAX_GAP_MS));
        journal
            .save(Timestamp(400 * MAX_GAP_MS), &DiskBudget::default())
            .unwrap();
        assert!(
            times(&Journal::open(path), 0)
                .into_iter()
                .eq((11..=40).rev().map(|day| day * MAX_GAP_MS))
        );
    }

    #[test]
    fn entries_that_could_not_be_written_are_written_later() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("missing/timeline");
        let journal = Journal::open(path.clone());
        add(&journal, 1..3);
        assert!(journal.save(Timestamp(5), &DiskBudget::default()).is_err());
        std::fs::create_dir(path.parent().unwrap()).unwrap();
        let full_disk = DiskBudget::default();
        full_disk.simulate(1 << 30, 0);
        assert!(journal.save(Timestamp(5), &full_disk).is_err());
        journal.save(Timestamp(5), &DiskBudget::default()).unwrap();
        assert_eq!(times(&Journal::open(path), 5), [2, 1]);
    }
}
