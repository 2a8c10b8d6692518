//! The problems that the leader of the cluster finds with the voters of regions and state machines.

use std::collections::BTreeSet;

use hivemind_types::{ProblemSeverity, ProblemSubject, Symptom};

use super::outages::down_hosts;
use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::problem::ProblemKind;
use crate::wire::region::{RegionInfo, RegionName};

/// The maximum number of hosts of a region that are reported as out of its reach.
const MAX_OUT_OF_REACH: usize = 8;

/// The most important problems come first. `lost` are the regions without a majority, with the
/// voters that failed.
pub(super) fn region_problems(
    state: &ClusterState,
    lost: &[(RegionName, Vec<NodeId>)],
) -> Vec<Symptom> {
    let mut problems = Vec::new();
    for (name, failed) in lost {
        // The remaining voters of the region report that they have no leader, which is the same
        // problem.
        let symptom = of_region(name, "no-leader", lost_majority(state, name, failed))
            .with_severity(ProblemSeverity::Critical);
        problems.push(symptom.explained_by(failed.iter().map(|node| host_subject(state, *node))));
    }
    let working: Vec<&RegionInfo> = state
        .regions()
        .values()
        .filter(|region| lost.iter().all(|(name, _)| *name != region.name))
        .collect();
    for region in &working {
        if let Some(message) = too_few_voters(state, region) {
            let role = region.name.role();
            let missing = down_hosts(state, |host| {
                host.performs(role.as_str()) && !region.voters.contains(&host.node)
            });
            problems.push(of_region(&region.name, "few-voters", message).explained_by(missing));
        }
    }
    problems.extend(
        working
            .iter()
            .flat_map(|region| voters_that_are_down(state, region)),
    );
    let hosts = state.hosts_of_regions();
    problems.extend(
        state
            .regions()
            .values()
            .flat_map(|region| hosts_out_of_reach(state, region, &hosts[&region.name])),
    );
    problems
}

fn lost_majority(state: &ClusterState, region: &RegionName, failed: &[NodeId]) -> String {
    let title = title_of(state, region);
    let recovery = format!(
        "run `hivemind region recover {region}` on a host that has a copy; `hivemind region copies` lists them"
    );
    if let Some(site) = state
        .region(region)
        .and_then(|(_, region)| cut_off_majority(state, region))
    {
        return format!(
            "{title} has the majority of its voters in the site {site}, which is partitioned. It \
             may still work there; check the link. Only if that site is gone for good, {recovery}"
        );
    }
    let failed: Vec<String> = failed.iter().map(|node| name_of(state, *node)).collect();
    let program = if state.is_state_machine(region) {
        "its program on "
    } else {
        ""
    };
    // Evicted voters cannot return.
    let start = if failed.is_empty() {
        String::new()
    } else {
        format!(
            "start {program}{}. If they are gone for good, ",
            failed.join(" and ")
        )
    };
    let effect = if state.is_state_machine(region) {
        "does not answer"
    } else {
        "cannot be written and has only stale reads"
    };
    format!("{title} {effect}, because it has lost the majority of its voters; {start}{recovery}")
}

/// The site in which a majority of the voters is partitioned.
fn cut_off_majority<'a>(state: &'a ClusterState, region: &RegionInfo) -> Option<&'a str> {
    let sites: Vec<&str> = region
        .reported
        .iter()
        .filter(|node| state.is_cut_off(**node))
        .filter_map(|node| state.site_of(*node))
        .collect();
    sites.iter().copied().find(|site| {
        sites.iter().filter(|other| *other == site).count() * 2 > region.reported.len()
    })
}

fn too_few_voters(state: &ClusterState, region: &RegionInfo) -> Option<String> {
    let name = &region.name;
    if region.reported.is_empty() && region.recovered_from.is_some() {
        let holders: Vec<String> = region.members().map(|node| name_of(state, node)).collect();
        return Some(format!(
            "{} does not answer, because its data is on {}, which does not run its program; {}",
            title_of(state, name),
            holders.join(" and "),
            how_to_add_host(state, name)
        ));
    }
    let size = state.wanted_size(region);
    let consequence = match region.voters.len() {
        voters if voters >= usize::from(size) => return None,
        0 => "so it is not ready".to_owned(),
        voters => format!("and it has only {voters}"),
    };
    let advice = how_to_add_host(state, name);
    let mut message = format!(
        "{} needs {size} hosts that take part in it, {consequence}; {advice}",
        title_of(state, name)
    );
    if state
        .hosts_of_region(region)
        .any(|node| state.is_aboard(node))
    {
        let locations = locations_of(state, state.hosts_of_region(region));
        message += &format!(
            ". They must be online, and all ashore or all on one ship. Now they are {locations}"
        );
    }
    Some(message)
}

