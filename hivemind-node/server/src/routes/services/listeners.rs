//! Says where the DNS servers and proxies listen. Only each of them knows that, so this node asks
//! them. It needs no quorum.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{HostListeners, Listeners};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use hivemind_sections::{Datacenters, DnsHandle, ProxyHandle};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::{Operation, Responder, Route};
use crate::peers::call::{CallError, get_from};
use crate::peers::outdated_proxies;
use crate::peers::selection::{is_dns_server, is_proxy, responders};
use crate::request::context::RequestContext;
use crate::state::AppState;

const PATH: &str = "/api/v1/listeners";
/// A request asks this many DNS servers, and as many proxies.
const MAX_ASKED: usize = 8;
const MAX_BYTES: usize = 64 << 10;
/// A member that takes longer is left out.
const TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) const ROUTES: &[Route] = &[Operation::read::<Listeners>(
    PATH,
    "listListeners",
    "Where the nearest DNS servers and proxies listen",
)
.responder(Responder::Listener)
.handled_by(|request| Box::pin(listeners(request)))];

async fn listeners(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let node = &request.app.handle;
    let mut body = Listeners::default();
    body.hosts.extend(
        view.member(view.node)
            .filter(|own| is_dns_server(own) || is_proxy(own))
            .map(|own| own_listeners(&request.app, own, &view)),
    );
    body.outdated_proxies = outdated_proxies::find(node, &view).await;
    let mut silent = BTreeSet::from_iter(outdated_proxies::silent_dns_servers(&view));
    if !matches!(request.client, ClientAddr::Member(_)) {
        let ask_with_index = |(index, member)| {
            let answer = ask(node.clone(), member);
            async move { (index, answer.await) }
        };
        let requests: JoinSet<_> = nearest_others(&view)
            .into_iter()
            .enumerate()
            .map(ask_with_index)
            .collect();
        let mut answers = requests.join_all().await;
        answers.sort_unstable_by_key(|(index, _)| *index);
        for answer in answers.into_iter().filter_map(|(_, answer)| answer) {
            body.hosts.extend(answer.hosts);
            body.outdated_proxies.extend(answer.outdated_proxies);
            silent.extend(answer.silent_dns_servers);
        }
    }
    body.outdated_proxies.sort_unstable();
    body.outdated_proxies.dedup();
    silent.retain(|name| body.hosts.iter().all(|answered| answered.host != *name));
    body.silent_dns_servers = silent.into_iter().take(MAX_ASKED).collect();
    request.respond(&view, &body)
}

fn own_listeners(app: &AppState, own: &MemberInfo, view: &View) -> HostListeners {
    let node = &app.handle;
    let mut listeners = HostListeners {
        host: own.name.to_string(),
        ..Default::default()
    };
    if let Some(server) = node.role_handle::<DnsHandle>() {
        listeners.dns.clone_from(&server.addresses);
        let datacenters = Datacenters::of(view);
        listeners.datacenter = datacenters.own().map(str::to_owned);
        listeners.datacenters = datacenters
            .sites()
            .map(|(site, its)| (site.unwrap_or_default().to_owned(), its.name.clone()))
            .collect();
        if app
            .consul_switch
            .borrow()
            .as_ref()
            .is_some_and(|switch| switch.includes(view.site()))
        {
            listeners.dns.extend(&server.standby_addresses);
        }
        listeners.zones.clone_from(&server.zones);
    }
    if let Some(proxy) = node.role_handle::<Box<dyn ProxyHandle>>() {
        listeners.http = proxy.listen().to_vec();
        listeners.https = proxy.listen_tls().to_vec();
    }
    listeners
}

fn nearest_others(view: &View) -> Vec<MemberInfo> {
    let mut members = responders(Responder::Listener, view);
    members.retain(|member| {
        member.node != view.node && view.is_reachable(member.node) && !view.has_failed(member.node)
    });
    // A non-voter does not know the proxies that are down, unless it is a DNS server or a proxy.
    if members.is_empty() && !view.cluster_state.is_full() {
        return responders(Responder::KnowsMembers, view)
            .into_iter()
            .take(1)
            .cloned()
            .collect();
    }
    let dns_servers = members
        .iter()
        .filter(|member| is_dns_server(member))
        .take(MAX_ASKED);
    let proxies = members
        .iter()
        .filter(|member| is_proxy(member))
        .take(MAX_ASKED);
    let chosen: BTreeSet<_> = dns_servers
        .chain(proxies)
        .map(|member| member.node)
        .collect();
    members
        .into_iter()
        .filter(|member| chosen.contains(&member.node))
        .cloned()
        .collect()
}

async fn ask(node: NodeHandle, member: MemberInfo) -> Option<Listeners> {
    let mut answer: Listeners = timeout(TIMEOUT, get_from(&node, &member, PATH, MAX_BYTES))
        .await
        .unwrap_or(Err(CallError::Timeout(TIMEOUT)))
        .inspect_err(|error| tracing::debug!(peer = %member.name, %error, "cannot fetch listeners"))
        .ok()?;
    // Clients connect to these addresses, so a member can name only its own.
    answer
        .hosts
        .retain(|listeners| listeners.host == member.name.as_str());
    answer.hosts.truncate(1);
    Some(answer)
}
