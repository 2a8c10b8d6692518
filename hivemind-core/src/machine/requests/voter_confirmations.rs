//! Waits until all voters have applied an event.
//!
//! Voters check the permissions of requests for records with their own view. A change of
//! permissions is complete when each of them has applied it.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::protocol::frame::Header;

use crate::cluster_state::ClusterState;
use crate::groups::Groups;
use crate::ids::{Index, NodeId, RequestId};
use crate::machine::effect_queue::EffectQueue;
use crate::machine::interface::effect::Reply;
use crate::time::Time;
use crate::wire::region::RegionInfo;

/// A voter that has not confirmed the event after this time is named in the response.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The time between two pings to a voter that has not confirmed the event.
const PING_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
struct PendingConfirmation {
    request: RequestId,
    index: Index,
    /// The voters and learners that have not applied the event, as far as this node knows.
    missing: BTreeSet<NodeId>,
    deadline: Time,
}

/// The requests that wait for voters.
#[derive(Debug, Default)]
pub(crate) struct VoterConfirmations {
    pending: Vec<PendingConfirmation>,
    next_ping: Time,
}

impl VoterConfirmations {
    /// Responds to the request when all voters and learners of all Raft groups have applied the
    /// events up to `index`.
    pub(crate) fn start(
        &mut self,
        request: RequestId,
        index: Index,
        groups: &Groups,
        state: Option<&ClusterState>,
        effects: &mut EffectQueue,
        ctx: &mut Context<'_>,
    ) {
        let control = state
            .iter()
            .flat_map(|state| state.raft_members().keys().copied());
        let in_regions = state
            .iter()
            .flat_map(|state| state.regions().values().flat_map(RegionInfo::members));
        let missing: BTreeSet<NodeId> = control
            .chain(in_regions)
            .chain(groups.overview().statuses().flat_map(|group| group.voters))
            .collect();
        let round_trip = missing
            .iter()
            .map(|node| ctx.timers.links.get(*node).round_trip)
            .max()
            .unwrap_or_default();
        self.pending.push(PendingConfirmation {
            request,
            index,
            missing,
            deadline: ctx.now.time + TIMEOUT + round_trip,
        });
        self.answer_confirmed(state, effects, ctx);
        self.ping_unconfirmed(ctx);
    }

    /// A member has applied the events up to an index, as the header of its frame says.
    pub(crate) fn on_frame(
        &mut self,
        header: &Header,
        state: Option<&ClusterState>,
        effects: &mut EffectQueue,
        ctx: &Context<'_>,
    ) {
        if !self.pending.is_empty() {
            self.on_applied(header.from, header.index);
            self.answer_confirmed(state, effects, ctx);
        }
    }

    /// Responds to the requests that are complete or too old.
    fn answer_confirmed(
        &mut self,
        state: Option<&ClusterState>,
        effects: &mut EffectQueue,
        ctx: &Context<'_>,
    ) {
        let now = ctx.now.time;
        let own = ctx.node;
        if let Some(state) = state {
            self.on_applied(own, state.position().index);
            for pending in &mut self.pending {
                // A node whose membership has ended responds to no requests.
                pending.missing.retain(|node| state.is_member(*node));
            }
        }
        let is_finished = |pending: &mut PendingConfirmation| {
            pending.missing.is_empty() || pending.deadline <= now
        };
        for PendingConfirmation {
            request, missing, ..
        } in self.pending.extract_if(.., is_finished)
        {
            effects.reply(
                request,
                Reply::ConfirmedAtVoters {
                    missing: missing.into_iter().collect(),
                },
            );
        }
    }

    /// Pings the voters that have not confirmed an event. Their responses contain their position,
    /// and the ping itself tells them that they are behind.
    fn ping_unconfirmed(&mut self, ctx: &mut Context<'_>) {
        let own = ctx.node;
        let missing: BTreeSet<NodeId> = self
            .pending
            .iter()
            .flat_map(|pending| &pending.missing)
            .copied()
            .collect();
        for &node in missing.iter().filter(|node| **node != own) {
            ctx.ping(node, 0);
        }
        if !missing.is_empty() {
            self.next_ping = ctx.now.time + PING_INTERVAL;
            ctx.set_timer(PING_INTERVAL, Timer::PendingRequests);
        }
    }

    pub(crate) fn handle_timer(
        &mut self,
        state: Option<&ClusterState>,
        effects: &mut EffectQueue,
        ctx: &mut Context<'_>,
    ) {
        self.answer_confirmed(state, effects, ctx);
        if self.next_ping <= ctx.now.time {
            self.ping_unconfirmed(ctx);
        }
    }

    fn on_applied(&mut self, node: NodeId, applied: Index) {
        for pending in self
            .pending
            .iter_mut()
            .filter(|pending| pending.index <= applied)
        {
            pending.missing.remove(&node);
        }
    }
}
