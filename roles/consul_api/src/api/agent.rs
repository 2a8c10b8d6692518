//! The reads below `/v1/agent` and `/v1/status`: this node, its services, and the members.

use hivemind_sections::catalog::{CatalogHost, ChangeRequest};
use hivemind_types::ids::NodeId;
use hivemind_types::view::View;
use serde_json::{Value, json};

use super::filter::Filter;
use super::objects::{self, sample_host};
use super::reply::{Refusal, Reply, json};
use super::request::Request;
use crate::directory::{HOST_CHECK, Host, VOTER_SERVICE, is_up};

/// Clients choose their requests by the version. The API follows this one.
const VERSION: &str = "1.8.7";

fn address(view: &View, node: NodeId) -> Option<String> {
    view.member(node)?.addresses.first().map(ToString::to_string)
}

fn leader_address(request: &Request<'_>, view: &View) -> String {
    let leader = request.node.leader().filter(|_| !view.condition.degraded);
    leader.or_else(|| request.local_voter(view)).and_then(|leader| address(view, leader)).unwrap_or_default()
}

pub(super) fn leader(request: &Request<'_>) -> Reply {
    Ok(json(&leader_address(request, &*request.readable_view()?)))
}

pub(super) fn peers(request: &Request<'_>) -> Reply {
    let view = request.readable_view()?;
    let voters = view.cluster_state.raft_members().keys().filter(|node| view.cluster_state.is_voter(**node));
    Ok(json(&voters.filter_map(|node| address(&view, *node)).collect::<Vec<_>>()))
}

fn member(request: &Request<'_>, view: &View, node: NodeId) -> Option<Value> {
    let member = view.cluster_state.host(node)?;
    let datacenter = request.datacenter;
    let (ip, port) = member.addresses.first().map(|address| (address.ip().to_string(), address.port())).unwrap_or_default();
    let name = if request.has("wan") { format!("{}.{datacenter}", member.name) } else { member.name.to_string() };
    let role = if view.cluster_state.is_voter(node) { "consul" } else { "node" };
    let tags = json!({ "role": role, "dc": datacenter, "build": format!("{VERSION}:hivemind"), "vsn": "2", "segment": "" });
    Some(json!({ "Name": name, "Addr": ip, "Port": port, "Tags": tags, "Status": if is_up(view, node) { 1 } else { 4 } }))
}

pub(super) async fn members(request: &Request<'_>) -> Reply {
    request.complete_directory().await?;
    let view = request.readable_view()?;
    let nodes =
        view.cluster_state.hosts().map(|member| member.node).filter(|node| !request.has("wan") || view.cluster_state.is_voter(*node));
    Ok(json(&nodes.filter_map(|node| member(request, &view, node)).collect::<Vec<_>>()))
}

pub(super) fn describe(request: &Request<'_>) -> Reply {
    let view = request.readable_view()?;
    let node = objects::node(&Host::new(&view, view.node, None).ok_or_else(Refusal::no_leader)?, request.datacenter);
    Ok(json(&json!({
        "Config": {
            "Datacenter": request.datacenter, "NodeName": node["Node"], "NodeID": node["ID"], "Server": view.cluster_state.is_voter(view.node),
            "Version": VERSION, "Revision": concat!("hivemind-", env!("CARGO_PKG_VERSION")),
        },
        "Member": member(request, &view, view.node),
        "Stats": { "consul": { "leader_addr": leader_address(request, &view) } },
        "DebugConfig": {}, "Coord": null, "Meta": {}, "xDS": null,
    })))
}

/// Objects of this node's host by their ids, with the latest outputs of the checks.
async fn own(request: &Request<'_>, objects: fn(&Host) -> Vec<(&String, Value)>) -> Result<Value, Refusal> {
    let view = request.readable_view()?;
    let filter = Filter::parse(request.text("filter"), || objects(&sample_host("")).into_iter().map(|(_, object)| object).collect())?;
    let catalog = match request.node.services() {
        Some(registry) => CatalogHost::with_published(&view, view.node, registry.change(ChangeRequest::default()).await?.services),
        None => CatalogHost::of(&view, view.node),
    };
    let host = Host::new(&view, view.node, catalog.as_ref()).ok_or_else(Refusal::no_leader)?;
    Ok(objects(&host).into_iter().filter(|(_, object)| filter.accepts(object)).collect())
}

fn services_of(host: &Host) -> Vec<(&String, Value)> {
    host.instances.iter().filter(|(id, _)| *id != VOTER_SERVICE).map(|(id, instance)| (id, objects::service(id, instance))).collect()
}

fn checks_of(host: &Host) -> Vec<(&String, Value)> {
    host.checks.iter().filter(|(id, _)| *id != HOST_CHECK).map(|check| (check.0, objects::check(host, check))).collect()
}

pub(super) async fn services(request: &Request<'_>) -> Reply {
    Ok(json(&own(request, services_of).await?))
}

pub(super) async fn service(request: &Request<'_>, id: &str) -> Reply {
    own(request, services_of).await?.get(id).map(json).ok_or_else(|| Refusal::missing(format!("unknown service ID: {id}")))
}

pub(super) async fn checks(request: &Request<'_>) -> Reply {
    Ok(json(&own(request, checks_of).await?))
}
