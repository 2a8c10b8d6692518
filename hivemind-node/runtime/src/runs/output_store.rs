//! Keeps the output of the last commands of this host, one file for each.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use hivemind_core::keys::Hasher;
use hivemind_core::wire::run::{KEPT_OUTPUT_BYTES, MAX_EXCERPT_BYTES, OutputSummary};
use hivemind_core::wire::run_order::{MAX_CHUNK_BYTES, OutputChunk};
use hivemind_storage::internal::{DiskBudget, DiskUse};
use tokio::sync::mpsc;

/// The maximum number of files of commands that have ended.
const MAX_FILES: usize = 256;
/// The maximum size of these files in bytes.
const MAX_BYTES: u64 = 256 << 20;

/// A directory with output. All functions block.
#[derive(Clone, Debug)]
pub(super) struct OutputStore {
    folder: PathBuf,
    budget: DiskBudget,
}

/// What a command has printed.
pub(super) struct Printed {
    pub(super) summary: OutputSummary,
    /// Whether it printed more than the limit.
    pub(super) is_cut: bool,
    /// Why the file is incomplete.
    pub(super) error: Option<io::Error>,
}

impl OutputStore {
    pub(super) fn new(folder: PathBuf, budget: DiskBudget) -> Self {
        OutputStore { folder, budget }
    }

    fn path(&self, nonce: u128) -> PathBuf {
        self.folder.join(format!("{nonce:032x}"))
    }

    /// Writes the output of a command until the channel is closed, or has brought more than `limit`
    /// bytes. A full disk does not stop it.
    pub(super) fn write(
        &self,
        nonce: u128,
        chunks: mpsc::Receiver<Vec<u8>>,
        limit: u64,
    ) -> Printed {
        // If the file stays, the next step reports why it cannot be written.
        let _ = fs::remove_file(self.path(nonce));
        self.append(nonce, chunks, limit)
    }

    /// Like [`OutputStore::write`], but continues the output of a former process.
    pub(super) fn append(
        &self,
        nonce: u128,
        mut chunks: mpsc::Receiver<Vec<u8>>,
        limit: u64,
    ) -> Printed {
        let mut hasher = Hasher::default();
        let mut bytes = 0;
        let mut open = || -> io::Result<File> {
            fs::create_dir_all(&self.folder)?;
            let file = OpenOptions::new()
                .read(true)
                .append(true)
                .create(true)
                .mode(0o600)
                .open(self.path(nonce))?;
            let mut former = (&file).take(limit);
            let mut buffer = [0; 8 << 10];
            while let length @ 1.. = former.read(&mut buffer)? {
                hasher.update(&buffer[..length]);
                bytes += length as u64;
            }
            Ok(file)
        };
        let mut file = open();
        let mut excerpt = Vec::new();
        let mut is_cut = false;
        while !is_cut && let Some(mut chunk) = chunks.blocking_recv() {
            is_cut = chunk.len() as u64 > limit - bytes;
            chunk.truncate((limit - bytes) as usize);
            file = file.and_then(|mut file| {
                self.budget
                    .check_growth(DiskUse::RunOutput, bytes, chunk.len() as u64)?;
                file.write_all(&chunk).map(|()| file)
            });
            hasher.update(&chunk);
            bytes += chunk.len() as u64;
            excerpt.extend_from_slice(&chunk[chunk.len().saturating_sub(MAX_EXCERPT_BYTES)..]);
            excerpt.drain(..excerpt.len().saturating_sub(MAX_EXCERPT_BYTES));
        }
        Printed {
            summary: OutputSummary {
                bytes,
                hash: hasher.digest(),
                excerpt: excerpt.into(),
            },
            is_cut,
            error: file.err(),
        }
    }

