//! Connects the [repair](hivemind_records::repair) of a region to its Raft group.
//!
//! A damaged file says nothing about the log and the vote, so the voter keeps both. If it cannot
//! apply the next entry, it hands the leadership over, or skips to the state of the leader.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_raft::{RaftGroup, StateMachine};
use hivemind_records::repair::{Answer, Question, Repair, Situation};
use hivemind_records::{allow_bound_files, assume_intact_files};
use imbl::OrdMap;

use crate::groups::ReplicatedData;
use crate::groups::state::record_storage::RegionGroup as _;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::node_message::PeerMessage;
use crate::time::Time;
use crate::wire::event::VotingStatus;

/// The time between two requests for a snapshot, or two attempts to hand over.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The same, for a leader that does not know which voter can go on.
const BLIND_RETRY_DELAY: Duration = Duration::from_secs(5);
/// A copy that differs asks this often for a leader from the majority. Then any leader serves,
/// unless that knows of a difference itself.
const MAX_LEADER_REQUESTS: u32 = 30;

#[derive(Default)]
pub(super) struct Repairs {
    repair: Repair,
    /// The receiver and the number of the last request.
    asked: Option<(NodeId, u64)>,
    next_attempt: Time,
    /// See [`MAX_LEADER_REQUESTS`].
    leader_requests: u32,
    /// The voters that the control plane has chosen for the group.
    pub(super) chosen: OrdMap<NodeId, VotingStatus>,
}

fn situation<D: ReplicatedData>(group: &RaftGroup<ReplicatedState<D>>, now: Time) -> Situation {
    Situation::new(
        group.applied_index(),
        group.backlog().stalled_since().is_some(),
        now,
    )
}

/// Call this before each tick, in which the region may begin a file.
pub(super) fn choose_checksums<D: ReplicatedData>(
    group: &mut RaftGroup<ReplicatedState<D>>,
    ctx: &Context<'_>,
) {
    let Some(region) = group.region_mut() else {
        return;
    };
    if ctx.settings.has_bug(InjectedBug::UnboundChecksums) {
        assume_intact_files(region);
    } else {
        allow_bound_files(region);
    }
}

pub(super) fn answer<D: ReplicatedData>(
    group: &mut RaftGroup<ReplicatedState<D>>,
    number: u64,
    question: &Question,
) -> Option<PeerMessage> {
    if group.has_diverged() {
        return None;
    }
    let answer = group
        .region_mut()
        .map_or(Ok(Answer::NOTHING), |region| region.answer_voter(question))
        .ok()?;
    Some(PeerMessage::Answer {
        number,
        position: group.applied_index(),
        answer,
    })
}

