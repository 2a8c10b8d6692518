//! Tests of HTTPS with the node's certificate.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_node::Node;
use hivemind_node::http::{Anonymous, HttpLimits, HttpListener, HttpServer, HttpSettings};
use hivemind_pki::{CERTIFICATE_LIFETIME, CertificateAuthority};
use hivemind_test_support::cluster::{
    authority, builder, limits, wait_for_leader, wait_until_member, with_credentials,
};
use hivemind_test_support::http::{get, request_text};
use hivemind_test_support::wait::within;
use rustls::client::WebPkiServerVerifier;
use rustls::pki_types::{ServerName, UnixTime};
use rustls::time_provider::{DefaultTimeProvider, TimeProvider};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio_rustls::TlsConnector;

/// The address that the node advertises.
const ADVERTISED: &str = "192.0.2.1";

/// A node that serves HTTPS on all addresses.
struct Server {
    _node: Node,
    _http: HttpServer,
    at: SocketAddr,
}

impl Server {
    async fn of(authority: &Arc<CertificateAuthority>, limits: HttpLimits) -> Self {
        let node = builder(authority, "voter1")
            .bootstrap()
            .certify_addresses(true);
        let node = node
            .advertise([format!("{ADVERTISED}:6550").parse().unwrap()])
            .start()
            .await
            .unwrap();
        let listen = "0.0.0.0:0".parse().unwrap();
        let settings = HttpSettings {
            listen,
            anonymous: Anonymous::None,
            limits,
            ..HttpSettings::default()
        };
        let http = HttpListener::bind(settings.with_certificate_of(node.handle()))
            .unwrap()
            .serve(node.handle().clone());
        wait_until_member(&node).await;
        wait_for_leader(&node).await;
        with_credentials(&node).await;
        let at = ([127, 0, 0, 1], http.local_addr().port()).into();
        Server {
            _node: node,
            _http: http,
            at,
        }
    }

    /// Sends a request to the node under this DNS name or address, with normal certificate
    /// verification.
    async fn get(
        &self,
        trusted: &TlsClient<'_>,
        name: &str,
        path: &str,
    ) -> Result<String, CertificateError> {
        let mut stream = self.connect(trusted, name).await?;
        let headers = if path == "/metrics" {
            &[("Authorization", "Bearer reader")][..]
        } else {
            &[]
        };
        let request = request_text("GET", path, headers, "").replace("localhost", name);
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut received = String::new();
        let _ = within("an answer", stream.read_to_string(&mut received)).await;
        Ok(received)
    }

    async fn connect(
        &self,
        trusted: &TlsClient<'_>,
        name: &str,
    ) -> Result<tokio_rustls::client::TlsStream<TcpStream>, CertificateError> {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((trusted.from, 0).into()).unwrap();
        let stream = within("a connection", socket.connect(self.at))
            .await
            .unwrap();
        let name = ServerName::try_from(name.to_owned()).unwrap();
        match within(
            "a handshake",
            TlsConnector::from(trusted.config()).connect(name, stream),
        )
        .await
        {
            Ok(stream) => Ok(stream),
            Err(error) => match error
                .get_ref()
                .and_then(|inner| inner.downcast_ref::<rustls::Error>())
            {
                Some(rustls::Error::InvalidCertificate(error)) => Err(error.clone()),
                _ => panic!("{error}"),
            },
        }
    }

    /// Waits until a connection was rejected for this reason.
    async fn wait_for_rejection(&self, authority: &CertificateAuthority, reason: &str) {
        let line = format!("hivemind_http_rejected_connections_total{{reason=\"{reason}\"}} ");
        let trusted = TlsClient {
            from: [127, 0, 0, 2],
            ..TlsClient::of(authority)
        };
        let counted = async {
            loop {
                let received = self.get(&trusted, "voter1", "/metrics").await.unwrap();
                let count = received
                    .lines()
                    .find_map(|found| found.strip_prefix(&line))
                    .and_then(|count| count.parse::<u64>().ok());
                if count.is_some_and(|count| count > 0) {
                    return;
                }
            }
        };
        within(reason, counted).await;
    }
}

/// A TLS client: the CA that it trusts, its clock and its source address.
struct TlsClient<'a> {
    authority: &'a CertificateAuthority,
    clock: Arc<dyn TimeProvider>,
    from: [u8; 4],
}

impl<'a> TlsClient<'a> {
    fn of(authority: &'a CertificateAuthority) -> Self {
        TlsClient {
            authority,
            clock: Arc::new(DefaultTimeProvider),
            from: [127, 0, 0, 1],
        }
    }

    fn config(&self) -> Arc<ClientConfig> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut roots = RootCertStore::empty();
        roots.add(self.authority.certificate().clone()).unwrap();
        let verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider.clone())
                .build()
                .unwrap();
        let config = ClientConfig::builder_with_details(provider, self.clock.clone())
            .with_safe_default_protocol_versions()
            .unwrap();
        Arc::new(config.with_webpki_verifier(verifier).with_no_client_auth())
    }
}

/// A clock that is ahead by more than the lifetime of a certificate.
#[derive(Debug)]
struct FastClock;

