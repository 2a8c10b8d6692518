//! Tests the DNS server over real sockets on loopback.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use std::time::Duration;

use domain::base::Message;
use domain::base::iana::{Rcode, Rtype};
use domain::rdata::A;
use hivemind_dns_processor::last_valid_store::LastValidStore;
use hivemind_dns_processor::server::{DnsBindError, Server};
use hivemind_types::role::Apply;
use quinn_udp::{Transmit, UdpSocketState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};

use crate::answers::zone_with_instances;
use crate::fixture::{Host, example, node, query};

/// Prevents a test from hanging. Responses on loopback take much less.
const TIMEOUT: Duration = Duration::from_secs(30);

fn localhost(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

fn start_server() -> Server {
    Server::bind(&[localhost(0)], example()).expect("a free port")
}

async fn with_timeout<T>(what: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, what)
        .await
        .expect("completes in time")
}

/// Sends a query over UDP. Returns the response and its sender.
async fn ask_over_udp(server: SocketAddr, bytes: &[u8]) -> (Message<Vec<u8>>, SocketAddr) {
    let any: IpAddr = if server.is_ipv4() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let socket = UdpSocket::bind((any, 0)).await.expect("a free port");
    socket
        .send_to(bytes, server)
        .await
        .expect("send over loopback");
    let mut response = vec![0; 2000];
    let (length, from) = with_timeout(socket.recv_from(&mut response))
        .await
        .expect("a response");
    response.truncate(length);
    (Message::from_octets(response).expect("a header"), from)
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u16).to_be_bytes()[..], bytes].concat()
}

async fn read_response(stream: &mut TcpStream) -> Message<Vec<u8>> {
    let length = with_timeout(stream.read_u16()).await.expect("a length");
    let mut response = vec![0; length.into()];
    with_timeout(stream.read_exact(&mut response))
        .await
        .expect("a response");
    Message::from_octets(response).expect("a header")
}

#[tokio::test]
async fn udp_and_tcp_use_the_same_port() {
    let server = start_server();
    let address = server.addresses()[0];
    let bytes = query("web1.node.hive", Rtype::A);
    let (response, from) = ask_over_udp(address, &bytes).await;
    assert_eq!((response.header_counts().ancount(), from), (1, address));
    let mut stream = TcpStream::connect(address)
        .await
        .expect("the server listens");
    stream
        .write_all(&with_length(&bytes))
        .await
        .expect("the server reads");
    assert_eq!(
        read_response(&mut stream).await.as_slice(),
        response.as_slice()
    );
    assert_eq!(server.statistics().answers, 2);
    server.stop().await;
}

#[tokio::test]
async fn a_socket_that_asks_again_gets_the_same_part_of_a_large_service_from_each_server() {
    let mut parts = BTreeSet::new();
    for _ in 0..2 {
        let server = Server::bind(&[localhost(0)], zone_with_instances(100)).expect("a free port");
        let socket = UdpSocket::bind(localhost(0)).await.expect("a free port");
        for id in 0..4 {
            let mut bytes = query("web.service.hive", Rtype::A);
            bytes[1] = id;
            socket
                .send_to(&bytes, server.addresses()[0])
                .await
                .expect("send over loopback");
            let mut response = [0; 512];
            let length = with_timeout(socket.recv(&mut response))
                .await
                .expect("a response");
            let message = Message::from_octets(&response[..length]).expect("a header");
            let records: Vec<_> = message
                .answer()
                .expect("answers")
                .limit_to::<A>()
                .map(|record| record.expect("an address"))
                .collect();
            assert!(records.len() > 20 && !message.header().tc());
            assert!(
                records
                    .iter()
                    .all(|record| record.ttl().is_zero() == (id == 0)),
                "a new socket may belong to a cache"
            );
            if id > 0 {
                parts.insert(BTreeSet::from_iter(
                    records.iter().map(|record| record.data().addr()),
                ));
            }
        }
    }
    assert_eq!(parts.len(), 1);
}

#[tokio::test]
async fn the_server_answers_over_ipv6() {
    let server = Server::bind(&[localhost(0), (Ipv6Addr::LOCALHOST, 0).into()], example())
        .expect("free ports");
    let bytes = query("web1.node.hive", Rtype::AAAA);
    for address in server.addresses() {
        let (response, from) = ask_over_udp(*address, &bytes).await;
        assert_eq!((response.header_counts().ancount(), from), (1, *address));
    }
    server.stop().await;
}

