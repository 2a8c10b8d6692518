//! How a voter of the cluster fetches the backup of one region from a host, in chunks. It needs the
//! feature `v0-1-3`.

use hivemind_types::Piece;
use hivemind_types::ids::{GroupId, NodeId};
use serde::{Deserialize, Serialize};

/// Identifies one transfer of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct BackupTransfer {
    /// The voter of the cluster that asks.
    pub voter: NodeId,
    /// The member that has a replica of the region.
    pub host: NodeId,
    /// A random number.
    pub number: u64,
}

/// A request of the voter, or a response of the host. The voter retries a request that gets no
/// response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BackupStep {
    /// Asks the host to prepare a backup.
    Open {
        /// The Raft group of the region.
        group: GroupId,
        /// The hashes of the files of records to leave out.
        saved: Vec<String>,
    },
    /// The host has begun to prepare it.
    Opened,
    /// Asks for a chunk, and confirms all bytes before it.
    Wanted {
        /// The first byte of the chunk. The size of the backup ends the transfer.
        offset: u64,
        /// Its maximum size in bytes. With 0, the response only shows that the host is ready.
        max: u64,
    },
    /// The wanted bytes.
    Piece(Piece),
    /// The host has no readable replica, or does not know the transfer.
    Failed,
}

/// A message between the drivers of two nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupMessage {
    /// The transfer that it belongs to.
    pub transfer: BackupTransfer,
    /// The request or the response.
    pub step: BackupStep,
}

impl BackupMessage {
    /// Whether it goes from the voter to the host.
    pub fn is_request(&self) -> bool {
        matches!(
            self.step,
            BackupStep::Open { .. } | BackupStep::Wanted { .. }
        )
    }

    /// The host for a request, and the voter for a response.
    pub fn recipient(&self) -> NodeId {
        if self.is_request() {
            self.transfer.host
        } else {
            self.transfer.voter
        }
    }
}
