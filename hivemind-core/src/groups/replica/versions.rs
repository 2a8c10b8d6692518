//! Decides when the version of an application's state machine rises, and appends the other entries
//! of its [history](crate::groups::state::history).
//!
//! A voter or learner whose application supports a later version than the log has keeps telling the
//! others. Silence means no: the node may be down, or run the old binary. So nothing is stored, and
//! nothing is sent between upgrades.
//!
//! # Why it is safe
//!
//! - The version is an entry of the log, so all replicas apply each command with the same one.
//! - When all support a version, the leader waits to hear that once more from each. So an earlier
//!   process of a node cannot speak for it.
//! - An application that meets a version which it does not support stops its replica there, and
//!   keeps its data.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_raft::{RaftGroup, StateMachine as _};

use super::append_own;
use crate::groups::ReplicatedData;
use crate::groups::state::history::{FIRST_VERSION, History, HistoryEntry};
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::{GroupId, Index, NodeId, ProposalId};
use crate::injected_bug::InjectedBug;
use crate::node_message::comparison::{ComparisonMessage, ComparisonStatus, VersionStatus};
use crate::time::Time;
use crate::wire::codec;

/// How often a node announces a later version, and how often the leader logs the sum of new
/// results.
const INTERVAL: Duration = Duration::from_millis(500);
/// How long an announcement counts.
const ANNOUNCEMENT_LIFETIME: Duration = Duration::from_secs(3);
/// The longest time for which the first commands wait for the version.
const MAX_FIRST_WAIT: Duration = Duration::from_secs(3);

type Group<D> = RaftGroup<ReplicatedState<D>>;

#[derive(Clone, Copy)]
struct Support {
    version: u32,
    known_at: Time,
}

#[derive(Default)]
pub(super) struct Versions {
    announced: BTreeMap<NodeId, Support>,
    next_announcement: Time,
    /// The later version that all support, and when the leader first saw that.
    candidate: Option<Support>,
    first_led_at: Option<Time>,
    /// The last entry that this node has appended.
    appended: Option<ProposalId>,
    next_results: Time,
}

impl Versions {
    pub(super) fn on_announcement(&mut self, from: NodeId, version: u32, now: Time) {
        self.announced.insert(
            from,
            Support {
                version,
                known_at: now,
            },
        );
    }

    fn supported_by(&self, node: NodeId) -> u32 {
        self.announced
            .get(&node)
            .map_or(FIRST_VERSION, |support| support.version)
    }

    /// Call this after each input, before the leader admits commands.
    pub(super) fn poll<D: ReplicatedData>(
        &mut self,
        id: GroupId,
        group: &mut Group<D>,
        ctx: &mut Context<'_>,
    ) {
        if !D::RUNS_PROGRAM {
            return;
        }
        self.announce(id, group, ctx);
        if !group.is_leader() {
            self.candidate = None;
            return;
        }
        // The restore and the replay of a large state take seconds.
        if group.is_established() && group.has_applied_all() {
            self.first_led_at.get_or_insert(ctx.now.time);
        }
        if let Some(entry) = self.due_entry(group, ctx) {
            self.appended = Some(append_own(group, codec::encode(&entry), ctx));
        }
    }

    /// Call this after each tick of the comparison.
    pub(super) fn log_choice<D: ReplicatedData>(
        &mut self,
        group: &mut Group<D>,
        ctx: &mut Context<'_>,
    ) {
        if group.comparison_handler().take_accepted_choice() {
            let accepted = codec::encode(&HistoryEntry::Accepted);
            self.appended = Some(append_own(group, accepted, ctx));
        }
    }

    fn announce<D: ReplicatedData>(
        &mut self,
        id: GroupId,
        group: &Group<D>,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        self.announced
            .retain(|_, support| now.since(support.known_at) < ANNOUNCEMENT_LIFETIME);
        let Some(state) = group.state() else { return };
        if state.version() < D::VERSION
            && now >= self.next_announcement
            && group.is_voter_or_learner()
        {
            self.next_announcement = now + INTERVAL;
            for node in state.others(group.node()) {
                ComparisonMessage::Supports {
                    version: D::VERSION,
                }
                .send(id, node, ctx);
            }
        }
    }

    fn due_entry<D: ReplicatedData>(
        &mut self,
        group: &Group<D>,
        ctx: &Context<'_>,
    ) -> Option<HistoryEntry> {
        if group.is_stalled() || self.appended.is_some_and(|id| group.is_pending(id)) {
            return None;
        }
        let state = group.state()?;
        let Some(history) = state.history() else {
            return Some(HistoryEntry::Version(FIRST_VERSION));
        };
        // The log may have other voters than the state.
        if !group.is_established() || group.is_changing() {
            return None;
        }
        if history.version < D::VERSION
            && let Some(version) = self.confirmed_version(state, ctx)
        {
            return Some(HistoryEntry::Version(version));
        }
        self.due_results(history, ctx.now.time)
    }

    /// The later version that all voters and learners have supported at one moment.
    fn confirmed_version<D: ReplicatedData>(
        &mut self,
        state: &ReplicatedState<D>,
        ctx: &Context<'_>,
    ) -> Option<u32> {
        if ctx.settings.has_bug(InjectedBug::VersionRisesEarly) {
            return Some(D::VERSION);
        }
        let others = state.others(ctx.node);
        let version = others
            .iter()
            .map(|node| self.supported_by(*node))
            .fold(D::VERSION, u32::min);
        self.candidate
            .take_if(|candidate| candidate.version != version);
        if version <= state.version() {
            return None;
        }
        let since = self
            .candidate
            .get_or_insert(Support {
                version,
                known_at: ctx.now.time,
            })
            .known_at;
        let is_confirmed = others.iter().all(|node| {
            self.announced
                .get(node)
                .is_some_and(|support| support.known_at > since)
        });
        is_confirmed.then_some(version)
    }

    fn due_results(&mut self, history: &History, now: Time) -> Option<HistoryEntry> {
        if now < self.next_results {
            return None;
        }
        let entry = history.unlogged_results()?;
        self.next_results = now + INTERVAL;
        Some(entry)
    }

    /// Whether commands must wait for a rise. The first command of a new state machine must not
    /// meet old rules just because it is early. The same holds after the upgrade of an only voter.
    pub(super) fn delays_commands<D: ReplicatedData>(&self, group: &Group<D>, now: Time) -> bool {
        let Some(state) = group.state() else {
            return false;
        };
        D::RUNS_PROGRAM
            && state.version() < D::VERSION
            && self
                .first_led_at
                .is_none_or(|since| now.since(since) < MAX_FIRST_WAIT)
            && (state.position() == Index(0) || state.others(group.node()).is_empty())
    }

    /// The status of the comparison, with what only the state machine of an application has.
    pub(super) fn status<D: ReplicatedData>(&self, group: &Group<D>) -> Option<ComparisonStatus> {
        let status = group.comparison_status()?;
        let Some(state) = group.state().filter(|state| state.history().is_some()) else {
            return Some(status);
        };
        let current = state.version();
        let mut supported = BTreeMap::from([(group.node(), D::VERSION)]);
        supported.extend(
            state
                .others(group.node())
                .into_iter()
                .map(|node| (node, self.supported_by(node))),
        );
        let newest = supported.values().copied().fold(current, u32::max);
        supported.retain(|_, version| current < newest && *version <= current);
        let version = VersionStatus {
            current,
            newest,
            held_back_by: supported.into_keys().collect(),
        };
        Some(ComparisonStatus {
            version: Some(version),
            has_rewritten: state.contradicts(group.node()),
            ..status
        })
    }
}
