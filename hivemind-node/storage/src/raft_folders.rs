//! The places of Raft logs and snapshots in a data directory.

use std::path::{Path, PathBuf};

use hivemind_core::ids::GroupId;

use crate::data_folder::file_names;
use crate::snapshot_files::SnapshotFiles;

/// Where a store keeps its data.
#[derive(Clone, Debug)]
pub(crate) enum RaftFolders {
    /// The store of the control plane, in this data directory.
    Control(PathBuf),
    /// The store of all other groups, in this data directory.
    Others(PathBuf),
}

impl RaftFolders {
    pub(crate) fn log(&self) -> PathBuf {
        match self {
            RaftFolders::Control(folder) => folder.join("raft"),
            RaftFolders::Others(folder) => folder.join("groups").join("raft"),
        }
    }

    pub(crate) fn snapshots(&self, group: GroupId) -> PathBuf {
        match self {
            RaftFolders::Control(folder) => folder.join("snapshots"),
            RaftFolders::Others(folder) => folder.join("groups").join(format!("snapshots-{group}")),
        }
    }

    pub(crate) fn data_folder(&self) -> &Path {
        match self {
            RaftFolders::Control(folder) | RaftFolders::Others(folder) => folder,
        }
    }

    pub(crate) fn is_for(&self, group: GroupId) -> bool {
        matches!(self, RaftFolders::Control(_)) == (group == GroupId::CONTROL)
    }

    /// The groups that have a snapshot, or whose snapshots cannot be listed.
    pub(crate) fn groups_with_snapshots(&self) -> Vec<GroupId> {
        let mut groups = match self {
            RaftFolders::Control(_) => vec![GroupId::CONTROL],
            RaftFolders::Others(folder) => {
                let names = file_names(&folder.join("groups")).unwrap_or_default();
                names
                    .iter()
                    .filter_map(|name| name.strip_prefix("snapshots-")?.parse().ok())
                    .map(GroupId)
                    .collect()
            }
        };
        groups.retain(|group| {
            !SnapshotFiles::new(self.snapshots(*group))
                .list()
                .is_ok_and(|files| files.is_empty())
        });
        groups
    }

    /// The files and directories that contain the data.
    pub(crate) fn all(&self) -> Vec<PathBuf> {
        match self {
            RaftFolders::Control(folder) => vec![folder.join("raft"), folder.join("snapshots")],
            RaftFolders::Others(folder) => vec![folder.join("groups")],
        }
    }
}
