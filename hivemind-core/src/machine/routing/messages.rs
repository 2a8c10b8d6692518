//! Passes messages of members to the subsystem that handles them.

use hivemind_membership::context::DropReason;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::protocol::message::MembershipMessage;

use super::outputs::gossip_peers;
use crate::groups::Incoming;
use crate::ids::{GroupId, NodeId, ProposalId};
use crate::machine::{Machine, cluster_context};
use crate::node_message::{ControlGroupMessage, NodeMessage, PeerMessage};
use crate::wire::command::{Outcome, Refusal};
use crate::wire::control_operation::ControlOperation;

impl Machine {
    /// Passes a message to its subsystem.
    ///
    /// # Errors
    /// The reason why the message was dropped.
    pub(crate) fn dispatch(
        &mut self,
        from: NodeId,
        message: NodeMessage,
    ) -> Result<(), DropReason> {
        let mut ctx = context!(self);
        if self.surveys.handle_answer(from, &message, &ctx)
            || self
                .surveys
                .handle_report_message(from, &message, &self.groups, &mut ctx)
        {
            return Ok(());
        }
        match message {
            NodeMessage::Membership(MembershipMessage::FailureReport(report)) => self
                .failure_detection()
                .handle_failure_report(from, &report),
            NodeMessage::Membership(MembershipMessage::ProbeRequest { suspect }) => {
                if let Some(control) = &mut self.control {
                    control.handle_probe_request(from, suspect, &mut context!(self));
                }
            }
            NodeMessage::Membership(MembershipMessage::NotFollowing { nodes }) => {
                if let Some(control) = &mut self.control {
                    control.handle_not_following(from, nodes, &mut context!(self));
                }
            }
            NodeMessage::Membership(message) => {
                let Some(log) = &self.event_log else {
                    return Ok(());
                };
                return self.membership.handle_message(
                    from,
                    message,
                    log.cluster_state(),
                    &mut context!(self),
                );
            }
            NodeMessage::Control(message) => return self.dispatch_control(from, message),
            NodeMessage::Events(message) => {
                let peers = gossip_peers(self.event_log.as_ref(), &self.membership, self.node());
                if let Some(log) = &mut self.event_log {
                    log.handle_message(from, message, &peers, &mut context!(self));
                }
            }
            NodeMessage::Configs(message) => {
                let Some(log) = &self.event_log else {
                    return Ok(());
                };
                self.configs.handle_message(
                    from,
                    message,
                    &cluster_context(log, &self.membership),
                    &mut context!(self),
                );
            }
            NodeMessage::Group { group, message } => {
                return self.dispatch_to_group(from, group, message.into());
            }
            NodeMessage::Peer { group, message, .. } => {
                return self.dispatch_to_group(from, group, Incoming::Peer(message));
            }
            NodeMessage::Request {
                group,
                requester,
                request,
            } => {
                return self.dispatch_to_group(from, group, Incoming::Request(requester, request));
            }
            NodeMessage::Response {
                group,
                requester,
                response,
            } => {
                return self.dispatch_to_group(
                    from,
                    group,
                    Incoming::Response(requester, response),
                );
            }
            NodeMessage::Interest { group, interest } => {
                return self.dispatch_to_group(from, group, Incoming::Interest(interest));
            }
            NodeMessage::Comparison { group, message } => {
                return self
                    .comparison_router()
                    .handle_message(from, group, message);
            }
            NodeMessage::Backup(message) => {
                if let Some(log) = &self.event_log {
                    self.backups.handle_message(
                        from,
                        message,
                        log.cluster_state(),
                        &mut context!(self),
                    )?;
                }
            }
            NodeMessage::Clock(message) => {
                self.steady_clock
                    .handle_message(from, message, &mut context!(self))
            }
            NodeMessage::Handover { group, message } => {
                self.with_copies(|copies, host| copies.handle_handover(from, group, message, host))
            }
            NodeMessage::Ship(message) => return self.ship_router().handle_message(from, message),
            NodeMessage::Site(message) => return self.handle_site_message(from, message),
            NodeMessage::Problems(message) => {
                return self.problem_exchange().handle_message(from, message.into());
            }
            NodeMessage::Symptoms(message) => {
                return self.problem_exchange().handle_message(from, message);
            }
            NodeMessage::Suspects(list) => self.failure_detection().handle_suspect_list(from, list),
            NodeMessage::Runs(message) => return self.run_router().handle_message(from, message),
            NodeMessage::Admission(_) | NodeMessage::Fork(_) => {
                debug_assert!(false, "these messages are handled before")
            }
        }
        Ok(())
    }

