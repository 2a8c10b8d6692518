//! Decides when the cluster enables a feature automatically: when every admitted host has supported
//! it for [`AUTO_ENABLE_AFTER`].
//!
//! Until then, the log must stay readable for older versions, so this is not part of the replicated
//! state. Each voter derives it from the events, and keeps it in its cache. Whatever a voter has
//! missed or lost only delays the feature:
//!
//! - A host that is not a member counts with the features that it announced last. If the voter has
//!   no such event, the host lacks the feature.
//! - A host's time starts when the voter sees that the host supports the feature, and ends when the
//!   host announces an older version.
//! - The time is measured with the monotonic clock of the voter, while it runs. No wall clock is
//!   used, and neither is the log clock, which follows the wall clocks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;

use hivemind_types::ids::{NodeName, Position, PublicKey};
use hivemind_types::time::Time;
use hivemind_types::wire::access::AdmissionPolicy;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::feature::{AUTO_ENABLE_AFTER, FeatureName, FeatureProgress};
use hivemind_types::wire::member_info::MemberInfo;
use serde::{Deserialize, Serialize};

use super::state::ReplicatedState;
use crate::context::Context;
use crate::storage::{FEATURE_SUPPORT_KEY, Write, cached_value};

/// The cache is written this often. A restart of the voter loses the time since then.
const SAVE_INTERVAL: Duration = Duration::from_mins(5);
/// It is also written after this many events, so that the replicated state still has all later
/// events after a restart.
const SAVE_EVENTS: u64 = 64;

/// Which hosts support one feature, and since when.
#[derive(Debug, Serialize, Deserialize)]
struct Support {
    /// The last event that is included.
    position: Position,
    /// For how long this voter has observed the hosts.
    observed: Duration,
    /// The hosts that support the feature, each with the value of `observed` when it began to.
    since: BTreeMap<PublicKey, Duration>,
}

impl Support {
    /// Starts with what the stored events and the members show.
    fn new(feature: &FeatureName, state: &ReplicatedState) -> Self {
        let mut support = Support {
            position: state.cluster_state.position(),
            observed: Duration::ZERO,
            since: BTreeMap::new(),
        };
        support.read_events(feature, state, 0);
        state
            .cluster_state
            .members()
            .values()
            .for_each(|member| support.on_announcement(feature, member));
        support
    }

    /// Includes the new events. Starts again if some are not stored any more, or if the cluster was
    /// recovered.
    fn advance(&mut self, feature: &FeatureName, state: &ReplicatedState, elapsed: Duration) {
        let seen = self.position;
        let current = state.cluster_state.position();
        let is_same_history = (seen.epoch.generation, seen.epoch.tag)
            == (current.epoch.generation, current.epoch.tag);
        if is_same_history && current.index < seen.index {
            // The voter has restarted, and applies its log again.
            return;
        }
        let new_events =
            usize::try_from(current.index.0.saturating_sub(seen.index.0)).unwrap_or(usize::MAX);
        match state.tail.len().checked_sub(new_events) {
            Some(first_new) if is_same_history => {
                self.observed = self.observed.saturating_add(elapsed);
                self.position = current;
                self.read_events(feature, state, first_new);
            }
            _ => *self = Support::new(feature, state),
        }
    }

    /// Reads the stored events, except the oldest `skipped` ones.
    fn read_events(&mut self, feature: &FeatureName, state: &ReplicatedState, skipped: usize) {
        for logged in (skipped..state.tail.len()).filter_map(|at| state.tail.at(at)) {
            if let Ok(Event::Joined { member, .. } | Event::MemberUpdated { member, .. }) =
                logged.event()
            {
                self.on_announcement(feature, &member);
            }
        }
    }

    fn on_announcement(&mut self, feature: &FeatureName, member: &MemberInfo) {
        if member.features.contains(feature) {
            self.since.entry(member.key).or_insert(self.observed);
        } else {
            self.since.remove(&member.key);
        }
    }

    fn progress(&self, state: &ReplicatedState) -> FeatureProgress {
        let mut lacking = Vec::new();
        let mut latest = Duration::ZERO;
        for (key, name) in admitted_hosts(state) {
            match self.since.get(key) {
                Some(since) => latest = latest.max(*since),
                None => lacking.push(name.clone()),
            }
        }
        lacking.sort_unstable();
        let remaining = lacking
            .is_empty()
            .then(|| AUTO_ENABLE_AFTER.saturating_sub(self.observed.saturating_sub(latest)));
        FeatureProgress { lacking, remaining }
    }
}

