//! Sends one HTTP/1.1 request on one connection to another program: a health check, a web-hook, or a probe of a proxy.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use http_body_util::BodyExt as _;
use hyper::body::{Bytes, Incoming};
use hyper::http::request::Builder;
pub use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, ToSocketAddrs, lookup_host};
use tokio::sync::{OnceCell, Semaphore};
use tokio::task::{JoinSet, spawn_blocking};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// How much of the body of an answer is read, in bytes.
const MAX_BODY: usize = 64 << 10;

/// Resolves a name. A lookup needs a thread until the resolver answers, even if its caller has given up. `threads` limits their number.
pub async fn lookup(name: impl ToSocketAddrs + Send + 'static, threads: &'static Semaphore) -> io::Result<Vec<SocketAddr>> {
    let permit = threads.acquire().await;
    // Not supervised: if it fails, so does the lookup.
    let task = tokio::spawn(async move {
        let _permit = permit;
        lookup_host(name).await.map(Vec::from_iter)
    });
    task.await?
}

/// Begins a request with the headers that all have.
pub fn request(method: Method, host: &str, path: &str) -> Builder {
    Request::builder().method(method).uri(path).header("host", host).header("user-agent", "hivemind").header("connection", "close")
}

/// Why a request got no answer.
#[derive(Debug, Error)]
pub enum SendError {
    /// TLS could not be set up. The kind is `NotFound` if the system trusts no certificate authority.
    #[error(transparent)]
    Tls(io::Error),
    /// The connection ended, or the answer is not HTTP.
    #[error(transparent)]
    Http(#[from] hyper::Error),
}

/// Sends requests. It loads the certificate authorities of the system for its first HTTPS request. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct HttpSender {
    accepts_any_certificate: bool,
    max_header_bytes: Option<usize>,
    tls: Arc<OnceCell<Arc<ClientConfig>>>,
}

impl HttpSender {
    /// A sender that does not verify the certificates of servers.
    pub fn accepting_any_certificate() -> Self {
        HttpSender { accepts_any_certificate: true, ..HttpSender::default() }
    }

    /// Refuses answers whose headers have more than `bytes`, which must be at least 8 KiB. The default is about 400 KiB.
    pub fn with_max_header_bytes(self, bytes: usize) -> Self {
        HttpSender { max_header_bytes: Some(bytes), ..self }
    }

    /// Sends a request, and waits for the headers of the answer without a time limit. With `tls_host`, a name or an IP address without
    /// brackets, it uses TLS.
    pub async fn send(&self, stream: TcpStream, tls_host: Option<&str>, request: Request<String>) -> Result<Answer, SendError> {
        Ok(match tls_host {
            Some(host) => self.exchange(self.start_tls(stream, host).await.map_err(SendError::Tls)?, request).await?,
            None => self.exchange(stream, request).await?,
        })
    }

    async fn start_tls(&self, stream: TcpStream, host: &str) -> io::Result<TlsStream<TcpStream>> {
        let accepts_any = self.accepts_any_certificate;
        let config = self.tls.get_or_try_init(|| async { spawn_blocking(move || tls_config(accepts_any)).await? }).await?;
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        TlsConnector::from(Arc::clone(config)).connect(name, stream).await
    }

    async fn exchange(
        &self,
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
        request: Request<String>,
    ) -> hyper::Result<Answer> {
        let mut client = hyper::client::conn::http1::Builder::new();
        if let Some(bytes) = self.max_header_bytes {
            client.max_buf_size(bytes);
        }
        let (mut sender, connection) = client.handshake(TokioIo::new(stream)).await?;
        let mut task = JoinSet::new();
        // Not supervised: if it ends, the request fails.
        task.spawn(connection);
        let response = sender.send_request(request).await?;
        Ok(Answer { status: response.status(), body: response.into_body(), room: MAX_BODY, _connection: task })
    }
}

/// The answer to a request. Dropping it closes the connection.
#[derive(Debug)]
pub struct Answer {
    /// The status code.
    pub status: StatusCode,
    body: Incoming,
    /// How many more bytes of the body may be read.
    room: usize,
    _connection: JoinSet<hyper::Result<()>>,
}

impl Answer {
    /// Whether the first 64 KiB of the body contain `expected`, which must not be empty.
    pub async fn contains(mut self, expected: &[u8]) -> hyper::Result<bool> {
        let mut body = Vec::new();
        while let Some(data) = self.next_data().await? {
            // Text that begins in the last frame may end in this one.
            let start = body.len().saturating_sub(expected.len());
            body.extend_from_slice(&data);
            if body[start..].windows(expected.len()).any(|part| part == expected) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads the first 64 KiB of the body, so that the server does not see a broken connection.
    pub async fn skip_body(mut self) {
        while let Ok(Some(_)) = self.next_data().await {}
    }

    async fn next_data(&mut self) -> hyper::Result<Option<Bytes>> {
        let frame = if self.room == 0 { None } else { self.body.frame().await.transpose()? };
        Ok(frame.map(|frame| {
            let mut data = frame.into_data().unwrap_or_default();
            data.truncate(self.room);
            self.room -= data.len();
            data
        }))
    }
}

fn tls_config(accepts_any_certificate: bool) -> io::Result<Arc<ClientConfig>> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider)).with_safe_default_protocol_versions();
    let builder = builder.map_err(io::Error::other)?;
    let config = if accepts_any_certificate {
        builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate(provider)))
    } else {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        if roots.is_empty() {
            let message = "this system has no trusted certificates; install the package ca-certificates";
            return Err(io::Error::new(io::ErrorKind::NotFound, message));
        }
        builder.with_root_certificates(roots)
    };
    Ok(Arc::new(config.with_no_client_auth()))
}

/// Accepts any certificate whose key the server has.
#[derive(Debug)]
struct AnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.0.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.0.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}
