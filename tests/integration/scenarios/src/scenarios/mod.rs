//! The scenarios. Each starts its own cluster, checks one behaviour, and returns the cluster.

mod crash;
mod epoch_resync;
mod join;
mod leave_and_evict;
mod name_conflict;
mod publish;
mod quorum_loss;
mod replicated_data;
mod restart;
mod subscriber_sync;

use std::time::Duration;

use hivemind_core::ids::Seq;
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::VotingStatus;
use hivemind_sim::roles;

pub use crash::{
    a_host_that_restarts_before_its_removal_keeps_its_id,
    a_killed_host_is_removed_and_rejoins_under_a_new_id,
    a_killed_leader_is_replaced_and_votes_again_after_a_restart,
};
pub use epoch_resync::{
    a_restarted_node_below_the_floor_resyncs_and_keeps_its_id,
    an_isolated_node_below_the_floor_resyncs_and_keeps_its_id,
};
pub use join::a_node_joins_through_a_member_that_does_not_vote;
pub use leave_and_evict::{
    a_node_that_an_operator_removes_does_not_rejoin, a_node_that_leaves_is_removed_everywhere,
    an_evicted_node_cannot_rejoin,
};
pub use name_conflict::a_name_that_is_in_use_by_another_key_is_refused;
pub use publish::{
    a_published_config_reaches_every_subscriber, a_stale_config_never_overwrites_a_newer_one,
};
pub use quorum_loss::without_a_quorum_configs_still_spread_but_membership_is_frozen;
pub use replicated_data::records_survive_restarts_and_changes_of_the_voters;
pub use restart::a_node_that_restarts_with_its_data_keeps_its_id;
pub use subscriber_sync::{
    a_later_subscriber_gets_all_configs_from_other_subscribers,
    the_first_subscriber_gets_all_configs_from_the_hosts,
};

use crate::{ClusterHarness, NodeKind, NodeSpec, ViewsByName, name, timeouts};

/// The voters of every scenario.
const VOTERS: [&str; 3] = ["voter1", "voter2", "voter3"];
/// How long a node that announced a restart stays a member while it is silent. Longer than any
/// scenario takes.
const GRACE: Duration = Duration::from_secs(600);

/// Calls a macro with the names of all scenarios, so that none is forgotten.
#[macro_export]
macro_rules! for_each_scenario {
    ($call:ident) => {
        $call! {
            a_published_config_reaches_every_subscriber,
            a_host_that_restarts_before_its_removal_keeps_its_id,
            a_killed_host_is_removed_and_rejoins_under_a_new_id,
            a_killed_leader_is_replaced_and_votes_again_after_a_restart,
            a_later_subscriber_gets_all_configs_from_other_subscribers,
            a_name_that_is_in_use_by_another_key_is_refused,
            a_node_joins_through_a_member_that_does_not_vote,
            an_evicted_node_cannot_rejoin,
            a_node_that_leaves_is_removed_everywhere,
            a_node_that_an_operator_removes_does_not_rejoin,
            a_node_that_restarts_with_its_data_keeps_its_id,
            records_survive_restarts_and_changes_of_the_voters,
            a_stale_config_never_overwrites_a_newer_one,
            the_first_subscriber_gets_all_configs_from_the_hosts,
            a_restarted_node_below_the_floor_resyncs_and_keeps_its_id,
            an_isolated_node_below_the_floor_resyncs_and_keeps_its_id,
            without_a_quorum_configs_still_spread_but_membership_is_frozen,
        }
    };
}

/// A scenario for one harness.
pub type ScenarioFn<S> = fn(<S as ClusterHarness>::Options) -> S;

/// Returns all scenarios with their names.
pub fn all<S: ClusterHarness>() -> Vec<(&'static str, ScenarioFn<S>)> {
    macro_rules! named {
        ($($scenario:ident),* $(,)?) => { vec![$((stringify!($scenario), $scenario::<S> as ScenarioFn<S>)),*] };
    }
    for_each_scenario!(named)
}

/// A node that can vote.
fn voter(text: &str) -> NodeSpec {
    NodeSpec {
        name: name(text),
        kind: NodeKind::Voter,
        sections: Vec::new(),
    }
}

/// A node that subscribes to all section kinds.
fn subscriber(text: &str) -> NodeSpec {
    NodeSpec {
        name: name(text),
        kind: NodeKind::Subscriber,
        sections: Vec::new(),
    }
}

