//! Sends queries to a DNS server.
//!
//! The caller chooses the transport, and there is no fallback from one to the other.
//! `hivemind explain` must see what applications get, so it uses UDP. The import compares whole
//! sets of records, and a response over UDP has only some of them, so it uses TCP.

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use domain::base::{Message, MessageBuilder, Name, Rtype};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use crate::connection::client::random_id;

/// A datagram can get lost.
const UDP_ATTEMPTS: u32 = 3;

pub(crate) type QueryError = Box<dyn Error + Send + Sync>;

/// A client of one DNS server.
pub(crate) struct DnsClient {
    transport: Transport,
    /// Over UDP, the time for all attempts of a query together. Over TCP, the time for each.
    timeout: Duration,
}

enum Transport {
    Udp(SocketAddr),
    Tcp {
        /// `HOST:PORT`.
        address: String,
        /// The connection of the previous query.
        connection: Option<TcpStream>,
    },
}

impl DnsClient {
    /// A client that asks for recursion, as the resolver of an application does.
    pub(crate) fn udp(server: SocketAddr, timeout: Duration) -> Self {
        DnsClient {
            transport: Transport::Udp(server),
            timeout,
        }
    }

    /// A client that does not ask for recursion, and reuses its connection.
    pub(crate) fn tcp(address: String, timeout: Duration) -> Self {
        DnsClient {
            transport: Transport::Tcp {
                address,
                connection: None,
            },
            timeout,
        }
    }

    /// Returns the server's response, whatever its response code is.
    pub(crate) async fn query(
        &mut self,
        name: &str,
        rtype: Rtype,
    ) -> Result<Message<Vec<u8>>, QueryError> {
        let mut query = MessageBuilder::new_vec().question();
        query.push((Name::vec_from_str(name)?, rtype))?;
        match &mut self.transport {
            Transport::Udp(server) => {
                query.header_mut().set_id(random_id() as u16);
                query.header_mut().set_rd(true);
                exchange_udp(*server, &query.into_message(), self.timeout).await
            }
            Transport::Tcp {
                address,
                connection,
            } => {
                let query = query.finish();
                let mut response =
                    timeout(self.timeout, exchange_tcp(address, connection, &query)).await?;
                // A server closes a connection after some queries.
                if response.is_err() {
                    response =
                        timeout(self.timeout, exchange_tcp(address, connection, &query)).await?;
                }
                Ok(Message::from_octets(response?)?)
            }
        }
    }
}

async fn exchange_udp(
    server: SocketAddr,
    query: &Message<Vec<u8>>,
    limit: Duration,
) -> Result<Message<Vec<u8>>, QueryError> {
    let any: SocketAddr = if server.is_ipv4() {
        ([0; 4], 0).into()
    } else {
        ([0; 8], 0).into()
    };
    let socket = UdpSocket::bind(any).await?;
    socket.connect(server).await?;
    for _ in 0..UDP_ATTEMPTS {
        socket.send(query.as_slice()).await?;
        let mut bytes = vec![0; 4096];
        let Ok(length) = timeout(limit / UDP_ATTEMPTS, socket.recv(&mut bytes)).await else {
            continue;
        };
        bytes.truncate(length?);
        let response = Message::from_octets(bytes)
            .ok()
            .filter(|response| response.header().id() == query.header().id());
        return Ok(response.ok_or("its answer does not belong to the query")?);
    }
    Err(format!("no answer within {} s", limit.as_secs()).into())
}

/// Leaves `connection` empty after an error, so that the next attempt connects again.
async fn exchange_tcp(
    address: &str,
    connection: &mut Option<TcpStream>,
    query: &[u8],
) -> io::Result<Vec<u8>> {
    let mut stream = match connection.take() {
        Some(stream) => stream,
        None => hivemind_base::net::connect_to(address).await?,
    };
    let length = u16::try_from(query.len()).expect("a name has at most 255 bytes");
    stream
        .write_all(&[&length.to_be_bytes(), query].concat())
        .await?;
    let mut response = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut response).await?;
    *connection = Some(stream);
    Ok(response)
}