    fn dispatch_to_group(
        &mut self,
        from: NodeId,
        group: GroupId,
        message: Incoming,
    ) -> Result<(), DropReason> {
        let state = self.event_log.as_ref().map(|log| log.cluster_state());
        if let Incoming::Peer(message) = &message
            && let Some(PeerMessage::LeaderWanted { target }) =
                PeerMessage::decode_if_short(message)
            && let Some(state) = state
        {
            self.groups
                .handle_leader_request(from, group, target, state);
            return Ok(());
        }
        let region = state.and_then(|state| state.regions().get(&group));
        let member = state.and_then(|state| state.member(from));
        let may_vote = member.is_some_and(|member| match region {
            Some(region) => state.is_some_and(|state| state.takes_part(from, &region.name)),
            None => member.voter_eligible,
        });
        self.groups
            .handle_message((from, may_vote), group, message, &mut context!(self))
            .map_err(DropReason::Invalid)
    }

    fn dispatch_control(
        &mut self,
        from: NodeId,
        message: ControlGroupMessage,
    ) -> Result<(), DropReason> {
        // The member that has taken the request may not hear the running process. It retries the
        // proposal.
        if let ControlGroupMessage::Forward(proposal) = &message
            && let ControlOperation::Join(join) = &proposal.command
            && self.admission_gate().would_oust(&join.request)
        {
            return Ok(());
        }
        let is_from_voter = self
            .event_log
            .as_ref()
            .is_some_and(|log| log.cluster_state().raft_members().contains_key(&from));
        if is_from_voter && let Some((id, could_decide)) = could_decide(&message) {
            self.requests.note_response(from, id, could_decide);
        }
        let is_response = matches!(
            message,
            ControlGroupMessage::Outcome { .. } | ControlGroupMessage::ReadIndexResponse { .. }
        );
        // The control plane of a voter or learner checks this itself, because it knows the current
        // voters of the group.
        if is_response
            && !is_from_voter
            && !self
                .control
                .as_deref()
                .is_some_and(ControlPlane::is_voter_or_learner)
        {
            return Err(DropReason::Invalid(
                "a response of the control plane from a node that is not a voter",
            ));
        }
        // A voter that does not reach the leader asks others, like a node that is no voter.
        let own = self.node();
        let is_voter = self.control.is_some();
        let is_for_client = |id: ProposalId| {
            !is_voter || (is_from_voter && id.node == own && self.requests.has_asked_others(id))
        };
        match message {
            ControlGroupMessage::Outcome { id, outcome } if is_for_client(id) => {
                self.on_outcome(id, outcome)
            }
            ControlGroupMessage::ReadIndexResponse {
                id,
                index,
                raft_index: _,
            } if is_for_client(id) => self.control_requests().on_read_index(id, index),
            message => {
                if let Some(control) = &mut self.control {
                    control.handle_group_message(from, message, &mut context!(self));
                }
            }
        }
        Ok(())
    }
}

/// Whether a response shows that its sender, a voter, could decide a request. It is then probably
/// the leader. `None` if the message is not such a response.
fn could_decide(message: &ControlGroupMessage) -> Option<(ProposalId, bool)> {
    match message {
        ControlGroupMessage::Outcome {
            id,
            outcome: Outcome::Refused(Refusal::Degraded | Refusal::Busy) | Outcome::OutcomeUnknown,
        }
        | ControlGroupMessage::ReadIndexResponse {
            id, index: None, ..
        } => Some((*id, false)),
        ControlGroupMessage::Outcome {
            id,
            outcome: Outcome::Committed { .. } | Outcome::Refused(_),
        } => Some((*id, true)),
        _ => None,
    }
}
