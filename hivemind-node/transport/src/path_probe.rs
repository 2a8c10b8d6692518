//! Finds out without a handshake whether packets reach a node.
//!
//! A path probe looks like a packet of an unknown connection. Each node responds to it with a
//! smaller stateless reset (RFC 9000 section 10.3). The response is not authenticated, so it is
//! only a hint.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use quinn::udp::UdpSocketState;
use tokio::net::UdpSocket;
use tokio::time::timeout;

use super::udp_socket::ClosableSocket;

/// The size of a small probe in bytes. An unanswered handshake costs about 7,000.
///
/// No smaller packet gets a reset. The reset for a larger probe would get a reset too, and so on,
/// each one byte shorter.
const SMALL: usize = 22;
/// QUIC needs a path for UDP payloads of this size (RFC 9000 section 14).
const LARGE: usize = 1_200;
/// Each byte of a probe. As the first one, it marks a short header.
const FILL: u8 = 0x40;
/// The time between two probes of a silent address.
const INTERVAL: Duration = Duration::from_secs(1);
/// The delay of a probe that must wait. It varies, so that each address gets its turn.
const TURN_DELAYS: Backoff =
    Backoff::new(Duration::from_millis(200), Duration::from_millis(200)).with_jitter(50, 150);
/// The time between two probes in a check of the MTU.
const MTU_INTERVAL: Duration = Duration::from_millis(200);
/// The number of small probes in that check. Large ones get twice as many chances.
const MTU_ATTEMPTS: u32 = 5;

/// Probes an address until any packet comes from it, or the socket is closed. Each probe waits
/// until `may_probe` allows it.
pub(super) async fn wait_for_path(
    socket: &ClosableSocket,
    address: SocketAddr,
    may_probe: impl Fn() -> bool,
) {
    let mut answer = socket.next_packet_from(address);
    loop {
        let pause = if may_probe() {
            socket.send_to(address, &[FILL; SMALL]);
            INTERVAL
        } else {
            TURN_DELAYS.delay_after(1)
        };
        if timeout(pause, &mut answer).await.is_ok() {
            return;
        }
    }
}

/// Whether any node at `address` responds to a socket that it has never sent to. Takes at most 1 s.
pub async fn has_listener(address: SocketAddr) -> bool {
    matches!(is_answered(address, SMALL, MTU_ATTEMPTS).await, Ok(true))
}

/// Whether the machine at `address` reports that no program has this port (ICMP). Takes at most 200
/// ms.
pub async fn is_port_closed(address: SocketAddr) -> bool {
    is_answered(address, SMALL, 1)
        .await
        .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
}

/// Whether small packets reach the node at `address`, but not the large ones of QUIC. Takes at most
/// 3 s.
pub async fn has_small_mtu(address: SocketAddr) -> bool {
    has_listener(address).await
        && !is_answered(address, LARGE, 2 * MTU_ATTEMPTS)
            .await
            .unwrap_or(false)
}

async fn is_answered(address: SocketAddr, size: usize, attempts: u32) -> io::Result<bool> {
    let any: IpAddr = if address.is_ipv4() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    // This forbids fragments, as on the socket of a node.
    UdpSocketState::new((&socket).into())?;
    socket.connect(address).await?;
    for _ in 0..attempts {
        socket.send(&vec![FILL; size]).await?;
        if let Ok(received) = timeout(MTU_INTERVAL, socket.recv(&mut [0])).await {
            return received.map(|_| true);
        }
    }
    Ok(false)
}
