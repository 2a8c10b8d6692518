//! Lists, creates, deletes and recovers regions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::response::Response;
use hivemind_core::groups::RegionCopy;
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::regions::GLOBAL;
use hivemind_core::view::View;
use hivemind_core::wire::command::{Command, Outcome, Refusal};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::{RegionInfo, RegionName};
use tokio::time::timeout_at;

use super::refusal_error::refusal_error;
use super::{member_ref, state};
use crate::enroll::ask_for_region_copies;
use crate::http::api_error::ApiError;
use crate::http::model::{ApiErrorKind, Region, RegionBody, RegionHost, Regions};
use crate::http::request_context::RequestContext;

/// The number of voters of a new region, unless the request has another one.
const DEFAULT_VOTERS: u8 = 3;
/// The maximum number of members to ask for their copies before a region is recovered.
const MAX_ASKED_HOSTS: usize = 256;

/// `GET /api/v1/regions`.
pub(in crate::http) async fn regions(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut regions: Vec<Region> = view.cluster_state.regions().values().map(|region| created_region(&view, region)).collect();
    regions.push(global_region(request, &view).await);
    regions.sort_by(|one, other| one.name.cmp(&other.name));
    request.respond(&view, &Regions { regions })
}

/// `GET /api/v1/regions/{region}`.
pub(in crate::http) async fn region(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let name = region_name(request)?;
    let region = match find(request, &view, &name) {
        _ if name.is_global() => global_region(request, &view).await,
        found => created_region(&view, found?.1),
    };
    request.respond(&view, &region)
}

/// `PUT /api/v1/regions/{region}`.
pub(in crate::http) async fn create_region(request: &RequestContext) -> Result<Response, ApiError> {
    let (name, body) = (region_name(request)?, request.body::<RegionBody>()?);
    let view = propose(request, Command::CreateRegion { name: name.clone(), voters: body.voters.unwrap_or(DEFAULT_VOTERS) }).await?;
    tracing::info!(region = %name, "created a region over HTTP");
    let region = created_region(&view, find(request, &view, &name)?.1);
    request.respond(&view, &region)
}

/// `DELETE /api/v1/regions/{region}`.
pub(in crate::http) async fn delete_region(request: &RequestContext) -> Result<Response, ApiError> {
    let (name, view) = (region_name(request)?, request.view()?);
    let deleted = match name.is_global() {
        true => return Err(ApiError::new(ApiErrorKind::Conflict, "the region global cannot be deleted; delete its streams")),
        false => created_region(&view, find(request, &view, &name)?.1),
    };
    propose(request, Command::DeleteRegion { name: name.clone() }).await?;
    tracing::info!(region = %name, "deleted a region over HTTP");
    request.respond(&view, &deleted)
}

/// `POST /api/v1/regions/{region}/recover`.
pub(in crate::http) async fn recover_region(request: &RequestContext) -> Result<Response, ApiError> {
    let (name, view) = (region_name(request)?, request.view()?);
    let conflict = |detail: String| Err(ApiError::new(ApiErrorKind::Conflict, format!("{detail}; nothing was changed")));
    if name.is_global() {
        return conflict("the region global is recovered with the whole cluster: `hivemind recover`".into());
    }
    let (group, region) = find(request, &view, &name)?;
    let own = request.app.handle.query(move |machine| machine.region_copy(group)).await.ok().flatten();
    // After a recovery of the cluster, this host may have become a voter in an event that was discarded.
    let is_listed = region.has_member(view.node);
    let Some(own) = own.filter(|_| is_listed || view.cluster_state.recovery().is_some()) else {
        let voters: Vec<String> = region.voters.iter().filter_map(|node| Some(view.member(*node)?.name.to_string())).collect();
        return conflict(format!("this host has no copy of the region {name}; run this on one of {}", voters.join(", ")));
    };
    if own.has_leader && is_listed {
        return conflict(format!("a majority of the voters of the region {name} runs, so it does not need this"));
    }
    // A copy that has a leader is up to date.
    let others = if own.has_leader { Vec::new() } else { other_copies(request, &view, group, region).await? };
    if let Some((host, _)) = others.iter().find(|(host, copy)| copy.has_leader && region.has_member(host.node)) {
        return conflict(format!(
            "the region {name} works: {} hears its leader. If this host cannot use it, check its connections: `hivemind doctor`",
            host.name
        ));
    }
    let best = others.iter().max_by_key(|(_, copy)| (copy.has_leader, copy.end));
    if let Some((MemberInfo { name: host, .. }, _)) = best.filter(|(_, copy)| copy.has_leader || copy.end > own.end) {
        return conflict(format!(
            "{host} has a newer copy of the region {name}; run this on {host}. To use this copy anyway, stop {host} first"
        ));
    }
    let view = propose(request, Command::RecoverRegion { node: view.node, group }).await?;
    tracing::warn!(region = %name, "recovered a region from the copy of this host");
    // The next request of the operator should find it ready.
    let started = request.app.handle.wait_for_view(|view| view.cluster_state.region(&name).is_none_or(|(_, region)| region.has_started));
    let view = timeout_at(request.deadline, started).await.ok().flatten().unwrap_or(view);
    let region = created_region(&view, find(request, &view, &name)?.1);
    request.respond(&view, &region)
}

