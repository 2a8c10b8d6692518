//! The service instances of one host, as the API shows them.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_api::model::{self, ListedInstance, MemberState, ReportBody, ServiceStatus};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_sections::catalog::{
    CatalogHost, CatalogInstance, Readiness, Registration, Viewpoint, is_absent,
};
use hivemind_sections::{HealthRank, HealthStatus, PortProbes, SilentHost};
use hivemind_types::DrainOwner;

use super::members::{labels_of, state};
use super::run_drains::{draining_run, owner_of_entry};

/// An instance that is not compared with the others of its service yet.
pub(super) struct Candidate {
    /// Sorts the instances by service and host.
    pub(super) key: String,
    pub(super) rank: Rank,
    pub(super) listed: ListedInstance,
}

/// What the choice among the instances of a service needs to know about one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Rank {
    /// `None` if clients never get it.
    pub(super) health: Option<HealthRank>,
    pub(super) has_ip: bool,
    /// Whether its port has decided its health rank.
    pub(super) is_kept: bool,
}

/// `host` is the node as [`CatalogHost::seen_from`] gives it.
pub(super) fn of_host(
    viewpoint: Viewpoint<'_>,
    node: NodeId,
    host: Option<&CatalogHost>,
) -> Vec<Candidate> {
    let view = viewpoint.view();
    let mut candidates = BTreeMap::new();
    if let Some(host) = host {
        let all = host
            .instances()
            .map(|instance| candidate(view, node, host, instance));
        candidates.extend(all.map(|candidate| (candidate.key.clone(), candidate)));
    }
    if let Some(silent) = SilentHost::of(viewpoint, node) {
        for (health, mut instance) in silent.kept(view) {
            if health >= HealthRank::Silent && !view.is_restarting(node) {
                instance.readiness = Some(Readiness::Down);
            }
            let mut kept = candidate(view, node, &silent.last_heard, instance);
            kept.rank = Rank {
                health: Some(health),
                has_ip: true,
                is_kept: true,
            };
            if is_absent(view, node) {
                kept.listed.down_since_ms = down_since_ms(view, node);
            }
            candidates.insert(kept.key.clone(), kept);
        }
    }
    candidates.into_values().collect()
}

/// The last instances of a host by their keys, if it is down.
pub(super) fn of_down_host(
    viewpoint: Viewpoint<'_>,
    node: NodeId,
) -> Vec<(String, Arc<ListedInstance>)> {
    let view = viewpoint.view();
    let Some(host) = CatalogHost::last_seen_from(viewpoint, node) else {
        return Vec::new();
    };
    let convert = |instance| {
        let Candidate {
            key, mut listed, ..
        } = candidate(view, node, &host, instance);
        listed.down_since_ms = down_since_ms(view, node);
        listed.reason = listed.reason();
        (key, Arc::new(listed))
    };
    host.instances().map(convert).collect()
}

fn down_since_ms(view: &View, node: NodeId) -> Option<u64> {
    Some(view.cluster_state.absent_by_id().get(&node)?.since.0)
}

fn candidate(
    view: &View,
    node: NodeId,
    host: &CatalogHost,
    found: CatalogInstance<'_>,
) -> Candidate {
    let entry = found.entry;
    // Without an address, clients cannot reach it.
    let has_address = !found.addresses.is_empty() || found.host_name.is_some();
    let health = if has_address {
        HealthRank::of(&found)
    } else {
        None
    };
    let rank = Rank {
        health,
        has_ip: found.host_name.is_none(),
        is_kept: false,
    };
    let is_down = (has_address && found.readiness == Some(Readiness::Down))
        || (entry.is_worker && host.readiness == Some(Readiness::Down))
        || host.placement.is_out_of_reach
        || is_absent(view, node);
    let (status, output) = status(view, node, &found, is_down);
    let state = match state(view, node) {
        // The host is a suspect, and the port of this instance is dead.
        MemberState::Reachable if PortProbes::suspects(view).contains(&node) && is_down => {
            MemberState::Unreachable
        }
        state => state,
    };
    let name = entry.label();
    let host_label = host.shown_name();
    let mut key = format!("{name}/{host_label}/{:05}", entry.port);
    if let Some(id) = &entry.id {
        // The key is part of a cursor, which is short.
        key += &format!(
            "/{:016x}",
            BuildHasherDefault::<DefaultHasher>::new().hash_one(id)
        );
    }
    let checks = host
        .services
        .checks_of(entry)
        .map(|(id, check)| (id.clone(), ReportBody::from(&check.health)))
        .collect();
    let shows_health = !matches!(
        status,
        ServiceStatus::Maintenance | ServiceStatus::Draining | ServiceStatus::Unknown
    );
    let member = view.cluster_state.host(node);
    let run = draining_run(
        member.and_then(|member| DrainOwner::of_host(member)),
        owner_of_entry(&host.services, entry),
    );
    let release = host.services.release_of(entry);
    let listed = ListedInstance {
        written_name: (entry.name != name).then(|| entry.name.clone()),
        name,
        host: host_label,
        member_id: (!node.is_outside()).then(|| node.to_string()),
        port: entry.port,
        address: found
            .addresses
            .first()
            .map(|address| SocketAddr::new(*address, entry.port)),
        tags: entry.label_tags(),
        addresses: found.addresses,
        state,
        status,
        output,
        weight: entry.valid_weight(),
        registered: entry
            .registration
            .clone()
            .map(|Registration { entry, author }| model::Registration { entry, author }),
        id: found.id,
        all_tags: entry.tags.clone(),
        meta: entry.meta.clone(),
        checks,
        host_name: found.host_name.map(str::to_owned),
        awaits_check: shows_health && host.services.awaits_check(entry),
        flapping: shows_health && host.services.is_flapping(entry),
        lost_listener: shows_health && entry.lost_listener,
        crashes: Some(entry.crashes).filter(|count| *count > 0),
        release: release.map(|release| release.name.clone()),
        release_run: release.map(|release| release.run.to_string()),
        worker: entry.is_worker,
        drained_by_run: run.map(|run| run.to_string()),
        down_since_ms: None,
        site: host.placement.site.clone(),
        distance: Some(host.placement.distance.rank()).filter(|rank| *rank > 0),
        withheld_addresses: found.withheld_addresses,
        labels: labels_of(host),
        // These depend on the other instances of the service.
        served: false,
        only_in_dns: false,
        kept: false,
        reason: None,
    };
    Candidate { key, rank, listed }
}

/// The status, and why it is drained or what the health check has found.
fn status(
    view: &View,
    node: NodeId,
    instance: &CatalogInstance<'_>,
    is_down: bool,
) -> (ServiceStatus, String) {
    if let Some(host) = view.cluster_state.host(node).filter(|host| host.is_drained) {
        return (
            ServiceStatus::Maintenance,
            host.drain_reason
                .as_ref()
                .map(ToString::to_string)
                .unwrap_or_default(),
        );
    }
    if let Some(reason) = &instance.entry.drain {
        return (
            ServiceStatus::Draining,
            hivemind_sections::limits::short_line(reason),
        );
    }
    let status = match instance.health.as_ref().map(|health| health.status) {
        _ if is_down => ServiceStatus::Unknown,
        None => ServiceStatus::Unchecked,
        Some(HealthStatus::Passing) => ServiceStatus::Passing,
        Some(HealthStatus::Warning) => ServiceStatus::Warning,
        Some(HealthStatus::Failing) => ServiceStatus::Failing,
    };
    (
        status,
        instance
            .health
            .as_ref()
            .map(|health| health.output.clone())
            .unwrap_or_default(),
    )
}
