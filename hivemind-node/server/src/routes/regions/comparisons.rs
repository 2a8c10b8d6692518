//! Lets the voters compare their replicas now.

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, CompareBody, ComparisonResult, CopyComparison};
use hivemind_core::groups::GroupHealth;
use hivemind_core::ids::GroupId;
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{CopyChoice, surveyed_comparisons};

use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::routes::fault_tolerance::Survey;
use crate::routes::refusal_error::refusal_error;
use crate::routes::voters::find_member;

pub(crate) const ROUTES: &[Route] = &[Operation::voter_change::<CopyComparison>(
    "/api/v1/voters/compare",
    "compareCopies",
    "Begin to compare the replicas of a region, or of the control plane",
)
.optional_json::<CompareBody>()
.handled_by(|request| Box::pin(compare(request)))];

/// For a region, it needs no quorum of the cluster. So it also works on a ship that is away.
async fn compare(request: &RequestContext) -> Result<Response, ApiError> {
    let body: CompareBody = request.body()?;
    let survey = Survey::run(request).await?;
    let view = &*survey.view;
    let group = find_group(request, &survey, body.region.as_deref())?;
    if let Some(ship) = survey.other_ship(group) {
        return Err(ApiError::conflict(format!(
            "{} is on the ship {ship}; run the command on one of its voters",
            survey.title(group)
        )));
    }

    // A leader that cannot serve reads still compares, so that an operator can choose a replica.
    let health = survey.health(group).filter(|health| {
        health.has_quorum() || surveyed_comparisons(health).len() * 2 > health.hosts().len()
    });
    let Some((health, comparison)) = health.zip(survey.comparison(group)) else {
        return Err(ApiError::new(
            ApiErrorKind::NoQuorum,
            "no majority of the voters answers; check `hivemind voters`",
        )
        .retry_after(1));
    };
    if !view.cluster_state.is_voter(view.node) && !health.hosts().contains(&view.node) {
        return Err(refusal_error(request, &Refusal::NotAVoter));
    }
    let last = comparison.last.as_ref().map_or(0, |last| last.index);
    let seen = body.seen.map_or(last, |seen| seen.min(last));
    let trusted = body
        .trust
        .as_deref()
        .map(|name| find_member(view, name))
        .transpose()?
        .map(|voter| CopyChoice { voter, seen });
    if let Some(obstacle) =
        trusted.and_then(|choice| obstacle_to_choice(choice, group, health, &comparison))
    {
        return Err(ApiError::conflict(obstacle));
    }

    if !request.options.dry_run {
        let requested = request.app.handle.request_comparison(group, trusted).await;
        requested.map_err(|_| ApiError::unavailable("the node has stopped"))?;
        tracing::info!(
            region = body.region,
            trust = body.trust,
            "requested a comparison of replicas over HTTP"
        );
    }
    request.respond(view, &comparison)
}

fn find_group(
    request: &RequestContext,
    survey: &Survey,
    region: Option<&str>,
) -> Result<GroupId, ApiError> {
    let Some(region) = region else {
        return Ok(GroupId::CONTROL);
    };
    let name = RegionName::new(region).map_err(|error| ApiError::not_found(error.to_string()))?;
    survey.find(request, &name)
}

/// Why an operator cannot choose this replica.
fn obstacle_to_choice(
    choice: CopyChoice,
    group: GroupId,
    health: &GroupHealth,
    comparison: &CopyComparison,
) -> Option<String> {
    let Some(region) = &comparison.region else {
        return Some("only the replica of a region can be chosen; for the control plane, see docs/reference/recovery.md".to_owned());
    };
    let answers = surveyed_comparisons(health);
    if !answers.contains_key(&choice.voter) {
        return Some(format!(
            "that host does not answer as a voter of {region}; see `hivemind region show {region}`"
        ));
    }
    if answers
        .values()
        .any(|status| status.changed_at > choice.seen)
    {
        return Some(format!(
            "a later comparison has found something else; see `hivemind region show {region}`, and choose again"
        ));
    }
    let is_undecided = match comparison.last.as_ref().map(|last| last.result) {
        Some(ComparisonResult::Undecided) => true,
        // The majority may run the faulty application, so it decides nothing.
        Some(ComparisonResult::Outvoted) => group.is_state_machine(),
        _ => !comparison.rewritten.is_empty(),
    };
    // The voters that have outvoted a replica can fail before it is replaced.
    let usable = answers
        .values()
        .filter(|status| !status.has_diverged)
        .count();
    if is_undecided || usable * 2 <= health.hosts().len() {
        return None;
    }
    Some(format!(
        "the last comparison has left nothing to choose; `hivemind region verify {region}` \
         compares the replicas again"
    ))
}
