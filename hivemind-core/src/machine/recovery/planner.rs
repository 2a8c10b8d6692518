//! Decides whether this voter may continue the cluster alone, and with which data. Changes nothing:
//! `generations.rs` carries the plan out.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_membership::context::Context;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::{Identity, RecoveredRaftLog};
use imbl::OrdSet;

use crate::cluster_state::ClusterState;
use crate::groups::Groups;
use crate::ids::{Epoch, GroupId, NodeId};
use crate::machine::interface::queries::voter_addresses;
use crate::machine::{Machine, RecoveryError};
use crate::regions::GLOBAL;
use crate::wire::recovery::{Recovery, SignedRecovery};

impl Machine {
    pub(crate) fn recovery_planner(&mut self) -> RecoveryPlanner<'_> {
        RecoveryPlanner {
            lacks_only_global: self.lacks_only_global(),
            hears_other_voter: self
                .condition_monitor
                .hears_other_voter(&self.settings.control, self.now.time),
            ctx: context!(self),
            identity: self.identity.as_ref(),
            addresses: &self.profile.addresses,
            state: self.event_log.as_ref().map(EventLog::cluster_state),
            control: self.control.as_deref(),
            groups: &self.groups,
            unreachable: self.membership.unreachable(),
        }
    }
}

/// What a voter knows of the cluster that it would continue.
pub(crate) struct RecoveryPlanner<'a> {
    /// See [`Machine::lacks_only_global`].
    lacks_only_global: bool,
    /// Whether heartbeats of the control plane's leader arrive.
    hears_other_voter: bool,
    ctx: Context<'a>,
    identity: Option<&'a Identity>,
    addresses: &'a [SocketAddr],
    state: Option<&'a ClusterState>,
    control: Option<&'a ControlPlane>,
    groups: &'a Groups,
    /// The neighbors that this node cannot reach.
    unreachable: &'a OrdSet<NodeId>,
}

impl RecoveryPlanner<'_> {
    /// What an operator signs so that this node continues the cluster alone.
    pub(crate) fn plan(
        &self,
        last_generation: u16,
        number: u32,
    ) -> Result<Recovery, RecoveryError> {
        let Some((control, identity)) = self.control.zip(self.identity) else {
            return Err(RecoveryError::NotAVoter);
        };
        let cluster = identity.cluster;
        let generation = identity.epoch.generation.max(last_generation);
        let ctx = &self.ctx;
        let state = self.state;
        // A former voter still has data, but newer changes are missing in it.
        if !state.is_some_and(|state| state.raft_members().contains_key(&identity.node)) {
            return Err(RecoveryError::NotAVoter);
        }
        let (last, time) = control
            .last_recoverable_event(ctx)
            .ok_or(RecoveryError::NotAVoter)?;
        let has_majority = control.hears_majority(ctx) || self.hears_other_voter;
        // A recovery would split a cluster that still works.
        if has_majority && !self.lacks_only_global {
            return Err(RecoveryError::HasMajority);
        }
        let epoch = Epoch::of_recovery(
            generation.checked_add(1).ok_or(RecoveryError::Outdated)?,
            number,
            &self.ctx.keys.public(),
        );
        let kept_until = self
            .groups
            .contents()
            .recoverable_times(ctx)
            .chain([(GroupId::CONTROL, time)])
            .collect();
        let voter = self.ctx.keys.public();
        let addresses = self.addresses.to_vec();
        let voters = state.into_iter().flat_map(voter_addresses);
        let lost_voters = voters.filter(|(key, _)| *key != voter).collect();
        Ok(Recovery {
            cluster,
            epoch,
            last,
            kept_until,
            voter,
            addresses,
            lost_voters,
            new_ca: None,
        })
    }

    /// The log with which the control plane begins the generation of a signed plan.
    ///
    /// # Errors
    /// The plan is not this node's current one, the signature is wrong, or data would be lost.
    pub(super) fn log_as_sole_voter(
        &self,
        signed: SignedRecovery,
    ) -> Result<RecoveredRaftLog, RecoveryError> {
        let epoch = signed.recovery.epoch;
        // The operator has agreed to lose only what the plan says, and this node may have
        // changed since.
        if self.plan(epoch.generation.saturating_sub(1), epoch.recovery_number())?
            != signed.recovery
        {
            return Err(RecoveryError::Outdated);
        }
        let key = self.state.and_then(ClusterState::recovery_key);
        if signed.signature.is_some()
            && !key.is_some_and(|key| signed.is_signed_by(&key, self.ctx.keys))
        {
            return Err(RecoveryError::WrongKey);
        }
        // The new generation would lack the records of `global`.
        if self
            .groups
            .contents()
            .entry_panic(GLOBAL, self.ctx.keys)
            .is_some()
        {
            return Err(RecoveryError::GlobalHasStopped);
        }
        if self
            .groups
            .contents()
            .stopped_fixed_group(self.ctx.keys)
            .is_some()
        {
            return Err(RecoveryError::StateMachineHasStopped);
        }
        let control = self.control.ok_or(RecoveryError::NotAVoter)?;
        control
            .log_as_sole_voter(signed, &self.absent_members(), &self.ctx)
            .ok_or(RecoveryError::NotAVoter)
    }

    /// The members that do not respond to this node. Empty if most do not, because the fault may be
    /// on this side.
    fn absent_members(&self) -> BTreeSet<NodeId> {
        let Some(state) = self.state else {
            return BTreeSet::new();
        };
        let is_lost = |node: &NodeId| state.is_voter(*node);
        let absent: BTreeSet<NodeId> = self
            .unreachable
            .iter()
            .copied()
            .filter(|node| !is_lost(node))
            .collect();
        let others = state.members().keys().filter(|node| !is_lost(node)).count();
        if absent.len() * 2 < others {
            absent
        } else {
            BTreeSet::new()
        }
    }
}
