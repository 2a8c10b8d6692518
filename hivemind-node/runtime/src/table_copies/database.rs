//! A sequence of changes in a database of sled. The first write creates it, and it is deleted if it
//! is damaged.
//!
//! | sled | so this module |
//! |---|---|
//! | puts large pages in files that it deletes late | cuts the changes into small chunks |
//! | keeps the pages of its last 16,000 accesses in memory, whatever the size of its cache | only appends chunks, which touches few pages |
//! | leaves removed values in its file, which never shrinks | can [replace](Database::rewrite) the database with a new one |
//! | can skip a damaged part of its log without an error | ends each write with a checksum of all entries |
//!
//! This is format 2. In format 1, each key has an entry of its own. Both have the same checksum, so
//! version 0.1.1 opens format 2, and removes its entries as unknown ones.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use hivemind_core::regions::MAX_BODY_BYTES;
use hivemind_core::wire::codec;
use hivemind_storage::wait_until_unlocked;
use hivemind_types::caught_panic::catch_panic;
use thiserror::Error;

const FORMAT: u8 = 2;
/// The maximum size of an encoded change.
pub(super) const MAX_CHANGE_BYTES: usize = MAX_BODY_BYTES + (64 << 10);
/// The caches are in memory, so only the start reads from the database.
const CACHE_BYTES: u64 = 256 << 10;
/// The maximum size of a value in sled. Up to about 8,000 of them stay in its memory.
const CHUNK_BYTES: usize = 1 << 10;
const CHUNKS_PER_FLUSH: u64 = 512;
/// Its value is the number of chunks of all complete writes. No key of format 1 starts with its
/// first byte.
const COUNT_KEY: &[u8] = &[0xfe, FORMAT];
const CHECKSUM_KEY: &[u8] = &[0xff];
/// Only in format 1. It is not part of the checksum.
const PROBE_KEY: &[u8] = &[0xff, 0];
/// The file of sled that has the entries.
const SLED_FILE: &str = "db";
/// The extensions of the two other directories that exist during a rewrite.
const NEW: &str = "new";
const OLD: &str = "old";

/// A key with its new value. `None` removes the key.
pub(super) type Change = (Bytes, Option<Bytes>);

