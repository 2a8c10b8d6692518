//! Finds the problems of this node.

mod comparisons;
pub(crate) mod exchange;
mod maintenance;
pub(crate) mod monitor;
mod outages;
mod regions;
pub(crate) mod replica_panics;
mod sites;
mod state_machines;

use std::collections::BTreeSet;

use hivemind_membership::control::VoterProblem;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::MembershipMessage;
use hivemind_membership::storage::Identity;
use hivemind_types::internal::{ExpectedDuring, ProblemSubject, Symptom};

use self::comparisons::comparison_problems;
use self::outages::{SilentHostList, down_hosts};
use self::regions::{host_subject, name_of, region_problems};
use self::sites::ShipLink;
use self::state_machines::state_machine_problems;
use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName};
use crate::machine::frames::peer_table::RefusedCopy;
use crate::machine::recovery::recovery_notice;
use crate::machine::{Machine, Phase};
use crate::node_message::NodeMessage;
use crate::problem::{Problem, ProblemKind};
use crate::regions::GLOBAL;
use crate::wire::command::VoterOverride;

/// The maximum number of unreachable members that a node reports.
const MAX_UNREACHABLE: usize = 8;

fn reverted_voter(name: &str) -> String {
    format!(
        "this host ignores the voter {name}, which runs on an older copy of its data directory; if most voters were reverted to snapshots, \
         see \"Reverted voters\" in docs/reference/recovery.md"
    )
}

impl Machine {
    /// Replaces what the driver finds wrong.
    pub(crate) fn set_driver_symptoms(&mut self, symptoms: Vec<Symptom>) {
        self.groups.set_disk_full(
            symptoms
                .iter()
                .any(|symptom| symptom.kind == ProblemKind::DiskFull),
        );
        self.problems.driver_symptoms = symptoms;
        self.check_problems();
    }

    /// Checks what is wrong now, and tells the voters if that changed.
    pub(crate) fn check_problems(&mut self) {
        self.clocks.update(self.now.time);
        let without_answer: BTreeSet<NodeId> =
            self.problems.without_answer(self.now.time).collect();
        let mut findings = self.findings(&without_answer);
        findings.extend(self.missed_rollouts());
        if let Some(notice) = self.recovery_notice().cloned() {
            let symptom = Symptom::new(notice.finding.kind, "recovered", notice.finding.message)
                .about(ProblemSubject::Cluster);
            self.problems.restore(&symptom, notice.since, self.now.time);
            findings.push(symptom);
        }
        let own = self.node();
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let is_degraded = self.condition_monitor.condition().degraded;
        self.problems.drain.update(own, state, self.now.time);
        let reports = self.problems.update(
            findings,
            |symptom| ShipLink::explaining(symptom, own, state?, is_degraded),
            self.now,
        );
        self.out.reports.extend(reports);
        self.expire_problem_requests();
        let Some(log) = self
            .event_log
            .as_ref()
            .filter(|_| self.phase == Phase::Member)
        else {
            return;
        };
        let state = log.cluster_state();
        // A member that is cut off has a problem of its own, and returns by itself.
        for node in self.problems.due_pings(
            |node| state.is_member(node) && !state.is_cut_off(node) && !state.is_dormant(node),
            self.now.time,
        ) {
            context!(self).transmit(
                node,
                Channel::Datagram,
                NodeMessage::Membership(MembershipMessage::Ping { token: 0 }),
            );
        }
        self.report_problems();
    }

    /// On a voter: the hosts that are back, and have missed a rollout.
    fn missed_rollouts(&mut self) -> Vec<Symptom> {
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let Some((state, runs)) = state.zip(self.groups.overview().runs(GLOBAL)) else {
            return Vec::new();
        };
        // A replica that is behind may lack the rollout that has solved the problem.
        if !state.is_voter(self.node()) || self.condition_monitor.condition().stale {
            return Vec::new();
        }
        let is_up = |host: &NodeName| {
            let member = state.member_by_name(host);
            member.is_some_and(|member| !state.has_failed(member.node))
        };
        self.problems.missed_rollouts.symptoms(runs, is_up)
    }

