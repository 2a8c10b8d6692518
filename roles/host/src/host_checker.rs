//! Runs the health checks of a host for an application that reads the host files itself.

use hivemind_base::supervisor::ProblemSources;
use hivemind_sections::catalog::HostServices;
use hivemind_types::role::ProblemReporter;
use hivemind_types::wire::host_config::Section;

use crate::file::HostDefinition;
use crate::health_checks::{HealthChecks, Reports};

/// The running health checks of one host. Services that would report their own health count as
/// having no check.
pub struct HostChecker {
    checks: HealthChecks,
    host: HostDefinition,
    /// The services that were returned last.
    returned: Option<HostServices>,
    /// Whether the host has changed since then.
    is_new: bool,
    problems: ProblemReporter,
}

impl HostChecker {
    /// Starts the checks of `host`. Call it within a tokio runtime. `problems` gets the failing
    /// checks.
    pub fn new(host: HostDefinition, problems: ProblemReporter) -> Self {
        let sources = ProblemSources::new(problems);
        let checks = HealthChecks::new(sources.clone());
        let mut checker = HostChecker {
            checks,
            host: host.clone(),
            returned: None,
            is_new: true,
            problems: sources.source(),
        };
        checker.update(host);
        checker
    }

    /// Continues with a new version of the host file. Unchanged checks keep their results.
    pub fn update(&mut self, host: HostDefinition) {
        let host = host.without_ttl_checks();
        self.checks.address = host.host.addresses.first().copied();
        self.checks.set(&host.services, &Reports::new());
        self.is_new |= host != self.host;
        self.host = host;
    }

    /// Says whether an operator has drained the host. When that ends, each instance waits for a new
    /// result of its checks.
    pub fn set_drained(&mut self, is_drained: bool) {
        self.checks.set_host_drained(is_drained);
    }

    /// Waits until the host or the results of its checks have changed, and returns the sections to
    /// publish. Cancel safe.
    pub async fn next_sections(&mut self) -> Vec<Section> {
        let services = self.next_services().await;
        self.host.sections(&services)
    }

    async fn next_services(&mut self) -> HostServices {
        loop {
            self.checks.quick_results().await;
            self.checks.accept();
            let mut services = self
                .checks
                .to_publish(&self.host.services, self.returned.as_ref());
            if let Some(services) = &mut services {
                self.checks.hold_back(services);
                self.problems.report(self.checks.problems(services));
            }
            if let Some(services) =
                services.filter(|services| self.is_new || self.returned.as_ref() != Some(services))
            {
                self.is_new = false;
                return self.returned.insert(services).clone();
            }
            self.checks.changed().await;
        }
    }
}
