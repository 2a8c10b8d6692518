//! Continues the cluster after it lost the majority of its voters.
//!
//! An operator begins a new *generation* on one of the remaining voters, which becomes the only
//! voter. Nodes drop all frames from another generation, so the lost voters cannot change anything
//! any more. A member of the new generation that gets a frame from the former generation informs
//! its sender. The sender follows if the recovery was signed with the cluster's recovery key, or if
//! its own operator says so. It discards the events that the new generation does not contain. If
//! two voters begin a generation with the same number, all follow the later one: the earlier one
//! may have been lost too, and return long afterwards.
//!
//! ```text
//! voter                                    other member
//! PlanRecovery, Recover                    frame of the former generation -> any node of the new one
//! write the new log of the control plane   <- NewGeneration
//! write those of the other Raft groups     check the signature, drop the Raft logs
//! member of the new generation             resync
//! ```

use hivemind_membership::admission::own_membership::can_postpone_recovery;
use hivemind_membership::context::{DropReason, Report};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::{
    Identity, RecoveredRaftLog, RecoveredVoter, Write, replace_log,
};

use super::recovery_notice::{notice_of_follower, notice_of_voter, voter_name};
use crate::ids::{GroupId, PublicKey, RequestId};
use crate::machine::effect_queue::AfterWrite;
use crate::machine::frames::peer_table::PeerTable;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{Machine, Phase, RecoveryError, Reply};
use crate::problem::Problem;
use crate::regions::GLOBAL;
use crate::wire::command::Outcome;
use crate::wire::recovery::{Recovery, SignedRecovery};

/// The maximum number of discarded changes of each Raft group to report.
const MAX_DISCARDED: usize = 1000;

impl Machine {
    /// Whether the control plane works, but this voter's replica of the region `global` has had no
    /// leader for long. Other voters may have lost theirs. Only a recovery of the cluster continues
    /// the region then.
    pub fn lacks_only_global(&self) -> bool {
        let settings = &self.settings.control;
        let now = self.now.time;
        let has_leader = self.control.as_ref().is_some_and(|control| {
            control.leader().is_some() && !control.is_cut_off(now, settings)
        });
        has_leader
            && self
                .groups
                .overview()
                .time_without_leader(GLOBAL, now)
                .is_some_and(|time| time >= settings.degraded_after)
    }

    /// Whether this node would leave a working cluster if it followed a recovery. A driver asks
    /// this before it passes the statement of an operator on as
    /// [`MachineInput::Recover`](crate::machine::MachineInput::Recover), unless the operator
    /// insists.
    pub fn would_leave_working_cluster(&self, recovery: &Recovery) -> bool {
        if recovery.voter == self.keys.public()
            || !is_next_generation(recovery, self.identity.as_ref())
        {
            return false;
        }
        // After its start, a node is not degraded for some seconds, even without any leader.
        let knows_leader = self
            .control
            .as_ref()
            .is_some_and(|control| control.leader().is_some());
        let has_heard_leader =
            knows_leader || self.condition_monitor.last_leader_contact().is_some();
        let hears_leader = has_heard_leader
            && self.phase == Phase::Member
            && !self.condition_monitor.condition().degraded;
        // The control plane keeps its leader if only `global` has lost its majority, and that needs
        // a recovery too.
        let mut lost = self
            .groups
            .failures()
            .lost(self.settings.control.degraded_after, self.now.time);
        let lacks_global = self.lacks_only_global()
            || lost.any(|(group, has_leader)| group == GLOBAL && !has_leader);
        hears_leader && !lacks_global
    }

    /// Begins a new generation on this voter, or follows the generation of another voter because
    /// the operator of this node says so.
    pub(crate) fn recover(&mut self, request: RequestId, signed: SignedRecovery) {
        let is_known = self.identity.as_ref().is_some_and(|identity| {
            identity.cluster == signed.recovery.cluster
                && identity.epoch.history() == signed.recovery.epoch.history()
        });
        // The operator may retry a command that has already taken effect.
        if is_known {
            return self.effects.reply(request, Reply::Recovered(Ok(())));
        }
        let started = if signed.recovery.voter == self.keys.public() {
            self.begin_generation(Some(request), signed)
        } else {
            self.follow_generation(&signed.recovery)
                .map(|()| self.effects.reply(request, Reply::Recovered(Ok(()))))
        };
        if let Err(error) = started {
            self.effects.reply(request, Reply::Recovered(Err(error)));
        }
    }

