//! What the simulator asks about a damaged copy. A failed read starts a repair, so it asks a clone that has a copy of the files.

use std::sync::Arc;

use super::state::RegionState;
use crate::model::{Record, Revision, StreamName};
use crate::stream::Stream;
use crate::stream::stored::StoredRecord;

impl RegionState {
    /// All records whose blocks are intact, also in the damaged files that a repair has replaced.
    pub fn intact_records(&self) -> impl Iterator<Item = (&StreamName, Arc<Record>)> {
        self.data.streams.iter().flat_map(|(name, stream)| {
            let missing = &stream.records.missing;
            let is_missing = |revision: &Revision| missing.revisions.contains(*revision);
            let replaced = missing.sources.iter().flat_map(move |source| source.readable::<Revision, StoredRecord>(is_missing));
            stream.records.map.readable().chain(replaced).map(move |(_, record)| (name, record.head.into_arc()))
        })
    }

    /// Whether the region has had this record, and has removed it.
    pub fn has_removed(&self, stream: &StreamName, record: &Record) -> bool {
        record.revision <= self.data.streams.revision()
            && self.data.streams.get(stream).is_none_or(|stream| stream.has_kept(record) == Ok(false))
    }

    /// Whether the end of each lifetime is intact. After a renewal, it does not follow from the record.
    pub fn has_intact_lifetimes(&self) -> bool {
        self.data.streams.values().all(Stream::has_intact_lifetimes)
    }
}
