//! The leader's collection of failure reports, and the rules by which a member counts as failed.
//!
//! A member is removed as failed under two conditions:
//! - Enough neighbors or voters reported recently that it does not respond to their direct probes.
//!   Enough are `failure_reporters`, or all of them if fewer are alive.
//! - It did not respond to the leader's own probes either.
//!
//! If the neighbors are too few, the leader asks all voters to probe the member. An isolated node
//! reports all other members. So that its reports alone are never enough, a reported member still
//! counts as alive if the leader receives frames from it, or if it sends failure reports itself.
//!
//! # Probes by the leader
//! Several reporters can be wrong together, for example if their machine is overloaded or
//! connections are missing. The leader therefore probes the member itself, and a response from the
//! member clears the leader's own report. It starts as soon as reporters suspect a member, about a
//! second before they consider it failed. So the additional probes do not delay the detection of a
//! real crash. If the member still sends frames, the leader waits until its whole probe has failed.
//!
//! # Self-preservation
//! If more than a tenth of the members are reported at once and most of them still send messages,
//! the reports are wrong and no member is removed (as in Netflix's Eureka). Crashed members send no
//! messages, so a real mass failure is still detected. If more than a few members are reported, the
//! leader waits until all of its own probes have failed. It also waits after
//! [an outage of the voters](super::outages).
//!
//! # Too few reporters
//! If a whole neighborhood is silent in a cluster with one or two voters, fewer than
//! `failure_reporters` members can report it. The voters alone then decide, although they may be
//! the isolated ones. Their reports must last for a whole `failure_report_window`, and more than
//! half of the other neighborhoods must be alive. An isolated voter loses contact with all
//! neighborhoods within that time. If there is only one neighborhood, the remaining members decide,
//! and the rate of removals is limited. Only the neighborhoods of the same site count here.
//!
//! # Sites
//! A member with a site fails only if a host of that site is among the reporters. Other sites
//! cannot tell a failed host from a failed link.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use hivemind_types::cluster_state::{ClusterState, Neighborhood};
use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::settings::ControlSettings;
use hivemind_types::time::{Time, Timestamp};
use hivemind_types::wire::command::Outcome;

use super::outages::Outages;
use crate::context::Context;
use crate::control::ControlGroup;
use crate::control::state::ReplicatedState;
use crate::control::state::leave::MAX_REPORTERS;
use crate::protocol::message::FailureReport;

/// The maximum number of members that the leader probes in one review.
const MAX_PROBE_REQUESTS: usize = 32;
/// Up to this many simultaneous failures are plausible in a cluster of any size.
const FEW_FAILURES: usize = 3;
/// If more than one member in this many is reported, the reports may be a false alarm.
const ALARM_FRACTION: usize = 10;

/// A leader that is late for this time transfers leadership.
const MAX_LATENESS: Duration = Duration::from_secs(10);

/// The reports of one reporter about one member.
#[derive(Clone, Copy, Debug)]
struct ReceivedReport {
    /// The start of the reports, without an interruption of `failure_report_window`.
    since: Time,
    last: Time,
    /// Whether the reporter considers the member failed. Otherwise it only suspects it, and the
    /// leader starts to probe.
    failed: bool,
}

/// The reports about one member, by reporter.
type Reports = BTreeMap<NodeId, ReceivedReport>;

#[derive(Debug, Default)]
pub(crate) struct FailureReports {
    reports: BTreeMap<NodeId, Reports>,
    /// The members in the last message of each reporter, and whether it considers them failed.
    latest: BTreeMap<NodeId, BTreeMap<NodeId, bool>>,
    /// The last frame that the leader received from each reported member.
    last_frames: BTreeMap<NodeId, Time>,
    /// Pending proposals to remove a failed member.
    proposed: BTreeMap<NodeId, ProposalId>,
    pub(crate) outages: Outages,
    leaves: VecDeque<(ProposalId, Time)>,
    /// Members that recently returned from an announced restart, with the time.
    restart_finished: BTreeMap<NodeId, Time>,
    /// The time of the last probe request for each member.
    probed_at: BTreeMap<NodeId, Time>,
    /// Since when the leader has read its input late without interruption.
    late_since: Option<Time>,
}

/// The result of a review.
#[derive(Debug, Default)]
pub(crate) struct FailureReview {
    pub(crate) failed: Vec<FailedMember>,
    pub(crate) probe_requests: Vec<ProbeRequest>,
}

