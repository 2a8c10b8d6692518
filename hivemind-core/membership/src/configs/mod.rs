//! Distributes the configs of hosts to the nodes that subscribe to them, without a leader or
//! quorum.
//!
//! A host publishes its config with a sequence number (seq) that only the host raises. It sends
//! each version to a few *subscribers*, which forward it to all others (`broadcast_tree`) and
//! regularly compare what they hold (`anti_entropy`). It also sends it to a few neighbors, the
//! *replicas*, so that the config survives the host and all subscribers (`placement`). Two
//! subscribers are *peers* if there is a kind of section that both subscribe to.

mod anti_entropy;
mod broadcast_tree;
mod fetch_queue;
mod hash_tree;
mod initial_sync;
mod message_handler;
mod neighborhood_replicas;
mod own_config;
mod placement;
mod publish;
mod ships;
mod store;
mod subscribers;
#[cfg(test)]
mod tests;
mod unresponsive_peers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use hivemind_types::cluster_state::{AbsentHost, ClusterState};
use hivemind_types::ids::{NodeId, SectionKind, Seq};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::map_changes::changed_keys;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::host_config::{HeldConfig, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::{ShipInterest, UsedPart};
use imbl::{OrdMap, OrdSet};

use self::anti_entropy::AntiEntropy;
use self::broadcast_tree::BroadcastTrees;
use self::fetch_queue::FetchQueue;
pub use self::hash_tree::HASH_TREE_BUCKETS;
use self::initial_sync::InitialSync;
use self::own_config::OwnConfig;
pub use self::publish::PublishOutcome;
use self::ships::followers::Follower;
use self::ships::sync::ShipSync;
use self::ships::used_parts::UsedParts;
use self::store::{ConfigStore, InsertOutcome};
use self::subscribers::Subscribers;
use self::unresponsive_peers::UnresponsivePeers;
use crate::context::timers::Timer;
use crate::context::{Context, Report};
use crate::storage::{Write, config_key};

/// What the machine must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// The config that this node holds of this member was replaced or removed.
    ConfigChanged {
        /// The host of the config.
        member: NodeId,
    },
    /// The first synchronization of a subscriber started or ended.
    InitialSync {
        /// Whether it ended.
        complete: bool,
    },
    /// Write this to disk, then call [`Configs::handle_persisted`].
    Persist {
        /// The argument for that call.
        version: Seq,
        /// The new upper bound of reserved seqs, if the last block was used up.
        reserve: Option<Seq>,
        /// The data to write.
        write: Write,
    },
}

/// The limits or the signature of a config are wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct InvalidConfig;

/// The configs that a node publishes and holds.
#[derive(Debug, Default)]
pub struct Configs {
    store: ConfigStore,
    own_config: OwnConfig,
    reserved_seq: Seq,
    subscribers: Subscribers,
    initial_sync: InitialSync,
    anti_entropy: AntiEntropy,
    fetches: FetchQueue,
    /// The configs that each node was asked for, and has not sent yet.
    requested: BTreeMap<NodeId, BTreeSet<NodeId>>,
    broadcasts: BroadcastTrees,
    responses: UnresponsivePeers,
    ship_sync: ShipSync,
    /// What this node uses of other sites, if it is on a ship.
    ship_interest: ShipInterest,
    /// Ashore: the subscribers on ships that compare with this node.
    followers: BTreeMap<NodeId, Follower>,
    used_parts: UsedParts,
    /// The members of this node's neighborhood.
    neighborhood: OrdSet<NodeId>,
    /// The hosts that were down at the last event.
    absent_hosts: OrdMap<NodeId, AbsentHost>,
    /// Hosts that said that they have no config. They are not asked again, because they send the
    /// first one themselves.
    hosts_without_config: BTreeSet<NodeId>,
    /// The current rounds of the timers for offers and comparisons. Timers of earlier rounds do
    /// nothing.
    offer_round: u64,
    compare_round: u64,
    outputs: VecDeque<Output>,
}

/// What a node knows about the cluster at the time of a call.
pub struct ClusterContext<'a> {
    /// The result of all events so far.
    pub state: &'a ClusterState,
    /// The members that this node cannot reach.
    pub unreachable: &'a OrdSet<NodeId>,
}

