//! Sets the copies of regions aside, and deletes them when that loses nothing. See `set_aside.rs` for the rule.

use std::collections::BTreeSet;
use std::time::Duration;

use super::effect_queue::AfterWrite;
use super::set_aside::{CopyLabel, Place, RegionLabel, SetAsideCopy};
use super::{Machine, Phase};
use crate::cluster_state::ClusterState;
use crate::control::ControlPlane;
use crate::events::EventLog;
use crate::groups::FrozenCopy;
use crate::ids::{GroupId, RequestId};
use crate::injected_bug::InjectedBug;
use crate::regions::{GLOBAL, Region, RegionQuery};
use crate::storage::{RaftWrite, Write};
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::recovery::Recovery;
use crate::wire::region::RegionName;

/// A copy stays in the log of its group for this long. If it is still needed then, the node writes it to a slot.
const CONFIRMATION_TIME: Duration = Duration::from_secs(10);
/// The request with which the machine asks a group is this number plus the group. Drivers count their requests from 0.
const FIRST_REQUEST: u64 = u64::MAX - (1 << 33);

/// The group that the machine has asked with a request. `None` for the requests of the driver.
pub(super) fn asked_group(request: RequestId) -> Option<GroupId> {
    u32::try_from(request.0.checked_sub(FIRST_REQUEST)?).ok().map(GroupId)
}

impl Machine {
    /// All data that this node has in its replica or log of a group.
    fn freeze(&mut self, group: GroupId) -> Option<(CopyLabel, Box<dyn FrozenCopy>)> {
        debug_assert!(
            !self.recovered_logs.contains_key(&group) || self.groups.runs(group).is_none(),
            "an old log hides the replica of {group:?}"
        );
        let identity = self.identity.as_ref()?;
        let (node, history) = (identity.node, identity.epoch.history());
        let (end, data) = match self.recovered_logs.get(&group) {
            // The node has not acknowledged anything of a log that its identity does not list.
            Some(_) if !identity.raft_groups.contains(&group) => return None,
            Some(log) => Region::group(group, "").with_files(self.files()).freeze_log(node, log, self.raft_seed, &mut context!(self))?,
            None => self.groups.data::<Region>(group).and_then(|_| self.groups.freeze(group, &*self.keys))?,
        };
        let region = if group == GLOBAL { Some(global_label()) } else { self.set_aside.labels.get(&group).cloned() };
        Some((CopyLabel { region, group, history, end, revision: data.revision(&*self.keys), control: None }, data))
    }

    /// Stops the replica of a group that has removed this node. A log that could not be read or written stays as it is.
    pub(super) fn retire_replica(&mut self, group: GroupId) {
        let frozen = self.freeze(group);
        let Some(ballot) = self.groups.stop_region(group) else { return };
        match frozen {
            Some((label, data)) => {
                let place = Place::Log { data, ballot: Some(ballot), until: self.now.time + CONFIRMATION_TIME };
                self.set_aside.copies.push(SetAsideCopy { label, place });
            }
            None => self.clear_region_log(group, Some(ballot), Vec::new()),
        }
    }

    /// Stops a group for good, and sets its data aside. The identity keeps the group, so that the node never votes there without its log.
    pub(super) fn end_group(&mut self, group: GroupId) {
        if let Some((label, data)) = self.freeze(group) {
            let place = Place::Log { data, ballot: None, until: self.now.time + CONFIRMATION_TIME };
            self.set_aside.copies.push(SetAsideCopy { label, place });
        }
        self.remove_group(group);
    }

    /// Moves the selected copies from their logs to slots.
    pub(super) fn store_copies(&mut self, is_selected: impl Fn(&SetAsideCopy) -> bool) {
        for SetAsideCopy { label, place } in self.set_aside.take(|copy| matches!(copy.place, Place::Log { .. }) && is_selected(copy)) {
            if let Place::Log { data, ballot, .. } = place {
                let group = label.group;
                let write = self.set_aside.store(label, &*data);
                self.clear_region_log(group, ballot, vec![write]);
            }
        }
    }

