//! Reports the services of this host that a revoked credential has registered. They keep serving,
//! because clients may depend on them.

use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_runtime::NodeHandle;
use hivemind_sections::ServiceRegistry;
use hivemind_sections::catalog::ChangeRequest;
use tokio::time::sleep;

/// The time between two looks, while there is a problem or the cluster changes.
const INTERVAL: Duration = Duration::from_secs(2);

/// Keeps the problem up to date until the node stops.
pub async fn report(node: &NodeHandle) {
    // The list of credentials would not show that one was created and revoked between two looks.
    let position = |view: &View| view.cluster_state.position();
    let mut checked = None;
    while let Some(current) = node
        .wait_for_view(|view| checked != Some(position(view)))
        .await
        .map(|view| position(&view))
    {
        let problem = find_problem(node).await;
        checked = problem.is_none().then_some(current);
        node.set_problems_of(
            "services of revoked credentials",
            ProblemKind::Role,
            problem,
        );
        sleep(INTERVAL).await;
    }
}

async fn find_problem(node: &NodeHandle) -> Option<String> {
    // The role reports it if it cannot read its services.
    let services = node
        .role_handle::<ServiceRegistry>()?
        .change(ChangeRequest::default())
        .await
        .ok()?
        .services;
    let view = node.view()?;
    let registered = services
        .entries
        .iter()
        .filter_map(|entry| Some((entry.id.as_ref()?, entry.credential?)));
    let revoked: Vec<_> = registered
        .filter(|(_, credential)| !view.cluster_state.credentials().contains_key(credential))
        .collect();
    let (id, credential) = revoked.first()?;
    let id: String = id.chars().take(64).collect();
    Some(format!(
        "the revoked credential {credential} has registered the service {id:?}; register it again, or run \
         `hivemind service delete --id ID` on its host; services of revoked credentials: {}",
        revoked.len()
    ))
}
