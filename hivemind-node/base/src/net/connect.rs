//! Opens TCP connections to other programs: health checks, webhooks, syslog servers, and the API
//! of a node.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, ToSocketAddrs, lookup_host};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::net::local_address::is_address_unavailable;

/// The next address is tried after this time, while the attempts for the earlier ones go on (RFC
/// 8305, section 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// An idle connection probes its peer after 15 s, and ends after three probes without a response.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(15))
    .with_interval(Duration::from_secs(5))
    .with_retries(3);

/// The name lookups of [`connect_to`] that may run at the same time.
static LOOKUPS: Semaphore = Semaphore::const_new(32);

/// Resolves a name. A lookup needs a thread until the resolver answers, even if its caller has
/// given up. `threads` limits their number.
pub async fn lookup(
    name: impl ToSocketAddrs + Send + 'static,
    threads: &'static Semaphore,
) -> io::Result<Vec<SocketAddr>> {
    let permit = threads.acquire().await;
    // Not supervised: if it fails, so does the lookup.
    let task = tokio::spawn(async move {
        let _permit = permit;
        lookup_host(name).await.map(Vec::from_iter)
    });
    task.await?
}

/// Like [`connect`], for all addresses of `HOST:PORT`.
pub async fn connect_to(server: &str) -> io::Result<TcpStream> {
    match server.parse() {
        Ok(address) => connect(&[address]).await,
        Err(_) => connect(&lookup(server.to_owned(), &LOOKUPS).await?).await,
    }
}

/// Connects to the first of these addresses that responds, without a time limit. The connection
/// notices if its peer vanishes.
pub async fn connect(addresses: &[SocketAddr]) -> io::Result<TcpStream> {
    let mut untried = alternating(addresses).into_iter();
    let mut attempts = JoinSet::new();
    let mut last_error: Option<io::Error> = None;
    loop {
        if let Some(address) = untried.next() {
            // Not supervised: a failure is the result of the attempt.
            attempts.spawn(TcpStream::connect(address));
        }
        tokio::select! {
            ended = attempts.join_next() => match ended.transpose()? {
                Some(Ok(stream)) => {
                    stream.set_nodelay(true)?;
                    SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE)?;
                    return Ok(stream);
                }
                Some(Err(error)) => {
                    // Without IPv6, the error for `::1` must not hide why `127.0.0.1` has failed.
                    if last_error.is_none() || !is_address_unavailable(&error) {
                        last_error = Some(error);
                    }
                }
                None => return Err(last_error.unwrap_or_else(|| io::Error::new(io::ErrorKind::NotFound, "the name has no address"))),
            },
            () = sleep(ATTEMPT_DELAY), if untried.len() > 0 => {}
        }
    }
}

/// The addresses with IPv4 and IPv6 in turns, because often a whole family does not work.
fn alternating(addresses: &[SocketAddr]) -> Vec<SocketAddr> {
    let turn = |(position, address): (usize, &SocketAddr)| {
        (
            addresses[..position]
                .iter()
                .filter(|earlier| earlier.is_ipv4() == address.is_ipv4())
                .count(),
            position,
        )
    };
    let mut turns: Vec<_> = addresses.iter().enumerate().map(turn).collect();
    turns.sort_unstable();
    turns
        .into_iter()
        .map(|(_, position)| addresses[position])
        .collect()
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};
    use tokio::time::timeout;

    use super::*;

    #[test]
    fn the_families_take_turns() {
        let [a, b, c, d] =
            ["[::1]:1", "[::1]:2", "127.0.0.1:3", "127.0.0.1:4"].map(|text| text.parse().unwrap());
        assert_eq!(alternating(&[a, b, c, d]), [a, c, b, d]);
    }

    #[tokio::test]
    async fn neither_a_silent_nor_a_closed_address_hides_one_that_works() {
        let bound = || {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            (socket.local_addr().unwrap(), socket)
        };
        // The kernel drops the packets for a listener whose queue is full.
        let (silent, socket) = bound();
        let (closed, _reserved) = bound();
        let _listener = socket.listen(0).unwrap();
        let _queued = TcpStream::connect(silent).await.unwrap();
        let open = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = [silent, closed, open.local_addr().unwrap()];
        let stream = timeout(Duration::from_secs(60), connect(&addresses))
            .await
            .unwrap()
            .unwrap();
        assert_eq!(stream.peer_addr().unwrap(), addresses[2]);
        assert!(SockRef::from(&stream).keepalive().unwrap());
        assert_eq!(
            connect(&[closed]).await.unwrap_err().kind(),
            io::ErrorKind::ConnectionRefused
        );
        assert_eq!(
            connect(&[]).await.unwrap_err().kind(),
            io::ErrorKind::NotFound
        );
    }
}
