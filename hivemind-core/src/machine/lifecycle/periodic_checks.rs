//! The checks that a member runs once per leader heartbeat interval.
//!
//! The node does not remember its own proposals after they fail. Instead, each check compares the
//! cluster state with what it should say, and proposes the difference again.

use hivemind_membership::admission::own_membership::OwnMembership;
use hivemind_membership::context::Context;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_records::KnownDate;

use crate::copies::RegionCopies;
use crate::groups::Groups;
use crate::ids::NodeId;
use crate::machine::health::clock_monitor::{ClockMonitor, TOLERANCE_MS};
use crate::machine::health::steady_clock::SteadyClock;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{Machine, Phase};
use crate::time::Now;
use crate::wire::control_operation::ControlOperation;

impl Machine {
    /// Repeats what must be known to the cluster about this node, and schedules the next check.
    /// Does nothing if `round` belongs to an earlier membership.
    pub(crate) fn continue_condition_checks(&mut self, round: u64) {
        if !self.condition_monitor.is_current(round) {
            return;
        }
        self.admission
            .handle_check_timer(&own_membership!(self), &mut context!(self));
        if self.phase == Phase::Member {
            if !self.requests.has_own_proposal() {
                for command in self.copies.due_reports(&self.host_view()) {
                    self.propose(command, ProposalOrigin::Node);
                }
            }
            self.with_copies(RegionCopies::continue_moves);
            self.with_copies(RegionCopies::review_copies);
            let is_pending = self.requests.has_own_proposal();
            for command in self.admission.return_announcement.repeat(
                is_pending,
                &own_membership!(self),
                &context!(self),
            ) {
                self.propose(command, ProposalOrigin::Node);
            }
            self.announce_settings();
            self.check_sites();
            self.failure_detection().check_suspects();
            self.control_requests().check_forks();
            check_date(
                &mut self.steady_clock,
                &mut self.groups,
                &self.clocks,
                self.now,
                &mut context!(self),
            );
            self.propose_housekeeping(is_pending);
        }
        self.with_copies(RegionCopies::finish_copy_repair);
        self.continue_after_lost_entries();
        let delay = self.timers.align(
            self.settings.control.leader_heartbeat_interval,
            self.settings.raft.tick,
            self.now.time,
        );
        self.timers
            .set(self.now.time + delay, Timer::CheckCondition { round });
    }

    pub(crate) fn watch_members(&mut self) {
        self.profile.watches_members = true;
        if self.phase == Phase::Member {
            self.announce_settings();
        }
    }

    /// Tells the cluster if the roles, the vote or the features of this node have changed.
    pub(super) fn announce_settings(&mut self) {
        let reduced = self.copies.profile_during_repair(&self.host_view());
        let own = OwnMembership {
            profile: reduced.as_ref().unwrap_or(&self.profile),
            ..own_membership!(self)
        };
        if let Some(command) = self
            .admission
            .settings_update
            .next_command(&own, &context!(self))
        {
            self.propose(command, ProposalOrigin::Node);
        }
    }

    /// Proposes what is due about features, Raft groups and the log clock. `is_pending`: an earlier
    /// proposal of this node still waits for its outcome, and may be the same.
    fn propose_housekeeping(&mut self, is_pending: bool) {
        if let Some(control) = self.control.as_deref()
            && let Some(state) = control.state()
        {
            self.feature_rollout.update(state, &mut context!(self));
            let due = if !is_pending && control.is_current_leader() {
                self.feature_rollout.due(state).next().cloned()
            } else {
                None
            };
            if let Some(feature) = due {
                self.propose(
                    ControlOperation::EnableFeature { feature },
                    ProposalOrigin::Node,
                );
            }
        }
        if let Some(operation) = self.founded_groups().start_missing(is_pending) {
            self.propose(operation, ProposalOrigin::Node);
        }
        if !is_pending {
            if let Some(operation) =
                clock_correction(self.control.as_deref(), &self.clocks, self.now)
            {
                self.propose(operation, ProposalOrigin::Node);
            }
            if let Some(operation) = declaration(self.node(), self.event_log.as_ref(), &self.groups)
            {
                self.propose(operation, ProposalOrigin::Node);
            }
        }
    }
}

/// Tells the regions what this node knows about the date. While that is not enough for one of them,
/// it asks other members. `now` is this node's own clock.
fn check_date(
    steady_clock: &mut SteadyClock,
    groups: &mut Groups,
    clocks: &ClockMonitor,
    now: Now,
    ctx: &mut Context<'_>,
) {
    steady_clock.save_if_due(ctx.out);
    // The context has an earlier time if most members contradict this clock.
    groups.handle_date(KnownDate {
        date: ctx.now.wall,
        ..steady_clock.date()
    });
    if groups.overview().date_problems().next().is_some() {
        steady_clock.ask(clocks.agreeing(now), ctx);
    }
}

/// As the leader, sets the log clock back if it is ahead of the wall clocks of most members.
fn clock_correction(
    control: Option<&ControlPlane>,
    clocks: &ClockMonitor,
    now: Now,
) -> Option<ControlOperation> {
    let control = control.filter(|control| control.is_leader())?;
    let state = control.cluster_state()?;
    let is_ahead = control.log_time(now).0.saturating_sub(now.wall.0) > TOLERANCE_MS;
    let is_due = is_ahead
        && state.first_restarting().is_none()
        && clocks.is_confirmed(now, state.member_ids().len() == 1);
    is_due.then_some(ControlOperation::SetClockBack { to: now.wall })
}

/// Tells the cluster which state machines `node` can run, if that has changed or if one of them
/// waits for a host.
fn declaration(node: NodeId, log: Option<&EventLog>, groups: &Groups) -> Option<ControlOperation> {
    let state = log?.cluster_state();
    let names = match state.new_declaration(node, groups.programs()) {
        Some(changed) => changed,
        None if state.held_state_machine_for(node).is_some() => groups.programs(),
        None => return None,
    };
    Some(ControlOperation::DeclareStateMachines { node, names })
}
