//! Keeps clients away while the server does not know its zone yet, and while it stops.
//!
//! nginx takes SERVFAIL and REFUSED as the final answer, and silence costs each client its timeout.
//! If the port is closed, all ask the next server.

use std::io;

use tokio::net::UdpSocket;

use super::Shared;

/// Lets the kernel refuse further queries. The socket keeps its address, and the queries that have
/// arrived.
///
/// Fails if the machine does not have the address yet.
pub(super) async fn refuse(socket: &UdpSocket) -> io::Result<()> {
    // A connected socket gets only the datagrams of its peer.
    socket.connect(socket.local_addr()?).await
}

/// Refuses all queries until the zone is complete, or the server stops.
pub(super) async fn refuse_until_ready(socket: &UdpSocket, shared: &Shared) {
    // Otherwise, queries wait in the socket.
    let is_refusing = refuse(socket).await.is_ok();
    let mut zones = shared.zone.subscribe();
    tokio::select! {
        _ = zones.wait_for(|zone| zone.is_complete()) => {}
        () = shared.stopped() => return,
    }
    if is_refusing {
        rustix::net::connect_unspec(socket).expect("a UDP socket can always be disconnected");
    }
}
