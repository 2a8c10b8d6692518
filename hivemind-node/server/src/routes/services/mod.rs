//! Lists the services that hosts publish or that programs have registered, and streams their
//! changes.

pub(crate) mod consul_hosts;
pub(crate) mod host_services;
pub(crate) mod http_routes;
pub(crate) mod listeners;
mod own_drains;
pub(crate) mod prometheus_targets;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::{FormerHost, ListedInstance, ServicePage};
use hivemind_core::ids::NodeName;
use hivemind_services::catalog::{Catalog, can_route};

use super::list_stream::{self, ItemKind};
use super::lists::{ListQuery, has_all_configs, page_of};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Operation, PARTIAL_LIST_PROBLEMS, Responder, Route};
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::request::response;

pub(super) const ROUTES: &[Route] = &[Operation::read::<ServicePage<ListedInstance>>(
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
        on_host: Option<String> = ON_HOST,
    }
}

async fn services(request: &RequestContext, query: &ServicesQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut kind = ItemKind {
        name: "service",
        items: |catalog| &catalog.listed,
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
    let items = (kind.items)(&catalog);
    let is_selected = |listed: &ListedInstance| {
        query
            .on_host
            .as_ref()
            .is_none_or(|host| *host == listed.detail.instance.host)
    };
    let total = match query.on_host {
        Some(_) => items.values().filter(|listed| is_selected(listed)).count(),
        None => items.len(),
    };
    let start = query
        .after
        .clone()
        .map_or(Bound::Unbounded, Bound::Excluded);
    // One more than the limit shows whether there is another page.
    let listed = items
        .range((start, Bound::Unbounded))
        .filter(|(_, listed)| is_selected(listed))
        .take(query.limit + 1)
        .map(|(key, listed)| (key.clone(), Arc::clone(listed)));
    let (services, next) = page_of(listed.collect(), None, query.limit);
    let former = if query.after.is_none() {
        former_hosts(request, &catalog)
    } else {
        Vec::new()
    };
    let body = ServicePage {
        services,
        former,
        total: total as u64,
        complete: has_all_configs(&catalog.view),
        next,
    };
    request.respond(&catalog.view, &body)
}

/// The hosts that are down, or that this node has seen leave. None of them is a member.
fn former_hosts(request: &RequestContext, catalog: &Catalog) -> Vec<FormerHost> {
    let mut hosts = BTreeMap::new();
    for listed in catalog.with_down.values() {
        let Some(left_ms) = listed.down_since_ms else {
            continue;
        };
        let instance = &listed.detail.instance;
        let new = || FormerHost {
            host: instance.host.clone(),
            services: Vec::new(),
            left_ms,
        };
        let services = &mut hosts
            .entry(instance.host.clone())
            .or_insert_with(new)
            .services;
        if services.last() != Some(&instance.name) {
            services.push(instance.name.clone());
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
    for listed in catalog
        .listed
        .values()
        .filter(|listed| listed.down_since_ms.is_some())
    {
        // Clients still get this service there.
        let instance = &listed.detail.instance;
        if let Some(host) = hosts.get_mut(&instance.host) {
            host.services.retain(|service| *service != instance.name);
        }
    }
    hosts
        .into_values()
        .filter(|former| !is_member(&former.host) && !former.services.is_empty())
        .collect()
}
