//! Connects the copies of regions with the disk, the control plane and the driver.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_records::store::Files;

use crate::copies::region_backup::RegionBackup;
use crate::copies::{
    ControlCopy, ControlPart, HostAccess, HostCopies, HostView, Output, RegionCopies,
    RegionRecoveryError,
};
use crate::groups::{CopyProgress, RegionCopy, RepairCounts};
use crate::ids::{GroupId, WriteId};
use crate::machine::effect_queue::AfterWrite;
use crate::machine::{Effect, HaltReason, Machine, Phase};
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::RegionName;

impl Machine {
    /// Tells the machine that the logs of all Raft groups except the control plane's exist, but
    /// cannot be used now. It then [awaits them](Machine::awaits_group_logs). If they could not be
    /// read at the start, call this before the first input. Otherwise, the node would take the logs
    /// as lost, and replace them.
    pub fn set_group_logs_unreadable(&mut self, error: String) {
        self.groups.set_unreadable(error);
    }

    /// Whether the logs of the Raft groups other than the control plane's have failed. The driver
    /// should then open them again, and report
    /// [`GroupLogsReopened`](crate::machine::MachineInput::GroupLogsReopened).
    pub fn awaits_group_logs(&self) -> bool {
        self.groups.failures().awaits_logs()
    }

    /// The bytes of a region that this node has fetched, and about all that it needs, while it gets
    /// the state of the leader.
    pub fn region_transfer(&self, group: GroupId) -> Option<(u64, u64)> {
        self.copy_progress(group)
            .and_then(|progress| Some((progress.fetched_bytes, progress.expected_bytes?)))
    }

    /// How far this node is with the transfer or repair of a region. `None` if there is neither.
    pub fn copy_progress(&self, group: GroupId) -> Option<CopyProgress> {
        self.groups.overview().progress(group)
    }

    /// What the replica of a region has done about damaged or missed data.
    pub fn repair_counts(&self, group: GroupId) -> RepairCounts {
        self.groups.overview().repair_counts(group)
    }

    /// Lets the regions of a new machine keep their records in files. They must last as long as its
    /// writes. Call this before the first input.
    ///
    /// Without files, a region has at most 256 MiB, and the node cannot follow a leader that uses
    /// files.
    pub fn use_record_files(&mut self, files: Arc<dyn Files>) {
        self.groups.set_files(&files);
        self.copies.use_files(files, self.now.time);
    }

    /// This node's copy of one Raft group of a region. See [`Machine::region_copies`] for all
    /// copies.
    pub fn region_copy(&self, group: GroupId) -> Option<RegionCopy> {
        self.copies.region_copy(group, &self.host_view())
    }

    /// All copies of regions that this node has, whether in use or set aside.
    pub fn region_copies(&self) -> HostCopies {
        self.copies.region_copies(&self.host_view())
    }

