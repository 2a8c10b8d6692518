//! When the replicas of the Raft groups on this node were last found equal.

use hivemind_core::comparison;
use hivemind_core::ids::GroupId;
use hivemind_core::machine::Machine;

use super::text::{MetricsText, labels};

/// The name of each compared group, and the time in seconds since 1970.
pub(super) fn equal_times(machine: &Machine) -> Vec<(String, u64)> {
    let groups = machine
        .groups()
        .map(|status| (status.group, status.name))
        .chain([(GroupId::CONTROL, "control plane".to_owned())]);
    groups
        .filter_map(|(group, name)| {
            Some((
                name,
                comparison(machine, group)?.equal_at.unwrap_or_default().0 / 1_000,
            ))
        })
        .collect()
}

pub(super) fn write(text: &mut MetricsText, times: &[(String, u64)]) {
    text.gauges(
        "hivemind_copies_equal_timestamp_seconds",
        "When the replicas of all voters of a group were last found equal. 0 if not since this \
         node started, as with one voter.",
        times
            .iter()
            .map(|(group, seconds)| (labels(&[("group", group)]), *seconds)),
    );
}
