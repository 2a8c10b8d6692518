//! Sends requests to the HTTP API of Consul. The import only reads; only the way back from the
//! switch writes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use hivemind_base::net::connector::{ByteStream, request_body, start_http, start_tls};
use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::percent_encoded;
use hivemind_sections::Url;
use http::{HeaderValue, Method, Request, StatusCode, header};
use http_body_util::{BodyExt as _, Full};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use serde::de::DeserializeOwned;
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep, timeout};

use crate::connection::client::with_parameter;
use crate::error::CliError;

/// The time for a connection and the head of a response, and again for each part of its body.
const TIMEOUT: Duration = Duration::from_mins(1);
/// The maximum size of a response. All keys come in one, so that they are from one moment.
const MAX_ANSWER_BYTES: usize = 2 << 30;
/// The delays after a request that a rate limit has refused. They end after [`TIMEOUT`].
const WHILE_LIMITED: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));

pub(crate) const TOKEN_ADVICE: &str = "pass a token with the policy global-management, in --consul-token-file or CONSUL_HTTP_TOKEN; an import with \
     --host-only needs none; nothing was changed";

// Options for the connection to Consul.
#[derive(Clone, Debug, Args)]
pub(crate) struct ConnectionArgs {
    /// HTTP API of this host's agent: HOST:PORT, https://HOST:PORT or unix://PATH. Default:
    /// 127.0.0.1:8500 [env: CONSUL_HTTP_ADDR]
    #[arg(long, value_name = "ADDRESS")]
    consul_address: Option<String>,
    /// File with a management token [env: CONSUL_HTTP_TOKEN_FILE, or the token itself in
    /// CONSUL_HTTP_TOKEN]
    #[arg(long, value_name = "FILE")]
    consul_token_file: Option<PathBuf>,
    /// CA certificate of Consul, for https. Default: those of the system [env: CONSUL_CACERT]
    #[arg(long, value_name = "FILE")]
    consul_ca_file: Option<PathBuf>,
}

#[derive(Clone)]
pub(crate) struct Consul {
    /// `HOST:PORT`, or the path of a Unix socket.
    address: String,
    transport: Transport,
    /// The machine of the agent, as a URL has it.
    pub(crate) host: String,
    token: Option<HeaderValue>,
    /// `None`: the agent's own datacenter.
    datacenter: Option<String>,
}

#[derive(Clone)]
enum Transport {
    Plain,
    Tls(Arc<ClientConfig>, ServerName<'static>),
    Unix,
}

/// A response with any status.
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) body: Vec<u8>,
    /// The header `X-Consul-Index`.
    pub(crate) index: Option<u64>,
    retry_after: Duration,
    /// Whether Consul says that it has left something out. Older versions never do.
    is_filtered: bool,
}