    /// What to know about the last recovery of the cluster.
    fn recovery_notice(&self) -> Option<&Problem> {
        let notice = self.identity.as_ref()?.recovery_notice.as_ref();
        notice.filter(|notice| recovery_notice::is_current(notice, self.now.wall))
    }

    /// `without_answer`: members that this node cannot connect to.
    fn findings(&self, without_answer: &BTreeSet<NodeId>) -> Vec<Symptom> {
        let mut found = Vec::from_iter(self.forks.symptom(self.now.time));
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let is_degraded = self.condition_monitor.condition().degraded;
        if is_degraded {
            found.push(sites::no_quorum(
                self.node(),
                state,
                self.no_quorum_problem(),
            ));
            found.extend(self.admission.refusal_finding());
        }
        if self.phase != Phase::Member {
            found.push(not_a_member(self.phase, self.identity.as_ref()));
        }
        found.extend(named(
            ProblemKind::Storage,
            "lost-copies",
            self.copies.lost_copy_problem(&self.host_view()),
        ));
        found.extend(named(
            ProblemKind::Storage,
            "damaged-logs",
            self.damaged_log_problems(),
        ));
        found.extend(self.groups.overview().copy_problems());
        found.extend(named(
            ProblemKind::Storage,
            "damaged-set-aside-copy",
            self.copies.damaged_file_problem(),
        ));
        found.extend(named(
            ProblemKind::Storage,
            "region-log",
            self.groups.failures().log_problem(),
        ));
        found.extend(
            named(
                ProblemKind::Clock,
                "date",
                self.groups.overview().date_problems(),
            )
            .map(|one| one.about(ProblemSubject::Cluster)),
        );
        found.extend(
            named(ProblemKind::Clock, "clock", self.clocks.problem(self.now))
                .map(|one| one.expected(ExpectedDuring::Reboot)),
        );
        // A node that is not a subscriber yet has a problem with its membership or admission.
        if self.subscribed_state().is_some() {
            let incomplete = named(
                ProblemKind::Role,
                "incomplete-data",
                self.completeness.problems(self.now.time),
            );
            found.extend(incomplete.map(|symptom| symptom.explained_by([ProblemSubject::Cluster])));
        }
        for (role, status) in self.roles.statuses() {
            if let Some(panic) = &status.failing {
                let message = format!("the role {} failed, which is a bug: {panic}", role.name);
                found.push(Symptom::new(
                    ProblemKind::Role,
                    &format!("{}-bug", role.name),
                    message,
                ));
            }
        }
        if let Some(host) = self.problems.unconfirmed_recovery(self.now.time) {
            found.push(unconfirmed_recovery(host));
        }
        let mut left_out = self.copies.unlisted_groups(&self.host_view());
        // Without a majority of the voters, no region has a leader either. But a stopped copy
        // decides where the operator can recover.
        if is_degraded {
            left_out.extend(
                self.groups
                    .overview()
                    .statuses()
                    .filter(|status| status.error.is_none())
                    .map(|status| status.group),
            );
        }
        found.extend(
            self.groups
                .failures()
                .problems(&left_out, &self.settings, self.now.time),
        );
        found.extend(named(
            ProblemKind::Region,
            "unused-copies",
            self.copies.copy_problems(&self.host_view()),
        ));
        if let Some(state) = state {
            found.extend(self.cluster_problems(state, without_answer));
        }
        found.extend_from_slice(&self.problems.driver_symptoms);
        found
    }

