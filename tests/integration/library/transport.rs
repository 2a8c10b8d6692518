//! Tests of the transport over real sockets on the loopback interface.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::{Channel, STREAM_LIMIT};
use hivemind_core::ids::{ClusterId, NodeName, PublicKey};
use hivemind_core::machine::Destination;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_transport::{
    BindError, ConnectionRefusal, DiscardReason, HandshakeLimit, Inbox, PeerPriority, SendOutcome,
    Transport, TransportEvent, TransportSettings, TransportStats,
};
use tokio::net::UdpSocket;

/// Maximum time of each step.
const TIMEOUT: Duration = Duration::from_secs(20);

struct Peer {
    transport: Transport,
    incoming: Inbox,
}

fn ca() -> CertificateAuthority {
    CertificateAuthority::new(ClusterId(7)).unwrap()
}

fn identity(ca: &CertificateAuthority) -> NodeIdentity {
    ca.issue(
        Arc::new(Ed25519Keys::generate().unwrap()),
        &NodeName::new("peer").unwrap(),
    )
    .unwrap()
}

fn loopback_address() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

fn start_at(listen: SocketAddr, identity: &NodeIdentity, settings: TransportSettings) -> Peer {
    let (transport, incoming) = Transport::bind(listen, identity, settings).unwrap();
    Peer {
        transport,
        incoming,
    }
}

fn start(ca: &CertificateAuthority) -> Peer {
    start_at(
        loopback_address(),
        &identity(ca),
        TransportSettings::default(),
    )
}

impl Peer {
    fn destination(&self) -> Destination {
        Destination {
            key: Some(self.transport.public()),
            addresses: vec![self.transport.local_addr()],
        }
    }

    fn send(&self, to: &Peer, channel: Channel, bytes: impl Into<Bytes>) {
        self.transport
            .send(&to.destination(), channel, bytes.into());
    }

    async fn next(&mut self) -> TransportEvent {
        tokio::time::timeout(TIMEOUT, self.incoming.recv())
            .await
            .expect("no event in time")
            .expect("the transport is open")
    }

    async fn frame(&mut self) -> (PublicKey, Channel, Bytes) {
        match self.next().await {
            TransportEvent::Frame {
                peer,
                channel,
                bytes,
                ..
            } => (peer, channel, bytes),
            TransportEvent::Disconnected { peer } | TransportEvent::DialUnanswered { peer } => {
                panic!("lost {peer}")
            }
        }
    }

