//! The files of runs that this host has fetched, in whole or in part.
//!
//! Each run has a directory with its offer, the content, and a checksum for each chunk. The chunks
//! before the first wrong checksum are the only state of a download. So a crash and damage have the
//! same remedy, and no other host copies the damage.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_core::keys::hash;
use hivemind_core::wire::codec;
use hivemind_core::wire::run::{MAX_REQUEST_BYTES, RunFile};
use hivemind_core::wire::run_order::Order;
use hivemind_records::Piece;
use hivemind_storage::{DiskBudget, DiskUse};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

const OFFER: &str = "offer";
const CONTENT: &str = "content";
/// For each chunk: its end in the content, and the start of its SHA-256 hash. Both have eight
/// bytes.
const CHECKSUMS: &str = "checksums";
const ENTRY_BYTES: usize = 16;

/// The files of a node, by the nonces of their runs. Clones are the same.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunFiles(Arc<Mutex<BTreeMap<u128, Arc<LocalFile>>>>);

impl RunFiles {
    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<u128, Arc<LocalFile>>> {
        self.0.lock()
    }

    pub(crate) fn get(&self, nonce: u128) -> Option<Arc<LocalFile>> {
        self.lock().get(&nonce).cloned()
    }
}

/// The file of one run.
#[derive(Debug)]
pub(crate) struct LocalFile {
    pub(crate) offer: Order,
    pub(crate) signed: RunFile,
    /// Whether this host fetches the file from the voters for its ship.
    pub(crate) has_turn: AtomicBool,
    /// Notified when the command is about to start on this host.
    pub(crate) starting: Notify,
    /// Notified when the command has ended on this host.
    pub(crate) ended: Notify,
    folder: PathBuf,
}

impl LocalFile {
    /// `None` if the run has no file.
    pub(crate) fn new(parent: &Path, offer: Order) -> Option<Self> {
        let signed = offer.run.request.spec.file.clone()?;
        let folder = parent.join(format!("{:032x}", offer.run.request.nonce));
        Some(LocalFile {
            offer,
            signed,
            has_turn: AtomicBool::new(false),
            starting: Notify::new(),
            ended: Notify::new(),
            folder,
        })
    }

    /// The files from before a restart. It removes those without a readable offer, and blocks.
    pub(crate) fn load_all(parent: &Path) -> Vec<Self> {
        let load = |folder: &Path| {
            let offer = atomic_file::read(&folder.join(OFFER)).ok()??;
            let offer = codec::decode::<Order, { 16 * MAX_REQUEST_BYTES }>(&offer).ok()?;
            LocalFile::new(parent, offer).filter(|file| file.folder == folder)
        };
        let mut files = Vec::new();
        for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
            match load(&entry.path()) {
                Some(file) => files.push(file),
                // The next start tries again.
                None => drop(fs::remove_dir_all(entry.path())),
            }
        }
        files
    }

    pub(crate) fn nonce(&self) -> u128 {
        self.offer.run.request.nonce
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.folder.join(CONTENT)
    }

    async fn on_disk<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let file = Arc::clone(self);
        spawn_blocking(move || work(&file)).await?
    }

    /// Creates the file if it is missing, and cuts it off at the first damage. Returns its length.
    pub(crate) async fn check(self: &Arc<Self>, budget: DiskBudget) -> io::Result<u64> {
        self.on_disk(move |file| {
            if !file.path().exists() {
                // The command gets a copy. Without free space for that, the file would cross the
                // link in vain.
                budget.check(DiskUse::RunFiles, 2 * file.signed.bytes())?;
                DirBuilder::new()
                    .recursive(true)
                    .mode(0o700)
                    .create(&file.folder)?;
                atomic_file::replace(&file.folder.join(OFFER), &codec::encode(&file.offer))?;
            }
            Content::open(&file.folder)?.keep_intact()
        })
        .await
    }

    /// Writes the chunk that follows the first `offset` bytes.
    pub(crate) async fn append(
        self: &Arc<Self>,
        offset: u64,
        bytes: Bytes,
        budget: DiskBudget,
    ) -> io::Result<()> {
        self.on_disk(move |file| {
            budget.check(DiskUse::RunFiles, bytes.len() as u64)?;
            Content::open(&file.folder)?.append(offset, &bytes)
        })
        .await
    }

    /// The next chunk. It is empty at the end of what has arrived intact.
    pub(crate) async fn read(self: &Arc<Self>, offset: u64) -> io::Result<Bytes> {
        self.on_disk(move |file| {
            // This must create nothing, because the directory may just be removed.
            let content = Content {
                bytes: File::open(file.path())?,
                checksums: File::open(file.folder.join(CHECKSUMS))?,
            };
            Ok(content.read(offset).into())
        })
        .await
    }

    pub(crate) async fn remove(self: &Arc<Self>) {
        // The next start tries again.
        let _ = self.on_disk(|file| fs::remove_dir_all(&file.folder)).await;
    }
}

