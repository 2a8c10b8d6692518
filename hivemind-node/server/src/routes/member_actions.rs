//! Handles actions on members: leave, evict, drain, resume, add voter, remove voter.

use axum::response::Response;
use hivemind_api::model::{Action, ActionBody, ActionResult, DrainMemberBody};
use hivemind_core::ids::Position;
use hivemind_core::view::View;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::ephemeral::refuse_votes;
use hivemind_core::wire::event::{LeaveReason, VotingStatus};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::keep_last_working_replica;
use tokio::time::timeout_at;

use super::admitted;
use super::members::{MEMBER_NAME, unknown_member};
use super::records::queue::require_empty_queue;
use super::refusal_error::refusal_error;
use super::route_guards::keep_last_publisher;
use crate::api_error::ApiError;
use crate::conversions::member_ref_of;
use crate::operation::{Operation, Route};
use crate::request::context::{RequestContext, bad_body};

const fn action(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation::voter_change::<ActionResult>(path, id, summary)
        .path_parameters(&[MEMBER_NAME])
        .optional_json::<ActionBody>()
}

pub(super) const ROUTES: &[Route] = &[
    action(
        "/api/v1/members/{name}/leave",
        "leaveMember",
        "End a membership; the host can join again with a new join token",
    )
    .handled_by(|request| Box::pin(member_action(request, Action::Leave))),
    action(
        "/api/v1/members/{name}/evict",
        "evictMember",
        "End a membership and revoke the host's key",
    )
    .handled_by(|request| Box::pin(member_action(request, Action::Evict))),
    action(
        "/api/v1/members/{name}/drain",
        "drainMember",
        "Stop sending clients to the services of a host",
    )
    .optional_json::<DrainMemberBody>()
    .handled_by(|request| Box::pin(member_action(request, Action::Drain))),
    action(
        "/api/v1/members/{name}/resume",
        "resumeMember",
        "Put a host's services back into rotation",
    )
    .handled_by(|request| Box::pin(member_action(request, Action::Resume))),
    action(
        "/api/v1/voters/{name}/add",
        "addVoter",
        "Make a member a permanent voter",
    )
    .handled_by(|request| Box::pin(member_action(request, Action::AddVoter))),
    action(
        "/api/v1/voters/{name}/remove",
        "removeVoter",
        "Remove a member from the voters until it is added again",
    )
    .handled_by(|request| Box::pin(member_action(request, Action::RemoveVoter))),
];

async fn member_action(request: &RequestContext, action: Action) -> Result<Response, ApiError> {
    let name = request.name()?;
    let (body, reason) = if action == Action::Drain {
        let DrainMemberBody { id, reason } = request.body()?;
        (
            ActionBody {
                id,
                ..ActionBody::default()
            },
            drain_reason(reason.as_deref())?,
        )
    } else {
        (request.body()?, None)
    };
    if request.options.dry_run {
        // A dry run checks the latest committed state. Without a quorum, the action itself would
        // fail too.
        request.wait_for_quorum().await?;
    }
    let view = request.view()?;
    if matches!(action, Action::Leave | Action::Evict) && !body.allow_outage {
        keep_last_publisher(request, &view, &name).await?;
    }
    let Some(member) = view.cluster_state.member_by_name(&name) else {
        // A request with a member id is only about that membership, which has ended.
        let admitted = if body.id.is_none() {
            admitted::change(request, &view, &name, (action, reason), body.keep_token).await?
        } else {
            None
        };
        return admitted.ok_or_else(|| unknown_member(&view, &name));
    };
    check_preconditions(request, &view, action, member, &body).await?;
    let result = |position: Position, token| ActionResult {
        action,
        member: member_ref_of(member),
        outcome: request.outcome(),
        position: position.to_string(),
        token,
    };
    if request.options.dry_run {
        if admitted::is_ephemeral(request, &view, &member.key).await {
            refuse_votes(action == Action::AddVoter, [])
                .map_err(|refusal| refusal_error(request, &refusal))?;
        }
        check(&view, action, member).map_err(|refusal| refusal_error(request, &refusal))?;
        return request.respond(&view, &result(view.cluster_state.position(), None));
    }
    let token = if action == Action::Evict {
        admitted::token_of(request, &view, member.key).await
    } else {
        None
    };
    let proposal = request.app.handle.propose(command(action, reason, member));
    match timeout_at(request.deadline, proposal).await {
        Ok(Outcome::Committed { position }) => {
            tracing::info!(member = %name, node = %member.node, ?action, %position, "changed a member over HTTP");
            let position = wait_until_in_effect(request, action, member, position).await?;
            let token = match token {
                Some((token, other_hosts)) => {
                    Some(admitted::revoke_token(request, token, other_hosts, body.keep_token).await)
                }
                None => None,
            };
            // If the node itself left, it has no newer view.
            let view = request.app.handle.view().unwrap_or(view.clone());
            request.respond(&view, &result(position, token))
        }
        // The voters have just removed it as failed, which leaves its key valid.
        Ok(Outcome::Refused(Refusal::NotAMember { .. }))
            if action == Action::Evict && body.id.is_none() =>
        {
            admitted::change(request, &view, &name, (action, None), body.keep_token)
                .await?
                .ok_or_else(|| unknown_member(&view, &name))
        }
        Ok(Outcome::Refused(refusal @ Refusal::Degraded)) if action == Action::Drain => {
            let mut error = refusal_error(request, &refusal);
            error.detail += ". `hivemind service drain SERVICE` on the host works without a majority of the voters";
            Err(error)
        }
        Ok(Outcome::Refused(refusal)) => Err(refusal_error(request, &refusal)),
        Ok(Outcome::OutcomeUnknown) | Err(_) => Err(unknown_outcome(&view, action, member)),
    }
}

