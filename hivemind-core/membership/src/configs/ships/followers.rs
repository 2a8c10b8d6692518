//! Ashore: responds to the comparisons of subscribers on ships, the *followers*, and sends them the
//! changes that they use.
//!
//! Lists aboard also show what no client there can use. Such changes follow within a small
//! allowance, so their rate does not decide the cost.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ShipInterest;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::time::Time;
use hivemind_types::wire::host_config::{CompactConfigVersion, HeldConfig};

use super::sync::FOLLOW_TIME;
use super::used_parts::{MAX_BUCKETS, bucket_of, bucket_sums};
use crate::configs::Configs;
use crate::configs::broadcast_tree::offer;
use crate::configs::store::approximate_size;
use crate::context::{Context, DropReason};
use crate::protocol::frame::Channel;
use crate::protocol::node_message::NodeMessage;
use crate::protocol::node_message::ship::{Differences, Follow, ShipMessage};

/// The allowance of a follower for unused changes: 0.4 MB a day.
const UNUSED_BYTES_PER_SECOND: u64 = 5;

#[derive(Debug, Default)]
pub(crate) struct Follower {
    compared_at: Time,
    /// `None` if it compares whole configs, as before the feature `v0-1-3`.
    interest: Option<ShipInterest>,
    /// When it may get the next unused change.
    allowance_at: Time,
}

impl Configs {
    /// `sender` has started a comparison of whole configs.
    pub(crate) fn record_comparison(
        &mut self,
        sender: NodeId,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        if state.is_aboard(sender) && !state.is_aboard(ctx.node) {
            self.followers.insert(
                sender,
                Follower {
                    compared_at: ctx.now.time,
                    ..Follower::default()
                },
            );
        }
    }

    /// # Errors
    /// [`DropReason`] if the message is invalid.
    pub fn handle_follow(
        &mut self,
        sender: NodeId,
        follow: Follow,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        let Follow {
            interest,
            sums,
            sample,
        } = follow;
        if !(1..=MAX_BUCKETS).contains(&sums.len()) {
            return Err(DropReason::Invalid(
                "a comparison with an invalid number of buckets",
            ));
        }
        let Some((member, own)) = state.member(sender).zip(state.member(ctx.node)) else {
            return Ok(());
        };
        // The sender may lack an event. Without a response, it fetches that event and chooses
        // another peer.
        if !member.is_aboard() || !self.subscribers.is_peer(sender) {
            return Ok(());
        }
        let digests = self
            .used_parts
            .digests(&interest, member, own, &self.store, state);
        let buckets: Vec<bool> = bucket_sums(&digests, sums.len())
            .iter()
            .zip(&sums)
            .map(|(own, theirs)| own != theirs)
            .collect();
        let differing = digests
            .into_iter()
            .filter(|(host, _)| buckets[bucket_of(*host, buckets.len())]);
        let held = differing
            .filter_map(|(host, digest)| {
                Some((
                    CompactConfigVersion::of(host, self.store.version(host)?),
                    digest,
                ))
            })
            .collect();
        let is_equal = !buckets.contains(&true);
        let answer = ShipMessage::Differences(Differences {
            buckets,
            held,
            is_complete: self.initial_sync.is_complete(),
        });
        ctx.transmit(
            sender,
            if is_equal {
                Channel::Datagram
            } else {
                Channel::Bulk
            },
            NodeMessage::Ship(answer),
        );

        let now = ctx.now.time;
        let follower = self.followers.entry(sender).or_default();
        follower.compared_at = now;
        follower.interest = Some(interest);
        let outdated = sample.iter().find(|(host, seq)| {
            self.store
                .version(*host)
                .is_some_and(|version| version.seq > *seq)
        });
        if now >= follower.allowance_at
            && let Some(entry) = outdated.and_then(|(host, _)| self.store.entry(*host))
        {
            follower.allowance_at = now
                + Duration::from_secs(approximate_size(&entry) as u64 / UNUSED_BYTES_PER_SECOND);
            offer(sender, entry, ctx);
        }
        self.followers
            .retain(|_, follower| now.since(follower.compared_at) < FOLLOW_TIME);
        let interests: BTreeSet<&ShipInterest> = self
            .followers
            .values()
            .filter_map(|follower| follower.interest.as_ref())
            .collect();
        self.used_parts
            .retain(|interest| interests.contains(interest));
        Ok(())
    }

    /// Sends a config that was just stored to the followers that use its change. Those on the ship
    /// of its host have it already.
    pub(crate) fn pass_to_ships(
        &mut self,
        entry: &HeldConfig,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        self.followers
            .retain(|_, follower| ctx.now.time.since(follower.compared_at) < FOLLOW_TIME);
        let Some(host) = state.member(entry.member) else {
            return;
        };
        let mut is_used_by: BTreeMap<&ShipInterest, bool> = BTreeMap::new();
        for (&node, follower) in &self.followers {
            if state
                .member(node)
                .is_none_or(|member| !member.subscribes_to(host) || member.site() == host.site())
            {
                continue;
            }
            let is_used = follower.interest.as_ref().is_none_or(|interest| {
                *is_used_by.entry(interest).or_insert_with(|| {
                    let former = self.used_parts.last_digest(interest, host.node);
                    self.used_parts.digest(interest, host, &self.store) != former
                })
            });
            if is_used || ctx.settings.has_bug(InjectedBug::UnusedChangesSent) {
                offer(node, entry.clone(), ctx);
            }
        }
    }
}