impl ClusterContext<'_> {
    fn reachable(&self, node: NodeId) -> bool {
        !self.unreachable.contains(&node)
    }
}

impl Configs {
    /// Continues from the node's own config and the reserved seqs on disk. At most `max_waiting`
    /// configs are kept for members that have not joined yet.
    pub fn new(own: Option<SignedConfig>, reserved: Seq, max_waiting: usize) -> Self {
        Configs {
            store: ConfigStore::new(max_waiting),
            own_config: OwnConfig::from_disk(own, reserved),
            reserved_seq: reserved,
            initial_sync: InitialSync::NotNeeded,
            ..Configs::default()
        }
    }

    /// The current configs, by member.
    pub fn by_member(&self) -> &OrdMap<NodeId, Arc<SignedConfig>> {
        self.store.configs()
    }

    /// The last configs of the hosts that were removed as failed, by their last ids.
    pub fn of_absent_hosts(&self) -> &OrdMap<NodeId, Arc<SignedConfig>> {
        self.store.of_absent_hosts()
    }

    /// Sets the rule for the parts that ships use, and the services to which this node is limited
    /// aboard.
    pub fn set_used_parts(&mut self, rule: UsedPart, services: Option<BTreeSet<String>>) {
        self.used_parts = UsedParts::new(rule);
        self.ship_interest.services = services;
    }

    /// Sets [`ShipInterest::hosts`].
    pub fn set_wanted_hosts(&mut self, hosts: BTreeSet<NodeId>) {
        for &member in self.ship_interest.hosts.symmetric_difference(&hosts) {
            self.outputs.push_back(Output::ConfigChanged { member });
            self.ship_sync.compare_soon();
        }
        self.ship_interest.hosts = hosts;
    }

    /// Whether this node, which is `own`, is on a ship that uses only some services of other sites.
    pub fn is_limited(&self, own: NodeId, state: &ClusterState) -> bool {
        self.ship_interest.is_limited() && state.is_aboard(own)
    }

    /// The part of a config from another site that this node keeps up to date.
    pub fn used_part(&self, host: &MemberInfo, signed: &SignedConfig) -> Option<Arc<SignedConfig>> {
        self.used_parts.reduce(&self.ship_interest, host, signed)
    }

    /// On a ship: the node from which the configs of other sites come.
    pub fn ship_source(&self) -> Option<NodeId> {
        self.ship_sync.source()
    }

    /// Whether configs have waited for events since the last call.
    pub fn take_need_for_events(&mut self) -> bool {
        std::mem::take(&mut self.ship_sync.needs_events)
    }

    /// The seq of the last version of the node's own config. 0 if there is none.
    pub fn own_seq(&self) -> Seq {
        self.own_config
            .signed
            .as_ref()
            .map_or(Seq(0), |signed| signed.config.seq)
    }

    /// The node's own config.
    pub fn own_config(&self) -> Option<&SignedConfig> {
        self.own_config.signed.as_deref()
    }

    /// The kinds of sections in the node's own config.
    pub fn own_kinds(&self) -> impl Iterator<Item = &SectionKind> {
        self.own_config.kinds()
    }

    /// The highest seq that this node may use before it must reserve more on disk.
    pub fn reserved_seq(&self) -> Seq {
        self.reserved_seq
    }

    /// The next thing that the machine must do.
    #[inline]
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Restores a config from the cache. It is checked like one from the network.
    pub fn restore(&mut self, cached: HeldConfig, cluster_state: &ClusterState, ctx: &Context<'_>) {
        self.absent_hosts = cluster_state.absent_by_id().clone();
        let _ = self.store.insert(cached, cluster_state, ctx.keys);
    }

