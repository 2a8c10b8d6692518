//! The files of runs that this host has fetched, in whole or in part.
//!
//! Each run has a folder with its offer and the content. The length of the content is the only state of a download, so it survives a crash.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use hivemind_atomic_file as atomic_file;
use hivemind_core::wire::codec;
use hivemind_core::wire::run::{MAX_REQUEST_BYTES, RunFile};
use hivemind_core::wire::run_order::Order;
use hivemind_records::internal::Piece;
use hivemind_storage::internal::{DiskBudget, DiskUse};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

const OFFER: &str = "offer";
const CONTENT: &str = "content";

/// The files of a node, by the nonces of their runs. Clones are the same.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunFiles(Arc<Mutex<BTreeMap<u128, Arc<LocalFile>>>>);

impl RunFiles {
    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<u128, Arc<LocalFile>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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
    /// Notified when the command has ended on this host.
    pub(crate) ended: Notify,
    folder: PathBuf,
}

impl LocalFile {
    /// `None` if the run has no file.
    pub(crate) fn new(parent: &Path, offer: Order) -> Option<Self> {
        let signed = offer.run.request.spec.file.clone()?;
        let folder = parent.join(format!("{:032x}", offer.run.request.nonce));
        Some(LocalFile { offer, signed, has_turn: AtomicBool::new(false), ended: Notify::new(), folder })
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

    async fn on_disk<T: Send + 'static>(self: &Arc<Self>, work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static) -> io::Result<T> {
        let file = Arc::clone(self);
        spawn_blocking(move || work(&file)).await?
    }

    /// Creates the file if it is missing, and returns its length.
    pub(crate) async fn open(self: &Arc<Self>, budget: DiskBudget) -> io::Result<u64> {
        self.on_disk(move |file| {
            if let Ok(metadata) = fs::metadata(file.path()) {
                return Ok(metadata.len());
            }
            // The command gets a copy. Without room for that, the file would cross the link in vain.
            budget.check(DiskUse::RunFiles, 2 * file.signed.bytes())?;
            DirBuilder::new().recursive(true).mode(0o700).create(&file.folder)?;
            atomic_file::replace(&file.folder.join(OFFER), &codec::encode(&file.offer))?;
            File::create(file.path())?;
            Ok(0)
        })
        .await
    }

    /// Returns the new length.
    pub(crate) async fn append(self: &Arc<Self>, bytes: Bytes, budget: DiskBudget) -> io::Result<u64> {
        self.on_disk(move |file| {
            budget.check(DiskUse::RunFiles, bytes.len() as u64)?;
            let mut content = File::options().append(true).open(file.path())?;
            content.write_all(&bytes)?;
            content.sync_data()?;
            Ok(content.metadata()?.len())
        })
        .await
    }

    /// The next piece. It is empty at the end of what has arrived.
    pub(crate) async fn read(self: &Arc<Self>, offset: u64) -> io::Result<Bytes> {
        self.on_disk(move |file| {
            let mut content = File::open(file.path())?;
            content.seek(SeekFrom::Start(offset))?;
            let mut bytes = Vec::new();
            content.take(Piece::MAX_BYTES).read_to_end(&mut bytes)?;
            Ok(bytes.into())
        })
        .await
    }

    pub(crate) async fn remove(self: &Arc<Self>) {
        // The next start tries again.
        let _ = self.on_disk(|file| fs::remove_dir_all(&file.folder)).await;
    }
}
