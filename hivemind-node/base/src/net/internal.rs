//! What only other crates of hivemind need. It is not offered to applications, and may change with
//! any version.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};

#[cfg(feature = "http")]
use tokio::io::{AsyncRead, AsyncWrite};

#[cfg(feature = "http")]
use crate::net::http::{Answer, Connection, HttpSender, Request};
pub use crate::net::ipv4_fallback::{has_ipv6_loopback, is_redundant_fallback, with_ipv4_fallback};
pub use crate::net::ipv6_table::{AddressState, Ipv6Table};
pub use crate::net::socket_diag::{SocketDiag, TcpSocket};
use crate::net::tcp_table::read_sockets;

/// The host name of this machine. It is also available without `/proc/sys`.
pub fn host_name() -> String {
    rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .into_owned()
}

/// The selected TCP sockets of this network namespace. That can take milliseconds.
///
/// # Errors
/// Neither `sock_diag` nor `/proc` is available. The caller must not conclude that there are no
/// sockets.
pub fn tcp_sockets(is_selected: impl Fn(&TcpSocket) -> bool) -> io::Result<Vec<TcpSocket>> {
    SocketDiag::open()
        .and_then(|mut kernel| kernel.sockets(&is_selected))
        .or_else(|_| read_sockets(open_tcp_tables()?, &is_selected))
}

/// Opens the kernel's tables of TCP sockets as one text, whose lines
/// [`parse_entry`](crate::net::tcp_table::parse_entry) parses.
///
/// # Errors
/// A table cannot be opened. The caller must not conclude that there are no sockets.
pub fn open_tcp_tables() -> io::Result<impl BufRead> {
    let open = |path: &str| {
        File::open(path)
            .map_err(|error| io::Error::new(error.kind(), format!("cannot read {path}: {error}")))
    };
    // With `ProcSubset=pid`, a service does not see `/proc/net`.
    let ipv4 = open("/proc/self/net/tcp")?;
    let ipv6: Box<dyn Read> = match open("/proc/self/net/tcp6") {
        Ok(table) => Box::new(table),
        // A kernel without IPv6 has neither this table nor such sockets.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Box::new(io::empty()),
        Err(error) => return Err(error),
    };
    Ok(BufReader::new(ipv4.chain(ipv6)))
}

/// Prepares any byte stream for HTTP requests.
#[cfg(feature = "http")]
pub async fn http_over(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
) -> io::Result<Connection> {
    HttpSender::default()
        .start_http(Box::new(stream))
        .await
        .map_err(io::Error::other)
}

/// The first `limit` bytes of the response to a request.
///
/// # Errors
/// The connection fails, or the status is not a success.
#[cfg(feature = "http")]
pub async fn fetch(
    connection: &mut Connection,
    request: Request<String>,
    limit: usize,
) -> io::Result<Vec<u8>> {
    let response = connection.send(request).await.map_err(io::Error::other)?;
    if !response.status.is_success() {
        return Err(io::Error::other(format!("HTTP status {}", response.status)));
    }
    response.read_body(limit).await.map_err(io::Error::other)
}

/// The first `limit` bytes of the body of a response.
///
/// # Errors
/// The connection fails.
#[cfg(feature = "http")]
pub async fn read_body(response: Answer, limit: usize) -> io::Result<Vec<u8>> {
    response.read_body(limit).await.map_err(io::Error::other)
}

/// A sender that trusts only the certificates in a PEM text.
///
/// # Errors
/// The text has no certificate.
#[cfg(feature = "http")]
pub fn sender_trusting(pem: &str) -> io::Result<HttpSender> {
    HttpSender::trusting(pem)
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn sock_diag_and_proc_list_the_same_sockets() {
        // A socket of IPv6 also gets the clients of IPv4.
        let listener = TcpListener::bind("[::]:0").or_else(|_| TcpListener::bind("0.0.0.0:0"));
        let listener = listener.unwrap();
        let port = listener.local_addr().unwrap().port();
        let _client = TcpStream::connect(("127.0.0.1", port)).unwrap();
        let (_accepted, client) = listener.accept().unwrap();
        let is_ours = |socket: &TcpSocket| {
            let ports = [socket.local.port(), socket.remote.port()];
            [[port, 0], [port, client.port()], [client.port(), port]].contains(&ports)
        };
        let comparable = |mut sockets: Vec<TcpSocket>| {
            sockets.sort_by_key(|socket| socket.inode);
            sockets.dedup();
            let fields = |one: TcpSocket| (one.local, one.remote, one.state, one.user, one.inode);
            sockets.into_iter().map(fields).collect::<Vec<_>>()
        };
        let mut kernel = SocketDiag::open().unwrap();
        // Other tests open and close sockets, so one list can lack some of ours.
        let mut listed = Vec::new();
        let mut in_proc = Vec::new();
        for _ in 0..3 {
            listed.extend(kernel.sockets(is_ours).unwrap());
            in_proc.extend(read_sockets(open_tcp_tables().unwrap(), is_ours).unwrap());
        }
        assert_eq!(comparable(listed.clone()).len(), 3);
        assert_eq!(comparable(listed), comparable(in_proc));
    }
}
