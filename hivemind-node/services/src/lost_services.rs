//! Reports the services that have no healthy instance, that stay drained, or that run on silent
//! hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_api::model::{ServiceInstance, ServiceStatus};
use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::internal::{ProblemSeverity, ProblemSubject, Symptom, host_list};
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_runtime::NodeHandle;
use hivemind_sections::Section as _;
use hivemind_sections::catalog::HostServices;
use hivemind_sections::internal::{HostProbes, PortProbes, PortState};
use tokio::time::sleep;

use crate::catalog::{Catalog, SharedCatalog};
use crate::drained_services::DrainedServices;
use crate::history::problem_file;

/// The minimum time between two looks at all instances.
const PAUSE: Duration = Duration::from_millis(500);
/// The maximum time, while a service is drained.
const DRAINED_INTERVAL: Duration = Duration::from_secs(15);

/// Keeps these problems of the node up to date, until it stops.
pub async fn report(mut node: NodeHandle, catalog: &SharedCatalog) {
    let mut drained = DrainedServices::restored(&problem_file::load(&node).await);
    loop {
        let is_complete = node.view().is_some_and(|view| !view.condition.incomplete);
        let should_report = is_complete && node.view().is_some_and(|view| is_reporter(&view));
        let current = if should_report {
            catalog.current()
        } else {
            None
        };
        // While the node starts, a missing service has not been resumed.
        if is_complete {
            let health = current
                .as_ref()
                .map(Catalog::service_health)
                .unwrap_or_default();
            node.report_symptoms("drained services", drained.update(health, node.wall_time()));
        }
        node.report_symptoms(
            "stopped services",
            current.as_ref().map(stopped_services).unwrap_or_default(),
        );
        node.report_symptoms(
            "lost services",
            current
                .zip(node.view())
                .map(|(catalog, view)| problems(&catalog, &view))
                .unwrap_or_default(),
        );
        // Each node has its own results, so each one reports them.
        let current = if node.view().is_some_and(|view| has_open_silent_port(&view)) {
            catalog.current()
        } else {
            None
        };
        node.report_symptoms(
            "silent hosts",
            current
                .zip(node.view())
                .map(|(catalog, view)| silence_problems(&catalog, &view))
                .unwrap_or_default(),
        );
        sleep(PAUSE).await;
        tokio::select! {
            view = node.changed() => if view.is_none() { return },
            () = sleep(DRAINED_INTERVAL), if !drained.is_empty() => {}
        }
    }
}

/// The voters that know the services report. If none of them runs, the first few other subscribers
/// do. A thousand proxies would fill the list.
fn is_reporter(view: &View) -> bool {
    let state = &view.cluster_state;
    let kind = HostServices::kind();
    let subscribes = |node: NodeId| {
        view.member(node).is_some_and(|member| {
            member
                .roles
                .iter()
                .any(|role| role.subscribes.contains(&kind))
        })
    };
    if state.is_voter(view.node) {
        return subscribes(view.node);
    }
    let runs = |node: NodeId| view.is_reachable(node) && !view.has_failed(node);
    let has_voter = state.voters().any(|voter| subscribes(voter) && runs(voter));
    !has_voter
        && state
            .listed_subscribers(&kind)
            .any(|subscriber| subscriber == view.node)
}

fn problems(catalog: &Catalog, view: &View) -> Vec<Symptom> {
    let mut lost = catalog.service_health();
    lost.retain(|_, health| health.is_lost());
    if lost.is_empty() {
        return Vec::new();
    }
    // Hosts explain the loss only if no instance fails by itself.
    let is_explained = |service: &str| lost.get(service).is_some_and(|health| health.failing == 0);
    let mut down_hosts = down_hosts(catalog, view, is_explained);
    let describe = |name: &String| {
        let message = format!(
            "the service `{name}` has no healthy instance; `hivemind services {name}` shows why"
        );
        // The hosts report failing checks with the same id.
        let symptom = Symptom::new(ProblemKind::Role, "unhealthy", message)
            .about(ProblemSubject::Service(name.clone()));
        symptom
            .with_severity(ProblemSeverity::Critical)
            .explained_by(down_hosts.remove(name.as_str()).unwrap_or_default())
    };
    lost.keys().map(describe).collect()
}

