//! Reads the data and the logs of the groups, for backups and recoveries.

use std::any::Any;
use std::collections::BTreeMap;

use hivemind_membership::context::Context;
use hivemind_raft::{Configuration, LogEnd, SnapshotEncoder};
use hivemind_types::SmallMap;
use serde::{Deserialize, Serialize};

use crate::groups::group::Group;
use crate::groups::{FrozenCopy, ReplicatedData};
use crate::ids::{GroupId, Index};
use crate::keys::Keys;
use crate::settings::Settings;
use crate::time::{Time, Timestamp};

/// What a node has of a region. Before a region is recovered, the copies of its hosts are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionCopy {
    /// The end of its log.
    pub end: LogEnd,
    /// Whether the node hears a leader of the region.
    pub has_leader: bool,
}

/// Each method waits for the workers of the groups that it reads. Frequent reads belong in
/// [`Overview`](crate::groups::Overview).
#[derive(Clone, Copy)]
pub(crate) struct Contents<'a> {
    pub(in crate::groups) groups: &'a SmallMap<GroupId, Group>,
}

impl<'a> Contents<'a> {
    /// This node's copy of a group's data.
    pub(crate) fn data<D: ReplicatedData>(self, id: GroupId) -> Option<&'a D> {
        // A look at all regions must not wait for the commands of an application.
        let group = self
            .groups
            .get(&id)
            .filter(|group| group.replica.status.kind == D::KIND)?;
        let data: &dyn Any = group.replica.wait().data()?;
        data.downcast_ref()
    }

    /// The number of commands that this copy has applied, and its voters and learners.
    pub(crate) fn position_and_configuration(self, id: GroupId) -> Option<(Index, Configuration)> {
        let status = self.groups.get(&id)?.replica.wait().status();
        status
            .position
            .zip(status.configuration.as_deref().cloned())
    }

    /// The copy of a region whose replica runs.
    pub(crate) fn region_copy(
        self,
        id: GroupId,
        keys: &dyn Keys,
        settings: &Settings,
        now: Time,
    ) -> Option<RegionCopy> {
        let replica = &self.groups.get(&id)?.replica;
        let has_leader = replica.status.leader.is_some()
            && replica.status.time_without_leader(now) < settings.control.voter_degraded_after;
        Some(RegionCopy {
            end: replica.wait().log_end(keys)?,
            has_leader,
        })
    }

    /// Describes the entry at which a region has stopped, or will stop when that is committed.
    pub(crate) fn entry_panic(self, id: GroupId, keys: &dyn Keys) -> Option<String> {
        let group = self.groups.get(&id)?;
        let panic = match &group.failure {
            Some(failure) => failure.panic.clone(),
            None => group.replica.wait().coming_panic(keys),
        };
        group.describe_entry_panic(&panic?)
    }

    /// The name of a state machine whose fixed group has stopped, or will stop when its entries are
    /// committed.
    pub(crate) fn stopped_fixed_group(self, keys: &dyn Keys) -> Option<&'a str> {
        let mut fixed = self
            .groups
            .iter()
            .filter(|(id, _)| id.is_fixed_group())
            .map(|(_, group)| group);
        let stopped = fixed.find(|group| {
            group.has_stopped_with_log() || group.replica.wait().coming_panic(keys).is_some()
        })?;
        Some(&stopped.name)
    }

    /// The time of the last command in each log, by the clock of the log.
    pub(crate) fn recoverable_times(
        self,
        ctx: &Context<'_>,
    ) -> impl Iterator<Item = (GroupId, Timestamp)> {
        self.groups
            .iter()
            .filter_map(|(&id, group)| Some((id, group.replica.wait().log_end(ctx.keys)?.time)))
    }

    /// Describes what each installed group changed after these times. Regions are not affected by a
    /// recovery of the cluster. At most `max` changes of each.
    pub(crate) fn changes_after(
        self,
        times: &BTreeMap<GroupId, Timestamp>,
        max: usize,
        keys: &dyn Keys,
    ) -> Vec<String> {
        let mut changes = Vec::new();
        for (id, group) in self.groups.iter().filter(|(id, _)| !id.is_created_region()) {
            let time = times.get(id).copied().unwrap_or_default();
            changes.extend(group.replica.wait().changes_after(time, max, keys));
        }
        changes
    }

    /// All that the replica of a group has, and the end of its log.
    pub(crate) fn freeze(
        self,
        id: GroupId,
        keys: &dyn Keys,
    ) -> Option<(LogEnd, Box<dyn FrozenCopy>)> {
        let replica = self.groups.get(&id)?.replica.wait();
        replica.log_end(keys).zip(replica.freeze())
    }

    /// Encodes the data of each group for a backup. `None` for an installed group without data on
    /// this node. Regions without data are left out.
    pub(crate) fn encoders(
        self,
    ) -> impl Iterator<Item = (GroupId, Option<Box<dyn SnapshotEncoder + Send>>)> {
        let encoders = self.groups.iter().map(|(&id, group)| {
            let replica = group.replica.wait();
            let encoder = if group.failure.is_none() {
                replica.encoder()
            } else {
                None
            };
            (id, encoder)
        });
        encoders.filter(|(id, encoder)| encoder.is_some() || !id.is_created_region())
    }
}
