//! The reads below `/v1/agent` and `/v1/status`: this node, its services, and the members.

use data_encoding::HEXLOWER;
use hivemind_client::internal::{AGENT_SELF_GRANT, AGENT_SERVICES_GRANT};
use hivemind_sections::catalog::{CatalogHost, ChangeRequest};
use hivemind_types::ids::NodeId;
use hivemind_types::keys::hash;
use hivemind_types::view::View;
use http::HeaderValue;
use serde_json::{Value, json};
use tokio::time::timeout_at;

use super::filter::Filter;
use super::objects::{self, sample_host};
use super::reply::{Refusal, Reply, json};
use super::request::Request;
use crate::directory::{HOST_CHECK, Host, VOTER_SERVICE, is_up};

/// Clients choose their requests by the version. The API follows this one.
const VERSION: &str = "1.8.7";

fn address(view: &View, node: NodeId) -> Option<String> {
    view.member(node)?
        .addresses
        .first()
        .map(ToString::to_string)
}

fn leader_address(request: &Request<'_>, view: &View) -> String {
    let state = &view.cluster_state;
    // A non-voter hears that a leader works, but not which voter it is. Clients take an empty
    // response for an outage.
    let is_plain_host = !state.raft_members().contains_key(&view.node);
    let running_voter = || {
        if !is_plain_host || view.condition.stale {
            return None;
        }
        state.voters().find(|voter| is_up(view, *voter))
    };
    let leader = if view.condition.degraded {
        None
    } else {
        request.node.leader().or_else(running_voter)
    };
    leader
        .or_else(|| request.local_voter(view))
        .and_then(|leader| address(view, leader))
        .unwrap_or_default()
}

pub(super) fn leader(request: &Request<'_>) -> Reply {
    Ok(json(&leader_address(request, &*request.status_view()?)))
}

pub(super) fn peers(request: &Request<'_>) -> Reply {
    let view = request.status_view()?;
    let voters = view.cluster_state.voters();
    Ok(json(
        &voters
            .filter_map(|node| address(&view, node))
            .collect::<Vec<_>>(),
    ))
}

/// The names of all datacenters, the nearest one first.
pub(super) fn datacenters(request: &Request<'_>) -> Reply {
    let all = request.datacenters();
    let mut sites: Vec<_> = all
        .sites()
        .filter(|(_, other)| all.own() != Some(other.name.as_str()))
        .collect();
    if let Some(view) = request.node.view() {
        sites.sort_by_cached_key(|(site, _)| view.site_rank(*site));
    }
    let mut names = vec![request.datacenter];
    for (_, other) in sites {
        if !names.contains(&other.name.as_str()) {
            names.push(&other.name);
        }
    }
    Ok(json(&names))
}

/// `None` for a host of another datacenter, unless the request has `wan`.
fn member(request: &Request<'_>, view: &View, node: NodeId) -> Option<Value> {
    let member = view.cluster_state.host(node)?;
    let all = request.datacenters();
    let other = all
        .of_host(view, node)
        .filter(|name| !all.includes(None, Some(name)));
    if other.is_some() && !request.has("wan") {
        return None;
    }
    let datacenter = other.as_deref().unwrap_or(request.datacenter);
    let (ip, port) = member
        .addresses
        .first()
        .map(|address| (address.ip().to_string(), address.port()))
        .unwrap_or_default();
    let name = if request.has("wan") {
        format!("{}.{datacenter}", member.name)
    } else {
        member.name.to_string()
    };
    let role = if view.cluster_state.is_voter(node) {
        "consul"
    } else {
        "node"
    };
    let tags = json!({ "role": role, "dc": datacenter, "build": format!("{VERSION}:hivemind"), "vsn": "2", "segment": "" });
    Some(
        json!({ "Name": name, "Addr": ip, "Port": port, "Tags": tags, "Status": if is_up(view, node) { 1 } else { 4 } }),
    )
}

pub(super) async fn members(request: &Request<'_>) -> Reply {
    request.complete_directory().await?;
    let view = request.readable_view()?;
    let nodes = view
        .cluster_state
        .hosts()
        .map(|member| member.node)
        .filter(|node| !request.has("wan") || view.cluster_state.is_voter(*node));
    Ok(json(
        &nodes
            .filter_map(|node| member(request, &view, node))
            .collect::<Vec<_>>(),
    ))
}

