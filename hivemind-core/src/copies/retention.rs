//! Sets the copies of regions aside, and deletes them when that loses nothing. See `set_aside.rs`
//! for the rule.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::admission::own_membership::Phase;
use hivemind_membership::storage::{RaftWrite, Write};
use hivemind_raft::{SnapshotEncoder, end_of_log};

use super::fixed_copies::region_of_fixed_group;
use super::handover::is_awaited;
use super::set_aside::{CopyLabel, CopyLocation, NO_HISTORY, SetAsideCopy};
use super::{HostAccess, HostView, Output, RegionCopies};
use crate::cluster_state::ClusterState;
use crate::groups::{FrozenCopy, OpaqueCopy, probe, snapshot_time};
use crate::ids::{GroupId, RequestId};
use crate::injected_bug::InjectedBug;
use crate::regions::{GLOBAL, RegionState, new_group};
use crate::time::Timestamp;
use crate::wire::recovery::Recovery;
use crate::wire::region::RegionName;

/// A copy stays in the log of its group for this long. If it is still needed then, the node writes
/// it to a slot.
const CONFIRMATION_TIME: Duration = Duration::from_secs(10);
/// The request with which the machine asks a group is this number plus the group. Drivers count
/// their requests from 0.
const FIRST_REQUEST: u64 = u64::MAX - (1 << 33);

/// The group that the machine has asked with a request. `None` for the requests of the driver.
pub(crate) fn asked_group(request: RequestId) -> Option<GroupId> {
    u32::try_from(request.0.checked_sub(FIRST_REQUEST)?)
        .ok()
        .map(GroupId)
}

/// What a voter or learner has of the control plane. It is set aside with the copy of `global`:
/// together they are a backup of the cluster.
pub(crate) struct ControlCopy {
    /// Encodes the replicated state.
    pub(crate) encoder: Box<dyn SnapshotEncoder + Send>,
    /// The cluster state in it.
    pub(crate) cluster_state: ClusterState,
}

impl ControlCopy {
    pub(super) fn encode(mut self) -> Bytes {
        let mut bytes = Vec::new();
        let _complete = self.encoder.encode_next(usize::MAX, &mut bytes);
        bytes.into()
    }
}

impl RegionCopies {
    /// All data that this node has in its replica or log of a group.
    pub(super) fn freeze(
        &mut self,
        group: GroupId,
        host: &mut HostAccess<'_>,
    ) -> Option<(CopyLabel, Box<dyn FrozenCopy>)> {
        debug_assert!(
            !self.recovered_logs.contains_key(&group) || !host.groups.overview().has_data(group),
            "an old log hides the replica of {group:?}"
        );
        let identity = host.identity.as_ref()?;
        let node = identity.node;
        let history = identity.epoch.history();
        let (end, data) = match self.recovered_logs.get(&group) {
            // The node has not acknowledged anything of a log that its identity does not list.
            Some(_) if !identity.raft_groups.contains(&group) => return None,
            // The application may be missing, or may be a version that cannot apply the log.
            Some(log) if group.is_state_machine() => (
                end_of_log(log, snapshot_time)?,
                OpaqueCopy::of_log(log)?.into_frozen(),
            ),
            Some(log) => new_group(group, "").with_files(self.files()).freeze_log(
                node,
                log,
                host.raft_seed,
                &mut host.ctx,
            )?,
            None if group.is_state_machine() => {
                host.groups.contents().freeze(group, host.ctx.keys)?
            }
            None => host
                .groups
                .contents()
                .data::<RegionState>(group)
                .and_then(|_| host.groups.contents().freeze(group, host.ctx.keys))?,
        };
        let region = self.label_of(group, &host.view());
        Some((
            CopyLabel {
                region,
                group,
                history,
                end,
                revision: data.revision(host.ctx.keys),
                control: None,
            },
            data,
        ))
    }

