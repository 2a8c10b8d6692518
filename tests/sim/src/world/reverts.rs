//! Returns virtual machines to snapshots.

use hivemind_core::problem::Finding;

use super::World;
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;

/// A finding has no id, so its text must tell.
pub(super) fn is_fork(finding: &Finding) -> bool {
    finding.message.starts_with("the history has forked")
}

impl World {
    /// Gives a node the memory, the disk and the clocks that it has in `snapshot`. Its connections
    /// break. A machine cannot be cloned, so that is a second world with the same seed, which has
    /// not run as far.
    ///
    /// # Errors
    /// A violation that a checker found.
    ///
    /// # Panics
    /// If the node has a pending write in the snapshot.
    pub fn revert_with_memory(&mut self, slot: Slot, mut snapshot: World) -> Result<(), Violation> {
        let mut earlier = snapshot.nodes.swap_remove(slot.index());
        assert!(
            earlier.disk.pending_write(0).is_none(),
            "its end would never be reported"
        );
        self.kill(slot);
        earlier.clock.revert(self.now.since(snapshot.now));
        // The events for the killed process must not reach this one.
        earlier.boot_count = self.nodes[slot.index()].boot_count + 1;
        if let Some(process) = &mut earlier.process {
            process.next_wakeup = None;
        }
        self.network.process_started(slot, earlier.boot_count);
        self.nodes[slot.index()] = earlier;
        snapshot
            .pending_requests
            .retain(|_, request| request.slot == slot);
        self.pending_requests.append(&mut snapshot.pending_requests);
        self.apply_effects(slot, None)
    }

    /// Starts all voters from the disks of [`World::back_up_disk`]. From now on, no checker sees
    /// events, views or replies.
    ///
    /// # Errors
    /// [`Invariant::Sound`] if a voter does not start.
    pub fn revert_voters(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        self.is_forked = true;
        for &voter in voters {
            self.kill(voter);
            assert!(self.restore_disk_backup(voter), "there is a backup");
        }
        voters.iter().try_for_each(|voter| self.start(*voter))
    }

    /// Checks that a node reports the fork.
    ///
    /// # Errors
    /// [`Invariant::S22`] if it does not.
    pub fn check_fork_is_reported(&self, slot: Slot) -> Result<(), Violation> {
        let process = self.nodes[slot.index()].process.iter();
        let mut problems = process.flat_map(|process| process.machine.status().problems);
        if problems.any(|problem| is_fork(&problem.finding)) {
            return Ok(());
        }
        Err(self
            .context(slot)
            .violation(Invariant::S22, "it does not report the fork"))
    }
}
