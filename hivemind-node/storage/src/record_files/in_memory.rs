//! The files of records on a node without a data directory. It needs them to follow a leader that
//! has some.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::storage::{File, FileError, FileId, Files, Job, NewFile, Sizes};
use parking_lot::Mutex;

use super::run_in_background;

#[derive(Clone, Debug, Default)]
pub(crate) struct FilesInMemory(Arc<Mutex<BTreeMap<FileId, Arc<dyn File>>>>);

#[derive(Debug)]
struct Finished(FileId, Bytes);

struct Unfinished(FilesInMemory, Vec<u8>);

impl Files for FilesInMemory {
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>> {
        self.0.lock().get(id).cloned()
    }

    fn all(&self) -> Vec<Arc<dyn File>> {
        self.0.lock().values().cloned().collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        Ok(Box::new(Unfinished(self.clone(), Vec::new())))
    }

    fn remove_unused(&self) {
        self.0.lock().retain(|_, file| Arc::strong_count(file) > 1);
    }

    fn spawn(&self, job: Job) {
        run_in_background(job);
    }

    /// A region can always have 256 MiB.
    fn room(&self) -> i64 {
        i64::MIN
    }

    fn sizes(&self) -> Sizes {
        Sizes::DEFAULT
    }
}

impl File for Finished {
    fn id(&self) -> FileId {
        self.0
    }

    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        Ok(self.1.slice(offset as usize..offset as usize + length))
    }
}

impl NewFile for Unfinished {
    fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.1.extend_from_slice(bytes);
        Ok(())
    }

    fn finish(self: Box<Self>, id: FileId) -> Result<Arc<dyn File>, FileError> {
        let Unfinished(files, bytes) = *self;
        let file = Arc::new(Finished(id, bytes.into_boxed_slice().into()));
        Ok(Arc::clone(files.0.lock().entry(id).or_insert(file)))
    }
}
