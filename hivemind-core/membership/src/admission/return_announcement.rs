//! Announces to the cluster that this node is back after a restart, and which addresses it has now.

use hivemind_types::time::Time;
use hivemind_types::wire::control_operation::ControlOperation;

use super::own_membership::OwnMembership;
use crate::context::Context;

/// The progress of the announcement that this node is back.
#[derive(Debug, Default)]
pub struct ReturnAnnouncement {
    /// When it was last proposed. `None` once the cluster state includes all of it.
    proposed_at: Option<Time>,
    /// This process has announced its next restart, and must not report that one as finished.
    pub next_restart_announced: bool,
}

impl ReturnAnnouncement {
    /// Returns the commands that announce everything that the cluster state does not yet say about
    /// this node.
    pub fn start(&mut self, own: &OwnMembership<'_>, ctx: &Context<'_>) -> Vec<ControlOperation> {
        self.proposed_at = Some(ctx.now.time);
        self.missing_commands(own, ctx)
    }

    /// Returns the commands to propose again, because a proposal may be lost. `is_pending`: this
    /// node still waits for the outcome of the last ones.
    ///
    /// Also starts a new announcement if something is missing although nothing was pending. This
    /// happens if a restart that was announced before this start is committed only now, for example
    /// after the whole cluster was stopped, or if a process on a copy of the data directory
    /// announced its own addresses.
    ///
    /// `is_pending`: the node still waits for the outcome of the last commands.
    pub fn repeat(
        &mut self,
        is_pending: bool,
        own: &OwnMembership<'_>,
        ctx: &Context<'_>,
    ) -> Vec<ControlOperation> {
        let missing = self.missing_commands(own, ctx);
        let timeout = ctx.settings.raft.proposal_timeout;
        match self.proposed_at {
            Some(_) if missing.is_empty() => self.proposed_at = None,
            Some(proposed_at) if is_pending && ctx.now.time.since(proposed_at) < timeout => {}
            None if missing.is_empty() => {}
            Some(_) | None => {
                self.proposed_at = Some(ctx.now.time);
                return missing;
            }
        }
        Vec::new()
    }

    fn missing_commands(
        &self,
        own: &OwnMembership<'_>,
        ctx: &Context<'_>,
    ) -> Vec<ControlOperation> {
        let Some(cluster_state) = own.cluster_state else {
            return Vec::new();
        };
        let node = ctx.node;
        let mut commands = Vec::new();
        if cluster_state.restarting().contains_key(&node) && !self.next_restart_announced {
            commands.push(ControlOperation::FinishRestart { node });
        }
        let Some(member) = cluster_state.member(node) else {
            return commands;
        };
        // A node that has moved behind NAT gives up its vote first.
        let may_vote = member.voter_eligible || cluster_state.raft_members().contains_key(&node);
        let addresses = own.declared_addresses(ctx);
        let must_keep_addresses = may_vote && addresses.is_empty();
        if member.addresses != addresses && !must_keep_addresses {
            let seq = u64::from(ctx.boot.count()).max(member.address_seq + 1);
            commands.push(ControlOperation::UpdateAddresses {
                node,
                seq,
                addresses: addresses.to_vec(),
            });
        }
        commands
    }
}
