//! Accepts proposals for the control plane, and delivers their outcomes.

use hivemind_membership::events::EventLog;

use crate::ids::{GroupId, ProposalId, PublicKey, RequestId};
use crate::machine::{Machine, Phase, Reply};
use crate::raft::client::{Attempts, GroupClient, ProposalStatus};
use crate::wire::command::{Outcome, Refusal};
use crate::wire::control_operation::ControlOperation;
use crate::wire::event::LeaveReason;

/// Where a proposal comes from. Its outcome goes there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProposalOrigin {
    /// The driver of this machine.
    Driver(RequestId),
    /// Another node that requests to join through this one.
    Joiner { peer: PublicKey, nonce: u64 },
    /// The machine itself. It proposes again if necessary.
    Node,
}

/// What the machine must know about a proposal when its outcome arrives.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProposalTag {
    pub(crate) origin: ProposalOrigin,
    /// The command ends this node's own membership on request.
    pub(crate) ends_membership: bool,
}

pub(crate) type ControlClient = GroupClient<ControlOperation, ProposalTag>;

impl ControlClient {
    /// Whether a proposal of the machine itself waits for its outcome.
    pub(crate) fn has_own_proposal(&self) -> bool {
        self.tags().any(|tag| tag.origin == ProposalOrigin::Node)
    }
}

impl Machine {
    /// Whether a group has the voters of the control plane, and this node hears no leader of
    /// either.
    pub(crate) fn is_degraded_for(&self, group: GroupId) -> bool {
        let group = self.groups.current(group);
        let has_same_voters = || match self.event_log.as_ref().map(EventLog::cluster_state) {
            Some(state) if group.is_state_machine() => state
                .regions()
                .get(&group)
                .is_none_or(|region| state.voters().eq(region.members())),
            _ => !group.is_created_region(),
        };
        let hears_leader = || {
            self.groups
                .overview()
                .time_without_leader(group, self.now.time)
                .is_some_and(|time| time < self.settings.control.voter_degraded_after)
        };
        self.condition_monitor.condition().degraded && has_same_voters() && !hears_leader()
    }

    /// Sends a command to the leader.
    pub(crate) fn propose(&mut self, command: ControlOperation, origin: ProposalOrigin) {
        // A request to which no leader can respond is refused at once. Later, nobody could tell
        // whether a voter has it in its log.
        let is_hopeless = matches!(origin, ProposalOrigin::Driver(_))
            && self.condition_monitor.condition().degraded;
        if self.phase != Phase::Member || is_hopeless {
            self.deliver_outcome(origin, Outcome::Refused(Refusal::Degraded));
            return;
        }
        let cluster_state = self.event_log.as_ref().map(EventLog::cluster_state);
        if let Some(Err(refusal)) = cluster_state.map(|state| state.require_features_of(&command)) {
            self.deliver_outcome(origin, Outcome::Refused(refusal));
            return;
        }
        // From here on, encoding must not fail.
        if let Err(refusal) = hivemind_types::check_encoding(&command) {
            self.deliver_outcome(origin, Outcome::Refused(refusal));
            return;
        }
        let own = self.node();
        let ends_membership = matches!(&command, ControlOperation::Leave { node, reason: LeaveReason::Requested | LeaveReason::Evicted } if *node == own);
        let announces_restart =
            matches!(&command, ControlOperation::AnnounceRestart { node, .. } if *node == own);
        // A transfer of leadership is not in the log, so a second attempt could cause a second
        // transfer.
        let is_repeatable = !matches!(command, ControlOperation::TransferLeadership { .. });
        let tag = ProposalTag {
            origin,
            ends_membership,
        };
        if self
            .requests
            .propose(command, tag, is_repeatable, &mut context!(self))
            .is_err()
        {
            self.deliver_outcome(origin, Outcome::Refused(Refusal::Busy));
            return;
        }
        if ends_membership {
            self.admission.on_leave_proposed();
        }
        if announces_restart {
            self.admission.return_announcement.next_restart_announced = true;
        }
        self.control_requests().send_due();
    }

    /// Handles the outcome of a proposal of this node. Temporary refusals are retried.
    pub(crate) fn on_outcome(&mut self, id: ProposalId, outcome: Outcome) {
        let is_degraded = self.condition_monitor.condition().degraded;
        // A candidate may have become a learner without knowing it yet. Another attempt may then be
        // in the log.
        let own = self
            .event_log
            .as_ref()
            .and_then(|log| log.cluster_state().member(id.node));
        let is_candidate = self.profile.voter_eligible || own.is_some_and(|own| own.voter_eligible);
        let status = |attempts: &Attempts| match &outcome {
            Outcome::Committed { .. } => ProposalStatus::Final,
            Outcome::OutcomeUnknown => ProposalStatus::Unknown,
            Outcome::Refused(Refusal::Degraded) if !is_degraded => ProposalStatus::Retry,
            Outcome::Refused(Refusal::NotAVoter) if !attempts.sent_as_voter && !is_candidate => {
                ProposalStatus::Final
            }
            // The refusal applies to this attempt only. An earlier one may be in the log.
            Outcome::Refused(refusal) if attempts.may_be_appended && refusal.is_temporary() => {
                ProposalStatus::Retry
            }
            Outcome::Refused(_) => ProposalStatus::Final,
        };
        let Some(pending) = self.requests.on_outcome(id, status, &mut context!(self)) else {
            return;
        };
        let ends_membership = pending.tag.ends_membership;
        let has_left = ends_membership && matches!(outcome, Outcome::Committed { .. });
        if ends_membership && matches!(outcome, Outcome::Refused(_)) {
            self.admission.on_leave_refused();
        }
        if let Some(log) = &self.event_log {
            let label_of = |token: &PublicKey| {
                self.control
                    .as_ref()?
                    .state()?
                    .admission
                    .label_of_token(token)
                    .cloned()
            };
            self.refused_joins.on_outcome(
                &pending.proposal.command,
                &outcome,
                label_of,
                log.cluster_state(),
                self.now.time,
            );
        }
        self.deliver_outcome(pending.tag.origin, outcome);
        if has_left {
            self.halt_as_left();
        }
    }

    /// Passes the outcome of a proposal to its origin.
    pub(crate) fn deliver_outcome(&mut self, origin: ProposalOrigin, outcome: Outcome) {
        match origin {
            ProposalOrigin::Driver(request) => {
                self.effects.reply(request, Reply::Proposed(outcome))
            }
            ProposalOrigin::Joiner { peer, nonce } => {
                self.admission.on_join_outcome(
                    peer,
                    nonce,
                    outcome,
                    self.event_log.as_mut(),
                    &mut context!(self),
                );
            }
            ProposalOrigin::Node => {
                if let Outcome::Refused(refusal) = outcome {
                    self.admission
                        .settings_update
                        .on_refused(refusal, self.now.time);
                }
            }
        }
    }

    /// Gives up requests whose deadline has passed, and retries others that are due.
    pub(crate) fn expire_requests(&mut self) {
        let (proposals, reads) = self.requests.take_expired(self.now.time);
        for pending in proposals {
            let may_be_appended = pending.may_be_appended();
            if pending.tag.ends_membership && !may_be_appended {
                self.admission.on_leave_refused();
            }
            let outcome = if may_be_appended {
                Outcome::OutcomeUnknown
            } else {
                Outcome::Refused(Refusal::Degraded)
            };
            self.deliver_outcome(pending.tag.origin, outcome);
        }
        for request in reads {
            self.control_requests().finish_read(request, None);
        }
        self.admission.expire_grants(self.now.time);
        self.control_requests().send_due();
    }
}
