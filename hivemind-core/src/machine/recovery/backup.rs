//! Backups of the cluster, and the new voter that continues the cluster from one.
//!
//! A [`Backup`] contains the data of all Raft groups, as one voter had it. If all voters are lost,
//! a new node begins a new generation with that data, as a remaining voter does in a recovery
//! (`generations.rs`). Members follow under the same rules.
//!
//! ```text
//! voter                        new machine
//! Machine::backup              Backup::decode
//! BackupSource::encode         DecodedBackup::plan, which an operator signs
//! file                         DecodedBackup::restore: what to write to an empty disk
//!                              start from this disk
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::control::{ControlPlane, ReplicatedState};
use hivemind_membership::storage::{Identity, RecoveredRaftLog, Write, replace_log};
use hivemind_raft::{SnapshotEncoder, StateMachine as _, bootstrap_log};
use hivemind_records::RegionState;
use hivemind_records::store::{File, FileId, ReadError};
use hivemind_types::error::SnapshotError;
use thiserror::Error;

use super::recovery_notice::notice_of_voter;
use crate::caught_panic::catch_panic;
use crate::cluster_state::ClusterState;
use crate::copies::region_backup::{RegionBackup, SavedRegion};
use crate::copies::{RestoredCopies, copy_of_backup};
use crate::groups::{
    InstalledGroup, OpaqueCopy, ReplicatedData as _, files_of_snapshot, snapshot_data,
    snapshot_time,
};
use crate::ids::{BootNonce, Epoch, GroupId, PublicKey, Seq};
use crate::keys::Keys;
use crate::machine::Machine;
use crate::machine::interface::queries::voter_addresses;
use crate::time::Timestamp;
use crate::wire::certificate_authority::{CertificateBytes, NextCa};
use crate::wire::codec;
use crate::wire::command::Refusal;
use crate::wire::member_info::MemberInfo;
use crate::wire::recovery::{Recovery, SignedRecovery};
use crate::wire::region::RegionName;

/// In the backup of one region, these bytes and a [`SavedRegion`] take the place of the control
/// plane. No snapshot has the version 0, so no release restores a cluster from it.
const ONE_REGION: &[u8] = b"\0region-1";

/// The data of all Raft groups, as one voter had it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// The encoded data of each group.
    pub snapshots: BTreeMap<GroupId, Bytes>,
}

/// Why a node cannot create a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BackupError {
    /// The node is not a voter.
    #[error(
        "this node has no replica of the cluster's replicated state; create the backup on a voter"
    )]
    NotAVoter,
    /// A Raft group has stopped on this voter, or has not received its data yet.
    #[error(
        "this voter has no current data of the Raft group {0}; create the backup on another voter"
    )]
    GroupUnavailable(GroupId),
}

/// Why a backup cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RestoreError {
    /// The data is damaged, or a binary of another version created it.
    #[error("the data of the Raft group {group} cannot be used: {error}")]
    Snapshot {
        /// The group.
        group: GroupId,
        /// Describes what is wrong.
        error: SnapshotError,
    },
    /// The new voter does not install a group of the cluster, so its data would be lost.
    #[error("this program does not know the Raft group {0}, which the backup contains")]
    UnknownGroup(GroupId),
    /// The new voter cannot be a member of the cluster.
    #[error("the cluster in the backup refuses this node: {0}")]
    Refused(Refusal),
    /// The signature does not match the recovery key in the backup.
    #[error("this is not the recovery key that the cluster had at the time of the backup")]
    WrongKey,
}

/// The data for a backup. It shares memory with the running node, so that another thread can encode
/// it.
pub struct BackupSource {
    groups: BTreeMap<GroupId, Box<dyn SnapshotEncoder + Send>>,
}

impl BackupSource {
    /// Encodes the data, with all records. That takes as much memory as the regions have bytes.
    ///
    /// # Panics
    /// If a file of records is damaged.
    pub fn encode(mut self) -> Backup {
        self.groups
            .values_mut()
            .for_each(|encoder| encoder.include_files());
        self.encode_snapshots()
    }

