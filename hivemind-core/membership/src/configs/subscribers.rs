//! Which member subscribes to which kinds of sections. An index, because each forwarded config
//! needs this.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, SectionKind};
use hivemind_types::wire::member_info::MemberInfo;

type SectionKinds = BTreeSet<SectionKind>;

/// The subscribers that this node knows, including itself. Empty if this node is not a subscriber.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    /// The kinds that this node subscribes to.
    own: SectionKinds,
    /// The subscribers with the same kinds, in ascending order.
    by_kinds: BTreeMap<SectionKinds, Vec<NodeId>>,
    /// The site of this node, if that is a ship.
    ship: Option<String>,
    /// The subscribers behind NAT, or on a ship all that are not aboard. They are in no broadcast
    /// tree of this node.
    beyond_nat: BTreeSet<NodeId>,
}

impl Subscribers {
    /// The subscribers in `cluster_state`, as `node` needs them.
    pub(super) fn new(cluster_state: &ClusterState, node: NodeId) -> Self {
        let own = cluster_state
            .member(node)
            .map(|member| subscribed_kinds(member))
            .unwrap_or_default();
        let ship = cluster_state
            .member(node)
            .and_then(|member| ship_of(member))
            .map(str::to_owned);
        let mut subscribers = Subscribers {
            own,
            ship,
            ..Subscribers::default()
        };
        for member in cluster_state.members().values() {
            subscribers.add(member);
        }
        subscribers
    }

    /// Whether this node subscribes to anything.
    pub(super) fn is_subscriber(&self) -> bool {
        !self.own.is_empty()
    }

    /// Whether this node subscribes to a kind that `publisher` publishes.
    pub(super) fn subscribes_to(&self, publisher: &MemberInfo) -> bool {
        self.own.iter().any(|kind| publisher.publishes(kind))
    }

    pub(super) fn add(&mut self, member: &MemberInfo) {
        if self.own.is_empty() || !member.is_subscriber() {
            return;
        }
        if self.is_beyond_nat(member) {
            self.beyond_nat.insert(member.node);
        }
        let nodes = self.by_kinds.entry(subscribed_kinds(member)).or_default();
        if let Err(position) = nodes.binary_search(&member.node) {
            nodes.insert(position, member.node);
        }
    }

    /// Whether this node subscribes to other kinds than before, or is a subscriber that has moved
    /// behind NAT or back.
    pub(super) fn has_own_changed(&self, own: &MemberInfo) -> bool {
        let has_moved = ship_of(own) != self.ship.as_deref()
            || self.is_beyond_nat(own) != self.beyond_nat.contains(&own.node);
        subscribed_kinds(own) != self.own || (self.is_subscriber() && has_moved)
    }

    /// Whether no NAT keeps this node from forwarding configs to a subscriber.
    pub(super) fn is_on_this_side(&self, node: NodeId) -> bool {
        !self.beyond_nat.contains(&node)
    }

    fn is_beyond_nat(&self, member: &MemberInfo) -> bool {
        match &self.ship {
            Some(ship) => member.site() != Some(ship),
            None => member.is_behind_nat(),
        }
    }

    /// The peers of other sites that are not behind NAT, and share the most kinds with this node,
    /// which is `own`.
    pub(super) fn peers_ashore(&self, own: NodeId, cluster_state: &ClusterState) -> Vec<NodeId> {
        let site = cluster_state.site_of(own);
        let is_ashore = |node: NodeId| {
            !cluster_state.is_behind_nat(node) && cluster_state.site_of(node) != site
        };
        let mut by_shared_kinds: BTreeMap<usize, Vec<NodeId>> = BTreeMap::new();
        for (kinds, nodes) in self
            .by_kinds
            .iter()
            .filter(|(kinds, _)| !kinds.is_disjoint(&self.own))
        {
            for node in nodes
                .iter()
                .filter(|node| is_ashore(**node) && !cluster_state.has_failed(**node))
            {
                by_shared_kinds
                    .entry(kinds.intersection(&self.own).count())
                    .or_default()
                    .push(*node);
            }
        }
        by_shared_kinds
            .pop_last()
            .map(|(_, nodes)| nodes)
            .unwrap_or_default()
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.beyond_nat.remove(&node);
        self.by_kinds.retain(|_, nodes| {
            if let Ok(position) = nodes.binary_search(&node) {
                nodes.remove(position);
            }
            !nodes.is_empty()
        });
    }

    /// Whether `other` is a peer: it subscribes to a kind that this node also subscribes to.
    pub(super) fn is_peer(&self, other: NodeId) -> bool {
        self.by_kinds.iter().any(|(kinds, nodes)| {
            nodes.binary_search(&other).is_ok() && !kinds.is_disjoint(&self.own)
        })
    }

    /// Whether `other` subscribes to exactly the same kinds as this node.
    pub(super) fn has_same_kinds(&self, other: NodeId) -> bool {
        self.by_kinds
            .get(&self.own)
            .is_some_and(|nodes| nodes.binary_search(&other).is_ok())
    }

    /// All peers to which this node, which is `node`, can connect.
    pub(super) fn peers(&self, node: NodeId) -> Vec<NodeId> {
        self.filter_peers(node, |kinds| !kinds.is_disjoint(&self.own))
    }

    /// The peers that subscribe to all kinds of this node, which is `node`.
    pub(super) fn full_peers(&self, node: NodeId) -> Vec<NodeId> {
        self.filter_peers(node, |kinds| kinds.is_superset(&self.own))
    }

    fn filter_peers(&self, node: NodeId, wanted: impl Fn(&SectionKinds) -> bool) -> Vec<NodeId> {
        let matching = self.by_kinds.iter().filter(|(kinds, _)| wanted(kinds));
        matching
            .flat_map(|(_, nodes)| nodes.iter().copied())
            .filter(|other| *other != node && !self.beyond_nat.contains(other))
            .collect()
    }

    /// All subscribers of `publisher` on this side of a NAT, in ascending order.
    pub(super) fn subscribers_of(&self, publisher: &MemberInfo) -> Cow<'_, [NodeId]> {
        let mut wanted = self
            .by_kinds
            .iter()
            .filter(|(kinds, _)| kinds.iter().any(|kind| publisher.publishes(kind)));
        let Some((_, first)) = wanted.next() else {
            return Cow::Borrowed(&[]);
        };
        let mut all = Cow::Borrowed(first.as_slice());
        for (_, nodes) in wanted {
            all.to_mut().extend(nodes);
        }
        if !self.beyond_nat.is_empty() {
            all.to_mut().retain(|node| !self.beyond_nat.contains(node));
        }
        if let Cow::Owned(merged) = &mut all {
            merged.sort_unstable();
        }
        all
    }
}

fn ship_of(member: &MemberInfo) -> Option<&str> {
    if member.is_aboard() {
        member.site()
    } else {
        None
    }
}

fn subscribed_kinds(member: &MemberInfo) -> SectionKinds {
    member
        .roles
        .iter()
        .flat_map(|role| &role.subscribes)
        .cloned()
        .collect()
}
