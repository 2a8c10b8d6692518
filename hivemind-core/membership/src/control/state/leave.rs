//! Decides the command that ends a membership.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::{Event, EventDetail, LeaveReason, LogEvent};
use hivemind_types::wire::member_info::MemberInfo;

use super::admission::AdmissionState;
use super::neighborhoods::site_of;
use super::{DecidedEvent, Decision, DetailedDecision, ReplicatedState, invalid};

/// The maximum number of reporters in the reason of a leave.
pub(in crate::control) const MAX_REPORTERS: usize = 64;

/// The maximum number of dormant members. Each node has their marks, and their neighbors probe
/// them.
const MAX_DORMANT: usize = 1_024;

/// How many of the latest events are searched for the last restart of a failed member. They are
/// part of the replicated state, so all voters find the same.
const MAX_SEARCHED_EVENTS: usize = 100;
/// A member whose restart is overdue is removed within this time if it has not returned.
const MAX_REMOVAL_MS: u64 = 60_000;

/// Validates the reason of a leave without regard to the state.
pub(in crate::control) fn validate_reason(reason: &LeaveReason) -> Result<(), Refusal> {
    match reason {
        LeaveReason::Failed { reporters } if reporters.len() > MAX_REPORTERS => invalid(format!(
            "the reason names {} reporters, more than {MAX_REPORTERS}",
            reporters.len()
        )),
        LeaveReason::Failed { .. } | LeaveReason::Requested | LeaveReason::Evicted => Ok(()),
    }
}

/// Whether a failure leaves a member [dormant](ClusterState::is_dormant). Only the voters can
/// assign a new id, and its site may be partitioned when it returns. Ephemeral hosts, and voters
/// that a recovery has given up, are not expected back.
pub(super) fn keeps_id(node: NodeId, state: &ClusterState, admission: &AdmissionState) -> bool {
    let Some(member) = state.member(node) else {
        return false;
    };
    let is_expected_back = !admission.ephemeral.has_host(&member.key) && !state.is_lost_voter(node);
    state.has_rules_of_0_1_3() && site_of(member, state).is_some() && is_expected_back
}

impl ReplicatedState {
    /// Marks a member that [keeps its id](keeps_id) as failed.
    pub(super) fn make_dormant(&mut self, node: NodeId, reporters: &[NodeId]) -> DetailedDecision {
        let key = self.cluster_state.require_member(node)?.key;
        if self.cluster_state.is_restarting(node, self.log_time) {
            return Err(Refusal::Restarting { node });
        }
        if self.cluster_state.has_failed(node) && !self.cluster_state.is_cut_off(node) {
            return Ok(None);
        }
        self.admission
            .enrolled_keys
            .set_last_seen(&key, self.stopped_at(node, &key));
        Ok(Some(DecidedEvent::new(
            Event::RestartOverdue { node },
            EventDetail::Dormant {
                reporters: reporters.to_vec(),
            },
        )))
    }

    /// Ends the membership of the chosen dormant members. They stay known as hosts that are down.
    pub(super) fn remove_dormant(
        &mut self,
        is_chosen: impl Fn(&MemberInfo) -> bool,
    ) -> Vec<LogEvent> {
        let chosen: Vec<NodeId> = self
            .dormant()
            .filter(|member| is_chosen(member))
            .map(|member| member.node)
            .collect();
        let mut logged = Vec::new();
        for node in chosen {
            let listed = self.cluster_state.replacements_in_lists(node, None);
            logged.extend(self.commit(Event::Left {
                node,
                reason: LeaveReason::Failed {
                    reporters: Vec::new(),
                },
                listed,
            }));
        }
        logged
    }

    /// Removes the member that has been down for the longest time, if too many are dormant.
    pub(super) fn limit_dormant(&mut self) -> Vec<LogEvent> {
        if self.dormant().count() <= MAX_DORMANT {
            return Vec::new();
        }
        let down_since = |node: &NodeId| {
            self.cluster_state
                .absent_by_id()
                .get(node)
                .map(|host| host.since)
        };
        let oldest = self
            .dormant()
            .map(|member| member.node)
            .min_by_key(down_since);
        self.remove_dormant(|member| Some(member.node) == oldest)
    }

