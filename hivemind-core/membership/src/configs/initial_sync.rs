//! The first synchronization of a subscriber. It compares its store with a peer that has all
//! configs. If there is none, it fetches them from the hosts and their replicas.

use std::collections::BTreeSet;

use hivemind_types::SmallMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NeighborhoodId, NodeId, SectionKind};

use super::{ClusterContext, Configs, Output, placement};
use crate::context::Context;

/// After this many rounds without a response, the synchronization ends. Hosts that return will
/// offer their configs. It goes on if the node has no config of another host and got no response at
/// all: roles must not take that for an empty cluster.
const MAX_ROUNDS_WITHOUT_ANSWER: u32 = 5;
/// Up to this many hosts are asked directly, because they have the latest version. For more, a
/// replica responds for many.
const MAX_HOSTS_ASKED_DIRECTLY: usize = 64;
/// The maximum number of neighborhoods that are asked in one round.
const NEIGHBORHOODS_PER_ROUND: usize = 256;
/// The number of peers to try before the hosts are asked.
const MAX_SYNC_SOURCES: usize = 3;
/// The number of missing configs that a complete subscriber asks for in each period.
const MISSING_PER_PERIOD: usize = 8;

/// The progress of the first synchronization.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum InitialSync {
    /// This node is not a subscriber.
    #[default]
    NotNeeded,
    /// The node compares its store with a peer.
    FromPeer {
        /// Peers that did not respond, or are not complete themselves.
        tried: BTreeSet<NodeId>,
    },
    /// No peer is complete, so the node asks hosts and replicas.
    FromHosts(HostFetch),
    /// The node has all configs. Anti-entropy keeps them up to date.
    Complete,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct HostFetch {
    /// Hosts without a response yet. A config from the cache may be old.
    open: BTreeSet<NodeId>,
    /// How often each neighborhood was asked.
    attempts: SmallMap<NeighborhoodId, usize>,
    /// Rounds since the last response.
    rounds: u32,
    /// Whether any node has responded.
    has_answer: bool,
}

impl InitialSync {
    pub(super) fn is_complete(&self) -> bool {
        matches!(self, InitialSync::NotNeeded | InitialSync::Complete)
    }
}

impl Configs {
    pub(super) fn start_initial_sync(
        &mut self,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if !self.subscribers.is_subscriber() {
            self.initial_sync = InitialSync::NotNeeded;
            return;
        }
        self.outputs
            .push_back(Output::InitialSync { complete: false });
        self.initial_sync = InitialSync::FromPeer {
            tried: BTreeSet::new(),
        };
        self.choose_sync_source(cluster, ctx);
    }

    /// Tries the next source if the last one did not respond. Call this periodically.
    pub(super) fn continue_initial_sync(
        &mut self,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        match &mut self.initial_sync {
            InitialSync::FromPeer { .. } if self.anti_entropy.is_comparing() => {}
            InitialSync::FromPeer { .. } => self.choose_sync_source(cluster, ctx),
            InitialSync::FromHosts(fetch) => {
                fetch.rounds = fetch.rounds.saturating_add(1);
                let knows_others =
                    fetch.has_answer || self.store.configs().keys().any(|host| *host != ctx.node);
                if fetch.rounds > MAX_ROUNDS_WITHOUT_ANSWER && knows_others {
                    self.finish_initial_sync(cluster, ctx);
                } else {
                    self.fetch_from_hosts(cluster, ctx);
                }
            }
            InitialSync::NotNeeded | InitialSync::Complete => {}
        }
    }