    /// Encodes the data without the records that are in files, and returns these
    /// [files](Backup::files). They contain no record that was removed. Finding their names reads
    /// the files that have one.
    ///
    /// # Errors
    /// [`ReadError`]: a region is damaged on this node. Its repair begins automatically.
    pub fn encode_with_files(mut self) -> Result<(Backup, Vec<Arc<dyn File>>), ReadError> {
        let mut files = BTreeMap::new();
        for encoder in self.groups.values_mut() {
            files.extend(
                encoder
                    .prepare_backup()?
                    .into_iter()
                    .map(|file| (file.id(), file)),
            );
        }
        Ok((self.encode_snapshots(), files.into_values().collect()))
    }

    /// Leaves out a state machine whose application panics.
    fn encode_snapshots(&mut self) -> Backup {
        let encode = |encoder: &mut Box<dyn SnapshotEncoder + Send>| {
            let mut bytes = Vec::new();
            let _complete = encoder.encode_next(usize::MAX, &mut bytes);
            Bytes::from(bytes)
        };
        let mut snapshots = BTreeMap::new();
        // Each encoder is dropped at once, because an application must clone its state while one
        // exists.
        for (group, mut encoder) in std::mem::take(&mut self.groups) {
            if !group.is_state_machine() {
                snapshots.insert(group, encode(&mut encoder));
            } else if let Ok(snapshot) = catch_panic(|| encode(&mut encoder)) {
                snapshots.insert(group, snapshot);
            }
        }
        Backup { snapshots }
    }

    /// Leaves out the groups that a function refuses.
    pub fn retain(&mut self, is_wanted: impl Fn(GroupId) -> bool) {
        self.groups.retain(|group, _| is_wanted(*group));
    }
}

impl Machine {
    /// The data of all Raft groups. For a current backup, make a linearizable read of each group
    /// first.
    ///
    /// # Errors
    /// [`BackupError`].
    pub fn backup(&self) -> Result<BackupSource, BackupError> {
        let control = self
            .control
            .as_deref()
            .filter(|control| control.is_voter_or_learner());
        let control = control
            .and_then(ControlPlane::encoder)
            .ok_or(BackupError::NotAVoter)?;
        let mut groups = BTreeMap::from([(GroupId::CONTROL, control)]);
        for (group, encoder) in self.groups.contents().encoders() {
            // An application can install a state machine that the cluster lacks, or that has become
            // a region.
            if !self.groups.is_unused(group) && self.groups.current(group) == group {
                groups.insert(group, encoder.ok_or(BackupError::GroupUnavailable(group))?);
            }
        }
        for (group, copy) in self.copies.held_copies(&self.host_view()) {
            groups.insert(group, Box::new(copy));
        }
        Ok(BackupSource { groups })
    }

    /// A backup of the cluster from a copy of `global` that is set aside, with the time of its last
    /// change. `None` if there is no such copy with this [id](crate::machine::CopyInfo::id), or if
    /// the node had lost the state of the control plane.
    pub fn backup_of_copy(&self, id: &str) -> Option<(Timestamp, BackupSource)> {
        let copy = self.copies.cluster_copy(id, &*self.keys)?;
        Some((
            copy.changed_at,
            BackupSource {
                groups: copy.groups,
            },
        ))
    }

    /// The data of one region. It is empty if this node has no copy.
    pub fn region_backup(&self, region: GroupId) -> BackupSource {
        let is_offered = region.is_created_region() || region.is_state_machine();
        let encoders = self
            .groups
            .contents()
            .encoders()
            .filter(|(group, _)| *group == region && is_offered);
        BackupSource {
            groups: encoders
                .filter_map(|(group, encoder)| Some((group, encoder?)))
                .collect(),
        }
    }
}

/// The data of a state machine that waits on this node for its application. No leader can confirm
/// it.
pub fn held_backup(machine: &Machine, group: GroupId) -> Option<BackupSource> {
    let copy: Box<dyn SnapshotEncoder + Send> = Box::new(
        machine
            .copies
            .held_copies(&machine.host_view())
            .remove(&group)?,
    );
    Some(BackupSource {
        groups: BTreeMap::from([(group, copy)]),
    })
}

