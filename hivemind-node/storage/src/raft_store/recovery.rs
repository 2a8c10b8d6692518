//! Recovers the state of a Raft group from its log and snapshots after a restart.

use bytes::Bytes;
use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftSnapshot, RecoveredRaftLog};
use protobuf::Message as _;
use raft::eraftpb::HardState;
use raft_engine::env::FileSystem;
use thiserror::Error;

use crate::error::{LogError, WriteError};
use crate::raft_log::{LogContent, RaftLog};
use crate::snapshot_files::{self, SnapshotFile, SnapshotFiles, SnapshotId};

#[derive(Debug, Error)]
pub(crate) enum RecoveryError {
    #[error(transparent)]
    Log(#[from] LogError),
    /// The log could not be updated after a crash.
    #[error(transparent)]
    Write(#[from] WriteError),
}

/// Returns the newest state: the newest readable snapshot from which the log continues, and the log
/// entries after it.
///
/// # Errors
/// [`RecoveryError`]: acknowledged data is missing, or the disk failed.
pub(crate) fn recover<F: FileSystem + 'static>(
    log: &mut RaftLog<F>,
    group: GroupId,
    content: LogContent,
    snapshots: &SnapshotFiles,
) -> Result<RecoveredRaftLog, RecoveryError> {
    let found = snapshots.list().map_err(LogError::at(log.dir()))?;
    let (snapshot, mut unreadable) = newest_readable(log, &found);
    let written = snapshot.as_ref().map(SnapshotId::of);
    let unread = content
        .snapshot_id
        .filter(|snapshot_id| written.is_none_or(|written| written.index < snapshot_id.index));
    if let Some(snapshot_id) =
        unread.filter(|snapshot_id| !bridges_gap(&content, written, *snapshot_id))
    {
        let why = match unreadable.take() {
            None => "the file is missing".into(),
            Some(LogError::Damaged { why, .. }) => why,
            Some(error @ LogError::Io { .. }) => return Err(error.into()),
        };
        let why = format!("{why}, and the log does not have the entries before it");
        return Err(LogError::damaged(&snapshots.path(snapshot_id), why).into());
    }
    let LogContent {
        hard_state,
        snapshot_id,
        mut entries,
    } = content;
    if let Some(written) = written
        .filter(|written| snapshot_id.is_none_or(|snapshot_id| snapshot_id.index < written.index))
    {
        // A crash interrupted the node after it wrote the snapshot, and before it updated the log.
        // Or the sync of its directory failed.
        if let Some(snapshot) = &snapshot {
            snapshots.write(log.owner(), snapshot)?;
        }
        log.set_snapshot(group, written)?;
        log.commit()?;
        if log.index_range(group).is_none() {
            entries.clear();
        }
    }
    let recovered = RecoveredRaftLog {
        snapshot,
        hard_state,
        entries,
    };
    match (inconsistency(&recovered), unreadable) {
        (None, _) => {
            let after_snapshot = written.map_or(0, |written| written.index + 1);
            snapshots.remove_compacted(
                recovered
                    .entries
                    .first()
                    .map_or(after_snapshot, |first| first.index),
            )?;
            Ok(recovered)
        }
        (Some(_), Some(error @ LogError::Io { .. })) => Err(error.into()),
        (Some(why), _) => Err(LogError::damaged(log.dir(), why).into()),
    }
}

/// Returns the newest readable snapshot of this member, and the error of the newest unreadable one.
fn newest_readable<F: FileSystem + 'static>(
    log: &RaftLog<F>,
    found: &[SnapshotFile],
) -> (Option<RaftSnapshot>, Option<LogError>) {
    let mut unreadable = None;
    for file in found {
        match snapshot_files::read_and_repair(file, log.owner()) {
            Ok(Some(snapshot)) => return (Some(snapshot), unreadable),
            // Left behind by a crash, from an earlier membership.
            Ok(None) => {}
            Err(error) => {
                tracing::warn!(file = %file.path.display(), %error, "a snapshot file is damaged");
                unreadable.get_or_insert(error);
            }
        }
    }
    (None, unreadable)
}

/// Returns whether the log has all entries between the older snapshot `from` (or the start of the
/// log) and the unreadable snapshot.
fn bridges_gap(content: &LogContent, from: Option<SnapshotId>, snapshot_id: SnapshotId) -> bool {
    let base = from.map_or(0, |from| from.index);
    let begins = content
        .entries
        .first()
        .is_some_and(|first| first.index <= base + 1);
    begins
        && content
            .entries
            .iter()
            .any(|entry| entry.index == snapshot_id.index && entry.term == snapshot_id.term)
}

/// Describes a contradiction in the state. It shows damage that checksums cannot detect, such as a
/// missing file.
fn inconsistency(recovered: &RecoveredRaftLog) -> Option<String> {
    let base = recovered
        .snapshot
        .as_ref()
        .map_or(0, |snapshot| snapshot.index);
    if let Some(first) = recovered
        .entries
        .first()
        .filter(|first| first.index > base + 1)
    {
        return Some(format!(
            "the log begins at entry {}, but the newest snapshot ends at {base}",
            first.index
        ));
    }
    let last = recovered
        .entries
        .last()
        .map_or(base, |last| last.index.max(base));
    match commit_index(recovered.hard_state.as_ref()) {
        None => Some("the hard state cannot be decoded".into()),
        Some(commit) if commit > last => Some(format!(
            "entry {commit} was committed, but the log ends at {last}"
        )),
        Some(_) => None,
    }
}

fn commit_index(hard_state: Option<&Bytes>) -> Option<u64> {
    let Some(bytes) = hard_state else {
        return Some(0);
    };
    Some(HardState::parse_from_bytes(bytes).ok()?.commit)
}
