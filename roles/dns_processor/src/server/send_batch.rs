//! Sends many datagrams with one system call. A call for each DNS response would be a quarter of its
//! cost.

use std::io::{self, IoSlice};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd as _;

use nix::cmsg_space;
use nix::libc::{in_addr, in_pktinfo, in6_addr, in6_pktinfo};
use nix::sys::socket::{ControlMessage, MsgFlags, MultiHeaders, SockaddrStorage, sendmmsg};
use tokio::net::UdpSocket;

/// Sends each datagram to its address, and returns how many were sent. An error concerns the first.
///
/// Without a `source`, a socket that is bound to all addresses lets the kernel choose one.
pub(super) fn send_batch<'a>(
    socket: &UdpSocket,
    source: Option<IpAddr>,
    datagrams: impl Iterator<Item = (SocketAddr, &'a [u8])>,
) -> io::Result<usize> {
    let (addresses, slices): (Vec<_>, Vec<_>) = datagrams
        .map(|(to, bytes)| (Some(SockaddrStorage::from(to)), [IoSlice::new(bytes)]))
        .unzip();
    let send = |control: &[ControlMessage<'_>], space| {
        let mut headers = MultiHeaders::preallocate(slices.len(), space);
        let sent = sendmmsg(
            socket.as_raw_fd(),
            &mut headers,
            &slices,
            &addresses,
            control,
            MsgFlags::empty(),
        )?;
        Ok(sent.count())
    };
    match source {
        None => send(&[], None),
        Some(IpAddr::V4(source)) => {
            let info = in_pktinfo {
                ipi_ifindex: 0,
                ipi_spec_dst: in_addr {
                    s_addr: u32::from_ne_bytes(source.octets()),
                },
                ipi_addr: in_addr { s_addr: 0 },
            };
            send(
                &[ControlMessage::Ipv4PacketInfo(&info)],
                Some(cmsg_space!(in_pktinfo)),
            )
        }
        Some(IpAddr::V6(source)) => {
            let info = in6_pktinfo {
                ipi6_ifindex: 0,
                ipi6_addr: in6_addr {
                    s6_addr: source.octets(),
                },
            };
            send(
                &[ControlMessage::Ipv6PacketInfo(&info)],
                Some(cmsg_space!(in6_pktinfo)),
            )
        }
    }
}