/// All that the replica of a region has, without a majority. That includes the last entries of its
/// log, which may have been acknowledged.
pub fn unconfirmed_backup(machine: &Machine, group: GroupId) -> Option<BackupSource> {
    // An outvoted copy may have wrong records.
    if machine
        .region_copies()
        .copies
        .iter()
        .any(|copy| copy.group == group && copy.is_replica && copy.differs)
    {
        return None;
    }
    let (_, copy) = machine.groups.contents().freeze(group, &*machine.keys)?;
    let encoder = catch_panic(|| copy.encoder(&*machine.keys)).ok()?.ok()?;
    Some(BackupSource {
        groups: BTreeMap::from([(group, encoder)]),
    })
}

impl RegionBackup {
    /// `None` for the backup of a cluster.
    pub fn only_region_of(backup: &Backup) -> Option<Self> {
        let encoded = backup
            .snapshots
            .get(&GroupId::CONTROL)?
            .strip_prefix(ONE_REGION)?;
        let region = codec::decode::<SavedRegion, 1024>(encoded)
            .ok()
            .filter(|region| region.group.is_created_region())?;
        Some(RegionBackup {
            snapshot: backup.snapshots.get(&region.group)?.clone(),
            region,
        })
    }

    /// The created region with this name, in a backup of that region or of the cluster.
    pub fn find(backup: &Backup, name: &RegionName) -> Option<Self> {
        if let Some(only) = Self::only_region_of(backup) {
            return (only.region.name == *name).then_some(only);
        }
        let decoded = backup.clone().decode().ok()?;
        let (group, _) = decoded.cluster_state().region(name)?;
        let region = SavedRegion::new(decoded.cluster_state(), group, true)?;
        Some(RegionBackup {
            region,
            snapshot: backup.snapshots.get(&group)?.clone(),
        })
    }

    /// A backup that has only this region.
    pub fn into_backup(self) -> Backup {
        let description = Bytes::from([ONE_REGION, &codec::encode(&self.region)[..]].concat());
        Backup {
            snapshots: BTreeMap::from([
                (GroupId::CONTROL, description),
                (self.region.group, self.snapshot),
            ]),
        }
    }
}

/// What a backup tells about a state machine without its application.
#[derive(Clone, Copy, Debug)]
pub struct SavedStateMachine {
    /// The position after its last command.
    pub position: u64,
    /// The time of that command.
    pub time: Timestamp,
}

impl SavedStateMachine {
    /// Decodes all that a restore decodes.
    ///
    /// # Errors
    /// The data is damaged, or of a newer version.
    pub fn decode(snapshot: &[u8]) -> Result<Self, SnapshotError> {
        OpaqueCopy::of_backup(snapshot).map(|copy| SavedStateMachine {
            position: copy.position(),
            time: copy.time(),
        })
    }
}

/// The time of the last command that a backup has of a group.
fn saved_until(group: GroupId, snapshot: &[u8]) -> Option<Timestamp> {
    if group.is_state_machine() {
        OpaqueCopy::of_backup(snapshot).ok().map(|copy| copy.time())
    } else {
        snapshot_time(snapshot)
    }
}

impl Backup {
    /// The files of records that the snapshots name. The node that restores the backup must have
    /// them.
    pub fn files(&self) -> BTreeSet<FileId> {
        self.snapshots
            .iter()
            .flat_map(|(group, snapshot)| files_of_snapshot(*group, snapshot).unwrap_or_default())
            .collect()
    }

    /// Adds the data of a region that another node has encoded with [`Machine::region_backup`].
    ///
    /// # Errors
    /// The data is damaged, or of another version.
    pub fn add_region(&mut self, group: GroupId, snapshot: Bytes) -> Result<(), SnapshotError> {
        copy_of_backup(group, &snapshot)?;
        self.snapshots.insert(group, snapshot);
        Ok(())
    }

    /// The records of a region. [Open](hivemind_records::store::FileBacked::open) them with the
    /// files of the backup. `None` if the backup does not have the region, or a newer version has
    /// written it.
    pub fn region(&self, group: GroupId) -> Option<RegionState> {
        if group.is_state_machine() {
            return None;
        }
        RegionState::decode(snapshot_data(self.snapshots.get(&group)?).ok()?).ok()
    }

