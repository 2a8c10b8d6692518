//! Sends the messages of a group, and decides which received ones reach raft-rs.
//!
//! Raft tolerates the loss of any message, so dropping one is always safe. Accepting one is not:
//! its term can depose the leader.

use bytes::Bytes;

use super::raft_node::StepResult;
use super::{GroupOutput, LogLoss, RaftGroup, StateMachine, message_validation};
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::{GroupId, NodeId, ProposalId};
use crate::injected_bug::InjectedBug;
use crate::message::GroupMessage;
use crate::node_message::{NodeMessage, PeerMessage};

impl<S: StateMachine> RaftGroup<S> {
    /// Sends a message to the same group on another node.
    pub(super) fn send(
        &self,
        to: NodeId,
        channel: Channel,
        message: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut Context<'_>,
    ) {
        let (channel, message) = S::wrap(self.id, channel, message);
        ctx.transmit(to, channel, message);
    }

    /// Sends the entries and the commit that the leader has deferred for the selected followers.
    pub(super) fn send_deferred(
        &mut self,
        is_selected: impl Fn(NodeId) -> bool,
        ctx: &mut Context<'_>,
    ) {
        let messages = self.raft.release_deferred(is_selected, ctx.now.time);
        self.send_raft_messages(messages, ctx);
    }

    /// Lets the leader defer messages for a follower. For the rest of the term, the owner must call
    /// [`RaftGroup::note_reader`] for it.
    pub(crate) fn track_readers(&mut self, node: NodeId) {
        self.raft.rounds.track_readers(node);
    }

    /// The next entries concern a reader of this follower. It gets them at once, together with what
    /// was deferred.
    pub(crate) fn expect_reader(&mut self, node: NodeId) {
        self.raft.rounds.on_reader(node);
    }

    /// A follower has a reader. It gets what was deferred, and the next entries at once.
    pub(crate) fn note_reader(&mut self, node: NodeId, ctx: &mut Context<'_>) {
        self.expect_reader(node);
        self.send_deferred(|follower| follower == node, ctx);
    }

    /// Remembers from which node a request arrived.
    pub(crate) fn record_forwarder(&mut self, of: NodeId, from: NodeId) {
        self.forwarders.record(of, from);
    }

    /// Answers a request of another node, directly and through the voter that forwarded it. A large
    /// answer takes only the way of its request.
    pub(super) fn answer(
        &mut self,
        to: NodeId,
        answer: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut Context<'_>,
    ) {
        let forwarder = self.forwarders.of(to);
        // A caller that has its answer may read the data there next.
        self.send_deferred(
            |follower| follower == to || Some(follower) == forwarder,
            ctx,
        );
        let (channel, message) = S::wrap(self.id, Channel::Ordered, answer);
        if let Some(forwarder) = forwarder {
            ctx.transmit(forwarder, channel, message.clone());
            if channel == Channel::Bulk {
                return;
            }
        }
        ctx.transmit(to, channel, message);
    }

    /// Handles a message of the group. The caller has verified the sender's identity.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn handle_message(
        &mut self,
        from: NodeId,
        message: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut Context<'_>,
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
            GroupMessage::ReadIndex { id } => self.handle_read_index(from, id, None, ctx),
            GroupMessage::ReadIndexResponse {
                id,
                index,
                raft_index,
            } => self.handle_read_index_response(from, id, (index, raft_index), ctx),
            GroupMessage::SnapshotChunk(chunk) => self.handle_snapshot_chunk(from, &chunk, ctx),
            GroupMessage::SnapshotChunkRequest(request) => {
                self.handle_snapshot_chunk_request(from, request, ctx)
            }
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
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        // A removed voter may still answer nodes that do not know of its removal yet.
        if !(self.accepts_raft_from(from)
            || (self.raft.is_in_configuration(from) && message_validation::is_answer(bytes)))
        {
            // A former voter may answer a request from before its removal. It is not at fault.
            if self.members.is_former(from) && message_validation::is_answer(bytes) {
                return Ok(());
            }
            return Err("a Raft message from a node that is not a voter or learner");
        }
        if !S::HAS_OBSERVED_MEMBERS
            && !self.raft.is_in_configuration(from)
            && message_validation::is_vote_request(bytes)
        {
            let raft_index = self.raft.applied_index();
            self.send(
                from,
                Channel::Ordered,
                GroupMessage::NotInGroup { raft_index },
                ctx,
            );
        }
        if self.members.is_removed {
            self.raft.forget_leader();
        }
        if self.is_log_full() && message_validation::has_entries(bytes) {
            return Ok(());
        }
        match self.raft.step(from, bytes)? {
            StepResult::Handled => self.contacts.record(from, self.raft.leader(), ctx.now.time),
            StepResult::Ignored => {}
            StepResult::Read(message) => self.handle_read_message(from, message, ctx)?,
            StepResult::EntriesForgotten | StepResult::OtherHistory
                if ctx.settings.has_bug(InjectedBug::ForgetfulVoterStays) => {}
            StepResult::EntriesForgotten => self.outputs.push_back(GroupOutput::EntriesForgotten),
            StepResult::OtherHistory => self.outputs.push_back(GroupOutput::OtherHistory),
        }
        Ok(())
    }

    /// Handles the notice that this node is no longer a voter or learner. The leader sends no
    /// further entries to a removed node, so the node may not know that its removal is committed.
    fn handle_not_in_group(&mut self, from: NodeId, raft_index: u64) -> Result<(), &'static str> {
        if !self.accepts_raft_from(from) {
            return Err("a notice from a node that is not a voter or learner");
        }
        if self.state.is_some() && self.raft.applied_index() < raft_index {
            self.mark_removed();
        }
        Ok(())
    }

    /// Whether to pass Raft messages from this node to raft-rs.
    ///
    /// raft-rs adopts any higher term, whoever sends it. Therefore only voters and learners of the
    /// latest known configuration may send messages: the applied one, or the observed one if that
    /// is newer. Nodes that an unapplied entry adds are accepted too. A voter that was disconnected
    /// while all others were replaced accepts the new ones as soon as it has observed them.
    pub(super) fn accepts_raft_from(&self, from: NodeId) -> bool {
        if !S::HAS_OBSERVED_MEMBERS {
            return true;
        }
        let applied = self.state.as_ref().map(StateMachine::position);
        let is_in_group = self
            .members
            .is_listed(from, applied)
            .unwrap_or_else(|| self.raft.is_in_configuration(from));
        is_in_group || self.raft.is_added_by_log(from)
    }

    /// Handles a lost connection. Raft sends unacknowledged messages again.
    pub(crate) fn handle_unreachable(&mut self, node: NodeId) {
        self.contacts.on_disconnected(node);
        self.raft.report_unreachable(node);
    }
}

impl PeerMessage {
    pub(crate) fn send(&self, group: GroupId, to: NodeId, ctx: &mut Context<'_>) {
        let message = self.encode();
        let channel = Channel::for_size(message.0.len());
        let sender = ProposalId {
            node: ctx.node,
            boot: ctx.boot,
            counter: 0,
        };
        ctx.transmit(
            to,
            channel,
            NodeMessage::Peer {
                group,
                sender,
                message,
            },
        );
    }
}
