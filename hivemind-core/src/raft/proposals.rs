//! Handles proposals: forwards them to the leader, appends them to the log, and returns their
//! outcomes.
//!
//! | stage | the proposal | if the leader changes |
//! |---|---|---|
//! | forwarded | is on its way to the leader | it may be sent again |
//! | held | waits on the leader for the next write | it is refused, because this attempt is in no log |
//! | appended | is in the log of the leader | its outcome is unknown |
//!
//! A repeated proposal can be in the log twice. The state remembers recent outcomes, so the second
//! entry changes nothing.

use super::output::GroupOutput;
use super::pending_requests::{PendingProposal, PendingRequests, Stage};
use super::{NotApplied, RaftGroup, StateMachine};
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::{NodeId, ProposalId};
use crate::keys::Keys;
use crate::message::GroupMessage;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// A node outside the group may use this fraction of the pending proposals and reads: one in four.
pub(super) const REQUEST_SHARE: usize = 4;

/// The size in bytes above which a batch of proposals ends. raft-rs accepts or refuses a batch as a
/// whole.
const MAX_BATCH_BYTES: usize = 256 << 10;

/// Held proposals stay so while the uncommitted entries have this many bytes. raft-rs would refuse
/// them, and they would be sent again.
const MAX_UNCOMMITTED_BYTES: usize = 8 << 20;

/// Encoded proposals that are appended together.
#[derive(Default)]
struct Append {
    /// The id and the deadline of each one.
    proposals: Vec<(ProposalId, Time)>,
    encoded: Vec<Vec<u8>>,
    bytes: usize,
}

impl<S: StateMachine> RaftGroup<S> {
    /// Proposes a command of this node. The outcome follows once as [`GroupOutput::Outcome`]. To
    /// propose the same id again is harmless: it is applied at most once. If the leader changed
    /// since, the proposal is sent to the new leader.
    pub(crate) fn propose(&mut self, proposal: Proposal<S::Command>, ctx: &mut Context<'_>) {
        let id = proposal.id;
        let forwarded_deadline = self
            .pending
            .proposals
            .get(&id)
            .filter(|proposal| proposal.stage == Stage::Forwarded)
            .map(|proposal| proposal.deadline);
        if self.pending.proposals.contains_key(&id)
            && (forwarded_deadline.is_none() || self.raft.leader().is_none())
        {
            return;
        }
        if let Some(known) = self.known_outcome(&proposal) {
            self.send_outcome(id, known, ctx);
        } else if forwarded_deadline.is_none()
            && self.pending.proposals.len() >= ctx.settings.raft.max_proposals
        {
            self.send_outcome(id, NotApplied::Busy.into(), ctx);
        } else if self.raft.is_leader() {
            self.pending.proposals.remove(&id);
            let deadline =
                forwarded_deadline.unwrap_or(ctx.now.time + ctx.settings.raft.proposal_timeout);
            self.outputs
                .push_back(GroupOutput::Proposed { proposal, deadline });
        } else {
            self.forward(proposal, ctx);
        }
    }

    fn known_outcome(&self, proposal: &Proposal<S::Command>) -> Option<S::Outcome> {
        self.state
            .as_ref()?
            .known_outcome(proposal.id, Some(&proposal.command))
    }

    /// Sends a proposal to the leader.
    pub(crate) fn forward(&mut self, proposal: Proposal<S::Command>, ctx: &mut Context<'_>) {
        let Some(leader) = self.raft.leader() else {
            return self.send_outcome(proposal.id, NotApplied::NoLeader.into(), ctx);
        };
        if proposal.id.node == self.node {
            let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
            self.pending
                .proposals
                .entry(proposal.id)
                .or_insert(PendingProposal {
                    stage: Stage::Forwarded,
                    deadline,
                });
        }
        self.send(
            leader,
            Channel::Ordered,
            GroupMessage::Forward(proposal),
            ctx,
        );
    }

