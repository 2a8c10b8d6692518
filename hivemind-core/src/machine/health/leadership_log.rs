//! Logs each change of the leader, the term or the voters of this node's Raft groups.
//!
//! It compares each group with what it saw last, so an idle node is silent. If changes exceed the
//! rate limit, it counts them, and logs the latest state as soon as the limit allows. Nothing here
//! affects the protocol: it sets no timer, and draws no random number.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::control::ControlPlane;
use hivemind_raft::{CONTROL_PLANE_NAME, Configuration};
use hivemind_types::SmallMap;
use tracing::field::display;

use crate::cluster_state::ClusterState;
use crate::groups::{Groups, Leadership};
use crate::ids::{GroupId, NodeId, NodeName};
use crate::time::Time;

const WINDOW: Duration = Duration::from_secs(10);
/// The maximum number of changes of one group that are logged per window.
const MAX_PER_GROUP: u32 = 20;
/// The same for all groups together. The daemon drops the lines of a statement beyond 200 in 10 s,
/// and its window can overlap two of these.
const MAX_PER_NODE: u32 = 100;

/// Gives the names for a log line.
#[derive(Clone, Copy)]
struct NodeNames<'a> {
    own: &'a NodeName,
    state: Option<&'a ClusterState>,
}

impl NodeNames<'_> {
    /// The name of a node, or its id if the cluster state does not have it.
    fn of(self, node: NodeId) -> String {
        match self.state.and_then(|state| state.host(node)) {
            Some(host) => host.name.to_string(),
            None => node.to_string(),
        }
    }

    /// `None` for an empty set, so that the line omits the field.
    fn list(self, nodes: &BTreeSet<NodeId>) -> Option<String> {
        let mut names: Vec<String> = nodes.iter().map(|node| self.of(*node)).collect();
        names.sort_unstable();
        (!names.is_empty()).then(|| names.join(","))
    }
}

/// Counts the logged changes of the current [`WINDOW`].
#[derive(Default)]
struct RateWindow {
    ends_at: Time,
    count: u32,
}

impl RateWindow {
    fn is_below(&mut self, limit: u32, now: Time) -> bool {
        if now >= self.ends_at {
            self.ends_at = now + WINDOW;
            self.count = 0;
        }
        self.count < limit
    }
}

/// What has changed in a group since its last log line.
#[derive(Debug, Default, PartialEq, Eq)]
struct Changes {
    count: u32,
    has_leader_or_term: bool,
    has_configuration: bool,
}

/// One group as this node saw it last.
#[derive(Default)]
struct ObservedGroup {
    term: u64,
    leader: Option<NodeId>,
    /// The last leader before the current term or leader.
    previous_leader: Option<NodeId>,
    /// `None` unless this node is a voter or learner.
    configuration: Option<Configuration>,
    unlogged: Changes,
    rate: RateWindow,
}

impl ObservedGroup {
    fn update(&mut self, current: Option<Leadership<'_>>) {
        let term = current.map_or(self.term, |current| current.term);
        let leader = current.and_then(|current| current.leader);
        let configuration = current.map(|current| current.configuration);
        let is_new_leadership = term != self.term || leader != self.leader;
        let is_new_configuration = configuration != self.configuration.as_ref();
        if is_new_leadership {
            self.previous_leader = self.leader.or(self.previous_leader);
            self.leader = leader;
            self.term = term;
            self.unlogged.has_leader_or_term = true;
        }
        if is_new_configuration {
            self.configuration = configuration.cloned();
            self.unlogged.has_configuration = true;
        }
        if is_new_leadership || is_new_configuration {
            self.unlogged.count = self.unlogged.count.saturating_add(1);
        }
    }

    /// Takes the unlogged changes, if there are any and both rate limits allow.
    fn take_changes(&mut self, node_rate: &mut RateWindow, now: Time) -> Option<Changes> {
        let is_due = self.unlogged.count > 0
            && self.rate.is_below(MAX_PER_GROUP, now)
            && node_rate.is_below(MAX_PER_NODE, now);
        if !is_due {
            return None;
        }
        self.rate.count += 1;
        node_rate.count += 1;
        Some(std::mem::take(&mut self.unlogged))
    }