    /// Stops the replica of a group that has removed this node. A log that could not be read or
    /// written stays as it is.
    pub(super) fn retire_replica(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        let mut frozen = self.freeze(group, host);
        // Only an operator knows which results of a state machine are right, so its majority does
        // not replace this copy.
        let differs = host
            .groups
            .overview()
            .comparisons()
            .any(|(compared, _, status)| compared == group && status.has_difference());
        if let Some((label, _)) = &mut frozen
            && group.is_state_machine()
            && differs
        {
            label.history.1 = NO_HISTORY;
        }
        let Some(ballot) = host.groups.regions_mut().stop(group) else {
            return;
        };
        match frozen {
            Some((label, data)) => {
                let location = CopyLocation::Log {
                    data,
                    ballot: Some(ballot),
                    until: host.ctx.now.time + CONFIRMATION_TIME,
                };
                self.set_aside.copies.push(SetAsideCopy { label, location });
            }
            None => self.clear_region_log(group, Some(ballot), Vec::new()),
        }
    }

    /// Stops a group for good, and sets its data aside. The identity keeps the group, so that the
    /// node never votes there without its log.
    pub(super) fn end_group(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        if let Some((label, data)) = self.freeze(group, host) {
            let location = CopyLocation::Log {
                data,
                ballot: None,
                until: host.ctx.now.time + CONFIRMATION_TIME,
            };
            self.set_aside.copies.push(SetAsideCopy { label, location });
        }
        self.remove_group(group, host);
    }

    /// Moves the selected copies from their logs to slots.
    pub(super) fn store_copies(&mut self, is_selected: impl Fn(&SetAsideCopy) -> bool) {
        for SetAsideCopy { label, location } in self
            .set_aside
            .take(|copy| copy.slot().is_none() && is_selected(copy))
        {
            if let CopyLocation::Log { data, ballot, .. } = location {
                let group = label.group;
                // If an application panics, its log stays on disk. The next start sets that aside
                // without the application.
                let Some(write) = self.set_aside.store(label, &*data) else {
                    continue;
                };
                self.clear_region_log(group, ballot, vec![write]);
            }
        }
    }

    pub(super) fn delete_copies(&mut self, is_selected: impl Fn(&SetAsideCopy) -> bool) {
        for SetAsideCopy { label, location } in self.set_aside.take(is_selected) {
            match location {
                CopyLocation::Log { ballot, .. } => {
                    self.clear_region_log(label.group, ballot, Vec::new())
                }
                CopyLocation::Slot { slot, .. } => {
                    let write = Write::Raft {
                        group: slot,
                        write: RaftWrite::Clear { hard_state: None },
                    };
                    self.outputs.push_back(Output::Persist(write));
                }
            }
        }
    }

    /// Sets all copies aside, because the node gives up its id.
    pub(crate) fn set_all_copies_aside(
        &mut self,
        control: Option<ControlCopy>,
        host: &mut HostAccess<'_>,
    ) {
        if host
            .ctx
            .settings
            .has_bug(InjectedBug::ReplacedVoterDeletesCopy)
        {
            return;
        }
        self.remember_region_labels(&host.view());
        self.set_global_aside(None, control, host);
        let groups: Vec<GroupId> = host.view().own_groups().collect();
        for group in groups {
            self.end_group(group, host);
        }
        self.store_copies(|_| true);
    }

    /// Keeps all copies until an operator deletes them, because their groups may have lost
    /// acknowledged records.
    pub(crate) fn keep_all_as_differing(
        &mut self,
        mut control: Option<ControlCopy>,
        host: &mut HostAccess<'_>,
    ) {
        self.remember_region_labels(&host.view());
        let groups: Vec<GroupId> = [GLOBAL]
            .into_iter()
            .chain(host.view().own_groups())
            .chain(host.view().fixed_groups())
            .collect();
        for group in groups {
            if let Some((label, data)) = self.freeze(group, host) {
                self.set_differing_copy_aside(group, label.end, &*data, control.take(), host);
            }
        }
    }

