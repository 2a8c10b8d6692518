//! Lists the HTTP routes that hosts publish. Only a proxy knows whether it serves a route, so this
//! node asks each one. It needs no quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::http::StatusCode;
use axum::response::Response;
use hivemind_api::model::{
    HttpRouteList, ListedRoute, ProxyRouteState, ProxyRouteStates, RouteOnProxy,
};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use hivemind_sections::internal::{ProxyHandle, RouteContent, RouteState};
use hivemind_sections::{HttpRoutes, Section as _};
use hivemind_services::catalog::Catalog;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::peers::call::{CallError, get_from};
use crate::peers::selection::is_proxy;
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::routes::lists::has_all_configs;

const STATES_PATH: &str = "/api/v1/proxy/routes";
/// A request asks this many proxies. Those of the own site come first.
const MAX_ASKED: usize = 32;
/// The largest response of one proxy. A route needs about 100 bytes.
const MAX_BYTES: usize = 8 << 20;
const TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<HttpRouteList>(
        "/api/v1/http-routes",
        "listHttpRoutes",
        "The HTTP routes that hosts publish, and whether each proxy serves them",
    )
    .problems(PARTIAL_LIST_PROBLEMS)
    .responder(Responder::KnowsConfigs)
    .handled(&WithQuery(|request, query| Box::pin(list(request, query)))),
    Operation::read::<ProxyRouteStates>(
        STATES_PATH,
        "getProxyRoutes",
        "Whether the proxy of this node serves each HTTP route",
    )
    .responder(Responder::Listener)
    .handled_by(|request| Box::pin(states(request))),
];

route_query! {
    struct RoutesQuery {
        service: Option<String> = TO_SERVICE,
    }
}

/// The server name, the path and the digest of a route.
type RouteId = (String, String, String);
/// The states of one proxy, or why they are unknown.
type States = Result<BTreeMap<RouteId, ProxyRouteState>, String>;

async fn list(request: &RequestContext, query: &RoutesQuery) -> Result<Response, ApiError> {
    let catalog = request.catalog()?;
    let view = &catalog.view;
    let mut routes = published(&catalog, query.service.as_deref());
    let mut body = HttpRouteList::default();
    for (proxy, states) in ask_proxies(&request.app.handle, view).await {
        for (id, route) in &mut routes {
            route.proxies.push(on_proxy(&proxy, &states, id));
        }
        body.proxies.push(proxy);
    }
    body.routes = routes.into_values().collect();
    body.complete = has_all_configs(view);
    request.respond(view, &body)
}

/// The distinct routes of all hosts, without the states of proxies.
fn published(catalog: &Catalog, service: Option<&str>) -> BTreeMap<RouteId, ListedRoute> {
    let view = &catalog.view;
    let hosts: BTreeMap<_, _> = (view.cluster_state.hosts())
        .map(|host| (&host.name, host.node))
        .collect();
    let mut routes = BTreeMap::new();
    for (host, node) in hosts {
        let config = view.configs.get(&node).or(view.last_configs().get(&node));
        let Some(section) = config.and_then(|signed| HttpRoutes::of(&signed.config)) else {
            continue;
        };
        let contents = section.contents();
        for content in contents.filter(|content| service.is_none() || content.service == service) {
            let path = content.route.decoded_path().unwrap_or_default();
            let digest = content.digest();
            for name in &content.route.names {
                let id = (name.clone(), path.to_string(), digest.clone());
                let route = routes
                    .entry(id)
                    .or_insert_with_key(|id| describe(id, &content, catalog));
                route.publishers.push(host.to_string());
            }
        }
    }
    routes
}

fn describe(id: &RouteId, content: &RouteContent<'_>, catalog: &Catalog) -> ListedRoute {
    let mut route = ListedRoute::default();
    (route.server_name, route.path, route.digest) = id.clone();
    route.service = content.service.map(str::to_owned);
    route.include = content.include.map(str::to_owned);
    route.redirect = content.redirect.map(str::to_owned);
    route.certificate.clone_from(&content.route.certificate);
    if let Some(health) = content
        .service
        .and_then(|service| catalog.service_health().get(service))
    {
        route.healthy = health.healthy;
        route.instances = health.healthy + health.failing + health.down + health.drained;
    }
    route
}

