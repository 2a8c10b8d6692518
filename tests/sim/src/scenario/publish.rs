//! The scenarios `publish` and `mass-publish`: hosts publish new configs, one after another or all
//! within a second.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::latency_samples::LatencyMetric;
use crate::node::NodeKind;
use crate::roles;

impl ScenarioRun<'_> {
    pub(super) fn run_mass_publish(&mut self) -> Result<(), Violation> {
        // A measurement for each config would cost more than the configs.
        self.world.set_measuring(false);
        let begin = self.world.now();
        let hosts = self.slots(|node| node.kind == NodeKind::Host);
        for &host in &hosts {
            self.world.publish(host, roles::host_sections(host.0, 1))?;
            self.run_for(Duration::from_secs(1) / hosts.len() as u32)?;
        }
        self.measure_until_healthy(LatencyMetric::AllConfigsActive, begin)
    }

    pub(super) fn run_publishes(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut version = 0;
        while !self.is_load_finished(begin) {
            version += 1;
            if let Some(host) = self.random_host() {
                self.world
                    .publish(host, roles::host_sections(host.0, version))?;
            }
            let pause =
                Duration::from_millis(20) + self.rng.duration_below(Duration::from_millis(160));
            self.run_for(pause)?;
        }
        let timeout = crate::convergence::CONVERGENCE_TIMEOUT * 2;
        self.wait_until(timeout, |world| {
            world
                .convergence()
                .in_progress(LatencyMetric::ConfigPropagated)
                == 0
        })
        .map(drop)
    }
}
