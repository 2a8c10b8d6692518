//! Tunnels to HTTPS receivers through an HTTP proxy (`CONNECT`, RFC 9110, section 9.3.6).
//!
//! The proxy gets the receiver's name, because its access rules list names, and the host may have
//! no DNS for the internet. So the proxy can connect to an address that this node has not checked.
//! That is safe only with TLS: a server without a certificate for the name never gets the request.
//! Plain HTTP therefore never uses the proxy.

use std::str::FromStr;
use std::time::Duration;
use std::{fmt, io};

use hivemind_base::net::connect_to;
use http::StatusCode;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::receiver_url::{AddressRules, ConnectError, ReceiverUrl, basic_authorization};

/// Behind a proxy, a firewall may drop DNS queries. They must not use up the time of the attempt.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum size of the headers in the proxy's response.
const MAX_HEADER_BYTES: usize = 16 << 10;

/// An HTTP proxy, parsed from `http://[USER:PASSWORD@]HOST:PORT`. It displays without credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpProxy(ReceiverUrl);

impl FromStr for HttpProxy {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match ReceiverUrl::parse(text) {
            Ok(url) if !url.is_tls => Ok(HttpProxy(url)),
            // The text can contain a password, so the error does not quote it.
            Ok(_) | Err(_) => {
                Err("expected a URL with http://, such as http://proxy.example.org:3128".to_owned())
            }
        }
    }
}

impl fmt::Display for HttpProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.host_and_port())
    }
}

impl HttpProxy {
    /// Connects to a receiver: through the proxy if it uses HTTPS and is not on loopback, and
    /// otherwise directly.
    pub(super) async fn connect(
        &self,
        receiver: &ReceiverUrl,
        rules: &AddressRules,
        is_slow: bool,
    ) -> Result<TcpStream, ConnectError> {
        if !receiver.is_tls || resolves_to_loopback(receiver, rules, is_slow).await? {
            return receiver.connect(rules, is_slow).await;
        }
        let target = receiver.host_and_port();
        let tunnel = self.open_tunnel(&target).await;
        tunnel.map_err(|source| ConnectError::Unreachable {
            address: format!("{target} through the proxy {self}"),
            source,
        })
    }

    async fn open_tunnel(&self, target: &str) -> io::Result<TcpStream> {
        let mut request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n");
        if let Some(credentials) = &self.0.credentials {
            let authorization = basic_authorization(credentials);
            request += &format!("Proxy-Authorization: {authorization}\r\n");
        }
        request += "\r\n";

        let mut stream = connect_to(&self.0.host_and_port()).await?;
        stream.write_all(request.as_bytes()).await?;
        let status = read_status(&mut stream).await?;
        if !status.is_success() {
            return Err(io::Error::other(format!("the proxy answers {status}")));
        }
        Ok(stream)
    }
}

/// Applies the address rules, as far as this node can resolve the receiver's name.
async fn resolves_to_loopback(
    receiver: &ReceiverUrl,
    rules: &AddressRules,
    is_slow: bool,
) -> Result<bool, ConnectError> {
    match timeout(LOOKUP_TIMEOUT, receiver.resolve(rules, is_slow)).await {
        Ok(Ok(addresses)) => Ok(addresses
            .iter()
            .any(|address| address.ip().to_canonical().is_loopback())),
        Ok(Err(ConnectError::Unresolved { .. })) | Err(_) => Ok(false),
        Ok(Err(error)) => Err(error),
    }
}

/// Reads the head of a response byte by byte, because all later bytes belong to the tunnel.
async fn read_status(stream: &mut TcpStream) -> io::Result<StatusCode> {
    let mut head = Vec::new();
    while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
        if head.len() >= MAX_HEADER_BYTES {
            return Err(io::Error::other("its response headers are too long"));
        }
        head.push(stream.read_u8().await?);
    }
    head.strip_prefix(b"HTTP/1.")
        .and_then(|rest| rest.split(u8::is_ascii_whitespace).nth(1))
        .and_then(|code| StatusCode::from_bytes(code).ok())
        .ok_or_else(|| io::Error::other("its response is not HTTP"))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    async fn mock_proxy() -> (TcpListener, HttpProxy) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://u:p%40ss@{}", listener.local_addr().unwrap());
        (listener, url.parse().unwrap())
    }

    fn rules(allows_loopback: bool) -> AddressRules {
        AddressRules {
            allows_loopback,
            own_ports: Vec::new(),
        }
    }

    #[tokio::test]
    async fn a_tunnel_opens_only_after_a_successful_response() {
        let (listener, proxy) = mock_proxy().await;
        let endless = "x".repeat(MAX_HEADER_BYTES + 1);
        for (response, opens) in [
            (
                "HTTP/1.0 200 Connection established\r\nVia: a\r\n\r\n!",
                true,
            ),
            ("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", false),
            ("HTTP/1.1 200 OK\r\n", false),
            ("hello 200\n\n", false),
            (&endless, false),
        ] {
            let serve = async {
                let expected = "CONNECT chat.test:443 HTTP/1.1\r\nHost: chat.test:443\r\n\
                                Proxy-Authorization: Basic dTpwQHNz\r\n\r\n";
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut request = vec![0; expected.len()];
                stream.read_exact(&mut request).await.unwrap();
                assert_eq!(request, expected.as_bytes());
                stream.write_all(response.as_bytes()).await.unwrap();
            };
            let (tunnel, ()) = tokio::join!(proxy.open_tunnel("chat.test:443"), serve);
            assert_eq!(tunnel.is_ok(), opens, "{response:.40}");
            if let Ok(mut tunnel) = tunnel {
                assert_eq!(tunnel.read_u8().await.unwrap(), b'!');
            }
        }
    }

    #[tokio::test]
    async fn the_address_rules_apply_and_loopback_bypasses_the_proxy() {
        let (_listener, proxy) = mock_proxy().await;
        let receiver = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = receiver.local_addr().unwrap();
        for scheme in ["http", "https"] {
            let url = ReceiverUrl::parse(&format!("{scheme}://{address}/")).unwrap();
            assert!(matches!(
                proxy.connect(&url, &rules(false), false).await,
                Err(ConnectError::Forbidden(_))
            ));
            let direct = proxy.connect(&url, &rules(true), false).await.unwrap();
            assert_eq!(direct.peer_addr().unwrap(), address);
        }
    }

    #[test]
    fn a_proxy_is_an_http_url_and_hides_its_password() {
        let proxy: HttpProxy = "http://u:hunter2@[::1]:3128/".parse().unwrap();
        assert_eq!(proxy.to_string(), "[::1]:3128");
        assert!(!format!("{proxy:?}").contains("hunter2"));
        for invalid in ["https://u:hunter2@a", "socks5://a:1", "http://a:0", "a b"] {
            assert!(
                !invalid
                    .parse::<HttpProxy>()
                    .unwrap_err()
                    .contains("hunter2")
            );
        }
    }
}