    /// The problems that only the cluster state reveals.
    fn cluster_problems(
        &self,
        state: &ClusterState,
        without_answer: &BTreeSet<NodeId>,
    ) -> Vec<Symptom> {
        let is_degraded = self.condition_monitor.condition().degraded;
        let mut found = self.voter_problems(state);
        found.extend(comparison_problems(
            self.node(),
            self.control.as_deref(),
            &self.groups,
            state,
        ));
        if self.phase == Phase::Member && !is_degraded {
            found.extend(state_machine_problems(self.node(), &self.groups, state));
        }
        if let Some(leader) = self
            .control
            .as_deref()
            .filter(|control| control.is_leader())
        {
            let missed_aboard = self.problems.missed_aboard(state, self.now.time);
            let planned = self.planned_stops(state, leader);
            found.extend(
                SilentHostList::new(
                    state,
                    leader,
                    &self.suspects,
                    &missed_aboard,
                    |host| planned.is_away(host),
                    self.now,
                )
                .symptoms_of_leader(),
            );
            found.extend(region_problems(state, leader.lost_regions()));
        }
        found.extend(named(
            ProblemKind::Settings,
            "site",
            sites::disabled_feature(&self.settings, state),
        ));
        found.extend(
            named(
                ProblemKind::Settings,
                "features",
                self.delayed_features(state),
            )
            .map(|one| one.about(ProblemSubject::Cluster)),
        );
        found.extend(self.member_problems(state, without_answer));
        found.extend(self.refused_ships.findings(state));
        found.extend(self.refused_joins.symptoms(self.now.time));
        found
    }

