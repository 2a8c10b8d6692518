//! Gets new copies for a voter whose log of a Raft group is damaged or missing.
//!
//! The voter has forgotten its entries and its vote, so it never acts in that group again under its id. It needs a new id, and loses its other
//! logs with the old one. Their groups may need them, so it proceeds like an operator who replaces a host:
//!
//! 1. It waits until every group can continue without it. Meanwhile, it votes with its intact logs.
//! 2. It announces that it neither votes nor takes part in regions. The leader of each group replaces or removes it, by the rules of Raft.
//! 3. When no group has it any more, it joins again under a new id, and the groups add it as a learner.
//!
//! If the first step takes long, it only gives its place in the groups of the lost copies to other hosts.

use std::collections::BTreeSet;
use std::time::Duration;

use super::own_membership::NodeProfile;
use super::{Machine, Phase};
use crate::cluster_state::ClusterState;
use crate::context::Report;
use crate::events::EventLog;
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

/// A vote of this node: in a created region, or in the control plane and the groups that have its voters.
struct Vote<'a> {
    /// The name of the created region.
    region: Option<&'a RegionName>,
    /// Whether a log is lost.
    is_lost: bool,
    /// Whether the groups can replace or remove this node now.
    is_dispensable: bool,
}

impl Machine {
    /// Tells the machine that the logs of all Raft groups except the control plane's exist, but cannot be used now. It then
    /// [awaits them](Machine::awaits_group_logs). If they could not be read at the start, call this before the first input. Otherwise, the node
    /// would take the logs as lost, and replace them.
    pub fn set_group_logs_unreadable(&mut self, error: String) {
        self.groups.set_unreadable(error);
    }

    /// This voter starts without the log of the control plane. It continues as a plain member, with the logs of its other groups.
    pub(super) fn start_without_control_log(&mut self) {
        self.copy_repair.lost_control = self.identity.as_ref().map(|identity| (identity.node, identity.epoch));
        self.recover_installed_groups();
    }

    /// Whether this node has lost the log of the control plane. That ends with its id, or with the generation.
    pub(super) fn has_lost_control_log(&self) -> bool {
        let lost = self.copy_repair.lost_control.zip(self.identity.as_ref());
        lost.is_some_and(|((node, epoch), identity)| node == identity.node && epoch.history() == identity.epoch.history())
    }

    /// The groups whose log is lost, and whether each has a leader without this node.
    fn lost_groups(&self) -> Vec<(GroupId, bool)> {
        let (settings, now) = (&self.settings.control, self.now.time);
        let control = self.has_lost_control_log().then(|| (GroupId::CONTROL, self.condition_monitor.hears_other_voter(settings, now)));
        control.into_iter().chain(self.groups.lost(settings.voter_degraded_after, now)).collect()
    }

