//! Tests that idle connections block neither enrollment nor certificate renewal.

use std::net::Ipv4Addr;

use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ClientConfig, Connection, Endpoint};
use rustls::crypto::ring::default_provider;
use tokio::task::JoinSet;

use super::*;

/// Creates an enrollment client with this local address.
fn client_at(from: Ipv4Addr) -> Endpoint {
    let mut tls = rustls::ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .unwrap()
        .dangerous()
        .with_custom_certificate_verifier(crate::any_server::trust_any_server())
        .with_no_client_auth();
    tls.alpn_protocols = vec![b"hivemind-enroll/1".to_vec()];
    let mut endpoint = Endpoint::client((from, 0).into()).unwrap();
    endpoint.set_default_client_config(ClientConfig::new(Arc::new(
        QuicClientConfig::try_from(tls).unwrap(),
    )));
    endpoint
}

async fn open_idle_connection(endpoint: &Endpoint, address: SocketAddr) -> Option<Connection> {
    endpoint.connect(address, "hivemind").unwrap().await.ok()
}

#[tokio::test]
async fn idle_connections_from_two_addresses_do_not_block_enrollment() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let token = cluster.token(admit_hosts(), 1).await;
    let endpoints = [2, 3].map(|number| client_at(Ipv4Addr::new(127, 0, 0, number)));
    let mut idle_connections = Vec::new();
    for endpoint in endpoints.iter().cycle().take(40) {
        idle_connections.extend(open_idle_connection(endpoint, cluster.address()).await);
    }
    let folder = tempfile::tempdir().unwrap();
    let node = name("web1");
    let roles = [Host.spec()];
    let enrolled = enroll(folder.path(), &token, &node, &roles, false);
    tokio::time::timeout(Duration::from_secs(8), enrolled)
        .await
        .expect("idle connections block the request")
        .unwrap();
    within("idle connections are closed", all_closed(&idle_connections)).await;
    cluster.voter.stop().await;
}

async fn all_closed(connections: &[Connection]) {
    for connection in connections {
        connection.closed().await;
    }
}

/// There are more idle clients than slots, and each one reconnects immediately.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_idle_clients_do_not_block_the_renewal_of_members() {
    let cluster = Cluster::with_enrollment(DAY).await;
    let token = cluster.token(admit_hosts(), 1).await;
    let folder = tempfile::tempdir().unwrap();
    within(
        "the host is enrolled",
        enroll(folder.path(), &token, &name("web1"), &[Host.spec()], false),
    )
    .await
    .unwrap();
    let host = in_folder(folder.path(), "web1")
        .seeds([cluster.address()])
        .role(Host)
        .start()
        .await
        .unwrap();
    wait_until_member(&host).await;
    let address = cluster.address();
    let mut idle_clients = JoinSet::new();
    for number in 10..60 {
        idle_clients.spawn(async move {
            let endpoint = client_at(Ipv4Addr::new(127, 0, 0, number));
            loop {
                if let Some(connection) = open_idle_connection(&endpoint, address).await {
                    connection.closed().await;
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        });
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = host.handle().status().certificate.unwrap();
    cluster.voter.handle().rotate_ca().await.unwrap();
    let renewed = wait_until("the certificate is renewed", || {
        host.handle().status().certificate != Some(before)
    });
    tokio::time::timeout(Duration::from_secs(15), renewed)
        .await
        .expect("idle connections block the request");
    idle_clients.abort_all();
    host.stop().await;
    cluster.voter.stop().await;
}
