//! Starts TLS and HTTP/1.1 on a connection. All outgoing requests use this, so that hyper's client
//! is compiled once, instead of for each kind of stream and body in each crate.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use http_body_util::BodyExt as _;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::body::{Body, Bytes};
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;
use tokio_rustls::TlsConnector;

/// A TCP connection with or without TLS, a Unix socket, or a tunnel.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// The body of any request. See [`request_body`].
pub type RequestBody = UnsyncBoxBody<Bytes, io::Error>;

/// Sends requests over one connection, one after another.
pub type RequestSender = SendRequest<RequestBody>;

type Handshake = Pin<Box<dyn Future<Output = hyper::Result<(RequestSender, AbortHandle)>> + Send>>;

/// Converts a body for a [`RequestSender`].
pub fn request_body<B>(body: B) -> RequestBody
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    body.map_err(io::Error::other).boxed_unsync()
}

/// Starts TLS, without a time limit. The certificate must be valid for `server_name`.
pub async fn start_tls(
    stream: TcpStream,
    config: Arc<ClientConfig>,
    server_name: ServerName<'static>,
) -> io::Result<Box<dyn ByteStream>> {
    let stream = TlsConnector::from(config).connect(server_name, stream);
    Ok(Box::new(stream.await?))
}

/// Starts HTTP. The connection closes when the sender and the last response are dropped, or at once
/// through the handle.
///
/// `max_header_bytes` limits the headers of a response, and must be at least 8 KiB. The default is
/// about 400 KiB.
#[inline(never)]
pub fn start_http(stream: Box<dyn ByteStream>, max_header_bytes: Option<usize>) -> Handshake {
    Box::pin(handshake(stream, max_header_bytes))
}

async fn handshake(
    stream: Box<dyn ByteStream>,
    max_header_bytes: Option<usize>,
) -> hyper::Result<(RequestSender, AbortHandle)> {
    let mut client = Builder::new();
    if let Some(bytes) = max_header_bytes {
        client.max_buf_size(bytes);
    }
    let (sender, connection) = client.handshake(TokioIo::new(stream)).await?;
    // Not supervised: it ends with the connection, and the request reports its error.
    let driver = tokio::spawn(connection);
    Ok((sender, driver.abort_handle()))
}
