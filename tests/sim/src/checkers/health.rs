//! L1 and L2: after faults stop, the cluster becomes healthy, and crashed members are removed.
//!
//! Each aspect of health has its own time limit, so that a violation shows what is slow.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::NodeId;
use hivemind_core::machine::{Machine, Phase, Status};
use hivemind_core::settings::{ControlSettings, Settings, odd_voters};
use hivemind_core::time::Time;
use hivemind_core::wire::command::VoterOverride;
use hivemind_core::wire::event::VotingStatus;
use hivemind_core::wire::feature::V0_2_0;

use super::{Invariant, Violation};
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::time_bounds::TimeBounds;
use crate::world::World;

/// An aspect of a healthy cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HealthAspect {
    /// All voters follow one leader.
    Leader,
    /// Every running node is a member, has applied the last event, and trusts its view.
    Position,
    /// Every subscriber has the latest config of every host.
    Configs,
    /// Every member runs and is reachable.
    Members,
    /// The number of voters is right.
    Voters,
    /// The region has the same voters as the control plane, and all have the same replica.
    Region,
}

impl HealthAspect {
    const ALL: [HealthAspect; 6] = [
        HealthAspect::Leader,
        HealthAspect::Position,
        HealthAspect::Configs,
        HealthAspect::Members,
        HealthAspect::Voters,
        HealthAspect::Region,
    ];

    fn bound(self, bounds: &TimeBounds<'_>) -> std::time::Duration {
        match self {
            HealthAspect::Leader => bounds.leader(),
            HealthAspect::Position => bounds.position(),
            HealthAspect::Configs => bounds.configs(),
            HealthAspect::Members => bounds.removal(),
            HealthAspect::Voters => bounds.voters(),
            HealthAspect::Region => bounds.voters() + bounds.leader(),
        }
    }

    fn invariant(self) -> Invariant {
        match self {
            HealthAspect::Leader
            | HealthAspect::Position
            | HealthAspect::Configs
            | HealthAspect::Voters
            | HealthAspect::Region => Invariant::L1,
            HealthAspect::Members => Invariant::L2,
        }
    }
}

/// The checker of L1 and of the removal of crashed members. Create it when the faults end.
#[derive(Clone, Debug)]
pub struct HealthChecker {
    since: Time,
    settings: Settings,
    ignored: BTreeSet<Slot>,
}

impl HealthChecker {
    /// Creates a checker for faults that stopped at `since`. Nodes in `ignored` may be members or
    /// not.
    pub fn new(since: Time, settings: &Settings, ignored: BTreeSet<Slot>) -> Self {
        HealthChecker {
            since,
            settings: settings.clone(),
            ignored,
        }
    }

    /// Returns whether the cluster is healthy.
    ///
    /// # Errors
    /// L1 or L2, if an aspect is not healthy after its time limit.
    pub fn check(&self, world: &World) -> Result<bool, Violation> {
        let bounds = TimeBounds::new(&self.settings, world.nodes().len());
        let mut is_healthy = true;
        for aspect in HealthAspect::ALL {
            let bound = aspect.bound(&bounds);
            let is_due = world.now().since(self.since) > bound;
            // Skip checks of thousands of nodes that cannot change the result.
            if !is_healthy && !is_due {
                continue;
            }
            let Some((slot, problem)) = self.find_problem(aspect, world) else {
                continue;
            };
            if is_due {
                let details = format!(
                    "{aspect:?} is still not healthy after {} s without faults: {problem}",
                    bound.as_secs()
                );
                return Err(world.context(slot).violation(aspect.invariant(), details));
            }
            is_healthy = false;
        }
        Ok(is_healthy)
    }

    /// Returns a node that is not healthy in one respect, with a description.
    fn find_problem(&self, aspect: HealthAspect, world: &World) -> Option<(Slot, String)> {
        let Some(cluster_state) = world.cluster_state() else {
            return Some((Slot(0), "there is no cluster".to_owned()));
        };
        let running: Vec<&SimNode> = world
            .nodes()
            .iter()
            .filter(|node| node.process.is_some() && !self.ignored.contains(&node.slot))
            .collect();
        match aspect {
            HealthAspect::Leader => leader_problem(&running, cluster_state),
            HealthAspect::Position => running
                .iter()
                .find_map(|node| position_problem(node, cluster_state)),
            HealthAspect::Configs => config_problem(&running),
            HealthAspect::Members => self.removal_problem(world, cluster_state).or_else(|| {
                running
                    .iter()
                    .find_map(|node| reachability_problem(node, &running))
            }),
            HealthAspect::Voters => voter_problem(&running, cluster_state, &self.settings.control),
            HealthAspect::Region => running.iter().find_map(|node| region_problem(node, world)),
        }
    }

    fn removal_problem(
        &self,
        world: &World,
        cluster_state: &ClusterState,
    ) -> Option<(Slot, String)> {
        cluster_state.members().values().find_map(|member| {
            let slot = world.slot_of_name(&member.name)?;
            let is_expected = world.node(slot).process.is_some() || self.ignored.contains(&slot);
            (!is_expected).then(|| {
                (
                    slot,
                    format!(
                        "{} ({}) is dead, and still a member",
                        member.name, member.node
                    ),
                )
            })
        })
    }
}