fn on_proxy(proxy: &str, states: &States, id: &RouteId) -> RouteOnProxy {
    let mut on_proxy = RouteOnProxy::default();
    proxy.clone_into(&mut on_proxy.proxy);
    match states.as_ref().map(|states| states.get(id)) {
        Ok(Some(state)) => {
            on_proxy.served = Some(state.left_out.is_none());
            on_proxy.reason.clone_from(&state.left_out);
            on_proxy.certificate_expires_ms = state.certificate_expires_ms;
            on_proxy.certificate_renewal_ms = state.certificate_renewal_ms;
            on_proxy
                .certificate_error
                .clone_from(&state.certificate_error);
        }
        Ok(None) => {
            on_proxy.served = Some(false);
            let reason =
                "it has not loaded this route yet, or the route is private to another site";
            on_proxy.reason = Some(reason.to_owned());
        }
        Err(reason) => on_proxy.reason = Some(reason.clone()),
    }
    on_proxy
}

/// The states of each proxy, by its name.
async fn ask_proxies(node: &NodeHandle, view: &View) -> BTreeMap<String, States> {
    let hosts = view.cluster_state.hosts();
    let mut proxies: Vec<&MemberInfo> = hosts
        .map(|host| &**host)
        .filter(|host| is_proxy(host))
        .collect();
    proxies.sort_by_key(|proxy| proxy.site() != view.site());
    let up: BTreeSet<_> = (proxies.iter())
        .filter(|proxy| view.member(proxy.node).is_some() && !view.has_failed(proxy.node))
        .map(|proxy| proxy.node)
        .collect();
    let mut all = BTreeMap::new();
    let mut requests = JoinSet::new();
    for proxy in proxies {
        let name = proxy.name.to_string();
        if proxy.node == view.node {
            all.insert(name, by_id(own_states(node)));
        } else if !up.contains(&proxy.node) {
            all.insert(name, Err("its daemon is down".to_owned()));
        } else if requests.len() == MAX_ASKED {
            let reason = format!("a node asks only {MAX_ASKED} proxies; ask that host itself");
            all.insert(name, Err(reason));
        } else {
            let states = ask(node.clone(), proxy.clone());
            // Not supervised: this function waits for the result.
            requests.spawn(async move { (name, states.await) });
        }
    }
    all.extend(requests.join_all().await);
    all
}

async fn ask(node: NodeHandle, proxy: MemberInfo) -> States {
    let response = timeout(TIMEOUT, get_from(&node, &proxy, STATES_PATH, MAX_BYTES)).await;
    match response.unwrap_or(Err(CallError::Timeout(TIMEOUT))) {
        Ok(states) => by_id(states),
        Err(CallError::Status(StatusCode::NOT_FOUND)) => Err(
            "its version cannot list routes, and responds with 503 to those with `include` or \
             `redirect`; upgrade it"
                .to_owned(),
        ),
        Err(error) => Err(format!("cannot ask its daemon: {error}")),
    }
}

fn by_id(states: ProxyRouteStates) -> States {
    if let Some(error) = states.error {
        return Err(error);
    }
    let with_id = |state: ProxyRouteState| {
        let id = (
            state.server_name.clone(),
            state.path.clone(),
            state.digest.clone(),
        );
        (id, state)
    };
    Ok(states.routes.into_iter().map(with_id).collect())
}

async fn states(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    request.respond(&view, &own_states(&request.app.handle))
}

fn own_states(node: &NodeHandle) -> ProxyRouteStates {
    let states = match node.role_handle::<Box<dyn ProxyHandle>>() {
        Some(proxy) => proxy.route_states(),
        None => Err("it does not run the role nginx".to_owned()),
    };
    let mut body = ProxyRouteStates::default();
    match states {
        Ok(states) => body.routes = states.into_iter().map(listed).collect(),
        Err(error) => body.error = Some(error),
    }
    body
}

fn listed(state: RouteState) -> ProxyRouteState {
    let mut listed = ProxyRouteState::default();
    listed.server_name = state.server_name;
    listed.path = state.path;
    listed.digest = state.digest;
    listed.left_out = state.left_out;
    let milliseconds = |seconds: u64| seconds.saturating_mul(1000);
    listed.certificate_expires_ms = state.certificate_expiry.map(milliseconds);
    listed.certificate_renewal_ms = state.certificate_renewal.map(milliseconds);
    listed.certificate_error = state.certificate_fault;
    listed
}