/// A notice for each service that has stopped with a drained host, or has lost a tag with it. It
/// tells the voters that this stop is not harmless.
fn stopped_services(catalog: &Catalog) -> Vec<Symptom> {
    let view = &catalog.view;
    let has_stopped =
        |node| view.member(node).is_none() || view.is_restarting(node) || view.has_failed(node);
    let stopped: BTreeSet<&str> = view
        .cluster_state
        .hosts()
        .filter(|host| host.is_drained && has_stopped(host.node))
        .map(|host| host.name.as_str())
        .collect();
    if stopped.is_empty() {
        return Vec::new();
    }
    let instances = || {
        catalog
            .with_down
            .values()
            .map(|listed| &listed.detail.instance)
    };
    let mut healthy_tags = BTreeMap::<&String, BTreeSet<&String>>::new();
    for instance in instances() {
        if matches!(
            instance.status,
            ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning
        ) {
            healthy_tags
                .entry(&instance.name)
                .or_default()
                .extend(&instance.tags);
        }
    }
    let describe = |ServiceInstance {
                        name, host, tags, ..
                    }: &ServiceInstance| {
        let lost = match healthy_tags.get(name) {
            None => String::new(),
            Some(healthy) => format!(
                " with the tag `{}`",
                tags.iter().find(|tag| !healthy.contains(tag))?
            ),
        };
        let message = format!(
            "the service `{name}` has no instance{lost} to replace the drained one on {host}, which has stopped"
        );
        let symptom = Symptom::new(ProblemKind::Role, &format!("stopped/{host}"), message)
            .about(ProblemSubject::Service(name.clone()))
            .with_severity(ProblemSeverity::Notice);
        Some(symptom.explained_by([ProblemSubject::Host(host.clone())]))
    };
    instances()
        .filter(|instance| stopped.contains(instance.host.as_str()))
        .filter_map(describe)
        .collect()
}

/// The silent hosts of some services. A symptom names only a few, so ships at sea come last.
fn down_hosts<'a>(
    catalog: &'a Catalog,
    view: &View,
    is_wanted: impl Fn(&str) -> bool,
) -> BTreeMap<&'a str, Vec<ProblemSubject>> {
    let state = &view.cluster_state;
    let mut by_service = BTreeMap::<&str, BTreeSet<(bool, &String)>>::new();
    for instance in catalog
        .with_down
        .values()
        .map(|listed| &listed.detail.instance)
        .filter(|instance| is_wanted(&instance.name))
    {
        let host = NodeName::new(&instance.host)
            .ok()
            .and_then(|name| state.host_by_name(&name));
        if instance.status == ServiceStatus::Unknown {
            let is_at_sea =
                host.is_some_and(|host| host.is_aboard() && state.is_cut_off(host.node));
            by_service
                .entry(&instance.name)
                .or_default()
                .insert((is_at_sea, &instance.host));
        }
    }
    let subjects = |hosts: BTreeSet<(bool, &String)>| {
        hosts
            .into_iter()
            .map(|(_, name)| ProblemSubject::Host(name.clone()))
            .collect()
    };
    by_service
        .into_iter()
        .map(|(service, hosts)| (service, subjects(hosts)))
        .collect()
}

/// A proxy or DNS server has no catalog otherwise, and should not build one without need.
fn has_open_silent_port(view: &View) -> bool {
    let has_one = |host: &HostProbes| {
        !host.has_just_stopped && host.ports.values().any(|port| *port == PortState::Open)
    };
    PortProbes::of(view).is_some_and(|probes| probes.hosts.values().any(has_one))
}

fn silence_problems(catalog: &Catalog, view: &View) -> Vec<Symptom> {
    let services = catalog.services_on_silent_hosts();
    let mut down_hosts = down_hosts(catalog, view, |name| services.contains(name));
    let describe = |name: &str| {
        let message = format!(
            "the service `{name}` gets requests on hosts whose daemons are silent: {}; start these daemons, or repair their network",
            host_list(catalog.silent_hosts_of(name).into_iter())
        );
        let symptom = Symptom::new(ProblemKind::Role, "silent-hosts", message)
            .about(ProblemSubject::Service(name.to_owned()));
        symptom.explained_by(down_hosts.remove(name).unwrap_or_default())
    };
    services.into_iter().map(describe).collect()
}
