//! Lists the TCP sockets of this network namespace through netlink, as `ss` does. See sock_diag(7).
//!
//! Any user may do that. The kernel keeps listeners in a table of their own, so listing them takes
//! the same time beside any number of connections. Reading `/proc/net/tcp` formats them all.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

// From linux/netlink.h and linux/sock_diag.h.
const NLM_F_REQUEST: u16 = 0x1;
const NLM_F_DUMP: u16 = 0x300;
const NLMSG_ERROR: u16 = 2;
const NLMSG_DONE: u16 = 3;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const IPPROTO_TCP: u8 = 6;

/// The size of `struct nlmsghdr`.
const HEADER_SIZE: usize = 16;
/// The size of a header with a `struct inet_diag_req_v2`.
const REQUEST_SIZE: usize = HEADER_SIZE + 56;
/// The size of `struct inet_diag_msg`. Attributes follow it.
const SOCKET_SIZE: usize = 72;
/// The kernel sends no larger datagram in a dump.
const BUFFER_SIZE: usize = 32 << 10;

/// The TCP states up to `TCP_CLOSING`, as a mask. Later ones are not in `/proc/net/tcp` either.
const ALL_STATES: u32 = 0xffe;

/// A TCP socket. IPv4-mapped addresses are converted to IPv4.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TcpSocket {
    /// The socket's own address.
    pub local: SocketAddr,
    /// The address of the peer.
    pub remote: SocketAddr,
    /// The kernel's number of the TCP state.
    pub state: u8,
    /// The number of written bytes that the peer has not acknowledged. Not for a listener.
    pub send_queue: u32,
    /// The user id of the socket's owner.
    pub user: u32,
    /// Identifies the socket, also in several processes. It is 0 before a process accepts a
    /// connection, and after the process closes it.
    pub inode: u64,
}

impl TcpSocket {
    /// The state of an open connection.
    pub const ESTABLISHED: u8 = 1;
    /// The state of a listener.
    pub const LISTEN: u8 = 10;

    /// Parses a `struct inet_diag_msg`.
    fn parse(message: &[u8; SOCKET_SIZE]) -> Self {
        let address = |ip: usize, port: usize| {
            let ip = if u16::from(message[0]) == AddressFamily::INET.as_raw() {
                IpAddr::from(bytes_at::<4>(message, ip))
            } else {
                IpAddr::from(bytes_at::<16>(message, ip)).to_canonical()
            };
            SocketAddr::new(ip, u16::from_be_bytes(bytes_at(message, port)))
        };
        let number = |offset: usize| u32::from_ne_bytes(bytes_at(message, offset));
        TcpSocket {
            local: address(8, 4),
            remote: address(24, 6),
            state: message[1],
            send_queue: number(60),
            user: number(64),
            inode: number(68).into(),
        }
    }
}

/// A connection to the kernel's interface `sock_diag`. No call waits.
///
/// A list is not a snapshot: it can skip a socket while others open or close.
#[derive(Debug)]
pub struct SocketDiag {
    socket: OwnedFd,
    buffer: Vec<u8>,
}

impl SocketDiag {
    /// # Errors
    /// The kernel lacks the interface, or a sandbox forbids it.
    pub fn open() -> io::Result<Self> {
        let socket = socket_with(
            AddressFamily::NETLINK,
            SocketType::DGRAM,
            SocketFlags::CLOEXEC | SocketFlags::NONBLOCK,
            Some(netlink::SOCK_DIAG),
        )?;
        Ok(SocketDiag {
            socket,
            buffer: vec![0; BUFFER_SIZE],
        })
    }

    /// All listening sockets.
    ///
    /// # Errors
    /// The kernel lacks the module `tcp_diag`, or memory. Do not use this connection again.
    pub fn listeners(&mut self) -> io::Result<Vec<TcpSocket>> {
        self.list(1 << TcpSocket::LISTEN, |_| true)
    }

    /// The selected sockets, in any state.
    ///
    /// # Errors
    /// As for [`listeners`](Self::listeners).
    pub fn sockets(
        &mut self,
        is_selected: impl Fn(&TcpSocket) -> bool,
    ) -> io::Result<Vec<TcpSocket>> {
        self.list(ALL_STATES, is_selected)
    }

