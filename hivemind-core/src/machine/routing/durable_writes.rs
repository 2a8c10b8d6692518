//! Continues when writes are durable.

use crate::ids::WriteId;
use crate::machine::effect_queue::AfterWrite;
use crate::machine::{Machine, Phase, Reply, cluster_context};

impl Machine {
    pub(crate) fn on_stored(&mut self, write_id: WriteId) {
        self.copies.on_stored(write_id);
        let has_id = |node| {
            self.identity
                .as_ref()
                .is_some_and(|identity| identity.node == node)
        };
        match self.effects.finish_write(write_id) {
            None | Some(AfterWrite::Nothing) => {}
            Some(AfterWrite::Start) => self.on_start_stored(),
            Some(AfterWrite::Control { number, node }) => {
                if has_id(node)
                    && let Some(control) = &mut self.control
                {
                    control.handle_persisted(number, &mut context!(self));
                }
            }
            Some(AfterWrite::Group {
                group,
                number,
                node,
            }) => {
                if has_id(node) {
                    self.copies.on_log_written(group);
                    self.groups.handle_persisted(group, number);
                }
            }
            Some(AfterWrite::OwnConfig(seq)) => {
                let is_latest = self.configs.handle_persisted(seq);
                // If the node is not a member now, the config is offered when it becomes one.
                if is_latest
                    && self.phase == Phase::Member
                    && let Some(log) = &self.event_log
                {
                    self.configs.activate_own_config(
                        &cluster_context(log, &self.membership),
                        &mut context!(self),
                    );
                }
                for request in self.publish_requests.take_stored(seq) {
                    self.effects.reply(request, Reply::Published { seq });
                }
            }
            Some(AfterWrite::JoinGranted(snapshot)) => self.complete_join(*snapshot),
            Some(AfterWrite::BecomeLearner { node }) => self.become_learner(node),
            Some(AfterWrite::GenerationBegun { log, request }) => {
                self.complete_recovery(&log, request)
            }
            Some(AfterWrite::GroupsContinueAlone) => self.start_groups(),
            Some(AfterWrite::RegionLogReplaced(replacement)) => {
                self.with_copies(|copies, host| copies.on_log_replaced(replacement, host))
            }
        }
    }
}
