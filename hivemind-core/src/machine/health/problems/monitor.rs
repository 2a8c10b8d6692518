//! Tracks the problems of this node and, on voters, those that the members report.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_membership::context::Report;
use hivemind_membership::context::links::Links;
use hivemind_membership::control::ControlPlane;
use hivemind_types::{
    MAX_EXPLANATIONS, MORE_PROBLEMS, ProblemSeverity, ProblemSubject, Symptom, SymptomReport,
    problem_tolerance,
};

use super::maintenance::{OwnDrain, PlannedStops};
use super::sites::ShipLink;
use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName, RequestId};
use crate::node_message::symptoms::{LastingSymptom, as_problems};
use crate::problem::{Finding, MAX_PROBLEMS, Problem, ProblemKind};
use crate::runs::stale_releases::StaleReleases;
use crate::time::{Now, Time, Timestamp};

/// A node repeats its problems to the voters this often, while it has any.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);
/// After a change, a node repeats its report this often, and for this long: a report is lost if
/// there is no connection.
const CHANGE_REPORT_INTERVAL: Duration = Duration::from_secs(5);
const CHANGE_REPORT_TIME: Duration = Duration::from_secs(20);
/// A voter forgets the problems of a member that has not repeated them for this long.
const REPORT_LIFETIME: Duration = Duration::from_secs(100);
/// The maximum number of members whose problems a voter keeps.
const MAX_MEMBERS: usize = 1_000;
/// The maximum number of problems in one response.
pub(crate) const MAX_LISTED: usize = 1_000;
/// A statement about a recovery counts for this long. The nodes of the new generation repeat it.
const UNCONFIRMED_LIFETIME: Duration = Duration::from_secs(60);
/// `hivemind problems` reports a member that does not respond to this node only after this time. A
/// failed member is removed sooner.
const MIN_SILENCE: Duration = Duration::from_secs(8);
/// A member that has not responded is pinged again this often. SWIM alone would ask it once a
/// minute in a large neighborhood.
const PING_INTERVAL: Duration = Duration::from_secs(3);
/// The maximum number of members that are observed like this. If there are more, the fault is
/// probably on this host.
const MAX_UNANSWERED: usize = 16;
/// A voter must respond to a request within this time.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// The same on a slow link.
const MAX_ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// A lost link of a ship is noticed within this time, and its effects end within this time after
/// its return.
const LINK_CHANGE_TIME: Duration = Duration::from_secs(150);

/// Whether the voters need a report of this kind. They notice the others themselves, and all nodes
/// report those at once.
fn is_reported(kind: ProblemKind) -> bool {
    !matches!(kind, ProblemKind::NoQuorum | ProblemKind::NotAMember)
}

/// Sorts items so that their groups take turns: the first item of each group, then the second ones,
/// and so on.
fn in_turns<T, G: Ord + Clone>(
    items: impl Iterator<Item = T>,
    group_of: impl Fn(&T) -> G,
) -> Vec<T> {
    let mut counts: BTreeMap<G, usize> = BTreeMap::new();
    let with_turn = |item: T| {
        let group = group_of(&item);
        let turn = *counts
            .entry(group.clone())
            .and_modify(|count| *count += 1)
            .or_default();
        ((turn, group), item)
    };
    items
        .map(with_turn)
        .collect::<BTreeMap<_, _>>()
        .into_values()
        .collect()
}

/// Short lists omit notices first, and then what may be only an effect.
fn rank(symptom: &Symptom) -> (bool, bool) {
    (symptom.is_notice(), !symptom.explanations.is_empty())
}

/// Counts the problems for which a list has no space, without the notices. `location` says where
/// they are listed.
fn count_of<'a>(
    omitted: impl Iterator<Item = &'a LastingSymptom>,
    location: &str,
) -> Option<LastingSymptom> {
    let omitted: Vec<&LastingSymptom> = omitted.filter(|one| !one.symptom.is_notice()).collect();
    let oldest = omitted
        .iter()
        .min_by_key(|one| (one.since, one.symptom.kind))?;
    let count = omitted.len();
    let message = format!(
        "{count} more problems do not fit into this list; solve the others first, or run `hivemind problems` {location}"
    );
    let severity = omitted.iter().map(|one| one.symptom.severity).max()?;
    let mut symptom =
        Symptom::new(oldest.symptom.kind, MORE_PROBLEMS, message).with_severity(severity);
    if omitted
        .iter()
        .all(|one| !one.symptom.explanations.is_empty())
    {
        let explanations: BTreeSet<&ProblemSubject> = omitted
            .iter()
            .flat_map(|one| &one.symptom.explanations)
            .collect();
        symptom = symptom.explained_by(explanations.into_iter().cloned());
    }
    Some(LastingSymptom {
        since: oldest.since,
        symptom,
    })
}

