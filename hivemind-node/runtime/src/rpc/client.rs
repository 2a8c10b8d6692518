//! Connects to other nodes, and sends a request to one of them, or to voters until one decides it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{ClusterId, Digest256, PublicKey};
use hivemind_core::view::View;
use hivemind_pki::{
    Fingerprint, NodeIdentity, PeerVerifier, ServerCertificateCheck, TlsVerifier, Validity,
    ca_cluster, ca_signed_by,
};
use hivemind_transport::{
    ENROLL_ALPN, IdentityError, extended_timeout, has_small_mtu, is_other_ca_error,
    peer_public_key, round_trip,
};
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ClientConfig, Connection, ConnectionError, Endpoint, TransportConfig, VarInt};
use rustls::CertificateError;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::crypto::ring::default_provider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, UnixTime};
use tokio::time::{Instant, timeout};

use super::enroll_error::EnrollError;
use super::error::{Cause, is_tls_alert, within};
use super::protocol::{
    EnrollmentRequest, EnrollmentResponse, MAX_VOTERS, channel_binding, receive_message,
    send_message,
};
use super::server_failure::ServerFailure;

/// Maximum time to get a decision, over all servers. Long enough for a few leader elections.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum time until the first response from a server, whose round trip is still unknown.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(3_500);
/// Maximum time to wait for a response. The Raft group gives up a proposal after 5 s.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
const RETRY_DELAY: Duration = Duration::from_millis(300);
/// The second list of servers is asked if the first one has not decided within this time.
const HEAD_START: Duration = Duration::from_millis(500);

/// The server of an enrollment connection, a verified member of a cluster.
pub(crate) struct VerifiedServer {
    pub(crate) address: SocketAddr,
    pub(crate) cluster: ClusterId,
    /// Certificates of the CAs that verified the server.
    pub(crate) roots: Vec<CertificateDer<'static>>,
    pub(crate) channel: Digest256,
}

