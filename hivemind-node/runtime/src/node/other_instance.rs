//! Decides at which of its former addresses a starting node looks for another process with its key.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, UdpSocket};

use hivemind_base::net::is_local_address;

/// Whether another process may listen at `address`, while this one listens at `own`. A search at a
/// silent address delays the start.
pub(super) fn may_listen_at(address: SocketAddr, own: SocketAddr) -> bool {
    // The settings of a cloned machine have the addresses of the original, so they prove nothing.
    if !is_local_address(address.ip()) {
        return true;
    }
    let is_own_socket =
        address.port() == own.port() && (own.ip().is_unspecified() || address.ip() == own.ip());
    !is_own_socket && !is_closed(address).unwrap_or(false)
}

/// Whether the kernel refuses a datagram to a port of this machine. Binding the port instead could
/// take it from a program that starts.
fn is_closed(address: SocketAddr) -> io::Result<bool> {
    let socket = UdpSocket::bind((address.ip(), 0))?;
    socket.connect(address)?;
    socket.send(&[0])?;
    Ok(socket
        .take_error()?
        .is_some_and(|error| error.kind() == ErrorKind::ConnectionRefused))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_looks_at_another_open_port_of_its_own_ip_address() {
        let sockets = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let [own, other] = sockets
            .each_ref()
            .map(|socket| socket.local_addr().unwrap());
        assert!(may_listen_at(other, own));
        assert!(!may_listen_at(own, own));
        assert!(!may_listen_at(own, ([0, 0, 0, 0], own.port()).into()));
    }
}
