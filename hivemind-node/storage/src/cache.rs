//! The cache: data that a node can rebuild. Each batch of changes is appended to a file, which is
//! rewritten when it has doubled.
//!
//! Layout: `magic (8)`, then one record for each batch:
//! `body length (8, LE) | CRC-32 of the body (4, LE) | body`. The body is a sequence of encoded
//! [`Change`]s.
//!
//! A broken cache never stops a node, and is moved aside. A node that is partitioned cannot fetch
//! the data again, so a spare file has the same content. The cache of a newer version stays as it
//! is, and the node runs without one.
//!
//! While the disk has no space, the content is in memory. The files keep an earlier state, like
//! those of a node that was switched off.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_core::wire::codec;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::disk_budget::{DiskBudget, DiskUse};

const MAGIC: &[u8; 8] = b"hm:cach1";
const LENGTH: usize = 8;
const HEADER: usize = LENGTH + 4;
/// Maximum size of one encoded change, in bytes. The same as the limit for encoding it.
const CHANGE_LIMIT: usize = 64 << 20;
/// A smaller file is never rewritten.
const MIN_REWRITE: u64 = 1 << 20;
/// A new file needs this many bytes of space besides its content.
const MIN_FREE_SPACE: usize = 16 << 10;
/// Extension of a damaged cache, which is kept for analysis until the next one.
const DAMAGED_EXTENSION: &str = "damaged";
/// Extension of the file that replaces a missing or damaged cache.
const SPARE_EXTENSION: &str = "spare";