impl Answer {
    /// Whether a rate limit has refused the request. The limit of all servers together gives
    /// status 503.
    fn is_limited(&self) -> bool {
        let names_limit = || String::from_utf8_lossy(&self.body).contains("rate limit");
        self.status == StatusCode::TOO_MANY_REQUESTS
            || (self.status.is_server_error() && names_limit())
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

impl Consul {
    /// Takes what the arguments lack from the variables that Consul's own CLI reads.
    pub(crate) fn new(args: &ConnectionArgs) -> Result<Self, CliError> {
        let token = read_token(args)?;
        let written = args
            .consul_address
            .clone()
            .or_else(|| variable("CONSUL_HTTP_ADDR"))
            .unwrap_or_else(|| "127.0.0.1:8500".to_owned());
        if let Some(path) = written.strip_prefix("unix://") {
            return Ok(Consul {
                address: path.to_owned(),
                transport: Transport::Unix,
                host: "localhost".to_owned(),
                token,
                datacenter: None,
            });
        }
        let wants_tls = variable("CONSUL_HTTP_SSL")
            .is_some_and(|value| matches!(value.to_lowercase().as_str(), "1" | "t" | "true"));
        let text = if written.contains("://") {
            written
        } else {
            format!("{}://{written}", if wants_tls { "https" } else { "http" })
        };
        let invalid = || {
            CliError::Usage(
                "the address of Consul is invalid; write it like 127.0.0.1:8500 or https://HOST:8501".to_owned(),
            )
        };
        let url = Url::parse(text.trim_end_matches('/')).ok_or_else(invalid)?;
        let Ok(Some(port)) = url.port() else {
            return Err(invalid());
        };
        if !(url.has_scheme("http") || url.has_scheme("https"))
            || url.credentials().is_some()
            || !url.rest().is_empty()
        {
            return Err(invalid());
        }
        let mut transport = Transport::Plain;
        if wants_tls || url.has_scheme("https") {
            let name = variable("CONSUL_TLS_SERVER_NAME").unwrap_or_else(|| url.host().to_owned());
            transport = Transport::Tls(
                tls_config(args)?,
                ServerName::try_from(name).map_err(|_| invalid())?,
            );
        }
        Ok(Consul {
            address: format!("{}:{port}", url.written_host()),
            transport,
            host: url.written_host().to_owned(),
            token,
            datacenter: None,
        })
    }

    pub(crate) fn without_token(&self) -> Self {
        Consul {
            token: None,
            ..self.clone()
        }
    }

    /// The agent passes the requests on to this datacenter.
    pub(crate) fn in_datacenter(&self, name: &str) -> Self {
        Consul {
            datacenter: Some(name.to_owned()),
            ..self.clone()
        }
    }

    /// Gets JSON from a path below `/v1/`. Any status but 200 is an error.
    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, CliError> {
        self.parse(path, &self.send(path).await?)
    }

    pub(crate) fn parse<T: DeserializeOwned>(
        &self,
        path: &str,
        answer: &Answer,
    ) -> Result<T, CliError> {
        let text = || {
            String::from_utf8_lossy(&answer.body[..answer.body.len().min(200)])
                .trim()
                .to_owned()
        };
        match answer.status {
            StatusCode::OK if answer.is_filtered => Err(CliError::Refused(format!(
                "{self} hides a part of /v1/{path}; {TOKEN_ADVICE}"
            ))),
            StatusCode::OK => serde_json::from_slice(&answer.body).map_err(|error| {
                // The text of the error can quote a secret.
                self.no_answer(
                    path,
                    &format!("it does not answer like Consul, at byte {}", error.column()),
                )
            }),
            StatusCode::FORBIDDEN => Err(CliError::Refused(format!(
                "{self} refuses /v1/{path}: {}; {TOKEN_ADVICE}",
                text()
            ))),
            status => Err(self.no_answer(path, &format!("status {status}: {}", text()))),
        }
    }

    pub(crate) async fn send(&self, path: &str) -> Result<Answer, CliError> {
        self.request(Method::GET, path, Bytes::new()).await
    }

    /// Retries the request while a rate limit refuses it. Such a request has had no effect.
    pub(crate) async fn request(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> Result<Answer, CliError> {
        let deadline = Instant::now() + TIMEOUT;
        let mut backoff = WHILE_LIMITED;
        loop {
            let answer = self
                .connect_and_send(&method, path, &body)
                .await
                .map_err(|reason| self.no_answer(path, &reason.to_string()))?;
            if !answer.is_limited() {
                return Ok(answer);
            }
            if Instant::now() >= deadline {
                return Err(CliError::NoAnswer(format!(
                    "the rate limit of {self} has refused /v1/{path} for a minute; raise its setting `limits`; nothing was changed"
                )));
            }
            sleep(backoff.next_delay().max(answer.retry_after).min(TIMEOUT)).await;
        }
    }

    fn no_answer(&self, path: &str, reason: &str) -> CliError {
        CliError::NoAnswer(format!(
            "cannot read /v1/{path} from {self}: {reason}; check that it runs, and --consul-address; nothing was changed"
        ))
    }

    async fn connect_and_send(
        &self,
        method: &Method,
        path: &str,
        body: &Bytes,
    ) -> Result<Answer, Box<dyn std::error::Error>> {
        let mut uri = format!("/v1/{path}");
        if let Some(name) = &self.datacenter {
            uri = with_parameter(&uri, &format!("dc={}", percent_encoded(name)));
        }
        let host = if matches!(self.transport, Transport::Unix) {
            &self.host
        } else {
            &self.address
        };
        let request = Request::builder()
            .method(method)
            .uri(uri)
            .header(header::HOST, host)
            .body(Full::new(body.clone()))?;
        let connect = || timeout(TIMEOUT, hivemind_base::net::connect_to(&self.address));
        let stream: Box<dyn ByteStream> = match &self.transport {
            Transport::Plain => Box::new(connect().await??),
            Transport::Tls(config, name) => {
                let stream = connect().await??;
                timeout(TIMEOUT, start_tls(stream, Arc::clone(config), name.clone())).await??
            }
            Transport::Unix => Box::new(UnixStream::connect(&self.address).await?),
        };
        self.exchange(stream, request).await
    }

    async fn exchange(
        &self,
        stream: Box<dyn ByteStream>,
        mut request: Request<Full<Bytes>>,
    ) -> Result<Answer, Box<dyn std::error::Error>> {
        if let Some(token) = &self.token {
            request
                .headers_mut()
                .insert("x-consul-token", token.clone());
        }
        let (mut sender, _) = start_http(stream, None).await?;
        let request = request.map(request_body);
        let (head, mut rest) = timeout(TIMEOUT, sender.send_request(request))
            .await??
            .into_parts();
        let mut body = Vec::new();
        while let Some(frame) = timeout(TIMEOUT, rest.frame()).await?.transpose()? {
            body.extend_from_slice(&frame.into_data().unwrap_or_default());
            if body.len() > MAX_ANSWER_BYTES {
                return Err("the answer is larger than 2 GiB".into());
            }
        }
        let is_filtered = head
            .headers
            .get("x-consul-results-filtered-by-acls")
            .is_some_and(|value| value == "true");
        let number = |name: &str| head.headers.get(name)?.to_str().ok()?.parse::<u64>().ok();
        let retry_after = Duration::from_secs(number("retry-after").unwrap_or(0));
        Ok(Answer {
            status: head.status,
            body,
            index: number("x-consul-index"),
            retry_after,
            is_filtered,
        })
    }
}

impl std::fmt::Display for Consul {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Consul at {}", self.address)
    }
}

fn unreadable(file: &Path, error: impl std::fmt::Display) -> CliError {
    CliError::Usage(format!("cannot read {}: {error}", file.display()))
}

fn read_token(args: &ConnectionArgs) -> Result<Option<HeaderValue>, CliError> {
    let token = match args
        .consul_token_file
        .clone()
        .or_else(|| variable("CONSUL_HTTP_TOKEN_FILE").map(PathBuf::from))
    {
        Some(file) => Some(
            hivemind_base::atomic_file::read_text(&file)
                .map_err(|error| unreadable(&file, error))?,
        ),
        None => variable("CONSUL_HTTP_TOKEN"),
    };
    let header = token
        .map(|token| HeaderValue::from_str(token.trim()))
        .transpose();
    header.map_err(|_| {
        CliError::Usage("the token for Consul must be one line with only its secret".to_owned())
    })
}

fn read_pem<T: PemObject>(file: &Path) -> Result<Vec<T>, CliError> {
    let text =
        hivemind_base::atomic_file::read_text(file).map_err(|error| unreadable(file, error))?;
    let items = T::pem_slice_iter(text.as_bytes())
        .collect::<Result<Vec<T>, _>>()
        .ok()
        .filter(|items| !items.is_empty());
    items.ok_or_else(|| {
        unreadable(
            file,
            "it is not a PEM file with the expected certificate or key",
        )
    })
}

fn tls_config(args: &ConnectionArgs) -> Result<Arc<ClientConfig>, CliError> {
    let unusable =
        |error: rustls::Error| CliError::Usage(format!("cannot use TLS for Consul: {error}"));
    let authorities: Vec<CertificateDer<'_>> = match args
        .consul_ca_file
        .clone()
        .or_else(|| variable("CONSUL_CACERT").map(PathBuf::from))
    {
        Some(file) => read_pem(&file)?,
        None => rustls_native_certs::load_native_certs().certs,
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities);
    let builder =
        ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let builder = builder
        .with_safe_default_protocol_versions()
        .map_err(unusable)?
        .with_root_certificates(roots);
    let config = match variable("CONSUL_CLIENT_CERT").zip(variable("CONSUL_CLIENT_KEY")) {
        Some((certificate, key)) => {
            let key: PrivateKeyDer<'_> = read_pem(Path::new(&key))?.remove(0);
            builder
                .with_client_auth_cert(read_pem(Path::new(&certificate))?, key)
                .map_err(unusable)?
        }
        None => builder.with_no_client_auth(),
    };
    Ok(Arc::new(config))
}
