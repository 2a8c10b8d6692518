//! Creates a backup from the data directories of stopped nodes.
//!
//! The directories can have several copies of a group: in use, damaged, or set aside. The backup
//! takes the newest one of the control plane, and then of each region that this knows. It leaves
//! out an entry that can be read only if the operator says so, and then all later ones too.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::control::ReplicatedState;
use hivemind_membership::storage::cached_cluster_state;
use hivemind_raft::{
    CONTROL_PLANE_NAME, EntryFault, ReplayError, SnapshotEncoder as _, StateMachine as _,
};
use hivemind_records::store::{File, Files};
use thiserror::Error;

use super::backup::Backup;
use crate::cluster_state::ClusterState;
use crate::copies::region_backup::{RegionBackup, SavedRegion};
use crate::copies::stored_copy::{FoundLog, StoredCopy};
use crate::ids::GroupId;
use crate::keys::Keys;
use crate::machine::cluster_state_cache;
use crate::raft::replay::Replayed;
use crate::regions::GLOBAL;
use crate::time::Timestamp;
use crate::wire::region::RegionName;

/// What the operator has chosen.
#[derive(Clone, Debug, Default)]
pub struct OfflineChoice {
    /// The first entry to leave out, by the name of a region or [`CONTROL_PLANE_NAME`].
    pub stop_before: BTreeMap<String, u64>,
    /// The id of a copy to take in place of the newest one of its group.
    pub copy: Option<String>,
}

/// Why a backup cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[allow(missing_docs, reason = "the messages explain the variants")]
pub enum OfflineError {
    #[error(
        "no readable state of the cluster was found; add the data directory of a voter with \
         --data-dir"
    )]
    NoControlPlane,
    #[error(
        "cannot apply the entry {index} of {name}: {fault}; to save all that came before it, pass `--stop-before {name}:{index}`"
    )]
    Entry {
        name: String,
        index: u64,
        fault: EntryFault,
    },
    #[error(
        "the snapshot of {name} includes the entries up to {snapshot}; name a later entry, or use an earlier backup"
    )]
    BeforeSnapshot { name: String, snapshot: u64 },
    #[error("no copy of a region {0} was found; correct --stop-before")]
    UnknownRegion(String),
    #[error(
        "no copy {0} of the cluster or its regions was found; without --copy, this command lists the copies"
    )]
    UnknownCopy(String),
    #[error(
        "no readable copy of the region {0} was found; pass the data directory of one of its \
         voters with --data-dir"
    )]
    NoRegion(RegionName),
}

/// Where the backup of a group has come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedGroup {
    /// The region, or [`CONTROL_PLANE_NAME`].
    pub name: String,
    /// The id of the copy.
    pub copy: String,
    /// See [`FoundLog::place`].
    pub place: String,
    /// The last entry in the backup.
    pub last_entry: u64,
    /// The time of its last command.
    pub time: Timestamp,
}

/// A backup while it is assembled.
pub struct OfflineBackup {
    /// The groups so far.
    pub backup: Backup,
    /// The files of records that they name.
    pub files: Vec<Arc<dyn File>>,
    /// Where each group has come from.
    pub saved: Vec<SavedGroup>,
    /// What the backup lacks, except for whole regions and lost records: it shows these itself.
    pub missing: Vec<String>,
    /// The places of the copies that were not taken, by their ids.
    pub unused: BTreeMap<String, String>,
    choice: OfflineChoice,
    copies: Vec<StoredCopy>,
    /// The state of the control plane as far as the newest cache has it, and the place of that
    /// cache.
    cached: Option<(ReplicatedState, String)>,
}

impl OfflineBackup {
    /// Decodes the copies. Of equally new ones, the first is preferred.
    pub fn new(logs: &[FoundLog], choice: OfflineChoice) -> Self {
        let mut copies = Vec::new();
        let mut missing = Vec::new();
        for log in logs {
            match log.decode::<ReplicatedState>() {
                Ok(decoded) => copies.extend(decoded),
                Err(reason) => missing.push(format!("the backup lacks {}: {reason}", log.place)),
            }
        }
        missing.dedup();
        let unused = copies
            .iter()
            .rev()
            .map(|copy| (copy.id.clone(), copy.place.clone()))
            .collect();
        let backup = Backup {
            snapshots: BTreeMap::new(),
        };
        OfflineBackup {
            backup,
            files: Vec::new(),
            saved: Vec::new(),
            missing,
            unused,
            choice,
            copies,
            cached: None,
        }
    }

    /// Offers the cache of a directory, in case the log of the control plane is damaged.
    pub fn add_cache(&mut self, place: String, cache: &[(Bytes, Bytes)]) {
        let Some(mut cluster_state) = cached_cluster_state(cache) else {
            return;
        };
        let events = cluster_state_cache::apply_events(cache, &mut cluster_state);
        let time = events.last().map(|event| event.time()).unwrap_or_default();
        if let Some(state) = ReplicatedState::rebuilt(cluster_state, time)
            && self
                .cached
                .as_ref()
                .is_none_or(|(known, _)| known.position() < state.position())
        {
            self.cached = Some((state, place));
        }
    }

