//! Gets new copies for a voter whose log of a Raft group is damaged or missing.
//!
//! The voter has forgotten its entries and its vote, so it never acts in that group again under its
//! id. It needs a new id, and loses its other logs with the old one. Their groups may need them, so
//! it proceeds like an operator who replaces a host:
//!
//! 1. It waits until every group can continue without it. Meanwhile, it votes with its intact logs.
//! 2. It announces that it neither votes nor takes part in regions. The leader of each group
//!    replaces or removes it, by the rules of Raft.
//! 3. When no group has it any more, it joins again under a new id, and the groups add it as a
//!    learner.
//!
//! If the first step takes long, it only gives its place in the groups of the lost copies to other
//! hosts.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::admission::own_membership::{NodeProfile, Phase, is_down};
use hivemind_membership::context::Report;

use super::{HostAccess, HostView, Output, RegionCopies};
use crate::cluster_state::ClusterState;
use crate::ids::{Epoch, GroupId, NodeId};
use crate::time::Time;
use crate::wire::member_info::MemberInfo;
use crate::wire::region::RegionName;

#[derive(Debug, Default)]
pub(super) struct CopyRepair {
    /// The id and the epoch under which the log of the control plane was lost.
    lost_control: Option<(NodeId, Epoch)>,
    /// Since when no group has this node.
    released_at: Option<Time>,
}

/// A vote of this node: in a created region, or in the control plane and the groups that have its
/// voters.
struct Vote<'a> {
    /// The name of the created region.
    region: Option<&'a RegionName>,
    /// Whether a log is lost.
    is_lost: bool,
    /// Whether the groups can replace or remove this node now.
    is_dispensable: bool,
}

impl RegionCopies {
    /// This voter starts without the log of the control plane. It continues as a plain member, with
    /// the logs of its other groups.
    pub(crate) fn on_control_log_lost(&mut self, host: &HostView<'_>) {
        self.repair.lost_control = host
            .identity
            .map(|identity| (identity.node, identity.epoch));
    }

    /// Whether this node has lost the log of the control plane. That ends with its id, or with the
    /// generation.
    pub(crate) fn has_lost_control_log(&self, host: &HostView<'_>) -> bool {
        let lost = self.repair.lost_control.zip(host.identity);
        lost.is_some_and(|((node, epoch), identity)| {
            node == identity.node && epoch.history() == identity.epoch.history()
        })
    }

    /// The groups whose log is lost, and whether each has a leader without this node.
    fn lost_groups(&self, host: &HostView<'_>) -> Vec<(GroupId, bool)> {
        let control = self
            .has_lost_control_log(host)
            .then_some((GroupId::CONTROL, host.hears_other_voter));
        control
            .into_iter()
            .chain(
                host.groups
                    .failures()
                    .lost(host.settings.control.voter_degraded_after, host.now),
            )
            .collect()
    }

    /// All votes of this node. Empty if it has lost no log.
    fn votes<'a>(&self, state: &'a ClusterState, host: &HostView<'_>) -> Vec<Vote<'a>> {
        let own = host.node;
        let lost = self.lost_groups(host);
        if lost.is_empty() {
            return Vec::new();
        }
        // The hosts that remain must be a majority of the other voters.
        let has_successors = |voters: &BTreeSet<NodeId>, may_vote: &dyn Fn(&MemberInfo) -> bool| {
            let others = voters.iter().filter(|voter| **voter != own).count();
            running_others(state, host, |member| {
                voters.contains(&member.node) || may_vote(member)
            }) > others / 2
        };
        let installed: Vec<bool> = lost
            .iter()
            .filter(|(group, _)| !group.is_created_region())
            .map(|(_, has_leader)| *has_leader)
            .collect();
        let is_dispensable = match installed.is_empty() {
            true => has_successors(&state.voters().collect(), &|member| member.voter_eligible),
            false => installed.iter().all(|has_leader| *has_leader),
        };
        let mut votes = vec![Vote {
            region: None,
            is_lost: !installed.is_empty(),
            is_dispensable: is_dispensable || !state.is_voter(own),
        }];
        for (group, region) in state.regions() {
            let has_leader = lost
                .iter()
                .find(|(lost, _)| lost == group)
                .map(|(_, has_leader)| *has_leader);
            let is_dispensable = !region.has_member(own)
                || has_leader.unwrap_or_else(|| {
                    has_successors(&region.voters, &|member| {
                        state.takes_part(member.node, &region.name)
                    })
                });
            votes.push(Vote {
                region: Some(&region.name),
                is_lost: has_leader.is_some(),
                is_dispensable,
            });
        }
        votes
    }

