//! Pulls missing events from a peer: one pull at a time, after a random delay, preferably from a
//! neighbor.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NodeId};
use hivemind_types::time::Time;

use super::dissemination::GossipPeers;
use super::peer_penalties::{PeerFault, PeerPenalties};
use super::ship_pace::{EventPace, ShipPace};
use crate::context::Context;
use crate::context::timers::Timer;
use crate::protocol::message::EventsMessage;

/// The number of peers that are remembered as ahead: this many whose key this node knows, and as
/// many others.
const MAX_CLAIMS: usize = 8;
/// While a host of a ship waits for its turn, it looks for a neighbor with the events at this
/// interval.
const TURN_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The peers that have newer events, and the pull in progress.
#[derive(Debug, Default)]
pub(super) struct PullState {
    /// Peers that claim to have newer events.
    claims: BTreeMap<NodeId, PositionClaim>,
    /// Peers that did not help since this node was last up to date.
    failed: BTreeSet<NodeId>,
    /// A peer failed to help, so a voter may be asked if no other peer is left. Voters keep the
    /// most events.
    may_ask_voters: bool,
    attempt: u64,
    waiting: Option<Waiting>,
    penalties: PeerPenalties,
    pub(super) ship: ShipPace,
}

#[derive(Clone, Copy, Debug)]
struct PositionClaim {
    index: Index,
    /// This node knows the peer's key, so the claim really comes from that peer.
    is_authenticated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Waiting {
    /// For the random delay before a pull.
    Jitter,
    /// For the response to a pull.
    Response {
        from: NodeId,
        /// This node's last event when it sent the pull.
        after: Index,
        sent_at: Time,
    },
}

impl PullState {
    /// `peer` claims to have the event `index`, which this node lacks. Schedules a pull, unless one
    /// is in progress.
    pub(super) fn on_peer_ahead(
        &mut self,
        peer: NodeId,
        index: Index,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        if self
            .penalties
            .is_penalized(accountable_node(peer, cluster_state), ctx.now.time)
        {
            return;
        }
        let is_authenticated = cluster_state.member(peer).is_some();
        let similar: Vec<NodeId> = self
            .claims
            .iter()
            .filter(|(_, claim)| claim.is_authenticated == is_authenticated)
            .map(|(&node, _)| node)
            .collect();
        if similar.len() >= MAX_CLAIMS && !similar.contains(&peer) {
            // Remove the claim of a peer that did not help, or else a random one, so that many
            // invented ids cannot permanently keep out the claims of others.
            let removed = similar
                .iter()
                .find(|node| self.failed.contains(node))
                .or_else(|| similar.get(ctx.rng.below(similar.len() as u64) as usize));
            removed.and_then(|node| self.claims.remove(node));
        }
        self.claims.insert(
            peer,
            PositionClaim {
                index,
                is_authenticated,
            },
        );
        self.schedule(ctx);
    }

    fn schedule(&mut self, ctx: &mut Context<'_>) {
        if self.waiting.is_none() {
            let jitter = ctx.rng.duration_below(ctx.settings.events.pull_jitter);
            self.schedule_after(jitter, ctx);
        }
    }

    fn schedule_after(&mut self, delay: Duration, ctx: &mut Context<'_>) {
        self.attempt += 1;
        self.waiting = Some(Waiting::Jitter);
        ctx.set_timer(
            delay,
            Timer::Pull {
                attempt: self.attempt,
            },
        );
    }

