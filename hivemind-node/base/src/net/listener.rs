//! Listens for TCP connections.

use std::io;
use std::net::SocketAddr;

use socket2::Socket;
use tokio::net::TcpListener;

use crate::net::ipv4_fallback::{create_socket, with_ipv4_fallback};

/// Whether other computers can connect to this listen address.
pub fn accepts_remote_clients(listen: SocketAddr) -> bool {
    !listen.ip().to_canonical().is_loopback()
}

/// Like tokio's `TcpListener::bind`, but an IPv6 address accepts no IPv4 clients, unless the kernel
/// has no IPv6. The port can be bound again as soon as the server has stopped.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let address = with_ipv4_fallback(address);
    let (socket, address) = create_socket(address, socket2::Type::STREAM, socket2::Protocol::TCP)?;
    start_listening(&socket, address)?;
    TcpListener::from_std(socket.into())
}

/// Like [`listen`], but the address need not exist yet. For example, the bridge for containers may
/// be created after the start of the node.
pub fn listen_early(address: SocketAddr) -> io::Result<TcpListener> {
    let (socket, address) = create_socket(address, socket2::Type::STREAM, socket2::Protocol::TCP)?;
    // Linux applies this option to IPv6 too. Old kernels and qemu-user lack `IPV6_FREEBIND`.
    socket.set_freebind_v4(true)?;
    start_listening(&socket, address)?;
    TcpListener::from_std(socket.into())
}

fn start_listening(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    if address.is_ipv6() {
        // IPv4 has its own listener, so `::` must not accept it too.
        socket.set_only_v6(true)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    // Thousands of watchers connect at once after a restart.
    socket.listen(4096)
}
