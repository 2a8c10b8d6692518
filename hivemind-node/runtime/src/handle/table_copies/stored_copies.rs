//! The copies on disk: for each table a head, and the newest record of each key.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::regions::{MAX_BODY_BYTES, Record, Revision, StreamName, Subject, TableCopy};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_storage::read_cache;

use super::TableId;
use super::database::{Change, Database};

/// The folder of the database, in the data folder.
const FOLDER: &str = "table-copies";
/// The file in which `f1457315` has the same keys and values.
const FORMER_FILE: &str = "copies";
/// The maximum size of an encoded key or value.
const MAX_ENTRY_BYTES: usize = MAX_BODY_BYTES + (64 << 10);

/// The region, the table, and the key of a record. Without a key: the head of the table.
type StoredKey = (String, StreamName, Option<Subject>);
/// The cluster and the Raft group that the copy is from, up to which revision it is complete, and when a voter answered last.
type Head = (ClusterId, GroupId, Revision, Timestamp);

/// The copies that outlive a restart. A copy counts only if it has a head, so a crash never leaves half a copy.
#[derive(Clone, Debug)]
pub(super) struct StoredCopies {
    cluster: ClusterId,
    database: Arc<Mutex<Database>>,
}

fn stored_key(id: &TableId, key: Option<&Subject>) -> Bytes {
    codec::encode(&(&*id.region, &id.table, key)).into()
}

/// Saves a record, or removes a deleted one.
pub(super) fn change(id: &TableId, record: &Record) -> Change {
    let value = (!record.is_deletion).then(|| codec::encode(record).into());
    (stored_key(id, Some(&record.subject)), value)
}

/// Removes a copy.
pub(super) fn removal(id: &TableId, copy: &TableCopy) -> Vec<Change> {
    let keys = copy.records().map(|record| Some(&record.subject));
    [None].into_iter().chain(keys).map(|key| (stored_key(id, key), None)).collect()
}

/// Replaces a copy. Its [head](StoredCopies::head) must follow.
pub(super) fn replacement(id: &TableId, former: Option<&TableCopy>, copy: &TableCopy) -> Vec<Change> {
    let former = former.into_iter().flat_map(TableCopy::records);
    let removed = former.map(|record| &record.subject).filter(|key| copy.get(key).is_none()).map(Some);
    let removed = [None].into_iter().chain(removed).map(|key| (stored_key(id, key), None));
    removed.chain(copy.records().map(|record| change(id, record))).collect()
}

/// Opens the database. If `f1457315` has run since, its file replaces the content.
fn open_database(data_folder: &Path) -> (Database, Vec<(Bytes, Bytes)>) {
    let (mut database, mut entries) = Database::open(data_folder.join(FOLDER));
    let file = data_folder.join(FORMER_FILE);
    let Some(former) = read_cache(&file) else { return (database, entries) };
    if !former.is_empty() {
        database.clear();
        database.apply(former.iter().map(|(key, value)| (key.clone(), Some(value.clone()))).collect());
        entries = former;
    }
    // Usually it does not exist. If it stays, the next start has older copies, which are still correct.
    let _ = std::fs::remove_file(file);
    (database, entries)
}

impl StoredCopies {
    /// Returns the copies in a data folder that are from this cluster, with their Raft group and the time of the last answer.
    pub(super) fn open(data_folder: &Path, cluster: ClusterId) -> (Self, Vec<(TableId, GroupId, Timestamp, TableCopy)>) {
        let (mut database, entries) = open_database(data_folder);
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
        database.apply(unknown.into_iter().map(|key| (key, None)).collect());
        let copies = copies.into_iter().filter_map(|(id, mut copy)| {
            let (group, revision, updated) = *heads.get(&id)?;
            copy.set_revision(revision);
            Some((id, group, updated, copy))
        });
        (StoredCopies { cluster, database: Arc::new(Mutex::new(database)) }, copies.collect())
    }

    /// Saves how far a copy is.
    pub(super) fn head(&self, id: &TableId, group: GroupId, revision: Revision, updated: Timestamp) -> Change {
        let head: Head = (self.cluster, group, revision, updated);
        (stored_key(id, None), Some(codec::encode(&head).into()))
    }

    /// Writes changes in the order in which `take_changes` returns them. An error disables the database until the next start.
    pub(super) async fn save(&self, take_changes: impl FnOnce() -> Vec<Change> + Send + 'static) {
        self.with_database(|database| database.apply(take_changes())).await;
    }

    /// Releases the database, so that another node can open it.
    pub(super) async fn close(&self) {
        self.with_database(Database::close).await;
    }

    async fn with_database(&self, work: impl FnOnce(&mut Database) + Send + 'static) {
        let database = Arc::clone(&self.database);
        // Fails only if the runtime shuts down.
        let _ = tokio::task::spawn_blocking(move || work(&mut database.lock().unwrap_or_else(PoisonError::into_inner))).await;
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
        let path = folder.path();
        let id = TableId { region: "global".into(), table: StreamName::new("kv").unwrap() };
        let (stored, copies) = StoredCopies::open(path, CLUSTER);
        assert!(copies.is_empty());
        let changes = [("a", 1, "1"), ("b", 2, "2"), ("a", 3, "3"), ("b", 4, "")].map(|(key, revision, body)| record(key, revision, body));
        let changes = changes.iter().map(|record| change(&id, record));
        let changes: Vec<_> = changes.chain([stored.head(&id, GroupId(1), Revision(4), Timestamp(9))]).collect();
        stored.save(move || changes).await;
        drop(stored);

        let (stored, copies) = StoredCopies::open(path, CLUSTER);
        let [(found, GroupId(1), Timestamp(9), copy)] = &copies[..] else { panic!("{copies:?}") };
        assert_eq!((found, copy.revision()), (&id, Revision(4)));
        assert_eq!(copy.records().map(|record| &*record.body).collect::<Vec<_>>(), [b"3"]);
        drop(stored);
        assert!(StoredCopies::open(path, ClusterId(8)).1.is_empty());
        assert!(StoredCopies::open(path, CLUSTER).1.is_empty(), "the other cluster has removed it");
    }

    #[test]
    fn the_file_of_the_last_release_replaces_the_database_once() {
        let folder = tempfile::tempdir().unwrap();
        let (key, value) = (Bytes::from("key"), Bytes::from("from the file"));
        open_database(folder.path()).0.apply(vec![("older".into(), Some("from the database".into()))]);
        let batch = codec::encode(&(0_u32, &key, Some(&value)));
        let file = [&b"hm:cach1"[..], &(batch.len() as u64).to_le_bytes(), &crc32fast::hash(&batch).to_le_bytes(), &batch].concat();
        std::fs::write(folder.path().join(FORMER_FILE), file).unwrap();
        for _start in 0..2 {
            assert_eq!(open_database(folder.path()).1, [(key.clone(), value.clone())]);
            assert!(!folder.path().join(FORMER_FILE).exists());
        }
    }
}