    /// What this node announces instead of its settings, so that the groups replace it. `None` if
    /// it has lost no log.
    pub(crate) fn profile_during_repair(&self, host: &HostView<'_>) -> Option<NodeProfile> {
        let state = host.own.cluster_state?;
        let votes = self.votes(state, host);
        let (cluster, regions) = votes.split_first()?;
        let gives_up_all = votes.iter().all(|vote| vote.is_dispensable);
        let is_useless = |vote: &Vote<'_>| vote.is_lost && vote.is_dispensable;
        let gives_up = |name: RegionName| {
            gives_up_all
                || regions
                    .iter()
                    .any(|vote| vote.region == Some(&name) && is_useless(vote))
        };
        // Without a spare host, the cluster would soon demote a second voter, to have an odd
        // number.
        let has_spare = running_others(state, host, |member| member.voter_eligible)
            >= state
                .voters()
                .count()
                .max(host.settings.control.min_voters());
        let mut profile = host.own.profile.clone();
        profile
            .roles
            .retain(|role| !RegionName::of_role(&role.name).is_some_and(gives_up));
        profile.voter_eligible &= !(gives_up_all || (is_useless(cluster) && has_spare));
        Some(profile)
    }

    /// Asks to join again under a new id, if this node has lost a log, and no group needs its other
    /// logs any more.
    pub(crate) fn finish_copy_repair(&mut self, host: &mut HostAccess<'_>) {
        let now = host.ctx.now.time;
        let Some(state) = host
            .own
            .cluster_state
            .filter(|state| self.is_released(state, &host.view()))
        else {
            self.repair.released_at = None;
            return;
        };
        // A sole successor needs the vote of this node until it knows that the change is committed.
        // And a copy that does not run may belong to a region whose events have not arrived yet.
        let must_wait = state.voters().count() == 1
            || self
                .recovered_logs
                .values()
                .any(|log| log.snapshot.is_some());
        let released_at = *self.repair.released_at.get_or_insert(now);
        if !must_wait || now.since(released_at) >= host.ctx.settings.raft.proposal_timeout {
            self.repair.released_at = None;
            host.ctx.report(Report::Phase(
                "this voter has lost a copy of its Raft data; it joins again under a new id".into(),
            ));
            self.outputs.push_back(Output::Rejoin);
        }
    }

    /// Whether this node has lost a log, and no group has it as a member any more.
    fn is_released(&self, state: &ClusterState, host: &HostView<'_>) -> bool {
        if self.lost_groups(host).is_empty()
            || host.own.phase != Phase::Member
            || !host.hears_other_voter
        {
            return false;
        }
        let is_in_region = state
            .regions()
            .values()
            .any(|region| region.has_member(host.node));
        if is_in_region || state.raft_members().contains_key(&host.node) {
            return false;
        }
        // A removed voter may never hear of its removal. But if other voters are down, their
        // failure may explain the silence.
        let max_silence = match state
            .voters()
            .any(|voter| is_down(voter, state, host.unreachable))
        {
            true => Duration::MAX,
            false => host.settings.control.replace_after,
        };
        !host
            .groups
            .overview()
            .has_vote(host.node, max_silence, host.now)
    }

    /// Which copies are lost, and what the repair waits for.
    pub(crate) fn lost_copy_problem(&self, host: &HostView<'_>) -> Option<String> {
        let names: Vec<String> = host.groups.failures().lost_names().collect();
        let control = self
            .has_lost_control_log(host)
            .then(|| "the control plane".to_owned());
        let lost = control
            .into_iter()
            .chain(names)
            .reduce(|all, next| format!("{all} and {next}"))?;
        let votes = host
            .own
            .cluster_state
            .map(|state| self.votes(state, host))
            .unwrap_or_default();
        let next = match votes
            .iter()
            .filter(|vote| !vote.is_dispensable)
            .min_by_key(|vote| !vote.is_lost)
        {
            None => "It gets new ones automatically, as soon as the other voters have taken over".to_owned(),
            Some(Vote {
                region: None,
                is_lost: true,
                ..
            }) => "The other voters have no majority: start them. If that is impossible, see \
                 `hivemind recover --help` on a voter with a replica. If none has one, see \
                 `hivemind restore --help`".to_owned(),
            Some(Vote {
                region: Some(name),
                is_lost: true,
                ..
            }) => format!("The other voters of the region {name} have no majority: start them. \
                 If that is impossible, run `hivemind region recover {name}` on a host with a \
                 replica"),
            Some(Vote {
                region: None,
                is_lost: false,
                ..
            }) => "It can only get new ones while the cluster does not need its vote: start the other voters, or let another host vote".to_owned(),
            Some(Vote {
                region: Some(name),
                is_lost: false,
                ..
            }) => format!("It can only get new ones while the region {name} does not need its vote: start the other hosts of that region, or add \"{name}\" \
                 to `regions` in the settings of another host"),
        };
        Some(format!(
            "this host has no replica of {lost}, because files are damaged or missing. {next}"
        ))
    }
}

/// The number of other members that match, and are not known to be down.
fn running_others(
    state: &ClusterState,
    host: &HostView<'_>,
    matches: impl Fn(&MemberInfo) -> bool,
) -> usize {
    let others = state
        .members()
        .values()
        .filter(|member| member.node != host.node && matches(member));
    others
        .filter(|member| !is_down(member.node, state, host.unreachable))
        .count()
}
