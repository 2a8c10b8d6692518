//! The directory `records`, with the files of all regions. The machine decides what they contain,
//! and when they are not needed any more.

mod block_cache;
pub(crate) mod in_memory;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, SystemTime};
use std::{fs, thread};

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_patiently;
use hivemind_core::ids::Digest256;
use hivemind_core::storage::{File, FileError, FileId, FileReader, Files, Job, NewFile, Sizes};
use parking_lot::Mutex;

use self::block_cache::BlockCache;
use crate::data_folder;
use crate::disk_budget::{DiskBudget, DiskUse};
use crate::error::OpenError;
use crate::sync_pacer::SyncPacer;

pub(super) const FOLDER: &str = "records";
const JOB_THREAD: &str = "records";
/// The maximum number of files that a process keeps open. Others are opened for each read.
const MAX_OPEN_FILES: usize = 256;

static OPEN_FILES: AtomicUsize = AtomicUsize::new(0);
static NEXT_TEMPORARY: AtomicU64 = AtomicU64::new(0);

fn failed(path: &Path, error: &io::Error) -> FileError {
    FileError::Failed(format!("{}: {error}", path.display()))
}

pub(super) fn run_in_background(job: Job) {
    let job = Arc::new(Mutex::new(Some(job)));
    let run = move || {
        let job = job.lock().take();
        job.into_iter().for_each(|job| job());
    };
    // Not supervised: each job reports its own result.
    if let Err(error) = thread::Builder::new()
        .name(JOB_THREAD.into())
        .spawn(run.clone())
    {
        tracing::debug!(%error, "cannot start a thread; running the file job inline");

        run();
    }
}

/// The files of records in a data directory. Clones are the same.
#[derive(Clone, Debug)]
pub struct RecordFiles(Arc<Folder>);

#[derive(Debug, Default)]
struct Folder {
    path: PathBuf,
    files: Mutex<BTreeMap<FileId, Arc<RecordFile>>>,
    /// Held while a name in the directory changes. The machine never waits for it.
    changing: Mutex<()>,
    /// The data directory is not locked any more, so no name may change.
    is_closed: AtomicBool,
    free_space: AtomicI64,
    budget: DiskBudget,
    damaged: Arc<Mutex<BTreeSet<FileId>>>,
    cache: Arc<Mutex<BlockCache>>,
}

#[derive(Debug)]
struct RecordFile {
    id: FileId,
    path: PathBuf,
    open: Mutex<Option<Arc<fs::File>>>,
    /// See [`File::verified_at`]. It is the modification time of the file, in nanoseconds since
    /// 1970, so it survives a restart.
    verified_at: AtomicU64,
    damaged: Arc<Mutex<BTreeSet<FileId>>>,
    cache: Arc<Mutex<BlockCache>>,
}

impl Folder {
    fn path_of(&self, id: FileId) -> PathBuf {
        self.path.join(format!("{id}-{}", id.bytes))
    }

    fn add(&self, id: FileId) -> Arc<RecordFile> {
        let path = self.path_of(id);
        let found = fs::metadata(&path).ok();
        let verified_at = found
            .as_ref()
            .and_then(|found| found.modified().ok())
            .map_or(0, nanoseconds);
        // The repair verifies such a file first, so a wrong mark does no harm.
        if verified_at == 0
            || found.is_some_and(|found| !found.is_file() || found.len() != id.bytes)
        {
            self.damaged.lock().insert(id);
        } else {
            self.damaged.lock().remove(&id);
        }
        let damaged = Arc::clone(&self.damaged);
        let cache = Arc::clone(&self.cache);
        let file = || {
            Arc::new(RecordFile {
                id,
                path,
                open: Mutex::default(),
                verified_at: verified_at.into(),
                damaged,
                cache,
            })
        };
        Arc::clone(self.files.lock().entry(id).or_insert_with(file))
    }

    fn check_open(&self) -> io::Result<()> {
        if self.is_closed.load(Ordering::Acquire) {
            Err(io::Error::other("the node has stopped"))
        } else {
            Ok(())
        }
    }
}

fn nanoseconds(time: SystemTime) -> u64 {
    time.duration_since(SystemTime::UNIX_EPOCH)
        .map_or(0, |since| since.as_nanos() as u64)
}

