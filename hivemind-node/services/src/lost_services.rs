//! Reports the services that have no healthy instance, that stay drained, or that run on silent
//! hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{ListedInstance, ServiceStatus};
use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_core::{ProblemList, ProblemSeverity, ProblemSubject, Symptom, host_list};
use hivemind_runtime::NodeHandle;
use hivemind_sections::catalog::HostServices;
use hivemind_sections::{HostProbes, PortProbes, PortState, Section as _};
use tokio::time::{Instant, sleep, timeout};

use crate::catalog::{Catalog, SharedCatalog};
use crate::drained_services::DrainedServices;
use crate::failing_services::{FailingServices, Suspect};
use crate::history::problem_file;

/// The minimum time between two looks at the catalog.
const PAUSE: Duration = Duration::from_millis(500);
/// The maximum time, while a service is drained.
const DRAINED_INTERVAL: Duration = Duration::from_secs(15);
/// How long a look waits for the problems of the cluster. Without a quorum, they may not come.
const LIST_TIMEOUT: Duration = Duration::from_secs(1);

/// Keeps these problems of the node up to date, until it stops.
pub async fn report(mut node: NodeHandle, catalog: &SharedCatalog) {
    let restored = problem_file::load(&node).await;
    let mut drained = DrainedServices::restored(&restored);
    let mut failing = FailingServices::restored(&restored);
    drop(restored);
    loop {
        let mut cluster_problems = ProblemList::default();
        if failing.has_undecided()
            && let Ok(Some(list)) = timeout(LIST_TIMEOUT, node.problem_list()).await
        {
            cluster_problems = list;
        }
        let is_complete = node.view().is_some_and(|view| !view.condition.incomplete);
        let should_report = is_complete && node.view().is_some_and(|view| is_reporter(&view));
        let current = if should_report {
            catalog.current()
        } else {
            None
        };
        let suspects = current.as_ref().map(suspects).unwrap_or_default();
        // While the node starts, a missing service has not been resumed.
        if is_complete {
            let health = current
                .as_ref()
                .map(Catalog::unhealthy_services)
                .unwrap_or_default();
            node.report_symptoms("drained services", drained.update(health, node.wall_time()));
            failing.update(&suspects, &cluster_problems, Instant::now());
        }
        node.report_symptoms(
            "stopped services",
            current.as_ref().map(stopped_services).unwrap_or_default(),
        );
        let mut losses = Vec::new();
        if let Some(catalog) = &current {
            let lost = suspects.iter().filter(|(name, _)| failing.is_lost(name));
            losses.extend(lost.map(|(name, suspect)| loss(catalog, name, suspect)));
        }
        node.report_symptoms("lost services", losses);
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
            () = sleep(PAUSE), if failing.has_undecided() => {}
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

fn suspects(catalog: &Catalog) -> BTreeMap<String, Suspect> {
    let mut suspects = BTreeMap::new();
    for (name, health) in catalog.unhealthy_services() {
        let drained_by_runs = catalog
            .of_service(&name)
            .filter(|listed| listed.drained_by_run.is_some())
            .map(|listed| listed.host.clone())
            .collect();
        let suspect = Suspect {
            health,
            drained_by_runs,
        };
        suspects.insert(name, suspect);
    }
    suspects
}

fn loss(catalog: &Catalog, name: &str, suspect: &Suspect) -> Symptom {
    let message = format!(
        "the service `{name}` has no healthy instance; `hivemind services {name}` shows why"
    );
    // The hosts report failing checks with the same id.
    let symptom = Symptom::new(ProblemKind::Role, "unhealthy", message)
        .about(ProblemSubject::Service(name.to_owned()))
        .with_severity(ProblemSeverity::Critical);
    // Hosts explain the loss only if no instance fails by itself.
    if suspect.health.failing + suspect.health.without_listener > 0 {
        return symptom;
    }
    if suspect.health.down > 0 {
        return symptom.explained_by(down_hosts(catalog, &catalog.view, name));
    }
    // These hosts may be down too, or a reboot may have failed on them.
    let hosts = suspect.drained_by_runs.iter().cloned();
    symptom.explained_by(hosts.map(ProblemSubject::Host))
}

/// A notice for each service that has stopped with a drained host, or has lost a tag with it. It
/// tells the voters that this stop is not harmless.
fn stopped_services(catalog: &Catalog) -> Vec<Symptom> {
    let view = &catalog.view;
    let has_stopped =
        |node| view.member(node).is_none() || view.is_restarting(node) || view.has_failed(node);
    let stopped = view
        .cluster_state
        .hosts()
        .filter(|host| host.is_drained && has_stopped(host.node));
    let describe = |ListedInstance {
                        name, host, tags, ..
                    }: &ListedInstance| {
        let is_served =
            |tag: &&String| healthy_instances(catalog, name).any(|other| other.tags.contains(tag));
        let lost = match healthy_instances(catalog, name).next() {
            None => String::new(),
            Some(_) => format!(
                " with the tag `{}`",
                tags.iter().find(|tag| !is_served(tag))?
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
    stopped
        .flat_map(|host| catalog.on_host(host.node))
        .filter_map(|instance| describe(instance))
        .collect()
}

fn healthy_instances<'a>(
    catalog: &'a Catalog,
    service: &str,
) -> impl Iterator<Item = &'a Arc<ListedInstance>> {
    catalog.of_service(service).filter(|instance| {
        matches!(
            instance.status,
            ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning
        )
    })
}

/// The silent hosts of a service. A symptom names only a few, so ships at sea come last.
fn down_hosts(catalog: &Catalog, view: &View, service: &str) -> Vec<ProblemSubject> {
    let state = &view.cluster_state;
    let mut hosts = BTreeSet::new();
    for listed in catalog.of_service(service) {
        if listed.status == ServiceStatus::Unknown {
            let host = NodeName::new(&listed.host)
                .ok()
                .and_then(|name| state.host_by_name(&name));
            let is_at_sea =
                host.is_some_and(|host| host.is_aboard() && state.is_cut_off(host.node));
            hosts.insert((is_at_sea, &listed.host));
        }
    }
    hosts
        .into_iter()
        .map(|(_, name)| ProblemSubject::Host(name.clone()))
        .collect()
}

/// A proxy or DNS server has no catalog otherwise, and should not build one without need.
fn has_open_silent_port(view: &View) -> bool {
    let has_one = |host: &HostProbes| {
        !host.is_suspect
            && !host.has_just_stopped
            && host.ports.values().any(|port| *port == PortState::Open)
    };
    PortProbes::of(view).is_some_and(|probes| probes.hosts.values().any(has_one))
}

fn silence_problems(catalog: &Catalog, view: &View) -> Vec<Symptom> {
    let services = catalog.services_on_silent_hosts();
    let describe = |name: &str| {
        let message = format!(
            "the service `{name}` gets requests on hosts whose daemons are silent: {}; start these daemons, or repair their network",
            host_list(catalog.silent_hosts_of(name).into_iter())
        );
        let symptom = Symptom::new(ProblemKind::Role, "silent-hosts", message)
            .about(ProblemSubject::Service(name.to_owned()));
        symptom.explained_by(down_hosts(catalog, view, name))
    };
    services.into_iter().map(describe).collect()
}
