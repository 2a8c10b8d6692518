//! A simulated disk.

use crate::storage::{RaftWrite, RecoveredRaftLog, Write};

#[derive(Default)]
pub(in crate::control::tests) struct Disk {
    pub(in crate::control::tests) log: RecoveredRaftLog,
    /// The indices of all snapshots that were written.
    pub(in crate::control::tests) snapshots: Vec<u64>,
}

impl Disk {
    pub(in crate::control::tests) fn write(&mut self, write: &Write) {
        let Write::Raft { write, .. } = write else {
            panic!("the control plane must not write this")
        };
        if let RaftWrite::Snapshot(snapshot) = write {
            self.snapshots.push(snapshot.index);
        }
        self.log.apply(write.clone());
    }
}
