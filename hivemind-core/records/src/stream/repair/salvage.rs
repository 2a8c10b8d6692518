//! Ends the loss of records that no voter can read: they come from a backup, or the stream gives
//! them up.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;

use crate::model::{
    Entry, PROTECTED, Record, Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _, Subject,
};
use crate::storage::{FileError, ReadError};
use crate::stream::Stream;
use crate::stream::history::Replaced;
use crate::stream::record_map::Missing;
use crate::stream::stored::{Newest, StoredRecord};

impl Stream {
    /// The subjects whose newest record is lost, by its revision. It reads the whole index.
    pub(crate) fn lost_keys(&self) -> Result<BTreeMap<Revision, Subject>, FileError> {
        let all = self
            .newest_from(Unbounded)
            .map(|entry| entry.map(|(subject, revision)| (revision, subject)));
        all.filter(|entry| {
            entry
                .as_ref()
                .map_or(true, |(revision, _)| self.records.lost.contains(*revision))
        })
        .collect()
    }

    /// Takes those records of a backup that are lost. Returns their number.
    pub(crate) fn restore_lost(&mut self, entries: Vec<Entry>) -> Result<u32, ReadError> {
        let mut wanted = Vec::new();
        for Entry { record, attributes } in entries
            .into_iter()
            .filter(|entry| self.records.lost.contains(entry.record.revision))
        {
            let belongs_here = if self.config.is_table {
                self.is_indexed(&record)?
            } else {
                self.has_kept(&record)?
            };
            if belongs_here {
                wanted.push((record, attributes));
            }
        }
        let count = wanted.len() as u32;
        self.records.lost = self
            .records
            .lost
            .without(&wanted.iter().map(|(record, _)| record.revision).collect());
        self.restore_missing(wanted);
        Ok(count)
    }

    /// Continues without the lost records. It reads the indexes of a table, or all records of a
    /// log. With a `placeholder`, each key whose value is lost stays, and gets that one.
    pub(crate) fn give_up_lost(
        &mut self,
        placeholder: Option<Bytes>,
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<(), ReadError> {
        // Only the number of all missing records is known, so the others must come first.
        if !self.records.missing.revisions.is_subset(&self.records.lost) {
            return Err(ReadError::Missing);
        }
        let keys = self.lost_keys()?;
        let lost = std::mem::take(&mut self.records.lost);
        self.records.missing = Missing::default();
        self.records.remove_present(&lost)?;
        if !self.config.is_table {
            return self.give_up_in_log(&lost, keys.into_values());
        }
        // The last version of each key that must go. The versions of a key have no hole, so no
        // reader falls back to an older one.
        let mut cuts = BTreeMap::new();
        for (revision, key) in keys {
            let entry = self
                .newest
                .get(&key)?
                .expect("the index has listed the key");
            let is_lock =
                entry.attributes.holder.is_some() || self.lifetimes.end_of(revision)?.is_some();
            // Without the key, another client could take a lock that is in use, or read protected
            // keys.
            if is_lock || key.as_str().starts_with(PROTECTED) || placeholder.is_some() {
                self.keep_without_value(
                    key.clone(),
                    entry,
                    placeholder.clone().unwrap_or_default(),
                )?;
            } else {
                self.delete(key.clone(), Arc::from(""), last, now)?;
            }
            cuts.insert(key, revision);
        }
        for version in self.history.entries(Unbounded) {
            let version = version?;
            if lost.contains(version.replaced.revision) {
                let cut = cuts.entry(version.subject).or_default();
                *cut = version.replaced.revision.max(*cut);
            }
        }
        let mut unwanted: Vec<Replaced> = Vec::new();
        for (key, cut) in cuts {
            for version in self.history.versions(&key, Revision(0)) {
                unwanted.extend(Some(version?).filter(|version| version.revision <= cut));
            }
        }
        let removed = self.history.remove(unwanted)?;
        self.remove_versions(&removed)
    }

    /// Gives a lost record another body. Its revision, holder and TTL stay.
    fn keep_without_value(
        &mut self,
        subject: Subject,
        entry: Newest,
        body: Bytes,
    ) -> Result<(), ReadError> {
        let revision = entry.revision;
        // The times of the records must not go back.
        let time = self
            .records
            .map
            .down_from(Excluded(revision))
            .next()
            .transpose()?
            .map_or(Timestamp(0), |(_, before)| before.head.time);
        let expires = self.lifetimes.end_of(revision)?;
        let record = Record {
            revision,
            subject,
            body,
            author: Arc::from(""),
            time,
            expires,
            is_deletion: false,
        };
        self.bytes = self.bytes + record.size() - self.size_of(entry)?;
        let checksum = self
            .has_checksum(revision)
            .then(|| crc32fast::hash(&record.body));
        self.newest.insert(
            record.subject.clone(),
            Newest {
                size: record.size().try_into().ok(),
                checksum,
                ..entry
            },
        )?;
        self.records.map.add(
            revision,
            StoredRecord::new(
                self.ordinal_of_missing(revision),
                Arc::new(record),
                entry.attributes,
            ),
        );
        self.removed_through = self.removed_through.max(revision);
        self.history.forget_before(self.last);
        Ok(())
    }

    /// The sizes of the lost records are unknown, so it counts the others.
    fn give_up_in_log(
        &mut self,
        lost: &RevisionSet,
        subjects: impl Iterator<Item = Subject>,
    ) -> Result<(), ReadError> {
        let mut newest: BTreeMap<Subject, Option<Newest>> =
            subjects.map(|subject| (subject, None)).collect();
        self.bytes = 0;
        for record in self.records.after(Revision(0)) {
            let record = record?;
            self.bytes += record.size();
            if let Some(entry) = newest.get_mut(&record.head.subject) {
                *entry = Some(Newest {
                    revision: record.head.revision,
                    size: record.size().try_into().ok(),
                    attributes: record.attributes,
                    checksum: None,
                });
            }
        }
        for (subject, entry) in newest {
            match entry {
                Some(entry) => self.newest.insert(subject, entry)?,
                None => self.newest.remove(&subject)?,
            };
        }
        self.gaps = self
            .gaps
            .within(self.removed_through.next()..=Revision::MAX);
        self.gaps.add(lost);
        Ok(())
    }
}
