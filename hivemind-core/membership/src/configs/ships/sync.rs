//! Aboard: brings the configs of other sites to a ship, each used change once.
//!
//! One subscriber *follows* a peer ashore: it seldom compares the [used parts](super::used_parts)
//! of their configs, and gets the changes in between. The peer is the home voter if possible,
//! because the connection to it stays open. Configs then spread aboard as in any site.
//!
//! The follower tells the other subscribers in each round. A subscriber that misses this, or needs
//! more, follows the shore itself. Two followers only cost bytes, so the ship needs no election.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::ShipInterest;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, Seq};
use hivemind_types::time::Time;
use hivemind_types::wire::host_config::CompactConfigVersion;
use hivemind_types::wire::member_info::MemberInfo;

use super::used_parts::{MAX_BUCKETS, bucket_of, bucket_sums};
use crate::configs::{ClusterContext, Configs};
use crate::context::Context;
use crate::context::links::ship_keepalive_interval;
use crate::protocol::frame::Channel;
use crate::protocol::message::{ConfigsMessage, EventsMessage};
use crate::protocol::node_message::NodeMessage;
use crate::protocol::node_message::ship::{Differences, Follow, ShipMessage};

/// The time between two comparisons. It is below the idle timeout of a connection.
const INTERVAL: Duration = Duration::from_secs(120);
/// The time after which a peer that does not respond is replaced.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// A peer sends changes for this time after a comparison.
pub(crate) const FOLLOW_TIME: Duration =
    Duration::from_secs(INTERVAL.as_secs() + 2 * RESPONSE_TIMEOUT.as_secs());
/// The number of rounds after which a silent follower is replaced.
const FOLLOWER_ROUNDS: u32 = 4;
/// Fewer unanswered comparisons may be due to lost packets.
const MAX_FAILED_ATTEMPTS: u64 = 3;
const HOSTS_PER_BUCKET: usize = 8;
/// The number of configs in [`Follow::sample`].
const SAMPLE_SIZE: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct ShipSync {
    /// The peer ashore, while this node follows it.
    pub(crate) peer: Option<NodeId>,
    /// The subscriber aboard that follows the shore for this node, and when it last said so.
    follower: Option<(NodeId, Time)>,
    /// When the last comparison was due, and the home voter at that time.
    compared: Option<(Time, Option<NodeId>)>,
    pinged_at: Time,
    /// The comparisons in a row that got no response, although the link works.
    failed_attempts: u64,
    /// Since when subscribers ashore have seemed reachable, although no voter is.
    voterless_since: Option<Time>,
    /// Whether configs wait for events that the ship may have deferred.
    pub(crate) needs_events: bool,
}

impl ShipSync {
    /// The node from which the configs of other sites come.
    pub(crate) fn source(&self) -> Option<NodeId> {
        self.peer.or(self.follower.map(|(node, _)| node))
    }

    /// Makes a comparison due as soon as there is a home voter.
    pub(crate) fn compare_soon(&mut self) {
        self.compared = None;
    }

    /// Keeps the NAT open for a peer that is not the home voter, with a message that gets no
    /// response.
    fn ping_peer(&mut self, ctx: &mut Context<'_>) {
        let Some(peer) = self
            .peer
            .filter(|peer| ctx.timers.links.home_voter != Some(*peer))
        else {
            return;
        };
        if ctx.now.time.since(self.pinged_at) >= ship_keepalive_interval(ctx.settings) {
            self.pinged_at = ctx.now.time;
            ctx.transmit(peer, Channel::Datagram, EventsMessage::Announce);
        }
    }
}

