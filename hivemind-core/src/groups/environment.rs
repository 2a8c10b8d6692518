//! What all groups of a node share, including groups that are created later.

use std::sync::Arc;

use hivemind_records::store::Files;

use super::group::Group;
use super::{AccessRules, InstalledGroup, Workplace};

#[derive(Default)]
pub(super) struct Environment {
    pub(super) files: Option<Arc<dyn Files>>,
    pub(super) workplace: Option<Arc<Workplace>>,
    pub(super) access_rules: AccessRules,
    pub(super) is_disk_full: bool,
    /// Why the logs cannot be used now, although they may be intact.
    pub(super) unreadable: Option<String>,
}

impl Environment {
    pub(super) fn new_group(&self, installed: InstalledGroup) -> Group {
        let mut group = Group::new(installed.with_files(self.files.as_ref()));
        group.replica.is_disk_full = self.is_disk_full;
        group.replica.workplace = self.workplace.clone();
        group.set_access_rules(&self.access_rules);
        group
    }
}
