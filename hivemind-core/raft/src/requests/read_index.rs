//! Linearizable reads (ReadIndex, Ongaro's thesis, section 6.4). The leader confirms with a quorum
//! that it is still the leader. It responds after it has applied all entries that were committed
//! when the read arrived.
//!
//! A read is *pending* until the quorum has responded, then *confirmed* with a Raft index, and
//! *readable* when that index is applied. Each voter of that quorum was still in the leader's term
//! after the read had begun. So no later leader had committed anything by then. A follower proves
//! that with its response to a later heartbeat, or with the term in its own request
//! (`read_quorum`).

use hivemind_types::ids::{Index, NodeId, ProposalId};
use hivemind_types::injected_bug::InjectedBug;

use super::pending_requests::{PendingRead, PendingRequests, REQUEST_SHARE};
use super::read_quorum::{CONFIRMATION_TIMEOUT, UnconfirmedRead};
use crate::group_core::GroupCore;
use crate::raft_node::reads::ReadMessage;
use crate::{Channel, Environment as _, GroupMessage, GroupOutput, GroupTimer, StateMachine};

/// Confirms linearizable reads, and responds to them.
pub(crate) struct ReadHandler<'a, S: StateMachine> {
    pub(crate) core: &'a mut GroupCore<S>,
    pub(crate) pending: &'a mut PendingRequests,
}

