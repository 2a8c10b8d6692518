//! The URL of a webhook, and the addresses that it may have.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{fmt, io};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::registry::Endpoint;
use hivemind_base::net::{connect, lookup};
use hivemind_sections::{ShownUrl, Url};
use http::request::Builder;
use http::{Method, Uri};
use percent_encoding::percent_decode_str;
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// The maximum length of a URL in bytes.
const MAX_URL_BYTES: usize = 2048;
/// The metadata service of Amazon EC2, which has the credentials of the machine. Its IPv4 address
/// is link-local, but this one is not.
const EC2_METADATA: Ipv6Addr = Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254);
/// The same service of Alibaba Cloud.
const ALIBABA_METADATA: Ipv4Addr = Ipv4Addr::new(100, 100, 100, 200);
/// Name lookups that may run at the same time.
static LOOKUPS: Semaphore = Semaphore::const_new(128);
/// The same for receivers that were slow, so that they cannot delay the others.
static SLOW_LOOKUPS: Semaphore = Semaphore::const_new(32);

/// The parts of a URL. `Debug` hides its credentials and its query.
#[derive(Clone, PartialEq, Eq)]
pub struct ReceiverUrl {
    pub(super) is_tls: bool,
    /// The host name or IP address, without brackets.
    pub(super) host: String,
    port: u16,
    /// The value of the header `Host`.
    authority: String,
    /// The path and query.
    path: String,
    /// `USER:PASSWORD`, as in the URL.
    pub(super) credentials: Option<String>,
}

impl fmt::Debug for ReceiverUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.server(), ShownUrl::new(&self.path))
    }
}

/// Why a text is not a valid URL of a webhook. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ReceiverUrlError {
    /// It lacks a part, or has an invalid one.
    #[error("it is not a URL such as http://localhost:4322/web-hooks")]
    NotAUrl,
    /// It is not for HTTP.
    #[error("the URL must start with http:// or https://")]
    Scheme,
    /// It is too long.
    #[error("the URL has more than {MAX_URL_BYTES} bytes")]
    TooLong,
}

impl ReceiverUrl {
    /// Parses a URL with `http://` or `https://`.
    ///
    /// # Errors
    /// [`ReceiverUrlError`].
    pub fn parse(text: &str) -> Result<Self, ReceiverUrlError> {
        if text.len() > MAX_URL_BYTES {
            return Err(ReceiverUrlError::TooLong);
        }
        let url = Url::parse(text).ok_or(ReceiverUrlError::NotAUrl)?;
        let is_tls = url.has_scheme("https");
        if !is_tls && !url.has_scheme("http") {
            return Err(ReceiverUrlError::Scheme);
        }
        let Ok(Some(port @ 1..)) = url.port() else {
            return Err(ReceiverUrlError::NotAUrl);
        };
        let path = url.request_target();
        // Otherwise, each delivery would fail.
        if path.parse::<Uri>().is_err() {
            return Err(ReceiverUrlError::NotAUrl);
        }
        Ok(ReceiverUrl {
            is_tls,
            host: url.host().to_owned(),
            port,
            authority: url.address().to_owned(),
            path,
            credentials: url.credentials().map(str::to_owned),
        })
    }

    /// Begins a POST request to it.
    pub fn post(&self) -> Builder {
        hivemind_base::net::http::request(Method::POST, &self.authority, &self.path)
    }

    /// The scheme, host and port.
    pub(super) fn server(&self) -> String {
        format!(
            "{}://{}:{}",
            if self.is_tls { "https" } else { "http" },
            self.host,
            self.port
        )
    }

    /// `HOST:PORT`, with brackets around an IPv6 address.
    pub(super) fn host_and_port(&self) -> String {
        match self.host.parse() {
            Ok(ip) => SocketAddr::new(ip, self.port).to_string(),
            Err(_) => format!("{}:{}", self.host, self.port),
        }
    }

    /// Whether only clients on the same machine can reach it.
    pub(super) fn is_local(&self) -> bool {
        Endpoint {
            host: self.host.clone(),
            port: None,
        }
        .is_local()
    }

