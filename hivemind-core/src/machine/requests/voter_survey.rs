//! Asks the voters of all Raft groups whether they could take part in a decision now.
//!
//! The cluster state only says which members should vote. A survey sends reads to each of them. A
//! voter that responds to a linearizable read has a replica, hears a leader, and has applied
//! everything that was committed before. All versions respond to such reads.
//!
//! A read does not show damage in other records. So with the feature `records-3`, each host of a
//! region also reports on its copy.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_membership::admission::own_membership::is_down;
use hivemind_membership::context::Context;
use hivemind_membership::control::{ControlPlane, VoterProblem};
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::GroupMessage;
use hivemind_raft::Configuration;
use imbl::OrdSet;

use crate::cluster_state::ClusterState;
use crate::groups::{CopyState, GroupHealth, Groups, probe};
use crate::ids::{GroupId, NodeId};
use crate::machine::Phase;
use crate::node_message::comparison::{ComparisonMessage, ComparisonStatus};
use crate::node_message::{ControlGroupMessage, NodeMessage, PeerMessage};
use crate::raft::request_numbers::own_id;
use crate::regions::GLOBAL;

/// The reads of surveys have counters from this value on. The middle bits number the survey, and
/// the lowest bits number the read.
const FIRST_COUNTER: u64 = 1 << 62;
const READ_BITS: u32 = 16;
/// The maximum number of surveys. A further one ends the oldest.
const MAX_SURVEYS: usize = 64;

/// Identifies a survey of the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SurveyId(u64);

/// What the voters have reported so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SurveyResult {
    /// The control plane, and all regions and state machines, except those on other ships.
    pub groups: BTreeMap<GroupId, GroupHealth>,
    /// Whether every voter has responded or is known to be down.
    pub is_complete: bool,
}

#[derive(Debug, Default)]
struct Survey {
    /// The groups with their voters at the start, and the responses.
    groups: BTreeMap<GroupId, GroupHealth>,
    /// The voters whose last response is still missing.
    pending: BTreeSet<(GroupId, NodeId)>,
    /// The voters and learners whose report is still missing.
    pending_reports: BTreeSet<(GroupId, NodeId)>,
    /// The number of reads that were sent.
    reads: u16,
}

#[derive(Debug, Default)]
pub(crate) struct Surveys {
    last: u64,
    running: BTreeMap<SurveyId, Survey>,
}

impl Survey {
    /// The id of the next read. It is odd if the read is linearizable.
    fn next_counter(&mut self, id: SurveyId, is_linearizable: bool) -> u64 {
        self.reads = self.reads.wrapping_add(2);
        FIRST_COUNTER + (id.0 << READ_BITS) + u64::from(self.reads) + u64::from(is_linearizable)
    }

    /// Call this before the reads are sent, so that the report of a damaged copy arrives before
    /// their responses.
    fn ask_for_reports(
        &mut self,
        id: SurveyId,
        state: Option<&ClusterState>,
        ctx: &mut Context<'_>,
    ) {
        let Some(state) = state else { return };
        for &(group, node) in &self.pending {
            ComparisonMessage::StatusWanted { survey: id.0 }.send(group, node, ctx);
        }
        self.pending_reports = self
            .pending
            .iter()
            .copied()
            .filter(|(group, _)| *group != GroupId::CONTROL)
            .collect();
        if self.groups.contains_key(&GLOBAL) {
            // A new voter fetches this region while it is still a learner.
            self.pending_reports
                .extend(state.raft_members().keys().map(|node| (GLOBAL, *node)));
        }
        for &(group, node) in &self.pending_reports {
            PeerMessage::ReportWanted { survey: id.0 }.send(group, node, ctx);
        }
    }
}

