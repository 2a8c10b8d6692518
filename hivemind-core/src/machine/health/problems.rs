//! Finds the problems of this node, tells them to the voters, and lists those of the whole cluster.

use std::collections::BTreeSet;

use super::comparison_problems::comparison_problems;
use super::problem_monitor::MAX_LISTED;
use super::region_problems::{name_of, region_problems};
use super::site_problems;
use super::state_machine_problems::state_machine_problems;
use crate::cluster_state::ClusterState;
use crate::context::DropReason;
use crate::control::{ControlPlane, VoterProblem};
use crate::events::EventLog;
use crate::frame::Channel;
use crate::ids::{NodeId, NodeName, RequestId};
use crate::machine::frames::peer_table::RefusedCopy;
use crate::machine::interface::effect::Reply;
use crate::machine::recovery::recovery_notice;
use crate::machine::{Machine, Phase};
use crate::message::{MembershipMessage, ProblemsMessage};
use crate::node_message::NodeMessage;
use crate::problem::{Finding, MAX_PROBLEMS, MemberProblem, Problem, ProblemKind};
use crate::wire::command::VoterOverride;

/// The maximum number of unreachable members that a node reports.
const MAX_UNREACHABLE: usize = 8;
/// The maximum number of absent hosts that are listed one by one.
const MAX_ABSENT: usize = 8;

impl Machine {
    /// Checks what is wrong now, and tells the voters if that changed.
    pub(crate) fn check_problems(&mut self) {
        self.clocks.update(self.now.time);
        let without_answer: BTreeSet<NodeId> = self.problems.without_answer(self.now.time).collect();
        let mut findings = self.findings(&without_answer);
        if let Some(notice) = self.recovery_notice().cloned() {
            self.problems.restore(&notice, self.now.time);
            findings.push(notice.finding);
        }
        let reports = self.problems.update(findings.into_iter(), self.now);
        self.out.reports.extend(reports);
        for request in self.problems.take_expired(&self.timers.links, self.now.time) {
            let problems = self.cluster_problems(MAX_LISTED).unwrap_or_else(|| self.own_problems());
            self.effects.reply(request, Reply::Problems { problems, is_complete: false });
        }
        let own = self.node();
        let Some(log) = self.event_log.as_ref().filter(|_| self.phase == Phase::Member) else { return };
        let state = log.cluster_state();
        // A member that is cut off has a problem of its own, and returns by itself.
        for node in
            self.problems.due_pings(|node| state.is_member(node) && !state.is_cut_off(node) && !state.is_dormant(node), self.now.time)
        {
            context!(self).transmit(node, Channel::Datagram, NodeMessage::Membership(MembershipMessage::Ping { token: 0 }));
        }
        let home_voter = self.sites.home_voter();
        if state.is_aboard(own) && home_voter.is_none() {
            return;
        }
        let is_large = state.turns_at_voters() > 1;
        if let Some(problems) = self.problems.report(is_large || home_voter.is_some(), self.now.time) {
            let mut voters: Vec<NodeId> =
                state.voters().filter(|voter| *voter != own && home_voter.is_none_or(|home| home == *voter)).collect();
            // In a large cluster, each report needs a new connection. The voter passes it on.
            if is_large {
                voters = self.rng.sample(&voters, 1);
            }
            for voter in voters {
                let report = NodeMessage::Problems(ProblemsMessage::Report(problems.clone()));
                context!(self).transmit(voter, Channel::Ordered, report);
            }
        }
    }

    fn own_problems(&self) -> Vec<MemberProblem> {
        let own = self.problems.own_up_to(MAX_LISTED).into_iter();
        own.map(|problem| MemberProblem { member: self.profile.name.clone(), problem }).collect()
    }

    /// What to know about the last recovery of the cluster.
    fn recovery_notice(&self) -> Option<&Problem> {
        let notice = self.identity.as_ref()?.recovery_notice.as_ref();
        notice.filter(|notice| recovery_notice::is_current(notice, self.now.wall))
    }

