//! Collects the problems that the outer halves of the roles and the node's own tasks find. The state machine shows them with its own.

use std::collections::BTreeMap;

use hivemind_core::problem::{Finding, ProblemKind};
use hivemind_core::role::ProblemReporter;
use hivemind_supervisor::{ProblemSources, Supervisor};
use tokio::sync::watch;

/// The current problems by kind and source.
type ProblemsBySource = BTreeMap<(ProblemKind, String), Vec<String>>;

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
        let failed_tasks = ProblemReporter::new(move |messages| replace(&sender, ProblemKind::Role, "failed tasks", messages));
        ProblemBoard { problems, failed_tasks: ProblemSources::new(failed_tasks) }
    }
}

fn replace(problems: &watch::Sender<ProblemsBySource>, kind: ProblemKind, source: &str, messages: Vec<String>) {
    problems.send_if_modified(|problems| {
        let key = (kind, source.to_owned());
        let is_new = problems.get(&key).map_or(&[][..], Vec::as_slice) != messages;
        if messages.is_empty() {
            problems.remove(&key);
        } else {
            problems.insert(key, messages);
        }
        is_new
    });
}

impl ProblemBoard {
    /// Replaces all problems of this kind from one source.
    pub(crate) fn set(&self, kind: ProblemKind, source: &str, messages: Vec<String>) {
        replace(&self.problems, kind, source, messages);
    }

    /// A supervisor for a task of the node. `job` completes the words "the task that".
    pub(crate) fn supervisor(&self, job: &str) -> Supervisor {
        self.failed_tasks.supervisor(job)
    }

    /// A reporter for a part of a role, such as its `Apply`.
    pub(crate) fn reporter(&self, role: &str, part: &str) -> ProblemReporter {
        let (board, role, source) = (self.clone(), role.to_owned(), format!("{role} {part}"));
        ProblemReporter::new(move |problems| {
            let problems = problems.into_iter().map(|problem| format!("the role {role} reports: {problem}")).collect();
            board.set(ProblemKind::Role, &source, problems);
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
    /// Waits for a change, and returns all current problems. The sources take turns, because short lists omit the last ones. `None` if the board is
    /// gone. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<Vec<Finding>> {
        self.0.changed().await.ok()?;
        let problems = self.0.borrow_and_update();
        let mut findings = Vec::new();
        for ((kind, _), messages) in problems.iter() {
            findings.extend(messages.iter().map(|message| Finding { kind: *kind, message: message.clone() }).enumerate());
        }
        findings.sort_by_key(|(turn, _)| *turn);
        Some(findings.into_iter().map(|(_, finding)| finding).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_first_problem_of_each_source_comes_before_all_second_ones() {
        let board = ProblemBoard::default();
        let mut subscriber = board.subscribe();
        board.set(ProblemKind::Role, "dns", ["a", "b", "c"].map(str::to_owned).to_vec());
        board.set(ProblemKind::Role, "nginx", vec!["z".to_owned()]);
        let findings = subscriber.next().await.unwrap();
        assert_eq!(findings.iter().map(|finding| finding.message.as_str()).collect::<String>(), "azbc");
    }
}