    fn dormant(&self) -> impl Iterator<Item = &MemberInfo> {
        let state = &self.cluster_state;
        state
            .failed()
            .filter(|node| state.is_dormant(*node))
            .filter_map(|node| state.member(node))
            .map(|member| &**member)
    }

    pub(super) fn leave(&mut self, node: NodeId, reason: &LeaveReason) -> Decision {
        if *reason == LeaveReason::Requested
            && let Some(event) = self.forget_absent_host(node)
        {
            return Ok(Some(event));
        }
        let key = self.cluster_state.require_member(node)?.key;
        if self.cluster_state.raft_members().contains_key(&node) {
            return Err(Refusal::StillVoter { node });
        }
        match reason {
            LeaveReason::Failed { .. } => {
                validate_reason(reason)?;
                if self.cluster_state.is_restarting(node, self.log_time) {
                    return Err(Refusal::Restarting { node });
                }
                self.admission
                    .enrolled_keys
                    .set_last_seen(&key, self.stopped_at(node, &key));
                self.admission.ephemeral.begin_absence(key);
            }
            LeaveReason::Requested => {
                self.admission.forget_key(&key, &self.cluster_state);
                self.voters.forget(&key);
            }
            LeaveReason::Evicted => {
                self.admission.revoke_key(key, &self.cluster_state)?;
                self.voters.forget(&key);
            }
        }
        Ok(Some(Event::Left {
            node,
            reason: reason.clone(),
            listed: self.cluster_state.replacements_in_lists(node, None),
        }))
    }

    /// Forgets a host that was removed as failed, and is not enrolled. It may join again, as if it
    /// had left.
    fn forget_absent_host(&mut self, node: NodeId) -> Option<Event> {
        let host = self.cluster_state.host(node)?;
        if self.cluster_state.is_member(node)
            || self.admission.enrolled_keys.get(&host.key).is_some()
        {
            return None;
        }
        self.admission.forget_key(&host.key, &self.cluster_state);
        self.voters.forget(&host.key);
        Some(Event::AbsentHostEvicted {
            key: host.key,
            name: host.name.clone(),
        })
    }

    /// When a failed member stopped: now, or when it announced a restart from which it did not
    /// return, or before the last recovery if it did not follow.
    fn stopped_at(&self, node: NodeId, key: &PublicKey) -> Timestamp {
        let has_failed = self.cluster_state.has_failed(node);
        let mut failed_at = None;
        // The recovery has stored when these were last seen.
        let before_recovery = self
            .admission
            .enrolled_keys
            .get(key)
            .map(|enrolled| enrolled.last_seen);
        if self.cluster_state.is_lost_voter(node) {
            return before_recovery.unwrap_or(self.log_time);
        }
        let mut is_overdue = false;
        for logged in self.tail.newest_first().take(MAX_SEARCHED_EVENTS) {
            match logged.event() {
                Ok(Event::Restarting { node: of, .. }) if of == node => return logged.time(),
                Ok(Event::Restarted { node: of }) if of == node => break,
                // A voter that failed long ago, and could not leave.
                Ok(Event::RestartOverdue { node: of }) if of == node && has_failed => {
                    failed_at = Some(logged.time())
                }
                // The member returned late, and failed again.
                Ok(Event::RestartOverdue { node: of })
                    if of == node
                        && self.log_time.0.saturating_sub(logged.time().0) > MAX_REMOVAL_MS =>
                {
                    break;
                }
                Ok(Event::RestartOverdue { node: of }) if of == node => is_overdue = true,
                _ => {}
            }
        }
        // The event `Restarting` of a member that did not follow is older than the log.
        let did_not_follow = is_overdue && self.cluster_state.recovery().is_some();
        if did_not_follow {
            return failed_at.or(before_recovery).unwrap_or(self.log_time);
        }
        failed_at.unwrap_or(self.log_time)
    }
}
