//! Linearizable reads (ReadIndex, Ongaro's thesis, section 6.4). The leader confirms with a quorum that it is still the
//! leader. It answers after it has applied all entries that were committed when the read arrived.
//!
//! A read is *pending* until the quorum has answered, then *confirmed* with a Raft index, and *readable* when that index is applied.
//! Only heartbeats that left after its arrival confirm it. So no later leader had committed anything when the read began.

use super::output::GroupOutput;
use super::pending_requests::PendingRead;
use super::proposals::REQUEST_SHARE;
use super::{RaftGroup, StateMachine};
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::{Index, NodeId, ProposalId};
use crate::injected_bug::InjectedBug;
use crate::message::GroupMessage;

impl<S: StateMachine> RaftGroup<S> {
    /// Requests the event index for a linearizable read. The answer follows once as [`GroupOutput::ReadIndex`]. A
    /// repeated request with the same id has no effect.
    pub(crate) fn read_index(&mut self, id: ProposalId, ctx: &mut Context<'_>) {
        if self.pending.reads.contains_key(&id) {
            return;
        }
        if self.pending.reads.len() >= ctx.settings.raft.max_proposals {
            self.outputs.push_back(GroupOutput::ReadIndex { id, index: None });
            return;
        }
        if ctx.settings.has_bug(InjectedBug::StaleRead) {
            let index = self.state.as_ref().map(StateMachine::position);
            self.outputs.push_back(GroupOutput::ReadIndex { id, index });
            return;
        }
        let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
        self.pending.reads.insert(id, PendingRead { deadline, retry_at: ctx.now.time });
        self.send_read_request(id, ctx);
    }

    fn send_read_request(&mut self, id: ProposalId, ctx: &mut Context<'_>) {
        // raft-rs silently drops reads until the leader has committed an entry in its term. The timer tries again.
        let is_too_early = if self.raft.is_leader() { !self.raft.is_established() } else { self.raft.leader().is_none() };
        let ticks = if is_too_early { 0 } else { u32::try_from(ctx.settings.raft.election_ticks).unwrap_or(u32::MAX) };
        let retry_at = ctx.now.time + ctx.settings.raft.tick * ticks;
        let Some(read) = self.pending.reads.get_mut(&id).or_else(|| self.pending.remote_reads.get_mut(&id)) else { return };
        read.retry_at = retry_at;
        if is_too_early {
            return;
        }
        if self.raft.is_leader() {
            let call = if ctx.settings.has_bug(InjectedBug::RepeatedReadContext) { id } else { self.next_internal_id(ctx) };
            self.raft.read_index(id, call);
        } else if let Some(leader) = self.raft.leader() {
            self.send(leader, Channel::Ordered, GroupMessage::ReadIndex { id }, ctx);
        }
    }

    /// Handles a read of another node. A voter that is not the leader forwards it once.
    pub(super) fn handle_read_index(&mut self, from: NodeId, id: ProposalId, ctx: &mut Context<'_>) -> Result<(), &'static str> {
        let is_forwarded = id.node != from;
        if (is_forwarded && !self.is_in_group(from)) || id.node == self.node {
            return Err("a read in the name of another node");
        }
        self.record_forwarder(id.node, from);
        let max_reads = ctx.settings.raft.max_proposals;
        let exceeds_share = !self.is_in_group(id.node) && self.pending.remote_reads_from(id.node) >= max_reads / REQUEST_SHARE;
        if self.raft.is_leader() && self.pending.remote_reads.len() < max_reads && !exceeds_share {
            let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
            self.pending.remote_reads.insert(id, PendingRead { deadline, retry_at: ctx.now.time });
            self.send_read_request(id, ctx);
            return Ok(());
        }
        match self.raft.leader().filter(|leader| !is_forwarded && *leader != from && *leader != self.node) {
            Some(leader) => self.send(leader, Channel::Ordered, GroupMessage::ReadIndex { id }, ctx),
            None => self.answer(id.node, GroupMessage::ReadIndexResponse { id, index: None, raft_index: 0 }, ctx),
        }
        Ok(())
    }

    /// Handles the leader's answer to a read of this node, or passes it on to the node whose read this one forwarded. A read without an index
    /// is tried again.
    pub(super) fn handle_read_index_response(
        &mut self,
        from: NodeId,
        id: ProposalId,
        (index, raft_index): (Option<Index>, u64),
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        if !self.is_voter_or_learner() {
            self.outputs.push_back(GroupOutput::ReadIndex { id, index });
            return Ok(());
        }
        if !self.is_in_group(from) {
            return Err("an answer to a read from a node that is not a voter");
        }
        // The index is that of an entry of the leader. If this node has committed another one there, it must not answer.
        let is_of_other_leader = raft_index <= self.raft.commit_index() && !self.raft.shares_history_with_leader();
        if id.node != self.node {
            self.send(id.node, Channel::Ordered, GroupMessage::ReadIndexResponse { id, index, raft_index }, ctx);
        } else if index.is_some() && !is_of_other_leader && self.pending.reads.contains_key(&id) && !self.pending.is_confirmed(id) {
            // A repeated read may get several answers.
            self.pending.confirm(id, raft_index);
            self.answer_confirmed_reads(ctx);
        }
        Ok(())
    }

    /// Answers the confirmed reads whose index is applied.
    pub(super) fn answer_confirmed_reads(&mut self, ctx: &mut Context<'_>) {
        let Some(index) = self.state.as_ref().map(StateMachine::position) else { return };
        let raft_index = self.raft.applied_index();
        for id in self.pending.take_readable(raft_index) {
            if id.node == self.node {
                if self.pending.reads.remove(&id).is_some() {
                    self.outputs.push_back(GroupOutput::ReadIndex { id, index: Some(index) });
                }
            } else if self.pending.remote_reads.remove(&id).is_some() {
                self.answer(id.node, GroupMessage::ReadIndexResponse { id, index: Some(index), raft_index }, ctx);
            }
        }
    }

    /// Answers the unconfirmed reads of other nodes when this node is no longer the leader. Those nodes then ask another
    /// voter.
    pub(super) fn fail_remote_reads(&mut self, ctx: &mut Context<'_>) {
        for id in self.pending.take_unconfirmed() {
            self.answer(id.node, GroupMessage::ReadIndexResponse { id, index: None, raft_index: 0 }, ctx);
        }
    }

    /// Sends all unanswered reads to a new leader.
    pub(super) fn repeat_reads(&mut self, ctx: &mut Context<'_>) {
        for read in self.pending.reads.values_mut() {
            read.retry_at = ctx.now.time;
        }
        self.retry_reads(ctx);
    }

    /// Repeats unanswered reads, and gives up those whose timeout is over.
    pub(super) fn retry_reads(&mut self, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        self.pending.remote_reads.retain(|_, read| read.deadline > now);
        let remote_reads = self.pending.remote_reads.iter().filter(|(id, read)| read.retry_at <= now && !self.pending.is_confirmed(**id));
        for id in remote_reads.map(|(&id, _)| id).collect::<Vec<_>>() {
            self.send_read_request(id, ctx);
        }
        let reads: Vec<(ProposalId, PendingRead)> = self.pending.reads.iter().map(|(&id, &read)| (id, read)).collect();
        for (id, read) in reads {
            if read.deadline <= now {
                self.pending.reads.remove(&id);
                self.outputs.push_back(GroupOutput::ReadIndex { id, index: None });
            } else if read.retry_at <= now {
                self.send_read_request(id, ctx);
            }
        }
    }
}