impl Repairs {
    /// Call this at each tick, and after each response.
    pub(super) fn advance<D: ReplicatedData>(
        &mut self,
        id: GroupId,
        group: &mut RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) {
        let situation = situation(group, ctx.now.time);
        let mut others = group
            .state()
            .map(|state| state.others(group.node()))
            .unwrap_or_default();
        // A stalled leader cannot apply the removal of a voter, and must not wait for its response
        // for ever.
        if group.is_stalled() && group.is_leader() && !self.chosen.is_empty() {
            let reachable = group.reachable_nodes(ctx);
            others.retain(|node| {
                reachable.contains(node) || self.chosen.get(node) == Some(&VotingStatus::Voter)
            });
        }
        let may_ask = group.is_voter_or_learner();
        if let Some(region) = group.region_mut()
            && may_ask
        {
            region.allow_repairs();
            if let Some((to, question)) = self.repair.poll(region, &others, situation) {
                // A random number cannot be that of a request from before a restart.
                let (_, number) = *self.asked.insert((to, ctx.rng.next()));
                PeerMessage::Question { number, question }.send(id, to, ctx);
            }
        }
        let region = group.state().and_then(ReplicatedState::region);
        // Other data has no files to repair. It is only replaced as a whole.
        if region.is_none() && !group.has_diverged() {
            self.leader_requests = 0;
            return group.backlog_mut().await_state(false);
        }
        let other_leader = if may_ask && !group.is_leader() {
            group.leader()
        } else {
            None
        };
        let needs_state_of = |leader| {
            region.is_some_and(|region| self.repair.needs_state_of(leader, region, situation))
        };
        let source = other_leader.filter(|leader| group.has_diverged() || needs_state_of(*leader));
        let ahead: BTreeSet<NodeId> = region
            .map(|region| self.repair.voters_ahead(region, situation).collect())
            .unwrap_or_default();
        // A replica that is stalled anyway goes on if its data returns.
        let awaits_state = source.is_some() && group.backlog().stalled_since().is_none();
        group.backlog_mut().await_state(awaits_state);
        if ctx.now.time < self.next_attempt {
            return;
        }
        let majority = group
            .backlog()
            .agreeing_voters()
            .map(|voters| voters & &others)
            .unwrap_or_default();
        if majority.is_empty() {
            self.leader_requests = 0;
        }
        match source {
            Some(leader)
                if !majority.is_empty()
                    && !majority.contains(&leader)
                    && self.leader_requests < MAX_LEADER_REQUESTS =>
            {
                self.next_attempt = ctx.now.time + RETRY_DELAY;
                self.leader_requests += 1;
                let target = *majority
                    .iter()
                    .cycle()
                    .nth(self.leader_requests as usize)
                    .expect("the majority has a voter");
                tracing::debug!(
                    group_id = %id,
                    to = %target,
                    "requesting a leader whose replica agrees with the majority"
                );
                PeerMessage::LeaderWanted { target }.send(id, leader, ctx);
            }
            Some(leader) => {
                self.next_attempt = ctx.now.time + RETRY_DELAY;
                PeerMessage::SnapshotWanted {
                    after: group.applied_index(),
                }
                .send(id, leader, ctx);
            }
            None if !group.is_leader() => {}
            None if !majority.is_disjoint(&group.reachable_nodes(ctx)) => {
                self.hand_over(group, &majority, RETRY_DELAY, ctx)
            }
            None if group.has_diverged() || (group.is_stalled() && !may_ask) => {
                self.hand_over(group, &others, BLIND_RETRY_DELAY, ctx)
            }
            None => self.hand_over(group, &ahead, RETRY_DELAY, ctx),
        }
    }

    fn hand_over<D: ReplicatedData>(
        &mut self,
        group: &mut RaftGroup<ReplicatedState<D>>,
        candidates: &BTreeSet<NodeId>,
        pause: Duration,
        ctx: &mut Context<'_>,
    ) {
        if candidates.is_empty() {
            return;
        }
        let Some(configuration) = group.state().map(ReplicatedState::configuration) else {
            return;
        };
        let reachable = group.reachable_nodes(ctx);
        let ready: Vec<NodeId> = candidates
            .intersection(&configuration.incoming)
            .copied()
            .filter(|node| reachable.contains(node))
            .collect();
        if let Some(successor) = ctx.rng.sample(&ready, 1).pop() {
            self.next_attempt = ctx.now.time + pause;
            tracing::debug!(
                group_id = %group.id(),
                to = %successor,
                "transferring leadership, because this replica needs repair"
            );
            group.transfer_leadership(successor);
        }
    }

    /// Takes a response, if its sender and number are those of the last request.
    pub(super) fn take<D: ReplicatedData>(
        &mut self,
        group: &mut RaftGroup<ReplicatedState<D>>,
        asked: (NodeId, u64),
        position: u64,
        answer: Answer,
        now: Time,
    ) {
        if self.asked.take_if(|open| *open == asked).is_some()
            && let Some(region) = group.region_mut()
        {
            self.repair.take(region, answer, position, now);
        }
    }

    /// See [`Repair::loss_command`].
    pub(super) fn loss_command<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        now: Time,
    ) -> Option<Vec<u8>> {
        let region = group.state()?.region()?;
        self.repair.loss_command(region, situation(group, now))
    }

    pub(super) fn fetched_bytes(&self) -> u64 {
        self.repair.fetched_bytes()
    }

    pub(super) fn waits_for_voters(&self) -> bool {
        self.repair.silent().next().is_some()
    }
}
