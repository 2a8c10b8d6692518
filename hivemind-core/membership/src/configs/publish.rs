//! Publishes the node's own config: each version is written to disk, then offered to subscribers
//! and replicas.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_types::ids::{NodeId, Seq};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::host_config::{
    ANNOUNCED_SECTION, CONFIG_LIMIT, ConfigVersion, HeldConfig, HostConfig, Section, SignedConfig,
};

use super::broadcast_tree::offer;
use super::{ClusterContext, Configs, Output, placement};
use crate::context::timers::Timer;
use crate::context::{Context, Report};
use crate::protocol::frame::Channel;
use crate::protocol::message::ConfigsMessage;
use crate::storage::Write;

/// The nodes that may hold the node's own config.
#[derive(Debug, Default)]
struct Holders {
    /// Subscribers that all nodes know.
    listed: Candidates,
    /// The subscribers of this node's site.
    local: Candidates,
    /// Each of these must hold it.
    replicas: Vec<NodeId>,
}

/// Subscribers of which some must hold the node's own config.
#[derive(Debug, Default)]
struct Candidates {
    nodes: BTreeSet<NodeId>,
    wanted: usize,
}

/// A ship retries its offers ashore this many times less often. Its link may be down for weeks.
const SHIP_SLOWDOWN: u32 = 8;
/// A ship asks this often whether its config is still held ashore. A subscriber that has lost it
/// cannot connect to the ship.
const SHIP_CHECK_INTERVAL: Duration = Duration::from_hours(1);

/// The result of [`Configs::publish`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PublishOutcome {
    /// This version is being written to disk. Call [`Configs::handle_persisted`] with it.
    Storing(Seq),
    /// This version has the same sections, and is published already.
    Unchanged(Seq),
    /// The config or one of its sections would be too large.
    TooLarge {
        /// The size that it would have, in bytes.
        size: usize,
        /// The largest possible size, in bytes.
        limit: usize,
    },
}

impl Configs {
    /// Changes sections of the node's own config. The caller has checked that the node may publish
    /// these kinds.
    pub fn publish(&mut self, changes: &[Section], ctx: &mut Context<'_>) -> PublishOutcome {
        let sections = self.own_config.with_changes(changes);
        if let Some(largest) = sections
            .values()
            .map(|body| body.len())
            .max()
            .filter(|&size| size > SECTION_LIMIT)
        {
            return PublishOutcome::TooLarge {
                size: largest,
                limit: SECTION_LIMIT,
            };
        }
        let total = sections.values().map(|body| body.len()).sum::<usize>();
        if total > CONFIG_LIMIT {
            return PublishOutcome::TooLarge {
                size: total,
                limit: CONFIG_LIMIT,
            };
        }
        if sections.is_empty() && !self.own_config.has_content() {
            return PublishOutcome::Unchanged(self.own_seq());
        }
        if self.own_config.is_current(ctx.node, &sections) {
            return if self.own_config.is_durable {
                PublishOutcome::Unchanged(self.own_seq())
            } else {
                PublishOutcome::Storing(self.own_config.seq)
            };
        }
        self.own_config.set_sections(sections);
        self.create_version(ctx);
        PublishOutcome::Storing(self.own_config.seq)
    }

    /// Creates and signs the next version, and has it written to disk. Until then it is not
    /// offered.
    pub(super) fn create_version(&mut self, ctx: &mut Context<'_>) {
        let restarts_at_one =
            ctx.settings.has_bug(InjectedBug::RepeatedSeq) && self.own_config.seq.0 % 8 == 7;
        let seq = if restarts_at_one {
            Seq(1)
        } else {
            Seq(self.own_config.seq.0.saturating_add(1))
        };
        self.own_config.seq = seq;
        let reserve = (seq > self.reserved_seq)
            .then(|| Seq(seq.0.saturating_add(ctx.settings.configs.seq_block)));
        if let Some(bound) = reserve {
            self.reserved_seq = bound;
        }
        let signed = SignedConfig::new(
            HostConfig {
                node: ctx.node,
                seq,
                sections: self.own_config.sections(),
            },
            ctx.keys,
        );
        self.own_config.signed = Some(Arc::new(signed.clone()));
        self.own_config.is_durable = false;
        self.own_config.forget_holders();
        self.outputs.push_back(Output::Persist {
            version: seq,
            reserve,
            write: Write::OwnConfig(Some(signed)),
        });
    }