    async fn wait_for_stats(&self, reached: impl Fn(&TransportStats) -> bool) -> TransportStats {
        let wait = async {
            loop {
                let stats = self.transport.stats();
                if reached(&stats) {
                    return stats;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let waited = tokio::time::timeout(TIMEOUT, wait).await;
        waited.unwrap_or_else(|_| panic!("not reached: {:?}", self.transport.stats()))
    }
}

/// Sends a frame repeatedly until the other side receives it, for tests in which frames may get
/// lost.
async fn send_until_received(from: &Peer, to: &mut Peer, bytes: &'static [u8]) {
    let exchange = async {
        loop {
            from.send(to, Channel::Ordered, bytes);
            let received =
                tokio::time::timeout(Duration::from_millis(100), to.incoming.recv()).await;
            if matches!(received, Ok(Some(TransportEvent::Frame { bytes: received, .. })) if received == bytes)
            {
                return;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, exchange)
        .await
        .expect("the frame is received");
}

#[tokio::test]
async fn frames_arrive_on_every_channel_in_both_directions() {
    let ca = ca();
    let mut a = start(&ca);
    let mut b = start(&ca);
    for channel in [Channel::Ordered, Channel::Datagram, Channel::Bulk] {
        a.send(&b, channel, &b"to b"[..]);
        assert_eq!(
            b.frame().await,
            (a.transport.public(), channel, Bytes::from_static(b"to b"))
        );
        b.send(&a, channel, &b"to a"[..]);
        assert_eq!(
            a.frame().await,
            (b.transport.public(), channel, Bytes::from_static(b"to a"))
        );
    }
    let stats = a.transport.stats();
    assert_eq!((stats.open, stats.dialed, stats.accepted), (1, 1, 0));
    assert_eq!(
        (stats.sent.bulk.frames, stats.received.datagram.bytes),
        (1, 4)
    );
}

#[tokio::test]
async fn the_ordered_channel_keeps_the_order_and_accepts_the_largest_frames() {
    let ca = ca();
    let a = start(&ca);
    let mut b = start(&ca);
    for number in 0..50u8 {
        a.send(
            &b,
            Channel::Ordered,
            vec![number; 1 + usize::from(number) * 997],
        );
    }
    for number in 0..50u8 {
        assert_eq!(
            b.frame().await.2,
            vec![number; 1 + usize::from(number) * 997]
        );
    }
    for channel in [Channel::Ordered, Channel::Bulk] {
        a.send(&b, channel, vec![7; STREAM_LIMIT]);
        assert_eq!(b.frame().await.2.len(), STREAM_LIMIT);
        a.send(&b, channel, vec![7; STREAM_LIMIT + 1]);
    }
    assert_eq!(a.transport.stats().discarded[&DiscardReason::TooLarge], 2);
}

#[tokio::test]
async fn thousands_of_queued_bulk_frames_arrive_in_their_order_and_an_ordered_frame_overtakes_them()
{
    let ca = ca();
    let a = start(&ca);
    let mut b = start(&ca);
    a.send(&b, Channel::Ordered, &b"first"[..]);
    b.frame().await;
    let lengths = [STREAM_LIMIT, 500_000].into_iter().chain(1..2_000);
    for length in lengths.clone() {
        a.send(&b, Channel::Bulk, vec![0; length]);
    }
    a.send(&b, Channel::Ordered, &b"urgent"[..]);
    assert_eq!(b.frame().await.1, Channel::Ordered);
    for length in lengths {
        assert_eq!(b.frame().await.2.len(), length);
    }
}

#[tokio::test]
async fn a_silent_address_gets_small_probes_and_is_reached_when_it_returns() {
    let ca = ca();
    let settings = TransportSettings {
        handshake_timeout: Duration::from_millis(200),
        backoff_max: Duration::ZERO,
        ..TransportSettings::default()
    };
    let a = start_at(loopback_address(), &identity(&ca), settings);
    let silent = UdpSocket::bind(loopback_address()).await.unwrap();
    let to = Destination {
        key: None,
        addresses: vec![silent.local_addr().unwrap()],
    };
    let dial = async {
        loop {
            a.transport
                .send(&to, Channel::Datagram, Bytes::from_static(b"ping"));
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let answer = async {
        while silent.recv(&mut [0; 1_500]).await.unwrap() > 40 {}
        drop(silent);
        start_at(
            to.addresses[0],
            &identity(&ca),
            TransportSettings::default(),
        )
        .frame()
        .await
    };
    tokio::select! {
        () = dial => {}
        frame = tokio::time::timeout(TIMEOUT, answer) => assert_eq!(frame.unwrap().0, a.transport.public()),
    }
}

#[tokio::test]
async fn a_transfer_that_a_living_peer_does_not_read_is_reported_as_stalled() {
    let ca = ca();
    let settings = TransportSettings {
        frame_timeout: Duration::from_millis(400),
        ..TransportSettings::default()
    };
    let a = start_at(loopback_address(), &identity(&ca), settings);
    let b = start_at(
        loopback_address(),
        &identity(&ca),
        TransportSettings {
            inbox: 1,
            ..TransportSettings::default()
        },
    );
    for length in [1, 1, STREAM_LIMIT] {
        a.send(&b, Channel::Bulk, vec![0; length]);
    }
    let stalls = a.transport.stalled_transfers();
    let reported = async {
        while !stalls.borrow().contains_key(&b.transport.public()) {
            a.send(&b, Channel::Datagram, &b"ping"[..]);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, reported)
        .await
        .expect("the stall is reported");
}

#[tokio::test]
async fn a_datagram_too_large_for_the_path_is_sent_on_a_stream() {
    let ca = ca();
    let a = start(&ca);
    let mut b = start(&ca);
    a.send(&b, Channel::Datagram, vec![1; 60_000]);
    assert_eq!(b.frame().await.2.len(), 60_000);
    assert_eq!(a.transport.stats().datagrams_by_stream, 1);
}

#[tokio::test]
async fn a_peer_is_reached_by_address_without_its_key_over_ipv4_and_ipv6() {
    let ca = ca();
    let mut seed = start_at(
        "[::]:0".parse().unwrap(),
        &identity(&ca),
        TransportSettings::default(),
    );
    let port = seed.transport.local_addr().port();
    for (listen, at) in [
        ("127.0.0.1:0", format!("127.0.0.1:{port}")),
        ("[::1]:0", format!("[::1]:{port}")),
    ] {
        let mut joiner = start_at(
            listen.parse().unwrap(),
            &identity(&ca),
            TransportSettings::default(),
        );
        let to = Destination {
            key: None,
            addresses: vec![at.parse().unwrap()],
        };
        joiner
            .transport
            .send(&to, Channel::Bulk, Bytes::from_static(b"join"));
        let TransportEvent::Frame { peer, source, .. } = seed.next().await else {
            panic!("lost")
        };
        assert_eq!(
            (peer, source),
            (joiner.transport.public(), joiner.transport.local_addr())
        );
        seed.transport.send(
            &Destination {
                key: Some(peer),
                addresses: Vec::new(),
            },
            Channel::Bulk,
            Bytes::from_static(b"granted"),
        );
        assert_eq!(joiner.frame().await.2, Bytes::from_static(b"granted"));
    }
}

#[tokio::test]
async fn simultaneous_dials_end_with_one_connection() {
    let ca = ca();
    for _ in 0..3 {
        let mut a = start(&ca);
        let mut b = start(&ca);
        a.send(&b, Channel::Ordered, &b"one"[..]);
        b.send(&a, Channel::Ordered, &b"two"[..]);
        assert_eq!(b.frame().await.2, Bytes::from_static(b"one"));
        assert_eq!(a.frame().await.2, Bytes::from_static(b"two"));
        a.wait_for_stats(|stats| stats.open == 1).await;
        b.wait_for_stats(|stats| stats.open == 1).await;
        a.send(&b, Channel::Ordered, &b"three"[..]);
        b.send(&a, Channel::Ordered, &b"four"[..]);
        assert_eq!(b.frame().await.2, Bytes::from_static(b"three"));
        assert_eq!(a.frame().await.2, Bytes::from_static(b"four"));
    }
}

#[tokio::test]
async fn a_peer_with_a_certificate_of_another_ca_is_refused() {
    let ours = ca();
    let a = start(&ours);
    let mut b = start(&ours);
    let other_ca_peer = start(&ca());
    other_ca_peer.send(&b, Channel::Ordered, &b"let me in"[..]);
    b.wait_for_stats(|stats| stats.refused.contains_key(&ConnectionRefusal::OtherCa))
        .await;
    other_ca_peer
        .wait_for_stats(|stats| stats.discarded.contains_key(&DiscardReason::Unreachable))
        .await;
    a.send(&b, Channel::Ordered, &b"hello"[..]);
    assert_eq!(b.frame().await.2, Bytes::from_static(b"hello"));
    assert_eq!(b.transport.stats().open, 1);
}

#[tokio::test]
async fn a_peer_with_an_unexpected_key_gets_no_frames() {
    let ca = ca();
    let mut a = start(&ca);
    let b = start(&ca);
    let unknown_key = PublicKey([9; 32]);
    let to = Destination {
        key: Some(unknown_key),
        addresses: vec![b.transport.local_addr()],
    };
    a.transport
        .send(&to, Channel::Ordered, Bytes::from_static(b"secret"));
    assert_eq!(
        a.next().await,
        TransportEvent::Disconnected { peer: unknown_key }
    );
    let stats = a.transport.stats();
    assert_eq!(
        (
            stats.refused[&ConnectionRefusal::OtherKey],
            stats.discarded[&DiscardReason::Unreachable]
        ),
        (1, 1)
    );
    assert_eq!(b.transport.stats().received.ordered.frames, 0);
}

#[tokio::test]
async fn a_node_refuses_a_connection_to_itself() {
    let a = start(&ca());
    let to = Destination {
        key: None,
        addresses: vec![a.transport.local_addr()],
    };
    a.transport
        .send(&to, Channel::Bulk, Bytes::from_static(b"join"));
    let stats = a
        .wait_for_stats(|stats| stats.discarded.contains_key(&DiscardReason::Unreachable))
        .await;
    assert!(stats.refused[&ConnectionRefusal::SelfConnection] >= 1);
    assert_eq!(stats.open, 0);
}

#[tokio::test]
async fn a_restarted_peer_at_the_same_address_gets_frames_again() {
    let ca = ca();
    let mut a = start(&ca);
    let its_identity = identity(&ca);
    let mut b = start_at(
        loopback_address(),
        &its_identity,
        TransportSettings::default(),
    );
    let address = b.transport.local_addr();
    a.send(&b, Channel::Ordered, &b"before"[..]);
    b.frame().await;
    b.transport.abort().await;
    let mut b = start_at(address, &its_identity, TransportSettings::default());
    send_until_received(&a, &mut b, b"after").await;
    assert_eq!(
        a.next().await,
        TransportEvent::Disconnected {
            peer: b.transport.public()
        }
    );
}

#[tokio::test]
async fn a_connection_without_answers_is_given_up_long_before_its_idle_timeout() {
    let ca = ca();
    let mut a = start(&ca);
    let mut b = start(&ca);
    send_until_received(&a, &mut b, b"x").await;
    let to = b.destination();
    b.transport.abort().await;
    // Without this socket, the system would tell that nobody listens there.
    let _silent = std::net::UdpSocket::bind(to.addresses[0]).unwrap();
    let disconnected = async {
        loop {
            tokio::select! {
                event = a.next() => if matches!(event, TransportEvent::Disconnected { .. }) { break },
                () = tokio::time::sleep(Duration::from_millis(100)) => drop(a.transport.send(&to, Channel::Datagram, Bytes::from_static(b"y"))),
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), disconnected)
        .await
        .expect("the connection is closed");
}

/// A NAT between a client and one server.
struct Nat {
    inside: UdpSocket,
    client: SocketAddr,
    server: SocketAddr,
    bytes: AtomicUsize,
    /// It drops larger packets.
    max_packet_bytes: AtomicUsize,
}

impl Nat {
    async fn between(client: &Peer, server: &Peer) -> Nat {
        let inside = UdpSocket::bind(loopback_address()).await.unwrap();
        Nat {
            inside,
            client: client.transport.local_addr(),
            server: server.transport.local_addr(),
            bytes: AtomicUsize::new(0),
            max_packet_bytes: AtomicUsize::new(usize::MAX),
        }
    }

    /// Passes packets through a new port until `work` is done. It drops earlier packets.
    async fn with_new_mapping(&self, work: impl Future<Output = ()>) {
        let outside = UdpSocket::bind(loopback_address()).await.unwrap();
        while self.inside.try_recv(&mut [0]).is_ok() {}
        let pass = async |from: &UdpSocket, through: &UdpSocket, to: SocketAddr| {
            let mut packet = [0; 1_500];
            while let Ok(length) = from.recv(&mut packet).await {
                if length > self.max_packet_bytes.load(Ordering::Relaxed) {
                    continue;
                }
                self.bytes.fetch_add(length, Ordering::Relaxed);
                through.send_to(&packet[..length], to).await.unwrap();
            }
        };
        tokio::select! {
            () = pass(&self.inside, &outside, self.server) => panic!("the inner socket has failed"),
            () = pass(&outside, &self.inside, self.client) => panic!("the outer socket has failed"),
            () = work => {}
        }
    }
}

/// Sends a datagram of 128 bytes in each direction.
async fn probe(client: &mut Peer, server: &mut Peer, to: &Destination, number: u8) {
    let mut frame = vec![7; 128];
    frame[50] = number;
    client
        .transport
        .send(to, Channel::Datagram, frame.clone().into());
    while server.frame().await.2 != frame {}
    let back = Destination {
        key: Some(client.transport.public()),
        addresses: Vec::new(),
    };
    server
        .transport
        .send(&back, Channel::Datagram, frame.clone().into());
    assert_eq!(client.frame().await.2, frame);
}

#[tokio::test]
async fn probes_through_a_nat_are_compact_and_outlast_a_new_mapping_and_an_outage() {
    let ca = ca();
    let mut ship = start(&ca);
    let mut voter = start(&ca);
    let nat = Nat::between(&ship, &voter).await;
    let to = Destination {
        addresses: vec![nat.inside.local_addr().unwrap()],
        ..voter.destination()
    };
    for _ in 0..2 {
        nat.with_new_mapping(async {
            for number in 0..250 {
                probe(&mut ship, &mut voter, &to, number).await;
            }
        })
        .await;
    }
    let bytes_per_frame = nat.bytes.load(Ordering::Relaxed) / 1_000;
    assert!(bytes_per_frame < 128, "{bytes_per_frame}");
    assert_eq!(voter.transport.stats().accepted, 1);

    // Only the ship notices the outage, so the voter keeps the old connection.
    let outage = async {
        while tokio::time::timeout(Duration::from_millis(100), ship.incoming.recv())
            .await
            .is_err()
        {
            ship.transport
                .send(&to, Channel::Datagram, Bytes::from_static(b"lost"));
        }
    };
    tokio::time::timeout(TIMEOUT, outage)
        .await
        .expect("the ship gives the connection up");
    tokio::time::sleep(Duration::from_millis(100)).await;
    nat.with_new_mapping(probe(&mut ship, &mut voter, &to, 0))
        .await;
}

#[tokio::test]
async fn a_connection_is_given_up_if_its_stream_has_a_lasting_gap_although_datagrams_arrive() {
    let ca = ca();
    let settings = TransportSettings {
        frame_timeout: Duration::from_millis(400),
        ..TransportSettings::default()
    };
    let mut host = start_at(loopback_address(), &identity(&ca), settings);
    let mut voter = start(&ca);
    let nat = Nat::between(&host, &voter).await;
    let to = Destination {
        addresses: vec![nat.inside.local_addr().unwrap()],
        ..voter.destination()
    };
    let story = async {
        probe(&mut host, &mut voter, &to, 0).await;
        // The host never gets this frame, as if a revert had removed it from its memory.
        nat.max_packet_bytes.store(500, Ordering::Relaxed);
        voter.send(&host, Channel::Ordered, vec![0; 600]);
        loop {
            tokio::select! {
                event = host.next() => match event {
                    TransportEvent::Frame { channel, .. } => assert_eq!(channel, Channel::Datagram),
                    _ => break,
                },
                () = tokio::time::sleep(Duration::from_millis(100)) => {
                    host.transport.send(&to, Channel::Datagram, Bytes::from_static(b"ping"));
                    voter.send(&host, Channel::Datagram, &b"pong"[..]);
                    voter.send(&host, Channel::Ordered, &b"behind the gap"[..]);
                }
            }
        }
    };
    tokio::time::timeout(TIMEOUT, nat.with_new_mapping(story))
        .await
        .expect("the connection is closed");
}

#[tokio::test]
async fn a_connection_from_a_restarted_peer_replaces_the_old_one() {
    let ca = ca();
    let mut a = start(&ca);
    let its_identity = identity(&ca);
    let mut b = start_at(
        loopback_address(),
        &its_identity,
        TransportSettings::default(),
    );
    a.send(&b, Channel::Ordered, &b"before"[..]);
    b.frame().await;
    b.transport.abort().await;
    let mut b = start_at(
        loopback_address(),
        &its_identity,
        TransportSettings::default(),
    );
    b.send(&a, Channel::Ordered, &b"back"[..]);
    assert_eq!(a.frame().await.2, Bytes::from_static(b"back"));
    a.send(&b, Channel::Ordered, &b"welcome"[..]);
    assert_eq!(b.frame().await.2, Bytes::from_static(b"welcome"));
}

#[tokio::test]
async fn a_closed_transport_notifies_its_peers_and_frees_its_port() {
    let ca = ca();
    let mut a = start(&ca);
    let mut b = start(&ca);
    a.send(&b, Channel::Ordered, &b"hello"[..]);
    b.frame().await;
    let address = b.transport.local_addr();
    let key = b.transport.public();
    b.transport.close().await;
    assert_eq!(a.next().await, TransportEvent::Disconnected { peer: key });
    start_at(address, &identity(&ca), TransportSettings::default());
}

#[tokio::test]
async fn binding_to_an_address_in_use_fails_with_that_address() {
    let ca = ca();
    let a = start(&ca);
    let error = Transport::bind(
        a.transport.local_addr(),
        &identity(&ca),
        TransportSettings::default(),
    )
    .unwrap_err();
    assert!(
        matches!(error, BindError::Address { address, .. } if address == a.transport.local_addr())
    );
}

#[tokio::test]
async fn a_flood_of_frames_uses_bounded_memory_on_both_sides() {
    let ca = ca();
    let settings = TransportSettings {
        inbox: 8,
        ..TransportSettings::default()
    };
    let mut victim = start_at(loopback_address(), &identity(&ca), settings);
    let flood = start(&ca);
    let quiet = start(&ca);
    flood.send(&victim, Channel::Ordered, &b"first"[..]);
    victim.frame().await;
    let frame = Bytes::from(vec![1; 64 << 10]);
    let sent = 1000;
    for _ in 0..sent {
        flood.send(&victim, Channel::Ordered, frame.clone());
        flood.send(&victim, Channel::Bulk, frame.clone());
        flood.send(&victim, Channel::Datagram, Bytes::from_static(b"d"));
    }
    let stats = flood.transport.stats();
    let queued = (stats.sent.ordered.bytes + stats.sent.bulk.bytes) as usize;
    assert!(stats.discarded[&DiscardReason::QueueFull] > 0, "{stats:?}");
    assert!(
        queued < 40 << 20,
        "{queued} of {} bytes were queued",
        2 * sent * frame.len()
    );
    // Frames of another peer arrive as soon as the node reads its inbox again.
    quiet.send(&victim, Channel::Ordered, &b"quiet"[..]);
    let receive_from_quiet = async {
        loop {
            if victim.frame().await.0 == quiet.transport.public() {
                return;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, receive_from_quiet)
        .await
        .unwrap();
}

#[tokio::test]
async fn the_inbox_is_limited_in_bytes_and_no_ordered_frame_is_lost() {
    let ca = ca();
    let settings = TransportSettings {
        inbox_bytes: 1 << 20,
        ..TransportSettings::default()
    };
    let mut victim = start_at(loopback_address(), &identity(&ca), settings);
    let flood = start(&ca);
    flood.send(&victim, Channel::Ordered, &b"first"[..]);
    victim.frame().await;
    let frame = Bytes::from(vec![1; 256 << 10]);
    let sent = 24;
    for _ in 0..sent {
        flood.send(&victim, Channel::Ordered, frame.clone());
    }
    let full = |stats: &TransportStats| stats.received.ordered.frames > 4;
    victim.wait_for_stats(full).await;
    tokio::time::sleep(Duration::from_millis(300)).await;
    let read = victim.transport.stats().received.ordered.frames;
    assert!(
        read <= 1 + 4 + 1,
        "four frames fit and one waits for space: {read}"
    );
    for _ in 0..sent {
        assert_eq!(victim.frame().await.2, frame);
    }
}

#[tokio::test]
async fn blocked_peers_get_no_frames_until_the_filter_is_healed() {
    let ca = ca();
    let a = start(&ca);
    let mut b = start(&ca);
    let mut c = start(&ca);
    a.send(&b, Channel::Ordered, &b"before"[..]);
    b.frame().await;
    a.transport.filter().isolate([c.transport.public()]);
    a.send(&b, Channel::Ordered, &b"blocked"[..]);
    a.send(&c, Channel::Ordered, &b"inside"[..]);
    assert_eq!(c.frame().await.2, Bytes::from_static(b"inside"));
    b.send(&a, Channel::Ordered, &b"blocked too"[..]);
    let stats = a
        .wait_for_stats(|stats| stats.discarded.get(&DiscardReason::Blocked) == Some(&2))
        .await;
    assert_eq!(stats.received.ordered.frames, 0);
    a.transport.filter().heal();
    a.send(&b, Channel::Ordered, &b"after"[..]);
    assert_eq!(b.frame().await.2, Bytes::from_static(b"after"));
}

#[tokio::test]
async fn frames_for_an_unused_address_are_discarded() {
    let settings = TransportSettings {
        handshake_timeout: Duration::from_millis(50),
        ..TransportSettings::default()
    };
    let mut a = start_at(loopback_address(), &identity(&ca()), settings);
    let unused = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let unknown_key = PublicKey([9; 32]);
    let to = Destination {
        key: Some(unknown_key),
        addresses: vec![unused.local_addr().unwrap()],
    };
    a.transport
        .send(&to, Channel::Ordered, Bytes::from_static(b"anyone?"));
    assert_eq!(
        a.next().await,
        TransportEvent::Disconnected { peer: unknown_key }
    );
    assert_eq!(
        a.transport.stats().discarded[&DiscardReason::Unreachable],
        1
    );
}

#[tokio::test]
async fn a_handshake_that_is_answered_after_its_dial_has_failed_is_completed() {
    let ca = ca();
    let mut client = start(&ca);
    let server = start(&ca);
    // The packets wait in this socket, as they do at an overloaded peer.
    let queue = UdpSocket::bind(loopback_address()).await.unwrap();
    let to = Destination {
        addresses: vec![queue.local_addr().unwrap()],
        ..server.destination()
    };
    client
        .transport
        .send(&to, Channel::Datagram, Bytes::from_static(b"ping"));
    while !matches!(client.next().await, TransportEvent::DialUnanswered { .. }) {}

    let ends = [client.transport.local_addr(), server.transport.local_addr()];
    let relay = async {
        let mut packet = vec![0; 65_536];
        loop {
            let (length, from) = queue.recv_from(&mut packet).await.unwrap();
            let other_end = ends.into_iter().find(|end| *end != from).unwrap();
            queue.send_to(&packet[..length], other_end).await.unwrap();
        }
    };
    tokio::select! {
        stats = client.wait_for_stats(|stats| stats.open == 1) => assert_eq!(stats.dialed, 1),
        () = relay => {}
    }
}

#[tokio::test]
async fn an_unanswered_dial_is_reported_after_it_ended() {
    let settings = TransportSettings {
        handshake_timeout: Duration::from_millis(50),
        ..TransportSettings::default()
    };
    let mut a = start_at(loopback_address(), &identity(&ca()), settings);
    let unused = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let unknown_key = PublicKey([9; 32]);
    let to = Destination {
        key: Some(unknown_key),
        addresses: vec![unused.local_addr().unwrap()],
    };
    let ping = || {
        a.transport
            .send(&to, Channel::Datagram, Bytes::from_static(b"ping"))
    };
    assert_eq!(
        (ping(), ping()),
        (SendOutcome::NotSent, SendOutcome::NotSent)
    );
    assert_eq!(
        (a.next().await, a.next().await),
        (
            TransportEvent::Disconnected { peer: unknown_key },
            TransportEvent::DialUnanswered { peer: unknown_key }
        )
    );
    assert_eq!(
        a.transport
            .send(&to, Channel::Datagram, Bytes::from_static(b"ping")),
        SendOutcome::Dropped,
        "its address is in backoff"
    );
}

/// Sends one frame from each peer to `hub` concurrently, and waits until all have arrived.
async fn all_frames_arrive(hub: &mut Peer, peers: &[Peer]) {
    for peer in peers {
        peer.send(hub, Channel::Ordered, &b"hello"[..]);
    }
    let mut received = BTreeSet::new();
    while received.len() < peers.len() {
        if let TransportEvent::Frame { peer, .. } = hub.next().await {
            received.insert(peer);
        }
    }
}

#[tokio::test]
async fn a_busy_peer_is_dialed_again_and_no_frame_is_lost() {
    let ca = ca();
    let settings = TransportSettings {
        max_handshakes: 1,
        ..TransportSettings::default()
    };
    let mut busy = start_at(loopback_address(), &identity(&ca), settings);
    let peers: Vec<Peer> = (0..12).map(|_| start(&ca)).collect();
    all_frames_arrive(&mut busy, &peers).await;
    assert!(
        busy.transport
            .stats()
            .refused
            .contains_key(&ConnectionRefusal::TooMany)
    );
    assert!(
        peers
            .iter()
            .all(|peer| peer.transport.stats().dial_failures == 0),
        "a busy peer does not count as failed"
    );
}

#[tokio::test]
async fn nodes_with_a_shared_limit_never_overload_a_peer_with_handshakes() {
    let ca = ca();
    let few = TransportSettings {
        max_handshakes: 4,
        ..TransportSettings::default()
    };
    let mut hub = start_at(loopback_address(), &identity(&ca), few);
    let paced = TransportSettings {
        shared_handshake_limit: Some(HandshakeLimit::new(1)),
        ..TransportSettings::default()
    };
    let peers: Vec<Peer> = (0..24)
        .map(|_| start_at(loopback_address(), &identity(&ca), paced.clone()))
        .collect();
    // A peer that does not respond does not delay the others.
    let unused = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let dead = Destination {
        key: Some(PublicKey([9; 32])),
        addresses: vec![unused.local_addr().unwrap()],
    };
    peers[0]
        .transport
        .send(&dead, Channel::Ordered, Bytes::from_static(b"anyone?"));
    all_frames_arrive(&mut hub, &peers).await;
    assert_eq!(
        hub.transport
            .stats()
            .refused
            .get(&ConnectionRefusal::TooMany),
        None,
        "there were more handshakes than the limit"
    );
}

/// This happens after a power failure, when all members connect to the few voters.
#[tokio::test]
async fn more_peers_than_the_connection_limit_can_send_frames_in_turn() {
    let ca = ca();
    let settings = TransportSettings {
        max_connections: 4,
        ..TransportSettings::default()
    };
    let mut hub = start_at(loopback_address(), &identity(&ca), settings);
    let peers: Vec<Peer> = (0..10).map(|_| start(&ca)).collect();
    all_frames_arrive(&mut hub, &peers).await;
    assert!(
        hub.transport.stats().open < peers.len(),
        "idle connections were closed"
    );
}

#[tokio::test]
async fn an_essential_peer_replaces_a_less_important_connection() {
    let ca = ca();
    let settings = TransportSettings {
        max_connections: 4,
        ..TransportSettings::default()
    };
    let mut hub = start_at(loopback_address(), &identity(&ca), settings);
    let neighbors: Vec<Peer> = (0..2).map(|_| start(&ca)).collect();
    let keys: Vec<PublicKey> = neighbors
        .iter()
        .map(|peer| peer.transport.public())
        .collect();
    hub.transport.set_peer_priorities(move |key| {
        if keys.contains(key) {
            PeerPriority::Essential
        } else {
            PeerPriority::Member
        }
    });
    let others: Vec<Peer> = (0..4).map(|_| start(&ca)).collect();
    all_frames_arrive(&mut hub, &others).await;
    all_frames_arrive(&mut hub, &neighbors).await;
    hub.wait_for_stats(|_| {
        others
            .iter()
            .map(|peer| peer.transport.stats().open)
            .sum::<usize>()
            == 2
    })
    .await;
    all_frames_arrive(&mut hub, &others).await;
    for neighbor in &neighbors {
        let stats = neighbor.transport.stats();
        assert_eq!(
            (stats.dialed, stats.busy_peers, stats.open),
            (1, 0, 1),
            "the peer is not refused and keeps its connection"
        );
    }
}

#[tokio::test]
async fn connections_of_members_behind_nat_do_not_count_for_the_limit() {
    let ca = ca();
    let settings = TransportSettings {
        max_connections: 2,
        ..TransportSettings::default()
    };
    let mut hub = start_at(loopback_address(), &identity(&ca), settings);
    let (behind_nat, others): (Vec<Peer>, Vec<Peer>) = (
        (0..5).map(|_| start(&ca)).collect(),
        (0..2).map(|_| start(&ca)).collect(),
    );
    let keys: Vec<PublicKey> = behind_nat
        .iter()
        .map(|peer| peer.transport.public())
        .collect();
    hub.transport.set_peer_priorities(move |key| {
        if keys.contains(key) {
            PeerPriority::BehindNat
        } else {
            PeerPriority::Member
        }
    });
    all_frames_arrive(&mut hub, &behind_nat[..3]).await;
    all_frames_arrive(&mut hub, &others).await;
    all_frames_arrive(&mut hub, &behind_nat[3..]).await;
    assert_eq!(hub.transport.stats().open, 7);
}
