//! Continues the Raft groups other than the control plane's after a failure of their logs.
//!
//! A group stops at its first failed write, and forgets all that it had in memory. For the other voters, that is a crash. The driver's duties:
//!
//! 1. After one failed write to these logs, fail all later ones, of any group.
//! 2. While [`Machine::awaits_group_logs`], try to open the logs again, after all earlier writes. Make all that is found durable: what
//!    followed the last good sync must be written again.
//! 3. Report their content. If the machine does not await the logs any more, it has accepted them, and writes may succeed again.

use std::collections::{BTreeMap, BTreeSet};

use super::effect_queue::AfterWrite;
use super::{HaltReason, Machine};
use crate::groups::RegionPart;
use crate::ids::{GroupId, WriteId};
use crate::storage::RecoveredRaftLog;

#[derive(Debug, Default)]
pub(super) struct LogFailures {
    /// The groups whose first write is not durable yet. The identity lists them already.
    pub(super) unwritten: BTreeSet<GroupId>,
    /// The failed writes that replace or delete the log of a region. No replica would repeat them.
    replacements: Vec<AfterWrite>,
}

impl Machine {
    /// Whether the logs of the Raft groups other than the control plane's have failed. The driver should then open them again, and report
    /// [`GroupLogsReopened`](super::MachineInput::GroupLogsReopened).
    pub fn awaits_group_logs(&self) -> bool {
        self.groups.awaits_logs()
    }

    /// A write failed. Without the log of another group, the node can continue; without any other data, it stops.
    pub(super) fn on_group_store_failed(&mut self, write_id: WriteId, error: String) {
        match self.effects.finish_write(write_id) {
            _ if self.effects.precedes_drop_of_logs(write_id) => {}
            Some(AfterWrite::Group { group, .. }) => {
                // The node has promised nothing in this group, so a missing log must not count as lost.
                if self.log_failures.unwritten.remove(&group) {
                    self.write_identity(|identity| _ = identity.raft_groups.remove(&group), Vec::new(), AfterWrite::Nothing);
                }
                self.groups.handle_log_failure(group, error);
            }
            Some(replacement @ (AfterWrite::RegionLogReplaced { group, .. } | AfterWrite::RegionContinued { group, .. })) => {
                self.log_failures.replacements.push(replacement);
                self.groups.handle_log_failure(group, error);
            }
            Some(_) | None => return self.halt(HaltReason::Storage(error)),
        }
        // The failure may be over before the next regular check, and the operator should find it in the log.
        self.check_problems();
    }

    /// The driver has read the logs again, after the write `after`.
    pub(super) fn on_group_logs_reopened(&mut self, after: WriteId, logs: Result<BTreeMap<GroupId, RecoveredRaftLog>, String>) {
        // The failure of a later write could arrive when its group runs again.
        if !self.awaits_group_logs() || self.effects.may_change_group_logs_after(after) {
            return;
        }
        let mut logs = match logs {
            Ok(logs) => logs,
            Err(error) => return self.groups.set_unreadable(error),
        };
        logs.retain(|group, log| *group != GroupId::CONTROL && group.slot_number().is_none() && *log != RecoveredRaftLog::default());
        if let Some(files) = &mut self.record_files {
            files.on_logs_reopened(&logs);
        }
        // The driver may have found damage, also in the log of a group that still runs.
        let listed = self.identity.iter().flat_map(|identity| &identity.raft_groups);
        let missing = listed.copied().filter(|group| !logs.contains_key(group)).collect();
        let stopped = self.groups.take_awaiting(&missing);
        self.repeat_replacements();
        for group in stopped {
            if !self.is_log_given_up(group) {
                self.restart_group(group, logs.remove(&group));
            }
        }
        logs.retain(|group, _| group.is_created_region() && !self.groups.is_started(*group) && !self.is_log_given_up(*group));
        self.recovered_logs.retain(|group, _| !group.is_created_region());
        self.recovered_logs.append(&mut logs);
        self.update_regions();
        self.check_problems();
    }

    fn is_log_given_up(&self, group: GroupId) -> bool {
        self.region_replicas.writing.contains(&group) || self.set_aside.is_in_log(group)
    }

    fn repeat_replacements(&mut self) {
        for replacement in std::mem::take(&mut self.log_failures.replacements) {
            match replacement {
                AfterWrite::RegionLogReplaced { group, log } => {
                    self.clear_region_log(group, log.and_then(|log| log.hard_state), Vec::new())
                }
                AfterWrite::RegionContinued { group, ref log, .. } => self.effects.store(log.writes(group), replacement, &mut self.out),
                _ => unreachable!("only these writes replace a log"),
            }
        }
    }

    /// Starts a group as after a restart of the node.
    fn restart_group(&mut self, group: GroupId, log: Option<RecoveredRaftLog>) {
        let Some(identity) = &self.identity else { return };
        let node = identity.node;
        let has_taken_part = identity.raft_groups.contains(&group);
        // A group that had not begun starts by its usual rule, which may make this node a founder.
        if log.is_none() && !has_taken_part {
            if group.is_created_region() || self.control.is_none() {
                return;
            }
            if self.comes_from_old_version() {
                self.awaits_founders = true;
                return;
            }
        }
        self.groups.start_region(group, (node, has_taken_part), RegionPart { founders: None, log }, self.raft_seed, &mut context!(self));
    }
}
