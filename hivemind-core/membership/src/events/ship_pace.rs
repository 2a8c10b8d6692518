//! Decides when a host of a ship pulls events across its link.
//!
//! The hosts take turns. Usually the first one has passed the events on before the turn of the
//! second, so they cross once.
//!
//! A ship that is limited to some services also *defers* events, until its home voter announces a
//! needed event. Events form a chain, so it then gets all of them, or a snapshot if that is
//! smaller. So it always has a state that the cluster has had.

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NodeId};
use hivemind_types::time::Time;

use super::dissemination::GossipPeers;
use crate::context::Context;
use crate::protocol::message::EventsMessage;
use crate::protocol::node_message::NodeMessage;

/// The length of a turn, apart from two round trips.
const TURN: Duration = Duration::from_secs(1);
/// Further hosts share the last turn, so that a revocation does not wait for many hosts without a
/// link.
const LAST_TURN: usize = 2;
/// Events are deferred for at most this time.
const MAX_DEFERRAL: Duration = Duration::from_hours(6);
/// A snapshot has about the size of this many events, and of two more for each member.
const SNAPSHOT_EVENTS: usize = 32;

/// How soon a node wants the events of other sites.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EventPace {
    /// As soon as they are announced.
    #[default]
    AtOnce,
    /// The hosts of a ship take turns, so that the events usually cross its link once.
    InTurn,
    /// When the home voter announces an event that the ship needs, or after some hours.
    Deferred,
}

#[derive(Debug, Default)]
pub(super) struct ShipPace {
    pub(super) pace: EventPace,
    /// The sender of the last frame from the shore, and its last event.
    pub(super) shore: Option<(NodeId, Index)>,
    /// The events up to this one are not deferred.
    needed: Index,
    /// The events up to this one do not wait for a turn either, because a caller waits for them.
    awaited: Index,
    deferred_since: Option<Time>,
    turns_since: Option<Time>,
    pub(super) has_requested_snapshot: bool,
}

impl ShipPace {
    pub(super) fn is_beyond_link(
        &self,
        peer: NodeId,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) -> bool {
        self.pace != EventPace::AtOnce && state.site_of(peer) != state.site_of(ctx.node)
    }

    /// Notes a frame from the shore, whose sender has the event `index`. Returns whether to ignore
    /// that it is ahead of `own`.
    pub(super) fn defers(
        &mut self,
        peer: NodeId,
        index: Index,
        message: &NodeMessage,
        own: Index,
        now: Time,
    ) -> bool {
        self.shore = Some((peer, index));
        if index <= own {
            return false;
        }
        let is_overdue = now.since(*self.deferred_since.get_or_insert(now)) >= MAX_DEFERRAL;
        // A control message is a response to a caller aboard, which then waits for its event. A
        // voter announces only events that the ship needs.
        if matches!(message, NodeMessage::Control(_)) {
            self.await_events(index);
        } else if is_overdue || matches!(message, NodeMessage::Events(EventsMessage::Announce)) {
            self.needed = self.needed.max(index);
        }
        debug_assert!(
            self.awaited <= self.needed,
            "an awaited event is never deferred"
        );
        self.pace == EventPace::Deferred && own >= self.needed
    }

    pub(super) fn await_events(&mut self, last: Index) {
        self.awaited = self.awaited.max(last);
        self.needed = self.needed.max(last);
    }

    /// Whether another host may still bring the events that this one would pull from `peer`.
    pub(super) fn waits_for_turn(
        &mut self,
        peer: NodeId,
        state: &ClusterState,
        peers: &GossipPeers,
        ctx: &Context<'_>,
    ) -> bool {
        if !self.is_beyond_link(peer, state, ctx) || state.position().index < self.awaited {
            return false;
        }
        // All hosts order the ids alike, so they agree on the turns without a message.
        let earlier_hosts = peers
            .neighbors
            .iter()
            .filter(|node| **node < ctx.node && peers.is_reachable(**node))
            .count();
        let wait = (TURN + ctx.link(peer).round_trip * 2) * earlier_hosts.min(LAST_TURN) as u32;
        ctx.now
            .time
            .since(*self.turns_since.get_or_insert(ctx.now.time))
            < wait
    }

    /// Whether to request a snapshot instead of the events up to `last`. Voters sign only its
    /// position, so each host needs its own.
    ///
    /// There is one attempt. Events cross in parts, so they also arrive over a link that is too
    /// poor for the snapshot.
    pub(super) fn takes_snapshot(
        &mut self,
        last: Index,
        state: &ClusterState,
        peers: &GossipPeers,
    ) -> bool {
        let cost = (SNAPSHOT_EVENTS + 2 * state.member_ids().len()) * (peers.neighbors.len() + 1);
        let is_smaller = last.0.saturating_sub(state.position().index.0) > cost as u64;
        let takes = self.pace == EventPace::Deferred && is_smaller && !self.has_requested_snapshot;
        self.has_requested_snapshot |= takes;
        takes
    }

    /// This node has got events. While they come from another host aboard, it leaves the link to
    /// that one.
    pub(super) fn on_events(&mut self, is_from_shore: bool, has_all: bool) {
        self.deferred_since = None;
        if has_all || !is_from_shore {
            self.turns_since = None;
        }
        if has_all {
            self.has_requested_snapshot = false;
        }
    }

    /// Forgets all positions, because a snapshot may belong to another history.
    pub(super) fn restarted(&self) -> ShipPace {
        ShipPace {
            pace: self.pace,
            ..ShipPace::default()
        }
    }
}
