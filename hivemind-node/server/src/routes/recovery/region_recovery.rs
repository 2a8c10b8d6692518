//! Lists and deletes the replicas of regions, and continues a region with one of them.

use std::cmp::Reverse;

use axum::response::Response;
use hivemind_api::model::{
    ApiErrorKind, Region, RegionCopies, RegionCopy, RegionCopyReport, RegionRecoveryBody,
};
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::entry_panic;
use hivemind_core::ids::{GroupId, NodeName};
use hivemind_core::machine::HostCopies;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::enroll::{ask_for_copies, likely_hosts_of_copies};
use hivemind_services::region_copies::describe_copy;
use tokio::time::timeout_at;

use super::{query, stopped};
use crate::api_error::ApiError;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::request::context::RequestContext;
use crate::routes::regions::{REGION_NAME, created_region, find, propose, region_name};

const COPY: Parameter = Parameter::in_path(
    "copy",
    "The id of a copy of a region: `65537-3-120`.",
    &[Rule::Pattern("^[0-9]{1,10}-[0-9]{1,20}-[0-9]{1,20}$")],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::change::<Region>(
        "/api/v1/regions/{region}/recover",
        "recoverRegion",
        "Recover a region from quorum loss, using a copy on this node",
    )
    .path_parameters(&[REGION_NAME])
    .parameters(&[])
    .optional_json::<RegionRecoveryBody>()
    .handled_by(|request| Box::pin(recover_region(request))),
    Operation::read::<RegionCopies>(
        "/api/v1/copies",
        "listRegionCopies",
        "The copies of regions on all hosts",
    )
    .right(Right::Admin)
    .parameters(&[])
    .problems(&[ApiErrorKind::Unavailable])
    .handled_by(|request| Box::pin(region_copies(request))),
    Operation::change::<RegionCopy>(
        "/api/v1/copies/{copy}",
        "deleteRegionCopy",
        "Delete a copy that this node has set aside",
    )
    .method(Method::Delete)
    .path_parameters(&[COPY])
    .parameters(&[])
    .handled_by(|request| Box::pin(delete_region_copy(request))),
];

async fn region_copies(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let (hosts, silent) = all_copies(request, &view).await?;
    let mut copies: Vec<_> = hosts
        .iter()
        .flat_map(|host| host.copies.iter().map(move |copy| (&host.host, copy)))
        .collect();
    copies.sort_by_cached_key(|(host, copy)| {
        (
            copy.region.clone(),
            Reverse((copy.group, copy.revision, copy.end.time)),
            *host,
        )
    });
    let reports = copies.into_iter().map(|(host, copy)| RegionCopyReport {
        copy: describe_copy(host, copy),
        outvoted: copy.differs,
        state_machine: copy.group.is_state_machine(),
    });
    let list = RegionCopies {
        copies: reports.collect(),
        silent_hosts: silent
            .iter()
            .map(|member| member.name.to_string())
            .collect(),
    };
    request.respond(&view, &list)
}

async fn delete_region_copy(request: &RequestContext) -> Result<Response, ApiError> {
    let id = request.path_parameter(0).to_owned();
    let view = request.view()?;
    let own = own_copies(request).await?;
    let Some(copy) = own.copies.iter().find(|copy| copy.id() == id) else {
        let detail =
            "this host has no such copy; `hivemind region copies` lists the copies and their hosts";
        return Err(ApiError::not_found(detail));
    };
    if !request
        .app
        .handle
        .delete_region_copy(id)
        .await
        .map_err(|_| stopped())?
    {
        let detail = match own
            .copies
            .iter()
            .any(|other| other.id() == copy.id() && !other.is_in_use)
        {
            true => {
                "this copy has differed, and must stay until this host has repaired its region; \
                 see `hivemind problems`"
            }
            false => "its region uses this copy; only a copy that is set aside can be deleted",
        };
        return Err(ApiError::conflict(detail));
    }
    tracing::warn!(copy = copy.id(), "deleted a copy of a region over HTTP");
    request.respond(&view, &describe_copy(&own.host, copy))
}

async fn recover_region(request: &RequestContext) -> Result<Response, ApiError> {
    let name = region_name(request)?;
    let view = request.view()?;
    let handle = &request.app.handle;
    let RegionRecoveryBody { copy } = request.body()?;
    if copy.is_none()
        && let Some((group, _)) = view.cluster_state.region(&name)
    {
        refuse_entry_panic(request, group).await?;
    }
    let (others, _) = other_copies(request, &view).await?;
    let is_unknown =
        view.cluster_state.region(&name).is_none() && !name.is_global() && copy.is_none();
    if is_unknown
        && others
            .iter()
            .chain([&own_copies(request).await?])
            .all(|host| host.of_region(&name).next().is_none())
    {
        find(request, &view, &name)?;
    }
    let planned = handle
        .plan_region_recovery(name.clone(), copy, others)
        .await;
    let command = planned
        .map_err(|_| stopped())?
        .map_err(|error| ApiError::conflict(format!("{error}; nothing was changed")))?;
    continue_region(request, name, command).await
}