impl Surveys {
    /// Begins to ask the voters of all groups.
    pub(crate) fn start(&mut self, view: &SurveyView<'_>, ctx: &mut Context<'_>) -> SurveyId {
        self.last += 1;
        let id = SurveyId(self.last);
        let mut survey = Survey {
            groups: view.groups_without_answers(ctx.node),
            ..Survey::default()
        };
        if view.phase == Phase::Member {
            survey.pending = survey
                .groups
                .iter()
                .flat_map(|(&group, health)| {
                    health.hosts().into_iter().map(move |node| (group, node))
                })
                .collect();
            survey.ask_for_reports(id, view.state, ctx);
        }
        for (group, voter) in survey
            .pending
            .clone()
            .into_iter()
            .filter(|(group, _)| *group != GroupId::CONTROL)
        {
            // Without a leader, only the first read shows whether the voter has a replica.
            for is_linearizable in [false, true] {
                let id = own_id(survey.next_counter(id, is_linearizable), ctx);
                let message = GroupMessage::Query {
                    id,
                    query: probe(group).into(),
                    is_linearizable,
                };
                ctx.transmit(
                    voter,
                    Channel::Ordered,
                    NodeMessage::Group { group, message },
                );
            }
        }
        self.running.insert(id, survey);
        if self.running.len() > MAX_SURVEYS {
            self.running.pop_first();
        }
        self.ask_control_plane_voters(id, view, ctx);
        id
    }

