//! Passes the messages about the comparison of replicas to their Raft group, or to a survey.

use std::collections::BTreeSet;

use hivemind_membership::context::{Context, DropReason};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;

use crate::cluster_state::ClusterState;
use crate::groups::Groups;
use crate::ids::{GroupId, NodeId};
use crate::machine::Machine;
use crate::machine::requests::voter_survey::Surveys;
use crate::node_message::comparison::{
    ComparisonFinding, ComparisonMessage, ComparisonStatus, CopyChoice,
};
use crate::regions::GLOBAL;
use crate::wire::recovery::Recovery;

/// Counts the scrubs of the logs on disk, which the driver runs with each requested comparison.
#[derive(Debug, Default)]
pub(crate) struct LogScrubs {
    /// How often operators have asked this node to compare a replica.
    requested: u64,
    /// For how many of these requests the driver has checked the logs.
    pub(crate) finished: u64,
}

/// What a node knows about the comparison of a group's replicas. `None` if it has no copy, or if
/// the group is not compared.
pub fn comparison(machine: &Machine, group: GroupId) -> Option<ComparisonStatus> {
    status_of(group, machine.control.as_deref(), &machine.groups)
}

fn status_of(
    group: GroupId,
    control: Option<&ControlPlane>,
    groups: &Groups,
) -> Option<ComparisonStatus> {
    match group {
        GroupId::CONTROL => control?.comparison_status(),
        _ => groups.overview().comparison(group).cloned(),
    }
}

/// How often operators have asked a node to compare a replica. Its driver then checks the logs on
/// disk too.
pub fn requested_scrubs(machine: &Machine) -> u64 {
    machine.log_scrubs.requested
}

/// Whether a recovery continues the cluster with an outvoted copy of this node. A driver refuses
/// that, unless the operator insists.
pub fn continues_outvoted_copy(machine: &Machine, recovery: &Recovery) -> bool {
    if recovery.voter != machine.keys.public() {
        return false;
    }
    let has_lost_vote = |group: GroupId| {
        let last = comparison(machine, group).and_then(|status| status.last);
        last.is_some_and(|verdict| {
            verdict.finding == ComparisonFinding::Outvoted
                && verdict.differing.contains(&machine.node())
        })
    };
    // Records are repaired, so their last verdict may be outdated. The other groups set nothing
    // aside, so only their verdicts tell.
    let mut unrepaired = recovery
        .kept_until
        .keys()
        .copied()
        .filter(|group| !group.has_records());
    unrepaired.any(has_lost_vote)
        || machine
            .region_copies()
            .copies
            .iter()
            .any(|copy| copy.group == GLOBAL && copy.is_replica && copy.differs)
}

/// The members that may have a replica of a group.
fn hosts_of(group: GroupId, state: &ClusterState) -> BTreeSet<NodeId> {
    if group.is_created_region() {
        state
            .regions()
            .get(&group)
            .into_iter()
            .flat_map(|region| region.members())
            .collect()
    } else {
        state.raft_members().keys().copied().collect()
    }
}

impl Machine {
    pub(crate) fn comparison_router(&mut self) -> ComparisonRouter<'_> {
        ComparisonRouter {
            ctx: context!(self),
            has_damaged_logs: self.problems.has_damaged_logs,
            state: self.event_log.as_ref().map(EventLog::cluster_state),
            control: self.control.as_deref_mut(),
            groups: &mut self.groups,
            surveys: &mut self.surveys,
            log_scrubs: &mut self.log_scrubs,
        }
    }
}

/// The Raft groups whose replicas are compared, and the surveys that collect the results.
pub(crate) struct ComparisonRouter<'a> {
    ctx: Context<'a>,
    has_damaged_logs: bool,
    state: Option<&'a ClusterState>,
    control: Option<&'a mut ControlPlane>,
    groups: &'a mut Groups,
    surveys: &'a mut Surveys,
    log_scrubs: &'a mut LogScrubs,
}

impl ComparisonRouter<'_> {
    /// See [`MachineInput::CompareCopies`](crate::machine::MachineInput::CompareCopies).
    pub(crate) fn request(&mut self, group: GroupId, trusted: Option<CopyChoice>) {
        let Some(state) = self.state else {
            return;
        };
        for host in hosts_of(group, state) {
            ComparisonMessage::Request { trusted }.send(group, host, &mut self.ctx);
        }
    }

    fn may_request(&self, node: NodeId, group: GroupId) -> bool {
        self.state
            .is_some_and(|state| state.is_voter(node) || hosts_of(group, state).contains(&node))
    }

    pub(super) fn handle_message(
        &mut self,
        from: NodeId,
        group: GroupId,
        message: ComparisonMessage,
    ) -> Result<(), DropReason> {
        if let ComparisonMessage::Request { .. } = message {
            if !self.may_request(from, group) {
                return Err(DropReason::Invalid(
                    "a request to compare copies from a node that is not a voter",
                ));
            }
            self.log_scrubs.requested += 1;
        }
        match message {
            // The machine responds, because the worker of a replica may be busy.
            ComparisonMessage::StatusWanted { survey } => {
                if let Some(mut status) = status_of(group, self.control.as_deref(), self.groups) {
                    status.is_checking |= self.log_scrubs.finished < self.log_scrubs.requested;
                    status.is_damaged |= self.has_damaged_logs;
                    ComparisonMessage::Status {
                        survey,
                        status: Box::new(status),
                    }
                    .send(group, from, &mut self.ctx);
                }
            }
            ComparisonMessage::Status { survey, status } => {
                self.surveys.record_comparison(survey, group, from, *status)
            }
            message if group == GroupId::CONTROL => {
                if let Some(control) = &mut self.control {
                    control.handle_comparison(from, message, &mut self.ctx);
                }
            }
            message => self.groups.handle_comparison(from, group, message),
        }
        Ok(())
    }
}
