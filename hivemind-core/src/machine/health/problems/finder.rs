//! Finds what is wrong now, as a function of a read-only view of the node.
//!
//! The finder has no memory. The [`ProblemMonitor`] tracks how long each symptom lasts, and so
//! decides which of them are problems.

use std::collections::BTreeSet;

use hivemind_membership::admission::{Admission, RefusedJoins, RefusedShips};
use hivemind_membership::control::{ControlPlane, FeatureRollout, VoterProblem};
use hivemind_membership::storage::Identity;
use hivemind_membership::suspects::Suspects;
use hivemind_raft::LogLoss;
use hivemind_types::member_watch;
use hivemind_types::{ExpectedDuring, ProblemSubject, Symptom};

use super::comparisons::comparison_problems;
use super::features::delayed_features;
use super::monitor::ProblemMonitor;
use super::outages::{SilentHostList, down_hosts};
use super::regions::{host_subject, name_of, region_problems};
use super::sites;
use super::state_machines::state_machine_problems;
use crate::cluster_state::ClusterState;
use crate::copies::{HostView, RegionCopies};
use crate::ids::{NodeId, NodeName};
use crate::machine::Phase;
use crate::machine::frames::peer_table::{PeerTable, RefusedCopy};
use crate::machine::health::clock_monitor::ClockMonitor;
use crate::machine::health::completeness::{Completeness, subscribed_state};
use crate::machine::health::fork_monitor::ForkMonitor;
use crate::problem::ProblemKind;
use crate::role::InstalledRoles;
use crate::time::Now;
use crate::wire::command::VoterOverride;

/// The maximum number of unreachable members that a node reports.
const MAX_UNREACHABLE: usize = 8;

/// The parts of a node that can show a symptom.
pub(super) struct ProblemFinder<'a> {
    pub(super) host: HostView<'a>,
    pub(super) now: Now,
    pub(super) state: Option<&'a ClusterState>,
    pub(super) control: Option<&'a ControlPlane>,
    pub(super) admission: &'a Admission,
    pub(super) refused_joins: &'a RefusedJoins,
    pub(super) refused_ships: &'a RefusedShips,
    pub(super) peers: &'a PeerTable,
    pub(super) suspects: &'a Suspects,
    pub(super) copies: &'a RegionCopies,
    pub(super) roles: &'a InstalledRoles,
    pub(super) completeness: &'a Completeness,
    pub(super) feature_rollout: &'a FeatureRollout,
    pub(super) forks: &'a ForkMonitor,
    pub(super) clocks: &'a ClockMonitor,
    pub(super) monitor: &'a ProblemMonitor,
}

