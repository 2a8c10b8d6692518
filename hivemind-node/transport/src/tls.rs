//! TLS and QUIC configuration: TLS 1.3 with certificates on both sides, the ALPN protocols, and the
//! QUIC limits.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::PublicKey;
use hivemind_pki::{NodeIdentity, ReloadablePeerVerifier, TlsVerifier, Validity};
use parking_lot::RwLock;
use quinn::crypto::rustls::{
    HandshakeData, NoInitialCipherSuite, QuicClientConfig, QuicServerConfig,
};
use quinn::{
    AckFrequencyConfig, ClientConfig, ConnectionId, ConnectionIdGenerator, EndpointConfig,
    IdleTimeout, ServerConfig, TransportConfig, VarInt,
};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use rustls::SignatureScheme;
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::crypto::ring::default_provider;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use thiserror::Error;

use super::acknowledgements::ObserverFactory;
use super::settings::TransportSettings;

const PEER_ALPN: &[u8] = b"hivemind/1";
/// The application protocol of connections for enrollment.
pub const ENROLL_ALPN: &[u8] = b"hivemind-enroll/1";

/// Maximum number of concurrent streams. The memory of an idle connection grows with it.
const MAX_STREAMS: u32 = 100;
pub(super) const STREAM_WINDOW: u32 = 1 << 20;
pub(super) const CONNECTION_WINDOW: u32 = 4 << 20;
/// Maximum size of unread datagrams, and of unsent ones, in bytes. The oldest are dropped.
const DATAGRAM_BUFFER: usize = 256 << 10;
/// A peer may leave this many packets unacknowledged for up to 25 ms, so that its response carries
/// the acknowledgement. With QUIC's default of one, a notice and the next request already cost a
/// packet more. A higher value would stall a small congestion window.
const UNACKNOWLEDGED_PACKETS: u32 = 2;
/// The same across the link of a ship. At 128 kbit/s, packets are 80 ms apart, so each would get
/// its own acknowledgement after 25 ms. QUIC shortens the delay to the round trip.
const SHIP_UNACKNOWLEDGED_PACKETS: u32 = 3;
const SHIP_ACKNOWLEDGEMENT_DELAY: Duration = Duration::from_millis(250);
/// A handshake is retried after three of these. With QUIC's default, that would happen while its
/// packets wait for a busy link.
const SHIP_ROUND_TRIP: Duration = Duration::from_millis(500);
const CONNECTION_ID_LEN: usize = 8;
/// The time between searches for a larger MTU. On a path through a tunnel, each search loses three
/// full packets in each direction.
const MTU_SEARCH_INTERVAL: Duration = Duration::from_hours(6);

/// Why an identity cannot be used.
#[derive(Debug, Error)]
pub enum IdentityError {
    /// The trusted certificates are not CA certificates of a hivemind cluster.
    #[error(
        "the identity does not trust the CA of a hivemind cluster; issue it with this cluster's CA"
    )]
    Ca,
    /// The certificate is invalid, or does not match the key.
    #[error("the certificate does not match the key: {0}; issue a certificate for this key")]
    Certificate(#[from] rustls::Error),
    /// The new certificate is for another key.
    #[error("the new certificate is for another key; restart the node to change its key")]
    OtherKey,
    /// The initial cipher suite of QUIC is missing.
    #[error(transparent)]
    CipherSuite(#[from] NoInitialCipherSuite),
}

pub(super) struct QuicConfigs {
    pub(super) endpoint: EndpointConfig,
    pub(super) server: ServerConfig,
    pub(super) client: ClientConfig,
    pub(super) ship: ShipConfigs,
    pub(super) certificate_resolver: Arc<CertificateResolver>,
}

/// Both ends of a connection that a ship opens. They save bytes instead of time.
///
/// The shore must choose before it sees a certificate. So a ship starts with a short connection id,
/// while all others have quinn's 20 bytes. That hint grants nothing, and needs no authentication.
#[derive(Debug)]
pub(super) struct ShipConfigs {
    pub(super) client: ClientConfig,
    server: Arc<ServerConfig>,
}

impl ShipConfigs {
    fn new(
        mut client: ClientConfig,
        mut server: ServerConfig,
        settings: &TransportSettings,
    ) -> Self {
        let mut acknowledgements = acknowledgements_after(SHIP_UNACKNOWLEDGED_PACKETS);
        acknowledgements.max_ack_delay(Some(SHIP_ACKNOWLEDGEMENT_DELAY));
        let mut transport = transport(settings);
        transport
            .ack_frequency_config(Some(acknowledgements))
            .initial_rtt(SHIP_ROUND_TRIP);
        // The search costs 3 kB, and larger packets save 1 %. Most connections of a ship carry too
        // little for that.
        transport.mtu_discovery_config(None);
        let transport = Arc::new(transport);
        server.transport_config(transport.clone());
        client.transport_config(transport);
        client.initial_dst_cid_provider(Arc::new(|| {
            RandomConnectionIds(SystemRandom::new()).generate_cid()
        }));
        ShipConfigs {
            client,
            server: Arc::new(server),
        }
    }

    /// `None` if the peer is not on a ship.
    pub(super) fn server_for(&self, incoming: &quinn::Incoming) -> Option<Arc<ServerConfig>> {
        (incoming.orig_dst_cid().len() == CONNECTION_ID_LEN).then(|| self.server.clone())
    }
}

impl QuicConfigs {
    pub(super) fn new(
        identity: &NodeIdentity,
        settings: &TransportSettings,
    ) -> Result<Self, IdentityError> {
        let provider = Arc::new(default_provider());
        let algorithms = provider.signature_verification_algorithms;
        let peer_verifier =
            ReloadablePeerVerifier::new(identity.roots(), algorithms).ok_or(IdentityError::Ca)?;
        let verifier = Arc::new(TlsVerifier::new(peer_verifier.clone(), algorithms));
        let certificate_resolver = Arc::new(CertificateResolver::new(identity, peer_verifier)?);

        let mut server = rustls::ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_client_cert_verifier(verifier.clone())
            .with_cert_resolver(certificate_resolver.clone());
        server.alpn_protocols = vec![PEER_ALPN.to_vec(), ENROLL_ALPN.to_vec()];
        // Disable session resumption, so that every connection verifies the certificates.
        server.send_tls13_tickets = 0;
        let mut client = rustls::ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(verifier)
            .with_client_cert_resolver(certificate_resolver.clone());
        client.alpn_protocols = vec![PEER_ALPN.to_vec()];
        client.resumption = Resumption::disabled();

        let transport = Arc::new(transport(settings));
        let mut server = ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(server)?));
        server.transport_config(transport.clone());
        let mut client = ClientConfig::new(Arc::new(QuicClientConfig::try_from(client)?));
        client.transport_config(transport);
        let ship = ShipConfigs::new(client.clone(), server.clone(), settings);
        Ok(QuicConfigs {
            endpoint: endpoint(identity),
            server,
            client,
            ship,
            certificate_resolver,
        })
    }
}

