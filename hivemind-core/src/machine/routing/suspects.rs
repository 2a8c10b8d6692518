//! Connects the subsystem for suspects with failure detection and the view.

use hivemind_membership::protocol::message::FailureReport;

use crate::ids::NodeId;
use crate::machine::Machine;
use crate::node_message::SuspectList;

impl Machine {
    /// A report leads to probes of ports, and on the leader to a removal.
    pub(super) fn handle_failure_report(&mut self, reporter: NodeId, report: &FailureReport) {
        if let Some(log) = &self.event_log {
            self.suspects
                .handle_report(reporter, report, log.cluster_state(), &context!(self));
        }
        if let Some(control) = &mut self.control {
            control.handle_failure_report(reporter, report, &mut context!(self));
        }
    }

    pub(super) fn handle_suspect_list(&mut self, from: NodeId, list: SuspectList) {
        let Some(log) = &self.event_log else { return };
        let state = log.cluster_state();
        self.suspects.handle_list(from, list, state, self.now.time);
        self.views
            .set_suspects(self.suspects.to_probe(self.node(), state));
    }

    pub(crate) fn check_suspects(&mut self) {
        let Some(log) = &self.event_log else { return };
        let state = log.cluster_state();
        let unreported = self.membership.silent_members(state, &context!(self));
        self.suspects.tick(unreported, state, &mut context!(self));
        self.views
            .set_suspects(self.suspects.to_probe(self.node(), state));
    }
}
