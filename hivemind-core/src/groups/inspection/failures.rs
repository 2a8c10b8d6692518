//! Tells which groups have stopped on this node, and why. [`FailureKind`] lists how each of them
//! continues.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::Symptom;

use crate::groups::group::{FailureKind, Group};
use crate::ids::GroupId;
use crate::settings::Settings;
use crate::time::Time;

#[derive(Clone, Copy)]
pub(crate) struct Failures<'a> {
    pub(in crate::groups) groups: &'a SmallMap<GroupId, Group>,
    /// Why the logs cannot be used now, although they may be intact.
    pub(in crate::groups) unreadable: Option<&'a str>,
}

impl<'a> Failures<'a> {
    /// Whether a log is lost or unreadable, or a replica has stopped.
    pub(crate) fn has_failed(self) -> bool {
        self.unreadable.is_some() || self.groups.values().any(|group| group.failure.is_some())
    }

    /// Whether a group has stopped, although its log may be intact.
    pub(crate) fn has_stopped_with_log(self, id: GroupId) -> bool {
        self.groups
            .get(&id)
            .is_some_and(|group| group.has_stopped_with_log())
    }

    /// The groups that stopped on this node, although their logs may be intact.
    pub(crate) fn stopped(self) -> BTreeSet<GroupId> {
        self.groups
            .iter()
            .filter(|(_, group)| group.has_stopped_with_log())
            .map(|(&id, _)| id)
            .collect()
    }

    /// The error of a group that a panic has stopped.
    pub(crate) fn panic(self) -> Option<&'a str> {
        let mut failures = self
            .groups
            .values()
            .filter_map(|group| group.failure.as_ref());
        let failure = failures
            .find(|failure| failure.kind == FailureKind::Stopped && failure.panic.is_some())?;
        Some(&failure.error)
    }

    /// Whether the driver must open the logs again.
    pub(crate) fn awaits_logs(self) -> bool {
        self.unreadable.is_some()
    }

    /// Whether a group has stopped until then.
    pub(crate) fn awaits_log(self, id: GroupId) -> bool {
        self.groups.get(&id).is_some_and(|group| group.awaits_log())
    }

    /// Why the logs cannot be used, and which groups have stopped because of that.
    pub(crate) fn log_problem(self) -> Option<String> {
        let error = self.unreadable?;
        let stopped: Vec<String> = self
            .groups
            .values()
            .filter(|group| group.awaits_log())
            .map(Group::title)
            .collect();
        let effect = match stopped.is_empty() {
            true => "this host cannot use the log of its regions".to_owned(),
            false => format!("{} stopped on this host", stopped.join(" and ")),
        };
        Some(format!(
            "{effect}: {error}; free some space, or repair the disk. The host then continues \
             automatically"
        ))
    }

    /// The groups whose log is lost, and whether the leader of each has sent a message within
    /// `limit`.
    pub(crate) fn lost(self, limit: Duration, now: Time) -> impl Iterator<Item = (GroupId, bool)> {
        self.groups.iter().filter_map(move |(&id, group)| {
            let FailureKind::LogLost { leader_heard_at } = group.failure_kind()? else {
                return None;
            };
            let has_leader = leader_heard_at.is_some_and(|heard_at| now.since(heard_at) < limit);
            Some((id, has_leader))
        })
    }

    /// The kind and the name of each group whose log is lost.
    pub(crate) fn lost_names(self) -> impl Iterator<Item = String> {
        self.groups
            .values()
            .filter(|group| group.is_lost())
            .map(Group::title)
    }

    /// Lasting problems of the groups, for operators. The groups in `unused` are left out.
    pub(crate) fn problems(
        self,
        unused: &BTreeSet<GroupId>,
        settings: &Settings,
        now: Time,
    ) -> Vec<Symptom> {
        self.groups
            .iter()
            .filter(|(id, _)| !unused.contains(id))
            .flat_map(|(_, group)| group.problems(settings, now))
            .collect()
    }
}
