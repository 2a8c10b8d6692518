//! Decides what only state machines need. All else is the same as for the other
//! [regions](super::regions).

use std::collections::BTreeSet;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::{Event, EventDetail};
use hivemind_types::wire::region::{MAX_STATE_MACHINES, RegionInfo, RegionName};

use super::regions::{self, Content};
use super::{DecidedEvent, DetailedDecision, ReplicatedState, invalid};

/// Checks the size of a declaration without regard to the state.
pub(in crate::control) fn validate_declaration(
    names: &BTreeSet<RegionName>,
) -> Result<(), Refusal> {
    if names.len() > MAX_STATE_MACHINES {
        return invalid(format!(
            "the node has more than {MAX_STATE_MACHINES} state machines"
        ));
    }
    Ok(())
}

pub(super) fn declare(
    cluster_state: &ClusterState,
    node: NodeId,
    names: &BTreeSet<RegionName>,
) -> DetailedDecision {
    validate_declaration(names)?;
    let member = cluster_state.require_member(node)?.clone();
    let Some(names) = cluster_state.new_declaration(node, names.clone()) else {
        return take_over_held_copy(cluster_state, node);
    };
    let event = Event::MemberUpdated {
        member,
        listed: Vec::new(),
    };
    Ok(Some(DecidedEvent::new(
        event,
        EventDetail::StateMachinesDeclared(names),
    )))
}

/// The first host that asks gets a held replica. The planner could choose one of the lost hosts,
/// whose failure may not be known yet.
fn take_over_held_copy(cluster_state: &ClusterState, node: NodeId) -> DetailedDecision {
    let Some(group) = cluster_state.held_state_machine_for(node) else {
        return Ok(None);
    };
    let event = regions::set_voters(cluster_state, group, &BTreeSet::from([node]))?;
    Ok(event.map(DecidedEvent::plain))
}

/// Makes a region of a state machine that has had the voters of the control plane.
pub(super) fn adopt(
    cluster_state: &ClusterState,
    node: NodeId,
    name: &RegionName,
    reported: &BTreeSet<NodeId>,
) -> DetailedDecision {
    // Any other host would get a region by its own word.
    if !cluster_state.is_voter(node) {
        return Err(Refusal::NotAVoter);
    }
    if cluster_state.region(name).is_some() || !reported.contains(&node) {
        return Err(Refusal::Outdated);
    }
    let group = regions::new_group(cluster_state, Content::StateMachine)?;
    // The largest odd number that its voters fill.
    let size = u8::try_from((reported.len() - 1) | 1).map_err(|_| Refusal::RegionSize)?;
    let region = RegionInfo {
        voters: reported
            .iter()
            .copied()
            .filter(|voter| cluster_state.is_member(*voter))
            .collect(),
        reported: reported.clone(),
        has_started: true,
        ..regions::new_region(cluster_state, group, name.clone(), size)?
    };
    let event = regions::change(cluster_state, group, region)?;
    Ok(event.map(|event| DecidedEvent::new(event, EventDetail::StateMachineAdopted)))
}

impl ReplicatedState {
    /// `node` has begun a generation without the voters `lost`. Continues each state machine that
    /// had no others with the replica of `node`.
    ///
    /// If another host of a state machine is left, that may have a newer replica, so an operator
    /// must choose.
    pub(super) fn continue_state_machines(&mut self, node: NodeId, lost: &[NodeId]) {
        for (group, region) in self.cluster_state.regions().clone() {
            // A replica that has stopped can be far behind, so the recovery does not name it.
            let is_usable = self
                .cluster_state
                .recovery()
                .is_some_and(|signed| signed.recovery.kept_until.contains_key(&group));
            let has_copy =
                is_usable && (region.reported.contains(&node) || region.leaving.contains(&node));
            let has_other_host = region
                .members()
                .any(|member| member != node && !lost.contains(&member));
            let works_alone = region
                .reported
                .iter()
                .chain(&region.voters)
                .all(|voter| *voter == node);
            let source = match region.reported.is_empty() {
                // The lost voters may have chosen a first voter for a held replica, and no group
                // may begin twice.
                true => region
                    .leaving
                    .get(&node)
                    .or(region.leaving.first())
                    .copied(),
                false => (has_copy && !has_other_host && !works_alone).then_some(node),
            };
            if let Some(source) = source
                && group.is_state_machine()
            {
                let continued = self.go_back_to_copy(group, source);
                debug_assert!(
                    continued.is_ok(),
                    "a new generation has ids for all regions"
                );
            }
        }
    }
}