impl Configs {
    /// Call this in each round. Returns the peer ashore if a comparison is due.
    pub(crate) fn follow_shore(
        &mut self,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<NodeId> {
        let timeout = ctx.settings.configs.offer_retry * FOLLOWER_ROUNDS;
        self.ship_sync
            .follower
            .take_if(|(_, heard_at)| ctx.now.time.since(*heard_at) > timeout);
        if !cluster.state.is_aboard(ctx.node) || self.ship_sync.follower.is_some() {
            return None;
        }
        let due = self.due_peer(cluster, ctx);
        self.ship_sync.ping_peer(ctx);
        if self.is_following(cluster.state, ctx) {
            for other in self.subscribers.peers(ctx.node) {
                ctx.transmit(
                    other,
                    Channel::Datagram,
                    NodeMessage::Ship(ShipMessage::Following(self.ship_interest.clone())),
                );
            }
        }
        due
    }

    /// Changes may have been lost with the connection, and a peer that has restarted knows no
    /// followers.
    pub fn handle_disconnected(&mut self, node: NodeId) {
        if self.ship_sync.peer == Some(node) {
            self.responses.mark_unresponsive(node);
        }
    }

    fn working_peer(&self, state: &ClusterState) -> Option<NodeId> {
        self.ship_sync
            .peer
            .filter(|peer| state.is_member(*peer) && !self.responses.is_unresponsive(*peer))
    }

    fn is_following(&self, state: &ClusterState, ctx: &Context<'_>) -> bool {
        ctx.timers.links.home_voter.is_some() && self.working_peer(state).is_some()
    }

    /// After an interruption of the uplink, a comparison is due at once.
    fn due_peer(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) -> Option<NodeId> {
        let home = ctx.timers.links.home_voter;
        let working = self.working_peer(cluster.state);
        let pause = if working.is_some() {
            INTERVAL
        } else {
            RESPONSE_TIMEOUT
        };
        // The first attempt waits for the uplink, so that it needs no second connection.
        let (compared_at, former_home) =
            self.ship_sync.compared.get_or_insert((ctx.now.time, None));
        let has_new_uplink = std::mem::replace(former_home, home) != home && home.is_some();
        if !has_new_uplink && ctx.now.time.since(*compared_at) < pause {
            return None;
        }
        *compared_at = ctx.now.time;
        if let Some(former) = self.ship_sync.peer {
            self.responses.forget(former);
        }
        if working.is_some() || home.is_none() || has_new_uplink {
            self.ship_sync.failed_attempts = 0;
        } else {
            self.ship_sync.failed_attempts += 1;
        }
        // The subscribers that this node knows may have been replaced.
        self.ship_sync.needs_events |= self.ship_sync.failed_attempts >= MAX_FAILED_ATTEMPTS;
        let mut peers = self.subscribers.peers_ashore(ctx.node, cluster.state);
        if home.is_none() {
            peers.retain(|peer| cluster.reachable(*peer));
        }
        if home.is_some() || peers.is_empty() {
            self.ship_sync.voterless_since = None;
        } else if ctx
            .now
            .time
            .since(*self.ship_sync.voterless_since.get_or_insert(ctx.now.time))
            < RESPONSE_TIMEOUT * 2
        {
            // The link has probably just failed or returned, and another peer would cost a
            // connection.
            peers.retain(|peer| Some(*peer) == working);
        }
        self.ship_sync.peer = home
            .into_iter()
            .chain(working)
            .find(|node| peers.contains(node))
            .or_else(|| ctx.rng.sample(&peers, 1).pop());
        self.ship_sync.peer
    }

    /// `sender` follows the shore. This node leaves that to it if it gets enough. Of two equal
    /// followers, the older member stays.
    pub fn handle_following(
        &mut self,
        sender: NodeId,
        interest: &ShipInterest,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        let Some((other, own)) = state.member(sender).zip(state.member(ctx.node)) else {
            return;
        };
        let has_hosts_of = |one: &MemberInfo, another: &MemberInfo| {
            self.subscribers.has_same_kinds(sender)
                || state
                    .hosts()
                    .all(|host| one.subscribes_to(host) || !another.subscribes_to(host))
        };
        if other.site() != own.site()
            || !own.is_aboard()
            || !interest.covers(&self.ship_interest)
            || !has_hosts_of(other, own)
        {
            return;
        }
        if ctx.node < sender
            && self.is_following(state, ctx)
            && self.ship_interest.covers(interest)
            && has_hosts_of(own, other)
        {
            return;
        }
        if let Some(former) = self.ship_sync.peer.take() {
            self.responses.forget(former);
            self.anti_entropy.forget(former);
        }
        self.ship_sync.follower = Some((sender, ctx.now.time));
        self.ship_sync.compare_soon();
    }

    /// `None` unless the link of this node's ship lies between it and `peer`, and both can compare
    /// used parts.
    fn digests_for(
        &mut self,
        peer: NodeId,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) -> Option<BTreeMap<NodeId, u64>> {
        let own = state.member(ctx.node)?;
        if !own.is_aboard() || self.subscribers.is_on_this_side(peer) {
            return None;
        }
        self.used_parts
            .retain(|interest| *interest == self.ship_interest);
        Some(self.used_parts.digests(
            &self.ship_interest,
            own,
            state.member(peer)?,
            &self.store,
            state,
        ))
    }

    /// The message that starts an exchange with a peer ashore.
    pub(crate) fn follow_request(
        &mut self,
        peer: NodeId,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Option<NodeMessage> {
        let digests = self.digests_for(peer, state, ctx)?;
        let sums = bucket_sums(
            &digests,
            (digests.len() / HOSTS_PER_BUCKET).clamp(1, MAX_BUCKETS),
        );
        let mut sample = Vec::new();
        // A limited ship does not even list what it does not use.
        if !self.ship_interest.is_limited() {
            let on_other_ships = digests.into_keys().filter(|host| {
                state.is_aboard(*host) && state.site_of(*host) != state.site_of(ctx.node)
            });
            let seqs: Vec<(NodeId, Seq)> = on_other_ships
                .filter_map(|host| Some((host, self.store.version(host)?.seq)))
                .collect();
            sample = ctx.rng.sample(&seqs, SAMPLE_SIZE);
        }
        Some(NodeMessage::Ship(ShipMessage::Follow(Follow {
            interest: self.ship_interest.clone(),
            sums,
            sample,
        })))
    }

    /// Fetches the configs whose used parts are outdated here, and advertises the configs that are
    /// outdated ashore.
    pub fn handle_differences(
        &mut self,
        sender: NodeId,
        answer: Differences,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let Differences {
            buckets,
            held,
            is_complete,
        } = answer;
        if self.ship_sync.peer != Some(sender) || buckets.is_empty() {
            return;
        }
        self.responses.mark_responsive(sender);
        let Some(mut differing) = self.digests_for(sender, cluster.state, ctx) else {
            return;
        };
        differing.retain(|host, _| buckets[bucket_of(*host, buckets.len())]);
        let mut outdated = Vec::new();
        for (theirs, digest) in held {
            let host = theirs.member;
            let own = self
                .store
                .version(host)
                .map(|version| CompactConfigVersion::of(host, version).order());
            if own <= Some(theirs.order()) {
                let has_same_part = differing.remove(&host) == Some(digest);
                if !has_same_part && own != Some(theirs.order()) {
                    outdated.push(host);
                }
            }
        }
        // The peer lacks these versions, or has newer ones that this ship does not use. It fetches
        // them, or responds with its own.
        for member in differing.into_keys() {
            let version = *self
                .store
                .version(member)
                .expect("only stored configs have a digest");
            ctx.transmit(
                sender,
                Channel::Ordered,
                ConfigsMessage::Advertise {
                    member,
                    version,
                    root: sender,
                },
            );
        }
        self.fetch(sender, outdated, cluster, ctx);
        self.handle_in_sync(sender, is_complete, cluster, ctx);
    }
}