/// A host that publishes version 0 of the sections of host `number`.
fn host(text: &str, number: u32) -> NodeSpec {
    NodeSpec {
        name: name(text),
        kind: NodeKind::Host,
        sections: roles::host_sections(number, 0),
    }
}

/// Starts a cluster of three voters and `others`, and waits until all know all members, three vote,
/// and every subscriber has all configs.
fn start_healthy_cluster<S: ClusterHarness>(options: S::Options, others: Vec<NodeSpec>) -> S {
    let nodes: Vec<NodeSpec> = VOTERS.map(voter).into_iter().chain(others).collect();
    let members = nodes.len();
    let mut cluster = S::start(options, nodes);
    let timeout = timeouts::join(cluster.settings()) * 3;
    cluster.wait_until(
        "all know all members, three vote, and all subscribers have all configs",
        timeout,
        |views| {
            all_know(views, members, members)
                && views
                    .values()
                    .all(|view| voter_count(view) == 3 && has_all_configs(view))
        },
    );
    cluster
}

/// Returns whether `running` nodes run, and each knows exactly `members` members at the same
/// position.
fn all_know(views: &ViewsByName, running: usize, members: usize) -> bool {
    let mut positions = views.values().map(|view| view.cluster_state.position());
    let first = positions.next();
    views.len() == running
        && positions.all(|position| Some(position) == first)
        && views
            .values()
            .all(|view| view.cluster_state.members().len() == members && !view.condition.stale)
}

fn voter_count(view: &View) -> usize {
    view.cluster_state
        .raft_members()
        .values()
        .filter(|status| **status == VotingStatus::Voter)
        .count()
}

/// Returns whether a view has a config of every host, or belongs to a node that does not subscribe.
fn has_all_configs(view: &View) -> bool {
    let subscribes = view
        .cluster_state
        .member(view.node)
        .is_some_and(|member| member.is_subscriber());
    let hosts = view
        .cluster_state
        .members()
        .values()
        .filter(|member| member.is_host())
        .count();
    !subscribes || (!view.condition.incomplete && view.hosts().count() == hosts)
}

/// Returns the version of a host's active config in a view.
fn version(view: &View, host: &str) -> Option<Seq> {
    view.config_of(&name(host)).map(|signed| signed.config.seq)
}

/// Returns whether this version of a host's config is active in a node's view.
fn has_version(views: &ViewsByName, node: &str, host: &str, seq: Seq) -> bool {
    views
        .get(node)
        .is_some_and(|view| version(view, host) == Some(seq))
}

/// Proposes a command, and requires that it is committed.
fn commit(cluster: &mut impl ClusterHarness, at: &str, command: ControlOperation) {
    let outcome = cluster.propose(at, command.clone());
    assert!(
        matches!(outcome, Outcome::Committed { .. }),
        "{command:?} at {at}: {outcome:?}"
    );
}

/// Announces restarts, so that the nodes stay members while they are silent.
fn announce_restarts(cluster: &mut impl ClusterHarness, names: &[&str]) {
    for text in names {
        let node = cluster.id(text);
        commit(
            cluster,
            text,
            ControlOperation::AnnounceRestart { node, grace: GRACE },
        );
    }
}

/// Kills nodes after all voters know that they restart. Right after the last change of the voters,
/// the others may need the vote of the leader until they know that the change is committed.
fn kill_after_announcement(cluster: &mut impl ClusterHarness, names: &[&str]) {
    announce_restarts(cluster, names);
    let timeout = timeouts::join(cluster.settings());
    let know = |view: &View| {
        !view.cluster_state.is_voter(view.node)
            || view.cluster_state.restarting().len() >= names.len()
    };
    cluster.wait_until("all voters know of the restart", timeout, |views| {
        views.values().all(|view| know(view))
    });
    names.iter().for_each(|text| cluster.kill(text));
}

/// Describes a view in one line, for error messages.
pub(crate) fn describe_view(node: &str, view: &View) -> String {
    let members: Vec<String> = view
        .cluster_state
        .members()
        .values()
        .map(|member| format!("{}={}", member.name, member.node))
        .collect();
    let configs: Vec<String> = view
        .hosts()
        .map(|(member, config)| format!("{}:{}", member.name, config.config.seq))
        .collect();
    let position = view.cluster_state.position();
    let unreachable = &view.unreachable;
    format!(
        "{node} {} at {position}, {:?}, {} voters, members {}, configs {}, unreachable {unreachable:?}",
        view.node,
        view.condition,
        voter_count(view),
        members.join(" "),
        configs.join(" "),
    )
}
