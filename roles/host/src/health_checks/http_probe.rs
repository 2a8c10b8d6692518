//! The connections and requests of health checks.
//!
//! An application that forces HTTPS redirects a check before its health page runs, so a broken
//! instance would pass. Such a check repeats its request as nginx would send it.

use std::error::Error;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use hivemind_base::net::grpc::{HealthCall, HealthError};
use hivemind_base::net::http::header::{
    CONNECTION, CONTENT_LENGTH, HOST, HeaderName, HeaderValue, LOCATION,
};
use hivemind_base::net::http::{HeaderMap, HttpSender, Method, SendError, StatusCode, request};
use hivemind_sections::catalog::{Redirects, UrlProbe};
use hivemind_sections::{HealthStatus, Url};
use tokio::net::TcpStream;

use super::redirect;
use crate::file::check_url::{CheckUrl, Scheme};

/// The maximum number of requests of a check that follows redirects, as in Consul.
const MAX_REQUESTS: usize = 10;

/// Requests the URL of one health check.
#[derive(Default)]
pub(crate) struct HttpProbe {
    /// `None` before the first request, and after a failed TLS handshake: the certificates that the
    /// system trusts may have changed.
    sender: Option<HttpSender>,
}

/// The header `Host` of a client that has followed a redirect of `request` to HTTPS. `server_name`
/// is from a route of the service.
fn site_after_redirect(request: &Step, target: &CheckUrl, server_name: Option<&str>) -> String {
    let Step { url, headers, .. } = request;
    // Another path may be the login page of another site.
    let has_same_path = target.path == url.path;
    // Most applications only repeat the header of the request.
    if has_same_path && target.host() != url.host() {
        return without_https_port(&target.address).to_owned();
    }
    let of_check = headers.get(HOST).and_then(|site| site.to_str().ok());
    let address = if has_same_path {
        without_https_port(&target.address)
    } else {
        &url.address
    };
    of_check.or(server_name).unwrap_or(address).to_owned()
}

fn without_https_port(address: &str) -> &str {
    address.strip_suffix(":443").unwrap_or(address)
}

/// The first request of a check, or one after a redirect.
#[derive(Clone)]
struct Step {
    url: CheckUrl,
    method: Method,
    headers: HeaderMap,
    body: String,
    server_name: Option<String>,
}

/// What a check needs of an HTTP response.
struct Response {
    status: StatusCode,
    location: Option<HeaderValue>,
    /// Whether the body contains the expected text, if there is one.
    has_text: bool,
}

impl Step {
    fn first(url: CheckUrl, probe: &UrlProbe) -> Option<Self> {
        let mut headers = HeaderMap::new();
        for (name, value) in &probe.headers {
            headers.insert(
                name.parse::<HeaderName>().ok()?,
                HeaderValue::from_bytes(value.as_bytes()).ok()?,
            );
        }
        let method = probe.method().parse().ok()?;
        Some(Step {
            url,
            method,
            headers,
            body: probe.request_body.clone(),
            server_name: probe.server_name.clone(),
        })
    }

    /// The name for which the certificate must be valid. `None` without TLS.
    fn tls_host(&self) -> Option<&str> {
        let in_header = self
            .headers
            .get(HOST)
            .and_then(|site| site.to_str().ok())
            .map(|site| Url::without_scheme(site).host());
        self.url.scheme.is_tls().then(|| {
            self.server_name
                .as_deref()
                .or(in_header)
                .unwrap_or(self.url.host())
        })
    }

    fn follow(&mut self, status: StatusCode, target: CheckUrl) {
        // Headers may contain passwords. They stay dropped, or another server could choose a
        // request that has them.
        if !redirect::is_same_server(&self.url, &target) {
            self.headers.clear();
            self.server_name = None;
        }
        if !matches!(
            status,
            StatusCode::TEMPORARY_REDIRECT | StatusCode::PERMANENT_REDIRECT
        ) {
            self.body.clear();
            if self.method != Method::HEAD {
                self.method = Method::GET;
            }
        }
        self.url = target;
    }
}

impl Response {
    fn is_redirect(&self) -> bool {
        matches!(self.status.as_u16(), 301 | 302 | 303 | 307 | 308)
    }

    /// Where it redirects a request for `url`, if a check can go there.
    fn target(&self, url: &CheckUrl) -> Option<CheckUrl> {
        if !self.is_redirect() {
            return None;
        }
        redirect::target(url, self.location.as_ref()?.as_bytes())
    }

