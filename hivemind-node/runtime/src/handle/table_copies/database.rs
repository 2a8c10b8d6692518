//! Keys and values in a database of sled. It is created with the first change, and deleted if it is damaged.
//!
//! sled can skip a damaged part of its log without an error. So each batch also writes a checksum of all entries.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use hivemind_storage::wait_until_unlocked;
use hivemind_types::caught_panic::catch_panic;
use thiserror::Error;

/// The copies are in memory, so only a change reads from the database.
const CACHE_BYTES: u64 = 256 << 10;
/// sled frees no memory during a batch, and needs many times its size. So more changes than this take several batches.
const BATCH_BYTES: usize = 64 << 10;
/// No encoded key starts with this byte.
const CHECKSUM_KEY: &[u8] = &[0xff];
/// Its value changes at each start. It is not part of the checksum.
const PROBE_KEY: &[u8] = &[0xff, 0];

/// A key with its new value. `None` removes the key.
pub(super) type Change = (Bytes, Option<Bytes>);

#[derive(Debug, Error)]
enum DatabaseError {
    #[error("its entries do not match their checksum")]
    Checksum,
    #[error("it forgets what is written to it")]
    LostWrite,
    #[error("sled panicked: {0}")]
    Panic(String),
    #[error(transparent)]
    Sled(#[from] sled::Error),
}

/// A folder with keys and values that the node can get again from others. All methods block.
#[derive(Debug)]
pub(super) struct Database {
    /// `None` after [`Database::close`], or after a failed write.
    folder: Option<PathBuf>,
    /// `None` while the folder does not exist.
    sled: Option<sled::Db>,
    /// The sum of the checksums of all entries.
    checksum: u64,
}

fn checksum_of(key: &[u8], value: &[u8]) -> u64 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(key);
    hasher.update(value);
    hasher.finalize().into()
}

fn open_sled(folder: &Path) -> sled::Result<sled::Db> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    // After a restart in the same process, a thread of sled may still have the file.
    wait_until_unlocked(&folder.join("db"));
    // The periodic flush would call fsync twice a second, also without a change.
    sled::Config::new().path(folder).cache_capacity(CACHE_BYTES).flush_every_ms(None).open()
}

/// Opens a database that exists. If the header of its last segment is damaged, sled opens it, and forgets each later write at the next start.
/// So this writes a value, and opens the database again.
fn open_and_probe(folder: &Path) -> Result<sled::Db, DatabaseError> {
    let first = open_sled(folder)?;
    let probe = first.update_and_fetch(PROBE_KEY, |former| Some(vec![u8::from(former != Some(&[1]))]))?;
    first.flush()?;
    drop(first);
    let sled = open_sled(folder)?;
    if sled.get(PROBE_KEY)? == probe { Ok(sled) } else { Err(DatabaseError::LostWrite) }
}

/// sled panics at some kinds of damage.
fn guarded<T>(call: impl FnOnce() -> Result<T, DatabaseError>) -> Result<T, DatabaseError> {
    catch_panic(call).unwrap_or_else(|message| Err(DatabaseError::Panic(message)))
}

impl Database {
    /// Returns the entries, sorted by key. If the folder does not exist, this costs no memory and no thread.
    pub(super) fn open(folder: PathBuf) -> (Self, Vec<(Bytes, Bytes)>) {
        let mut database = Database { folder: Some(folder.clone()), sled: None, checksum: 0 };
        if !folder.exists() {
            return (database, Vec::new());
        }
        let entries = guarded(|| database.read(&folder)).unwrap_or_else(|error| {
            tracing::warn!(folder = %folder.display(), %error, "the copies of tables are damaged; reading them again from the voters");
            database.clear();
            Vec::new()
        });
        (database, entries)
    }

    fn read(&mut self, folder: &Path) -> Result<Vec<(Bytes, Bytes)>, DatabaseError> {
        let (sled, mut entries, mut expected) = (self.sled.insert(open_and_probe(folder)?), Vec::new(), sled::IVec::from(&[0; 8]));
        for entry in sled.iter() {
            let (key, value) = entry?;
            if key == CHECKSUM_KEY {
                expected = value;
            } else if key != PROBE_KEY {
                self.checksum = self.checksum.wrapping_add(checksum_of(&key, &value));
                entries.push((Bytes::copy_from_slice(&key), Bytes::copy_from_slice(&value)));
            }
        }
        if expected == self.checksum.to_le_bytes() { Ok(entries) } else { Err(DatabaseError::Checksum) }
    }

    /// Applies changes in their order. A crash keeps the first ones. After a failure, the database is deleted and ignores further changes.
    pub(super) fn apply(&mut self, changes: Vec<Change>) {
        let Some(folder) = self.folder.clone().filter(|_| !changes.is_empty()) else { return };
        if let Err(error) = guarded(|| Ok(self.write(&folder, changes)?)) {
            tracing::warn!(folder = %folder.display(), %error, "cannot save the copies of tables; they are only in memory until the next start");
            self.clear();
            self.close();
        }
    }