    /// Continues a survey. `None` if too many others have begun since.
    pub(crate) fn poll(
        &mut self,
        id: SurveyId,
        view: &SurveyView<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<SurveyResult> {
        self.ask_control_plane_voters(id, view, ctx);
        let survey = self.running.get(&id)?;
        let is_down = |node: NodeId| {
            view.state
                .is_some_and(|state| is_down(node, state, view.unreachable))
        };
        let has_answered = |node: &NodeId| {
            survey
                .groups
                .values()
                .any(|health| health.copies.contains_key(node))
        };
        let mut groups = view.groups_without_answers(ctx.node);
        for (group, health) in &mut groups {
            let Some(asked) = survey.groups.get(group) else {
                continue;
            };
            health.voter_sets.extend(asked.voter_sets.iter().cloned());
            health.copies.clone_from(&asked.copies);
            if *group == GroupId::CONTROL {
                view.add_knowledge_of_control_plane(health, ctx);
                // A host that has lost this log ignores the read.
                for node in health.hosts().into_iter().filter(has_answered) {
                    health.copies.entry(node).or_insert(CopyState::Behind);
                }
            }
            health.has_leader = health
                .copies
                .values()
                .any(|copy| *copy == CopyState::Current);
            health.reports.clone_from(&asked.reports);
            health.comparisons.clone_from(&asked.comparisons);
            health.leader = asked.leader;
            for (node, copy) in &mut health.copies {
                if asked
                    .reports
                    .get(node)
                    .is_some_and(|report| report.is_impaired())
                {
                    *copy = CopyState::Behind;
                }
            }
            health
                .copies
                .retain(|node, copy| *copy == CopyState::Missing || !is_down(*node));
        }
        let is_awaited = |(group, node): &(GroupId, NodeId)| {
            !is_down(*node) && (*group, *node) != (GroupId::CONTROL, ctx.node)
        };
        Some(SurveyResult {
            groups,
            is_complete: !survey
                .pending
                .union(&survey.pending_reports)
                .any(is_awaited),
        })
    }

    /// Responds to the request for a report, or records a report. Returns whether the message is
    /// one of these.
    pub(crate) fn handle_report_message(
        &mut self,
        from: NodeId,
        message: &NodeMessage,
        groups: &Groups,
        ctx: &mut Context<'_>,
    ) -> bool {
        let NodeMessage::Peer { group, message, .. } = message else {
            return false;
        };
        match PeerMessage::decode_if_short(message) {
            Some(PeerMessage::Leading { survey }) => {
                if let Some(survey) = self.running.get_mut(&SurveyId(survey))
                    && survey.pending_reports.contains(&(*group, from))
                    && let Some(health) = survey.groups.get_mut(group)
                {
                    health.leader = Some(from);
                }
            }
            Some(PeerMessage::ReportWanted { survey }) => {
                if groups.reports_leadership(*group) {
                    PeerMessage::Leading { survey }.send(*group, from, ctx);
                }
                let report = groups.overview().copy_report(*group);
                PeerMessage::Report { survey, report }.send(*group, from, ctx);
            }
            Some(PeerMessage::Report { survey, report }) => {
                if let Some(survey) = self.running.get_mut(&SurveyId(survey))
                    && survey.pending_reports.remove(&(*group, from))
                    && let Some(health) = survey.groups.get_mut(group)
                {
                    health.reports.insert(from, report);
                }
            }
            _ => return false,
        }
        true
    }

    /// Records what a voter knows about the comparison of a group's replicas.
    pub(crate) fn record_comparison(
        &mut self,
        survey: u64,
        group: GroupId,
        from: NodeId,
        status: ComparisonStatus,
    ) {
        if let Some(survey) = self.running.get_mut(&SurveyId(survey))
            && let Some(health) = survey.groups.get_mut(&group)
            && health.hosts().contains(&from)
        {
            health.comparisons.insert(from, status);
        }
    }

    /// Sends a read to each voter of the control plane that has not responded. The leader responds
    /// through the voter that has forwarded the last read of this node, so that each round may only
    /// confirm one.
    fn ask_control_plane_voters(
        &mut self,
        id: SurveyId,
        view: &SurveyView<'_>,
        ctx: &mut Context<'_>,
    ) {
        let own = ctx.node;
        // Only a member knows the current voters.
        if view.phase != Phase::Member {
            return;
        }
        let Some(survey) = self.running.get_mut(&id) else {
            return;
        };
        for (_, voter) in survey
            .pending
            .clone()
            .into_iter()
            .filter(|(group, voter)| *group == GroupId::CONTROL && *voter != own)
        {
            let id = own_id(survey.next_counter(id, true), ctx);
            ctx.transmit(
                voter,
                Channel::Ordered,
                NodeMessage::Control(ControlGroupMessage::ReadIndex { id }),
            );
        }
    }

    /// Records a message if it responds to a read of a survey. Returns whether it does.
    pub(crate) fn handle_answer(
        &mut self,
        from: NodeId,
        message: &NodeMessage,
        ctx: &Context<'_>,
    ) -> bool {
        let (id, group, is_positive) = match message {
            NodeMessage::Control(ControlGroupMessage::ReadIndexResponse { id, index, .. }) => {
                (id, GroupId::CONTROL, index.is_some())
            }
            NodeMessage::Group {
                group,
                message: GroupMessage::Answer { id, answer },
            } => (id, *group, answer.is_some()),
            _ => return false,
        };
        // The read of another node is not part of a survey of this one.
        if id.node != ctx.node {
            return false;
        }
        let Some(number) = id.counter.checked_sub(FIRST_COUNTER) else {
            return false;
        };
        // A survey of an earlier process may have had the same id.
        if id.boot != ctx.boot {
            return true;
        }
        let Some(survey) = self.running.get_mut(&SurveyId(number >> READ_BITS)) else {
            return true;
        };
        let Some(health) = survey
            .groups
            .get_mut(&group)
            .filter(|health| health.hosts().contains(&from))
        else {
            return true;
        };
        let is_linearizable = number % 2 == 1;
        let copy = match (is_linearizable, is_positive) {
            (true, true) => CopyState::Current,
            (false, false) => CopyState::Missing,
            (true, false) | (false, true) => CopyState::Behind,
        };
        let known = health.copies.entry(from).or_insert(copy);
        if *known == CopyState::Behind {
            *known = copy;
        }
        if is_linearizable || !is_positive {
            survey.pending.remove(&(group, from));
        }
        true
    }
}

/// What this node knows about the voters without asking them.
pub(crate) struct SurveyView<'a> {
    pub(crate) phase: Phase,
    pub(crate) state: Option<&'a ClusterState>,
    pub(crate) control: Option<&'a ControlPlane>,
    pub(crate) groups: &'a Groups,
    /// The neighbors that this node cannot reach.
    pub(crate) unreachable: &'a OrdSet<NodeId>,
}

