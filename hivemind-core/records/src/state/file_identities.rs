//! Format 13 of snapshots: the identities of the bound files, followed by a manifest of any other
//! format.
//!
//! A node writes it only if it has such a file, which needs the feature `v0-1-3`.

use std::collections::BTreeMap;

use hivemind_types::error::SnapshotError;
use hivemind_types::wire::codec;
use serde::{Deserialize, Serialize};

use crate::storage::{FileId, FileIdentity};
use crate::stream::map::StreamMap;

/// The version of the format.
pub(crate) const VERSION: u8 = 13;
const MAX_BYTES: usize = 256 << 20;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct FileIdentities(BTreeMap<FileId, FileIdentity>);

impl FileIdentities {
    /// Appends nothing if all files are plain.
    pub(super) fn encode(streams: &StreamMap, bytes: &mut Vec<u8>) {
        let identities = FileIdentities(
            streams
                .kept_parts()
                .filter_map(|part| Some((part.id(), part.identity()?)))
                .collect(),
        );
        if !identities.0.is_empty() {
            bytes.push(VERSION);
            codec::encode_into(&identities, bytes);
        }
    }

    /// Takes them from the start of a snapshot. An earlier format has none.
    pub(super) fn take(bytes: &mut &[u8]) -> Result<Self, SnapshotError> {
        let Some((&VERSION, rest)) = bytes.split_first() else {
            return Ok(FileIdentities::default());
        };
        let (identities, read) =
            codec::decode_prefix::<_, MAX_BYTES>(rest).map_err(SnapshotError::Malformed)?;
        *bytes = &rest[read..];
        Ok(identities)
    }

    pub(super) fn assign_to(&self, streams: &StreamMap) {
        for part in streams.kept_parts() {
            if let Some(identity) = self.0.get(&part.id()) {
                part.set_identity(*identity);
            }
        }
    }
}
