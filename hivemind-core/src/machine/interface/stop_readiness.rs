//! Tells a driver when it can end an orderly stop.

use crate::machine::Machine;

/// Whether no replica has anything left to store or to flush. See
/// [`PrepareStop`](crate::machine::MachineInput::PrepareStop).
pub fn is_ready_to_stop(machine: &Machine) -> bool {
    machine.groups.overview().is_ready_to_stop()
}

/// The names of the state machines whose logs the next start would replay.
pub fn unsaved_state_machines(machine: &Machine) -> Vec<&str> {
    machine.groups.overview().unsaved_state_machines().collect()
}