    /// All votes of this node. Empty if it has lost no log.
    fn votes<'a>(&self, state: &'a ClusterState) -> Vec<Vote<'a>> {
        let (own, lost) = (self.node(), self.lost_groups());
        if lost.is_empty() {
            return Vec::new();
        }
        // The hosts that remain must be a majority of the other voters.
        let has_successors = |voters: &BTreeSet<NodeId>, may_vote: &dyn Fn(&MemberInfo) -> bool| {
            let others = voters.iter().filter(|voter| **voter != own).count();
            self.running_others(state, |member| voters.contains(&member.node) || may_vote(member)) > others / 2
        };
        let installed: Vec<bool> = lost.iter().filter(|(group, _)| !group.is_created_region()).map(|(_, has_leader)| *has_leader).collect();
        let is_dispensable = match installed.is_empty() {
            true => has_successors(&state.voters().collect(), &|member| member.voter_eligible),
            false => installed.iter().all(|has_leader| *has_leader),
        };
        let mut votes = vec![Vote { region: None, is_lost: !installed.is_empty(), is_dispensable: is_dispensable || !state.is_voter(own) }];
        for (group, region) in state.regions() {
            let has_leader = lost.iter().find(|(lost, _)| lost == group).map(|(_, has_leader)| *has_leader);
            let role = region.name.role();
            let is_dispensable = !region.has_member(own)
                || has_leader.unwrap_or_else(|| has_successors(&region.voters, &|member| member.performs(role.as_str())));
            votes.push(Vote { region: Some(&region.name), is_lost: has_leader.is_some(), is_dispensable });
        }
        votes
    }

    /// The number of other members that match, and are not known to be down.
    fn running_others(&self, state: &ClusterState, matches: impl Fn(&MemberInfo) -> bool) -> usize {
        state.members().values().filter(|member| member.node != self.node() && matches(member) && !self.is_down(state, member.node)).count()
    }

    /// Whether a node has left or failed, restarts, or does not answer this node.
    pub(super) fn is_down(&self, state: &ClusterState, node: NodeId) -> bool {
        !state.is_member(node) || state.restarting().contains_key(&node) || self.membership.unreachable().contains(&node)
    }

    /// What this node announces instead of its settings, so that the groups replace it. `None` if it has lost no log.
    pub(super) fn profile_during_repair(&self) -> Option<NodeProfile> {
        let state = self.event_log.as_ref()?.cluster_state();
        let votes = self.votes(state);
        let (cluster, regions) = votes.split_first()?;
        let gives_up_all = votes.iter().all(|vote| vote.is_dispensable);
        let is_useless = |vote: &Vote<'_>| vote.is_lost && vote.is_dispensable;
        let gives_up = |name: RegionName| gives_up_all || regions.iter().any(|vote| vote.region == Some(&name) && is_useless(vote));
        // Without a spare host, the cluster would soon demote a second voter, to have an odd number.
        let has_spare = self.running_others(state, |member| member.voter_eligible) >= self.settings.control.voters;
        let mut profile = self.profile.clone();
        profile.roles.retain(|role| !RegionName::of_role(&role.name).is_some_and(gives_up));
        profile.voter_eligible &= !(gives_up_all || (is_useless(cluster) && has_spare));
        Some(profile)
    }

    /// Joins again under a new id, if this node has lost a log, and no group needs its other logs any more.
    pub(super) fn finish_copy_repair(&mut self) {
        let (own, now) = (self.node(), self.now.time);
        let is_released = |state: &&ClusterState| {
            // A removed voter may never hear of its removal. But if other voters are down, their failure may explain the silence.
            let max_silence = || match state.voters().any(|voter| self.is_down(state, voter)) {
                true => Duration::MAX,
                false => self.settings.control.replace_after,
            };
            !self.lost_groups().is_empty()
                && self.phase == Phase::Member
                && self.condition_monitor.hears_other_voter(&self.settings.control, now)
                && !state.raft_members().contains_key(&own)
                && state.regions().values().all(|region| !region.has_member(own))
                && !self.groups.has_vote(own, max_silence(), now)
        };
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state).filter(is_released) else {
            self.copy_repair.released_at = None;
            return;
        };
        // A sole successor needs the vote of this node until it knows that the change is committed. And a copy that does not run may belong
        // to a region whose events have not arrived yet.
        let must_wait = state.voters().count() == 1 || self.recovered_logs.values().any(|log| log.snapshot.is_some());
        let released_at = *self.copy_repair.released_at.get_or_insert(now);
        if !must_wait || now.since(released_at) >= self.settings.raft.proposal_timeout {
            self.copy_repair.released_at = None;
            self.out.reports.push_back(Report::Phase("this voter has lost a copy of its Raft data; it joins again under a new id".into()));
            self.rejoin();
        }
    }

    /// Which copies are lost, and what the repair waits for.
    pub(super) fn lost_copy_problem(&self) -> Option<String> {
        let names: Vec<String> = self.groups.lost_names().collect();
        let control = self.has_lost_control_log().then(|| "the control plane".to_owned());
        let lost = control.into_iter().chain(names).reduce(|all, next| format!("{all} and {next}"))?;
        let votes = self.event_log.as_ref().map(|log| self.votes(log.cluster_state())).unwrap_or_default();
        let next = match votes.iter().filter(|vote| !vote.is_dispensable).min_by_key(|vote| !vote.is_lost) {
            None => "It gets new ones by itself, as soon as the other voters have taken over".to_owned(),
            Some(Vote { region: None, is_lost: true, .. }) => {
                "The other voters have no majority: start them. If that is impossible, see `hivemind recover --help` on a voter with a copy. If \
                 none has one, see `hivemind restore --help`"
                    .to_owned()
            }
            Some(Vote { region: Some(name), is_lost: true, .. }) => format!(
                "The other voters of the region {name} have no majority: start them. If that is impossible, run `hivemind region recover {name}` on \
                 a host with a copy"
            ),
            Some(Vote { region: None, is_lost: false, .. }) => {
                "It can only get new ones while the cluster does not need its vote: start the other voters, or let another host vote".to_owned()
            }
            Some(Vote { region: Some(name), is_lost: false, .. }) => format!(
                "It can only get new ones while the region {name} does not need its vote: start the other hosts of that region, or add \"{name}\" \
                 to `regions` in the settings of another host"
            ),
        };
        Some(format!("this host has no copy of {lost}, because files are damaged or missing. {next}"))
    }
}