    /// This node became a member, or restarted as one.
    pub fn start_membership(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        self.handle_new_cluster_state(cluster, ctx);
        self.own_config.forget_holders();
        (self.anti_entropy, self.fetches, self.responses) = Default::default();
        self.ship_sync = ShipSync::default();
        self.start_initial_sync(cluster, ctx);
        match &self.own_config.signed {
            Some(signed) if signed.config.node == ctx.node && self.own_config.is_durable => {
                self.activate_own_config(cluster, ctx)
            }
            // The machine calls `activate_own_config` when it is on disk.
            Some(signed) if signed.config.node == ctx.node => {}
            Some(_) => self.create_version(ctx),
            None if self.own_config.has_content() => self.create_version(ctx),
            None => {}
        }
        if self.own_config.has_content() || self.reserved_seq > Seq(0) {
            self.request_own_version(cluster, ctx);
        }
        if self.subscribers.is_subscriber() {
            self.compare_round += 1;
            ctx.set_timer(
                ctx.settings.configs.offer_retry,
                Timer::Compare {
                    round: self.compare_round,
                },
            );
        } else {
            self.restore_replicas(cluster, ctx);
        }
    }

    /// Call this before the cluster state `old` is replaced by `new` without the events between
    /// them. A host that joined again in the meantime keeps its config under its new id. Then call
    /// [`Configs::handle_new_cluster_state`].
    pub fn keep_configs_of_rejoined(
        &mut self,
        old: &ClusterState,
        new: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let rejoined = |&former: &NodeId| {
            let host = new.member_by_key(&old.member(former)?.key)?;
            (host.node > former).then_some((former, host.node))
        };
        let ended = self
            .store
            .configs()
            .keys()
            .filter(|member| new.member(**member).is_none());
        let moved: Vec<(NodeId, NodeId)> = ended.filter_map(rejoined).collect();
        for (former, present) in moved {
            self.remove_from_cache(former, ctx);
            if self.store.move_config(former, present)
                && let Some(inherited) = self.store.entry(present)
            {
                self.config_changed(&inherited, ctx);
            }
        }
    }

    /// The cluster state was replaced as a whole. Drops the configs of the hosts that are gone.
    pub fn handle_new_cluster_state(
        &mut self,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        self.retain_members(|member| cluster.state.host(*member).is_some(), ctx);
        for host in self
            .absent_hosts
            .keys()
            .chain(cluster.state.absent_by_id().keys())
        {
            self.store.classify(*host, cluster.state);
        }
        self.absent_hosts = cluster.state.absent_by_id().clone();
        self.subscribers = Subscribers::new(cluster.state, ctx.node);
        self.store
            .rebuild_hash_tree(&self.subscribers, cluster.state);
        self.hosts_without_config.clear();
        self.update_neighborhood(cluster, ctx);
    }

    /// Like [`handle_new_cluster_state`](Self::handle_new_cluster_state), while the membership of
    /// this node goes on.
    pub fn handle_skipped_events(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        self.handle_new_cluster_state(cluster, ctx);
        self.ship_sync.compare_soon();
        self.check_holders(cluster, ctx);
    }

    /// Drops the configs of all other members. Without a member's key, this node could not check a
    /// signature.
    fn retain_members(&mut self, kept: impl Fn(&NodeId) -> bool, ctx: &mut Context<'_>) {
        for member in self.store.retain(kept) {
            self.remove_from_cache(member, ctx);
            self.outputs.push_back(Output::ConfigChanged { member });
        }
    }

    /// Reports what has changed about the hosts that are down. Drops a config if its host is gone,
    /// or has a new id.
    fn follow_absent_hosts(&mut self, state: &ClusterState, ctx: &mut Context<'_>) {
        let before = std::mem::replace(&mut self.absent_hosts, state.absent_by_id().clone());
        for &member in changed_keys(&before, state.absent_by_id()) {
            // The state may be ahead of the events. If the host was a voter, the event that ends
            // its membership decides about its config.
            if state.host(member).is_none()
                && !self.store.configs().contains_key(&member)
                && self.store.remove(member)
            {
                self.remove_from_cache(member, ctx);
            }
            self.outputs.push_back(Output::ConfigChanged { member });
        }
    }

    fn update_neighborhood(&mut self, cluster: &ClusterContext<'_>, ctx: &Context<'_>) {
        self.neighborhood = cluster
            .state
            .neighborhood_of(ctx.node)
            .map(|(_, neighborhood)| neighborhood.members.clone())
            .unwrap_or_default();
    }

