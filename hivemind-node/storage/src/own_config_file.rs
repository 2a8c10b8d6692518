//! The file with the node's own last config.
//!
//! This is the only authoritative copy: no other node may create a newer version of it. Therefore
//! it is not in the cache, which may get lost.

use std::path::PathBuf;

use hivemind_base::atomic_file;
use hivemind_core::wire::codec;
use hivemind_core::wire::host_config::{CONFIG_LIMIT, SignedConfig};

use super::checksummed_file::{self, FileFormatError, FileKind};
use super::data_folder::DataFolder;
use super::error::{OpenError, WriteError};

/// Maximum size of the encoded config with its signature, in bytes.
const LIMIT: usize = CONFIG_LIMIT + 1024;

#[derive(Debug)]
pub(super) struct OwnConfigFile {
    path: PathBuf,
}

impl OwnConfigFile {
    pub(super) fn open(folder: &DataFolder) -> Result<(Self, Option<SignedConfig>), OpenError> {
        let path = folder.join("own");
        let config = match atomic_file::read(&path).map_err(|error| OpenError::io(&path, error))? {
            None => None,
            Some(file) => Some(
                decode(&file)
                    .map_err(|why| OpenError::damaged(&path, folder.path(), why.to_string()))?,
            ),
        };
        Ok((OwnConfigFile { path }, config))
    }

    /// Replaces the config, or removes the file if `config` is `None`.
    pub(super) fn write(&self, config: Option<&SignedConfig>) -> Result<(), WriteError> {
        match config {
            Some(config) => atomic_file::replace(
                &self.path,
                &checksummed_file::encode_file(FileKind::OwnConfig, &[&codec::encode(config)]),
            ),
            None => atomic_file::remove(&self.path),
        }
        .map_err(|error| WriteError::io(&self.path, error))
    }
}

fn decode(file: &[u8]) -> Result<SignedConfig, FileFormatError> {
    let body = checksummed_file::decode_file(FileKind::OwnConfig, file)?;
    codec::decode::<SignedConfig, LIMIT>(body).map_err(|_| FileFormatError::Content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_own_configs_is_as_released() {
        let format =
            hivemind_types::testing::Format::new("own-config", FileKind::OwnConfig.version())
                .with::<SignedConfig>("SignedConfig");
        format
            .with_bytes(
                "file",
                checksummed_file::encode_file(FileKind::OwnConfig, &[b"body"]),
            )
            .assert_unchanged();
    }
}
