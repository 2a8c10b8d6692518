//! What the simulator asks about a damaged replica. A failed read starts a repair, so it asks a
//! clone that has a copy of the files.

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
            let replaced = missing
                .sources
                .iter()
                .flat_map(move |source| source.readable::<Revision, StoredRecord>(is_missing));
            stream
                .records
                .map
                .readable()
                .chain(replaced)
                .map(move |(_, record)| (name, record.head.into_arc()))
        })
    }

    /// Whether the region has had this record, and has removed it.
    pub fn has_removed(&self, stream: &StreamName, record: &Record) -> bool {
        record.revision <= self.data.streams.revision()
            && self
                .data
                .streams
                .get(stream)
                .is_none_or(|stream| stream.has_kept(record) == Ok(false))
    }

    /// Changes the body of a record as a bug would: no checksum or count shows it. Returns false if
    /// there is no such body.
    pub fn falsify_record(&mut self, stream: &StreamName, revision: Revision) -> bool {
        let Some(stream) = self.data.streams.uncounted_mut().get_mut(stream) else {
            return false;
        };
        let Ok(Some(stored)) = stream.records.get(revision) else {
            return false;
        };
        let Ok(mut record) = stored.clone().load(None) else {
            return false;
        };
        if record.body.is_empty() {
            return false;
        }
        Arc::make_mut(&mut record).body = record.body.iter().map(|byte| byte ^ 1).collect();
        stream
            .records
            .map
            .insert(
                revision,
                StoredRecord::new(stored.ordinal, record, stored.attributes),
            )
            .is_ok()
    }

    /// Whether the end of each TTL is intact. After a renewal, it does not follow from the record.
    pub fn has_intact_lifetimes(&self) -> bool {
        self.data.streams.values().all(Stream::has_intact_lifetimes)
    }
}
