//! TLS for HTTP with the node's own certificate.

pub(crate) mod browser_certificate;

use std::io;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::crypto::ring::default_provider;
use rustls::server::ResolvesServerCert;
use tokio::net::TcpStream;

/// The first byte of a TLS connection (RFC 8446, section 5.1: content type `handshake`). No HTTP
/// method begins with it.
const TLS_HANDSHAKE: u8 = 22;
/// The protocol name of HTTP/1.1 in the handshake (RFC 7301).
const ALPN: &[u8] = b"http/1.1";

/// TLS 1.3 with the certificate that `certificate_resolver` returns in each handshake. Sessions are
/// not resumed, so a renewed certificate is used at once.
pub(crate) fn server_config(
    certificate_resolver: Arc<dyn ResolvesServerCert>,
) -> Arc<ServerConfig> {
    let builder = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_protocol_versions(&[&rustls::version::TLS13]);
    let mut config = builder
        .expect("the provider has cipher suites of TLS 1.3")
        .with_no_client_auth()
        .with_cert_resolver(certificate_resolver);
    config.alpn_protocols = vec![ALPN.to_vec()];
    config.send_tls13_tickets = 0;
    Arc::new(config)
}

/// Waits for the first byte of a client, and leaves it in the stream.
pub(crate) async fn begins_handshake(stream: &TcpStream) -> io::Result<bool> {
    let mut first = [0];
    stream.peek(&mut first).await?;
    Ok(first == [TLS_HANDSHAKE])
}
