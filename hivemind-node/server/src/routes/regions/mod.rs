//! Lists, creates, resizes and deletes regions and state machines.

pub(crate) mod comparisons;
pub(crate) mod leaders;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::{Region, RegionBody, RegionDetail, RegionHost, RegionSize, Regions};
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::view::View;
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::{RegionInfo, RegionName};
use tokio::time::timeout_at;

use super::changes::commit;
use super::fault_tolerance::Survey;
use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::conversions::{member_ref, state};
use crate::operation::{LOOKUP_PROBLEMS, Method, Operation, Route};
use crate::query::parameter::{Parameter, REGION_PATTERN, Rule};
use crate::request::context::RequestContext;

/// The number of voters of a new region, unless the request has another one.
const DEFAULT_VOTERS: u8 = 3;

pub(super) const REGION_NAME: Parameter = Parameter::in_path(
    "region",
    "The name of a region.",
    &[Rule::Pattern(REGION_PATTERN)],
);

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<Regions>(
        "/api/v1/regions",
        "listRegions",
        "The regions and the state machines, sorted by name",
    )
    .handled_by(|request| Box::pin(regions(request))),
    Operation::read::<RegionDetail>(
        "/api/v1/regions/{region}",
        "getRegion",
        "One region or state machine, and the hosts that take part in it",
    )
    .path_parameters(&[REGION_NAME])
    .problems(LOOKUP_PROBLEMS)
    .handled_by(|request| Box::pin(region(request))),
    Operation::voter_change::<Region>(
        "/api/v1/regions/{region}",
        "createRegion",
        "Create a region or state machine",
    )
    .method(Method::Put)
    .path_parameters(&[REGION_NAME])
    .parameters(&[])
    .optional_json::<RegionBody>()
    .handled_by(|request| Box::pin(create_region(request))),
    Operation::voter_change::<Region>(
        "/api/v1/regions/{region}",
        "deleteRegion",
        "Delete a region or state machine with all its data",
    )
    .method(Method::Delete)
    .path_parameters(&[REGION_NAME])
    .parameters(&[])
    .handled_by(|request| Box::pin(delete_region(request))),
    Operation::voter_change::<Region>(
        "/api/v1/regions/{region}/size",
        "resizeRegion",
        "Change the number of voters that a region should have",
    )
    .path_parameters(&[REGION_NAME])
    .parameters(&[])
    .required_json::<RegionSize>()
    .handled_by(|request| Box::pin(resize_region(request))),
];

async fn regions(request: &RequestContext) -> Result<Response, ApiError> {
    let survey = Survey::run(request).await?;
    let mut list = Regions::default();
    for &group in survey.names.keys() {
        // Clients ask each of the regions for its streams.
        let part = if group.has_records() {
            &mut list.regions
        } else {
            &mut list.state_machines
        };
        part.push(report(request, &survey, group).await);
    }
    for part in [&mut list.regions, &mut list.state_machines] {
        part.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    }
    request.respond(&survey.view, &list)
}

async fn region(request: &RequestContext) -> Result<Response, ApiError> {
    let name = region_name(request)?;
    let survey = Survey::run(request).await?;
    let group = survey.find(request, &name)?;
    let report = report(request, &survey, group).await;
    let progress = survey
        .progress()
        .into_iter()
        .filter(|copy| copy.region == name.as_str());
    let placements = survey
        .placements()
        .into_iter()
        .filter(|placement| placement.region.as_deref() == Some(name.as_str()));
    let mut comparisons = survey.comparisons();
    comparisons.retain(|comparison| comparison.region.as_deref() == Some(name.as_str()));
    let mut state_machines = survey.state_machines();
    state_machines.retain(|machine| group.is_state_machine() && machine.name == name.as_str());
    let shown = RegionDetail {
        region: report,
        progress: progress.collect(),
        placements: placements.collect(),
        comparisons,
        state_machines,
    };
    request.respond(&survey.view, &shown)
}

async fn create_region(request: &RequestContext) -> Result<Response, ApiError> {
    let name = region_name(request)?;
    let body: RegionBody = request.body()?;
    let voters = body.voters.unwrap_or(DEFAULT_VOTERS);
    let operation = match body.state_machine {
        true => ControlOperation::CreateStateMachine {
            name: name.clone(),
            voters,
        },
        false => ControlOperation::CreateRegion {
            name: name.clone(),
            voters,
        },
    };
    let view = propose(request, operation).await?;
    tracing::info!(region = %name, "created a region over HTTP");
    let region = created_region(&view, find(request, &view, &name)?.1);
    request.respond(&view, &region)
}

