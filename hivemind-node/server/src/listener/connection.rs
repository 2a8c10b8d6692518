//! Serves HTTP/1.1 on one connection: optional TLS handshake, header limits and timeouts.

use std::net::SocketAddr;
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
use tokio_rustls::TlsAcceptor;

use super::self_wake;
use super::watched_stream::WatchedStream;
use crate::client_addr::{ClientAddr, UnixPeer};
use crate::limits::header_limits::{PARSER_MARGIN, PARSER_MARGIN_BYTES};
use crate::pipeline::{IDLE_TIMEOUT, RequestPipeline};
use crate::state::ShutdownSignal;
use crate::state::counters::ConnectionRejection;
use crate::tls::begins_handshake;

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
    /// A connection to a listener with TLS.
    Tls(TcpStream, SocketAddr, TlsAcceptor),
    /// A connection to a listener with plain HTTP.
    Plain(TcpStream, ClientAddr),
    Unix(UnixStream),
    /// A tunnel of another member.
    Member(Box<Tunnel>),
}

impl Connection {
    /// Serves the connection until it is closed or the server stops.
    pub(crate) async fn serve(self, pipeline: RequestPipeline, mut shutdown: ShutdownSignal) {
        let _count = match &self {
            Connection::Member(tunnel) => Some(Arc::clone(&tunnel.count)),
            _ => None,
        };
        let opened = tokio::select! {
            opened = self.open(pipeline) => opened,
            () = shutdown.stopped() => None,
        };
        if let Some(opened) = opened {
            serve_http(opened, shutdown).await;
        }
    }

    async fn open(self, pipeline: RequestPipeline) -> Option<HttpConnection> {
        match self {
            Connection::Tls(stream, client, acceptor) => {
                configure(&stream);
                Box::pin(open_tls(stream, client, acceptor, pipeline)).await
            }
            Connection::Plain(stream, client) => {
                configure(&stream);
                Some(HttpConnection::plain(stream, client, pipeline))
            }
            Connection::Member(tunnel) => {
                let client = ClientAddr::Member(tunnel.peer);
                Some(HttpConnection::plain(tunnel.stream, client, pipeline))
            }
            Connection::Unix(stream) => open_socket(stream, pipeline),
        }
    }
}

/// A connection that is ready for its first request.
struct HttpConnection {
    stream: Box<dyn Stream>,
    client: ClientAddr,
    pipeline: RequestPipeline,
}

impl HttpConnection {
    fn plain(stream: impl Stream + 'static, client: ClientAddr, pipeline: RequestPipeline) -> Self {
        HttpConnection {
            stream: Box::new(watch(stream, &pipeline)),
            client,
            pipeline,
        }
    }
}

fn watch<S>(stream: S, pipeline: &RequestPipeline) -> WatchedStream<S> {
    let write_timeout = pipeline.app().settings.limits.write_timeout;
    WatchedStream::new(stream, write_timeout, Arc::clone(pipeline.connection()))
}

/// Opens a connection to a listener with TLS, on which some clients may use plain HTTP.
async fn open_tls(
    stream: TcpStream,
    address: SocketAddr,
    acceptor: TlsAcceptor,
    pipeline: RequestPipeline,
) -> Option<HttpConnection> {
    let app = Arc::clone(pipeline.app());
    let limits = app.settings.limits;
    let client = ClientAddr::Tcp(address);
    let negotiation = async {
        let failed = |error| {
            tracing::debug!(%client, %error, "a TLS handshake failed");
            ConnectionRejection::Tls
        };
        if !begins_handshake(&stream).await.map_err(failed)? {
            let local = stream.local_addr().map_err(failed)?;
            if let Some(client) = pipeline.plain_client(address, local) {
                return Ok(HttpConnection::plain(stream, client, pipeline));
            }
            app.counters.count_rejection(ConnectionRejection::Plaintext);
            return Ok(HttpConnection::plain(
                stream,
                client,
                pipeline.reject_plaintext(),
            ));
        }
        // A handshake costs more than a request. But the default limit cannot apply to it, because
        // a client shows its credential only afterwards.
        if limits.has_rate_limit() && app.check_rate(client).is_err() {
            return Err(ConnectionRejection::TooMany);
        }
        let handshake = acceptor.accept(watch(stream, &pipeline));
        Ok(HttpConnection {
            stream: Box::new(handshake.await.map_err(failed)?),
            client,
            pipeline,
        })
    };
    timeout(limits.first_request_timeout(), negotiation)
        .await
        .unwrap_or(Err(ConnectionRejection::Timeout))
        .inspect_err(|rejection| app.counters.count_rejection(*rejection))
        .ok()
}

fn open_socket(stream: UnixStream, pipeline: RequestPipeline) -> Option<HttpConnection> {
    // The log names the user of each change, so a connection without peer credentials is not
    // served.
    match stream.peer_cred() {
        Ok(credentials) => {
            let peer = UnixPeer {
                uid: credentials.uid(),
                pid: credentials.pid(),
            };
            Some(HttpConnection::plain(
                stream,
                ClientAddr::Unix(peer),
                pipeline,
            ))
        }
        Err(error) => {
            tracing::warn!(%error, "closed a connection to the Unix socket: the kernel does not report its user");
            None
        }
    }
}

/// A TCP, TLS or Unix stream. As a trait object, it lets the compiler generate hyper's server only
/// once.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

async fn serve_http(opened: HttpConnection, mut shutdown: ShutdownSignal) {
    let HttpConnection {
        mut stream,
        client,
        pipeline,
    } = opened;
    let limits = pipeline.app().settings.limits;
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
        sleep(limits.first_request_timeout()).await;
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