/// The members, and the enrolled hosts that are not members now. Without enrollment, the cluster
/// knows only its members.
fn admitted_hosts(state: &ReplicatedState) -> impl Iterator<Item = (&PublicKey, &NodeName)> {
    let members = state
        .cluster_state
        .members()
        .values()
        .map(|member| (&member.key, &member.name));
    let enrolled = (state.admission.policy() == AdmissionPolicy::Enrolled)
        .then(|| state.admission.enrolled_keys.entries());
    let absent = enrolled
        .into_iter()
        .flatten()
        .filter(|(key, _)| state.cluster_state.member_by_key(key).is_none());
    members.chain(absent.map(|(key, enrolled)| (key, &enrolled.name)))
}

/// A voter's knowledge about the features that it supports, and that are not enabled.
#[derive(Debug, Default)]
pub struct FeatureRollout {
    pending: BTreeMap<FeatureName, Support>,
    /// The time of the last update in this process.
    updated_at: Option<Time>,
    /// When this process last wrote the cache, and the index of the last event at that time.
    saved_at: Option<(Time, u64)>,
}

impl FeatureRollout {
    /// Continues with what the cache has. A damaged entry is ignored.
    pub fn restore(cache: &[(Bytes, Bytes)]) -> Self {
        FeatureRollout {
            pending: cached_value(cache, &FEATURE_SUPPORT_KEY).unwrap_or_default(),
            ..FeatureRollout::default()
        }
    }

    /// Includes the time and the events since the last call.
    pub fn update(&mut self, state: &ReplicatedState, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        let supported = &ctx.settings.features;
        let elapsed = self
            .updated_at
            .replace(now)
            .map_or(Duration::ZERO, |before| now.since(before));
        let is_pending = |feature: &FeatureName| {
            supported.contains(feature)
                && !feature.declares_location()
                && !feature.is_gated()
                && !state.cluster_state.features().contains(feature)
        };
        let had_pending = !self.pending.is_empty();
        self.pending.retain(|feature, _| is_pending(feature));
        for feature in supported.iter().filter(|feature| is_pending(feature)) {
            let support = self
                .pending
                .entry(feature.clone())
                .and_modify(|support| support.advance(feature, state, elapsed));
            support.or_insert_with(|| Support::new(feature, state));
        }
        let index = state.cluster_state.position().index.0;
        if self.pending.is_empty() {
            ctx.out
                .writes
                .extend(had_pending.then(|| Write::Cache(vec![(FEATURE_SUPPORT_KEY, None)])));
        } else if self.saved_at.is_none_or(|(time, saved)| {
            now.since(time) >= SAVE_INTERVAL || index.abs_diff(saved) >= SAVE_EVENTS
        }) {
            self.saved_at = Some((now, index));
            let admitted: BTreeSet<&PublicKey> =
                admitted_hosts(state).map(|(key, _)| key).collect();
            let current = self
                .pending
                .values_mut()
                .filter(|support| support.position == state.cluster_state.position());
            current.for_each(|support| support.since.retain(|key, _| admitted.contains(key)));
            ctx.write(Write::cached(FEATURE_SUPPORT_KEY, &self.pending));
        }
    }

    /// How far a feature is. `None` if it is enabled or belongs to the gate, or if this node does
    /// not support it.
    pub fn progress(
        &self,
        feature: &FeatureName,
        state: &ReplicatedState,
    ) -> Option<FeatureProgress> {
        if state.cluster_state.features().contains(feature) {
            return None;
        }
        Some(self.pending.get(feature)?.progress(state))
    }

    /// The features that are not held back, and that every admitted host has
    /// supported for long enough.
    pub fn due<'a>(&'a self, state: &'a ReplicatedState) -> impl Iterator<Item = &'a FeatureName> {
        let is_due = |feature: &FeatureName, support: &Support| {
            support.observed >= AUTO_ENABLE_AFTER
                && support.position == state.cluster_state.position()
                && !state.cluster_state.is_held(feature)
                && support.progress(state).remaining == Some(Duration::ZERO)
        };
        self.pending
            .iter()
            .filter(move |(feature, support)| is_due(feature, support))
            .map(|(feature, _)| feature)
    }
}
