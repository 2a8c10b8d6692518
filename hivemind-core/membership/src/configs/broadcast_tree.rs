//! Forwards a config to all its subscribers, along broadcast trees.
//!
//! The subscribers form a ring by id. A host offers its config to two of them, and each becomes the
//! root of a tree that all subscribers compute alike. A node forwards the config in the tree
//! through which it arrived first, and only a notice (an *advert*) in the other one. A node that
//! missed the config fetches it when it gets the advert. This is the idea of Plumtree (Leitão,
//! Pereira, Rodrigues, 2007).

use std::collections::BTreeMap;

use hivemind_types::ids::NodeId;
use hivemind_types::wire::host_config::{ConfigVersion, HeldConfig};

use super::{ClusterContext, Configs};
use crate::context::{Context, Report};
use crate::protocol::frame::Channel;
use crate::protocol::message::ConfigsMessage;
use crate::protocol::node_message::NodeMessage;

/// The maximum number of trees in which a node forwards one version: the two of the host, and some
/// of nodes that fetched the config.
const MAX_ROOTS: usize = 8;
/// The maximum number of offers that wait for an acknowledgement.
const MAX_UNACKNOWLEDGED: usize = 8_192;

/// What this node has forwarded, and what it must still forward.
#[derive(Debug, Default)]
pub(super) struct BroadcastTrees {
    /// By host: the last version, and the roots of the trees in which it was forwarded.
    forwarded: BTreeMap<NodeId, (ConfigVersion, Vec<NodeId>)>,
    /// By child and host: the root of the tree.
    unacknowledged: BTreeMap<(NodeId, NodeId), NodeId>,
    /// Adverts of configs that this node lacks. By host: the roots of their trees.
    announced: BTreeMap<NodeId, Vec<NodeId>>,
}

impl BroadcastTrees {
    /// Marks `version` as forwarded in the tree of `root`. Returns false if it was already, or in
    /// too many trees.
    fn mark_forwarded(&mut self, member: NodeId, version: ConfigVersion, root: NodeId) -> bool {
        let forwarded = self
            .forwarded
            .entry(member)
            .or_insert((version, Vec::new()));
        if forwarded.0 != version {
            *forwarded = (version, Vec::new());
        }
        let is_new = forwarded.1.len() < MAX_ROOTS && !forwarded.1.contains(&root);
        if is_new {
            forwarded.1.push(root);
        }
        is_new
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.forwarded.remove(&node);
        self.announced.remove(&node);
        self.unacknowledged
            .retain(|(child, member), _| *child != node && *member != node);
    }

    /// `child` reported its version of the config of `member`.
    pub(super) fn acknowledged(&mut self, child: NodeId, member: NodeId) {
        self.unacknowledged.remove(&(child, member));
    }

    /// Removes and returns the offers that `child` has not acknowledged, as pairs of host and root.
    fn take_unacknowledged(&mut self, child: NodeId) -> Vec<(NodeId, NodeId)> {
        let first = NodeId::NONE;
        let of_child = self
            .unacknowledged
            .range((child, first)..)
            .take_while(|((recipient, _), _)| *recipient == child);
        let offers: Vec<(NodeId, NodeId)> = of_child
            .map(|((_, member), root)| (*member, *root))
            .collect();
        for (member, _) in &offers {
            self.unacknowledged.remove(&(child, *member));
        }
        offers
    }
}

/// The children of `parent` in the tree of `root`. The tree numbers the ring breadth first,
/// starting at the root.
fn children(ring: &[NodeId], root: NodeId, parent: NodeId, fanout: usize) -> Vec<NodeId> {
    // A node that is not in the ring, because it joined or left just now, counts as the next one.
    let position = |node: NodeId| {
        ring.binary_search(&node)
            .unwrap_or_else(|position| position)
    };
    let length = ring.len();
    let start = position(root);
    let own = (position(parent) + length - position(root)) % length.max(1);
    let first = own.saturating_mul(fanout).saturating_add(1);
    (first..first.saturating_add(fanout).min(length))
        .map(|step| ring[(start + step) % length])
        .collect()
}

/// Offers a config outside of a broadcast, so the offer names no root.
pub(super) fn offer(to: NodeId, entry: HeldConfig, ctx: &mut Context<'_>) {
    ctx.transmit(
        to,
        Channel::Ordered,
        ConfigsMessage::Offer {
            entry,
            root: NodeId::NONE,
        },
    );
}

impl Configs {
    /// Stores an offered config, acknowledges it, and forwards it if this node is a subscriber.
    pub(super) fn handle_offer(
        &mut self,
        sender: NodeId,
        entry: HeldConfig,
        root: NodeId,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let member = entry.member;
        let offered = entry.config.config.version();
        let is_news = self.insert(entry, Some(sender), cluster, ctx) == Ok(true);
        let version = self.store.version(member).copied();
        self.report_version(sender, member, ctx);
        if version == Some(offered) {
            let root = if root.is_none() { ctx.node } else { root };
            self.forward(member, root, is_news, cluster, ctx);
            self.forward_announced(member, false, cluster, ctx);
        }
    }