/// Selects the certificate for each handshake. The certificate can be replaced while the node runs.
#[derive(Debug)]
pub(super) struct CertificateResolver {
    own_key: PublicKey,
    peer_verifier: ReloadablePeerVerifier,
    current: RwLock<Current>,
}

#[derive(Clone, Debug)]
struct Current {
    /// Certificates for peers, which know the CA.
    for_peers: Arc<CertifiedKey>,
    /// Certificates for nodes that enroll, with the CA certificate, because they know only its
    /// fingerprint.
    for_enrollment: Arc<CertifiedKey>,
    validity: Option<Validity>,
    identity: NodeIdentity,
}

impl Current {
    fn of(identity: &NodeIdentity) -> Result<Self, IdentityError> {
        let pkcs8 = PrivatePkcs8KeyDer::from(identity.keys().pkcs8().to_vec());
        let key = default_provider()
            .key_provider
            .load_private_key(PrivateKeyDer::Pkcs8(pkcs8))?;
        let for_peers = CertifiedKey::new(identity.chain().to_vec(), key.clone());
        for_peers.keys_match()?;
        let chain_with_ca = identity
            .chain()
            .iter()
            .chain(identity.roots())
            .cloned()
            .collect();
        let for_enrollment = Arc::new(CertifiedKey::new(chain_with_ca, key));
        Ok(Current {
            for_peers: Arc::new(for_peers),
            for_enrollment,
            validity: identity.validity(),
            identity: identity.clone(),
        })
    }
}

impl CertificateResolver {
    fn new(
        identity: &NodeIdentity,
        peer_verifier: ReloadablePeerVerifier,
    ) -> Result<Self, IdentityError> {
        let current = Current::of(identity)?;
        peer_verifier.set_own_validity(current.validity);
        Ok(CertificateResolver {
            own_key: identity.public(),
            peer_verifier,
            current: RwLock::new(current),
        })
    }

    pub(super) fn replace_identity(&self, identity: &NodeIdentity) -> Result<(), IdentityError> {
        if identity.public() != self.own_key {
            return Err(IdentityError::OtherKey);
        }
        let renewed = Current::of(identity)?;
        self.peer_verifier
            .set_roots(identity.roots(), identity.recovery_key())
            .ok_or(IdentityError::Ca)?;
        self.peer_verifier.set_own_validity(renewed.validity);
        *self.current.write() = renewed;
        Ok(())
    }

    pub(super) fn validity(&self) -> Option<Validity> {
        self.current().validity
    }

    pub(super) fn identity(&self) -> NodeIdentity {
        self.current().identity
    }

