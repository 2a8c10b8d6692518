//! Keeps clients away while the server does not know its zone yet, and while it stops.
//!
//! nginx takes SERVFAIL and REFUSED as the final answer, and silence costs each client its timeout.
//! If the port is closed, all ask the next server.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use quinn_udp::UdpSocketState;
use tokio::net::UdpSocket;
use tokio::time::sleep;

use super::{Shared, bind};

const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(5));

/// Lets the kernel refuse further queries. The socket keeps its address, and the queries that have
/// arrived. This cannot be undone: after a disconnect, Linux still remembers an IPv6 peer.
///
/// Fails if the machine does not have the address yet.
pub(super) async fn refuse(socket: &UdpSocket) -> io::Result<()> {
    // A connected socket gets only the datagrams of its peer.
    socket.connect(socket.local_addr()?).await
}

/// Refuses all queries until the zone is complete. Then returns a new socket for `address`, or
/// `None` if the server stops first. A connected socket no longer shows a wildcard address.
pub(super) async fn refuse_until_ready(
    socket: UdpSocket,
    address: SocketAddr,
    shared: &Shared,
) -> Option<(UdpSocket, UdpSocketState)> {
    // If the machine lacks the address, no query arrives.
    drop(refuse(&socket).await);
    let reopened = async {
        let mut zones = shared.zone.subscribe();
        drop(zones.wait_for(|zone| zone.is_complete()).await);
        reopen(&socket, address).await
    };
    tokio::select! {
        reopened = reopened => Some(reopened),
        () = shared.stopped() => None,
    }
}

/// Retries while the process lacks a resource, such as a file descriptor.
async fn reopen(closed: &UdpSocket, address: SocketAddr) -> (UdpSocket, UdpSocketState) {
    let mut delays = RETRY_DELAYS;
    loop {
        let reopened = bind::bind_successor(closed, address)
            .and_then(|socket| UdpSocketState::new((&socket).into()).map(|state| (socket, state)));
        match reopened {
            Ok(reopened) => return reopened,
            Err(error) => {
                tracing::warn!(%address, %error, "cannot open the UDP port for DNS; retrying")
            }
        }
        sleep(delays.next_delay()).await;
    }
}
