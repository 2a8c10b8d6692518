//! Runs the health checks of a host for a program that reads the host files itself, such as `hivemind-lite`.

use hivemind_supervisor::ProblemSources;
use hivemind_types::role::ProblemReporter;
use tokio::sync::watch;

use crate::file::{CheckTarget, HostFile};
use crate::health_checks::HealthChecks;
use crate::service_state::ServiceState;

/// The running health checks of one host. Services that would report their own health count as having no check.
pub struct HostChecker {
    checks: HealthChecks,
    host: HostFile,
    /// What [`next`](Self::next) has returned last.
    returned: Option<HostFile>,
    problems: ProblemReporter,
}

impl HostChecker {
    /// Starts the checks of `host`. Call it within a tokio runtime. `problems` gets the failing checks.
    pub fn start(host: HostFile, problems: ProblemReporter) -> Self {
        let sources = ProblemSources::new(problems);
        let checks = HealthChecks::new(watch::channel(ServiceState::default()).1, sources.clone());
        let mut checker = HostChecker { checks, host: HostFile::empty(host.name.clone()), returned: None, problems: sources.source() };
        checker.set(host);
        checker
    }

    /// Continues with a new version of the host file. Unchanged checks keep their results.
    pub fn set(&mut self, mut host: HostFile) {
        host.checks.retain(|check| !matches!(check.target, CheckTarget::Report { .. }));
        self.checks.set(&host.checks);
        self.host = host;
    }

    /// Waits until the host with the results of its checks differs from what this has returned before. Cancel safe.
    pub async fn next(&mut self) -> HostFile {
        loop {
            self.problems.set(self.checks.problems(&ServiceState::default()));
            let service = self.checks.with_results(&self.host.service, self.returned.as_ref().map(|returned| &returned.service));
            let checked = service.map(|service| HostFile { service, ..self.host.clone() });
            if let Some(checked) = checked.filter(|checked| self.returned.as_ref() != Some(checked)) {
                return self.returned.insert(checked).clone();
            }
            self.checks.changed().await;
        }
    }
}
