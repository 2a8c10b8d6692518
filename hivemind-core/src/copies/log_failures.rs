//! Continues the Raft groups other than the control plane's after a failure of their logs.
//!
//! A group stops at its first failed write, and forgets all that it had in memory. For the other
//! voters, that is a crash. The driver's duties:
//!
//! 1. After one failed write to these logs, fail all later ones, of any group.
//! 2. While `Machine::awaits_group_logs`, try to open the logs again, after all earlier writes.
//!    Make all that is found durable: what followed the last good sync must be written again.
//! 3. Report their content. If the machine does not await the logs any more, it has accepted them,
//!    and writes may succeed again.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_membership::storage::{RecoveredRaftLog, replace_log};
use hivemind_raft::LogLoss;

use super::{HostAccess, LogReplacement, NewLog, Output, RegionCopies};
use crate::groups::RegionPart;
use crate::ids::GroupId;

#[derive(Debug, Default)]
pub(super) struct LogFailures {
    /// The groups whose first write is not durable yet. The identity lists them already.
    unwritten: BTreeSet<GroupId>,
    /// The failed writes that replace or delete the log of a region. No replica would retry them.
    replacements: Vec<LogReplacement>,
}

/// The part of this node in the control plane. It decides how an installed group starts that has no
/// log yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ControlPart {
    /// The control plane does not run on this node.
    None,
    /// The node comes from version 96024b3, which had no installed groups.
    FromOldVersion,
    /// The control plane runs on this node.
    Running,
}

impl RegionCopies {
    /// A group writes to its log for the first time.
    pub(crate) fn on_first_log_write(&mut self, group: GroupId) {
        self.log_failures.unwritten.insert(group);
    }

    /// A write of a group to its log is durable.
    pub(crate) fn on_log_written(&mut self, group: GroupId) {
        self.log_failures.unwritten.remove(&group);
    }

    /// A write of a group to its log has failed.
    pub(crate) fn on_log_write_failed(
        &mut self,
        group: GroupId,
        error: String,
        host: &mut HostAccess<'_>,
    ) {
        // The node has promised nothing in this group, so a missing log must not count as lost.
        if self.log_failures.unwritten.remove(&group) {
            self.remove_from_identity(group, host);
        }
        host.groups.handle_log_failure(group, error);
    }

    /// The writes of a replacement have failed. They are retried when the logs work again.
    pub(crate) fn on_replacement_failed(
        &mut self,
        replacement: LogReplacement,
        error: String,
        host: &mut HostAccess<'_>,
    ) {
        host.groups.handle_log_failure(replacement.group, error);
        self.log_failures.replacements.push(replacement);
    }

    /// The node drops all its logs, so their failures do not matter any more.
    pub(crate) fn forget_log_failures(&mut self) {
        self.log_failures = LogFailures::default();
    }

    /// The driver has read the logs again, and no write to them is pending.
    pub(crate) fn on_logs_reopened(
        &mut self,
        mut logs: BTreeMap<GroupId, RecoveredRaftLog>,
        control: ControlPart,
        host: &mut HostAccess<'_>,
    ) {
        logs.retain(|group, log| {
            *group != GroupId::CONTROL
                && group.slot_number().is_none()
                && *log != RecoveredRaftLog::default()
        });
        if let Some(files) = &mut self.record_files {
            files.on_logs_reopened(&logs);
        }
        // The driver may have found damage, also in the log of a group that still runs.
        let listed = host
            .identity
            .iter()
            .flat_map(|identity| &identity.raft_groups);
        let missing = listed
            .copied()
            .filter(|group| {
                logs.get(group)
                    .is_none_or(|log| LogLoss::of_log(log).is_some())
            })
            .collect();
        let stopped = host.groups.take_awaiting(&missing);
        self.repeat_replacements();
        for group in stopped {
            // The log of a state machine may be a half-finished move, or may have no application
            // here. `update_regions` knows that.
            let starts_later = group.is_created_region() && group.is_state_machine();
            if !self.is_log_given_up(group) && !starts_later {
                self.restart_group(group, logs.remove(&group), control, host);
            }
        }
        let may_wait = |group: GroupId| {
            group.is_created_region()
                || (group.is_state_machine() && !host.groups.overview().contains(group))
        };
        logs.retain(|group, _| {
            may_wait(*group)
                && !host.groups.overview().is_started(*group)
                && !self.is_log_given_up(*group)
        });
        self.recovered_logs
            .retain(|group, _| !group.is_created_region());
        self.recovered_logs.append(&mut logs);
        self.update_regions(host);
    }

    fn is_log_given_up(&self, group: GroupId) -> bool {
        self.replicas.writing.contains(&group) || self.set_aside.is_in_log(group)
    }

    fn repeat_replacements(&mut self) {
        for replacement in std::mem::take(&mut self.log_failures.replacements) {
            match &replacement.new_log {
                NewLog::Empty { ballot } => {
                    self.clear_region_log(replacement.group, ballot.clone(), Vec::new())
                }
                NewLog::Continued { log, .. } | NewLog::Moved { log, .. } => {
                    let writes = replace_log(replacement.group, log);
                    self.outputs.push_back(Output::ReplaceLog {
                        writes,
                        replacement,
                    });
                }
            }
        }
    }

    /// Starts a group as after a restart of the node.
    fn restart_group(
        &mut self,
        group: GroupId,
        log: Option<RecoveredRaftLog>,
        control: ControlPart,
        host: &mut HostAccess<'_>,
    ) {
        let Some(identity) = &host.identity else {
            return;
        };
        let node = identity.node;
        let has_taken_part = identity.raft_groups.contains(&group);
        // A group that had not begun starts by its usual rule, which may make this node a founder.
        if log.is_none() && !has_taken_part {
            if group.is_created_region() || control == ControlPart::None {
                return;
            }
            if control == ControlPart::FromOldVersion {
                self.outputs.push_back(Output::AwaitFounders);
                return;
            }
        }
        host.groups.regions_mut().start(
            group,
            (node, has_taken_part),
            RegionPart {
                founders: None,
                log,
            },
            host.raft_seed,
            &mut host.ctx,
        );
    }
}
