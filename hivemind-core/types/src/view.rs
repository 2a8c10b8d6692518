//! The view: a snapshot of everything that one node knows about the cluster. Roles read only this.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use imbl::{OrdMap, OrdSet};

use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName};
use crate::port_probes::{PortProbes, PortState};
use crate::wire::host_config::SignedConfig;
use crate::wire::member_info::MemberInfo;
use crate::wire::site::SiteName;

/// How far a view can be trusted. All fields are false in normal operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    /// The control plane has no quorum. No node can join or leave; everything else continues.
    pub degraded: bool,
    /// The view is outdated: the node resyncs, or continued from its disk and has not caught up
    /// yet. Roles keep serving the last state.
    pub stale: bool,
    /// A subscriber has not yet received all configs. Hosts that it does not know may exist.
    pub incomplete: bool,
}

/// What one node knows at one position of the event log. Immutable. Clones share their data.
#[derive(Clone, Debug)]
pub struct View {
    /// The node that has this view.
    pub node: NodeId,
    /// The result of all events that this node has applied.
    #[doc(hidden)]
    pub cluster_state: ClusterState,
    /// The current config of each host. A host that joined again keeps its last one, under its new
    /// id.
    #[doc(hidden)]
    pub configs: OrdMap<NodeId, Arc<SignedConfig>>,
    /// What clients have registered for members, and for hosts outside the cluster
    /// ([`NodeId::outside`]). The crate `hivemind-sections` has the format. Only nodes whose roles
    /// read services know it.
    #[doc(hidden)]
    pub registered: OrdMap<NodeId, Bytes>,
    /// Members that this node cannot reach. They are still members.
    #[doc(hidden)]
    pub unreachable: OrdSet<NodeId>,
    /// How far the view can be trusted.
    pub condition: Condition,
}

impl View {
    /// Whether [`members`](Self::members) has all members. Voters, and nodes that watch members or
    /// subscribe to sections, know all. Others know their neighbors, and a few more.
    pub fn has_all_members(&self) -> bool {
        self.cluster_state.is_full()
            || self.known_members().count() == self.cluster_state.active_member_count()
    }

    /// The members that [this node knows](Self::has_all_members), by id, without those that
    /// [have failed](Self::has_failed). `watch_members` of the node lists all living members.
    pub fn members(&self) -> impl Iterator<Item = &MemberInfo> {
        self.known_members()
            .filter(|member| member.node == self.node || !self.has_failed(member.node))
    }

    /// The member with this id.
    pub fn member(&self, node: NodeId) -> Option<&MemberInfo> {
        self.cluster_state
            .member(node)
            .and_then(|member| self.if_active(member))
    }

    /// The member with this name.
    pub fn member_by_name(&self, name: &NodeName) -> Option<&MemberInfo> {
        self.cluster_state
            .member_by_name(name)
            .and_then(|member| self.if_active(member))
    }