/// The copies of a region that other running members have. After a recovery of the cluster, any member may have one.
async fn other_copies<'a>(
    request: &RequestContext,
    view: &'a View,
    group: GroupId,
    region: &RegionInfo,
) -> Result<Vec<(&'a MemberInfo, RegionCopy)>, ApiError> {
    let (is_recovered, role) = (view.cluster_state.recovery().is_some(), region.name.role());
    let mut members: Vec<&MemberInfo> =
        view.members().filter(|member| member.node != view.node && (is_recovered || region.has_member(member.node))).collect();
    members.sort_by_key(|member| (!region.has_member(member.node), !member.performs(role.as_str())));
    members.truncate(MAX_ASKED_HOSTS);
    let addresses = members.iter().flat_map(|member| member.addresses.iter().copied());
    let copies = ask_for_region_copies(request.app.handle.identity().roots(), addresses, group).await;
    let copies = copies.map_err(|error| ApiError::new(ApiErrorKind::Unavailable, format!("cannot ask the other members: {error}")))?;
    let copy_of = |member: &MemberInfo| copies.iter().find(|(address, _)| member.addresses.contains(address)).map(|(_, copy)| *copy);
    Ok(members.into_iter().filter_map(|member| Some((member, copy_of(member)?))).collect())
}

/// Proposes a command, and returns a view that contains its effect.
async fn propose(request: &RequestContext, command: Command) -> Result<Arc<View>, ApiError> {
    match timeout_at(request.deadline, request.app.handle.propose(command)).await {
        Ok(Outcome::Committed { position }) => {
            let applied = request.app.handle.wait_for_view(|view| view.cluster_state.position().index >= position.index);
            timeout_at(request.deadline, applied).await.ok().flatten().map_or_else(|| request.view_after_change(), Ok)
        }
        Ok(Outcome::Refused(refusal)) => Err(refusal_error(request, &refusal)),
        Ok(Outcome::OutcomeUnknown) | Err(_) => {
            Err(ApiError::new(ApiErrorKind::OutcomeUnknown, "the outcome is unknown; list the regions before you try again"))
        }
    }
}

fn region_name(request: &RequestContext) -> Result<RegionName, ApiError> {
    RegionName::new(request.path_parameter(0)).map_err(|error| ApiError::new(ApiErrorKind::NotFound, error.to_string()))
}

fn find<'a>(request: &RequestContext, view: &'a View, name: &RegionName) -> Result<(GroupId, &'a RegionInfo), ApiError> {
    view.cluster_state.region(name).ok_or_else(|| refusal_error(request, &Refusal::NoSuchRegion))
}

fn created_region(view: &View, region: &RegionInfo) -> Region {
    let role = region.name.role();
    let taking_part = view.members().filter(|member| member.performs(role.as_str())).map(|member| member.node);
    let hosts: BTreeSet<NodeId> = taking_part.chain(region.voters.iter().copied()).collect();
    let hosts = hosts.into_iter().map(|node| (node, region.voters.contains(&node))).collect();
    to_model(view, region.name.as_str(), region.size.into(), region.has_started, hosts)
}

async fn global_region(request: &RequestContext, view: &View) -> Region {
    // The region follows the voters of the cluster with a delay. Only nodes with a copy know that.
    let copy = request.app.handle.query(|machine| machine.groups().find(|status| status.group == GLOBAL && status.applied.is_some()));
    let copy = copy.await.ok().flatten();
    let voters = view.cluster_state.voters().map(|node| (node, copy.as_ref().is_none_or(|copy| copy.voters.contains(&node)))).collect();
    let size = request.app.handle.query(|machine| machine.settings().control.voters).await.unwrap_or_default();
    to_model(view, RegionName::GLOBAL, size as u64, true, voters)
}

fn to_model(view: &View, name: &str, size: u64, ready: bool, hosts: BTreeMap<NodeId, bool>) -> Region {
    let hosts = hosts.into_iter().map(|(node, voter)| RegionHost { member: member_ref(view, node), voter, state: state(view, node) });
    Region { name: name.to_owned(), size, ready, hosts: hosts.collect() }
}