    fn log(&self, group: &str, changes: &Changes, names: NodeNames<'_>) {
        let node = names.own;
        let term = self.term;
        let left_out = (changes.count > 1).then(|| changes.count - 1);
        let Some(configuration) = &self.configuration else {
            tracing::info!(%node, %group, term, left_out, "this node no longer runs a Raft group");
            return;
        };
        if changes.has_configuration {
            tracing::info!(
                %node,
                %group,
                term,
                voters = names.list(&configuration.incoming).map(display),
                outgoing_voters = names.list(&configuration.outgoing).map(display),
                learners = names.list(&configuration.learners).map(display),
                left_out,
                "a Raft group has these voters"
            );
        }
        if !changes.has_leader_or_term {
            return;
        }
        let previous_leader = self.previous_leader.map(|leader| display(names.of(leader)));
        match self.leader {
            Some(leader) => tracing::info!(
                %node,
                %group,
                term,
                leader = %names.of(leader),
                previous_leader,
                left_out,
                "a Raft group has a leader"
            ),
            None => tracing::info!(
                %node,
                %group,
                term,
                previous_leader,
                left_out,
                "a Raft group has no known leader"
            ),
        }
    }
}

/// The groups in which this node has been a voter or learner.
#[derive(Default)]
pub(crate) struct LeadershipLog {
    groups: SmallMap<GroupId, ObservedGroup>,
    rate: RateWindow,
}

impl LeadershipLog {
    pub(crate) fn observe_control(
        &mut self,
        control: Option<&ControlPlane>,
        own: &NodeName,
        now: Time,
    ) {
        let control = control.filter(|control| control.is_voter_or_learner());
        let configuration = control.and_then(ControlPlane::configuration);
        let current = control
            .zip(configuration.as_ref())
            .map(|(control, configuration)| Leadership {
                term: control.term(),
                leader: control.leader(),
                configuration,
            });
        let names = NodeNames {
            own,
            state: control.and_then(ControlPlane::cluster_state),
        };
        self.observe(GroupId::CONTROL, CONTROL_PLANE_NAME, current, names, now);
    }

    /// Runs once per batch of requests, so it allocates nothing unless a group has changed.
    pub(crate) fn observe_groups(
        &mut self,
        groups: &Groups,
        state: &ClusterState,
        own: &NodeName,
        now: Time,
    ) {
        let names = NodeNames {
            own,
            state: Some(state),
        };
        for (id, name, current) in groups.overview().leaderships() {
            self.observe(id, name, current, names, now);
        }
    }

    pub(crate) fn forget_removed(&mut self, groups: &Groups) {
        self.groups
            .retain(|id, _| *id == GroupId::CONTROL || groups.overview().contains(*id));
    }

    fn observe(
        &mut self,
        id: GroupId,
        name: &str,
        current: Option<Leadership<'_>>,
        names: NodeNames<'_>,
        now: Time,
    ) {
        if current.is_none() && !self.groups.contains_key(&id) {
            return;
        }
        let group = self.groups.entry(id).or_default();
        group.update(current);
        if let Some(changes) = group.take_changes(&mut self.rate, now) {
            group.log(name, &changes, names);
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::id;

    use super::*;

    fn elect(group: &mut ObservedGroup, term: u64, leader: Option<NodeId>) {
        let configuration = &Configuration::of_voters([id(1), id(2), id(3)].into());
        group.update(Some(Leadership {
            term,
            leader,
            configuration,
        }));
    }

    #[test]
    fn the_previous_leader_outlasts_failed_elections() {
        let mut group = ObservedGroup::default();
        elect(&mut group, 1, Some(id(1)));
        elect(&mut group, 2, None);
        elect(&mut group, 3, None);
        elect(&mut group, 3, Some(id(2)));
        assert_eq!(group.previous_leader, Some(id(1)));
    }

    #[test]
    fn the_state_after_too_many_changes_is_logged_late_and_once() {
        let mut group = ObservedGroup::default();
        let mut rate = RateWindow::default();
        let last_term = MAX_PER_GROUP + 5;
        for term in 1..=last_term {
            elect(&mut group, term.into(), Some(id(1)));
            let changes = group.take_changes(&mut rate, Time::ZERO);
            assert_eq!(changes.is_some(), term <= MAX_PER_GROUP);
        }
        let later = Time::ZERO + WINDOW;
        assert_eq!(group.take_changes(&mut rate, later).unwrap().count, 5);
        elect(&mut group, last_term.into(), Some(id(1)));
        assert_eq!(group.take_changes(&mut rate, later), None);
    }

    #[test]
    fn a_group_waits_while_others_have_used_up_the_limit_of_the_node() {
        let later = Time::ZERO + WINDOW;
        let mut rate = RateWindow {
            ends_at: later,
            count: MAX_PER_NODE,
        };
        let mut group = ObservedGroup::default();
        elect(&mut group, 1, Some(id(1)));
        assert_eq!(group.take_changes(&mut rate, Time::ZERO), None);
        assert!(group.take_changes(&mut rate, later).is_some());
    }
}