pub(super) fn parse_name(name: &str) -> Option<FileId> {
    let (digest, bytes) = name
        .split_once('-')
        .filter(|(digest, _)| digest.len() == 64)?;
    let digest = (0..32)
        .map(|index| u8::from_str_radix(digest.get(2 * index..2 * index + 2)?, 16).ok())
        .collect::<Option<Vec<u8>>>()?;
    Some(FileId {
        digest: Digest256(digest.try_into().ok()?),
        bytes: bytes.parse().ok()?,
    })
}

impl RecordFiles {
    /// Lists the files, and removes unfinished ones. The directory is created with the first file.
    pub(super) fn open(data_folder: &Path, budget: DiskBudget) -> Result<Self, OpenError> {
        let folder = Folder {
            path: data_folder.join(FOLDER),
            free_space: AtomicI64::new(i64::MAX / 2),
            budget,
            ..Folder::default()
        };
        for name in if folder.path.exists() {
            data_folder::file_names(&folder.path)?
        } else {
            Vec::new()
        } {
            if let Some(id) = parse_name(&name) {
                folder.add(id);
            } else if name.ends_with(".tmp") {
                atomic_file::remove(&folder.path.join(&name))
                    .map_err(|error| OpenError::io(&folder.path.join(name), error))?;
            }
        }
        Ok(RecordFiles(Arc::new(folder)))
    }

    /// Jobs that still run have no effect from now on.
    pub(super) fn close(&self) {
        let _changing = self.0.changing.lock();
        self.0.is_closed.store(true, Ordering::Release);
    }

    /// Sets [`Files::room`]. Until the next call, new and deleted files change it.
    #[doc(alias = "free_space")]
    pub fn set_room(&self, bytes: i64) {
        self.0.free_space.store(bytes, Ordering::Relaxed);
    }

    fn remove(&self, id: FileId) {
        let _changing = self.0.changing.lock();
        // A transfer may have created it again.
        if self.0.check_open().is_err() || self.0.files.lock().contains_key(&id) {
            return;
        }
        self.0.damaged.lock().remove(&id);
        match fs::remove_file(self.0.path_of(id)) {
            Ok(()) => {
                _ = self
                    .0
                    .free_space
                    .fetch_add(id.bytes as i64, Ordering::Relaxed)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => {
                tracing::warn!(file = %self.0.path_of(id).display(), %error, "cannot delete a file; the next start tries again")
            }
        }
    }
}

impl Files for RecordFiles {
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>> {
        Some(Arc::clone(self.0.files.lock().get(id)?) as _)
    }

    fn all(&self) -> Vec<Arc<dyn File>> {
        self.0
            .files
            .lock()
            .values()
            .map(|file| Arc::clone(file) as _)
            .collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        let path = self.0.path.join(format!(
            "{}-{}.tmp",
            std::process::id(),
            NEXT_TEMPORARY.fetch_add(1, Ordering::Relaxed)
        ));
        let create = || {
            self.0.check_open()?;
            if !self.0.path.exists() {
                data_folder::create_private(&self.0.path)?;
            }
            fs::OpenOptions::new()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(&path)
        };
        let file = open_patiently(create).map_err(|error| failed(&self.0.path, &error))?;
        Ok(Box::new(TemporaryFile {
            folder: Arc::clone(&self.0),
            path: Some(path),
            file,
            pacer: SyncPacer::default(),
        }))
    }

    fn remove_unused(&self) {
        let unused: Vec<_> = self
            .0
            .files
            .lock()
            .extract_if(.., |_, file| Arc::strong_count(file) == 1)
            .collect();
        if !unused.is_empty() {
            let files = self.clone();
            // The last close frees the blocks, which takes the most time.
            run_in_background(Box::new(move || {
                unused
                    .into_iter()
                    .for_each(|(id, _closed_afterwards)| files.remove(id))
            }));
        }
    }

    fn spawn(&self, job: Job) {
        run_in_background(job);
    }

    fn drop_later(&self, value: Box<dyn Send>) {
        run_in_background(Box::new(move || drop(value)));
    }

    fn room(&self) -> i64 {
        self.0.free_space.load(Ordering::Relaxed)
    }

    fn damaged(&self) -> Vec<FileId> {
        self.0.damaged.lock().iter().copied().collect()
    }

