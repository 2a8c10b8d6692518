//! Files in memory, for tests and simulations.
#![expect(clippy::disallowed_types, reason = "it stands for the disk, which a machine shares with its jobs")]

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

use super::files::{File, FileError, FileId, Files, Job, NewFile, Sizes};

/// Files with [`Sizes::TINY`]. Jobs run only when the owner says so. Clones are the same disk.
#[derive(Clone, Default)]
pub struct MemoryFiles(Arc<Mutex<Content>>);

#[derive(Default)]
struct Content {
    files: BTreeMap<FileId, Arc<MemoryFile>>,
    jobs: VecDeque<Job>,
    capacity: Option<u64>,
}

#[derive(Debug)]
struct MemoryFile {
    id: FileId,
    bytes: Mutex<Bytes>,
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
        let copy =
            |(id, file): (&FileId, &Arc<MemoryFile>)| (*id, Arc::new(MemoryFile { id: *id, bytes: lock(&file.bytes).clone().into() }));
        MemoryFiles(Arc::new(Mutex::new(Content { files: content.files.iter().map(copy).collect(), ..Content::default() })))
    }

    /// Forgets the jobs that wait, as a crash does.
    pub fn drop_jobs(&self) {
        let jobs = std::mem::take(&mut lock(&self.0).jobs);
        drop(jobs);
    }

    /// The size of all files.
    pub fn bytes(&self) -> u64 {
        lock(&self.0).files.keys().map(|id| id.bytes).sum()
    }

    /// Limits the size of all files.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        lock(&self.0).capacity = bytes;
    }

    /// Changes one bit of a file.
    pub fn damage(&self, id: &FileId, offset: u64) {
        if let Some(file) = lock(&self.0).files.get(id) {
            let mut bytes = lock(&file.bytes).to_vec();
            bytes[(offset % id.bytes) as usize] ^= 1;
            *lock(&file.bytes) = bytes.into();
        }
    }

    /// Deletes a file, although it is in use.
    pub fn lose(&self, id: &FileId) {
        if let Some(file) = lock(&self.0).files.remove(id) {
            lock(&file.bytes).clear();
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
        lock(&self.0).files.values().map(|file| Arc::clone(file) as _).collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        Ok(Box::new((self.clone(), Vec::new())))
    }

    fn remove_unused(&self) {
        lock(&self.0).files.retain(|_, file| Arc::strong_count(file) > 1);
    }

    fn spawn(&self, job: Job) {
        lock(&self.0).jobs.push_back(job);
    }

    fn room(&self) -> i64 {
        let used = self.bytes() as i64;
        lock(&self.0).capacity.map_or(i64::MAX, |capacity| capacity as i64 - used)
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
        let (bytes, range) = (lock(&self.bytes), offset as usize..offset as usize + length);
        (range.end <= bytes.len()).then(|| bytes.slice(range)).ok_or(FileError::Damaged(self.id))
    }
}

impl NewFile for (MemoryFiles, Vec<u8>) {
    fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.1.extend_from_slice(bytes);
        if self.0.room() < self.1.len() as i64 { Err(FileError::Failed("the disk is full".into())) } else { Ok(()) }
    }

    fn finish(self: Box<Self>, id: FileId) -> Result<Arc<dyn File>, FileError> {
        let (disk, bytes) = *self;
        let file = Arc::clone(lock(&disk.0).files.entry(id).or_insert_with(|| Arc::new(MemoryFile { id, bytes: Mutex::default() })));
        *lock(&file.bytes) = bytes.into();
        Ok(file)
    }
}