#[tokio::test]
async fn a_response_comes_from_the_address_that_received_the_query() {
    let server =
        Server::bind(&[(Ipv4Addr::UNSPECIFIED, 0).into()], example()).expect("a free port");
    let port = server.addresses()[0].port();
    for asked in [Ipv4Addr::new(127, 0, 0, 1), Ipv4Addr::new(127, 0, 0, 7)] {
        let (_, from) =
            ask_over_udp((asked, port).into(), &query("web1.node.hive", Rtype::A)).await;
        assert_eq!(from, (asked, port).into());
    }
    server.stop().await;
}

#[tokio::test]
async fn many_queries_on_one_connection_are_answered_in_order() {
    let server = start_server();
    let mut stream = TcpStream::connect(server.addresses()[0])
        .await
        .expect("the server listens");
    let mut bytes = Vec::new();
    for id in 0..500u16 {
        let mut one = query("web1.node.hive", Rtype::A);
        one[..2].copy_from_slice(&id.to_be_bytes());
        bytes.extend(with_length(&one));
    }
    let (mut reader, mut writer) = stream.split();
    let write = async {
        // In chunks that split messages.
        for chunk in bytes.chunks(77) {
            writer.write_all(chunk).await.expect("the server reads");
        }
    };
    let read = async {
        for id in 0..500u16 {
            let length = reader.read_u16().await.expect("a length");
            let mut response = vec![0; length.into()];
            reader.read_exact(&mut response).await.expect("a response");
            assert_eq!(response[..2], id.to_be_bytes());
        }
    };
    with_timeout(async { tokio::join!(write, read) }).await;
    server.stop().await;
}

#[tokio::test]
async fn a_new_zone_is_used_at_once() {
    let server = start_server();
    let address = server.addresses()[0];
    let bytes = query("new.node.hive", Rtype::A);
    assert_eq!(
        ask_over_udp(address, &bytes).await.0.header().rcode(),
        Rcode::NXDOMAIN
    );
    let mut edit = example().edit();
    edit.set_host(
        node(99),
        Some(
            Host {
                addresses: vec!["10.0.0.99"],
                ..Host::default()
            }
            .published("new", 99),
        ),
    );
    server
        .applier()
        .apply(Arc::new(edit.finish()))
        .await
        .expect("apply never fails");
    assert_eq!(
        ask_over_udp(address, &bytes)
            .await
            .0
            .header_counts()
            .ancount(),
        1
    );
    server.stop().await;
}

#[tokio::test]
async fn invalid_packets_are_counted_and_the_next_query_is_answered() {
    let server = start_server();
    let address = server.addresses()[0];
    let socket = UdpSocket::bind(localhost(0)).await.expect("a free port");
    for packet in [&b""[..], b"x", &[0xff; 12], &[0; 4096], &[0xc0; 60_000]] {
        socket
            .send_to(packet, address)
            .await
            .expect("send over loopback");
    }
    let mut broken = TcpStream::connect(address)
        .await
        .expect("the server listens");
    broken
        .write_all(&[0, 3, 1, 2, 3, 0xff, 0xff, 0, 0])
        .await
        .expect("the server reads");
    drop(broken);
    let (response, _) = ask_over_udp(address, &query("web1.node.hive", Rtype::A)).await;
    assert_eq!(response.header_counts().ancount(), 1);
    let statistics = server.statistics();
    // The first three are malformed: too short, or a response. The other two have a valid header.
    assert!(
        statistics.malformed >= 3 && statistics.form_err >= 1,
        "{statistics:?}"
    );
    server.stop().await;
}

#[tokio::test]
async fn queries_that_the_kernel_combines_are_all_answered() {
    let server = start_server();
    let socket = UdpSocket::bind(localhost(0)).await.expect("a free port");
    let state = UdpSocketState::new((&socket).into()).expect("a UDP socket");
    let bytes = query(&format!("{0}.{0}.{0}.node.hive", "a".repeat(63)), Rtype::A);
    let count = state.max_gso_segments().min(60);
    let contents = bytes.repeat(count);
    let transmit = Transmit {
        destination: server.addresses()[0],
        ecn: None,
        contents: &contents,
        segment_size: Some(bytes.len()),
        src_ip: None,
    };
    state
        .send((&socket).into(), &transmit)
        .expect("send over loopback");
    for _ in 0..count {
        let length = with_timeout(socket.recv(&mut [0; 2000]))
            .await
            .expect("a response");
        assert!(length > bytes.len());
    }
    server.stop().await;
}

