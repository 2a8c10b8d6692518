//! What simple clients rely on: connections that stay open, and refusals that arrive during an
//! upload.

use std::time::Duration;

use hivemind_node::http::{HttpLimits, HttpSettings};
use hivemind_test_support::cluster::{Cluster, limits, loopback};
use hivemind_test_support::wait::within;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// Sends the whole request before it reads. Returns the head of the response.
async fn exchange(stream: &mut BufReader<TcpStream>, line: &str, body: &[u8]) -> String {
    let head = format!(
        "{line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    within(
        "the upload",
        stream.write_all(&[head.as_bytes(), body].concat()),
    )
    .await
    .unwrap();
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(
            within("a response", stream.read_line(&mut head))
                .await
                .unwrap(),
            0,
            "{head}"
        );
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "))
        .unwrap()
        .parse()
        .unwrap();
    stream.read_exact(&mut vec![0; length]).await.unwrap();
    head
}

#[tokio::test]
async fn an_idle_connection_announces_its_limit_and_outlives_one_that_never_sends() {
    let limits = HttpLimits {
        request_timeout: Duration::from_secs(1),
        ..limits()
    };
    let cluster = Cluster::bootstrap(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let mut idle = BufReader::new(TcpStream::connect(cluster.at).await.unwrap());
    assert!(
        exchange(&mut idle, "GET /healthz", b"")
            .await
            .contains("\r\nkeep-alive: timeout=75\r\n")
    );
    let mut silent = TcpStream::connect(cluster.at).await.unwrap();
    assert_eq!(
        within("the end of the silent connection", silent.read(&mut [0]))
            .await
            .unwrap(),
        0
    );
    // A body that the operation does not need must not end the connection either.
    for body in [&[b' '; 60_000][..], b""] {
        assert!(
            exchange(&mut idle, "GET /healthz", body)
                .await
                .starts_with("HTTP/1.1 200 ")
        );
    }
}

#[tokio::test]
async fn a_refusal_arrives_although_the_client_still_sends_and_says_that_the_connection_ends() {
    let cluster = Cluster::bootstrap(loopback()).await;
    for (line, size, status) in [
        ("PUT /api/v1/kv/a", 20_000_000, 413),
        ("PUT /api/v1/kv/a", 500_000, 401),
        ("PUT /none", 20_000_000, 404),
    ] {
        let mut stream = BufReader::new(TcpStream::connect(cluster.at).await.unwrap());
        let head = exchange(&mut stream, line, &vec![b'x'; size]).await;
        assert!(
            head.starts_with(&format!("HTTP/1.1 {status} "))
                && head.contains("\r\nconnection: close\r\n"),
            "{head}"
        );
    }
}