    /// A version is on disk. Returns whether it is the latest one.
    pub fn handle_persisted(&mut self, version: Seq) -> bool {
        let is_latest = version == self.own_config.seq;
        self.own_config.is_durable |= is_latest;
        is_latest
    }

    /// Makes the latest version current on this node, and starts to offer it. Call this for a
    /// member whose latest version is on disk.
    pub fn activate_own_config(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        let Some(signed) = self
            .own_config
            .signed
            .clone()
            .filter(|signed| signed.config.node == ctx.node && !ctx.node.is_none())
        else {
            return;
        };
        let entry = HeldConfig {
            member: ctx.node,
            config: SignedConfig::clone(&signed),
        };
        let _own_config_is_valid = self.insert(entry, None, cluster, ctx);
        self.start_offers(cluster, ctx);
    }

    /// Offers the node's own config, and retries this until enough nodes hold it.
    pub(super) fn start_offers(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        self.send_offers(cluster, ctx);
        self.schedule_offers(ctx.settings.configs.offer_retry, ctx);
    }

    /// Checks after `delay` whether enough nodes hold the node's own config.
    pub(super) fn schedule_offers(&mut self, delay: Duration, ctx: &mut Context<'_>) {
        self.offer_round += 1;
        ctx.set_timer(
            delay,
            Timer::Offer {
                round: self.offer_round,
            },
        );
    }

    /// Offers the node's own config to some subscribers and to the replicas.
    fn send_offers(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        let Some(signed) = self
            .own_config
            .signed
            .clone()
            .filter(|signed| signed.config.node == ctx.node)
        else {
            return;
        };
        let holders = self.holders(cluster, ctx);
        let mut recipients = self.choose_subscribers(&holders.listed, cluster, ctx);
        recipients.extend(self.choose_subscribers(&holders.local, cluster, ctx));
        recipients.extend(
            holders
                .replicas
                .into_iter()
                .filter(|&node| !self.own_config.is_offered_to(node)),
        );
        for recipient in recipients {
            self.own_config
                .pending_offers
                .insert(recipient, ctx.now.time);
            let entry = HeldConfig {
                member: ctx.node,
                config: SignedConfig::clone(&signed),
            };
            offer(recipient, entry, ctx);
        }
    }

    /// Chooses as many subscribers as are missing. The home voter and holders of an earlier version
    /// come first, and nodes that did not respond come last.
    fn choose_subscribers(
        &self,
        subscribers: &Candidates,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) -> BTreeSet<NodeId> {
        let offered = subscribers
            .nodes
            .iter()
            .filter(|&&node| self.own_config.is_offered_to(node))
            .count();
        let mut wanted = subscribers.wanted.saturating_sub(offered);
        let mut chosen = BTreeSet::new();
        let is_candidate =
            |node: &NodeId| !self.own_config.is_offered_to(*node) && cluster.reachable(*node);
        let candidates = subscribers.nodes.iter().copied().filter(is_candidate);
        let (home, others): (Vec<NodeId>, Vec<NodeId>) =
            candidates.partition(|node| ctx.timers.links.home_voter == Some(*node));
        let (former, others): (Vec<NodeId>, Vec<NodeId>) = others
            .into_iter()
            .partition(|node| self.own_config.former_holders.contains(node));
        let (failed, others): (Vec<NodeId>, Vec<NodeId>) = others
            .into_iter()
            .partition(|node| self.own_config.failed_offers.contains(node));
        for group in [home, former, others, failed] {
            let next = ctx.rng.sample(&group, wanted);
            wanted -= next.len();
            chosen.extend(next);
        }
        chosen
    }