pub(super) fn describe(request: &Request<'_>) -> Reply {
    let view = request.agent_view(AGENT_SELF_GRANT)?;
    let host = Host::new(&view, view.node, CatalogHost::of(&view, view.node).as_ref())
        .ok_or_else(Refusal::no_leader)?;
    let node = objects::node(&host, request.datacenter);
    Ok(json(&json!({
        "Config": {
            "Datacenter": request.datacenter, "NodeName": node["Node"], "NodeID": node["ID"], "Server": view.cluster_state.is_voter(view.node),
            "Version": VERSION, "Revision": concat!("hivemind-", env!("CARGO_PKG_VERSION")),
        },
        "Member": member(request, &view, view.node),
        "Stats": { "consul": { "leader_addr": leader_address(request, &view) } },
        "DebugConfig": {}, "Coord": null, "Meta": host.meta, "xDS": null,
    })))
}

/// This node's host, with the latest results of its checks.
pub(super) async fn own_host(request: &Request<'_>) -> Result<Host, Refusal> {
    // The registry can have instances on this host too. A node whose role is not admitted never
    // gets a directory.
    let view = request.agent_view(AGENT_SERVICES_GRANT)?;
    if view.condition.incomplete
        && view
            .member(view.node)
            .is_some_and(|own| own.is_subscriber())
    {
        request.complete_directory().await?;
    }
    let view = request.agent_view(AGENT_SERVICES_GRANT)?;
    let catalog = match request.node.services() {
        Some(registry) => CatalogHost::with_published(
            &view,
            view.node,
            registry.change(ChangeRequest::default()).await?.services,
        ),
        None => CatalogHost::of(&view, view.node),
    };
    let mut host = Host::new(&view, view.node, catalog.as_ref()).ok_or_else(Refusal::no_leader)?;
    // Without the permission `read`, a client sees only what it may change, and the checks that
    // count for that.
    if request.readable_view().is_err() {
        let grants = request.registration_grants()?.unwrap_or_default();
        host.instances
            .retain(|_, instance| grants.allow_service(&instance.name, &instance.label()));
        let instances = &host.instances;
        host.checks.retain(|_, check| {
            instances.contains_key(&check.instance)
                || (check.instance.is_empty() && !instances.is_empty())
        });
    }
    Ok(host)
}

/// Objects of this node's host by their ids.
async fn own(
    request: &Request<'_>,
    objects: fn(&Host) -> Vec<(&String, Value)>,
) -> Result<Value, Refusal> {
    let host = own_host(request).await?;
    let filter = Filter::parse(request.text("filter"), || {
        objects(&sample_host(""))
            .into_iter()
            .map(|(_, object)| object)
            .collect()
    })?;
    Ok(objects(&host)
        .into_iter()
        .filter(|(_, object)| filter.accepts(object))
        .collect())
}

fn services_of(host: &Host) -> Vec<(&String, Value)> {
    host.instances
        .iter()
        .filter(|(id, _)| *id != VOTER_SERVICE)
        .map(|(id, instance)| (id, objects::service(id, instance)))
        .collect()
}

fn checks_of(host: &Host) -> Vec<(&String, Value)> {
    host.checks
        .iter()
        .filter(|(id, _)| *id != HOST_CHECK)
        .map(|check| (check.0, objects::check(host, check)))
        .collect()
}

pub(super) async fn services(request: &Request<'_>) -> Reply {
    Ok(json(&own(request, services_of).await?))
}

/// One instance with the hash of its content. A client that sends this hash waits until it changes.
pub(super) async fn service(request: &Request<'_>, id: &str) -> Reply {
    let own_id = request.agent_view(AGENT_SERVICES_GRANT)?.node;
    let mut directory = request.directory.clone();
    loop {
        let known_host = directory.borrow_and_update().by_id.get(&own_id).cloned();
        let instance = match own_host(request).await?.instances.remove(id) {
            // The service of the voters is in the catalog, but not among the agent's services.
            Some(instance) if id != VOTER_SERVICE => instance,
            _ => return Err(Refusal::missing(format!("unknown service ID: {id}"))),
        };
        let mut service = objects::service(id, &instance);
        let content_hash = HEXLOWER.encode(&hash(&[service.to_string().as_bytes()]).0[..8]);
        if request.text("hash") == Some(&content_hash) {
            let deadline = request.deadline()?;
            let change =
                directory.wait_for(|directory| directory.by_id.get(&own_id) != known_host.as_ref());
            if matches!(timeout_at(deadline, change).await, Ok(Ok(_))) {
                continue;
            }
        }
        let header = HeaderValue::from_str(&content_hash).expect("digits are valid in a header");
        service["ContentHash"] = content_hash.into();
        let mut response = json(&service);
        response
            .headers_mut()
            .insert("x-consul-contenthash", header);
        return Ok(response);
    }
}

pub(super) async fn checks(request: &Request<'_>) -> Reply {
    Ok(json(&own(request, checks_of).await?))
}