    /// A member became reachable or unreachable.
    pub fn handle_reachability(
        &mut self,
        node: NodeId,
        reachable: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if self.subscribers.is_peer(node) && self.subscribers.is_on_this_side(node) {
            if reachable && self.responses.mark_responsive(node) {
                self.peer_returned(node, cluster, ctx);
            } else if !reachable && self.responses.mark_unresponsive(node) {
                self.forward_in_place_of(node, cluster, ctx);
            }
        }
        if self.neighborhood.contains(&node) {
            self.check_holders(cluster, ctx);
            if !reachable {
                self.refresh_replicas(cluster, ctx);
            }
        }
    }

    /// Handles an event that was applied to the cluster state.
    pub fn handle_event(
        &mut self,
        event: &Event,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        self.follow_absent_hosts(cluster.state, ctx);
        match event {
            Event::Joined {
                member, supersedes, ..
            } => {
                if let Some(old) = supersedes {
                    self.remove_from_cache(*old, ctx);
                    self.forget_member(*old);
                }
                self.subscribers.add(member);
                let waited = self.store.member_joined(
                    member.node,
                    *supersedes,
                    self.subscribers.subscribes_to(member),
                );
                if supersedes.is_some()
                    && let Some(inherited) = self.store.entry(member.node)
                {
                    self.config_changed(&inherited, ctx);
                }
                if let Some(waited) = waited
                    && self.insert(waited, None, cluster, ctx) == Ok(true)
                {
                    // Peers received this config as early as this node, or not at all, so an advert
                    // is enough.
                    self.forward(member.node, ctx.node, false, cluster, ctx);
                }
                self.handle_join(member, cluster, ctx);
            }
            Event::Left { node, .. } => {
                let held = self.own_config.holders.contains(node);
                if self.store.version(*node).is_some() {
                    self.outputs
                        .push_back(Output::ConfigChanged { member: *node });
                }
                if self.absent_hosts.contains_key(node) {
                    self.store.classify(*node, cluster.state);
                } else {
                    self.store.remove(*node);
                    self.remove_from_cache(*node, ctx);
                }
                self.forget_member(*node);
                if self.neighborhood.contains(node) {
                    self.update_neighborhood(cluster, ctx);
                    self.refresh_replicas(cluster, ctx);
                }
                if held {
                    self.check_holders(cluster, ctx);
                }
            }
            Event::Split { from, into, .. } | Event::Merged { from, into, .. } => {
                let own = cluster
                    .state
                    .neighborhood_of(ctx.node)
                    .map(|(number, _)| number);
                if own == Some(*from) || own == Some(*into) {
                    self.update_neighborhood(cluster, ctx);
                    // The cluster state may be ahead of this event. If it ended a membership, the
                    // config stays until the event that ended it: that event may move the config to
                    // a new id.
                    let stays = |member: &NodeId| {
                        cluster.state.member(*member).is_some() || !cluster.state.is_member(*member)
                    };
                    self.retain_members(stays, ctx);
                    self.check_holders(cluster, ctx);
                    self.refresh_replicas(cluster, ctx);
                }
            }
            Event::MemberUpdated { member, .. } => self.handle_member_update(member, cluster, ctx),
            // A host of a ship tells its addresses after its join. A subscriber that is partitioned
            // does not count as a holder.
            Event::AddressesChanged { node, .. }
            | Event::RestartOverdue { node }
            | Event::Restarted { node } => {
                let may_hold = self.neighborhood.contains(node)
                    || cluster
                        .state
                        .member(*node)
                        .is_some_and(|member| member.is_subscriber());
                if may_hold
                    && cluster.state.site_of(*node).is_some()
                    && cluster.state.can_connect(ctx.node, *node)
                {
                    self.check_holders(cluster, ctx);
                }
            }
            _ => {}
        }
    }

