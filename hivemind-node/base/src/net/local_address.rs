//! Tells whether an address belongs to this machine, or to a private network.

use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, UdpSocket};

use rustix::io::Errno;

/// Whether this machine has the address. True if that cannot be found out, for example without a
/// free file descriptor.
///
/// Binding is not enough: with `ip_nonlocal_bind`, as on many proxies, every address can be bound.
/// So a UDP socket is also connected, which sends nothing. For IPv4, that fails from a foreign
/// address. For IPv6, the kernel prefers the destination as the source if it has it.
pub fn is_local_address(ip: IpAddr) -> bool {
    is_local_in_scope((ip, 0).into())
}

/// Like [`is_local_address`], also for a link-local IPv6 address with its interface. The port does
/// not matter.
pub fn is_local_in_scope(mut address: SocketAddr) -> bool {
    let ip = address.ip().to_canonical();
    address.set_ip(ip);
    address.set_port(9);
    if ip.is_multicast() {
        return false;
    }
    let source = if ip.is_ipv4() {
        ip
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let socket = match UdpSocket::bind((source, 0)) {
        Ok(socket) => socket,
        Err(error) => return !is_address_unavailable(&error),
    };
    ip.is_unspecified()
        || socket
            .connect(address)
            .and_then(|()| socket.local_addr())
            .is_ok_and(|local| local.ip() == ip)
}

/// Whether an error says that this machine lacks the local address for a socket, or its whole
/// address family.
pub(crate) fn is_address_unavailable(error: &io::Error) -> bool {
    matches!(
        Errno::from_io_error(error),
        Some(Errno::AFNOSUPPORT | Errno::ADDRNOTAVAIL)
    )
}

/// The address from which this machine would reach `peer`. `None` if it has no route. Connecting a
/// UDP socket sends nothing.
pub fn source_address(peer: SocketAddr) -> Option<IpAddr> {
    let any: SocketAddr = if peer.is_ipv4() {
        ([0; 4], 0).into()
    } else {
        ([0; 8], 0).into()
    };
    let socket = UdpSocket::bind(any).ok()?;
    socket.connect(peer).ok()?;
    // A route can outlive the last address of its interface.
    Some(socket.local_addr().ok()?.ip()).filter(|ip| !ip.is_unspecified())
}

/// Whether an address is only valid inside a private network (RFC 1918, RFC 4193). Public addresses
/// are often translated on the way (NAT).
pub fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}

/// The host name of this machine. It is also available without `/proc/sys`.
pub fn host_name() -> String {
    rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .into_owned()
}

/// Converts an IPv4-mapped IPv6 address to IPv4.
pub fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_that_can_be_bound_is_not_always_local() {
        let is_local = |text: &str| is_local_address(text.parse().unwrap());
        assert_eq!(
            ["127.0.0.1", "127.8.9.1", "::ffff:127.0.0.1", "0.0.0.0"].map(is_local),
            [true; 4]
        );
        assert_eq!(
            ["192.0.2.1", "::ffff:192.0.2.1", "233.252.0.1"].map(is_local),
            [false; 3]
        );
    }
}