/// What a voter accepts of the report of another member.
pub(super) fn limit_report(symptoms: Vec<LastingSymptom>) -> Vec<LastingSymptom> {
    let mut accepted = Vec::new();
    for mut one in symptoms
        .into_iter()
        .filter(|one| is_reported(one.symptom.kind))
        .take(MAX_PROBLEMS)
    {
        one.symptom.explanations.truncate(MAX_EXPLANATIONS);
        one.symptom.explanations.shrink_to_fit();
        accepted.push(one);
    }
    accepted
}

/// Tells a symptom from the others of the same node.
fn local_id(symptom: &Symptom) -> String {
    symptom.id("")
}

/// The times of a symptom that is present.
#[derive(Clone, Copy, Debug)]
struct Onset {
    found_at: Time,
    /// The same moment by the wall clock.
    since: Timestamp,
    /// Until then, the voyage of a ship explains it, so it is only a notice.
    excused_until: Time,
}

impl Onset {
    fn new(found_at: Time, since: Timestamp) -> Self {
        Onset {
            found_at,
            since,
            excused_until: found_at,
        }
    }

    fn follow_link(&mut self, link: ShipLink, now: Time) {
        let last_explained = if link.is_down { now } else { self.found_at };
        self.excused_until = self.excused_until.max(last_explained + LINK_CHANGE_TIME);
        // The effects can begin before the voters mark the ship, and must not be overdue before it
        // is.
        self.excused_until = self
            .excused_until
            .min(self.found_at + link.time_away + LINK_CHANGE_TIME);
    }
}

#[derive(Debug, Default)]
pub(crate) struct ProblemMonitor {
    /// What the driver found.
    pub(crate) driver_symptoms: Vec<Symptom>,
    pub(super) drain: OwnDrain,
    pub(super) stale_releases: StaleReleases,
    /// Whether its last check has found damage in a Raft log or snapshot.
    pub(crate) has_damaged_logs: bool,
    /// The last time when a node said that the cluster was recovered, without the required
    /// signature, and the host that would be the only voter.
    unconfirmed_recovery: Option<(Time, String)>,
    /// Members that did not respond to a ping or an attempt to connect, and sent nothing since
    /// then.
    unanswered: BTreeMap<NodeId, Time>,
    /// When these members were last pinged.
    pinged_at: Time,
    /// Everything that is wrong now, by [`local_id`].
    present: BTreeMap<String, Onset>,
    /// All problems of this node. The kinds take turns, so that many problems of one kind do not
    /// push others out of a short list.
    lasting: Vec<LastingSymptom>,
    /// The same, limited to [`MAX_PROBLEMS`].
    own: Vec<LastingSymptom>,
    /// What the voters should know of this node.
    sent: Vec<LastingSymptom>,
    /// When that changed, and when it was sent.
    sent_at: Option<(Time, Time)>,
    /// On a voter that continued from its disk: when it started. It has lost what the members
    /// reported before.
    pub(crate) restarted_at: Option<Time>,
    /// On a voter: the problems of the other members, and when they arrived.
    reported: BTreeMap<NodeId, (Vec<LastingSymptom>, Time)>,
    /// Requests of the driver that wait for the response of a voter, and since when.
    waiting: Vec<(RequestId, Time)>,
}

impl ProblemMonitor {
    /// Whether the driver reports that the disk is full.
    pub(crate) fn is_disk_full(&self) -> bool {
        self.driver_symptoms
            .iter()
            .any(|symptom| symptom.kind == ProblemKind::DiskFull)
    }

    /// A member did not respond to a ping or an attempt to connect. It may still respond to other
    /// members.
    pub(crate) fn on_unanswered_ping(&mut self, node: NodeId, now: Time) {
        if self.unanswered.len() < MAX_UNANSWERED {
            self.unanswered.entry(node).or_insert(now);
        }
    }

