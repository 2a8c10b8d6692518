//! Anti-entropy: two subscribers make their stores equal.
//!
//! One sends the hashes of its buckets. The other responds with the hashes of the leaves in the
//! buckets that differ. The first lists its versions in the leaves that differ. Then each side
//! fetches the configs that it lacks. If the stores are equal, this takes one datagram and a
//! response.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::ids::{Index, NodeId};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::time::Time;
use hivemind_types::wire::host_config::{CompactConfigVersion, LeafHashes, LeafSelection};

use super::hash_tree::{HASH_TREE_BUCKETS, HashTreeView, are_valid_leaves};
use super::{ClusterContext, Configs};
use crate::context::Context;
use crate::context::timers::Timer;
use crate::protocol::frame::Channel;
use crate::protocol::message::ConfigsMessage;
use crate::protocol::node_message::NodeMessage;

/// The approximate number of versions that one exchange lists. Further differences are left for the
/// next one.
const VERSIONS_PER_EXCHANGE: usize = 2_048;
/// The maximum number of versions in a received list. A sender chooses the leaves by its own store,
/// and the other side may hold more in them.
const MAX_LISTED_VERSIONS: usize = 16 * VERSIONS_PER_EXCHANGE;
/// The maximum number of exchanges with one peer without a pause. They only continue while they
/// make progress.
const MAX_CONSECUTIVE_EXCHANGES: u32 = 64;
/// The maximum number of peers that wait for an exchange. After a partition, a few are enough,
/// because all peers of one side hold the same.
const MAX_QUEUED_PEERS: usize = 4;
/// The number of unresponsive peers that get a message in each round.
const PINGS_PER_ROUND: usize = 4;

#[derive(Debug)]
struct OutgoingExchange {
    peer: NodeId,
    /// Only members that joined up to this event are compared.
    up_to: Index,
    /// The time of the start, or of the last response.
    active_at: Time,
    /// The number of exchanges with this peer just before.
    previous: u32,
    /// Whether the peer has listed its versions. The missing configs are being fetched.
    is_answered: bool,
    /// Whether the peer has finished its first synchronization.
    is_peer_complete: bool,
    /// Whether there are more differences than this exchange lists.
    has_more: bool,
    /// Whether either side got a config.
    made_progress: bool,
}

#[derive(Clone, Copy, Debug)]
struct IncomingExchange {
    peer: NodeId,
    /// Only members that joined up to this event are compared.
    up_to: Index,
    started_at: Time,
}

#[derive(Debug, Default)]
pub(super) struct AntiEntropy {
    outgoing: Option<OutgoingExchange>,
    incoming: Option<IncomingExchange>,
    /// Peers to compare with as soon as possible.
    queued: BTreeSet<NodeId>,
    /// Peers that were busy. They are queued again in the next round.
    busy: BTreeSet<NodeId>,
    /// When to compare with a random peer.
    next_periodic: Time,
}

impl AntiEntropy {
    pub(super) fn forget(&mut self, node: NodeId) {
        self.outgoing.take_if(|outgoing| outgoing.peer == node);
        self.incoming.take_if(|incoming| incoming.peer == node);
        self.queued.remove(&node);
        self.busy.remove(&node);
    }

    pub(super) fn is_comparing(&self) -> bool {
        self.outgoing.is_some()
    }

    /// This node stored a config from `sender`.
    pub(super) fn mark_progress(&mut self, sender: NodeId) {
        if let Some(outgoing) = self
            .outgoing
            .as_mut()
            .filter(|outgoing| outgoing.peer == sender)
        {
            outgoing.made_progress = true;
        }
    }
}

