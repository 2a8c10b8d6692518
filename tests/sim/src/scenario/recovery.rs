//! The scenario `recovery`: the cluster loses the majority of its voters, and an operator continues
//! it with one that is left. Or it loses all voters, and a new one continues from a backup.
//!
//! The other voters lose their disks, or are only stopped, or are only partitioned and continue
//! without the survivor. In the last two cases they return later, and must follow the new
//! generation. Hosts join and processes restart while the members learn of it. A region must
//! outlast all this (`region_recovery.rs`).

use std::time::Duration;

use hivemind_core::regions::GLOBAL;

use super::region_recovery::settled_region;
use super::{ScenarioRun, node_name};
use crate::checkers::{Invariant, Violation};
use crate::clients::Clients;
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::region_clients::RegionClients;
use crate::world::BackupWithFiles;
use crate::world::{CutDirection, World};

/// Number of recoveries, if no duration is given.
const DEFAULT_ROUNDS: u32 = 3;
/// Clients use the cluster for this long before each loss.
const CLIENT_TIME: Duration = Duration::from_secs(4);
/// The survivor notices within this time that there is no leader.
const NOTICE_TIME: Duration = Duration::from_secs(8);
/// After this time without faults, all running nodes follow the new generation. If both sides have
/// removed each other's members, they meet only when the survivor announces the generation, which
/// it does every 5 s.
const FOLLOW_LIMIT: Duration = Duration::from_secs(12);
/// Up to this many hosts join or processes restart after a recovery, and again after the links are
/// repaired.
const MAX_DISTURBANCES: u64 = 6;
/// The longest pause between two of them. Most members learn of a new generation within a few such
/// pauses.
const DISTURBANCE_PAUSE: Duration = Duration::from_millis(80);
/// Members that have not followed the new generation after this time count as failed.
const FOLLOW_TIME: Duration = Duration::from_secs(130);

