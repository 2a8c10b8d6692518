//! Turns the symptoms and outages of a cluster into one diagnosis for each cause.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::lost_service::causes_of_losses;
use super::report::SymptomReport;
use super::symptom::{ProblemSeverity, ProblemSubject, Symptom};
use crate::ids::NodeName;
use crate::problem::{MemberProblem, ProblemKind};
use crate::time::Timestamp;

/// The id of the problem that a node ashore reaches no majority of the voters.
pub const QUORUM_PROBLEM: &str = "cluster/quorum";
/// The id of the problem that the voters lack changes which they had confirmed.
pub const FORK_PROBLEM: &str = "cluster/history-fork";
/// The name of the symptom that counts those that do not fit in a list.
pub const MORE_PROBLEMS: &str = "more-problems";

/// A cause of other problems: a host is down, a site is partitioned, or the quorum is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// The outage as a problem.
    pub report: SymptomReport,
    /// What is out of service.
    pub lost: BTreeSet<ProblemSubject>,
    /// The id of a larger outage that includes this one, if the list has that.
    pub part_of: Option<String>,
    /// Whether `hivemind problems` reports it even without effects. A host that has just failed may
    /// return at once.
    pub is_lasting: bool,
}

/// A problem as people see it: one cause, with all that follows from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The same on each node, for as long as the problem lasts, and if it returns.
    pub id: String,
    /// The kind in the API and in metrics.
    pub kind: ProblemKind,
    /// What has the problem.
    pub subject: ProblemSubject,
    /// The highest severity of the problem and its effects.
    pub severity: ProblemSeverity,
    /// What is wrong and what to do, as reported. For display, use [`text`](Self::text).
    pub message: String,
    /// When it began.
    pub since: Timestamp,
    /// The members that report it with this message.
    pub reported_by: Vec<NodeName>,
    /// What follows from it, and further messages with its own id. These have no effects
    /// themselves.
    pub effects: Vec<Diagnosis>,
}

impl Diagnosis {
    /// This diagnosis, and the further ones with its id.
    pub fn descriptions(&self) -> impl Iterator<Item = &Diagnosis> {
        [self]
            .into_iter()
            .chain(self.effects.iter().filter(|effect| effect.id == self.id))
    }
}

/// All that a node knows about the problems of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemList {
    /// What the members report, the oldest first.
    pub reports: Vec<SymptomReport>,
    /// What can explain these reports.
    pub outages: Vec<Outage>,
    /// Whether the list comes from a voter that knows the reports of all members.
    pub is_complete: bool,
}

impl ProblemList {
    /// The kinds and texts of the reports, without notices.
    pub fn member_problems(&self) -> Vec<MemberProblem> {
        self.reports
            .iter()
            .filter_map(SymptomReport::member_problem)
            .collect()
    }

    /// One diagnosis for each cause, the oldest first. Each message of the reports is in one of
    /// them.
    pub fn causes(&self) -> Vec<Diagnosis> {
        let outages = OutageIndex::new(&self.outages);
        let mut by_cause: BTreeMap<String, Vec<Diagnosis>> = BTreeMap::new();
        let by_id = self.reports_by_id();
        let outage_of =
            |id: &str, reports: &[&SymptomReport]| Some(outages.cause_of(id, reports)?.report.id());
        let mut losses = causes_of_losses(&by_id, outage_of);
        for (id, reports) in by_id {
            let cause = losses
                .remove(&id)
                .or_else(|| outage_of(&id, &reports))
                .unwrap_or_else(|| id.clone());
            by_cause
                .entry(cause)
                .or_default()
                .extend(by_message(&id, &reports));
        }
        let mut causes = Vec::new();
        for (id, mut parts) in by_cause {
            let own = parts
                .iter()
                .position(|part| part.id == id)
                .expect("each cause is among the reports");
            let mut cause = parts.remove(own);
            let is_recent_outage = outages
                .by_id
                .get(&id)
                .is_some_and(|outage| !outage.is_lasting);
            if is_recent_outage
                && parts.is_empty()
                && self
                    .reports
                    .iter()
                    .all(|report| report.symptom.message != cause.message)
            {
                continue;
            }
            parts.sort_by_cached_key(|effect| {
                (effect.id.ends_with(MORE_PROBLEMS), Reverse(effect.severity))
            });
            cause.severity = parts
                .iter()
                .map(|effect| effect.severity)
                .fold(cause.severity, Ord::max);
            cause.effects = parts;
            causes.push(cause);
        }
        causes.sort_by_cached_key(|cause| cause.since);
        causes
    }

    /// Whether this list shows that a problem has ended. It can also be missing because its
    /// reporter is silent.
    pub fn is_over(&self, id: &str, subject: &ProblemSubject) -> bool {
        let is_host = matches!(subject, ProblemSubject::Host(_));
        let hides_it = |outage: &Outage| {
            outage.lost.contains(&ProblemSubject::Cluster)
                || (is_host && outage.lost.contains(subject))
        };
        if !self.is_complete || self.outages.iter().any(hides_it) {
            return false;
        }
        let omitted = format!("{subject}/{MORE_PROBLEMS}");
        !self.all_reports().any(|report| {
            let listed = report.id();
            // Effects are omitted first. If only those are, the list has all problems of that host.
            listed == id || (listed == omitted && report.symptom.explanations.is_empty())
        })
    }

