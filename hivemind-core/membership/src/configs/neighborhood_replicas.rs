//! Replicas of the configs of neighbors. They survive the failure of their hosts and of all
//! subscribers.

use hivemind_types::ids::NodeId;

use super::broadcast_tree::offer;
use super::{ClusterContext, Configs, placement};
use crate::context::Context;

impl Configs {
    /// After a start, asks neighbors for the configs that this node must hold as a replica, and
    /// lacks.
    pub(super) fn restore_replicas(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        for host in self.replicated_hosts(cluster, ctx) {
            if self.store.version(host).is_none() && cluster.reachable(host) {
                self.request_configs(host, vec![host], ctx);
            }
        }
    }

    /// The replicas may have changed. Offers them the configs of neighbors that this node cannot
    /// reach. A reachable host does so itself.
    pub(super) fn refresh_replicas(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        let own = ctx.node;
        let Some(neighborhood) = cluster.state.neighborhood_of(own) else {
            return;
        };
        let unreachable = neighborhood
            .1
            .members
            .iter()
            .copied()
            .filter(|&host| host != own && !cluster.reachable(host));
        for (host, entry) in unreachable.filter_map(|host| Some((host, self.store.entry(host)?))) {
            let candidates = placement::replica_order(cluster.state, neighborhood, host)
                .into_iter()
                .filter(|&node| cluster.reachable(node));
            for node in candidates
                .take(ctx.settings.configs.offer_neighbors)
                .filter(|&node| node != own)
            {
                offer(node, entry.clone(), ctx);
            }
        }
    }

    /// The neighbors whose configs this node must hold.
    fn replicated_hosts(&self, cluster: &ClusterContext<'_>, ctx: &Context<'_>) -> Vec<NodeId> {
        let Some(neighborhood) = cluster.state.neighborhood_of(ctx.node) else {
            return Vec::new();
        };
        let is_replica = |host: &NodeId| {
            let candidates = placement::replica_order(cluster.state, neighborhood, *host)
                .into_iter()
                .filter(|&node| cluster.reachable(node));
            candidates
                .take(ctx.settings.configs.offer_neighbors)
                .any(|node| node == ctx.node)
        };
        let hosts = neighborhood
            .1
            .members
            .iter()
            .copied()
            .filter(|&host| host != ctx.node);
        hosts
            .filter(|host| {
                cluster
                    .state
                    .member(*host)
                    .is_some_and(|member| member.is_host())
            })
            .filter(is_replica)
            .collect()
    }
}