impl ProblemFinder<'_> {
    /// Everything that is wrong now, the most important symptoms of each kind first.
    pub(super) fn symptoms(&self) -> Vec<Symptom> {
        let mut found = Vec::from_iter(self.forks.symptom(self.now.time));
        let is_degraded = self.host.own.is_degraded;
        if is_degraded {
            found.push(sites::no_quorum(
                self.host.node,
                self.state,
                self.no_quorum_problem(),
            ));
            found.extend(self.admission.refusal_finding());
        }
        if self.host.own.phase != Phase::Member {
            found.push(not_a_member(self.host.own.phase, self.host.identity));
        }
        found.extend(named(
            ProblemKind::Storage,
            "lost-copies",
            self.copies.lost_copy_problem(&self.host),
        ));
        found.extend(named(
            ProblemKind::Storage,
            "damaged-logs",
            self.damaged_log_problems(),
        ));
        found.extend(self.host.groups.overview().copy_problems());
        found.extend(named(
            ProblemKind::Storage,
            "damaged-set-aside-copy",
            self.copies.damaged_file_problem(),
        ));
        found.extend(named(
            ProblemKind::Storage,
            "region-log",
            self.host.groups.failures().log_problem(),
        ));
        found.extend(
            named(
                ProblemKind::Clock,
                "date",
                self.host.groups.overview().date_problems(),
            )
            .map(|one| one.about(ProblemSubject::Cluster)),
        );
        found.extend(
            named(ProblemKind::Clock, "clock", self.clocks.problem(self.now))
                .map(|one| one.expected(ExpectedDuring::Reboot)),
        );
        // A node that is not a subscriber yet has a problem with its membership or admission.
        if subscribed_state(self.state, &self.host.own.profile.name).is_some() {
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
        if let Some(host) = self.monitor.unconfirmed_recovery(self.now.time) {
            found.push(unconfirmed_recovery(host));
        }
        let mut left_out = self.copies.unlisted_groups(&self.host);
        // Without a majority of the voters, no region has a leader either. But a stopped copy
        // decides where the operator can recover.
        if is_degraded {
            left_out.extend(
                self.host
                    .groups
                    .overview()
                    .statuses()
                    .filter(|status| status.error.is_none())
                    .map(|status| status.group),
            );
        }
        found.extend(self.host.groups.failures().problems(
            &left_out,
            self.host.settings,
            self.now.time,
        ));
        found.extend(named(
            ProblemKind::Region,
            "unused-copies",
            self.copies.copy_problems(&self.host),
        ));
        if let Some(state) = self.state {
            found.extend(self.cluster_problems(state));
        }
        found.extend_from_slice(&self.monitor.driver_symptoms);
        found
    }

    /// The problems that only the cluster state reveals.
    fn cluster_problems(&self, state: &ClusterState) -> Vec<Symptom> {
        let is_degraded = self.host.own.is_degraded;
        let mut found = self.voter_problems(state);
        found.extend(comparison_problems(
            self.host.node,
            self.control,
            self.host.groups,
            state,
        ));
        if self.host.own.phase == Phase::Member && !is_degraded {
            found.extend(state_machine_problems(
                self.host.node,
                self.host.groups,
                state,
            ));
        }
        if let Some(leader) = self.control.filter(|control| control.is_leader()) {
            let missed_aboard = self.monitor.missed_aboard(state, self.now.time);
            let planned =
                self.monitor
                    .planned_stops(self.host.node, state, leader, is_degraded, self.now);
            found.extend(
                SilentHostList::new(
                    state,
                    leader,
                    self.suspects,
                    &missed_aboard,
                    |host| planned.is_away(host),
                    self.now,
                )
                .symptoms_of_leader(),
            );
            found.extend(region_problems(state, leader.lost_regions()));
        }

        if let Some(control) = self.control {
            let delayed = delayed_features(
                self.host.node,
                control,
                self.feature_rollout,
                self.host.settings,
                state,
            );
            found.extend(
                named(ProblemKind::Settings, "features", delayed)
                    .map(|one| one.about(ProblemSubject::Cluster)),
            );
        }
        found.extend(self.member_problems(state));
        found.extend(self.refused_ships.findings(state));
        found.extend(self.refused_joins.symptoms(self.now.time));
        found
    }

    fn no_quorum_problem(&self) -> String {
        if let Some(state) = self.state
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
            .state
            .and_then(|state| sites::without_leader(self.host.node, state))
        {
            return message;
        }
        let message = if self.reaches_nobody() {
            "this host reaches no other member. Check its network and firewall first: the others may work without it. If all hosts have new addresses, \
             add that of a voter to `seeds` in its settings. If the cluster was restored from a backup that is older than this host, stop the \
             daemon, and join with a new token"
        } else {
            "no majority of the voters answers, so no host can join or leave, and the global data store takes no writes; start the missing voters. If they are lost for good, see \
             `hivemind recover --help`, or, if all are lost, `hivemind restore --help`"
        };
        message.to_owned()
    }

    /// The other host on which the cluster was recovered, and the generation, if that host is still
    /// the only voter.
    fn sole_recovered_voter(&self) -> Option<(&NodeName, u16)> {
        let state = self.state?;
        let recovery = &state.recovery()?.recovery;
        let voter = state
            .member_by_key(&recovery.voter)
            .filter(|voter| voter.node != self.host.node)?;
        state
            .voters()
            .eq([voter.node])
            .then_some((&voter.name, recovery.epoch.generation))
    }

    /// Problems of the voters, on voters and learners.
    fn voter_problems(&self, state: &ClusterState) -> Vec<Symptom> {
        let Some(control) = self.control.filter(|control| control.is_voter_or_learner()) else {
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
            .problems(self.now.time, &self.host.settings.control)
            .into_iter()
            .map(describe)
            .collect();
        let voters = state.voters().count();
        let wanted = self.host.settings.control.min_voters();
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

    fn is_reverted(&self, node: NodeId) -> bool {
        self.peers
            .is_reverted(node, self.host.settings.duplicate_after)
    }

    /// Whether all other members are unreachable. Then the fault may be on this host.
    fn reaches_nobody(&self) -> bool {
        let Some(state) = self.state else {
            return false;
        };
        let unreachable = self.host.unreachable;
        let is_probed = |node: NodeId| {
            state.is_voter(node)
                || !(state.is_behind_nat(self.host.node) || state.is_behind_nat(node))
        };
        let mut others = state
            .members()
            .keys()
            .filter(|node| **node != self.host.node && is_probed(**node))
            .peekable();
        others.peek().is_some() && others.all(|node| unreachable.contains(node))
    }

    /// Problems between this node and the other members.
    fn member_problems(&self, state: &ClusterState) -> Vec<Symptom> {
        let unreachable: BTreeSet<NodeId> = self
            .host
            .unreachable
            .iter()
            .copied()
            .chain(self.monitor.without_answer(self.now.time))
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
            } else if !state.can_connect(self.host.node, node) {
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
        let Some(member) = state.member(self.host.node) else {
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
            let remedy = match role.as_str() {
                member_watch::ROLE => "watch the members on".to_owned(),
                _ => format!("add the role {role} or observer to"),
            };
            let message = format!(
                "the role {role} gets no configs, because this host is behind NAT; {remedy} a host that is not behind NAT"
            );
            problems.push(
                Symptom::new(ProblemKind::MissingRole, "no-configs", message)
                    .about(ProblemSubject::Role(role.to_string())),
            );
        }
        let reduced = self.copies.profile_during_repair(&self.host);
        let refused = self
            .admission
            .settings_update
            .problem(reduced.as_ref().unwrap_or(self.host.own.profile), member);
        problems.extend(named(ProblemKind::NotAdmitted, "not-admitted", refused));
        problems
    }

    /// Each region reports its own lost entries.
    fn damaged_log_problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if self.monitor.has_damaged_logs {
            problems.push("a Raft log or snapshot of this host is damaged. The host writes it again from its memory: keep the daemon running until this \
                 problem ends, and check the disk".to_owned());
        }
        if self.control.is_some_and(|control| control.loss().is_some()) {
            problems.push(LogLoss::problem("the control plane", "hivemind recover"));
        }
        problems
    }
}

fn reverted_voter(name: &str) -> String {
    format!(
        "this host ignores the voter {name}, which runs on an older copy of its data directory; if most voters were reverted to snapshots, \
         see \"Reverted voters\" in docs/reference/recovery.md"
    )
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
