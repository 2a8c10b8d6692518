//! Responds to pulls of other nodes with events, within a rate limit.

use std::collections::BTreeMap;

use hivemind_types::ids::{Index, NodeId, Position};
use hivemind_types::settings::EventSettings;
use hivemind_types::time::Time;

use super::event_tail::TailRange;
use super::{EventLog, sign_checkpoint, size_of};
use crate::context::links::response_limit;
use crate::context::{Context, Report};
use crate::protocol::frame::Channel;
use crate::protocol::message::{EventBatch, EventsMessage};

/// The maximum size of the events for a former member, in bytes.
const FORMER_MEMBER_LIMIT: usize = 16 << 10;
/// The cost of a response besides its events, in bytes, so that empty responses are not free.
const RESPONSE_COST: usize = 2 << 10;
/// The number of peers with their own limit. Further peers are refused until one of these has used
/// nothing for a while.
const TRACKED_PEERS: usize = 256;

#[derive(Debug, Default)]
pub(super) struct PullRateLimit {
    total: LeakyBucket,
    per_peer: BTreeMap<NodeId, LeakyBucket>,
}

/// Fills with the bytes that are sent, and drains at a constant rate.
#[derive(Clone, Copy, Debug, Default)]
struct LeakyBucket {
    bytes: u64,
    drained_at: Time,
    /// A refusal was reported. Reset when the bucket accepts bytes again.
    refusal_reported: bool,
}

impl LeakyBucket {
    /// Drains the bucket at `rate` bytes per second, and returns its content.
    fn drain(&mut self, rate: usize, now: Time) -> u64 {
        let drained = now.since(self.drained_at).as_micros() * rate as u128 / 1_000_000;
        self.bytes = self
            .bytes
            .saturating_sub(u64::try_from(drained).unwrap_or(u64::MAX));
        self.drained_at = now;
        self.bytes
    }

    /// Whether the bucket accepts more bytes. It holds what drains in one second.
    fn has_capacity(&mut self, rate: usize, now: Time) -> bool {
        let has_capacity = self.drain(rate, now) < rate as u64;
        self.refusal_reported &= !has_capacity;
        has_capacity
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RateDecision {
    Allowed,
    /// The peer has used its own share.
    PeerLimitReached,
    /// All peers together have reached the limit.
    TotalLimitReached,
}

impl PullRateLimit {
    fn check(&mut self, peer: NodeId, settings: &EventSettings, now: Time) -> RateDecision {
        if !self.total.has_capacity(settings.pull_bytes_per_second, now) {
            return RateDecision::TotalLimitReached;
        }
        let peer_rate = settings.pull_bytes_per_second_per_peer;
        if self.per_peer.len() >= TRACKED_PEERS && !self.per_peer.contains_key(&peer) {
            self.per_peer
                .retain(|_, bucket| bucket.drain(peer_rate, now) > 0);
            if self.per_peer.len() >= TRACKED_PEERS {
                return RateDecision::TotalLimitReached;
            }
        }
        match self
            .per_peer
            .entry(peer)
            .or_default()
            .has_capacity(peer_rate, now)
        {
            true => RateDecision::Allowed,
            false => RateDecision::PeerLimitReached,
        }
    }

    fn add(&mut self, peer: NodeId, bytes: usize) {
        let cost = (bytes + RESPONSE_COST) as u64;
        self.total.bytes += cost;
        if let Some(bucket) = self.per_peer.get_mut(&peer) {
            bucket.bytes += cost;
        }
    }

    /// Whether this refusal should be reported: only the first one in a row.
    fn should_report(&mut self, peer: NodeId) -> bool {
        self.per_peer
            .get_mut(&peer)
            .is_some_and(|bucket| !std::mem::replace(&mut bucket.refusal_reported, true))
    }
}

impl EventLog {
    /// Whether `peer` may get a response of this size now. If so, it counts as sent. Snapshots and
    /// pulls share the limit.
    pub(crate) fn use_rate_limit(&mut self, peer: NodeId, bytes: usize, ctx: &Context<'_>) -> bool {
        let is_allowed = self
            .rate_limit
            .check(peer, &ctx.settings.events, ctx.now.time)
            == RateDecision::Allowed;
        if is_allowed {
            self.rate_limit.add(peer, bytes);
        }
        is_allowed
    }

    pub(super) fn answer_pull(&mut self, peer: NodeId, after: &Position, ctx: &mut Context<'_>) {
        match self
            .rate_limit
            .check(peer, &ctx.settings.events, ctx.now.time)
        {
            RateDecision::Allowed => {}
            RateDecision::PeerLimitReached => {
                // A peer that floods this node gets no response.
                if self.rate_limit.should_report(peer) {
                    ctx.report(Report::Limit("a member pulls more events than its share"));
                }
                return;
            }
            RateDecision::TotalLimitReached => {
                ctx.transmit(peer, Channel::Datagram, EventsMessage::TryAnotherPeer);
                return;
            }
        }
        let mut size = 0;
        let limit = response_limit(
            ctx.settings.events.range_bytes,
            ctx.node,
            peer,
            &self.cluster_state,
        );
        let response = match self.signed_range(after, limit, ctx) {
            TailRange::Events { batch, end: _ } => {
                size = size_of(&batch);
                EventsMessage::PullResponse(batch)
            }
            TailRange::Compacted { floor } => EventsMessage::Compacted { floor },
            TailRange::ChainMismatch => {
                self.report_fork(peer, ctx);
                return;
            }
            TailRange::Unsigned => EventsMessage::TryAnotherPeer,
            TailRange::UpToDate => EventsMessage::PullResponse(EventBatch::default()),
        };
        self.rate_limit.add(peer, size);
        ctx.transmit(peer, Channel::Ordered, response);
    }

    /// The events after a position, with a checkpoint for the last one. A voter signs it if there
    /// is none.
    fn signed_range(&mut self, after: &Position, bytes: usize, ctx: &Context<'_>) -> TailRange {
        let can_sign = self.cluster_state.is_voter(ctx.node);
        let mut range = self.tail.range_after(after, bytes, can_sign);
        if let TailRange::Events { batch, end } = &mut range
            && can_sign
            && batch
                .checkpoints
                .last()
                .is_none_or(|last| last.index != end.index)
        {
            let checkpoint = sign_checkpoint(&self.cluster_state, end, ctx);
            self.tail.add_checkpoint(checkpoint.clone());
            batch.checkpoints.push(checkpoint);
        }
        range
    }

    /// The events for a former member that knows the log up to `index`. They include the end of its
    /// membership. `None` if they are not available or not signed.
    pub(crate) fn events_for_former_member(
        &mut self,
        index: Index,
        ctx: &Context<'_>,
    ) -> Option<EventBatch> {
        let chain = self.tail.chain_at(index)?;
        let after = Position {
            index,
            chain,
            ..self.position()
        };
        match self.signed_range(&after, FORMER_MEMBER_LIMIT, ctx) {
            TailRange::Events { batch, end: _ } => Some(batch),
            TailRange::Compacted { .. }
            | TailRange::ChainMismatch
            | TailRange::Unsigned
            | TailRange::UpToDate => None,
        }
    }
}