    /// Adds all groups, and returns the state of the cluster. It reads all files of records, and
    /// creates replacements for damaged ones.
    ///
    /// # Errors
    /// [`OfflineError`].
    pub fn assemble(
        &mut self,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<ClusterState, OfflineError> {
        let state = self.add_control_plane(files, keys)?;
        self.add_group(GLOBAL, RegionName::GLOBAL, files, keys)?;
        for (group, region) in state.regions() {
            self.add_group(*group, region.name.as_str(), files, keys)?;
        }
        while let Some(fixed) = self
            .copies
            .iter()
            .map(|copy| copy.group)
            .find(|group| group.is_fixed_group())
        {
            self.add_group(fixed, &self.name_of_fixed_group(fixed), files, keys)?;
        }
        for copy in &self.copies {
            if self.unused.remove(&copy.id).is_some() {
                self.missing.push(format!(
                    "the backup lacks {}: the cluster does not have its region",
                    copy.place
                ));
            }
        }
        self.check_choice()?;
        Ok(state)
    }

    /// Like [`OfflineBackup::assemble`], for one created region. The directory of any of its voters
    /// is enough.
    ///
    /// # Errors
    /// [`OfflineError`].
    pub fn assemble_region(
        &mut self,
        name: &RegionName,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<ClusterState, OfflineError> {
        let no_region = || OfflineError::NoRegion(name.clone());
        // The state of the cluster only tells the group of the region, so its gaps do not matter.
        let known_gaps = self.missing.len();
        let state = self.add_control_plane(files, keys)?;
        self.missing.truncate(known_gaps);
        self.saved.clear();

        let (group, _) = state.region(name).ok_or_else(no_region)?;
        self.add_group(group, name.as_str(), files, keys)?;
        for other in &self.copies {
            self.unused.remove(&other.id);
        }
        let snapshot = self.backup.snapshots.remove(&group).ok_or_else(no_region)?;
        let region = SavedRegion::new(&state, group, false).ok_or_else(no_region)?;
        self.backup = RegionBackup { region, snapshot }.into_backup();
        self.check_choice()?;
        Ok(state)
    }

    fn check_choice(&self) -> Result<(), OfflineError> {
        if let Some(name) = self
            .choice
            .stop_before
            .keys()
            .find(|name| self.saved.iter().all(|group| group.name != **name))
        {
            return Err(OfflineError::UnknownRegion(name.clone()));
        }
        match &self.choice.copy {
            Some(id) if self.saved.iter().all(|group| group.copy != *id) => {
                Err(OfflineError::UnknownCopy(id.clone()))
            }
            _ => Ok(()),
        }
    }

    fn add_control_plane(
        &mut self,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<ClusterState, OfflineError> {
        // The directory of a non-voter has only a cache.
        if self.copies.is_empty() {
            return Err(OfflineError::NoControlPlane);
        }
        let known_gaps = self.missing.len();
        self.add_group(GroupId::CONTROL, CONTROL_PLANE_NAME, files, keys)?;
        let logged = self
            .backup
            .snapshots
            .get(&GroupId::CONTROL)
            .and_then(|snapshot| ReplicatedState::decode(snapshot).ok());
        let is_damaged = logged.is_none() || self.missing.len() > known_gaps;
        let may_use_cache = is_damaged && !self.choice.stop_before.contains_key(CONTROL_PLANE_NAME);
        match self.cached.take() {
            Some((cached, place))
                if may_use_cache
                    && logged
                        .as_ref()
                        .is_none_or(|logged| logged.position() < cached.position()) =>
            {
                self.missing.truncate(known_gaps);
                Ok(self.use_cached(cached, &place))
            }
            _ => Ok(logged.ok_or(OfflineError::NoControlPlane)?.cluster_state),
        }
    }

    /// Replaces the control plane, which is the only group so far.
    fn use_cached(&mut self, cached: ReplicatedState, place: &str) -> ClusterState {
        let cluster_state = cached.cluster_state.clone();
        let mut snapshot = Vec::new();
        let _complete = cached.encoder().encode_next(usize::MAX, &mut snapshot);
        self.backup
            .snapshots
            .insert(GroupId::CONTROL, snapshot.into());
        self.saved.clear();
        self.missing.push(format!(
            "the log of the control plane is damaged or missing, so the state of the cluster comes from {place}. It lacks the join tokens, \
             the absent hosts, and perhaps the last changes"
        ));
        cluster_state
    }

    /// The log of a state machine that is not a region has only the hash of its name.
    fn name_of_fixed_group(&self, fixed: GroupId) -> String {
        let chosen = self
            .choice
            .stop_before
            .keys()
            .find(|name| GroupId::of_state_machine(name) == fixed);
        chosen
            .cloned()
            .unwrap_or_else(|| format!("state-machine-{fixed}"))
    }

    /// Takes the copies of a group out of the list, the best one first. A region has another group
    /// after each recovery.
    fn take_copies(&mut self, group: GroupId, name: &str) -> Vec<StoredCopy> {
        let belongs = |copy: &mut StoredCopy| {
            let has_name = match &copy.region {
                Some(region) if !copy.group.is_fixed_group() => region.as_str() == name,
                Some(_) | None => {
                    copy.group == group || copy.group == GroupId::of_state_machine(name)
                }
            };
            has_name && copy.group.is_state_machine() == group.is_state_machine()
        };
        let mut copies: Vec<StoredCopy> = self.copies.extract_if(.., belongs).collect();
        let is_chosen = |copy: &StoredCopy| self.choice.copy.as_ref() == Some(&copy.id);
        if copies.iter().any(is_chosen) {
            copies.retain(is_chosen);
            // The copy in use can have the same id as a differing copy, and needs no selection.
            copies.sort_by_cached_key(|copy| !copy.differs);
        }
        // A fixed group keeps its id through a recovery, so a copy from before that can have a
        // higher term.
        let is_current = |copy: &StoredCopy| copy.group.is_fixed_group() && !copy.is_set_aside;
        copies
            .sort_by_cached_key(|copy| Reverse((copy.group, is_current(copy), copy.replay.end())));
        copies
    }

    fn add_group(
        &mut self,
        group: GroupId,
        name: &str,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<(), OfflineError> {
        let copies = self.take_copies(group, name);
        let Some(newest) = copies.first() else {
            return Ok(());
        };
        let end = newest.replay.end();
        let last_entry = self.last_entry(name, end.index);
        // An older snapshot of the same log can reach further back.
        let equals = copies.iter().filter(|copy| {
            copy.id == newest.id && copy.replay.end() == end && copy.differs == newest.differs
        });
        let Some((copy, result)) = least_damaged(
            equals.filter(|copy| copy.replay.range().contains(&last_entry)),
            last_entry,
            files,
            keys,
        ) else {
            return Err(OfflineError::BeforeSnapshot {
                name: name.to_owned(),
                snapshot: *newest.replay.range().start(),
            });
        };
        self.unused.remove(&copy.id);
        let replayed = match result {
            Ok(replayed) => replayed,
            Err(ReplayError::Entry { index, fault }) => {
                return Err(OfflineError::Entry {
                    name: name.to_owned(),
                    index,
                    fault,
                });
            }
            Err(ReplayError::Unreadable(error)) => {
                self.missing
                    .push(format!("the backup lacks {name}: {error}"));
                return Ok(());
            }
        };

        if let Some(loss) = &copy.loss {
            self.missing.push(format!(
                "the log of {name} is damaged, so the backup lacks {loss}"
            ));
        }
        // A repaired copy has a snapshot after the entry at which it was set aside.
        if copies.iter().any(|other| {
            other.differs
                && other.group == copy.group
                && other.replay.end().index >= *copy.replay.range().start()
        }) {
            self.missing.push(format!(
                "the copy of {name} may differ from those of the majority; prefer the directory \
                 of another voter"
            ));
        }
        if copy.group < group {
            self.missing.push(format!(
                "the copy of {name} is from before its last recovery, so the backup lacks all changes since then"
            ));
        }
        for stream in &replayed.damaged_streams {
            self.missing.push(format!(
                "the stream {stream} of {name} is empty in the backup, because its files are damaged beyond repair"
            ));
        }
        self.saved.push(SavedGroup {
            name: name.to_owned(),
            copy: copy.id.clone(),
            place: copy.place.clone(),
            last_entry,
            time: replayed.time,
        });
        self.backup.snapshots.insert(group, replayed.snapshot);
        self.files.extend(replayed.files);
        Ok(())
    }

    /// The last entry to apply of a log that has the entries up to `end`. Notes what that leaves
    /// out.
    fn last_entry(&mut self, name: &str, end: u64) -> u64 {
        let Some(&stop) = self.choice.stop_before.get(name) else {
            return end;
        };
        let wanted = stop.saturating_sub(1);
        if wanted < end {
            self.missing.push(format!(
                "the backup lacks the entries {stop} to {end} of {name}, as requested"
            ));
        } else if wanted > end {
            self.missing.push(format!(
                "the backup lacks the entries {} to {wanted} of {name}; add the directory of \
                 another voter",
                end + 1
            ));
        }
        wanted.min(end)
    }
}

/// Replays equally new copies until one is whole.
fn least_damaged<'a>(
    copies: impl Iterator<Item = &'a StoredCopy>,
    last_entry: u64,
    files: &Arc<dyn Files>,
    keys: &dyn Keys,
) -> Option<(&'a StoredCopy, Result<Replayed, ReplayError>)> {
    let damage = |result: &Result<Replayed, ReplayError>| {
        result
            .as_ref()
            .map_or(u64::MAX, |replayed| replayed.lost_records)
    };
    let mut tried = Vec::new();
    for copy in copies {
        let result = copy.replay.run(last_entry, files, keys);
        if damage(&result) == 0 {
            return Some((copy, result));
        }
        tried.push((copy, result));
    }
    tried.into_iter().min_by_key(|(_, result)| damage(result))
}
