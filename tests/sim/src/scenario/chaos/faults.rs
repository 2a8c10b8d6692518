//! Causes the faults of a chaos run.

use std::time::Duration;

use hivemind_core::machine::HaltReason;
use hivemind_core::wire::event::VotingStatus;

use super::is_running;
use crate::checkers::Violation;
use crate::fault_rates::FaultKind;
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::scenario::ScenarioRun;
use crate::world::{CutDirection, World};

/// Additional packet loss on lossy links, in parts per million.
const LOSSY_PPM: u32 = 200_000;
/// Largest number of checks for a node that is writing, and the time between them.
const MAX_WRITE_CHECKS: u64 = 400;
const WRITE_CHECK_INTERVAL: Duration = Duration::from_micros(500);
/// The logs of regions fail for at most this long.
const MAX_LOG_FAILURE: Duration = Duration::from_secs(5);
/// Largest number of frames in a flood.
const MAX_FLOOD_FRAMES: u64 = 800;
/// After this many further events, every voter has stored that a change of the Raft group is
/// committed.
const EVENTS_UNTIL_STORED: u64 = 4;

impl ScenarioRun<'_> {
    pub(in crate::scenario) fn inject_fault(&mut self, kind: FaultKind) -> Result<(), Violation> {
        match kind {
            FaultKind::Crash => self
                .random_slots(3, is_running)
                .into_iter()
                .for_each(|slot| self.world.kill(slot)),
            FaultKind::Restart => return self.restart_some(),
            FaultKind::CrashAndRestart => return self.crash_and_restart(),
            FaultKind::RestartAllVoters => return self.restart_all_voters(),
            FaultKind::LoseDisk => {
                let Some(slot) = self
                    .random_slots(1, |_| true)
                    .pop()
                    .filter(|slot| self.may_lose_disk(*slot))
                else {
                    return Ok(());
                };
                return self.kill_and_damage_disk(slot, World::erase_disk);
            }
            FaultKind::LoseRaftLog => {
                let Some(slot) = self
                    .random_slots(1, is_voter)
                    .pop()
                    .filter(|slot| self.may_lose_disk(*slot))
                else {
                    return Ok(());
                };
                return self.kill_and_damage_disk(slot, World::erase_raft_log);
            }
            FaultKind::DamageCopy => return self.damage_copy_of_voter(),
            FaultKind::LoseCache => {
                let Some(slot) = self.random_slots(1, |_| true).pop() else {
                    return Ok(());
                };
                return self.kill_and_damage_disk(slot, World::erase_cache);
            }
            FaultKind::RestoreOldDisk => return self.restore_old_disk(),
            FaultKind::FillDisk => {
                self.random_slots(1, is_running)
                    .into_iter()
                    .for_each(|slot| self.world.set_disk_full(slot, true));
                if self.rng.below(2) == 0 {
                    self.fail_logs_of_some(&self.slots(is_voter), MAX_LOG_FAILURE);
                }
            }
            FaultKind::HangDisk => {
                let length = self.millis(1_000, 60_000);
                self.random_slots(1, is_running)
                    .into_iter()
                    .for_each(|slot| self.world.hang_disk(slot, length));
            }
            FaultKind::SlowDisk => {
                let length = self.millis(5_000, 60_000);
                self.random_slots(1, is_running)
                    .into_iter()
                    .for_each(|slot| self.world.slow_disk(slot, Duration::from_secs(1), length));
            }
            FaultKind::TwoWayPartition => self.partition(CutDirection::TwoWay),
            FaultKind::OneWayPartition => self.partition(CutDirection::OneWay),
            FaultKind::CutSingleLinks => self.cut_single_links(),
            FaultKind::Isolate => {
                self.random_slots(3, |_| true)
                    .into_iter()
                    .for_each(|slot| self.world.isolate(slot));
                self.world.count_partition();
            }
            FaultKind::LossyLinks => {
                let max_nodes = self.world.nodes().len() as u64 / 4;
                let from = self.random_slots(max_nodes, |_| true);
                self.world.add_loss(&from, LOSSY_PPM);
            }
            FaultKind::HoldLinks => self.hold_links(),
            FaultKind::SlowLinks => self.slow_some_links(),
            FaultKind::HealLinks => self.world.heal(),
            FaultKind::SlowProcess => self.slow_a_process(),
            FaultKind::StarveProcess => self.starve_a_process(),
            FaultKind::PauseProcess => self.pause_a_process(),
            FaultKind::PauseLeader => return self.pause_a_leader(),
            FaultKind::JumpClock => self.jump_a_clock(),
            FaultKind::ByzantineMember => self.make_one_byzantine(),
            FaultKind::Flood => self.flood_one_member(),
        }
        Ok(())
    }

    /// Restarts a stopped node, unless it must stay stopped. Frees space on its disk first. Erases
    /// the disk if the node stopped because others know of later starts.
    pub(in crate::scenario) fn restart(&mut self, slot: Slot) -> Result<(), Violation> {
        let node = self.world.node(slot);
        if node.process.is_some() || self.chaos.stays_stopped.contains(&slot) {
            return Ok(());
        }
        if matches!(node.halt_reason, Some(HaltReason::DuplicateIdentity { .. })) {
            self.world.erase_disk(slot);
        }
        self.world.set_disk_full(slot, false);
        self.world.start(slot)?;
        // Publish right after the start, before the node is a member again.
        if self.rng.below(2) == 0 {
            self.publish_new_version(slot)
        } else {
            Ok(())
        }
    }

    fn restart_some(&mut self) -> Result<(), Violation> {
        self.random_slots(6, |node| !is_running(node))
            .into_iter()
            .try_for_each(|slot| self.restart(slot))
    }

    /// Kills a few processes, possibly during a write, and restarts them at once.
    fn crash_and_restart(&mut self) -> Result<(), Violation> {
        for slot in self.random_slots(3, is_running) {
            if self.rng.below(2) == 0 {
                self.publish_new_version(slot)?;
                let moment = self.rng.duration_below(self.settings().role_update_delay);
                self.run_for(moment)?;
            }
            let slot = self.find_writing_node()?.unwrap_or(slot);
            self.world.kill(slot);
            let moment = self.rng.duration_below(Duration::from_millis(20));
            self.run_for(moment)?;
            self.restart(slot)?;
        }
        Ok(())
    }

    /// Returns a node that is writing now. Waits for one, but not for long.
    fn find_writing_node(&mut self) -> Result<Option<Slot>, Violation> {
        for _ in 0..self.rng.below(MAX_WRITE_CHECKS) {
            if let Some(slot) = self
                .random_slots(1, |node| is_running(node) && node.disk.is_writing())
                .pop()
            {
                return Ok(Some(slot));
            }
            self.run_for(WRITE_CHECK_INTERVAL)?;
        }
        Ok(None)
    }

    fn restart_all_voters(&mut self) -> Result<(), Violation> {
        let voters = self.slots(is_voter);
        voters.iter().for_each(|slot| self.world.kill(*slot));
        let downtime = self.rng.duration_below(Duration::from_secs(3));
        self.run_for(downtime)?;
        for slot in voters {
            self.restart(slot)?;
            let moment = self.rng.duration_below(Duration::from_millis(300));
            self.run_for(moment)?;
        }
        Ok(())
    }

    fn kill_and_damage_disk(
        &mut self,
        slot: Slot,
        damage: fn(&mut World, Slot),
    ) -> Result<(), Violation> {
        self.world.kill(slot);
        damage(&mut self.world, slot);
        self.maybe_restart(slot)
    }

    /// Restarts the node soon, or leaves that to a later `Restart`.
    fn maybe_restart(&mut self, slot: Slot) -> Result<(), Violation> {
        if self.rng.below(2) == 0 {
            return Ok(());
        }
        let moment = self.rng.duration_below(Duration::from_secs(1));
        self.run_for(moment)?;
        self.restart(slot)
    }

    /// Returns whether a node's disk may be lost. Consensus does not survive the loss of what a
    /// majority has promised. So only one voter may lose its data, while the group is stable and
    /// all others remember. A voter stores that a change of the group is committed only with later
    /// entries, so some must have followed.
    pub(in crate::scenario) fn may_lose_disk(&self, slot: Slot) -> bool {
        if self.world.node(slot).kind != NodeKind::Voter {
            return true;
        }
        let Some(cluster_state) = self.world.cluster_state() else {
            return false;
        };
        let members: Vec<(Slot, VotingStatus)> = cluster_state
            .raft_members()
            .iter()
            .filter_map(|(node, status)| Some((self.world.slot_of_member(*node)?, *status)))
            .collect();
        let is_stable = members.len() == cluster_state.raft_members().len()
            && members
                .iter()
                .all(|(_, status)| *status == VotingStatus::Voter);
        // A voter that lost its data and votes under a new id remembers everything that it promised
        // under that id.
        let remembers = |slot: &Slot| {
            let node = self.world.node(*slot);
            node.id().is_some_and(|id| cluster_state.is_voter(id)) && node.disk.has_all_logs()
        };
        let others_remember = members
            .iter()
            .filter(|(other, _)| *other != slot)
            .all(|(other, _)| remembers(other));
        let is_stored = self
            .world
            .cluster_state_before(EVENTS_UNTIL_STORED)
            .is_some_and(|before| before.raft_members() == cluster_state.raft_members());
        let may_shrink = self
            .chaos
            .voter_removal_until
            .is_some_and(|until| self.world.now() < until);
        is_stable
            && is_stored
            && !may_shrink
            && members.len() >= 3
            && others_remember
            && self.world.is_region_stable()
    }

    /// Takes a backup of a random node's disk.
    pub(super) fn back_up_a_disk(&mut self) {
        if let Some(slot) = self
            .random_slots(1, |node| is_running(node) && !is_voter(node))
            .pop()
        {
            self.world.back_up_disk(slot);
        }
    }

    /// Restores an old disk of a node that never votes. An old vote cannot be told from a new one,
    /// and would break Raft itself.
    fn restore_old_disk(&mut self) -> Result<(), Violation> {
        let Some(slot) = self
            .random_slots(1, |node| node.disk_backup.is_some() && !is_voter(node))
            .pop()
        else {
            return Ok(());
        };
        self.world.kill(slot);
        self.world.restore_disk_backup(slot);
        self.maybe_restart(slot)
    }

    /// Cuts one random group of nodes off from the others, or from some of them.
    fn partition(&mut self, how: CutDirection) {
        let all = self.slots(|_| true);
        let shuffled = self.rng.sample(&all, all.len());
        let first = 1 + self.rng.below(shuffled.len() as u64 / 2) as usize;
        let (one, rest) = shuffled.split_at(first);
        // Sometimes a third group stays connected to both.
        let second = if self.rng.below(3) == 0 {
            rest.len().div_ceil(2)
        } else {
            rest.len()
        };
        self.world.cut_links(one, &rest[..second], how);
        self.world.count_partition();
    }

    /// Cuts a few single links, each in one direction, often between voters.
    fn cut_single_links(&mut self) {
        let all = self.slots(|_| true);
        let voters = self.slots(is_voter);
        for _ in 0..1 + self.rng.below(6) {
            let candidates = if self.rng.below(2) == 0 {
                &voters
            } else {
                &all
            };
            if let [from, to] = self.rng.sample(candidates, 2)[..] {
                self.world.cut_links(&[from], &[to], CutDirection::OneWay);
            }
        }
        self.world.count_partition();
    }

    fn slow_a_process(&mut self) {
        let Some(slot) = self.random_slots(1, is_running).pop() else {
            return;
        };
        let by = self.millis(5, 100);
        let length = self.millis(1_000, 10_000);
        self.world.slow_process(slot, by, length);
    }

    fn starve_a_process(&mut self) {
        let Some(slot) = self.random_slots(1, is_running).pop() else {
            return;
        };
        let burst = self.millis(10, 200);
        let pause_length = self.millis(100, 2_500);
        let length = self.millis(1_000, 10_000);
        self.world.starve_process(slot, burst, pause_length, length);
    }

    fn pause_a_process(&mut self) {
        let Some(slot) = self.random_slots(1, is_running).pop() else {
            return;
        };
        let length = if self.rng.below(4) == 0 {
            self.millis(1_000, 60_000)
        } else {
            self.millis(200, 5_000)
        };
        self.world.pause_process(slot, length);
        self.chaos.paused_until = self.chaos.paused_until.max(self.world.now() + length);
    }

    fn jump_a_clock(&mut self) {
        let Some(slot) = self.random_slots(1, |_| true).pop() else {
            return;
        };
        let max_ms = [1_000, 60_000, 3_600_000, 86_400_000][self.rng.below(4) as usize];
        let by = i64::try_from(self.rng.below(2 * max_ms)).expect("days")
            - i64::try_from(max_ms).expect("days");
        self.world.jump_clock(slot, by);
    }

    /// Only members outside the Raft group become Byzantine, because other nodes trust voters.
    fn make_one_byzantine(&mut self) {
        let Some(slot) = self
            .random_slots(1, |node| is_running(node) && !is_voter(node))
            .pop()
        else {
            return;
        };
        self.world.set_byzantine(slot, true);
        let until = self.world.now()
            + Duration::from_secs(2)
            + self.rng.duration_below(Duration::from_secs(8));
        self.chaos.byzantine_until.insert(slot, until);
    }

    fn flood_one_member(&mut self) {
        if let (Some(from), Some(to)) = (
            self.random_slots(1, is_running).pop(),
            self.random_slots(1, is_running).pop(),
        ) {
            let count = 50 + self.rng.below(MAX_FLOOD_FRAMES - 50) as u32;
            self.world.flood(from, to, count);
        }
    }
}

fn is_voter(node: &SimNode) -> bool {
    node.kind == NodeKind::Voter
}
