//! Serves HTTP/1.1 on one connection: optional TLS handshake, header limits and timeouts.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hivemind_runtime::Tunnel;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::{sleep, timeout};

use super::self_wake;
use super::write_timeout::WriteTimeout;
use crate::client_addr::{ClientAddr, UnixPeer};
use crate::limits::header_limits::{PARSER_MARGIN, PARSER_MARGIN_BYTES};
use crate::pipeline::{IDLE_TIMEOUT, RequestPipeline};
use crate::state::ShutdownSignal;
use crate::state::counters::ConnectionRejection;
use crate::tls::{Negotiated, TlsHandshakeError, TlsHandshaker, begins_handshake};

/// The bytes that the kernel keeps for a client that does not read. By default, it would keep
/// megabytes for each connection.
const MAX_UNSENT_BYTES: u32 = 128 << 10;
/// After the last response, the longest pause in what a client still sends, and the longest time
/// for all of it.
const LINGER: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(30));

/// Sets the options of a socket. It also works without them.
fn configure(stream: &TcpStream) {
    // Responses are written at once, so Nagle's algorithm would only delay them.
    let _ = stream.set_nodelay(true);
    let _ = SockRef::from(stream).set_tcp_notsent_lowat(MAX_UNSENT_BYTES);
}

/// An accepted connection.
pub(crate) enum Connection {
    Tcp(TcpStream, SocketAddr, Option<TlsHandshaker>),
    /// A connection to one of the addresses for plain HTTP.
    Plaintext(TcpStream, SocketAddr),
    Unix(UnixStream),
    /// A tunnel of another member.
    Member(Box<Tunnel>),
}

impl Connection {
    /// The client's IP address. `None` for the Unix socket.
    pub(crate) fn client_ip(&self) -> Option<IpAddr> {
        match self {
            Connection::Tcp(_, client, _) | Connection::Plaintext(_, client) => Some(client.ip()),
            Connection::Member(tunnel) => Some(tunnel.peer.ip()),
            Connection::Unix(_) => None,
        }
    }

    /// Serves the connection until it is closed or the server stops.
    pub(crate) async fn serve(self, pipeline: RequestPipeline, shutdown: ShutdownSignal) {
        match self {
            Connection::Tcp(stream, client, tls) => {
                serve_tcp(stream, client, pipeline, tls, shutdown).await
            }
            Connection::Plaintext(stream, client) => {
                configure(&stream);
                serve_http(
                    Box::new(stream),
                    ClientAddr::Plaintext(client),
                    pipeline,
                    shutdown,
                )
                .await;
            }
            Connection::Member(tunnel) => {
                serve_http(
                    Box::new(tunnel.stream),
                    ClientAddr::Member(tunnel.peer),
                    pipeline,
                    shutdown,
                )
                .await
            }
            Connection::Unix(stream) => serve_socket(stream, pipeline, shutdown).await,
        }
    }
}

async fn serve_tcp(
    stream: TcpStream,
    client: SocketAddr,
    pipeline: RequestPipeline,
    tls: Option<TlsHandshaker>,
    mut shutdown: ShutdownSignal,
) {
    configure(&stream);
    let Some(handshaker) = tls else {
        return serve_http(
            Box::new(stream),
            ClientAddr::Tcp(client),
            pipeline,
            shutdown,
        )
        .await;
    };
    if let Some(plain_client) = stream
        .local_addr()
        .ok()
        .and_then(|local| pipeline.plain_client(client, local))
    {
        let is_tls = tokio::select! {
            is_tls = begins_handshake(&stream, pipeline.app().settings.limits.request_timeout) => is_tls,
            () = shutdown.stopped() => return,
        };
        match is_tls {
            Ok(true) => {}
            Ok(false) => {
                return serve_http(Box::new(stream), plain_client, pipeline, shutdown).await;
            }
            Err(error) => {
                tracing::debug!(%client, %error, "a client sent no first byte");
                return;
            }
        }
    }
    let negotiated = tokio::select! {
        negotiated = negotiate(stream, client, &pipeline, &handshaker) => negotiated,
        () = shutdown.stopped() => return,
    };
    match negotiated {
        Ok(Negotiated::Tls(stream)) => {
            serve_http(stream, ClientAddr::Tcp(client), pipeline, shutdown).await
        }
        Ok(Negotiated::Plaintext(stream)) => {
            pipeline
                .app()
                .counters
                .count_rejection(ConnectionRejection::Plaintext);
            serve_http(
                Box::new(stream),
                ClientAddr::Tcp(client),
                pipeline.reject_plaintext(),
                shutdown,
            )
            .await;
        }
        Err(error) => {
            pipeline.app().counters.count_rejection(match &error {
                TlsHandshakeError::Tls(_) => ConnectionRejection::Tls,
                TlsHandshakeError::Timeout => ConnectionRejection::Timeout,
                TlsHandshakeError::TooMany => ConnectionRejection::TooMany,
            });
            tracing::debug!(%client, "{error}");
        }
    }
}