fn leader_problem(running: &[&SimNode], cluster_state: &ClusterState) -> Option<(Slot, String)> {
    let eligible = running.iter().filter(|node| node.kind == NodeKind::Voter);
    let statuses =
        eligible.filter_map(|node| Some((node.slot, node.process.as_ref()?.machine.status())));
    let voting: Vec<_> = statuses
        .filter(|(_, status)| cluster_state.is_voter(status.node))
        .collect();
    let Some((_, first)) = voting.first() else {
        return Some((Slot(0), "no voter runs".to_owned()));
    };
    let dissenting = voting
        .iter()
        .find(|(_, status)| status.leader.is_none() || status.leader != first.leader);
    if let Some((slot, status)) = dissenting {
        return Some((
            *slot,
            format!(
                "it follows {:?}, but another voter follows {:?}",
                status.leader, first.leader
            ),
        ));
    }
    let leads = voting
        .iter()
        .any(|(_, status)| status.leader == Some(status.node));
    (!leads).then(|| {
        (
            voting[0].0,
            format!("all follow {:?}, which does not run", first.leader),
        )
    })
}

fn region_problem(node: &SimNode, world: &World) -> Option<(Slot, String)> {
    let voters = world.wanted_region_voters()?;
    if !voters.contains(&node.id()?) {
        return None;
    }
    let status = world.region_status(node)?;
    let Some((_, applied)) = world.region_voters() else {
        return Some((node.slot, "no voter has a copy of the region".to_owned()));
    };
    let is_healthy = status.voters == voters
        && status.applied == Some(applied)
        && status.leader.is_some_and(|leader| voters.contains(&leader));
    if !is_healthy {
        return Some((
            node.slot,
            format!(
                "{status:?}, but the voters are {voters:?}, and another node applied {applied} commands"
            ),
        ));
    }
    (!world.has_latest_region(node)).then(|| {
        (
            node.slot,
            "its copy of the region differs from that of another voter".to_owned(),
        )
    })
}

fn position_problem(node: &SimNode, cluster_state: &ClusterState) -> Option<(Slot, String)> {
    let problem = |text: String| Some((node.slot, text));
    let process = node.process.as_ref()?;
    let phase = process.machine.status().phase;
    let Some(view) = &process.view else {
        return problem(format!("it has no view ({phase:?})"));
    };
    let at = view.cluster_state.position();
    let last = cluster_state.position();
    if phase != Phase::Member || at != last || view.condition != Default::default() {
        return problem(format!(
            "it is {phase:?}, at {at} of {last}, {:?}",
            view.condition
        ));
    }
    match cluster_state.member_by_key(&node.key()) {
        Some(member) if member.node == view.node => None,
        Some(member) => problem(format!(
            "it believes that its node id is {}, but it is {}",
            view.node, member.node
        )),
        None => problem("it is not a member".to_owned()),
    }
}

fn config_problem(running: &[&SimNode]) -> Option<(Slot, String)> {
    let of_kind = |kind| running.iter().filter(move |node| node.kind == kind);
    let hosts: Vec<Status> = of_kind(NodeKind::Host)
        .filter_map(|host| Some(host.process.as_ref()?.machine.status()))
        .collect();
    of_kind(NodeKind::Subscriber)
        .flat_map(|subscriber| hosts.iter().map(move |host| (subscriber, host)))
        .find_map(|(subscriber, host)| {
            let active = subscriber
                .process
                .as_ref()?
                .directory
                .as_ref()
                .and_then(|directory| directory.get(&host.name));
            let is_latest =
                active.is_some_and(|active| (active.node, active.seq) == (host.node, host.own_seq));
            (!is_latest).then(|| {
                (
                    subscriber.slot,
                    format!(
                        "its config of {} is {active:?}, but the host published {} as {}",
                        host.name, host.own_seq, host.node
                    ),
                )
            })
        })
}

fn reachability_problem(node: &SimNode, running: &[&SimNode]) -> Option<(Slot, String)> {
    // In most views all members are reachable, so avoid the search.
    let view = node.view().filter(|view| !view.unreachable.is_empty())?;
    let unreachable = running
        .iter()
        .find(|other| other.id().is_some_and(|id| view.unreachable.contains(&id)))?;
    Some((
        node.slot,
        format!("it cannot reach {}, which runs", unreachable.name),
    ))
}