    fn write(&mut self, folder: &Path, changes: Vec<Change>) -> sled::Result<()> {
        let sled = match &mut self.sled {
            Some(sled) => sled,
            missing => missing.insert(open_sled(folder)?),
        };
        let mut changes = changes.into_iter().peekable();
        while changes.peek().is_some() {
            let (mut newest, mut bytes) = (BTreeMap::new(), 0);
            while let Some((key, value)) = changes.next_if(|_| bytes < BATCH_BYTES) {
                bytes += key.len() + value.as_ref().map_or(0, Bytes::len);
                newest.insert(key, value);
            }
            let mut batch = sled::Batch::default();
            for (key, value) in newest {
                let former = sled.get(&key)?;
                if former.as_deref() == value.as_deref() {
                    continue;
                }
                let [removed, added] = [former.as_deref(), value.as_deref()].map(|value| value.map_or(0, |value| checksum_of(&key, value)));
                self.checksum = self.checksum.wrapping_sub(removed).wrapping_add(added);
                match value {
                    Some(value) => batch.insert(&*key, &*value),
                    None => batch.remove(&*key),
                }
            }
            batch.insert(CHECKSUM_KEY, &self.checksum.to_le_bytes());
            sled.apply_batch(batch)?;
        }
        // This survives the end of the process. It calls `sync_file_range` and no fsync, so a power failure can lose it.
        sled.flush().map(drop)
    }

    /// Deletes the folder. The next change creates it again.
    pub(super) fn clear(&mut self) {
        self.drop_sled();
        self.checksum = 0;
        // If this fails, the checksum shows at the next start that the folder has other entries.
        let _ = self.folder.as_ref().map(|folder| fs::remove_dir_all(folder).or_else(|_| fs::remove_file(folder)));
    }

    /// Releases the folder. Later changes are ignored.
    pub(super) fn close(&mut self) {
        self.drop_sled();
        self.folder = None;
    }

    fn drop_sled(&mut self) {
        // sled panics if its last fsync fails.
        let _ = catch_panic(|| self.sled = None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(number: usize, value: &str) -> Change {
        (format!("key{number:05}").into(), Some(value.repeat(200).into()))
    }

    /// Opens the database, and closes it again.
    fn entries(folder: &Path) -> Vec<(Bytes, Bytes)> {
        Database::open(folder.to_owned()).1
    }

    #[test]
    fn the_first_change_creates_the_folder() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("copies");
        let (mut database, _) = Database::open(folder.clone());
        database.apply(Vec::new());
        assert!(database.sled.is_none() && !folder.exists());
        database.apply(vec![put(1, "a"), put(2, "a"), put(1, "b"), (put(2, "").0, None)]);
        database.close();
        database.apply(vec![put(3, "too late")]);
        assert_eq!(entries(&folder), [(put(1, "b").0, put(1, "b").1.unwrap())]);
    }

    #[test]
    fn a_change_of_one_key_writes_only_a_small_part_of_the_database() {
        let folder = tempfile::tempdir().unwrap();
        let (mut database, _) = Database::open(folder.path().to_owned());
        database.apply((0..2_000).map(|number| put(number, "a")).collect());
        let before = fs::read(folder.path().join("db")).unwrap();
        database.apply(vec![put(1_000, "b")]);
        let after = fs::read(folder.path().join("db")).unwrap();
        let changed = after.iter().zip(before.iter().chain(std::iter::repeat(&0))).filter(|(new, old)| new != old).count();
        // sled may write a page of 16 entries again, and move one more.
        assert!((200..10_000).contains(&changed), "{changed} of {} bytes", after.len());
    }

    #[test]
    fn a_damaged_database_has_a_former_state_or_none_and_works_again() {
        let parent = tempfile::tempdir().unwrap();
        let original = parent.path().join("original");
        // The second start writes a snapshot of sled.
        let rounds = ["a", "b"].map(|value| (0..100).map(|number| put(number, value)).collect::<Vec<_>>());
        rounds.iter().for_each(|changes| Database::open(original.clone()).0.apply(changes.clone()));
        let files: Vec<PathBuf> = fs::read_dir(&original).unwrap().map(|file| file.unwrap().path()).filter(|file| file.is_file()).collect();
        assert_eq!(files.len(), 3, "{files:?}");
        let damages: [fn(&mut Vec<u8>, usize); 2] = [|bytes, at| bytes[at] ^= 0x55, |bytes, at| bytes.truncate(at)];
        let mut dropped = 0;
        for (damaged, damage, part) in files.iter().flat_map(|file| (0..8).map(move |case| (file, damages[case % 2], case / 2))) {
            let folder = tempfile::tempdir().unwrap();
            for file in &files {
                let mut bytes = fs::read(file).unwrap();
                if file == damaged {
                    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap();
                    damage(&mut bytes, used * part / 4);
                }
                fs::write(folder.path().join(file.file_name().unwrap()), bytes).unwrap();
            }
            let (mut database, found) = Database::open(folder.path().to_owned());
            let found: Vec<Change> = found.into_iter().map(|(key, value)| (key, Some(value))).collect();
            assert!(found.is_empty() || rounds.contains(&found), "part {part} of {damaged:?}");
            dropped += usize::from(found.is_empty());
            database.apply(vec![put(100, "c")]);
            database.close();
            assert_eq!(entries(folder.path()).len(), found.len() + 1, "part {part} of {damaged:?}");
        }
        assert!(dropped > 0);
    }

    #[test]
    fn a_database_that_has_lost_an_entry_is_dropped() {
        let folder = tempfile::tempdir().unwrap();
        let (mut database, _) = Database::open(folder.path().to_owned());
        database.apply(vec![put(1, "a"), put(2, "a")]);
        database.sled.as_ref().unwrap().remove(put(1, "a").0).unwrap();
        database.close();
        assert!(entries(folder.path()).is_empty() && !folder.path().exists());
    }

    #[test]
    fn a_database_that_cannot_be_written_is_given_up() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("copies");
        let (mut database, _) = Database::open(folder.clone());
        fs::create_dir(&folder).unwrap();
        std::os::unix::fs::symlink("/dev/full", folder.join("db")).unwrap();
        database.apply(vec![put(1, "a")]);
        database.apply(vec![put(2, "a")]);
        assert!(!folder.exists());
    }
}
