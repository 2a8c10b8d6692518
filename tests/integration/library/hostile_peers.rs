//! Tests with peers that violate the protocol. Each violation is refused and counted, and other
//! peers are not affected.

use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::{Channel, STREAM_LIMIT};
use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::machine::Destination;
use hivemind_core::rng::Rng;
use hivemind_node::Node;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_transport::{
    ConnectionRefusal, Inbox, Transport, TransportEvent, TransportSettings, WireVersions,
};
use quinn::crypto::rustls::QuicClientConfig;
use quinn::udp::{RecvMeta, Transmit};
use quinn::{
    AsyncUdpSocket, ClientConfig, Connection, Endpoint, EndpointConfig, RecvStream, Runtime,
    SendStream, TokioRuntime, UdpPoller,
};
use rustls::crypto::ring::default_provider;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};

const TIMEOUT: Duration = Duration::from_secs(20);

struct Victim {
    ca: CertificateAuthority,
    transport: Transport,
    incoming: Inbox,
}

fn issue(ca: &CertificateAuthority) -> NodeIdentity {
    ca.issue(
        Arc::new(Ed25519Keys::generate().unwrap()),
        &NodeName::new("peer").unwrap(),
    )
    .unwrap()
}

fn victim() -> Victim {
    let ca = CertificateAuthority::new(ClusterId(7)).unwrap();
    let settings = TransportSettings {
        frame_timeout: Duration::from_millis(200),
        ..TransportSettings::default()
    };
    let (transport, incoming) =
        Transport::bind("127.0.0.1:0".parse().unwrap(), &issue(&ca), settings).unwrap();
    Victim {
        ca,
        transport,
        incoming,
    }
}

impl Victim {
    async fn wait_for_refusal(&self, reason: ConnectionRefusal) {
        let wait = async {
            while !self.transport.stats().refused.contains_key(&reason) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(TIMEOUT, wait)
            .await
            .unwrap_or_else(|_| panic!("{reason:?} is missing in {:?}", self.transport.stats()));
    }

    async fn next_frame(&mut self) -> Bytes {
        loop {
            let next = tokio::time::timeout(TIMEOUT, self.incoming.recv())
                .await
                .expect("no frame in time")
                .expect("the transport is open");
            if let TransportEvent::Frame { bytes, .. } = next {
                return bytes;
            }
        }
    }

    /// Checks that a well-behaved peer can still send frames.
    async fn assert_still_serves(&mut self) {
        let (good, _incoming) = Transport::bind(
            "127.0.0.1:0".parse().unwrap(),
            &issue(&self.ca),
            TransportSettings::default(),
        )
        .unwrap();
        let to = Destination {
            key: Some(self.transport.public()),
            addresses: vec![self.transport.local_addr()],
        };
        good.send(&to, Channel::Ordered, Bytes::from_static(b"good"));
        assert_eq!(self.next_frame().await, Bytes::from_static(b"good"));
        good.close().await;
    }
}

/// Creates a QUIC client with any certificate and ALPN protocol.
fn attacker(identity: Option<&NodeIdentity>, alpn: &[u8]) -> Endpoint {
    let mut endpoint = Endpoint::client("127.0.0.1:0".parse::<SocketAddr>().unwrap()).unwrap();
    endpoint.set_default_client_config(client(identity, alpn));
    endpoint
}

fn client(identity: Option<&NodeIdentity>, alpn: &[u8]) -> ClientConfig {
    let builder = rustls::ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .unwrap()
        .dangerous()
        .with_custom_certificate_verifier(crate::any_server::trust_any_server());
    let mut tls = match identity {
        None => builder.with_no_client_auth(),
        Some(identity) => {
            let key =
                PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(identity.keys().pkcs8().to_vec()));
            builder
                .with_client_auth_cert(identity.chain().to_vec(), key)
                .unwrap()
        }
    };
    tls.alpn_protocols = vec![alpn.to_vec()];
    ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).unwrap()))
}

/// The id of a transport, the wire versions 1 to 1, and a feature.
fn hello(feature: &str) -> Vec<u8> {
    let head = [0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 0, feature.len() as u8];
    [&head, feature.as_bytes()].concat()
}

/// The header of the first frame on the ordered stream.
fn first_header(length: u32) -> [u8; 4] {
    (length | (128 << 24)).to_be_bytes()
}

#[tokio::test]
async fn a_peer_older_than_0_1_5_is_told_to_upgrade_before_it_gets_a_hello() {
    let mut victim = victim();
    let endpoint = attacker(Some(&issue(&victim.ca)), b"hivemind/1");
    let connecting = endpoint.connect(victim.transport.local_addr(), "hivemind");
    let connection = connecting.unwrap().await.unwrap();
    let mut ordered = connection.open_uni().await.unwrap();
    ordered.write_all(&hello("v0-1-4")).await.unwrap();

    let Err(quinn::ConnectionError::ApplicationClosed(close)) = connection.accept_uni().await
    else {
        panic!("the node sends its hello")
    };
    // The code and the reason make each release log "upgrade this node".
    assert_eq!(
        (close.error_code.into_inner(), &close.reason[..]),
        (6, &[2, 2][..])
    );
    victim.assert_still_serves().await;
}

