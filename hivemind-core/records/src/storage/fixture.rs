//! Files in memory, for tests and simulations.
#![expect(
    clippy::disallowed_types,
    reason = "it stands for the disk, which a machine shares with its jobs"
)]

use super::{File, FileError, FileId, Files, Job, NewFile, Sizes};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

/// Files with [`Sizes::TINY`]. Jobs run only when the owner says so. Clones are the same disk.
#[derive(Clone, Default)]
pub struct MemoryFiles(Arc<Mutex<Content>>);

#[derive(Default)]
struct Content {
    files: BTreeMap<FileId, Arc<MemoryFile>>,
    /// The files that [`MemoryFiles::lose`] has deleted.
    lost: Vec<Arc<MemoryFile>>,
    jobs: VecDeque<Job>,
    capacity: Option<u64>,
    /// Counts creations and verifications of files.
    clock: Arc<AtomicU64>,
}

#[derive(Debug)]
struct MemoryFile {
    id: FileId,
    state: Mutex<FileState>,
    clock: Arc<AtomicU64>,
}

#[derive(Clone, Debug, Default)]
struct FileState {
    bytes: Bytes,
    /// The bytes before any fault.
    written: Bytes,
    is_unreadable: bool,
    is_marked_damaged: bool,
    verified_at: u64,
}

impl FileState {
    fn new(bytes: Bytes) -> Self {
        FileState {
            written: bytes.clone(),
            bytes,
            ..FileState::default()
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl MemoryFiles {
    /// The number of jobs that wait.
    pub fn jobs(&self) -> usize {
        lock(&self.0).jobs.len()
    }

    /// Runs the job at this place of the queue, if there is one.
    pub fn run_job(&self, place: usize) {
        let job = lock(&self.0).jobs.remove(place);
        job.into_iter().for_each(|job| job());
    }

    /// Another disk with the same files, as a node finds it after a crash.
    #[must_use]
    pub fn copy(&self) -> Self {
        let content = lock(&self.0);
        let clock = Arc::new(AtomicU64::new(content.clock.load(Ordering::Relaxed)));
        let copy = |file: &MemoryFile| MemoryFile {
            id: file.id,
            state: lock(&file.state).clone().into(),
            clock: Arc::clone(&clock),
        };
        let files = content
            .files
            .iter()
            .map(|(id, file)| (*id, Arc::new(copy(file))))
            .collect();
        MemoryFiles(Arc::new(Mutex::new(Content {
            files,
            clock,
            ..Content::default()
        })))
    }

    /// Whether a read may fail.
    pub fn has_faults(&self) -> bool {
        let content = lock(&self.0);
        let mut states = content.files.values().map(|file| lock(&file.state));
        !content.lost.is_empty()
            || states
                .any(|state| state.is_unreadable || !std::ptr::eq(&*state.bytes, &*state.written))
    }

    /// Another disk with all files as they were written.
    #[must_use]
    pub fn copy_without_faults(&self) -> Self {
        let content = lock(&self.0);
        let mut copy = Content::default();
        for file in content.files.values().chain(&content.lost) {
            let state = FileState::new(lock(&file.state).written.clone()).into();
            copy.files.insert(
                file.id,
                Arc::new(MemoryFile {
                    id: file.id,
                    state,
                    clock: Arc::clone(&copy.clock),
                }),
            );
        }
        MemoryFiles(Arc::new(Mutex::new(copy)))
    }

    /// Forgets the jobs that wait, as a crash does.
    pub fn drop_jobs(&self) {
        let jobs = std::mem::take(&mut lock(&self.0).jobs);
        drop(jobs);
    }

    /// The size of all files.
    pub fn bytes(&self) -> u64 {
        lock(&self.0)
            .files
            .values()
            .map(|file| lock(&file.state).bytes.len() as u64)
            .sum()
    }

    /// Limits the size of all files.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        lock(&self.0).capacity = bytes;
    }

    /// Changes one bit of a file.
    pub fn damage(&self, id: &FileId, offset: u64) {
        if let Some(file) = lock(&self.0).files.get(id) {
            let mut state = lock(&file.state);
            let mut bytes = state.bytes.to_vec();
            if let Some(byte) = bytes.get_mut((offset % id.bytes) as usize) {
                *byte ^= 1;
            }
            state.bytes = bytes.into();
        }
    }

    /// Replaces a part of a file, as a misdirected write does. The file keeps its size.
    pub fn overwrite(&self, id: &FileId, offset: u64, replacement: &[u8]) {
        if let Some(file) = lock(&self.0).files.get(id) {
            let mut state = lock(&file.state);
            let mut bytes = state.bytes.to_vec();
            for (byte, new) in bytes.iter_mut().skip(offset as usize).zip(replacement) {
                *byte = *new;
            }
            state.bytes = bytes.into();
        }
    }

    /// Lets all reads of a file fail, or work again. Its content stays.
    pub fn set_unreadable(&self, id: &FileId, is_unreadable: bool) {
        if let Some(file) = lock(&self.0).files.get(id) {
            lock(&file.state).is_unreadable = is_unreadable;
        }
    }

    /// The bytes of a file, also if its reads fail.
    pub fn content(&self, id: &FileId) -> Option<Bytes> {
        Some(lock(&lock(&self.0).files.get(id)?.state).bytes.clone())
    }

    /// Deletes a file, although it is in use.
    pub fn lose(&self, id: &FileId) {
        let mut content = lock(&self.0);
        if let Some(file) = content.files.remove(id) {
            file.discard();
            content.lost.push(file);
        }
    }
}

impl fmt::Debug for MemoryFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} files", lock(&self.0).files.len())
    }
}

