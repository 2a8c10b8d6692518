//! Tracks the problems of this node and, on voters, those that the members report.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::cluster_state::ClusterState;
use crate::context::Report;
use crate::ids::{NodeId, RequestId};
use crate::links::Links;
use crate::problem::{Finding, MAX_PROBLEMS, MemberProblem, Problem, ProblemKind};
use crate::time::{Now, Time, Timestamp};

/// A node repeats its problems to the voters this often, while it has any.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);
/// After a change, a node repeats its report this often, and for this long: a report is lost if there is no connection.
const CHANGE_REPORT_INTERVAL: Duration = Duration::from_secs(5);
const CHANGE_REPORT_TIME: Duration = Duration::from_secs(20);
/// A voter forgets the problems of a member that has not repeated them for this long.
const REPORT_LIFETIME: Duration = Duration::from_secs(100);
/// The maximum number of members whose problems a voter keeps.
const MAX_MEMBERS: usize = 1_000;
/// The maximum number of problems in one answer.
pub(crate) const MAX_LISTED: usize = 1_000;
/// A statement about a recovery counts for this long. The nodes of the new generation repeat it.
const UNCONFIRMED_LIFETIME: Duration = Duration::from_secs(60);
/// A member that does not answer this node is only a problem after this time. A failed member is removed sooner.
const MIN_SILENCE: Duration = Duration::from_secs(8);
/// A member that has not answered is pinged again this often. SWIM alone would ask it once a minute in a large neighborhood.
const PING_INTERVAL: Duration = Duration::from_secs(3);
/// The maximum number of members that are observed like this. If there are more, the fault is probably on this host.
const MAX_UNANSWERED: usize = 16;
/// A voter must answer a question within this time.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// The same on a slow link.
const MAX_ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

/// How long a finding must last before it is a problem. Changes of the cluster cause many of them for a moment.
fn tolerance(kind: ProblemKind) -> Duration {
    match kind {
        ProblemKind::FewVoters
        | ProblemKind::EvenVoters
        | ProblemKind::Unreachable
        | ProblemKind::NotAMember
        | ProblemKind::Region
        | ProblemKind::Clock => Duration::from_secs(15),
        ProblemKind::Role => Duration::from_secs(1),
        _ => Duration::ZERO,
    }
}

/// Whether a node has at most one problem of this kind. If its text changes, it is still the same problem.
fn is_single(kind: ProblemKind) -> bool {
    matches!(kind, ProblemKind::NoQuorum | ProblemKind::NotAMember | ProblemKind::FewVoters | ProblemKind::EvenVoters | ProblemKind::Clock)
}

/// Whether the voters need a report of this kind. They notice the others themselves, and all nodes report those at once.
fn is_reported(kind: ProblemKind) -> bool {
    !matches!(kind, ProblemKind::NoQuorum | ProblemKind::NotAMember)
}

/// Sorts items so that their groups take turns: the first item of each group, then the second ones, and so on.
fn in_turns<T, G: Ord + Clone>(items: impl Iterator<Item = T>, group_of: impl Fn(&T) -> G) -> Vec<T> {
    let mut counts: BTreeMap<G, usize> = BTreeMap::new();
    let with_turn = |item: T| {
        let group = group_of(&item);
        let turn = *counts.entry(group.clone()).and_modify(|count| *count += 1).or_default();
        ((turn, group), item)
    };
    items.map(with_turn).collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Counts the problems for which a list has no room. `place` says where they are listed.
fn count_of<'a>(omitted: impl ExactSizeIterator<Item = &'a Problem>, place: &str) -> Option<Problem> {
    let count = omitted.len();
    let oldest = omitted.min()?;
    let message = format!("{count} more problems do not fit into this list; solve the others first, or run `hivemind problems` {place}");
    Some(Problem { since: oldest.since, finding: Finding { kind: oldest.finding.kind, message } })
}

#[derive(Debug, Default)]
pub(crate) struct ProblemMonitor {
    /// What the driver found.
    pub(crate) driver_findings: Vec<Finding>,
    /// Whether its last check has found damage in a Raft log or snapshot.
    pub(crate) has_damaged_logs: bool,
    /// The last time when a node said that the cluster was recovered, without the required signature, and the host that would be the only voter.
    unconfirmed_recovery: Option<(Time, String)>,
    /// Members that did not answer a ping or an attempt to connect, and sent nothing since then.
    unanswered: BTreeMap<NodeId, Time>,
    /// When these members were last pinged.
    pinged_at: Time,
    /// Everything that is wrong now, with the time at which it was found on both clocks.
    present: BTreeMap<Finding, (Time, Timestamp)>,
    /// All problems of this node. The kinds take turns, so that many problems of one kind do not push others out of a short list.
    lasting: Vec<Problem>,
    /// The same, limited to [`MAX_PROBLEMS`].
    own: Vec<Problem>,
    /// What the voters should know of this node.
    sent: Vec<Problem>,
    /// When that changed, and when it was sent.
    sent_at: Option<(Time, Time)>,
    /// On a voter that continued from its disk: when it started. It has lost what the members reported before.
    pub(crate) restarted_at: Option<Time>,
    /// On a voter: the problems of the other members, and when they arrived.
    reported: BTreeMap<NodeId, (Vec<Problem>, Time)>,
    /// Requests of the driver that wait for the answer of a voter, and since when.
    waiting: Vec<(RequestId, Time)>,
}

