//! Lists the services that hosts publish or that programs have registered, and streams their changes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

use axum::response::Response;
use hivemind_api::model::{self, ServiceInstance, ServiceStatus, Services};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_sections::{HealthStatus, Readiness, Registration, Service, ServiceHost};

use super::list_stream::{self, ItemKind};
use super::lists::{has_all_configs, page_of};
use crate::api_error::ApiError;
use crate::conversions::state;
use crate::operation::{Expert, Operation, PARTIAL_LIST_PROBLEMS, Route};
use crate::parameter::LIST_PARAMETERS;
use crate::request_context::RequestContext;

pub(super) const ROUTES: &[Route] = &[Operation::read::<Services>("/api/v1/services", "listServices", "The services that hosts publish")
    .parameters(LIST_PARAMETERS)
    .stream("All services as events `service`, then `synced`, then changes as events `service` and `removed`.")
    .problems(PARTIAL_LIST_PROBLEMS)
    .expert(Expert::KnowsConfigs)
    .handled_by(|request| Box::pin(services(request)))];

async fn services(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if request.wants_stream() {
        let kind = ItemKind { name: "service", items: all_services, is_complete: has_all_configs };
        return list_stream::start(request, view, kind);
    }
    let published_services = published_services(&view);
    let total = published_services.len() as u64;
    let (page, next) = page_of(published_services, request.query.after_name.as_deref(), request.query.limit);
    let services = page.iter().map(|service| service.to_json(&view)).collect();
    let mut former = if request.query.after_name.is_none() { request.app.event_history.member_history.former() } else { Vec::new() };
    former.retain(|former| view.cluster_state.members().values().all(|member| member.name.as_str() != former.host));
    let body = Services { services, former, total, complete: has_all_configs(&view), next };
    request.respond(&view, &body)
}

/// All services by their sort keys.
fn all_services(view: &View) -> BTreeMap<String, ServiceInstance> {
    published_services(view).into_iter().map(|(key, service)| (key, service.to_json(view))).collect()
}

/// A service of one host. The services of a host share its addresses, and only the services of the page get a copy.
pub(super) struct PublishedService {
    node: NodeId,
    /// The name of the member, or the address of a host outside the cluster.
    host: Rc<str>,
    service: Service,
    addresses: Rc<[IpAddr]>,
    registration: Option<Registration>,
    /// `None` if clients never get the service.
    readiness: Option<Readiness>,
    is_served: bool,
}

impl PublishedService {
    pub(super) fn to_json(&self, view: &View) -> ServiceInstance {
        ServiceInstance {
            name: self.service.name.clone(),
            host: self.host.to_string(),
            member_id: (!self.node.is_outside()).then(|| self.node.to_string()),
            port: self.service.port,
            address: self.addresses.first().map(|address| SocketAddr::new(*address, self.service.port)),
            tags: self.service.tags.clone(),
            addresses: self.addresses.to_vec(),
            state: state(view, self.node),
            status: self.status(view),
            output: self.output(view),
            weight: self.service.weight,
            served: self.is_served,
            registered: self
                .registration
                .as_ref()
                .map(|Registration { entry, author }| model::Registration { entry: entry.clone(), author: author.clone() }),
        }
    }

    /// Why it is drained, or what the health check found.
    fn output(&self, view: &View) -> String {
        let drained_host = view.member(self.node).filter(|member| member.is_drained);
        let reason = match drained_host {
            Some(host) => host.drain_reason.as_ref(),
            None if self.service.drained => self.service.drain_reason.as_ref(),
            None => return self.service.health.as_ref().map(|health| health.output.clone()).unwrap_or_default(),
        };
        reason.map(ToString::to_string).unwrap_or_default()
    }

    fn status(&self, view: &View) -> ServiceStatus {
        match self.service.health.as_ref().map(|health| health.status) {
            _ if view.member(self.node).is_some_and(|member| member.is_drained) => ServiceStatus::Maintenance,
            _ if self.service.drained => ServiceStatus::Draining,
            _ if self.readiness == Some(Readiness::Down) => ServiceStatus::Unknown,
            None => ServiceStatus::Unchecked,
            Some(HealthStatus::Passing) => ServiceStatus::Passing,
            Some(HealthStatus::Warning) => ServiceStatus::Warning,
            Some(HealthStatus::Failing) => ServiceStatus::Failing,
        }
    }
}

/// All services with their sort keys, in the order of the keys.
pub(super) fn published_services(view: &View) -> Vec<(String, PublishedService)> {
    let mut published_services = Vec::new();
    for node in ServiceHost::ids(view).collect::<BTreeSet<_>>() {
        let Some(host) = ServiceHost::of(view, node) else { continue };
        let outside = host.addresses.first().filter(|_| node.is_outside());
        let name: Rc<str> = outside.map_or_else(|| host.name.as_str().into(), |address| address.to_string().into());
        let addresses: Rc<[IpAddr]> = host.addresses.into();
        for (service, registration) in host.services {
            // A host may publish the same service at several ports.
            let key = format!("{}/{name}/{:05}", service.name, service.port);
            // Without an address, clients cannot reach it.
            let readiness = host.readiness.filter(|_| !addresses.is_empty()).and_then(|host| host.of_service(&service));
            let (host, addresses) = (Rc::clone(&name), Rc::clone(&addresses));
            published_services.push((key, PublishedService { node, host, service, addresses, registration, readiness, is_served: false }));
        }
    }
    published_services.sort_by(|a, b| a.0.cmp(&b.0));
    for instances in published_services.chunk_by_mut(|(_, a), (_, b)| a.service.name == b.service.name) {
        let best = instances.iter().filter_map(|(_, instance)| instance.readiness).min();
        instances.iter_mut().for_each(|(_, instance)| instance.is_served = best.is_some() && instance.readiness == best);
    }
    published_services
}
