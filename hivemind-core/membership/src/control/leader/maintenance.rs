//! Proposes to compact the event log, to end restarts that took too long, and to end expired
//! credentials and the ties of hosts that stay down. It also forgets ephemeral hosts, and takes
//! the cluster through the [gate].

use hivemind_types::ids::{Index, NodeId, ProposalId};
use hivemind_types::wire::control_operation::ControlOperation;

use super::gate;
use crate::context::Context;
use crate::control::ControlGroup;
use crate::control::health::downtimes::Downtimes;

/// The pending proposals, so that none is made twice.
#[derive(Debug, Default)]
pub(super) struct Maintenance {
    compaction: Option<ProposalId>,
    overdue_restart: Option<ProposalId>,
    expired_credential: Option<ProposalId>,
    released_ties: Option<ProposalId>,
    forgotten_host: Option<ProposalId>,
    removed_host: Option<ProposalId>,
    /// The last proposal of the current step of the gate.
    gate: Option<ProposalId>,
}

impl Maintenance {
    /// The proposals that are due.
    pub(super) fn due_proposals(
        &mut self,
        downtimes: &Downtimes,
        group: &mut ControlGroup,
        ctx: &Context<'_>,
    ) -> Vec<(ProposalId, ControlOperation)> {
        let tasks = [
            (&mut self.compaction, compact_events(group, ctx)),
            (&mut self.overdue_restart, expire_restart(group, ctx)),
            (&mut self.expired_credential, expire_credential(group, ctx)),
            (
                &mut self.released_ties,
                group
                    .state()
                    .and_then(|state| downtimes.due_release(&state.cluster_state, ctx.settings)),
            ),
            (
                &mut self.forgotten_host,
                group.state().and_then(|state| {
                    downtimes.due_forgetting(state, ctx.settings, group.log_time(ctx))
                }),
            ),
            (
                &mut self.removed_host,
                group.state().and_then(|state| downtimes.due_removal(state)),
            ),
        ];
        let mut due = Vec::new();
        for (proposed, command) in tasks {
            if let Some(command) = command
                && !proposed.is_some_and(|id| group.is_pending(id))
            {
                let id = group.next_internal_id(ctx);
                *proposed = Some(id);
                due.push((id, command));
            }
        }
        if !self.gate.is_some_and(|id| group.is_pending(id)) {
            for command in step_of_gate(group, ctx).unwrap_or_default() {
                let id = group.next_internal_id(ctx);
                self.gate = Some(id);
                due.push((id, command));
            }
        }
        due
    }
}

fn step_of_gate(group: &ControlGroup, ctx: &Context<'_>) -> Option<Vec<ControlOperation>> {
    if !gate::is_due(group.node(), &group.state()?.cluster_state) {
        return None;
    }
    Some(gate::next_step(&group.log_tail().final_state(ctx.keys)?))
}

/// Drops the older half of the events if there are too many.
fn compact_events(group: &ControlGroup, ctx: &Context<'_>) -> Option<ControlOperation> {
    let cluster_state = &group.state()?.cluster_state;
    let keep = ctx.settings.control.compact_after_events.max(2);
    let last = cluster_state.position().index.0;
    (last + 1 - cluster_state.floor().0 > keep).then(|| ControlOperation::AdvanceEpoch {
        floor: Index(last + 1 - keep / 2),
    })
}

/// Ends an overdue restart. From that event on, every node considers the member failed.
fn expire_restart(group: &ControlGroup, ctx: &Context<'_>) -> Option<ControlOperation> {
    let time = group.log_time(ctx);
    let cluster_state = &group.state()?.cluster_state;
    let is_over = |node: &&NodeId| {
        cluster_state
            .restarting_until(**node)
            .is_some_and(|until| until <= time)
    };
    cluster_state
        .restarting()
        .keys()
        .find(is_over)
        .map(|&node| ControlOperation::ExpireRestart { node })
}

/// Writes the end of a TTL or overlap to the log. From that event on, it does not depend on
/// the clock of a node.
fn expire_credential(group: &ControlGroup, ctx: &Context<'_>) -> Option<ControlOperation> {
    let id = group
        .state()?
        .cluster_state
        .credential_table()
        .first_with_due_end(group.log_time(ctx))?;
    Some(ControlOperation::ExpireCredential { id })
}