    /// Handles an advert: fetches the config if this node lacks it, or else acknowledges it and
    /// forwards the advert.
    pub(super) fn handle_advertise(
        &mut self,
        sender: NodeId,
        (member, advertised, root): (NodeId, ConfigVersion, NodeId),
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let version = self.store.version(member).copied();
        if version.is_some_and(|version| version >= advertised)
            || !self.store.hash_tree().includes(member)
        {
            self.report_version(sender, member, ctx);
            if version == Some(advertised) {
                self.forward(member, root, false, cluster, ctx);
            }
        } else {
            let roots = self.broadcasts.announced.entry(member).or_default();
            if roots.len() < MAX_ROOTS && !roots.contains(&root) {
                roots.push(root);
            }
            self.fetch(sender, [member], cluster, ctx);
        }
    }

    /// A config arrived. Forwards it in the trees whose adverts came before it: the config in the
    /// first one if it `is_news`, and an advert in the others.
    pub(super) fn forward_announced(
        &mut self,
        member: NodeId,
        is_news: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let mut is_full = is_news;
        for root in self
            .broadcasts
            .announced
            .remove(&member)
            .unwrap_or_default()
        {
            self.forward(member, root, is_full, cluster, ctx);
            is_full = false;
        }
    }

    /// Forwards the config of `member` in the tree of `root`, once. If not `is_full`, it only sends
    /// an advert.
    pub(super) fn forward(
        &mut self,
        member: NodeId,
        root: NodeId,
        is_full: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        // Only a subscriber of the host is part of its tree.
        if !self.store.hash_tree().includes(member) {
            return;
        }
        let Some(version) = self.store.version(member).copied() else {
            return;
        };
        if self.subscribers.is_on_this_side(ctx.node)
            && self.broadcasts.mark_forwarded(member, version, root)
        {
            self.forward_below(ctx.node, member, root, is_full, cluster, ctx);
        }
    }

    /// Sends the config to the children of `top`, and to the descendants of unavailable children.
    fn forward_below(
        &mut self,
        top: NodeId,
        member: NodeId,
        root: NodeId,
        is_full: bool,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let Some(publisher) = cluster.state.member(member) else {
            return;
        };
        let (Some(entry), Some(version)) = (
            self.store.entry(member),
            self.store.version(member).copied(),
        ) else {
            return;
        };
        let ring = self.subscribers.subscribers_of(publisher).into_owned();
        let advert = NodeMessage::Configs(ConfigsMessage::Advertise {
            member,
            version,
            root,
        });
        let offer = NodeMessage::Configs(ConfigsMessage::Offer { entry, root });
        let mut parents = vec![top];
        while let Some(parent) = parents.pop() {
            for child in children(&ring, root, parent, ctx.settings.configs.forward_fanout) {
                // The host and this node have the config, so continue below them. Each id is in a
                // tree only once.
                if child == member || child == ctx.node {
                    parents.push(child);
                } else if self.is_unavailable(child, cluster) {
                    ctx.transmit(child, Channel::Datagram, advert.clone());
                    parents.push(child);
                } else if is_full {
                    self.expect_acknowledgement(child, member, root, ctx);
                    ctx.transmit(child, Channel::Ordered, offer.clone());
                } else {
                    ctx.transmit(child, Channel::Datagram, advert.clone());
                }
            }
        }
    }

    fn expect_acknowledgement(
        &mut self,
        child: NodeId,
        member: NodeId,
        root: NodeId,
        ctx: &mut Context<'_>,
    ) {
        self.responses.expect_response(child, ctx.now.time);
        if self.broadcasts.unacknowledged.len() < MAX_UNACKNOWLEDGED {
            self.broadcasts.unacknowledged.insert((child, member), root);
        } else {
            ctx.report(Report::Limit("config offers without an answer"));
        }
    }

    /// A child became unresponsive. Forwards what it did not acknowledge to the nodes below it.
    pub(super) fn forward_in_place_of(
        &mut self,
        child: NodeId,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        for (member, root) in self.broadcasts.take_unacknowledged(child) {
            self.forward_below(child, member, root, true, cluster, ctx);
        }
    }

    /// Whether a peer is unreachable or unresponsive.
    pub(super) fn is_unavailable(&self, node: NodeId, cluster: &ClusterContext<'_>) -> bool {
        !cluster.reachable(node) || self.responses.is_unresponsive(node)
    }

    pub(super) fn available_peers(&self, own: NodeId, cluster: &ClusterContext<'_>) -> Vec<NodeId> {
        let mut peers = self.subscribers.peers(own);
        peers.retain(|&peer| !self.is_unavailable(peer, cluster));
        peers
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use hivemind_types::ids::NodeId;

    use super::children;
    use crate::fixture::id;

    #[test]
    fn a_tree_reaches_every_subscriber_once_whatever_its_root() {
        for subscribers in 1..80 {
            let ring: Vec<NodeId> = (1..=subscribers).map(|counter| id(counter * 7)).collect();
            for &root in &ring {
                let mut reached = vec![root];
                let mut ends = vec![root];
                while let Some(parent) = ends.pop() {
                    let below = children(&ring, root, parent, 4);
                    reached.extend(&below);
                    ends.extend(below);
                }
                assert_eq!(reached.len(), ring.len());
                assert_eq!(
                    reached.into_iter().collect::<BTreeSet<_>>().len(),
                    ring.len()
                );
            }
        }
    }

    #[test]
    fn a_root_outside_the_ring_counts_as_the_next_node() {
        let ring = [id(1), id(2), id(3)];
        assert!(children(&[], id(1), id(1), 8).is_empty());
        assert!(children(&ring, id(9), id(9), 8).len() < 3);
    }
}
