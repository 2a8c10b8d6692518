//! Lists the TCP sockets of this network namespace through netlink, as `ss` does. See sock_diag(7).
//!
//! Any user may do that. The kernel keeps listeners in a table of their own, so listing them takes
//! the same time beside any number of connections.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use netlink_packet_core::{
    NLM_F_DUMP, NLM_F_REQUEST, NLMSG_DONE, NLMSG_ERROR, NetlinkBuffer, Parseable as _, parse_i32,
};
use netlink_packet_sock_diag::constants::{AF_INET, AF_INET6, TCP_ESTABLISHED, TCP_LISTEN};
use netlink_packet_sock_diag::inet::{InetResponseHeader, StateFlags};
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

/// The kernel sends no larger datagram in a dump.
const BUFFER_SIZE: usize = 32 << 10;
/// The type of message that lists the sockets of IPv4 and IPv6 together. The newer type takes one
/// family, so the kernel would scan its table twice.
const TCPDIAG_GETSOCK: u16 = 18;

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
    pub const ESTABLISHED: u8 = TCP_ESTABLISHED;
    /// The state of a listener.
    pub const LISTEN: u8 = TCP_LISTEN;

    fn new(header: &InetResponseHeader) -> Self {
        let id = &header.socket_id;
        TcpSocket {
            local: SocketAddr::new(id.source_address.to_canonical(), id.source_port),
            remote: SocketAddr::new(id.destination_address.to_canonical(), id.destination_port),
            state: header.state,
            send_queue: header.send_queue,
            user: header.uid,
            inode: header.inode.into(),
        }
    }
}

/// The selected TCP sockets of this network namespace, in any state. That can take milliseconds.
///
/// # Errors
/// The kernel does not list them. The caller must not conclude that there are no sockets.
pub fn tcp_sockets(is_selected: impl Fn(&TcpSocket) -> bool) -> io::Result<Vec<TcpSocket>> {
    let listed =
        SocketDiag::open().and_then(|mut kernel| kernel.list(&StateFlags::all(), &is_selected));
    listed.map_err(|error| {
        let advice = "allow AF_NETLINK, and load the kernel module tcp_diag";
        io::Error::new(
            error.kind(),
            format!("cannot list the TCP sockets: {error}; {advice}"),
        )
    })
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
        self.list(&StateFlags::LISTEN, &|_| true)
    }

    /// The listener that would get a connection to this address. That is cheaper than a list, for
    /// which the kernel scans its whole table.
    ///
    /// # Errors
    /// There is none, or it is bound to a device.
    pub fn listener_at(&mut self, address: SocketAddr) -> io::Result<TcpSocket> {
        send(&self.socket, &lookup(address), SendFlags::empty())?;
        let (length, _) = recv(&self.socket, &mut self.buffer[..], RecvFlags::empty())?;
        let mut listener = None;
        parse_datagram(&self.buffer[..length], |socket| listener = Some(socket))?;
        listener.ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn list(
        &mut self,
        states: &StateFlags,
        is_selected: &dyn Fn(&TcpSocket) -> bool,
    ) -> io::Result<Vec<TcpSocket>> {
        let mut sockets = Vec::new();
        send(&self.socket, &dump(states), SendFlags::empty())?;
        let mut is_done = false;
        while !is_done {
            let (length, _) = recv(&self.socket, &mut self.buffer[..], RecvFlags::empty())?;
            is_done = parse_datagram(&self.buffer[..length], |socket| {
                if is_selected(&socket) {
                    sockets.push(socket);
                }
            })?;
        }
        Ok(sockets)
    }
}

/// Asks for all TCP sockets in these states.
fn dump(states: &StateFlags) -> Vec<u8> {
    // Zeros select everything.
    request(NLM_F_DUMP, &[0; 52], states)
}

/// Asks for the listener at this address.
fn lookup(address: SocketAddr) -> Vec<u8> {
    let (family, ip) = match address.ip() {
        IpAddr::V4(ip) => (AF_INET, ip.octets().to_vec()),
        IpAddr::V6(ip) => (AF_INET6, ip.octets().to_vec()),
    };
    let mut selector = [0; 52];
    selector[0] = family;
    selector[4..6].copy_from_slice(&address.port().to_be_bytes());
    selector[8..8 + ip.len()].copy_from_slice(&ip);
    // INET_DIAG_NOCOOKIE
    selector[44..].fill(0xff);
    request(0, &selector, &StateFlags::LISTEN)
}

