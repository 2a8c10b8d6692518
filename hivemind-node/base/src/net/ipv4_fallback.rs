//! Creates sockets on machines without IPv6.
//!
//! A kernel that was built or booted without IPv6 creates no such socket (`EAFNOSUPPORT`). With the
//! sysctl `disable_ipv6`, it creates the socket and binds `[::]`, but it has no address, not even
//! `[::1]` (`EADDRNOTAVAIL`).

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};

use crate::net::local_address::is_local_address;

/// Whether the kernel supports IPv6.
pub fn has_ipv6() -> bool {
    Socket::new(Domain::IPV6, Type::DGRAM, Some(Protocol::UDP)).is_ok()
}

/// Whether this machine has the address `::1`.
pub fn has_ipv6_loopback() -> bool {
    is_local_address(Ipv6Addr::LOCALHOST.into())
}

/// Replaces `[::]` with `0.0.0.0`, and `[::1]` with `127.0.0.1`, if this machine cannot bind them.
pub fn with_ipv4_fallback(address: SocketAddr) -> SocketAddr {
    if address.ip() == Ipv6Addr::UNSPECIFIED && !has_ipv6() {
        (Ipv4Addr::UNSPECIFIED, address.port()).into()
    } else if address.ip() == Ipv6Addr::LOCALHOST && !has_ipv6_loopback() {
        (Ipv4Addr::LOCALHOST, address.port()).into()
    } else {
        address
    }
}

/// Whether `address` falls back to IPv4, and would then collide with one of the other listen
/// addresses of its server.
pub fn is_redundant_fallback(address: SocketAddr, others: &[SocketAddr]) -> bool {
    let fallback = with_ipv4_fallback(address);
    if fallback == address || address.port() == 0 {
        return false;
    }
    others.iter().any(|other| {
        let shares_port = other.is_ipv4() && other.port() == fallback.port();
        let has_wildcard = other.ip().is_unspecified() || fallback.ip().is_unspecified();
        shares_port && (has_wildcard || other.ip() == fallback.ip())
    })
}

/// Creates a socket for `address`, and returns the address to bind. If the kernel has no IPv6,
/// these are `0.0.0.0` for `[::]`, and `127.0.0.1` for `[::1]`.
pub fn create_socket(
    address: SocketAddr,
    kind: Type,
    protocol: Protocol,
) -> io::Result<(Socket, SocketAddr)> {
    let create = |address| {
        Ok((
            Socket::new(Domain::for_address(address), kind, Some(protocol))?,
            address,
        ))
    };
    create(address).or_else(|error: io::Error| match address {
        SocketAddr::V6(v6) if *v6.ip() == Ipv6Addr::UNSPECIFIED => {
            create((Ipv4Addr::UNSPECIFIED, v6.port()).into())
        }
        SocketAddr::V6(v6) if *v6.ip() == Ipv6Addr::LOCALHOST => {
            create((Ipv4Addr::LOCALHOST, v6.port()).into())
        }
        _ => Err(error),
    })
}