    /// Gives up offers without a response, and sends more if too few nodes hold the config.
    pub fn handle_offer_timer(
        &mut self,
        round: u64,
        cluster: &ClusterContext<'_>,
        ctx: &mut Context<'_>,
    ) {
        if round != self.offer_round
            || !self.own_config.is_durable
            || self.own_config.signed.is_none()
        {
            return;
        }
        let retry = ctx.settings.configs.offer_retry;
        self.own_config
            .expire_offers(ctx.now.time, retry, &ctx.timers.links);
        let is_aboard = cluster.state.is_aboard(ctx.node);
        if self.lacks_holders(cluster, ctx) {
            self.send_offers(cluster, ctx);
            let is_slow = is_aboard && !self.is_short_of(&self.holders(cluster, ctx).local);
            ctx.set_timer(
                if is_slow {
                    retry * SHIP_SLOWDOWN
                } else {
                    retry
                },
                Timer::Offer { round },
            );
        } else if is_aboard {
            for holder in self
                .holders(cluster, ctx)
                .listed
                .nodes
                .intersection(&self.own_config.holders)
            {
                ctx.transmit(*holder, Channel::Ordered, ConfigsMessage::SeqRequest);
            }
            ctx.set_timer(SHIP_CHECK_INTERVAL, Timer::Offer { round });
        }
    }

    /// The subscribers or replicas may have changed. Sends more offers if too few of them hold the
    /// config.
    pub(super) fn check_holders(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        if self.own_config.is_durable
            && self.own_config.signed.is_some()
            && self.lacks_holders(cluster, ctx)
        {
            self.start_offers(cluster, ctx);
        }
    }

    /// Whether too few nodes hold the latest version. Subscribers that are unreachable now count
    /// too, because they may depend on this node when they return.
    fn lacks_holders(&self, cluster: &ClusterContext<'_>, ctx: &Context<'_>) -> bool {
        let possible = self.holders(cluster, ctx);
        self.is_short_of(&possible.listed)
            || self.is_short_of(&possible.local)
            || possible
                .replicas
                .iter()
                .any(|node| !self.own_config.holders.contains(node))
    }

    fn is_short_of(&self, subscribers: &Candidates) -> bool {
        subscribers
            .nodes
            .intersection(&self.own_config.holders)
            .count()
            < subscribers.wanted.min(subscribers.nodes.len())
    }

    /// The nodes that may hold the node's own config.
    fn holders(&self, cluster: &ClusterContext<'_>, ctx: &Context<'_>) -> Holders {
        let Some(own) = cluster.state.member(ctx.node) else {
            return Holders::default();
        };
        let neighborhood = cluster.state.neighborhood_of(ctx.node);
        let order = neighborhood
            .map(|neighborhood| placement::replica_order(cluster.state, neighborhood, ctx.node))
            .unwrap_or_default();
        let reachable = order.into_iter().filter(|&node| cluster.reachable(node));
        let wanted = ctx.settings.configs.offer_subscribers;
        let mut listed = Candidates {
            nodes: placement::listed_subscribers(cluster.state, own),
            wanted,
        };
        if own.site().is_some() {
            // The listed subscribers may all be in a site that is partitioned. Each node knows the
            // voters too.
            let voters = cluster.state.voters().filter(|voter| *voter != ctx.node);
            listed.nodes.extend(voters.filter(|voter| {
                cluster
                    .state
                    .member(*voter)
                    .is_some_and(|voter| voter.subscribes_to(own))
            }));
        }
        listed
            .nodes
            .retain(|node| !cluster.state.is_cut_off(*node) && !cluster.state.is_dormant(*node));
        if own.is_aboard() {
            listed.wanted = 1;
            // Until the first voter has responded or failed, any other subscriber ashore would cost
            // a second connection.
            if let Some(first) = ctx.timers.links.first_voter
                && listed.nodes.contains(&first)
            {
                listed.nodes = BTreeSet::from([first]);
            }
        }
        let mut replicas: Vec<NodeId> = reachable
            .take(ctx.settings.configs.offer_neighbors)
            .collect();
        // A site also needs the announcements of a member whose roles publish no services, such as
        // a voter.
        if self
            .own_config
            .kinds()
            .any(|kind| kind.as_str() == ANNOUNCED_SECTION)
        {
            replicas.extend(
                placement::other_local_subscribers(cluster.state, own)
                    .into_iter()
                    .filter(|&node| cluster.reachable(node)),
            );
        }
        Holders {
            listed,
            local: Candidates {
                nodes: placement::local_subscribers(cluster.state, own),
                wanted,
            },
            replicas,
        }
    }

