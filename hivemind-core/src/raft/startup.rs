//! The three ways in which a group starts on a node.
//!
//! | the node | starts with |
//! |---|---|
//! | is one of the first voters | a snapshot of the initial state, which is the same on all of them |
//! | took part before under its id | the log on its disk |
//! | is new | an empty log. It does not vote before it has a snapshot |
//!
//! So no node votes with fewer entries than it has acknowledged, unless its disk has
//! [lost some](super::log_loss).

use std::collections::VecDeque;
use std::sync::Arc;

use hivemind_records::store::Files;
use raft::eraftpb::HardState;

use super::backlog::Backlog;
use super::comparison::Comparison;
use super::contacts::Contacts;
use super::forwarders::Forwarders;
use super::log_clock::LogClock;
use super::members::Members;
use super::pending_requests::PendingRequests;
use super::pending_timer::PendingTimer;
use super::raft_log::{self, RaftLog};
use super::raft_node::RaftNode;
use super::snapshot_job::SnapshotJobs;
use super::snapshots::Renewal;
use super::{
    BOOTSTRAP_POSITION, RaftGroup, RecoverError, RepairCounts, StateMachine, encode_snapshot,
    recovery,
};
use crate::context::Context;
use crate::ids::{GroupId, NodeId};
use crate::storage::{RaftSnapshot, RaftWrite, RecoveredRaftLog};

/// Which group runs, and where its state may keep files.
pub(crate) type Setup = (GroupId, Option<Arc<dyn Files>>);

/// The Raft log that each voter has on disk after the bootstrap of a group: only a snapshot.
pub(crate) fn bootstrap_log<S: StateMachine>(state: S) -> RecoveredRaftLog {
    log_of_snapshot(state, BOOTSTRAP_POSITION)
}

/// A Raft log that consists of a snapshot at this index and term.
pub(crate) fn log_of_snapshot<S: StateMachine>(
    state: S,
    (index, term): (u64, u64),
) -> RecoveredRaftLog {
    let snapshot = raft_log::snapshot_of(encode_snapshot(state, index), term);
    let hard_state = HardState {
        term,
        commit: index,
        ..HardState::default()
    };
    RecoveredRaftLog {
        hard_state: Some(raft_log::protobuf_bytes(&hard_state)),
        snapshot: Some(RaftSnapshot {
            index,
            term,
            bytes: raft_log::protobuf_bytes(&snapshot),
        }),
        entries: Vec::new(),
    }
}

/// The same log in memory, and the writes that make it durable.
fn new_log<S: StateMachine>(state: S, (index, term): (u64, u64)) -> (RaftLog, Vec<RaftWrite>) {
    let snapshot = raft_log::snapshot_of(encode_snapshot(state, index), term);
    let hard_state = HardState {
        term,
        commit: index,
        ..HardState::default()
    };
    let writes = vec![
        raft_log::snapshot_write(&snapshot),
        raft_log::log_write(Some(&hard_state), &[]),
    ];
    (
        RaftLog::new(hard_state, snapshot, (index, term), Vec::new()),
        writes,
    )
}

