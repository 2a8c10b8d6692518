//! The caches on disk: for each table a head, and the newest record of each key.
//!
//! Each save appends the difference to the last one. Former values stay in the database until it is
//! rewritten from the caches in memory.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::regions::{Record, Revision, StreamName, Subject, TableCopy};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_storage::{DiskBudget, DiskUse, read_cache};
use tokio::time::Instant;

use super::database::{Change, Database, DatabaseError, MAX_CHANGE_BYTES};
use super::{CopyPrefixes, TableId};

/// The directory of the database, in the data directory.
const FOLDER: &str = "table-copies";
/// The file in which `f1457315` has the same keys and values.
const FORMER_FILE: &str = "copies";
/// How often the time of the last response is saved if nothing changes, in milliseconds.
const HEAD_INTERVAL_MS: u64 = 60_000;
/// The database is rewritten when it exceeds this multiple of the size of the caches by
/// [`SPARE_BYTES`].
const MAX_GROWTH: u64 = 3;
const SPARE_BYTES: u64 = 8 << 20;
/// A new database takes up to this multiple of the size of the caches.
const REWRITE_GROWTH: u64 = 2;
/// A deletion causes a rewrite, but only this long after the last one. That limits the cost of
/// frequent deletions.
const REWRITE_PAUSE: Duration = Duration::from_secs(5);
/// The pause is longer by this time for each MiB that the last rewrite wrote.
const REWRITE_PAUSE_PER_MIB: Duration = Duration::from_secs(1);
/// A replaced value causes a rewrite after this time.
const REPLACED_STAYS: Duration = Duration::from_mins(10);
/// The time between attempts while writes fail.
const RETRY_DELAY: Duration = Duration::from_secs(60);

/// The region, the table, and the key of a record. Without a key: the head of the table. The
/// removal of a head removes the whole cache.
type StoredKey = (String, StreamName, Option<Subject>);
/// The cluster and the Raft group that the cache is from, up to which revision it is complete, and
/// when a voter responded last.
type Head = (ClusterId, GroupId, Revision, Timestamp);
/// The head of a cache that has only some keys. Earlier versions cannot decode it, so they never
/// take such a cache for the whole table.
type LimitedHead = (Head, CopyPrefixes);

/// A cache at one moment. It shares its memory with later states.
#[derive(Clone, Debug)]
pub(super) struct CopyState {
    pub(super) copy: TableCopy,
    pub(super) group: GroupId,
    pub(super) prefixes: CopyPrefixes,
    /// The last time at which a voter responded.
    pub(super) updated: Timestamp,
    /// Identifies the list of all keys from which the cache continues. Only states with the same
    /// one are compared.
    pub(super) list: u64,
    /// Counts the deletions. Two states do not show otherwise that a key was deleted and written
    /// again.
    pub(super) deletions: u64,
}

pub(super) type CopyStates = BTreeMap<TableId, CopyState>;

/// The caches that outlive a restart. All methods block.
#[derive(Debug)]
pub(super) struct StoredCopies {
    cluster: ClusterId,
    database: Database,
    budget: DiskBudget,
    /// What the database has.
    saved: CopyStates,
    /// `None` while the database has no former values.
    rewrite_at: Option<Instant>,
    /// The earliest time of a rewrite for a deletion, or after a failure.
    pause_end: Instant,
    has_failed: bool,
}