    /// Decodes the state of the cluster.
    ///
    /// # Errors
    /// [`RestoreError::Snapshot`].
    pub fn decode(mut self) -> Result<DecodedBackup, RestoreError> {
        let snapshot = self.snapshots.remove(&GroupId::CONTROL).unwrap_or_default();
        let state = ReplicatedState::decode(&snapshot).map_err(|error| RestoreError::Snapshot {
            group: GroupId::CONTROL,
            error,
        })?;
        Ok(DecodedBackup {
            state,
            snapshots: self.snapshots,
            going_back: BTreeSet::new(),
        })
    }
}

/// A backup from which a new voter can continue the cluster.
pub struct DecodedBackup {
    state: ReplicatedState,
    /// The data of the groups other than the control plane's.
    snapshots: BTreeMap<GroupId, Bytes>,
    /// The regions that continue with their copies in the backup, even if their voters run.
    going_back: BTreeSet<GroupId>,
}

impl DecodedBackup {
    /// Whether the backup has the records of a region that an operator created.
    pub fn has_region(&self, name: &RegionName) -> bool {
        self.state
            .cluster_state
            .region(name)
            .is_some_and(|(group, _)| self.snapshots.contains_key(&group))
    }

    /// Lets a region continue with its copy in the backup. Its voters set their copies aside. Does
    /// nothing unless the backup [has the region](Self::has_region).
    pub fn go_back(&mut self, name: &RegionName) {
        let group = self
            .state
            .cluster_state
            .region(name)
            .map(|(group, _)| group);
        self.going_back
            .extend(group.filter(|group| self.snapshots.contains_key(group)));
    }

    /// The state of the cluster at the time of the backup.
    pub fn cluster_state(&self) -> &ClusterState {
        &self.state.cluster_state
    }

    /// Replaces the recovery key, because the members know a newer one than the backup.
    pub fn set_recovery_key(&mut self, key: PublicKey) {
        self.state.cluster_state = self
            .state
            .cluster_state
            .clone()
            .with_recovery_key(Some(key));
    }

    /// What an operator signs so that the node with the key `voter` continues the cluster from this
    /// backup. `last_generation` is the latest generation that any member knows. `number` decides
    /// between two restored voters: members follow the one with the higher number. `None` if there
    /// cannot be another generation.
    pub fn plan(
        &self,
        last_generation: u16,
        number: u32,
        voter: PublicKey,
        addresses: Vec<SocketAddr>,
    ) -> Option<Recovery> {
        let state = &self.state.cluster_state;
        let position = state.position();
        let generation = last_generation
            .max(position.epoch.generation)
            .checked_add(1)?;
        let epoch = Epoch::of_recovery(generation, number, &voter);
        let lost_voters = voter_addresses(state).collect();
        let times = self
            .snapshots
            .iter()
            .filter_map(|(&group, snapshot)| Some((group, saved_until(group, snapshot)?)));
        let kept_until = times
            .chain([(GroupId::CONTROL, self.state.log_time)])
            .collect();
        Some(Recovery {
            cluster: state.cluster(),
            epoch,
            last: position.index,
            kept_until,
            voter,
            addresses,
            lost_voters,
            new_ca: None,
        })
    }

