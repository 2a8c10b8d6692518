//! Starts the installed Raft groups in a cluster of version 96024b3, which had none. See
//! [`hivemind_membership::control::replay`].

use std::collections::BTreeSet;

use hivemind_membership::context::Context;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::control::replay::Founders;
use hivemind_membership::storage::Identity;

use crate::copies::RegionCopies;
use crate::groups::{Groups, RegionPart};
use crate::ids::GroupId;
use crate::machine::Machine;
use crate::wire::control_operation::ControlOperation;

impl Machine {
    pub(crate) fn founded_groups(&mut self) -> FoundedGroups<'_> {
        FoundedGroups {
            ctx: context!(self),
            raft_seed: self.raft_seed,
            identity: self.identity.as_ref(),
            control: self.control.as_deref(),
            copies: &self.copies,
            groups: &mut self.groups,
            awaits_founders: &mut self.awaits_founders,
        }
    }
}

/// The installed groups, with the logs that show whether this node has ever had a part in them.
pub(crate) struct FoundedGroups<'a> {
    ctx: Context<'a>,
    raft_seed: u64,
    identity: Option<&'a Identity>,
    control: Option<&'a ControlPlane>,
    copies: &'a RegionCopies,
    groups: &'a mut Groups,
    awaits_founders: &'a mut bool,
}

impl FoundedGroups<'_> {
    /// Whether this node comes from the old version, and has never had a part in an installed
    /// group. Its replicas must not run before the founders are known: a founder starts with a new
    /// log, and would forget its votes.
    pub(crate) fn comes_from_old_version(&self) -> bool {
        self.has_only_control_log()
            && self.control.is_some_and(|control| {
                control.founders().is_some()
                    && control
                        .cluster_state()
                        .is_some_and(|state| state.recovery().is_none())
            })
    }

    fn has_only_control_log(&self) -> bool {
        let is_installed =
            |group: &GroupId| *group != GroupId::CONTROL && !group.is_created_region();
        let logs = self
            .identity
            .iter()
            .flat_map(|identity| &identity.raft_groups);
        !logs.chain(self.copies.waiting_groups()).any(is_installed)
    }

    /// Starts the installed groups when the founders are known. Until then, returns an operation
    /// that makes the control plane decide on them.
    pub(crate) fn start_missing(&mut self, is_proposal_pending: bool) -> Option<ControlOperation> {
        let node = self.ctx.node;
        let control = self
            .control
            .filter(|control| control.is_voter_or_learner())?;
        // The founders may be lost before they have started. The voter that continues the cluster
        // then is their only founder.
        let is_alone = control
            .cluster_state()
            .is_some_and(|state| state.recovery().is_some() && state.voters().eq([node]));
        // The groups already run, or continue from logs of their own.
        if !(*self.awaits_founders || is_alone) || !self.has_only_control_log() {
            return None;
        }
        let founders = match control.founders() {
            Some(Founders::Undecided) if is_proposal_pending => return None,
            // Any command decides. This one has no other effect.
            Some(Founders::Undecided) => {
                return Some(ControlOperation::FinishRestart { node });
            }
            Some(Founders::Decided(_)) if is_alone => [node].into(),
            Some(Founders::Decided(founders)) => founders,
            None if is_alone => return None,
            None => BTreeSet::new(),
        };
        *self.awaits_founders = false;
        // After a recovery, a group without data runs as a learner.
        let is_missing = |group: &GroupId| {
            !group.is_created_region() && self.groups.overview().is_started(*group) == is_alone
        };
        let statuses = self
            .groups
            .overview()
            .statuses()
            .filter(|status| status.applied.is_none() && status.error.is_none());
        let missing: Vec<GroupId> = statuses
            .map(|status| status.group)
            .filter(is_missing)
            .collect();
        for group in missing {
            let part = RegionPart {
                founders: founders.contains(&node).then(|| founders.clone()),
                log: None,
            };
            self.groups.regions_mut().start(
                group,
                (node, false),
                part,
                self.raft_seed,
                &mut self.ctx,
            );
        }
        None
    }
}