    pub(super) fn delete_copies(&mut self, is_selected: impl Fn(&SetAsideCopy) -> bool) {
        for SetAsideCopy { label, place } in self.set_aside.take(is_selected) {
            match place {
                Place::Log { ballot, .. } => self.clear_region_log(label.group, ballot, Vec::new()),
                Place::Slot { slot, .. } => {
                    let write = Write::Raft { group: slot, write: RaftWrite::Clear { hard_state: None } };
                    self.effects.store(vec![write], AfterWrite::Nothing, &mut self.out);
                }
            }
        }
    }

    /// Sets all copies aside, because the node gives up its id.
    pub(super) fn set_all_copies_aside(&mut self) {
        if self.settings.has_bug(InjectedBug::ReplacedVoterDeletesCopy) {
            return;
        }
        self.remember_region_labels();
        self.set_global_aside(None);
        self.own_groups().collect::<Vec<_>>().into_iter().for_each(|group| self.end_group(group));
        self.store_copies(|_| true);
    }

    /// Sets aside the copy of `global`, and the copies of groups whose ids the next generation will use again. Such groups
    /// exist if the node has followed another recovery with the same number.
    pub(super) fn set_copies_aside_for(&mut self, recovery: &Recovery) {
        self.set_global_aside(Some(recovery));
        let is_reused = |group: &GroupId| group.generation() >= recovery.epoch.generation;
        for group in self.own_groups().chain(self.groups.regions()).filter(is_reused).collect::<BTreeSet<_>>() {
            self.end_group(group);
            self.set_aside.labels.remove(&group);
        }
        self.store_copies(|copy| is_reused(&copy.label.group));
        if let Some(identity) = &mut self.identity {
            identity.raft_groups.retain(|group| !is_reused(group));
        }
    }

    /// Sets the copy of `global` aside with the state of the control plane, before the node drops both logs.
    fn set_global_aside(&mut self, recovery: Option<&Recovery>) {
        let Some((mut label, data)) = self.freeze(GLOBAL) else { return };
        if let Some(recovery) = recovery {
            if self.settings.has_bug(InjectedBug::FormerVoterDeletesGlobal) {
                return;
            }
            if self.keeps_all_of_global(recovery) {
                label.history = recovery.epoch.history();
            }
        }
        label.control = self.control.as_deref().and_then(ControlPlane::encoder).map(|mut encoder| {
            let mut bytes = Vec::new();
            let _complete = encoder.encode_next(usize::MAX, &mut bytes);
            bytes.into()
        });
        let write = self.set_aside.store(label, &*data);
        self.effects.store(vec![write], AfterWrite::Nothing, &mut self.out);
    }

    /// Whether a recovery continues the generation of this node, with all records that this node has of `global`.
    fn keeps_all_of_global(&self, recovery: &Recovery) -> bool {
        let state = self.control.as_deref().and_then(ControlPlane::cluster_state);
        let Some(&kept) = recovery.kept_until.get(&GLOBAL).filter(|_| state.is_some_and(|state| state.is_continued_by(recovery))) else {
            return false;
        };
        // The recovery names only the time of its last command. Of several records with that time, it may lack some.
        let written_after = |time| self.groups.changes_after(&[(GLOBAL, time)].into(), 2, &*self.keys).len();
        written_after(kept) == 0 && written_after(Timestamp(kept.0.saturating_sub(1))) <= 1
    }

    pub(super) fn delete_copies_of_deleted_regions(&mut self) {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let is_deleted = |label: &&CopyLabel| {
            !is_of_other_history(label, state) && label.name().is_some_and(|name| self.region_replicas.is_deleted(state, name, label.group))
        };
        let labels = self.set_aside.copies.iter().map(|copy| &copy.label).filter(|label| label.group != GLOBAL);
        let deleted: Vec<CopyLabel> = labels.filter(is_deleted).cloned().collect();
        self.delete_copies(|copy| deleted.contains(&copy.label));
    }

