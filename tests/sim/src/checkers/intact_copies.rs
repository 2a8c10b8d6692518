//! S13 and L5: which voters have each record of the region `global` intact.
//!
//! A record is intact on a disk if a restart would find it in a block with the right checksum. A
//! read that fails for a while changes nothing about that. The checker reads copies of the files,
//! so that it finds no damage for the node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_core::groups::ReplicatedData as _;
use hivemind_core::machine::region_in;
use hivemind_core::regions::{GLOBAL, Record, RegionState, Revision, StreamName};
use hivemind_records::store::{FileBacked as _, FileId, Files, MemoryFiles};

use super::{Invariant, Violation};
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::world::World;

/// A clone of a region that reads these files.
pub(crate) fn opened_on(region: &RegionState, files: MemoryFiles) -> RegionState {
    let mut clone = region.clone();
    clone
        .file_backed_mut()
        .expect("a region has files")
        .open(&(Arc::new(files) as Arc<dyn Files>));
    clone
}

pub(crate) fn state_of(region: &RegionState) -> &RegionState {
    region
        .file_backed()
        .and_then(|data| data.region())
        .expect("it is a region")
}

fn running_region(node: &SimNode) -> Option<&RegionState> {
    node.process.as_ref()?.machine.group_data(GLOBAL)
}

fn durable_region(node: &SimNode) -> Option<RegionState> {
    Some(
        region_in(node.disk.raft_log(GLOBAL)?.snapshot.as_ref()?)
            .expect("a node writes valid snapshots"),
    )
}

/// What is intact of one state of the region.
#[derive(Debug)]
struct Inventory {
    /// The state, with its files as they were written.
    region: RegionState,
    intact: BTreeMap<Revision, (StreamName, Arc<Record>)>,
    has_lifetimes: bool,
}

impl Inventory {
    /// `files` are those of the node, or a copy with further damage.
    fn new(region: &RegionState, node: &SimNode, files: &MemoryFiles) -> Self {
        let readable = files.copy();
        for file in readable.all() {
            readable.set_unreadable(&file.id(), false);
        }
        let damaged = opened_on(region, readable);
        Inventory {
            region: opened_on(region, node.disk.files.copy_without_faults()),
            intact: state_of(&damaged)
                .intact_records()
                .map(|(stream, record)| (record.revision, (stream.clone(), record)))
                .collect(),
            has_lifetimes: state_of(&damaged).has_intact_lifetimes(),
        }
    }

    /// Whether the state has a record, or does not need it any more.
    fn covers(&self, stream: &StreamName, record: &Record) -> bool {
        self.intact.contains_key(&record.revision)
            || state_of(&self.region).has_removed(stream, record)
    }
}

/// Changes whenever a node changes its snapshot, or a file of it: the index of the snapshot, and
/// the size of the files.
type DiskVersion = (Option<u64>, usize);

fn disk_version(node: &SimNode) -> DiskVersion {
    let index = node
        .disk
        .raft_log(GLOBAL)
        .and_then(|log| Some(log.snapshot.as_ref()?.index));
    let contents = node
        .disk
        .files_of(GLOBAL)
        .iter()
        .filter_map(|id| node.disk.files.content(id));
    (index, contents.map(|content| content.len()).sum())
}

/// The checker of S13.
#[derive(Debug, Default)]
pub struct IntactCopiesChecker {
    disks: BTreeMap<Slot, (DiskVersion, Inventory)>,
    /// The records that a fault has hit in a file that only the next snapshot names.
    hit: BTreeSet<(Slot, Revision)>,
}

impl IntactCopiesChecker {
    /// Takes a disk as it is, after a fault. Call [`IntactCopiesChecker::check`] before the fault.
    pub fn accept(&mut self, node: &SimNode) {
        self.read_disk(node);
        let Some(running) =
            running_region(node).map(|region| Inventory::new(region, node, &node.disk.files))
        else {
            return;
        };
        let written = state_of(&running.region)
            .intact_records()
            .map(|(_, record)| record.revision);
        self.hit.extend(
            written
                .filter(|revision| !running.intact.contains_key(revision))
                .map(|revision| (node.slot, revision)),
        );
    }

    /// All replicas are whole again.
    pub fn forget_faults(&mut self) {
        self.hit.clear();
    }

    fn read_disk(&mut self, node: &SimNode) {
        match durable_region(node) {
            Some(region) => self.disks.insert(
                node.slot,
                (
                    disk_version(node),
                    Inventory::new(&region, node, &node.disk.files),
                ),
            ),
            None => self.disks.remove(&node.slot),
        };
    }

    /// Compares the disks with what they had at the last call.
    ///
    /// # Errors
    /// A violation of S13.
    pub fn check(&mut self, world: &World) -> Result<(), Violation> {
        let mut changed = Vec::new();
        for node in world
            .nodes()
            .iter()
            .filter(|node| node.kind == NodeKind::Voter)
        {
            if self
                .disks
                .get(&node.slot)
                .is_none_or(|(version, _)| *version != disk_version(node))
            {
                changed.extend(
                    self.disks
                        .remove(&node.slot)
                        .map(|(_, former)| (node.slot, former)),
                );
                self.read_disk(node);
            }
        }
        changed
            .iter()
            .try_for_each(|(slot, former)| self.check_disk(world, *slot, former))
    }