    /// Handles a proposal from another node. Voters forward a proposal at most once, so two voters
    /// that consider each other the leader do not forward it forever.
    pub(super) fn handle_forward(
        &mut self,
        from: NodeId,
        proposal: Proposal<S::Command>,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        let id = proposal.id;
        let is_forwarded = id.node != from;
        if (is_forwarded && !self.is_in_group(from))
            || id.node == self.node
            || PendingRequests::is_internal(id)
        {
            return Err("a proposal in the name of another node");
        }
        self.record_forwarder(id.node, from);
        if self.pending.proposals.contains_key(&id) {
            return Ok(());
        }
        if let Some(known) = self.known_outcome(&proposal) {
            self.send_outcome(id, known, ctx);
        } else if self.raft.is_leader() {
            let max_proposals = ctx.settings.raft.max_proposals;
            let share = max_proposals / REQUEST_SHARE;
            // Counting takes time, so it is the last condition.
            let exceeds_share = self.pending.proposals.len() >= share
                && !self.is_in_group(id.node)
                && self.pending.count_from(id.node) >= share;
            if self.pending.proposals.len() >= max_proposals || exceeds_share {
                self.send_outcome(id, NotApplied::Busy.into(), ctx);
            } else {
                let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
                self.outputs
                    .push_back(GroupOutput::Proposed { proposal, deadline });
            }
        } else if is_forwarded || self.raft.leader() == Some(from) {
            self.send_outcome(id, NotApplied::NoLeader.into(), ctx);
        } else {
            self.forward(proposal, ctx);
        }
        Ok(())
    }

    /// Appends a proposal to the log as the leader, with the next round. All proposals that arrive
    /// meanwhile share one write and one message to each follower.
    pub(crate) fn append_with_next_write(
        &mut self,
        proposal: Proposal<S::Command>,
        deadline: Time,
    ) {
        self.pending.proposals.insert(
            proposal.id,
            PendingProposal {
                stage: Stage::Held,
                deadline,
            },
        );
        self.held.push_back(proposal);
    }

    /// The commands that wait for the next write.
    pub(crate) fn held(&self) -> impl Iterator<Item = &S::Command> {
        self.held.iter().map(|proposal| &proposal.command)
    }

    /// The state when the whole log and the held proposals are applied.
    pub(crate) fn state_after_proposals(&self, keys: &dyn Keys) -> Option<S> {
        let mut state = self.log_tail().final_state(keys)?;
        for proposal in &self.held {
            state.apply(proposal, keys).ok()?;
        }
        Some(state)
    }

    /// Appends the held proposals if the last entries are durable, and their round is over, late or
    /// slow.
    pub(super) fn append_held(&mut self, ctx: &mut Context<'_>) {
        let is_busy =
            self.raft.oldest_log_write().is_some() || self.raft.rounds.late_at().is_some();
        if self.held.is_empty() || (self.raft.is_leader() && is_busy) {
            return;
        }
        let mut batch = Append::default();
        while (!self.raft.is_leader() || self.raft.uncommitted_bytes() < MAX_UNCOMMITTED_BYTES)
            && let Some(proposal) = self.held.pop_front()
        {
            // Its timeout may be over.
            let Some(PendingProposal { deadline, .. }) =
                self.pending.proposals.remove(&proposal.id)
            else {
                continue;
            };
            if self.raft.is_leader() {
                self.add_to_batch(&mut batch, proposal, deadline, ctx);
            } else {
                self.send_outcome(proposal.id, NotApplied::NoLeader.into(), ctx);
            }
            if batch.bytes > MAX_BATCH_BYTES {
                self.append_batch(std::mem::take(&mut batch), ctx);
            }
        }
        self.append_batch(batch, ctx);
    }

    /// Appends a proposal to the log as the leader.
    pub(crate) fn append(
        &mut self,
        proposal: Proposal<S::Command>,
        deadline: Time,
        ctx: &mut Context<'_>,
    ) {
        let mut batch = Append::default();
        self.add_to_batch(&mut batch, proposal, deadline, ctx);
        self.append_batch(batch, ctx);
    }

    fn add_to_batch(
        &mut self,
        batch: &mut Append,
        mut proposal: Proposal<S::Command>,
        deadline: Time,
        ctx: &mut Context<'_>,
    ) {
        let id = proposal.id;
        // The proposer's clock may be wrong.
        let is_correcting = self
            .clock_correction
            .is_some_and(|correction| correction != id && self.is_pending(correction));
        proposal.time = if is_correcting {
            ctx.now.wall
        } else {
            self.log_time(ctx)
        };
        // Entries stay in memory, so no buffer may be larger than its content.
        let encoded = codec::encode_exact(&proposal);
        if encoded.len() > S::MAX_PROPOSAL_BYTES {
            self.send_outcome(
                id,
                NotApplied::TooLarge {
                    bytes: encoded.len(),
                    limit: S::MAX_PROPOSAL_BYTES,
                }
                .into(),
                ctx,
            );
        } else {
            batch.bytes += encoded.len();
            batch.proposals.push((id, deadline));
            batch.encoded.push(encoded);
        }
    }