    /// `request` is `None` if no operator has asked for it.
    pub(super) fn begin_generation(
        &mut self,
        request: Option<RequestId>,
        signed: SignedRecovery,
    ) -> Result<(), RecoveryError> {
        let log = self.recovery_planner().log_as_sole_voter(signed)?;
        // From now on, this node must not write to the log of the former generation.
        self.control = None;
        self.effects.store(
            replace_log(GroupId::CONTROL, &log),
            AfterWrite::GenerationBegun {
                log: Box::new(log),
                request,
            },
            &mut self.out,
        );
        Ok(())
    }

    /// The new log of the control plane is durable. The node is the only voter from now on.
    pub(crate) fn complete_recovery(&mut self, log: &RecoveredRaftLog, request: Option<RequestId>) {
        self.phase = Phase::Starting;
        if !self.start_control_plane(log) {
            return;
        }
        self.continue_groups_alone();
        self.end_forwarded_joins();
        self.resume_as_voter();
        if let Some(request) = request {
            self.effects.reply(request, Reply::Recovered(Ok(())));
        }
    }

    /// If the control plane of this voter has begun a new generation, the other Raft groups
    /// continue with this voter alone too. The identity is written last, so that this is repeated
    /// after a crash in between.
    pub(crate) fn continue_groups_alone(&mut self) {
        let Some(epoch) = self
            .control
            .as_deref()
            .and_then(ControlPlane::cluster_state)
            .map(|state| state.epoch())
        else {
            return;
        };
        if self
            .identity
            .as_ref()
            .is_none_or(|identity| identity.epoch.generation >= epoch.generation)
        {
            return;
        }
        self.with_copies(|copies, host| copies.set_shared_logs_aside(host));
        let Some(identity) = &mut self.identity else {
            return;
        };
        let steps = epoch.generation - identity.epoch.generation;
        identity.epoch = epoch;
        identity.recovery_notice = Some(notice_of_voter(epoch, self.now.wall));
        let logs = self.groups.installed_mut().logs_as_sole_voter(
            epoch.generation,
            steps,
            &context!(self),
        );
        self.groups.installed_mut().stop();
        let mut writes: Vec<Write> = logs
            .iter()
            .flat_map(|(&group, log)| replace_log(group, log))
            .collect();
        if let Some(identity) = &mut self.identity {
            // The log of a state machine may wait for its application.
            let waits = |group: &GroupId| {
                group.is_fixed_group()
                    && self.copies.waiting_groups().any(|waiting| waiting == group)
            };
            identity
                .raft_groups
                .retain(|group| group.is_created_region() || waits(group));
            identity
                .raft_groups
                .extend(logs.keys().copied().chain([GroupId::CONTROL]));
            writes.push(Write::Identity(identity.clone()));
        }
        // No replica has the data during the write. If the node follows another recovery meanwhile,
        // it sets these logs aside.
        self.copies.keep_logs(logs);
        self.effects
            .store(writes, AfterWrite::GroupsContinueAlone, &mut self.out);
    }

    /// The new logs of the other Raft groups are durable.
    pub(crate) fn start_groups(&mut self) {
        let logs = self.copies.take_installed_logs(&self.groups);
        let former = logs.keys().copied().collect();
        let node = self.node();
        self.groups.installed_mut().recover(
            node,
            &logs,
            &former,
            self.raft_seed,
            &mut context!(self),
        );
        self.update_raft_members();
    }

    /// Another node says that a new generation has begun.
    ///
    /// # Errors
    /// [`DropReason::OtherCluster`].
    pub(crate) fn handle_new_generation(
        &mut self,
        peer: PublicKey,
        signed: SignedRecovery,
    ) -> Result<(), DropReason> {
        // A node that has never joined has no generation to leave.
        let Some(identity) = &self.identity else {
            return Ok(());
        };
        if signed.recovery.cluster != identity.cluster {
            return Err(DropReason::OtherCluster);
        }
        // Many nodes send this notice, so this node may already follow it, or a later one.
        if signed.recovery.epoch.history() <= identity.epoch.history() {
            return Ok(());
        }
        let known = self
            .event_log
            .as_ref()
            .and_then(|log| log.cluster_state().recovery_key());
        let key = known.or(identity.recovery_key);
        if key.is_some_and(|key| signed.is_signed_by(&key, &*self.keys)) {
            // If this node cannot follow now, the other nodes repeat their notice.
            let _later = self.follow_generation(&signed.recovery);
        } else {
            let host = recovered_host(&signed.recovery, self.event_log.as_ref());
            self.problems.on_unconfirmed_recovery(host, self.now.time);
            self.out
                .reports
                .push_back(Report::UnconfirmedRecovery { peer });
        }
        Ok(())
    }

