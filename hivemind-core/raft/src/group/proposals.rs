//! Handles proposals: forwards them to the leader, appends them to the log, and returns their
//! outcomes.
//!
//! | stage | the proposal | if the leader changes |
//! |---|---|---|
//! | forwarded | is on its way to the leader | it may be sent again |
//! | held | waits on the leader for the next write, or for a flush | it is refused, because this attempt is in no log |
//! | appended | is in the log of the leader | its outcome is unknown |
//!
//! A retried proposal can be in the log twice. The state remembers recent outcomes, so the second
//! entry changes nothing.

use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::keys::Keys;
use hivemind_types::time::Time;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Proposal;

use crate::requests::pending_requests::{PendingProposal, PendingRequests, REQUEST_SHARE, Stage};
use crate::{
    Channel, Environment as _, GroupMessage, GroupOutput, GroupTimer, NotApplied, RaftGroup,
    StateMachine,
};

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
    /// As a stalled leader, appends a command that all voters apply before the entry that has
    /// failed. Does nothing while another one waits.
    pub fn append_early(&mut self, command: S::Command, ctx: &S::Context<'_>) {
        let before = self.core.raft.applied_index() + 1;
        if self
            .core
            .raft
            .early_entries()
            .iter()
            .any(|early| early.before == before)
        {
            return;
        }
        // A later time would also be that of the entries in between.
        let Some(time) = self.core.state.as_ref().map(S::log_time) else {
            return;
        };
        let proposal = Proposal {
            id: self.next_internal_id(ctx),
            time,
            command,
        };
        self.core
            .raft
            .propose_early(before, codec::encode(&proposal));
        // The log lists the early entry only after the next poll. Until then, a new attempt must
        // not succeed without it.
        self.backlog.failed = Some(before);
    }

    /// Proposes a command of this node. The outcome follows once as [`GroupOutput::Outcome`]. To
    /// propose the same id again is harmless: it is applied at most once. If the leader changed
    /// since, the proposal is sent to the new leader.
    pub fn propose(&mut self, proposal: Proposal<S::Command>, ctx: &mut S::Context<'_>) {
        let id = proposal.id;
        let forwarded_deadline = self
            .pending
            .proposals
            .get(&id)
            .filter(|proposal| proposal.stage == Stage::Forwarded)
            .map(|proposal| proposal.deadline);
        if self.pending.proposals.contains_key(&id)
            && (forwarded_deadline.is_none() || self.core.raft.leader().is_none())
        {
            return;
        }
        if let Some(known) = self.known_outcome(&proposal) {
            self.send_outcome(id, known, ctx);
        } else if forwarded_deadline.is_none()
            && self.pending.proposals.len() >= ctx.settings().raft.max_proposals
        {
            self.send_outcome(id, NotApplied::Busy.into(), ctx);
        } else if self.core.raft.is_leader() {
            self.pending.proposals.remove(&id);
            let deadline =
                forwarded_deadline.unwrap_or(ctx.now().time + ctx.settings().raft.proposal_timeout);
            self.core
                .outputs
                .push_back(GroupOutput::Proposed { proposal, deadline });
        } else {
            self.forward(proposal, ctx);
        }
    }

    fn known_outcome(&self, proposal: &Proposal<S::Command>) -> Option<S::Outcome> {
        self.core
            .state
            .as_ref()?
            .known_outcome(proposal.id, Some(&proposal.command))
    }

    /// Sends a proposal to the leader.
    pub fn forward(&mut self, proposal: Proposal<S::Command>, ctx: &mut S::Context<'_>) {
        let Some(leader) = self.core.raft.leader() else {
            return self.send_outcome(proposal.id, NotApplied::NoLeader.into(), ctx);
        };
        if proposal.id.node == self.core.node {
            let deadline = ctx.now().time + ctx.settings().raft.proposal_timeout;
            self.pending
                .proposals
                .entry(proposal.id)
                .or_insert(PendingProposal {
                    stage: Stage::Forwarded,
                    deadline,
                });
        }
        self.core.send(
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
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        let id = proposal.id;
        let is_forwarded = id.node != from;
        if (is_forwarded && !self.core.is_in_group(from))
            || id.node == self.core.node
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
        } else if self.core.raft.is_leader() {
            let max_proposals = ctx.settings().raft.max_proposals;
            let share = max_proposals / REQUEST_SHARE;
            // Counting takes time, so it is the last condition.
            let exceeds_share = self.pending.proposals.len() >= share
                && !self.core.is_in_group(id.node)
                && self.pending.count_from(id.node) >= share;
            if self.pending.proposals.len() >= max_proposals || exceeds_share {
                self.send_outcome(id, NotApplied::Busy.into(), ctx);
            } else {
                let deadline = ctx.now().time + ctx.settings().raft.proposal_timeout;
                self.core
                    .outputs
                    .push_back(GroupOutput::Proposed { proposal, deadline });
            }
        } else if is_forwarded || self.core.raft.leader() == Some(from) {
            self.send_outcome(id, NotApplied::NoLeader.into(), ctx);
        } else {
            self.forward(proposal, ctx);
        }
        Ok(())
    }

    /// Appends a proposal to the log as the leader, with the next round. All proposals that arrive
    /// meanwhile share one write and one message to each follower.
    pub fn append_with_next_write(&mut self, proposal: Proposal<S::Command>, deadline: Time) {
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
    pub fn held(&self) -> impl Iterator<Item = &S::Command> {
        self.held.iter().map(|proposal| &proposal.command)
    }

    /// The state when the whole log and the held proposals are applied.
    pub fn state_after_proposals(&self, keys: &dyn Keys) -> Option<S> {
        let mut state = self.core.log_tail().final_state(keys)?;
        for proposal in &self.held {
            state.apply(proposal, keys).ok()?;
        }
        Some(state)
    }

    /// Appends the held proposals if the last entries are durable, and their round is over, late or
    /// slow.
    pub(super) fn append_held(&mut self, ctx: &mut S::Context<'_>) {
        let is_busy = self.core.raft.oldest_log_write().is_some()
            || self.core.raft.rounds.late_at().is_some();
        if self.held.is_empty() || (self.core.raft.is_leader() && is_busy) {
            return;
        }
        let mut batch = Append::default();
        let backlog = self.disk_backlog();
        let mut delayed = Vec::new();
        while (!self.core.raft.is_leader()
            || self.core.raft.uncommitted_bytes() < MAX_UNCOMMITTED_BYTES)
            && let Some(proposal) = self.held.pop_front()
        {
            if backlog > S::max_flush_backlog(&proposal.command) {
                delayed.push(proposal);
                continue;
            }
            // Its timeout may be over.
            let Some(PendingProposal { deadline, .. }) =
                self.pending.proposals.remove(&proposal.id)
            else {
                continue;
            };
            if self.core.raft.is_leader() {
                self.add_to_batch(&mut batch, proposal, deadline, ctx);
            } else {
                self.send_outcome(proposal.id, NotApplied::NoLeader.into(), ctx);
            }
            if batch.bytes > MAX_BATCH_BYTES {
                self.append_batch(std::mem::take(&mut batch), ctx);
            }
        }
        for proposal in delayed.into_iter().rev() {
            self.held.push_front(proposal);
        }
        self.append_batch(batch, ctx);
    }

    /// A former leader delays nothing, so that its proposals can go to the next one.
    fn disk_backlog(&self) -> u64 {
        if self.core.raft.is_leader() {
            self.snapshots.disk_backlog(&self.core)
        } else {
            0
        }
    }

    /// Whether proposals wait until the leader has written its records or its manifest to files.
    pub(super) fn awaits_flush(&self) -> bool {
        let strictest = self.held().map(S::max_flush_backlog).min();
        strictest.is_some_and(|limit| self.disk_backlog() > limit)
    }

    /// Appends a proposal to the log as the leader.
    pub fn append(
        &mut self,
        proposal: Proposal<S::Command>,
        deadline: Time,
        ctx: &mut S::Context<'_>,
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
        ctx: &mut S::Context<'_>,
    ) {
        let id = proposal.id;
        // The proposer's clock may be wrong.
        let is_correcting = self
            .clock_correction
            .is_some_and(|correction| correction != id && self.is_pending(correction));
        proposal.time = if is_correcting {
            ctx.now().wall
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
        ctx: &mut S::Context<'_>,
    ) {
        debug_assert_eq!(
            proposals.len(),
            encoded.len(),
            "each proposal becomes one entry"
        );
        if self.core.raft.last_index() == self.core.raft.applied_index() {
            self.progress_at = ctx.now().time;
        }
        let is_appended = self
            .core
            .raft
            .propose(proposals.iter().map(|(id, _)| *id).zip(encoded));
        let last_index = self.core.raft.last_index();
        for (id, deadline) in proposals {
            if is_appended {
                self.core.raft.rounds.on_proposal(id.node, last_index);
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
    pub fn use_wall_clock_during(&mut self, id: ProposalId) {
        self.clock_correction = Some(id);
    }

    /// Creates an id for a proposal of the group's owner.
    pub fn next_internal_id(&mut self, ctx: &S::Context<'_>) -> ProposalId {
        self.pending.internal_id(self.core.node, ctx.boot())
    }

    /// Whether this is a proposal of the group's owner, on any node.
    pub fn is_internal(id: ProposalId) -> bool {
        PendingRequests::is_internal(id)
    }

    /// Whether a proposal has no outcome yet.
    pub fn is_pending(&self, id: ProposalId) -> bool {
        self.pending.proposals.contains_key(&id)
    }

    /// Sends an outcome to the node that made the proposal.
    pub fn send_outcome(
        &mut self,
        id: ProposalId,
        mut outcome: S::Outcome,
        ctx: &mut S::Context<'_>,
    ) {
        if let Some(state) = &self.core.state {
            state.complete_outcome(&mut outcome);
        }
        if id.node == self.core.node {
            self.core
                .outputs
                .push_back(GroupOutput::Outcome { id, outcome });
        } else {
            self.core
                .answer(id.node, GroupMessage::Outcome { id, outcome }, ctx);
        }
    }

    /// Handles the leader's response to a proposal of this node, or passes it on to the node whose
    /// proposal this one forwarded.
    pub(super) fn handle_outcome(
        &mut self,
        from: NodeId,
        id: ProposalId,
        outcome: S::Outcome,
        ctx: &mut S::Context<'_>,
    ) -> Result<(), &'static str> {
        // A node outside the group does not know the voters. Its owner tracks the pending
        // proposals.
        let knows_voters = self.core.is_voter_or_learner();
        if knows_voters && !self.core.is_in_group(from) {
            return Err("an outcome from a node that is not a voter");
        }
        if id.node != self.core.node {
            if knows_voters {
                self.core.send(
                    id.node,
                    Channel::Ordered,
                    GroupMessage::Outcome { id, outcome },
                    ctx,
                );
            }
            return Ok(());
        }
        if self.pending.proposals.remove(&id).is_some() || !knows_voters {
            self.core
                .outputs
                .push_back(GroupOutput::Outcome { id, outcome });
        }
        Ok(())
    }

    pub(super) fn arm_request_timer(&mut self, ctx: &mut S::Context<'_>) {
        let round = ctx.settings().raft.tick * 2;
        if !self.pending.is_idle() && self.pending.timer.arm(ctx.now().time, round) {
            ctx.schedule(ctx.now().time + round, self.core.id, GroupTimer::Requests);
        }
    }

    /// Gives up requests whose timeout is over.
    pub fn handle_request_timer(&mut self, ctx: &mut S::Context<'_>) {
        let now = ctx.now().time;
        if !self.pending.timer.fire(now) {
            return;
        }
        for id in self
            .pending
            .take_proposals(|proposal| proposal.deadline <= now)
        {
            // Other nodes track the timeouts of their own proposals.
            if id.node == self.core.node {
                self.send_outcome(id, NotApplied::Unknown.into(), ctx);
            }
        }
        self.read_handler().retry_reads(ctx);
    }

    /// Appends an empty entry, unless there is one after this index.
    pub fn provide_entry(&mut self, after: u64) {
        self.core.provide_entry(after)
    }

    /// Requests the event index for a linearizable read. The response follows once as
    /// [`GroupOutput::ReadIndex`]. A retried request with the same id has no effect.
    pub fn read_index(&mut self, id: ProposalId, ctx: &mut S::Context<'_>) {
        self.read_handler().read_index(id, ctx)
    }
}
