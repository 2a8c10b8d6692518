//! The HTTP and HTTPS requests of health checks.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use hivemind_sections::HealthStatus;
use hyper::body::{Body as _, Incoming};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::Semaphore;
use tokio::task::{JoinSet, spawn_blocking};
use tokio_rustls::TlsConnector;

use crate::file::{HttpTarget, Verification};

/// How much of an answer is searched for the expected text, in bytes.
const MAX_BODY: usize = 64 << 10;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Requests the URL of one health check.
#[derive(Default)]
pub(crate) struct HttpProbe {
    /// `None` before the first HTTPS request, and after a failed one: the certificates that the system trusts may have changed.
    tls: Option<TlsConnector>,
}

impl HttpProbe {
    /// Sends one request. The error says why the check fails.
    pub(crate) async fn run(&mut self, target: &HttpTarget) -> Result<(HealthStatus, String), String> {
        let HttpTarget { tls, address, path, body } = target;
        let url = format!("{}://{address}{path}", if tls.is_some() { "https" } else { "http" });
        let stream = connect(address).await?;
        let answer = match tls {
            None => get(stream, address, path, body.as_deref()).await,
            Some(verification) => match self.start_tls(stream, address, *verification).await {
                Ok(stream) => get(stream, address, path, body.as_deref()).await,
                Err(error) => {
                    self.tls = None;
                    Err(error)
                }
            },
        };
        match answer.map_err(|error| format!("no valid answer from {url}: {error}"))? {
            (StatusCode::TOO_MANY_REQUESTS, _) => Ok((HealthStatus::Warning, format!("{url} answers 429 Too Many Requests"))),
            (status, _) if !status.is_success() && !status.is_redirection() => Err(format!("{url} answers {status}")),
            (_, false) => Err(format!("the answer of {url} does not contain `{}`", body.as_deref().unwrap_or_default())),
            (_, true) => Ok((HealthStatus::Passing, String::new())),
        }
    }

    async fn start_tls(
        &mut self,
        stream: TcpStream,
        address: &str,
        verification: Verification,
    ) -> Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static, BoxError> {
        let connector = match &mut self.tls {
            Some(connector) => connector,
            None => self.tls.insert(spawn_blocking(move || tls_connector(verification)).await??),
        };
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned())?;
        Ok(connector.connect(name, stream).await?)
    }
}

/// Lookups that may run at the same time. Each needs a thread until the resolver answers, even if its check has given up.
static LOOKUPS: Semaphore = Semaphore::const_new(16);

/// Opens a TCP connection to `host:port`.
pub(crate) async fn connect(address: &str) -> Result<TcpStream, String> {
    let stream = match address.parse::<SocketAddr>() {
        Ok(address) => TcpStream::connect(address).await,
        Err(_) => {
            let name = address.to_owned();
            let lookup = async move {
                let _permit = LOOKUPS.acquire().await;
                lookup_host(name).await.map(Vec::from_iter)
            };
            // Not supervised: if it fails, so does the check.
            match tokio::spawn(lookup).await {
                Ok(Ok(addresses)) => TcpStream::connect(&addresses[..]).await,
                Ok(Err(error)) => Err(error),
                Err(error) => Err(error.into()),
            }
        }
    };
    stream.map_err(|error| format!("cannot connect to {address}: {error}"))
}

/// Sends a GET request. Returns the status of the answer, and whether its body contains `expected`.
async fn get(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    host: &str,
    path: &str,
    expected: Option<&str>,
) -> Result<(StatusCode, bool), BoxError> {
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let mut task = JoinSet::new();
    // Not supervised: if it ends, the check fails.
    task.spawn(connection);
    let request = Request::get(path).header("host", host).header("user-agent", "hivemind").header("connection", "close");
    let response = sender.send_request(request.body(String::new())?).await?;
    let status = response.status();
    let is_expected = match expected {
        Some(expected) => contains(response, expected.as_bytes()).await?,
        None => true,
    };
    Ok((status, is_expected))
}