/// A reported member that the leader should probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ProbeRequest {
    pub(crate) suspect: NodeId,
    /// Whether all voters should probe it too, because there are too few reports.
    pub(crate) by_all_voters: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FailedMember {
    pub(crate) suspect: NodeId,
    pub(crate) reporters: Vec<NodeId>,
}

/// What the leader knows besides the reports.
struct LeaderView<'a> {
    state: &'a ReplicatedState,
    leader: NodeId,
    /// The members from which the leader recently received messages, and the leader itself.
    reachable: &'a BTreeSet<NodeId>,
    /// The current time of the log clock.
    time: Timestamp,
    now: Time,
}

struct Liveness<'a> {
    failure_reports: &'a FailureReports,
    recent_reporters: BTreeSet<NodeId>,
    view: &'a LeaderView<'a>,
}

impl Liveness<'_> {
    /// Whether a node counts as alive: it is not reported as failed, or it sends messages itself.
    fn is_alive(&self, node: NodeId) -> bool {
        let is_reported = self
            .failure_reports
            .reports
            .get(&node)
            .is_some_and(|reports| reports.values().any(|report| report.failed));
        let is_silent = is_reported && !self.sends_messages(node);
        let state = &self.view.state.cluster_state;
        !is_silent
            && !state.is_restarting(node, self.view.time)
            && !state.is_cut_off(node)
            && !state.is_dormant(node)
    }

    /// Whether the leader recently received messages from a node.
    fn sends_messages(&self, node: NodeId) -> bool {
        self.view.reachable.contains(&node)
            || self.recent_reporters.contains(&node)
            || self.failure_reports.last_frames.contains_key(&node)
    }

    /// Whether more than half of these neighborhoods have a member that is alive. Voters do not
    /// count.
    fn are_most_alive(&self, neighborhoods: &[&Neighborhood]) -> bool {
        let state = &self.view.state.cluster_state;
        let alive = neighborhoods.iter().filter(|one| {
            one.members
                .iter()
                .any(|node| !state.is_voter(*node) && self.is_alive(*node))
        });
        alive.count() * 2 > neighborhoods.len()
    }
}

impl FailureReports {
    /// Determines the members that have failed, and those to probe because this is uncertain. A
    /// leader that is late with its own work considers no member failed.
    pub(crate) fn review(&mut self, group: &ControlGroup, ctx: &Context<'_>) -> FailureReview {
        let Some(state) = group.state() else {
            return FailureReview::default();
        };
        let is_one_enough = ctx.settings.has_bug(InjectedBug::SingleReporterSuffices);
        let one_reporter = ControlSettings {
            failure_reporters: 1,
            ..ctx.settings.control.clone()
        };
        let settings = if is_one_enough {
            &one_reporter
        } else {
            &ctx.settings.control
        };
        self.forget_old(state, settings, ctx.now.time);
        let reachable = group.reachable_nodes(ctx);
        let view = LeaderView {
            state,
            leader: group.node(),
            reachable: &reachable,
            time: group.log_time(ctx),
            now: ctx.now.time,
        };
        let candidates = self.with_enough_reports(&view, settings);
        let probe_requests = self.probe_requests(&candidates, &view, settings);
        let failed = if is_one_enough {
            candidates
        } else if ctx.is_late() {
            self.late_since.get_or_insert(ctx.now.time);
            Vec::new()
        } else {
            self.late_since = None;
            self.failed_members(candidates, &view, settings)
        };
        FailureReview {
            failed,
            probe_requests,
        }
    }

    /// Whether the leader has been late for so long that another voter should lead.
    pub(crate) fn is_leader_always_late(&self, now: Time) -> bool {
        self.late_since
            .is_some_and(|since| now.since(since) >= MAX_LATENESS)
    }

    /// Handles a leadership transfer that started because this leader was late.
    pub(crate) fn forget_lateness(&mut self) {
        self.late_since = None;
    }

