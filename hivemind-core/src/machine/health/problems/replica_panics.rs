//! Tells operators and tests about the panics of replicas.

use crate::ids::GroupId;
use crate::machine::Machine;

/// If an entry keeps a region from continuing on this node: which one, and what an operator can do.
/// It waits for the region's worker.
pub fn entry_panic(machine: &Machine, region: GroupId) -> Option<String> {
    machine
        .groups
        .contents()
        .entry_panic(region, &*machine.keys)
}

/// The name of a state machine that keeps this voter from recovering the cluster, because it has
/// stopped here.
pub fn stopped_state_machine(machine: &Machine) -> Option<String> {
    machine
        .groups
        .contents()
        .stopped_fixed_group(&*machine.keys)
        .map(str::to_owned)
}

/// Fails a test or a simulation if a replica has panicked. The machine catches such a panic and
/// stops only that group, which would hide a broken assertion.
///
/// # Panics
/// In that case, unless a bug is injected: a checker must find that.
pub fn assert_no_replica_panicked(machine: &Machine) {
    #[cfg(feature = "injected-bugs")]
    if machine.settings.injected_bug.is_some() {
        return;
    }
    assert_eq!(
        machine.groups.failures().panic(),
        None,
        "a replica has stopped"
    );
    let control = machine
        .control
        .as_ref()
        .and_then(|control| control.comparison_status());
    for status in machine
        .groups
        .overview()
        .comparisons()
        .map(|(_, _, status)| status)
        .chain(&control)
    {
        assert_eq!(status.failure, None, "a comparison has stopped");
    }
}