    pub(super) fn read(&self, nonce: u128, offset: u64) -> io::Result<OutputChunk> {
        let mut file = File::open(self.path(nonce))?;
        let total = file.metadata()?.len();
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(offset.min(total)))?;
        file.take(total.saturating_sub(offset).min(MAX_CHUNK_BYTES as u64))
            .read_to_end(&mut bytes)?;
        Ok(OutputChunk {
            bytes: bytes.into(),
            total,
        })
    }

    /// The part that the voters can keep.
    pub(super) fn read_end(&self, nonce: u128) -> io::Result<OutputChunk> {
        self.read(
            nonce,
            fs::metadata(self.path(nonce))?
                .len()
                .saturating_sub(KEPT_OUTPUT_BYTES),
        )
    }

    /// Removes the oldest files above the limits, except those of the `running` commands.
    pub(super) fn free_up_space(&self, running: &[u128]) {
        // Each command gets an allowance, and these must not add up.
        let allowance = self.budget.allowance();
        let has_free_space = self.budget.check(DiskUse::RunOutput, allowance).is_ok();
        self.keep_newest(
            MAX_FILES,
            if has_free_space { MAX_BYTES } else { allowance },
            running,
        );
    }

    /// Removes all files, except those of the `running` commands.
    pub(super) fn clear(&self, running: &[u128]) {
        self.keep_newest(0, 0, running);
    }

    fn keep_newest(&self, max_files: usize, max_bytes: u64, running: &[u128]) {
        let running: BTreeSet<PathBuf> = running.iter().map(|nonce| self.path(*nonce)).collect();
        let files = fs::read_dir(&self.folder)
            .into_iter()
            .flatten()
            .flatten()
            .filter(|file| !running.contains(&file.path()));
        let describe = |file: fs::DirEntry| {
            file.metadata()
                .ok()
                .map(|metadata| (metadata.modified().ok(), metadata.len(), file.path()))
        };
        let mut files: Vec<_> = files.filter_map(describe).collect();
        files.sort_unstable();
        let mut total = 0;
        for (count, (_, bytes, path)) in files.into_iter().rev().enumerate() {
            total += bytes;
            // The sender may still read the newest one, however large it is.
            if count >= max_files || (count > 0 && total > max_bytes) {
                // The next command tries again.
                let _ = fs::remove_file(path);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(store: &OutputStore, nonce: u128, chunks: &[&[u8]], limit: u64) -> Printed {
        let (sender, receiver) = mpsc::channel(8);
        chunks
            .iter()
            .for_each(|chunk| sender.try_send(chunk.to_vec()).unwrap());
        drop(sender);
        store.write(nonce, receiver, limit)
    }

    #[test]
    fn output_ends_at_its_limit_and_is_summarized_although_the_disk_fails() {
        let folder = tempfile::tempdir().unwrap();
        let store = OutputStore::new(folder.path().join("output"), DiskBudget::default());
        let printed = write(&store, 1, &[&[b'a'; 300], b"bcd"], 302);
        assert!(printed.is_cut && printed.error.is_none());
        assert!(
            printed.summary.excerpt.len() == MAX_EXCERPT_BYTES
                && printed.summary.excerpt.ends_with(b"abc")
        );
        assert_eq!(
            store.read(1, 299).unwrap(),
            OutputChunk {
                bytes: "abc".into(),
                total: 302
            }
        );
        assert_eq!(store.read(1, u64::MAX).unwrap().bytes, "");
        let failed = write(
            &OutputStore::new("/dev/null/output".into(), DiskBudget::default()),
            1,
            &[&[b'a'; 300], b"bc"],
            302,
        );
        assert!(failed.error.is_some() && !failed.is_cut);
        assert_eq!(failed.summary, printed.summary);
    }

    #[test]
    fn continued_output_has_the_hash_of_the_whole() {
        let folder = tempfile::tempdir().unwrap();
        let store = OutputStore::new(folder.path().into(), DiskBudget::default());
        let whole = write(&store, 1, &[b"before after"], 99).summary;
        write(&store, 1, &[b"before "], 99);
        let (sender, receiver) = mpsc::channel(1);
        sender.try_send(b"after".to_vec()).unwrap();
        drop(sender);
        assert_eq!(store.append(1, receiver, 99).summary.hash, whole.hash);
        assert_eq!(store.read(1, 0).unwrap().bytes, "before after");
    }

    #[test]
    fn old_output_is_removed_but_not_that_of_a_running_command() {
        let folder = tempfile::tempdir().unwrap();
        let store = OutputStore::new(folder.path().into(), DiskBudget::default());
        (0..MAX_FILES as u128 + 10).for_each(|nonce| drop(write(&store, nonce, &[], 1)));
        store.free_up_space(&[0]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), MAX_FILES + 1);
        assert!(store.read(0, 0).is_ok() && store.read(1, 0).is_err());
        store.clear(&[0]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_disk_with_little_room_keeps_the_beginning_of_the_newest_output() {
        let folder = tempfile::tempdir().unwrap();
        let store = OutputStore::new(folder.path().into(), DiskBudget::default());
        store.budget.simulate(1 << 20, 100_000);
        for nonce in [1, 2] {
            let printed = write(&store, nonce, &[&[0; 3_000], &[0; 3_000]], u64::MAX);
            assert_eq!(printed.error.unwrap().kind(), io::ErrorKind::StorageFull);
        }
        store.free_up_space(&[]);
        assert!(store.read(1, 0).is_err());
        assert_eq!(store.read(2, 0).unwrap().total, 3_000);
    }
}