    /// Adds a failure report, which replaces the reporter's previous one. Ignores unknown members,
    /// and members that just returned from a restart, since their reporters do not know yet that
    /// they are back. Returns the members that the reporter newly considers failed.
    pub(crate) fn add(
        &mut self,
        reporter: NodeId,
        report: &FailureReport,
        state: &ReplicatedState,
        settings: &ControlSettings,
        now: Time,
    ) -> Vec<NodeId> {
        let members = state.cluster_state.members();
        if !members.contains_key(&reporter) {
            return Vec::new();
        }
        let suspected = report.suspected.iter().map(|suspect| (*suspect, false));
        let all = suspected.chain(report.failed.iter().map(|suspect| (*suspect, true)));
        let is_back = |suspect: &NodeId| {
            self.restart_finished
                .get(suspect)
                .is_some_and(|at| now.since(*at) <= settings.failure_report_window)
        };
        let latest: BTreeMap<NodeId, bool> = all
            .filter(|(suspect, _)| {
                *suspect != reporter && is_undecided(*suspect, state) && !is_back(suspect)
            })
            .collect();
        for (&suspect, &failed) in &latest {
            let reports = self.reports.entry(suspect).or_default();
            let since = reports
                .get(&reporter)
                .filter(|previous| previous.failed == failed)
                .map_or(now, |previous| previous.since);
            reports.insert(
                reporter,
                ReceivedReport {
                    since,
                    last: now,
                    failed,
                },
            );
        }
        let before = self
            .latest
            .insert(reporter, latest.clone())
            .unwrap_or_default();
        before
            .keys()
            .filter(|suspect| !latest.contains_key(suspect))
            .for_each(|suspect| self.remove_report(reporter, *suspect));
        latest
            .into_iter()
            .filter(|(suspect, failed)| *failed && before.get(suspect) != Some(&true))
            .map(|(suspect, _)| suspect)
            .collect()
    }

    fn remove_report(&mut self, reporter: NodeId, suspect: NodeId) {
        if let Some(reports) = self.reports.get_mut(&suspect) {
            reports.remove(&reporter);
            if reports.is_empty() {
                self.reports.remove(&suspect);
            }
        }
    }

    /// Handles a frame from a member that others report.
    pub(crate) fn record_frame(&mut self, node: NodeId, now: Time) {
        if self.reports.contains_key(&node) {
            self.last_frames.insert(node, now);
        }
    }

    /// A member responded to a ping of the leader, which removes the leader's own report about it.
    /// Other frames do not show that the member receives anything.
    pub(crate) fn record_ping_response(&mut self, node: NodeId, leader: NodeId) {
        self.remove_report(leader, node);
    }

    /// Handles the return of a member from an announced restart. Reports from the time of its
    /// absence no longer count.
    pub(crate) fn restart_finished(&mut self, node: NodeId, now: Time) {
        self.reports.remove(&node);
        self.restart_finished.insert(node, now);
    }

    /// Removes expired reports, and reports by or about former members.
    pub(crate) fn forget_old(
        &mut self,
        state: &ReplicatedState,
        settings: &ControlSettings,
        now: Time,
    ) {
        let members = state.cluster_state.members();
        for reporters in self.reports.values_mut() {
            reporters.retain(|reporter, report| {
                members.contains_key(reporter)
                    && now.since(report.last) <= settings.failure_report_window
            });
        }
        self.reports
            .retain(|suspect, reporters| is_undecided(*suspect, state) && !reporters.is_empty());
        self.latest
            .retain(|reporter, latest| members.contains_key(reporter) && !latest.is_empty());
        self.last_frames
            .retain(|_, at| now.since(*at) <= settings.failure_report_window);
        self.proposed
            .retain(|suspect, _| members.contains_key(suspect));
        self.restart_finished
            .retain(|_, at| now.since(*at) <= settings.failure_report_window);
        self.probed_at
            .retain(|suspect, _| self.reports.contains_key(suspect));
        while self
            .leaves
            .front()
            .is_some_and(|(_, at)| now.since(*at) > settings.leave_window)
        {
            self.leaves.pop_front();
        }
    }

    /// The members that a voter reported as failed, or at least two neighbors. A single member may
    /// be malicious.
    pub(crate) fn suspects(&self, state: &ReplicatedState) -> BTreeSet<NodeId> {
        let credible = |(&suspect, reports): (&NodeId, &Reports)| {
            is_credible(
                suspect,
                reports
                    .iter()
                    .filter(|(_, report)| report.failed)
                    .map(|(node, _)| *node),
                state,
            )
            .then_some(suspect)
        };
        self.reports.iter().filter_map(credible).collect()
    }

    /// The members with enough failure reports. Call [`FailureReports::forget_old`] first.
    fn with_enough_reports(
        &self,
        view: &LeaderView<'_>,
        settings: &ControlSettings,
    ) -> Vec<FailedMember> {
        let liveness = self.liveness(view);
        self.reports
            .keys()
            .filter_map(|suspect| self.check_reports(*suspect, &liveness, settings))
            .collect()
    }