/// The checks that this node makes before it proposes an action, also in a dry run.
async fn check_preconditions(
    request: &RequestContext,
    view: &View,
    action: Action,
    member: &MemberInfo,
    body: &ActionBody,
) -> Result<(), ApiError> {
    let name = &member.name;
    if let Some(expected) = body
        .id
        .as_ref()
        .filter(|expected| **expected != member.node.to_string())
    {
        let expected: String = expected.chars().take(32).collect();
        return Err(ApiError::conflict(format!(
            "`{name}` has the id {}, not {expected}; nothing was changed",
            member.node
        )));
    }
    if action == Action::AddVoter && member.is_behind_nat() {
        let detail = format!(
            "`{name}` is behind NAT, so the other voters cannot connect to it, and it cannot vote; choose another host"
        );
        return Err(ApiError::conflict(detail));
    }
    if action == Action::Leave {
        require_empty_queue(request, view, member).await?;
    }
    if matches!(action, Action::Leave | Action::Evict) {
        keep_last_working_replica(&request.app.handle, view, member.node)
            .await
            .map_err(|error| ApiError::conflict(error.to_string()))?;
    }
    Ok(())
}

fn unknown_outcome(view: &View, action: Action, member: &MemberInfo) -> ApiError {
    let name = &member.name;
    let mut detail = format!(
        "the outcome is unknown; check the state of `{name}` with `hivemind members` before you try again"
    );
    if matches!(action, Action::Leave | Action::Evict)
        && view
            .cluster_state
            .regions()
            .values()
            .any(|region| region.voters.contains(&member.node))
    {
        detail += ". A voter of a region or state machine stays until it is replaced, or until `hivemind problems` lists it as failed";
    }
    ApiError::outcome_unknown(detail)
}

/// The reason for which an operator drains a host or service.
pub(super) fn drain_reason(text: Option<&str>) -> Result<Option<Label>, ApiError> {
    text.map(Label::new)
        .transpose()
        .map_err(|error| bad_body(format!("`reason`: {error}")))
}

fn command(action: Action, reason: Option<Label>, member: &MemberInfo) -> ControlOperation {
    let node = member.node;
    let key = member.key;
    match action {
        Action::Drain | Action::Resume => ControlOperation::SetDrained {
            key,
            is_drained: action == Action::Drain,
            reason,
        },
        Action::Leave => ControlOperation::Leave {
            node,
            reason: LeaveReason::Requested,
        },
        Action::Evict => ControlOperation::Leave {
            node,
            reason: LeaveReason::Evicted,
        },
        Action::AddVoter => ControlOperation::AddVoter { node },
        Action::RemoveVoter => ControlOperation::RemoveVoter { node },
    }
}

/// Whether a member votes and no other one can replace it.
fn is_last_voter(view: &View, member: &MemberInfo) -> bool {
    let state = &view.cluster_state;
    let mut others = state
        .members()
        .values()
        .filter(|other| other.node != member.node);
    state.is_voter(member.node)
        && others.all(|other| !other.voter_eligible && !state.is_voter(other.node))
}

/// Checks whether the action is possible in this view.
fn check(view: &View, action: Action, member: &MemberInfo) -> Result<(), Refusal> {
    let node = member.node;
    match action {
        Action::AddVoter if !member.voter_eligible => Err(Refusal::NotEligible { node }),
        Action::RemoveVoter if view.cluster_state.voting_status(node) == VotingStatus::None => {
            Err(Refusal::NotVoting { node })
        }
        Action::Leave | Action::Evict | Action::RemoveVoter if is_last_voter(view, member) => {
            Err(Refusal::LastVoter { node })
        }
        Action::Leave
        | Action::Evict
        | Action::AddVoter
        | Action::RemoveVoter
        | Action::Drain
        | Action::Resume => Ok(()),
    }
}

/// Waits until the action is in effect. Raft changes the voters in separate steps after the command
/// is committed.
async fn wait_until_in_effect(
    request: &RequestContext,
    action: Action,
    member: &MemberInfo,
    position: Position,
) -> Result<Position, ApiError> {
    let wanted = match action {
        Action::Leave | Action::Evict | Action::Drain | Action::Resume => return Ok(position),
        Action::AddVoter => VotingStatus::Voter,
        Action::RemoveVoter => VotingStatus::None,
    };
    let reached = request.app.handle.wait_for_view(|view| {
        view.cluster_state.position().index >= position.index
            && view.cluster_state.voting_status(member.node) == wanted
    });
    match timeout_at(request.deadline, reached).await {
        Ok(Some(view)) => Ok(view.cluster_state.position()),
        Ok(None) | Err(_) => {
            let detail = if action == Action::AddVoter {
                "the member votes when it runs, the leader reaches it and it has caught up"
            } else {
                "the member loses its vote when another member has replaced it, or when the others have a quorum without it"
            };
            let name = &member.name;
            Err(ApiError::outcome_unknown(format!(
                "the change is committed but not in effect yet: {detail}; check `{name}` in the list of voters"
            )))
        }
    }
}
