//! The address of an HTTP client: TCP, a process on the Unix socket, or another member.

use std::net::SocketAddr;

/// Where an HTTP request comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum ClientAddr {
    /// A TCP connection.
    Tcp(SocketAddr),
    /// A TCP connection to an address in
    /// [`HttpSettings::plaintext`](super::settings::HttpSettings::plaintext), without TLS.
    Plaintext(SocketAddr),
    /// The Unix socket. Only root, the node's user and the socket's group can open it, so its
    /// clients have all permissions.
    Unix(UnixPeer),
    /// Another member, which passes a request on. It has no permissions of its own.
    Member(SocketAddr),
}

/// The process at the other end of a Unix socket, as reported by the kernel.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnixPeer {
    /// The user id.
    pub(super) uid: u32,
    /// The process id. `None` if the process is in another PID namespace.
    pub(super) pid: Option<i32>,
}

impl ClientAddr {
    /// Whether the client uses a loopback address.
    pub(super) fn is_loopback(self) -> bool {
        match self {
            ClientAddr::Tcp(address) | ClientAddr::Plaintext(address) => {
                address.ip().to_canonical().is_loopback()
            }
            ClientAddr::Unix(_) | ClientAddr::Member(_) => false,
        }
    }
}

impl std::fmt::Display for ClientAddr {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ClientAddr::Tcp(address) | ClientAddr::Plaintext(address) => address.fmt(f),
            ClientAddr::Member(address) => write!(f, "the member at {address}"),
            ClientAddr::Unix(UnixPeer {
                uid,
                pid: Some(pid),
            }) => write!(f, "user {uid}, process {pid}"),
            ClientAddr::Unix(UnixPeer { uid, pid: None }) => write!(f, "user {uid}"),
        }
    }
}
