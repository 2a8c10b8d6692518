//! Returns the history of a member or former member.

use axum::response::Response;
use hivemind_api::model::{MemberHistory, MemberProblem};
use hivemind_core::ids::NodeName;
use hivemind_services::catalog::member_json;

use super::members::MEMBER_NAME;
use super::status::problems::cluster_problems;
use crate::api_error::ApiError;
use crate::conversions::member_ref;
use crate::operation::{LOOKUP_PROBLEMS, Operation, Responder, Route};
use crate::request::context::RequestContext;

pub(super) const ROUTES: &[Route] = &[Operation::read::<MemberHistory>(
    "/api/v1/members/{name}/history",
    "getMemberHistory",
    "What happened to a member or former member",
)
.path_parameters(&[MEMBER_NAME])
.problems(LOOKUP_PROBLEMS)
.responder(Responder::KnowsMembers)
.handled_by(|request| Box::pin(member_history(request)))];

async fn member_history(request: &RequestContext) -> Result<Response, ApiError> {
    let name_or_id = request.path_parameter(0);
    let view = request.view()?;
    let member = NodeName::new(name_or_id)
        .ok()
        .and_then(|name| view.member_by_name(&name));
    let member = member.or_else(|| {
        view.known_members()
            .find(|member| member.node.to_string() == name_or_id)
    });
    let name = member.map_or(name_or_id, |member| member.name.as_str());
    let history = request.app.history.of_member(name);
    let is_down =
        NodeName::new(name).is_ok_and(|name| view.cluster_state.absent_hosts().contains_key(&name));
    if member.is_none() && history.is_none() && !is_down {
        let shown: String = name_or_id.chars().take(63).collect();
        let hint = if view.cluster_state.is_full() {
            "`hivemind members` lists all names"
        } else {
            "this node does not know all members, so ask a voter"
        };
        let detail = format!("`{shown}` is unknown here; {hint}");
        return Err(ApiError::not_found(detail));
    }
    let machine = request.app.handle.status().machine;
    let history = history.unwrap_or_default();
    let problems = cluster_problems(request)
        .await
        .map(|list| list.problems)
        .unwrap_or_default();
    let is_about = |problem: &MemberProblem| {
        problem.member == name || names_host(&problem.problem.message, name)
    };
    let body = MemberHistory {
        name: name.to_owned(),
        member: member.map(|member| member_json(&view, member)),
        observed_by: machine.name.to_string(),
        is_leader: machine.leader == Some(machine.node),
        leader: machine.leader.map(|leader| member_ref(&view, leader)),
        observed_since_ms: request.app.history.started().0,
        problems: problems
            .into_iter()
            .filter(is_about)
            .map(MemberProblem::without_diagnosis)
            .collect(),
        discarded: history.discarded,
        entries: history.entries,
    };
    request.respond(&view, &body)
}

/// Whether a text contains the name of a host as a word.
fn names_host(text: &str, name: &str) -> bool {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-')
        .any(|word| word == name)
}