    /// The addresses of the host that the rules allow.
    ///
    /// # Errors
    /// Why there are none.
    pub async fn resolve(
        &self,
        rules: &AddressRules,
        is_slow: bool,
    ) -> Result<Vec<SocketAddr>, ConnectError> {
        let addresses = match self.host.parse::<IpAddr>() {
            Ok(address) => vec![SocketAddr::new(address, self.port)],
            // RFC 6761, section 6.3.
            Err(_) if self.is_local() => vec![
                (Ipv4Addr::LOCALHOST, self.port).into(),
                (Ipv6Addr::LOCALHOST, self.port).into(),
            ],
            Err(_) => {
                let addresses = lookup(
                    (self.host.clone(), self.port),
                    if is_slow { &SLOW_LOOKUPS } else { &LOOKUPS },
                )
                .await;
                addresses.map_err(|source| ConnectError::Unresolved {
                    host: self.host.clone(),
                    source,
                })?
            }
        };
        let mut refusal = None;
        let is_allowed = |address: &SocketAddr| match rules.check(*address) {
            Ok(()) => true,
            Err(error) => {
                refusal.get_or_insert(error);
                false
            }
        };
        let allowed: Vec<SocketAddr> = addresses.into_iter().filter(is_allowed).collect();
        match refusal {
            Some(refusal)
                if allowed.is_empty() || matches!(refusal, ForbiddenAddress::OwnPort(_)) =>
            {
                Err(refusal.into())
            }
            _ => Ok(allowed),
        }
    }

    /// Connects to an address that the rules allow.
    ///
    /// # Errors
    /// [`ConnectError`].
    pub(super) async fn connect(
        &self,
        rules: &AddressRules,
        is_slow: bool,
    ) -> Result<TcpStream, ConnectError> {
        // The checked addresses are the ones that are used: a second lookup could return others.
        let addresses = self.resolve(rules, is_slow).await?;
        connect(&addresses)
            .await
            .map_err(|source| ConnectError::Unreachable {
                address: self.authority.clone(),
                source,
            })
    }
}

/// The header value for `USER:PASSWORD` from a URL (RFC 7617).
pub(super) fn basic_authorization(credentials: &str) -> String {
    let decoded = Vec::from_iter(percent_decode_str(credentials));
    format!("Basic {}", STANDARD.encode(decoded))
}

/// Which addresses a webhook may have.
#[derive(Clone, Debug)]
pub struct AddressRules {
    /// Whether loopback addresses mean the machine that the client meant.
    pub allows_loopback: bool,
    /// The TCP ports of this node. A webhook to them could start further changes, without an end.
    pub own_ports: Vec<u16>,
}

/// Why a webhook cannot have an address. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ForbiddenAddress {
    #[error(
        "{0} is a loopback address; only a client on the same machine as its hivemind node can use one, and only this node delivers to it"
    )]
    Loopback(IpAddr),
    #[error(
        "{0} is a link-local, multicast or unspecified address, or belongs to a metadata service; use another one"
    )]
    Special(IpAddr),
    #[error("{0} is hivemind itself; use the port of your program")]
    OwnPort(SocketAddr),
}

