//! What a node must offer so that its regions can keep records in files.

use std::fmt::{self, Debug};
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::revision::Revision;
use crate::ids::Digest256;
use crate::keys::Hasher;

/// Names a file by its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FileId {
    /// Its SHA-256 hash.
    pub digest: Digest256,
    /// The length of its content in bytes.
    pub bytes: u64,
}

impl fmt::Display for FileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.digest)
    }
}

/// Why a file cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum FileError {
    /// Its content is lost.
    #[error("a file of records is damaged or missing: {0}")]
    Damaged(FileId),
    /// The operating system has reported this error. The content may be intact.
    #[error("a file of records cannot be read or written: {0}")]
    Failed(String),
}

/// Why a region cannot read some of its data. A disk is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// A file of this node has failed. Its repair begins automatically.
    #[error(transparent)]
    File(#[from] FileError),
    /// This node is fetching the record from other voters.
    #[error("a damaged record is not repaired yet")]
    Missing,
    /// No voter can read the records with these revisions. All voters get this error alike.
    #[error("no voter can read the records with the revisions {first} to {last}")]
    Lost {
        /// The first revision of the range.
        first: Revision,
        /// The last revision of the range.
        last: Revision,
    },
}

/// Work that may take seconds.
pub type Job = Box<dyn FnOnce() + Send>;

/// Reads like [`File::read`], and is fast if each read follows the last one.
pub type Pass = Box<dyn FnMut(u64, usize) -> Result<Bytes, FileError> + Send + Sync>;

/// How much a region keeps where. No result depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sizes {
    /// If a region has more than this in memory, it writes about half of it to files.
    pub memory_bytes: u64,
    /// The files of a large stream are merged until they have between a quarter of this size and
    /// all of it.
    pub file_bytes: u64,
    /// The unit of reads and checksums.
    pub block_bytes: usize,
}

impl Sizes {
    /// The sizes of a real node.
    pub const DEFAULT: Sizes = Sizes {
        memory_bytes: 8 << 20,
        file_bytes: 64 << 20,
        block_bytes: 4 << 10,
    };
    /// So small that a few records cause everything that millions do on a real node.
    pub const TINY: Sizes = Sizes {
        memory_bytes: 2 << 10,
        file_bytes: 32 << 10,
        block_bytes: 128,
    };
}

/// The large streams stop this long before the disk counts as full, so that small ones can go on.
/// In bytes.
pub const DISK_RESERVE: u64 = 256 << 20;

/// The files of all regions of a node. A file stays as long as a handle of it exists.
pub trait Files: Debug + Send + Sync {
    /// A file that exists. Does not wait for the disk.
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>>;

    /// All files. Does not wait for the disk.
    fn all(&self) -> Vec<Arc<dyn File>>;

    /// Begins a file.
    ///
    /// # Errors
    /// [`FileError::Failed`].
    fn create(&self) -> Result<Box<dyn NewFile>, FileError>;

    /// Deletes the files without a handle. Does not wait for the disk.
    fn remove_unused(&self);

    /// Runs a job beside the state machine. If the node stops before, it may never run.
    fn spawn(&self, job: Job);

    /// Drops a value that may take milliseconds to free, beside the state machine. By default, it
    /// is dropped at once.
    fn drop_later(&self, _value: Box<dyn Send>) {}

    /// By how many bytes the regions may grow until their large streams must stop. Negative if they
    /// are beyond that, and `i64::MIN` without a disk. Does not wait for the disk.
    #[doc(alias = "free_space")]
    fn room(&self) -> i64;

    /// The free space together with what is left of the [`DISK_RESERVE`].
    fn room_with_reserve(&self) -> u64 {
        let room = self.room();
        if room == i64::MIN {
            DISK_RESERVE
        } else {
            DISK_RESERVE.saturating_add_signed(room)
        }
    }

    /// The files for which [`File::mark_damaged`] was called, and that were not replaced since.
    /// Does not wait for the disk.
    fn damaged(&self) -> Vec<FileId> {
        Vec::new()
    }

    /// See [`Sizes`].
    fn sizes(&self) -> Sizes;
}

/// The handle of a file.
pub trait File: Debug + Send + Sync {
    /// The hash and the size that the content must have.
    fn id(&self) -> FileId;

    /// Reads exactly `length` bytes, which are within the size of the file.
    ///
    /// # Errors
    /// [`FileError`].
    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError>;

    /// Set for a file whose bytes are computed from its start, so that single reads are slow. A
    /// [`FileReader`] uses it.
    fn pass(&self) -> Option<Pass> {
        None
    }

    /// Tells the region of damage that another reader has found, such as a backup.
    fn mark_damaged(&self) {}

    /// Notes that the whole file has matched its name just now. This ends [`File::mark_damaged`].
    /// It may wait for the disk.
    fn mark_verified(&self) {}

    /// Orders the files by their creation or last verification, also after a restart. Damaged files
    /// come first. Does not wait for the disk.
    fn verified_at(&self) -> u64 {
        0
    }

    /// Frees the space of the file, although handles of it exist. Their reads fail from now on.
    fn discard(&self) {}

