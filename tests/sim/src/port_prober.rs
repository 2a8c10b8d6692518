//! The probes of ports by one subscriber, with the product's plan and limits.

use std::net::IpAddr;
use std::sync::Arc;

use hivemind_core::time::Time;
use hivemind_core::view::View;
use hivemind_sections::{PortProbe, PortProbes, PortState, ProbePlanner, ProbeSchedule};

#[derive(Default)]
pub(crate) struct PortProber {
    planner: ProbePlanner,
    schedule: ProbeSchedule,
    planned: Option<Arc<View>>,
    /// The probes of dead machines, each with the time of its timeout.
    unanswered: Vec<(Time, PortProbe)>,
}

impl PortProber {
    /// Runs one round. Returns the results if they differ from those in the view.
    pub(crate) fn round(
        &mut self,
        view: &Arc<View>,
        is_dead: impl Fn(IpAddr) -> bool,
        now: Time,
    ) -> Option<PortProbes> {
        let former = self.planned.replace(Arc::clone(view));
        if former.is_none_or(|former| !Arc::ptr_eq(&former, view)) {
            self.schedule.follow(self.planner.plan(view), true, now);
        }
        for (_, probe) in self.unanswered.extract_if(.., |(end, _)| *end < now) {
            self.schedule.finish(&probe, PortState::Closed, now);
        }
        for probe in self.schedule.advance(now) {
            if is_dead(probe.port.ip()) {
                self.unanswered.push((now + probe.timeout, probe));
            } else {
                self.schedule.finish(&probe, PortState::Open, now);
            }
        }
        let results = self.schedule.results();
        (PortProbes::of(view) != Some(&results)).then_some(results)
    }
}