    fn sizes(&self) -> Sizes {
        Sizes::DEFAULT
    }
}

impl RecordFile {
    fn opened(&self) -> io::Result<Arc<fs::File>> {
        let mut open = self.open.lock();
        let file = open.clone().map_or_else(
            || open_patiently(|| fs::File::open(&self.path)).map(Arc::new),
            Ok,
        )?;
        let take_slot = |count: usize| (count < MAX_OPEN_FILES).then_some(count + 1);
        if open.is_none()
            && OPEN_FILES
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, take_slot)
                .is_ok()
        {
            *open = Some(Arc::clone(&file));
        }
        Ok(file)
    }

    fn set_verified_at(&self, nanoseconds: u64) {
        self.verified_at.store(nanoseconds, Ordering::Relaxed);
        // If this fails, only the order of the checks differs after a restart.
        let _ = self.opened().and_then(|file| {
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_nanos(nanoseconds))
        });
    }

    fn close(&self) {
        OPEN_FILES.fetch_sub(self.open.lock().take().is_some().into(), Ordering::Relaxed);
    }
}

impl Drop for RecordFile {
    fn drop(&mut self) {
        self.close();
    }
}

impl File for RecordFile {
    fn id(&self) -> FileId {
        self.id
    }

    fn mark_damaged(&self) {
        // The repair relies on searches failing where the disk does.
        *self.cache.lock() = BlockCache::default();
        if self.damaged.lock().insert(self.id) {
            tracing::warn!(file = %self.path.display(), "a file of records is damaged or unreadable; its repair begins, but check the disk");
            self.set_verified_at(0);
        }
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "it is compared with the times that the file system gives to files"
    )]
    fn mark_verified(&self) {
        self.damaged.lock().remove(&self.id);
        self.set_verified_at(nanoseconds(SystemTime::now()));
    }

    fn verified_at(&self) -> u64 {
        self.verified_at.load(Ordering::Relaxed)
    }

    fn discard(&self) {
        if let Err(error) = fs::OpenOptions::new()
            .write(true)
            .truncate(true)
            .open(&self.path)
        {
            tracing::warn!(file = %self.path.display(), %error, "cannot empty a file of removed records; check the disk");
        }
    }

    fn read_checked(
        &self,
        offset: u64,
        length: usize,
        is_intact: fn(&[u8]) -> bool,
    ) -> Result<Bytes, FileError> {
        if let Some(bytes) = self.cache.lock().get(self.id, offset, length) {
            return Ok(bytes);
        }
        let bytes = Some(self.read(offset, length)?)
            .filter(|bytes| is_intact(bytes))
            .ok_or(FileError::Damaged(self.id))?;
        self.cache.lock().insert(self.id, offset, &bytes);
        Ok(bytes)
    }

    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        let mut bytes = vec![0; length];
        // An open file hides that its name was deleted or replaced. A pass over the whole file must
        // notice that.
        let is_pass =
            offset == 0 && length as u64 >= self.id.bytes.min(FileReader::CHUNK_BYTES as u64);
        if is_pass && !self.path.exists() {
            // It stays open, so that the repair can save its entries.
            return Err(FileError::Damaged(self.id));
        }
        if is_pass || (self.damaged.lock().contains(&self.id) && self.path.exists()) {
            self.close();
        }
        match self
            .opened()
            .and_then(|file| file.read_exact_at(&mut bytes, offset))
        {
            Ok(()) => Ok(bytes.into()),
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof
                ) =>
            {
                Err(FileError::Damaged(self.id))
            }
            Err(error) => Err(failed(&self.path, &error)),
        }
    }
}

struct TemporaryFile {
    folder: Arc<Folder>,
    /// `None` once the file has its name.
    path: Option<PathBuf>,
    file: fs::File,
    pacer: SyncPacer,
}