/// A ship that is away is not a problem of its region.
fn voters_that_are_down(state: &ClusterState, region: &RegionInfo) -> Vec<Symptom> {
    let name = &region.name;
    let is_down = |voter: &NodeId| {
        state.has_failed(*voter) && !(state.is_aboard(*voter) && state.is_cut_off(*voter))
    };
    let describe = |voter: NodeId| {
        let message = format!(
            "{} is down, and keeps its vote in {} until another host replaces it; start it. If it is gone for good, {}",
            name_of(state, voter),
            title_of(state, name),
            how_to_add_host(state, name)
        );
        of_region(
            name,
            &format!("voter-down/{}", name_of(state, voter)),
            message,
        )
        .explained_by([host_subject(state, voter)])
    };
    region
        .voters
        .iter()
        .copied()
        .filter(is_down)
        .map(describe)
        .collect()
}

/// The hosts that take part in a region, but have no connections in both directions with its
/// voters.
fn hosts_out_of_reach(
    state: &ClusterState,
    region: &RegionInfo,
    hosts: &BTreeSet<NodeId>,
) -> Vec<Symptom> {
    let name = &region.name;
    let title = title_of(state, name);
    let others = |host: NodeId| {
        region
            .voters
            .iter()
            .copied()
            .filter(move |voter| *voter != host)
    };
    let is_out_of_reach = |host: &NodeId| {
        let is_obstacle = |voter: NodeId| {
            state.fits_region(voter, region) && !state.can_vote_together(*host, voter)
        };
        !state.fits_region(*host, region) || others(*host).any(is_obstacle)
    };
    let describe = |host: NodeId| {
        let consequence = if region.has_member(host) {
            "It keeps its replica until another host replaces it"
        } else {
            "It gets no vote"
        };
        let message = format!(
            "{} is {}, so it and the voters of {title} ({}) cannot all connect to each other. {consequence}; correct `site`, \
             `behind_nat` or `addresses` in its settings, or remove \"{name}\" from its `regions`, and restart it",
            name_of(state, host),
            locations_of(state, [host]),
            locations_of(state, others(host)),
        );
        of_region(
            name,
            &format!("out-of-reach/{}", name_of(state, host)),
            message,
        )
    };
    hosts
        .iter()
        .copied()
        .filter(is_out_of_reach)
        .take(MAX_OUT_OF_REACH)
        .map(describe)
        .collect()
}

fn title_of(state: &ClusterState, name: &RegionName) -> String {
    let kind = if state.is_state_machine(name) {
        "state machine"
    } else {
        "region"
    };
    format!("the {kind} {name}")
}

fn how_to_add_host(state: &ClusterState, name: &RegionName) -> String {
    if state.is_state_machine(name) {
        format!(
            "run its program on another host, with the region {name} and a token from `hivemind token create --regions {name}`. A daemon cannot take part"
        )
    } else {
        format!("add \"{name}\" to `regions` in the settings of another host, and restart it")
    }
}

/// Where hosts are, such as "ashore and on the ship aurora".
fn locations_of(state: &ClusterState, hosts: impl IntoIterator<Item = NodeId>) -> String {
    let location = |node: NodeId| match state.site_of(node) {
        Some(site) if state.is_aboard(node) => format!("on the ship {site}"),
        _ => "ashore".to_owned(),
    };
    let locations: BTreeSet<String> = hosts.into_iter().map(location).collect();
    Vec::from_iter(locations).join(" and ")
}

pub(super) fn name_of(state: &ClusterState, node: NodeId) -> String {
    state
        .host(node)
        .map_or_else(|| node.to_string(), |member| member.name.to_string())
}

pub(super) fn host_subject(state: &ClusterState, node: NodeId) -> ProblemSubject {
    ProblemSubject::Host(name_of(state, node))
}

pub(super) fn of_region(region: &RegionName, name: &str, message: String) -> Symptom {
    Symptom::new(ProblemKind::Region, name, message)
        .about(ProblemSubject::Region(region.to_string()))
}