impl Configs {
    /// A periodic round of a subscriber: gives up late requests, then continues the first
    /// synchronization or starts an exchange.
    pub fn handle_compare_timer(
        &mut self,
        round: u64,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if round != self.compare_round || !self.subscribers.is_subscriber() {
            return;
        }
        let pause = ctx.settings.configs.offer_retry;
        let jitter = ctx.rng.duration_below(pause);
        ctx.set_timer(pause / 2 + jitter, Timer::Compare { round });
        self.expire_requests(cluster, ctx);
        if let Some(peer) = self.follow_shore(cluster, ctx) {
            self.anti_entropy.queued.insert(peer);
        }
        if !self.initial_sync.is_complete() {
            self.continue_initial_sync(cluster, ctx);
            return;
        }
        let busy = std::mem::take(&mut self.anti_entropy.busy);
        self.anti_entropy.queued.extend(busy);
        if ctx.now.time >= self.anti_entropy.next_periodic {
            let period = ctx.settings.configs.compare_interval;
            self.anti_entropy.next_periodic =
                ctx.now.time + period / 2 + ctx.rng.duration_below(period);
            let others = self.available_peers(ctx.node, cluster);
            self.anti_entropy.queued.extend(ctx.rng.sample(&others, 1));
            self.fetch_missing_configs(cluster, ctx);
        }
        self.start_next_exchange(cluster, ctx);
        self.ping_unresponsive_peers(PINGS_PER_ROUND, ctx);
    }

    fn expire_requests(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        let timeout = ctx.settings.configs.offer_retry;
        // A batch of configs takes longer than other responses.
        self.fetches.expire(now, timeout * 4, &ctx.timers.links);
        self.anti_entropy.incoming.take_if(|incoming| {
            now > ctx
                .link(incoming.peer)
                .overdue_at(incoming.started_at, timeout)
        });
        let fetches = &self.fetches;
        let is_waiting =
            |outgoing: &OutgoingExchange| !outgoing.is_answered || fetches.is_idle(outgoing.peer);
        let is_late = |outgoing: &mut OutgoingExchange| {
            is_waiting(outgoing)
                && now
                    > ctx
                        .link(outgoing.peer)
                        .overdue_at(outgoing.active_at, timeout)
        };
        if let Some(expired) = self.anti_entropy.outgoing.take_if(is_late) {
            self.sync_source_failed(expired.peer);
        }
        for peer in self.responses.expire(now, timeout, &ctx.timers.links) {
            self.forward_in_place_of(peer, cluster, ctx);
            // Across the link of a ship, only the ship asks again, and only its one peer.
            let crosses_link = !self.subscribers.is_on_this_side(peer)
                && (cluster.state.is_aboard(peer) || cluster.state.is_aboard(ctx.node));
            if crosses_link && self.ship_sync.peer != Some(peer) {
                self.responses.forget(peer);
            }
        }
    }

    /// Sends a message to some unresponsive peers. Any message from them ends that state.
    fn ping_unresponsive_peers(&mut self, count: usize, ctx: &mut Context<'_>) {
        let mut unresponsive = self.responses.unresponsive_nodes();
        // A ship replaces a silent peer ashore. A ping to that one would cost a connection.
        if let Some(home) = ctx.timers.links.home_voter {
            unresponsive.retain(|node| *node == home || self.subscribers.is_on_this_side(*node));
        }
        for peer in ctx.rng.sample(&unresponsive, count) {
            ctx.transmit(peer, Channel::Datagram, ConfigsMessage::SeqRequest);
        }
    }

    /// A peer responds again. Both sides may have missed configs, and other unresponsive peers may
    /// be back too.
    pub(super) fn peer_returned(
        &mut self,
        peer: NodeId,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if self.anti_entropy.queued.len() < MAX_QUEUED_PEERS {
            self.anti_entropy.queued.insert(peer);
        }
        self.ping_unresponsive_peers(HASH_TREE_BUCKETS, ctx);
        if self.initial_sync.is_complete() {
            self.start_next_exchange(cluster, ctx);
        }
    }

    fn start_next_exchange(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        if self.anti_entropy.is_comparing() {
            return;
        }
        let served = self.anti_entropy.incoming.map(|incoming| incoming.peer);
        let next = self
            .anti_entropy
            .queued
            .iter()
            .copied()
            .find(|&peer| Some(peer) != served);
        if let Some(peer) = next {
            self.anti_entropy.queued.remove(&peer);
            self.start_exchange(peer, 0, cluster, ctx);
        }
    }