/// How the database must change for one table.
enum Difference<'a> {
    Removed,
    Listed(&'a CopyState),
    Keys(&'a CopyState, Vec<Subject>),
}

impl StoredCopies {
    /// Also returns the caches in a data directory that are from this cluster.
    pub(super) fn open(
        data_folder: &Path,
        budget: DiskBudget,
        cluster: ClusterId,
        now: Instant,
    ) -> (Self, CopyStates) {
        let mut database = Database::new(data_folder.join(FOLDER));
        let mut found = FoundCopies::default();
        let file = data_folder.join(FORMER_FILE);
        let former = read_cache(&file);
        // If `f1457315` has run since, its file is newer than the database.
        if let Some(entries) = former.as_ref().filter(|entries| !entries.is_empty()) {
            for (key, value) in entries {
                found.apply((key.clone(), Some(value.clone())));
            }
        } else if let Err(error) = database.read(|change| found.apply(change)) {
            let folder = database.folder().display();
            tracing::warn!(%folder, %error, "the table caches are damaged; reading them again from the voters");
            database.clear();
            found = FoundCopies::default();
        }
        let states = found.into_states(cluster);
        // The last process may have left former values.
        let rewrite_at = Some(now);
        let mut stored = StoredCopies {
            cluster,
            database,
            budget,
            saved: CopyStates::new(),
            rewrite_at,
            pause_end: now,
            has_failed: false,
        };
        if former.is_some() && file.exists() {
            stored.save(&states, now);
            // If it stays, the next start has older caches, which are still correct.
            let _ = std::fs::remove_file(file);
        }
        (stored, states)
    }

    /// When [`StoredCopies::save`] must be called, also without a change.
    pub(super) fn next_rewrite(&self) -> Option<Instant> {
        self.rewrite_at
    }

    /// Brings the disk to these states. Returns the number of bytes that this took.
    pub(super) fn save(&mut self, states: &CopyStates, now: Instant) -> u64 {
        if self.has_failed && now < self.pause_end {
            return 0;
        }
        let result = match self.append(states, now) {
            Err(DatabaseError::NeedsRewrite) => self.rewrite(states, now),
            result => result,
        };
        let had_failed = std::mem::replace(&mut self.has_failed, result.is_err());
        result.unwrap_or_else(|error| {
            if !had_failed {
                let folder = self.database.folder().display();
                tracing::warn!(%folder, %error, "cannot save the table caches; trying again each minute");
            }
            // The database would keep values that are deleted from now on.
            self.database.clear();
            self.saved.clear();
            self.pause_end = now + RETRY_DELAY;
            self.rewrite_at = Some(self.pause_end);
            0
        })
    }

    /// Saves without waiting for the end of a pause, and releases the database, so that another
    /// node can open it.
    pub(super) fn close(&mut self, states: &CopyStates, now: Instant) {
        self.save(states, now.max(self.pause_end));
        self.database.close();
    }

    fn append(&mut self, states: &CopyStates, now: Instant) -> Result<u64, DatabaseError> {
        let differences = self.differences(states);
        let deadlines = differences
            .iter()
            .filter_map(|(id, difference)| self.rewrite_time(id, difference, now));
        self.rewrite_at = deadlines.chain(self.rewrite_at).min();
        if self.rewrite_at.is_some_and(|at| at <= now) {
            return Err(DatabaseError::NeedsRewrite);
        }
        if differences.is_empty() {
            return Ok(0);
        }
        let size = size_of_all(states);
        // Without free space, former values must give way to a rewrite sooner.
        let has_free_space = self
            .budget
            .check(DiskUse::TableCopies, REWRITE_GROWTH * size)
            .is_ok();
        let max_file_bytes = if has_free_space {
            MAX_GROWTH * size + SPARE_BYTES
        } else {
            self.budget.allowance()
        };
        let changes = differences
            .iter()
            .flat_map(|(id, difference)| difference.changes(self.cluster, id));
        let bytes = self.database.append(changes, max_file_bytes)?;
        for (id, _) in differences {
            match states.get(&id) {
                Some(state) => self.saved.insert(id, state.clone()),
                None => self.saved.remove(&id),
            };
        }
        Ok(bytes)
    }

    fn rewrite(&mut self, states: &CopyStates, now: Instant) -> Result<u64, DatabaseError> {
        self.saved = states.clone();
        self.rewrite_at = None;
        if states.is_empty() {
            self.database.clear();
            return Ok(0);
        }
        self.budget.check_growth(
            DiskUse::TableCopies,
            0,
            REWRITE_GROWTH * size_of_all(states),
        )?;
        let bytes = self.database.rewrite(
            states
                .iter()
                .flat_map(|(id, state)| state.all_changes(self.cluster, id)),
        )?;
        self.pause_end = now + REWRITE_PAUSE + REWRITE_PAUSE_PER_MIB * (bytes >> 20) as u32;
        Ok(bytes)
    }

    fn differences<'a>(&self, states: &'a CopyStates) -> Vec<(TableId, Difference<'a>)> {
        let removed = self.saved.keys().filter(|id| !states.contains_key(id));
        let mut differences: Vec<_> = removed
            .map(|id| (id.clone(), Difference::Removed))
            .collect();
        for (id, state) in states {
            let Some(saved) = self.saved.get(id).filter(|saved| saved.list == state.list) else {
                differences.push((id.clone(), Difference::Listed(state)));
                continue;
            };
            let keys = state.copy.changed_since(&saved.copy);
            if !keys.is_empty() || state.updated.0.abs_diff(saved.updated.0) >= HEAD_INTERVAL_MS {
                differences.push((id.clone(), Difference::Keys(state, keys)));
            }
        }
        differences
    }

    /// When the values that a difference makes obsolete must leave the disk. `None`: there are
    /// none.
    fn rewrite_time(
        &self,
        id: &TableId,
        difference: &Difference<'_>,
        now: Instant,
    ) -> Option<Instant> {
        let saved = self.saved.get(id)?;
        // A new list does not tell which keys were deleted before it.
        let Difference::Keys(state, keys) = difference else {
            return Some(self.pause_end);
        };
        if keys.iter().all(|key| saved.copy.get(key).is_none()) {
            return None;
        }
        // A key that becomes protected disappears without a deletion.
        let is_deleted = state.deletions != saved.deletions
            || keys.iter().any(|key| state.copy.get(key).is_none());
        Some(if is_deleted {
            self.pause_end
        } else {
            now + REPLACED_STAYS
        })
    }
}

