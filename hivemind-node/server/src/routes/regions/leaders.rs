//! Moves the leader of a region, and sets the site that it prefers.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, LeaderTransferResult, SiteBody, SiteResult, TransferBody};
use hivemind_base::supervisor::Backoff;
use hivemind_core::groups::{CopyState, GroupHealth};
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use tokio::time::{sleep, timeout_at};

use super::{REGION_NAME, region_name};
use crate::api_error::ApiError;
use crate::conversions::member_ref;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::routes::changes::{choose_site, parse_site, view_for_dry_run};
use crate::routes::fault_tolerance::Survey;
use crate::routes::refusal_error::refusal_error;
use crate::routes::voters::find_member;

/// The times between a request to the leader and the look at its result.
const TRANSFER_DELAYS: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(2));

pub(crate) const ROUTES: &[Route] = &[
    Operation::voter_change::<LeaderTransferResult>(
        "/api/v1/regions/{region}/leader/transfer",
        "transferRegionLeadership",
        "Transfer the leadership of a region to another of its voters",
    )
    .path_parameters(&[REGION_NAME])
    .optional_json::<TransferBody>()
    .handled_by(|request| Box::pin(transfer_leadership(request))),
    Operation::voter_change::<SiteResult>(
        "/api/v1/regions/{region}/leader/site",
        "setLeaderSite",
        "Set the site that a region prefers for its leader",
    )
    .path_parameters(&[REGION_NAME])
    .optional_json::<SiteBody>()
    .handled_by(|request| Box::pin(set_leader_site(request))),
];

async fn set_leader_site(request: &RequestContext) -> Result<Response, ApiError> {
    let region = region_name(request)?;
    let body: SiteBody = request.body()?;
    let site = parse_site(body.site.as_deref())?;
    // A refusal of the leader has no space for a long list of sites.
    let view = view_for_dry_run(request).await?;
    view.cluster_state
        .check_leader_site(&region, site.as_ref())
        .map_err(|refusal| refusal_error(request, &refusal))?;
    let command = ControlOperation::SetLeaderSite { region, site };
    choose_site(request, view, body.site, command).await
}

/// It needs no quorum of the cluster, so it also works on a ship that is away.
async fn transfer_leadership(request: &RequestContext) -> Result<Response, ApiError> {
    let region = region_name(request)?;
    let body: TransferBody = request.body()?;
    let survey = Survey::run(request).await?;
    let view = &*survey.view;
    let group = survey.find(request, &region)?;
    let requested = body
        .target
        .as_deref()
        .map(|name| find_member(view, name))
        .transpose()?;
    let target = choose_target(request, &survey, &region, group, requested)?;
    if !request.options.dry_run {
        let unknown = format!(
            "the new leader has not answered in time; check `hivemind region show {region}` before you try again"
        );
        let moved = timeout_at(request.deadline, move_leader(request, group, target)).await;
        moved
            .ok()
            .flatten()
            .ok_or_else(|| ApiError::outcome_unknown(unknown))?;
        tracing::info!(%region, leader = %target, "transferred leadership over HTTP");
    }
    let position = view.cluster_state.position().to_string();
    request.respond(
        view,
        &LeaderTransferResult {
            leader: Some(member_ref(view, target)),
            outcome: request.outcome(),
            position,
        },
    )
}

/// Checks the requested voter, or chooses a voter that has caught up.
fn choose_target(
    request: &RequestContext,
    survey: &Survey,
    region: &RegionName,
    group: GroupId,
    requested: Option<NodeId>,
) -> Result<NodeId, ApiError> {
    let state = &survey.view.cluster_state;
    let title = survey.title(group);
    let refused = |refusal: Refusal| refusal_error(request, &refusal);
    if let Some(ship) = survey.other_ship(group) {
        return Err(ApiError::conflict(format!(
            "{title} is on the ship {ship}; run the command on one of its voters"
        )));
    }
    let Some((health, leader)) = survey
        .health(group)
        .and_then(|health| Some((health, health.leader()?)))
    else {
        let detail = format!("no leader of {title} answers; check `hivemind region show {region}`");
        return Err(ApiError::new(ApiErrorKind::NoQuorum, detail).retry_after(1));
    };
    let hosts = health.hosts();
    if !state.is_voter(survey.view.node) && !hosts.contains(&survey.view.node) {
        return Err(refused(Refusal::NotAVoter));
    }
    let is_ready = |node: &NodeId| {
        health.is_voter(*node)
            && health.copy(*node) == Some(CopyState::Current)
            && state.restarting_until(*node).is_none()
    };
    let ready: Vec<NodeId> = hosts.iter().copied().filter(is_ready).collect();
    // A voter in the preferred site would take leadership back.
    let preferred = state
        .leader_site(region.as_str())
        .filter(|site| ready.iter().any(|node| state.site_of(*node) == Some(*site)));
    let target = match requested {
        Some(node) if node == leader => return Err(refused(Refusal::AlreadyLeader { node })),
        Some(node) if !hosts.contains(&node) => {
            return Err(ApiError::conflict(format!(
                "that host does not vote in {title}; `hivemind region show {region}` lists its voters"
            )));
        }
        Some(node) if !ready.contains(&node) => return Err(refused(Refusal::NotCaughtUp { node })),
        Some(node) => node,
        None => {
            let others = ready.iter().copied().filter(|node| *node != leader);
            let site = preferred.or(state.site_of(leader));
            others
                .min_by_key(|node| state.site_of(*node) != site)
                .ok_or_else(|| refused(Refusal::NoTransferTarget))?
        }
    };
    match preferred.filter(|site| state.site_of(target) != Some(*site)) {
        Some(site) => Err(ApiError::conflict(format!(
            "{title} prefers the site {site}, so its leader would return there; first run `hivemind leader prefer --region {region} --any-site`"
        ))),
        None => Ok(target),
    }
}

/// Repeats the request until `target` responds as the leader. `None` if this node cannot ask any
/// more.
async fn move_leader(request: &RequestContext, group: GroupId, target: NodeId) -> Option<()> {
    let mut delays = TRANSFER_DELAYS;
    loop {
        request
            .app
            .handle
            .request_region_leader(group, target)
            .await
            .ok()?;
        sleep(delays.next_delay()).await;
        let survey = Survey::run(request)
            .await
            .inspect_err(|error| tracing::debug!(error = %error.detail, "cannot survey voters"))
            .ok()?;
        if survey.health(group).and_then(GroupHealth::leader) == Some(target) {
            return Some(());
        }
    }
}
