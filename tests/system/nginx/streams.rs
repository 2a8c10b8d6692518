//! Connections that stay open, and large headers, through the generated configuration.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use hivemind_nginx::ProxyData;
use hivemind_test_support::time_limit::when_readable;

use crate::{Fixture, host, instance, route};

/// Upper limit for each read; only reached if the test fails.
const TIMEOUT: Duration = Duration::from_secs(60);

/// An nginx whose only instance accepts connections here.
async fn start() -> (Fixture, TcpListener) {
    let fixture = Fixture::new().await;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let instances = vec![instance("web", listener.local_addr().unwrap())];
    let data = ProxyData {
        hosts: vec![host("web1", 1, &[route("a.org", "/", "web")])],
        instances,
        ..ProxyData::default()
    };
    assert_eq!(
        fixture.installer().install(&data).await.unwrap().problems,
        Vec::<String>::new()
    );
    (fixture, listener)
}

/// Sends a request to nginx.
fn request(nginx: SocketAddr, headers: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(nginx).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(stream, "GET / HTTP/1.1\r\nHost: a.org\r\n{headers}\r\n").unwrap();
    BufReader::new(stream)
}

/// Accepts the connection for a request. Also returns the request.
fn accept(listener: &TcpListener) -> (BufReader<TcpStream>, String) {
    let stream = when_readable(&listener).accept().unwrap().0;
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut stream = BufReader::new(stream);
    let request = read_head(&mut stream);
    (stream, request)
}

/// Reads to the first empty line.
fn read_head(stream: &mut BufReader<TcpStream>) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(
            stream.read_line(&mut head).unwrap(),
            0,
            "the connection ends after {head}"
        );
    }
    head
}

fn read_text(stream: &mut BufReader<TcpStream>, length: usize) -> String {
    let mut text = vec![0; length];
    stream.read_exact(&mut text).unwrap();
    String::from_utf8(text).unwrap()
}

#[tokio::test]
async fn each_event_of_a_stream_arrives_before_the_next_one_is_sent() {
    let (fixture, listener) = start().await;
    let mut client = request(fixture.address(), "Accept: text/event-stream\r\n");
    // The instance sends nothing until something happens, as in a long poll.
    let (server, _) = accept(&listener);
    write!(
        server.get_ref(),
        "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"
    )
    .unwrap();
    assert!(read_head(&mut client).starts_with("HTTP/1.1 200 "));
    for event in ["data: 1\n\n", "data: 2\n\n"] {
        write!(server.get_ref(), "{event}").unwrap();
        let mut size = String::new();
        client.read_line(&mut size).unwrap();
        assert_eq!(
            (size.trim(), read_text(&mut client, event.len() + 2)),
            ("9", format!("{event}\r\n"))
        );
    }
}

#[tokio::test]
async fn a_websocket_carries_data_in_both_directions() {
    let (fixture, listener) = start().await;
    let mut client = request(
        fixture.address(),
        "Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: eA==\r\n",
    );
    let (mut server, head) = accept(&listener);
    let head = head.to_lowercase();
    assert!(
        [
            "\r\nconnection: upgrade\r\n",
            "\r\nupgrade: websocket\r\n",
            "\r\nsec-websocket-key: "
        ]
        .iter()
        .all(|line| head.contains(line))
    );
    write!(
        server.get_ref(),
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
    )
    .unwrap();
    assert!(read_head(&mut client).starts_with("HTTP/1.1 101 "));
    for text in ["one", "two"] {
        write!(client.get_ref(), "{text}").unwrap();
        assert_eq!(read_text(&mut server, 3), text);
        write!(server.get_ref(), "{text}").unwrap();
        assert_eq!(read_text(&mut client, 3), text);
    }
}

#[tokio::test]
async fn a_header_with_16_kb_passes_in_both_directions() {
    let (fixture, listener) = start().await;
    let value = "x".repeat(16 << 10);
    let mut client = request(fixture.address(), &format!("Cookie: {value}\r\n"));
    let response = format!("HTTP/1.1 200 OK\r\nSet-Cookie: {value}\r\nContent-Length: 0\r\n\r\n");
    let server = std::thread::spawn(move || {
        let (server, head) = accept(&listener);
        server.get_ref().write_all(response.as_bytes()).unwrap();
        head
    });
    let head = read_head(&mut client);
    assert!(
        head.starts_with("HTTP/1.1 200 ") && head.contains(&value),
        "{}",
        &head[..100]
    );
    assert!(server.join().unwrap().contains(&value));
}