    /// For readers of a view, a [dormant](ClusterState::is_dormant) host is down, and not a member.
    fn if_active<'a>(&self, member: &'a MemberInfo) -> Option<&'a MemberInfo> {
        (member.node == self.node || !self.cluster_state.is_dormant(member.node)).then_some(member)
    }

    /// Whether this node can reach a member. A subscriber also knows this for other sites, and
    /// without a leader for other neighborhoods. Members of which this node knows nothing count as
    /// reachable.
    pub fn is_reachable(&self, node: NodeId) -> bool {
        !self.unreachable.contains(&node)
    }

    /// Whether the voters have marked a member as failed. If they have only lost contact with this
    /// node's site, that does not count here.
    pub fn has_failed(&self, node: NodeId) -> bool {
        self.cluster_state.has_failed_for(node, self.node)
    }

    /// Whether a member has announced a restart. In this node's site, that ends with its time limit
    /// even if no voter can say so.
    pub fn is_restarting(&self, node: NodeId) -> bool {
        self.cluster_state.restarting_until(node).is_some()
            && !self.cluster_state.local.overdue_restarts.contains(&node)
    }

    /// The site of this node.
    pub fn site(&self) -> Option<&str> {
        self.cluster_state.site_of(self.node)
    }

    /// How near a site is: 0 for the own site, then 1, 2 and so on by the round trip. All sites
    /// without a measurement have `usize::MAX`. Only subscribers measure. If the order changes,
    /// [everything](ViewChanges::everything) has changed.
    pub fn site_rank(&self, site: Option<&str>) -> usize {
        if site == self.site() {
            return 0;
        }
        let nearest = &self.cluster_state.local.nearest_sites;
        nearest
            .iter()
            .position(|known| known.as_ref().map(SiteName::as_str) == site)
            .map_or(usize::MAX, |index| index + 1)
    }

    /// The voter to which a host [of a ship](MemberInfo::is_aboard) keeps its connection. Only that
    /// host and the voters know it. `None` while the host has no such connection.
    pub fn home_voter_of(&self, node: NodeId) -> Option<NodeId> {
        self.cluster_state.local.home_voters.get(&node).copied()
    }

    /// Whether clients should be sent to a member's services.
    pub fn availability(&self, node: NodeId) -> Availability {
        if self
            .cluster_state
            .member(node)
            .is_some_and(|member| member.is_drained)
        {
            Availability::Drained
        } else if self.is_restarting(node) {
            Availability::Restarting
        } else if self.is_reachable(node) && !self.has_failed(node) {
            Availability::Up
        } else {
            Availability::Down
        }
    }
}

// These are not methods of the view, because applications are not offered them.
/// What the node and the built-in roles need.
#[doc(hidden)]
impl View {
    /// Like [`members`](Self::members), with the failed ones that the voters have not removed.
    pub fn known_members(&self) -> impl Iterator<Item = &MemberInfo> {
        self.cluster_state
            .members()
            .values()
            .filter_map(|member| self.if_active(member))
    }

    /// The hosts that have a config: the member and its config.
    pub fn hosts(&self) -> impl Iterator<Item = (&Arc<MemberInfo>, &Arc<SignedConfig>)> {
        self.configs.iter().filter_map(|(node, config)| {
            self.cluster_state
                .member(*node)
                .map(|member| (member, config))
        })
    }

    /// The config of the host with this name.
    pub fn config_of(&self, host: &NodeName) -> Option<&Arc<SignedConfig>> {
        self.cluster_state
            .member_by_name(host)
            .and_then(|member| self.configs.get(&member.node))
    }

    /// The last configs of the hosts that are [down](ClusterState::absent_hosts), by their last
    /// ids. Never send clients to their addresses: other machines may have these now. A host that
    /// has returned is here under its new id, until its new config arrives.
    pub fn last_configs(&self) -> &OrdMap<NodeId, Arc<SignedConfig>> {
        &self.cluster_state.local.last_configs
    }

    /// Replaces the [last configs](Self::last_configs).
    pub fn set_last_configs(&mut self, configs: OrdMap<NodeId, Arc<SignedConfig>>) {
        self.cluster_state.local.last_configs = configs;
    }

    /// Sets the members of this node's site for which [`View::is_restarting`] has ended.
    pub fn set_overdue_restarts(&mut self, members: OrdSet<NodeId>) {
        self.cluster_state.local.overdue_restarts = members;
    }

    /// Sets the other sites for [`View::site_rank`], the nearest first.
    pub fn set_nearest_sites(&mut self, sites: Arc<[Option<SiteName>]>) {
        self.cluster_state.local.nearest_sites = sites;
    }

    /// Sets the voters for [`View::home_voter_of`], by host.
    pub fn set_home_voters(&mut self, voters: OrdMap<NodeId, NodeId>) {
        self.cluster_state.local.home_voters = voters;
    }
}

impl PortProbes {
    /// The results in a view. `None` if its node tries no ports.
    pub fn of(view: &View) -> Option<&Self> {
        view.cluster_state.local.port_probes.as_deref()
    }

    /// Replaces the results in a view.
    pub fn set(view: &mut View, probes: Option<Arc<Self>>) {
        view.cluster_state.local.port_probes = probes;
    }

    /// The members that await their removal, according to a voter.
    pub fn suspects(view: &View) -> &OrdSet<NodeId> {
        &view.cluster_state.local.suspects
    }

