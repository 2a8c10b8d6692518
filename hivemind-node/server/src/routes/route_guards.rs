//! Keeps the last publisher of a guarded path in the cluster, and releases a path that has lost it.
//! Only the proxies know which guards are in force, so a voter asks them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ActionOutcome, ProxyGuard, ReleaseRouteBody, ReleaseRouteResult};
use hivemind_core::host_list;
use hivemind_core::ids::NodeName;
use hivemind_core::view::View;
use hivemind_core::wire::command::Refusal;
use hivemind_runtime::release_guard;
use tokio::time::{Instant, sleep};

use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::peers::proxy_states::{States, ask_proxies};
use crate::request::context::RequestContext;

/// The pause before the proxies are asked whether they have released a route.
const POLL: Duration = Duration::from_millis(100);

pub(super) const ROUTES: &[Route] = &[Operation::voter_change::<ReleaseRouteResult>(
    "/api/v1/proxy/release",
    "releaseHttpRoute",
    "End an include or a certificate whose last publisher is gone",
)
.required_json::<ReleaseRouteBody>()
.handled_by(|request| Box::pin(release(request)))];

/// Refuses to remove the last host that publishes a path with an include, while other hosts serve
/// its server name. If no proxy responds, the removal proceeds, and the path gets the status 503.
pub(super) async fn keep_last_publisher(
    request: &RequestContext,
    view: &View,
    host: &NodeName,
) -> Result<(), ApiError> {
    // A proxy may still list a host that was removed a moment ago.
    let others: BTreeSet<&str> = (view.cluster_state.hosts())
        .filter(|other| other.name != *host)
        .map(|other| other.name.as_str())
        .collect();
    let is_lost = |guard: &&ProxyGuard| {
        let publishers = &guard.publishers;
        guard.path.is_some()
            && guard.has_other_hosts
            && publishers.iter().any(|one| one == host.as_str())
            && publishers.iter().all(|one| !others.contains(one.as_str()))
    };
    let proxies = ask_proxies(&request.app.handle, view).await;
    let guards = proxies.values().flatten().flat_map(|states| &states.guards);
    let routes: BTreeSet<String> = guards.filter(is_lost).map(ProxyGuard::route).collect();
    if routes.is_empty() {
        return Ok(());
    }
    let detail = format!(
        "only {host} publishes the include of {}, which would get the status 503 without it. First publish that route on another \
         host of the name, or remove it from {host}. To accept the 503, pass --allow-outage (over HTTP, `allow_outage`)",
        host_list(routes.iter().map(String::as_str))
    );
    Err(ApiError::conflict(detail))
}

async fn release(request: &RequestContext) -> Result<Response, ApiError> {
    let ReleaseRouteBody { route } = request.body()?;
    let view = request.view()?;
    if !view.cluster_state.is_voter(view.node) {
        return Err(refusal_error(request, &Refusal::NotAVoter));
    }
    let node = &request.app.handle;
    let mut proxies = ask_proxies(node, &view).await;
    let Some(guard) = keeping(&proxies, &route).into_values().next().cloned() else {
        let detail = format!(
            "no proxy that responds keeps `{route:.300}` closed; `hivemind problems` has the exact command. To open a path that a \
             host still publishes, remove its `include`"
        );
        return Err(ApiError::conflict(detail));
    };
    let outcome = if request.options.dry_run {
        ActionOutcome::DryRun
    } else {
        loop {
            let pending = keeping(&proxies, &route);
            if pending.is_empty() {
                break ActionOutcome::Committed;
            }
            if Instant::now() >= request.deadline {
                let pending = host_list(pending.into_keys());
                let detail = format!(
                    "{pending} may still keep `{route}` closed; see `hivemind routes`, and try again"
                );
                return Err(ApiError::outcome_unknown(detail));
            }
            for proxy in pending.into_keys().flat_map(NodeName::new) {
                release_guard(node, &proxy, route.clone()).await;
            }
            sleep(POLL).await;
            proxies = ask_proxies(node, &view).await;
        }
    };
    proxies.retain(|_, states| states.is_err());
    let result = ReleaseRouteResult {
        outcome,
        guard,
        unreached_proxies: proxies.into_keys().collect(),
    };
    request.respond(&view, &result)
}

/// The proxies that keep a guard without a publisher for this route.
fn keeping<'a>(
    proxies: &'a BTreeMap<String, States>,
    route: &str,
) -> BTreeMap<&'a str, &'a ProxyGuard> {
    let find = |(proxy, states): (&'a String, &'a States)| {
        let mut guards = states.as_ref().ok()?.guards.iter();
        let guard = guards.find(|guard| guard.problem.is_some() && guard.route() == route)?;
        Some((proxy.as_str(), guard))
    };
    proxies.iter().filter_map(find).collect()
}