#[derive(Debug, Error)]
enum CacheError {
    #[error("its content is invalid")]
    Damaged,
    #[error("a newer version of hivemind wrote it")]
    Newer,
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A change of a [`Cache`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Change {
    /// Sets the value of a key, or removes the key if the value is `None`.
    Put(Bytes, Option<Bytes>),
    /// Removes all keys.
    Clear,
}

impl Change {
    fn apply_to(self, entries: &mut Entries) {
        match self {
            Change::Put(key, Some(value)) => drop(entries.insert(key, value)),
            Change::Put(key, None) => drop(entries.remove(&key)),
            Change::Clear => entries.clear(),
        }
    }
}

/// A file of keys and values that the node can get again from others.
#[derive(Debug, Default)]
pub(super) struct Cache {
    path: PathBuf,
    budget: DiskBudget,
    /// The whole content, while the disk has no space for it. Both files are closed then.
    unsaved: Option<Entries>,
    /// `None` if the file could not be created, or after a failure.
    file: Option<CacheFile>,
    /// After a failure it is `None`, and the file keeps an earlier state, like that of a node that
    /// was switched off.
    spare: Option<CacheFile>,
    /// Why the file cannot be written.
    pub(super) failure: Arc<OnceLock<String>>,
}

/// The content of a cache, sorted by key.
type Entries = BTreeMap<Bytes, Bytes>;

impl Cache {
    /// Opens the cache at `path`, and returns its content. If the cache is damaged, moves it aside
    /// and uses the spare.
    pub(super) fn open(path: PathBuf, budget: DiskBudget) -> (Self, Vec<(Bytes, Bytes)>) {
        let mut cache = Cache {
            path: path.clone(),
            budget,
            ..Cache::default()
        };
        let mut entries = match read(&path) {
            Ok(entries) => entries,
            Err(error @ CacheError::Newer) => {
                tracing::warn!(file = %path.display(), %error, "cannot create a cache; running without one");
                let advice = format!("Install that version, or move {} aside", path.display());
                cache.failure.get_or_init(|| format!("{error}. {advice}"));
                return (cache, Vec::new());
            }
            Err(error) => {
                let aside = move_aside(&path);
                tracing::warn!(file = %path.display(), %error, ?aside, "the cache is damaged; moving it aside and rebuilding it");
                Entries::new()
            }
        };
        if !path.exists() {
            entries = read(&path.with_added_extension(SPARE_EXTENSION)).unwrap_or_default();
        }
        let content = entries.clone().into_iter().collect();
        cache.unsaved = Some(entries);
        cache.save_all();
        (cache, content)
    }

    /// Replaces both files with the unsaved content, if the disk has space for that.
    fn save_all(&mut self) {
        let has_space = |bytes: usize| self.budget.check(DiskUse::Cache, 2 * bytes as u64).is_ok();
        let size = |entries: &Entries| {
            entries
                .iter()
                .map(|(key, value)| HEADER + key.len() + value.len())
                .sum::<usize>()
        };
        let Some(entries) = self.unsaved.take_if(|entries| {
            has_space(MIN_FREE_SPACE) && has_space(MIN_FREE_SPACE + size(entries))
        }) else {
            return;
        };
        self.spare = CacheFile::create(&self.path.with_added_extension(SPARE_EXTENSION), &entries).inspect_err(|error| {
tracing::debug!(file = %self.path.display(), %error, "cannot create the spare cache");
}).ok();
        match CacheFile::create(&self.path, &entries) {
            Ok(file) => self.file = Some(file),
            Err(error) => {
                self.failure.get_or_init(|| error.to_string());
                tracing::warn!(file = %self.path.display(), %error, "cannot create a cache; running without one");
            }
        }
    }

    /// Moves the content to memory if the files have no space for a record of this size.
    fn pause_if_disk_is_full(&mut self, bytes: u64) {
        let Some(file) = &self.file else { return };
        let of_rewrite = if file.length + bytes > file.max_length() {
            file.length + bytes
        } else {
            0
        };
        if self
            .budget
            .check(DiskUse::Cache, 2 * bytes + of_rewrite)
            .is_err()
            && let Ok(entries) = read(&self.path)
        {
            self.unsaved = Some(entries);
            self.file = None;
            self.spare = None;
        }
    }

    /// Applies `changes` in order. After a failure the cache is moved aside and ignores further
    /// changes.
    pub(super) fn apply(&mut self, changes: &[Change]) {
        if changes.is_empty() {
            return;
        }
        let record = record(changes);
        self.pause_if_disk_is_full(record.len() as u64);
        let spare_path = self.path.with_added_extension(SPARE_EXTENSION);
        if let Some(spare) = &mut self.spare
            && let Err(error) = spare.append(&spare_path, &record)
        {
            tracing::debug!(file = %spare_path.display(), %error, "cannot write the spare cache");
            self.spare = None;
        }
        // What was cleared must not return. If this fails too, the node still rejects the data of
        // another cluster.
        let clears = changes.iter().any(|change| matches!(change, Change::Clear));
        if self.spare.is_none() && clears {
            fs::remove_file(&spare_path).ok();
        }
        if let Some(entries) = &mut self.unsaved {
            if clears {
                fs::remove_file(&self.path).ok();
            }
            for change in changes {
                change.clone().apply_to(entries);
            }
            return self.save_all();
        }
        let Some(file) = self.file.as_mut() else {
            return;
        };
        if let Err(error) = file.append(&self.path, &record) {
            self.file = None;
            self.failure.get_or_init(|| error.to_string());
            let aside = move_aside(&self.path);
            tracing::warn!(file = %self.path.display(), %error, ?aside, "the cache failed; running without one until the next start");
        }
    }
}

#[derive(Debug)]
struct CacheFile {
    file: File,
    length: u64,
    /// The length of the file when it was created.
    initial_length: u64,
}

impl CacheFile {
    /// Replaces the file at `path` with one that contains only `entries`.
    fn create(path: &Path, entries: &Entries) -> io::Result<Self> {
        let new = atomic_file::Replacement::begin(path)?;
        let mut writer = BufWriter::new(new.file());
        writer.write_all(MAGIC)?;
        let mut length = MAGIC.len() as u64;
        for (key, value) in entries {
            let record = record(&[Change::Put(key.clone(), Some(value.clone()))]);
            writer.write_all(&record)?;
            length += record.len() as u64;
        }
        writer
            .into_inner()
            .map_err(io::IntoInnerError::into_error)?;
        Ok(CacheFile {
            file: new.commit()?,
            length,
            initial_length: length,
        })
    }

    fn append(&mut self, path: &Path, record: &[u8]) -> Result<(), CacheError> {
        self.file.write_all(record)?;
        self.length += record.len() as u64;
        if self.length > self.max_length() {
            *self = CacheFile::create(path, &read(path)?)?;
        }
        Ok(())
    }

    /// A longer file is rewritten.
    fn max_length(&self) -> u64 {
        (2 * self.initial_length).max(MIN_REWRITE)
    }
}

/// Encodes a batch of changes with its length and its checksum.
fn record(changes: &[Change]) -> Vec<u8> {
    let mut record = vec![0; HEADER];
    for change in changes.iter() {
        codec::encode_into(change, &mut record);
    }
    let (header, body) = record.split_at_mut(HEADER);
    header[..LENGTH].copy_from_slice(&(body.len() as u64).to_le_bytes());
    header[LENGTH..].copy_from_slice(&crc32fast::hash(body).to_le_bytes());
    record
}

/// The content of a file in the format of the cache. Empty if it is missing or damaged. `None` if a
/// newer version wrote it.
pub fn read_cache(path: &Path) -> Option<Vec<(Bytes, Bytes)>> {
    match read(path) {
        Err(CacheError::Newer) => None,
        entries => Some(entries.unwrap_or_default().into_iter().collect()),
    }
}

/// Reads all records. Ignores an incomplete last one, which a crash leaves behind.
fn read(path: &Path) -> Result<Entries, CacheError> {
    let mut entries = Entries::new();
    let Some(content) = atomic_file::read(path)? else {
        return Ok(entries);
    };
    // The last character of the magic number is the version.
    if content.starts_with(&MAGIC[..7])
        && content
            .get(7)
            .is_some_and(|version| (MAGIC[7] + 1..=b'9').contains(version))
    {
        return Err(CacheError::Newer);
    }
    let mut rest = content.strip_prefix(MAGIC).ok_or(CacheError::Damaged)?;
    while let Some((length, after)) = rest.split_first_chunk::<LENGTH>()
        && let Some((checksum, after)) = after.split_first_chunk()
        && let Ok(length) = usize::try_from(u64::from_le_bytes(*length))
        && let Some((body, next)) = after.split_at_checked(length)
    {
        if crc32fast::hash(body) != u32::from_le_bytes(*checksum) {
            return Err(CacheError::Damaged);
        }
        apply_record(body, &mut entries)?;
        rest = next;
    }
    Ok(entries)
}

fn apply_record(mut body: &[u8], entries: &mut Entries) -> Result<(), CacheError> {
    while !body.is_empty() {
        let (change, length) =
            codec::decode_prefix::<Change, CHANGE_LIMIT>(body).map_err(|_| CacheError::Damaged)?;
        change.apply_to(entries);
        body = &body[length..];
    }
    Ok(())
}

fn move_aside(path: &Path) -> io::Result<()> {
    fs::rename(path, path.with_added_extension(DAMAGED_EXTENSION))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_caches_is_as_released() {
        let file = [
            &MAGIC[..],
            &record(&[
                put("a", Some("1".to_owned())),
                put("b", None),
                Change::Clear,
            ]),
        ]
        .concat();
        hivemind_types::testing::Format::new("cache", MAGIC[7] - b'0')
            .with::<Change>("Change")
            .with_bytes("file", file)
            .assert_unchanged();
    }

    fn put(key: &'static str, value: Option<String>) -> Change {
        Change::Put(key.into(), value.map(Bytes::from))
    }

    #[test]
    fn a_file_is_rewritten_before_it_is_much_larger_than_its_content() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cache");
        let (mut cache, _) = Cache::open(path.clone(), DiskBudget::default());
        let large = "x".repeat(100 << 10);
        cache.apply(&[put("kept", Some(large.clone()))]);
        for _ in 0..100 {
            cache.apply(&[
                put("changed", Some(large.clone())),
                put("removed", Some(large.clone())),
            ]);
            cache.apply(&[put("removed", None)]);
            assert!(fs::metadata(&path).unwrap().len() < 2 * MIN_REWRITE);
        }
        drop(cache);
        let keys: Vec<Bytes> = Cache::open(path, DiskBudget::default())
            .1
            .into_iter()
            .map(|(key, _)| key)
            .collect();
        assert_eq!(keys, ["changed", "kept"]);
    }

    #[test]
    fn an_interrupted_write_loses_only_its_own_batch() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cache");
        let (mut cache, _) = Cache::open(path.clone(), DiskBudget::default());
        cache.apply(&[put("a", Some("1".to_owned()))]);
        let complete = fs::read(&path).unwrap().len();
        cache.apply(&[put("a", None), put("b", Some("2".to_owned()))]);
        drop(cache);
        let content = fs::read(&path).unwrap();
        for length in complete..content.len() {
            fs::write(&path, &content[..length]).unwrap();
            let (mut cache, entries) = Cache::open(path.clone(), DiskBudget::default());
            assert_eq!(entries, [("a".into(), "1".into())], "{length} bytes");
            cache.apply(&[put("c", Some("3".to_owned()))]);
            drop(cache);
            assert_eq!(Cache::open(path.clone(), DiskBudget::default()).1.len(), 2);
        }
    }

