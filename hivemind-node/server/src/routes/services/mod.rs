//! Lists the services that hosts publish or that applications have registered, and streams their
//! changes.

pub(crate) mod acme;
pub(crate) mod consul_hosts;
pub(crate) mod host_services;
pub(crate) mod http_routes;
pub(crate) mod listeners;
mod own_drains;
pub(crate) mod prometheus_targets;
pub(crate) mod requests;
pub(crate) mod route_list;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::{FormerHost, ListedInstance, Services};
use hivemind_core::ids::NodeName;
use hivemind_sections::catalog::names::is_same_service;
use hivemind_services::catalog::{Catalog, can_route, keys_of};
use imbl::OrdMap;

use super::list_stream::{self, ItemKind};
use super::lists::{ListQuery, has_all_configs, page_of};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::request::response;

pub(super) const ROUTES: &[Route] = &[Operation::read::<Services>(
    "/api/v1/services",
    "listServices",
    "The services that hosts publish",
)
.stream("All services as events `service`, then `synced`, then changes as events `service` and `removed`.")
.problems(PARTIAL_LIST_PROBLEMS)
.responder(Responder::KnowsConfigs)
.handled(&WithQuery(|request, query| {
    Box::pin(services(request, query))
}))];

route_query! {
    struct ServicesQuery {
        after: Option<String> = AFTER_NAME,
        limit: usize = LIMIT,
        down: bool = DOWN,
        service: Option<String> = OF_SERVICE,
        on_host: Option<String> = ON_HOST,
    }
}

async fn services(request: &RequestContext, query: &ServicesQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut kind = ItemKind {
        name: "service",
        items: |catalog| &catalog.listed,
        prefix: query
            .service
            .as_ref()
            .map(|service| keys_of(service).start)
            .unwrap_or_default(),
        is_complete: can_route,
    };
    if query.down {
        kind.items = |catalog| &catalog.with_down;
    }
    if request.wants_stream() {
        let mut stream = list_stream::start(
            request,
            &ListQuery {
                after: query.after.clone(),
                limit: query.limit,
            },
            view,
            kind,
        )?;
        if query.on_host.is_some() {
            response::name_ignored(&mut stream, "on_host");
        }
        return Ok(stream);
    }
    let catalog = request.catalog()?;
    let items = select(&catalog, (kind.items)(&catalog), query);
    let start = query
        .after
        .clone()
        .map_or(Bound::Unbounded, Bound::Excluded);
    // One more than the limit shows whether there is another page.
    let listed = items
        .range((start, Bound::Unbounded))
        .take(query.limit + 1)
        .map(|(key, listed)| (key.clone(), Arc::clone(listed)));
    let (services, next) = page_of(listed.collect(), None, query.limit);
    let former = if query.after.is_none() {
        former_hosts(request, &catalog, query.service.as_deref())
    } else {
        Vec::new()
    };
    let body = Services {
        services,
        former,
        total: items.len() as u64,
        complete: has_all_configs(&catalog.view),
        next,
    };
    request.respond(&catalog.view, &body)
}

type Instances = OrdMap<String, Arc<ListedInstance>>;

/// The part of a list that a query asks for.
fn select(catalog: &Catalog, all: &Instances, query: &ServicesQuery) -> Instances {
    let member = query.on_host.as_deref().and_then(|name| {
        catalog
            .view
            .cluster_state
            .host_by_name(&NodeName::new(name).ok()?)
    });
    let mut found: Vec<_> = match (&query.service, member) {
        (Some(service), _) => all.range(keys_of(service)).collect(),
        (None, Some(member)) => {
            let keys = catalog.keys_on_host(member.node).into_iter();
            keys.filter_map(|key| all.get_key_value(key)).collect()
        }
        (None, None) if query.on_host.is_none() => return all.clone(),
        // The names of hosts outside the cluster have no index.
        (None, None) => all.iter().collect(),
    };
    if let Some(host) = &query.on_host {
        found.retain(|(_, listed)| listed.host == *host);
    }
    found
        .into_iter()
        .map(|(key, listed)| (key.clone(), Arc::clone(listed)))
        .collect()
}

/// The hosts that are down, or that this node has seen leave. None of them is a member.
fn former_hosts(
    request: &RequestContext,
    catalog: &Catalog,
    service: Option<&str>,
) -> Vec<FormerHost> {
    let instances: Vec<_> = match service {
        Some(service) => catalog.of_service(service).collect(),
        None => {
            let down = catalog.view.cluster_state.absent_by_id().keys();
            down.flat_map(|node| catalog.on_host(*node)).collect()
        }
    };
    let mut hosts = BTreeMap::new();
    for listed in &instances {
        let Some(left_ms) = listed.down_since_ms else {
            continue;
        };
        let new = || FormerHost {
            host: listed.host.clone(),
            services: Vec::new(),
            left_ms,
        };
        let services = &mut hosts
            .entry(listed.host.clone())
            .or_insert_with(new)
            .services;
        if services.last() != Some(&listed.name) {
            services.push(listed.name.clone());
        }
    }
    hosts.extend(
        request
            .app
            .history
            .former_hosts()
            .into_iter()
            .map(|former| (former.host.clone(), former)),
    );
    let is_member = |name: &str| {
        NodeName::new(name).is_ok_and(|name| catalog.view.member_by_name(&name).is_some())
    };
    if let Some(service) = service {
        for host in hosts.values_mut() {
            host.services.retain(|name| is_same_service(name, service));
        }
    }
    for listed in instances
        .iter()
        .filter(|listed| listed.down_since_ms.is_some() && listed.served)
    {
        // Clients still get this service there.
        if let Some(host) = hosts.get_mut(&listed.host) {
            host.services.retain(|service| *service != listed.name);
        }
    }
    hosts
        .into_values()
        .filter(|former| !is_member(&former.host) && !former.services.is_empty())
        .collect()
}
