//! Lists the voters, and transfers leadership.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{LeaderTransferResult, TransferBody, Voter, VoterOverride, Voters};
use hivemind_core::ids::{GroupId, NodeId, NodeName, Position};
use hivemind_core::view::View;
use hivemind_core::wire::command::{self, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::VotingStatus;
use tokio::time::{Instant, timeout_at};

use super::changes::commit;
use super::fault_tolerance::Survey;
use super::members::unknown_member;
use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::conversions::{member_ref, state, voting_status};
use crate::operation::{Operation, Responder, Route};
use crate::request::context::RequestContext;

/// How long to wait until this node learns of the new leader.
const NEW_LEADER_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<Voters>(
        "/api/v1/voters",
        "listVoters",
        "The voters, the leader, and which failures each Raft group survives",
    )
    .responder(Responder::Voter)
    .handled_by(|request| Box::pin(voters(request))),
    Operation::voter_change::<LeaderTransferResult>(
        "/api/v1/leader/transfer",
        "transferLeadership",
        "Transfer leadership to another voter",
    )
    .optional_json::<TransferBody>()
    .handled_by(|request| Box::pin(transfer_leadership(request))),
];

async fn voters(request: &RequestContext) -> Result<Response, ApiError> {
    let overrides: BTreeMap<NodeId, command::VoterOverride> = request
        .app
        .handle
        .voter_overrides()
        .await
        .into_iter()
        .flatten()
        .collect();
    let machine = request.app.handle.status().machine;
    let survey = Survey::run(request).await?;
    let view = &*survey.view;
    let removed = overrides
        .iter()
        .filter(|(_, voter_override)| **voter_override == command::VoterOverride::Never)
        .map(|(&node, _)| (node, VotingStatus::None));
    let mut statuses: BTreeMap<NodeId, VotingStatus> = removed.collect();
    let status = |node| {
        if survey.is_voter(GroupId::CONTROL, node) {
            VotingStatus::Voter
        } else {
            VotingStatus::Learner
        }
    };
    statuses.extend(
        view.cluster_state
            .raft_members()
            .keys()
            .map(|&node| (node, status(node))),
    );
    let voters = statuses.into_iter().map(|(node, status)| Voter {
        member: member_ref(view, node),
        voting_status: voting_status(status),
        state: state(view, node),
        voter_override: overrides
            .get(&node)
            .map(|voter_override| match voter_override {
                command::VoterOverride::Always => VoterOverride::Always,
                command::VoterOverride::Never => VoterOverride::Never,
            }),
    });
    let shown = Voters {
        voters: voters.collect(),
        leader: machine.leader.map(|leader| member_ref(view, leader)),
        term: machine.term,
        groups: survey.groups(),
        progress: survey.progress(),
        placements: survey.placements(),
        comparisons: survey.comparisons(),
        state_machines: survey.state_machines(),
    };
    request.respond(view, &shown)
}

async fn transfer_leadership(request: &RequestContext) -> Result<Response, ApiError> {
    let body: TransferBody = request.body()?;
    if request.options.dry_run {
        // A dry run checks the latest committed state. Without a quorum, the transfer itself would
        // fail too.
        request.wait_for_quorum().await?;
    }
    let view = request.view()?;
    let target = body
        .target
        .as_deref()
        .map(|name| find_member(&view, name))
        .transpose()?;
    let old_leader = request.app.handle.status().machine.leader;
    let result = |leader: Option<NodeId>, position: Position| LeaderTransferResult {
        leader: leader.map(|leader| member_ref(&view, leader)),
        outcome: request.outcome(),
        position: position.to_string(),
    };
    if request.options.dry_run {
        match target {
            Some(target) if !view.cluster_state.is_voter(target) => {
                return Err(refusal_error(request, &Refusal::NotVoting { node: target }));
            }
            Some(target) if old_leader == Some(target) => {
                return Err(refusal_error(
                    request,
                    &Refusal::AlreadyLeader { node: target },
                ));
            }
            Some(_) | None => {}
        }
        return request.respond(&view, &result(target, view.cluster_state.position()));
    }
    let position = commit(
        request,
        ControlOperation::TransferLeadership { target },
        "the outcome is unknown; check the leader in the list of voters on a voter before you try again",
    )
    .await?;
    let leader = match target {
        Some(target) => Some(target),
        None => new_leader(request, old_leader).await,
    };
    tracing::info!(?target, ?leader, %position, "transferred leadership over HTTP");
    request.respond(&view, &result(leader, position))
}

pub(super) fn find_member(view: &View, name: &str) -> Result<NodeId, ApiError> {
    let name = NodeName::new(name)
        .map_err(|error| ApiError::not_found(format!("not a valid member name: {error}")))?;
    view.cluster_state
        .member_by_name(&name)
        .map(|member| member.node)
        .ok_or_else(|| unknown_member(view, &name))
}

/// The new leader, if this node learns of it in time. Only voters do.
async fn new_leader(request: &RequestContext, old_leader: Option<NodeId>) -> Option<NodeId> {
    let deadline = request.deadline.min(Instant::now() + NEW_LEADER_TIMEOUT);
    let changed = request.app.handle.wait_for_status(|status| {
        status.machine.leader.is_some() && status.machine.leader != old_leader
    });
    timeout_at(deadline, changed).await.ok()??.machine.leader
}
