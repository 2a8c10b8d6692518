//! Notices that the addresses which a running host has found itself are out of date. The daemon
//! then starts its node again.

use std::future::pending;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_base::net::{is_local_address, source_address};
use hivemind_runtime::NodeHandle;
use tokio::time::sleep;

/// The time between two looks at the machine. A change counts at the second look.
const INTERVAL: Duration = Duration::from_secs(1);

/// Returns when the node must not continue with the addresses `in_use`. `find` is its
/// `EffectiveSettings::address_finder`.
pub(super) async fn changed(
    find: Option<impl Fn() -> Vec<SocketAddr>>,
    in_use: &[SocketAddr],
    node: &NodeHandle,
) {
    let Some(find) = find else {
        return pending().await;
    };
    let mut before = in_use.to_vec();
    loop {
        sleep(INTERVAL).await;
        let current = find();
        // A DHCP client may remove an address, and add it again at once.
        let is_settled = current == before;
        let is_outdated = if current.is_empty() {
            misleads_others(in_use, node)
        } else {
            current != in_use
        };
        if is_settled && is_outdated {
            tracing::warn!(old = ?in_use, new = ?current, "the addresses of this machine have changed; the node starts again");
            return;
        }
        before = current;
    }
}

/// Whether the node could stay a member with a lost address. A node that is partitioned goes down
/// anyway, and still serves its own machine.
fn misleads_others(in_use: &[SocketAddr], node: &NodeHandle) -> bool {
    if in_use.iter().all(|address| is_local_address(address.ip())) {
        return false;
    }
    let Some(view) = node.view() else {
        return false;
    };
    let voters = view
        .known_members()
        .filter(|member| member.node != view.node && view.cluster_state.is_voter(member.node));
    voters
        .flat_map(|voter| &voter.addresses)
        .any(|address| source_address(*address).is_some())
}