    /// The delay or the timeout of an attempt has passed. Returns the next request, and its
    /// recipient.
    pub(super) fn on_timer(
        &mut self,
        attempt: u64,
        cluster_state: &ClusterState,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) -> Option<(NodeId, EventsMessage)> {
        if attempt != self.attempt {
            return None;
        }
        if let Some(Waiting::Response { from, sent_at, .. }) = self.waiting {
            let overdue_at = ctx
                .link(from)
                .overdue_at(sent_at, ctx.settings.events.pull_timeout);
            if ctx.link(from).may_carry(sent_at, ctx.now.time) {
                ctx.timers.set(overdue_at, Timer::Pull { attempt });
                return None;
            }
            self.mark_failed(from, PeerFault::Unhelpful, ctx);
        }
        self.waiting = None;
        let after = cluster_state.position().index;
        self.remove_caught_up(after);
        let Some(mut target) = self.choose_peer(cluster_state, peers, ctx) else {
            self.give_up();
            return None;
        };
        let mut request = EventsMessage::Pull {
            after: cluster_state.position(),
        };
        if let Some(home) = ctx
            .timers
            .links
            .home_voter
            .filter(|home| !self.failed.contains(home))
        {
            let last = self
                .claims
                .values()
                .map(|claim| claim.index)
                .max()
                .unwrap_or(after);
            // Only voters keep deferred events long enough, and any other voter would cost a
            // connection.
            let needs_voter =
                self.ship.pace == EventPace::Deferred || !self.claims.contains_key(&target);
            if self.ship.takes_snapshot(last, cluster_state, peers) {
                request = EventsMessage::ResyncRequest;
                target = home;
            } else if needs_voter && self.ship.is_beyond_link(target, cluster_state, ctx) {
                target = home;
            }
        }
        if request != EventsMessage::ResyncRequest
            && self.ship.waits_for_turn(target, cluster_state, peers, ctx)
        {
            self.schedule_after(TURN_CHECK_INTERVAL, ctx);
            return None;
        }
        self.attempt += 1;
        self.waiting = Some(Waiting::Response {
            from: target,
            after,
            sent_at: ctx.now.time,
        });
        ctx.set_timer(
            ctx.settings.events.pull_timeout,
            Timer::Pull {
                attempt: self.attempt,
            },
        );
        Some((target, request))
    }

    /// Chooses a peer that is ahead: preferably a neighbor, then a remote peer, and a voter last.
    fn choose_peer(
        &self,
        cluster_state: &ClusterState,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) -> Option<NodeId> {
        if self.claims.is_empty() {
            return None;
        }
        let now = ctx.now.time;
        // A peer that is not a member in this node's state cannot be asked, because its key is not
        // known.
        let is_usable = |node: &NodeId| {
            cluster_state.is_member(*node)
                && !self.failed.contains(node)
                && peers.is_reachable(*node)
                && *node != ctx.node
        };
        let usable: Vec<NodeId> = self
            .claims
            .keys()
            .copied()
            .filter(|node| is_usable(node) && !self.penalties.is_penalized(*node, now))
            .collect();
        let rank = |node: &NodeId| {
            let is_neighbor = peers.neighbors.binary_search(node).is_ok();
            [
                cluster_state.is_voter(*node),
                !is_neighbor && !peers.remote.contains(node),
                !is_neighbor,
            ]
        };
        let best = usable.iter().map(rank).min();
        let mut candidates: Vec<NodeId> = usable
            .into_iter()
            .filter(|node| Some(rank(node)) == best)
            .collect();
        let has_unknown_member = || {
            self.claims
                .keys()
                .any(|&node| !cluster_state.is_member(node))
        };
        if candidates.is_empty() && (self.may_ask_voters || has_unknown_member()) {
            let voters = cluster_state.voters();
            candidates = voters.filter(is_usable).collect();
        }
        ctx.rng.sample(&candidates, 1).pop()
    }

    /// No peer is left to ask. The next claim starts again.
    fn give_up(&mut self) {
        self.claims.clear();
        self.failed.clear();
        self.may_ask_voters = false;
    }

