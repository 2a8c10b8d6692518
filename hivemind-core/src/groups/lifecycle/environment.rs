//! What all groups of a node share, including groups that are created later.

use std::sync::Arc;

use hivemind_records::store::Files;
use hivemind_types::SmallMap;

use crate::groups::group::Group;
use crate::groups::{AccessRules, InstalledGroup, LogEnd, WorkerContext};
use crate::ids::GroupId;

#[derive(Default)]
pub(in crate::groups) struct Environment {
    pub(in crate::groups) files: Option<Arc<dyn Files>>,
    pub(in crate::groups) worker_context: Option<Arc<WorkerContext>>,
    pub(in crate::groups) access_rules: AccessRules,
    pub(in crate::groups) is_disk_full: bool,
    /// See [`Groups::prepare_stop`](crate::groups::Groups::prepare_stop).
    pub(in crate::groups) is_stopping: bool,
    /// See [`Groups::set_differing_ends`](crate::groups::Groups::set_differing_ends).
    pub(in crate::groups) differing_ends: SmallMap<GroupId, LogEnd>,
    /// Why the logs cannot be used now, although they may be intact.
    pub(in crate::groups) unreadable: Option<String>,
}

impl Environment {
    pub(in crate::groups) fn new_group(&self, mut installed: InstalledGroup) -> Group {
        if let Some(end) = self.differing_ends.get(&installed.id) {
            installed.replica.set_differing_end(*end);
        }
        let mut group = Group::new(installed.with_files(self.files.as_ref()));
        group.replica.is_disk_full = self.is_disk_full;
        group.replica.worker_context = self.worker_context.clone();
        group.set_access_rules(&self.access_rules);
        group
    }
}
