//! What only the leader of the control plane does: it admits proposals to the log, and keeps the
//! voters and members healthy.
//!
//! Raft can change its voters, but does not say when. Here no operator is needed for that. The
//! leader runs a *review* every few ticks and after new events:
//!
//! 1. It determines which members have failed, from the reports of other members.
//! 2. It takes at most one step towards the desired voters: a configuration change, or a transfer
//!    of leadership.
//! 3. It chooses new voters for the regions that need them.
//! 4. It proposes to remove failed members, and the maintenance that is due.
//!
//! Nothing in [`Leader`] is replicated or stored. That is safe because a review changes the
//! replicated state only through the log. A new leader measures downtimes from zero and plans
//! again from the committed state, once it has committed an entry in its own term.

mod blocked_proposals;
mod event_limit;
pub(super) mod gate;
mod maintenance;
mod other_voters;
mod proposal_checks;
mod transfer;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use hivemind_raft::PendingTimer;
use hivemind_types::ids::{GroupId, NodeId, ProposalId};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::settings::odd_voters;
use hivemind_types::time::Time;
use hivemind_types::wire::command::{Outcome, Proposal, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{LeaveReason, VotingStatus};
use hivemind_types::wire::region::{RegionInfo, RegionName};

use self::blocked_proposals::BlockedProposals;
use self::event_limit::EventLimit;
use self::maintenance::Maintenance;
use self::other_voters::OtherVoters;
use self::proposal_checks::{ended_membership, refusal};
use self::transfer::{LeaderTransfer, choose_target};
use super::ControlGroup;
use super::health::downtimes::Downtimes;
use super::health::failure_reports::{FailedMember, FailureReports, ProbeRequest};
use super::health::follower_health::FollowerHealth;
use super::health::uptimes::Uptimes;
use super::output::Output;
use super::planning::region_planner::RegionPlanner;
use super::planning::vote_count;
use super::planning::voter_planner::{Step, VoterPlanner};
use super::state::member_updates;
use crate::context::Context;
use crate::context::links::neighborhood_timeout;
use crate::context::timers::Timer;
use crate::protocol::frame::{Channel, LeaderHeartbeat};
use crate::protocol::message::MembershipMessage;

/// The interval of reviews, in ticks of Raft.
const REVIEW_TICKS: u32 = 4;

/// The state that a voter needs as the leader.
#[derive(Debug, Default)]
pub(super) struct Leader {
    blocked: BlockedProposals,
    /// The members whose membership a proposal in the log ends.
    ending_memberships: BTreeMap<ProposalId, NodeId>,
    transfer: LeaderTransfer,
    event_limit: EventLimit,
    pub(super) failure_reports: FailureReports,
    pub(super) follower_health: FollowerHealth,
    downtimes: Downtimes,
    uptimes: Uptimes,
    maintenance: Maintenance,
    /// The members whose voting status the last proposed configuration change affects.
    changing_voters: BTreeSet<NodeId>,
    pub(super) other_voters: OtherVoters,
    /// The last proposals that choose voters of regions.
    region_changes: BTreeMap<GroupId, ProposalId>,
    /// The regions without a majority, with the voters that failed.
    pub(super) lost_regions: Vec<(RegionName, Vec<NodeId>)>,
    /// The voters of regions that are down, and cannot be replaced now.
    irreplaceable: BTreeSet<NodeId>,
    /// Whether to review the group now instead of at the next timer.
    review_needed: bool,
    heartbeat_count: u64,
    heartbeat_timer: PendingTimer,
    review_timer: PendingTimer,
    request_timer: PendingTimer,
}

impl Leader {
    pub(super) fn on_leadership_gained(&mut self, ctx: &mut Context<'_>) {
        self.heartbeat_count = 0;
        self.review_needed = true;
        self.follower_health.reset(ctx.now.time);
        self.downtimes = Downtimes::default();
        self.uptimes = Uptimes::default();
        self.arm_heartbeat_timer(ctx);
        self.arm_review_timer(ctx);
    }

    pub(super) fn on_leadership_lost(&mut self) {
        self.changing_voters.clear();
        self.failure_reports.clear();
    }

    /// Handles applied entries. Every voter and learner does this, since it may become the leader.
    pub(super) fn on_applied(
        &mut self,
        commands: &[ControlOperation],
        has_events: bool,
        group: &ControlGroup,
        now: Time,
    ) {
        if !group.is_changing() {
            self.changing_voters.clear();
        }
        // The other commands matter only if they produce an event.
        let changes_overrides = |command: &ControlOperation| {
            matches!(
                command,
                ControlOperation::AddVoter { .. } | ControlOperation::RemoveVoter { .. }
            )
        };
        self.review_needed |= has_events || commands.iter().any(changes_overrides);
        for command in commands {
            if let ControlOperation::FinishRestart { node } = command {
                self.failure_reports.restart_finished(*node, now);
                self.downtimes.forget(*node);
            }
        }
    }

    /// Appends a proposal to the log, holds it back until a voter is demoted, or refuses it.
    pub(super) fn handle_proposal(
        &mut self,
        proposal: Proposal<ControlOperation>,
        deadline: Time,
        group: &mut ControlGroup,
        ctx: &mut Context<'_>,
    ) {
        let id = proposal.id;
        // This is a retry. The first attempt is still pending, and gets the outcome.
        if self.blocked.contains(id) || self.transfer.has_id(id) {
            return;
        }
        if let Some(refusal) = refusal(&proposal, group, ctx) {
            return group.send_outcome(id, Outcome::Refused(refusal), ctx);
        }
        let proposer = id.node;
        // Each event goes to all nodes, so one member must not flood the log with its changes.
        if proposal.command.reports_own_change()
            && !group.is_in_group(proposer)
            && !self.event_limit.allow(proposer, ctx.now.time)
        {
            return group.send_outcome(id, Outcome::Refused(Refusal::Busy), ctx);
        }
        // A transfer never enters the log.
        if let ControlOperation::TransferLeadership { target } = proposal.command {
            return self.transfer.request(id, target, deadline, group, ctx);
        }
        let ended_membership = ended_membership(&proposal.command, group);
        if let Some(blocker) =
            ended_membership.filter(|node| self.must_stay(*node, &proposal.command, group, ctx))
        {
            if is_eviction(&proposal.command)
                && let Some(refusal) = self.last_copy_refusal(blocker, group)
            {
                group.send_outcome(id, Outcome::Refused(refusal), ctx);
            } else if self.is_last_possible_voter(blocker, group, ctx) {
                group.send_outcome(
                    id,
                    Outcome::Refused(Refusal::StillVoter { node: blocker }),
                    ctx,
                );
            } else if self.blocked.len() >= ctx.settings.raft.max_proposals {
                group.send_outcome(id, Outcome::Refused(Refusal::Busy), ctx);
            } else {
                self.blocked.push(proposal, blocker, deadline);
                self.review_needed = true;
            }
            return;
        }
        self.ending_memberships
            .extend(ended_membership.map(|node| (id, node)));
        let sets_clock_back = matches!(proposal.command, ControlOperation::SetClockBack { .. });
        group.append(proposal, deadline, ctx);
        if sets_clock_back {
            group.use_wall_clock_during(id);
        }
    }

    /// Whether `node` is the only voter and no other member can replace it.
    fn is_last_possible_voter(
        &self,
        node: NodeId,
        group: &ControlGroup,
        ctx: &Context<'_>,
    ) -> bool {
        let Some(state) = group.state() else {
            return true;
        };
        let is_only_voter =
            state.cluster_state.is_voter(node) && state.cluster_state.voters().count() == 1;
        is_only_voter
            && !self
                .voter_planner(&BTreeSet::new(), group, ctx)
                .is_some_and(|planner| planner.has_candidate())
    }

    /// Whether a node is a voter or learner, or about to become one, or a voter of another Raft
    /// group. This command cannot end its membership yet.
    fn must_stay(
        &self,
        node: NodeId,
        command: &ControlOperation,
        group: &ControlGroup,
        ctx: &Context<'_>,
    ) -> bool {
        // A region without a majority never replaces it. The host may be stolen, or may have set
        // the last replica aside and need a new id to use it.
        let ends_lost_voter = (is_eviction(command)
            || matches!(command, ControlOperation::Join(_)))
            && self.irreplaceable.contains(&node);
        group.is_in_group(node)
            || self.changing_voters.contains(&node)
            || (!ends_lost_voter
                && self.other_voters.must_stay(
                    node,
                    command,
                    ctx.settings.control.replace_after,
                    ctx.now.time,
                ))
    }

    /// Refuses to evict a running voter that its region cannot replace. It may have the last
    /// replica.
    fn last_copy_refusal(&self, node: NodeId, group: &ControlGroup) -> Option<Refusal> {
        // This voter is down and may be stolen, so its eviction must stay possible.
        if self.irreplaceable.contains(&node) {
            return None;
        }
        let state = &group.state()?.cluster_state;
        // A daemon holds the replica of a state machine until a host has started with it.
        let holds_copy = |region: &RegionInfo| {
            region.reported.is_empty() && region.leaving.contains(&node) && !state.has_failed(node)
        };
        state
            .regions()
            .iter()
            .filter(|(_, region)| region.voters.contains(&node) || holds_copy(region))
            .find_map(|(group, region)| {
                let kind = group.kind();
                let name = &region.name;
                let is_alone = || {
                    state
                        .hosts_of_region(region)
                        .all(|other| other == node || !state.can_vote_together(node, other))
                };
                let advice = match self.lost_regions.iter().find(|(lost, _)| lost == name) {
                    Some(_) => {
                        format!("run `hivemind region recover {name}` on it, and let another host take part")
                    }
                    None if holds_copy(region) || (region.voters.len() == 1 && is_alone()) => {
                        "let another host take part".to_owned()
                    }
                    None => return None,
                };
                let reason = format!("this host may have the last copy of the {kind} {name}; first {advice}, or run `hivemind region delete {name}`");
                Some(Refusal::Invalid { reason })
            })
    }

    /// Forwards blocked proposals to a new leader. They are not in the log yet.
    pub(super) fn forward_blocked(&mut self, group: &mut ControlGroup, ctx: &mut Context<'_>) {
        if group.leader().is_some_and(|leader| leader != group.node()) {
            for blocked in self.blocked.take(|_| true) {
                group.forward(blocked.proposal, ctx);
            }
        }
    }

    /// Does the work that became possible or necessary. Returns whether the group has new work.
    pub(super) fn process(
        &mut self,
        group: &mut ControlGroup,
        outputs: &mut VecDeque<Output>,
        ctx: &mut Context<'_>,
    ) -> bool {
        self.transfer.process(group, ctx);
        let has_resumed = self.resume_blocked(group, ctx);
        let has_proposed =
            self.review_needed && group.is_established() && self.review(group, outputs, ctx);
        has_resumed || has_proposed
    }

    /// Appends the blocked proposals whose voter is demoted. Returns whether there were any.
    fn resume_blocked(&mut self, group: &mut ControlGroup, ctx: &mut Context<'_>) -> bool {
        if !group.is_leader() {
            return false;
        }
        let mut blocked = std::mem::take(&mut self.blocked);
        let ready = blocked.take(|blocked| {
            !self.must_stay(blocked.blocker, &blocked.proposal.command, group, ctx)
        });
        self.blocked = blocked;
        let any = !ready.is_empty();
        for blocked in ready {
            self.handle_proposal(blocked.proposal, blocked.deadline, group, ctx);
        }
        any
    }

    pub(super) fn arm_request_timer(&mut self, ctx: &mut Context<'_>) {
        let round = ctx.settings.raft.tick * 2;
        let is_waiting = self.blocked.len() > 0 || self.transfer.is_pending();
        if is_waiting && self.request_timer.arm(ctx.now.time, round) {
            ctx.set_timer(round, Timer::PendingRequests);
        }
    }

    /// Refuses the blocked proposals whose timeout is over.
    pub(super) fn handle_request_timer(&mut self, group: &mut ControlGroup, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        if self.request_timer.fire(now) {
            for blocked in self.blocked.take(|blocked| blocked.deadline <= now) {
                group.send_outcome(
                    blocked.proposal.id,
                    Outcome::Refused(Refusal::StillVoter {
                        node: blocked.blocker,
                    }),
                    ctx,
                );
            }
        }
    }

    /// Increments the leader heartbeat, if the leader has a quorum.
    pub(super) fn handle_heartbeat_timer(
        &mut self,
        group: &ControlGroup,
        ctx: &mut Context<'_>,
    ) -> Option<LeaderHeartbeat> {
        if !self.heartbeat_timer.fire(ctx.now.time) || !group.is_leader() {
            return None;
        }
        let has_quorum = group.has_quorum(ctx) && group.is_established();
        self.heartbeat_count += u64::from(has_quorum);
        self.follower_health.send_lagging(group, ctx);
        self.arm_heartbeat_timer(ctx);
        has_quorum.then(|| LeaderHeartbeat {
            term: group.term(),
            count: self.heartbeat_count,
        })
    }

    fn arm_heartbeat_timer(&mut self, ctx: &mut Context<'_>) {
        let interval = ctx.settings.control.leader_heartbeat_interval;
        ctx.arm_periodic(&mut self.heartbeat_timer, interval, Timer::LeaderHeartbeat);
    }

    fn arm_review_timer(&mut self, ctx: &mut Context<'_>) {
        let round = ctx.settings.raft.tick * REVIEW_TICKS;
        ctx.arm_periodic(&mut self.review_timer, round, Timer::Housekeeping);
    }

    pub(super) fn handle_review_timer(&mut self, group: &mut ControlGroup, ctx: &mut Context<'_>) {
        if !self.review_timer.fire(ctx.now.time) || !group.is_leader() {
            return;
        }
        group.retry_snapshots(ctx.now.time);
        self.follower_health.check(group, ctx);
        self.review_needed = true;
        self.arm_review_timer(ctx);
    }

    /// Replaces voters, removes failed members and maintains the event log. Returns whether it
    /// proposed anything.
    fn review(
        &mut self,
        group: &mut ControlGroup,
        outputs: &mut VecDeque<Output>,
        ctx: &mut Context<'_>,
    ) -> bool {
        self.review_needed = false;
        self.ending_memberships
            .retain(|id, _| group.is_pending(*id));
        let review = self.failure_reports.review(group, ctx);
        send_probe_requests(review.probe_requests, group, outputs, ctx);
        self.yield_if_always_late(group, ctx);
        let mut failed: BTreeSet<NodeId> =
            review.failed.iter().map(|member| member.suspect).collect();
        if let Some(state) = group.state() {
            let suspects = self.failure_reports.suspects(state);
            // Only its own site can report a member, and that may be partitioned too. So the mark
            // counts without reports.
            failed.extend(
                state
                    .cluster_state
                    .failed()
                    .filter(|node| state.cluster_state.site_of(*node).is_some()),
            );
            self.downtimes.update(state, &suspects, ctx.now.time);
            self.uptimes
                .update(&state.cluster_state, &suspects, ctx.now.time);
        }
        let has_changed_voters = self.change_voters(&failed, group, ctx);
        let has_changed_regions = self.change_regions(&failed, group, ctx);
        let has_removed_members = self.propose_leaves(review.failed, group, ctx);
        let due = self.maintenance.due_proposals(&self.downtimes, group, ctx);
        let has_maintained = !due.is_empty();
        for (id, command) in due {
            self.propose(id, command, group, ctx);
        }
        has_changed_voters || has_changed_regions || has_removed_members || has_maintained
    }

    /// A leader that is late does not remove failed members. If that lasts, it transfers leadership
    /// to another voter.
    fn yield_if_always_late(&mut self, group: &mut ControlGroup, ctx: &Context<'_>) {
        if self.failure_reports.is_leader_always_late(ctx.now.time)
            && !group.is_changing()
            && let Ok(target) = choose_target(None, group, ctx)
        {
            self.failure_reports.forget_lateness();
            tracing::debug!(
                to = %target,
                "transferring leadership of the control plane: this node reads its input too late"
            );
            group.transfer_leadership(target);
        }
    }

    /// Proposes the next change of the voters and learners. Returns whether there was one.
    fn change_voters(
        &mut self,
        failed: &BTreeSet<NodeId>,
        group: &mut ControlGroup,
        ctx: &Context<'_>,
    ) -> bool {
        if group.is_changing() {
            return false;
        }
        self.changing_voters.clear();
        // No other change is possible before the joint configuration ends.
        if group
            .state()
            .is_none_or(|state| state.voters.joint_change.is_some())
        {
            return false;
        }
        match self
            .voter_planner(failed, group, ctx)
            .and_then(|planner| planner.next_step())
        {
            Some(Step::ChangeVoters(changes)) => {
                let lagging = self.follower_health.to_replace(group, ctx);
                let is_proposed = group.change_voters(&changes, ctx);
                if is_proposed {
                    tracing::debug!(
                        ?changes,
                        failed_members = failed.len(),
                        ?lagging,
                        "proposed to change the voters of the control plane"
                    );
                    for change in changes.iter().filter(|change| {
                        change.status == VotingStatus::None && lagging.contains(&change.node)
                    }) {
                        self.follower_health
                            .record_demotion(change.node, ctx.now.time);
                        // Its site may be partitioned without a mark yet. It then counts as down,
                        // and not as too slow.
                        if ctx.settings.control.replace_after <= neighborhood_timeout(ctx.settings)
                        {
                            self.uptimes.restart(change.node);
                        }
                    }
                    self.changing_voters = changes.iter().map(|change| change.node).collect();
                }
                is_proposed
            }
            Some(Step::TransferLeadership(target)) => {
                tracing::debug!(
                    to = %target,
                    "transferring leadership of the control plane: this node must give up its vote"
                );
                group.transfer_leadership(target);
                true
            }
            None => false,
        }
    }

    /// Chooses other voters for the regions that need them. Returns whether there were any.
    fn change_regions(
        &mut self,
        failed: &BTreeSet<NodeId>,
        group: &mut ControlGroup,
        ctx: &mut Context<'_>,
    ) -> bool {
        self.lost_regions.clear();
        self.irreplaceable.clear();
        self.region_changes.retain(|_, id| group.is_pending(*id));
        let Some(state) = group
            .state()
            .filter(|state| !state.cluster_state.regions().is_empty())
        else {
            return false;
        };
        let planner = RegionPlanner {
            cluster_state: &state.cluster_state,
            failed,
            overdue: self
                .downtimes
                .to_replace(failed, &state.cluster_state, ctx.settings),
            suspects: self.failure_reports.suspects(state),
            steady: self.steady_members(ctx),
            ending: self
                .blocked
                .blockers()
                .chain(self.ending_memberships.values().copied())
                .collect(),
            time: group.log_time(ctx),
        };
        let mut changes = planner.changes();
        self.lost_regions = planner.lost();
        self.irreplaceable = planner.irreplaceable();
        changes.retain(|(region, _)| !self.region_changes.contains_key(region));
        let has_changes = !changes.is_empty();
        for (region, voters) in changes {
            tracing::debug!(group = ?region, ?voters, "proposing new voters for a region");
            let id = group.next_internal_id(ctx);
            self.region_changes.insert(region, id);
            let command = ControlOperation::SetRegionVoters {
                group: region,
                voters,
            };
            self.propose(id, command, group, ctx);
        }
        has_changes
    }

    fn steady_members(&self, ctx: &Context<'_>) -> BTreeSet<NodeId> {
        // A site may have been partitioned for some time before it is marked.
        let limit = ctx.settings.control.replace_after + neighborhood_timeout(ctx.settings);
        self.uptimes
            .steady(limit, self.follower_health.demoted_at(), ctx.now.time)
    }

    fn voter_planner<'a>(
        &'a self,
        failed: &BTreeSet<NodeId>,
        group: &'a ControlGroup,
        ctx: &Context<'_>,
    ) -> Option<VoterPlanner<'a>> {
        let state = group.state()?;
        let cluster_state = &state.cluster_state;
        // Do not demote the only voter that holds the CA key before another voter has received it.
        // If the voter has failed or lost its disk, the key is lost anyway.
        let holds_last_ca_key = |node: &NodeId| {
            cluster_state.is_last_ca_key_holder(*node)
                && !failed.contains(node)
                && !self.blocked.supersede(*node)
        };
        let ending = self
            .ending_memberships
            .iter()
            .filter(|(id, _)| group.is_pending(**id))
            .map(|(_, &node)| node);
        let to_demote = self
            .blocked
            .blockers()
            .chain(ending)
            .chain(state.voters.excluded(cluster_state));
        let max_members = vote_count::max_members(state, &ctx.settings.control);
        Some(VoterPlanner {
            state,
            node: group.node(),
            max_members,
            max_voters: odd_voters(max_members),
            to_demote: to_demote.filter(|node| !holds_last_ca_key(node)).collect(),
            urgent: self
                .blocked
                .urgent_blockers(ctx.settings.raft.proposal_timeout, ctx.now.time),
            overdue: self
                .downtimes
                .to_replace(failed, cluster_state, ctx.settings),
            lagging: self.follower_health.to_replace(group, ctx),
            demoted_at: self.follower_health.demoted_at(),
            is_settled: self
                .follower_health
                .is_settled(ctx.settings.control.replace_after, ctx.now.time),
            suspects: self.failure_reports.suspects(state),
            steady: self.steady_members(ctx),
            reachable: group.dependable_nodes(ctx),
            caught_up: cluster_state
                .raft_members()
                .keys()
                .copied()
                .filter(|node| group.has_caught_up(*node))
                .collect(),
            time: group.log_time(ctx),
        })
    }

    /// Proposes to remove failed members that are not voters or learners. The others are marked as
    /// failed, and stay until they are replaced.
    fn propose_leaves(
        &mut self,
        failed: Vec<FailedMember>,
        group: &mut ControlGroup,
        ctx: &mut Context<'_>,
    ) -> bool {
        let mut any = false;
        for FailedMember { suspect, reporters } in failed {
            let stays = ctx.settings.has_bug(InjectedBug::FailedMembersStay);
            let needs_mark = group.state().is_some_and(|state| {
                member_updates::lacks_failure_mark(&state.cluster_state, suspect)
            });
            let command = match needs_mark {
                true => ControlOperation::AnnounceRestart {
                    node: suspect,
                    grace: Duration::ZERO,
                },
                false => ControlOperation::Leave {
                    node: suspect,
                    reason: LeaveReason::Failed { reporters },
                },
            };
            if stays
                || (matches!(command, ControlOperation::Leave { .. })
                    && self.must_stay(suspect, &command, group, ctx))
                || !self
                    .failure_reports
                    .may_propose(suspect, &ctx.settings.control)
            {
                continue;
            }
            let id = group.next_internal_id(ctx);
            self.failure_reports.propose(suspect, id, ctx.now.time);
            self.propose(id, command, group, ctx);
            any = true;
        }
        any
    }

    fn propose(
        &mut self,
        id: ProposalId,
        command: ControlOperation,
        group: &mut ControlGroup,
        ctx: &mut Context<'_>,
    ) {
        let proposal = Proposal {
            id,
            time: ctx.now.wall,
            command,
        };
        let deadline = ctx.now.time + ctx.settings.raft.proposal_timeout;
        self.handle_proposal(proposal, deadline, group, ctx);
    }
}

fn is_eviction(command: &ControlOperation) -> bool {
    matches!(
        command,
        ControlOperation::Leave {
            reason: LeaveReason::Evicted,
            ..
        }
    )
}

/// Probes reported members, and asks the other voters to do so too where necessary.
fn send_probe_requests(
    probe_requests: Vec<ProbeRequest>,
    group: &ControlGroup,
    outputs: &mut VecDeque<Output>,
    ctx: &mut Context<'_>,
) {
    let voters: Vec<NodeId> = group
        .state()
        .into_iter()
        .flat_map(|state| state.cluster_state.voters())
        .collect();
    for ProbeRequest {
        suspect,
        by_all_voters,
    } in probe_requests
    {
        outputs.push_back(Output::Probe { suspect });
        for &voter in voters
            .iter()
            .filter(|voter| by_all_voters && **voter != suspect && **voter != group.node())
        {
            ctx.transmit(
                voter,
                Channel::Ordered,
                MembershipMessage::ProbeRequest { suspect },
            );
        }
    }
}
