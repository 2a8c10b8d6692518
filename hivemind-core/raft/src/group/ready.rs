//! Processes the work that raft-rs requests: sends messages, persists writes and applies committed
//! entries.

use hivemind_types::ids::ProposalId;
use hivemind_types::time::Time;

use crate::apply::ApplyResult;
use crate::raft_node::Ready;
use crate::{Backlog, Environment as _, GroupOutput, RaftGroup, StateMachine};

impl<S: StateMachine> RaftGroup<S> {
    pub(super) fn handle_ready(&mut self, ready: Ready, ctx: &mut S::Context<'_>) {
        self.core.send_raft_messages(ready.messages, ctx);
        if let Some((number, writes)) = ready.persist {
            self.core.persist(number, writes);
        }
        // raft-rs already has the configuration of the snapshot, so no earlier entry may change it.
        if ready.has_snapshot {
            self.backlog.entries.clear();
            self.backlog.shortcut = None;
        }
        self.backlog.entries.extend(ready.committed);
    }

    pub(super) fn apply_committed(&mut self, ctx: &mut S::Context<'_>) {
        let mut result = ApplyResult {
            commands: Vec::new(),
            events: Vec::new(),
            outcomes: Vec::new(),
        };
        self.progress_at = ctx.now().time;
        if let Some((state, index)) = self.apply_handler().take_shortcut(&mut result, ctx) {
            self.install_snapshot(state, index, ctx.now().time);
            self.snapshots.outdate_snapshot(&mut self.core);
        }
        let unknown = self.apply_handler().apply_backlog(&mut result, ctx);
        self.core.outputs.push_back(GroupOutput::Applied {
            commands: result.commands,
            events: result.events,
        });
        for (id, outcome) in result.outcomes {
            let was_awaited = self.pending.proposals.remove(&id).is_some();
            if (id.node == self.core.node && was_awaited)
                || (id.node != self.core.node && self.core.raft.is_leader())
            {
                self.send_outcome(id, outcome, ctx);
            }
        }
        self.core.update_membership();
        if let Some(data) = unknown {
            self.core.stop(data);
        }
    }

    /// Replaces the state with a snapshot from the leader. The snapshot, or the log up to its
    /// index, is already durable.
    pub(super) fn install_snapshot(&mut self, state: S, index: u64, now: Time) {
        debug_assert!(
            index >= self.core.raft.applied_index(),
            "a snapshot never sets the state back"
        );
        self.core.clock.on_state_changed(
            self.core
                .state
                .as_ref()
                .map(S::log_time)
                .unwrap_or_default(),
            state.log_time(),
            now,
        );
        self.core.raft.set_applied_index(index);
        let later_entries = std::mem::take(&mut self.backlog.entries);
        self.backlog = Backlog::new(index);
        self.backlog.entries = later_entries;
        self.snapshots.discard_coming_snapshot();
        self.comparison
            .on_snapshot(self.core.raft.last_index().max(index));
        self.core.outputs.push_back(GroupOutput::SnapshotInstalled);
        let decided: Vec<(ProposalId, S::Outcome)> = self
            .pending
            .proposals
            .keys()
            .filter_map(|id| Some((*id, state.known_outcome(*id, None)?)))
            .collect();
        self.snapshot_handler().set_state(state);
        for (id, outcome) in decided {
            self.pending.proposals.remove(&id);
            if id.node == self.core.node {
                self.core
                    .outputs
                    .push_back(GroupOutput::Outcome { id, outcome });
            }
        }
        self.core.update_membership();
    }
}