    fn current(&self) -> Current {
        self.current.read().clone()
    }
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let enrolls = hello
            .alpn()
            .is_some_and(|mut names| names.any(|name| name == ENROLL_ALPN));
        let current = self.current();
        Some(if enrolls {
            current.for_enrollment
        } else {
            current.for_peers
        })
    }
}

impl ResolvesClientCert for CertificateResolver {
    fn resolve(
        &self,
        _root_hint_subjects: &[&[u8]],
        _schemes: &[SignatureScheme],
    ) -> Option<Arc<CertifiedKey>> {
        Some(self.current().for_peers)
    }

    fn has_certs(&self) -> bool {
        true
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    Peers,
    Enrollment,
}

pub(super) fn protocol_of(connection: &quinn::Connection) -> Option<Protocol> {
    let data = connection
        .handshake_data()?
        .downcast::<HandshakeData>()
        .ok()?;
    match data.protocol.as_deref() {
        Some(PEER_ALPN) => Some(Protocol::Peers),
        Some(ENROLL_ALPN) => Some(Protocol::Enrollment),
        Some(_) | None => None,
    }
}

fn acknowledgements_after(unacknowledged_packets: u32) -> AckFrequencyConfig {
    let mut acknowledgements = AckFrequencyConfig::default();
    acknowledgements.ack_eliciting_threshold(VarInt::from_u32(unacknowledged_packets));
    // A gap is still reported at once. Few packets may follow a lost one.
    acknowledgements.reordering_threshold(VarInt::from_u32(1));
    acknowledgements
}

fn transport(settings: &TransportSettings) -> TransportConfig {
    let mut transport = TransportConfig::default();
    // With more than half of the range from 1,200 to 1,452 bytes, a new connection needs one probe
    // of full size instead of four.
    transport.mtu_discovery_config(Some(
        quinn::MtuDiscoveryConfig::default()
            .minimum_change(127)
            .interval(MTU_SEARCH_INTERVAL)
            .clone(),
    ));
    transport.ack_frequency_config(Some(acknowledgements_after(UNACKNOWLEDGED_PACKETS)));
    let idle =
        IdleTimeout::try_from(settings.idle_timeout).expect("an idle timeout is far below 2^62 ms");
    transport
        .max_concurrent_uni_streams(VarInt::from_u32(MAX_STREAMS))
        .max_concurrent_bidi_streams(VarInt::from_u32(0))
        .stream_receive_window(VarInt::from_u32(STREAM_WINDOW))
        .receive_window(VarInt::from_u32(CONNECTION_WINDOW))
        .send_window(u64::from(CONNECTION_WINDOW))
        .datagram_receive_buffer_size(Some(DATAGRAM_BUFFER))
        .datagram_send_buffer_size(DATAGRAM_BUFFER)
        .congestion_controller_factory(Arc::new(ObserverFactory))
        .max_idle_timeout(Some(idle))
        .keep_alive_interval(None);
    transport
}

/// Creates the endpoint configuration.
///
/// The key for stateless resets (RFC 9000 section 10.3) is derived from the node's key. So a
/// restarted process can respond to packets of old connections with a reset, and peers notice the
/// restart immediately.
fn endpoint(identity: &NodeIdentity) -> EndpointConfig {
    let seed = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, identity.keys().pkcs8()),
        b"hivemind stateless reset 1",
    );
    let mut endpoint =
        EndpointConfig::new(Arc::new(hmac::Key::new(hmac::HMAC_SHA256, seed.as_ref())));
    // Resets also respond to path probes. After an outage, thousands of hosts wait for one, and the
    // default allows 50 a second.
    endpoint.min_reset_interval(Duration::from_micros(200));
    endpoint.cid_generator(|| Box::new(RandomConnectionIds(SystemRandom::new())));
    endpoint
}

/// Generates random connection ids. Ids of an earlier process get a stateless reset.
struct RandomConnectionIds(SystemRandom);

impl ConnectionIdGenerator for RandomConnectionIds {
    fn generate_cid(&mut self) -> ConnectionId {
        let mut id = [0; CONNECTION_ID_LEN];
        self.0
            .fill(&mut id)
            .expect("the operating system provided randomness for the node's key before");
        ConnectionId::new(&id)
    }

    fn cid_len(&self) -> usize {
        CONNECTION_ID_LEN
    }

    fn cid_lifetime(&self) -> Option<Duration> {
        None
    }
}

/// Returns the peer's certificate, which the TLS verifier has accepted.
pub fn peer_certificate(
    connection: &quinn::Connection,
) -> Option<rustls::pki_types::CertificateDer<'static>> {
    let identity = connection.peer_identity()?;
    let chain = identity
        .downcast::<Vec<rustls::pki_types::CertificateDer<'static>>>()
        .ok()?;
    chain.into_iter().next()
}

/// The key in the certificate of the peer.
pub fn peer_public_key(connection: &quinn::Connection) -> Option<PublicKey> {
    hivemind_pki::certificate_key(&peer_certificate(connection)?)
}
