//! The three ways in which a group starts on a node.
//!
//! | the node | starts with |
//! |---|---|
//! | is one of the first voters | a snapshot of the initial state, which is the same on all of them |
//! | took part before under its id | the log on its disk |
//! | is new | an empty log. It does not vote before it has a snapshot |
//!
//! So no node votes with fewer entries than it has acknowledged, unless its disk has
//! [lost some](crate::log::log_loss).

use std::collections::VecDeque;
use std::sync::Arc;

use hivemind_types::Files;
use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::time::Time;
use raft::eraftpb::HardState;

use crate::comparison::Comparison;
use crate::group_core::GroupCore;
use crate::log::bootstrap::{BOOTSTRAP_POSITION, new_log};
use crate::log::raft_log::RaftLog;
use crate::log::recovery;
use crate::raft_node::RaftNode;
use crate::requests::pending_requests::PendingRequests;
use crate::{
    Backlog, Environment as _, PendingTimer, RaftGroup, RaftWrite, RecoverError, RecoveredRaftLog,
    Snapshots, StateMachine, StateTransfer, log_of_snapshot,
};

/// Which group runs, and where its state may keep files.
type Setup = (GroupId, Option<Arc<dyn Files>>);

impl<S: StateMachine> RaftGroup<S> {
    /// Lets a group that has just started use files.
    pub fn use_files(&mut self, files: Option<Arc<dyn Files>>) {
        self.transfer.use_files(files.clone());
        self.backlog.checkpoint = None;
        self.core.files = files;
        if let Some(state) = self.core.state.take() {
            self.snapshot_handler().set_state(state);
        }
    }

    /// Bootstraps a group. All its voters start with the same state. A single one becomes the
    /// leader as soon as the state is durable.
    pub fn bootstrap(
        setup: Setup,
        node: NodeId,
        state: S,
        seed: u64,
        ctx: &mut S::Context<'_>,
    ) -> Self {
        let (log, writes) = new_log(state.clone(), BOOTSTRAP_POSITION);
        let mut group = RaftGroup::start(setup, node, log, Some(state), seed, ctx);
        let number = group.core.raft.persist(ctx.now().time);
        group.core.persist(number, writes);
        group.campaign_if_sole_voter(ctx);
        group
    }

    /// Restores a group from its log on disk. It applies the committed entries after the last
    /// snapshot again, and returns what they changed as [`Applied`](crate::GroupOutput::Applied).
    ///
    /// # Errors
    /// [`RecoverError`] if the log is damaged, or a newer version wrote it.
    pub fn recover(
        setup: Setup,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut S::Context<'_>,
    ) -> Result<Self, RecoverError> {
        let recovered = recovery::check(node, log)?;
        let mut group = RaftGroup::start(setup, node, recovered.log, recovered.state, seed, ctx);
        // The owner may know that the state differs. Then it must not get a later snapshot.
        group.process_entries(ctx);
        if let Some(data) = group.core.unknown_data {
            return Err(RecoverError::Unknown(data));
        }
        group.core.update_membership();
        group.campaign_if_sole_voter(ctx);
        Ok(group)
    }

    /// Creates a learner that waits for a snapshot from the leader. Only for a node that was never
    /// a voter or learner under its current id. Any other node must recover its log, since it must
    /// not forget the entries and votes that it acknowledged.
    pub fn new_learner(setup: Setup, node: NodeId, seed: u64, ctx: &mut S::Context<'_>) -> Self {
        RaftGroup::start(
            setup,
            node,
            RaftLog::empty(HardState::default()),
            None,
            seed,
            ctx,
        )
    }

    fn start(
        (id, files): Setup,
        node: NodeId,
        log: RaftLog,
        state: Option<S>,
        seed: u64,
        ctx: &mut S::Context<'_>,
    ) -> Self {
        let raft = RaftNode::new(id, node, log, seed, S::HAS_LARGE_STATE, ctx.settings());
        let mut group = RaftGroup {
            reported_leader: (None, raft.term()),
            backlog: Backlog::new(raft.applied_index()),
            comparison: Comparison::new(raft.last_index(), ctx.now().time),
            core: GroupCore::new(id, node, raft, state, ctx.now().time),
            snapshots: Snapshots::new(ctx.now().time),
            transfer: StateTransfer::new(),
            pending: PendingRequests::new(ctx.random()),
            held: VecDeque::new(),
            progress_at: ctx.now().time,
            others_awaited_at: Time::ZERO,
            skipped_ticks: 0,
            round_timer: None,
            clock_correction: None,
            leading_term: None,
            tick_timer: PendingTimer::default(),
        };
        group.use_files(files);
        group.arm_tick(ctx);
        group
    }

    /// Starts an election at once if this node is the only voter.
    fn campaign_if_sole_voter(&mut self, ctx: &mut S::Context<'_>) {
        let is_sole_voter = self
            .core
            .state
            .as_ref()
            .is_some_and(|state| state.configuration().is_sole_voter(self.core.node));
        if is_sole_voter {
            self.core.raft.campaign("this node is the only voter");
            self.process(ctx);
        }
    }

    /// Gives up the lost entries if this node is the only voter. `skip` must keep the state from
    /// using their numbers again.
    pub fn continue_after_loss(&mut self, skip: impl FnOnce(S) -> S, ctx: &mut S::Context<'_>) {
        let Some((loss, state)) = self.loss().zip(self.core.state.as_ref()) else {
            return;
        };
        if loss.has_voter_change() || self.core.raft.has_pending_writes() {
            return;
        }
        let apply_rest = |state| {
            self.core
                .log_tail()
                .apply_to(state, |_, proposal| proposal, ctx.keys())
        };
        let Ok(state) = state.clone().continue_alone(apply_rest) else {
            return;
        };
        let configuration = state.configuration();
        // A learner may have the entries.
        if configuration.is_sole_voter(self.core.node) && configuration.learners.is_empty() {
            self.replace_log(skip(state), ctx);
            self.campaign_if_sole_voter(ctx);
        }
    }

    /// Replaces all entries by a snapshot of `state`, in a new term.
    fn replace_log(&mut self, state: S, ctx: &mut S::Context<'_>) {
        let index = self.core.raft.last_index() + 1;
        let term = self.core.raft.term() + 1;
        let (log, mut writes) = new_log(state.clone(), (index, term));
        writes.push(RaftWrite::Compact { below: index + 1 });
        self.core.raft = RaftNode::new(
            self.core.id,
            self.core.node,
            log,
            ctx.random(),
            S::HAS_LARGE_STATE,
            ctx.settings(),
        );
        self.core.received_state = None;
        self.backlog.entries.clear();
        self.install_snapshot(state, index, ctx.now().time);
        let number = self.core.raft.persist(ctx.now().time);
        self.core.persist(number, writes);
    }

    /// A log from which this node continues as after a restart. `None` while it gets the state of
    /// the leader.
    pub fn export_log(&self) -> Option<RecoveredRaftLog> {
        if self.backlog.has_diverged() {
            return None;
        }
        self.core.raft.export_log(self.core.state.as_ref())
    }

    /// The log with which this node continues from `state`. It replaces all entries on disk.
    pub fn log_from(&self, state: S) -> RecoveredRaftLog {
        log_of_snapshot(
            state,
            (self.core.raft.last_index() + 1, self.core.raft.term() + 1),
        )
    }
}
