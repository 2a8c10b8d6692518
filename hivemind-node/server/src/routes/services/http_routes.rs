//! Says what a proxy does with the HTTP routes of a name. Only the proxy knows its certificates and
//! its rules for publishers.

use axum::response::Response;
use hivemind_api::model::{ProxyRoute, ProxyRoutes};
use hivemind_sections::{ProxyHandle, RouteVerdict};

use crate::api_error::ApiError;
use crate::operation::{LOOKUP_PROBLEMS, Operation, Responder, Route};
use crate::query::parameter::Parameter;
use crate::request::context::RequestContext;

const NAME: Parameter = Parameter::in_path(
    "name",
    "The name that a client asks for, such as `www.example.org`.",
    &[],
);

pub(crate) const ROUTES: &[Route] = &[Operation::read::<ProxyRoutes>(
    "/api/v1/http-routes/{name}",
    "getHttpRoutes",
    "What a proxy does with the HTTP routes of a name",
)
.path_parameters(&[NAME])
.problems(LOOKUP_PROBLEMS)
.responder(Responder::Proxy)
.handled_by(|request| Box::pin(routes(request)))];

async fn routes(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let name = request.path_parameter(0).to_ascii_lowercase();
    let mut body = ProxyRoutes::default();
    if let Some(verdicts) = request
        .app
        .handle
        .role_handle::<Box<dyn ProxyHandle>>()
        .and_then(|proxy| proxy.routes_of(&name))
    {
        body.proxy = view.member(view.node).map(|own| own.name.to_string());
        body.routes = verdicts.into_iter().map(listed).collect();
    }
    request.respond(&view, &body)
}

fn listed(verdict: RouteVerdict) -> ProxyRoute {
    ProxyRoute {
        host: verdict.host.to_string(),
        server_name: verdict.server_name,
        path: verdict.path,
        service: verdict.service,
        left_out: verdict.left_out,
    }
}