    /// Whether a copy is not needed any more if its group confirms a read.
    fn is_held_by_group(&self, label: &CopyLabel, state: &ClusterState) -> bool {
        if label.group != GLOBAL {
            return state.regions().contains_key(&label.group) && !is_of_other_history(label, state);
        }
        // Directly after a recovery, the only voter has the only other copy.
        let has_two_copies = state.voters().count() > 1 || self.groups.runs(GLOBAL).is_some();
        label.history == state.epoch().history() && (has_two_copies || self.settings.control.voters == 1)
    }

    /// Asks the groups of the copies to confirm a read, and stores the copies that have waited long enough.
    pub(super) fn review_copies(&mut self) {
        let now = self.now.time;
        self.store_copies(|copy| matches!(copy.place, Place::Log { until, .. } if until <= now));
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let held = self.set_aside.copies.iter().filter(|copy| self.is_held_by_group(&copy.label, state));
        for group in held.map(|copy| copy.label.group).collect::<Vec<_>>() {
            if self.region_replicas.asked.insert(group) {
                let (request, query) = (RequestId(FIRST_REQUEST + u64::from(group.0)), codec::encode(&RegionQuery::Streams));
                self.groups.query(request, group, query.into(), true, &mut context!(self));
            }
        }
    }

    /// A group has confirmed a linearizable read, or has not.
    pub(super) fn on_group_confirmation(&mut self, group: GroupId, is_confirmed: bool) {
        let is_current = self.region_replicas.asked.remove(&group) && self.phase == Phase::Member;
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state).filter(|_| is_confirmed && is_current) else { return };
        let labels = self.set_aside.copies.iter().map(|copy| &copy.label);
        let held: Vec<CopyLabel> = labels.filter(|label| label.group == group && self.is_held_by_group(label, state)).cloned().collect();
        self.delete_copies(|copy| held.contains(&copy.label));
    }

    /// The groups whose data this node has in a replica, although the cluster state does not list it as a member.
    pub(super) fn unlisted_groups(&self) -> BTreeSet<GroupId> {
        let Some((log, identity)) = self.event_log.as_ref().zip(self.identity.as_ref()) else { return BTreeSet::new() };
        let is_listed = |group| log.cluster_state().regions().get(&group).is_some_and(|region| region.has_member(identity.node));
        self.own_groups().filter(|group| !is_listed(*group) && self.has_replica_data(*group)).collect()
    }

    /// One problem for each region of which this node has a copy that the cluster does not use.
    pub(super) fn copy_problems(&self) -> Vec<String> {
        let unlisted = self.unlisted_groups().into_iter().map(|group| self.set_aside.labels.get(&group).map(|label| &label.name));
        let names: BTreeSet<Option<&RegionName>> = self.set_aside.copies.iter().map(|copy| copy.label.name()).chain(unlisted).collect();
        let set_aside = names.into_iter().map(|name| {
            let region = name.map_or_else(|| "an unknown region".to_owned(), |name| format!("the region {name}"));
            format!(
                "this host has set aside a copy of {region}, because it may have records that no running voter has; `hivemind region copies` \
                 lists all copies, and says how to use or delete one"
            )
        });
        let unreadable = self.set_aside.unreadable.iter().filter_map(|slot| slot.slot_number()).map(|number| {
            format!(
                "the copy of a region in the file set-aside/{number} of the data folder is damaged, or of a newer version; upgrade this host, or \
                 move the file elsewhere and restart the daemon"
            )
        });
        set_aside.chain(unreadable).collect()
    }
}

pub(super) fn global_label() -> RegionLabel {
    RegionLabel { name: RegionName::new(RegionName::GLOBAL).expect("a valid name"), size: 1 }
}

/// Whether the cluster may use the id of a copy's group for another group: two recoveries began a generation with the same number.
fn is_of_other_history(label: &CopyLabel, state: &ClusterState) -> bool {
    let (generation, tag) = label.history;
    label.group.generation() == generation && state.epoch().generation == generation && state.epoch().tag != tag
}
