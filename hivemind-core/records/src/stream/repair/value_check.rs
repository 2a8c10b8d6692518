//! Compares the values of a table with the checksums in its index.
//!
//! Version 0.1.2 could copy a misplaced block into a new file. That file matches its name, so only
//! the index shows the wrong value.

use crate::model::{Record, Revision, Subject};
use crate::storage::FileError;
use crate::stream::Stream;
use crate::stream::stored::{Newest, StoredRecord};

/// One pass over the records checks this many keys. Each takes 16 bytes of memory.
const KEYS_PER_PASS: usize = 2 << 20;

/// What the index says about a record.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Expected {
    revision: Revision,
    subject_checksum: u32,
    body_checksum: u32,
}

impl Expected {
    fn new(revision: Revision, subject: &Subject, body_checksum: u32) -> Self {
        Expected {
            revision,
            subject_checksum: crc32fast::hash(subject.as_str().as_bytes()),
            body_checksum,
        }
    }

    fn matches(&self, record: &Record) -> bool {
        *self
            == Expected::new(
                record.revision,
                &record.subject,
                crc32fast::hash(&record.body),
            )
    }
}

impl Stream {
    /// Whether a record with its body is the one that the index describes. `None` if the index has
    /// no checksum for it, or is damaged.
    pub(crate) fn matches_index(&self, record: &StoredRecord) -> Option<bool> {
        if !self.has_checksum(record.head.revision) {
            return None;
        }
        let Newest {
            revision, checksum, ..
        } = self.indexed(&record.head.subject).ok()??;
        if revision != record.head.revision {
            return None;
        }
        Some(checksum? == crc32fast::hash(&record.head.body))
    }

    /// The keys whose value is absent or differs from its checksum, in their order. It reads one
    /// file after the other.
    pub(crate) fn keys_with_wrong_values(&self) -> Result<Vec<Subject>, FileError> {
        if !self.config.is_table {
            return Ok(Vec::new());
        }
        let mut wrong = Vec::new();
        let mut expected = Vec::new();
        self.newest.for_each_by_file(|subject, entry| {
            let is_lost = self.records.check(entry.revision).is_err();
            if !is_lost && let Some(checksum) = entry.checksum {
                expected.push(Expected::new(entry.revision, &subject, checksum));
            }
            if expected.len() == KEYS_PER_PASS {
                wrong.extend(self.unmatched(std::mem::take(&mut expected))?);
            }
            Ok(())
        })?;
        wrong.extend(self.unmatched(expected)?);
        self.keys_of(wrong)
    }

    fn unmatched(&self, mut expected: Vec<Expected>) -> Result<Vec<Revision>, FileError> {
        expected.sort_unstable();
        let mut is_matched = vec![false; expected.len()];
        self.records.map.for_each_by_file(|revision, record| {
            if let Ok(index) =
                expected.binary_search_by_key(&revision, |expected| expected.revision)
            {
                is_matched[index] = expected[index].matches(&*record.load(None)?);
            }
            Ok(())
        })?;
        let unmatched = expected
            .iter()
            .zip(is_matched)
            .filter(|(_, is_matched)| !is_matched);
        Ok(unmatched.map(|(expected, _)| expected.revision).collect())
    }

    fn keys_of(&self, mut revisions: Vec<Revision>) -> Result<Vec<Subject>, FileError> {
        let mut keys = Vec::new();
        if revisions.is_empty() {
            return Ok(keys);
        }
        revisions.sort_unstable();
        self.newest.for_each_by_file(|subject, entry| {
            if revisions.binary_search(&entry.revision).is_ok() {
                keys.push(subject);
            }
            Ok(())
        })?;
        keys.sort_unstable();
        Ok(keys)
    }
}
