//! Tracks which node leads, and ends or transfers the leadership of this node.
//!
//! | state | meaning |
//! |---|---|
//! | follower or candidate | forwards requests to the leader, if it knows one |
//! | leader | appends proposals, but may not know yet which entries are committed |
//! | established leader | has committed an entry in its term, so it may confirm reads |
//!
//! The next leader may commit or drop what this one has appended. So those proposals get an unknown
//! outcome, and never a refusal.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::settings::RaftSettings;
use hivemind_types::time::Time;

use crate::requests::pending_requests::Stage;
use crate::{Environment as _, GroupOutput, NotApplied, RaftGroup, StateMachine};

/// A write that begins a log file or saves a snapshot takes about this many syncs, while the other
/// voters may need only one.
const MAX_SYNCS_OF_WRITE: u32 = 12;
/// The longest time for which the other voters wait for the leader's disk, as a multiple of the
/// shortest. With the default settings, these are 4 s and 1 s. After a stall of the others, the
/// election takes up to 8 s more.
const MAX_PATIENCE: u32 = 4;

fn two_election_timeouts(settings: &RaftSettings) -> Duration {
    settings.tick * u32::try_from(settings.election_ticks * 2).unwrap_or(u32::MAX)
}

impl<S: StateMachine> RaftGroup<S> {
    /// Whether this node considers itself the leader.
    pub fn is_leader(&self) -> bool {
        self.core.raft.is_leader()
    }

    /// Whether this node is the leader and knows all committed entries.
    pub fn is_established(&self) -> bool {
        self.core.raft.is_established()
    }

    /// The leader that this node knows in its term.
    pub fn leader(&self) -> Option<NodeId> {
        self.core.raft.leader()
    }

    /// The current term of this node.
    pub fn term(&self) -> u64 {
        self.core.raft.term()
    }

    /// The time since this node last had contact with a leader.
    pub fn time_without_leader(&self, now: Time) -> Duration {
        self.leader_heard_at()
            .map_or(Duration::ZERO, |heard_at| now.since(heard_at))
    }

    /// When this node last had contact with a leader. `None` if it is the leader.
    pub fn leader_heard_at(&self) -> Option<Time> {
        (!self.is_leader()).then_some(self.core.contacts.leader_heard_at)
    }

    /// Whether this node has had recent contact with a majority of the voters. It counts itself
    /// only with a whole log.
    pub fn has_quorum(&self, ctx: &S::Context<'_>) -> bool {
        let mut reachable = self.reachable_nodes(ctx);
        if self.loss().is_some() {
            reachable.remove(&self.core.node);
        }
        self.core
            .state
            .as_ref()
            .is_some_and(|state| state.configuration().has_quorum(&reachable))
    }

    /// The voters and learners that sent a Raft message within two election timeouts, and this
    /// node.
    pub fn reachable_nodes(&self, ctx: &S::Context<'_>) -> BTreeSet<NodeId> {
        let limit = two_election_timeouts(&ctx.settings().raft) * self.slowdown(ctx);
        self.core
            .contacts
            .heard_within(limit, ctx.now().time)
            .chain([self.core.node])
            .collect()
    }

    /// On the leader: the reachable nodes on which a change of the voters may rely. An election
    /// takes less than two timeouts, so a predecessor that has failed would still count as
    /// reachable.
    pub fn dependable_nodes(&self, ctx: &S::Context<'_>) -> BTreeSet<NodeId> {
        let mut nodes = self.reachable_nodes(ctx);
        nodes.retain(|node| {
            *node == self.core.node || self.core.contacts.is_heard_since_last_leader(*node)
        });
        nodes
    }

    /// Starts to transfer leadership to another voter.
    pub fn transfer_leadership(&mut self, to: NodeId) {
        self.core.raft.transfer_leadership(to);
    }

    /// Whether this leader waits for its successor. It accepts no proposals meanwhile.
    pub fn is_transferring_leadership(&self) -> bool {
        self.core.raft.is_transferring_leadership()
    }

    /// No process listens at the port of a node. If that is the leader, waiting for it is useless.
    pub fn handle_closed_port(&mut self, node: NodeId) {
        if !self.is_leader() && self.leader() == Some(node) {
            self.core.raft.end_lease();
        }
    }

    /// Makes the leader step down if its disk hangs, and the other voters have been ahead for a
    /// while. A leader cannot apply entries that are not on its own disk. But if all disks are slow,
    /// an election would only fail the writes in flight.
    pub(super) fn step_down_if_disk_hangs(&mut self, ctx: &S::Context<'_>) {
        let now = ctx.now().time;
        let Some(since) = self.core.raft.oldest_log_write() else {
            return;
        };
        if !self.core.raft.is_overtaken()
            && !ctx.settings().has_bug(InjectedBug::SlowLeaderStepsDown)
        {
            self.others_awaited_at = now;
        }
        // The way to the other voters says nothing about their disks.
        let round_trips = self
            .core
            .contacts
            .nodes()
            .map(|node| ctx.link(node).round_trip);
        let time_of_others = self
            .others_awaited_at
            .since(since + round_trips.max().unwrap_or_default());
        // The others may have stalled only once, so their time counts only up to a limit.
        let shortest = two_election_timeouts(&ctx.settings().raft);
        let patience =
            (time_of_others * MAX_SYNCS_OF_WRITE).clamp(shortest, shortest * MAX_PATIENCE);
        let time_behind = now.since(since.max(self.others_awaited_at));
        if !self.core.raft.is_leader()
            || time_behind < patience
            || ctx.settings().has_bug(InjectedBug::StuckDiskLeads)
        {
            return;
        }
        let mut others = self.reachable_nodes(ctx);
        others.remove(&self.core.node);
        if self
            .core
            .state
            .as_ref()
            .is_some_and(|state| state.configuration().has_quorum(&others))
        {
            self.core.raft.step_down("a write of the log hangs");
        }
    }

    /// Reports a new leader or term.
    pub(super) fn update_leadership(&mut self, ctx: &mut S::Context<'_>) {
        let leading_term = self.core.raft.is_leader().then(|| self.core.raft.term());
        if leading_term != self.leading_term {
            if self.leading_term.is_some() {
                self.on_leadership_lost(ctx);
            }
            self.leading_term = leading_term;
            if leading_term.is_some() {
                self.core
                    .outputs
                    .push_back(GroupOutput::LeadershipChanged { is_leader: true });
            }
        }
        let leader = self.core.raft.leader();
        let term = self.core.raft.term();
        if (leader, term) != self.reported_leader {
            self.reported_leader = (leader, term);
            self.core
                .outputs
                .push_back(GroupOutput::LeaderChanged { leader, term });
            if leader.is_some() {
                self.read_handler().repeat_reads(ctx);
            }
        }
    }

    fn on_leadership_lost(&mut self, ctx: &mut S::Context<'_>) {
        self.core.contacts.leader_heard_at = ctx.now().time;
        self.core
            .outputs
            .push_back(GroupOutput::LeadershipChanged { is_leader: false });
        self.read_handler().fail_remote_reads(ctx);
        for id in self
            .pending
            .take_proposals(|proposal| proposal.stage == Stage::Appended)
        {
            self.send_outcome(id, NotApplied::Unknown.into(), ctx);
        }
    }
}