    /// A member sent a frame, so both nodes can reach each other.
    pub(crate) fn on_frame(&mut self, node: NodeId) {
        if !self.unanswered.is_empty() {
            self.unanswered.remove(&node);
        }
    }

    /// Forgets the nodes that are not members any more. Returns the others if it is time to ping
    /// them again.
    pub(crate) fn due_pings(
        &mut self,
        is_member: impl Fn(NodeId) -> bool,
        now: Time,
    ) -> Vec<NodeId> {
        self.unanswered.retain(|node, _| is_member(*node));
        if self.unanswered.is_empty() || now.since(self.pinged_at) < PING_INTERVAL {
            return Vec::new();
        }
        self.pinged_at = now;
        self.unanswered.keys().copied().collect()
    }

    /// The members that have not responded to several pings.
    pub(crate) fn without_answer(&self, now: Time) -> impl Iterator<Item = NodeId> {
        let unanswered = self
            .unanswered
            .iter()
            .filter(move |(_, since)| now.since(**since) >= MIN_SILENCE);
        unanswered.map(|(&node, _)| node)
    }

    /// Another node says that the cluster was recovered on this host, without the required
    /// signature.
    pub(crate) fn on_unconfirmed_recovery(&mut self, host: String, now: Time) {
        self.unconfirmed_recovery = Some((now, host));
    }

    /// This node follows now.
    pub(crate) fn on_new_generation(&mut self) {
        self.unconfirmed_recovery = None;
    }

    /// A problem that began at a known time, perhaps before the last start of this node.
    pub(crate) fn restore(&mut self, symptom: &Symptom, since: Timestamp, now: Time) {
        self.present
            .entry(local_id(symptom))
            .or_insert(Onset::new(now, since));
    }

    /// The host on which the cluster was recovered, if this needs an operator.
    pub(crate) fn unconfirmed_recovery(&self, now: Time) -> Option<&str> {
        self.unconfirmed_recovery
            .as_ref()
            .filter(|(last, _)| now.since(*last) < UNCONFIRMED_LIFETIME)
            .map(|(_, host)| host.as_str())
    }

    /// The current problems of this node, for its status.
    pub(crate) fn own(&self) -> Vec<Problem> {
        as_problems(&self.own)
    }

    /// The current problems of this node, at most `limit`. If there are more, the last one counts
    /// the others.
    pub(crate) fn own_up_to(&self, limit: usize) -> Vec<LastingSymptom> {
        let needs_count = self
            .lasting
            .get(limit)
            .is_some_and(|one| !one.symptom.is_notice());
        let (listed, omitted) = self.lasting.split_at(if needs_count {
            limit - 1
        } else {
            self.lasting.len().min(limit)
        });
        let mut listed = listed.to_vec();
        listed.sort_by(|one, other| one.symptom.cmp(&other.symptom));
        listed.extend(count_of(omitted.iter(), "on this host"));
        listed
    }

    /// Updates the problems of this node with everything that is wrong now, the most important
    /// symptoms of each kind first. Returns a report for each problem that began, ended or got a
    /// new text.
    pub(super) fn update(
        &mut self,
        found: Vec<Symptom>,
        link_of: impl Fn(&Symptom) -> Option<ShipLink>,
        now: Now,
    ) -> Vec<Report> {
        let before = std::mem::take(&mut self.present);
        let mut texts = BTreeSet::new();
        let mut lasting = Vec::new();
        for mut symptom in found
            .into_iter()
            .filter(|symptom| texts.insert(symptom.finding()))
        {
            let id = local_id(&symptom);
            let mut onset = before
                .get(&id)
                .copied()
                .unwrap_or(Onset::new(now.time, now.wall));
            if let Some(link) = link_of(&symptom) {
                onset.follow_link(link, now.time);
            }
            if now.time < onset.excused_until
                || self.drain.excuses(&symptom, onset.found_at, now.time)
            {
                symptom.severity = ProblemSeverity::Notice;
            }
            if now.time.since(onset.found_at) >= problem_tolerance(symptom.kind) {
                lasting.push(LastingSymptom {
                    since: onset.since,
                    symptom,
                });
            }
            self.present.insert(id, onset);
        }
        lasting.sort_by_cached_key(|one| rank(&one.symptom));
        let mut lasting = in_turns(lasting.into_iter(), |one| one.symptom.kind);
        lasting.sort_by_cached_key(|one| one.symptom.is_notice());
        let former = std::mem::replace(&mut self.lasting, lasting);
        self.own = self.own_up_to(MAX_PROBLEMS);
        self.changes_since(&former)
    }

