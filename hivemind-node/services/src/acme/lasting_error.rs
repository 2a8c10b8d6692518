//! What the loops of a proxy do after an error of the region.

use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_client::ClientError;
use hivemind_runtime::NodeHandle;
use hivemind_types::Symptom;
use hivemind_types::problem::ProblemKind;
use tokio::time::sleep;

/// The pauses after errors of the region.
const RETRIES: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(5));
/// `hivemind problems` reports an error after this many in a row.
const TOLERATED_ERRORS: u32 = 5;

/// Pauses after errors of the region, and reports a lasting one.
pub(crate) struct LastingError {
    node: NodeHandle,
    /// The name of the problem.
    name: &'static str,
    count: u32,
}

impl LastingError {
    pub(crate) fn new(node: &NodeHandle, name: &'static str) -> Self {
        LastingError {
            node: node.clone(),
            name,
            count: 0,
        }
    }

    pub(crate) fn clear(&mut self) {
        if std::mem::take(&mut self.count) > TOLERATED_ERRORS {
            self.node.report_symptoms(self.name, Vec::new());
        }
    }

    /// Also pauses briefly after a success, so that no fault can cause a busy loop.
    pub(crate) async fn pause_after(&mut self, result: Result<(), ClientError>) {
        match result {
            Err(error) if !error.is_conflict() => {
                tracing::debug!(%error, "cannot use the table of the certificates");
                self.count = self.count.saturating_add(1);
                // `hivemind problems` reports a missing quorum separately.
                if self.count > TOLERATED_ERRORS && !error.is_temporary() {
                    let message =
                        format!("this proxy cannot renew automatic certificates: {error}");
                    let symptom = Symptom::new(ProblemKind::Role, self.name, message);
                    self.node.report_symptoms(self.name, vec![symptom]);
                }
            }
            // With a conflict, another proxy was faster.
            Ok(()) | Err(_) => self.clear(),
        }
        sleep(RETRIES.delay_after(self.count)).await;
    }
}
