//! Receives a backup from a node or from data directories, and checks it on the way.

use std::fmt::Display;
use std::io::{self, Write as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use age::Encryptor;
use hivemind_api::BACKUP_FAILURE;
use hivemind_api::model::BackupOptions;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{RegionBackup, size_text};
use hivemind_runtime::backup::{BackupFile, BackupFileError, BackupScanner, BackupStream};

use super::offline::OfflineSource;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::WholeOutput;
use crate::terminal::progress::ProgressLine;

/// The maximum number of saved files that a request names. Its body may have 1 MiB.
const MAX_SAVED_FILES: usize = 10_000;

/// Where a backup comes from.
pub(super) enum Source {
    /// A voter. After the download, the list says why it could not fetch some regions.
    Node(Box<ApiClient>, BackupOptions, Vec<String>),
    /// A node that sends only this region.
    Region(Box<ApiClient>, RegionName),
    Folders(Box<OfflineSource>),
}

pub(super) struct Download<'a> {
    /// It has seen the parts of an earlier attempt. The node does not send these again.
    pub(super) scanner: &'a mut BackupScanner,
    /// Whether the next attempt can use the parts of this one.
    pub(super) can_continue: bool,
}

impl Download<'_> {
    /// Passes what is missing to `write`, and returns the head of the backup.
    pub(super) async fn run(
        self,
        source: &mut Source,
        write: impl FnMut(&[u8]) -> Result<(), CliError>,
    ) -> Result<BackupFile, CliError> {
        match source {
            Source::Node(client, options, failures) => {
                self.receive(client, "/api/v1/backup", options.clone(), failures, write)
                    .await
            }
            Source::Region(client, name) => {
                let path = format!("/api/v1/regions/{name}/backup");
                let options = BackupOptions::default();
                let head = self
                    .receive(client, &path, options, &mut Vec::new(), write)
                    .await?;
                // The voter passes on whatever the host sends.
                if RegionBackup::only_region_of(&head.backup)
                    .is_none_or(|sent| sent.region.name != *name)
                {
                    return Err(CliError::NoAnswer(format!(
                        "{client} sent something else than a backup of the region {name}"
                    )));
                }
                Ok(head)
            }
            Source::Folders(folders) => self.copy(&mut folders.stream, write).await,
        }
    }

    async fn copy(
        self,
        stream: &mut BackupStream,
        mut write: impl FnMut(&[u8]) -> Result<(), CliError>,
    ) -> Result<BackupFile, CliError> {
        let failed = |error: &dyn Display| {
            CliError::Refused(format!(
                "cannot complete the backup: {error}; run this command again"
            ))
        };
        let _progress = ProgressLine::changing(|| "saving the records".to_owned());
        let mut next = Some(std::mem::take(&mut stream.head));
        while let Some(chunk) = next {
            write(&chunk)?;
            self.scanner.add(&chunk).map_err(|error| failed(&error))?;
            next = stream.next_chunk().await.map_err(|error| failed(&error))?;
        }
        self.scanner.finish().map_err(|error| failed(&error))
    }

    async fn receive(
        self,
        client: &ApiClient,
        path: &str,
        mut options: BackupOptions,
        failures: &mut Vec<String>,
        mut write: impl FnMut(&[u8]) -> Result<(), CliError>,
    ) -> Result<BackupFile, CliError> {
        let Download {
            scanner,
            can_continue,
        } = self;
        options.saved_files = scanner
            .files()
            .keys()
            .take(MAX_SAVED_FILES)
            .map(ToString::to_string)
            .collect();
        let mut response = client.download(path, &options).await?;
        *failures = response
            .headers
            .get_all(BACKUP_FAILURE)
            .iter()
            .filter_map(|failure| Some(failure.to_str().ok()?.to_owned()))
            .collect();
        let total = response
            .headers
            .get("content-length")
            .and_then(|length| length.to_str().ok()?.parse::<u64>().ok())
            .unwrap_or_default();
        let received = Arc::new(AtomicU64::new(0));
        let shown = Arc::clone(&received);
        let _progress = ProgressLine::changing(move || {
            format!(
                "saved {} of {}",
                size_text::format(shown.load(Ordering::Relaxed)),
                size_text::format(total)
            )
        });
        let unusable = |error: BackupFileError| {
            CliError::NoAnswer(format!("{client} sent an unusable backup: {error}"))
        };
        let purpose = if can_continue { " to continue it" } else { "" };
        let interrupted = |error: String| {
            CliError::NoAnswer(format!(
                "the backup from {client} was interrupted: {error}. Run this command again{purpose}. If it stops at the same place, see \
                 `hivemind problems` for a repair that it must wait for, or use another voter"
            ))
        };
        while let Some(chunk) = response.next_chunk().await.map_err(interrupted)? {
            write(&chunk)?;
            scanner.add(&chunk).map_err(unusable)?;
            received.fetch_add(chunk.len() as u64, Ordering::Relaxed);
        }
        scanner.finish().map_err(unusable)
    }
}

/// Writes a backup to standard output, without a file on this machine.
pub(super) async fn print_backup(
    source: &mut Source,
    encryptor: Option<Encryptor>,
) -> Result<BackupFile, CliError> {
    let unwritable = |error: io::Error| {
        CliError::Refused(format!(
            "cannot write to standard output: {error}; the backup is incomplete"
        ))
    };
    let download = Download {
        scanner: &mut BackupScanner::default(),
        can_continue: false,
    };
    let Some(encryptor) = encryptor else {
        return download
            .run(source, |chunk| {
                WholeOutput.write_all(chunk).map_err(unwritable)
            })
            .await;
    };
    let mut output = encryptor.wrap_output(WholeOutput).map_err(unwritable)?;
    let head = download
        .run(source, |chunk| output.write_all(chunk).map_err(unwritable))
        .await?;
    output.finish().map_err(unwritable)?;
    Ok(head)
}