    /// Starts to compare with a peer that subscribes to all kinds of this node, preferably with one
    /// of the roles that this node bootstraps from. If the peers are exhausted, asks the hosts.
    pub(super) fn choose_sync_source(
        &mut self,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let InitialSync::FromPeer { tried } = &self.initial_sync else {
            return;
        };
        let exhausted = tried.len() >= MAX_SYNC_SOURCES;
        let open = |peer: &NodeId| !tried.contains(peer) && !self.is_unavailable(*peer, cluster);
        let sources: Vec<NodeId> = self
            .subscribers
            .full_peers(ctx.node)
            .into_iter()
            .chain(self.ship_sync.source())
            .filter(open)
            .collect();
        let own_roles = cluster
            .state
            .member(ctx.node)
            .into_iter()
            .flat_map(|member| &member.roles);
        let preferred_roles: BTreeSet<&SectionKind> =
            own_roles.flat_map(|role| &role.bootstraps_from).collect();
        let is_preferred = |peer: &NodeId| {
            let roles = cluster
                .state
                .member(*peer)
                .into_iter()
                .flat_map(|member| &member.roles);
            roles
                .into_iter()
                .any(|role| preferred_roles.contains(&role.name))
        };
        let (preferred, others): (Vec<NodeId>, Vec<NodeId>) =
            sources.into_iter().partition(is_preferred);
        let sources = if preferred.is_empty() {
            others
        } else {
            preferred
        };
        match ctx.rng.sample(&sources, usize::from(!exhausted)).pop() {
            Some(source) => self.start_exchange(source, 0, cluster, ctx),
            None if placement::is_listed(cluster.state, ctx.node)
                || self.is_site_alone(cluster, ctx) =>
            {
                let known = self
                    .store
                    .hash_tree()
                    .hosts()
                    .filter(placement::knows_subscriber(cluster.state, ctx.node));
                let hosts: BTreeSet<NodeId> = known.filter(|&host| host != ctx.node).collect();
                self.initial_sync = InitialSync::FromHosts(HostFetch {
                    open: hosts,
                    ..HostFetch::default()
                });
                self.fetch_from_hosts(cluster, ctx);
            }
            None => {
                self.initial_sync = InitialSync::FromPeer {
                    tried: BTreeSet::new(),
                }
            }
        }
    }

    /// Whether this node has a site, and no peer in another one can supply configs. Those of its
    /// own site must then be enough.
    fn is_site_alone(&self, cluster: &ClusterContext<'_>, ctx: &Context<'_>) -> bool {
        let has_site = cluster.state.site_of(ctx.node).is_some();
        has_site
            && self
                .subscribers
                .peers_ashore(ctx.node, cluster.state)
                .iter()
                .all(|peer| !cluster.reachable(*peer))
    }

    /// A peer did not respond, or is not complete. It is not tried again.
    pub(super) fn sync_source_failed(&mut self, source: NodeId) {
        if let InitialSync::FromPeer { tried } = &mut self.initial_sync {
            tried.insert(source);
        }
    }

    /// This node now holds all that the peer `source` holds. `complete`: whether that is
    /// everything.
    pub(super) fn sync_source_compared(
        &mut self,
        source: NodeId,
        complete: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if complete {
            self.finish_initial_sync(cluster, ctx);
        } else {
            // The peer is new itself. Others must supply the rest.
            self.sync_source_failed(source);
            self.choose_sync_source(cluster, ctx);
        }
    }

    /// Asks hosts for their configs, or a replica for many of them, including those of hosts that
    /// this node cannot reach.
    fn fetch_from_hosts(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        let InitialSync::FromHosts(fetch) = &mut self.initial_sync else {
            return;
        };
        fetch
            .open
            .retain(|host| cluster.state.member(*host).is_some());
        let are_few = fetch.open.len() <= MAX_HOSTS_ASKED_DIRECTLY;
        let mut requests = Vec::new();
        for (neighborhood, members, open) in group_by_neighborhood(cluster.state, &fetch.open) {
            let attempts = fetch.attempts.entry(neighborhood).or_insert(0);
            let attempt = *attempts;
            *attempts += 1;
            let (reachable, unreachable): (Vec<NodeId>, Vec<NodeId>) =
                open.into_iter().partition(|&host| cluster.reachable(host));
            let from_replica: Vec<NodeId> = if are_few && attempt == 0 {
                unreachable
            } else {
                reachable.iter().copied().chain(unreachable).collect()
            };
            if are_few || attempt > 0 {
                requests.extend(reachable.iter().map(|&host| (host, vec![host])));
            }
            let replicas: Vec<NodeId> = members
                .into_iter()
                .filter(|&node| node != ctx.node && cluster.reachable(node))
                .collect();
            if !from_replica.is_empty() && !replicas.is_empty() {
                requests.push((replicas[attempt % replicas.len()], from_replica));
            }
        }
        if fetch.open.is_empty() {
            self.finish_initial_sync(cluster, ctx);
        }
        for (recipient, nodes) in requests {
            self.request_configs(recipient, nodes, ctx);
        }
    }