    fn append_batch(
        &mut self,
        Append {
            proposals, encoded, ..
        }: Append,
        ctx: &mut Context<'_>,
    ) {
        debug_assert_eq!(
            proposals.len(),
            encoded.len(),
            "each proposal becomes one entry"
        );
        if self.raft.last_index() == self.raft.applied_index() {
            self.progress_at = ctx.now.time;
        }
        let is_appended = self
            .raft
            .propose(proposals.iter().map(|(id, _)| *id).zip(encoded));
        let last_index = self.raft.last_index();
        for (id, deadline) in proposals {
            if is_appended {
                self.raft.rounds.on_proposal(id.node, last_index);
                self.pending.proposals.insert(
                    id,
                    PendingProposal {
                        stage: Stage::Appended,
                        deadline,
                    },
                );
            } else {
                self.send_outcome(id, NotApplied::Busy.into(), ctx);
            }
        }
    }

    /// The proposal `id` sets the log clock back. Until it is applied, later ones get the time of
    /// the wall clock, so that they do not undo it.
    pub(crate) fn use_wall_clock_during(&mut self, id: ProposalId) {
        self.clock_correction = Some(id);
    }

    /// Creates an id for a proposal of the group's owner.
    pub(crate) fn next_internal_id(&mut self, ctx: &Context<'_>) -> ProposalId {
        self.pending.internal_id(self.node, ctx.boot)
    }

    /// Whether this is a proposal of the group's owner, on any node.
    pub(crate) fn is_internal(id: ProposalId) -> bool {
        PendingRequests::is_internal(id)
    }

    /// Whether a proposal has no outcome yet.
    pub(crate) fn is_pending(&self, id: ProposalId) -> bool {
        self.pending.proposals.contains_key(&id)
    }

    /// Sends an outcome to the node that made the proposal.
    pub(crate) fn send_outcome(
        &mut self,
        id: ProposalId,
        mut outcome: S::Outcome,
        ctx: &mut Context<'_>,
    ) {
        if let Some(state) = &self.state {
            state.complete_outcome(&mut outcome);
        }
        if id.node == self.node {
            self.outputs.push_back(GroupOutput::Outcome { id, outcome });
        } else {
            self.answer(id.node, GroupMessage::Outcome { id, outcome }, ctx);
        }
    }

    /// Handles the leader's answer to a proposal of this node, or passes it on to the node whose
    /// proposal this one forwarded.
    pub(super) fn handle_outcome(
        &mut self,
        from: NodeId,
        id: ProposalId,
        outcome: S::Outcome,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        // A node outside the group does not know the voters. Its owner tracks the pending
        // proposals.
        let knows_voters = self.is_voter_or_learner();
        if knows_voters && !self.is_in_group(from) {
            return Err("an outcome from a node that is not a voter");
        }
        if id.node != self.node {
            if knows_voters {
                self.send(
                    id.node,
                    Channel::Ordered,
                    GroupMessage::Outcome { id, outcome },
                    ctx,
                );
            }
            return Ok(());
        }
        if self.pending.proposals.remove(&id).is_some() || !knows_voters {
            self.outputs.push_back(GroupOutput::Outcome { id, outcome });
        }
        Ok(())
    }

    pub(super) fn arm_request_timer(&mut self, ctx: &mut Context<'_>) {
        let round = ctx.settings.raft.tick * 2;
        if !self.pending.is_idle() && self.pending.timer.arm(ctx.now.time, round) {
            ctx.set_timer(round, Timer::RaftRequests { group: self.id });
        }
    }

    /// Gives up requests whose timeout is over.
    pub(crate) fn handle_request_timer(&mut self, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        if !self.pending.timer.fire(now) {
            return;
        }
        for id in self
            .pending
            .take_proposals(|proposal| proposal.deadline <= now)
        {
            // Other nodes track the timeouts of their own proposals.
            if id.node == self.node {
                self.send_outcome(id, NotApplied::Unknown.into(), ctx);
            }
        }
        self.retry_reads(ctx);
    }
}
