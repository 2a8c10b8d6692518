//! Keeps the output of the last commands of this host, one file for each.
//!
//! A file only grows, so that its offsets stay valid for those who follow it. Near the limit, the
//! newest bytes wait in memory until the command has ended, and push the older ones out.

use std::collections::{BTreeSet, VecDeque};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use hivemind_core::keys::Hasher;
use hivemind_core::wire::run::{KEPT_OUTPUT_BYTES, MAX_EXCERPT_BYTES, OutputSummary};
use hivemind_core::wire::run_order::{MAX_CHUNK_BYTES, OutputChunk};
use hivemind_storage::{DiskBudget, DiskUse};
use tokio::sync::mpsc;

/// The maximum number of files of commands that have ended.
const MAX_FILES: usize = 256;
/// The maximum size of these files in bytes.
const MAX_BYTES: u64 = 256 << 20;
/// The part of the limit that is reserved for the end of the output, in bytes, unless that is more
/// than half of it.
const MAX_END_BYTES: u64 = 1 << 20;
/// Takes the place of the output that is left out.
const GAP: &[u8] =
    b"\n[hivemind: the output is truncated here; its end follows when the command ends]\n";

/// A directory with output. All functions block.
#[derive(Clone, Debug)]
pub(super) struct OutputStore {
    folder: PathBuf,
    budget: DiskBudget,
}

/// What a command has printed.
pub(super) struct Printed {
    pub(super) summary: OutputSummary,
    /// The number of bytes beyond the limit, which are not stored.
    pub(super) left_out: u64,
    /// Why the file is incomplete.
    pub(super) error: Option<io::Error>,
}

/// The file of a command. It also counts the bytes that a full disk has refused.
struct OutputFile<'a> {
    file: io::Result<File>,
    budget: &'a DiskBudget,
    hasher: Hasher,
    bytes: u64,
}

impl OutputFile<'_> {
    fn write(&mut self, part: &[u8]) {
        if let Ok(file) = &mut self.file
            && !part.is_empty()
            && let Err(error) = self
                .budget
                .check_growth(DiskUse::RunOutput, self.bytes, part.len() as u64)
                .and_then(|()| file.write_all(part))
        {
            self.file = Err(error);
        }
        self.hasher.update(part);
        self.bytes += part.len() as u64;
    }
}

impl OutputStore {
    pub(super) fn new(folder: PathBuf, budget: DiskBudget) -> Self {
        OutputStore { folder, budget }
    }

    fn path(&self, nonce: u128) -> PathBuf {
        self.folder.join(format!("{nonce:032x}"))
    }

    /// Writes the output of a command until the channel is closed. Of more than `limit` bytes, it
    /// leaves out the middle. A full disk does not stop it.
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
        let max_end = MAX_END_BYTES.min(limit / 2);
        let max_beginning = limit - max_end;
        let mut file = self.open(nonce);
        // The former process has lost the end that it had in memory.
        if file.bytes > 0 && file.bytes >= max_beginning {
            file.write(GAP);
        }
        let mut end = VecDeque::new();
        let mut left_out = 0;
        let mut excerpt = Vec::new();
        while let Some(chunk) = chunks.blocking_recv() {
            let free = max_beginning.saturating_sub(file.bytes);
            let (beginning, rest) = chunk.split_at(free.min(chunk.len() as u64) as usize);
            file.write(beginning);
            end.extend(rest);
            let excess = end.len().saturating_sub(max_end as usize);
            if excess > 0 && left_out == 0 {
                file.write(GAP);
            }
            end.drain(..excess);
            left_out += excess as u64;
            excerpt.extend_from_slice(&chunk[chunk.len().saturating_sub(MAX_EXCERPT_BYTES)..]);
            excerpt.drain(..excerpt.len().saturating_sub(MAX_EXCERPT_BYTES));
        }
        file.write(end.make_contiguous());
        Printed {
            summary: OutputSummary {
                bytes: file.bytes,
                hash: file.hasher.digest(),
                excerpt: excerpt.into(),
            },
            left_out,
            error: file.file.err(),
        }
    }

    /// Opens a file for appending, and hashes what it has.
    fn open(&self, nonce: u128) -> OutputFile<'_> {
        let mut hasher = Hasher::default();
        let mut bytes = 0;
        let mut open = || -> io::Result<File> {
            fs::create_dir_all(&self.folder)?;
            let mut file = OpenOptions::new()
                .read(true)
                .append(true)
                .create(true)
                .mode(0o600)
                .open(self.path(nonce))?;
            let mut buffer = [0; 8 << 10];
            while let length @ 1.. = file.read(&mut buffer)? {
                hasher.update(&buffer[..length]);
                bytes += length as u64;
            }
            Ok(file)
        };
        OutputFile {
            file: open(),
            budget: &self.budget,
            hasher,
            bytes,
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
    fn only_output_beyond_the_limit_loses_its_middle() {
        let folder = tempfile::tempdir().unwrap();
        let store = OutputStore::new(folder.path().join("output"), DiskBudget::default());
        let chunks: [&[u8]; 3] = [b"abc", b"defgh", b"ij"];
        for (limit, left_out, stored) in [
            (10, 0, b"abcdefghij".to_vec()),
            (9, 1, [b"abcde", GAP, b"ghij"].concat()),
            (2, 8, [b"a", GAP, b"j"].concat()),
            (0, 10, GAP.to_vec()),
        ] {
            let printed = write(&store, 1, &chunks, limit);
            assert_eq!(store.read(1, 0).unwrap().bytes, stored);
            assert_eq!(
                (printed.left_out, printed.summary.bytes),
                (left_out, stored.len() as u64)
            );
            assert_eq!(printed.summary.hash, hivemind_core::keys::hash(&[&stored]));
        }
        assert_eq!(store.read(1, u64::MAX).unwrap().bytes, "");
    }

    #[test]
    fn output_is_summarized_although_the_disk_fails() {
        let folder = tempfile::tempdir().unwrap();
        let [stored, failed] = [folder.path().into(), "/dev/null/output".into()].map(|folder| {
            let store = OutputStore::new(folder, DiskBudget::default());
            write(&store, 1, &[&[b'a'; 300], b"bc"], 302)
        });
        assert!(stored.error.is_none() && failed.error.is_some());
        assert_eq!(failed.summary, stored.summary);
        let excerpt = &failed.summary.excerpt;
        assert!(excerpt.len() == MAX_EXCERPT_BYTES && excerpt.ends_with(b"abc"));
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