    /// `without_answer`: members that this node cannot connect to.
    fn findings(&self, without_answer: &BTreeSet<NodeId>) -> Vec<Finding> {
        let mut found = Vec::new();
        let mut add = |kind, message: String| found.push(Finding { kind, message });
        if self.condition_monitor.condition().degraded {
            add(ProblemKind::NoQuorum, self.no_quorum_problem());
        }
        if self.phase != Phase::Member {
            let message = match self.identity.as_ref().filter(|identity| identity.epoch.generation > 1 && self.phase == Phase::Resyncing) {
                Some(identity) => format!(
                    "this host follows generation {} of the cluster, but no voter of that generation accepts it. If these run, it joined after the \
                     backup from which the cluster was restored, or was restored itself: stop the daemon, and join with a new token. If the other voters are lost for good, see `hivemind recover --help`",
                    identity.epoch.generation
                ),
                None => {
                    "this host has no contact with a member that confirms its membership; run `hivemind doctor`, and see its log".to_owned()
                }
            };
            add(ProblemKind::NotAMember, message);
        }
        self.copies.lost_copy_problem(&self.host_view()).into_iter().for_each(|message| add(ProblemKind::Storage, message));
        self.damaged_log_problems().into_iter().for_each(|message| add(ProblemKind::Storage, message));
        let damaged_copy = self.copies.damaged_file_problem();
        self.groups.overview().copy_problems().chain(damaged_copy).for_each(|message| add(ProblemKind::Storage, message));
        self.groups.failures().log_problem().into_iter().for_each(|message| add(ProblemKind::Storage, message));
        self.groups.overview().date_problems().for_each(|message| add(ProblemKind::Clock, message));
        self.clocks.problem(self.now).into_iter().for_each(|message| add(ProblemKind::Clock, message));
        // A node that is not a subscriber yet has a problem with its membership or admission.
        if self.subscribed_state().is_some() {
            self.completeness.problems(self.now.time).into_iter().for_each(|message| add(ProblemKind::Role, message));
        }
        for (role, status) in self.roles.statuses() {
            if let Some(panic) = &status.failing {
                add(ProblemKind::Role, format!("the role {} failed, which is a bug: {panic}", role.name));
            }
        }
        if let Some(host) = self.problems.unconfirmed_recovery(self.now.time) {
            let message = format!(
                "the cluster was recovered on {host}, but its recovery key did not sign that. If it is true, run `hivemind recover` there, which \
                 prints the command for this host. If it was a mistake, evict {host}, move its data folder aside, and let it join again. If somebody \
                 tests a backup, stop that test"
            );
            add(ProblemKind::UnconfirmedRecovery, message);
        }
        let mut left_out = self.copies.unlisted_groups(&self.host_view());
        // Without a majority of the voters, no region has a leader either. But a stopped copy decides where the operator can recover.
        if self.condition_monitor.condition().degraded {
            left_out.extend(self.groups.overview().statuses().filter(|status| status.error.is_none()).map(|status| status.group));
        }
        for message in self.groups.failures().problems(&left_out, &self.settings, self.now.time) {
            add(ProblemKind::Region, message);
        }
        self.copies.copy_problems(&self.host_view()).into_iter().for_each(|message| add(ProblemKind::Region, message));
        if let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) {
            self.voter_problems(state).into_iter().for_each(|(kind, message)| add(kind, message));
            for message in comparison_problems(self.node(), self.control.as_deref(), &self.groups, state) {
                add(ProblemKind::Storage, message);
            }
            if self.phase == Phase::Member && !self.condition_monitor.condition().degraded {
                state_machine_problems(self.node(), &self.groups, state).into_iter().for_each(|message| add(ProblemKind::Region, message));
            }
            self.absent_hosts(state).into_iter().for_each(|message| add(ProblemKind::AbsentHost, message));
            if self.control.as_deref().is_some_and(ControlPlane::is_leader) {
                site_problems::cut_off_sites(state).into_iter().for_each(|message| add(ProblemKind::AbsentHost, message));
            }
            site_problems::disabled_feature(&self.settings, state).into_iter().for_each(|message| add(ProblemKind::Settings, message));
            self.delayed_features(state).into_iter().for_each(|message| add(ProblemKind::Settings, message));
            if let Some(leader) = self.control.as_ref().filter(|control| control.is_leader()) {
                region_problems(state, leader.lost_regions()).into_iter().for_each(|message| add(ProblemKind::Region, message));
            }
            self.member_problems(state, without_answer).into_iter().for_each(|(kind, message)| add(kind, message));
        }
        if self.condition_monitor.condition().degraded {
            found.extend(self.admission.refusal_finding());
        }
        found.extend(self.event_log.iter().flat_map(|log| self.refused_ships.findings(log.cluster_state())));
        found.extend_from_slice(&self.problems.driver_findings);
        found
    }

    fn no_quorum_problem(&self) -> String {
        if let Some((host, generation)) = self.sole_recovered_voter() {
            return format!(
                "{host}, the only voter since the recovery to generation {generation}, does not answer; start it, or check the network. Former voters \
                 cannot replace it by starting: this host does not follow them. If it is lost for good, run only one former voter, and on it \
                 `hivemind recover`. If none has its data, see `hivemind restore --help`"
            );
        }
        if let Some(message) = self.event_log.as_ref().and_then(|log| site_problems::without_leader(self.node(), log.cluster_state())) {
            return message;
        }
        let message = if self.reaches_nobody() {
            "this host reaches no other member. Check its network and firewall first: the others may work without it. If all hosts have new addresses, \
             add that of a voter to `seeds` in its settings. If the cluster was restored from a backup that is older than this host, stop the \
             daemon, and join with a new token"
        } else {
            "no majority of the voters answers, so no host can join or leave, and no records of the region global can be written; start the missing voters. If they are lost for good, see \
             `hivemind recover --help`, or, if all are lost, `hivemind restore --help`"
        };
        message.to_owned()
    }

    /// The other host on which the cluster was recovered, and the generation, if that host is still the only voter.
    fn sole_recovered_voter(&self) -> Option<(&NodeName, u16)> {
        let state = self.event_log.as_ref()?.cluster_state();
        let recovery = &state.recovery()?.recovery;
        let voter = state.member_by_key(&recovery.voter).filter(|voter| voter.node != self.node())?;
        state.voters().eq([voter.node]).then_some((&voter.name, recovery.epoch.generation))
    }

    /// Problems of the voters, on voters and learners.
    fn voter_problems(&self, state: &ClusterState) -> Vec<(ProblemKind, String)> {
        let Some(control) = self.control.as_ref().filter(|control| control.is_voter_or_learner()) else { return Vec::new() };
        let describe = |problem: VoterProblem| match problem {
            VoterProblem::NotFollowing { node } => (ProblemKind::VoterNotFollowing, problem.describe(&name_of(state, node))),
            VoterProblem::DiskHangs => (ProblemKind::DiskHangs, problem.describe("")),
        };
        let mut problems: Vec<_> = control.problems(self.now.time, &self.settings.control).into_iter().map(describe).collect();
        let (voters, wanted) = (state.voters().count(), self.settings.control.voters);
        let tolerated = voters.saturating_sub(1) / 2;
        if voters < wanted && state.member_ids().len() > 1 {
            let consequence = match tolerated {
                0 => "If one fails, no host can join or leave until it returns".to_owned(),
                _ => format!("The cluster survives the failure of {tolerated}"),
            };
            let overrides = control.voter_overrides().unwrap_or_default();
            let excluded = overrides.iter().find(|(_, decision)| *decision == VoterOverride::Never);
            let advice = match excluded {
                Some((node, _)) => format!("Run `hivemind voters add {}`, which an operator removed", name_of(state, *node)),
                None => "Join another host with `--voter`. Or run `hivemind member set NAME --voter`, set `voter = true` in the settings of that host, \
                         and restart it"
                    .to_owned(),
            };
            let message = format!("only {voters} of {wanted} voters are there. {consequence}. {advice}");
            problems.push((ProblemKind::FewVoters, message));
        } else if voters > 0 && voters.is_multiple_of(2) {
            let message = format!("{voters} voters survive the failure of {tolerated}, the same as {}; add or remove a voter", voters - 1);
            problems.push((ProblemKind::EvenVoters, message));
        }
        problems
    }

    /// Whether it is a problem if this node cannot connect to a member. Behind NAT, it needs only voters and subscribers.
    pub(crate) fn must_reach(&self, node: NodeId) -> bool {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return false };
        let is_subscriber = |node| state.member(node).is_some_and(|member| member.is_subscriber());
        if state.is_aboard(self.node()) {
            // The home voter is enough, unless it takes no configs. Without one, the link is the problem.
            let is_needed_ashore =
                self.sites.home_voter().is_some_and(|home| !is_subscriber(home)) && is_subscriber(node) && !state.is_voter(node);
            return is_needed_ashore || state.site_of(node) == state.site_of(self.node());
        }
        !state.is_behind_nat(self.node()) || state.is_voter(node) || is_subscriber(node)
    }

    /// Whether all other members are unreachable. Then the fault may be on this host.
    fn reaches_nobody(&self) -> bool {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return false };
        let unreachable = self.membership.unreachable();
        let is_probed = |node: NodeId| state.is_voter(node) || !(state.is_behind_nat(self.node()) || state.is_behind_nat(node));
        let mut others = state.members().keys().filter(|node| **node != self.node() && is_probed(**node)).peekable();
        others.peek().is_some() && others.all(|node| unreachable.contains(node))
    }

    /// Admitted hosts that are not members, on the leader. A host that left or was evicted is no longer admitted.
    fn absent_hosts(&self, state: &ClusterState) -> Vec<String> {
        let Some(control) = self.control.as_ref().filter(|control| control.is_leader()) else { return Vec::new() };
        let absent = control.absent_hosts(state, self.now);
        let mut names: Vec<_> = absent.take(MAX_ABSENT + 1).collect();
        if names.len() > MAX_ABSENT {
            return vec![format!("more than {MAX_ABSENT} admitted hosts are absent; see `hivemind members --all`")];
        }
        names.sort_unstable();
        let describe = |name| {
            format!(
                "{name} is absent: it is not running, or has no contact to the cluster. If it is gone for good, run \
                 `hivemind member delete {name}`"
            )
        };
        names.into_iter().map(describe).collect()
    }

    /// Problems between this node and the other members.
    fn member_problems(&self, state: &ClusterState, without_answer: &BTreeSet<NodeId>) -> Vec<(ProblemKind, String)> {
        let unreachable: BTreeSet<NodeId> = self.membership.unreachable().iter().chain(without_answer).copied().collect();
        let unreachable = unreachable.into_iter();
        let is_restarting = |node: NodeId| state.restarting_until(node).is_some() && !state.is_awaited(node);
        let unreachable = unreachable.filter(|node| state.is_member(*node) && !state.is_dormant(*node) && !is_restarting(*node));
        let describe = |node: NodeId| {
            let address = state.member(node).and_then(|member| member.addresses.first()).map_or_else(String::new, |at| format!(" at {at}"));
            let mut message = format!("cannot reach {}{address}; check its daemon, its network and the firewalls", name_of(state, node));
            if !state.can_connect(self.node(), node) {
                message += ". It is behind NAT, so it must connect to this host";
            } else if let Some(source) = self.peers.other_source(node).map(|source| source.ip()) {
                message += &format!(
                    ". Its packets came from {source}: if it is behind NAT, set `behind_nat = true` in its settings, and restart it"
                );
            }
            (ProblemKind::Unreachable, message)
        };
        let mut problems: Vec<_> = unreachable.take(MAX_UNREACHABLE).map(describe).collect();
        problems.extend(self.peers.copies(self.now.time).filter_map(|(key, RefusedCopy { original, copy, .. })| {
            let name = &state.member_by_key(key)?.name;
            let message = format!(
                "two machines have the data folder of {name}: {}, which goes on, and {}, which was refused. On the one that is not {name}, delete \
                 the folder and node.toml, and join under another name",
                original.ip(),
                copy.ip(),
            );
            Some((ProblemKind::CopiedIdentity, message))
        }));
        let Some(member) = state.member(self.node()) else { return problems };
        problems.extend(state.missing_roles(member).map(|(missing, role)| {
            let message = format!("no member has the role {missing}, which the role {role} requires; add a host with it");
            (ProblemKind::MissingRole, message)
        }));
        // Configs travel whole, so a subscriber of any kind of the role can pass them on.
        let has_no_source = |kind| state.listed_subscribers(kind).next().is_none();
        let mut subscribing = member.roles.iter().filter(|role| member.is_behind_nat() && !role.subscribes.is_empty());
        if let Some(role) = subscribing.find(|role| role.subscribes.iter().all(has_no_source)).map(|role| &role.name) {
            let message = format!(
                "the role {role} gets no configs, because this host is behind NAT; add the role {role} or observer to a host that is not behind NAT"
            );
            problems.push((ProblemKind::MissingRole, message));
        }
        let reduced = self.copies.profile_during_repair(&self.host_view());
        let refused = self.admission.problem(reduced.as_ref().unwrap_or(&self.profile), member);
        problems.extend(refused.map(|message| (ProblemKind::NotAdmitted, message)));
        problems
    }

    /// Answers a request of the driver, or asks the voters.
    pub(crate) fn list_problems(&mut self, request: RequestId) {
        if let Some(problems) = self.complete_problems(MAX_LISTED) {
            return self.effects.reply(request, Reply::Problems { problems, is_complete: true });
        }
        self.problems.wait_for_answer(request, self.now.time);
        let voters: Vec<NodeId> = self.event_log.iter().flat_map(|log| log.cluster_state().voters()).collect();
        for voter in voters {
            context!(self).transmit(voter, Channel::Ordered, NodeMessage::Problems(ProblemsMessage::Request));
        }
    }

    /// The problems of the whole cluster, if this node is a voter that knows them all.
    fn complete_problems(&self, own_limit: usize) -> Option<Vec<MemberProblem>> {
        self.cluster_problems(own_limit).filter(|_| self.problems.is_complete(self.now.time))
    }

    /// The problems that this node knows, if it is a voter: at most `own_limit` of its own.
    fn cluster_problems(&self, own_limit: usize) -> Option<Vec<MemberProblem>> {
        Some(self.problems.of_cluster(self.node(), own_limit, self.state_as_voter()?, self.now.time))
    }

    /// The cluster state, if this node is a voter.
    fn state_as_voter(&self) -> Option<&ClusterState> {
        self.control.as_ref().filter(|control| ControlPlane::is_voter_or_learner(control))?;
        self.event_log.as_ref().map(EventLog::cluster_state).filter(|state| state.is_voter(self.node()))
    }

    /// Stores the problems of a member, if this node is a voter and has room. Returns whether it did.
    fn store_report(&mut self, member: NodeId, problems: Vec<Problem>) -> bool {
        if self.state_as_voter().is_none() {
            return false;
        }
        let is_stored = self.problems.on_report(member, problems, self.now.time);
        if !is_stored {
            context!(self).report(crate::context::Report::Limit("members whose problems a voter keeps"));
        }
        is_stored
    }

    /// Handles messages about problems.
    ///
    /// # Errors
    /// The reason why the message was dropped.
    pub(crate) fn handle_problems_message(&mut self, from: NodeId, message: ProblemsMessage) -> Result<(), DropReason> {
        match message {
            ProblemsMessage::Report(mut problems) => {
                problems.truncate(MAX_PROBLEMS);
                let is_news = !problems.is_empty() || self.problems.has_report_of(from);
                if self.store_report(from, problems.clone()) && is_news {
                    let own = self.node();
                    let voters = self.event_log.iter().flat_map(|log| log.cluster_state().voters());
                    for voter in voters.filter(|voter| ![own, from].contains(voter)) {
                        let forwarded = ProblemsMessage::Forwarded { member: from, problems: problems.clone() };
                        context!(self).transmit(voter, Channel::Ordered, NodeMessage::Problems(forwarded));
                    }
                }
            }
            ProblemsMessage::Forwarded { member, problems } => {
                // Another sender is not at fault: it may be a voter by an event that this node does not have yet.
                if self.state_as_voter().is_some_and(|state| state.is_voter(from)) {
                    self.store_report(member, problems);
                }
            }
            ProblemsMessage::Request => {
                if let Some(problems) = self.complete_problems(MAX_PROBLEMS) {
                    context!(self).transmit(from, Channel::Ordered, NodeMessage::Problems(ProblemsMessage::Response(problems)));
                }
            }
            ProblemsMessage::Response(mut problems) => {
                let is_from_voter = self.event_log.as_ref().is_some_and(|log| log.cluster_state().is_voter(from));
                if !is_from_voter || problems.len() > MAX_LISTED {
                    return Err(DropReason::Invalid("a list of problems from a node that is not a voter, or a list that is too long"));
                }
                // The voters may not know the latest problems of this node yet.
                problems.retain(|problem| problem.member != self.profile.name);
                problems.extend(self.own_problems());
                problems.sort_by_key(|one| (one.problem.since, one.member.clone()));
                for request in self.problems.take_waiting() {
                    self.effects.reply(request, Reply::Problems { problems: problems.clone(), is_complete: true });
                }
            }
        }
        Ok(())
    }
}
