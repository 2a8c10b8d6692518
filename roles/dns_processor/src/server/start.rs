//! Keeps clients away while the server does not know its zone yet.
//!
//! nginx takes SERVFAIL as the final answer. If the port is closed, it asks the next server at once, as all other resolvers do.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::UdpSocket;
use tokio::time::timeout;

use super::Shared;

/// After this time, the data of some hosts is better than none.
const COMPLETE_ZONE_TIMEOUT: Duration = Duration::from_secs(10);

/// Lets the kernel refuse all queries until the zone is ready, or the server stops. The socket keeps its address meanwhile.
pub(super) async fn refuse_until_ready(socket: &UdpSocket, address: SocketAddr, shared: &Shared) {
    // A connected socket gets only the datagrams of its peer. This fails if the machine does not have the address yet.
    if socket.connect(address).await.is_err() {
        return;
    }
    let mut zones = shared.zone.subscribe();
    let ready = async {
        let _ = timeout(COMPLETE_ZONE_TIMEOUT, zones.wait_for(|zone| zone.is_complete())).await;
        let _ = zones.wait_for(|zone| zone.is_complete() || zone.host_count() > 1).await;
    };
    tokio::select! {
        () = ready => {}
        () = shared.stopped() => {}
    }
    rustix::net::connect_unspec(socket).expect("a UDP socket can always be disconnected");
}
