//! The logs of all Raft groups but the control plane's. A thread of their own can write them.

use std::sync::{Arc, Mutex};

use hivemind_core::storage::Write;

use super::data_folder::DataFolder;
use super::error::WriteError;
use super::raft_store::RaftStore;
use super::record_files::lock;
use super::snapshot_files::LogOwner;

/// The result of a successful [`Storage::write`](super::Storage::write).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// Why the logs of Raft groups other than the control plane's cannot be written. Their writes are not durable; all others are.
    pub groups_error: Option<String>,
}

/// The logs of the regions and other Raft groups in a data folder. Clones are the same.
#[derive(Clone)]
pub struct GroupLogs {
    logs: Arc<Mutex<Logs>>,
    /// The folder stays locked while a thread may write.
    _folder: Arc<DataFolder>,
}

pub(super) struct Logs {
    pub(super) store: RaftStore,
    /// `None` while the node has no member id.
    pub(super) owner: Option<LogOwner>,
    /// After an error, the logs are not used any more. The control plane continues.
    pub(super) error: Option<String>,
}

impl Logs {
    /// Changes the store, unless it has failed.
    pub(super) fn change(&mut self, change: impl FnOnce(&mut RaftStore) -> Result<(), WriteError>) {
        if self.error.is_none() {
            self.error = change(&mut self.store).err().map(|error| error.to_string());
        }
    }

    /// Stages a write to the log of a group.
    pub(super) fn stage(&mut self, write: &Write) -> Result<(), WriteError> {
        let owner = self.owner.ok_or(WriteError::WITHOUT_ID)?;
        let (Write::Raft { group, write }, true) = (write, write.is_of_group()) else {
            return Err(WriteError::InvalidWrite { why: "it does not belong to the log of a region" });
        };
        self.change(|store| store.write(owner, *group, write));
        Ok(())
    }
}

impl GroupLogs {
    pub(super) fn new(logs: Logs, folder: Arc<DataFolder>) -> Self {
        GroupLogs { logs: Arc::new(Mutex::new(logs)), _folder: folder }
    }

    /// Waits until no other thread writes.
    pub(super) fn with<T>(&self, call: impl FnOnce(&mut Logs) -> T) -> T {
        call(&mut lock(&self.logs))
    }

    /// Like [`Storage::write`](super::Storage::write), for a batch of [`Lane::Groups`](hivemind_core::storage::Lane::Groups).
    ///
    /// # Errors
    /// [`WriteError::InvalidWrite`].
    pub fn write(&self, writes: &[Write]) -> Result<Written, WriteError> {
        self.with(|logs| {
            writes.iter().try_for_each(|write| logs.stage(write))?;
            logs.change(RaftStore::commit);
            Ok(Written { groups_error: logs.error.clone() })
        })
    }
}