#[tokio::test(start_paused = true)]
async fn silent_and_slow_clients_are_dropped() {
    let server = start_server();
    let mut silent = TcpStream::connect(server.addresses()[0])
        .await
        .expect("the server listens");
    let mut slow = TcpStream::connect(server.addresses()[0])
        .await
        .expect("the server listens");
    slow.write_all(&[0]).await.expect("the server reads");
    // In virtual time, the timeouts of 10 s pass at once.
    for stream in [&mut silent, &mut slow] {
        assert!(matches!(stream.read(&mut [0; 1]).await, Ok(0) | Err(_)));
    }
    assert_eq!(server.statistics().connections_dropped, 2);
    server.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_client_that_sends_an_incomplete_query_is_dropped_before_a_silent_one() {
    let server = start_server();
    let mut silent = TcpStream::connect(server.addresses()[0])
        .await
        .expect("the server listens");
    let mut slow = TcpStream::connect(server.addresses()[0])
        .await
        .expect("the server listens");
    slow.write_all(&[0, 40, 1]).await.expect("the server reads");
    assert!(matches!(slow.read(&mut [0; 1]).await, Ok(0) | Err(_)));
    assert_eq!(server.statistics().connections_dropped, 1);
    assert!(matches!(silent.read(&mut [0; 1]).await, Ok(0) | Err(_)));
    server.stop().await;
}

/// Connects from the address `client`, and waits for the response to a query, so that the
/// connection is accepted.
async fn connect_from(client: Ipv4Addr, server: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind((client, 0).into()).expect("a free port");
    let mut stream = socket.connect(server).await.expect("the server listens");
    ask_over_tcp(&mut stream).await;
    stream
}

async fn ask_over_tcp(stream: &mut TcpStream) {
    stream
        .write_all(&with_length(&query("web1.node.hive", Rtype::A)))
        .await
        .expect("the server reads");
    read_response(stream).await;
}

async fn is_connection_closed(stream: &mut TcpStream) -> bool {
    matches!(with_timeout(stream.read(&mut [0; 1])).await, Ok(0) | Err(_))
}

#[tokio::test]
async fn a_connection_above_the_limit_closes_the_longest_idle_one() {
    let server = start_server();
    let address = server.addresses()[0];
    let mut within = Vec::new();
    for _ in 0..256 {
        within.push(connect_from(Ipv4Addr::LOCALHOST, address).await);
    }
    ask_over_tcp(&mut within[0]).await;
    let mut new_connection = connect_from(Ipv4Addr::LOCALHOST, address).await;
    assert!(is_connection_closed(&mut within[1]).await);
    assert_eq!(server.statistics().connections_displaced, 1);
    ask_over_tcp(&mut within[0]).await;
    ask_over_tcp(&mut within[2]).await;
    ask_over_tcp(&mut new_connection).await;
    server.stop().await;
}

#[tokio::test]
async fn only_connections_of_the_busiest_client_are_closed() {
    let server = start_server();
    let address = server.addresses()[0];
    let [first_client, busy_client, new_client] =
        [7, 8, 9].map(|last| Ipv4Addr::new(127, 0, 0, last));
    let mut first = connect_from(first_client, address).await;
    let mut many = Vec::new();
    for _ in 0..255 {
        many.push(connect_from(busy_client, address).await);
    }
    let mut more = connect_from(busy_client, address).await;
    assert!(is_connection_closed(&mut many[0]).await);
    let mut new_connection = connect_from(new_client, address).await;
    assert!(is_connection_closed(&mut many[1]).await);
    for stream in [&mut first, &mut many[2], &mut more, &mut new_connection] {
        ask_over_tcp(stream).await;
    }
    assert_eq!(server.statistics().connections_displaced, 2);
    server.stop().await;
}

#[tokio::test]
async fn an_address_in_use_is_reported_with_its_protocol() {
    let taken = TcpListener::bind(localhost(0)).await.expect("a free port");
    let address = taken.local_addr().expect("it is bound");
    let error = Server::bind(&[address], example()).expect_err("TCP is taken");
    assert!(
        matches!(&error, DnsBindError::AddressInUse { address: named, protocol: "tcp" } if *named == address),
        "{error}"
    );
    let taken = UdpSocket::bind(localhost(0)).await.expect("a free port");
    let address = taken.local_addr().expect("it is bound");
    let error = Server::bind(&[address], example()).expect_err("UDP is taken");
    assert!(
        matches!(
            error,
            DnsBindError::AddressInUse {
                protocol: "udp",
                ..
            }
        ),
        "{error}"
    );
}

#[tokio::test]
async fn an_address_of_another_machine_is_reported() {
    let elsewhere = SocketAddr::from((Ipv4Addr::new(192, 0, 2, 1), 5300));
    let error = Server::bind(&[elsewhere], example()).expect_err("a documentation address");
    assert!(
        matches!(error, DnsBindError::NotLocal { address, .. } if address == elsewhere),
        "{error}"
    );
    assert!(matches!(
        Server::bind(&[], example()),
        Err(DnsBindError::NoAddress)
    ));
}

#[tokio::test]
async fn an_address_that_the_machine_does_not_have_yet_does_not_stop_the_others() {
    let later = SocketAddr::from((Ipv4Addr::new(192, 0, 2, 1), 0));
    let server =
        Server::bind(&[later, localhost(0)], example()).expect("it has one of the addresses");
    assert_eq!(server.addresses()[0].ip(), later.ip());
    let (answer, _) = ask_over_udp(server.addresses()[1], &query("web1.node.hive", Rtype::A)).await;
    assert!(answer.header().aa());
}

#[tokio::test]
async fn a_stopped_server_releases_its_addresses_and_closes_its_connections() {
    let server = start_server();
    let address = server.addresses()[0];
    let mut open = TcpStream::connect(address)
        .await
        .expect("the server listens");
    open.write_all(&with_length(&query("web1.node.hive", Rtype::A)))
        .await
        .expect("the server reads");
    read_response(&mut open).await;
    with_timeout(server.stop()).await;
    assert!(matches!(
        with_timeout(open.read(&mut [0; 1])).await,
        Ok(0) | Err(_)
    ));
    let again = Server::bind(&[address], example()).expect("the address is released");
    ask_over_udp(address, &query("web1.node.hive", Rtype::A)).await;
    again.stop().await;
}

#[tokio::test]
async fn last_valid_sections_are_stored_until_the_host_is_corrected() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("last-valid");
    let good = example();
    let mut wrong = Host::default().published("web1", 10);
    wrong
        .sections
        .values_mut()
        .for_each(|section| *section = vec![0xff; 9].into());
    let mut edit = good.edit();
    edit.set_host(node(10), Some(wrong));
    let bad = edit.finish();
    assert_ne!(bad.last_valid_sections(), []);

    let server = start_server();
    let store = LastValidStore::open(file.clone());
    assert_eq!(store.last_valid_sections(), []);
    let mut applier = server.applier().with_store(store);
    applier
        .apply(Arc::new(good.clone()))
        .await
        .expect("apply never fails");
    assert!(!file.exists(), "there is nothing to store");
    applier
        .apply(Arc::new(bad.clone()))
        .await
        .expect("apply never fails");
    assert_eq!(
        LastValidStore::open(file.clone()).last_valid_sections(),
        bad.last_valid_sections()
    );
    let octets = std::fs::read(&file).expect("it is there");
    assert_eq!(
        std::fs::metadata(&file)
            .expect("it is there")
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    applier
        .apply(Arc::new(good))
        .await
        .expect("apply never fails");
    assert!(!file.exists(), "the host is corrected");

    // A damaged file or a failed write has no other effect.
    for damaged in [
        &octets[..octets.len() - 1],
        &[0xff; 64],
        &[octets.as_slice(), b"x"].concat(),
    ] {
        std::fs::write(&file, damaged).expect("written");
        assert_eq!(LastValidStore::open(file.clone()).last_valid_sections(), []);
    }
    let mut applier = server.applier().with_store(LastValidStore::open(
        folder.path().join("nowhere/last-valid"),
    ));
    applier
        .apply(Arc::new(bad))
        .await
        .expect("apply never fails");
}