    /// Asks subscribers and replicas for the highest version of the node's own config. If the disk
    /// was lost or rolled back, the next version must be above it.
    pub fn request_own_version(&mut self, cluster: &ClusterContext<'_>, ctx: &mut Context<'_>) {
        let holders = self.holders(cluster, ctx);
        let reachable: Vec<NodeId> = holders
            .listed
            .nodes
            .union(&holders.local.nodes)
            .copied()
            .filter(|&node| cluster.reachable(node))
            .collect();
        // Those with an offer need no further connection.
        let mut subscribers = ctx.rng.sample(&reachable, reachable.len());
        subscribers.sort_by_cached_key(|node| !self.own_config.is_offered_to(*node));
        for recipient in subscribers
            .into_iter()
            .take(ctx.settings.configs.offer_subscribers)
            .chain(holders.replicas)
            .collect::<BTreeSet<NodeId>>()
        {
            ctx.transmit(recipient, Channel::Ordered, ConfigsMessage::SeqRequest);
        }
    }

    /// The node `sender` reports which version of this node's own config it holds.
    pub(super) fn handle_own_version_report(
        &mut self,
        sender: NodeId,
        version: Option<ConfigVersion>,
        ctx: &mut Context<'_>,
    ) {
        let Some(version) = version else { return };
        let latest = self
            .own_config
            .signed
            .as_ref()
            .map(|own| own.config.version());
        if latest == Some(version) {
            self.own_config.pending_offers.remove(&sender);
            self.own_config.failed_offers.remove(&sender);
            self.own_config.holders.insert(sender);
        } else if version.node == ctx.node && version.seq >= self.own_seq() {
            // The report may be false, so fetch the config and check its signature.
            self.request_configs(sender, vec![ctx.node], ctx);
        }
    }

    /// Checks a config that names this node as its host. Returns whether to store it. If it is
    /// authentic and this node does not know it, the next version goes above it.
    pub(super) fn accept_own_config(
        &mut self,
        received: &HeldConfig,
        ctx: &mut Context<'_>,
    ) -> bool {
        let version = received.config.config.version();
        let latest = self
            .own_config
            .signed
            .as_ref()
            .map(|own| own.config.version());
        if latest == Some(version) {
            return true;
        }
        let is_authentic = received.config.is_signed_by(&ctx.keys.public(), ctx.keys);
        match latest {
            Some(latest)
                if is_authentic && version.node == ctx.node && version.seq >= latest.seq =>
            {
                ctx.report(Report::SeqJumped);
                self.own_config.seq = self.own_config.seq.max(version.seq);
                self.create_version(ctx);
                false
            }
            Some(_) => false,
            // The disk lost the config. This one stays current until the node publishes again.
            None if is_authentic => {
                if version.node == ctx.node && version.seq > self.own_config.seq {
                    ctx.report(Report::SeqJumped);
                    self.own_config.seq = version.seq;
                }
                true
            }
            None => false,
        }
    }
}