/// Checks the number of voters. Members that an operator excluded do not count. Members that an
/// operator added may exceed the configured number.
fn voter_problem(
    running: &[&SimNode],
    cluster_state: &ClusterState,
    settings: &ControlSettings,
) -> Option<(Slot, String)> {
    let overrides = voter_overrides(running.iter().copied());
    let override_of = |node: &SimNode| node.id().and_then(|id| overrides.get(&id).copied());
    let eligible: Vec<&&SimNode> = running
        .iter()
        .filter(|node| node.kind == NodeKind::Voter)
        .collect();
    let votes = |node: &&&SimNode| node.id().is_some_and(|id| cluster_state.is_voter(id));
    let problem = |text: String| {
        Some((
            Slot(0),
            format!(
                "{text}; the Raft members are {:?}",
                cluster_state.raft_members()
            ),
        ))
    };
    let is_excluded = |node: &&&&SimNode| override_of(node) == Some(VoterOverride::Never);
    if let Some(node) = eligible
        .iter()
        .find(|node| is_excluded(node) && votes(node))
    {
        return problem(format!(
            "{} votes, although an operator excluded it",
            node.name
        ));
    }
    if let Some(node) = eligible
        .iter()
        .find(|node| override_of(node) == Some(VoterOverride::Always) && !votes(node))
    {
        return problem(format!(
            "{} does not vote, although an operator added it",
            node.name
        ));
    }
    let available = eligible.iter().filter(|node| !is_excluded(node)).count();
    let added = eligible
        .iter()
        .filter(|node| override_of(node) == Some(VoterOverride::Always))
        .count();
    let voting = cluster_state
        .raft_members()
        .values()
        .filter(|status| **status == VotingStatus::Voter)
        .count();
    // An even number may remain for a while, for example if a voter left that no member can
    // replace.
    let limit = voter_limit(settings);
    // Five votes need the feature, and must not make the cluster depend on one site.
    let has_sites = cluster_state
        .eligible()
        .any(|node| cluster_state.site_of(node).is_some());
    let expected = if cluster_state.has_feature(V0_2_0) && !has_sites {
        limit
    } else {
        settings.min_voters()
    };
    let min = odd_voters(expected.min(available)).min(available);
    let max = available.min(limit + added);
    if (min..=max).contains(&voting) {
        None
    } else {
        problem(format!("{min} to {max} of {available} members should vote"))
    }
}

/// Returns the number of voters that a cluster with enough candidates has.
pub fn voter_limit(settings: &ControlSettings) -> usize {
    settings.voters.unwrap_or(5)
}

/// Returns the operators' voter overrides, as the leader knows them.
pub fn voter_overrides<'a>(
    nodes: impl Iterator<Item = &'a SimNode>,
) -> BTreeMap<NodeId, VoterOverride> {
    let machines = nodes
        .filter_map(|node| node.process.as_ref())
        .map(|process| &process.machine);
    let leads = |machine: &&Machine| Some(machine.status().node) == machine.status().leader;
    let leader = machines
        .filter(leads)
        .max_by_key(|machine| machine.status().term);
    leader
        .and_then(|machine| machine.queries().voter_overrides())
        .into_iter()
        .flatten()
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::name;
    use crate::fault_profile::FaultProfile;
    use crate::roles;
    use crate::world::WorldOptions;

    /// A healthy cluster of three voters, a subscriber and a host.
    fn world() -> World {
        let options = WorldOptions {
            seed: 5,
            profile: FaultProfile::default(),
            settings: Settings::default(),
        };
        let mut world = World::new(options, 3);
        for number in 1..=3 {
            world.add(name(&format!("voter{number}")), NodeKind::Voter, Vec::new());
        }
        world.add(name("dns1"), NodeKind::Subscriber, Vec::new());
        world.add(name("host1"), NodeKind::Host, roles::host_sections(1, 0));
        (0..5).for_each(|slot| world.start(Slot(slot)).expect("it starts"));
        let health = HealthChecker::new(world.now(), &Settings::default(), BTreeSet::new());
        while !health.check(&world).expect("within its bound") {
            world
                .run_for(std::time::Duration::from_millis(50))
                .expect("no violation");
        }
        world
    }

    fn check_after_all_time_limits(world: &mut World, ignored: &[Slot]) -> Result<bool, Violation> {
        let settings = Settings::default();
        let health = HealthChecker::new(world.now(), &settings, ignored.iter().copied().collect());
        world
            .run_for(TimeBounds::new(&settings, 5).longest())
            .expect("no violation");
        health.check(world)
    }

    #[test]
    fn a_healthy_cluster_stays_healthy() {
        assert_eq!(check_after_all_time_limits(&mut world(), &[]), Ok(true));
    }

    #[test]
    fn an_isolated_node_is_found_unless_it_is_ignored() {
        let mut world = world();
        world.isolate(Slot(4));
        let violation = check_after_all_time_limits(&mut world, &[]).expect_err("it is isolated");
        assert_eq!(
            (violation.invariant, violation.node),
            (Invariant::L1, name("host1"))
        );
        assert_eq!(
            check_after_all_time_limits(&mut world, &[Slot(4)]),
            Ok(true)
        );
    }

    #[test]
    fn a_missing_leader_is_found_first() {
        let mut world = world();
        (1..3).for_each(|slot| world.kill(Slot(slot)));
        let violation = check_after_all_time_limits(&mut world, &[]).expect_err("no quorum");
        assert!(
            violation.invariant == Invariant::L1 && violation.details.contains("Leader"),
            "{violation}"
        );
    }
}
