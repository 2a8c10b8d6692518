//! Decides which nodes hold the config of a host: subscribers, and replicas in the neighborhood of
//! the host.

use std::collections::BTreeSet;

use hivemind_types::cluster_state::{ClusterState, Neighborhood};
use hivemind_types::ids::{NeighborhoodId, NodeId};
use hivemind_types::member_watch::offered_kinds;
use hivemind_types::wire::member_info::MemberInfo;

use crate::rendezvous_hash::rank;

/// The subscribers to which a host offers its config. All nodes know these.
pub(super) fn listed_subscribers(
    cluster_state: &ClusterState,
    publisher: &MemberInfo,
) -> BTreeSet<NodeId> {
    offered_kinds(publisher)
        .flat_map(|kind| cluster_state.listed_subscribers(&kind))
        .filter(|&node| node != publisher.node)
        .collect()
}

/// Its subscribers in its own site, which need its config while the site is partitioned.
pub(super) fn local_subscribers(
    cluster_state: &ClusterState,
    publisher: &MemberInfo,
) -> BTreeSet<NodeId> {
    let local = cluster_state
        .subscribers_in(publisher.site())
        .filter(|member| member.accepts_connections_from(publisher));
    local
        .filter(|member| member.node != publisher.node && member.subscribes_to(publisher))
        .map(|member| member.node)
        .collect()
}

/// The other subscribers of its site. No subscriber passes its config on to them.
pub(super) fn other_local_subscribers(
    cluster_state: &ClusterState,
    publisher: &MemberInfo,
) -> Vec<NodeId> {
    let local = cluster_state
        .subscribers_in(publisher.site())
        .filter(|member| member.accepts_connections_from(publisher));
    local
        .filter(|member| member.node != publisher.node && !member.subscribes_to(publisher))
        .map(|member| member.node)
        .collect()
}

/// The other members of a host's neighborhood, in the order in which they hold its config. The
/// first few that are reachable are its replicas. All members find the same order. Subscribers come
/// last: they hold all configs anyway, and may fail together. Members to which the host cannot
/// connect are left out.
pub(super) fn replica_order(
    cluster_state: &ClusterState,
    neighborhood: (NeighborhoodId, &Neighborhood),
    host: NodeId,
) -> Vec<NodeId> {
    let (id, neighborhood) = neighborhood;
    let others = neighborhood
        .members
        .iter()
        .copied()
        .filter(|&node| node != host && cluster_state.can_connect(host, node));
    let subscribes = |node: &NodeId| {
        cluster_state
            .member(*node)
            .is_some_and(|member| member.is_subscriber())
    };
    let (subscribers, others): (Vec<NodeId>, Vec<NodeId>) = rank(u64::from(id.0), others)
        .into_iter()
        .partition(subscribes);
    others.into_iter().chain(subscribers).collect()
}

/// Whether all nodes know this subscriber.
pub(super) fn is_listed(cluster_state: &ClusterState, subscriber: NodeId) -> bool {
    let kinds = cluster_state
        .member(subscriber)
        .into_iter()
        .flat_map(|member| &member.roles)
        .flat_map(|role| &role.subscribes);
    kinds.into_iter().any(|kind| {
        cluster_state
            .listed_subscribers(kind)
            .any(|node| node == subscriber)
    })
}

/// Returns a check whether a host knows this subscriber. Hosts and replicas ignore the requests of
/// other ones.
pub(super) fn knows_subscriber(
    cluster_state: &ClusterState,
    subscriber: NodeId,
) -> impl Fn(&NodeId) -> bool {
    let is_listed = is_listed(cluster_state, subscriber);
    let site = cluster_state.site_of(subscriber);
    move |host| is_listed || (site.is_some() && cluster_state.site_of(*host) == site)
}
