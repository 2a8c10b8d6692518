//! The scenario `region`: five hosts take part in a region of their own, of which three are its
//! voters. They crash, lose their disks, are partitioned, leave and return while clients use the
//! region. The voters of the cluster fail as well.

use std::time::Duration;

use hivemind_core::ids::NodeId;
use hivemind_core::wire::control_operation::ControlOperation;

use super::{ScenarioRun, node_name};
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::region_clients::RegionClients;
use crate::roles::region_name;
use crate::world::{CutDirection, World};

/// Number of hosts that take part in the region.
const HOSTS: u32 = 5;
const VOTERS: u8 = 3;
/// Number of faults, if no duration is given.
const DEFAULT_FAULTS: u32 = 12;
/// A region that enough hosts take part in starts within this time.
const START_LIMIT: Duration = Duration::from_secs(20);
/// The longest duration of a fault after which the failed hosts are not replaced.
const SHORT_FAULT: Duration = Duration::from_secs(3);

impl ScenarioRun<'_> {
    /// Adds hosts with a region of three voters, which clients use from now on.
    pub(super) fn create_region(&mut self, hosts: u32) -> Result<(), Violation> {
        for number in 1..=hosts {
            let host = self.world.add(
                node_name(&format!("eu{number}")),
                NodeKind::RegionHost,
                Vec::new(),
            );
            self.world.start(host)?;
        }
        self.wait_until_healthy()?;
        let creator = self.world.leader().unwrap_or(Slot(0));
        self.world.propose(
            creator,
            ControlOperation::CreateRegion {
                name: region_name(),
                voters: VOTERS,
            },
        )?;
        let end = self.world.now() + START_LIMIT;
        while !self.world.use_region(&region_name()) {
            if self.world.now() >= end {
                return Err(self.region_violation("it has not started"));
            }
            self.run_for(super::POLL_INTERVAL)?;
        }
        Ok(())
    }

    pub(super) fn run_region(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        self.create_region(HOSTS)?;
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        self.cause_region_faults(DEFAULT_FAULTS)?;
        self.wait_for_region_readers()?;
        self.chaos.region_clients = None;
        Ok(())
    }

    /// Causes faults for the given duration, or else this many. Afterwards, the region has its
    /// voters.
    pub(super) fn cause_region_faults(&mut self, count: u32) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut faults = 0;
        while !self.has_enough_rounds(begin, faults, count) {
            faults += 1;
            self.cause_region_fault()?;
            self.world.heal();
            for slot in self.slots(|node| node.process.is_none()) {
                self.world.start(slot)?;
            }
            if self.rng.below(3) > 0 {
                self.wait_for_region_voters()?;
            }
        }
        self.wait_for_region_voters()
    }

    fn region_violation(&self, problem: &str) -> Violation {
        self.world
            .context(self.world.last_active())
            .violation(Invariant::L1, format!("the region: {problem}"))
    }

    /// Without faults, the region has all its voters and a leader again.
    pub(super) fn wait_for_region_voters(&mut self) -> Result<(), Violation> {
        let limit = self.world.bounds().voters() + self.world.bounds().leader();
        let is_ready = |world: &World| world.region_leader().is_some() && world.is_region_stable();
        if self.wait_until(limit, is_ready)? {
            return Ok(());
        }
        let hosts = self
            .world
            .nodes()
            .iter()
            .filter(|node| node.kind == NodeKind::RegionHost);
        let hosts: Vec<String> = hosts
            .map(|host| {
                format!(
                    "{} is {:?}: {:?}",
                    host.name,
                    host.id(),
                    self.world.region_status(host)
                )
            })
            .collect();
        let region = self
            .world
            .cluster_state()
            .and_then(|state| state.region(&region_name()));
        Err(self.region_violation(&format!(
            "it does not get its voters back: {region:?}\n  {}",
            hosts.join("\n  ")
        )))
    }

    /// Returns whether a disk may be lost. Consensus does not survive the loss of what a majority
    /// has promised, so all voters must remember it.
    fn may_lose_region_disk(&self) -> bool {
        let remembers = |node: &SimNode| {
            self.world
                .region_status(node)
                .is_some_and(|status| status.applied.is_some())
        };
        let remembering: Vec<NodeId> = self
            .world
            .nodes()
            .iter()
            .filter(|node| remembers(node))
            .filter_map(SimNode::id)
            .collect();
        let voters = self
            .world
            .region_voters()
            .map(|(voters, _)| voters)
            .unwrap_or_default();
        self.world.is_region_stable() && voters.iter().all(|voter| remembering.contains(voter))
    }

    fn damage_copy_of_region(&mut self) -> Result<(), Violation> {
        let Some((group, region)) = self
            .world
            .cluster_state()
            .and_then(|state| state.region(&region_name()))
        else {
            return Ok(());
        };
        let voters: Vec<Slot> = region
            .voters
            .iter()
            .filter_map(|voter| self.world.slot_of_member(*voter))
            .collect();
        self.damage_copy(group, &voters, self.world.region_leader(), |run, _| {
            run.may_lose_region_disk()
        })
    }

    fn cause_region_fault(&mut self) -> Result<(), Violation> {
        let is_region_host = |node: &SimNode| node.kind == NodeKind::RegionHost;
        let hosts = self.slots(is_region_host);
        let one = self.rng.sample(&hosts, 1)[0];
        let leader = self.world.region_leader().unwrap_or(one);
        let is_long = self.rng.below(3) == 0;
        let length = if is_long {
            self.world.bounds().replacement()
        } else {
            self.rng.duration_below(SHORT_FAULT)
        };
        // This comes on top, so that voters change while logs fail.
        if self.rng.below(4) == 0 {
            self.fail_logs_of_some(&hosts, length);
        }
        match self.rng.below(9) {
            0 | 1 => self.world.kill(leader),
            3 => self.damage_copy_of_region()?,
            2 if self.may_lose_region_disk() => {
                self.world.kill(one);
                self.world.erase_disk(one);
            }
            2 => self.world.kill(one),
            4 => self.leave(one)?,
            5 => self.world.isolate(leader),
            6 => {
                let others: Vec<Slot> = hosts.iter().copied().filter(|slot| *slot != one).collect();
                self.world.cut_links(&[one], &others, CutDirection::OneWay);
            }
            7 => hosts.iter().for_each(|host| self.world.kill(*host)),
            _ => {
                let voters = self.slots(|node| node.kind == NodeKind::Voter);
                voters.iter().for_each(|voter| self.world.kill(*voter));
                return self.run_for(length.min(SHORT_FAULT));
            }
        }
        self.run_with_delays(length)
    }
}