impl TimeProvider for FastClock {
    fn current_time(&self) -> Option<UnixTime> {
        let now = DefaultTimeProvider.current_time()?;
        Some(UnixTime::since_unix_epoch(
            Duration::from_secs(now.as_secs()) + 2 * CERTIFICATE_LIFETIME,
        ))
    }
}

#[tokio::test]
async fn the_certificate_is_valid_for_the_nodes_name_and_its_advertised_address() {
    let authority = authority();
    let server = Server::of(&authority, limits()).await;
    let trusted = TlsClient::of(&authority);
    assert!(
        server
            .get(&trusted, "voter1", "/healthz")
            .await
            .unwrap()
            .starts_with("HTTP/1.1 200 ")
    );
    assert!(
        server
            .get(&trusted, "voter1", "/api/v1/members")
            .await
            .unwrap()
            .starts_with("HTTP/1.1 401 "),
        "anonymous requests are rejected"
    );
    // The first certificate does not have the address yet.
    let has_address =
        async { while server.get(&trusted, ADVERTISED, "/healthz").await.is_err() {} };
    within("a certificate with the address", has_address).await;
    for other in ["voter2", "127.0.0.1", "192.0.2.2"] {
        let refused = server.connect(&trusted, other).await.unwrap_err();
        assert!(
            matches!(refused, CertificateError::NotValidForNameContext { .. }),
            "{other}: {refused:?}"
        );
    }
}

#[tokio::test]
async fn clients_reject_another_ca_and_expired_certificates() {
    let ours = authority();
    let theirs = authority();
    let server = Server::of(&ours, limits()).await;
    let refused = server
        .connect(&TlsClient::of(&theirs), "voter1")
        .await
        .unwrap_err();
    assert!(
        matches!(
            refused,
            CertificateError::UnknownIssuer | CertificateError::BadSignature
        ),
        "{refused:?}"
    );
    server.wait_for_rejection(&ours, "tls").await;
    let late_client = TlsClient {
        clock: Arc::new(FastClock),
        ..TlsClient::of(&ours)
    };
    let refused = server.connect(&late_client, "voter1").await.unwrap_err();
    assert!(
        matches!(refused, CertificateError::ExpiredContext { .. }),
        "{refused:?}"
    );
}

#[tokio::test]
async fn plaintext_requests_are_rejected() {
    let authority = authority();
    let server = Server::of(&authority, limits()).await;
    let response = get(server.at, "/healthz").await;
    assert_eq!(response.problem(), ApiErrorKind::BadRequest);
    server.wait_for_rejection(&authority, "plaintext").await;
}

#[tokio::test]
async fn stalled_and_too_frequent_handshakes_are_closed() {
    let authority = authority();
    let server = Server::of(
        &authority,
        HttpLimits {
            request_timeout: Duration::from_millis(500),
            ..limits()
        },
    )
    .await;
    let mut all = Vec::new();
    for begun in [&[][..], &[22], &[22, 3, 1]] {
        let mut stalled = TcpStream::connect(server.at).await.unwrap();
        stalled.write_all(begun).await.unwrap();
        all.push(stalled);
    }
    for mut stalled in all {
        let mut received = Vec::new();
        let _ = within(
            "the connection is closed",
            stalled.read_to_end(&mut received),
        )
        .await;
    }
    server.wait_for_rejection(&authority, "timeout").await;

    let server = Server::of(
        &authority,
        HttpLimits {
            requests_per_second: 1,
            request_burst: 8,
            ..limits()
        },
    )
    .await;
    let trusted = TlsClient::of(&authority);
    let mut refused = 0;
    for _ in 0..64 {
        let stream = TcpStream::connect(server.at).await.unwrap();
        let name = ServerName::try_from("voter1").unwrap();
        refused += u32::from(
            within(
                "the handshake ends",
                TlsConnector::from(trusted.config()).connect(name, stream),
            )
            .await
            .is_err(),
        );
    }
    assert!(refused > 0);
    server.wait_for_rejection(&authority, "too_many").await;
}

#[tokio::test]
async fn silent_connections_of_one_address_do_not_block_others() {
    let authority = authority();
    let minute = Duration::from_secs(60);
    let server = Server::of(
        &authority,
        HttpLimits {
            connections: 16,
            request_timeout: minute,
            ..limits()
        },
    )
    .await;
    let mut silent = Vec::new();
    for _ in 0..32 {
        silent.push(TcpStream::connect(server.at).await.unwrap());
    }
    let other = TlsClient {
        from: [127, 0, 0, 2],
        ..TlsClient::of(&authority)
    };
    assert!(
        server
            .get(&other, "voter1", "/healthz")
            .await
            .unwrap()
            .starts_with("HTTP/1.1 200 ")
    );
    let closed = within("the oldest is closed", silent[0].read(&mut [0])).await;
    assert_eq!(closed.unwrap(), 0);
    assert!(
        server
            .get(&TlsClient::of(&authority), "voter1", "/healthz")
            .await
            .unwrap()
            .starts_with("HTTP/1.1 200 "),
        "the first address can connect again"
    );
}