    /// Sets aside the copy of `global`, and the copies of groups whose ids the next generation will
    /// use again. Such groups exist if the node has followed another recovery with the same number.
    pub(crate) fn set_copies_aside_for(
        &mut self,
        recovery: &Recovery,
        control: Option<ControlCopy>,
        host: &mut HostAccess<'_>,
    ) {
        self.set_global_aside(Some(recovery), control, host);
        let is_reused = |group: &GroupId| group.generation() >= recovery.epoch.generation;
        let reused: BTreeSet<GroupId> = host
            .view()
            .own_groups()
            .chain(host.groups.overview().regions())
            .filter(is_reused)
            .collect();
        for group in reused {
            self.end_group(group, host);
            self.set_aside.labels.remove(&group);
        }
        self.store_copies(|copy| is_reused(&copy.label.group));
        if let Some(identity) = &mut host.identity {
            identity.raft_groups.retain(|group| !is_reused(group));
        }
    }

    /// Sets the copy of `global` aside with the state of the control plane, before the node drops
    /// both logs.
    fn set_global_aside(
        &mut self,
        recovery: Option<&Recovery>,
        control: Option<ControlCopy>,
        host: &mut HostAccess<'_>,
    ) {
        let Some((mut label, data)) = self.freeze(GLOBAL, host) else {
            return;
        };
        if let Some(recovery) = recovery {
            if host
                .ctx
                .settings
                .has_bug(InjectedBug::FormerVoterDeletesGlobal)
            {
                return;
            }
            let is_continued = control
                .as_ref()
                .is_some_and(|control| control.cluster_state.is_continued_by(recovery));
            if is_continued && keeps_all_of_global(recovery, &host.view()) {
                label.history = recovery.epoch.history();
            }
        }
        label.control = control.map(ControlCopy::encode);
        let write = self.set_aside.store(label, &*data);
        self.outputs.extend(write.map(Output::Persist));
    }

    pub(super) fn delete_copies_of_deleted_regions(&mut self, host: &HostView<'_>) {
        let Some(state) = host.own.cluster_state else {
            return;
        };
        let is_deleted = |label: &&CopyLabel| {
            !is_of_other_history(label, state)
                && label
                    .name()
                    .is_some_and(|name| self.replicas.is_deleted(state, name, label.group))
        };
        // The copy of a fixed group may never have been part of the deleted region.
        let labels = self
            .set_aside
            .copies
            .iter()
            .map(|copy| &copy.label)
            .filter(|label| label.group.is_created_region());
        let deleted: Vec<CopyLabel> = labels.filter(is_deleted).cloned().collect();
        self.delete_copies(|copy| deleted.contains(&copy.label));
    }

    /// Asks the groups of the copies to confirm a read, and stores the copies that have waited long
    /// enough.
    pub(crate) fn review_copies(&mut self, host: &mut HostAccess<'_>) {
        let now = host.ctx.now.time;
        self.store_copies(
            |copy| matches!(copy.location, CopyLocation::Log { until, .. } if until <= now),
        );
        let Some(state) = host.own.cluster_state else {
            return;
        };
        self.review_fetches(state, &mut host.ctx);
        let held = self
            .set_aside
            .copies
            .iter()
            .filter(|copy| is_held_by_group(&copy.label, state, &host.view()));
        let groups: Vec<GroupId> = held.map(|copy| copy.label.group).collect();
        for group in groups {
            if self.replicas.asked.insert(group) {
                let request = RequestId(FIRST_REQUEST + u64::from(group.0));
                host.groups
                    .query(request, group, probe(group).into(), true, &mut host.ctx);
            }
        }
    }

    /// A group has confirmed a linearizable read, or has not.
    pub(crate) fn on_group_confirmation(
        &mut self,
        group: GroupId,
        is_confirmed: bool,
        host: &HostView<'_>,
    ) {
        // A response to a request from a former membership or generation proves nothing.
        let was_asked = self.replicas.asked.remove(&group);
        if !is_confirmed || !was_asked || host.own.phase != Phase::Member {
            return;
        }
        let Some(state) = host.own.cluster_state else {
            return;
        };
        let labels = self.set_aside.copies.iter().map(|copy| &copy.label);
        let held: Vec<CopyLabel> = labels
            .filter(|label| label.group == group && is_held_by_group(label, state, host))
            .cloned()
            .collect();
        self.delete_copies(|copy| held.contains(&copy.label));
    }

