//! Changes the identity on disk, and continues when writes are durable.
//!
//! The process may crash between any two writes. Each list of writes is therefore in an order from which the node can
//! recover.

use super::effect_queue::AfterWrite;
use super::{Machine, Phase, Reply, cluster_context};
use crate::ids::WriteId;
use crate::storage::{Identity, Write};

impl Machine {
    pub(super) fn on_stored(&mut self, write_id: WriteId) {
        self.record_files.iter_mut().for_each(|files| files.on_stored(write_id));
        let has_id = |node| self.identity.as_ref().is_some_and(|identity| identity.node == node);
        match self.effects.finish_write(write_id) {
            None | Some(AfterWrite::Nothing) => {}
            Some(AfterWrite::Start) => self.on_start_stored(),
            Some(AfterWrite::Control { number, node }) => {
                if let Some(control) = self.control.as_mut().filter(|_| has_id(node)) {
                    control.handle_persisted(number, &mut context!(self));
                }
            }
            Some(AfterWrite::Group { group, number, node }) => {
                if has_id(node) {
                    self.log_failures.unwritten.remove(&group);
                    self.groups.handle_persisted(group, number);
                }
            }
            Some(AfterWrite::OwnConfig(seq)) => {
                let is_latest = self.configs.handle_persisted(seq);
                // If the node is not a member now, the config is offered when it becomes one.
                if let Some(log) = self.event_log.as_ref().filter(|_| is_latest && self.phase == Phase::Member) {
                    self.configs.activate_own_config(&cluster_context(log, &self.membership), &mut context!(self));
                }
                for request in self.publish_requests.take_stored(seq) {
                    self.effects.reply(request, Reply::Published { seq });
                }
            }
            Some(AfterWrite::JoinGranted(snapshot)) => self.complete_join(*snapshot),
            Some(AfterWrite::BecomeLearner { node }) => self.become_learner(node),
            Some(AfterWrite::GenerationBegun { log, request }) => self.complete_recovery(&log, request),
            Some(AfterWrite::GroupsContinueAlone) => self.start_groups(),
            Some(AfterWrite::RegionLogReplaced { group, log }) => self.on_region_log_replaced(group, log),
            Some(AfterWrite::RegionContinued { group, log, source }) => {
                // If the node has given up its id meanwhile, the new log is dropped.
                let is_kept = self.own_groups().any(|own| own == group);
                self.delete_copies(|copy| is_kept && copy.label == *source);
                self.on_region_log_replaced(group, Some(log));
            }
        }
    }

    /// Returns the write that drops the Raft logs, and forgets those that wait in memory.
    ///
    /// A crash can leave a log on disk from which no group starts. If it stayed in memory, the node would take it for its copy of the
    /// group, and would not set the real one aside.
    pub(super) fn drop_raft_logs(&mut self, keeps_regions: bool) -> Write {
        self.recovered_logs.retain(|group, _| keeps_regions && group.is_created_region());
        Write::DropRaftLogs { keeps_regions }
    }

    /// Changes the identity and writes it, followed by `more`.
    pub(super) fn write_identity(&mut self, change: impl FnOnce(&mut Identity), more: Vec<Write>, then: AfterWrite) {
        let Some(identity) = &mut self.identity else {
            debug_assert!(false, "the node has no identity yet");
            return;
        };
        change(identity);
        let mut writes = vec![Write::Identity(identity.clone())];
        writes.extend(more);
        self.effects.store(writes, then, &mut self.out);
    }
}