/// Why there is no connection to an endpoint.
#[derive(Debug, Error)]
pub enum ConnectError {
    /// The address is not allowed for hooks.
    #[error(transparent)]
    Forbidden(#[from] ForbiddenAddress),
    /// The name has no address.
    #[error("cannot resolve {host}: {source}")]
    Unresolved {
        /// The host name in the URL.
        host: String,
        /// The error of the resolver.
        source: io::Error,
    },
    /// No connection is possible.
    #[error("cannot connect to {address}: {source}")]
    Unreachable {
        /// The address that was tried last.
        address: String,
        /// Why the connection to that address failed.
        source: io::Error,
    },
}

impl AddressRules {
    fn check(&self, address: SocketAddr) -> Result<(), ForbiddenAddress> {
        let ip = address.ip().to_canonical();
        let is_special = match ip {
            IpAddr::V4(ip) => {
                ip.is_link_local()
                    || ip.is_multicast()
                    || ip.is_broadcast()
                    || ip.octets()[0] == 0
                    || ip == ALIBABA_METADATA
            }
            IpAddr::V6(ip) => {
                ip.is_unicast_link_local()
                    || ip.is_multicast()
                    || ip.is_unspecified()
                    || ip == EC2_METADATA
            }
        };
        if is_special {
            return Err(ForbiddenAddress::Special(ip));
        }
        if ip.is_loopback() && !self.allows_loopback {
            return Err(ForbiddenAddress::Loopback(ip));
        }
        if self.own_ports.contains(&address.port()) && hivemind_base::net::is_local_address(ip) {
            return Err(ForbiddenAddress::OwnPort(address));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_host_a_port_and_perhaps_credentials() {
        let endpoint = ReceiverUrl::parse("https://user:p%40ss@[2001:db8::1]/a?b=c").unwrap();
        assert_eq!(
            (
                endpoint.host.as_str(),
                endpoint.port,
                endpoint.path.as_str()
            ),
            ("2001:db8::1", 443, "/a?b=c")
        );
        assert_eq!(
            (endpoint.authority.as_str(), endpoint.credentials.as_deref()),
            ("[2001:db8::1]", Some("user:p%40ss"))
        );
        assert_eq!(
            ReceiverUrl::parse("http://h:4322").map(|endpoint| (endpoint.port, endpoint.path)),
            Ok((4322, "/".to_owned()))
        );
        for (url, path) in [
            ("http://h?token=x", "/?token=x"),
            ("http://h:1?", "/?"),
            ("http://h#a", "/"),
            ("http://h//a?b#c", "//a?b"),
        ] {
            assert_eq!(ReceiverUrl::parse(url).unwrap().path, path);
            assert!(path.parse::<Uri>().is_ok(), "{path}");
        }
        for invalid in [
            "",
            "h",
            "/x",
            "http://",
            "http://:1/",
            "http://h:0/",
            "http://h:99999/",
            "http://a b/",
            "file:///etc/passwd",
        ] {
            assert!(ReceiverUrl::parse(invalid).is_err(), "{invalid}");
        }
        assert_eq!(
            ReceiverUrl::parse("ftp://h/"),
            Err(ReceiverUrlError::Scheme)
        );
        assert_eq!(
            ReceiverUrl::parse(&format!("http://h/{}", "x".repeat(MAX_URL_BYTES))),
            Err(ReceiverUrlError::TooLong)
        );
    }

    #[test]
    fn an_address_must_be_one_that_the_client_may_reach() {
        let check = |allows_loopback, address: &str| {
            AddressRules {
                allows_loopback,
                own_ports: vec![6553],
            }
            .check(address.parse().unwrap())
            .err()
            .map(|error| std::mem::discriminant(&error))
        };
        let ip = IpAddr::from([0; 4]);
        let loopback = ForbiddenAddress::Loopback(ip);
        let special = ForbiddenAddress::Special(ip);
        let [loopback, special] =
            [loopback, special].map(|error| Some(std::mem::discriminant(&error)));
        let own_port = Some(std::mem::discriminant(&ForbiddenAddress::OwnPort(
            ([0; 4], 0).into(),
        )));
        for address in [
            "127.0.0.1:80",
            "127.8.9.1:80",
            "[::1]:80",
            "[::ffff:127.0.0.1]:80",
        ] {
            assert_eq!(
                (check(false, address), check(true, address)),
                (loopback, None),
                "{address}"
            );
        }
        for address in [
            "169.254.169.254:80",
            "[::ffff:169.254.169.254]:80",
            "[fe80::1]:80",
            "[fd00:ec2::254]:80",
            "100.100.100.200:80",
            "224.0.0.1:80",
            "[ff02::1]:80",
            "0.0.0.0:80",
            "[::]:80",
            "255.255.255.255:80",
        ] {
            assert_eq!(check(true, address), special, "{address}");
        }
        assert_eq!(
            (check(true, "127.0.0.1:6553"), check(true, "192.0.2.1:6553")),
            (own_port, None)
        );
        assert_eq!(check(false, "10.0.0.1:80"), None);
    }

    #[tokio::test]
    async fn the_resolved_addresses_count_not_the_name() {
        let endpoint = ReceiverUrl::parse("http://localhost:1/").unwrap();
        let rules = |allows_loopback| AddressRules {
            allows_loopback,
            own_ports: Vec::new(),
        };
        assert!(matches!(
            endpoint.resolve(&rules(false), false).await,
            Err(ConnectError::Forbidden(ForbiddenAddress::Loopback(_)))
        ));
        assert!(
            !endpoint
                .resolve(&rules(true), false)
                .await
                .unwrap()
                .is_empty()
        );
    }
}