/// Connects with a valid certificate and a valid hello message.
async fn malicious_member(victim: &Victim) -> (Endpoint, Connection, SendStream, RecvStream) {
    let endpoint = attacker(Some(&issue(&victim.ca)), b"hivemind/1");
    let connection = endpoint
        .connect(victim.transport.local_addr(), "hivemind")
        .unwrap()
        .await
        .unwrap();
    let mut ordered = connection.open_uni().await.unwrap();
    ordered.write_all(&hello("v0-1-5")).await.unwrap();
    let mut theirs = connection.accept_uni().await.unwrap();
    theirs.read_exact(&mut [0; 12]).await.unwrap();
    (endpoint, connection, ordered, theirs)
}

async fn wait_until_closed(connection: &Connection) {
    tokio::time::timeout(TIMEOUT, connection.closed())
        .await
        .expect("the victim closes the connection");
}

#[tokio::test]
async fn a_peer_without_a_certificate_is_refused() {
    let mut victim = victim();
    let endpoint = attacker(None, b"hivemind/1");
    if let Ok(connection) = endpoint
        .connect(victim.transport.local_addr(), "hivemind")
        .unwrap()
        .await
    {
        wait_until_closed(&connection).await;
    }
    victim
        .wait_for_refusal(ConnectionRefusal::NoCertificate)
        .await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn a_certificate_of_another_cluster_is_refused() {
    let mut victim = victim();
    let other = CertificateAuthority::new(ClusterId(8)).unwrap();
    let endpoint = attacker(Some(&issue(&other)), b"hivemind/1");
    if let Ok(connection) = endpoint
        .connect(victim.transport.local_addr(), "hivemind")
        .unwrap()
        .await
    {
        wait_until_closed(&connection).await;
    }
    victim.wait_for_refusal(ConnectionRefusal::OtherCa).await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn an_unknown_alpn_protocol_is_refused() {
    let mut victim = victim();
    let endpoint = attacker(Some(&issue(&victim.ca)), b"h3");
    assert!(
        endpoint
            .connect(victim.transport.local_addr(), "hivemind")
            .unwrap()
            .await
            .is_err()
    );
    victim.wait_for_refusal(ConnectionRefusal::Handshake).await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn random_packets_are_ignored() {
    let mut victim = victim();
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let mut rng = Rng::new(1);
    for _ in 0..2_000 {
        let length = 1 + rng.below(1_400) as usize;
        let packet: Vec<u8> = (0..length).map(|_| rng.next() as u8).collect();
        socket
            .send_to(&packet, victim.transport.local_addr())
            .unwrap();
    }
    victim.assert_still_serves().await;
    assert_eq!(victim.transport.stats().accepted, 1);
}

#[tokio::test]
async fn an_invalid_frame_length_closes_the_connection() {
    let mut victim = victim();
    for length in [0, STREAM_LIMIT as u32 + 1, u32::MAX] {
        let (_endpoint, connection, mut ordered, _theirs) = malicious_member(&victim).await;
        ordered.write_all(&first_header(length)).await.unwrap();
        wait_until_closed(&connection).await;
    }
    victim.wait_for_refusal(ConnectionRefusal::Malformed).await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn a_truncated_frame_closes_the_connection() {
    let mut victim = victim();
    let (_endpoint, connection, mut ordered, _theirs) = malicious_member(&victim).await;
    ordered.write_all(&first_header(100)).await.unwrap();
    ordered.write_all(&[1; 50]).await.unwrap();
    ordered.finish().unwrap();
    wait_until_closed(&connection).await;
    victim.wait_for_refusal(ConnectionRefusal::Malformed).await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn a_bulk_frame_above_the_size_limit_closes_the_connection() {
    let mut victim = victim();
    let (_endpoint, connection, _ordered, _theirs) = malicious_member(&victim).await;
    let mut bulk = connection.open_uni().await.unwrap();
    // The write may fail, because the victim closes the connection early.
    let _ = bulk.write_all(&vec![1; STREAM_LIMIT + 1]).await;
    let _ = bulk.finish();
    wait_until_closed(&connection).await;
    victim.wait_for_refusal(ConnectionRefusal::Malformed).await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn stalled_streams_close_the_connection() {
    let mut victim = victim();
    let (_endpoint, connection, _ordered, _theirs) = malicious_member(&victim).await;
    let mut stalled = Vec::new();
    for _ in 0..20 {
        let mut stream = connection.open_uni().await.unwrap();
        stream.write_all(b"never ends").await.unwrap();
        stalled.push(stream);
    }
    wait_until_closed(&connection).await;
    victim.wait_for_refusal(ConnectionRefusal::Malformed).await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn a_peer_that_does_not_read_uses_bounded_memory() {
    let mut victim = victim();
    let (_endpoint, connection, mut ordered, _theirs) = malicious_member(&victim).await;
    ordered.write_all(&first_header(5)).await.unwrap();
    ordered.write_all(b"hello").await.unwrap();
    let Some(TransportEvent::Frame { peer, .. }) = victim.incoming.recv().await else {
        panic!("no frame")
    };
    let to = Destination {
        key: Some(peer),
        addresses: Vec::new(),
    };
    for _ in 0..100 {
        victim
            .transport
            .send(&to, Channel::Ordered, Bytes::from(vec![1; 1 << 20]));
    }
    let stats = victim.transport.stats();
    assert!(stats.sent.ordered.bytes <= 32 << 20, "{stats:?}");
    drop(connection);
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn enrollment_is_refused_without_an_enrollment_server() {
    let mut victim = victim();
    let endpoint = attacker(None, b"hivemind-enroll/1");
    let connection = endpoint
        .connect(victim.transport.local_addr(), "hivemind")
        .unwrap()
        .await
        .unwrap();
    wait_until_closed(&connection).await;
    victim
        .wait_for_refusal(ConnectionRefusal::NotEnrolling)
        .await;
    victim.assert_still_serves().await;
}

#[tokio::test]
async fn invalid_enrollment_requests_close_the_connection_and_reveal_no_key() {
    let ca = Arc::new(CertificateAuthority::new(ClusterId(7)).unwrap());
    let node = Node::builder(NodeName::new("v1").unwrap())
        .in_memory()
        .certificate_authority(ca)
        .bootstrap();
    let node = node
        .listen("127.0.0.1:0".parse().unwrap())
        .start()
        .await
        .unwrap();
    let endpoint = attacker(None, b"hivemind-enroll/1");
    node.handle()
        .wait_for_view(|view| view.cluster_state.is_voter(view.node))
        .await
        .expect("it runs");
    // An invalid request, a request that is too large, and a request for the CA key without a
    // certificate.
    for bytes in [vec![0xff; 40], vec![0; 64 << 10], vec![2]] {
        let connection = endpoint
            .connect(node.local_addr(), "hivemind")
            .unwrap()
            .await
            .unwrap();
        let (mut send, mut receive) = connection.open_bi().await.unwrap();
        // The write may fail, because the server closes the connection early.
        let _ = send.write_all(&bytes).await;
        let _ = send.finish();
        let answer = receive.read_to_end(64 << 10).await.unwrap_or_default();
        assert!(
            !answer.windows(11).any(|window| window == b"PRIVATE KEY"),
            "the server sent a private key"
        );
        connection.close(0u32.into(), b"");
        wait_until_closed(&connection).await;
    }
    assert!(node.handle().status().stopped.is_none());
    node.stop().await;
}

#[tokio::test]
async fn both_sides_report_incompatible_wire_versions() {
    let mut victim = victim();
    let settings = TransportSettings {
        wire: WireVersions {
            oldest: 2,
            newest: 3,
        },
        ..TransportSettings::default()
    };
    let (newer, _incoming) =
        Transport::bind("127.0.0.1:0".parse().unwrap(), &issue(&victim.ca), settings).unwrap();
    let to = Destination {
        key: Some(victim.transport.public()),
        addresses: vec![victim.transport.local_addr()],
    };
    newer.send(
        &to,
        Channel::Ordered,
        Bytes::from_static(b"of another version"),
    );
    victim
        .wait_for_refusal(ConnectionRefusal::OtherVersion)
        .await;
    let reported = async {
        while !newer
            .stats()
            .refused
            .contains_key(&ConnectionRefusal::OtherVersion)
        {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, reported)
        .await
        .expect("the newer node reports it too");
    assert_eq!(newer.stats().open, 0);
    newer.close().await;
    victim.assert_still_serves().await;
}

/// A socket that delivers only Retry packets (RFC 9000 section 17.2.5). So the client can validate
/// its address, but all its handshakes stall.
#[derive(Debug)]
struct StallingSocket(Arc<dyn AsyncUdpSocket>);

impl AsyncUdpSocket for StallingSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.0.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.0.try_send(transmit)
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let received = self.0.poll_recv(cx, buffers, meta);
        if !matches!(received, Poll::Ready(Ok(_))) {
            return received;
        }
        for buffer in buffers {
            if buffer.first().is_some_and(|first| first & 0xf0 != 0xf0) {
                buffer[0] = 0;
            }
        }
        received
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

#[tokio::test]
async fn stalled_handshakes_from_one_address_do_not_block_members() {
    let mut victim = victim();
    let socket = TokioRuntime
        .wrap_udp_socket(UdpSocket::bind("127.0.0.2:0").unwrap())
        .unwrap();
    let runtime = Arc::new(TokioRuntime);
    let mut stalling = Endpoint::new_with_abstract_socket(
        EndpointConfig::default(),
        None,
        Arc::new(StallingSocket(socket)),
        runtime,
    )
    .unwrap();
    stalling.set_default_client_config(client(None, b"hivemind/1"));
    let stalled: Vec<_> = (0..200)
        .map(|_| {
            stalling
                .connect(victim.transport.local_addr(), "hivemind")
                .unwrap()
        })
        .collect();
    victim.wait_for_refusal(ConnectionRefusal::TooMany).await;
    victim.assert_still_serves().await;
    drop(stalled);
}
