//! Decides the command that drops old events and advances the epoch.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::Index;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::Event;

use super::{Decision, invalid};

pub(super) fn advance_epoch(cluster_state: &ClusterState, floor: Index) -> Decision {
    if floor <= cluster_state.floor() {
        return Err(Refusal::Outdated);
    }
    let last = cluster_state.position().index;
    if floor > last.next() {
        return invalid(format!("the floor {floor} is above the last event {last}"));
    }
    match cluster_state.epoch().number.checked_add(1) {
        Some(number) => Ok(Some(Event::EpochAdvanced { number, floor })),
        None => invalid("the epoch number has reached its maximum"),
    }
}