    /// Like [`File::read`], for bytes that must pass a check. The file may cache checked bytes.
    ///
    /// # Errors
    /// [`FileError::Damaged`] if they do not pass it.
    fn read_checked(
        &self,
        offset: u64,
        length: usize,
        is_intact: fn(&[u8]) -> bool,
    ) -> Result<Bytes, FileError> {
        Some(self.read(offset, length)?)
            .filter(|bytes| is_intact(bytes))
            .ok_or(FileError::Damaged(self.id()))
    }
}

/// A file that is being written. If it is dropped, or the node crashes, nothing of it remains.
pub trait NewFile: Send {
    /// Adds bytes at the end.
    ///
    /// # Errors
    /// [`FileError::Failed`].
    fn append(&mut self, bytes: &[u8]) -> Result<(), FileError>;

    /// Waits for the disk if much is not synced yet, so that the final sync does not delay the Raft
    /// logs.
    ///
    /// # Errors
    /// [`FileError::Failed`].
    fn pace(&mut self) -> Result<(), FileError> {
        Ok(())
    }

    /// Makes the file durable under this name. It replaces a file of the same name, which may be
    /// damaged.
    ///
    /// # Errors
    /// [`FileError::Failed`].
    fn finish(self: Box<Self>, id: FileId) -> Result<Arc<dyn File>, FileError>;
}

/// Writes a file, and finds its name.
pub struct FileWriter {
    file: Box<dyn NewFile>,
    hasher: Hasher,
    bytes: u64,
}

impl FileWriter {
    /// # Errors
    /// [`FileError::Failed`].
    pub fn new(files: &dyn Files) -> Result<Self, FileError> {
        Ok(FileWriter {
            file: files.create()?,
            hasher: Hasher::default(),
            bytes: 0,
        })
    }

    /// The size so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// # Errors
    /// [`FileError::Failed`].
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.hasher.update(bytes);
        self.bytes += bytes.len() as u64;
        self.file.append(bytes)
    }

    /// Makes the file durable. If it is a copy, `original` is the name that it must have.
    ///
    /// # Errors
    /// [`FileError`].
    pub fn finish(self, original: Option<FileId>) -> Result<Arc<dyn File>, FileError> {
        let id = FileId {
            digest: self.hasher.digest(),
            bytes: self.bytes,
        };
        original.filter(|original| *original != id).map_or_else(
            || self.file.finish(id),
            |original| Err(FileError::Damaged(original)),
        )
    }
}

/// Calls [`NewFile::pace`]. It is not a method, because [`FileWriter`] is in the public API.
///
/// # Errors
/// [`FileError::Failed`].
pub fn pace_writer(writer: &mut FileWriter) -> Result<(), FileError> {
    writer.file.pace()
}

/// Reads a whole file, and compares it with its name.
pub struct FileReader {
    file: Arc<dyn File>,
    pass: Option<Pass>,
    hasher: Hasher,
    /// The number of bytes in `hasher`.
    checked: u64,
}

impl FileReader {
    /// A size of chunks that needs few reads and little memory.
    pub const CHUNK_BYTES: usize = 256 << 10;

    /// A reader that has read nothing.
    pub fn new(file: Arc<dyn File>) -> Self {
        FileReader {
            pass: file.pass(),
            file,
            hasher: Hasher::default(),
            checked: 0,
        }
    }

    /// The name of the file.
    pub fn id(&self) -> FileId {
        self.file.id()
    }

    /// Reads at most `max` bytes. Empty at the end.
    ///
    /// # Errors
    /// [`FileError`]. If the chunks were read in their order, the last one fails unless all are
    /// intact.
    pub fn chunk_at(&mut self, offset: u64, max: usize) -> Result<Bytes, FileError> {
        let chunk = self.read_chunk(offset, max);
        if chunk.is_err() {
            self.file.mark_damaged();
        }
        chunk
    }

    fn read_chunk(&mut self, offset: u64, max: usize) -> Result<Bytes, FileError> {
        let id = self.id();
        if offset >= id.bytes {
            return Ok(Bytes::new());
        }
        let length = (id.bytes - offset).min(max as u64) as usize;
        let chunk = self.pass.as_mut().map_or_else(
            || self.file.read(offset, length),
            |pass| pass(offset, length),
        )?;
        if offset == self.checked {
            self.hasher.update(&chunk);
            self.checked += chunk.len() as u64;
            if self.checked == id.bytes && std::mem::take(&mut self.hasher).digest() != id.digest {
                return Err(FileError::Damaged(id));
            }
        }
        Ok(chunk)
    }

    /// The next chunk. `None` at the end.
    ///
    /// # Errors
    /// See [`FileReader::chunk_at`].
    pub fn next_chunk(&mut self) -> Result<Option<Bytes>, FileError> {
        Ok(Some(self.chunk_at(self.checked, Self::CHUNK_BYTES)?).filter(|chunk| !chunk.is_empty()))
    }

    /// Reads the whole file.
    ///
    /// # Errors
    /// [`FileError`].
    pub fn verify(mut self) -> Result<(), FileError> {
        while self.next_chunk()?.is_some() {}
        self.file.mark_verified();
        Ok(())
    }
}