impl ScenarioRun<'_> {
    pub(super) fn run_recoveries(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        self.add_region_hosts()?;
        let begin = self.world.now();
        // The same clients continue after each recovery.
        let mut region_clients = Some(RegionClients::new(self.rng.fork()));
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            let voters = self.voters();
            let backup = self
                .rng
                .sample(&voters, 1)
                .first()
                .and_then(|voter| self.world.backup(*voter));
            self.use_cluster(&mut region_clients)?;
            self.change_region()?;
            let backup = match backup {
                Some(backup) if self.rng.below(3) == 0 => Some(backup),
                _ => None,
            };
            let region = settled_region(&self.world);
            self.lose_majority_and_recover(backup)?;
            self.continue_region(region)?;
            self.wait_until_healthy()?;
        }
        self.use_cluster(&mut region_clients)
    }

    fn use_cluster(&mut self, region_clients: &mut Option<RegionClients>) -> Result<(), Violation> {
        self.chaos.clients = Some(Clients::new(self.rng.fork()));
        self.chaos.region_clients = region_clients.take();
        self.run_with_delays(CLIENT_TIME)?;
        self.chaos.clients = None;
        self.wait_for_region_readers()?;
        *region_clients = self.chaos.region_clients.take();
        let host = self.add_host();
        self.world.start(host)?;
        let pause = self.rng.duration_below(Duration::from_secs(2));
        self.run_for(pause)
    }

    pub(super) fn voters(&self) -> Vec<Slot> {
        let state = self.world.cluster_state();
        let voters = state.iter().flat_map(|state| state.raft_members().keys());
        voters
            .filter_map(|node| self.world.slot_of_member(*node))
            .collect()
    }

    /// With a backup, all voters are lost.
    pub(super) fn lose_majority_and_recover(
        &mut self,
        backup: Option<BackupWithFiles>,
    ) -> Result<(), Violation> {
        let voters = self.voters();
        let mut shuffled = self.rng.sample(&voters, voters.len());
        if backup.is_some() {
            let name = node_name(&format!("restored{}", self.world.nodes().len()));
            shuffled.insert(0, self.world.add(name, NodeKind::Voter, Vec::new()));
        }
        let Some((&survivor, lost)) = shuffled.split_first() else {
            return Ok(());
        };
        self.write_protected_record(lost.first().copied().unwrap_or(survivor), GLOBAL)?;
        let is_cut_off = self.rng.below(3) == 0;
        if is_cut_off {
            self.cut_off(survivor, lost)?;
        } else {
            let loses_disk = self.rng.below(2) == 0;
            for &voter in lost {
                self.world.kill(voter);
                if loses_disk {
                    self.world.erase_disk(voter);
                }
                let pause = self.rng.duration_below(Duration::from_millis(300));
                self.run_for(pause)?;
            }
        }
        self.run_for(NOTICE_TIME)?;
        if let Some(backup) = backup {
            self.world.restore(survivor, backup)?;
            self.world.start(survivor)?;
        } else if !self.world.begin_generation(survivor)? {
            return Err(self.world.context(survivor).violation(
                Invariant::L1,
                "a voter without a majority cannot be recovered",
            ));
        }
        self.disturb(survivor)?;
        let alone = self.rng.duration_below(Duration::from_secs(20));
        self.run_for(alone)?;
        self.world.heal();
        self.start_stopped_nodes()?;
        self.disturb(survivor)?;
        // A host of the region that needs a new id gets a view only when the region has replaced
        // its former one.
        let follows = |world: &World, node: &SimNode| match node.kind {
            NodeKind::RegionHost => node
                .disk
                .identity()
                .is_some_and(|identity| identity.epoch.generation == world.generation()),
            _ => {
                node.process.is_none()
                    || node
                        .view()
                        .is_some_and(|view| world.is_current_generation(view))
            }
        };
        if !self.wait_until(FOLLOW_LIMIT, |world| {
            world.nodes().iter().all(|node| follows(world, node))
        })? {
            let late = self.slots(|node| !follows(&self.world, node));
            let context = self
                .world
                .context(late.first().copied().unwrap_or(survivor));
            return Err(context.violation(
                Invariant::L1,
                "it still follows the former generation, although no link is cut",
            ));
        }
        self.run_for(FOLLOW_TIME)
    }

    /// Hosts join and processes restart. The survivor restarts only when its recovery is durable;
    /// otherwise the operator would retry it.
    fn disturb(&mut self, survivor: Slot) -> Result<(), Violation> {
        for _ in 0..self.rng.below(MAX_DISTURBANCES + 1) {
            let pause = self.rng.duration_below(DISTURBANCE_PAUSE);
            self.run_for(pause)?;
            let has_recovered = self
                .world
                .node(survivor)
                .view()
                .is_some_and(|view| self.world.is_current_generation(view));
            let running = self
                .slots(|node| node.process.is_some() && (node.slot != survivor || has_recovered));
            let slot = match self.rng.sample(&running, 1).first() {
                Some(&slot) if self.rng.below(4) > 0 => slot,
                _ => self.add_host(),
            };
            self.world.kill(slot);
            self.world.start(slot)?;
        }
        Ok(())
    }

    /// Cuts the survivor and some of the other nodes off from the rest, which still has a majority
    /// and commits events.
    fn cut_off(&mut self, survivor: Slot, majority: &[Slot]) -> Result<(), Violation> {
        let others = self.slots(|node| node.kind != NodeKind::Voter);
        let with_survivor = self.rng.below(others.len() as u64) as usize;
        let mut near: Vec<Slot> = self.rng.sample(&others, with_survivor);
        near.push(survivor);
        let far: Vec<Slot> = self
            .world
            .nodes()
            .iter()
            .map(|node| node.slot)
            .filter(|slot| !near.contains(slot))
            .collect();
        self.world.cut_links(&near, &far, CutDirection::TwoWay);
        self.run_for(NOTICE_TIME)?;
        majority
            .first()
            .map_or(Ok(()), |voter| self.write_protected_record(*voter, GLOBAL))?;
        for &voter in majority {
            self.world.renew_own_addresses(voter).map(drop)?;
        }
        Ok(())
    }
}
