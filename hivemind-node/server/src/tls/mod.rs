//! TLS for HTTP with the node's own certificate, and the limits of handshakes.

pub(crate) mod browser_certificate;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_net::{FairSlotPool, source_network};
use rustls::ServerConfig;
use rustls::crypto::ring::default_provider;
use rustls::server::ResolvesServerCert;
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// The first byte of a TLS connection (RFC 8446, section 5.1: content type `handshake`). No HTTP
/// method begins with it.
const TLS_HANDSHAKE: u8 = 22;
/// The protocol name of HTTP/1.1 in the handshake (RFC 7301).
const ALPN: &[u8] = b"http/1.1";

/// How long to wait for the first byte. TLS clients send first.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval at which a waiting connection checks for a free handshake slot.
const SLOT_POLL_INTERVAL: Duration = Duration::from_millis(20);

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

/// Why a TLS handshake failed. The client or the network is at fault.
#[derive(Debug, Error)]
pub(crate) enum TlsHandshakeError {
    /// The connection was interrupted, or the client rejected the certificate.
    #[error("TLS handshake failed: {0}")]
    Tls(#[from] io::Error),
    /// The handshake took too long.
    #[error("TLS handshake timed out")]
    Timeout,
    /// The client's network opens too many connections.
    #[error("too many connections from one address")]
    TooMany,
}

/// Waits for the first byte of a client, and leaves it in the stream.
pub(crate) async fn begins_handshake(
    stream: &TcpStream,
    limit: Duration,
) -> Result<bool, TlsHandshakeError> {
    let mut first = [0];
    timeout(limit, stream.peek(&mut first))
        .await
        .map_err(|_| TlsHandshakeError::Timeout)??;
    Ok(first == [TLS_HANDSHAKE])
}

/// The protocol of an accepted connection.
pub(crate) enum Negotiated {
    /// TLS, after a successful handshake.
    Tls(Box<TlsStream<TcpStream>>),
    /// Something else, probably plain HTTP.
    Plaintext(TcpStream),
}

/// Performs the TLS handshakes of one server. Their number is limited, because each costs a
/// signature. If all slots are taken, the client network with the most handshakes loses its oldest
/// one.
#[derive(Clone)]
pub(crate) struct TlsHandshaker {
    acceptor: TlsAcceptor,
    slots: FairSlotPool<IpAddr>,
    timeout: Duration,
}

impl TlsHandshaker {
    pub(crate) fn new(config: Arc<ServerConfig>, max_concurrent: usize, timeout: Duration) -> Self {
        TlsHandshaker {
            acceptor: config.into(),
            slots: FairSlotPool::new(max_concurrent, max_concurrent),
            timeout,
        }
    }

    /// Performs a handshake. The timeout includes the wait for a slot.
    pub(crate) async fn negotiate(
        &self,
        stream: TcpStream,
    ) -> Result<Negotiated, TlsHandshakeError> {
        let handshake = async {
            // A silent client does not take a slot.
            if !begins_handshake(&stream, FIRST_BYTE_TIMEOUT).await? {
                return Ok(Negotiated::Plaintext(stream));
            }
            let client = source_network(stream.peer_addr()?.ip());
            let slot = loop {
                match self.slots.acquire_or_revoke(client) {
                    Some(slot) => break slot,
                    None => sleep(SLOT_POLL_INTERVAL).await,
                }
            };
            tokio::select! {
                accepted = self.acceptor.accept(stream) => Ok(Negotiated::Tls(Box::new(accepted?))),
                () = slot.revoked() => Err(TlsHandshakeError::TooMany),
            }
        };
        timeout(self.timeout, handshake)
            .await
            .unwrap_or(Err(TlsHandshakeError::Timeout))
    }
}
