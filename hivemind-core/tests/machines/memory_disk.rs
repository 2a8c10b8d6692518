//! The disk of a test node, in memory.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, WriteId};
use hivemind_core::machine::MachineInput;
use hivemind_core::storage::{Identity, RecoveredRaftLog, RecoveredState, Write};
use hivemind_core::wire::host_config::SignedConfig;
use hivemind_records::store::MemoryFiles;

/// The data that survives a restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    identity: Option<Identity>,
    raft_logs: BTreeMap<GroupId, RecoveredRaftLog>,
    /// Clones of the disk share them.
    pub(crate) files: MemoryFiles,
    pub(crate) fails_group_writes: bool,
    /// The groups that still had data when the node gave up its id. A real node keeps the files of
    /// such regions.
    pub(crate) kept_for_operator: Vec<GroupId>,
    own: Option<SignedConfig>,
    cache: BTreeMap<Bytes, Bytes>,
}

impl Disk {
    /// Applies a batch, and returns the result for the machine.
    pub(crate) fn store(&mut self, write_id: WriteId, writes: Vec<Write>) -> MachineInput {
        let mut result = MachineInput::Stored { write_id };
        for write in writes {
            if self.fails_group_writes && write.is_of_group() {
                result = MachineInput::GroupStoreFailed {
                    write_id,
                    error: "injected".into(),
                };
            } else {
                self.write(write);
            }
        }
        result
    }

    pub(crate) fn recover(&self) -> RecoveredState {
        let cache = self
            .cache
            .iter()
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect();
        RecoveredState {
            identity: self.identity.clone(),
            raft_logs: self.raft_logs.clone(),
            own_config: self.own.clone(),
            cache,
        }
    }

    pub(crate) fn lose_log(&mut self) {
        self.raft_logs.clear();
    }

    /// Removes the log of one group, and returns it.
    pub(crate) fn take_log(&mut self, group: GroupId) -> Option<RecoveredRaftLog> {
        self.raft_logs.remove(&group)
    }

    pub(crate) fn add_logs(&mut self, logs: impl IntoIterator<Item = (GroupId, RecoveredRaftLog)>) {
        self.raft_logs.extend(logs);
    }

    pub(crate) fn log_mut(&mut self) -> Option<&mut RecoveredRaftLog> {
        self.raft_logs.get_mut(&GroupId::CONTROL)
    }

    /// Deletes the cached view of the cluster.
    pub(crate) fn lose_cache(&mut self) {
        self.cache.clear();
    }

    /// Copies the cache of another disk.
    pub(crate) fn take_cache(&mut self, of: &Disk) {
        self.cache = of.cache.clone();
    }

    pub(crate) fn write(&mut self, write: Write) {
        match write {
            Write::Identity(identity) => self.identity = Some(identity),
            Write::Raft { group, write } => self.raft_logs.entry(group).or_default().apply(write),
            Write::DropRaftLogs { keeps_regions } => {
                if !keeps_regions {
                    self.kept_for_operator.extend(
                        self.raft_logs
                            .iter()
                            .filter(|(_, log)| log.snapshot.is_some())
                            .map(|(group, _)| *group),
                    );
                }
                self.raft_logs.retain(|group, _| {
                    group.slot_number().is_some() || (keeps_regions && group.is_created_region())
                })
            }
            Write::OwnConfig(own) => self.own = own,
            Write::Cache(records) => records.into_iter().for_each(|(key, value)| match value {
                Some(value) => drop(self.cache.insert(key, value)),
                None => drop(self.cache.remove(&key)),
            }),
            Write::ClearCache => self.cache.clear(),
        }
    }
}
