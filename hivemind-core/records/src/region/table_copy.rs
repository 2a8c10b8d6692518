//! A cache of one table, on a node that is not a voter of the region.

use std::sync::Arc;

use hivemind_types::map_changes::changed_keys;
use hivemind_types::view::View;
use hivemind_types::wire::access::PresentedSecret;
use hivemind_types::wire::grants::Right;

use crate::handlers::queries::Reader;
use crate::model::{
    PROTECTED, ReadStart, Record, Revision, StreamConfig, StreamName, Subject, marked_path,
    path_from_stored,
};
use crate::request::access::AccessRules;
use crate::request::key_rights::{covers, guard};
use crate::request::protection::prefix_meets_path;
use crate::request::{Page, Query, Refusal, Reply};
use crate::state::data::RegionData;
use crate::state::revisions::GENERATION_STEP;
use crate::stream::Stream;
use crate::stream::stored::StoredRecord;

/// The newest record of each key of a table, except for protected keys. It responds to queries like
/// the region itself.
#[derive(Clone, Debug)]
pub struct TableCopy {
    /// A region that has only this table.
    region: RegionData,
    table: StreamName,
}

impl TableCopy {
    /// An empty cache.
    pub fn new(table: StreamName) -> Self {
        // Replaced records are removed at once.
        let config = StreamConfig {
            is_table: true,
            max_age_ms: None,
            max_records: Some(0),
            max_bytes: None,
        };
        let mut stream = Stream::new(config, Revision(0), false);
        stream.begin_key_state();
        let region = RegionData::with_stream(table.clone(), stream);
        TableCopy { region, table }
    }

    /// Adds a record that a reader of the table got. Returns whether the cache has changed: it
    /// ignores a record that it has, and one that is older than the newest of its key. So the
    /// changes since the start of a list can follow the list.
    pub fn add(&mut self, record: &Arc<Record>) -> bool {
        let Some(stream) = self.region.streams.get(&self.table) else {
            return false;
        };
        let is_protected = guard(
            stream.protected().unwrap_or_default(),
            record.subject.as_str(),
        )
        .is_some();
        let is_new = !is_protected
            && self
                .region
                .streams
                .change(&self.table, |stream| Ok(stream.add_to_copy(record)))
                .expect("the copy has its table");
        let is_closed = |path, known: &Record| {
            covers(path, known.subject.as_str()) && !known.subject.as_str().starts_with(PROTECTED)
        };
        // In a list, a few keys come before the one that protects them.
        if let Some(path) = marked_path(record.subject.as_str())
            && is_new
            && !record.is_deletion
            && self.records().any(|known| is_closed(path, known))
        {
            let former = std::mem::replace(self, TableCopy::new(self.table.clone()));
            for known in former.records().filter(|known| !is_closed(path, known)) {
                self.add(known);
            }
        }
        is_new
    }

    /// The cache includes all changes up to this revision. The first call follows a list of all
    /// keys, which has no earlier changes.
    pub fn set_revision(&mut self, revision: Revision) {
        // Only voters know which changes a recovery has undone.
        let is_recovered = revision.0.saturating_sub(self.revision().0) >= GENERATION_STEP;
        if self.revision() == Revision(0) || is_recovered {
            let stream = &mut self.region.streams.uncounted_mut()[&self.table];
            stream.last = stream.last.max(revision);
            stream.removed_through = stream.last;
        }
        self.region.streams.revisions.last = revision;
    }

    /// The cache includes all changes up to this revision.
    pub fn revision(&self) -> Revision {
        self.region.streams.revision()
    }

    /// The size of the records in bytes.
    pub fn bytes(&self) -> u64 {
        self.region.streams.bytes()
    }

    /// The number of keys.
    pub fn len(&self) -> usize {
        self.records().count()
    }

    /// Whether the table has no keys.
    pub fn is_empty(&self) -> bool {
        self.records().next().is_none()
    }

    /// The newest record of a key.
    pub fn get(&self, key: &Subject) -> Option<&Arc<Record>> {
        let (newest, records) = self.region.streams.get(&self.table)?.in_memory();
        records.get(&newest.get(key)?.revision).map(record_of)
    }

    /// The newest record of each key, in the order of the keys.
    pub fn records(&self) -> impl Iterator<Item = &Arc<Record>> {
        let maps = self
            .region
            .streams
            .get(&self.table)
            .into_iter()
            .map(Stream::in_memory);
        maps.flat_map(|(newest, records)| {
            newest
                .values()
                .filter_map(|newest| records.get(&newest.revision).map(record_of))
        })
    }

    /// The keys that were written or deleted since an earlier state of the cache. Fast if the two
    /// share most of their memory.
    pub fn changed_since(&self, earlier: &TableCopy) -> Vec<Subject> {
        let newest = |copy: &TableCopy| {
            copy.region
                .streams
                .get(&copy.table)
                .map(|stream| stream.in_memory().0.clone())
                .unwrap_or_default()
        };
        let old = newest(earlier);
        let new = newest(self);
        changed_keys(&old, &new).cloned().collect()
    }
}

/// Responds to a query about the records of a table, with the permissions that the sender has
/// according to `view`: those of the credential, or of the node. `None`: the cache cannot respond.
/// It lacks replaced records, so it responds to queries for them only if `is_last_resort` says that
/// no voter does.
pub fn answer_from_copy(
    copy: &TableCopy,
    query: &Query,
    (region, view): (&str, &View),
    credential: Option<&PresentedSecret>,
    is_last_resort: bool,
) -> Option<Result<Reply, Refusal>> {
    let (stream, is_waiting) = match query {
        Query::Newest { stream, .. } => (stream, false),
        Query::Records {
            from: ReadStart::Oldest | ReadStart::After(Revision(0)),
            ..
        } if !is_last_resort => return None,
        Query::Records { stream, wait, .. } => (stream, *wait),
        _ => return None,
    };
    if *stream != copy.table {
        return None;
    }
    let rules = AccessRules::of(&view.cluster_state).for_region(region);
    let access = rules.access(view.node, credential)?;
    let prefix = query.key_prefix();
    let mut missing = copy
        .region
        .streams
        .get(stream)?
        .protected()?
        .iter()
        .filter(|path| prefix_meets_path(prefix, path));
    if missing.any(|path| {
        copy.region
            .streams
            .rights(&access, Right::Read, stream)
            .is_ok_and(|rights| rights.reaches(path_from_stored(path)))
    }) {
        return None;
    }
    let answer = Reader::new(&copy.region, &access)
        .answer(&mut query.clone(), is_waiting)
        .expect("a copy has no files")?;
    // A reader that waits for changes gets the missing ones from a voter.
    let has_gap = matches!(answer, Ok(Reply::Page(Page { has_gap: true, .. })));
    (!has_gap || (is_last_resort && !is_waiting)).then_some(answer)
}

fn record_of(stored: &StoredRecord) -> &Arc<Record> {
    stored.head.alone().expect("only logs have chunks")
}