/// Whether the beginning of the body contains a text.
async fn contains(mut response: Response<Incoming>, expected: &[u8]) -> hyper::Result<bool> {
    let mut body = Vec::new();
    while let Some(frame) = poll_fn(|context| Pin::new(response.body_mut()).poll_frame(context)).await.transpose()? {
        // Text that begins in the last frame may end in this one.
        let start = body.len().saturating_sub(expected.len());
        body.extend_from_slice(frame.data_ref().map_or(&[], |data| &data[..data.len().min(MAX_BODY - body.len())]));
        if body[start..].windows(expected.len()).any(|part| part == expected) {
            return Ok(true);
        }
        if body.len() == MAX_BODY {
            break;
        }
    }
    Ok(false)
}

fn tls_connector(verification: Verification) -> Result<TlsConnector, BoxError> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider)).with_safe_default_protocol_versions()?;
    let config = match verification {
        Verification::SystemRoots => {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            if roots.is_empty() {
                let message = "this system has no trusted certificates; install the package ca-certificates, or set check_verify = false";
                return Err(io::Error::new(io::ErrorKind::NotFound, message).into());
            }
            builder.with_root_certificates(roots)
        }
        Verification::Off => builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate(provider))),
    };
    Ok(TlsConnector::from(Arc::new(config.with_no_client_auth())))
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

#[cfg(test)]
mod tests {
    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;

    use super::*;

    /// Reads a request, and answers it.
    async fn answer(mut stream: impl AsyncRead + AsyncWrite + Unpin, answer: &str) {
        let mut request = [0; 1000];
        let length = stream.read(&mut request).await.unwrap_or(0);
        assert!(length == 0 || request.starts_with(b"GET /health HTTP/1.1\r\n"));
        stream.write_all(answer.as_bytes()).await.unwrap();
        stream.shutdown().await.unwrap();
    }

    /// Probes a server that sends `text`.
    async fn probe(text: &'static str, body: Option<&str>) -> Result<(HealthStatus, String), String> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move { answer(listener.accept().await.unwrap().0, text).await });
        let target = HttpTarget { tls: None, address, path: "/health".to_owned(), body: body.map(str::to_owned) };
        HttpProbe::default().run(&target).await
    }

    #[tokio::test]
    async fn the_status_and_the_body_of_the_answer_decide() {
        let passing = Ok((HealthStatus::Passing, String::new()));
        let ok = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nall ready";
        assert_eq!(probe(ok, None).await, passing);
        assert_eq!(probe(ok, Some("ready")).await, passing);
        assert_eq!(probe("HTTP/1.0 302 Found\r\n\r\n", None).await, passing);
        let missing = probe(ok, Some("Ready")).await;
        assert!(missing.as_ref().is_err_and(|error| error.ends_with("/health does not contain `Ready`")), "{missing:?}");
        let failing = probe("HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\n\r\n", None).await;
        assert!(failing.as_ref().is_err_and(|error| error.ends_with("/health answers 503 Service Unavailable")), "{failing:?}");
        let busy = probe("HTTP/1.1 429 Too Many Requests\r\ncontent-length: 0\r\n\r\n", Some("ready")).await;
        assert_eq!(busy.map(|(status, _)| status), Ok(HealthStatus::Warning));
        for text in ["", "SSH-2.0-x\r\n"] {
            let invalid = probe(text, None).await;
            assert!(invalid.as_ref().is_err_and(|error| error.starts_with("no valid answer from http://127.0.0.1:")), "{invalid:?}");
        }
    }

    #[tokio::test]
    async fn an_unknown_certificate_is_only_accepted_without_verification() {
        let certificate = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let key = PrivateKeyDer::try_from(certificate.signing_key.serialize_der()).unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let server = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let server = server.with_no_client_auth().with_single_cert(vec![certificate.cert.der().clone()], key).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            let acceptor = TlsAcceptor::from(Arc::new(server));
            while let Ok((stream, _)) = listener.accept().await {
                if let Ok(stream) = acceptor.accept(stream).await {
                    answer(stream, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await;
                }
            }
        });
        let target = |tls| HttpTarget { tls: Some(tls), address: address.clone(), path: "/health".to_owned(), body: None };
        assert_eq!(HttpProbe::default().run(&target(Verification::Off)).await, Ok((HealthStatus::Passing, String::new())));
        let refused = HttpProbe::default().run(&target(Verification::SystemRoots)).await;
        assert!(refused.as_ref().is_err_and(|error| error.contains("certificate")), "{refused:?}");
    }
}
