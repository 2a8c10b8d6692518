//! Creates the backup of one region from the replica of this node, and sends it to the voters that
//! ask.

use std::collections::BTreeMap;

use bytes::{Buf as _, Bytes};
use hivemind_core::ids::GroupId;
use hivemind_core::machine::MachineInput;
use hivemind_core::{
    BackupMessage, BackupStep, BackupTransfer, RegionBackup, SavedRegion, unconfirmed_backup,
};
use hivemind_records::Piece;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};

use super::offline::backup_stream;
use super::region_fetch::MAX_SILENCE;
use super::{BackupFile, BackupStream};
use crate::NodeHandle;

/// The number of backups that a host sends at once. A further one ends the least recently used
/// transfer.
const MAX_TRANSFERS: usize = 4;

/// The backup of this node's replica, without the files whose hashes are in `saved`. `None` if it
/// has no readable replica.
pub(super) async fn own_backup(
    node: &NodeHandle,
    group: GroupId,
    saved: &[String],
) -> Option<BackupStream> {
    let confirmed = node.region_backup(group).await;
    let is_confirmed = confirmed.is_some();
    let (snapshot, mut files) = match confirmed {
        Some(confirmed) => confirmed,
        None => {
            let source = node
                .query(move |machine| unconfirmed_backup(machine, group))
                .await
                .ok()??;
            let (mut backup, files) = spawn_blocking(|| source.encode_with_files())
                .await
                .ok()?
                .inspect_err(|error| tracing::warn!("cannot send a region for a backup: {error}"))
                .ok()?;
            (backup.snapshots.remove(&group)?, files)
        }
    };
    files.retain(|file| !saved.contains(&file.id().to_string()));
    let view = node.view()?;
    let head = BackupFile {
        created: node.wall_time(),
        voter: node.status().machine.name,
        trusted_cas: Vec::new(),
        ca_key: None,
        backup: RegionBackup {
            region: SavedRegion::new(&view.cluster_state, group, is_confirmed)?,
            snapshot,
        }
        .into_backup(),
    };
    spawn_blocking(move || backup_stream(&head, files))
        .await
        .ok()
}

/// A backup that a voter fetches.
struct Outgoing {
    stream: BackupStream,
    size: u64,
    /// The number of bytes that the voter has confirmed.
    confirmed: u64,
    /// The bytes that follow these, as far as they were read.
    unconfirmed: Bytes,
    used_at: Instant,
}

impl Outgoing {
    fn new(mut stream: BackupStream) -> Self {
        let head = std::mem::take(&mut stream.head);
        Outgoing {
            size: head.len() as u64 + stream.file_bytes(),
            stream,
            confirmed: 0,
            unconfirmed: head,
            used_at: Instant::now(),
        }
    }

    /// `None` at the end, if a file cannot be read, or if the offset skips bytes.
    async fn chunk(&mut self, offset: u64, max: u64) -> Option<Piece> {
        self.used_at = Instant::now();
        // A request through a former home voter can arrive late.
        let Some(arrived) = offset.checked_sub(self.confirmed) else {
            return Some(Piece {
                size: self.size,
                offset,
                bytes: Bytes::new(),
            });
        };
        if arrived > self.unconfirmed.len() as u64 {
            return None;
        }
        self.unconfirmed.advance(arrived as usize);
        self.confirmed = offset;
        if self.unconfirmed.is_empty() {
            self.unconfirmed = self
                .stream
                .next_chunk()
                .await
                .inspect_err(|error| tracing::error!("cannot send a region for a backup: {error}"))
                .ok()??;
        }
        let length = self
            .unconfirmed
            .len()
            .min(max.min(Piece::MAX_BYTES) as usize);
        Some(Piece {
            size: self.size,
            offset,
            bytes: self.unconfirmed.slice(..length),
        })
    }
}

/// Responds to the voters until the node stops. It also frees the files of abandoned transfers and
/// uploads.
pub(crate) async fn serve_voters(node: &NodeHandle) {
    let serve = async {
        let mut messages = node.backup_messages.subscribe();
        let mut transfers = BTreeMap::new();
        loop {
            if let Ok(Ok(message)) = timeout(MAX_SILENCE, messages.recv()).await {
                // Most nodes never get here, and should not hold the memory for it.
                Box::pin(answer(node, &mut transfers, message)).await;
            }
            transfers.retain(|_, outgoing| outgoing.used_at.elapsed() < MAX_SILENCE);
            node.backup_uploads.forget_idle(MAX_SILENCE);
        }
    };
    tokio::select! {
        () = serve => {}
        _ = node.stopped() => {}
    }
}

async fn answer(
    node: &NodeHandle,
    transfers: &mut BTreeMap<BackupTransfer, Outgoing>,
    message: BackupMessage,
) {
    let BackupMessage { transfer, step } = message;
    let send = |step| node.send_input(MachineInput::SendBackup(BackupMessage { transfer, step }));
    match step {
        BackupStep::Open { group, saved } => {
            send(BackupStep::Opened).await;
            if transfers.contains_key(&transfer) {
                return;
            }
            let Some(stream) = own_backup(node, group, &saved).await else {
                return;
            };
            if transfers.len() >= MAX_TRANSFERS
                && let Some((&idle, _)) = transfers
                    .iter()
                    .min_by_key(|(_, outgoing)| outgoing.used_at)
            {
                transfers.remove(&idle);
            }
            transfers.insert(transfer, Outgoing::new(stream));
        }
        BackupStep::Wanted { offset, max } => {
            if let Some(outgoing) = transfers.get_mut(&transfer)
                && let Some(chunk) = outgoing.chunk(offset, max).await
            {
                return send(BackupStep::Piece(chunk)).await;
            }
            transfers.remove(&transfer);
            send(BackupStep::Failed).await;
        }
        BackupStep::Opened | BackupStep::Piece(_) | BackupStep::Failed => {}
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    #[tokio::test]
    async fn a_chunk_is_sent_again_until_the_voter_asks_for_the_next_one() {
        let mut outgoing = Outgoing::new(BackupStream::new(
            Bytes::from_static(b"abcdef"),
            VecDeque::new(),
        ));
        for (offset, max, expected) in [
            (0, 0, ""),
            (0, 4, "abcd"),
            (0, 2, "ab"),
            (4, 9, "ef"),
            (0, 4, ""),
            (4, 1, "e"),
        ] {
            assert_eq!(
                outgoing.chunk(offset, max).await,
                Some(Piece {
                    size: 6,
                    offset,
                    bytes: expected.into()
                })
            );
        }
        assert_eq!(outgoing.chunk(7, 1).await, None);
        assert_eq!(outgoing.chunk(6, 0).await, None);
    }
}
