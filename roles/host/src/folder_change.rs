//! What changed in a directory of host files since the last update.

use std::collections::BTreeMap;
use std::path::PathBuf;

use hivemind_types::ids::NodeName;

use crate::file::{HostDefinition, HostFileError};

/// The difference between two states of a directory: what to publish, and which errors to report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FolderUpdate {
    /// Hosts that are new or have new content, by name.
    pub changed: Vec<HostDefinition>,
    /// Hosts that no longer exist.
    pub removed: Vec<NodeName>,
    /// All errors of each file whose errors changed, by file and line.
    pub errors: Vec<HostFileError>,
    /// Files that had errors and have none now, or were removed.
    pub corrected: Vec<PathBuf>,
}

impl FolderUpdate {
    /// Whether nothing changed.
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty()
            && self.removed.is_empty()
            && self.errors.is_empty()
            && self.corrected.is_empty()
    }
}

/// The errors that were already reported, by file.
#[derive(Debug, Default)]
pub(crate) struct ReportedErrors(BTreeMap<PathBuf, Vec<HostFileError>>);

impl ReportedErrors {
    /// Takes all current errors, and adds those of files whose errors changed, and the corrected
    /// files, to `change`.
    pub(crate) fn update(&mut self, current: Vec<HostFileError>, change: &mut FolderUpdate) {
        let mut by_file: BTreeMap<PathBuf, Vec<HostFileError>> = BTreeMap::new();
        for error in current {
            by_file.entry(error.file.clone()).or_default().push(error);
        }
        change.corrected.extend(
            self.0
                .keys()
                .filter(|file| !by_file.contains_key(*file))
                .cloned(),
        );
        let has_changed =
            |(file, errors): &(&PathBuf, &Vec<HostFileError>)| self.0.get(*file) != Some(*errors);
        change.errors.extend(
            by_file
                .iter()
                .filter(has_changed)
                .flat_map(|(_, errors)| errors.clone()),
        );
        self.0 = by_file;
    }
}
