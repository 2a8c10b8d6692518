//! Faults that change durable Raft logs.

use hivemind_core::ids::GroupId;
use hivemind_core::lose_entries_above;

use super::SimDisk;
use crate::text_change::TextChange;

impl SimDisk {
    /// Loses the entries that a log has got since `earlier`, and leaves the evidence that the
    /// storage of a real node has.
    pub fn lose_log_end(&mut self, group: GroupId, earlier: &SimDisk) {
        let (Some(log), Some(earlier)) = (self.raft_logs.get_mut(&group), earlier.raft_log(group))
        else {
            return;
        };
        lose_entries_above(log, earlier.entries.last().map_or(0, |entry| entry.index));
    }

    /// Takes the log, the snapshot and the files of the only region from `earlier`. All other data
    /// stays.
    pub fn set_region_back(&mut self, group: GroupId, earlier: &SimDisk) {
        let Some(log) = earlier.raft_log(group) else {
            return;
        };
        self.raft_logs.insert(group, log.clone());
        self.named_files.clone_from(&earlier.named_files);
        self.files = earlier.files.copy();
    }

    /// Changes a text in the snapshot of a group.
    pub fn change_snapshot(&mut self, group: GroupId, change: &TextChange) {
        if let Some(snapshot) = self
            .raft_logs
            .get_mut(&group)
            .and_then(|log| log.snapshot.as_mut())
        {
            change.apply(&mut snapshot.bytes);
        }
    }
}
