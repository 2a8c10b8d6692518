//! Handles messages about configs, and fetches configs from other nodes.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeId;
use hivemind_types::wire::host_config::HeldConfig;

use super::hash_tree::HASH_TREE_BUCKETS;
use super::store::approximate_size;
use super::{ClusterContext, Configs};
use crate::context::links::response_limit;
use crate::context::{Context, DropReason};
use crate::protocol::frame::Channel;
use crate::protocol::message::ConfigsMessage;

/// The maximum number of configs in a received request.
const MAX_REQUESTED: usize = 2_048;

impl Configs {
    /// Handles a message about configs.
    pub fn handle_message(
        &mut self,
        sender: NodeId,
        message: ConfigsMessage,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if self.responses.mark_responsive(sender) {
            self.peer_returned(sender, cluster, ctx);
        }
        let is_valid = match message {
            ConfigsMessage::Offer { entry, root } => {
                self.handle_offer(sender, entry, root, cluster, ctx);
                true
            }
            ConfigsMessage::Advertise {
                member,
                version,
                root,
            } => {
                self.handle_advertise(sender, (member, version, root), cluster, ctx);
                true
            }
            ConfigsMessage::Stored { member, version } => {
                self.broadcasts.acknowledged(sender, member);
                if member == ctx.node {
                    self.handle_own_version_report(sender, version, ctx);
                    let is_lost = cluster.state.is_aboard(member)
                        && version.as_ref() < self.store.version(member);
                    if is_lost && self.own_config.holders.remove(&sender) {
                        self.check_holders(cluster, ctx);
                    }
                } else if version.is_some_and(|theirs| {
                    self.store
                        .version(member)
                        .is_some_and(|mine| *mine < theirs)
                }) {
                    self.fetch(sender, [member], cluster, ctx);
                }
                true
            }
            // The cost of a list grows with its length, so lists that are too long are rejected.
            ConfigsMessage::Compare { index, buckets } => {
                let is_valid = buckets.is_empty() || buckets.len() == HASH_TREE_BUCKETS;
                if is_valid {
                    self.handle_compare(sender, index, &buckets, cluster, ctx);
                    self.record_comparison(sender, cluster.state, ctx);
                }
                is_valid
            }
            ConfigsMessage::InSync { complete } => {
                self.handle_in_sync(sender, complete, cluster, ctx);
                true
            }
            ConfigsMessage::Busy => {
                self.handle_busy(sender, cluster, ctx);
                true
            }
            ConfigsMessage::LeafHashes { buckets, rest } => {
                self.handle_leaf_hashes(sender, &buckets, rest, cluster, ctx)
            }
            ConfigsMessage::Versions {
                leaves,
                held,
                complete,
                rest,
            } => self.handle_versions(sender, (&leaves, &held), (complete, rest), cluster, ctx),
            ConfigsMessage::Fetch { nodes } => {
                let is_valid = nodes.len() <= MAX_REQUESTED;
                if is_valid {
                    self.handle_fetch(sender, &nodes, cluster, ctx);
                }
                is_valid
            }
            ConfigsMessage::Batch { configs, missing } => {
                self.handle_batch(sender, configs, &missing, cluster, ctx);
                true
            }
            ConfigsMessage::SeqRequest => {
                self.report_version(sender, sender, ctx);
                true
            }
        };
        if !is_valid {
            self.report_invalid(
                sender,
                "a config message with an invalid list",
                cluster,
                ctx,
            );
        }
    }

    pub(super) fn report_invalid(
        &self,
        sender: NodeId,
        why: &'static str,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if let Some(member) = cluster.state.member(sender) {
            ctx.report_dropped(member.key, DropReason::Invalid(why));
        }
    }

    /// Tells `to` which version of the config of `member` this node has.
    pub(super) fn report_version(&self, to: NodeId, member: NodeId, ctx: &mut Context<'_>) {
        let version = self.store.version(member).copied();
        let stored = ConfigsMessage::Stored { member, version };
        ctx.transmit(to, Channel::Ordered, stored);
    }

    /// Fetches the configs of `members` from `source`, unless they are being fetched from another
    /// node.
    pub(super) fn fetch(
        &mut self,
        source: NodeId,
        members: impl IntoIterator<Item = NodeId>,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        self.fetches.enqueue(source, members, ctx.now.time);
        self.send_next_fetch(source, cluster, ctx);
    }

    fn send_next_fetch(
        &mut self,
        source: NodeId,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if let Some(nodes) = self.fetches.next_request(source, ctx.now.time) {
            if self.subscribers.is_peer(source) && cluster.reachable(source) {
                self.responses.expect_response(source, ctx.now.time);
            }
            self.request_configs(source, nodes, ctx);
        }
    }

    /// Requests configs from another node. Other nodes may only send configs that this node
    /// requested.
    pub(super) fn request_configs(
        &mut self,
        source: NodeId,
        nodes: Vec<NodeId>,
        ctx: &mut Context<'_>,
    ) {
        self.requested.entry(source).or_default().extend(&nodes);
        ctx.transmit(source, Channel::Ordered, ConfigsMessage::Fetch { nodes });
    }

    /// Sends the requested configs. If they do not fit in one message, the sender requests the rest
    /// again.
    fn handle_fetch(
        &mut self,
        sender: NodeId,
        nodes: &[NodeId],
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let limit = response_limit(
            ctx.settings.configs.batch_bytes,
            ctx.node,
            sender,
            cluster.state,
        );
        let mut configs = Vec::new();
        let mut missing = Vec::new();
        let mut bytes = 0;
        for &member in nodes {
            match self.store.entry(member) {
                Some(entry) if bytes < limit => {
                    bytes += approximate_size(&entry);
                    configs.push(entry);
                }
                Some(_) => {}
                None => missing.push(member),
            }
        }
        ctx.transmit(
            sender,
            Channel::Bulk,
            ConfigsMessage::Batch { configs, missing },
        );
    }

    fn handle_batch(
        &mut self,
        sender: NodeId,
        configs: Vec<HeldConfig>,
        missing: &[NodeId],
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        let mut received = BTreeSet::new();
        let mut any_news = false;
        let mut requested = self.requested.remove(&sender).unwrap_or_default();
        // The sender must not choose how much work its response causes. So only requested members
        // count, each once.
        let missing: Vec<NodeId> = missing
            .iter()
            .copied()
            .filter(|member| requested.remove(member))
            .collect();
        for entry in configs {
            let member = entry.member;
            let version = entry.config.config.version();
            if !requested.remove(&member) {
                continue;
            }
            let Ok(is_news) = self.insert(entry, Some(sender), cluster, ctx) else {
                break;
            };
            if is_news {
                any_news = true;
                self.anti_entropy.mark_progress(sender);
            }
            // A config that was rejected does not count as received.
            if self
                .store
                .version(member)
                .is_some_and(|held| *held >= version)
            {
                received.insert(member);
            }
            self.forward_announced(member, is_news, cluster, ctx);
        }
        if !requested.is_empty() {
            self.requested.insert(sender, requested);
        }
        self.fetches
            .handle_response(sender, &received, any_news, &missing);
        self.send_next_fetch(sender, cluster, ctx);
        self.handle_host_response(sender, &received, &missing, cluster, ctx);
        self.continue_exchange(sender, cluster, ctx);
    }
}
