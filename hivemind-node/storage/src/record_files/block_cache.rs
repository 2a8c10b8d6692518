//! The blocks of records that were read last. Each write to a table at its limits reads several
//! blocks, and the next write often reads the same ones. The cache saves their system calls and
//! checksums.

use bytes::Bytes;
use hivemind_core::storage::FileId;

const SLOTS: u64 = 1024;
/// Larger reads are bodies of records.
const MAX_BYTES: usize = 6 << 10;

/// Each block has one slot, and replaces the block that is there. Empty until the first read.
#[derive(Debug, Default)]
pub(crate) struct BlockCache(Vec<Option<(FileId, u64, Bytes)>>);

/// Blocks that follow each other get different slots.
fn slot(file: FileId, offset: u64) -> usize {
    (file.digest.prefix().wrapping_add(offset >> 12) % SLOTS) as usize
}

impl BlockCache {
    pub(crate) fn get(&self, file: FileId, offset: u64, length: usize) -> Option<Bytes> {
        let (found, start, bytes) = self.0.get(slot(file, offset))?.as_ref()?;
        ((*found, *start, bytes.len()) == (file, offset, length)).then(|| bytes.clone())
    }

    pub(crate) fn insert(&mut self, file: FileId, offset: u64, bytes: &Bytes) {
        if bytes.len() <= MAX_BYTES {
            self.0.resize(SLOTS as usize, None);
            self.0[slot(file, offset)] = Some((file, offset, bytes.clone()));
        }
    }
}
