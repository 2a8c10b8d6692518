//! Returns members and neighborhoods, and streams the changes of members.

use axum::response::Response;
use hivemind_api::model::{FailedHost, FailedHosts, Member, Members, Neighborhood, Neighborhoods};
use hivemind_core::ids::NodeName;

use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_services::catalog::member_json;

use super::list_stream::{self, ItemKind};
use super::lists::{ListQuery, page_of};
use crate::api_error::ApiError;
use crate::conversions::member_ref;
use crate::operation::handler::WithQuery;
use crate::operation::{LOOKUP_PROBLEMS, Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::request::context::RequestContext;

pub(super) const MEMBER_NAME: Parameter = Parameter::in_path(
    "name",
    "The name of a member.",
    &[Rule::Pattern("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$")],
);

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<Members>(
        "/api/v1/members",
        "listMembers",
        "The members, sorted by name",
    )
    .stream("All members as events `member`, then `synced`, then changes as events `member` and `removed`.")
    .problems(PARTIAL_LIST_PROBLEMS)
    .responder(Responder::KnowsMembers)
    .handled(&WithQuery(|request, query| {
        Box::pin(members(request, query))
    })),
    Operation::read::<Member>("/api/v1/members/{name}", "getMember", "One member")
        .path_parameters(&[MEMBER_NAME])
        .problems(LOOKUP_PROBLEMS)
        .responder(Responder::KnowsMembers)
        .handled_by(|request| Box::pin(member(request))),
    Operation::read::<FailedHosts>(
        "/api/v1/failed",
        "listFailedHosts",
        "The hosts that have failed, and have neither returned nor been deleted",
    )
    .responder(Responder::KnowsMembers)
    .handled_by(|request| Box::pin(failed(request))),
    Operation::read::<Neighborhoods>(
        "/api/v1/neighborhoods",
        "listNeighborhoods",
        "The groups of members that probe each other",
    )
    .handled_by(|request| Box::pin(neighborhoods(request))),
];

async fn members(request: &RequestContext, query: &ListQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    if request.wants_stream() {
        let kind = ItemKind {
            name: "member",
            items: |catalog| &catalog.members,
            prefix: String::new(),
            is_complete: |view| view.cluster_state.is_full(),
        };
        return list_stream::start(request, query, view, kind);
    }
    let mut members: Vec<(String, &MemberInfo)> = view
        .known_members()
        .map(|member| (member.name.to_string(), member))
        .collect();
    members.sort_unstable_by(|a, b| a.0.cmp(&b.0));
    let (page, next) = page_of(members, query.after.as_deref(), query.limit);
    let body = Members {
        members: page
            .into_iter()
            .map(|member| member_json(&view, member))
            .collect(),
        total: view.cluster_state.active_member_count() as u64,
        complete: view.cluster_state.is_full(),
        next,
    };
    request.respond(&view, &body)
}

async fn member(request: &RequestContext) -> Result<Response, ApiError> {
    let name = request.name()?;
    let view = request.view()?;
    let member = view
        .member_by_name(&name)
        .ok_or_else(|| unknown_member(&view, &name))?;
    request.respond(&view, &member_json(&view, member))
}

async fn failed(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut failed = Vec::new();
    for (name, absent) in view.cluster_state.absent_hosts() {
        // A voter that is down stays in the list of members.
        if view.member_by_name(name).is_none() {
            failed.push(FailedHost {
                name: name.to_string(),
                failed_ms: absent.since.0,
                member: Some(member_json(&view, &absent.member)),
            });
        }
    }
    request.respond(&view, &FailedHosts { failed })
}

/// The error for a member that this node does not know.
pub(super) fn unknown_member(view: &View, name: &NodeName) -> ApiError {
    let detail = if view.cluster_state.absent_hosts().contains_key(name) {
        format!(
            "there is no member `{name}`, because that host is down; see `hivemind history {name}`"
        )
    } else if view.cluster_state.is_full() {
        format!(
            "there is no member `{name}`; `hivemind members --all` also lists the hosts that are not running"
        )
    } else {
        format!(
            "this node does not know a member `{name}`, but it does not know all members; ask a \
             voter, or pass a credential with the `admin` permission"
        )
    };
    ApiError::not_found(detail)
}

async fn neighborhoods(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let neighborhoods = view
        .cluster_state
        .neighborhoods()
        .iter()
        .map(|(id, neighborhood)| Neighborhood {
            id: id.0,
            created_index: neighborhood.created.0,
            members: neighborhood
                .members
                .iter()
                .map(|node| member_ref(&view, *node))
                .collect(),
        });
    let body = Neighborhoods {
        neighborhoods: neighborhoods.collect(),
        total: view.cluster_state.neighborhood_count(),
        complete: view.cluster_state.is_full(),
    };
    request.respond(&view, &body)
}
