//! The file with the copies: for each table a head, and the newest record of each key.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::regions::{MAX_BODY_BYTES, Record, Revision, StreamName, Subject, TableCopy};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_storage::{Cache, CacheChange};

use super::TableId;

/// The maximum size of an encoded key or value.
const MAX_ENTRY_BYTES: usize = MAX_BODY_BYTES + (64 << 10);

/// The region, the table, and the key of a record. Without a key: the head of the table.
type StoredKey = (String, StreamName, Option<Subject>);
/// The cluster and the Raft group that the copy is from, up to which revision it is complete, and when a voter answered last.
type Head = (ClusterId, GroupId, Revision, Timestamp);

/// The file with the copies, which outlives a restart.
#[derive(Debug)]
pub(super) struct StoredCopies {
    cluster: ClusterId,
    file: Arc<Mutex<Cache>>,
}

fn stored_key(id: &TableId, key: Option<&Subject>) -> Bytes {
    codec::encode(&(&*id.region, &id.table, key)).into()
}

/// Saves a record, or removes a deleted one.
pub(super) fn change(id: &TableId, record: &Record) -> CacheChange {
    let value = (!record.is_deletion).then(|| codec::encode(record).into());
    CacheChange::Put(stored_key(id, Some(&record.subject)), value)
}

/// Removes a copy.
pub(super) fn removal(id: &TableId, copy: &TableCopy) -> Vec<CacheChange> {
    let keys = copy.records().map(|record| Some(&record.subject));
    keys.chain([None]).map(|key| CacheChange::Put(stored_key(id, key), None)).collect()
}

/// Replaces a copy.
pub(super) fn replacement(id: &TableId, former: Option<&TableCopy>, copy: &TableCopy) -> Vec<CacheChange> {
    let former = former.into_iter().flat_map(TableCopy::records);
    let removed = former.filter(|record| copy.get(&record.subject).is_none());
    let removed = removed.map(|record| CacheChange::Put(stored_key(id, Some(&record.subject)), None));
    removed.chain(copy.records().map(|record| change(id, record))).collect()
}

impl StoredCopies {
    /// Opens the file. Returns the copies in it that are from this cluster, with their Raft group and the time of the last answer.
    pub(super) fn open(path: PathBuf, cluster: ClusterId) -> (Self, Vec<(TableId, GroupId, Timestamp, TableCopy)>) {
        let (mut file, entries) = Cache::open(path);
        let (mut heads, mut records) = (BTreeMap::new(), Vec::new());
        let mut unknown = Vec::new();
        for (key, value) in entries {
            let decoded = codec::decode::<StoredKey, MAX_ENTRY_BYTES>(&key);
            match decoded.map(|(region, table, subject)| (TableId { region: region.into(), table }, subject)) {
                Ok((id, None)) => match codec::decode::<Head, MAX_ENTRY_BYTES>(&value) {
                    Ok((found, group, revision, updated)) if found == cluster => drop(heads.insert(id, (group, revision, updated))),
                    _ => unknown.push(key),
                },
                Ok((id, Some(_))) => records.push((id, key, value)),
                Err(_) => unknown.push(key),
            }
        }
        let mut copies: BTreeMap<TableId, TableCopy> = heads.keys().map(|id| (id.clone(), TableCopy::new(id.table.clone()))).collect();
        for (id, key, value) in records {
            match (copies.get_mut(&id), codec::decode::<Record, MAX_ENTRY_BYTES>(&value)) {
                (Some(copy), Ok(record)) => {
                    copy.add(&Arc::new(record));
                }
                _ => unknown.push(key),
            }
        }
        file.apply(&unknown.into_iter().map(|key| CacheChange::Put(key, None)).collect::<Vec<_>>());
        let copies = copies.into_iter().filter_map(|(id, mut copy)| {
            let (group, revision, updated) = *heads.get(&id)?;
            copy.set_revision(revision);
            Some((id, group, updated, copy))
        });
        (StoredCopies { cluster, file: Arc::new(Mutex::new(file)) }, copies.collect())
    }

    /// Saves how far a copy is.
    pub(super) fn head(&self, id: &TableId, group: GroupId, revision: Revision, updated: Timestamp) -> CacheChange {
        let head: Head = (self.cluster, group, revision, updated);
        CacheChange::Put(stored_key(id, None), Some(codec::encode(&head).into()))
    }

    /// Appends changes to the file, in the order in which `take_changes` returns them. An error disables the file until the next start.
    pub(super) async fn save(&self, take_changes: impl FnOnce() -> Vec<CacheChange> + Send + 'static) {
        let file = Arc::clone(&self.file);
        let write = move || {
            let mut file = file.lock().unwrap_or_else(PoisonError::into_inner);
            file.apply(&take_changes());
        };
        // Fails only if the runtime shuts down.
        let _ = tokio::task::spawn_blocking(write).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_table_copies_is_as_released() {
        let format = hivemind_types::testing::Format::new("table-copies", 1_u8);
        format.with::<StoredKey>("Key").with::<Head>("Head").with::<Record>("Record").assert_unchanged();
    }

    const CLUSTER: ClusterId = ClusterId(7);

    fn record(key: &str, revision: u64, body: &'static str) -> Record {
        Record {
            revision: Revision(revision),
            subject: Subject::new(key).unwrap(),
            body: body.into(),
            author: "test".into(),
            time: Timestamp(1),
            expires: None,
            is_deletion: body.is_empty(),
        }
    }

    #[tokio::test]
    async fn a_copy_survives_a_restart_but_not_in_another_cluster() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("copies");
        let id = TableId { region: "global".into(), table: StreamName::new("kv").unwrap() };
        let (stored, copies) = StoredCopies::open(path.clone(), CLUSTER);
        assert!(copies.is_empty());
        let changes = [("a", 1, "1"), ("b", 2, "2"), ("a", 3, "3"), ("b", 4, "")].map(|(key, revision, body)| record(key, revision, body));
        let changes = changes.iter().map(|record| change(&id, record));
        let changes: Vec<_> = changes.chain([stored.head(&id, GroupId(1), Revision(4), Timestamp(9))]).collect();
        stored.save(move || changes).await;
        drop(stored);

        let (stored, copies) = StoredCopies::open(path.clone(), CLUSTER);
        let [(found, GroupId(1), Timestamp(9), copy)] = &copies[..] else { panic!("{copies:?}") };
        assert_eq!((found, copy.revision()), (&id, Revision(4)));
        assert_eq!(copy.records().map(|record| &*record.body).collect::<Vec<_>>(), [b"3"]);
        drop(stored);
        assert!(StoredCopies::open(path.clone(), ClusterId(8)).1.is_empty());
        assert!(StoredCopies::open(path, CLUSTER).1.is_empty(), "the other cluster has removed it");
    }
}
