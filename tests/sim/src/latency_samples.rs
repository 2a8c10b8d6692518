//! Measured latencies and their percentiles.

use std::collections::BTreeMap;
use std::time::Duration;

/// What is measured, in virtual time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LatencyMetric {
    /// From the commit of an event until all running members have applied it.
    EventApplied,
    /// From the start of a node until it is a member.
    Joined,
    /// From the start of a node until its view includes the last committed event.
    CaughtUp,
    /// From the start of a node until it is in the view of all running members.
    VisibleToAll,
    /// From the crash of a host, or the loss of its incoming traffic, until no subscriber's DNS
    /// server returns its name.
    RemovedFromDns,
    /// From the death of many machines until no DNS server returns an instance on any of them.
    AllRemovedFromDns,
    /// From the crash of a host until its removal is committed.
    LeaveCommitted,
    /// From the crash of the leader, and a client's request to another voter, until the response.
    VoterAnsweredAfterLeaderCrash,
    /// From the crash of the leader, and a client's request to a member that does not vote, until
    /// the response.
    MemberAnsweredAfterLeaderCrash,
    /// From the crash of half of the nodes until 99.9 % of the others have applied the next event.
    AppliedAfterMassCrash,
    /// The same after the crash of 80 %, for 99 % of the others.
    AppliedAfter80PercentCrash,
    /// The same after the crash of 90 %, for 95 % of the others.
    AppliedAfter90PercentCrash,
    /// From the commit of an event until 99.9 % of the running members have applied it.
    EventAppliedByMost,
    /// From the first of many starts, or the end of a partition, until the whole cluster is
    /// healthy.
    Healthy,
    /// From the first of many publications until all are active on all subscribers.
    AllConfigsActive,
    /// From the end of a partition until all subscribers have the same configs.
    ResyncedAfterPartition,
    /// From the publication of a config until it is active on all subscribers.
    ConfigPropagated,
    /// From the request for a run until the region knows that all targets have taken it.
    RunTaken,
    /// From the request for a run until the region has the results of all targets.
    RunEnded,
}

impl LatencyMetric {
    /// Returns the name in text output.
    pub fn title(self) -> &'static str {
        match self {
            LatencyMetric::EventApplied => "commit to applied by all",
            LatencyMetric::Joined => "start to member",
            LatencyMetric::CaughtUp => "start to caught up",
            LatencyMetric::VisibleToAll => "start to visible to all",
            LatencyMetric::RemovedFromDns => "crash to removed from DNS",
            LatencyMetric::AllRemovedFromDns => "dead rack to last out of DNS",
            LatencyMetric::LeaveCommitted => "crash to removal committed",
            LatencyMetric::VoterAnsweredAfterLeaderCrash => "leader crash to voter answers",
            LatencyMetric::MemberAnsweredAfterLeaderCrash => "leader crash to member answers",
            LatencyMetric::AppliedAfterMassCrash => "mass crash to event applied",
            LatencyMetric::AppliedAfter80PercentCrash => "80 % crash to 99 % applied",
            LatencyMetric::AppliedAfter90PercentCrash => "90 % crash to 95 % applied",
            LatencyMetric::EventAppliedByMost => "commit to applied by 99.9 %",
            LatencyMetric::Healthy => "until all are healthy",
            LatencyMetric::AllConfigsActive => "until all configs are active",
            LatencyMetric::ResyncedAfterPartition => "partition end to resynced",
            LatencyMetric::ConfigPropagated => "publish to active everywhere",
            LatencyMetric::RunTaken => "run to taken by all",
            LatencyMetric::RunEnded => "run to ended on all",
        }
    }

    /// Returns the key in JSON output.
    pub fn key(self) -> &'static str {
        match self {
            LatencyMetric::EventApplied => "event_applied",
            LatencyMetric::Joined => "joined",
            LatencyMetric::CaughtUp => "caught_up",
            LatencyMetric::VisibleToAll => "visible_to_all",
            LatencyMetric::RemovedFromDns => "removed_from_dns",
            LatencyMetric::AllRemovedFromDns => "all_removed_from_dns",
            LatencyMetric::LeaveCommitted => "leave_committed",
            LatencyMetric::VoterAnsweredAfterLeaderCrash => "voter_answered_after_leader_crash",
            LatencyMetric::MemberAnsweredAfterLeaderCrash => "member_answered_after_leader_crash",
            LatencyMetric::AppliedAfterMassCrash => "applied_after_mass_crash",
            LatencyMetric::AppliedAfter80PercentCrash => "applied_after_80_percent_crash",
            LatencyMetric::AppliedAfter90PercentCrash => "applied_after_90_percent_crash",
            LatencyMetric::EventAppliedByMost => "event_applied_by_most",
            LatencyMetric::Healthy => "healthy",
            LatencyMetric::AllConfigsActive => "all_configs_active",
            LatencyMetric::ResyncedAfterPartition => "resynced_after_partition",
            LatencyMetric::ConfigPropagated => "config_propagated",
            LatencyMetric::RunTaken => "run_taken",
            LatencyMetric::RunEnded => "run_ended",
        }
    }
}

/// All latencies measured in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LatencySamples {
    metrics: BTreeMap<LatencyMetric, Vec<Duration>>,
}

/// The distribution of one metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Distribution {
    /// Number of samples.
    pub count: usize,
    /// The 50th percentile.
    pub median: Duration,
    /// The 95th percentile.
    pub p95: Duration,
    /// The 99th percentile.
    pub p99: Duration,
    /// The largest sample.
    pub max: Duration,
}

impl LatencySamples {
    /// Adds a sample.
    pub fn add(&mut self, metric: LatencyMetric, took: Duration) {
        self.metrics.entry(metric).or_default().push(took);
    }

    /// Returns the number of samples of a metric.
    pub fn count(&self, metric: LatencyMetric) -> usize {
        self.metrics.get(&metric).map_or(0, Vec::len)
    }

    /// Adds the samples of another run.
    pub fn merge(&mut self, other: &LatencySamples) {
        for (&metric, samples) in &other.metrics {
            self.metrics.entry(metric).or_default().extend(samples);
        }
    }

    /// Returns the distribution of each metric that has samples.
    pub fn distributions(&self) -> impl Iterator<Item = (LatencyMetric, Distribution)> {
        self.metrics.iter().filter_map(|(&metric, samples)| {
            Distribution::of(samples.clone()).map(|distribution| (metric, distribution))
        })
    }
}

impl Distribution {
    /// Computes the distribution, or `None` without samples. Percentiles use the nearest rank, so
    /// each is one of the samples.
    pub fn of(mut samples: Vec<Duration>) -> Option<Self> {
        samples.sort_unstable();
        let rank = |percent: usize| samples[(samples.len() * percent).div_ceil(100).max(1) - 1];
        let max = *samples.last()?;
        Some(Distribution {
            count: samples.len(),
            median: rank(50),
            p95: rank(95),
            p99: rank(99),
            max,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_the_nearest_rank() {
        let millis = Duration::from_millis;
        assert_eq!(Distribution::of(Vec::new()), None);
        let one = Distribution::of(vec![millis(7)]).expect("a sample");
        assert_eq!(
            (one.median, one.p99, one.max),
            (millis(7), millis(7), millis(7))
        );
        let many = Distribution::of((1..=200).rev().map(millis).collect()).expect("samples");
        assert_eq!(
            (many.median, many.p95, many.p99, many.max, many.count),
            (millis(100), millis(190), millis(198), millis(200), 200)
        );
    }
}