    /// The members to remove: those that do not respond to the leader either, unless the reports
    /// look like a false alarm.
    fn failed_members(
        &self,
        candidates: Vec<FailedMember>,
        view: &LeaderView<'_>,
        settings: &ControlSettings,
    ) -> Vec<FailedMember> {
        let liveness = self.liveness(view);
        let speaking = candidates
            .iter()
            .filter(|member| liveness.sends_messages(member.suspect))
            .count();
        if candidates.is_empty() || self.is_cut_off(view) {
            return Vec::new();
        }
        let is_alarming = candidates.len()
            > FEW_FAILURES.max(view.state.cluster_state.members().len() / ALARM_FRACTION);
        let is_false_alarm = is_alarming && speaking * 2 > candidates.len();
        let are_few = candidates.len() <= FEW_FAILURES;
        let is_silent_to_leader = |suspect: &NodeId| {
            let own = self
                .reports
                .get(suspect)
                .and_then(|reports| reports.get(&view.leader));
            own.is_some_and(|own| match is_false_alarm {
                // During a false alarm, only members that have been silent for long have really
                // failed.
                true => {
                    own.failed
                        && !liveness.sends_messages(*suspect)
                        && view.now.since(own.since) >= settings.failure_report_window * 3
                }
                // A few lost pings say little about a member that the leader has heard since it was
                // reported.
                false => own.failed || (are_few && !self.last_frames.contains_key(suspect)),
            })
        };
        let silent = candidates
            .into_iter()
            .filter(|member| is_silent_to_leader(&member.suspect));
        silent
            .filter(|member| {
                !self.outages.may_explain(
                    member.suspect,
                    &member.reporters,
                    &view.state.cluster_state,
                    view.now,
                )
            })
            .collect()
    }

    /// Whether the leader itself is probably disconnected: it hears no member outside the Raft
    /// group, although most are. Then it removes no member.
    fn is_cut_off(&self, view: &LeaderView<'_>) -> bool {
        let cluster_state = &view.state.cluster_state;
        if self.outages.hears_hosts(view.now) {
            return false;
        }
        // Hosts of other sites seldom send to the leader.
        let site = cluster_state.site_of(view.leader);
        let local = || {
            cluster_state
                .members()
                .values()
                .filter(|member| member.site() == site && !cluster_state.is_dormant(member.node))
        };
        let hosts = local()
            .filter(|member| !cluster_state.raft_members().contains_key(&member.node))
            .count();
        hosts * 2 > local().count()
    }

