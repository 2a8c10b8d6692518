//! Sums the requests that the proxies have counted. It needs no quorum.

use axum::response::Response;
use hivemind_api::model::{InstanceRequests, ListedInstance, RequestStep, ServiceRequests};
use hivemind_client::internal::percent_encoded;
use hivemind_sections::ProxyHandle;
use hivemind_services::requests::{RequestSums, history_of};

use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::peers::proxy_states::get_from_proxies;
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::state::AppState;

const OWN_PATH: &str = "/api/v1/proxy/requests";

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<ServiceRequests>(
        "/api/v1/requests",
        "listRequests",
        "The recent requests, errors and response times of instances, summed over the proxies",
    )
    .problems(PARTIAL_LIST_PROBLEMS)
    .responder(Responder::KnowsConfigs)
    .handled(&WithQuery(|request, query| Box::pin(all(request, query)))),
    Operation::read::<ServiceRequests>(
        OWN_PATH,
        "getProxyRequests",
        "The recent requests that the proxy of this node has sent to instances",
    )
    .responder(Responder::Listener)
    .handled(&WithQuery(|request, query| Box::pin(own(request, query)))),
];

route_query! {
    struct RequestsQuery {
        service: Option<String> = OF_SERVICE,
        seconds: u32 = SECONDS,
        step: u32 = STEP,
        on_host: Option<String> = SINGLE_HOST,
    }
}

async fn all(request: &RequestContext, query: &RequestsQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut path = format!("{OWN_PATH}?seconds={}&step={}", query.seconds, query.step);
    for (name, value) in [("service", &query.service), ("on_host", &query.on_host)] {
        if let Some(value) = value {
            path += &format!("&{name}={}", percent_encoded(value));
        }
    }
    let own = || own_counts(&request.app, query);
    let mut body = ServiceRequests::default();
    let mut sums = RequestSums::default();
    for (proxy, response) in get_from_proxies(&request.app.handle, &view, &path, own).await {
        match response {
            Ok(counts) if !counts.proxies.is_empty() => {
                for instance in counts.instances {
                    sums.add(instance);
                }
                body.proxies.push(proxy);
            }
            _ => body.silent_proxies.push(proxy),
        }
    }
    body.instances = sums.finish();
    request.respond(&view, &body)
}

async fn own(request: &RequestContext, query: &RequestsQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    request.respond(&view, &own_counts(&request.app, query))
}

/// It names no proxy if this node counts no requests.
fn own_counts(app: &AppState, query: &RequestsQuery) -> ServiceRequests {
    let count = || {
        let proxy = app.handle.role_handle::<Box<dyn ProxyHandle>>()?;
        proxy.requested_addresses()?;
        let catalog = app.catalog.current()?;
        let instances: Vec<_> = match &query.service {
            Some(service) => catalog.of_service(service).collect(),
            None => catalog.listed.values().collect(),
        };
        let mut sums = RequestSums::default();
        for listed in instances {
            sums.add(requests_of(&**proxy, listed, query));
        }
        Some(ServiceRequests {
            instances: sums.finish(),
            proxies: vec![app.handle.status().machine.name.to_string()],
            silent_proxies: Vec::new(),
        })
    };
    count().unwrap_or_default()
}

fn requests_of(
    proxy: &dyn ProxyHandle,
    listed: &ListedInstance,
    query: &RequestsQuery,
) -> InstanceRequests {
    let seconds = history_of(proxy, listed).seconds.into_iter();
    let steps = seconds
        .filter(|(age, _)| *age < query.seconds)
        .map(|(age, count)| RequestStep::new(age - age % query.step, count));
    let mut instance = InstanceRequests {
        service: listed.name.clone(),
        release_run: listed.release_run.clone(),
        served: listed.served,
        steps: steps.collect(),
        ..InstanceRequests::default()
    };
    if query.on_host.as_ref().is_none_or(|own| *own == listed.host) {
        instance.host.clone_from(&listed.host);
        instance.id.clone_from(&listed.id);
    }
    instance
}
