//! Creates a backup from the data folders of stopped nodes.
//!
//! The folders can have several copies of a group: in use, damaged, or set aside. The backup takes the newest one of the control plane, and
//! then of each region that this knows. It leaves out an entry that can be read only if the operator says so, and then all later ones too.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_records::store::{File, Files};
use thiserror::Error;

use super::backup::Backup;
use crate::cluster_state::ClusterState;
use crate::control::ReplicatedState;
use crate::copies::stored_copy::{FoundLog, StoredCopy};
use crate::ids::GroupId;
use crate::keys::Keys;
use crate::raft::StateMachine as _;
use crate::raft::entry_panic::CONTROL_PLANE_NAME;
use crate::raft::replay::{EntryFault, ReplayError};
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

/// Why there is no backup.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[allow(missing_docs, reason = "the messages explain the variants")]
pub enum OfflineError {
    #[error("no readable state of the cluster was found; add the data folder of a voter with --data-dir")]
    NoControlPlane,
    #[error("cannot apply the entry {index} of {name}: {fault}; to save all that came before it, pass `--stop-before {name}:{index}`")]
    Entry { name: String, index: u64, fault: EntryFault },
    #[error("the snapshot of {name} includes the entries up to {snapshot}; name a later entry, or use an earlier backup")]
    BeforeSnapshot { name: String, snapshot: u64 },
    #[error("no copy of a region {0} was found; correct --stop-before")]
    UnknownRegion(String),
    #[error("no copy {0} of the cluster or its regions was found; without --copy, this command lists the copies")]
    UnknownCopy(String),
}

/// Where the backup of a group has come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedGroup {
    /// The region, or [`CONTROL_PLANE_NAME`].
    pub name: String,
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
    /// Their sources.
    pub saved: Vec<SavedGroup>,
    /// What the backup lacks, except for whole regions and lost records: it shows these itself.
    pub missing: Vec<String>,
    /// The places of the copies that were not taken, by their ids.
    pub unused: BTreeMap<String, String>,
    choice: OfflineChoice,
    copies: Vec<StoredCopy>,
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
        let unused = copies.iter().rev().map(|copy| (copy.id.clone(), copy.place.clone())).collect();
        let backup = Backup { snapshots: BTreeMap::new() };
        OfflineBackup { backup, files: Vec::new(), saved: Vec::new(), missing, unused, choice, copies }
    }

    /// Adds all groups, and returns the state of the cluster. It reads all files of records, and creates replacements for damaged ones.
    ///
    /// # Errors
    /// [`OfflineError`].
    pub fn assemble(&mut self, files: &Arc<dyn Files>, keys: &dyn Keys) -> Result<ClusterState, OfflineError> {
        let is_known_copy = self.choice.copy.as_ref().is_some_and(|id| self.unused.contains_key(id));
        self.add_group(GroupId::CONTROL, CONTROL_PLANE_NAME, files, keys)?;
        let control = self.backup.snapshots.get(&GroupId::CONTROL).and_then(|snapshot| ReplicatedState::decode(snapshot).ok());
        let state = control.ok_or(OfflineError::NoControlPlane)?.cluster_state;
        self.add_group(GLOBAL, RegionName::GLOBAL, files, keys)?;
        for (group, region) in state.regions() {
            self.add_group(*group, region.name.as_str(), files, keys)?;
        }

        if let Some(name) = self.choice.stop_before.keys().find(|name| self.saved.iter().all(|group| group.name != **name)) {
            return Err(OfflineError::UnknownRegion(name.clone()));
        }
        match &self.choice.copy {
            Some(id) if !is_known_copy || self.unused.contains_key(id) => Err(OfflineError::UnknownCopy(id.clone())),
            _ => Ok(state),
        }
    }

    /// Takes the copies of a group out of the list, the best one first. A region has another group after each recovery.
    fn take_copies(&mut self, group: GroupId, name: &str) -> Vec<StoredCopy> {
        let belongs = |copy: &mut StoredCopy| copy.region.as_ref().map_or(copy.group == group, |region| region.as_str() == name);
        let mut copies: Vec<StoredCopy> = self.copies.extract_if(.., belongs).collect();
        let is_chosen = |copy: &StoredCopy| self.choice.copy.as_ref() == Some(&copy.id);
        if copies.iter().any(is_chosen) {
            copies.retain(is_chosen);
            // The copy in use can have the same id as one that was just set aside, and needs no selection.
            copies.sort_by_key(|copy| !copy.differs);
        }
        copies.sort_by_key(|copy| Reverse((copy.group, copy.replay.end())));
        copies
    }

    fn add_group(&mut self, group: GroupId, name: &str, files: &Arc<dyn Files>, keys: &dyn Keys) -> Result<(), OfflineError> {
        let copies = self.take_copies(group, name);
        let Some(newest) = copies.first() else { return Ok(()) };
        let end = newest.replay.end();
        let last_entry = self.last_entry(name, end.index);
        // An older snapshot of the same log can reach further back.
        let Some(copy) = copies.iter().find(|copy| copy.replay.end() == end && copy.replay.range().contains(&last_entry)) else {
            return Err(OfflineError::BeforeSnapshot { name: name.to_owned(), snapshot: *newest.replay.range().start() });
        };
        self.unused.remove(&copy.id);
        let replayed = match copy.replay.run(last_entry, files, keys) {
            Ok(replayed) => replayed,
            Err(ReplayError::Entry { index, fault }) => return Err(OfflineError::Entry { name: name.to_owned(), index, fault }),
            Err(ReplayError::Unreadable(error)) => {
                self.missing.push(format!("the backup lacks {name}: {error}"));
                return Ok(());
            }
        };

        if let Some(loss) = &copy.loss {
            self.missing.push(format!("the log of {name} is damaged, so the backup lacks {loss}"));
        }
        // A mended copy has a snapshot after the entry at which it was set aside.
        if copies.iter().any(|other| other.differs && other.group == copy.group && other.replay.end().index >= *copy.replay.range().start())
        {
            self.missing.push(format!("the copy of {name} may differ from those of the majority; prefer the folder of another voter"));
        }
        if copy.group < group {
            self.missing.push(format!("the copy of {name} is from before its last recovery, so the backup lacks all changes since then"));
        }
        for stream in &replayed.damaged_streams {
            self.missing.push(format!("the stream {stream} of {name} is empty in the backup, because its files are damaged beyond repair"));
        }
        self.saved.push(SavedGroup { name: name.to_owned(), place: copy.place.clone(), last_entry, time: replayed.time });
        self.backup.snapshots.insert(group, replayed.snapshot);
        self.files.extend(replayed.files);
        Ok(())
    }

    /// The last entry to apply of a log that has the entries up to `end`. Notes what that leaves out.
    fn last_entry(&mut self, name: &str, end: u64) -> u64 {
        let Some(&stop) = self.choice.stop_before.get(name) else { return end };
        let wanted = stop.saturating_sub(1);
        if wanted < end {
            self.missing.push(format!("the backup lacks the entries {stop} to {end} of {name}, as requested"));
        } else if wanted > end {
            self.missing.push(format!("the backup lacks the entries {} to {wanted} of {name}; add the folder of another voter", end + 1));
        }
        wanted.min(end)
    }
}
