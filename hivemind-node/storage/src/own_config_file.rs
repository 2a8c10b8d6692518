//! The file with the node's own last config.
//!
//! This is the only authoritative copy: no other node may create a newer version of it. Therefore
//! it is not in the cache, which may get lost.

use hivemind_base::atomic_file;
use hivemind_core::wire::codec;
use hivemind_core::wire::host_config::{CONFIG_LIMIT, SignedConfig};

use super::checksummed_file::{self, FileFormatError, FileKind};
use super::data_folder::DataFolder;
use super::error::{OpenError, WriteError};

/// Maximum size of the encoded config with its signature, in bytes.
const LIMIT: usize = CONFIG_LIMIT + 1024;

const NAME: &str = "own";

/// Reads the config. `None` if the file does not exist.
pub(super) fn read(folder: &DataFolder) -> Result<Option<SignedConfig>, OpenError> {
    let path = folder.join(NAME);
    let file = atomic_file::read(&path).map_err(|error| OpenError::io(&path, error))?;
    file.map(|file| decode(&file))
        .transpose()
        .map_err(|why| OpenError::damaged(&path, folder.path(), why.to_string()))
}

/// Replaces the config, or removes the file if `config` is `None`.
pub(super) fn write(folder: &DataFolder, config: Option<&SignedConfig>) -> Result<(), WriteError> {
    let path = folder.join(NAME);
    match config {
        Some(config) => atomic_file::replace(
            &path,
            &checksummed_file::encode_file(FileKind::OwnConfig, &[&codec::encode(config)]),
        ),
        None => atomic_file::remove(&path),
    }
    .map_err(|error| WriteError::io(&path, error))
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
