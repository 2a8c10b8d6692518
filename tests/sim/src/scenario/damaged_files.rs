//! The scenario `damaged-files`: the files of records of all voters get faults while clients use
//! the region.
//!
//! In each round, faults overlap, but each record stays intact somewhere. Then all replicas must
//! become whole and equal. At the end, some records are damaged on all voters, and an operator
//! salvages them.

mod archive;
mod faults;
mod salvage;

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::groups::RepairCounts;
use hivemind_core::regions::GLOBAL;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;
use hivemind_core::time::Time;
use hivemind_records::store::{FileReader, Files as _};

use self::archive::ArchiveWriter;
use super::chaos::ChaosSetup;
use super::{POLL_INTERVAL, ScenarioRun};
use crate::checkers::{IntactCopiesChecker, Invariant, Violation, incomplete_copy};
use crate::fault_profile::FaultProfile;
use crate::incidents::Incident;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::region_clients::RegionClients;
use crate::session_holders::SessionHolders;
use crate::world::World;

/// Number of rounds, if no duration is given.
const DEFAULT_ROUNDS: u32 = 2;
/// Clients fill the region for this long before the first fault.
const FILL_TIME: Duration = Duration::from_secs(8);
/// The time limit of L5. It covers the longest pause between two attempts of a repair, and pages
/// that got lost.
const REPAIR_LIMIT: Duration = Duration::from_secs(90);
/// How often [`FileWatch`] acts. A node replaces its snapshot less often.
const WATCH_INTERVAL: Duration = Duration::from_millis(160);
const REPAIR_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A worker may have applied more than its machine knows, so two replicas differ only if they do at
/// this many checks.
const MAX_COMPARISONS: u32 = 10;

/// A bug in the way that nodes treat their files, to show that the checkers find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileFlaw {
    /// S13: a node deletes a file as soon as a read of it fails.
    DamagedFileDeleted,
    /// L5: a node writes no files while one is damaged, so it never replaces that one.
    DamageStopsWrites,
}

/// The seed chooses the number of voters. Short logs let an absence of seconds need a snapshot.
pub(super) fn setup(seed: u64, mut profile: FaultProfile) -> ChaosSetup {
    let mut rng = Rng::new(seed ^ 0xF11E_5000_0000_0000);
    let voters = match rng.below(8) {
        0 => 1,
        1 => 5,
        _ => 3,
    };
    let mut settings = Settings::default();
    settings.control.voters = Some(voters as usize);
    settings.raft.snapshot_entries = 2 << rng.below(4);
    // With slow disks, the clients write too little to reach the limits of the streams.
    if rng.below(4) > 0 {
        profile.max_write_time = profile
            .max_write_time
            .min(FaultProfile::default().max_write_time);
    }
    ChaosSetup {
        settings,
        profile,
        voters,
    }
}

/// The clients and the checker that only this scenario has.
pub(super) struct FileWatch {
    checker: IntactCopiesChecker,
    sessions: SessionHolders,
    archive: ArchiveWriter,
    counted: BTreeMap<Slot, RepairCounts>,
    next_turn: Time,
}

impl FileWatch {
    pub(super) fn act(
        &mut self,
        world: &mut World,
        flaw: Option<FileFlaw>,
    ) -> Result<(), Violation> {
        if world.now() < self.next_turn {
            return Ok(());
        }
        self.next_turn = world.now() + WATCH_INTERVAL;
        self.sessions.act(world)?;
        self.archive.act(world)?;
        for (slot, counted) in &mut self.counted {
            let node = world.node(*slot);
            if flaw == Some(FileFlaw::DamagedFileDeleted) {
                node.disk
                    .files
                    .damaged()
                    .iter()
                    .filter_map(|id| node.disk.files.get(id))
                    .for_each(|file| file.discard());
            }
            if flaw == Some(FileFlaw::DamageStopsWrites) && node.disk.files.has_faults() {
                node.disk.files.set_capacity(Some(0));
            }
            let counts = node
                .process
                .as_ref()
                .map(|process| process.machine.repair_counts(GLOBAL))
                .unwrap_or_default();
            world.count_incidents(
                Incident::Stall,
                counts.stalls.saturating_sub(counted.stalls),
            );
            world.count_incidents(
                Incident::Shortcut,
                counts.shortcuts.saturating_sub(counted.shortcuts),
            );
            world.count_incidents(
                Incident::EarlyEntry,
                counts.early_entries.saturating_sub(counted.early_entries),
            );
            world.count_incidents(
                Incident::CatchUp,
                counts.catch_ups.saturating_sub(counted.catch_ups),
            );
            *counted = counts;
        }
        self.checker.check(world)
    }
}