    /// Replaces the [suspects](Self::suspects) in a view.
    pub fn set_suspects(view: &mut View, members: OrdSet<NodeId>) {
        view.cluster_state.local.suspects = members;
    }

    /// The ports of a suspect that accept no connection. Their instances are down, although their
    /// host still counts as up.
    pub fn dead_ports(view: &View, node: NodeId) -> BTreeSet<SocketAddr> {
        let mut dead = BTreeSet::new();
        if let Some(probes) = Self::of(view)
            && let Some(member) = view.member(node)
            && let Some(results) = probes.hosts.get(&member.name)
            && results.is_suspect
        {
            let closed = results
                .ports
                .iter()
                .filter(|(_, state)| **state == PortState::Closed);
            dead.extend(closed.map(|(port, _)| *port));
        }
        dead
    }

    /// The hosts that restart, are unreachable, or are down. A host can occur several times.
    pub fn unheard_hosts(view: &View) -> impl Iterator<Item = NodeId> {
        let state = &view.cluster_state;
        let down = state
            .absent_by_id()
            .keys()
            .chain(view.last_configs().keys());
        view.unreachable
            .iter()
            .chain(state.restarting().keys())
            .chain(down)
            .copied()
    }

    /// The hosts for which these results may mean something else than the `former` ones. A host can
    /// occur several times.
    pub fn changed_hosts(&self, former: Option<&Self>, view: &View) -> Vec<NodeId> {
        if former.is_some_and(|former| std::ptr::eq(former, self)) {
            return Vec::new();
        }
        let names = self
            .hosts
            .keys()
            .chain(former.into_iter().flat_map(|former| former.hosts.keys()));
        let changed = names.filter(|name| {
            self.hosts.get(*name) != former.and_then(|former| former.hosts.get(*name))
        });
        let mut hosts: Vec<NodeId> = changed
            .filter_map(|name| view.cluster_state.host_by_name(name))
            .map(|host| host.node)
            .collect();
        if former.is_none_or(|former| {
            former.is_starting != self.is_starting || former.routed_services != self.routed_services
        }) {
            hosts.extend(Self::unheard_hosts(view));
        }
        hosts
    }
}

/// Whether clients should be sent to the services of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Availability {
    /// It is reachable.
    Up,
    /// Its node announced a restart. Its services may run meanwhile, or the whole machine may
    /// restart. Prefer other instances.
    Restarting,
    /// It is unreachable.
    Down,
    /// An operator took its services out of rotation.
    Drained,
}

/// What changed between two views. It may name more than what differs, but never less.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ViewChanges {
    /// Anything may have changed: this is the first view, or the first after a resync.
    pub everything: bool,
    /// Members that joined, left or changed.
    #[doc(hidden)]
    pub members: OrdSet<NodeId>,
    /// Hosts whose config was added, replaced or removed, or for which clients have registered
    /// something else.
    #[doc(hidden)]
    pub configs: OrdSet<NodeId>,
    /// Members that became reachable or unreachable.
    #[doc(hidden)]
    pub reachability: OrdSet<NodeId>,
    /// The [`Condition`] changed.
    pub condition: bool,
    /// The position changed.
    pub position: bool,
}

impl ViewChanges {
    /// Says that anything may have changed.
    pub fn everything() -> Self {
        ViewChanges {
            everything: true,
            ..ViewChanges::default()
        }
    }

    /// The nodes that joined, left or changed, published something, or became reachable or
    /// unreachable. A node can occur several times.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.members
            .iter()
            .chain(&self.configs)
            .chain(&self.reachability)
            .copied()
    }

    /// Whether nothing changed.
    pub fn is_empty(&self) -> bool {
        !self.everything
            && self.members.is_empty()
            && self.configs.is_empty()
            && self.reachability.is_empty()
            && !self.condition
            && !self.position
    }

    /// Adds the changes of `later`.
    pub fn merge(&mut self, later: ViewChanges) {
        self.everything |= later.everything;
        self.condition |= later.condition;
        self.position |= later.position;
        self.members = std::mem::take(&mut self.members).union(later.members);
        self.configs = std::mem::take(&mut self.configs).union(later.configs);
        self.reachability = std::mem::take(&mut self.reachability).union(later.reachability);
    }
}
