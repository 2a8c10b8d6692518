//! Sends the proposals and linearizable reads of this node to the control plane, and passes the
//! results of the reads on.

use hivemind_membership::context::Context;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::GroupMessage;
use imbl::OrdSet;

use crate::ids::{Index, NodeId, Position, ProposalId, RequestId};
use crate::machine::effect_queue::EffectQueue;
use crate::machine::health::fork_monitor::ForkMonitor;
use crate::machine::requests::control_plane::ControlClient;
use crate::machine::{Machine, Reply};
use crate::node_message::{ControlGroupMessage, NodeMessage};
use crate::raft::client::{DueRequest, RequestTarget};

/// The id of the linearizable read that proves a fork.
const FORK_READ: RequestId = RequestId(u64::MAX - 1);

impl Machine {
    pub(crate) fn control_requests(&mut self) -> ControlRequests<'_> {
        ControlRequests {
            ctx: context!(self),
            is_degraded: self.condition_monitor.condition().degraded,
            log: self.event_log.as_ref(),
            unreachable: self.membership.unreachable(),
            control: self.control.as_deref_mut(),
            requests: &mut self.requests,
            forks: &mut self.forks,
            effects: &mut self.effects,
        }
    }
}

/// The pending requests of this node, with the voters that can take them.
pub(crate) struct ControlRequests<'a> {
    ctx: Context<'a>,
    is_degraded: bool,
    log: Option<&'a EventLog>,
    /// The neighbors that this node cannot reach.
    unreachable: &'a OrdSet<NodeId>,
    control: Option<&'a mut ControlPlane>,
    requests: &'a mut ControlClient,
    forks: &'a mut ForkMonitor,
    effects: &'a mut EffectQueue,
}

impl ControlRequests<'_> {
    /// Sends the requests that are due through this node's own control plane, or to a voter. A
    /// voter that does not reach the leader sends them to another voter too.
    pub(crate) fn send_due(&mut self) {
        loop {
            let own = self.ctx.node;
            let settings = &self.ctx.settings.control;
            let now = self.ctx.now.time;
            let own_voter = self
                .control
                .as_deref()
                .filter(|control| control.is_voter_or_learner());
            let log = self.log;
            let unreachable = self.unreachable;
            let voters = |is_unanswered| {
                let voters: Vec<NodeId> = log?
                    .cluster_state()
                    .voters()
                    .filter(|voter| *voter != own)
                    .collect();
                if own_voter.is_some_and(|control| {
                    voters.is_empty() || !(is_unanswered || control.is_cut_off(now, settings))
                }) {
                    return None;
                }
                let reachable: Vec<NodeId> = voters
                    .iter()
                    .copied()
                    .filter(|voter| !unreachable.contains(voter))
                    .collect();
                Some(if reachable.is_empty() {
                    voters
                } else {
                    reachable
                })
            };
            let Some((target, request)) = self.requests.next_request(voters, &mut self.ctx) else {
                return;
            };
            match (target, request, &mut self.control) {
                (RequestTarget::OwnVoter, DueRequest::Propose(proposal), Some(control)) => {
                    control.propose_operation(proposal, &mut self.ctx)
                }
                (RequestTarget::OwnVoter, DueRequest::Read(id), Some(control)) => {
                    control.read_index(id, &mut self.ctx)
                }
                (RequestTarget::OwnVoter, _, None) => {}
                (RequestTarget::Voter(voter), DueRequest::Propose(proposal), _) => {
                    self.ctx.transmit(
                        voter,
                        Channel::Ordered,
                        NodeMessage::Control(GroupMessage::Forward(proposal)),
                    );
                }
                (RequestTarget::Voter(voter), DueRequest::Read(id), _) => {
                    self.ctx.transmit(
                        voter,
                        Channel::Ordered,
                        NodeMessage::Control(ControlGroupMessage::ReadIndex { id }),
                    );
                }
            }
        }
    }

    /// Handles the index that the view must reach before a read gets its response. `None` if the
    /// control plane cannot tell now.
    pub(crate) fn on_read_index(&mut self, id: ProposalId, index: Option<Index>) {
        let must_give_up = self.is_degraded;
        if let Some(request) = self
            .requests
            .on_read_index(id, index, must_give_up, &mut self.ctx)
        {
            self.finish_read(request, None);
        } else if let Some((&FORK_READ, index)) = self.requests.confirmed_read(id) {
            self.forks.on_read_index(index);
        }
    }

    /// Passes the result of a linearizable read to its origin. Without a position, it has failed.
    pub(crate) fn finish_read(&mut self, request: RequestId, position: Option<Position>) {
        if request == FORK_READ {
            let confirmed = position.and(self.log);
            return self.forks.finish_read(confirmed, &mut self.ctx);
        }
        let reply = position.map_or(Reply::NotReadable, |position| Reply::Readable { position });
        self.effects.reply(request, reply);
    }

    /// Continues the proof of a fork, which needs such a read.
    pub(crate) fn check_forks(&mut self) {
        // Only voters and learners compare their logs.
        let (Some(log), Some(control)) = (self.log, &self.control) else {
            return;
        };
        if let Some(state) = control.cluster_state() {
            self.forks.compare(log, state.position(), self.ctx.now.time);
        }
        if self.forks.tick(log, &mut self.ctx) {
            self.requests.read(FORK_READ, &mut self.ctx);
            self.send_due();
        }
    }
}
