//! Keeps a copy that differs from those of the other voters, while its replica runs on.
//!
//! Such a copy may have acknowledged writes that its group has lost. So it stays when the group
//! confirms a read.

use hivemind_types::SmallMap;

use super::set_aside::{CopyLabel, NO_HISTORY, SNAPSHOT_PANICS};
use super::{ControlCopy, HostAccess, HostView, Output, RegionCopies};
use crate::groups::{FrozenCopy, LogEnd};
use crate::ids::GroupId;
use crate::regions::GLOBAL;

/// A fault that returns after each repair must not fill the disk, and only an operator may delete
/// these copies. So the replica stops when its group has this many.
const MAX_COPIES: usize = 8;

impl RegionCopies {
    pub(crate) fn set_differing_copy_aside(
        &mut self,
        group: GroupId,
        end: LogEnd,
        data: &dyn FrozenCopy,
        control: Option<ControlCopy>,
        host: &mut HostAccess<'_>,
    ) {
        let Some(identity) = &host.identity else {
            return;
        };
        let label = CopyLabel {
            region: self.label_of(group, &host.view()),
            group,
            history: (identity.epoch.generation, NO_HISTORY),
            end,
            revision: data.revision(host.ctx.keys),
            control: if group == GLOBAL {
                control.map(ControlCopy::encode)
            } else {
                None
            },
        };
        match self.set_aside.store(label, data) {
            Some(write) => self.outputs.push_back(Output::Persist(write)),
            None => host.groups.handle_failure(group, SNAPSHOT_PANICS.into()),
        }
    }

    /// Stops a replica that has just differed once too often. After a restart, it is repaired like
    /// any other.
    pub(crate) fn stop_if_it_keeps_differing(&self, group: GroupId, host: &mut HostAccess<'_>) {
        let count = self
            .differing_labels()
            .filter(|label| label.group == group)
            .count();
        // The group must not lose its majority. And the choices of an operator do not repeat by
        // themselves.
        let verdict = host
            .groups
            .overview()
            .comparison(group)
            .and_then(|status| status.last.as_deref());
        let can_stop = verdict.is_some_and(|verdict| {
            verdict.trusted.is_none() && verdict.has_majority_without(host.ctx.node)
        });
        if count >= MAX_COPIES && can_stop {
            let error = format!(
                "its copy keeps differing from those of the other voters, and `hivemind region copies` lists {count} that are set aside. The \
                 disk or the memory may be faulty"
            );
            host.groups.handle_failure(group, error);
        }
    }

    /// The last entry at which the data of each group has differed.
    pub(crate) fn differing_ends(&self, generation: u16) -> SmallMap<GroupId, LogEnd> {
        let mut ends = SmallMap::new();
        // Each generation has new logs of `global` and of the fixed groups.
        for label in self
            .differing_labels()
            .filter(|label| label.group.is_created_region() || label.history.0 == generation)
        {
            let end = ends.entry(label.group).or_insert(label.end);
            if label.end.is_newer_than(end) {
                *end = label.end;
            }
        }
        ends
    }

    /// The end of the last differing copy of a group, while its replica may still differ. After a
    /// restart, only that copy shows this.
    pub(super) fn unrepaired_end(&self, group: GroupId, host: &HostView<'_>) -> Option<LogEnd> {
        let end = self
            .differing_ends(host.identity?.epoch.generation)
            .remove(&group)?;
        if let Some(log) = self.recovered_logs.get(&group) {
            let snapshot = log.snapshot.as_ref()?;
            return (snapshot.index <= end.index && snapshot.term <= end.term).then_some(end);
        }
        let is_unknown = host.groups.failures().awaits_logs()
            || host.groups.failures().stopped().contains(&group);
        (is_unknown || host.groups.overview().awaits_repair(group)).then_some(end)
    }

    fn differing_labels(&self) -> impl Iterator<Item = &CopyLabel> {
        self.set_aside
            .copies
            .iter()
            .map(|copy| &copy.label)
            .filter(|label| label.differs())
    }
}
