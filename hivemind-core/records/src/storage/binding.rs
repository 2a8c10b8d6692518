//! Binds each *extent* of a file, a block or a large body, to that file and to its place.
//!
//! A disk can return an extent of another place, of another file, or of a deleted one. Such an
//! extent has a correct CRC-32, so that is not enough.
//!
//! ```text
//! bound layout:  content   stamp (u64)   CRC-32 of both
//! plain layout:  content   CRC-32
//! ```
//!
//! The stamp is the identity of the file plus the offset of the extent. The manifest has the
//! identity.
//!
//! A plain file has only its name. So a node *confirms* it before the first read: it hashes all
//! extents, and keeps a fingerprint of each.

use hivemind_types::ids::Digest256;
use hivemind_types::rng::split_mix;
use serde::{Deserialize, Serialize};

use super::block::{CHECKSUM_BYTES, Place, checksum};

const STAMP_BYTES: usize = 8;

/// What follows each extent of a file. The later layout is the greater one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Layout {
    /// Version 0.1.2 reads only this layout.
    #[default]
    Plain,
    Bound,
}

impl Layout {
    pub(super) fn trailer_bytes(self) -> usize {
        match self {
            Layout::Plain => CHECKSUM_BYTES,
            Layout::Bound => STAMP_BYTES + CHECKSUM_BYTES,
        }
    }
}

/// Differs between files with different content. The name cannot serve for that, because it is
/// known only after the last extent.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct FileIdentity(u64);

impl FileIdentity {
    fn stamp(self, offset: u64) -> [u8; STAMP_BYTES] {
        // Identities are hashes of 64 bits, so the ranges of two files practically never overlap.
        self.0.wrapping_add(offset).to_le_bytes()
    }
}

/// How a node recognizes the extents of one file.
#[derive(Clone)]
pub(super) enum Binding {
    Stamps(FileIdentity),
    /// One for each extent of a plain file. They are only in memory, and are sorted when the file
    /// is complete.
    Fingerprints(Vec<u32>),
}

impl Binding {
    /// For a new file. `origin` hashes what its content follows from.
    pub(super) fn new(layout: Layout, origin: impl FnOnce() -> Digest256) -> Self {
        match layout {
            Layout::Plain => Binding::Fingerprints(Vec::new()),
            Layout::Bound => Binding::Stamps(FileIdentity(origin().prefix())),
        }
    }

    /// Appends the extent for an offset of the file.
    pub(super) fn write(&mut self, content: &[u8], offset: u64, output: &mut Vec<u8>) {
        let start = output.len();
        output.extend_from_slice(content);
        if let Binding::Stamps(identity) = self {
            output.extend_from_slice(&identity.stamp(offset));
        }
        // The checksum covers the stamp, so an extent cannot consist of the content of one place
        // and the stamp of another.
        let sum = checksum(&output[start..]);
        output.extend_from_slice(&sum);
        self.note(&output[start..], offset);
    }

    /// The file has this extent.
    pub(super) fn note(&mut self, extent: &[u8], offset: u64) {
        if let Binding::Fingerprints(all) = self {
            all.push(fingerprint(extent, offset));
        }
    }

    /// The file has no further extents.
    pub(super) fn complete(mut self) -> Self {
        if let Binding::Fingerprints(all) = &mut self {
            all.sort_unstable();
            all.shrink_to_fit();
        }
        self
    }

    /// Whether an extent with a correct CRC-32 belongs at a place.
    pub(super) fn accepts(&self, extent: &[u8], place: Place) -> bool {
        debug_assert!(
            extent.len() >= place.length() + CHECKSUM_BYTES,
            "a piece includes its trailer"
        );
        match self {
            Binding::Stamps(identity) => {
                extent[place.length()..].starts_with(&identity.stamp(place.offset))
            }
            Binding::Fingerprints(all) => all
                .binary_search(&fingerprint(extent, place.offset))
                .is_ok(),
        }
    }
}

/// Mixes the offset in, so that an extent of the same file does not match at another place.
fn fingerprint(extent: &[u8], mut offset: u64) -> u32 {
    let sum = extent.last_chunk().expect("a piece ends with its checksum");
    u32::from_le_bytes(*sum) ^ split_mix(&mut offset) as u32
}
