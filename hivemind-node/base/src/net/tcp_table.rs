//! The kernel's tables of TCP sockets, in `/proc`.

use std::io::{self, BufRead};
use std::net::{IpAddr, SocketAddr};

use crate::net::socket_diag::TcpSocket;

const INODE_COLUMN: usize = 9;

/// A TCP socket of this machine.
#[derive(Clone, Copy, Debug)]
pub struct TcpSocketEntry<'t> {
    /// The socket's own address.
    pub local: SocketAddr,
    /// The address of the peer.
    pub remote: SocketAddr,
    /// The TCP state, as a hexadecimal number.
    pub state: &'t str,
    /// The number of written bytes that the peer has not acknowledged.
    pub send_queue: u32,
    /// The user id of the socket's owner.
    pub user: u32,
}

/// Parses a line of a table. Returns `None` for the header.
pub fn parse_entry(line: &str) -> Option<TcpSocketEntry<'_>> {
    let mut fields = line.split_ascii_whitespace();
    let local = parse_address(fields.nth(1)?)?;
    let remote = parse_address(fields.next()?)?;
    let state = fields.next()?;
    let send_queue = u32::from_str_radix(fields.next()?.split(':').next()?, 16).ok()?;
    let user = fields.nth(2)?.parse().ok()?;
    Some(TcpSocketEntry {
        local,
        remote,
        state,
        send_queue,
        user,
    })
}

/// The selected sockets in the tables, for a kernel without `sock_diag`.
pub(crate) fn read_sockets(
    tables: impl BufRead,
    is_selected: impl Fn(&TcpSocket) -> bool,
) -> io::Result<Vec<TcpSocket>> {
    let mut sockets = Vec::new();
    for line in tables.lines() {
        sockets.extend(parse_socket(&line?).filter(&is_selected));
    }
    Ok(sockets)
}

fn parse_socket(line: &str) -> Option<TcpSocket> {
    let entry = parse_entry(line)?;
    let inode = line.split_ascii_whitespace().nth(INODE_COLUMN)?;
    Some(TcpSocket {
        local: entry.local,
        remote: entry.remote,
        state: u8::from_str_radix(entry.state, 16).ok()?,
        send_queue: entry.send_queue,
        user: entry.user,
        inode: inode.parse().ok()?,
    })
}

/// Parses an address such as `0100007F:1999`: 32-bit words in native byte order, then the port.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;
    let word = |index: usize| {
        Some(
            u32::from_str_radix(ip.get(index * 8..index * 8 + 8)?, 16)
                .ok()?
                .to_ne_bytes(),
        )
    };
    let ip = match ip.len() {
        8 => IpAddr::from(word(0)?),
        32 => {
            let mut bytes = [0; 16];
            for (index, chunk) in bytes.chunks_exact_mut(4).enumerate() {
                chunk.copy_from_slice(&word(index)?);
            }
            IpAddr::from(bytes)
        }
        _ => return None,
    };
    Some(canonical(SocketAddr::new(ip, port)))
}

/// Converts an IPv4-mapped IPv6 address to IPv4.
pub fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}
