//! Sends the messages of a group, and decides which received ones reach raft-rs.
//!
//! Raft tolerates the loss of any message, so dropping one is always safe. Accepting one is not:
//! its term can depose the leader.

use bytes::Bytes;
use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;

use crate::raft_node::{StepResult, message_validation};
use crate::{
    Channel, ComparisonMessage, Environment as _, GroupMessage, GroupOutput, LogLoss, RaftGroup,
    StateMachine,
};

impl<S: StateMachine> RaftGroup<S> {
    /// Lets the leader defer messages for a follower. For the rest of the term, the owner must call
    /// [`RaftGroup::note_reader`] for it.
    pub fn track_readers(&mut self, node: NodeId) {
        self.core.raft.rounds.track_readers(node);
    }

    /// The next entries concern a reader of this follower. It gets them at once, together with what
    /// was deferred.
    pub fn expect_reader(&mut self, node: NodeId) {
        self.core.raft.rounds.on_reader(node);
    }

    /// Remembers from which node a request arrived.
    pub fn record_forwarder(&mut self, of: NodeId, from: NodeId) {
        self.core.forwarders.record(of, from);
    }

    /// Handles a message of the group. The caller has verified the sender's identity.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub fn handle_message(
        &mut self,
        from: NodeId,
        message: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        match message {
            // This node may have forgotten a term, so it cannot tell a deposed leader from the
            // current one.
            GroupMessage::Raft(_) | GroupMessage::SnapshotChunk(_)
                if self.loss().is_some_and(LogLoss::is_unbounded) =>
            {
                Ok(())
            }
            GroupMessage::Raft(bytes) => self.handle_raft(from, &bytes, ctx),
            GroupMessage::Forward(proposal) => self.handle_forward(from, proposal, ctx),
            GroupMessage::Outcome { id, outcome } => self.handle_outcome(from, id, outcome, ctx),
            GroupMessage::ReadIndex { id } => {
                self.read_handler().handle_read_index(from, id, None, ctx)
            }
            GroupMessage::ReadIndexResponse {
                id,
                index,
                raft_index,
            } => self
                .read_handler()
                .handle_read_index_response(from, id, index, raft_index, ctx),
            GroupMessage::SnapshotChunk(chunk) => self
                .transfer_handler()
                .handle_snapshot_chunk(from, &chunk, ctx),
            GroupMessage::SnapshotChunkRequest(request) => self
                .transfer_handler()
                .handle_snapshot_chunk_request(from, request, ctx),
            GroupMessage::NotInGroup { raft_index } => self.handle_not_in_group(from, raft_index),
            GroupMessage::Query { .. } | GroupMessage::Answer { .. } => {
                Err("a query to a Raft group that answers none")
            }
        }
    }

    fn handle_raft(
        &mut self,
        from: NodeId,
        bytes: &Bytes,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        // A removed voter may still respond to nodes that do not know of its removal yet.
        if !(self.core.accepts_raft_from(from)
            || (self.core.raft.is_in_configuration(from) && message_validation::is_answer(bytes)))
        {
            // A former voter may respond to a request from before its removal. It is not at fault.
            if self.core.members.is_former(from) && message_validation::is_answer(bytes) {
                return Ok(());
            }
            return Err("a Raft message from a node that is not a voter or learner");
        }
        if !S::HAS_OBSERVED_MEMBERS
            && !self.core.raft.is_in_configuration(from)
            && message_validation::is_vote_request(bytes)
        {
            let raft_index = self.core.raft.applied_index();
            self.core.send(
                from,
                Channel::Ordered,
                GroupMessage::NotInGroup { raft_index },
                ctx,
            );
        }
        if self.core.members.is_removed {
            self.core
                .raft
                .forget_leader("this node was removed from the group");
        }
        if self.backlog.is_log_full(&self.core, &self.snapshots)
            && message_validation::has_entries(bytes)
        {
            return Ok(());
        }
        match self.core.raft.step(from, bytes)? {
            StepResult::Handled => {
                self.core
                    .contacts
                    .record(from, self.core.raft.leader(), ctx.now().time)
            }
            StepResult::Ignored => {}
            StepResult::Read(message) => self
                .read_handler()
                .handle_read_message(from, message, ctx)?,
            StepResult::EntriesForgotten | StepResult::OtherHistory
                if ctx.settings().has_bug(InjectedBug::ForgetfulVoterStays) => {}
            StepResult::EntriesForgotten => {
                self.core.outputs.push_back(GroupOutput::EntriesForgotten)
            }
            StepResult::OtherHistory => self.core.outputs.push_back(GroupOutput::OtherHistory),
        }
        Ok(())
    }

    /// Handles the notice that this node is no longer a voter or learner. The leader sends no
    /// further entries to a removed node, so the node may not know that its removal is committed.
    fn handle_not_in_group(&mut self, from: NodeId, raft_index: u64) -> Result<(), &'static str> {
        if !self.core.accepts_raft_from(from) {
            return Err("a notice from a node that is not a voter or learner");
        }
        if self.core.state.is_some() && self.core.raft.applied_index() < raft_index {
            self.core.mark_removed();
        }
        Ok(())
    }

    /// Handles a lost connection. Raft sends unacknowledged messages again.
    pub fn handle_unreachable(&mut self, node: NodeId) {
        self.core.contacts.on_disconnected(node);
        self.core.raft.report_unreachable(node);
    }

    /// A follower has a reader. It gets what was deferred, and the next entries at once.
    pub fn note_reader(&mut self, node: NodeId, ctx: &mut S::Context<'_>) {
        self.core.note_reader(node, ctx)
    }

    /// Handles a message. The caller has checked that the sender of a
    /// [`ComparisonMessage::Request`] may send it.
    pub fn handle_comparison(
        &mut self,
        from: NodeId,
        message: ComparisonMessage,
        ctx: &mut S::Context<'_>,
    ) {
        self.comparison_handler()
            .handle_comparison(from, message, ctx)
    }
}
