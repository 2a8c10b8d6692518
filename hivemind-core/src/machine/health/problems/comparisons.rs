//! The problems that the comparison of replicas finds. An outvoted voter of a region reports its
//! own state.

use std::collections::BTreeSet;

use hivemind_membership::control::ControlPlane;
use hivemind_types::{ProblemSubject, Symptom};

use super::regions::name_of;
use crate::cluster_state::ClusterState;
use crate::groups::Groups;
use crate::ids::NodeId;
use crate::node_message::comparison::{ComparisonFinding, ComparisonStatus, Verdict};
use crate::problem::ProblemKind;

pub(super) fn comparison_problems(
    own: NodeId,
    control: Option<&ControlPlane>,
    groups: &Groups,
    state: &ClusterState,
) -> Vec<Symptom> {
    let about = |subject, message: String| {
        Symptom::new(ProblemKind::Storage, "comparison", message).about(subject)
    };
    let mut problems = Vec::new();
    if let Some(control) = control
        && let Some(status) = control.comparison_status()
    {
        problems.extend(
            of_group(None, &status, control.is_leader(), state)
                .map(|message| about(ProblemSubject::Cluster, message)),
        );
    }
    for (group, name, status) in groups.overview().comparisons() {
        let is_leader = groups.overview().leader(group) == Some(own);
        let message = match status.version {
            Some(_) => of_state_machine(name, own, status, is_leader, state),
            None => of_group(Some(name), status, is_leader, state),
        };
        problems
            .extend(message.map(|message| about(ProblemSubject::Region(name.to_owned()), message)));
    }
    problems
}

/// `region` is `None` for the control plane.
fn of_group(
    region: Option<&str>,
    status: &ComparisonStatus,
    is_leader: bool,
    state: &ClusterState,
) -> Option<String> {
    let title = || {
        region.map_or_else(
            || "the control plane".to_owned(),
            |name| format!("the region {name}"),
        )
    };
    if let Some(panic) = &status.failure {
        return Some(of_panic(&title(), panic));
    }
    if status.is_unreadable
        && let Some(region) = region
    {
        return Some(format!(
            "this host cannot read all of the region {region} to compare it, although it knows of no damaged file; check its disk and its \
             log, and then run `hivemind region verify {region}`"
        ));
    }
    if !is_leader {
        return None;
    }
    if let Some(problem) = status
        .last
        .as_ref()
        .and_then(|verdict| of_verdict(region, verdict, state))
    {
        return Some(problem);
    }
    if status.drifting.is_empty() {
        return None;
    }
    Some(format!(
        "the effects of commands in {} differ between this host and {}. The voters now compare \
         their replicas; if their disks and memory work, report this as a bug",
        title(),
        names(&status.drifting, state)
    ))
}

fn of_panic(title: &str, panic: &str) -> String {
    format!(
        "this host no longer compares its replica of {title}, which is a bug; report it, and \
         restart the daemon: {panic}"
    )
}

/// A drift is not reported, because the verdict follows at once, and names the hosts.
fn of_state_machine(
    name: &str,
    own: NodeId,
    status: &ComparisonStatus,
    is_leader: bool,
    state: &ClusterState,
) -> Option<String> {
    if let Some(panic) = &status.failure {
        return Some(of_panic(&format!("the state machine {name}"), panic));
    }
    if is_leader
        && let Some(verdict) = &status.last
        && !verdict.differing.is_empty()
    {
        let others = if verdict.agreeing.is_empty() {
            "each other".to_owned()
        } else {
            names(&verdict.agreeing, state)
        };
        return Some(format!(
            "the state machine {name} has applied commands on {} differently from {others}, so \
             answers can depend on the voter. A rule or a field has changed without a version, \
             or `apply` is not deterministic. Correct the program, and then choose a replica: \
             `hivemind region verify {name} --trust HOST`",
            names(&verdict.differing, state)
        ));
    }
    status.has_rewritten.then(|| {
        format!(
            "the state machine {name} on {} has replayed commands with other results than were \
             acknowledged. After a crash, start the former program there at once to get them \
             back. Otherwise, choose a replica: `hivemind region verify {name} --trust HOST`",
            name_of(state, own)
        )
    })
}

fn of_verdict(region: Option<&str>, verdict: &Verdict, state: &ClusterState) -> Option<String> {
    let hosts = names(&verdict.differing, state);
    match (verdict.finding, region) {
        (ComparisonFinding::Undecided, Some(region)) => Some(format!(
            "the replicas of the region {region} on {hosts} differ, and no majority agrees, so \
             answers depend on the voter. Start the voters that are down. If all run, choose a \
             replica: `hivemind region verify {region} --trust HOST`"
        )),
        (ComparisonFinding::Undecided, None) => Some(format!(
            "the replicas of the control plane on {hosts} differ, and no majority agrees. Start \
             the voters that are down. If all run, choose one, and replace the others one by \
             one: see \"Copies that differ\" in docs/reference/recovery.md"
        )),
        (ComparisonFinding::Outvoted, None) => Some(format!(
            "the replica of the control plane on {hosts} differs from those of the majority, and \
             is not repaired automatically; replace it: see \"Copies that differ\" in \
             docs/reference/recovery.md"
        )),
        _ => None,
    }
}

fn names(nodes: &BTreeSet<NodeId>, state: &ClusterState) -> String {
    nodes
        .iter()
        .map(|node| name_of(state, *node))
        .collect::<Vec<_>>()
        .join(" and ")
}
