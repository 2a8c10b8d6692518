//! Chooses the voter for a request.

use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_records::GLOBAL;
use imbl::OrdMap;

use crate::ids::{GroupId, NodeId};
use crate::time::Time;
use crate::wire::event::VotingStatus;

/// A silent voter gets no first attempts for this time.
const AVOIDANCE: Duration = Duration::from_secs(10);

/// What the responses have shown about the voters.
#[derive(Debug, Default)]
pub(crate) struct VoterChoice {
    /// The voter that has sent the last outcome. It is probably the leader.
    pub(super) leader: Option<NodeId>,
    /// The voter that has responded to the last linearizable query.
    pub(super) reader: Option<NodeId>,
    /// The leader according to the last voter that a waiter has asked.
    wait_queues_at: Option<NodeId>,
    silent: Option<(NodeId, Time)>,
}

impl VoterChoice {
    pub(super) fn on_refusal(&mut self, voter: NodeId) {
        self.leader.take_if(|leader| *leader == voter);
        self.reader.take_if(|reader| *reader == voter);
    }

    /// A voter has got the query of a waiter, but does not lead.
    pub(crate) fn on_other_leader(&mut self, voter: NodeId, leader: Option<NodeId>) {
        self.leader.take_if(|assumed| *assumed == voter);
        self.wait_queues_at = leader;
    }

    pub(super) fn on_silence(&mut self, voter: NodeId, now: Time) {
        self.on_refusal(voter);
        self.wait_queues_at.take_if(|leader| *leader == voter);
        self.silent = Some((voter, now));
    }
}

/// A group as this node sees it now.
pub(crate) struct Voters<'a> {
    pub(crate) group: GroupId,
    pub(crate) members: &'a OrdMap<NodeId, VotingStatus>,
    /// Whether this node is a voter or learner.
    pub(crate) has_replica: bool,
    /// Whether it also has contact with the group, and can apply its entries.
    pub(crate) can_decide: bool,
    /// The leader according to that replica.
    pub(crate) leader: Option<NodeId>,
    pub(crate) choice: &'a mut VoterChoice,
}

impl Voters<'_> {
    pub(super) fn others(&self, own: NodeId) -> impl Iterator<Item = NodeId> {
        self.members
            .keys()
            .copied()
            .filter(move |voter| *voter != own)
    }

    /// The voter whose turn comes after this one, which has failed.
    pub(super) fn after(&self, failed: NodeId, own: NodeId) -> Option<NodeId> {
        let candidates = || self.others(own).chain(self.can_decide.then_some(own));
        candidates()
            .filter(|voter| *voter > failed)
            .min()
            .or_else(|| candidates().min())
    }

    /// Whether requests wait until the ship has a home voter again. Otherwise, a link that returns
    /// would first carry a handshake with each voter, and all retries. The voters of other regions
    /// may respond without those of the cluster.
    pub(super) fn await_uplink(&self, ctx: &Context<'_>) -> bool {
        self.group == GLOBAL && ctx.timers.links.is_uplink_down
    }

    /// A voter was not at fault if the link was down.
    pub(super) fn excuse_outage(&mut self, ctx: &Context<'_>) {
        if self.await_uplink(ctx) {
            self.choice.silent = None;
        }
    }

    fn avoided(&self, now: Time) -> Option<NodeId> {
        self.choice
            .silent
            .filter(|(_, since)| now.since(*since) < AVOIDANCE)
            .map(|(voter, _)| voter)
    }

    /// On a ship, any other voter ashore costs a new connection.
    fn home_voter(&self, ctx: &Context<'_>) -> Option<NodeId> {
        self.if_member(ctx.timers.links.cheapest_voter(), ctx.node)
            .filter(|voter| Some(*voter) != self.avoided(ctx.now.time))
    }

    fn any(&self, ctx: &mut Context<'_>) -> Option<NodeId> {
        let avoided = self.avoided(ctx.now.time);
        let candidates: Vec<NodeId> = self
            .others(ctx.node)
            .filter(|voter| Some(*voter) != avoided)
            .collect();
        ctx.rng
            .sample(&candidates, 1)
            .pop()
            .or_else(|| self.others(ctx.node).next())
    }

    fn if_member(&self, hint: Option<NodeId>, own: NodeId) -> Option<NodeId> {
        hint.filter(|voter| *voter != own && self.members.contains_key(voter))
    }

    /// `failed` is the voter of the last attempt.
    pub(super) fn for_batch(
        &self,
        failed: Option<NodeId>,
        ctx: &mut Context<'_>,
    ) -> Option<NodeId> {
        if self.can_decide {
            // During an election, the own replica refuses at once. Then the batch is certainly not
            // in a log.
            return self.leader.or(Some(ctx.node));
        }
        if let Some(home_voter) = self.home_voter(ctx)
            && failed.is_none()
        {
            return Some(home_voter);
        }
        let other = match (self.if_member(self.choice.leader, ctx.node), failed) {
            (Some(leader), _) => Some(leader),
            (None, Some(failed)) => self.after(failed, ctx.node),
            (None, None) => self.any(ctx),
        };
        other.or(self.has_replica.then_some(ctx.node))
    }

    /// The leader, in whose wait queues the waiters of all nodes meet. `None` if it is unknown or
    /// silent: then any voter will do.
    pub(super) fn for_wait_queues(&self, ctx: &Context<'_>) -> Option<NodeId> {
        let leader = if self.can_decide {
            self.leader
        } else {
            self.if_member(self.choice.wait_queues_at, ctx.node)
        };
        leader.filter(|leader| Some(*leader) != self.avoided(ctx.now.time))
    }

    /// The first voter for a query. Other queries do not stay with a follower, which would not tell
    /// them that it is partitioned.
    pub(super) fn for_query(&self, is_linearizable: bool, ctx: &mut Context<'_>) -> Option<NodeId> {
        if self.can_decide {
            return Some(ctx.node);
        }
        let hint = match self.choice.leader {
            None if is_linearizable => self.choice.reader,
            leader => leader,
        };
        self.home_voter(ctx)
            .or_else(|| self.if_member(hint, ctx.node))
            .or_else(|| self.any(ctx))
    }
}