    fn list(
        &mut self,
        states: u32,
        is_selected: impl Fn(&TcpSocket) -> bool,
    ) -> io::Result<Vec<TcpSocket>> {
        let mut sockets = Vec::new();
        for family in [AddressFamily::INET, AddressFamily::INET6] {
            send(&self.socket, &request(family, states), SendFlags::empty())?;
            let mut is_done = false;
            while !is_done {
                let (length, _) = recv(&self.socket, &mut self.buffer[..], RecvFlags::empty())?;
                is_done = parse_datagram(&self.buffer[..length], |socket| {
                    if is_selected(&socket) {
                        sockets.push(socket);
                    }
                })?;
            }
        }
        Ok(sockets)
    }
}

/// Asks for all TCP sockets of a family in these states.
fn request(family: AddressFamily, states: u32) -> [u8; REQUEST_SIZE] {
    let mut request = [0; REQUEST_SIZE];
    request[..4].copy_from_slice(&(REQUEST_SIZE as u32).to_ne_bytes());
    request[4..6].copy_from_slice(&SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request[6..8].copy_from_slice(&(NLM_F_REQUEST | NLM_F_DUMP).to_ne_bytes());
    let body = &mut request[HEADER_SIZE..];
    body[0] = family.as_raw() as u8;
    body[1] = IPPROTO_TCP;
    body[4..8].copy_from_slice(&states.to_ne_bytes());
    request
}

/// Passes the sockets in a datagram to `found`. Returns whether the datagram ends the list.
fn parse_datagram(mut datagram: &[u8], mut found: impl FnMut(TcpSocket)) -> io::Result<bool> {
    let truncated = || io::Error::new(io::ErrorKind::InvalidData, "truncated netlink message");
    while !datagram.is_empty() {
        let header: &[u8; HEADER_SIZE] = datagram.first_chunk().ok_or_else(truncated)?;
        let length = u32::from_ne_bytes(bytes_at(header, 0)) as usize;
        let body = datagram.get(HEADER_SIZE..length).ok_or_else(truncated)?;
        match u16::from_ne_bytes(bytes_at(header, 4)) {
            SOCK_DIAG_BY_FAMILY => {
                found(TcpSocket::parse(body.first_chunk().ok_or_else(truncated)?));
            }
            // Both begin with a negative error number, or 0. A failed dump must not look empty.
            NLMSG_DONE | NLMSG_ERROR => {
                return match body.first_chunk().copied().map_or(0, i32::from_ne_bytes) {
                    0 => Ok(true),
                    error => Err(io::Error::from_raw_os_error(-error)),
                };
            }
            _ => {}
        }
        datagram = datagram
            .get(length.next_multiple_of(4)..)
            .unwrap_or_default();
    }
    Ok(false)
}

fn bytes_at<const N: usize>(structure: &[u8], offset: usize) -> [u8; N] {
    *structure[offset..]
        .first_chunk()
        .expect("the field is inside its structure")
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_list_of_many_datagrams_has_all_listeners() {
        let listeners: Vec<_> = (0..500)
            .map(|_| TcpListener::bind("127.0.0.1:0").unwrap())
            .collect();
        let mut kernel = SocketDiag::open().unwrap();
        let listed = [kernel.listeners().unwrap(), kernel.listeners().unwrap()].concat();
        assert!(listed.iter().all(|one| one.state == TcpSocket::LISTEN));
        for listener in listeners {
            let address = listener.local_addr().unwrap();
            assert!(listed.iter().any(|one| one.local == address), "{address}");
        }
    }

    #[test]
    fn a_failed_or_truncated_dump_is_an_error_and_not_an_empty_list() {
        let message = |kind: u16, error: i32| {
            let header = [&20_u32.to_ne_bytes()[..], &kind.to_ne_bytes(), &[0; 10]];
            [&header.concat()[..], &error.to_ne_bytes()].concat()
        };
        let parse = |datagram: &[u8]| parse_datagram(datagram, drop).map_err(|error| error.kind());
        assert_eq!(parse(&message(NLMSG_DONE, 0)), Ok(true));
        for kind in [NLMSG_DONE, NLMSG_ERROR] {
            assert_eq!(parse(&message(kind, -2)), Err(io::ErrorKind::NotFound));
        }
        for datagram in [&message(SOCK_DIAG_BY_FAMILY, 0)[..], &[0; 16], &[0; 3]] {
            assert_eq!(parse(datagram), Err(io::ErrorKind::InvalidData));
        }
    }
}
