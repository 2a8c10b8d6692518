//! What simple clients rely on: connections that stay open, and refusals that arrive during an
//! upload.

use std::time::Duration;

use hivemind_node::http::{HttpLimits, HttpSettings};
use hivemind_test_support::cluster::{Cluster, limits, loopback};
use hivemind_test_support::http::{get, send_request};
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
        request_timeout: Duration::from_millis(500),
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

#[tokio::test]
async fn a_full_listener_closes_silent_connections_before_idle_ones_and_is_a_problem() {
    let limits = HttpLimits {
        connections: 64,
        request_timeout: Duration::from_hours(1),
        ..HttpLimits::default()
    };
    let cluster = Cluster::bootstrap(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let mut idle = Vec::new();
    let mut silent = Vec::new();
    for _ in 0..32 {
        let mut client = BufReader::new(TcpStream::connect(cluster.at).await.unwrap());
        exchange(&mut client, "GET /healthz", b"").await;
        idle.push(client);
        for _ in 0..3 {
            silent.push(TcpStream::connect(cluster.at).await.unwrap());
        }
    }
    let is_reported = async {
        while !get(cluster.at, "/api/v1/problems")
            .await
            .success()
            .contains("64 connections")
        {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    within("the problem", is_reported).await;
    for client in &mut idle {
        assert!(
            exchange(client, "GET /healthz", b"")
                .await
                .starts_with("HTTP/1.1 200 ")
        );
    }
}

#[tokio::test]
async fn by_default_only_remote_requests_without_a_valid_credential_have_a_rate_limit() {
    let cluster = Cluster::with_credentials(HttpSettings {
        limits: HttpLimits::default(),
        ..loopback()
    })
    .await;
    let status = async |secret: &str| {
        let headers = [("X-Forwarded-For", "192.0.2.1"), ("Authorization", secret)];
        send_request(cluster.at, "GET", "/healthz", &headers, "")
            .await
            .status
    };
    let mut wrong = BufReader::new(TcpStream::connect(cluster.at).await.unwrap());
    let request = "GET /healthz HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 192.0.2.1\r\nAuthorization: Bearer wrong\r\n\r\n";
    // Without a round trip for each, the requests exceed the rate on a busy machine too.
    let (from_server, mut to_server) = wrong.get_mut().split();
    let flood = async {
        while to_server
            .write_all(request.repeat(100).as_bytes())
            .await
            .is_ok()
        {}
    };
    let valid_beside_refused = async {
        let mut lines = BufReader::new(from_server).lines();
        for _ in 0..50 {
            while !lines
                .next_line()
                .await
                .unwrap()
                .unwrap()
                .contains("HTTP/1.1 429 ")
            {}
            assert_eq!(status("Bearer reader").await, 200);
        }
    };
    tokio::select! {
        () = flood => panic!("the connection has ended"),
        () = within("refusals", valid_beside_refused) => {}
    }
}

#[tokio::test]
async fn thousands_of_concurrent_writes_wait_instead_of_being_refused() {
    let cluster = Cluster::open_for_writes().await;
    let mut writes = tokio::task::JoinSet::new();
    for number in 0..5_000 {
        let region = cluster.voter.handle().region("global");
        writes.spawn(async move { region.put(&format!("k{number}"), "1").await });
    }
    for written in within("the writes", writes.join_all()).await {
        written.unwrap();
    }
}

#[tokio::test]
async fn more_large_uploads_than_a_listener_takes_at_once_wait_for_their_turns() {
    let cluster = Cluster::open_for_writes().await;
    let mut uploads = tokio::task::JoinSet::new();
    for _ in 0..300 {
        let mut client = BufReader::new(TcpStream::connect(cluster.at).await.unwrap());
        uploads.spawn(async move {
            exchange(&mut client, "PUT /api/v1/kv/a", &vec![b'x'; 70_000]).await
        });
    }
    for head in uploads.join_all().await {
        assert!(head.starts_with("HTTP/1.1 20"), "{head}");
    }
}