    /// Whether all members that reported a problem are down or partitioned. Then its end is
    /// unknown, whatever [`is_over`](Self::is_over) says.
    pub fn has_lost_reporters(&self, problem: &Diagnosis) -> bool {
        problem
            .descriptions()
            .flat_map(|one| &one.reported_by)
            .all(|member| {
                let host = ProblemSubject::Host(member.to_string());
                self.outages
                    .iter()
                    .any(|outage| outage.lost.contains(&host))
            })
    }

    fn all_reports(&self) -> impl Iterator<Item = &SymptomReport> {
        self.outages
            .iter()
            .map(|outage| &outage.report)
            .chain(&self.reports)
    }

    /// The report that describes a problem best comes first: the outage, or else the most severe
    /// one.
    fn reports_by_id(&self) -> BTreeMap<String, Vec<&SymptomReport>> {
        // Before the feature `v0-1-3`, other members send only texts. This node may know the same
        // problem by its name.
        let named: BTreeMap<&str, &SymptomReport> = self
            .all_reports()
            .filter(|report| report.symptom.has_name())
            .map(|report| (report.symptom.message.as_str(), report))
            .collect();
        let mut reports: Vec<&SymptomReport> = self.all_reports().collect();
        reports[self.outages.len()..].sort_by_cached_key(|report| {
            (!report.symptom.has_name(), Reverse(report.symptom.severity))
        });
        let mut by_id: BTreeMap<String, Vec<&SymptomReport>> = BTreeMap::new();
        for report in reports {
            let id = match named.get(report.symptom.message.as_str()) {
                Some(same) if !report.symptom.has_name() => same.id(),
                _ => report.id(),
            };
            by_id.entry(id).or_default().push(report);
        }
        by_id
    }
}

/// Merges the reports of one problem that have the same message.
fn by_message(id: &str, reports: &[&SymptomReport]) -> Vec<Diagnosis> {
    let mut merged: Vec<Diagnosis> = Vec::new();
    for SymptomReport {
        member,
        since,
        symptom,
    } in reports.iter().copied()
    {
        match merged
            .iter_mut()
            .find(|known| known.message == symptom.message)
        {
            Some(known) => {
                known.since = known.since.min(*since);
                if let Err(index) = known.reported_by.binary_search(member) {
                    known.reported_by.insert(index, member.clone());
                }
            }
            None => merged.push(Diagnosis {
                id: id.to_owned(),
                kind: symptom.kind,
                subject: symptom.subject(member.as_str()),
                severity: symptom.severity,
                message: symptom.message.clone(),
                since: *since,
                reported_by: vec![member.clone()],
                effects: Vec::new(),
            }),
        }
    }
    merged
}

struct OutageIndex<'a> {
    by_id: BTreeMap<String, &'a Outage>,
    by_lost: BTreeMap<&'a ProblemSubject, &'a Outage>,
}

impl<'a> OutageIndex<'a> {
    fn new(outages: &'a [Outage]) -> Self {
        let mut ranked: Vec<&Outage> = outages.iter().collect();
        ranked.sort_by_cached_key(|outage| Self::rank(outage));
        OutageIndex {
            by_id: outages
                .iter()
                .map(|outage| (outage.report.id(), outage))
                .collect(),
            by_lost: ranked
                .into_iter()
                .flat_map(|outage| outage.lost.iter().map(move |subject| (subject, outage)))
                .collect(),
        }
    }

    /// If a symptom needs several outages, the latest unplanned outage has caused it.
    fn rank(outage: &Outage) -> (bool, Timestamp) {
        (!outage.report.symptom.is_notice(), outage.report.since)
    }

    /// The outage to which the problem with these reports belongs.
    fn cause_of(&self, id: &str, reports: &[&SymptomReport]) -> Option<&'a Outage> {
        if let Some(outage) = self.by_id.get(id) {
            return Some(self.whole(outage));
        }
        // The explanation of a warning must not hide a critical report that has none.
        let severity = reports.iter().map(|report| report.symptom.severity).max()?;
        let explained = reports
            .iter()
            .filter(|report| report.symptom.severity == severity)
            .find_map(|report| self.explanation(&report.symptom));
        // The last reports of a silent host stay for a while, and may be out of date.
        let reporters: Vec<ProblemSubject> = reports
            .iter()
            .map(|report| ProblemSubject::Host(report.member.to_string()))
            .collect();
        let cause = self.whole(explained.or_else(|| self.outage_of_all(&reporters))?);
        // A planned absence must neither hide a real fault, nor become an alarm by it.
        let is_separate = cause.report.symptom.is_notice() && severity != ProblemSeverity::Notice;
        (!is_separate).then_some(cause)
    }

    fn explanation(&self, symptom: &Symptom) -> Option<&'a Outage> {
        if symptom.explanations.is_empty() {
            return None;
        }
        // Without a quorum, no host is marked as down.
        self.outage_of_all(&symptom.explanations)
            .or_else(|| self.by_lost.get(&ProblemSubject::Cluster).copied())
    }

    fn outage_of_all(&self, subjects: &[ProblemSubject]) -> Option<&'a Outage> {
        let outages: Option<Vec<&Outage>> = subjects
            .iter()
            .map(|subject| self.by_lost.get(subject).copied())
            .collect();
        outages?.into_iter().max_by_key(|outage| Self::rank(outage))
    }

    /// There is only one level, so a list from another node cannot cause a loop.
    fn whole(&self, outage: &'a Outage) -> &'a Outage {
        let larger = outage
            .part_of
            .as_ref()
            .and_then(|id| self.by_id.get(id).copied());
        larger
            .filter(|larger| larger.part_of.is_none())
            .unwrap_or(outage)
    }
}
