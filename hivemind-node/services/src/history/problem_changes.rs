//! Finds out from successive lists when a problem begins, changes and ends.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_core::{
    Diagnosis, MAX_NAMED_HOSTS, ProblemList, ProblemSeverity, ProblemSubject, problem_tolerance,
};
use tokio::time::Instant;

/// A problem is missing for its tolerance, and for this time, while another member or a new process
/// takes over its report.
const HANDOVER_TIME: Duration = Duration::from_secs(3);
/// An effect may outlast its cause by this time before `hivemind problems` reports it separately.
const RECOVERY_TIME: Duration = Duration::from_secs(20);
/// After a start, a node needs up to this time to find its own problems again.
const START_TIME: Duration = Duration::from_secs(40);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProblemChange {
    Began,
    /// It has a new or a further message, a further host, or is no longer a notice.
    Continued,
    Solved,
}

/// The problems that the timeline has shown, and that are not solved yet.
#[derive(Default)]
pub(super) struct OpenProblems {
    /// Each with the time since which it seems to be over.
    by_id: BTreeMap<String, (Diagnosis, Option<Instant>)>,
    /// When each id was last listed as the effect of another problem.
    effects: BTreeMap<String, Instant>,
    /// The restored problems that no list has had yet, and until when that proves nothing.
    awaited: BTreeMap<String, Instant>,
}

impl OpenProblems {
    /// Continues with the problems from before a restart.
    pub(super) fn restored(problems: Vec<Diagnosis>, now: Instant) -> Self {
        OpenProblems {
            awaited: problems
                .iter()
                .map(|problem| (problem.id.clone(), now + START_TIME))
                .collect(),
            by_id: problems
                .into_iter()
                .map(|problem| (problem.id.clone(), (problem, None)))
                .collect(),
            effects: BTreeMap::new(),
        }
    }

    pub(super) fn problems(&self) -> Vec<Diagnosis> {
        self.by_id
            .values()
            .map(|(problem, _)| problem.clone())
            .collect()
    }

    pub(super) fn update(
        &mut self,
        list: &ProblemList,
        now: Instant,
    ) -> Vec<(ProblemChange, Diagnosis)> {
        let mut changes = Vec::new();
        let mut listed = BTreeSet::new();
        self.effects
            .retain(|_, listed_at| now - *listed_at < RECOVERY_TIME);
        for cause in list.causes() {
            self.effects.extend(
                cause
                    .effects
                    .iter()
                    .filter(|effect| effect.id != cause.id)
                    .map(|effect| (effect.id.clone(), now)),
            );
            let known: BTreeMap<&String, &Diagnosis> = match self.by_id.get(&cause.id) {
                Some((known, _)) => known
                    .descriptions()
                    .map(|one| (&one.message, one))
                    .collect(),
                None if self.effects.contains_key(&cause.id) => continue,
                None => {
                    changes.push((ProblemChange::Began, cause.clone()));
                    BTreeMap::from([(&cause.message, &cause)])
                }
            };
            changes.extend(
                cause
                    .descriptions()
                    .filter(|one| {
                        known
                            .get(&one.message)
                            .is_none_or(|known| has_changed(known, one))
                    })
                    .map(|one| (ProblemChange::Continued, one.clone())),
            );
            listed.insert(cause.id.clone());
            self.by_id.insert(cause.id.clone(), (cause, None));
        }
        self.awaited
            .retain(|id, until| now < *until && !listed.contains(id));
        let solved = self.by_id.extract_if(.., |id, (problem, over_since)| {
            if listed.contains(id)
                || self.awaited.contains_key(id)
                || !list.is_over(id, &problem.subject)
                || list.has_lost_reporters(problem)
            {
                *over_since = None;
                return false;
            }
            now - *over_since.get_or_insert(now) >= problem_tolerance(problem.kind) + HANDOVER_TIME
        });
        changes.extend(solved.map(|(_, (problem, _))| (ProblemChange::Solved, problem)));
        changes
    }
}