impl ProblemMonitor {
    /// A member did not answer a ping or an attempt to connect. It may still answer other members.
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

    /// Forgets the nodes that are not members any more. Returns the others if it is time to ping them again.
    pub(crate) fn due_pings(&mut self, is_member: impl Fn(NodeId) -> bool, now: Time) -> Vec<NodeId> {
        self.unanswered.retain(|node, _| is_member(*node));
        if self.unanswered.is_empty() || now.since(self.pinged_at) < PING_INTERVAL {
            return Vec::new();
        }
        self.pinged_at = now;
        self.unanswered.keys().copied().collect()
    }

    /// The members that have not answered several pings.
    pub(crate) fn without_answer(&self, now: Time) -> impl Iterator<Item = NodeId> {
        let unanswered = self.unanswered.iter().filter(move |(_, since)| now.since(**since) >= MIN_SILENCE);
        unanswered.map(|(&node, _)| node)
    }

    /// Another node says that the cluster was recovered on this host, without the required signature.
    pub(crate) fn on_unconfirmed_recovery(&mut self, host: String, now: Time) {
        self.unconfirmed_recovery = Some((now, host));
    }

    /// This node follows now.
    pub(crate) fn on_new_generation(&mut self) {
        self.unconfirmed_recovery = None;
    }

    /// A problem that began at a known time, perhaps before the last start of this node.
    pub(crate) fn restore(&mut self, problem: &Problem, now: Time) {
        self.present.entry(problem.finding.clone()).or_insert((now, problem.since));
    }

    /// The host on which the cluster was recovered, if this needs an operator.
    pub(crate) fn unconfirmed_recovery(&self, now: Time) -> Option<&str> {
        self.unconfirmed_recovery.as_ref().filter(|(last, _)| now.since(*last) < UNCONFIRMED_LIFETIME).map(|(_, host)| host.as_str())
    }

    /// The current problems of this node.
    pub(crate) fn own(&self) -> &[Problem] {
        &self.own
    }

    /// The current problems of this node, at most `limit`. If there are more, the last one counts the others.
    pub(crate) fn own_up_to(&self, limit: usize) -> Vec<Problem> {
        let (listed, omitted) = self.lasting.split_at(if self.lasting.len() > limit { limit - 1 } else { self.lasting.len() });
        let mut listed = listed.to_vec();
        listed.sort_by(|one, other| one.finding.cmp(&other.finding));
        listed.extend(count_of(omitted.iter(), "on this host"));
        listed
    }

    /// Updates the problems of this node with everything that is wrong now, the most important findings of each kind first. Returns a report
    /// for each problem that began or ended.
    pub(crate) fn update(&mut self, found: impl Iterator<Item = Finding>, now: Now) -> Vec<Report> {
        let before = std::mem::take(&mut self.present);
        let with_start = |finding: Finding| {
            let same_kind = || before.iter().find(|(known, _)| known.kind == finding.kind && is_single(known.kind)).map(|(_, start)| start);
            let start = before.get(&finding).or_else(same_kind).copied();
            (finding, start.unwrap_or((now.time, now.wall)))
        };
        let mut lasting = Vec::new();
        for (finding, (found_at, since)) in found.map(with_start) {
            let is_new = self.present.insert(finding.clone(), (found_at, since)).is_none();
            if is_new && now.time.since(found_at) >= tolerance(finding.kind) {
                lasting.push(Problem { since, finding });
            }
        }
        let former = std::mem::replace(&mut self.lasting, in_turns(lasting.into_iter(), |problem| problem.finding.kind));
        self.own = self.own_up_to(MAX_PROBLEMS);
        let [former, current] =
            [&former, &self.lasting].map(|problems| problems.iter().map(|problem| &problem.finding).collect::<BTreeSet<_>>());
        let ended = former.difference(&current).map(|finding| (*finding, true));
        let began = current.difference(&former).map(|finding| (*finding, false));
        ended.chain(began).map(|(finding, is_over)| Report::Problem { finding: finding.clone(), is_over }).collect()
    }

