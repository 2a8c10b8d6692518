//! Tells the cluster the datacenter of Consul in the settings of this host.

use std::time::Duration;

use hivemind_core::view::View;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::site::HostDatacenter;
use hivemind_runtime::NodeHandle;
use hivemind_sections::CONSUL_ROLE;
use tokio::time::sleep;

/// The time between two proposals.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// Declares the datacenter whenever the cluster has another one for this host, until the node
/// stops.
pub async fn declare(node: &NodeHandle, datacenter: &HostDatacenter) {
    while let Some(view) = node.wait_for_view(|view| is_due(view, datacenter)).await {
        // The next view shows the outcome.
        let _ = node
            .propose(ControlOperation::DeclareDatacenter {
                node: view.node,
                datacenter: datacenter.clone(),
            })
            .await;
        sleep(RETRY_DELAY).await;
    }
}

fn is_due(view: &View, datacenter: &HostDatacenter) -> bool {
    let state = &view.cluster_state;
    let Some(own) = view
        .member(view.node)
        .filter(|own| own.performs(CONSUL_ROLE))
    else {
        return false;
    };
    if !state.is_full() || view.condition.degraded {
        return false;
    }
    // A cluster without sites is one datacenter, and needs no event for each host.
    state.declared_datacenter(&own.key) != Some(datacenter)
        && (own.site().is_some() || state.datacenters_since().is_some())
}