/// A header and a `struct inet_diag_req`. `selector` has its fields before the states.
fn request(flags: u16, selector: &[u8; 52], states: &StateFlags) -> Vec<u8> {
    let states = states.bits().to_ne_bytes();
    let mut bytes = [&[0; 16][..], selector, &states, &[0; 4]].concat();
    let length = bytes.len() as u32;
    let mut message = NetlinkBuffer::new(&mut bytes);
    message.set_length(length);
    message.set_message_type(TCPDIAG_GETSOCK);
    message.set_flags(NLM_F_REQUEST | flags);
    bytes
}

/// Passes the sockets in a datagram to `found`. Returns whether the datagram ends the list.
fn parse_datagram(mut datagram: &[u8], mut found: impl FnMut(TcpSocket)) -> io::Result<bool> {
    let invalid = |error| io::Error::new(io::ErrorKind::InvalidData, error);
    while !datagram.is_empty() {
        let message = NetlinkBuffer::new_checked(datagram).map_err(invalid)?;
        let payload = message.payload();
        match message.message_type() {
            TCPDIAG_GETSOCK => {
                let header = InetResponseHeader::parse(payload).map_err(invalid)?;
                found(TcpSocket::new(&header));
            }
            NLMSG_DONE | NLMSG_ERROR => {
                return match parse_i32(payload.get(..4).unwrap_or_default()).map_err(invalid)? {
                    0 => Ok(true),
                    // A failed dump must not look empty.
                    code => Err(io::Error::from_raw_os_error(-code)),
                };
            }
            _ => {}
        }
        let length = message.length().next_multiple_of(4) as usize;
        datagram = datagram.get(length..).unwrap_or_default();
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_connection_is_listed_with_its_owner_and_its_ipv4_addresses() {
        // A socket of IPv6 also gets the clients of IPv4.
        let listener =
            TcpListener::bind("[::ffff:127.0.0.1]:0").or_else(|_| TcpListener::bind("127.0.0.1:0"));
        let listener = listener.unwrap();
        let server = SocketAddr::from(([127, 0, 0, 1], listener.local_addr().unwrap().port()));
        let stream = TcpStream::connect(server).unwrap();
        let _accepted = listener.accept().unwrap();
        let ends = (server, stream.local_addr().unwrap());
        // Other tests open and close sockets, so one list can lack ours.
        let list = |_| tcp_sockets(|one| (one.local, one.remote) == ends).unwrap();
        let accepted = (0..3).flat_map(list).next().unwrap();
        assert_eq!(
            (accepted.state, accepted.send_queue),
            (TcpSocket::ESTABLISHED, 0)
        );
        assert_eq!(accepted.user, rustix::process::geteuid().as_raw());
        assert_ne!(accepted.inode, 0);
    }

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
    fn a_listener_is_found_at_its_listed_address_until_it_closes() {
        let mut kernel = SocketDiag::open().unwrap();
        let addresses = ["127.0.0.1:0", "0.0.0.0:0", "[::]:0", "[::ffff:127.0.0.1]:0"];
        let listeners = addresses.map(TcpListener::bind);
        // A machine may lack IPv6.
        assert!(listeners[..2].iter().all(Result::is_ok));
        for listener in listeners.into_iter().flatten() {
            let inode = rustix::fs::fstat(&listener).unwrap().st_ino;
            let mut lists = (0..3).flat_map(|_| kernel.listeners().unwrap());
            let listed = lists.find(|one| one.inode == inode).unwrap();
            assert_eq!(kernel.listener_at(listed.local).unwrap().inode, inode);
            drop(listener);
            let found = kernel.listener_at(listed.local);
            assert!(!found.is_ok_and(|found| found.inode == inode));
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
        for datagram in [&message(TCPDIAG_GETSOCK, 0)[..], &[0; 16], &[0; 3]] {
            assert_eq!(parse(datagram), Err(io::ErrorKind::InvalidData));
        }
    }
}