    #[test]
    fn a_cache_on_a_full_disk_keeps_its_earlier_content_for_the_next_start() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cache");
        let (mut cache, _) = Cache::open(path.clone(), DiskBudget::default());
        cache.apply(&[put("a", Some("0".to_owned()))]);
        for file in [&mut cache.file, &mut cache.spare] {
            file.as_mut().unwrap().file = File::options().write(true).open("/dev/full").unwrap();
        }
        cache.apply(&[put("a", Some("1".to_owned()))]);
        cache.apply(&[put("b", Some("2".to_owned()))]);
        assert!(!path.exists());
        assert_eq!(
            Cache::open(path, DiskBudget::default()).1,
            [("a".into(), "0".into())]
        );
    }

    #[test]
    fn a_cache_without_room_keeps_its_file_and_catches_up_without_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cache");
        let budget = DiskBudget::default();
        let (mut cache, _) = Cache::open(path.clone(), budget.clone());
        for (key, free, saved) in [
            ("a", 1 << 20, 1),
            ("b", 0, 1),
            ("c", 0, 1),
            ("d", 1 << 20, 4),
            ("e", 1 << 20, 5),
        ] {
            budget.simulate(1 << 30, free);
            cache.apply(&[put(key, Some("1".to_owned()))]);
            assert_eq!(read(&path).unwrap().len(), saved, "after {key}");
        }
        assert_eq!(cache.failure.get(), None);

        budget.simulate(1 << 30, 0);
        cache.apply(&[Change::Clear]);
        assert_eq!(Cache::open(path, budget).1, []);
    }
}
