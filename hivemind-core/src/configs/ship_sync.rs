//! Brings configs to the subscribers on ships, at almost no cost while nothing changes.
//!
//! Such a subscriber compares its store with one peer ashore, and only seldom. In between, that peer sends it each new config. The peer is the
//! home voter if possible, because the connection to it stays open.

use std::collections::BTreeMap;
use std::time::Duration;

use super::subscribers::Subscribers;
use super::unresponsive_peers::UnresponsivePeers;
use crate::cluster_state::ClusterState;
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::NodeId;
use crate::links::ship_keepalive_interval;
use crate::message::{ConfigsMessage, MembershipMessage};
use crate::node_message::NodeMessage;
use crate::time::Time;
use crate::wire::host_config::HeldConfig;

/// The time between two comparisons. It is below the idle timeout of a connection.
const INTERVAL: Duration = Duration::from_secs(120);
/// The time after which a peer that does not answer is replaced.
const PATIENCE: Duration = Duration::from_secs(8);

#[derive(Debug, Default)]
pub(super) struct ShipSync {
    /// On a ship: the peer ashore.
    pub(super) peer: Option<NodeId>,
    /// When the last comparison with it was due, and the home voter at that time.
    compared: Option<(Time, Option<NodeId>)>,
    pinged_at: Time,
    /// Ashore: the subscribers on ships that compare with this node, and when they last did.
    followers: BTreeMap<NodeId, Time>,
}

impl ShipSync {
    /// On a ship: returns the peer ashore if a comparison is due. After an interruption of the uplink, it is due at once.
    pub(super) fn due_peer(
        &mut self,
        subscribers: &Subscribers,
        responses: &mut UnresponsivePeers,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Option<NodeId> {
        let home = ctx.timers.links.home_voter;
        let working = self.peer.filter(|peer| state.is_member(*peer) && !responses.is_unresponsive(*peer));
        let pause = if working.is_some() { INTERVAL } else { PATIENCE };
        // The first attempt waits for the uplink, so that it needs no second connection.
        let (compared_at, former_home) = self.compared.get_or_insert((ctx.now.time, None));
        let has_new_uplink = std::mem::replace(former_home, home) != home && home.is_some();
        if !state.is_aboard(ctx.node) || (!has_new_uplink && ctx.now.time.since(*compared_at) < pause) {
            return None;
        }
        *compared_at = ctx.now.time;
        if let Some(former) = self.peer {
            responses.forget(former);
        }
        let peers = subscribers.peers_ashore(ctx.node, state);
        self.peer = home.into_iter().chain(working).find(|node| peers.contains(node)).or_else(|| ctx.rng.sample(&peers, 1).pop());
        self.peer
    }

    /// Keeps the NAT open for a peer that is not the home voter.
    pub(super) fn ping_peer(&mut self, ctx: &mut Context<'_>) {
        let Some(peer) = self.peer.filter(|peer| ctx.timers.links.home_voter != Some(*peer)) else { return };
        if ctx.now.time.since(self.pinged_at) >= ship_keepalive_interval(ctx.settings) {
            self.pinged_at = ctx.now.time;
            ctx.transmit(peer, Channel::Datagram, NodeMessage::Membership(MembershipMessage::Ping { token: 0 }));
        }
    }

    pub(super) fn record_comparison(&mut self, sender: NodeId, state: &ClusterState, ctx: &Context<'_>) {
        if state.is_aboard(sender) && !state.is_aboard(ctx.node) {
            self.followers.insert(sender, ctx.now.time);
        }
    }

    /// Sends a new config to the followers. Those on the ship of its host have it already.
    pub(super) fn pass_on(&mut self, entry: &HeldConfig, state: &ClusterState, ctx: &mut Context<'_>) {
        self.followers.retain(|_, compared_at| ctx.now.time.since(*compared_at) < INTERVAL + PATIENCE * 2);
        let Some(host) = state.member(entry.member) else { return };
        for follower in self.followers.keys().filter_map(|node| state.member(*node)) {
            if follower.subscribes_to(host) && follower.site() != host.site() {
                ctx.transmit(
                    follower.node,
                    Channel::Ordered,
                    NodeMessage::Configs(ConfigsMessage::Offer { entry: entry.clone(), root: NodeId::NONE }),
                );
            }
        }
    }
}
