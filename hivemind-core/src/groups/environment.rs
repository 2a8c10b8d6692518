//! What all groups of a node share, including groups that are created later.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_records::store::Files;

use super::group::Group;
use super::{AccessRules, InstalledGroup, LogEnd, WorkerContext};
use crate::ids::GroupId;

#[derive(Default)]
pub(super) struct Environment {
    pub(super) files: Option<Arc<dyn Files>>,
    pub(super) worker_context: Option<Arc<WorkerContext>>,
    pub(super) access_rules: AccessRules,
    pub(super) is_disk_full: bool,
    /// See [`Groups::prepare_stop`](super::Groups::prepare_stop).
    pub(super) is_stopping: bool,
    /// See [`Groups::set_differing_ends`](super::Groups::set_differing_ends).
    pub(super) differing_ends: BTreeMap<GroupId, LogEnd>,
    /// Why the logs cannot be used now, although they may be intact.
    pub(super) unreadable: Option<String>,
}

impl Environment {
    pub(super) fn new_group(&self, mut installed: InstalledGroup) -> Group {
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