/// Proposes the plan of a recovery, and waits until the region runs.
pub(crate) async fn continue_region(
    request: &RequestContext,
    name: RegionName,
    command: ControlOperation,
) -> Result<Response, ApiError> {
    propose(request, command).await?;
    tracing::warn!(region = %name, "recovered a region from a copy of this host");
    let started = request
        .app
        .handle
        .wait_for_view(|view| !is_about_to_start(&view.cluster_state, &name));
    let view = match timeout_at(request.deadline, started).await {
        Ok(view) => view,
        // No host has asked for the replica. The other hosts may be lost, so this daemon holds it.
        Err(_) => request.app.handle.view().filter(|view| {
            view.cluster_state
                .region(&name)
                .is_some_and(|(_, held)| held.voters.is_empty())
        }),
    };
    let Some(view) = view else {
        let detail = format!(
            "the region {name} has not started on this host yet; see `hivemind region show {name}` and `hivemind problems`"
        );
        return Err(ApiError::outcome_unknown(detail));
    };
    request.respond(
        &view,
        &created_region(&view, find(request, &view, &name)?.1),
    )
}

/// A state machine that a daemon has recovered may wait long for a host with its application.
fn is_about_to_start(state: &ClusterState, name: &RegionName) -> bool {
    let Some((_, region)) = state.region(name) else {
        return false;
    };
    let is_up = |host| !state.has_failed(host) && state.restarting_until(host).is_none();
    !region.has_started && (!region.voters.is_empty() || state.hosts_of_region(region).any(is_up))
}

/// Refuses a request that cannot help, because an entry of the region panics. The error has the way
/// out.
pub(crate) async fn refuse_entry_panic(
    request: &RequestContext,
    region: GroupId,
) -> Result<(), ApiError> {
    match query(request, move |machine| entry_panic(machine, region)).await? {
        Some(problem) => Err(ApiError::conflict(problem)),
        None => Ok(()),
    }
}

/// The replicas of this host and of the others, and the members that do not respond.
pub(crate) async fn all_copies<'a>(
    request: &RequestContext,
    view: &'a View,
) -> Result<(Vec<HostCopies>, Vec<&'a MemberInfo>), ApiError> {
    let (mut hosts, silent) = other_copies(request, view).await?;
    hosts.insert(0, own_copies(request).await?);
    Ok((hosts, silent))
}

async fn own_copies(request: &RequestContext) -> Result<HostCopies, ApiError> {
    query(request, |machine| machine.region_copies()).await
}

async fn other_copies<'a>(
    request: &RequestContext,
    view: &'a View,
) -> Result<(Vec<HostCopies>, Vec<&'a MemberInfo>), ApiError> {
    copies_of(
        request,
        &view.cluster_state,
        other_hosts(
            &view.cluster_state,
            &request.app.handle.status().machine.name,
        ),
    )
    .await
}

/// The replicas of the other voters of a region. They tell whether it works.
pub(crate) async fn copies_of_voters(
    request: &RequestContext,
    state: &ClusterState,
    name: &RegionName,
) -> Result<Vec<HostCopies>, ApiError> {
    let Some((_, region)) = state.region(name) else {
        return Ok(Vec::new());
    };
    let mut members = other_hosts(state, &request.app.handle.status().machine.name);
    members
        .retain(|member| region.has_member(member.node) || region.reported.contains(&member.node));
    Ok(copies_of(request, state, members).await?.0)
}

async fn copies_of<'a>(
    request: &RequestContext,
    state: &ClusterState,
    members: Vec<&'a MemberInfo>,
) -> Result<(Vec<HostCopies>, Vec<&'a MemberInfo>), ApiError> {
    let addresses = members
        .iter()
        .flat_map(|member| member.addresses.iter().copied());
    let identity = request.app.handle.identity();
    let hosts = ask_for_copies(Ok(&identity), addresses, state).await;
    let hosts = hosts
        .map_err(|error| ApiError::unavailable(format!("cannot ask the other members: {error}")))?;
    let silent = members
        .into_iter()
        .filter(|member| hosts.iter().all(|host| host.host != member.name))
        .collect();
    Ok((hosts, silent))
}

/// Directly after its start, a node has the cluster state of its cache. That may list it under a
/// former id, so only its name identifies it.
fn other_hosts<'a>(state: &'a ClusterState, own: &NodeName) -> Vec<&'a MemberInfo> {
    let site = state.member_by_name(own).and_then(|own| own.site());
    let on_own_ship = state
        .members()
        .values()
        .map(|member| &**member)
        .filter(|member| member.is_aboard() && member.site() == site);
    likely_hosts_of_copies(state)
        .into_iter()
        .chain(on_own_ship)
        .filter(|member| member.name != *own)
        .collect()
}
