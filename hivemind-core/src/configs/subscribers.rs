//! Which member subscribes to which kinds of sections. An index, because each forwarded config needs this.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, SectionKind};
use crate::wire::member_info::MemberInfo;

type SectionKinds = BTreeSet<SectionKind>;

/// The subscribers that this node knows, including itself. Empty if this node is not a subscriber.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    /// The kinds that this node subscribes to.
    own: SectionKinds,
    /// The subscribers with the same kinds, in ascending order.
    by_kinds: BTreeMap<SectionKinds, Vec<NodeId>>,
    /// The subscribers behind NAT. They are in no broadcast tree, and get all configs from the comparisons that they start.
    behind_nat: BTreeSet<NodeId>,
}

impl Subscribers {
    /// The subscribers in `cluster_state`, as `node` needs them.
    pub(super) fn new(cluster_state: &ClusterState, node: NodeId) -> Self {
        let own = cluster_state.member(node).map(|member| subscribed_kinds(member)).unwrap_or_default();
        let mut subscribers = Subscribers { own, ..Subscribers::default() };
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
        if member.is_behind_nat() {
            self.behind_nat.insert(member.node);
        }
        let nodes = self.by_kinds.entry(subscribed_kinds(member)).or_default();
        if let Err(position) = nodes.binary_search(&member.node) {
            nodes.insert(position, member.node);
        }
    }

    /// Whether this node subscribes to other kinds than before, or is a subscriber that has moved behind NAT or back.
    pub(super) fn has_own_changed(&self, own: &MemberInfo) -> bool {
        subscribed_kinds(own) != self.own || (self.is_subscriber() && own.is_behind_nat() != self.behind_nat.contains(&own.node))
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.behind_nat.remove(&node);
        self.by_kinds.retain(|_, nodes| {
            if let Ok(position) = nodes.binary_search(&node) {
                nodes.remove(position);
            }
            !nodes.is_empty()
        });
    }

    /// Whether `other` is a peer: it subscribes to a kind that this node also subscribes to.
    pub(super) fn is_peer(&self, other: NodeId) -> bool {
        self.by_kinds.iter().any(|(kinds, nodes)| nodes.binary_search(&other).is_ok() && !kinds.is_disjoint(&self.own))
    }

    /// Whether `other` subscribes to exactly the same kinds as this node.
    pub(super) fn has_same_kinds(&self, other: NodeId) -> bool {
        self.by_kinds.get(&self.own).is_some_and(|nodes| nodes.binary_search(&other).is_ok())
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
        matching.flat_map(|(_, nodes)| nodes.iter().copied()).filter(|other| *other != node && !self.behind_nat.contains(other)).collect()
    }

    /// All subscribers of `publisher` that are not behind NAT, in ascending order.
    pub(super) fn subscribers_of(&self, publisher: &MemberInfo) -> Cow<'_, [NodeId]> {
        let mut wanted = self.by_kinds.iter().filter(|(kinds, _)| kinds.iter().any(|kind| publisher.publishes(kind)));
        let Some((_, first)) = wanted.next() else { return Cow::Borrowed(&[]) };
        let mut all = Cow::Borrowed(first.as_slice());
        for (_, nodes) in wanted {
            all.to_mut().extend(nodes);
        }
        if !self.behind_nat.is_empty() {
            all.to_mut().retain(|node| !self.behind_nat.contains(node));
        }
        if let Cow::Owned(merged) = &mut all {
            merged.sort_unstable();
        }
        all
    }
}

fn subscribed_kinds(member: &MemberInfo) -> SectionKinds {
    member.roles.iter().flat_map(|role| &role.subscribes).cloned().collect()
}
