//! Tests of listen addresses, TLS and connection limits.

use std::sync::Arc;
use std::time::Duration;

use hivemind_node::http::{HttpBindError, HttpLimits, HttpListener, HttpSettings};
use hivemind_test_support::cluster::{Cluster, limits, loopback};
use hivemind_test_support::http::{EventStream, get, request_text};
use hivemind_test_support::wait::within;
use rustls::pki_types::{PrivateKeyDer, ServerName};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

fn tls() -> (Arc<rustls::ServerConfig>, Arc<rustls::ClientConfig>) {
    let issued = rcgen::generate_simple_self_signed(["box.example".to_owned()]).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let key = PrivateKeyDer::Pkcs8(issued.signing_key.serialize_der().into());
    let server = rustls::ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .unwrap();
    let server = server
        .with_no_client_auth()
        .with_single_cert(vec![issued.cert.der().clone()], key)
        .unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(issued.cert.der().clone()).unwrap();
    let client = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap();
    (
        Arc::new(server),
        Arc::new(client.with_root_certificates(roots).with_no_client_auth()),
    )
}

#[tokio::test]
async fn plain_http_needs_a_loopback_address_that_is_free() {
    for address in ["0.0.0.0:0", "[::]:0", "192.0.2.1:0"] {
        let settings = HttpSettings {
            listen: address.parse().unwrap(),
            ..loopback()
        };
        let error = HttpListener::bind(settings).unwrap_err();
        assert!(
            matches!(error, HttpBindError::NotLoopback { .. }),
            "{error}"
        );
    }
    let taken = HttpListener::bind(loopback()).unwrap();
    let again = HttpListener::bind(HttpSettings {
        listen: taken.local_addr(),
        ..loopback()
    })
    .unwrap_err();
    assert!(
        matches!(again, HttpBindError::InUse { address } if address == taken.local_addr()),
        "{again}"
    );
}

#[tokio::test]
async fn a_server_with_tls_rejects_plain_http() {
    let (server, client) = tls();
    let listen = "0.0.0.0:0".parse().unwrap();
    let allowed_hosts = vec!["box.example".to_owned()];
    let cluster = Cluster::with_credentials(HttpSettings {
        listen,
        tls: Some(server),
        allowed_hosts,
        ..loopback()
    })
    .await;
    let at = ([127, 0, 0, 1], cluster.at.port()).into();
    let stream = TcpStream::connect::<std::net::SocketAddr>(at)
        .await
        .unwrap();
    let connector = TlsConnector::from(client);
    let mut stream = within(
        "a handshake",
        connector.connect(ServerName::try_from("box.example").unwrap(), stream),
    )
    .await
    .unwrap();
    let request = request_text(
        "GET",
        "/api/v1/status",
        &[("Authorization", "Bearer reader")],
        "",
    )
    .replace("localhost", "box.example");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut received = String::new();
    let _ = within("an answer", stream.read_to_string(&mut received)).await;
    assert!(received.starts_with("HTTP/1.1 200 "), "{received}");

    let mut plain = TcpStream::connect::<std::net::SocketAddr>(at)
        .await
        .unwrap();
    plain
        .write_all(request_text("GET", "/healthz", &[], "").as_bytes())
        .await
        .unwrap();
    let mut received = Vec::new();
    let _ = within("the end", plain.read_to_end(&mut received)).await;
    assert!(!String::from_utf8_lossy(&received).contains("HTTP/1.1 200"));
}

#[tokio::test]
async fn connections_over_the_limit_wait_until_silent_ones_are_closed() {
    let limits = HttpLimits {
        connections: 1,
        request_timeout: Duration::from_millis(300),
        ..limits()
    };
    let cluster = Cluster::bootstrap(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let silent = TcpStream::connect(cluster.at).await.unwrap();
    assert_eq!(
        get(cluster.at, "/healthz").await.status,
        200,
        "after the silent connection was closed"
    );
    drop(silent);
}

/// A cluster whose key `large` does not fit into the buffers of a connection. Only other clients
/// end a connection that is not read.
async fn cluster_with_large_key(
    tls: Option<Arc<rustls::ServerConfig>>,
    limits: HttpLimits,
) -> Cluster {
    let limits = HttpLimits {
        write_timeout: Duration::from_hours(1),
        request_timeout: Duration::from_hours(1),
        ..limits
    };
    let cluster = Cluster::bootstrap(HttpSettings {
        tls,
        limits,
        ..loopback()
    })
    .await;
    // In JSON, each of these bytes becomes six.
    within(
        "a write",
        cluster
            .voter
            .handle()
            .region("global")
            .put("large", vec![1; 500_000]),
    )
    .await
    .unwrap();
    cluster
}

#[tokio::test]
async fn a_client_that_does_not_read_makes_room_for_the_next_tls_connection() {
    let (server, client) = tls();
    let cluster = cluster_with_large_key(
        Some(server),
        HttpLimits {
            connections: 1,
            ..limits()
        },
    )
    .await;
    let send = async |path: &str| {
        let name = ServerName::try_from("box.example").unwrap();
        let stream = TcpStream::connect(cluster.at).await?;
        let mut stream = TlsConnector::from(client.clone())
            .connect(name, stream)
            .await?;
        stream
            .write_all(request_text("GET", path, &[], "").as_bytes())
            .await
            .map(|()| stream)
    };
    let _stalled = send("/api/v1/kv").await.unwrap();
    let ready = async {
        let mut received = String::new();
        while received.is_empty() {
            let Ok(mut stream) = send("/readyz").await else {
                continue;
            };
            let _ = stream.read_to_string(&mut received).await;
        }
        received
    };
    assert!(
        within("a free connection", ready)
            .await
            .starts_with("HTTP/1.1 200 ")
    );
}

#[tokio::test]
async fn an_event_stream_that_is_not_read_makes_room_for_another_one() {
    let cluster = cluster_with_large_key(
        None,
        HttpLimits {
            streams: 1,
            ..limits()
        },
    )
    .await;
    let _stalled = EventStream::open(cluster.at, "/api/v1/kv", &[])
        .await
        .unwrap();
    let open = async {
        loop {
            if let Ok(stream) = EventStream::open(cluster.at, "/api/v1/kv", &[]).await {
                break stream;
            }
        }
    };
    let event = within("a free stream", open).await.next().await.unwrap();
    assert_eq!(
        event
            .json::<hivemind_api::model::Record>()
            .text
            .map(|text| text.len()),
        Some(500_000)
    );
}

#[tokio::test]
async fn the_address_is_free_after_the_server_has_stopped() {
    let cluster = Cluster::bootstrap(loopback()).await;
    assert_eq!(get(cluster.at, "/healthz").await.status, 200);
    cluster.http.stop().await;
    HttpListener::bind(HttpSettings {
        listen: cluster.at,
        ..loopback()
    })
    .unwrap();
}
