//! Tests of the metrics for Prometheus.

use hivemind_api::model::Status;
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::get;
use hivemind_test_support::wait::within;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

#[tokio::test]
async fn the_metrics_show_the_state_of_the_node() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let _host = cluster.host("web1", 80).await;
    let response = get(cluster.at, "/metrics").await;
    assert_eq!(
        response.header("content-type"),
        Some("text/plain; version=0.0.4; charset=utf-8")
    );
    for line in [
        "hivemind_ready 1",
        "hivemind_degraded 0",
        "hivemind_members 2",
        "hivemind_known_members{state=\"reachable\"} 2",
        "hivemind_voters 1",
        "hivemind_configs 1",
        "hivemind_role_failing{role=\"observer\"} 0",
        "hivemind_http_connections_total 1",
    ] {
        assert!(
            response.body.lines().any(|found| found == line),
            "no `{line}` in\n{}",
            response.body
        );
    }
    let expiry = "hivemind_certificate_expiry_timestamp_seconds ";
    let until = response
        .body
        .lines()
        .find_map(|line| line.strip_prefix(expiry))
        .and_then(|until| until.parse::<u64>().ok());
    let status: Status = get(cluster.at, "/api/v1/status").await.json();
    let certificate = status.certificate.expect("the node has a certificate");
    assert_eq!(until, Some(certificate.expires_ms / 1_000));
    assert!(
        !certificate.renewal_overdue && certificate.expires.ends_with('Z'),
        "{certificate:?}"
    );
}

#[tokio::test]
async fn a_member_that_is_not_a_voter_gets_no_figures_of_another_one() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let host = cluster.host("web1", 80).await;
    let view = cluster.voter.handle().view().unwrap();
    let mut tunnel = host
        .handle()
        .open_single_tunnel(view.member(view.node).unwrap())
        .await
        .unwrap();
    tunnel
        .stream
        .write_all(b"GET /members/figures HTTP/1.1\r\nConnection: close\r\n\r\n")
        .await
        .unwrap();
    let mut status = [0; 12];
    within("an answer", tunnel.stream.read_exact(&mut status))
        .await
        .unwrap();
    assert_eq!(&status, b"HTTP/1.1 403");
}
