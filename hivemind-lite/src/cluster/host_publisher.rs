//! Publishes the host file of a running node, with the results of its health checks.

use hivemind_core::ids::Seq;
use hivemind_core::role::ProblemReporter;
use hivemind_runtime::{NodeHandle, NodePublishError};
use tokio::task::{JoinError, JoinSet};

use crate::roles::{HostChecker, HostDefinition};

/// Dropping it ends the checks.
pub(super) struct HostPublisher {
    node: NodeHandle,
    checker: HostChecker,
    /// Whether the host is drained, as the checker knows it.
    is_drained: bool,
    /// The current call to `publish`. There is at most one.
    publishing: JoinSet<Result<Seq, NodePublishError>>,
}

impl HostPublisher {
    pub(super) fn start(node: NodeHandle, host: HostDefinition) -> Self {
        let reporting = node.clone();
        let problems = ProblemReporter::of_symptoms(move |symptoms| {
            reporting.report_symptoms("health checks", symptoms)
        });
        HostPublisher {
            node,
            checker: HostChecker::new(host, problems),
            is_drained: false,
            publishing: JoinSet::new(),
        }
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
            let sections = tokio::select! {
                sections = self.checker.next_sections() => sections,
                Some(_) = self.node.wait_for_view(|view| view.member(view.node).is_some_and(|own| own.is_drained != self.is_drained)) => {
                    self.is_drained = !self.is_drained;
                    self.checker.set_drained(self.is_drained);
                    continue;
                }
            };
            let node = self.node.clone();
            // Not supervised: the caller reports its result, or its panic.
            self.publishing
                .spawn(async move { node.publish(sections).await });
        }
    }
}
