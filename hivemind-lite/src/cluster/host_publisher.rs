//! Publishes the host file of a running node, with the results of its health checks.

use hivemind_core::ids::Seq;
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::ProblemReporter;
use hivemind_runtime::{NodeHandle, NodePublishError};
use tokio::task::{JoinError, JoinSet};

use crate::roles::{HostChecker, HostDefinition};

/// Dropping it ends the checks.
pub(super) struct HostPublisher {
    node: NodeHandle,
    checker: HostChecker,
    /// The current call to `publish`. There is at most one.
    publishing: JoinSet<Result<Seq, NodePublishError>>,
}

impl HostPublisher {
    pub(super) fn start(node: NodeHandle, host: HostDefinition) -> Self {
        let reporting = node.clone();
        let problems = ProblemReporter::new(move |problems| reporting.replace_problems(ProblemKind::Role, "health checks", problems));
        HostPublisher { node, checker: HostChecker::new(host, problems), publishing: JoinSet::new() }
    }

    /// Continues with a new version of the host file.
    pub(super) fn set(&mut self, host: HostDefinition) {
        self.checker.update(host);
    }

    /// Publishes the next change, and returns the result. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<Result<Seq, NodePublishError>, JoinError> {
        loop {
            if let Some(result) = self.publishing.join_next().await {
                return result;
            }
            let sections = self.checker.next_sections().await;
            let node = self.node.clone();
            // Not supervised: the caller reports its result, or its panic.
            self.publishing.spawn(async move { node.publish(sections).await });
        }
    }
}
