//! Asks the proxies, for example what they do with the HTTP routes. It needs no quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_api::model::{ProxyGuard, ProxyRouteState, ProxyRouteStates};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use hivemind_sections::{GuardState, ProxyHandle, RouteState};
use serde::de::DeserializeOwned;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::call::{CallError, get_from};
use super::selection::is_proxy;

pub(crate) const STATES_PATH: &str = "/api/v1/proxy/routes";
/// A request asks this many proxies. Those of the own site come first.
const MAX_ASKED: usize = 32;
/// The largest response of one proxy. A route needs about 100 bytes.
const MAX_BYTES: usize = 8 << 20;
const TIMEOUT: Duration = Duration::from_secs(2);

/// The response of one proxy, or why there is none.
pub(crate) type States = Result<ProxyRouteStates, String>;

/// The states of each proxy, by its name.
pub(crate) async fn ask_proxies(node: &NodeHandle, view: &View) -> BTreeMap<String, States> {
    get_from_proxies(node, view, STATES_PATH, || own_states(node)).await
}

/// The response of each proxy by its name, or why there is none. `own` gives that of this node.
pub(crate) async fn get_from_proxies<T: DeserializeOwned + Send + 'static>(
    node: &NodeHandle,
    view: &View,
    path: &str,
    own: impl Fn() -> T,
) -> BTreeMap<String, Result<T, String>> {
    let hosts = view.cluster_state.hosts();
    let mut proxies: Vec<&MemberInfo> = hosts
        .map(|host| &**host)
        .filter(|host| is_proxy(host))
        .collect();
    proxies.sort_by_cached_key(|proxy| proxy.site() != view.site());
    let up: BTreeSet<_> = (proxies.iter())
        .filter(|proxy| view.member(proxy.node).is_some() && !view.has_failed(proxy.node))
        .map(|proxy| proxy.node)
        .collect();
    let mut all = BTreeMap::new();
    let mut requests = JoinSet::new();
    for proxy in proxies {
        let name = proxy.name.to_string();
        if proxy.node == view.node {
            all.insert(name, Ok(own()));
        } else if !up.contains(&proxy.node) {
            all.insert(name, Err("its daemon is down".to_owned()));
        } else if requests.len() == MAX_ASKED {
            let reason = format!("a node asks only {MAX_ASKED} proxies; ask that host itself");
            all.insert(name, Err(reason));
        } else {
            let states = ask(node.clone(), proxy.clone(), path.to_owned());
            // Not supervised: this function waits for the result.
            requests.spawn(async move { (name, states.await) });
        }
    }
    all.extend(requests.join_all().await);
    all
}

async fn ask<T: DeserializeOwned>(
    node: NodeHandle,
    proxy: MemberInfo,
    path: String,
) -> Result<T, String> {
    let response = timeout(TIMEOUT, get_from(&node, &proxy, &path, MAX_BYTES)).await;
    response
        .unwrap_or(Err(CallError::Timeout(TIMEOUT)))
        .map_err(|error| format!("cannot ask its daemon: {error}"))
}

pub(crate) fn own_states(node: &NodeHandle) -> ProxyRouteStates {
    let mut body = ProxyRouteStates::default();
    let Some(proxy) = node.role_handle::<Box<dyn ProxyHandle>>() else {
        body.error = Some("it does not run the role nginx".to_owned());
        return body;
    };
    match proxy.route_states() {
        Ok(states) => body.routes = states.into_iter().map(listed).collect(),
        Err(error) => body.error = Some(error),
    }
    body.guards = proxy.guard_states().into_iter().map(listed_guard).collect();
    body
}

fn listed(state: RouteState) -> ProxyRouteState {
    let mut listed = ProxyRouteState {
        server_name: state.server_name,
        path: state.path,
        digest: state.digest,
        left_out: state.left_out,
        ..Default::default()
    };
    let milliseconds = |seconds: u64| seconds.saturating_mul(1000);
    listed.certificate_expires_ms = state.certificate_expiry.map(milliseconds);
    listed.certificate_renewal_ms = state.certificate_renewal.map(milliseconds);
    listed.certificate_error = state.certificate_fault;
    listed
}

fn listed_guard(state: GuardState) -> ProxyGuard {
    ProxyGuard {
        server_name: state.server_name,
        path: state.path,
        name: state.name,
        publishers: state.publishers.into_iter().map(String::from).collect(),
        has_other_hosts: state.has_other_hosts,
        problem: state.problem,
    }
}
