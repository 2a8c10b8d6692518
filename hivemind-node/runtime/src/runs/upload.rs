//! Reads a file of this machine in chunks, and sends them to the voters.

use std::fmt::Display;
use std::fs::Metadata;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_client::ClientError;
use hivemind_client::internal::{AttemptError, RetryPolicy, invalid_argument, transfer_chunk};
use hivemind_core::ids::Digest256;
use hivemind_core::keys::Hasher;
use hivemind_core::wire::run::RunFile;
use hivemind_pki::random_bytes;
use hivemind_records::{ChunkSize, FileRefusal, Piece, Refusal};
use tokio::fs::{self, File};
use tokio::io::AsyncReadExt as _;

/// An upload outlasts an election, or the restart of its node.
const RETRIES: RetryPolicy = RetryPolicy::lasting(Duration::from_secs(60)).waiting_for_node();

/// A file that is open for a run.
#[derive(Debug)]
pub struct Upload {
    path: PathBuf,
    content: File,
    opened: Metadata,
    /// Its hash is not known yet.
    described: RunFile,
}

fn unusable(path: &Path, reason: impl Display) -> ClientError {
    invalid_argument(format!("cannot send the file {}: {reason}", path.display()))
}

impl Upload {
    /// Opens a file.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] if it cannot be read, or exceeds a limit.
    pub async fn open(path: &Path) -> Result<Self, ClientError> {
        // Opening a pipe would block.
        let opened = fs::metadata(path)
            .await
            .map_err(|error| unusable(path, error))?;
        if !opened.is_file() {
            return Err(unusable(
                path,
                "it is not a regular file; pack a directory with tar, and save the data of a \
                 pipe first",
            ));
        }
        let name = path
            .file_name()
            .and_then(|name| name.to_str())
            .unwrap_or_default();
        let described = RunFile::new(
            u128::from_le_bytes(random_bytes()),
            name,
            opened.len(),
            Digest256::default(),
        );
        let described = described.map_err(|error| unusable(path, error))?;
        let content = File::open(path)
            .await
            .map_err(|error| unusable(path, error))?;
        Ok(Upload {
            path: path.to_owned(),
            content,
            opened,
            described,
        })
    }

    /// See [`RunFile::upload`].
    pub fn id(&self) -> u128 {
        self.described.upload()
    }

    /// Gives each chunk to `put`, which returns the length that the voters have.
    ///
    /// # Errors
    /// The error of `put`, or [`ClientError::Invalid`] if the file changes meanwhile.
    pub async fn send<E, F>(mut self, put: impl Fn(Piece) -> F) -> Result<RunFile, E>
    where
        E: AttemptError + From<ClientError>,
        F: Future<Output = Result<u64, E>>,
    {
        let size = self.described.bytes();
        let mut chunk_size = ChunkSize::default();
        let mut hasher = Hasher::default();
        let mut offset = 0;
        while offset < size {
            let length = chunk_size.bytes().min(size - offset);
            let chunk = Piece {
                size,
                offset,
                bytes: self.read(length).await?.into(),
            };
            hasher.update(&chunk.bytes);
            offset =
                transfer_chunk(&mut chunk_size, length, RETRIES.run(|| put(chunk.clone()))).await?;
            if offset != chunk.end() {
                return Err(ClientError::from(Refusal::RunFile(FileRefusal::Incomplete)).into());
            }
        }
        // A file in /proc has content, but the size 0.
        if self.content.read_u8().await.is_ok() {
            return Err(unusable(
                &self.path,
                "it has more bytes than its size says; send a copy of it",
            )
            .into());
        }
        Ok(
            RunFile::new(self.id(), self.described.name(), size, hasher.digest())
                .expect("`open` has checked the name and the size"),
        )
    }

    async fn read(&mut self, length: u64) -> Result<Vec<u8>, ClientError> {
        let mut bytes = vec![0; length as usize];
        let read = self.content.read_exact(&mut bytes).await;
        // Otherwise the sender would sign a mixture of two versions.
        let current = self
            .content
            .metadata()
            .await
            .map_err(|error| unusable(&self.path, error))?;
        if current.len() != self.opened.len()
            || current.modified().ok() != self.opened.modified().ok()
        {
            return Err(unusable(
                &self.path,
                "it was changed while it was sent; try again when it is complete",
            ));
        }
        read.map_err(|error| unusable(&self.path, error))?;
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_that_changes_during_its_upload_gets_no_hash_to_sign() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(2 * Piece::MAX_BYTES).unwrap();
        let put = |chunk: Piece| {
            file.as_file().set_len(3 * Piece::MAX_BYTES).unwrap();
            std::future::ready(Ok(chunk.end()))
        };
        let sent: Result<RunFile, ClientError> =
            Upload::open(file.path()).await.unwrap().send(put).await;
        assert!(matches!(sent, Err(ClientError::Invalid { .. })), "{sent:?}");
    }
}