    /// The writes that turn an empty disk into that of the only voter of a new generation. The
    /// voters of regions are not lost with those of the control plane, so regions go on. The new
    /// node sets their copies in the backup aside, in case these voters are lost too.
    ///
    /// `voter` describes the new node; its ids and indices are replaced. `new_ca` is the lost CA
    /// and the one that replaces it, whose key the new node has. `groups` are the groups that the
    /// node installs, and `keys` verifies signatures.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub fn restore(
        self,
        voter: MemberInfo,
        recovery: SignedRecovery,
        new_ca: Option<(CertificateBytes, NextCa)>,
        groups: &[InstalledGroup],
        now: Timestamp,
        keys: &dyn Keys,
    ) -> Result<Vec<Write>, RestoreError> {
        // The state machine of an application is restored without its code, and never starts empty.
        let groups: Vec<&InstalledGroup> =
            groups.iter().filter(|group| !group.is_program()).collect();
        let installed: BTreeSet<GroupId> = groups.iter().map(|group| group.id()).collect();
        let regions = self.state.cluster_state.regions().clone();
        // A region may have been deleted during the backup.
        if let Some(unknown) = self.snapshots.keys().find(|group| {
            !installed.contains(group) && !group.is_created_region() && !group.is_state_machine()
        }) {
            return Err(RestoreError::UnknownGroup(*unknown));
        }
        let recovery_key = self.state.cluster_state.recovery_key();
        if recovery.signature.is_some()
            && !recovery_key.is_some_and(|key| recovery.is_signed_by(&key, keys))
        {
            return Err(RestoreError::WrongKey);
        }
        let cluster = recovery.recovery.cluster;
        let epoch = recovery.recovery.epoch;
        let name = voter.name.clone();
        let steps = epoch
            .generation
            .saturating_sub(self.state.cluster_state.epoch().generation)
            .max(1);
        let copied: Vec<GroupId> = self
            .snapshots
            .keys()
            .copied()
            .filter(|group| regions.contains_key(group))
            .collect();
        let refused = RestoreError::Refused;
        let (node, mut state) = self
            .state
            .restore(voter, now, recovery, (new_ca, &copied))
            .map_err(refused)?;
        for group in self.going_back {
            // A state machine may have gone back together with the cluster.
            if state.cluster_state.regions().contains_key(&group) {
                state.go_back_to_copy(group, node).map_err(refused)?;
            }
        }
        let restored = state.cluster_state.clone();
        let mut logs = BTreeMap::from([(GroupId::CONTROL, bootstrap_log(state))]);
        let mut set_aside = RestoredCopies::default();
        let mut copies = Vec::new();
        for (&group, snapshot) in &self.snapshots {
            if group.is_fixed_group() && !installed.contains(&group) {
                let copy = OpaqueCopy::of_backup(snapshot)
                    .map_err(|error| RestoreError::Snapshot { group, error })?;
                logs.insert(group, copy.into_log(node));
            }
            let Some(region) = regions.get(&group) else {
                continue;
            };
            // The copy names the group that it will start. So it is deleted when that works, also
            // after a stop in between.
            let group = match restored.region(&region.name) {
                Some((next, continued)) if continued.has_member(node) => next,
                Some(_) | None => group,
            };
            let write = set_aside
                .add(group, region, snapshot, epoch, keys)
                .map_err(|error| RestoreError::Snapshot { group, error })?;
            copies.push(write);
        }
        for group in groups {
            let id = group.id();
            let snapshot = self.snapshots.get(&id).map(|snapshot| &**snapshot);
            let log = group
                .replica
                .restored_log(node, snapshot, steps)
                .map_err(|error| RestoreError::Snapshot { group: id, error })?;
            logs.insert(id, log);
        }
        let joined = Identity {
            cluster,
            epoch,
            node,
            name,
            raft_groups: BTreeSet::new(),
            boot: BootNonce::default(),
            reserved_seq: Seq(0),
            recovery_key,
            recovery_notice: Some(notice_of_voter(epoch, now)),
            recovered_by: None,
        };
        Ok(restore_writes(joined, &logs, copies))
    }
}

/// Orders the writes of a restore. The identity names the Raft groups only after their logs are on
/// disk, so that an interrupted restore does not look like a voter that has lost them.
fn restore_writes(
    joined: Identity,
    logs: &BTreeMap<GroupId, RecoveredRaftLog>,
    copies: Vec<Write>,
) -> Vec<Write> {
    let complete = Identity {
        raft_groups: logs.keys().copied().collect(),
        ..joined.clone()
    };
    let log_writes = logs
        .iter()
        .flat_map(|(&group, log)| replace_log(group, log));
    [Write::Identity(joined)]
        .into_iter()
        .chain(log_writes)
        .chain(copies)
        .chain([Write::Identity(complete)])
        .collect()
}
