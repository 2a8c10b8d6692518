//! Sends HTTP/1.1 requests to another program: a health check, a webhook, or a probe of a proxy.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::body::{Bytes, Incoming};
use hyper::http::request::Builder;
pub use hyper::{HeaderMap, Method, Request, StatusCode, header};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio::task::{AbortHandle, JoinSet, spawn_blocking};
use tokio::time::sleep;

use crate::net::connector::{self, ByteStream, RequestSender, request_body};
use crate::net::tls;

/// How much of the body of a response is read, in bytes.
const MAX_BODY: usize = 64 << 10;

/// Begins a request with the headers that all have.
pub fn request(method: Method, host: &str, path: &str) -> Builder {
    Request::builder()
        .method(method)
        .uri(path)
        .header("host", host)
        .header("user-agent", "hivemind")
}

/// Why a request got no response.
#[derive(Debug, Error)]
pub enum SendError {
    /// TLS could not be set up. The kind is `NotFound` if the system does not trust the
    /// certificate.
    #[error(transparent)]
    Tls(io::Error),
    /// The connection ended, or the response is not HTTP.
    #[error(transparent)]
    Http(#[from] hyper::Error),
}

/// Opens connections. It loads the certificate authorities of the system for its first HTTPS
/// request. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct HttpSender {
    accepts_any_certificate: bool,
    max_header_bytes: Option<usize>,
    tls: Arc<OnceCell<Arc<ClientConfig>>>,
}

impl HttpSender {
    /// A sender that does not verify the certificates of servers.
    pub fn accepting_any_certificate() -> Self {
        HttpSender {
            accepts_any_certificate: true,
            ..HttpSender::default()
        }
    }

    /// A sender that trusts only the certificates in a PEM text.
    ///
    /// # Errors
    /// The text has no certificate.
    pub fn trusting(pem: &str) -> io::Result<Self> {
        Ok(HttpSender {
            tls: Arc::new(tls::config_trusting(pem)?.into()),
            ..HttpSender::default()
        })
    }

    /// Refuses responses whose headers have more than `bytes`, which must be at least 8 KiB. The
    /// default is about 400 KiB.
    pub fn with_max_header_bytes(self, bytes: usize) -> Self {
        HttpSender {
            max_header_bytes: Some(bytes),
            ..self
        }
    }

    /// Prepares a connection for requests. With `tls_host`, a name or an IP address without
    /// brackets, it uses TLS.
    pub async fn open(
        &self,
        stream: TcpStream,
        tls_host: Option<&str>,
    ) -> Result<Connection, SendError> {
        let stream: Box<dyn ByteStream> = match tls_host {
            Some(host) => self
                .start_tls(stream, host, None)
                .await
                .map_err(SendError::Tls)?,
            None => Box::new(stream),
        };
        self.open_over(stream).await
    }

    /// Prepares any byte stream for requests.
    pub async fn open_over(&self, stream: Box<dyn ByteStream>) -> Result<Connection, SendError> {
        let (sender, driver) = connector::start_http(stream, self.max_header_bytes).await?;
        Ok(Connection {
            sender,
            driver,
            idle_timer: JoinSet::new(),
        })
    }

    /// `protocol` is the one that the handshake offers (ALPN).
    pub(crate) async fn start_tls(
        &self,
        stream: TcpStream,
        host: &str,
        protocol: Option<&[u8]>,
    ) -> io::Result<Box<dyn ByteStream>> {
        let accepts_any = self.accepts_any_certificate;
        let config = self
            .tls
            .get_or_try_init(|| async {
                spawn_blocking(move || tls::client_config(accepts_any)).await?
            })
            .await?;
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut config = Arc::clone(config);
        if let Some(protocol) = protocol {
            Arc::make_mut(&mut config).alpn_protocols = vec![protocol.to_vec()];
        }
        connector::start_tls(stream, config, name)
            .await
            .map_err(tls::describe)
    }
}

/// An open connection. Dropping it closes it.
#[derive(Debug)]
pub struct Connection {
    sender: RequestSender,
    /// The task that reads and writes.
    driver: AbortHandle,
    idle_timer: JoinSet<()>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

impl Connection {
    /// Sends a request, and waits for the headers of the response without a time limit.
    pub async fn send(&mut self, request: Request<String>) -> Result<Answer, SendError> {
        self.idle_timer = JoinSet::new();
        let request = request.map(request_body);
        self.sender.ready().await?;
        let (head, body) = self.sender.send_request(request).await?.into_parts();
        Ok(Answer {
            status: head.status,
            headers: head.headers,
            body,
            remaining_bytes: MAX_BODY,
        })
    }

    /// The first `limit` bytes of the response to a request.
    ///
    /// # Errors
    /// The connection fails, or the status is not a success.
    pub async fn fetch(&mut self, request: Request<String>, limit: usize) -> io::Result<Vec<u8>> {
        let response = self.send(request).await.map_err(io::Error::other)?;
        if !response.status.is_success() {
            return Err(io::Error::other(format!("HTTP status {}", response.status)));
        }
        response.read_body(limit).await.map_err(io::Error::other)
    }

    /// Closes the connection if no request follows within `time`. `permit` is dropped then, or with
    /// the request.
    pub fn close_if_idle(&mut self, time: Duration, permit: impl Send + 'static) {
        let driver = self.driver.clone();
        // Not supervised: it only waits.
        self.idle_timer.spawn(async move {
            sleep(time).await;
            driver.abort();
            drop(permit);
        });
    }
}

/// The response to a request. Its body can be read while the connection is open.
#[derive(Debug)]
pub struct Answer {
    /// The status code.
    pub status: StatusCode,
    /// The header fields as the server sent them.
    pub headers: HeaderMap,
    body: Incoming,
    /// How many more bytes of the body may be read.
    remaining_bytes: usize,
}

impl Answer {
    /// Whether the first 64 KiB of the body contain `expected`, which must not be empty.
    pub async fn contains(mut self, expected: &[u8]) -> hyper::Result<bool> {
        let mut body = Vec::new();
        while let Some(data) = self.next_data().await? {
            // Text that begins in the last frame may end in this one.
            let start = body.len().saturating_sub(expected.len());
            body.extend_from_slice(&data);
            if body[start..]
                .windows(expected.len())
                .any(|part| part == expected)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads the first 64 KiB of the body, so that the connection can be used again.
    pub async fn skip_body(mut self) {
        while let Ok(Some(_)) = self.next_data().await {}
    }

    /// The first `limit` bytes of the body.
    pub async fn read_body(mut self, limit: usize) -> hyper::Result<Vec<u8>> {
        self.remaining_bytes = limit;
        let mut body = Vec::new();
        while let Some(data) = self.next_data().await? {
            body.extend_from_slice(&data);
        }
        Ok(body)
    }

    async fn next_data(&mut self) -> hyper::Result<Option<Bytes>> {
        let frame = if self.remaining_bytes == 0 {
            None
        } else {
            self.body.frame().await.transpose()?
        };
        Ok(frame.map(|frame| {
            let mut data = frame.into_data().unwrap_or_default();
            data.truncate(self.remaining_bytes);
            self.remaining_bytes -= data.len();
            data
        }))
    }
}
