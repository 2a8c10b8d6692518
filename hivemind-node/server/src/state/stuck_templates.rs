//! The templates that `hivemind watch` has reported as stuck. It repeats its report, so a problem
//! also ends if that process is killed.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_api::model::StuckTemplate;
use hivemind_core::problem::ProblemKind;
use hivemind_core::{ExpectedDuring, Symptom};
use hivemind_sections::limits::short_line;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// A report counts for this time.
const LIFETIME: Duration = Duration::from_secs(20);
/// The maximum number of outputs.
const MAX_REPORTS: usize = 1_000;

/// Each problem with its end, by the output.
#[derive(Default)]
pub(crate) struct StuckTemplates(watch::Sender<BTreeMap<String, (Symptom, Instant)>>);

impl StuckTemplates {
    /// Returns whether there was capacity.
    pub(crate) fn add(&self, stuck: &StuckTemplate) -> bool {
        let output = short_line(&stuck.output);
        let cause = if stuck.waits {
            "it waits for a key or other data that is missing"
        } else {
            "it fails, or a command fails or hangs"
        };
        let message = format!(
            "the template {} is stuck, so {output} gets no changes: {cause}. The log of its process has the reason",
            short_line(&stuck.template)
        );
        let symptom = Symptom::new(ProblemKind::Role, &format!("template-{output}"), message)
            .expected(ExpectedDuring::Reboot);
        self.0.send_if_modified(|reports| {
            reports.retain(|other, (_, end)| *other != output && *end > Instant::now());
            let has_capacity = reports.len() < MAX_REPORTS;
            if has_capacity {
                reports.insert(output, (symptom, Instant::now() + LIFETIME));
            }
            has_capacity
        })
    }

    /// Passes the current problems to `report` whenever they may have changed. Never returns.
    pub(crate) async fn follow(&self, report: impl Fn(Vec<Symptom>)) {
        let mut reports = self.0.subscribe();
        loop {
            let now = Instant::now();
            let current: Vec<_> = reports
                .borrow_and_update()
                .values()
                .filter(|(_, end)| *end > now)
                .cloned()
                .collect();
            let next_end = current.iter().map(|(_, end)| *end).min();
            report(current.into_iter().map(|(symptom, _)| symptom).collect());
            tokio::select! {
                changed = reports.changed() => changed.expect("this has the sender"),
                () = sleep_until(next_end.unwrap_or(now)), if next_end.is_some() => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn repeated_reports_are_one_problem_that_ends_by_itself() {
        let templates = StuckTemplates::default();
        assert!(templates.add(&StuckTemplate::default()));
        assert!(templates.add(&StuckTemplate::default()));
        let counts = RefCell::new(Vec::new());
        timeout(
            2 * LIFETIME,
            templates.follow(|symptoms| counts.borrow_mut().push(symptoms.len())),
        )
        .await
        .unwrap_err();
        assert_eq!(counts.into_inner(), [1, 0]);
    }
}