    /// What the log should say. It warns, so it gets no notices.
    fn changes_since(&self, former: &[LastingSymptom]) -> Vec<Report> {
        let texts = |symptoms: &[LastingSymptom]| -> BTreeSet<Finding> {
            as_problems(symptoms)
                .into_iter()
                .map(|one| one.finding)
                .collect()
        };
        let gone: Vec<LastingSymptom> = former
            .iter()
            .filter(|one| !self.present.contains_key(&local_id(&one.symptom)))
            .cloned()
            .collect();
        let ended = texts(&gone).into_iter().map(|finding| Report::Problem {
            finding,
            is_over: true,
        });
        let known = texts(former);
        let began = texts(&self.lasting)
            .into_iter()
            .filter(|finding| !known.contains(finding));
        ended
            .chain(began.map(|finding| Report::Problem {
                finding,
                is_over: false,
            }))
            .collect()
    }

    /// The problems to send to the voters, if a report is due. In a large cluster, an empty one is
    /// not repeated: old ones expire anyway.
    pub(crate) fn report(&mut self, is_large: bool, now: Time) -> Option<Vec<LastingSymptom>> {
        let current: Vec<LastingSymptom> = self
            .own
            .iter()
            .filter(|one| is_reported(one.symptom.kind))
            .cloned()
            .collect();
        let (changed_at, is_due) = match self.sent_at {
            Some((changed_at, sent_at)) if current == self.sent => {
                let is_recent = now.since(changed_at) <= CHANGE_REPORT_TIME;
                let interval = if is_recent {
                    CHANGE_REPORT_INTERVAL
                } else {
                    REPORT_INTERVAL
                };
                (
                    changed_at,
                    ((is_recent && !is_large) || !current.is_empty())
                        && now.since(sent_at) >= interval,
                )
            }
            // After a restart, this replaces the problems from before.
            Some(_) | None => (now, true),
        };
        is_due.then(|| {
            self.sent_at = Some((changed_at, now));
            self.sent.clone_from(&current);
            current
        })
    }

    /// The voters changed, so they may not know the problems of this node.
    pub(crate) fn repeat_report(&mut self) {
        // A new voter knows no old problems of this node.
        if !self.sent.is_empty() {
            self.sent_at = None;
        }
    }

    /// Whether all members have repeated their problems since this voter started.
    pub(crate) fn is_complete(&self, now: Time) -> bool {
        self.restarted_at.is_none_or(|started_at| {
            now.since(started_at) > REPORT_INTERVAL + CHANGE_REPORT_INTERVAL
        })
    }

    /// Whether this voter knows problems of a member.
    pub(crate) fn has_report_of(&self, member: NodeId) -> bool {
        self.reported.contains_key(&member)
    }

    /// Stores the problems of a member on a voter. Returns whether they fit.
    pub(crate) fn on_report(
        &mut self,
        member: NodeId,
        problems: Vec<LastingSymptom>,
        now: Time,
    ) -> bool {
        self.reported
            .retain(|_, (_, reported_at)| now.since(*reported_at) < REPORT_LIFETIME);
        if problems.is_empty() {
            self.reported.remove(&member);
        } else if self.reported.len() < MAX_MEMBERS || self.reported.contains_key(&member) {
            self.reported.insert(member, (problems, now));
        } else {
            return false;
        }
        true
    }

