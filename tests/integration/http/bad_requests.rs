//! Tests that invalid requests get a 4xx response.

use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_node::http::{Anonymous, HttpLimits, HttpSettings};
use hivemind_test_support::cluster::{Cluster, limits, loopback};
use hivemind_test_support::http::{JSON, get, send, send_raw, send_request};
use hivemind_test_support::wait::within;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

fn writable(limits: HttpLimits) -> HttpSettings {
    HttpSettings {
        anonymous: Anonymous::Write,
        limits,
        ..loopback()
    }
}

const DRAIN: &str = "/api/v1/members/voter1/drain?dry_run=true";

#[tokio::test]
async fn invalid_paths_names_and_queries_are_rejected() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let at = cluster.at;
    for path in [
        "/nothing",
        "/api/v2/status",
        "/api/v1/",
        "/api/v1/members/",
        "/api/v1/members/a/b",
        "/assets/../openapi.json",
    ] {
        assert_eq!(
            get(at, path).await.problem(),
            ApiErrorKind::NoRoute,
            "{path}"
        );
    }
    for name in [
        "nobody",
        "Voter1",
        "%00",
        "%ff",
        "..",
        "a%2Fb",
        "%22%3E",
        &"x".repeat(5000),
    ] {
        let path = format!("/api/v1/members/{name}");
        assert_eq!(
            get(at, &path).await.problem(),
            ApiErrorKind::NotFound,
            "{path}"
        );
    }
    assert_eq!(
        get(at, "/api/v1/configs/voter1").await.problem(),
        ApiErrorKind::NotFound
    );
    for query in [
        "x=1",
        "limit=0",
        "limit=1e3",
        "after=1.0",
        "consistency=strong",
        "limit=1&limit=2",
        "dry_run=true",
        "%ff=%ff",
    ] {
        let path = format!("/api/v1/events?{query}");
        assert_eq!(
            get(at, &path).await.problem(),
            ApiErrorKind::BadQuery,
            "{path}"
        );
    }
}

#[tokio::test]
async fn bodies_that_are_too_large_too_deep_or_not_json_are_rejected() {
    let cluster = Cluster::bootstrap(writable(limits())).await;
    let at = cluster.at;
    let post = async |body: &str, headers: &[(&str, &str)]| {
        send_request(at, "POST", DRAIN, headers, body).await
    };
    let deep = format!("{}{}", "[".repeat(30_000), "]".repeat(30_000));
    let deep_field = format!("{{\"id\":{}1{}}}", "[".repeat(10_000), "]".repeat(10_000));
    for body in [
        "{",
        "null",
        "[]",
        "{\"id\":1}",
        "{\"ids\":\"1.1\"}",
        "\u{1f41d}",
        "{}{}",
        &deep,
        &deep_field,
    ] {
        assert_eq!(
            post(body, &[JSON]).await.problem(),
            ApiErrorKind::BadBody,
            "{}",
            &body[..body.len().min(20)]
        );
    }
    assert_eq!(post("{}", &[]).await.problem(), ApiErrorKind::MediaType);
    assert_eq!(
        post(
            "a=1",
            &[("Content-Type", "application/x-www-form-urlencoded")]
        )
        .await
        .problem(),
        ApiErrorKind::MediaType
    );
    assert_eq!(
        post(&"x".repeat(70_000), &[JSON]).await.problem(),
        ApiErrorKind::TooLarge
    );
    let chunk = format!("{:x}\r\n{}\r\n", 60_000, "x".repeat(60_000));
    let chunked = format!(
        "POST {DRAIN} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
    );
    assert_eq!(
        send_raw(at, &format!("{chunked}{chunk}{chunk}"))
            .await
            .problem(),
        ApiErrorKind::TooLarge,
        "a chunked body"
    );
    let claims = "GET /healthz HTTP/1.1\r\nHost: localhost\r\nContent-Length: 999999999999\r\n\r\n";
    assert_eq!(send_raw(at, claims).await.status, 413);
    assert_eq!(
        post("{\"id\":\"9.9\"}", &[JSON]).await.problem(),
        ApiErrorKind::Conflict
    );
    assert_eq!(post("{}", &[JSON]).await.status, 200);
    assert_eq!(get(at, "/healthz").await.status, 200);
}

#[tokio::test]
async fn slow_requests_time_out() {
    let cluster = Cluster::bootstrap(writable(HttpLimits {
        request_timeout: Duration::from_millis(300),
        ..limits()
    }))
    .await;
    let at = cluster.at;
    let half = format!(
        "POST {DRAIN} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{{"
    );
    let mut slow = TcpStream::connect(at).await.unwrap();
    slow.write_all(half.as_bytes()).await.unwrap();
    let mut received = String::new();
    within(
        "an answer to half a body",
        slow.read_to_string(&mut received),
    )
    .await
    .unwrap();
    assert!(
        received.starts_with("HTTP/1.1 408 ") && received.contains("request-timeout"),
        "{received}"
    );

    let mut silent = TcpStream::connect(at).await.unwrap();
    silent
        .write_all(b"GET / HTTP/1.1\r\nHost: loc")
        .await
        .unwrap();
    let mut rest = Vec::new();
    let _ = within("the end of half a head", silent.read_to_end(&mut rest)).await;
}