    /// Leaves the former generation. The node keeps its id and its view until it has the state of
    /// the new one.
    fn follow_generation(&mut self, recovery: &Recovery) -> Result<(), RecoveryError> {
        if !is_next_generation(recovery, self.identity.as_ref()) {
            return Err(RecoveryError::Outdated);
        }
        // To follow drops the log of `global`, and a stopped replica has nothing to set aside.
        if self.groups.failures().has_stopped_with_log(GLOBAL) {
            return Err(RecoveryError::GlobalHasStopped);
        }
        if !self.with_copies(|copies, host| copies.set_fixed_copies_aside(host)) {
            return Err(RecoveryError::StateMachineHasStopped);
        }
        let (discarded, notice) = self.discard_changes(recovery);
        self.out.reports.push_back(Report::NewGeneration {
            generation: recovery.epoch.generation,
            discarded,
            new_ca: recovery.new_ca.clone(),
        });
        let control = self.control_copy();
        self.with_copies(|copies, host| copies.set_copies_aside_for(recovery, control, host));
        self.groups.installed_mut().stop();
        self.control = None;
        self.effects.cancel_raft_starts();
        self.copies.on_new_generation();
        let epoch = recovery.epoch;
        let voter = RecoveredVoter {
            key: recovery.voter,
            address: recovery.addresses.first().copied(),
        };
        let change = |identity: &mut Identity| {
            identity.recovered_by = Some(Box::new(voter));
            identity.epoch = epoch;
            identity
                .raft_groups
                .retain(|group| group.is_created_region());
            identity.recovery_notice = notice;
        };
        // Votes and entries of the former generation mean nothing in the new one, except in
        // regions, which have voters of their own.
        let drop_logs = self.copies.drop_raft_logs(true);
        self.identity_file()
            .write(change, vec![drop_logs], AfterWrite::Nothing);
        self.problems.on_new_generation();
        self.forks.on_new_generation();
        self.end_forwarded_joins();
        self.membership.reset();
        self.condition_monitor.start_generation(self.now.time);
        // Ids may belong to other nodes now.
        self.peers = PeerTable::default();
        self.admission.follow_generation(voter);
        let has_id = !self.stored_node().is_none();
        self.enter_phase(if has_id {
            Phase::Resyncing
        } else {
            Phase::Joining
        });
        Ok(())
    }

    /// Lets a host of a ship roll back to its former generation if its link has failed before the
    /// new state arrived. Its site must work meanwhile. It follows again at the next notice.
    pub(crate) fn postpone_recovery_if_cut_off(&mut self) {
        let Some((identity, log)) = self.identity.as_ref().zip(self.event_log.as_ref()) else {
            return;
        };
        if can_postpone_recovery(identity, log.cluster_state())
            && self.admission.is_unanswered(self.phase, &context!(self))
        {
            let epoch = log.cluster_state().epoch();
            self.identity_file()
                .update(|identity| identity.epoch = epoch);
        }
    }

    /// Gives up the joins that this node proposed for others in the former generation. A joiner
    /// that was removed there may still be a member of the new one. It continues as that member,
    /// and would stop when its join arrives, as if a copy had joined.
    fn end_forwarded_joins(&mut self) {
        for proposal in self
            .requests
            .take_proposals(|tag| matches!(tag.origin, ProposalOrigin::Joiner { .. }))
        {
            self.deliver_outcome(proposal.tag.origin, Outcome::OutcomeUnknown);
        }
    }

    /// Describes everything that this node knows and the new generation does not contain, and what
    /// operators should know about it.
    fn discard_changes(&mut self, recovery: &Recovery) -> (Vec<String>, Option<Problem>) {
        let log = self.event_log.as_ref();
        let mut discarded = self
            .operator_changes
            .discard_after(recovery.last, log, &mut self.out);
        let time = recovery
            .kept_until
            .get(&GroupId::CONTROL)
            .copied()
            .unwrap_or_default();
        let tokens = self
            .control
            .iter()
            .flat_map(|control| control.tokens_after(time));
        discarded.extend(tokens.map(|label| format!("the join token `{label}` was created")));
        discarded.extend(self.groups.contents().changes_after(
            &recovery.kept_until,
            MAX_DISCARDED,
            &*self.keys,
        ));
        let notice = notice_of_follower(
            &recovered_host(recovery, log),
            recovery.epoch,
            &discarded,
            self.now.wall,
        );
        (discarded, notice)
    }
}

fn is_next_generation(recovery: &Recovery, identity: Option<&Identity>) -> bool {
    identity.is_some_and(|identity| {
        recovery.cluster == identity.cluster && recovery.epoch.history() > identity.epoch.history()
    })
}

/// The host that continues the cluster.
fn recovered_host(recovery: &Recovery, log: Option<&EventLog>) -> String {
    let state = log.map(EventLog::cluster_state);
    let name = state
        .and_then(|state| state.member_by_key(&recovery.voter))
        .map(|member| &member.name);
    voter_name(name, recovery.addresses.first())
}