    fn check_disk(&self, world: &World, slot: Slot, former: &Inventory) -> Result<(), Violation> {
        let present = self.disks.get(&slot).map(|(_, inventory)| inventory);
        let inventories = || self.disks.values().map(|(_, inventory)| inventory);
        for (revision, (stream, record)) in &former.intact {
            if self.hit.contains(&(slot, *revision))
                || present.is_some_and(|present| present.covers(stream, record))
            {
                continue;
            }
            let is_removed = inventories()
                .any(|other| state_of(&other.region).has_removed(stream, record))
                || world
                    .region_copy()
                    .is_some_and(|(_, latest)| state_of(&latest).has_removed(stream, record));
            let voters = world
                .region_voters()
                .map_or(self.disks.len(), |(voters, _)| voters.len());
            let copies = self
                .disks
                .keys()
                .filter(|other| self.is_durable(world.node(**other), stream, record))
                .count();
            if !is_removed && 2 * copies <= voters {
                let details = format!(
                    "it has dropped the intact record {revision} of {stream}, which {copies} of {voters} voters have"
                );
                return Err(world.context(slot).violation(Invariant::S13, details));
            }
        }
        Ok(())
    }

    /// Whether the snapshot of a node covers a record, or its log has it.
    fn is_durable(&self, node: &SimNode, stream: &StreamName, record: &Record) -> bool {
        let Some((_, disk)) = self.disks.get(&node.slot) else {
            return false;
        };
        let is_applied =
            running_region(node).is_some_and(|region| region.revision() >= record.revision);
        disk.covers(stream, record) || (is_applied && disk.region.revision() < record.revision)
    }

    /// Whether the condition of L5 still holds if a node has these files: another voter has all
    /// that they lack.
    pub fn is_repairable(&self, world: &World, slot: Slot, damaged: &MemoryFiles) -> bool {
        let voters = world.wanted_region_voters().unwrap_or_default();
        let mut others = Vec::new();
        for (other, (_, disk)) in self.disks.iter().filter(|(other, _)| **other != slot) {
            let node = world.node(*other);
            if node
                .disk
                .identity()
                .is_some_and(|identity| voters.contains(&identity.node))
            {
                others.push((
                    node,
                    disk,
                    running_region(node)
                        .map(|region| Inventory::new(region, node, &node.disk.files)),
                ));
            }
        }
        let is_elsewhere = |stream: &StreamName, record: &Record| {
            others.iter().any(|(node, _, running)| {
                self.is_durable(node, stream, record)
                    && running
                        .as_ref()
                        .is_none_or(|running| running.covers(stream, record))
            })
        };
        let node = world.node(slot);
        let mut states = self
            .disks
            .get(&slot)
            .map(|(_, disk)| &disk.region)
            .into_iter()
            .chain(running_region(node));
        states.all(|state| {
            let before = Inventory::new(state, node, &node.disk.files);
            let after = Inventory::new(state, node, damaged);
            let has_later_lifetimes = |other: &Inventory| {
                other.has_lifetimes && other.region.revision() >= state.revision()
            };
            let are_lifetimes_elsewhere = others.iter().any(|(_, disk, running)| {
                disk.has_lifetimes && has_later_lifetimes(running.as_ref().unwrap_or(disk))
            });
            let mut hit = before
                .intact
                .values()
                .filter(|(_, record)| !after.intact.contains_key(&record.revision));
            (after.has_lifetimes || are_lifetimes_elsewhere)
                && hit.all(|(stream, record)| is_elsewhere(stream, record))
        })
    }
}

/// For L5: what is not whole about the replica of a node, in its memory or after a restart.
pub fn incomplete_copy(node: &SimNode) -> Option<String> {
    let Some(running) = running_region(node) else {
        return Some("it has no copy".to_owned());
    };
    let written = node.disk.files.copy_without_faults();
    let is_damaged = |id: &FileId| node.disk.files.content(id) != written.content(id);
    let problem = |region: &RegionState| {
        let region = state_of(region);
        let known = region.damage("global").map(|damage| format!("{damage:?}"));
        let lost = region.losses().map(|loss| format!("{loss:?}"));
        let files = region
            .file_ids()
            .into_iter()
            .filter(is_damaged)
            .map(|id| format!("the file {id} is damaged"));
        known
            .into_iter()
            .chain(lost)
            .chain(files)
            .reduce(|all, next| format!("{all}, {next}"))
    };
    let on_disk = || problem(&opened_on(&durable_region(node)?, node.disk.files.copy()));
    problem(running).or_else(|| Some(format!("in its snapshot, {}", on_disk()?)))
}
