//! Faults that harm the replica of a voter without an error: its disk forgets or fills, or a bug
//! changes its data.

use hivemind_core::ids::GroupId;
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::{Finding, ProblemKind};

use crate::checkers::Violation;
use crate::disk::SimDisk;
use crate::incidents::Incident;
use crate::network::Slot;
use crate::text_change::TextChange;
use crate::world::World;

impl World {
    /// A log of a stopped node loses what it has got since [`World::back_up_disk`].
    pub fn lose_log_end(&mut self, slot: Slot, group: GroupId) {
        self.undo_writes(slot, |disk, earlier| disk.lose_log_end(group, earlier));
        self.incidents.count(Incident::LostLogEnd);
    }

    /// The region of a stopped node rolls back to [`World::back_up_disk`]. Nothing on its disk
    /// shows that.
    pub fn set_region_back(&mut self, slot: Slot) {
        let group = self.region;
        self.undo_writes(slot, |disk, earlier| disk.set_region_back(group, earlier));
        self.incidents.count(Incident::RestoredDisk);
    }

    fn undo_writes(&mut self, slot: Slot, undo: impl FnOnce(&mut SimDisk, &SimDisk)) {
        let node = &mut self.nodes[slot.index()];
        assert!(
            node.process.is_none(),
            "a running process would not notice it"
        );
        let earlier = node
            .disk_backup
            .take()
            .expect("the scenario has taken a backup");
        node.overwritten_disk = Some(node.disk.backup().into());
        undo(&mut node.disk, &earlier);
    }

    /// Another process fills the disk of a running node, or frees it. Meanwhile the logs still have
    /// disk space, but new files do not.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn set_disk_low(&mut self, slot: Slot, is_low: bool) -> Result<(), Violation> {
        self.nodes[slot.index()]
            .disk
            .files
            .set_capacity(is_low.then_some(0));
        let mut findings = Vec::new();
        if is_low {
            findings.push(Finding {
                kind: ProblemKind::DiskFull,
                message: "the disk is almost full".to_owned(),
            });
            self.incidents.count(Incident::LowDisk);
        }
        self.handle_input(slot, MachineInput::DriverFindings { findings }, None)
    }

    /// Changes the commands that a follower gets from now on, so that they have another effect
    /// there.
    pub fn change_commands(&mut self, slot: Slot, change: TextChange) {
        self.nodes[slot.index()].command_change = Some(change.into());
    }

    /// Changes the snapshot of the region on a stopped node.
    pub fn change_snapshot(&mut self, slot: Slot, change: &TextChange) {
        self.nodes[slot.index()]
            .disk
            .change_snapshot(self.region, change);
    }
}