    fn no_quorum_problem(&self) -> String {
        if let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state)
            && let Some(voter) = state.voters().find(|voter| self.is_reverted(*voter))
        {
            return reverted_voter(&name_of(state, voter));
        }
        if let Some((host, generation)) = self.sole_recovered_voter() {
            return format!(
                "{host}, the only voter since the recovery to generation {generation}, does not answer; start it, or check the network. Former voters \
                 cannot replace it by starting: this host does not follow them. If it is lost for good, run only one former voter, and on it \
                 `hivemind recover`. If none has its data, see `hivemind restore --help`"
            );
        }
        if let Some(message) = self
            .event_log
            .as_ref()
            .and_then(|log| sites::without_leader(self.node(), log.cluster_state()))
        {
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

    /// The other host on which the cluster was recovered, and the generation, if that host is still
    /// the only voter.
    fn sole_recovered_voter(&self) -> Option<(&NodeName, u16)> {
        let state = self.event_log.as_ref()?.cluster_state();
        let recovery = &state.recovery()?.recovery;
        let voter = state
            .member_by_key(&recovery.voter)
            .filter(|voter| voter.node != self.node())?;
        state
            .voters()
            .eq([voter.node])
            .then_some((&voter.name, recovery.epoch.generation))
    }

    /// Problems of the voters, on voters and learners.
    fn voter_problems(&self, state: &ClusterState) -> Vec<Symptom> {
        let Some(control) = self
            .control
            .as_ref()
            .filter(|control| control.is_voter_or_learner())
        else {
            return Vec::new();
        };
        let describe = |problem: VoterProblem| match problem {
            VoterProblem::NotFollowing { node } => {
                let symptom = Symptom::new(
                    ProblemKind::VoterNotFollowing,
                    "not-following",
                    problem.describe(&name_of(state, node)),
                );
                symptom
                    .about(host_subject(state, node))
                    .explained_by([host_subject(state, node)])
            }
            VoterProblem::DiskHangs => {
                Symptom::new(ProblemKind::DiskHangs, "disk-hangs", problem.describe(""))
            }
        };
        let mut problems: Vec<_> = control
            .problems(self.now.time, &self.settings.control)
            .into_iter()
            .map(describe)
            .collect();
        let voters = state.voters().count();
        let wanted = self.settings.control.voters;
        let tolerated = voters.saturating_sub(1) / 2;
        let of_count = |kind, name: &str, message: String| {
            let former_voters = down_hosts(state, |host| {
                host.voter_eligible && !state.is_voter(host.node)
            });
            Symptom::new(kind, name, message)
                .about(ProblemSubject::Cluster)
                .explained_by(former_voters)
        };
        if voters < wanted && state.member_ids().len() > 1 {
            let consequence = match tolerated {
                0 => "If one fails, no host can join or leave until it returns".to_owned(),
                _ => format!("The cluster survives the failure of {tolerated}"),
            };
            let overrides = control.voter_overrides().unwrap_or_default();
            let excluded = overrides
                .iter()
                .find(|(_, decision)| *decision == VoterOverride::Never);
            let advice = match excluded {
                Some((node, _)) => format!(
                    "Run `hivemind voters add {}`, which an operator removed",
                    name_of(state, *node)
                ),
                None => "Join another host with `--voter`. Or run `hivemind member set NAME --voter`, set `voter = true` in the settings of that host, \
                         and restart it".to_owned(),
            };
            let message =
                format!("only {voters} of {wanted} voters are there. {consequence}. {advice}");
            problems.push(of_count(ProblemKind::FewVoters, "few-voters", message));
        } else if voters > 0 && voters.is_multiple_of(2) {
            let message = format!(
                "{voters} voters survive the failure of {tolerated}, the same as {}; add or remove a voter",
                voters - 1
            );
            problems.push(of_count(ProblemKind::EvenVoters, "even-voters", message));
        }
        problems
    }

    /// Whether it is a problem if this node cannot connect to a member. Behind NAT, it needs only
    /// voters and subscribers.
    pub(crate) fn must_reach(&self, node: NodeId) -> bool {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else {
            return false;
        };
        let is_subscriber = |node| {
            state
                .member(node)
                .is_some_and(|member| member.is_subscriber())
        };
        if state.is_aboard(self.node()) {
            // The home voter is enough, unless it takes no configs. Without one, the link is the
            // problem.
            let is_needed_ashore = self
                .sites
                .home_voter()
                .is_some_and(|home| !is_subscriber(home))
                && is_subscriber(node)
                && !state.is_voter(node);
            return is_needed_ashore || state.site_of(node) == state.site_of(self.node());
        }
        !state.is_behind_nat(self.node()) || state.is_voter(node) || is_subscriber(node)
    }

    fn is_reverted(&self, node: NodeId) -> bool {
        self.peers.is_reverted(node, self.settings.duplicate_after)
    }

    /// Whether all other members are unreachable. Then the fault may be on this host.
    fn reaches_nobody(&self) -> bool {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else {
            return false;
        };
        let unreachable = self.membership.unreachable();
        let is_probed = |node: NodeId| {
            state.is_voter(node) || !(state.is_behind_nat(self.node()) || state.is_behind_nat(node))
        };
        let mut others = state
            .members()
            .keys()
            .filter(|node| **node != self.node() && is_probed(**node))
            .peekable();
        others.peek().is_some() && others.all(|node| unreachable.contains(node))
    }

    /// Problems between this node and the other members.
    fn member_problems(
        &self,
        state: &ClusterState,
        without_answer: &BTreeSet<NodeId>,
    ) -> Vec<Symptom> {
        let unreachable: BTreeSet<NodeId> = self
            .membership
            .unreachable()
            .iter()
            .chain(without_answer)
            .copied()
            .collect();
        let unreachable = unreachable.into_iter();
        let is_restarting =
            |node: NodeId| state.restarting_until(node).is_some() && !state.is_awaited(node);
        let unreachable = unreachable.filter(|node| {
            state.is_member(*node) && !state.is_dormant(*node) && !is_restarting(*node)
        });
        let describe = |node: NodeId| {
            let address = state
                .member(node)
                .and_then(|member| member.addresses.first())
                .map_or_else(String::new, |at| format!(" at {at}"));
            let mut message = format!(
                "cannot reach {}{address}; check its daemon, its network and the firewalls",
                name_of(state, node)
            );
            if state.is_voter(node) && self.is_reverted(node) {
                message = reverted_voter(&name_of(state, node));
            } else if !state.can_connect(self.node(), node) {
                message += ". It is behind NAT, so it must connect to this host";
            } else if let Some(source) = self.peers.other_source(node).map(|source| source.ip()) {
                message += &format!(
                    ". Its packets came from {source}: if it is behind NAT, set `behind_nat = true` in its settings, and restart it"
                );
            }
            Symptom::new(ProblemKind::Unreachable, "unreachable", message)
                .about(host_subject(state, node))
                .explained_by([host_subject(state, node)])
        };
        let mut problems: Vec<_> = unreachable.take(MAX_UNREACHABLE).map(describe).collect();
        problems.extend(self.peers.copies(self.now.time).filter_map(
            |(key, RefusedCopy { original, copy, .. })| {
                let name = &state.member_by_key(key)?.name;
                let message = format!(
                    "two machines have the data directory of {name}: {}, which goes on, and {}, \
                 which was refused. On the one that is not {name}, delete the directory and \
                 node.toml, and join under another name",
                    original.ip(),
                    copy.ip(),
                );
                Some(
                    Symptom::new(ProblemKind::CopiedIdentity, "copied-identity", message)
                        .about(ProblemSubject::Host(name.to_string())),
                )
            },
        ));
        let Some(member) = state.member(self.node()) else {
            return problems;
        };
        problems.extend(state.missing_roles(member).map(|(missing, role)| {
            let message = format!("no member has the role {missing}, which the role {role} requires; add a host with it");
            let subject = ProblemSubject::Role(missing.to_string());
            Symptom::new(ProblemKind::MissingRole, "missing", message)
                .about(subject.clone())
                .explained_by([subject])
        }));
        // Configs travel whole, so a subscriber of any kind of the role can pass them on.
        let has_no_source = |kind| state.listed_subscribers(kind).next().is_none();
        let mut subscribing = member
            .roles
            .iter()
            .filter(|role| member.is_behind_nat() && !role.subscribes.is_empty());
        if let Some(role) = subscribing
            .find(|role| role.subscribes.iter().all(has_no_source))
            .map(|role| &role.name)
        {
            let message = format!(
                "the role {role} gets no configs, because this host is behind NAT; add the role {role} or observer to a host that is not behind NAT"
            );
            problems.push(
                Symptom::new(ProblemKind::MissingRole, "no-configs", message)
                    .about(ProblemSubject::Role(role.to_string())),
            );
        }
        let reduced = self.copies.profile_during_repair(&self.host_view());
        let refused = self
            .admission
            .problem(reduced.as_ref().unwrap_or(&self.profile), member);
        problems.extend(named(ProblemKind::NotAdmitted, "not-admitted", refused));
        problems
    }
}

fn not_a_member(phase: Phase, identity: Option<&Identity>) -> Symptom {
    let message = match identity
        .filter(|identity| identity.epoch.generation > 1 && phase == Phase::Resyncing)
    {
        Some(identity) => format!(
            "this host follows generation {} of the cluster, but no voter of that generation accepts it. If these run, it joined after the \
             backup from which the cluster was restored, or was restored itself: stop the daemon, and join with a new token. If the other voters are lost for good, see `hivemind recover --help`",
            identity.epoch.generation
        ),
        None => "this host has no contact with a member that confirms its membership; run `hivemind doctor`, and see its log".to_owned(),
    };
    Symptom::new(ProblemKind::NotAMember, "membership", message)
}

fn unconfirmed_recovery(host: &str) -> Symptom {
    let message = format!(
        "the cluster was recovered on {host}, but its recovery key did not sign that. If it is \
         true, run `hivemind recover` there, which prints the command for this host. If it was a \
         mistake, evict {host}, move its data directory aside, and let it join again. If \
         somebody tests a backup, stop that test"
    );
    Symptom::new(
        ProblemKind::UnconfirmedRecovery,
        "unconfirmed-recovery",
        message,
    )
    .about(ProblemSubject::Cluster)
}

/// Messages that describe one problem of this host.
fn named(
    kind: ProblemKind,
    name: &'static str,
    messages: impl IntoIterator<Item = String>,
) -> impl Iterator<Item = Symptom> {
    messages
        .into_iter()
        .map(move |message| Symptom::new(kind, name, message))
}
