//! Lets several tasks share one reporter of problems.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_types::Symptom;
use hivemind_types::role::ProblemReporter;
use parking_lot::Mutex;

use crate::supervisor::Supervisor;

/// Passes the problems of several sources to one reporter. Clones share the sources.
#[derive(Clone, Debug, Default)]
pub struct ProblemSources(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    target: Option<ProblemReporter>,
    /// The sources that have problems now, by their numbers.
    problems: BTreeMap<u64, Vec<Symptom>>,
    sources: u64,
}

impl ProblemSources {
    /// Sources that report to `target`.
    pub fn new(target: ProblemReporter) -> Self {
        let sources = ProblemSources::default();
        sources.report_to(target);
        sources
    }

    /// Passes the current problems, and all later ones, to `target`.
    pub fn report_to(&self, target: ProblemReporter) {
        let mut state = self.0.lock();
        state.target = Some(target);
        if !state.problems.is_empty() {
            state.report();
        }
    }

    /// A new source. It replaces only its own problems.
    pub fn source(&self) -> ProblemReporter {
        let mut state = self.0.lock();
        state.sources += 1;
        let sources = self.clone();
        let number = state.sources;
        ProblemReporter::of_symptoms(move |problems| {
            let mut state = sources.0.lock();
            state.problems.insert(number, problems);
            state.problems.retain(|_, problems| !problems.is_empty());
            state.report();
        })
    }

    /// A supervisor with a source of its own. [`Supervisor::new`] explains `job`.
    pub fn supervisor(&self, job: impl Into<String>) -> Supervisor {
        Supervisor::new(job, self.source())
    }
}

impl State {
    fn report(&self) {
        // Short lists of problems omit the last ones, so a source with many must not come first.
        let mut sources: Vec<&Vec<Symptom>> = self.problems.values().collect();
        sources.sort_by_cached_key(|problems| problems.len());
        if let Some(target) = &self.target {
            target.report(sources.into_iter().flatten().cloned().collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::watch;

    use super::*;

    #[test]
    fn a_source_replaces_only_its_own_problems() {
        let sources = ProblemSources::default();
        let first = sources.source();
        let second = sources.source();
        first.set(vec!["a".to_owned(), "b".to_owned()]);
        let (sender, problems) = watch::channel(Vec::new());
        sources.report_to(ProblemReporter::new(move |problems| {
            drop(sender.send_replace(problems))
        }));
        assert_eq!(*problems.borrow(), ["a", "b"]);
        second.set(vec!["c".to_owned()]);
        assert_eq!(*problems.borrow(), ["c", "a", "b"]);
        first.set(Vec::new());
        assert_eq!(*problems.borrow(), ["c"]);
    }
}
