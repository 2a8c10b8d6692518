//! Compares a plain file with its name, and collects the [fingerprints](super::binding) of its
//! extents.
//!
//! The extents fill the file without a gap, and each block follows the extents that it points to.
//! So one pass hashes the very bytes from which it takes the fingerprints.

use hivemind_types::keys::Hasher;

use super::binding::Binding;
use super::block::{Block, CHECKSUM_BYTES, Place, ReadMode};
use super::{File, FileError};

/// The top block, the index blocks and the leaves.
const LEVELS: u8 = 3;

struct Confirmation<'a> {
    file: &'a dyn File,
    hasher: Hasher,
    /// The number of bytes in `hasher`.
    hashed: u64,
    binding: Binding,
}

/// Reads the whole file. It also succeeds with one wrong byte in an extent. Then only the reads of
/// that extent fail.
pub(super) fn confirm(file: &dyn File, top: Place) -> Result<Binding, FileError> {
    let mut confirmation = Confirmation {
        file,
        hasher: Hasher::default(),
        hashed: 0,
        binding: Binding::Fingerprints(Vec::new()),
    };
    confirmation.visit(top, LEVELS)?;
    if confirmation.hasher.digest() != file.id().digest {
        return Err(FileError::Damaged(file.id()));
    }
    Ok(confirmation.binding.complete())
}

impl Confirmation<'_> {
    /// Hashes what is below an extent, and then the extent itself. A body has the level 0.
    fn visit(&mut self, place: Place, level: u8) -> Result<(), FileError> {
        let id = self.file.id();
        // The hash shows whether a correction has worked.
        let extent = place.read(self.file, CHECKSUM_BYTES, ReadMode::Correcting)?;
        if level > 0 {
            let block =
                Block::parse(extent.slice(..place.length())).ok_or(FileError::Damaged(id))?;
            for child in block.entries().filter_map(|entry| entry.place) {
                self.visit(child, level - 1)?;
            }
        }
        if place.offset != self.hashed {
            return Err(FileError::Damaged(id));
        }
        self.hasher.update(&extent);
        self.hashed += extent.len() as u64;
        self.binding.note(&extent, place.offset);
        Ok(())
    }
}