    /// The groups whose data this node has in a replica, although the cluster state does not list
    /// it as a member.
    pub(crate) fn unlisted_groups(&self, host: &HostView<'_>) -> BTreeSet<GroupId> {
        let Some((state, identity)) = host.own.cluster_state.zip(host.identity) else {
            return BTreeSet::new();
        };
        let is_listed = |group| {
            state
                .regions()
                .get(&group)
                .is_some_and(|region| region.has_member(identity.node))
        };
        host.own_groups()
            .filter(|group| !is_listed(*group) && self.has_replica_data(*group, host))
            .collect()
    }

    /// One problem for each region of which this node has a copy that the cluster does not use.
    pub(crate) fn copy_problems(&self, host: &HostView<'_>) -> Vec<String> {
        let unused = self
            .set_aside
            .copies
            .iter()
            .map(|copy| &copy.label)
            .filter(|label| !is_awaited(label, host));
        let mut names: BTreeSet<(&str, Option<&RegionName>)> = unused
            .map(|label| (label.group.kind(), label.name()))
            .collect();
        for group in self.unlisted_groups(host) {
            names.insert((
                group.kind(),
                self.set_aside.labels.get(&group).map(|label| &label.name),
            ));
        }
        let set_aside = names.into_iter().map(|(kind, name)| {
            let region = name.map_or_else(
                || format!("an unknown {kind}"),
                |name| format!("the {kind} {name}"),
            );
            format!("this host has set aside a copy of {region}, because it may have records that no running voter has; `hivemind region copies` \
                 lists all copies, and says how to use or delete one")
        });
        let unreadable = self
            .set_aside
            .unreadable
            .iter()
            .filter_map(|slot| slot.slot_number())
            .map(|number| {
                format!(
                    "the copy of a region in the file set-aside/{number} of the \
                 data directory is damaged, or of a newer version; upgrade this host, or move \
                 the file elsewhere and restart the daemon"
                )
            });
        set_aside
            .chain(unreadable)
            .chain(self.handover_problems(host))
            .chain(self.fixed_copy_problem(host))
            .chain(self.move_problem(host))
            .collect()
    }
}

/// Whether a copy is not needed any more if its group confirms a read.
fn is_held_by_group(label: &CopyLabel, state: &ClusterState, host: &HostView<'_>) -> bool {
    if label.differs() || is_awaited(label, host) {
        return false;
    }
    if label.group.is_fixed_group() {
        let is_same_group = region_of_fixed_group(state, label.group)
            .is_none_or(|(group, _)| state.continues_fixed_group(group));
        return is_same_group && label.history == state.epoch().history();
    }
    if label.group != GLOBAL {
        return state.regions().contains_key(&label.group) && !is_of_other_history(label, state);
    }
    // Directly after a recovery, the only voter has the only other copy.
    let has_two_copies =
        state.voters().count() > 1 || host.groups.overview().runs(GLOBAL).is_some();
    label.history == state.epoch().history()
        && (has_two_copies || host.settings.control.min_voters() == 1)
}

/// Whether a recovery that continues the generation of this node has all records that this node has
/// of `global`.
fn keeps_all_of_global(recovery: &Recovery, host: &HostView<'_>) -> bool {
    let Some(&kept) = recovery.kept_until.get(&GLOBAL) else {
        return false;
    };
    // The recovery names only the time of its last command. Of several records with that time, it
    // may lack some.
    let written_after = |time| {
        host.groups
            .contents()
            .changes_after(&[(GLOBAL, time)].into(), 2, host.keys)
            .len()
    };
    written_after(kept) == 0 && written_after(Timestamp(kept.0.saturating_sub(1))) <= 1
}

/// Whether the cluster may use the id of a copy's group for another group: two recoveries began a
/// generation with the same number.
fn is_of_other_history(label: &CopyLabel, state: &ClusterState) -> bool {
    let (generation, tag) = label.history;
    label.group.generation() == generation
        && state.epoch().generation == generation
        && state.epoch().tag != tag
        && !label.differs()
}