    fn judge(&self, url: &CheckUrl, probe: &UrlProbe) -> Result<(HealthStatus, String), String> {
        let status = self.status;
        if status == StatusCode::TOO_MANY_REQUESTS {
            return Ok((HealthStatus::Warning, format!("{url} answers {status}")));
        }
        let is_good =
            status.is_success() || (status.is_redirection() && probe.redirects == Redirects::Pass);
        if !is_good {
            return Err(format!("{url} answers {status}"));
        }
        if !self.has_text {
            return Err(format!(
                "the answer of {url} does not contain `{}`",
                probe.body.as_deref().unwrap_or_default()
            ));
        }
        Ok((HealthStatus::Passing, String::new()))
    }
}

impl HttpProbe {
    /// Runs the check once. The error says why it fails. `server_name` finds the name in a route of
    /// the service.
    pub(crate) async fn run(
        &mut self,
        probe: &UrlProbe,
        server_name: impl Fn() -> Option<String>,
    ) -> Result<(HealthStatus, String), String> {
        let url = CheckUrl::parse(&probe.url).ok_or("the URL is not valid")?;
        let first_step = |url| Step::first(url, probe).ok_or("the method or a header is not valid");
        match url.scheme {
            Scheme::Tcp => drop(connect(&url.address).await?),
            Scheme::Grpc | Scheme::Grpcs => self.run_grpc(first_step(url)?, probe).await?,
            Scheme::Http | Scheme::Https => {
                return self.run_http(first_step(url)?, probe, server_name).await;
            }
        }
        Ok((HealthStatus::Passing, String::new()))
    }

    async fn run_grpc(&mut self, step: Step, probe: &UrlProbe) -> Result<(), String> {
        let url = &step.url;
        let call = HealthCall::new(
            &url.address,
            url.scheme.is_tls(),
            &url.path[1..],
            step.headers.clone(),
        );
        let call = call.map_err(|error| format!("{url}: {error}"))?;
        let stream = connect(&url.address).await?;
        match call.send(self.sender(probe), stream, step.tls_host()).await {
            Err(HealthError::Tls(error)) => Err(format!(
                "no valid answer from {url}: {}",
                self.tls_failure(&error)
            )),
            result => result.map_err(|error| format!("{url}: {error}")),
        }
    }

    async fn run_http(
        &mut self,
        mut step: Step,
        probe: &UrlProbe,
        server_name: impl Fn() -> Option<String>,
    ) -> Result<(HealthStatus, String), String> {
        let first = step.url.clone();
        for _ in 0..MAX_REQUESTS {
            let url = &step.url;
            let stream = connect(&url.address).await?;
            let response = self
                .send(stream, &step, probe)
                .await
                .map_err(|error| format!("no valid answer from {url}: {error}"))?;
            let target = response.target(url);
            if let Some(target) = &target
                && target.scheme == Scheme::Https
                && url.address == first.address
                && probe.redirects != Redirects::Fail
            {
                let site = site_after_redirect(&step, target, server_name().as_deref());
                let explain =
                    |error| format!("with `Host: {site}` and `X-Forwarded-Proto: https`, {error}");
                let proxied = self.run_as_proxy(step.clone(), &site, probe).await;
                let has_text = proxied
                    .map_err(|error| explain(error.to_string()))?
                    .has_text;
                if probe.redirects == Redirects::Pass {
                    let response = Response {
                        has_text,
                        ..response
                    };
                    return response.judge(url, probe).map_err(explain);
                }
            }
            if probe.redirects != Redirects::Follow || !response.is_redirect() {
                return response.judge(url, probe);
            }
            let status = response.status;
            let target = target.ok_or_else(|| {
                format!("{url} answers {status} without a location that a check can request")
            })?;
            step.follow(status, target);
        }
        Err(format!("{first} redirects {MAX_REQUESTS} times in a row"))
    }

    /// Repeats a redirected request at the same address, with the headers that nginx sets for a
    /// client of HTTPS. Fails only if that client would get a server error.
    async fn run_as_proxy(
        &mut self,
        mut step: Step,
        site: &str,
        probe: &UrlProbe,
    ) -> Result<Response, Box<dyn Error + Send + Sync>> {
        let site: HeaderValue = site.parse()?;
        // The new header `Host` must not change which certificate is expected.
        step.server_name = step.tls_host().map(str::to_owned);
        step.headers.insert(HOST, site.clone());
        step.headers.insert("x-forwarded-host", site.clone());
        step.headers
            .insert("x-forwarded-proto", HeaderValue::from_static("https"));
        for _ in 0..MAX_REQUESTS {
            let url = step.url.clone();
            let stream = connect(&url.address).await?;
            let client = stream.local_addr()?.ip().to_string();
            step.headers
                .entry("x-forwarded-for")
                .or_insert(client.parse()?);
            let response = self
                .send(stream, &step, probe)
                .await
                .map_err(|error| format!("no valid answer from {url}: {error}"))?;
            if response.status.is_server_error() {
                return Err(format!("{url} answers {}", response.status).into());
            }
            // The health page may be one more redirect away, for example at `/up/`.
            let Some(CheckUrl { address, path, .. }) = response.target(&url) else {
                return Ok(response);
            };
            let is_same_site = address == url.address || site == without_https_port(&address);
            if !is_same_site || path == url.path {
                return Ok(response);
            }
            step.follow(response.status, CheckUrl { path, ..url });
        }
        Err(format!("{} redirects {MAX_REQUESTS} times in a row", step.url).into())
    }