    /// `peer` responded with events up to `last`.
    pub(super) fn on_response(
        &mut self,
        peer: NodeId,
        last: Option<Index>,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let Some(asked_after) = self.stop_waiting_for(peer) else {
            return;
        };
        if last.is_some_and(|last| last > asked_after) {
            return;
        }
        if self.claims.remove(&peer).is_some() {
            self.mark_failed(peer, PeerFault::Malicious, ctx);
        } else if cluster_state.is_voter(peer) {
            // This voter was only asked because the peers that claim newer events did not deliver
            // them. It has none either, so the claims are false.
            let malicious: BTreeSet<NodeId> = self
                .claims
                .keys()
                .filter(|node| self.failed.contains(node) || !cluster_state.is_member(**node))
                .map(|node| accountable_node(*node, cluster_state))
                .collect();
            malicious
                .into_iter()
                .for_each(|node| self.penalties.penalize(node, PeerFault::Malicious, ctx));
            self.give_up();
        }
    }

    /// Ends the wait for the response of `peer`. Returns this node's last event when it asked, or
    /// `None` if it does not wait for `peer`.
    fn stop_waiting_for(&mut self, peer: NodeId) -> Option<Index> {
        match self.waiting {
            Some(Waiting::Response { from, after, .. }) if from == peer => {
                self.waiting = None;
                self.attempt += 1;
                Some(after)
            }
            Some(Waiting::Response { .. } | Waiting::Jitter) | None => None,
        }
    }

    /// Schedules the next pull if a peer still claims to have newer events than `index`.
    pub(super) fn continue_pull(&mut self, index: Index, ctx: &mut Context<'_>) {
        self.remove_caught_up(index);
        if !self.claims.is_empty() {
            self.schedule(ctx);
        }
    }

    /// `peer` no longer has the events that this node needs, which is not its fault.
    pub(super) fn on_compacted(&mut self, peer: NodeId) {
        self.stop_waiting_for(peer);
        self.failed.insert(peer);
        self.may_ask_voters = true;
    }

    /// `peer` no longer has the events below `floor`, but this node got them from another peer
    /// meanwhile.
    pub(super) fn on_late_compacted(&mut self, peer: NodeId, floor: Index, ctx: &Context<'_>) {
        if self
            .stop_waiting_for(peer)
            .is_some_and(|asked_after| floor <= asked_after.next())
        {
            self.mark_failed(peer, PeerFault::Unhelpful, ctx);
        }
    }

    /// `peer` cannot help now, or sent events that were rejected.
    pub(super) fn on_failure(&mut self, peer: NodeId, fault: PeerFault, ctx: &Context<'_>) {
        self.stop_waiting_for(peer);
        self.mark_failed(peer, fault, ctx);
    }

    fn mark_failed(&mut self, peer: NodeId, fault: PeerFault, ctx: &Context<'_>) {
        self.failed.insert(peer);
        self.may_ask_voters = true;
        self.penalties.penalize(peer, fault, ctx);
    }

    /// `peer` sent valid new events.
    pub(super) fn on_success(
        &mut self,
        peer: NodeId,
        cluster_state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        self.penalties.forgive(peer);
        self.remove_caught_up(cluster_state.position().index);
        let is_from_shore = self.ship.is_beyond_link(peer, cluster_state, ctx);
        self.ship.on_events(is_from_shore, self.claims.is_empty());
    }

    /// Whether `peer` sent false data recently. Events that it pushes are ignored.
    pub(super) fn is_malicious(&self, peer: NodeId, now: Time) -> bool {
        self.penalties.is_malicious(peer, now)
    }

    /// Removes the claims that are not ahead of `index`.
    pub(super) fn remove_caught_up(&mut self, index: Index) {
        self.claims.retain(|_, claim| claim.index > index);
        if self.claims.is_empty() {
            self.failed.clear();
            self.may_ask_voters = false;
        }
    }

    /// Resets everything but the attempt number, so that old timers do nothing.
    pub(super) fn reset(&mut self) {
        *self = PullState {
            attempt: self.attempt + 1,
            ship: self.ship.restarted(),
            ..PullState::default()
        };
    }
}

/// The node that is penalized for a false claim of `node`. All nodes that are not members share one
/// entry, because they can invent ids.
fn accountable_node(node: NodeId, cluster_state: &ClusterState) -> NodeId {
    if cluster_state.is_member(node) {
        node
    } else {
        NodeId::NONE
    }
}