    /// The roles of a member may have changed.
    fn handle_member_update(
        &mut self,
        member: &MemberInfo,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let node = member.node;
        if node == ctx.node {
            // A new subscriber that does not know all members yet starts after its resync.
            if self.subscribers.has_own_changed(member) && cluster.state.is_sufficient_for(node) {
                self.start_membership(cluster, ctx);
            }
            return;
        }
        self.subscribers.remove(node);
        self.subscribers.add(member);
        if self.subscribers.subscribes_to(member) != self.store.hash_tree().includes(node) {
            self.store
                .rebuild_hash_tree(&self.subscribers, cluster.state);
        }
        // If it has moved behind NAT, another node must hold the config of this node instead.
        if member.is_behind_nat()
            || cluster
                .state
                .member(ctx.node)
                .is_some_and(|own| member.subscribes_to(own))
        {
            self.handle_join(member, cluster, ctx);
        }
    }

    /// Forgets a member whose membership ended.
    fn forget_member(&mut self, node: NodeId) {
        self.subscribers.remove(node);
        self.broadcasts.forget(node);
        self.responses.forget(node);
        self.anti_entropy.forget(node);
        self.fetches.forget(node);
        self.requested.remove(&node);
        self.hosts_without_config.remove(&node);
        self.own_config.forget(node);
    }

    /// Offers the node's own config to a new member, if that one must hold it. The offer is
    /// delayed, because the new member does not know yet that it joined.
    fn handle_join(
        &mut self,
        member: &MemberInfo,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let own = cluster.state.member(ctx.node);
        let offered = own.is_some_and(|own| member.subscribes_to(own))
            && cluster.state.member(member.node).is_some();
        let neighborhood = cluster.state.neighborhood_of(ctx.node);
        let is_near = neighborhood
            .is_some_and(|(_, neighborhood)| neighborhood.members.contains(&member.node));
        if is_near {
            self.update_neighborhood(cluster, ctx);
        }
        if !self.own_config.is_durable || self.own_config.signed.is_none() || !(offered || is_near)
        {
            return;
        }
        // All hosts of the cluster offer their configs to a first subscriber, so they spread their
        // offers.
        let spread = Duration::from_millis(cluster.state.member_ids().len() as u64);
        let delay = ctx.settings.role_update_delay + ctx.rng.duration_below(spread);
        self.schedule_offers(delay, ctx);
    }

    /// Stores a config if it is newer than what this node holds, and returns whether it is. `from`
    /// is the sender, if there is one.
    fn insert(
        &mut self,
        incoming: HeldConfig,
        from: Option<NodeId>,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) -> Result<bool, InvalidConfig> {
        let is_own = incoming.config.config.node == ctx.node && incoming.member == ctx.node;
        if is_own && !self.accept_own_config(&incoming, ctx) {
            return Ok(false);
        }
        if ctx.settings.has_bug(InjectedBug::AcceptedOlderConfig) {
            self.store.remove(incoming.member);
        }
        match self.store.insert(incoming, cluster.state, ctx.keys) {
            InsertOutcome::Stored { member, conflict } => {
                if conflict {
                    ctx.report(Report::ConflictingConfig { node: member });
                }
                if let Some(entry) = self.store.entry(member) {
                    self.config_changed(&entry, ctx);
                    self.pass_to_ships(&entry, cluster.state, ctx);
                }
                Ok(true)
            }
            InsertOutcome::Outdated { conflict } => {
                if conflict && let Some(node) = from {
                    ctx.report(Report::ConflictingConfig { node });
                }
                Ok(false)
            }
            InsertOutcome::WaitingForJoin => {
                self.ship_sync.needs_events = true;
                Ok(false)
            }
            InsertOutcome::Invalid(why) => {
                from.iter()
                    .for_each(|sender| self.report_invalid(*sender, why, cluster, ctx));
                Err(InvalidConfig)
            }
        }
    }

    /// Caches a config and reports the change.
    fn config_changed(&mut self, entry: &HeldConfig, ctx: &mut Context<'_>) {
        ctx.write(Write::cached(config_key(entry.member), entry));
        self.outputs.push_back(Output::ConfigChanged {
            member: entry.member,
        });
    }

    fn remove_from_cache(&mut self, member: NodeId, ctx: &mut Context<'_>) {
        ctx.write(Write::Cache(vec![(config_key(member), None)]));
    }
}
