//! When the records of a table end.

use std::ops::Bound::{Excluded, Unbounded};

use hivemind_types::time::Timestamp;

use crate::model::Revision;
use crate::storage::{AnyMap, Body, FileError, Key, Map, Value};

/// The end of a TTL, without the pauses so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct End(u64);

/// The TTLs of the newest records. They are apart from the records, so that a renewal or an
/// election rewrites none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lifetimes {
    pub(super) ends: Map<Revision, End>,
    pub(super) by_end: Map<(End, Revision), Revision>,
    /// The sum of the pauses, in milliseconds.
    pub(super) paused_ms: u64,
}

impl Lifetimes {
    pub(super) fn time(&self, end: End) -> Timestamp {
        Timestamp(end.0.saturating_add(self.paused_ms))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ends.len() == 0
    }

    pub(super) fn end_of(&self, revision: Revision) -> Result<Option<Timestamp>, FileError> {
        Ok(self.ends.get(&revision)?.map(|end| self.time(end)))
    }

    pub(super) fn first_end(&self) -> Result<Option<Timestamp>, FileError> {
        Ok(self.by_end.first()?.map(|((end, _), _)| self.time(end)))
    }

    /// The records that have ended, the first one first.
    pub(super) fn ended(
        &self,
        now: Timestamp,
    ) -> impl Iterator<Item = Result<Revision, FileError>> {
        let all = self.by_end.up_from(Unbounded);
        all.map_while(move |entry| {
            entry
                .map(|((end, revision), _)| (self.time(end) <= now).then_some(revision))
                .transpose()
        })
    }

    /// The TTLs of the records after a revision, in their order.
    pub(super) fn after(
        &self,
        revision: Revision,
    ) -> impl Iterator<Item = Result<(Revision, Timestamp), FileError>> {
        self.ends
            .up_from(Excluded(revision))
            .map(|entry| entry.map(|(revision, end)| (revision, self.time(end))))
    }

    /// The TTLs that one of the two maps can still read. Most come twice.
    pub(super) fn readable(&self) -> impl Iterator<Item = (Revision, Timestamp)> {
        let from_other = self
            .by_end
            .readable()
            .map(|((end, revision), _)| (revision, end));
        self.ends
            .readable()
            .chain(from_other)
            .map(|(revision, end)| (revision, self.time(end)))
    }

    pub(super) fn set(&mut self, revision: Revision, time: Timestamp) -> Result<(), FileError> {
        let end = End(time.0.saturating_sub(self.paused_ms));
        if let Some(former) = self.ends.insert(revision, end)? {
            self.by_end.remove(&(former, revision))?;
        }
        self.by_end.add((end, revision), revision);
        Ok(())
    }

    /// Returns the end that the record had.
    pub(super) fn remove(&mut self, revision: Revision) -> Result<Option<Timestamp>, FileError> {
        let Some(end) = self.ends.remove(&revision)? else {
            return Ok(None);
        };
        self.by_end.remove(&(end, revision))?;
        Ok(Some(self.time(end)))
    }

    pub(super) fn maps(&self) -> [&dyn AnyMap; 2] {
        [&self.ends, &self.by_end]
    }

    pub(super) fn maps_mut(&mut self) -> [&mut dyn AnyMap; 2] {
        [&mut self.ends, &mut self.by_end]
    }
}

impl Key for End {
    const IS_ASCENDING: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0.to_be_bytes());
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        Some(End(u64::from_be_bytes(bytes.try_into().ok()?)))
    }
}

impl Value for End {
    fn write(&self, bytes: &mut Vec<u8>) -> &[u8] {
        Key::write(self, bytes);
        &[]
    }

    fn read(bytes: &[u8], _: Body) -> Option<Self> {
        Key::read(bytes)
    }

    fn memory(&self) -> u64 {
        0
    }
}