    /// What the copies may read of this node.
    pub(crate) fn host_view(&self) -> HostView<'_> {
        HostView {
            own: own_membership!(self),
            identity: self.identity.as_ref(),
            groups: &self.groups,
            unreachable: self.membership.unreachable(),
            hears_other_voter: self
                .condition_monitor
                .hears_other_voter(&self.settings.control, self.now.time),
            node: self.node(),
            now: self.now.time,
            settings: &self.settings,
            keys: &*self.keys,
        }
    }

    /// Calls the copies, and routes their outputs at once. So their writes precede the next ones of
    /// the caller, which may drop a log.
    pub(crate) fn with_copies<T>(
        &mut self,
        call: impl FnOnce(&mut RegionCopies, &mut HostAccess<'_>) -> T,
    ) -> T {
        let mut host = HostAccess {
            ctx: context!(self),
            own: own_membership!(self),
            identity: self.identity.as_mut(),
            groups: &mut self.groups,
            unreachable: self.membership.unreachable(),
            hears_other_voter: self
                .condition_monitor
                .hears_other_voter(&self.settings.control, self.now.time),
            raft_seed: self.raft_seed,
        };
        let result = call(&mut self.copies, &mut host);
        while let Some(output) = self.copies.poll_output() {
            match output {
                Output::Persist(write) => {
                    self.effects
                        .store(vec![write], AfterWrite::Nothing, &mut self.out)
                }
                Output::PersistLater(write) => self.out.writes.push(write),
                Output::ReplaceLog {
                    writes,
                    replacement,
                } => {
                    self.effects.store(
                        writes,
                        AfterWrite::RegionLogReplaced(replacement),
                        &mut self.out,
                    );
                }
                Output::Rejoin => self.rejoin(),
                Output::AwaitFounders => self.awaits_founders = true,
            }
        }
        result
    }

    /// `None` if this node has no state of the control plane.
    pub(crate) fn control_copy(&self) -> Option<ControlCopy> {
        let control = self.control.as_deref()?;
        Some(ControlCopy {
            encoder: control.encoder()?,
            cluster_state: control.cluster_state()?.clone(),
        })
    }

    /// Chooses the copy of this node with which a region continues, and returns the operation to
    /// propose.
    pub(crate) fn choose_region_copy(
        &mut self,
        name: &RegionName,
        selected: Option<&str>,
        others: &[HostCopies],
    ) -> Result<ControlOperation, RegionRecoveryError> {
        let is_disk_full = self.problems.is_disk_full();
        self.with_copies(|copies, host| {
            copies.choose_region_copy(name, selected, others, is_disk_full, &host.view())
        })
    }

    /// The same, with a backup as the copy.
    pub(crate) fn choose_backup(
        &mut self,
        backup: &RegionBackup,
        others: &[HostCopies],
    ) -> Result<ControlOperation, RegionRecoveryError> {
        let is_disk_full = self.problems.is_disk_full();
        self.with_copies(|copies, host| {
            copies.choose_backup(backup, others, is_disk_full, &host.view())
        })
    }

    /// Deletes a copy, unless the cluster uses it. Returns whether it did.
    pub(crate) fn delete_unused_copy(&mut self, id: &str) -> bool {
        let is_deleted = self.with_copies(|copies, host| copies.delete_unused_copy(id, host));
        if is_deleted {
            self.check_problems();
        }
        is_deleted
    }

    /// A write failed. Without the log of another group, the node can continue; without any other
    /// data, it stops.
    pub(crate) fn on_group_store_failed(&mut self, write_id: WriteId, error: String) {
        match self.effects.finish_write(write_id) {
            _ if self.effects.precedes_drop_of_logs(write_id) => {}
            Some(AfterWrite::Group { group, .. }) => {
                self.with_copies(|copies, host| copies.on_log_write_failed(group, error, host))
            }
            Some(AfterWrite::RegionLogReplaced(replacement)) => {
                self.with_copies(|copies, host| {
                    copies.on_replacement_failed(replacement, error, host)
                });
            }
            Some(_) | None => return self.halt(HaltReason::Storage(error)),
        }
        // The failure may be over before the next regular check, and the operator should find it in
        // the log.
        self.check_problems();
    }

    /// The driver has read the logs again, after the write `after`.
    pub(crate) fn on_group_logs_reopened(
        &mut self,
        after: WriteId,
        logs: Result<BTreeMap<GroupId, RecoveredRaftLog>, String>,
    ) {
        // The failure of a later write could arrive when its group runs again.
        if !self.awaits_group_logs() || self.effects.may_change_group_logs_after(after) {
            return;
        }
        let logs = match logs {
            Ok(logs) => logs,
            Err(error) => return self.groups.set_unreadable(error),
        };
        let control = if self.control.is_none() {
            ControlPart::None
        } else if self.founded_groups().comes_from_old_version() {
            ControlPart::FromOldVersion
        } else {
            ControlPart::Running
        };
        self.with_copies(|copies, host| copies.on_logs_reopened(logs, control, host));
        self.check_problems();
    }

    /// Call this with each result of [`Machine::poll_effect`]. After the last effect, all writes
    /// are known.
    pub(crate) fn watch_record_files(&mut self, effect: Option<&Effect>) {
        // Writes may have been dropped.
        if self.phase == Phase::Stopped {
            return;
        }
        match effect {
            Some(Effect::Store { write_id, writes }) => {
                self.copies
                    .on_store(*write_id, writes, &self.settings, self.now.time)
            }
            Some(_) => {}
            None => self.copies.maintain_files(&self.groups, self.now.time),
        }
    }
}