    /// Starts an exchange. Call this only if [`AntiEntropy::is_comparing`] is false.
    pub(super) fn start_exchange(
        &mut self,
        peer: NodeId,
        previous: u32,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let index = cluster.state.position().index;
        let request = self
            .follow_request(peer, cluster.state, ctx)
            .unwrap_or_else(|| {
                let buckets =
                    self.with_common_tree(peer, index, cluster, |common| common.bucket_hashes());
                NodeMessage::Configs(ConfigsMessage::Compare { index, buckets })
            });
        self.anti_entropy.outgoing = Some(OutgoingExchange {
            peer,
            up_to: index,
            active_at: ctx.now.time,
            previous,
            is_answered: false,
            is_peer_complete: false,
            has_more: false,
            made_progress: false,
        });
        self.responses.expect_response(peer, ctx.now.time);
        // The first synchronization must not wait for a timeout because of a lost datagram.
        let channel = if self.initial_sync.is_complete() {
            Channel::Datagram
        } else {
            Channel::Ordered
        };
        ctx.transmit(peer, channel, request);
    }

    /// Calls `read` with the part of the hash tree that this node and `peer` have in common,
    /// without members that joined after `up_to`.
    fn with_common_tree<T>(
        &self,
        peer: NodeId,
        up_to: Index,
        cluster: &ClusterContext<'_>,
        read: impl FnOnce(HashTreeView<'_>) -> T,
    ) -> T {
        let tree = self.store.hash_tree();
        if self.subscribers.has_same_kinds(peer) && up_to >= cluster.state.position().index {
            return read(HashTreeView { tree, filter: None });
        }
        let peer = cluster.state.member(peer);
        let is_common = |host: NodeId| {
            let host = cluster.state.host(host).filter(|host| host.joined <= up_to);
            host.zip(peer)
                .is_some_and(|(host, peer)| peer.subscribes_to(host))
        };
        read(HashTreeView {
            tree,
            filter: Some(&is_common),
        })
    }

    /// Responds to the bucket hashes of a peer.
    pub(super) fn handle_compare(
        &mut self,
        sender: NodeId,
        index: Index,
        theirs: &[u64],
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if !self.subscribers.is_peer(sender) {
            // Only peers have comparable stores. To compare with others would be expensive.
            ctx.transmit(sender, Channel::Datagram, ConfigsMessage::Busy);
            return;
        }
        let own = cluster.state.position().index;
        let is_crossing = self
            .anti_entropy
            .outgoing
            .as_ref()
            .is_some_and(|outgoing| outgoing.peer == sender && !outgoing.is_answered);
        if is_crossing {
            // Both started an exchange. The one with the later position responds, because it knows
            // all members of the other.
            if index > own || (index == own && ctx.node < sender) {
                return;
            }
            self.anti_entropy.outgoing = None;
        } else if index > own && !self.anti_entropy.is_comparing() {
            self.start_exchange(sender, 0, cluster, ctx);
            return;
        }
        let now = ctx.now.time;
        let (differing, rest) = self.with_common_tree(sender, index, cluster, |common| {
            common.differing_buckets(theirs, VERSIONS_PER_EXCHANGE)
        });
        let complete = self.initial_sync.is_complete();
        let answer = if differing.is_empty() {
            ConfigsMessage::InSync { complete }
        } else if self.is_busy_with_another(sender, ctx) {
            ConfigsMessage::Busy
        } else if differing.iter().any(|bucket| bucket.hashes.len() > 1) {
            self.anti_entropy.incoming = Some(IncomingExchange {
                peer: sender,
                up_to: index,
                started_at: now,
            });
            ConfigsMessage::LeafHashes {
                buckets: differing,
                rest,
            }
        } else {
            let leaves: Vec<LeafSelection> = differing
                .iter()
                .map(|one| LeafSelection {
                    bucket: one.bucket,
                    width_log2: 0,
                    at: vec![0],
                })
                .collect();
            let held =
                self.with_common_tree(sender, index, cluster, |common| common.versions(&leaves));
            ConfigsMessage::Versions {
                leaves,
                held,
                complete,
                rest,
            }
        };
        let channel = if matches!(answer, ConfigsMessage::InSync { .. } | ConfigsMessage::Busy) {
            Channel::Datagram
        } else {
            Channel::Bulk
        };
        ctx.transmit(sender, channel, answer);
    }

    /// Whether this node exchanges configs with another peer. Two exchanges of the same configs
    /// would double the cost.
    fn is_busy_with_another(&self, sender: NodeId, ctx: &Context<'_>) -> bool {
        let timeout = ctx.settings.configs.offer_retry;
        let is_active = |incoming: &IncomingExchange| {
            incoming.peer != sender && ctx.now.time.since(incoming.started_at) <= timeout
        };
        self.anti_entropy.incoming.as_ref().is_some_and(is_active)
            || self.fetches.is_fetching_elsewhere(sender)
    }

    /// The peer has nothing that this node lacks, apart from current fetches. `complete`: whether
    /// it has finished its first synchronization.
    pub(super) fn handle_in_sync(
        &mut self,
        sender: NodeId,
        complete: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        self.mark_answered(sender, complete, false, false);
        self.continue_exchange(sender, cluster, ctx);
    }

    /// The peer is busy with another exchange.
    pub(super) fn handle_busy(
        &mut self,
        sender: NodeId,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if self
            .anti_entropy
            .outgoing
            .take_if(|outgoing| outgoing.peer == sender && !outgoing.is_answered)
            .is_some()
        {
            self.anti_entropy.busy.insert(sender);
            if self.initial_sync.is_complete() {
                self.start_next_exchange(cluster, ctx);
            }
        }
    }

    /// Responds to the leaf hashes of a peer with the versions in the leaves that differ. Returns
    /// false if the message is invalid.
    pub(super) fn handle_leaf_hashes(
        &mut self,
        sender: NodeId,
        theirs: &[LeafHashes],
        rest: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) -> bool {
        let Some(outgoing) = self
            .anti_entropy
            .outgoing
            .as_mut()
            .filter(|outgoing| outgoing.peer == sender && !outgoing.is_answered)
        else {
            // The response is late or a duplicate, which is not the sender's fault.
            return true;
        };
        outgoing.has_more |= rest;
        outgoing.active_at = ctx.now.time;
        let up_to = outgoing.up_to;
        let is_ascending = theirs
            .windows(2)
            .all(|pair| pair[0].bucket < pair[1].bucket);
        // A correct peer lists each bucket once, in order.
        if !is_ascending {
            return false;
        }
        let Some(mut leaves) = self.with_common_tree(sender, up_to, cluster, |common| {
            common.differing_leaves(theirs)
        }) else {
            return false;
        };
        let mut held =
            self.with_common_tree(sender, up_to, cluster, |common| common.versions(&leaves));
        while held.len() > VERSIONS_PER_EXCHANGE && leaves.len() > 1 {
            leaves.truncate(leaves.len() / 2);
            held = self.with_common_tree(sender, up_to, cluster, |common| common.versions(&leaves));
            self.anti_entropy
                .outgoing
                .iter_mut()
                .for_each(|outgoing| outgoing.has_more = true);
        }
        let complete = self.initial_sync.is_complete();
        ctx.transmit(
            sender,
            Channel::Bulk,
            ConfigsMessage::Versions {
                leaves,
                held,
                complete,
                rest: false,
            },
        );
        true
    }

    /// Handles the versions of a peer, and fetches newer ones. If `leaves` is empty, these are
    /// versions that this node lacks. Otherwise they are all in these leaves, and the response
    /// lists versions that the peer lacks. Returns false if the message is invalid.
    pub(super) fn handle_versions(
        &mut self,
        sender: NodeId,
        (leaves, theirs): (&[LeafSelection], &[CompactConfigVersion]),
        (complete, rest): (bool, bool),
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) -> bool {
        if !are_valid_leaves(leaves) || theirs.len() > MAX_LISTED_VERSIONS {
            return false;
        }
        let incoming = self
            .anti_entropy
            .incoming
            .take_if(|incoming| incoming.peer == sender);
        let requested = self
            .anti_entropy
            .outgoing
            .as_ref()
            .filter(|outgoing| outgoing.peer == sender)
            .map(|outgoing| outgoing.up_to);
        let mut has_newer = false;
        if !leaves.is_empty() {
            let Some(up_to) = incoming.map(|incoming| incoming.up_to).or(requested) else {
                return true;
            };
            let own =
                self.with_common_tree(sender, up_to, cluster, |common| common.versions(leaves));
            let their: BTreeMap<NodeId, &CompactConfigVersion> =
                theirs.iter().map(|held| (held.member, held)).collect();
            let is_newer = |held: &CompactConfigVersion| {
                their
                    .get(&held.member)
                    .is_none_or(|their| their.order() < held.order())
            };
            let newer: Vec<CompactConfigVersion> = own.into_iter().filter(is_newer).collect();
            has_newer = !newer.is_empty();
            if has_newer || incoming.is_some() {
                let complete = self.initial_sync.is_complete();
                let answer = ConfigsMessage::Versions {
                    leaves: Vec::new(),
                    held: newer,
                    complete,
                    rest: false,
                };
                ctx.transmit(sender, Channel::Bulk, answer);
            }
        }
        let tree = self.store.hash_tree();
        let is_missing = |held: &&CompactConfigVersion| {
            let takes_all = ctx.settings.has_bug(InjectedBug::AcceptedOlderConfig);
            tree.includes(held.member)
                && tree
                    .version(held.member)
                    .is_none_or(|own| takes_all || own.order() < held.order())
        };
        let missing: Vec<NodeId> = theirs
            .iter()
            .filter(is_missing)
            .map(|held| held.member)
            .collect();
        self.fetch(sender, missing, cluster, ctx);
        if incoming.is_none() {
            self.mark_answered(sender, complete, rest, has_newer);
        }
        self.continue_exchange(sender, cluster, ctx);
        true
    }

    fn mark_answered(&mut self, sender: NodeId, complete: bool, rest: bool, made_progress: bool) {
        if let Some(outgoing) = self
            .anti_entropy
            .outgoing
            .as_mut()
            .filter(|outgoing| outgoing.peer == sender)
        {
            outgoing.is_answered = true;
            outgoing.is_peer_complete |= complete;
            outgoing.has_more |= rest;
            outgoing.made_progress |= made_progress;
        }
    }

    /// Ends the exchange with `sender` once all missing configs have arrived, and starts the next
    /// one.
    pub(super) fn continue_exchange(
        &mut self,
        sender: NodeId,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let fetches = &self.fetches;
        let is_over = |outgoing: &mut OutgoingExchange| {
            outgoing.peer == sender && outgoing.is_answered && fetches.is_idle(sender)
        };
        let Some(over) = self.anti_entropy.outgoing.take_if(is_over) else {
            // The peer started the exchange, and this node has all that it listed.
            if !self.anti_entropy.is_comparing() && self.fetches.is_idle(sender) {
                self.choose_sync_source(cluster, ctx);
            }
            return;
        };
        if over.has_more && over.made_progress && over.previous < MAX_CONSECUTIVE_EXCHANGES {
            self.start_exchange(sender, over.previous + 1, cluster, ctx);
        } else if !self.initial_sync.is_complete() {
            self.sync_source_compared(
                sender,
                over.is_peer_complete && !over.has_more,
                cluster,
                ctx,
            );
        } else {
            self.start_next_exchange(cluster, ctx);
        }
    }
}
