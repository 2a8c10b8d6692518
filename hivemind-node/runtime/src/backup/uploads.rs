//! The parts of a region's backup that an administrator has sent to this node: its files of
//! records, and then its head.
//!
//! Each part becomes a file of records. Its name is its hash, and the node deletes it when nothing
//! uses it, also after a crash.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::storage::{File, FileError, FileWriter, Files};
use hivemind_core::wire::region::RegionName;
use hivemind_records::Piece;
use parking_lot::Mutex;
use tokio::time::Instant;

struct Upload {
    parts: Vec<Arc<dyn File>>,
    unfinished: Option<FileWriter>,
    used_at: Instant,
}

/// At most one upload for each region. Clones are the same.
#[derive(Clone)]
pub(crate) struct BackupUploads {
    files: Arc<dyn Files>,
    uploads: Arc<Mutex<BTreeMap<RegionName, Upload>>>,
}

impl BackupUploads {
    pub(crate) fn new(files: Arc<dyn Files>) -> Self {
        BackupUploads {
            files,
            uploads: Arc::default(),
        }
    }

    /// Writes a chunk, and waits for the disk. Returns false if the chunk neither begins a part nor
    /// continues one. That ends the upload, as an error does.
    pub(crate) fn add(&self, region: RegionName, chunk: &Piece) -> Result<bool, FileError> {
        let known = self.uploads.lock().remove(&region);
        let mut upload = known.unwrap_or_else(|| Upload {
            parts: Vec::new(),
            unfinished: None,
            used_at: Instant::now(),
        });
        let mut writer = match upload.unfinished.take() {
            _ if chunk.offset == 0 => FileWriter::new(&*self.files)?,
            Some(writer) if writer.bytes() == chunk.offset => writer,
            _ => return Ok(false),
        };
        writer.append(&chunk.bytes)?;
        if writer.bytes() < chunk.size {
            upload.unfinished = Some(writer);
        } else {
            upload.parts.push(writer.finish(None)?);
        }
        upload.used_at = Instant::now();
        self.uploads.lock().insert(region, upload);
        Ok(true)
    }

    /// Ends an upload, and returns its complete parts in their order.
    pub(crate) fn take(&self, region: &RegionName) -> Vec<Arc<dyn File>> {
        self.uploads
            .lock()
            .remove(region)
            .map(|upload| upload.parts)
            .unwrap_or_default()
    }

    pub(crate) fn forget_idle(&self, limit: Duration) {
        self.uploads
            .lock()
            .retain(|_, upload| upload.used_at.elapsed() < limit);
    }
}
