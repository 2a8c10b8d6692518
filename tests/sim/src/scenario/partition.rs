//! The scenario `partition`: half of the subscribers are isolated while hosts publish. Then the
//! links heal, and the subscribers must resync.
//!
//! The run measures how long that takes, and how many bytes it takes compared with what they
//! missed.

use std::time::Duration;

use super::{ResyncCost, ScenarioRun};
use crate::checkers::{Invariant, Violation};
use crate::convergence::CONVERGENCE_TIMEOUT;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles;
use crate::world::CutDirection;

/// Number of partitions, if no duration is given.
const DEFAULT_ROUNDS: u32 = 10;
/// Duration of each partition.
const PARTITION_LENGTH: Duration = Duration::from_secs(30);
/// One in this many hosts publishes meanwhile, and at least one.
const PUBLISHER_ONE_IN: usize = 10;

impl ScenarioRun<'_> {
    pub(super) fn run_partitions(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.partition_and_resync(rounds)?;
        }
        Ok(())
    }

    fn partition_and_resync(&mut self, version: u32) -> Result<(), Violation> {
        let slots = |kind: NodeKind| {
            self.world
                .nodes()
                .iter()
                .filter(move |node| node.kind == kind)
                .map(|node| node.slot)
        };
        let (subscribers, hosts): (Vec<Slot>, Vec<Slot>) = (
            slots(NodeKind::Subscriber).collect(),
            slots(NodeKind::Host).collect(),
        );
        let isolated = self.rng.sample(&subscribers, subscribers.len() / 2);
        let others: Vec<Slot> = self
            .world
            .nodes()
            .iter()
            .map(|node| node.slot)
            .filter(|slot| !isolated.contains(slot))
            .collect();
        self.world
            .cut_links(&isolated, &others, CutDirection::TwoWay);
        let publishers = self
            .rng
            .sample(&hosts, (hosts.len() / PUBLISHER_ONE_IN).max(1));
        for &host in &publishers {
            self.world
                .publish(host, roles::host_sections(host.0, version))?;
            self.run_for(PARTITION_LENGTH / u32::try_from(publishers.len()).expect("few"))?;
        }
        let missing_bytes: u64 = publishers
            .iter()
            .map(|host| self.world.config_size(*host))
            .sum();
        let before = self.world.traffic().config_bytes();
        self.world.heal();
        let healed = self.world.now();
        let is_resynced = self.wait_until(CONVERGENCE_TIMEOUT, |world| {
            world
                .convergence()
                .in_progress(LatencyMetric::ConfigPropagated)
                == 0
        })?;
        if !is_resynced {
            return Err(self
                .world
                .context(isolated[0])
                .violation(Invariant::L1, "it has not resynced after the partition"));
        }
        self.world.add_sample(
            LatencyMetric::ResyncedAfterPartition,
            self.world.now().since(healed),
        );
        // Repeated messages may still be in transit.
        self.run_for(Duration::from_secs(2))?;
        let sent_bytes = self.world.traffic().config_bytes() - before;
        self.resync_costs.push(ResyncCost {
            missing_bytes: missing_bytes * isolated.len() as u64,
            sent_bytes,
        });
        self.wait_until_healthy()
    }
}
