//! The identity file: the node's cluster, member id and name, and its private key.

use std::fmt;
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_core::storage::Identity;
use hivemind_core::wire::codec;
use serde::{Deserialize, Serialize};

use super::checksummed_file::{self, FileFormatError, FileKind};
use super::data_folder::DataFolder;
use super::error::{OpenError, WriteError};

const LIMIT: usize = 64 << 10;

/// A node's private key as PKCS#8. It is generated once for each data directory.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeKey(Vec<u8>);

impl NodeKey {
    /// Wraps a key in PKCS#8 encoding.
    pub fn new(pkcs8: Vec<u8>) -> Self {
        NodeKey(pkcs8)
    }

    /// Returns the key in PKCS#8 encoding.
    pub fn as_pkcs8(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for NodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeKey({} bytes)", self.0.len())
    }
}

#[derive(Serialize, Deserialize)]
struct Content {
    identity: Option<Identity>,
    key: NodeKey,
}

#[derive(Debug)]
pub(super) struct IdentityFile {
    path: PathBuf,
    identity: Option<Identity>,
    key: NodeKey,
}

impl IdentityFile {
    const NAME: &str = "identity";

    /// Reads the file. In a new data directory, creates it with a new key.
    ///
    /// # Errors
    /// [`OpenError`]: the file is damaged, or missing although the directory has other data, or the
    /// disk failed.
    pub(super) fn open(
        folder: &DataFolder,
        new_key: &dyn Fn() -> Vec<u8>,
    ) -> Result<Self, OpenError> {
        let path = folder.join(Self::NAME);
        if let Some((identity, key)) = Self::read_identity(folder.path())? {
            return Ok(IdentityFile {
                path,
                identity,
                key,
            });
        }
        if let Some(other) = ["raft", "snapshots", "own"]
            .into_iter()
            .find(|name| folder.join(name).exists())
        {
            return Err(OpenError::damaged(
                &path,
                folder.path(),
                format!("it is missing, but {other:?} exists"),
            ));
        }
        let new = IdentityFile {
            path,
            identity: None,
            key: NodeKey(new_key()),
        };
        atomic_file::replace(&new.path, &encode(None, &new.key))
            .map_err(|error| OpenError::io(&new.path, error))?;
        Ok(new)
    }

    /// Reads the identity and the key without opening the data directory. Returns `None` if the
    /// identity file does not exist.
    pub(super) fn read_identity(
        folder: &Path,
    ) -> Result<Option<(Option<Identity>, NodeKey)>, OpenError> {
        let path = folder.join(Self::NAME);
        let Some(file) = atomic_file::read(&path).map_err(|error| OpenError::io(&path, error))?
        else {
            return Ok(None);
        };
        let content =
            decode(&file).map_err(|why| OpenError::damaged(&path, folder, why.to_string()))?;
        Ok(Some((content.identity, content.key)))
    }

    /// Replaces the identity. The key stays the same.
    pub(super) fn write(&mut self, identity: &Identity) -> Result<(), WriteError> {
        atomic_file::replace(&self.path, &encode(Some(identity), &self.key))
            .map_err(|error| WriteError::io(&self.path, error))?;
        self.identity = Some(identity.clone());
        Ok(())
    }

    /// Returns the identity, or `None` if the node has not joined a cluster yet.
    pub(super) fn identity(&self) -> Option<&Identity> {
        self.identity.as_ref()
    }

    pub(super) fn key(&self) -> &NodeKey {
        &self.key
    }
}

fn encode(identity: Option<&Identity>, key: &NodeKey) -> Vec<u8> {
    let content = Content {
        identity: identity.cloned(),
        key: key.clone(),
    };
    checksummed_file::encode_file(FileKind::Identity, &[&codec::encode(&content)])
}

fn decode(file: &[u8]) -> Result<Content, FileFormatError> {
    let body = checksummed_file::decode_file(FileKind::Identity, file)?;
    codec::decode::<Content, LIMIT>(body).map_err(|_| FileFormatError::Content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_identity_files_is_as_released() {
        let format = hivemind_types::testing::Format::new("identity", FileKind::Identity.version())
            .with::<Content>("Content");
        format
            .with_bytes("file", encode(None, &NodeKey(vec![7])))
            .assert_unchanged();
    }
}