impl Files for MemoryFiles {
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>> {
        Some(Arc::clone(lock(&self.0).files.get(id)?) as _)
    }

    fn all(&self) -> Vec<Arc<dyn File>> {
        lock(&self.0)
            .files
            .values()
            .map(|file| Arc::clone(file) as _)
            .collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        Ok(Box::new(NewMemoryFile {
            disk: self.clone(),
            bytes: Vec::new(),
        }))
    }

    fn remove_unused(&self) {
        lock(&self.0)
            .files
            .retain(|_, file| Arc::strong_count(file) > 1);
    }

    fn spawn(&self, job: Job) {
        lock(&self.0).jobs.push_back(job);
    }

    fn room(&self) -> i64 {
        let capacity = lock(&self.0).capacity;
        capacity.map_or(i64::MAX, |capacity| capacity as i64 - self.bytes() as i64)
    }

    fn damaged(&self) -> Vec<FileId> {
        let content = lock(&self.0);
        let missing = content
            .lost
            .iter()
            .filter(|file| !content.files.contains_key(&file.id));
        content
            .files
            .values()
            .chain(missing)
            .filter(|file| lock(&file.state).is_marked_damaged)
            .map(|file| file.id)
            .collect()
    }

    fn sizes(&self) -> Sizes {
        Sizes::TINY
    }
}

impl File for MemoryFile {
    fn id(&self) -> FileId {
        self.id
    }

    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        let state = lock(&self.state);
        if state.is_unreadable {
            return Err(FileError::Failed("input/output error".into()));
        }
        let range = offset as usize..offset as usize + length;
        (range.end <= state.bytes.len())
            .then(|| state.bytes.slice(range))
            .ok_or(FileError::Damaged(self.id))
    }

    fn mark_damaged(&self) {
        let mut state = lock(&self.state);
        state.is_marked_damaged = true;
        state.verified_at = 0;
    }

    fn mark_verified(&self) {
        let mut state = lock(&self.state);
        state.is_marked_damaged = false;
        state.verified_at = self.clock.fetch_add(1, Ordering::Relaxed) + 1;
    }

    fn verified_at(&self) -> u64 {
        lock(&self.state).verified_at
    }

    fn discard(&self) {
        lock(&self.state).bytes.clear();
    }
}

struct NewMemoryFile {
    disk: MemoryFiles,
    bytes: Vec<u8>,
}

impl NewFile for NewMemoryFile {
    fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.bytes.extend_from_slice(bytes);
        if self.disk.room() < self.bytes.len() as i64 {
            Err(FileError::Failed("the disk is full".into()))
        } else {
            Ok(())
        }
    }

    fn finish(self: Box<Self>, id: FileId) -> Result<Arc<dyn File>, FileError> {
        let NewMemoryFile { disk, bytes } = *self;
        let mut content = lock(&disk.0);
        let clock = Arc::clone(&content.clock);
        let file = Arc::clone(content.files.entry(id).or_insert_with(|| {
            Arc::new(MemoryFile {
                id,
                state: Mutex::default(),
                clock,
            })
        }));
        *lock(&file.state) = FileState::new(bytes.into());
        file.mark_verified();
        Ok(file)
    }
}
