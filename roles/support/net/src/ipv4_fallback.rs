//! Creates sockets on machines whose kernel has no IPv6.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};

/// Whether the kernel supports IPv6.
pub fn has_ipv6() -> bool {
    Socket::new(Domain::IPV6, Type::DGRAM, Some(Protocol::UDP)).is_ok()
}

/// Creates a socket for `address`, and returns the address to bind. If the kernel has no IPv6, these are `0.0.0.0` for `[::]`, and
/// `127.0.0.1` for `[::1]`.
pub fn create_socket(address: SocketAddr, kind: Type, protocol: Protocol) -> io::Result<(Socket, SocketAddr)> {
    let create = |address| Ok((Socket::new(Domain::for_address(address), kind, Some(protocol))?, address));
    create(address).or_else(|error: io::Error| match address {
        SocketAddr::V6(v6) if *v6.ip() == Ipv6Addr::UNSPECIFIED => create((Ipv4Addr::UNSPECIFIED, v6.port()).into()),
        SocketAddr::V6(v6) if *v6.ip() == Ipv6Addr::LOCALHOST => create((Ipv4Addr::LOCALHOST, v6.port()).into()),
        _ => Err(error),
    })
}
