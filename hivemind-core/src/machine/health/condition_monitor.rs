//! Decides how far the view can be trusted: whether the control plane works, and whether the view
//! is current.

use std::time::Duration;

use hivemind_membership::admission::own_membership::Phase;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::protocol::frame::LeaderHeartbeat;

use super::leader_heartbeat::{HeartbeatSource, LeaderHeartbeatTracker};
use crate::ids::Index;
use crate::settings::ControlSettings;
use crate::time::Time;
use crate::view::Condition;

#[derive(Debug)]
pub(crate) struct ConditionMonitor {
    condition: Condition,
    leader_heartbeat: LeaderHeartbeatTracker,
    /// This voter, or this member of a site, continued from its disk. Until it hears a leader,
    /// members may have failed without its knowledge.
    pub(crate) is_from_disk: bool,
    /// This node is on a ship, and reaches no voter.
    pub(crate) is_offline: bool,
    /// The node has resumed, but still lacks events up to this one.
    pub(crate) catches_up_to: Option<Index>,
    /// Increases with each membership, so that timers of an earlier one do nothing.
    round: u64,
}

impl ConditionMonitor {
    pub(crate) fn new(incomplete: bool) -> Self {
        let condition = Condition {
            stale: true,
            incomplete,
            degraded: false,
        };
        let leader_heartbeat = LeaderHeartbeatTracker::default();
        ConditionMonitor {
            condition,
            leader_heartbeat,
            is_from_disk: false,
            is_offline: false,
            catches_up_to: None,
            round: 0,
        }
    }

    pub(crate) fn condition(&self) -> Condition {
        self.condition
    }

    /// The heartbeat that this node forwards.
    pub(crate) fn leader_heartbeat(&self) -> LeaderHeartbeat {
        self.leader_heartbeat.current()
    }

    /// When the last new heartbeat arrived. `None` if there was none since the start of the
    /// process.
    pub(crate) fn last_heartbeat_at(&self) -> Option<Time> {
        self.leader_heartbeat.last_arrival()
    }

    /// When a leader was last heard that has certainly worked since the start of the process.
    pub(crate) fn last_leader_contact(&self) -> Option<Time> {
        self.leader_heartbeat.last_contact()
    }

    /// The node becomes a member. Silence is measured from now on. Returns the number for the
    /// timers of this membership.
    pub(crate) fn start_membership(&mut self, now: Time) -> u64 {
        self.leader_heartbeat.start(now);
        self.round += 1;
        self.round
    }

    /// The node follows a new generation. Its leaders count their terms anew.
    pub(crate) fn start_generation(&mut self, now: Time) {
        self.leader_heartbeat = LeaderHeartbeatTracker::default();
        self.leader_heartbeat.start(now);
    }

    /// Whether a timer belongs to the current membership.
    pub(crate) fn is_current(&self, round: u64) -> bool {
        round == self.round
    }

    /// Updates the condition. Returns whether it changed.
    pub(crate) fn update(
        &mut self,
        phase: Phase,
        incomplete: bool,
        control: Option<&ControlPlane>,
        settings: &ControlSettings,
        now: Time,
    ) -> bool {
        let degraded = match control.filter(|control| control.is_voter_or_learner()) {
            Some(control) => {
                control.is_cut_off(now, settings) && !self.hears_other_voter(settings, now)
            }
            None => {
                self.leader_heartbeat.expire(settings.degraded_after, now);
                self.is_offline || self.leader_heartbeat.silence(now) > settings.degraded_after
            }
        };
        let is_member = phase == Phase::Member;
        let stale = !is_member
            || self.catches_up_to.is_some()
            || self.is_from_disk && self.last_heartbeat_at().is_none();
        let condition = Condition {
            degraded: degraded && is_member,
            stale,
            incomplete,
        };
        std::mem::replace(&mut self.condition, condition) != condition
    }

    /// Whether heartbeats of a leader still arrive through another voter. The link between this
    /// voter and the leader may be cut.
    pub(crate) fn hears_other_voter(&self, settings: &ControlSettings, now: Time) -> bool {
        self.last_heartbeat_at()
            .is_some_and(|last| now.since(last) < settings.voter_degraded_after)
    }

    /// Handles a received heartbeat. Returns whether the condition must be updated. `interval` is
    /// the leader's.
    pub(crate) fn on_heartbeat(
        &mut self,
        heartbeat: LeaderHeartbeat,
        source: HeartbeatSource,
        interval: Duration,
        now: Time,
    ) -> bool {
        self.leader_heartbeat
            .update(heartbeat, source, interval, now)
            && (self.condition.degraded || self.condition.stale)
    }
}
