//! Fetches the backup of one region from a host, over the connections that the members have anyway.
//!
//! One chunk is under way at a time. If it is overdue, it may be lost or only slow. So the voter
//! asks for empty chunks until one arrives. Responses keep their order, so the chunk has then
//! arrived too, or is lost.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::machine::MachineInput;
use hivemind_core::storage::FileError;
use hivemind_core::view::View;
use hivemind_core::{BackupMessage, BackupStep, BackupTransfer};
use hivemind_records::{ChunkSize, Piece};
use thiserror::Error;
use tokio::sync::broadcast;
use tokio::time::{Instant, timeout};

use crate::NodeHandle;

/// A transfer outlasts an outage of the link of this length.
pub(super) const MAX_SILENCE: Duration = Duration::from_mins(8);
/// After this time, a response is overdue.
const ANSWER_TIME: Duration = Duration::from_secs(8);

/// Why a host sends no backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum FetchError {
    #[error("timed out (the host or its link is down, or a firewall blocks it)")]
    Silent,
    #[error("the host has restarted, or cannot read its replica")]
    Failed,
}

/// The name of a host for messages, with its address if this node can connect to it.
pub(super) fn describe_host(view: &View, host: NodeId) -> String {
    let Some(member) = view.cluster_state.member(host) else {
        return format!("node {host}");
    };
    match member.addresses.first() {
        Some(address) if view.cluster_state.can_connect(view.node, host) => {
            format!("{} at {address} (UDP)", member.name)
        }
        _ => member.name.to_string(),
    }
}

pub(super) struct RegionFetch {
    node: NodeHandle,
    transfer: BackupTransfer,
    messages: broadcast::Receiver<BackupMessage>,
    chunk_size: ChunkSize,
    received: u64,
    size: u64,
}

impl RegionFetch {
    /// Lets a host prepare the backup, and waits for that.
    pub(super) async fn open(
        node: &NodeHandle,
        transfer: BackupTransfer,
        group: GroupId,
        saved: Vec<String>,
    ) -> Result<Self, FetchError> {
        let messages = node.backup_messages.subscribe();
        let mut fetch = RegionFetch {
            node: node.clone(),
            transfer,
            messages,
            chunk_size: ChunkSize::default(),
            received: 0,
            size: 0,
        };
        fetch.send(BackupStep::Open { group, saved }).await;
        timeout(ANSWER_TIME, fetch.answer())
            .await
            .map_err(|_| FetchError::Silent)?;
        fetch.size = fetch.wait_for_host().await?.size;
        Ok(fetch)
    }

    /// The size of the whole backup in bytes.
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// `None` at the end.
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, FileError> {
        if self.received >= self.size {
            return Ok(None);
        }
        let bytes = timeout(MAX_SILENCE, self.fetch_chunk())
            .await
            .unwrap_or(Err(FetchError::Silent))
            .map_err(|cause| self.file_error(cause))?;
        self.received += bytes.len() as u64;
        if self.received == self.size {
            self.send(BackupStep::Wanted {
                offset: self.size,
                max: 0,
            })
            .await;
        }
        Ok(Some(bytes))
    }

    fn file_error(&self, cause: FetchError) -> FileError {
        let host = match self.node.view() {
            Some(view) => describe_host(&view, self.transfer.host),
            None => format!("node {}", self.transfer.host),
        };
        FileError::Failed(format!("cannot fetch it from {host}: {cause}"))
    }

    async fn fetch_chunk(&mut self) -> Result<Bytes, FetchError> {
        loop {
            let start = Instant::now();
            let chunk = match self.ask(self.chunk_size.bytes()).await {
                Ok(chunk) => {
                    self.chunk_size
                        .confirmed(chunk.bytes.len() as u64, start.elapsed());
                    chunk
                }
                Err(FetchError::Silent) => {
                    self.chunk_size.failed();
                    self.wait_for_host().await?
                }
                Err(error) => return Err(error),
            };
            if !chunk.bytes.is_empty() {
                return Ok(chunk.bytes);
            }
        }
    }

    /// Returns an empty chunk, or the overdue one.
    async fn wait_for_host(&mut self) -> Result<Piece, FetchError> {
        let start = Instant::now();
        loop {
            match self.ask(0).await {
                Err(FetchError::Silent)
                    if start.elapsed() < MAX_SILENCE && self.node.is_running() => {}
                answer => return answer,
            }
        }
    }

    async fn ask(&mut self, max: u64) -> Result<Piece, FetchError> {
        let offset = self.received;
        self.send(BackupStep::Wanted { offset, max }).await;
        let chunk = async {
            loop {
                match self.answer().await {
                    BackupStep::Piece(chunk)
                        if chunk.offset == offset && (max == 0 || !chunk.bytes.is_empty()) =>
                    {
                        return Ok(chunk);
                    }
                    BackupStep::Failed => return Err(FetchError::Failed),
                    // It responds to an earlier request.
                    _ => {}
                }
            }
        };
        timeout(ANSWER_TIME, chunk)
            .await
            .unwrap_or(Err(FetchError::Silent))
    }

    async fn send(&self, step: BackupStep) {
        self.node
            .send_input(MachineInput::SendBackup(BackupMessage {
                transfer: self.transfer,
                step,
            }))
            .await;
    }

    async fn answer(&mut self) -> BackupStep {
        loop {
            // The handle keeps the channel open, so an error only means that messages were missed.
            if let Ok(message) = self.messages.recv().await
                && message.transfer == self.transfer
            {
                return message.step;
            }
        }
    }
}