#[derive(Debug, Error)]
pub(super) enum DatabaseError {
    #[error("its entries are incomplete, or do not match their checksum")]
    Damaged,
    #[error("it must be rewritten")]
    NeedsRewrite,
    #[error("sled panicked: {0}")]
    Panic(String),
    #[error(transparent)]
    Sled(#[from] sled::Error),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A directory with keys and values that the node can get again from others. All methods block.
#[derive(Debug)]
pub(super) struct Database {
    folder: PathBuf,
    /// Only for a database that this process has created. After some kinds of damage, sled opens
    /// one, and then forgets each write.
    writer: Option<Writer>,
}

impl Database {
    /// Completes or removes a rewrite that a crash has interrupted. Until the first write, sled
    /// takes no memory and no thread.
    pub(super) fn new(folder: PathBuf) -> Self {
        if !folder.exists() {
            // Usually there is none.
            let _ = fs::rename(folder.with_extension(NEW), &folder);
        }
        let database = Database {
            folder,
            writer: None,
        };
        database.remove_remains();
        database
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Passes the changes of all complete writes to `apply`, in their order. After an error, the
    /// caller must discard them.
    pub(super) fn read(&self, apply: impl FnMut(Change)) -> Result<(), DatabaseError> {
        if !self.folder.exists() {
            return Ok(());
        }
        guarded(|| {
            let sled = open_sled(&self.folder)?;
            let found = match sled.get(COUNT_KEY)? {
                Some(count) => read_chunks(&sled, &count, apply)?,
                None => read_first_format(&sled, apply)?,
            };
            let expected = sled
                .get(CHECKSUM_KEY)?
                .map_or(Ok(0), |value| number_in(&value))?;
            if found == expected {
                Ok(())
            } else {
                Err(DatabaseError::Damaged)
            }
        })
    }

    /// Adds all changes, or none. Returns their size in bytes. A power failure can lose them.
    ///
    /// # Errors
    /// [`DatabaseError::NeedsRewrite`] before the first rewrite, after any error, and if the file
    /// exceeds `max_file_bytes`.
    pub(super) fn append(
        &mut self,
        changes: impl Iterator<Item = Change>,
        max_file_bytes: u64,
    ) -> Result<u64, DatabaseError> {
        guarded(|| {
            let mut writer = self.writer.take().ok_or(DatabaseError::NeedsRewrite)?;
            let bytes = writer.write(changes, max_file_bytes)?;
            self.writer = Some(writer);
            Ok(bytes)
        })
    }

    /// Replaces the database with one that has only these changes. Returns their size in bytes. A
    /// crash keeps one of the two.
    pub(super) fn rewrite(
        &mut self,
        changes: impl Iterator<Item = Change>,
    ) -> Result<u64, DatabaseError> {
        self.close();
        let result = guarded(|| {
            let new = self.folder.with_extension(NEW);
            let mut writer = Writer::create(&new)?;
            let bytes = writer.write(changes, u64::MAX)?;
            if self.folder.exists() {
                // Otherwise, a power failure could lose caches that have been on the disk for a
                // long time.
                writer.file.sync_data()?;
                fs::rename(&self.folder, self.folder.with_extension(OLD))?;
            }
            // sled can stay open. It would need its path only for large pages.
            fs::rename(new, &self.folder)?;
            self.writer = Some(writer);
            Ok(bytes)
        });
        self.remove_remains();
        result
    }

    /// Deletes the directory.
    pub(super) fn clear(&mut self) {
        self.close();
        remove(&self.folder);
    }

    /// Releases the directory.
    pub(super) fn close(&mut self) {
        let writer = self.writer.take();
        // sled panics if its last fsync fails.
        let _ = catch_panic(|| drop(writer));
    }

    fn remove_remains(&self) {
        remove(&self.folder.with_extension(NEW));
        remove(&self.folder.with_extension(OLD));
    }
}

/// Appends to a new database.
#[derive(Debug)]
struct Writer {
    sled: sled::Db,
    file: File,
    chunks: u64,
    /// The sum of the checksums of all chunks.
    checksum: u64,
}

impl Writer {
    fn create(folder: &Path) -> Result<Self, DatabaseError> {
        DirBuilder::new().mode(0o700).create(folder)?;
        let sled = open_sled(folder)?;
        let file = File::open(folder.join(SLED_FILE))?;
        let writer = Writer {
            sled,
            file,
            chunks: 0,
            checksum: 0,
        };
        // Without a count, the chunks of an interrupted first write would look like damage.
        writer.commit()?;
        Ok(writer)
    }

    fn write(
        &mut self,
        changes: impl Iterator<Item = Change>,
        max_file_bytes: u64,
    ) -> Result<u64, DatabaseError> {
        let mut waiting = Vec::new();
        let mut bytes = 0;
        for change in changes {
            let encoded = codec::encode(&change);
            assert!(
                encoded.len() <= MAX_CHANGE_BYTES,
                "a change has at most one record"
            );
            bytes += encoded.len() as u64;
            waiting.extend_from_slice(&(encoded.len() as u32).to_le_bytes());
            waiting.extend_from_slice(&encoded);
            let whole = waiting.len() - waiting.len() % CHUNK_BYTES;
            self.add_chunks(&waiting[..whole], max_file_bytes)?;
            waiting.drain(..whole);
        }
        self.add_chunks(&waiting, max_file_bytes)?;
        self.commit()?;
        // This survives the end of the process. It calls `sync_file_range`, and no fsync.
        self.sled.flush()?;
        Ok(bytes)
    }

    fn add_chunks(&mut self, bytes: &[u8], max_file_bytes: u64) -> Result<(), DatabaseError> {
        for chunk in bytes.chunks(CHUNK_BYTES) {
            if self.file.metadata()?.len() > max_file_bytes {
                return Err(DatabaseError::NeedsRewrite);
            }
            let key = chunk_key(self.chunks);
            self.sled.insert(&key, chunk)?;
            self.chunks += 1;
            self.checksum = self.checksum.wrapping_add(checksum_of(&key, chunk));
            // sled has no limit for the buffers that wait for a slow disk.
            if self.chunks.is_multiple_of(CHUNKS_PER_FLUSH) {
                self.sled.flush()?;
            }
        }
        Ok(())
    }

    /// Makes the chunks so far visible to the next start.
    fn commit(&self) -> sled::Result<()> {
        let count = self.chunks.to_le_bytes();
        let checksum = self.checksum.wrapping_add(checksum_of(COUNT_KEY, &count));
        let mut batch = sled::Batch::default();
        batch.insert(COUNT_KEY, &count);
        batch.insert(CHECKSUM_KEY, &checksum.to_le_bytes());
        self.sled.apply_batch(batch)
    }
}

/// Joins the chunks to changes, each of which follows its length. Returns the checksum.
fn read_chunks(
    sled: &sled::Db,
    count: &[u8],
    mut apply: impl FnMut(Change),
) -> Result<u64, DatabaseError> {
    let mut checksum = checksum_of(COUNT_KEY, count);
    let mut waiting = Vec::new();
    // An iterator of sled makes so few accesses that all pages would stay in memory.
    for key in (0..number_in(count)?).map(chunk_key) {
        let chunk = sled.get(&key)?.ok_or(DatabaseError::Damaged)?;
        checksum = checksum.wrapping_add(checksum_of(&key, &chunk));
        waiting.extend_from_slice(&chunk);
        while let Some((length, rest)) = waiting.split_first_chunk()
            && let Some(encoded) = rest.get(..u32::from_le_bytes(*length) as usize)
        {
            apply(
                codec::decode::<Change, MAX_CHANGE_BYTES>(encoded)
                    .map_err(|_| DatabaseError::Damaged)?,
            );
            let end = length.len() + encoded.len();
            waiting.drain(..end);
        }
    }
    if waiting.is_empty() {
        Ok(checksum)
    } else {
        Err(DatabaseError::Damaged)
    }
}

/// Returns the checksum.
fn read_first_format(sled: &sled::Db, mut apply: impl FnMut(Change)) -> Result<u64, DatabaseError> {
    let mut checksum = 0_u64;
    for entry in sled.iter() {
        let (key, value) = entry?;
        if key != CHECKSUM_KEY && key != PROBE_KEY {
            checksum = checksum.wrapping_add(checksum_of(&key, &value));
            apply((
                Bytes::copy_from_slice(&key),
                Some(Bytes::copy_from_slice(&value)),
            ));
        }
    }
    Ok(checksum)
}

fn chunk_key(number: u64) -> Vec<u8> {
    [COUNT_KEY, &number.to_be_bytes()].concat()
}

fn number_in(value: &[u8]) -> Result<u64, DatabaseError> {
    value
        .try_into()
        .map(u64::from_le_bytes)
        .map_err(|_| DatabaseError::Damaged)
}

fn checksum_of(key: &[u8], value: &[u8]) -> u64 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(key);
    hasher.update(value);
    hasher.finalize().into()
}

fn open_sled(folder: &Path) -> sled::Result<sled::Db> {
    // After a restart in the same process, a thread of sled may still have the file.
    wait_until_unlocked(&folder.join(SLED_FILE));
    // The periodic flush would call fsync twice a second, also without a change.
    sled::Config::new()
        .path(folder)
        .cache_capacity(CACHE_BYTES)
        .flush_every_ms(None)
        .open()
}

/// sled panics at some kinds of damage.
fn guarded<T>(call: impl FnOnce() -> Result<T, DatabaseError>) -> Result<T, DatabaseError> {
    catch_panic(call).unwrap_or_else(|message| Err(DatabaseError::Panic(message)))
}

/// Removes a directory, or a file in its place. If it stays, the next rewrite fails, and that is
/// reported.
fn remove(path: &Path) {
    let _ = fs::remove_dir_all(path).or_else(|_| fs::remove_file(path));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn puts(count: usize, value: &str) -> Vec<Change> {
        (0..count)
            .map(|number| {
                (
                    format!("key{number:05}").into(),
                    Some(value.repeat(200).into()),
                )
            })
            .collect()
    }

    fn create(changes: &[Change]) -> (tempfile::TempDir, Database) {
        let parent = tempfile::tempdir().unwrap();
        let mut database = Database::new(parent.path().join("copies"));
        database.rewrite(changes.iter().cloned()).unwrap();
        (parent, database)
    }

    /// What the next start finds.
    fn restart(database: &mut Database) -> Result<Vec<Change>, DatabaseError> {
        database.close();
        let mut changes = Vec::new();
        Database::new(database.folder.clone()).read(|change| changes.push(change))?;
        Ok(changes)
    }

    #[test]
    fn the_encoding_of_the_pieces_of_table_copies_is_as_released() {
        let (_parent, database) = create(&[("a".into(), Some("b".into())), ("c".into(), None)]);
        let entries = database
            .writer
            .as_ref()
            .unwrap()
            .sled
            .iter()
            .map(Result::unwrap);
        let bytes: Vec<u8> = entries
            .flat_map(|(key, value)| [&*key, &*value].concat())
            .collect();
        hivemind_types::testing::Format::new("table-copy-pieces", FORMAT)
            .with_bytes("entries", bytes)
            .assert_unchanged();
    }

    #[test]
    fn changes_of_any_size_return_in_their_order() {
        let sizes = (CHUNK_BYTES - 16..CHUNK_BYTES + 2).chain([0, MAX_BODY_BYTES, 1]);
        let changes: Vec<Change> = sizes
            .map(|size| ("key".into(), Some(vec![7; size].into())))
            .chain([("key".into(), None)])
            .collect();
        let (_parent, mut database) = create(&changes);
        for change in &changes {
            database
                .append([change.clone()].into_iter(), u64::MAX)
                .unwrap();
        }
        assert!(restart(&mut database).unwrap() == [&changes[..], &changes].concat());
    }

    #[test]
    fn a_write_that_exceeds_the_limit_changes_nothing() {
        let (_parent, mut database) = create(&puts(3, "a"));
        for changes in [puts(20_000, "b"), puts(1, "c")] {
            assert!(matches!(
                database.append(changes.into_iter(), 1 << 20),
                Err(DatabaseError::NeedsRewrite)
            ));
        }
        assert_eq!(restart(&mut database).unwrap(), puts(3, "a"));
    }

    #[test]
    fn a_crash_during_a_rewrite_leaves_one_database() {
        for (old_name, new_name, expected) in
            [("", NEW, "old"), (OLD, NEW, "new"), (OLD, "", "new")]
        {
            let (parent, mut old) = create(&puts(3, "old"));
            let (_other, mut new) = create(&puts(3, "new"));
            new.close();
            fs::rename(&old.folder, old.folder.with_extension(old_name)).unwrap();
            fs::rename(&new.folder, old.folder.with_extension(new_name)).unwrap();
            assert_eq!(restart(&mut old).unwrap(), puts(3, expected));
            assert_eq!(fs::read_dir(&parent).unwrap().count(), 1);
        }
    }

    #[test]
    fn a_damaged_database_has_a_former_state_or_none_and_works_again() {
        let (_parent, mut original) = create(&puts(100, "a"));
        original
            .append(puts(100, "b").into_iter(), u64::MAX)
            .unwrap();
        // The second start writes a snapshot of sled.
        let states = [Vec::new(), puts(100, "a"), restart(&mut original).unwrap()];
        let files = fs::read_dir(&original.folder)
            .unwrap()
            .map(|file| file.unwrap().path());
        let files: Vec<PathBuf> = files.filter(|file| file.is_file()).collect();
        assert_eq!(files.len(), 3, "{files:?}");
        let damages: [fn(&mut Vec<u8>, usize); 2] = [
            |bytes, at| bytes[at] ^= 0x55,
            |bytes, at| bytes.truncate(at),
        ];
        let mut refused = 0;
        for (damaged, damage, part) in files
            .iter()
            .flat_map(|file| (0..8).map(move |case| (file, damages[case % 2], case / 2)))
        {
            let parent = tempfile::tempdir().unwrap();
            let mut database = Database::new(parent.path().join("copies"));
            fs::create_dir(&database.folder).unwrap();
            for file in &files {
                let mut bytes = fs::read(file).unwrap();
                if file == damaged {
                    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap();
                    damage(&mut bytes, used * part / 4);
                }
                fs::write(database.folder.join(file.file_name().unwrap()), bytes).unwrap();
            }
            match restart(&mut database) {
                Ok(found) => assert!(states.contains(&found), "part {part} of {damaged:?}"),
                Err(_) => refused += 1,
            }
            database.rewrite(puts(1, "c").into_iter()).unwrap();
            assert_eq!(
                restart(&mut database).unwrap(),
                puts(1, "c"),
                "part {part} of {damaged:?}"
            );
        }
        assert!(refused > 0);
    }

    #[test]
    fn a_lost_or_changed_chunk_is_noticed() {
        for chunk in [None, Some(vec![b'b'; CHUNK_BYTES])] {
            let (_parent, mut database) = create(&puts(1, &"a".repeat(20)));
            database
                .writer
                .as_ref()
                .unwrap()
                .sled
                .fetch_and_update(chunk_key(1), |_| chunk.clone())
                .unwrap();
            assert!(matches!(
                restart(&mut database),
                Err(DatabaseError::Damaged)
            ));
        }
    }

    #[test]
    fn a_reader_of_the_first_format_finds_the_checksum_correct() {
        let (_parent, database) = create(&puts(20, "a"));
        let sled = &database.writer.as_ref().unwrap().sled;
        assert_eq!(
            sled.get(CHECKSUM_KEY).unwrap().unwrap(),
            read_first_format(sled, drop).unwrap().to_le_bytes()
        );
    }
}
