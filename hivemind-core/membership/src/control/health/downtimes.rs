//! Measures how long hosts have been down, and so decides when their sessions end, their votes
//! move, and ephemeral ones are forgotten.
//!
//! Only a working leader can take a host back. So each leader starts at zero, uses its monotonic
//! clock, and does not count its own pauses.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::settings::Settings;
use hivemind_types::time::{Time, Timestamp};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::LeaveReason;
use hivemind_types::wire::timing::Timing;

use crate::control::state::ReplicatedState;

/// A longer time between two updates is a pause of the leader.
const MAX_STEP: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Downtimes {
    /// For how long each host has been down or restarting, by its last id.
    hosts: BTreeMap<NodeId, Duration>,
    /// For how long each ephemeral host has not been a member, by the number of its absence.
    absences: BTreeMap<u64, Duration>,
    /// The members that were cut off at the last update.
    cut_off: Vec<NodeId>,
    updated_at: Time,
}

impl Downtimes {
    /// Adds the time since the last call. `suspects` are the members with credible failure reports.
    pub(crate) fn update(
        &mut self,
        replicated: &ReplicatedState,
        suspects: &BTreeSet<NodeId>,
        now: Time,
    ) {
        let step = now.since(self.updated_at).min(MAX_STEP);
        self.updated_at = now;
        let length = |absence: &u64| {
            self.absences
                .get(absence)
                .map_or(Duration::ZERO, |length| *length + step)
        };
        self.absences = replicated
            .admission
            .ephemeral
            .absences
            .values()
            .map(|absence| (*absence, length(absence)))
            .collect();
        let state = &replicated.cluster_state;
        // Such a host may have run until its removal, and its site still has its sessions.
        for node in self.cut_off.iter().filter(|node| !state.is_member(**node)) {
            self.hosts.remove(node);
        }
        self.cut_off = state
            .failed()
            .filter(|node| state.is_cut_off(*node))
            .collect();
        // Between the end of an overdue restart and the removal, only the reports show that the
        // host is still silent.
        self.hosts.retain(|node, _| {
            state.restarting().contains_key(node)
                || state.down_hosts().contains_key(node)
                || suspects.contains(node)
        });
        for downtime in self.hosts.values_mut() {
            *downtime += step;
        }
        for node in state.restarting().keys().chain(state.down_hosts().keys()) {
            self.hosts.entry(*node).or_default();
        }
    }

    /// Handles the return of a member.
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.hosts.remove(&node);
    }

    /// Those of the `failed` members whose votes may move.
    pub(crate) fn to_replace(
        &self,
        failed: &BTreeSet<NodeId>,
        state: &ClusterState,
        settings: &Settings,
    ) -> BTreeSet<NodeId> {
        let timing = timing(state, settings);
        let limit = timing.time_down(timing.replace_after);
        // A member that cannot be marked as failed leaves the rotation only with its membership, so
        // it cannot wait.
        let is_due = |node: &NodeId| {
            !state.stays_when_down(*node)
                || (state.has_failed(*node) && self.has_reached(*node, limit))
        };
        failed
            .iter()
            .copied()
            .filter(|node| is_due(node) || settings.has_bug(InjectedBug::VotesMoveAtOnce))
            .collect()
    }

    /// The operation that ends the sessions and bound entries of a host, if one has been down for
    /// long enough.
    pub(crate) fn due_release(
        &self,
        state: &ClusterState,
        settings: &Settings,
    ) -> Option<ControlOperation> {
        let timing = timing(state, settings);
        let limit = if settings.has_bug(InjectedBug::TiesEndAtOnce) {
            Duration::ZERO
        } else {
            timing.time_down(timing.release_after)
        };
        let (&node, &down_since) = state
            .down_hosts()
            .iter()
            .find(|(node, _)| self.has_reached(**node, limit))?;
        Some(ControlOperation::ReleaseTies { node, down_since })
    }

    /// The operation that forgets an ephemeral host, if one has been down for the time that its
    /// token names.
    pub(crate) fn due_forgetting(
        &self,
        state: &ReplicatedState,
        settings: &Settings,
        now: Timestamp,
    ) -> Option<ControlOperation> {
        let ephemeral = &state.admission.ephemeral;
        ephemeral.absences.iter().find_map(|(&key, &absence)| {
            let is_due = self.absences.get(&absence)? >= ephemeral.hosts.get(&key)?
                || settings.has_bug(InjectedBug::ForgottenTooEarly);
            let may_forget = is_due
                && state
                    .admission
                    .released_host(&key, &state.cluster_state, now)
                    .is_some();
            may_forget.then_some(ControlOperation::ForgetHost { key, absence })
        })
    }

    /// The operation that removes a member that is cut off and is not expected back: an ephemeral
    /// host after the time that its token names, or a voter that a recovery has given up.
    pub(crate) fn due_removal(&self, replicated: &ReplicatedState) -> Option<ControlOperation> {
        let state = &replicated.cluster_state;
        let has_expired = |node: NodeId| {
            let forget_after = state
                .member(node)
                .and_then(|member| replicated.admission.ephemeral.hosts.get(&member.key));
            forget_after.is_some_and(|limit| self.has_reached(node, *limit))
        };
        let is_given_up = |node: NodeId| {
            state.is_lost_voter(node)
                && state
                    .regions()
                    .values()
                    .all(|region| !region.has_member(node))
        };
        let node = state
            .failed()
            .find(|&node| state.is_cut_off(node) && (has_expired(node) || is_given_up(node)))?;
        Some(ControlOperation::Leave {
            node,
            reason: LeaveReason::Failed {
                reporters: Vec::new(),
            },
        })
    }

    fn has_reached(&self, node: NodeId, limit: Duration) -> bool {
        self.hosts
            .get(&node)
            .is_some_and(|downtime| *downtime >= limit)
    }
}

fn timing(state: &ClusterState, settings: &Settings) -> Timing {
    state.timing().unwrap_or_else(|| Timing::of(settings))
}
