//! Transfers leadership to another voter at an operator's request.
//!
//! The request is not in the Raft log. The leader starts the transfer in raft-rs, and responds when
//! another voter is the leader or the transfer has failed. During a transfer the leader accepts no
//! proposals.

use hivemind_raft::StateMachine;
use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::time::Time;
use hivemind_types::wire::command::{Outcome, Refusal};

use crate::context::Context;
use crate::control::ControlGroup;

/// The requested transfer, if there is one.
#[derive(Debug, Default)]
pub(super) struct LeaderTransfer {
    requested: Option<TransferRequest>,
}

#[derive(Clone, Copy, Debug)]
struct TransferRequest {
    id: ProposalId,
    /// The requested new leader. `None`: the leader chooses one.
    target: Option<NodeId>,
    /// `None` while the transfer waits for a configuration change to end.
    started: Option<StartedTransfer>,
    /// A new leader learns the progress of its followers from their next responses. Until this
    /// time, a voter that seems to lag may just not have responded yet.
    progress_known_at: Time,
    deadline: Time,
}

#[derive(Clone, Copy, Debug)]
struct StartedTransfer {
    target: NodeId,
    /// The term in which this node started it as the leader.
    term: u64,
}

impl LeaderTransfer {
    pub(super) fn is_pending(&self) -> bool {
        self.requested.is_some()
    }

    pub(super) fn has_id(&self, id: ProposalId) -> bool {
        self.requested.is_some_and(|request| request.id == id)
    }

    /// Accepts a request as the leader. The transfer waits if the configuration is changing, or if
    /// this leader has not committed an entry in its term yet.
    pub(super) fn request(
        &mut self,
        id: ProposalId,
        target: Option<NodeId>,
        deadline: Time,
        group: &mut ControlGroup,
        ctx: &mut Context<'_>,
    ) {
        if self.is_pending() {
            return group.send_outcome(id, Outcome::Refused(Refusal::Busy), ctx);
        }
        let election_timeout = ctx.settings.raft.tick
            * u32::try_from(ctx.settings.raft.election_ticks).unwrap_or(u32::MAX);
        let progress_known_at = deadline.min(ctx.now.time + election_timeout);
        self.requested = Some(TransferRequest {
            id,
            target,
            started: None,
            progress_known_at,
            deadline,
        });
        self.process(group, ctx);
    }

    /// Starts a waiting transfer, or sends the outcome of a completed one.
    pub(super) fn process(&mut self, group: &mut ControlGroup, ctx: &mut Context<'_>) {
        let Some(request) = &mut self.requested else {
            return;
        };
        let outcome = match request.started {
            None => request.start(group, ctx),
            Some(started) => request.outcome(started, group, ctx),
        };
        if let Some(outcome) = outcome {
            group.send_outcome(request.id, outcome, ctx);
            self.requested = None;
        }
    }
}

impl TransferRequest {
    fn start(&mut self, group: &mut ControlGroup, ctx: &Context<'_>) -> Option<Outcome> {
        if !group.is_leader() || self.deadline <= ctx.now.time {
            return Some(Outcome::Refused(Refusal::Busy));
        }
        if group.is_changing() || !group.is_established() {
            return None;
        }
        match choose_target(self.target, group, ctx) {
            Ok(target) => {
                tracing::debug!(
                    to = %target,
                    requester = %self.id.node,
                    "transferring leadership of the control plane on request"
                );
                group.transfer_leadership(target);
                self.started = Some(StartedTransfer {
                    target,
                    term: group.term(),
                });
                None
            }
            Err(Refusal::NotCaughtUp { .. } | Refusal::NoTransferTarget)
                if ctx.now.time < self.progress_known_at =>
            {
                None
            }
            Err(refusal) => Some(Outcome::Refused(refusal)),
        }
    }

    fn outcome(
        &self,
        started: StartedTransfer,
        group: &ControlGroup,
        ctx: &Context<'_>,
    ) -> Option<Outcome> {
        let is_still_leader = group.is_leader()
            && (group.term() > started.term || !group.is_transferring_leadership());
        match group.leader() {
            Some(leader) if leader != group.node() => {
                let position = group.state().map(|state| state.cluster_state.position());
                let is_requested = leader == started.target || self.target.is_none();
                Some(match position {
                    Some(position) if is_requested => Outcome::Committed { position },
                    // A different voter than the requested one became the leader.
                    _ => Outcome::OutcomeUnknown,
                })
            }
            Some(_) if is_still_leader => Some(Outcome::Refused(Refusal::TransferFailed {
                node: started.target,
            })),
            Some(_) | None if self.deadline <= ctx.now.time => Some(Outcome::OutcomeUnknown),
            Some(_) | None => None,
        }
    }
}

/// Chooses the new leader: the requested one, or the voter with the longest log. If several have
/// the same length, the one with the lowest id.
pub(super) fn choose_target(
    requested: Option<NodeId>,
    group: &ControlGroup,
    ctx: &Context<'_>,
) -> Result<NodeId, Refusal> {
    let Some(state) = group.state() else {
        return Err(Refusal::Degraded);
    };
    let cluster_state = &state.cluster_state;
    let reachable = group.reachable_nodes(ctx);
    let stays = |node: NodeId| {
        state.configuration().incoming.contains(&node)
            && state.voters.excluded(cluster_state).all(|one| one != node)
    };
    let is_ready = |node: NodeId| reachable.contains(&node) && group.has_caught_up(node);
    let time = group.log_time(ctx);
    match requested {
        Some(node) if cluster_state.member(node).is_none() => Err(Refusal::NotAMember { node }),
        Some(node) if node == group.node() => Err(Refusal::AlreadyLeader { node }),
        Some(node) if !stays(node) => Err(Refusal::NotVoting { node }),
        Some(node) if cluster_state.is_restarting(node, time) => Err(Refusal::Restarting { node }),
        Some(node) if !is_ready(node) => Err(Refusal::NotCaughtUp { node }),
        Some(node) => Ok(node),
        None => {
            let fits = |node: &NodeId| {
                *node != group.node()
                    && stays(*node)
                    && is_ready(*node)
                    && !cluster_state.is_restarting(*node, time)
            };
            let targets = cluster_state.voters().filter(fits);
            targets
                .max_by_key(|node| (group.progress(*node).matched, std::cmp::Reverse(*node)))
                .ok_or(Refusal::NoTransferTarget)
        }
    }
}
