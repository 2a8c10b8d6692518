//! How a node gives files to a region, and drives its jobs.

use std::sync::Arc;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::state::RegionState;
use crate::file_jobs::FileJobs;
use crate::request::Rules;
use crate::request::access::AccessRules;
use crate::state::snapshot;
use crate::storage::{FileError, FileId, Files};

/// Replicated data that can have a part of itself in [`Files`].
pub trait FileBacked {
    /// Takes the handles of the files that the data names, and uses `files` for new ones. A missing
    /// one counts as damaged.
    fn open(&mut self, files: &Arc<dyn Files>);

    /// The files that the data needs now.
    fn file_ids(&self) -> Vec<FileId>;

    /// Appends a snapshot that names the files instead of containing them. Returns false, and
    /// appends nothing, if there are none.
    fn encode_manifest(&self, bytes: &mut Vec<u8>) -> bool;

    /// Takes the results of finished jobs, and starts new ones. Returns whether entries have moved
    /// from memory to files, so that a manifest is small now.
    #[doc(alias = "poll")]
    fn tend(&mut self, now: Time) -> bool;

    /// Sets the least [`Files::room`] of the other voters that the leader needs for a majority.
    #[doc(alias = "free_space")]
    fn set_room_of_others(&mut self, bytes: i64);

    /// Why the last job has failed. It is retried.
    fn failure(&self) -> Option<&FileError>;

    /// Set if the data is that of a region, which can be [repaired](crate::repair).
    fn region(&self) -> Option<&RegionState> {
        None
    }

    /// See [`FileBacked::region`].
    fn region_mut(&mut self) -> Option<&mut RegionState> {
        None
    }
}

/// Tells a region which voters have the disks that limit it, so that its problems can name them.
pub fn name_limiting_voters(region: &mut RegionState, voters: &[NodeId], rules: &AccessRules) {
    if let Some(jobs) = &mut region.jobs {
        jobs.limiting_voters = voters
            .iter()
            .filter_map(|voter| rules.name_of(*voter))
            .collect();
    }
}

impl FileBacked for RegionState {
    fn open(&mut self, files: &Arc<dyn Files>) {
        self.data.streams.uncounted_mut().open(&**files);
        self.jobs = Some(Box::new(FileJobs::new(files)));
    }

    fn file_ids(&self) -> Vec<FileId> {
        self.data.streams.file_ids()
    }

    fn encode_manifest(&self, bytes: &mut Vec<u8>) -> bool {
        let ids = self.data.streams.kept_file_ids();
        let needs_manifest = !ids.is_empty() || self.data.streams.has_unreadable_records();
        if needs_manifest {
            snapshot::encode_manifest(&self.data, &ids, bytes);
        }
        needs_manifest
    }

    fn tend(&mut self, now: Time) -> bool {
        // Earlier versions cannot read a manifest.
        if self.data.streams.rules() < Rules::Versions {
            return false;
        }
        let Some(jobs) = &mut self.jobs else {
            return false;
        };
        jobs.poll(self.data.streams.uncounted_mut(), now)
    }

    fn set_room_of_others(&mut self, bytes: i64) {
        if let Some(jobs) = &mut self.jobs {
            jobs.free_space_of_others = bytes;
        }
    }

    fn failure(&self) -> Option<&FileError> {
        self.jobs.as_ref()?.failure()
    }

    fn region(&self) -> Option<&RegionState> {
        Some(self)
    }

    fn region_mut(&mut self) -> Option<&mut RegionState> {
        Some(self)
    }
}
