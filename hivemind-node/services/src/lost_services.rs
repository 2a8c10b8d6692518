//! Reports the services that have no healthy instance, or that run on silent hosts.

use std::time::Duration;

use hivemind_core::ids::NodeId;
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_runtime::NodeHandle;
use hivemind_sections::Section as _;
use hivemind_sections::catalog::HostServices;
use hivemind_sections::internal::{HostTrials, PortState, PortTrials};
use tokio::time::sleep;

use crate::catalog::{Catalog, SharedCatalog};

/// The minimum time between two looks at all instances.
const PAUSE: Duration = Duration::from_millis(500);

/// Keeps these problems of the node up to date, until it stops.
pub async fn report(mut node: NodeHandle, catalog: &SharedCatalog) {
    loop {
        let should_report = node.view().is_some_and(|view| is_reporter(&view) && !view.condition.incomplete);
        let current = if should_report { catalog.current() } else { None };
        node.replace_problems(ProblemKind::Role, "lost services", current.map(|catalog| problems(&catalog)).unwrap_or_default());
        // Each node has its own results, so each one reports them.
        let current = if node.view().is_some_and(|view| has_open_silent_port(&view)) { catalog.current() } else { None };
        node.replace_problems(ProblemKind::Role, "silent hosts", current.map(|catalog| silence_problems(&catalog)).unwrap_or_default());
        sleep(PAUSE).await;
        if node.changed().await.is_none() {
            return;
        }
    }
}

/// The voters that know the services report. If none of them runs, the first few other subscribers do. A thousand proxies would fill the list.
fn is_reporter(view: &View) -> bool {
    let state = &view.cluster_state;
    let kind = HostServices::kind();
    let subscribes = |node: NodeId| view.member(node).is_some_and(|member| member.roles.iter().any(|role| role.subscribes.contains(&kind)));
    if state.is_voter(view.node) {
        return subscribes(view.node);
    }
    let runs = |node: NodeId| view.is_reachable(node) && !view.has_failed(node);
    let has_voter = state.voters().any(|voter| subscribes(voter) && runs(voter));
    !has_voter && state.listed_subscribers(&kind).any(|subscriber| subscriber == view.node)
}

/// The text identifies a problem, so it names neither hosts nor counts.
fn problems(catalog: &Catalog) -> Vec<String> {
    let lost = catalog.service_health().into_iter().filter(|(_, health)| health.is_lost());
    lost.map(|(name, _)| format!("the service `{name}` has no healthy instance; `hivemind services {name}` shows why")).collect()
}

/// A proxy or DNS server has no catalog otherwise, and should not build one without need.
fn has_open_silent_port(view: &View) -> bool {
    let has_one = |host: &HostTrials| !host.has_just_stopped && host.ports.values().any(|port| *port == PortState::Open);
    PortTrials::of(view).is_some_and(|trials| trials.hosts.values().any(has_one))
}

fn silence_problems(catalog: &Catalog) -> Vec<String> {
    let describe = |name| {
        format!(
            "the service `{name}` gets requests on hosts whose daemons are silent; start these daemons, or repair their network. \
             `hivemind services {name}` shows the hosts"
        )
    };
    catalog.services_on_silent_hosts().into_iter().map(describe).collect()
}