async fn resize_region(request: &RequestContext) -> Result<Response, ApiError> {
    let name = region_name(request)?;
    let RegionSize { voters, .. } = request.body()?;
    if name.is_global() {
        let detail =
            "the region global has the voters of the cluster; `hivemind voters list` shows them";
        return Err(ApiError::conflict(detail));
    }
    let view = propose(
        request,
        ControlOperation::ResizeRegion {
            name: name.clone(),
            voters,
        },
    )
    .await?;
    request.respond(
        &view,
        &created_region(&view, find(request, &view, &name)?.1),
    )
}

async fn delete_region(request: &RequestContext) -> Result<Response, ApiError> {
    let name = region_name(request)?;
    let view = request.view()?;
    let deleted = match name.is_global() {
        true => {
            return Err(ApiError::conflict(
                "the region global cannot be deleted; delete its streams",
            ));
        }
        false => created_region(&view, find(request, &view, &name)?.1),
    };
    propose(
        request,
        ControlOperation::DeleteRegion { name: name.clone() },
    )
    .await?;
    tracing::info!(region = %name, "deleted a region over HTTP");
    request.respond(&view, &deleted)
}

/// Proposes a command, and returns a view that contains its effect.
pub(super) async fn propose(
    request: &RequestContext,
    command: ControlOperation,
) -> Result<Arc<View>, ApiError> {
    let position = commit(
        request,
        command,
        "the outcome is unknown; list the regions before you try again",
    )
    .await?;
    let applied = request
        .app
        .handle
        .wait_for_view(|view| view.cluster_state.position().index >= position.index);
    timeout_at(request.deadline, applied)
        .await
        .ok()
        .flatten()
        .map_or_else(|| request.view_after_change(), Ok)
}

pub(super) fn region_name(request: &RequestContext) -> Result<RegionName, ApiError> {
    RegionName::new(request.path_parameter(0))
        .map_err(|error| ApiError::not_found(error.to_string()))
}

pub(super) fn find<'a>(
    request: &RequestContext,
    view: &'a View,
    name: &RegionName,
) -> Result<(GroupId, &'a RegionInfo), ApiError> {
    view.cluster_state
        .region(name)
        .ok_or_else(|| refusal_error(request, &Refusal::NoSuchRegion))
}

pub(super) fn created_region(view: &View, region: &RegionInfo) -> Region {
    with_voters(view, region, |node| region.voters.contains(&node))
}

fn with_voters(view: &View, region: &RegionInfo, is_voter: impl Fn(NodeId) -> bool) -> Region {
    let taking_part = view
        .known_members()
        .map(|member| member.node)
        .filter(|node| view.cluster_state.takes_part(*node, &region.name));
    let hosts = taking_part
        .chain(region.voters.iter().copied())
        .map(|node| (node, is_voter(node)))
        .collect();
    to_model(
        view,
        region.name.as_str(),
        region.size.into(),
        region.has_started,
        hosts,
    )
}

async fn report(request: &RequestContext, survey: &Survey, group: GroupId) -> Region {
    let view = &*survey.view;
    let region = match view.cluster_state.regions().get(&group) {
        Some(region) => with_voters(view, region, |node| {
            region.has_started && survey.is_voter(group, node)
        }),
        // It has the voters of the cluster.
        None => {
            let voters = view
                .cluster_state
                .voters()
                .map(|node| (node, survey.is_voter(group, node)))
                .collect();
            let min_voters = request
                .app
                .handle
                .query(|machine| machine.settings().control.min_voters())
                .await
                .unwrap_or_default();
            let size = view.cluster_state.voters().count().max(min_voters);
            to_model(view, &survey.names[&group], size as u64, true, voters)
        }
    };
    Region {
        group: survey.group(group),
        ..region
    }
}

fn to_model(
    view: &View,
    name: &str,
    size: u64,
    ready: bool,
    hosts: BTreeMap<NodeId, bool>,
) -> Region {
    let hosts = hosts.into_iter().map(|(node, voter)| RegionHost {
        member: member_ref(view, node),
        voter,
        state: state(view, node),
    });
    Region {
        name: name.to_owned(),
        size,
        ready,
        hosts: hosts.collect(),
        group: None,
    }
}
