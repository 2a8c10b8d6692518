//! What the simulator asks about a damaged copy. A failed read starts a repair, so it asks a clone that has a copy of the files.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::stored::StoredRecord;
use crate::{Record, RegionState, Revision, StreamName};

impl RegionState {
    /// All records whose blocks are intact, also in the damaged files that a repair has replaced.
    pub fn intact_records(&self) -> impl Iterator<Item = (&StreamName, Arc<Record>)> {
        self.streams.iter().flat_map(|(name, stream)| {
            let missing = &stream.records.missing;
            let is_missing = |revision: &Revision| missing.revisions.contains(*revision);
            let replaced = missing.sources.iter().flat_map(move |source| source.readable::<Revision, StoredRecord>(is_missing));
            stream.records.map.readable().chain(replaced).map(move |(_, record)| (name, record.head.into_arc()))
        })
    }

    /// Whether the region has had this record, and has removed it.
    pub fn has_removed(&self, stream: &StreamName, record: &Record) -> bool {
        record.revision <= self.revision && self.streams.get(stream).is_none_or(|stream| stream.has_kept(record) == Ok(false))
    }

    /// Whether the end of each lifetime is intact. After a renewal, it does not follow from the record.
    pub fn has_intact_lifetimes(&self) -> bool {
        self.streams.values().all(|stream| {
            let intact: BTreeSet<Revision> = stream.lifetimes.readable().map(|(revision, _)| revision).collect();
            intact.len() as u64 == stream.lifetimes.maps()[0].entries()
        })
    }
}
