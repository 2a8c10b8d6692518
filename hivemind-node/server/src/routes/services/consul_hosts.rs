//! Lists the hosts with the role `consul_api`, and asks one of them which process has the ports of
//! Consul.

use axum::response::Response;
use hivemind_api::{ConsulHost, ConsulHosts};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_sections::CONSUL_ROLE;
use tokio::sync::oneshot;
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::{LOOKUP_PROBLEMS, Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::peers::call::{CallError, get_from};
use crate::request::context::RequestContext;
use crate::routes::members::MEMBER_NAME;

const MAX_ANSWER_BYTES: usize = 16 << 10;

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<ConsulHosts>(
        "/api/v1/consul-hosts",
        "listConsulHosts",
        "The hosts that serve Consul's API, with their datacenters",
    )
    .problems(PARTIAL_LIST_PROBLEMS)
    .handled_by(|request| Box::pin(list(request))),
    Operation::read::<ConsulHost>(
        "/api/v1/consul-hosts/{name}",
        "getConsulHost",
        "Which program has the ports of Consul on a host",
    )
    .path_parameters(&[MEMBER_NAME])
    .problems(LOOKUP_PROBLEMS)
    .responder(Responder::Listener)
    .handled_by(|request| Box::pin(show(request))),
];

/// Adds what the cluster knows about a host to its response.
fn with_membership(view: &View, member: &MemberInfo, answer: ConsulHost) -> ConsulHost {
    let answer = answer.or_in(view.cluster_state.declared_datacenter(&member.key));
    ConsulHost {
        name: member.name.to_string(),
        site: member.site().map(str::to_owned),
        ..answer
    }
}

async fn list(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if !view.cluster_state.is_full() {
        return Err(ApiError::conflict(
            "this node does not know all hosts; ask a voter, or a host with the role consul_api",
        ));
    }
    let members = view
        .cluster_state
        .hosts()
        .filter(|member| member.performs(CONSUL_ROLE));
    let mut hosts: Vec<_> = members
        .map(|member| with_membership(&view, member, ConsulHost::default()))
        .collect();
    hosts.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    request.respond(&view, &ConsulHosts { hosts })
}

async fn show(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let name = request.name()?;
    let Some(member) = view
        .cluster_state
        .host_by_name(&name)
        .filter(|member| member.performs(CONSUL_ROLE))
    else {
        let detail = format!(
            "no host with the role consul_api has the name {name}; `hivemind consul status` lists them"
        );
        return Err(ApiError::not_found(detail));
    };
    let ask = async {
        if member.node == view.node {
            return Ok(ask_own_ports(request).await);
        }
        // No request is forwarded twice.
        if matches!(request.client, ClientAddr::Member(_)) {
            return Ok(None);
        }
        let path = format!("/api/v1/consul-hosts/{}", member.name);
        get_from(&request.app.handle, member, &path, MAX_ANSWER_BYTES)
            .await
            .map(Some)
    };
    let timed_out = CallError::Timeout(request.app.settings.limits.request_timeout);
    let with_problem = |problem| ConsulHost {
        problem: Some(problem),
        ..ConsulHost::default()
    };
    let answer = match timeout_at(request.deadline, ask)
        .await
        .unwrap_or(Err(timed_out))
    {
        Ok(Some(answer)) => answer,
        Ok(None) => with_problem(advice(member).to_owned()),
        Err(error) => {
            tracing::debug!(peer = %member.name, %error, "cannot fetch the status of Consul's ports");
            with_problem(format!("{} ({error})", advice(member)))
        }
    };
    request.respond(&view, &with_membership(&view, member, answer))
}

/// What to do about a member that has sent no status.
fn advice(member: &MemberInfo) -> &'static str {
    if member.is_behind_nat() {
        "it does not answer, and is behind NAT; run the command in its site"
    } else {
        "it does not answer; start its daemon, or delete the member"
    }
}

async fn ask_own_ports(request: &RequestContext) -> Option<ConsulHost> {
    let (reply, answer) = oneshot::channel();
    request.app.port_status_requests.send(reply).await.ok()?;
    answer.await.ok()
}
