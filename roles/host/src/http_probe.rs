//! The connections and requests of health checks.

use std::io::ErrorKind;

use hivemind_net::http::header::{CONNECTION, CONTENT_LENGTH, HOST, HeaderName, HeaderValue};
use hivemind_net::http::{HttpSender, Method, SendError, StatusCode, request};
use hivemind_sections::catalog::UrlProbe;
use hivemind_sections::{HealthStatus, ShownUrl};
use tokio::net::TcpStream;

use crate::file::check_url::{CheckUrl, Scheme};

/// Requests the URL of one health check.
#[derive(Default)]
pub(crate) struct HttpProbe {
    /// `None` before the first request, and after a failed TLS handshake: the certificates that the system trusts may have changed.
    sender: Option<HttpSender>,
}

impl HttpProbe {
    /// Sends one request. The error says why the check fails.
    pub(crate) async fn run(&mut self, probe: &UrlProbe) -> Result<(HealthStatus, String), String> {
        let target = CheckUrl::parse(&probe.url).ok_or("the URL is not valid")?;
        let CheckUrl { scheme, address, path } = &target;
        let stream = connect(address).await?;
        let url = match scheme {
            Scheme::Tcp => return Ok((HealthStatus::Passing, String::new())),
            Scheme::Http => format!("http://{address}{path}"),
            Scheme::Https => format!("https://{address}{path}"),
        };
        // The result is published to all readers of the cluster.
        let url = ShownUrl::new(&url);
        match self.send(stream, &target, probe).await.map_err(|error| format!("no valid answer from {url}: {error}"))? {
            (StatusCode::TOO_MANY_REQUESTS, _) => Ok((HealthStatus::Warning, format!("{url} answers 429 Too Many Requests"))),
            (status, _) if !status.is_success() && !status.is_redirection() => Err(format!("{url} answers {status}")),
            (_, false) => Err(format!("the answer of {url} does not contain `{}`", probe.body.as_deref().unwrap_or_default())),
            (_, true) => Ok((HealthStatus::Passing, String::new())),
        }
    }

    /// Returns the status of the answer, and whether its body contains the expected text.
    async fn send(
        &mut self,
        stream: TcpStream,
        CheckUrl { scheme, address, path }: &CheckUrl,
        probe: &UrlProbe,
    ) -> Result<(StatusCode, bool), Box<dyn std::error::Error + Send + Sync>> {
        let sender = self.sender.get_or_insert_with(|| match probe.accepts_any_certificate {
            true => HttpSender::accepting_any_certificate(),
            false => HttpSender::default(),
        });
        // Each check has a new connection, which shows that the service accepts them.
        let mut request = request(probe.method().parse()?, address, path).header(CONNECTION, "close").body(String::new())?;
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            request.headers_mut().insert(CONTENT_LENGTH, 0.into());
        }
        for (name, value) in &probe.headers {
            request.headers_mut().insert(name.parse::<HeaderName>()?, HeaderValue::from_bytes(value.as_bytes())?);
        }
        // The certificate must be valid for the name in the `Host` header.
        let site = request.headers()[HOST].to_str()?;
        let host = site.rsplit_once(':').filter(|_| !site.ends_with(']')).map_or(site, |(host, _)| host).trim_matches(['[', ']']);
        let mut connection = match sender.open(stream, (*scheme == Scheme::Https).then_some(host)).await {
            Err(SendError::Tls(error)) => {
                self.sender = None;
                let advice = if error.kind() == ErrorKind::NotFound { "; to accept any certificate, set check_verify = false" } else { "" };
                return Err(format!("{error}{advice}").into());
            }
            connection => connection?,
        };
        let answer = connection.send(request).await?;
        match &probe.body {
            Some(expected) => Ok((answer.status, answer.contains(expected.as_bytes()).await?)),
            None => Ok((answer.status, true)),
        }
    }
}

/// Opens a TCP connection to `host:port`.
async fn connect(address: &str) -> Result<TcpStream, String> {
    hivemind_net::connect_to(address).await.map_err(|error| format!("cannot connect to {address}: {error}"))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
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
    async fn probe(text: &str, body: Option<&str>) -> Result<(HealthStatus, String), String> {
        let text = text.to_owned();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move { answer(listener.accept().await.unwrap().0, &text).await });
        let mut target = UrlProbe::new(format!("http://{address}/health"));
        target.body = body.map(str::to_owned);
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
        let after = |bytes| format!("HTTP/1.0 200 OK\r\n\r\n{}ready", "x".repeat(bytes));
        assert_eq!(probe(&after((64 << 10) - 5), Some("ready")).await, passing);
        assert!(probe(&after((64 << 10) - 4), Some("ready")).await.is_err(), "only 64 KiB are searched");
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
        let mut target = UrlProbe::new(format!("https://{address}/health"));
        let refused = HttpProbe::default().run(&target).await;
        target.accepts_any_certificate = true;
        assert_eq!(HttpProbe::default().run(&target).await, Ok((HealthStatus::Passing, String::new())));
        assert!(refused.as_ref().is_err_and(|error| error.contains("certificate")), "{refused:?}");
    }
}
