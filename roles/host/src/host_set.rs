//! The hosts of a directory in which each file describes one host.
//!
//! An error in a file does not remove its host: the last valid version stays active until the file
//! is corrected or removed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hivemind_types::ids::NodeName;

use crate::file::{self, FileProblem, HostDefinition, HostFileError, HostFileRules, ParsedHost};
use crate::file_content::{FileContent, is_host_file};
use crate::folder_change::{FolderUpdate, ReportedErrors};

/// The hosts of one directory. It does not access the file system: the caller reads the files.
#[derive(Debug)]
pub struct HostSet {
    rules: HostFileRules,
    files: BTreeMap<PathBuf, FileState>,
    reported: ReportedErrors,
}

#[derive(Debug, Default)]
struct FileState {
    /// The last valid version. It is not active while another file uses its host name.
    latest: Option<HostDefinition>,
    /// Line and column of the host name in `latest`.
    name_location: (usize, usize),
    /// The version that is active. No two active hosts have the same name.
    active: Option<HostDefinition>,
    /// The errors in the current content of the file.
    errors: Vec<HostFileError>,
}

impl HostSet {
    /// Creates a set without hosts.
    pub fn new(rules: HostFileRules) -> Self {
        HostSet {
            rules,
            files: BTreeMap::new(),
            reported: ReportedErrors::default(),
        }
    }

    /// The active hosts, by name.
    pub fn hosts(&self) -> BTreeMap<&NodeName, &HostDefinition> {
        self.files
            .values()
            .filter_map(|state| state.active.as_ref())
            .map(|host| (&host.name, host))
            .collect()
    }

    /// Updates the hosts from files that were read again and files that were removed. Other files
    /// keep their state. Paths that are not [host files](is_host_file) are ignored.
    pub fn update(
        &mut self,
        mut read: BTreeMap<PathBuf, FileContent>,
        removed: &BTreeSet<PathBuf>,
    ) -> FolderUpdate {
        read.retain(|path, _| is_host_file(path));
        self.update_all(read, removed)
    }

    /// Like [`update`](Self::update), but accepts any file name.
    pub(crate) fn update_all(
        &mut self,
        read: BTreeMap<PathBuf, FileContent>,
        removed: &BTreeSet<PathBuf>,
    ) -> FolderUpdate {
        let before: BTreeMap<NodeName, HostDefinition> = self
            .hosts()
            .into_iter()
            .map(|(name, host)| (name.clone(), host.clone()))
            .collect();
        let mut change = FolderUpdate::default();
        self.files.retain(|path, _| !removed.contains(path));
        for (path, content) in read {
            let parsed = content
                .bytes(&path)
                .and_then(|bytes| file::parse_host(&path, bytes, None, &self.rules));
            let state = self.files.entry(path).or_default();
            match parsed {
                Ok(ParsedHost {
                    host,
                    name_location,
                    ..
                }) => {
                    state.latest = Some(host);
                    state.name_location = name_location;
                    state.errors.clear();
                }
                Err(errors) => state.errors = errors,
            }
        }
        let conflicts = self.activate_latest();
        self.report_errors(&conflicts, &mut change);
        let after = self.hosts();
        change.changed = after
            .values()
            .filter(|host| before.get(&host.name) != Some(**host))
            .map(|host| (*host).clone())
            .collect();
        change.removed = before
            .keys()
            .filter(|name| !after.contains_key(name))
            .cloned()
            .collect();
        change
    }

    /// Activates the latest version of each file, unless another file has the same host name.
    /// Returns the files that lost such a conflict, each with the file that has the name.
    ///
    /// The file that is already active under a name keeps it. Otherwise the first file by name gets
    /// it. The loser falls back to its active version, whose name may conflict with a third file.
    /// Each round adds at least one loser, and a loser never leaves the list, so the loop ends.
    fn activate_latest(&mut self) -> BTreeMap<PathBuf, PathBuf> {
        let mut losers: BTreeMap<PathBuf, PathBuf> = BTreeMap::new();
        loop {
            let mut owners: BTreeMap<&NodeName, &PathBuf> = BTreeMap::new();
            for (path, state) in &self.files {
                let host = if losers.contains_key(path) {
                    &state.active
                } else {
                    &state.latest
                };
                let Some(host) = host else { continue };
                let owner = owners.entry(&host.name).or_insert(path);
                if state
                    .active
                    .as_ref()
                    .is_some_and(|active| active.name == host.name)
                {
                    *owner = path;
                }
            }
            let new_losers: Vec<(PathBuf, PathBuf)> = self
                .files
                .iter()
                .filter(|(path, _)| !losers.contains_key(*path))
                .filter_map(|(path, state)| {
                    let owner = owners.get(&state.latest.as_ref()?.name)?;
                    (*owner != path).then(|| (path.clone(), (*owner).clone()))
                })
                .collect();
            if new_losers.is_empty() {
                break;
            }
            losers.extend(new_losers);
        }
        for (path, state) in &mut self.files {
            if !losers.contains_key(path) {
                state.active.clone_from(&state.latest);
            }
        }
        losers
    }

    fn report_errors(&mut self, conflicts: &BTreeMap<PathBuf, PathBuf>, change: &mut FolderUpdate) {
        let errors_of = |(path, state): (&PathBuf, &FileState)| {
            let conflict = conflicts
                .get(path)
                .zip(state.latest.as_ref())
                .map(|(other, host)| name_conflict(path, state, host, other));
            state
                .errors
                .iter()
                .cloned()
                .chain(conflict)
                .collect::<Vec<_>>()
        };
        self.reported
            .update(self.files.iter().flat_map(errors_of).collect(), change);
    }
}

fn name_conflict(
    path: &Path,
    state: &FileState,
    host: &HostDefinition,
    other: &Path,
) -> HostFileError {
    let (line, column) = state.name_location;
    let problem = FileProblem::DuplicateHostName {
        name: host.name.to_string(),
        other: other.to_owned(),
    };
    HostFileError {
        file: path.to_owned(),
        line,
        column,
        key: "name".to_owned(),
        problem,
    }
}