    /// Handles the response of a host or replica: the configs of `received` came, and `sender` does
    /// not have those of `missing`.
    pub(super) fn handle_host_response(
        &mut self,
        sender: NodeId,
        received: &BTreeSet<NodeId>,
        missing: &[NodeId],
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        // Only the host itself knows that it has no config.
        let has_no_config = missing.contains(&sender);
        if has_no_config {
            self.hosts_without_config.insert(sender);
        }
        let InitialSync::FromHosts(fetch) = &mut self.initial_sync else {
            return;
        };
        fetch.has_answer = true;
        let before = fetch.open.len();
        for host in received.iter().chain(has_no_config.then_some(&sender)) {
            fetch.open.remove(host);
        }
        if fetch.open.len() < before {
            fetch.rounds = 0;
        }
        let unknown: Vec<NodeId> = missing
            .iter()
            .copied()
            .filter(|host| *host != sender && fetch.open.contains(host))
            .collect();
        let is_over = fetch.open.is_empty();
        for host in unknown.into_iter().filter(|&host| cluster.reachable(host)) {
            self.request_configs(host, vec![host], ctx);
        }
        if is_over {
            self.finish_initial_sync(cluster, ctx);
        }
    }

    /// Asks again for a few missing configs, unless their hosts said that they have none.
    pub(super) fn fetch_missing_configs(
        &mut self,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let missing = self
            .store
            .hash_tree()
            .missing_hosts()
            .iter()
            .copied()
            .filter(|host| cluster.state.is_member(*host));
        let missing = missing.filter(placement::knows_subscriber(cluster.state, ctx.node));
        let missing: Vec<NodeId> = missing
            .filter(|host| !self.hosts_without_config.contains(host))
            .collect();
        let own = ctx.node;
        for host in ctx.rng.sample(&missing, MISSING_PER_PERIOD) {
            let neighborhood = cluster.state.neighborhood_of(host);
            let order = neighborhood
                .map(|neighborhood| placement::replica_order(cluster.state, neighborhood, host))
                .unwrap_or_default();
            let replicas: Vec<NodeId> = order
                .into_iter()
                .take(ctx.settings.configs.offer_neighbors)
                .collect();
            let replica = ctx.rng.sample(&replicas, 1);
            for node in std::iter::once(host)
                .chain(replica)
                .filter(|&node| node != own && cluster.reachable(node))
            {
                self.request_configs(node, vec![host], ctx);
            }
        }
    }

    fn finish_initial_sync(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        self.initial_sync = InitialSync::Complete;
        self.outputs
            .push_back(Output::InitialSync { complete: true });
        let peers = self.available_peers(ctx.node, cluster);
        if let Some(with) = ctx.rng.sample(&peers, 1).pop()
            && !self.anti_entropy.is_comparing()
        {
            self.start_exchange(with, 0, cluster, ctx);
        }
    }
}

/// The first neighborhoods with hosts in `open`: each with its members in
/// [`placement::replica_order`], and its hosts in `open`.
fn group_by_neighborhood(
    cluster_state: &ClusterState,
    open: &BTreeSet<NodeId>,
) -> Vec<(NeighborhoodId, Vec<NodeId>, Vec<NodeId>)> {
    let group = |(&id, neighborhood): (
        &NeighborhoodId,
        &hivemind_types::cluster_state::Neighborhood,
    )| {
        let hosts: Vec<NodeId> = neighborhood
            .members
            .iter()
            .copied()
            .filter(|host| open.contains(host))
            .collect();
        (!hosts.is_empty()).then(|| {
            (
                id,
                placement::replica_order(cluster_state, (id, neighborhood), NodeId::NONE),
                hosts,
            )
        })
    };
    cluster_state
        .neighborhoods()
        .iter()
        .filter_map(group)
        .take(NEIGHBORHOODS_PER_ROUND)
        .collect()
}