impl<S: StateMachine> ReadHandler<'_, S> {
    pub(crate) fn read_index(&mut self, id: ProposalId, ctx: &mut S::Context<'_>) {
        if self.pending.reads.contains_key(&id) {
            return;
        }
        if self.pending.reads.len() >= ctx.settings().raft.max_proposals {
            self.core
                .outputs
                .push_back(GroupOutput::ReadIndex { id, index: None });
            return;
        }
        if ctx.settings().has_bug(InjectedBug::StaleRead) {
            let index = self.core.state.as_ref().map(StateMachine::position);
            self.core
                .outputs
                .push_back(GroupOutput::ReadIndex { id, index });
            return;
        }
        let deadline = ctx.now().time + ctx.settings().raft.proposal_timeout;
        self.pending.reads.insert(
            id,
            PendingRead {
                deadline,
                retry_at: ctx.now().time,
            },
        );
        self.send_read_request(id, None, ctx);
    }

    fn send_read_request(
        &mut self,
        id: ProposalId,
        witness: Option<NodeId>,
        ctx: &mut S::Context<'_>,
    ) {
        // The next leader, or the timer, starts another attempt.
        let Some(leader) = self.core.raft.leader() else {
            return;
        };
        let Some(read) = self
            .pending
            .reads
            .get_mut(&id)
            .or_else(|| self.pending.remote_reads.get_mut(&id))
        else {
            return;
        };
        read.retry_at = ctx.now().time
            + ctx.settings().raft.tick
                * u32::try_from(ctx.settings().raft.election_ticks).unwrap_or(u32::MAX);
        if self.core.raft.is_leader() {
            return self.start_round(id, witness, ctx);
        }
        let witnessed = if id.node == self.core.node {
            self.core.raft.witnessed_request(leader, id)
        } else {
            None
        };
        self.core.send(
            leader,
            Channel::Ordered,
            witnessed.map_or(GroupMessage::ReadIndex { id }, GroupMessage::Raft),
            ctx,
        );
    }

    /// As the leader, asks the followers that a read needs beside its witness.
    fn start_round(
        &mut self,
        id: ProposalId,
        mut witness: Option<NodeId>,
        ctx: &mut S::Context<'_>,
    ) {
        let now = ctx.now().time;
        let voters = self.core.raft.other_voters();
        if ctx.settings().has_bug(InjectedBug::AssumedWitness) {
            witness = witness.or(voters.iter().copied().min());
        }
        // A new leader does not know yet which of its entries are committed, but it has them all.
        let raft_index = if self.core.raft.is_established() {
            self.core.raft.commit_index()
        } else {
            self.core.raft.last_index()
        };
        let round = self.pending.internal_id(self.core.node, ctx.boot()).counter;
        let quorum = self.pending.read_quorum.of_term(self.core.raft.term());
        quorum.add(
            UnconfirmedRead {
                id,
                round,
                raft_index,
            },
            witness,
        );
        let asked = quorum.choose(
            &voters,
            witness,
            |nodes| self.core.raft.is_quorum_with(nodes),
            now,
        );
        if asked.is_empty() {
            return;
        }
        if asked.len() < voters.len() && quorum.late_at.is_none() {
            quorum.late_at = Some(now + CONFIRMATION_TIMEOUT);
            ctx.schedule(
                now + CONFIRMATION_TIMEOUT,
                self.core.id,
                GroupTimer::Requests,
            );
        }
        self.send_last_round(&asked, &voters, ctx);
    }

    fn send_last_round(&mut self, asked: &[NodeId], voters: &[NodeId], ctx: &mut S::Context<'_>) {
        self.pending
            .read_quorum
            .on_sent(asked, voters, ctx.now().time);
        let round = self.pending.read_quorum.last_round();
        for &voter in asked {
            self.core.send(
                voter,
                Channel::Ordered,
                GroupMessage::Raft(self.core.raft.confirmation_request(voter, round)),
                ctx,
            );
        }
    }

    /// As the leader, confirms the reads that have their quorum. Asks all voters if the chosen ones
    /// are late.
    fn confirm_reads(&mut self, ctx: &mut S::Context<'_>) {
        let quorum = self.pending.read_quorum.of_term(self.core.raft.term());
        // Before its first commit, a leader may not know the current voters.
        if quorum.is_idle() || !self.core.raft.is_established() {
            return;
        }
        let confirmed = quorum.take_confirmed(|nodes| self.core.raft.is_quorum_with(nodes));
        if quorum.is_idle() {
            // Otherwise, each lone read would wake the node once more.
            if let Some(late_at) = quorum.late_at.take() {
                ctx.cancel(late_at, self.core.id, GroupTimer::Requests);
            }
        } else if quorum
            .late_at
            .take_if(|late_at| *late_at <= ctx.now().time)
            .is_some()
        {
            let voters = self.core.raft.other_voters();
            self.send_last_round(&voters, &voters, ctx);
        }
        for read in confirmed {
            self.pending.confirm(read.id, read.raft_index);
        }
    }

    pub(crate) fn handle_read_message(
        &mut self,
        from: NodeId,
        message: ReadMessage,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        match message {
            ReadMessage::Request { id, is_witness } => {
                self.handle_read_index(from, id, is_witness.then_some(from), ctx)
            }
            ReadMessage::Confirmation { round } => {
                let quorum = self.pending.read_quorum.of_term(self.core.raft.term());
                let round = if ctx.settings().has_bug(InjectedBug::RepeatedReadContext) {
                    quorum.last_round()
                } else {
                    round
                };
                quorum.on_answer(from, round, ctx.now().time);
                Ok(())
            }
        }
    }

    /// Handles a read of another node. A voter that is not the leader forwards it once.
    pub(crate) fn handle_read_index(
        &mut self,
        from: NodeId,
        id: ProposalId,
        witness: Option<NodeId>,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        let is_forwarded = id.node != from;
        if (is_forwarded && !self.core.is_in_group(from)) || id.node == self.core.node {
            return Err("a read in the name of another node");
        }
        self.core.forwarders.record(id.node, from);
        self.core.note_reader(id.node, ctx);
        let max_reads = ctx.settings().raft.max_proposals;
        let exceeds_share = !self.core.is_in_group(id.node)
            && self.pending.remote_reads_from(id.node) >= max_reads / REQUEST_SHARE;
        if self.core.raft.is_leader()
            && self.pending.remote_reads.len() < max_reads
            && !exceeds_share
        {
            let deadline = ctx.now().time + ctx.settings().raft.proposal_timeout;
            self.pending.remote_reads.insert(
                id,
                PendingRead {
                    deadline,
                    retry_at: ctx.now().time,
                },
            );
            self.send_read_request(id, witness, ctx);
            return Ok(());
        }
        match self
            .core
            .raft
            .leader()
            .filter(|leader| !is_forwarded && *leader != from && *leader != self.core.node)
        {
            Some(leader) => self.core.send(
                leader,
                Channel::Ordered,
                GroupMessage::ReadIndex { id },
                ctx,
            ),
            None => self.fail_remote_read(id, ctx),
        }
        Ok(())
    }

    /// Handles the leader's response to a read of this node, or passes it on to the node whose read
    /// this one forwarded. A read without an index is tried again.
    pub(crate) fn handle_read_index_response(
        &mut self,
        from: NodeId,
        id: ProposalId,
        index: Option<Index>,
        raft_index: u64,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        if !self.core.is_voter_or_learner() {
            self.core
                .outputs
                .push_back(GroupOutput::ReadIndex { id, index });
            return Ok(());
        }
        if !self.core.is_in_group(from) {
            return Err("an answer to a read from a node that is not a voter");
        }
        // The index is that of an entry of the leader. If this node has committed another one
        // there, it must not respond.
        let is_of_other_leader = raft_index <= self.core.raft.commit_index()
            && !self.core.raft.shares_history_with_leader();
        if id.node != self.core.node {
            self.core.send(
                id.node,
                Channel::Ordered,
                GroupMessage::ReadIndexResponse {
                    id,
                    index,
                    raft_index,
                },
                ctx,
            );
        } else if index.is_some()
            && !is_of_other_leader
            && self.pending.reads.contains_key(&id)
            && !self.pending.is_confirmed(id)
        {
            // A retried read may get several responses.
            self.pending.confirm(id, raft_index);
            self.answer_confirmed_reads(ctx);
        }
        Ok(())
    }

    /// Responds to the confirmed reads whose index is applied.
    pub(crate) fn answer_confirmed_reads(&mut self, ctx: &mut S::Context<'_>) {
        self.confirm_reads(ctx);
        let Some(index) = self.core.state.as_ref().map(StateMachine::position) else {
            return;
        };
        let raft_index = self.core.raft.applied_index();
        for id in self.pending.take_readable(raft_index) {
            if id.node == self.core.node {
                if self.pending.reads.remove(&id).is_some() {
                    self.core.outputs.push_back(GroupOutput::ReadIndex {
                        id,
                        index: Some(index),
                    });
                }
            } else if self.pending.remote_reads.remove(&id).is_some() {
                self.core.answer(
                    id.node,
                    GroupMessage::ReadIndexResponse {
                        id,
                        index: Some(index),
                        raft_index,
                    },
                    ctx,
                );
            }
        }
    }

    /// Responds to the unconfirmed reads of other nodes when this node is no longer the leader.
    /// Those nodes then ask another voter.
    pub(crate) fn fail_remote_reads(&mut self, ctx: &mut S::Context<'_>) {
        for id in self.pending.take_unconfirmed() {
            self.fail_remote_read(id, ctx);
        }
    }

    fn fail_remote_read(&mut self, id: ProposalId, ctx: &mut S::Context<'_>) {
        let response = GroupMessage::ReadIndexResponse {
            id,
            index: None,
            raft_index: 0,
        };
        self.core.answer(id.node, response, ctx);
    }

    /// Sends all unanswered reads to a new leader.
    pub(crate) fn repeat_reads(&mut self, ctx: &mut S::Context<'_>) {
        for read in self.pending.reads.values_mut() {
            read.retry_at = ctx.now().time;
        }
        self.retry_reads(ctx);
    }

    /// Retries unanswered reads, and gives up those whose timeout is over.
    pub(crate) fn retry_reads(&mut self, ctx: &mut S::Context<'_>) {
        let now = ctx.now().time;
        self.pending
            .remote_reads
            .retain(|_, read| read.deadline > now);
        let remote_reads = self
            .pending
            .remote_reads
            .iter()
            .filter(|(id, read)| read.retry_at <= now && !self.pending.is_confirmed(**id));
        for id in remote_reads.map(|(&id, _)| id).collect::<Vec<_>>() {
            self.send_read_request(id, None, ctx);
        }
        let reads: Vec<(ProposalId, PendingRead)> = self
            .pending
            .reads
            .iter()
            .map(|(&id, &read)| (id, read))
            .collect();
        for (id, read) in reads {
            if read.deadline <= now {
                self.pending.reads.remove(&id);
                self.core
                    .outputs
                    .push_back(GroupOutput::ReadIndex { id, index: None });
            } else if read.retry_at <= now {
                self.send_read_request(id, None, ctx);
            }
        }
    }
}
