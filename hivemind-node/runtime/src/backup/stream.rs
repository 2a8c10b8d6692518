//! The bytes of a backup, while they are sent.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::storage::{File, FileError, FileId, FileReader};

use super::region_fetch::RegionFetch;
use super::remote_region::{RemoteFile, RemoteRegion};
use super::scanner::{FILE_PREFIX_BYTES, file_prefix};

/// Where a file of a backup is.
pub(crate) enum FileSource {
    Own(Arc<dyn File>),
    Remote(Arc<RemoteRegion>, FileId),
}

impl FileSource {
    pub(crate) fn id(&self) -> FileId {
        match self {
            FileSource::Own(file) => file.id(),
            FileSource::Remote(_, id) => *id,
        }
    }
}

enum Reading {
    Own(Box<FileReader>),
    Remote(RemoteFile),
    /// A whole backup that another member has created, with its head.
    Fetched(Box<RegionFetch>),
}

/// Reads the next chunk of a file on another thread. `None` at its end.
async fn read_chunk(
    mut reader: Box<FileReader>,
) -> Result<Option<(Bytes, Box<FileReader>)>, FileError> {
    let read =
        tokio::task::spawn_blocking(move || Ok(reader.next_chunk()?.map(|chunk| (chunk, reader))));
    read.await
        .unwrap_or_else(|error| Err(FileError::Failed(error.to_string())))
}

/// A backup. Its files stay on their voters until it is dropped.
pub struct BackupStream {
    /// The beginning. If the regions have no files, it is the whole backup.
    pub head: Bytes,
    files: VecDeque<FileSource>,
    reading: Option<Reading>,
    pub(super) failures: Vec<String>,
}

/// Why regions are missing from a backup: one message for each host that did not send one.
pub fn backup_failures(backup: &BackupStream) -> &[String] {
    &backup.failures
}

impl BackupStream {
    pub(crate) fn new(head: Bytes, files: VecDeque<FileSource>) -> Self {
        BackupStream {
            head,
            files,
            reading: None,
            failures: Vec::new(),
        }
    }

    pub(super) fn fetched(fetch: RegionFetch) -> Self {
        BackupStream {
            reading: Some(Reading::Fetched(Box::new(fetch))),
            ..BackupStream::new(Bytes::new(), VecDeque::new())
        }
    }

    /// The size of what follows the head, before the first chunk.
    pub fn file_bytes(&self) -> u64 {
        if let Some(Reading::Fetched(fetch)) = &self.reading {
            return fetch.size();
        }
        self.files
            .iter()
            .map(|file| file.id().bytes + FILE_PREFIX_BYTES as u64)
            .sum()
    }

    /// The next bytes after the head. `None` at the end.
    ///
    /// # Errors
    /// [`FileError`]: a file is damaged, or its voter does not send it.
    pub async fn next_chunk(&mut self) -> Result<Option<Bytes>, FileError> {
        let next = match self.reading.take() {
            Some(Reading::Own(reader)) => read_chunk(reader)
                .await?
                .map(|(chunk, reader)| (chunk, Reading::Own(reader))),
            Some(Reading::Remote(mut file)) => file
                .next_chunk()
                .await?
                .map(|chunk| (chunk, Reading::Remote(file))),
            Some(Reading::Fetched(mut fetch)) => fetch
                .next_chunk()
                .await?
                .map(|chunk| (chunk, Reading::Fetched(fetch))),
            None => None,
        };
        let (chunk, reading) = match next {
            Some(next) => next,
            None => match self.files.pop_front() {
                Some(FileSource::Own(file)) => (
                    file_prefix(file.id()).into(),
                    Reading::Own(Box::new(FileReader::new(file))),
                ),
                Some(FileSource::Remote(region, id)) => (
                    file_prefix(id).into(),
                    Reading::Remote(region.file(id).await?),
                ),
                None => return Ok(None),
            },
        };
        self.reading = Some(reading);
        Ok(Some(chunk))
    }
}