fn size_of_all(states: &CopyStates) -> u64 {
    states.values().map(|state| state.copy.bytes()).sum()
}

fn stored_key(id: &TableId, key: Option<&Subject>) -> Bytes {
    codec::encode(&(&*id.region, &id.table, key)).into()
}

/// Saves the record of a key, or removes the key.
fn change(id: &TableId, key: &Subject, record: Option<&Arc<Record>>) -> Change {
    (
        stored_key(id, Some(key)),
        record.map(|record| codec::encode(&**record).into()),
    )
}

impl CopyState {
    fn head(&self, cluster: ClusterId, id: &TableId) -> Change {
        let head: Head = (cluster, self.group, self.copy.revision(), self.updated);
        let encoded = if self.prefixes.is_all() {
            codec::encode(&head)
        } else {
            codec::encode(&(head, &self.prefixes))
        };
        (stored_key(id, None), Some(encoded.into()))
    }

    fn all_changes(&self, cluster: ClusterId, id: &TableId) -> impl Iterator<Item = Change> {
        self.copy
            .records()
            .map(|record| change(id, &record.subject, Some(record)))
            .chain([self.head(cluster, id)])
    }
}

impl Difference<'_> {
    /// Encodes one record at a time, so that no cache is in memory twice.
    fn changes<'a>(
        &'a self,
        cluster: ClusterId,
        id: &'a TableId,
    ) -> Box<dyn Iterator<Item = Change> + 'a> {
        let removal = std::iter::once((stored_key(id, None), None));
        match self {
            Difference::Removed => Box::new(removal),
            Difference::Listed(state) => Box::new(removal.chain(state.all_changes(cluster, id))),
            Difference::Keys(state, keys) => {
                let records = keys.iter().map(|key| change(id, key, state.copy.get(key)));
                Box::new(records.chain([state.head(cluster, id)]))
            }
        }
    }
}

fn decode_head(bytes: &[u8]) -> Option<LimitedHead> {
    let whole =
        codec::decode::<Head, MAX_CHANGE_BYTES>(bytes).map(|head| (head, CopyPrefixes::default()));
    whole
        .or_else(|_| codec::decode::<LimitedHead, MAX_CHANGE_BYTES>(bytes))
        .ok()
}

/// What the stored changes add up to. A cache counts only if it has a head.
#[derive(Default)]
struct FoundCopies {
    heads: BTreeMap<TableId, LimitedHead>,
    records: BTreeMap<TableId, BTreeMap<Subject, Arc<Record>>>,
}

impl FoundCopies {
    fn apply(&mut self, (key, value): Change) {
        // The entries of a newer format have other keys.
        let Ok((region, table, subject)) = codec::decode::<StoredKey, MAX_CHANGE_BYTES>(&key)
        else {
            return;
        };
        let id = TableId {
            region: region.into(),
            table,
        };
        if let Some(subject) = subject {
            let records = self.records.entry(id).or_default();
            match value.and_then(|value| codec::decode::<Record, MAX_CHANGE_BYTES>(&value).ok()) {
                Some(record) => records.insert(subject, Arc::new(record)),
                None => records.remove(&subject),
            };
        } else if let Some(head) = value.and_then(|value| decode_head(&value)) {
            self.heads.insert(id, head);
        } else {
            self.heads.remove(&id);
            self.records.remove(&id);
        }
    }

    fn into_states(mut self, own_cluster: ClusterId) -> CopyStates {
        let mut states = CopyStates::new();
        for (id, ((cluster, group, revision, updated), prefixes)) in self.heads {
            if cluster != own_cluster {
                continue;
            }
            let mut copy = TableCopy::new(id.table.clone());
            for record in self.records.remove(&id).unwrap_or_default().into_values() {
                copy.add(&record);
            }
            copy.set_revision(revision);
            states.insert(
                id,
                CopyState {
                    copy,
                    group,
                    prefixes,
                    updated,
                    list: 0,
                    deletions: 0,
                },
            );
        }
        states
    }
}

#[cfg(test)]
mod tests;
