//! The service instances of one host, as the API shows them.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::net::{IpAddr, SocketAddr};

use hivemind_api::model::{self, InstanceDetail, ServiceInstance, ServiceStatus};
use hivemind_api::model::{InstanceIdentity, ReportBody, ReportedStatus};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_sections::{Health, InstanceList};
use hivemind_sections::{HealthStatus, Readiness, Registration, Service, ServiceHost};

use super::members::state;

/// An instance that is not compared with the others of its service yet.
pub(super) struct Candidate {
    /// Sorts the instances by service and host.
    pub(super) key: String,
    /// `None` if clients never get it.
    pub(super) readiness: Option<Readiness>,
    pub(super) detail: InstanceDetail,
}

pub(super) fn of_host(view: &View, node: NodeId) -> Vec<Candidate> {
    let Some(ServiceHost { name, addresses, readiness, services }) = ServiceHost::of(view, node) else { return Vec::new() };
    let host = addresses.first().filter(|_| node.is_outside()).map_or_else(|| name.to_string(), ToString::to_string);
    let candidate = |service: Service, registration: Option<Registration>, addresses: Vec<IpAddr>| {
        // Without an address, clients cannot reach it.
        let readiness = readiness.filter(|_| !addresses.is_empty()).and_then(|host| host.of_service(&service));
        let (status, output) = status(view, node, &service, readiness);
        let instance = ServiceInstance {
            name: service.name,
            host: host.clone(),
            member_id: (!node.is_outside()).then(|| node.to_string()),
            port: service.port,
            address: addresses.first().map(|address| SocketAddr::new(*address, service.port)),
            tags: service.tags,
            addresses,
            state: state(view, node),
            status,
            output,
            weight: service.weight,
            served: false,
            registered: registration.map(|Registration { entry, author }| model::Registration { entry, author }),
        };
        // A host may publish the same service at several ports.
        let key = format!("{}/{host}/{:05}", instance.name, instance.port);
        Candidate { key, readiness, detail: InstanceDetail { instance, reason: None, identity: None } }
    };
    let list = InstanceList::on(view, node);
    let with_id = list.services().map(|(id, instance, service)| {
        let mut found = candidate(service, None, instance.addresses(&name, &addresses));
        let checks = list.checks_of(id).map(|(id, check)| (id.clone(), report_json(&check.health))).collect();
        // The key is part of a cursor, which is short.
        found.key += &format!("/{:016x}", BuildHasherDefault::<DefaultHasher>::new().hash_one(id));
        found.detail.identity =
            Some(InstanceIdentity { id: id.clone(), all_tags: instance.tags.clone(), meta: instance.meta.clone(), checks });
        found
    });
    services.into_iter().map(|(service, registration)| candidate(service, registration, addresses.clone())).chain(with_id).collect()
}

fn report_json(health: &Health) -> ReportBody {
    let status = match health.status {
        HealthStatus::Passing => ReportedStatus::Passing,
        HealthStatus::Warning => ReportedStatus::Warning,
        HealthStatus::Failing => ReportedStatus::Failing,
    };
    ReportBody { status, output: health.output.clone() }
}

/// The status, and why it is drained or what the health check has found.
fn status(view: &View, node: NodeId, service: &Service, readiness: Option<Readiness>) -> (ServiceStatus, String) {
    let drained_host = view.member(node).filter(|host| host.is_drained).map(|host| (ServiceStatus::Maintenance, &host.drain_reason));
    if let Some((status, reason)) = drained_host.or(service.drained.then_some((ServiceStatus::Draining, &service.drain_reason))) {
        return (status, reason.as_ref().map(ToString::to_string).unwrap_or_default());
    }
    let status = match service.health.as_ref().map(|health| health.status) {
        _ if readiness == Some(Readiness::Down) => ServiceStatus::Unknown,
        None => ServiceStatus::Unchecked,
        Some(HealthStatus::Passing) => ServiceStatus::Passing,
        Some(HealthStatus::Warning) => ServiceStatus::Warning,
        Some(HealthStatus::Failing) => ServiceStatus::Failing,
    };
    (status, service.health.as_ref().map(|health| health.output.clone()).unwrap_or_default())
}
