//! The problems of a node whose application does not match the state machines of the cluster.

use hivemind_types::Symptom;

use super::regions::{name_of, of_region};
use crate::cluster_state::ClusterState;
use crate::groups::Groups;
use crate::ids::{GroupId, NodeId};
use crate::problem::ProblemKind;
use crate::wire::region::RegionName;

pub(super) fn state_machine_problems(
    own: NodeId,
    groups: &Groups,
    state: &ClusterState,
) -> Vec<Symptom> {
    let mut problems = Vec::new();
    for name in groups
        .programs()
        .iter()
        .filter(|name| !state.is_state_machine(name))
    {
        if groups.is_unused(GroupId::of_state_machine(name.as_str())) {
            problems.extend(
                missing_state_machine(name, state)
                    .map(|message| of_region(name, "missing", message)),
            );
        } else {
            problems.extend(
                voter_without_copy(own, name, groups, state)
                    .map(|message| of_region(name, "voter-without-copy", message)),
            );
        }
    }
    for (&group, region) in state.regions() {
        let name = &region.name;
        if region.voters.contains(&own) && !groups.can_run(group, name.as_str()) {
            let message = format!(
                "this host has a vote in the state machine {name}, but runs without its program, \
                 so it counts as down there. Its replica stays on disk; start the program with \
                 this data directory, or on another host"
            );
            problems.push(Symptom::new(
                ProblemKind::Region,
                &format!("no-program/{name}"),
                message,
            ));
        }
    }
    problems
}

fn missing_state_machine(name: &RegionName, state: &ClusterState) -> Option<String> {
    let create = format!("`hivemind region create {name} --state-machine`");
    // Before the gate, a state machine has the voters of the cluster, and they may be late.
    if !state.has_passed_gate() {
        return None;
    }
    Some(match state.region(name) {
        Some(_) => format!(
            "this host has installed the state machine {name}, but a region of records has that name; rename the state machine. Or, if that \
             region is not needed, run `hivemind region delete {name}`, and then {create}"
        ),
        None => format!(
            "this host has installed the state machine {name}, but the cluster does not have it. If it is new, run {create}. If it had data, \
             start its hosts, and see `hivemind region copies`"
        ),
    })
}

/// Until a state machine is a region, it needs its application on each voter of the cluster. Its
/// leader reports a voter without it.
fn voter_without_copy(
    own: NodeId,
    name: &RegionName,
    groups: &Groups,
    state: &ClusterState,
) -> Option<String> {
    let fixed = GroupId::of_state_machine(name.as_str());
    if groups.overview().leader(fixed) != Some(own) {
        return None;
    }
    let configuration = groups.overview().configuration(fixed)?;
    let voter = state
        .voters()
        .find(|voter| !configuration.incoming.contains(voter) && !state.has_failed(*voter))?;
    Some(format!(
        "the voter {} has no replica of the state machine {name}; run its program there",
        name_of(state, voter)
    ))
}