impl SurveyView<'_> {
    /// Adds what only a voter of the control plane knows: its own state, and what the leader says
    /// about the followers.
    fn add_knowledge_of_control_plane(&self, health: &mut GroupHealth, ctx: &Context<'_>) {
        let own = ctx.node;
        let settings = &ctx.settings.control;
        let now = ctx.now.time;
        let Some(control) = self.control.filter(|control| control.is_voter_or_learner()) else {
            health.copies.extend(
                health
                    .hosts()
                    .contains(&own)
                    .then_some((own, CopyState::Missing)),
            );
            return;
        };
        let is_current = if control.is_leader() {
            // Followers do not forward the reads of their leader. Their refusals show that they
            // run.
            let is_following = |node: &NodeId| {
                *node == own || (health.copies.contains_key(node) && control.has_caught_up(*node))
            };
            let following: BTreeSet<NodeId> =
                health.hosts().into_iter().filter(is_following).collect();
            let has_quorum = control
                .configuration()
                .is_some_and(|configuration| configuration.has_quorum(&following));
            if has_quorum {
                let current = following.into_iter().map(|node| (node, CopyState::Current));
                health.copies.extend(current);
            }
            has_quorum
        } else {
            !control.is_cut_off(now, settings)
                && health
                    .copies
                    .values()
                    .any(|copy| *copy == CopyState::Current)
        };
        health.copies.insert(
            own,
            if is_current {
                CopyState::Current
            } else {
                CopyState::Behind
            },
        );
        for problem in control.problems(now, settings) {
            let node = match problem {
                VoterProblem::NotFollowing { node } => node,
                VoterProblem::DiskHangs => own,
            };
            health
                .copies
                .entry(node)
                .and_modify(|copy| *copy = CopyState::Behind);
        }
    }

    /// All groups with their voters, as this node knows them now. The regions on other ships cannot
    /// be asked.
    fn groups_without_answers(&self, own: NodeId) -> BTreeMap<GroupId, GroupHealth> {
        let Some(state) = self.state else {
            return BTreeMap::new();
        };
        let control = self
            .control
            .filter(|control| control.is_voter_or_learner())
            .and_then(ControlPlane::configuration);
        let mut groups =
            BTreeMap::from([(GroupId::CONTROL, with_voters_of_cluster(state, control))]);
        for group in self.groups.overview().statuses().map(|status| status.group) {
            // Until the feature `v0-1-3` is on, a state machine has the voters of the cluster, and
            // only its application knows it.
            let is_unlisted = group.is_state_machine()
                && !group.is_created_region()
                && !self.groups.is_missing(group);
            if group == GLOBAL || is_unlisted {
                groups.insert(
                    group,
                    with_voters_of_cluster(state, self.groups.overview().configuration(group)),
                );
            }
        }
        for (&group, region) in state
            .regions()
            .iter()
            .filter(|(_, region)| state.reaches_region(own, region))
        {
            let health = GroupHealth::new([region.voters.clone(), region.reported.clone()], true);
            groups.insert(
                group,
                GroupHealth {
                    leaving: region.leaving.clone(),
                    is_settled: region.is_settled(),
                    ..health
                },
            );
        }
        groups
    }
}

/// A group that should have the voters of the cluster. Only a node with a copy knows its
/// `configuration`.
fn with_voters_of_cluster(
    state: &ClusterState,
    configuration: Option<Configuration>,
) -> GroupHealth {
    let is_exact = configuration.is_some();
    let sets = configuration
        .into_iter()
        .flat_map(|configuration| [configuration.incoming, configuration.outgoing]);
    GroupHealth::new(sets.chain([state.voters().collect()]), is_exact)
}