    fn liveness<'a>(&'a self, view: &'a LeaderView<'a>) -> Liveness<'a> {
        let recent_reporters = self
            .reports
            .values()
            .flat_map(BTreeMap::keys)
            .copied()
            .collect();
        Liveness {
            failure_reports: self,
            recent_reporters,
            view,
        }
    }

    fn check_reports(
        &self,
        suspect: NodeId,
        liveness: &Liveness<'_>,
        settings: &ControlSettings,
    ) -> Option<FailedMember> {
        let view = liveness.view;
        let reports = self.reports.get(&suspect)?;
        // It has announced that it will be silent.
        if view.state.cluster_state.is_restarting(suspect, view.time) {
            return None;
        }
        let state = &view.state.cluster_state;
        let (neighborhood, home) = state.neighborhood_of(suspect)?;
        let nearby = state.voters().chain(
            home.members
                .iter()
                .copied()
                .filter(|node| !state.is_voter(*node)),
        );
        let needed = nearby
            .filter(|node| probes(*node, suspect, state) && liveness.is_alive(*node))
            .take(settings.failure_reporters)
            .count()
            .max(1);
        let counted: Vec<(NodeId, ReceivedReport)> = reports
            .iter()
            .filter(|(node, report)| report.failed && probes(**node, suspect, state))
            .map(|(&node, &report)| (node, report))
            .collect();
        let lasting = counted
            .iter()
            .filter(|(_, report)| view.now.since(report.since) >= settings.failure_report_window)
            .count();
        let site = state.site_of(suspect);
        // If only other sites report it, the link between the sites may have failed instead.
        if site.is_some() && counted.iter().all(|(node, _)| state.site_of(*node) != site) {
            return None;
        }
        let mut others: Vec<&Neighborhood> = Vec::new();
        if needed < settings.failure_reporters {
            let all = state
                .neighborhoods()
                .iter()
                .filter(|(id, _)| **id != neighborhood)
                .map(|(_, other)| other);
            others.extend(all.filter(|other| state.site_of_neighborhood(other) == site));
        }
        let is_enough = if others.is_empty() {
            counted.len() >= needed
        } else {
            lasting >= needed && liveness.are_most_alive(&others)
        };
        is_enough.then(|| FailedMember {
            suspect,
            reporters: counted
                .iter()
                .map(|(node, _)| *node)
                .take(MAX_REPORTERS)
                .collect(),
        })
    }

    /// The members to probe now. The leader probes a member as soon as a credible reporter suspects
    /// it. All voters probe it if the reports are still too few after half of the window. Each
    /// member is probed once in that time.
    fn probe_requests(
        &mut self,
        candidates: &[FailedMember],
        view: &LeaderView<'_>,
        settings: &ControlSettings,
    ) -> Vec<ProbeRequest> {
        let delay = settings.failure_report_window / 2;
        let mut probe_requests = Vec::new();
        for (&suspect, reports) in &self.reports {
            if self
                .probed_at
                .get(&suspect)
                .is_some_and(|at| view.now.since(*at) < delay)
            {
                continue;
            }
            if probe_requests.len() == MAX_PROBE_REQUESTS {
                break;
            }
            let lasts = reports
                .values()
                .any(|report| report.failed && view.now.since(report.since) >= delay);
            let by_all_voters = lasts
                && candidates
                    .binary_search_by_key(&suspect, |member| member.suspect)
                    .is_err();
            let is_suspected = !reports.contains_key(&view.leader)
                && is_credible(suspect, reports.keys().copied(), view.state);
            if by_all_voters || is_suspected {
                probe_requests.push(ProbeRequest {
                    suspect,
                    by_all_voters,
                });
            }
        }

        self.probed_at.extend(
            probe_requests
                .iter()
                .map(|request| (request.suspect, view.now)),
        );
        probe_requests
    }

    /// Whether the removal of a member may be proposed now. Limits the rate, and prevents duplicate
    /// proposals.
    pub(crate) fn may_propose(&self, suspect: NodeId, settings: &ControlSettings) -> bool {
        self.leaves.len() < settings.max_leaves && !self.proposed.contains_key(&suspect)
    }

    pub(crate) fn propose(&mut self, suspect: NodeId, id: ProposalId, now: Time) {
        self.proposed.insert(suspect, id);
        self.leaves.push_back((id, now));
    }

    /// Records the outcome of a proposal. The removal may be proposed again. A refused one does not
    /// count toward the rate.
    pub(crate) fn proposal_decided(&mut self, id: ProposalId, outcome: &Outcome) {
        self.proposed.retain(|_, proposed| *proposed != id);
        if matches!(outcome, Outcome::Refused(_)) {
            self.leaves.retain(|(proposed, _)| *proposed != id);
        }
    }

    /// Removes all reports when this node is no longer the leader. The next leader collects its
    /// own.
    pub(crate) fn clear(&mut self) {
        let leaves = std::mem::take(&mut self.leaves);
        let restart_finished = std::mem::take(&mut self.restart_finished);
        *self = FailureReports {
            leaves,
            restart_finished,
            outages: self.outages,
            ..FailureReports::default()
        };
    }
}

/// Whether reports about a node can still change its membership.
fn is_undecided(node: NodeId, state: &ReplicatedState) -> bool {
    state.cluster_state.is_member(node) && !state.cluster_state.is_dormant(node)
}

/// Whether a voter is among the reporters, or at least two neighbors. A single member may be
/// malicious.
fn is_credible(
    suspect: NodeId,
    reporters: impl Iterator<Item = NodeId>,
    state: &ReplicatedState,
) -> bool {
    let mut counted = reporters.filter(|node| probes(*node, suspect, &state.cluster_state));
    counted
        .next()
        .is_some_and(|first| state.cluster_state.is_voter(first) || counted.next().is_some())
}

/// Voters probe all members. Neighbors probe each other, unless one is behind NAT.
fn probes(node: NodeId, suspect: NodeId, state: &ClusterState) -> bool {
    let is_neighbor = || {
        state
            .neighborhood_of(suspect)
            .is_some_and(|(_, home)| home.members.contains(&node))
    };
    node != suspect
        && (state.is_voter(node)
            || (is_neighbor() && !state.is_behind_nat(suspect) && !state.is_behind_nat(node)))
}
