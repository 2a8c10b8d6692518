//! Tells hosts which of their HTTP routes this node's proxy uses, and which guards their server names
//! have. They record that in the [history](hivemind_sections::RouteHistory) of their routes, where each proxy finds it.
//!
//! Nothing is acknowledged. The proxy keeps listing a record as missing until the host's config has
//! it.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_core::ids::NodeName;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_sections::{HostRecords, MissingRecords, ProxyHandle};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use crate::NodeHandle;
use crate::driver::Request;
use crate::rpc::client::RpcClient;
use crate::rpc::protocol::EnrollmentRequest;

/// The role of the members that may send records.
pub(crate) const PROXY_ROLE: &str = "nginx";
/// The pauses before the same records are sent to a host again.
const RETRIES: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_mins(10));
/// How many hosts are called at once.
const CONCURRENT_CALLS: usize = 16;
/// How many guards fit into one message, even with the longest names and paths.
const GUARDS_PER_CALL: usize = 8;

/// Handles a message about routes, if the member that has sent it may do so.
pub(crate) async fn receive(
    node: &NodeHandle,
    view: &View,
    sender: &MemberInfo,
    request: EnrollmentRequest,
) {
    let mut records = HostRecords::default();
    match request {
        EnrollmentRequest::ReleaseGuard(key) if view.cluster_state.is_voter(sender.node) => {
            if let Some(proxy) = node.role_handle::<Box<dyn ProxyHandle>>() {
                proxy.release_guard(key);
            }
            return;
        }
        EnrollmentRequest::RouteUses(uses) => records.uses = uses,
        EnrollmentRequest::RouteGuards(guards) => records.guards = guards,
        _ => return,
    }
    if sender.performs(PROXY_ROLE) {
        // A node that stops gets them again after its next start.
        let _ = node.requests.send(Request::KeepRouteRecords(records)).await;
    }
}

/// Asks a proxy to end a guard. This node must be a voter. The states of that proxy show the result.
pub async fn release_guard(node: &NodeHandle, proxy: &NodeName, key: String) {
    send(node, proxy, EnrollmentRequest::ReleaseGuard(key)).await;
}

/// The records that one host lacks.
struct Delivery {
    records: HostRecords,
    due: Instant,
    retries: Backoff,
}

/// Runs on a proxy until the node stops.
pub(crate) async fn send_missing_records(node: &NodeHandle) {
    let proxy = loop {
        match node.role_handle::<Box<dyn ProxyHandle>>() {
            Some(proxy) => break proxy,
            // The role has not started yet.
            None => sleep(Duration::from_secs(1)).await,
        }
    };
    let mut deliveries: BTreeMap<NodeName, Delivery> = BTreeMap::new();
    let mut calls = JoinSet::new();
    loop {
        let next = (deliveries.iter()).min_by_key(|(_, delivery)| delivery.due);
        let next = next.map(|(host, delivery)| (host.clone(), delivery.due));
        let due = next.as_ref().map_or_else(Instant::now, |(_, due)| *due);
        tokio::select! {
            missing = proxy.missing_records() => update(&mut deliveries, missing),
            Some(_) = calls.join_next() => {}
            () = sleep_until(due), if next.is_some() && calls.len() < CONCURRENT_CALLS => {
                if let Some((host, _)) = next
                    && let Some(delivery) = deliveries.get_mut(&host)
                {
                    delivery.due = Instant::now() + delivery.retries.next_delay();
                    // Not supervised: one call, which this task retries.
                    calls.spawn(send_records(node.clone(), host, delivery.records.clone()));
                }
            }
        }
    }
}

/// New records are due at once. Others keep their time.
fn update(deliveries: &mut BTreeMap<NodeName, Delivery>, missing: MissingRecords) {
    deliveries.retain(|host, delivery| missing.get(host) == Some(&delivery.records));
    for (host, records) in missing {
        deliveries.entry(host).or_insert_with(|| Delivery {
            records,
            due: Instant::now(),
            retries: RETRIES,
        });
    }
}

async fn send_records(node: NodeHandle, host: NodeName, records: HostRecords) {
    if !records.uses.is_empty() {
        send(&node, &host, EnrollmentRequest::RouteUses(records.uses)).await;
    }
    for guards in records.guards.chunks(GUARDS_PER_CALL) {
        send(
            &node,
            &host,
            EnrollmentRequest::RouteGuards(guards.to_vec()),
        )
        .await;
    }
}

async fn send(node: &NodeHandle, host: &NodeName, request: EnrollmentRequest) {
    let Some(view) = node.view() else { return };
    let Some(member) = view.member_by_name(host) else {
        return;
    };
    if member.node == view.node {
        return receive(node, &view, member, request).await;
    }
    if !view.cluster_state.can_connect(view.node, member.node) {
        return;
    }
    let Ok(client) = RpcClient::member(&node.identity()) else {
        return;
    };
    for address in &member.addresses {
        if client.ask(*address, &request).await.is_some() {
            return;
        }
    }
}