impl<S: StateMachine> RaftGroup<S> {
    /// Bootstraps a group. All its voters start with the same state. A single one becomes the
    /// leader as soon as the state is durable.
    pub(crate) fn bootstrap(
        setup: Setup,
        node: NodeId,
        state: S,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Self {
        let (log, writes) = new_log(state.clone(), BOOTSTRAP_POSITION);
        let mut group = RaftGroup::start(setup, node, log, Some(state), seed, ctx);
        let number = group.raft.persist(ctx.now.time);
        group.persist(number, writes);
        group.campaign_if_sole_voter(ctx);
        group
    }

    /// Restores a group from its log on disk. It applies the committed entries after the last
    /// snapshot again, and returns what they changed as [`GroupOutput::Applied`].
    ///
    /// # Errors
    /// [`RecoverError`] if the log is damaged, or a newer version wrote it.
    pub(crate) fn recover(
        setup: Setup,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Result<Self, RecoverError> {
        let recovered = recovery::check(node, log)?;
        let mut group = RaftGroup::start(setup, node, recovered.log, recovered.state, seed, ctx);
        // The owner may know that the state differs. Then it must not get a later snapshot.
        group.process_entries(ctx);
        if let Some(data) = group.unknown_data {
            return Err(RecoverError::Unknown(data));
        }
        group.update_membership();
        group.campaign_if_sole_voter(ctx);
        Ok(group)
    }

    /// Creates a learner that waits for a snapshot from the leader. Only for a node that was never
    /// a voter or learner under its current id. Any other node must recover its log, since it must
    /// not forget the entries and votes that it acknowledged.
    pub(crate) fn new_learner(
        setup: Setup,
        node: NodeId,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Self {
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
        ctx: &mut Context<'_>,
    ) -> Self {
        let raft = RaftNode::new(id, node, log, seed, ctx.settings);
        let mut clock = LogClock::default();
        if let Some(state) = &state {
            clock.follow(state.log_time(), ctx.now.time);
        }
        let mut group = RaftGroup {
            id,
            node,
            reported_leader: (None, raft.term()),
            backlog: Backlog::new(raft.applied_index()),
            comparison: Comparison::new(raft.last_index(), ctx.now.time),
            raft,
            state,
            pending: PendingRequests::new(ctx.rng.next()),
            held: VecDeque::new(),
            progress_at: ctx.now.time,
            skipped_ticks: 0,
            round_timer: None,
            clock,
            clock_correction: None,
            outputs: VecDeque::new(),
            members: Members::default(),
            snapshot_builder: None,
            snapshot_jobs: SnapshotJobs::new(ctx.now.time),
            offer: None,
            snapshot_needed_at: None,
            files: None,
            receiver: None,
            has_peer_messages: false,
            has_digests: false,
            differing_state: None,
            repair_counts: RepairCounts::default(),
            renewal: Renewal::new(ctx.now.time),
            forwarders: Forwarders::default(),
            contacts: Contacts::new(ctx.now.time),
            leading_term: None,
            unknown_data: None,
            tick_timer: PendingTimer::default(),
        };
        group.use_files(files);
        group.arm_tick(ctx);
        group
    }

    /// Starts an election at once if this node is the only voter.
    fn campaign_if_sole_voter(&mut self, ctx: &mut Context<'_>) {
        let is_sole_voter = self
            .state
            .as_ref()
            .is_some_and(|state| state.configuration().is_sole_voter(self.node));
        if is_sole_voter {
            self.raft.campaign();
            self.process(ctx);
        }
    }

    /// Gives up the lost entries if this node is the only voter. `skip` must keep the state from
    /// using their numbers again.
    pub(crate) fn continue_after_loss(&mut self, skip: impl FnOnce(S) -> S, ctx: &mut Context<'_>) {
        let Some((loss, state)) = self.loss().zip(self.state.as_ref()) else {
            return;
        };
        if loss.has_voter_change() || self.raft.has_pending_writes() {
            return;
        }
        let apply_rest = |state| {
            self.log_tail()
                .apply_to(state, |_, proposal| proposal, ctx.keys)
        };
        let Ok(state) = state.clone().continue_alone(apply_rest) else {
            return;
        };
        let configuration = state.configuration();
        // A learner may have the entries.
        if configuration.is_sole_voter(self.node) && configuration.learners.is_empty() {
            self.replace_log(skip(state), ctx);
            self.campaign_if_sole_voter(ctx);
        }
    }

    /// Replaces all entries by a snapshot of `state`, in a new term.
    fn replace_log(&mut self, state: S, ctx: &mut Context<'_>) {
        let index = self.raft.last_index() + 1;
        let term = self.raft.term() + 1;
        let (log, mut writes) = new_log(state.clone(), (index, term));
        writes.push(RaftWrite::Compact { below: index + 1 });
        self.raft = RaftNode::new(self.id, self.node, log, ctx.rng.next(), ctx.settings);
        self.backlog.entries.clear();
        self.install_snapshot(state, index, ctx.now.time);
        let number = self.raft.persist(ctx.now.time);
        self.persist(number, writes);
    }

    /// A log from which this node continues as after a restart. `None` while it gets the state of
    /// the leader.
    pub(crate) fn export_log(&self) -> Option<RecoveredRaftLog> {
        if self.has_diverged() {
            return None;
        }
        self.raft.export_log(self.state.as_ref())
    }

    /// The log with which this node continues from `state`. It replaces all entries on disk.
    pub(crate) fn log_from(&self, state: S) -> RecoveredRaftLog {
        log_of_snapshot(state, (self.raft.last_index() + 1, self.raft.term() + 1))
    }
}
