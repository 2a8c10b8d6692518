//! Lets the logs of regions fail for a while, and opens them again as the driver of a real node
//! does.

use std::time::Duration;

use hivemind_core::machine::MachineInput;

use super::{SimEvent, World};
use crate::checkers::Violation;
use crate::incidents::Incident;
use crate::network::Slot;
use crate::trace::TraceEntry;

/// The longest time between two attempts to open the logs.
const MAX_REOPEN_DELAY: Duration = Duration::from_secs(1);
const LOG_ERROR: &str = "input/output error";

impl World {
    /// For `length`, a node can neither write nor open the logs of its regions.
    pub fn fail_group_logs(&mut self, slot: Slot, length: Duration) {
        self.nodes[slot.index()].disk.group_logs_fail_until = self.now + length;
        self.incidents.count(Incident::ImpairedDisk);
    }

    /// Ends the oldest pending batch of a node, and reports the result to its machine.
    pub(super) fn complete_write(&mut self, slot: Slot) -> Result<(), Violation> {
        let disk = &mut self.nodes[slot.index()].disk;
        if let Some(write_id) = disk.fail_group_writes(self.now, &mut self.disks_rng) {
            self.record(slot, TraceEntry::WriteFailed(write_id));
            self.trace_input(slot, 4, write_id.0);
            return self.handle_input(
                slot,
                MachineInput::GroupStoreFailed {
                    write_id,
                    error: LOG_ERROR.to_owned(),
                },
                None,
            );
        }
        let Some(write_id) = disk.complete() else {
            return Ok(());
        };
        self.record(slot, TraceEntry::Written(write_id));
        self.trace_input(slot, 3, write_id.0);
        self.handle_input(slot, MachineInput::Stored { write_id }, None)
    }

    pub(super) fn schedule_reopening(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        let Some(process) = &mut node.process else {
            return;
        };
        if process.machine.awaits_group_logs() && !process.is_reopening_logs {
            process.is_reopening_logs = true;
            let event = SimEvent::LogsReopen {
                slot,
                boot_count: node.boot_count,
            };
            let at = self.now + self.disks_rng.duration_below(MAX_REOPEN_DELAY);
            self.schedule(at, event);
        }
    }

    /// Later batches may be pending. The machine must notice that.
    pub(super) fn reopen_logs(&mut self, slot: Slot) -> Result<(), Violation> {
        let node = &mut self.nodes[slot.index()];
        let process = node
            .process
            .as_mut()
            .expect("only running processes open logs");
        process.is_reopening_logs = false;
        if !process.machine.awaits_group_logs() {
            return Ok(());
        }
        let logs = if self.now < node.disk.group_logs_fail_until {
            Err(LOG_ERROR.to_owned())
        } else {
            Ok(node.disk.recover().raft_logs)
        };
        let after = node.disk.last_of_groups.expect("a write has failed");
        process.machine.handle_input(
            MachineInput::GroupLogsReopened { after, logs },
            node.clock.read(self.now),
        );
        node.disk.are_group_logs_closed = process.machine.awaits_group_logs();
        self.last_active = slot;
        self.apply_effects(slot, None)
    }
}