    /// The current reports of other members. Of a member that has failed since, only those about
    /// itself can still be trusted.
    fn current_reports<'a>(
        &'a self,
        state: &'a ClusterState,
        now: Time,
    ) -> impl Iterator<Item = (NodeId, &'a LastingSymptom)> {
        let current = self
            .reported
            .iter()
            .filter(move |(_, (_, at))| now.since(*at) < REPORT_LIFETIME);
        let reports = current
            .flat_map(|(node, (problems, _))| problems.iter().map(|problem| (*node, problem)));
        reports.filter(|(node, problem)| {
            !state.has_failed(*node) || problem.symptom.is_about_reporter()
        })
    }

    /// The hosts of ships that a neighbor reports as unreachable.
    pub(super) fn missed_aboard(&self, state: &ClusterState, now: Time) -> BTreeSet<NodeId> {
        let mut missed = BTreeSet::new();
        for (reporter, LastingSymptom { symptom, .. }) in self.current_reports(state, now) {
            if symptom.kind == ProblemKind::Unreachable
                && state.is_aboard(reporter)
                && let [ProblemSubject::Host(name)] = &symptom.explanations[..]
                && let Some(host) = NodeName::new(name)
                    .ok()
                    .and_then(|name| state.member_by_name(&name))
                && host.site() == state.site_of(reporter)
            {
                missed.insert(host.node);
            }
        }
        missed
    }

    /// The problems of the whole cluster, as this voter knows them, the oldest first. `own_limit`
    /// limits those of the voter itself.
    pub(crate) fn of_cluster(
        &self,
        own: NodeId,
        own_limit: usize,
        state: &ClusterState,
        now: Time,
    ) -> Vec<SymptomReport> {
        let own_problems = self.own_up_to(own_limit);
        let reported = self
            .current_reports(state, now)
            .filter(|(node, _)| *node != own);
        let all = own_problems
            .iter()
            .map(|problem| (own, problem))
            .chain(reported);
        let named =
            all.filter_map(|(node, problem)| Some((&state.member(node)?.name, problem.clone())));
        let mut problems = in_turns(named, |(member, _)| *member);
        if problems.len() > MAX_LISTED {
            problems.sort_by_cached_key(|(_, one)| rank(&one.symptom));
            let omitted = problems.split_off(MAX_LISTED - 1);
            let count = count_of(
                omitted.iter().map(|(_, one)| one),
                "on the hosts that have them",
            );
            problems.extend(state.member(own).map(|voter| &voter.name).zip(count));
        }
        problems.sort_by_cached_key(|(member, one)| (one.since, *member));
        problems
            .into_iter()
            .map(|(member, one)| SymptomReport {
                member: member.clone(),
                since: one.since,
                symptom: one.symptom,
            })
            .collect()
    }

    /// On a voter: the hosts that are stopped on purpose.
    pub(super) fn planned_stops(
        &self,
        own: NodeId,
        state: &ClusterState,
        control: &ControlPlane,
        is_degraded: bool,
        now: Now,
    ) -> PlannedStops {
        // A stop may have cost the quorum.
        if is_degraded {
            return PlannedStops::default();
        }
        let reports = || self.of_cluster(own, MAX_LISTED, state, now.time);
        PlannedStops::find(state, control, reports, now)
    }

    /// A request of the driver waits for the response of a voter.
    pub(crate) fn wait_for_answer(&mut self, request: RequestId, now: Time) {
        self.waiting.push((request, now));
    }

    /// A voter has responded. Returns the requests that waited for that.
    pub(crate) fn take_waiting(&mut self) -> Vec<RequestId> {
        std::mem::take(&mut self.waiting)
            .into_iter()
            .map(|(request, _)| request)
            .collect()
    }

    /// The requests to which no voter has responded in time.
    pub(crate) fn take_expired(&mut self, links: &Links, now: Time) -> Vec<RequestId> {
        // An operator waits, and the node's own problems are better than no response.
        let deadline = |since: Time| {
            links
                .to_any()
                .overdue_at(since, ANSWER_TIMEOUT)
                .min(since + MAX_ANSWER_TIMEOUT)
        };
        self.waiting
            .extract_if(.., |(_, since)| deadline(*since) <= now)
            .map(|(request, _)| request)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_stays_when_it_gets_worse() {
        let mut monitor = ProblemMonitor::default();
        for (seconds, message) in [(1, "only 2"), (20, "only 2"), (21, "only 1")] {
            let now = Now {
                time: Time::from_origin(Duration::from_secs(seconds)),
                wall: Timestamp(seconds),
            };
            monitor.update(
                vec![Symptom::new(ProblemKind::FewVoters, "few-voters", message)],
                |_| None,
                now,
            );
        }
        assert!(
            matches!(&monitor.own()[..], [Problem { since: Timestamp(1), finding }] if finding.message == "only 1")
        );
    }
}