impl ScenarioRun<'_> {
    pub(super) fn run_damaged_files(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let voters = self.slots(|node| node.kind == NodeKind::Voter);
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        self.file_watch = Some(FileWatch {
            checker: IntactCopiesChecker::default(),
            sessions: SessionHolders::new(self.rng.fork(), None),
            archive: ArchiveWriter::new(self.rng.fork()),
            next_turn: Time::ZERO,
            counted: voters
                .iter()
                .map(|slot| (*slot, RepairCounts::default()))
                .collect(),
        });
        self.run_for(FILL_TIME)?;
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.run_round_of_file_faults(&voters)?;
        }
        self.lose_and_salvage_records(&voters)?;
        self.file_watch = None;
        self.wait_for_region_readers()?;
        self.chaos.region_clients = None;
        Ok(())
    }

    fn run_round_of_file_faults(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let id_of = |world: &World, slot: Slot| {
            world
                .node(slot)
                .disk
                .identity()
                .map(|identity| identity.node)
        };
        let mut ids: BTreeMap<_, _> = voters
            .iter()
            .map(|slot| (*slot, id_of(&self.world, *slot)))
            .collect();
        if let Some(slot) = self.sometimes_erase_a_disk(voters)? {
            ids.remove(&slot);
        }
        self.cause_file_faults(voters)?;
        self.end_file_faults(voters)?;
        self.read_all_files(voters);
        self.wait_for_whole_copies(voters)?;
        if let Some(watch) = &mut self.file_watch {
            watch.checker.check(&self.world)?;
            watch.checker.forget_faults();
        }
        match ids
            .into_iter()
            .find(|(slot, id)| id_of(&self.world, *slot) != *id)
        {
            Some((slot, _)) => Err(self.world.context(slot).violation(
                Invariant::L5,
                "it has a new id, although its log was intact",
            )),
            None => Ok(()),
        }
    }

    /// Does what a nightly backup does on each voter. The regular check would take a day to find
    /// all damage.
    pub(super) fn read_all_files(&self, voters: &[Slot]) {
        for file in voters
            .iter()
            .flat_map(|slot| self.world.node(*slot).disk.files.all())
        {
            let _marks_the_file = FileReader::new(file).verify();
        }
    }

    /// Checks L5, while the clients go on.
    pub(super) fn wait_for_whole_copies(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let end = self.world.now() + REPAIR_LIMIT;
        let written = self.world.region_records().last();
        let mut unequal = voters.to_vec();
        let mut differences = 0;
        while let Some(&slot) = unequal.last() {
            if self.world.now() >= end {
                return Err(
                    self.repair_violation(voters, "the copies do not become whole and current")
                );
            }
            let latest = self
                .world
                .region_voters()
                .filter(|(found, _)| found.len() == voters.len())
                .map(|(_, applied)| applied);
            let is_serving = latest.is_some() && self.world.region_records().last() > written;
            if !is_serving
                || voters
                    .iter()
                    .any(|slot| incomplete_copy(self.world.node(*slot)).is_some())
            {
                self.run_for(REPAIR_CHECK_INTERVAL)?;
                continue;
            }
            let is_current = |slot: &Slot| {
                self.world
                    .region_status(self.world.node(*slot))
                    .is_some_and(|status| status.applied == latest)
            };
            if voters.iter().all(is_current) {
                unequal = voters
                    .iter()
                    .copied()
                    .filter(|slot| !self.world.has_latest_region(self.world.node(*slot)))
                    .collect();
                differences += 1;
            }
            if differences > MAX_COMPARISONS {
                return Err(self.world.context(slot).violation(
                    Invariant::L5,
                    "its repaired copy differs from that of another voter",
                ));
            }
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }

    pub(super) fn repair_violation(&self, voters: &[Slot], problem: &str) -> Violation {
        let mut lines = vec![problem.to_owned()];
        for node in voters.iter().map(|slot| self.world.node(*slot)) {
            let repair = node.process.as_ref().map(|process| {
                (
                    process.machine.copy_progress(GLOBAL),
                    process.machine.repair_counts(GLOBAL),
                )
            });
            lines.push(format!(
                "{}: {:?}, {repair:?}, {:?}",
                node.name,
                self.world.region_status(node),
                incomplete_copy(node)
            ));
        }
        self.world
            .context(self.world.region_leader().unwrap_or(voters[0]))
            .violation(Invariant::L5, lines.join("\n  "))
    }
}