/// How the client verifies that a server belongs to the cluster.
#[derive(Clone, Debug)]
pub(crate) enum ExpectedCa {
    /// The server must send a CA certificate with this fingerprint.
    Fingerprint(Fingerprint),
    /// The server must send a CA certificate whose key this bootstrap token has signed.
    SignedBy(PublicKey),
    /// One of these CAs must have issued the server's certificate.
    Roots(Vec<CertificateDer<'static>>),
    /// Any CA that the server sends. This proves nothing about the server.
    Any,
}

impl ExpectedCa {
    /// Returns the trusted CA certificates. Returns `None` if the server did not send the expected
    /// one.
    fn roots(&self, intermediates: &[CertificateDer<'_>]) -> Option<Vec<CertificateDer<'static>>> {
        match self {
            // Search from the end, because a cross certificate with the same key may come before
            // the CA certificate.
            ExpectedCa::Fingerprint(expected) => {
                let ca = intermediates
                    .iter()
                    .rev()
                    .find(|root| Fingerprint::of_certificate(root) == Some(*expected))?;
                Some(vec![ca.clone().into_owned()])
            }
            ExpectedCa::SignedBy(token) => Some(vec![ca_signed_by(token, intermediates)?]),
            ExpectedCa::Roots(roots) => Some(roots.clone()),
            ExpectedCa::Any => Some(
                intermediates
                    .iter()
                    .map(|root| root.clone().into_owned())
                    .collect(),
            ),
        }
    }
}

pub(crate) struct RpcClient {
    expected_ca: ExpectedCa,
    config: ClientConfig,
    /// Configuration without a client certificate, for servers that reject the node's certificate.
    anonymous_config: Option<ClientConfig>,
    endpoint: Endpoint,
    /// The round trip that [`RpcClient::connect_to_member`] expects.
    pub(crate) round_trip: Duration,
}

impl RpcClient {
    pub(crate) fn anonymous(expected_ca: ExpectedCa) -> Result<Self, EnrollError> {
        RpcClient::new(expected_ca, None)
    }

    /// Creates a client that authenticates with the node's certificate.
    pub(crate) fn member(identity: &NodeIdentity) -> Result<Self, EnrollError> {
        RpcClient::new(ExpectedCa::Roots(identity.roots().to_vec()), Some(identity))
    }

    /// Creates a client for servers that may not trust the CA of this node.
    ///
    /// It authenticates with the node's certificate, because members have their own connection
    /// limit. If a server rejects the certificate, which happens after its CA was retired, the
    /// client connects without one.
    pub(crate) fn member_or_anonymous(identity: &NodeIdentity) -> Result<Self, EnrollError> {
        let expected_ca = ExpectedCa::Roots(identity.roots().to_vec());
        if identity.validity().is_none() {
            return RpcClient::anonymous(expected_ca);
        }
        let anonymous_config = Some(client_config(&expected_ca, None, identity.validity())?);
        Ok(RpcClient {
            anonymous_config,
            ..RpcClient::member(identity)?
        })
    }

    /// Retransmits its first packet after 30 ms instead of a second. Voters that start together
    /// listen a moment after each other.
    pub(crate) fn for_short_waits(mut self) -> Self {
        let mut transport = TransportConfig::default();
        transport.initial_rtt(Duration::from_millis(10));
        self.config.transport_config(Arc::new(transport));
        self
    }

    /// Lets connections be idle for as long as the server allows, instead of 30 s.
    pub(crate) fn for_long_waits(mut self) -> Self {
        let mut transport = TransportConfig::default();
        transport.max_idle_timeout(None);
        self.config.transport_config(Arc::new(transport));
        self
    }

    /// Keeps connections open while the server works on a response. A dead server is still noticed
    /// after 30 s.
    pub(crate) fn with_keep_alive(mut self) -> Self {
        let mut transport = TransportConfig::default();
        transport.keep_alive_interval(Some(Duration::from_secs(5)));
        self.config.transport_config(Arc::new(transport));
        self
    }

    fn new(expected_ca: ExpectedCa, identity: Option<&NodeIdentity>) -> Result<Self, EnrollError> {
        let config = client_config(
            &expected_ca,
            identity,
            identity.and_then(NodeIdentity::validity),
        )?;
        let dual = Endpoint::client((Ipv6Addr::UNSPECIFIED, 0).into());
        let endpoint = dual
            .or_else(|_no_ipv6| Endpoint::client((Ipv4Addr::UNSPECIFIED, 0).into()))
            .inspect_err(|error| tracing::debug!(%error, "cannot open a UDP socket for a call"))
            .map_err(EnrollError::Socket)?;
        Ok(RpcClient {
            expected_ca,
            config,
            anonymous_config: None,
            endpoint,
            round_trip: Duration::ZERO,
        })
    }

    /// Sends the request to one server after the other, and to the voters that they redirect to.
    /// Retries this until a server decides the request, or until the timeout.
    pub(crate) async fn request(
        &self,
        addresses: &[SocketAddr],
        create_request: impl Fn(&VerifiedServer) -> EnrollmentRequest,
    ) -> Result<(EnrollmentResponse, VerifiedServer), EnrollError> {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let mut servers: BTreeSet<SocketAddr> = addresses.iter().copied().collect();
        let mut pending: VecDeque<SocketAddr> = addresses.iter().copied().collect();
        let mut results = BTreeMap::new();
        let mut other_cluster = None;
        let mut connect_timeout = CONNECT_TIMEOUT;
        loop {
            while let Some(address) = pending.pop_front() {
                match self
                    .request_from(address, connect_timeout, &create_request)
                    .await
                {
                    Ok((EnrollmentResponse::Redirect { voters }, _)) => {
                        results.insert(address, ServerFailure::Redirected);
                        let new_voters = voters
                            .into_iter()
                            .filter(|voter| servers.len() < MAX_VOTERS && servers.insert(*voter));
                        pending.extend(new_voters.collect::<Vec<_>>());
                    }
                    Ok((EnrollmentResponse::RetryLater, _)) => {
                        results.insert(address, ServerFailure::RetryLater);
                    }
                    Ok(decision) => return Ok(decision),
                    Err(Cause::OtherCa) => {
                        other_cluster.get_or_insert(address);
                        results.insert(address, ServerFailure::OtherCluster);
                    }
                    Err(cause) => {
                        results.insert(address, ServerFailure::from(&cause));
                    }
                }
                if Instant::now() >= deadline {
                    break;
                }
            }
            // If all servers belong to another cluster, a retry does not help.
            if let Some(address) = other_cluster
                && results
                    .values()
                    .all(|why| *why == ServerFailure::OtherCluster)
            {
                return Err(EnrollError::OtherCa { address });
            }
            if Instant::now() + RETRY_DELAY >= deadline || servers.is_empty() {
                if let Some((address, why)) = results
                    .iter_mut()
                    .find(|(_, why)| **why == ServerFailure::Silent)
                    && has_small_mtu(*address).await
                {
                    *why = ServerFailure::SmallMtu;
                }
                let descriptions = results
                    .into_iter()
                    .map(|(address, why)| (address, why.description()))
                    .collect();
                return Err(EnrollError::NoDecision(descriptions));
            }
            // If no server responds, the link of this host may be slow.
            let longest = if results.values().all(|why| *why == ServerFailure::Silent) {
                CONNECT_TIMEOUT * 2
            } else {
                connect_timeout
            };
            connect_timeout = deadline
                .duration_since(Instant::now())
                .clamp(CONNECT_TIMEOUT, longest);
            tokio::time::sleep(RETRY_DELAY).await;
            pending.extend(servers.iter().copied());
        }
    }

    /// Like [`request`](Self::request), with two lists of servers. Silent servers in one list do
    /// not use up the time of the other.
    pub(crate) async fn request_from_either(
        &self,
        first: &[SocketAddr],
        second: &[SocketAddr],
        create_request: impl Fn(&VerifiedServer) -> EnrollmentRequest,
    ) -> Result<(EnrollmentResponse, VerifiedServer), EnrollError> {
        let mut from_first = pin!(self.request(first, &create_request));
        if second.is_empty() {
            return from_first.await;
        }
        if first.is_empty() {
            return self.request(second, &create_request).await;
        }
        let mut from_second = pin!(async {
            tokio::time::sleep(HEAD_START).await;
            self.request(second, &create_request).await
        });
        let (earlier, has_first_ended) = tokio::select! {
            result = &mut from_first => (result, true),
            result = &mut from_second => (result, false),
        };
        let Err(earlier) = earlier else {
            return earlier;
        };
        let later = if has_first_ended {
            from_second.await
        } else {
            from_first.await
        };
        let Err(EnrollError::NoDecision(mut results)) = later else {
            return later;
        };
        match earlier {
            EnrollError::NoDecision(more) => results.extend(more),
            EnrollError::OtherCa { address } => {
                results.push((address, ServerFailure::OtherCluster.description()));
            }
            other => return Err(other),
        }
        results.sort_unstable();
        results.dedup();
        Err(EnrollError::NoDecision(results))
    }

    /// Checks that a member of the cluster responds at an address, with a TLS handshake. Returns
    /// its key.
    pub(crate) async fn check_reachable(
        &self,
        address: SocketAddr,
    ) -> Result<Option<PublicKey>, ServerFailure> {
        match self.connect(&self.config, address, CONNECT_TIMEOUT).await {
            Ok(connection) => {
                let key = peer_public_key(&connection);
                connection.close(VarInt::from_u32(0), b"");
                Ok(key)
            }
            Err(cause) => {
                tracing::debug!(%address, %cause, "cannot connect to a node");
                Err(ServerFailure::from(&cause))
            }
        }
    }

    /// Sends a request to one member. `None` if it does not respond, or is not a member of the
    /// cluster.
    pub(crate) async fn ask(
        &self,
        address: SocketAddr,
        request: &EnrollmentRequest,
    ) -> Option<EnrollmentResponse> {
        let (response, _) = self.call(address, |_| request.clone()).await.ok()?;
        Some(response)
    }

    /// Sends a request to one server. Also returns that server, or the cause of a failure.
    pub(crate) async fn call(
        &self,
        address: SocketAddr,
        create_request: impl Fn(&VerifiedServer) -> EnrollmentRequest,
    ) -> Result<(EnrollmentResponse, VerifiedServer), Cause> {
        self.request_from(address, CONNECT_TIMEOUT, create_request)
            .await
    }

    /// Connects to the member with this key.
    pub(crate) async fn connect_to_member(
        &self,
        address: SocketAddr,
        key: PublicKey,
    ) -> Result<Connection, Cause> {
        let connection = self
            .connect(&self.config, address, CONNECT_TIMEOUT + self.round_trip)
            .await?;
        if peer_public_key(&connection) != Some(key) {
            return Err(Cause::OtherMember);
        }
        Ok(connection)
    }

    /// Waits up to `connect_timeout` for the first response. The time that this takes sets the
    /// limit for the rest of the handshake.
    async fn connect(
        &self,
        config: &ClientConfig,
        address: SocketAddr,
        connect_timeout: Duration,
    ) -> Result<Connection, Cause> {
        let mut connecting = self
            .endpoint
            .connect_with(config.clone(), address, "hivemind")?;
        let started = Instant::now();
        let refused = |error: ConnectionError| {
            if is_other_ca_error(&error) {
                Cause::OtherCa
            } else {
                Cause::Refused(error)
            }
        };
        timeout(connect_timeout, connecting.handshake_data())
            .await
            .map_err(|_elapsed| Cause::ConnectTimeout)?
            .map_err(refused)?;
        let limit = extended_timeout(CONNECT_TIMEOUT, started.elapsed());
        timeout(limit, connecting)
            .await
            .map_err(|_elapsed| Cause::HandshakeTimeout)?
            .map_err(refused)
    }

    async fn request_from(
        &self,
        address: SocketAddr,
        connect_timeout: Duration,
        create_request: impl Fn(&VerifiedServer) -> EnrollmentRequest,
    ) -> Result<(EnrollmentResponse, VerifiedServer), Cause> {
        let result = self
            .request_with(&self.config, address, connect_timeout, &create_request)
            .await;
        let result = match &self.anonymous_config {
            Some(anonymous_config) if matches!(result, Err(Cause::CertificateRejected)) => {
                self.request_with(anonymous_config, address, connect_timeout, &create_request)
                    .await
            }
            Some(_) | None => result,
        };
        result.inspect_err(|cause| tracing::debug!(%address, %cause, "a call to a node failed"))
    }

    async fn request_with(
        &self,
        config: &ClientConfig,
        address: SocketAddr,
        connect_timeout: Duration,
        create_request: impl Fn(&VerifiedServer) -> EnrollmentRequest,
    ) -> Result<(EnrollmentResponse, VerifiedServer), Cause> {
        let connection = self.connect(config, address, connect_timeout).await?;
        let result = match self.verified_server(&connection, address) {
            Some(server) => {
                let limit = extended_timeout(RESPONSE_TIMEOUT, round_trip(&connection));
                let response = within(limit, exchange(&connection, &create_request(&server))).await;
                response.map(|response| (response, server))
            }
            None => Err(Cause::InvalidMessage),
        };
        // The server checks the client certificate only after the client's handshake is complete.
        let is_refused = connection
            .close_reason()
            .is_some_and(|error| is_tls_alert(&error));
        connection.close(VarInt::from_u32(0), b"");
        match result {
            Err(_) if is_refused => Err(Cause::CertificateRejected),
            result => result,
        }
    }

    /// Returns the identity of the server, which the TLS verifier has accepted.
    fn verified_server(
        &self,
        connection: &Connection,
        address: SocketAddr,
    ) -> Option<VerifiedServer> {
        let chain = connection
            .peer_identity()?
            .downcast::<Vec<CertificateDer<'static>>>()
            .ok()?;
        let roots = self.expected_ca.roots(chain.get(1..)?)?;
        Some(VerifiedServer {
            address,
            cluster: roots.first().and_then(ca_cluster)?,
            roots,
            channel: channel_binding(connection)?,
        })
    }
}

fn client_config(
    expected_ca: &ExpectedCa,
    identity: Option<&NodeIdentity>,
    own_validity: Option<Validity>,
) -> Result<ClientConfig, EnrollError> {
    let provider = Arc::new(default_provider());
    let algorithms = provider.signature_verification_algorithms;
    let verifier = TlsVerifier::new(
        ClusterVerifier {
            expected_ca: expected_ca.clone(),
            own_validity,
            algorithms,
        },
        algorithms,
    );
    let builder = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(IdentityError::from)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut tls = match identity {
        None => builder.with_no_client_auth(),
        Some(identity) => {
            let key =
                PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(identity.keys().pkcs8().to_vec()));
            builder
                .with_client_auth_cert(identity.chain().to_vec(), key)
                .map_err(IdentityError::from)?
        }
    };
    tls.alpn_protocols = vec![ENROLL_ALPN.to_vec()];
    Ok(ClientConfig::new(Arc::new(
        QuicClientConfig::try_from(tls).map_err(IdentityError::from)?,
    )))
}

async fn exchange(
    connection: &Connection,
    request: &EnrollmentRequest,
) -> Result<EnrollmentResponse, Cause> {
    let (mut send, mut receive) = connection.open_bi().await?;
    send_message(&mut send, request).await?;
    receive_message(&mut receive).await
}

/// Accepts the certificates of all members of the expected cluster.
#[derive(Debug)]
struct ClusterVerifier {
    expected_ca: ExpectedCa,
    /// `None` if this node has no certificate yet.
    own_validity: Option<Validity>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertificateCheck for ClusterVerifier {
    fn check_server(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        let unknown = || rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer);
        let roots = self.expected_ca.roots(intermediates).ok_or_else(unknown)?;
        let now = self.own_validity.map_or(now, |own| own.time_for_peers(now));
        PeerVerifier::new(&roots, self.algorithms)
            .ok_or_else(unknown)?
            .check_server(certificate, intermediates, now)
    }
}

/// One address of each other voter. On a ship, the home voter comes first.
pub(crate) fn voter_addresses(view: &View) -> Vec<SocketAddr> {
    let mut others: Vec<_> = view
        .cluster_state
        .voters()
        .filter(|node| *node != view.node)
        .collect();
    others.sort_by_cached_key(|node| Some(*node) != view.home_voter_of(view.node));
    others
        .into_iter()
        .filter_map(|node| view.member(node)?.addresses.first().copied())
        .collect()
}
