//! What each way to wait for a lock costs the region. The simulator tests the order, which depends
//! on time.

use std::net::SocketAddr;

use hivemind_api::model::{ApiErrorKind, Lease};
use hivemind_node::client::{HttpClient, HttpSettings};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{HttpResponse, JSON, get, send_request};
use hivemind_test_support::wait::within;
use serde_json::{Value, json};
use tokio::task::JoinSet;

const LOCK: &str = "/srv/backup/leader";
const WAITERS: u64 = 20;

async fn proposals(at: SocketAddr) -> u64 {
    let metrics = get(at, "/metrics").await.body;
    metrics
        .lines()
        .find_map(|line| {
            line.strip_prefix("hivemind_commit_duration_seconds_count{log=\"regions\"} ")
        })
        .unwrap()
        .parse()
        .unwrap()
}

async fn acquire(at: SocketAddr, name: &str, wait: &str, headers: &[(&str, &str)]) -> HttpResponse {
    send_request(
        at,
        "POST",
        &format!("{LOCK}?ttl=1h&wait={wait}"),
        headers,
        &json!({ "name": name }).to_string(),
    )
    .await
}

async fn release(at: SocketAddr, lease: Lease) {
    assert_eq!(
        send_request(
            at,
            "DELETE",
            LOCK,
            &[("If-Match", &lease.token.to_string())],
            ""
        )
        .await
        .status,
        200
    );
}

#[tokio::test]
async fn a_turn_costs_at_most_four_proposals_on_each_way_to_wait() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let http = HttpClient::new(&HttpSettings {
        endpoints: vec![format!("http://{at}")],
        ..HttpSettings::default()
    })
    .unwrap();
    // The first lease creates the table, which takes further proposals.
    release(at, acquire(at, "first", "1m", &[]).await.json()).await;
    let before = proposals(at).await;
    let mut waiters = JoinSet::new();
    for _ in 0..WAITERS {
        for client in [cluster.voter.region("global"), http.region("global")] {
            waiters.spawn(async move {
                client
                    .lock("backup")
                    .await
                    .unwrap()
                    .release()
                    .await
                    .unwrap()
            });
        }
        waiters
            .spawn(async move { release(at, acquire(at, "same", "1m", &[]).await.json()).await });
    }
    let turns = within("all turns", waiters.join_all()).await.len() as u64;
    let proposals = proposals(at).await - before;
    assert!(
        (2 * turns..=4 * turns).contains(&proposals),
        "{proposals} proposals for {turns} turns"
    );
}

#[tokio::test]
async fn a_turn_of_a_session_costs_at_most_four_proposals() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let mut sessions: Vec<Value> = Vec::new();
    for _ in 0..WAITERS {
        sessions.push(
            send_request(at, "POST", "/api/v1/sessions", &[JSON], "")
                .await
                .json(),
        );
    }
    let before = proposals(at).await;
    let mut waiters = JoinSet::new();
    for session in sessions {
        waiters.spawn(async move {
            for action in ["acquire", "release"] {
                let body = json!({ "steps": [{ "action": action, "key": "a", "value": "1", "session": session["id"] }] }).to_string();
                let response = send_request(at, "POST", "/api/v1/transactions?wait=1m", &[JSON], &body).await;
                assert_eq!(response.status, 200, "{response:?}");
            }
        });
    }
    within("all turns", waiters.join_all()).await;
    let proposals = proposals(at).await - before;
    assert!(proposals <= 4 * WAITERS, "{proposals} proposals");
}

#[tokio::test]
async fn a_session_that_waits_in_vain_writes_nothing() {
    let cluster = Cluster::open_for_writes().await;
    for (status, writes) in [(200, true), (412, false)] {
        let session: Value =
            send_request(cluster.at, "POST", "/api/v1/sessions?ttl=1h", &[JSON], "")
                .await
                .json();
        let body = json!({ "steps": [{ "action": "acquire", "key": "a", "value": "1", "session": session["id"] }] }).to_string();
        let before = proposals(cluster.at).await;
        assert_eq!(
            send_request(
                cluster.at,
                "POST",
                "/api/v1/transactions?wait=10ms",
                &[JSON],
                &body
            )
            .await
            .status,
            status
        );
        assert_eq!(proposals(cluster.at).await > before, writes);
    }
}

#[tokio::test]
async fn a_wait_in_vain_writes_nothing_and_names_the_lease() {
    let cluster = Cluster::open_for_writes().await;
    let lease: Lease = acquire(cluster.at, "first", "1ms", &[]).await.json();
    let before = proposals(cluster.at).await;
    for headers in [&[][..], &[("Idempotency-Key", "a")]] {
        let refused = acquire(cluster.at, "second", "10ms", headers).await;
        assert_eq!(refused.problem(), ApiErrorKind::Conflict);
        assert_eq!(
            serde_json::from_str::<Value>(&refused.body).unwrap()["revision"],
            lease.token
        );
    }
    let first: Value = get(cluster.at, &format!("{LOCK}/turn?waiter=a"))
        .await
        .json();
    assert_eq!(first["has_come"], false);
    assert_eq!(
        get(
            cluster.at,
            &format!("{LOCK}/turn?waiter=a&wait=10ms&ticket={}", first["ticket"])
        )
        .await
        .json::<Value>(),
        first
    );
    assert_eq!(proposals(cluster.at).await, before);
}

#[tokio::test]
async fn a_repeated_request_does_not_wait_for_its_own_lease() {
    let cluster = Cluster::open_for_writes().await;
    let first: Lease = acquire(cluster.at, "same", "1m", &[("Idempotency-Key", "a")])
        .await
        .json();
    let repeated: Lease = acquire(cluster.at, "same", "1m", &[("Idempotency-Key", "a")])
        .await
        .json();
    assert_eq!(repeated.token, first.token);
    assert_eq!(
        acquire(cluster.at, "same", "10ms", &[("Idempotency-Key", "b")])
            .await
            .problem(),
        ApiErrorKind::Conflict
    );
}

#[tokio::test]
async fn a_reader_cannot_stand_in_a_line() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let path = format!("{LOCK}/turn");
    assert_eq!(
        get(cluster.at, &path).await.problem(),
        ApiErrorKind::Unauthorized
    );
    for (credential, status) in [("Bearer reader", 403), ("Bearer writer", 200)] {
        assert_eq!(
            send_request(
                cluster.at,
                "GET",
                &path,
                &[("Authorization", credential)],
                ""
            )
            .await
            .status,
            status
        );
    }
}