#[tokio::test]
async fn oversized_headers_and_invalid_http_are_rejected() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let at = cluster.at;
    let head = async |path: &str, more: &str| {
        send_raw(
            at,
            &format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{more}\r\n"),
        )
        .await
        .problem()
    };
    assert_eq!(
        head("/healthz", &"X: y\r\n".repeat(63)).await,
        ApiErrorKind::HeadTooLarge
    );
    assert_eq!(
        head("/healthz", &format!("X: {}\r\n", "y".repeat(56 << 10))).await,
        ApiErrorKind::HeadTooLarge
    );
    assert_eq!(
        head(&format!("/{}", "y".repeat(56 << 10)), "").await,
        ApiErrorKind::UriTooLong
    );
    let many = format!(
        "GET /healthz HTTP/1.1\r\nHost: localhost\r\n{}\r\n",
        "X: y\r\n".repeat(1000)
    );
    assert!(send(at, many.as_bytes()).await.starts_with("HTTP/1.1 431 "));
    let long = format!(
        "GET /healthz HTTP/1.1\r\nHost: localhost\r\nX: {}\r\n\r\n",
        "y".repeat(1 << 20)
    );
    let response = send(at, long.as_bytes()).await;
    assert!(response.starts_with("HTTP/1.1 431 "), "{response}");
    let path = format!(
        "GET /{} HTTP/1.1\r\nHost: localhost\r\n\r\n",
        "y".repeat(1 << 20)
    );
    let response = send(at, path.as_bytes()).await;
    assert!(
        response.starts_with("HTTP/1.1 414 ") || response.starts_with("HTTP/1.1 431 "),
        "{response}"
    );
    for garbage in [&b"\x16\x03\x01\x02\x00"[..], b"GET\r\n\r\n", &[0xff; 9000]] {
        let response = send_and_end(at, garbage).await;
        assert!(
            response.starts_with("HTTP/1.1 400 "),
            "{garbage:?}: {response}"
        );
    }
    // Empty lines are not a request, and a client of HTTP/2 could not read the response.
    for unanswered in ["\r\n\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"] {
        assert_eq!(
            send_and_end(at, unanswered.as_bytes()).await,
            "",
            "{unanswered:?}"
        );
    }
    let twice = "GET /healthz HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab";
    assert!(
        send(at, twice.as_bytes())
            .await
            .starts_with("HTTP/1.1 400 ")
    );
    assert_eq!(get(at, "/healthz").await.status, 200);
}

async fn send_and_end(at: std::net::SocketAddr, octets: &[u8]) -> String {
    let mut stream = TcpStream::connect(at).await.unwrap();
    let _ = stream.write_all(octets).await;
    let _ = stream.shutdown().await;
    let mut received = Vec::new();
    let _ = within("the end", stream.read_to_end(&mut received)).await;
    String::from_utf8_lossy(&received).into_owned()
}

#[tokio::test]
async fn other_host_names_and_sites_are_rejected_over_loopback() {
    let cluster = Cluster::bootstrap(HttpSettings {
        allowed_hosts: vec!["box.example".to_owned()],
        ..loopback()
    })
    .await;
    let at = cluster.at;
    let from = async |host: &str| {
        send_raw(
            at,
            &format!("GET /api/v1/status HTTP/1.1\r\nConnection: close\r\n{host}\r\n"),
        )
        .await
    };
    assert_eq!(
        from("Host: evil.example\r\n").await.problem(),
        ApiErrorKind::Misdirected
    );
    assert_eq!(from("").await.problem(), ApiErrorKind::BadRequest);
    for path in ["/healthz", "/readyz", "/metrics"] {
        assert_eq!(
            send_raw(at, &format!("GET {path} HTTP/1.0\r\n\r\n"))
                .await
                .status,
            200,
            "HTTP/1.0 needs no `Host`: {path}"
        );
    }
    assert_eq!(
        from("Host: localhost\r\nHost: localhost\r\n")
            .await
            .problem(),
        ApiErrorKind::BadRequest
    );
    assert_eq!(from("Host: box.example:6553\r\n").await.status, 200);
    assert_eq!(from(&format!("Host: {at}\r\n")).await.status, 200);
    let by = async |origin: &str| {
        send_request(at, "GET", "/api/v1/status", &[("Origin", origin)], "").await
    };
    assert_eq!(
        by("https://evil.example").await.problem(),
        ApiErrorKind::ForeignOrigin
    );
    assert_eq!(by("null").await.problem(), ApiErrorKind::ForeignOrigin);
    assert_eq!(by("http://localhost:6553").await.status, 200);
    let absolute = send_raw(
        at,
        "GET http://evil.example/healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
    )
    .await;
    assert_eq!(absolute.problem(), ApiErrorKind::Misdirected);
}

#[tokio::test]
async fn requests_over_the_rate_limit_get_a_retry_time() {
    let cluster = Cluster::bootstrap(HttpSettings {
        limits: HttpLimits {
            requests_per_second: 1,
            request_burst: 3,
            ..limits()
        },
        ..loopback()
    })
    .await;
    let mut refused = None;
    for _ in 0..20 {
        let response = get(cluster.at, "/healthz").await;
        if response.status != 200 {
            refused = Some(response);
            break;
        }
    }
    let refused = refused.expect("20 requests take less than 17 seconds");
    assert_eq!(refused.problem(), ApiErrorKind::TooMany);
    assert!(
        refused
            .header("retry-after")
            .unwrap()
            .parse::<u64>()
            .unwrap()
            >= 1
    );
}

#[tokio::test]
async fn invalid_request_ids_are_replaced() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let with = async |id: &str| {
        send_request(cluster.at, "GET", "/healthz", &[("X-Request-Id", id)], "")
            .await
            .header("x-request-id")
            .unwrap()
            .to_owned()
    };
    assert_eq!(with("abc-1").await, "abc-1");
    for bad in ["a b", "a\"b", &"x".repeat(100)] {
        assert_ne!(with(bad).await, *bad);
    }
}