    async fn send(
        &mut self,
        stream: TcpStream,
        step: &Step,
        probe: &UrlProbe,
    ) -> Result<Response, Box<dyn Error + Send + Sync>> {
        // Each check has a new connection, which shows that the service accepts them.
        let request = request(step.method.clone(), &step.url.address, &step.url.path)
            .header(CONNECTION, "close");
        let mut request = request.body(step.body.clone())?;
        if !step.body.is_empty() || ![Method::GET, Method::HEAD].contains(&step.method) {
            request
                .headers_mut()
                .insert(CONTENT_LENGTH, step.body.len().into());
        }
        request.headers_mut().extend(step.headers.clone());
        let mut connection = match self.sender(probe).open(stream, step.tls_host()).await {
            Err(SendError::Tls(error)) => return Err(self.tls_failure(&error).into()),
            connection => connection?,
        };
        let answer = connection.send(request).await?;
        let mut response = Response {
            status: answer.status,
            location: answer.headers.get(LOCATION).cloned(),
            has_text: true,
        };
        let is_last = probe.redirects != Redirects::Follow || !response.is_redirect();
        if let Some(expected) = probe
            .body
            .as_ref()
            .filter(|text| is_last && !text.is_empty())
        {
            response.has_text = answer.contains(expected.as_bytes()).await?;
        }
        Ok(response)
    }

    fn sender(&mut self, probe: &UrlProbe) -> &HttpSender {
        self.sender
            .get_or_insert_with(|| match probe.accepts_any_certificate {
                true => HttpSender::accepting_any_certificate(),
                false => HttpSender::default(),
            })
    }

    /// Describes a failed handshake. The next one loads the trusted certificates again.
    fn tls_failure(&mut self, error: &io::Error) -> String {
        self.sender = None;
        let advice = if error.kind() == ErrorKind::NotFound {
            "; to accept any certificate, set check_verify = false"
        } else {
            ""
        };
        format!("{error}{advice}")
    }
}

/// Opens a TCP connection to `host:port`.
async fn connect(address: &str) -> Result<TcpStream, String> {
    let connected = match address.parse::<SocketAddr>() {
        // A check has its own timeout, so it can save the system calls that set up keepalives.
        Ok(address) => TcpStream::connect(address).await,
        Err(_) => hivemind_base::net::connect_to(address).await,
    };
    connected.map_err(|error| format!("cannot connect to {address}: {error}"))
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

    /// Reads a request, and responds to it.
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
        HttpProbe::default().run(&target, || None).await
    }

    #[tokio::test]
    async fn the_status_and_the_body_of_the_answer_decide() {
        let passing = Ok((HealthStatus::Passing, String::new()));
        let ok = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nall ready";
        assert_eq!(probe(ok, None).await, passing);
        assert_eq!(probe(ok, Some("ready")).await, passing);
        assert_eq!(probe("HTTP/1.0 302 Found\r\n\r\n", None).await, passing);
        let missing = probe(ok, Some("Ready")).await;
        assert!(
            missing
                .as_ref()
                .is_err_and(|error| error.ends_with("/health does not contain `Ready`")),
            "{missing:?}"
        );
        let after = |bytes| format!("HTTP/1.0 200 OK\r\n\r\n{}ready", "x".repeat(bytes));
        assert_eq!(probe(&after((64 << 10) - 5), Some("ready")).await, passing);
        assert!(
            probe(&after((64 << 10) - 4), Some("ready")).await.is_err(),
            "only 64 KiB are searched"
        );
        let failing = probe(
            "HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\n\r\n",
            None,
        )
        .await;
        assert!(
            failing
                .as_ref()
                .is_err_and(|error| error.ends_with("/health answers 503 Service Unavailable")),
            "{failing:?}"
        );
        let busy = probe(
            "HTTP/1.1 429 Too Many Requests\r\ncontent-length: 0\r\n\r\n",
            Some("ready"),
        )
        .await;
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
        let server = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap();
        let server = server
            .with_no_client_auth()
            .with_single_cert(vec![certificate.cert.der().clone()], key)
            .unwrap();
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
        let refused = HttpProbe::default().run(&target, || None).await;
        target.accepts_any_certificate = true;
        assert_eq!(
            HttpProbe::default().run(&target, || None).await,
            Ok((HealthStatus::Passing, String::new()))
        );
        assert!(
            refused
                .as_ref()
                .is_err_and(|error| error.contains("certificate")),
            "{refused:?}"
        );
    }
}
