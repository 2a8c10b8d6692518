//! A TCP connection to a syslog server. The protocol has no confirmations, so the acknowledgments
//! of TCP take their place.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_base::net::{canonical, tcp_sockets};
use hivemind_base::supervisor::Backoff;
use socket2::SockRef;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

/// The server must accept a connection or a batch within this time. Shorter than the timeout of the
/// consumer.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The pauses before looks at the send queue.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(5), Duration::from_millis(250));

pub(super) struct ServerConnection {
    stream: TcpStream,
    /// The local and the remote address.
    addresses: (SocketAddr, SocketAddr),
}

/// What is known about bytes that were written.
pub(super) enum AckStatus {
    /// The machine of the server has them all.
    Acknowledged,
    /// The send queue cannot be read.
    Unknown(io::Error),
}

impl ServerConnection {
    pub(super) async fn open(server: &str) -> io::Result<Self> {
        let stream = timeout(TIMEOUT, hivemind_base::net::connect_to(server)).await??;
        // Otherwise, the kernel goes on with a batch long after it was given up and sent again.
        SockRef::from(&stream).set_tcp_user_timeout(Some(TIMEOUT))?;
        let addresses = (stream.local_addr()?, stream.peer_addr()?);
        Ok(ServerConnection { stream, addresses })
    }

    /// Waits until the server ends the connection. Cancel safe.
    pub(super) async fn closed(&mut self) {
        // Syslog servers send nothing, so any result is the end.
        let _ = self.stream.read_u8().await;
    }

    /// Sends bytes, and waits until the machine of the server has them.
    ///
    /// # Errors
    /// The server may have any part of them. The connection must not be used again.
    pub(super) async fn send(&mut self, bytes: &[u8]) -> io::Result<AckStatus> {
        let send = async {
            self.stream.write_all(bytes).await?;
            let mut pauses = PAUSES;
            loop {
                sleep(pauses.next_delay()).await;
                let (local, remote) = self.addresses;
                match spawn_blocking(move || send_queue(local, remote)).await? {
                    Ok(Some(0)) => return Ok(AckStatus::Acknowledged),
                    Ok(_) => self.stream.take_error()?.map_or(Ok(()), Err)?,
                    Err(error) => return Ok(AckStatus::Unknown(error)),
                }
            }
        };
        timeout(TIMEOUT, send).await?
    }
}

/// The number of bytes that the peer has not acknowledged. `None`: the connection has failed, or
/// the list changed while it was read. The system call for this (`SIOCOUTQ`) needs unsafe code.
fn send_queue(local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u32>> {
    let ends = (canonical(local), canonical(remote));
    let sockets = tcp_sockets(|socket| (socket.local, socket.remote) == ends)?;
    Ok(sockets.first().map(|socket| socket.send_queue))
}
