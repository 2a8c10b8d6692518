//! Updates the condition of the view when a leader is heard, or the node catches up or changes its
//! phase.

use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::LeaderHeartbeat;

use crate::ids::{Index, NodeId};
use crate::machine::health::condition_monitor::ConditionMonitor;
use crate::machine::health::leader_heartbeat::HeartbeatSource;
use crate::machine::{Machine, Phase};
use crate::settings::ControlSettings;
use crate::time::Time;

impl Machine {
    pub(crate) fn condition_updater(&mut self) -> ConditionUpdater<'_> {
        ConditionUpdater {
            now: self.now.time,
            phase: self.phase,
            is_incomplete: !self.completeness.is_complete(),
            settings: &self.settings.control,
            log: self.event_log.as_ref(),
            control: self.control.as_deref(),
            monitor: &mut self.condition_monitor,
            has_changed: &mut self.views.changed.condition,
        }
    }
}

/// The [`ConditionMonitor`], with all that the condition depends on.
pub(crate) struct ConditionUpdater<'a> {
    now: Time,
    phase: Phase,
    is_incomplete: bool,
    settings: &'a ControlSettings,
    log: Option<&'a EventLog>,
    control: Option<&'a ControlPlane>,
    monitor: &'a mut ConditionMonitor,
    /// Whether the next view has a new condition.
    has_changed: &'a mut bool,
}

impl ConditionUpdater<'_> {
    /// Updates the condition of the view.
    pub(crate) fn update(&mut self) {
        *self.has_changed |= self.monitor.update(
            self.phase,
            self.is_incomplete,
            self.control,
            self.settings,
            self.now,
        );
    }

    /// Ends the staleness after a restart if this node has the events that it lacked, or all that a
    /// peer has. The second rule keeps a false position from making it stale for ever.
    pub(crate) fn check_caught_up(&mut self, peer: Index) {
        let has_events = |last: &mut Index| {
            self.log
                .is_some_and(|log| log.position().index >= peer.min(*last))
        };
        if self.monitor.catches_up_to.take_if(has_events).is_some() {
            self.update();
        }
    }

    /// Handles a leader heartbeat from a frame of `from`, or from the control plane of this node if
    /// `from` is `None`.
    pub(crate) fn on_leader_heartbeat(&mut self, heartbeat: LeaderHeartbeat, from: Option<NodeId>) {
        let is_voter = |node| {
            self.log
                .is_some_and(|log| log.cluster_state().is_voter(node))
        };
        let source = if from.is_none_or(is_voter) {
            HeartbeatSource::Voter
        } else {
            HeartbeatSource::Other
        };
        // A voter or learner hears the voters directly, and needs no forwarded heartbeat.
        if source == HeartbeatSource::Other
            && self.control.is_some_and(ControlPlane::is_voter_or_learner)
        {
            return;
        }
        let interval = self.settings.leader_heartbeat_interval;
        if self
            .monitor
            .on_heartbeat(heartbeat, source, interval, self.now)
        {
            self.update();
        }
    }
}