/// Whether a message that the timeline has shown needs another entry.
fn has_changed(known: &Diagnosis, current: &Diagnosis) -> bool {
    let hosts = current.affected_hosts();
    let has_spread = matches!(current.subject, ProblemSubject::Service(_))
        && hosts.len() <= MAX_NAMED_HOSTS
        && hosts.iter().any(|host| !known.reported_by.contains(host));
    let is_overdue = known.severity == ProblemSeverity::Notice && current.severity > known.severity;
    has_spread || is_overdue
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::NodeName;
    use hivemind_core::problem::ProblemKind;
    use hivemind_core::time::Timestamp;
    use hivemind_types::{Outage, ProblemSubject, Symptom, SymptomReport};

    use super::ProblemChange::{Began, Continued, Solved};
    use super::*;

    fn report(symptom: Symptom) -> SymptomReport {
        SymptomReport {
            member: NodeName::new("web1").unwrap(),
            since: Timestamp(1),
            symptom,
        }
    }

    #[test]
    fn a_restart_neither_repeats_a_beginning_nor_loses_an_end() {
        let list = |names: &[&str]| {
            let reports = names
                .iter()
                .copied()
                .map(|name| report(Symptom::new(ProblemKind::DiskFull, name, name)))
                .collect();
            ProblemList {
                reports,
                outages: Vec::new(),
                is_complete: true,
            }
        };
        let start = Instant::now();
        let mut before = OpenProblems::default();
        before.update(&list(&["lasts", "ends"]), start);
        let saved = serde_json::to_vec(&before.problems()).unwrap();
        let mut open = OpenProblems::restored(serde_json::from_slice(&saved).unwrap(), start);
        let mut changes = Vec::new();
        for second in 0..60 {
            let current = if second < 30 {
                list(&[])
            } else {
                list(&["lasts"])
            };
            changes.extend(open.update(&current, start + Duration::from_secs(second)));
        }
        assert_eq!(
            Vec::from_iter(
                changes
                    .iter()
                    .map(|(change, one)| (*change, one.message.as_str()))
            ),
            [(Solved, "ends")]
        );
    }

    #[test]
    fn neither_a_new_wording_nor_a_gap_nor_the_failure_of_its_host_solves_a_problem() {
        let disk =
            |message: &str| vec![report(Symptom::new(ProblemKind::DiskFull, "disk", message))];
        let host = ProblemSubject::Host("web1".to_owned());
        let lost = vec![report(
            Symptom::new(ProblemKind::Role, "service", "lost").explained_by([host.clone()]),
        )];
        let down = report(Symptom::new(ProblemKind::AbsentHost, "down", "down"));
        let down = vec![Outage {
            report: down,
            lost: [host].into(),
            part_of: None,
            is_lasting: true,
        }];
        let steps = [
            (disk("9 MiB"), vec![], vec![(Began, "9 MiB")]),
            (disk("8 MiB"), vec![], vec![(Continued, "8 MiB")]),
            (vec![], vec![], vec![]),
            (disk("8 MiB"), vec![], vec![]),
            (lost.clone(), down.clone(), vec![(Began, "down")]),
            (lost.clone(), down, vec![]),
            (lost, vec![], vec![]),
            (vec![], vec![], vec![(Solved, "8 MiB"), (Solved, "down")]),
        ];
        let mut open = OpenProblems::default();
        let mut now = Instant::now();
        for (reports, outages, expected) in steps {
            now += Duration::from_secs(10);
            let changes = open.update(
                &ProblemList {
                    reports,
                    outages,
                    is_complete: true,
                },
                now,
            );
            assert_eq!(
                Vec::from_iter(
                    changes
                        .iter()
                        .map(|(change, one)| (*change, one.message.as_str()))
                ),
                expected
            );
        }
    }
}