    /// The problems to send to the voters, if a report is due. In a large cluster, an empty one is not repeated: old ones expire anyway.
    pub(crate) fn report(&mut self, is_large: bool, now: Time) -> Option<Vec<Problem>> {
        let current: Vec<Problem> = self.own.iter().filter(|problem| is_reported(problem.finding.kind)).cloned().collect();
        let (changed_at, is_due) = match self.sent_at {
            Some((changed_at, sent_at)) if current == self.sent => {
                let is_recent = now.since(changed_at) <= CHANGE_REPORT_TIME;
                let interval = if is_recent { CHANGE_REPORT_INTERVAL } else { REPORT_INTERVAL };
                (changed_at, ((is_recent && !is_large) || !current.is_empty()) && now.since(sent_at) >= interval)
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
        self.restarted_at.is_none_or(|started_at| now.since(started_at) > REPORT_INTERVAL + CHANGE_REPORT_INTERVAL)
    }

    /// Whether this voter knows problems of a member.
    pub(crate) fn has_report_of(&self, member: NodeId) -> bool {
        self.reported.contains_key(&member)
    }

    /// Stores the problems of a member on a voter. Returns whether there was room.
    pub(crate) fn on_report(&mut self, member: NodeId, mut problems: Vec<Problem>, now: Time) -> bool {
        self.reported.retain(|_, (_, reported_at)| now.since(*reported_at) < REPORT_LIFETIME);
        problems.truncate(MAX_PROBLEMS);
        if problems.is_empty() {
            self.reported.remove(&member);
        } else if self.reported.len() < MAX_MEMBERS || self.reported.contains_key(&member) {
            self.reported.insert(member, (problems, now));
        } else {
            return false;
        }
        true
    }

    /// The problems of the whole cluster, as this voter knows them, the oldest first. `own_limit` limits those of the voter itself.
    pub(crate) fn of_cluster(&self, own: NodeId, own_limit: usize, state: &ClusterState, now: Time) -> Vec<MemberProblem> {
        let own_problems = self.own_up_to(own_limit);
        let reported = self.reported.iter().filter(|(node, (_, at))| **node != own && now.since(*at) < REPORT_LIFETIME);
        let reported = reported.flat_map(|(node, (problems, _))| problems.iter().map(|problem| (*node, problem)));
        let all = own_problems.iter().map(|problem| (own, problem)).chain(reported);
        let named =
            all.filter_map(|(node, problem)| Some(MemberProblem { member: state.member(node)?.name.clone(), problem: problem.clone() }));
        let mut problems = in_turns(named, |one| one.member.clone());
        if problems.len() > MAX_LISTED {
            let omitted = problems.split_off(MAX_LISTED - 1);
            let count = count_of(omitted.iter().map(|one| &one.problem), "on the hosts that have them");
            problems.extend(state.member(own).zip(count).map(|(voter, problem)| MemberProblem { member: voter.name.clone(), problem }));
        }
        problems.sort_by_key(|one| (one.problem.since, one.member.clone()));
        problems
    }

    /// A request of the driver waits for the answer of a voter.
    pub(crate) fn wait_for_answer(&mut self, request: RequestId, now: Time) {
        self.waiting.push((request, now));
    }

    /// A voter has answered. Returns the requests that waited for that.
    pub(crate) fn take_waiting(&mut self) -> Vec<RequestId> {
        std::mem::take(&mut self.waiting).into_iter().map(|(request, _)| request).collect()
    }

    /// The requests that no voter has answered in time.
    pub(crate) fn take_expired(&mut self, links: &Links, now: Time) -> Vec<RequestId> {
        // An operator waits, and the node's own problems are better than no answer.
        let deadline = |since: Time| links.to_any().overdue_at(since, ANSWER_TIMEOUT).min(since + MAX_ANSWER_TIMEOUT);
        self.waiting.extract_if(.., |(_, since)| deadline(*since) <= now).map(|(request, _)| request).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_stays_when_it_gets_worse() {
        let mut monitor = ProblemMonitor::default();
        for (seconds, message) in [(1, "only 2"), (20, "only 2"), (21, "only 1")] {
            let now = Now { time: Time::from_origin(Duration::from_secs(seconds)), wall: Timestamp(seconds) };
            monitor.update([Finding { kind: ProblemKind::FewVoters, message: message.to_owned() }].into_iter(), now);
        }
        assert!(matches!(monitor.own(), [Problem { since: Timestamp(1), finding }] if finding.message == "only 1"));
    }
}
