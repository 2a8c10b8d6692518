//! Faults that change durable Raft logs.

use hivemind_core::ids::GroupId;

use super::SimDisk;
use crate::text_change::TextChange;

impl SimDisk {
    /// Loses the entries and votes that a log has got since `earlier`. The snapshot stays, because it is another file.
    pub fn lose_log_end(&mut self, group: GroupId, earlier: &SimDisk) {
        let (Some(log), Some(earlier)) = (self.raft_logs.get_mut(&group), earlier.raft_log(group)) else { return };
        log.entries.retain(|entry| earlier.entries.contains(entry));
        log.hard_state.clone_from(&earlier.hard_state);
    }

    /// Takes the log, the snapshot and the files of the only region from `earlier`. All other data stays.
    pub fn set_region_back(&mut self, group: GroupId, earlier: &SimDisk) {
        let Some(log) = earlier.raft_log(group) else { return };
        self.raft_logs.insert(group, log.clone());
        self.named_files.clone_from(&earlier.named_files);
        self.files = earlier.files.copy();
    }

    /// Returns whether the snapshot had the text.
    pub fn change_snapshot(&mut self, group: GroupId, change: &TextChange) -> bool {
        let snapshot = self.raft_logs.get_mut(&group).and_then(|log| log.snapshot.as_mut());
        snapshot.is_some_and(|snapshot| change.apply(&mut snapshot.bytes))
    }
}
