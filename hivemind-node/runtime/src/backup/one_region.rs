//! Saves one region, and continues it with such a backup.

use std::sync::Arc;

use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::machine::{HostCopies, InputAnswer, MachineInput, RegionRecoveryError};
use hivemind_core::storage::{File, FileError};
use hivemind_core::view::View;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{BackupTransfer, RegionBackup};
use hivemind_pki::random_bytes;
use hivemind_records::Piece;
use thiserror::Error;
use tokio::task::spawn_blocking;

use super::region_fetch::{FetchError, RegionFetch, describe_host};
use super::region_source::own_backup;
use super::{BackupFile, BackupStream};
use crate::NodeHandle;
use crate::handle::ReadError;

/// A voter gives up after this many requests without a response. That takes a minute, in which a
/// flapping link returns.
const MAX_SILENT_ATTEMPTS: usize = 8;
/// The maximum number of saved files that a voter names to a host. The host sends further ones
/// again.
const MAX_SAVED_FILES: usize = 256;

/// Why one region was not saved or restored.
#[derive(Debug, Error)]
#[allow(missing_docs, reason = "the messages explain the variants")]
pub enum RegionBackupError {
    #[error(
        "this host has no readable replica of the region; run this on a voter of the region or \
         of the cluster"
    )]
    NoOwnCopy,
    #[error(
        "no voter of the region answers: {0}; try again when `hivemind members` shows one as reachable, or run this on one of them"
    )]
    NoAnswer(String),
    #[error("no voter of the region has a readable replica; see `hivemind problems`")]
    NoCopy,
    #[error(
        "the backup has not arrived completely, or another one was sent meanwhile; nothing was changed. Send it again"
    )]
    IncompleteUpload,
    #[error("{0}; nothing was changed. Check the disk of this host")]
    Disk(#[from] FileError),
    #[error("{0}; nothing was changed")]
    Refused(#[from] RegionRecoveryError),
    #[error(transparent)]
    Node(#[from] ReadError),
}

/// The backup of a created region, without the files whose hashes are in `saved`. A host of the
/// region needs no other node for it.
///
/// # Errors
/// [`RegionBackupError`].
pub async fn start_region_backup(
    node: &NodeHandle,
    view: &View,
    group: GroupId,
    mut saved: Vec<String>,
) -> Result<BackupStream, RegionBackupError> {
    let state = &view.cluster_state;
    let region = state
        .regions()
        .get(&group)
        .ok_or(RegionBackupError::NoCopy)?;
    if let Some(stream) = own_backup(node, group, &saved).await {
        return Ok(stream);
    }
    if !state.is_voter(view.node) {
        return Err(RegionBackupError::NoOwnCopy);
    }
    let mut hosts: Vec<NodeId> = region.members().filter(|host| *host != view.node).collect();
    if !hosts.is_empty() && hosts.iter().all(|host| state.has_failed(*host)) {
        return Err(no_answer(view, &region.name, &hosts));
    }
    // A new voter may still lack records.
    hosts.sort_by_cached_key(|host| {
        (
            state.has_failed(*host),
            !view.is_reachable(*host),
            !region.reported.contains(host),
        )
    });
    saved.truncate(MAX_SAVED_FILES);
    let number = u64::from_le_bytes(random_bytes());
    let mut silent_attempts = 0;
    while silent_attempts < MAX_SILENT_ATTEMPTS {
        let host = *hosts.first().ok_or(RegionBackupError::NoCopy)?;
        match RegionFetch::open(
            node,
            BackupTransfer {
                voter: view.node,
                host,
                number,
            },
            group,
            saved.clone(),
        )
        .await
        {
            Ok(fetch) => return Ok(BackupStream::fetched(fetch)),
            Err(FetchError::Failed) => {
                let error = format!("{}: {}", describe_host(view, host), FetchError::Failed);
                tracing::warn!(region = %region.name, "cannot fetch a region for a backup from {error}");
                hosts.retain(|other| *other != host);
            }
            Err(FetchError::Silent) => {
                hosts.rotate_left(1);
                silent_attempts += 1;
            }
        }
    }
    Err(no_answer(view, &region.name, &hosts))
}

/// Logs and returns that these hosts do not respond.
fn no_answer(view: &View, region: &RegionName, hosts: &[NodeId]) -> RegionBackupError {
    let hosts: Vec<String> = hosts
        .iter()
        .map(|host| describe_host(view, *host))
        .collect();
    let error = format!("{}: {}", hosts.join(", "), FetchError::Silent);
    tracing::warn!(%region, "cannot fetch a region for a backup from {error}");
    RegionBackupError::NoAnswer(error)
}

/// The last part of an upload. The files of records come before it.
pub fn head_for_upload(head: &BackupFile) -> Vec<u8> {
    head.encode()
}

/// Stores a chunk of a part of a region's backup.
///
/// # Errors
/// [`RegionBackupError`].
pub async fn add_to_upload(
    node: &NodeHandle,
    region: RegionName,
    chunk: Piece,
) -> Result<(), RegionBackupError> {
    let uploads = node.backup_uploads.clone();
    let is_added = spawn_blocking(move || uploads.add(region, &chunk))
        .await
        .map_err(|_| ReadError::Stopped)??;
    if is_added {
        Ok(())
    } else {
        Err(RegionBackupError::IncompleteUpload)
    }
}

/// Ends an upload. Returns the operation with which the region continues from it on this node.
///
/// # Errors
/// [`RegionBackupError`].
pub async fn plan_region_restore(
    node: &NodeHandle,
    name: &RegionName,
    others: Vec<HostCopies>,
) -> Result<ControlOperation, RegionBackupError> {
    // These handles keep the files until the machine has a replica that names them.
    let parts = node.backup_uploads.take(name);
    let read = parts.clone();
    let backup = spawn_blocking(move || uploaded_backup(&read))
        .await
        .map_err(|_| ReadError::Stopped)?;
    let backup = backup
        .filter(|backup| backup.region.name == *name)
        .ok_or(RegionBackupError::IncompleteUpload)?;
    match node
        .answer_to(MachineInput::PlanRegionRestore {
            backup: Box::new(backup),
            others,
        })
        .await?
    {
        InputAnswer::RegionRecoveryPlan(plan) => Ok(plan?),
        other => unreachable!("the answer to another input: {other:?}"),
    }
}

/// `None` unless the head has its checksum, and each file that it names is there.
fn uploaded_backup(parts: &[Arc<dyn File>]) -> Option<RegionBackup> {
    let (head, files) = parts.split_last()?;
    let backup = BackupFile::decode(&head.read(0, head.id().bytes as usize).ok()?)
        .ok()?
        .backup;
    let is_complete = backup
        .files()
        .iter()
        .all(|id| files.iter().any(|file| file.id() == *id));
    if is_complete {
        RegionBackup::only_region_of(&backup)
    } else {
        None
    }
}
