//! Lists the HTTP routes that hosts publish. Only a proxy knows whether it serves a route, so this
//! node asks each one. It needs no quorum.

use std::collections::BTreeMap;

use axum::response::Response;
use hivemind_api::model::{
    HttpRouteList, ListedRoute, ProxyGuard, ProxyRouteState, ProxyRouteStates, RouteOnProxy,
};
use hivemind_sections::{HttpRoutes, RouteContent, Section as _};
use hivemind_services::catalog::Catalog;

use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::peers::proxy_states::{STATES_PATH, ask_proxies, own_states};
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::routes::lists::has_all_configs;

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
    let mut closed = BTreeMap::new();
    for (proxy, states) in ask_proxies(&request.app.handle, view).await {
        if let (Ok(states), None) = (&states, &query.service) {
            for guard in &states.guards {
                add_if_closed(&mut closed, &proxy, guard);
            }
        }
        let states = states.and_then(by_id);
        for (id, route) in &mut routes {
            route.proxies.push(on_proxy(&proxy, &states, id));
        }
        body.proxies.push(proxy);
    }
    inherit_certificates(&mut routes);
    routes.extend(closed);
    body.routes = routes.into_values().collect();
    body.complete = has_all_configs(view);
    request.respond(view, &body)
}

/// A certificate belongs to the server name, so a route that names none has that of the served ones.
fn inherit_certificates(routes: &mut BTreeMap<RouteId, ListedRoute>) {
    let is_served = |route: &ListedRoute| route.proxies.iter().any(|one| one.served == Some(true));
    let served = routes.values().filter(|route| is_served(route));
    let certificates: BTreeMap<String, String> = served
        .filter_map(|route| Some((route.server_name.clone(), route.certificate.clone()?)))
        .collect();
    for route in routes
        .values_mut()
        .filter(|route| route.certificate.is_none() && is_served(route))
    {
        route.certificate = certificates.get(&route.server_name).cloned();
    }
}

/// A path that has lost the publishers of its include is a route without publishers.
fn add_if_closed(routes: &mut BTreeMap<RouteId, ListedRoute>, proxy: &str, guard: &ProxyGuard) {
    let (Some(path), Some(problem)) = (&guard.path, &guard.problem) else {
        return;
    };
    let id = (guard.server_name.clone(), path.clone(), "closed".to_owned());
    let route = routes.entry(id.clone()).or_default();
    (route.server_name, route.path, route.digest) = id;
    route.include = Some(guard.name.clone());
    let mut on_proxy = RouteOnProxy::default();
    proxy.clone_into(&mut on_proxy.proxy);
    on_proxy.served = Some(false);
    on_proxy.reason = Some(problem.clone());
    route.proxies.push(on_proxy);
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
