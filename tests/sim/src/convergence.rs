//! Measures how long it takes until a set of nodes has reached a goal.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::ids::{Index, NodeId, NodeName, Seq};
use hivemind_core::time::Time;

use crate::latency_samples::{LatencyMetric, LatencySamples};
use crate::network::Slot;
use crate::roles::{ConfigDirectory, Zone, resolves};

/// Time limit of each measurement. A slower one violates an invariant.
pub const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(90);

/// The goal that each node must reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    /// Its view includes this event.
    EventApplied(Index),
    /// This version of a host's config, or a later one, is active on the subscriber.
    ConfigActive {
        /// Name of the host.
        name: NodeName,
        /// Node id of the host when it published the config.
        node: NodeId,
        /// Sequence number of the config.
        seq: Seq,
    },
    /// The subscriber's DNS server no longer has an address for this host.
    RemovedFromDns(NodeName),
}

#[derive(Debug)]
struct ConvergenceTimer {
    goal: Goal,
    metric: LatencyMetric,
    since: Time,
    /// Nodes that have not reached the goal yet.
    remaining: BTreeSet<Slot>,
}

/// All measurements in progress, and their results.
#[derive(Debug, Default)]
pub struct ConvergenceTimers {
    in_progress: Vec<ConvergenceTimer>,
    /// Results of finished measurements.
    pub samples: LatencySamples,
}

impl Goal {
    fn is_reached_by_view(&self, at: Index) -> bool {
        match self {
            Goal::EventApplied(index) => at >= *index,
            Goal::ConfigActive { .. } | Goal::RemovedFromDns(_) => false,
        }
    }

    /// Returns whether a subscriber with this directory has reached the goal.
    pub fn is_reached_by_directory(&self, directory: &ConfigDirectory) -> bool {
        match self {
            Goal::EventApplied(_) | Goal::RemovedFromDns(_) => false,
            Goal::ConfigActive { name, node, seq } => directory.get(name).is_some_and(|active| {
                active.node > *node || (active.node == *node && active.seq >= *seq)
            }),
        }
    }

    fn is_reached_by_zone(&self, zone: &Zone) -> bool {
        match self {
            Goal::EventApplied(_) | Goal::ConfigActive { .. } => false,
            Goal::RemovedFromDns(name) => !resolves(zone, name),
        }
    }
}

impl ConvergenceTimers {
    /// Starts a measurement. `remaining` are the nodes that have not reached the goal. If there are
    /// none, it finishes at once.
    pub fn start(
        &mut self,
        goal: Goal,
        metric: LatencyMetric,
        since: Time,
        now: Time,
        remaining: BTreeSet<Slot>,
    ) {
        self.in_progress.push(ConvergenceTimer {
            goal,
            metric,
            since,
            remaining,
        });
        self.record_finished(now);
    }

    /// Records that a node's view includes the event `index`.
    pub fn view_changed(&mut self, slot: Slot, index: Index, now: Time) {
        self.mark_reached(slot, now, |goal| goal.is_reached_by_view(index));
    }

    /// Records the new DNS zone of a subscriber.
    pub fn zone_changed(&mut self, slot: Slot, zone: &Zone, now: Time) {
        self.mark_reached(slot, now, |goal| goal.is_reached_by_zone(zone));
    }

    /// Records the new config directory of a subscriber.
    pub fn directory_changed(&mut self, slot: Slot, directory: &ConfigDirectory, now: Time) {
        self.mark_reached(slot, now, |goal| goal.is_reached_by_directory(directory));
    }

    /// Stops waiting for a node whose process is gone.
    pub fn process_gone(&mut self, slot: Slot, now: Time) {
        self.mark_reached(slot, now, |_| true);
    }

    /// Returns the number of measurements in progress for a metric.
    pub fn in_progress(&self, metric: LatencyMetric) -> usize {
        self.in_progress
            .iter()
            .filter(|timer| timer.metric == metric)
            .count()
    }

    /// Returns a measurement that exceeds [`CONVERGENCE_TIMEOUT`]: its goal, and one node that has
    /// not reached it.
    pub fn overdue(&self, now: Time) -> Option<(&Goal, Slot)> {
        let timer = self
            .in_progress
            .iter()
            .find(|timer| now.since(timer.since) > CONVERGENCE_TIMEOUT)?;
        timer.remaining.first().map(|slot| (&timer.goal, *slot))
    }

    fn mark_reached(&mut self, slot: Slot, now: Time, is_reached: impl Fn(&Goal) -> bool) {
        let mut has_finished = false;
        for timer in &mut self.in_progress {
            if is_reached(&timer.goal) && timer.remaining.remove(&slot) {
                has_finished |= timer.remaining.is_empty();
            }
        }
        if has_finished {
            self.record_finished(now);
        }
    }

    fn record_finished(&mut self, now: Time) {
        let samples = &mut self.samples;
        self.in_progress.retain(|timer| {
            if timer.remaining.is_empty() {
                samples.add(timer.metric, now.since(timer.since));
            }
            !timer.remaining.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measurement_ends_with_the_last_node_that_still_runs() {
        let at = |seconds| Time::from_origin(Duration::from_secs(seconds));
        let mut timers = ConvergenceTimers::default();
        let all = (0..3).map(Slot).collect();
        timers.start(
            Goal::EventApplied(Index(5)),
            LatencyMetric::EventApplied,
            at(10),
            at(10),
            all,
        );
        timers.view_changed(Slot(0), Index(4), at(11));
        timers.view_changed(Slot(0), Index(5), at(12));
        timers.view_changed(Slot(1), Index(7), at(13));
        assert_eq!(timers.in_progress(LatencyMetric::EventApplied), 1);
        assert_eq!(timers.overdue(at(13)), None);
        assert_eq!(
            timers.overdue(at(200)),
            Some((&Goal::EventApplied(Index(5)), Slot(2)))
        );
        timers.process_gone(Slot(2), at(15));
        let (metric, distribution) = timers.samples.distributions().next().expect("a sample");
        assert_eq!(
            (metric, distribution.count, distribution.max),
            (LatencyMetric::EventApplied, 1, Duration::from_secs(5))
        );
    }
}