impl NewFile for TemporaryFile {
    fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.folder
            .budget
            .check(DiskUse::RecordFiles, bytes.len() as u64)
            .map_err(|error| failed(&self.folder.path, &error))?;
        self.folder
            .free_space
            .fetch_sub(bytes.len() as i64, Ordering::Relaxed);
        self.pacer.note_write(bytes.len());
        self.folder
            .check_open()
            .and_then(|()| self.file.write_all(bytes))
            .map_err(|error| failed(&self.folder.path, &error))
    }

    fn pace(&mut self) -> Result<(), FileError> {
        self.pacer
            .pace(&self.file)
            .map_err(|error| failed(&self.folder.path, &error))
    }

    fn finish(mut self: Box<Self>, id: FileId) -> Result<Arc<dyn File>, FileError> {
        let folder = Arc::clone(&self.folder);
        let mut finish = || {
            self.file.sync_all()?;
            let _changing = folder.changing.lock();
            folder.check_open()?;
            self.path
                .iter()
                .try_for_each(|path| fs::rename(path, folder.path_of(id)))?;
            self.path = None;
            let file = folder.add(id);
            file.close();
            atomic_file::sync_folder(&folder.path)
                .and_then(|()| atomic_file::sync_parent(&folder.path))
                .map(|()| file as _)
        };
        finish().map_err(|error| failed(&folder.path, &error))
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        if let Some(path) = &self.path {
            // Otherwise the next start removes it.
            let _ = fs::remove_file(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::storage::FileWriter;

    use super::*;

    fn write(files: &RecordFiles, content: &[u8]) -> Arc<dyn File> {
        let mut writer = FileWriter::new(files).unwrap();
        writer.append(content).unwrap();
        writer.finish(None).unwrap()
    }

    #[test]
    fn only_finished_files_are_there_after_a_crash() {
        let folder = tempfile::tempdir().unwrap();
        let files = RecordFiles::open(folder.path(), DiskBudget::default()).unwrap();
        let id = write(&files, b"finished").id();
        let mut unfinished = FileWriter::new(&files).unwrap();
        unfinished.append(b"unfinished").unwrap();
        files.close();
        let reopened = RecordFiles::open(folder.path(), DiskBudget::default()).unwrap();
        assert!(
            matches!(unfinished.finish(None), Err(FileError::Failed(_))),
            "the former process changes nothing"
        );
        assert_eq!(
            data_folder::file_names(&folder.path().join(FOLDER)).unwrap(),
            [format!("{id}-8")]
        );
        assert_eq!(reopened.get(&id).unwrap().read(2, 3).unwrap(), "nis");
    }

    #[test]
    fn a_changed_cut_or_missing_file_is_damaged_until_a_copy_replaces_it() {
        let folder = tempfile::tempdir().unwrap();
        let files = RecordFiles::open(folder.path(), DiskBudget::default()).unwrap();
        let damages: [fn(&Path) -> io::Result<()>; 3] = [
            |path| fs::write(path, "contenT"),
            |path| fs::write(path, "con"),
            |path| fs::remove_file(path),
        ];
        let file = write(&files, b"content");
        for damage in damages {
            damage(&files.0.path_of(file.id())).unwrap();
            assert_eq!(
                FileReader::new(Arc::clone(&file)).verify(),
                Err(FileError::Damaged(file.id()))
            );
            assert_eq!(files.damaged(), [file.id()]);
            write(&files, b"content");
            assert_eq!(files.damaged(), []);
            assert_eq!(FileReader::new(Arc::clone(&file)).verify(), Ok(()));
            write(&files, b"content");
        }
    }

    #[test]
    fn only_intact_blocks_stay_in_memory_and_a_verification_reads_the_disk() {
        let folder = tempfile::tempdir().unwrap();
        let files = RecordFiles::open(folder.path(), DiskBudget::default()).unwrap();
        let file = write(&files, b"content");
        let read_after_writing = |content| {
            fs::write(files.0.path_of(file.id()), content).unwrap();
            file.read_checked(0, 7, |bytes| bytes == b"content")
        };
        let damage = FileError::Damaged(file.id());
        let intact = Ok(Bytes::from("content"));
        assert_eq!(
            ["CONTENT", "content", "CONTENT"].map(read_after_writing),
            [Err(damage.clone()), intact.clone(), intact]
        );
        assert_eq!(FileReader::new(file).verify(), Err(damage));
    }

    #[test]
    fn a_file_that_was_created_again_is_not_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let files = RecordFiles::open(folder.path(), DiskBudget::default()).unwrap();
        let id = write(&files, b"content").id();
        files.remove(id);
        assert!(files.0.path_of(id).exists());
        files.0.files.lock().clear();
        files.remove(id);
        assert!(!files.0.path_of(id).exists());
    }

    #[test]
    fn a_file_ends_with_the_budget_and_gives_its_room_back() {
        let folder = tempfile::tempdir().unwrap();
        let files = RecordFiles::open(folder.path(), DiskBudget::default()).unwrap();
        let mut file = files.create().unwrap();
        file.append(b"first").unwrap();
        files.0.budget.simulate(1 << 30, 0);
        assert!(matches!(file.append(b"second"), Err(FileError::Failed(_))));
        drop(file);
        assert!(data_folder::file_names(&files.0.path).unwrap().is_empty());
    }
}
