//! Collects the problems that the outer halves of the roles and the node's own tasks find. The
//! state machine shows them with its own.

use std::collections::BTreeMap;

use hivemind_base::supervisor::{ProblemSources, Supervisor};
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::ProblemReporter;
use hivemind_core::{ROLE_REPORT_PREFIX, Symptom};
use tokio::sync::watch;

/// The current problems by source.
type ProblemsBySource = BTreeMap<String, Vec<Symptom>>;

/// Receives the problems of roles and tasks. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ProblemBoard {
    problems: watch::Sender<ProblemsBySource>,
    failed_tasks: ProblemSources,
}

impl Default for ProblemBoard {
    fn default() -> Self {
        let problems = watch::Sender::default();
        let sender = problems.clone();
        let failed_tasks = ProblemReporter::of_symptoms(move |symptoms| {
            replace(&sender, "failed tasks", symptoms)
        });
        ProblemBoard {
            problems,
            failed_tasks: ProblemSources::new(failed_tasks),
        }
    }
}

fn replace(problems: &watch::Sender<ProblemsBySource>, source: &str, symptoms: Vec<Symptom>) {
    problems.send_if_modified(|problems| {
        let is_new = problems.get(source).map_or(&[][..], Vec::as_slice) != symptoms;
        if symptoms.is_empty() {
            problems.remove(source);
        } else {
            problems.insert(source.to_owned(), symptoms);
        }
        is_new
    });
}

impl ProblemBoard {
    /// Replaces all problems from one source.
    pub(crate) fn report(&self, source: &str, symptoms: Vec<Symptom>) {
        replace(&self.problems, source, symptoms);
    }

    /// Replaces the messages of the problem of this host that has this kind and name.
    pub(crate) fn set(&self, kind: ProblemKind, name: &str, messages: Vec<String>) {
        let symptoms = messages
            .into_iter()
            .map(|message| Symptom::new(kind, name, message))
            .collect();
        self.report(&format!("{name} {}", kind.name()), symptoms);
    }

    /// A supervisor for a task of the node. `job` completes the words "the task that".
    pub(crate) fn supervisor(&self, job: &str) -> Supervisor {
        self.failed_tasks.supervisor(job)
    }

    /// A reporter for a part of a role, such as its `Apply`.
    pub(crate) fn reporter(&self, role: &str, part: &str) -> ProblemReporter {
        let board = self.clone();
        let source = format!("{role} {part}");
        let role = role.to_owned();
        ProblemReporter::of_symptoms(move |mut symptoms| {
            for symptom in &mut symptoms {
                symptom.message =
                    format!("{ROLE_REPORT_PREFIX}{role} reports: {}", symptom.message);
            }
            board.report(&source, symptoms);
        })
    }

    pub(crate) fn subscribe(&self) -> ProblemSubscriber {
        ProblemSubscriber(self.problems.subscribe())
    }
}

/// Notices changes of a [`ProblemBoard`].
#[derive(Debug)]
pub(crate) struct ProblemSubscriber(watch::Receiver<ProblemsBySource>);

impl ProblemSubscriber {
    /// Waits for a change, and returns all current problems. The sources take turns, because short
    /// lists omit the last ones. `None` if the board is gone. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<Vec<Symptom>> {
        self.0.changed().await.ok()?;
        let problems = self.0.borrow_and_update();
        let mut symptoms: Vec<(usize, &Symptom)> = problems
            .values()
            .flat_map(|symptoms| symptoms.iter().enumerate())
            .collect();
        symptoms.sort_by_cached_key(|(turn, _)| *turn);
        Some(
            symptoms
                .into_iter()
                .map(|(_, symptom)| symptom.clone())
                .collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_first_problem_of_each_source_comes_before_all_second_ones() {
        let board = ProblemBoard::default();
        let mut subscriber = board.subscribe();
        board.set(
            ProblemKind::Role,
            "dns",
            ["a", "b", "c"].map(str::to_owned).to_vec(),
        );
        board.set(ProblemKind::Role, "nginx", vec!["z".to_owned()]);
        let findings = subscriber.next().await.unwrap();
        assert_eq!(
            findings
                .iter()
                .map(|finding| finding.message.as_str())
                .collect::<String>(),
            "azbc"
        );
    }
}