/// Performs the TLS handshake. It counts as a request for the rate limit, because it costs more
/// than one.
async fn negotiate(
    stream: TcpStream,
    client: SocketAddr,
    pipeline: &RequestPipeline,
    handshaker: &TlsHandshaker,
) -> Result<Negotiated, TlsHandshakeError> {
    if pipeline.app().limits_loopback || !ClientAddr::Tcp(client).is_loopback() {
        pipeline
            .app()
            .check_rate(ClientAddr::Tcp(client))
            .map_err(|_| TlsHandshakeError::TooMany)?;
    }
    handshaker.negotiate(stream).await
}

/// Serves a connection of the Unix socket.
async fn serve_socket(stream: UnixStream, pipeline: RequestPipeline, shutdown: ShutdownSignal) {
    // The log names the user of each change, so a connection without peer credentials is not
    // served.
    match stream.peer_cred() {
        Ok(credentials) => {
            let peer = UnixPeer {
                uid: credentials.uid(),
                pid: credentials.pid(),
            };
            serve_http(Box::new(stream), ClientAddr::Unix(peer), pipeline, shutdown).await;
        }
        Err(error) => {
            tracing::warn!(%error, "closed a connection to the Unix socket: the kernel does not report its user")
        }
    }
}

/// A TCP, TLS or Unix stream. As a trait object, it lets the compiler generate hyper's server only
/// once.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

async fn serve_http(
    stream: Box<dyn Stream>,
    client: ClientAddr,
    pipeline: RequestPipeline,
    mut shutdown: ShutdownSignal,
) {
    let limits = pipeline.app().settings.limits;
    let mut stream = WriteTimeout::new(
        stream,
        limits.write_timeout,
        Arc::clone(pipeline.connection()),
    );
    let has_request = AtomicBool::new(false);
    let service = service_fn(|request| {
        has_request.store(true, Ordering::Relaxed);
        pipeline.handle(client, request)
    });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT.max(limits.request_timeout))
        .max_headers(limits.header_count.saturating_mul(PARSER_MARGIN))
        .max_buf_size(limits.header_bytes.saturating_add(PARSER_MARGIN_BYTES));
    let is_silent = async {
        sleep(limits.request_timeout).await;
        !has_request.load(Ordering::Relaxed)
    };
    let mut connection = http.serve_connection(TokioIo::new(&mut stream), service);
    let result = tokio::select! {
        result = self_wake::absorb(&mut connection) => result,
        true = is_silent => return,
        () = shutdown.stopped() => {
            std::pin::Pin::new(&mut connection).graceful_shutdown();
            (&mut connection).await
        }
    };
    drop(connection);
    if let Err(error) = &result {
        tracing::debug!(%client, %error, "an HTTP connection was interrupted");
    }
    if result.is_ok() || result.is_err_and(|error| error.is_parse()) {
        tokio::select! {
            _ = timeout(LINGER.1, discard_rest(&mut stream)) => {}
            () = shutdown.stopped() => {}
        }
    }
}

/// Reads until the client closes too. Unread bytes would reset the connection, and a client that
/// still sends would lose the response.
async fn discard_rest(stream: &mut impl Stream) {
    let mut buffer = vec![0; 16 << 10];
    while let Ok(Ok(1..)) = timeout(LINGER.0, stream.read(&mut buffer)).await {}
}
