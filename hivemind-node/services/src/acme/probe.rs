//! Requests the proxies' own challenge through a server name, as a CA does (RFC 8555, section 8.3).
//!
//! A proxy can have another view of DNS and of the network than the CA. So the result only chooses
//! advice and ends pauses, and never holds back an order.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hivemind_base::net::http::{HttpSender, Method, StatusCode, header, request};
use hivemind_base::net::{connect, lookup};
use hivemind_sections::Url;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::acme::records::Reach;
use crate::acme::system::random;

/// For the lookup of the name, and for each address with all its redirects.
const TIMEOUT: Duration = Duration::from_secs(4);
const MAX_ADDRESSES: usize = 16;
/// Let's Encrypt follows as many.
const MAX_REDIRECTS: usize = 10;
const MAX_BODY: usize = 1024;

/// A resolver that hangs must not use up the lookups of health checks and webhooks.
static LOOKUPS: Semaphore = Semaphore::const_new(16);

/// What each address of a name has responded. Empty if the name has none.
pub(crate) struct Probe(pub(crate) BTreeMap<IpAddr, Result<(), Obstacle>>);

/// Why a request did not get the response to the challenge.
#[derive(Clone, Debug)]
pub(crate) enum Obstacle {
    /// The request has failed, for this reason.
    Silent(String),
    /// The response is another one. `server` is its header `Server`.
    Response {
        status: StatusCode,
        server: Option<String>,
    },
    /// The redirects end at this URL, which lacks the response, or which a CA would not follow.
    Redirect(String),
    RedirectLoop,
}

impl Probe {
    pub(crate) async fn run(name: &str, thumbprint: &str) -> Self {
        // No cache has a new token.
        let token = format!("hivemind-probe-{:x}", random());
        let challenge = Challenge {
            name: name.to_owned(),
            url: format!("http://{name}/.well-known/acme-challenge/{token}"),
            response: format!("{token}.{thumbprint}"),
        };
        let found = timeout(TIMEOUT, lookup((name.to_owned(), 80), &LOOKUPS)).await;
        let addresses = found.ok().and_then(Result::ok).unwrap_or_default();
        let mut requests = JoinSet::new();
        for address in addresses.into_iter().take(MAX_ADDRESSES) {
            let challenge = challenge.clone();
            // Not supervised: this function passes its panic on.
            requests.spawn(async move {
                let silent = Obstacle::Silent(format!("no response in {} s", TIMEOUT.as_secs()));
                let result = timeout(TIMEOUT, challenge.request_at(address)).await;
                Some((address.ip(), result.unwrap_or(Some(Err(silent)))?))
            });
        }
        Probe(requests.join_all().await.into_iter().flatten().collect())
    }

    pub(crate) fn reach(&self) -> Reach {
        match self.0.values().filter(|result| result.is_ok()).count() {
            0 => Reach::None,
            passed if passed < self.0.len() => Reach::Some,
            _ => Reach::All,
        }
    }
}

#[derive(Clone)]
struct Challenge {
    name: String,
    url: String,
    response: String,
}

impl Challenge {
    /// `None` if this proxy has no IPv6, which says nothing about the address.
    async fn request_at(&self, address: SocketAddr) -> Option<Result<(), Obstacle>> {
        use io::ErrorKind::{AddrNotAvailable, NetworkUnreachable};
        match connect(&[address]).await {
            Ok(stream) => Some(self.follow(stream, address.ip()).await),
            Err(error)
                if address.is_ipv6()
                    && (matches!(error.kind(), AddrNotAvailable | NetworkUnreachable)
                        || !hivemind_base::net::has_ipv6()) =>
            {
                None
            }
            Err(error) => Some(Err(silent(error))),
        }
    }

    async fn follow(&self, stream: TcpStream, address: IpAddr) -> Result<(), Obstacle> {
        let mut next = self.get(stream, &self.url).await?;
        for _ in 0..MAX_REDIRECTS {
            let Some(url) = next else { return Ok(()) };
            let Some(stream) = self.connect_for(&url, address).await else {
                return Err(Obstacle::Redirect(url));
            };
            let response = self.get(stream, &url).await;
            next = response.map_err(|_| Obstacle::Redirect(url))?;
        }
        next.map_or(Ok(()), |_| Err(Obstacle::RedirectLoop))
    }

    /// Connects for a redirect. Like Let's Encrypt, it accepts only names, and the ports 80 and 443.
    async fn connect_for(&self, url: &str, address: IpAddr) -> Option<TcpStream> {
        let url =
            Url::parse(url).filter(|url| url.has_scheme("http") || url.has_scheme("https"))?;
        let port = url.port().ok()??;
        if ![80, 443].contains(&port) || url.host().parse::<IpAddr>().is_ok() {
            return None;
        }
        let addresses = if url.host().eq_ignore_ascii_case(&self.name) {
            vec![SocketAddr::new(address, port)]
        } else {
            lookup((url.host().to_owned(), port), &LOOKUPS).await.ok()?
        };
        connect(&addresses).await.ok()
    }

    /// Returns the URL of a redirect, or `None` for the right response.
    async fn get(&self, stream: TcpStream, url: &str) -> Result<Option<String>, Obstacle> {
        let url = Url::split(url);
        let tls_host = url.has_scheme("https").then(|| url.host());
        // A CA accepts any certificate too, because the site may have no valid one yet.
        let sender = HttpSender::accepting_any_certificate();
        let mut connection = sender.open(stream, tls_host).await.map_err(silent)?;
        let request = request(Method::GET, url.address(), &url.request_target());
        let request = request.body(String::new()).map_err(silent)?;
        let response = connection.send(request).await.map_err(silent)?;
        let status = response.status;
        let [location, server] = [header::LOCATION, header::SERVER]
            .map(|name| Some(response.headers.get(name)?.to_str().ok()?.to_owned()));
        if status.is_redirection()
            && let Some(location) = location
        {
            let scheme = url.scheme().unwrap_or("http");
            return Ok(Some(match location.as_bytes() {
                [b'/', b'/', ..] => format!("{scheme}:{location}"),
                [b'/', ..] => format!("{scheme}://{}{location}", url.address()),
                _ => location,
            }));
        }
        let body = response.read_body(MAX_BODY).await;
        let body = body.map_err(|error| silent(std::io::Error::other(error)))?;
        if status == StatusCode::OK && body.trim_ascii_end() == self.response.as_bytes() {
            return Ok(None);
        }
        Err(Obstacle::Response { status, server })
    }
}

fn silent(error: impl std::fmt::Display) -> Obstacle {
    Obstacle::Silent(error.to_string())
}