/// The content of a file with its checksums, open for one operation. All functions block.
struct Content {
    bytes: File,
    checksums: File,
}

impl Content {
    fn open(folder: &Path) -> io::Result<Self> {
        let bytes = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(folder.join(CONTENT))?;
        let checksums = File::options()
            .read(true)
            .append(true)
            .create(true)
            .open(folder.join(CHECKSUMS))?;
        Ok(Content { bytes, checksums })
    }

    fn append(mut self, offset: u64, chunk: &[u8]) -> io::Result<()> {
        self.bytes.write_all_at(chunk, offset)?;
        self.bytes.sync_data()?;
        self.checksums.write_all(&entry_of(offset, chunk))?;
        self.checksums.sync_data()
    }

    fn read(self, offset: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        for chunk in self.intact_chunks(offset) {
            if !bytes.is_empty() && (bytes.len() + chunk.len()) as u64 > Piece::MAX_BYTES {
                break;
            }
            bytes.extend(chunk);
        }
        bytes
    }

    /// Returns the length that is left.
    fn keep_intact(self) -> io::Result<u64> {
        let lengths: Vec<u64> = self
            .intact_chunks(0)
            .map(|chunk| chunk.len() as u64)
            .collect();
        let length = lengths.iter().sum();
        self.checksums
            .set_len((lengths.len() * ENTRY_BYTES) as u64)?;
        self.bytes.set_len(length)?;
        Ok(length)
    }

    /// The content from an offset on, up to the first chunk that is damaged or cannot be read.
    fn intact_chunks(&self, mut offset: u64) -> impl Iterator<Item = Vec<u8>> {
        let mut entries = io::BufReader::new(&self.checksums);
        let mut end = 0;
        std::iter::from_fn(move || {
            let mut entry = [0; ENTRY_BYTES];
            let mut start = end;
            while end <= offset {
                entries.read_exact(&mut entry).ok()?;
                start = end;
                end = u64::from_le_bytes(*entry.first_chunk()?);
                if end <= start || end - start > Piece::MAX_BYTES {
                    return None;
                }
            }
            let mut chunk = vec![0; (end - start) as usize];
            self.bytes.read_exact_at(&mut chunk, start).ok()?;
            if entry_of(start, &chunk) != entry {
                return None;
            }
            chunk.drain(..(offset - start) as usize);
            offset = end;
            Some(chunk)
        })
    }
}

fn entry_of(offset: u64, chunk: &[u8]) -> Vec<u8> {
    let end = offset + chunk.len() as u64;
    [&end.to_le_bytes()[..], &hash(&[chunk]).0[..8]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_never_read_and_a_download_continues_before_it() {
        let cases = [
            (CONTENT, 0, 0),
            (CONTENT, 5, 4),
            (CONTENT, 8, 8),
            (CHECKSUMS, 23, 4),
            (CHECKSUMS, 24, 4),
            (CHECKSUMS, 32, 8),
        ];
        for (name, position, intact) in cases {
            let folder = tempfile::tempdir().unwrap();
            let content = || Content::open(folder.path()).unwrap();
            let whole = b"one two three";
            content().append(0, &whole[..4]).unwrap();
            content().append(4, &whole[4..8]).unwrap();
            File::options()
                .write(true)
                .open(folder.path().join(name))
                .unwrap()
                .write_all_at(b"??", position)
                .unwrap();

            assert_eq!(content().read(0), &whole[..intact], "{name} at {position}");
            assert_eq!(content().keep_intact().unwrap(), intact as u64);
            content().append(intact as u64, &whole[intact..]).unwrap();
            assert_eq!(content().read(5), &whole[5..]);
            assert_eq!(fs::read(folder.path().join(CONTENT)).unwrap(), whole);
        }
    }
}
