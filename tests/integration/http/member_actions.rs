//! Tests of actions on members.

use std::time::Duration;

use hivemind_api::model::{
    ActionOutcome, ActionResult, ApiErrorKind, Event, EventPage, LeaveReason, Readiness, Status,
};
use hivemind_core::view::View;
use hivemind_node::http::{HttpLimits, HttpSettings};
use hivemind_test_support::cluster::{Cluster, limits, loopback, name};
use hivemind_test_support::http::{ADMIN, JSON, get, get_until, send_request};
use hivemind_test_support::wait::within;

#[tokio::test]
async fn members_can_leave_and_be_evicted() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let hosts = [
        cluster.host("web1", 80).await,
        cluster.host("web2", 80).await,
    ];
    let post = async |path: &str, body: &str| {
        send_request(cluster.at, "POST", path, &[ADMIN, JSON], body).await
    };

    let dry_run: ActionResult = post("/api/v1/members/web1/leave?dry_run=true", "")
        .await
        .json();
    assert_eq!(
        (dry_run.outcome, dry_run.member.name.as_deref()),
        (ActionOutcome::DryRun, Some("web1"))
    );
    assert!(
        cluster
            .voter
            .handle()
            .view()
            .unwrap()
            .cluster_state
            .member_by_name(&name("web1"))
            .is_some(),
        "a dry run changes nothing"
    );
    assert_eq!(
        post("/api/v1/members/web1/leave", "{\"id\":\"9.9\"}")
            .await
            .problem(),
        ApiErrorKind::Conflict
    );

    let body = format!("{{\"id\":\"{}\"}}", dry_run.member.id);
    let left: ActionResult = post("/api/v1/members/web1/leave", &body).await.json();
    assert_eq!(
        (left.outcome, &left.member),
        (ActionOutcome::Committed, &dry_run.member)
    );
    let evicted: ActionResult = post("/api/v1/members/web2/evict", "").await.json();
    let is_gone = |view: &View| view.cluster_state.member_by_name(&name("web2")).is_none();
    within(
        "web2 is gone",
        cluster.voter.handle().wait_for_view(is_gone),
    )
    .await
    .unwrap();
    assert_eq!(
        post("/api/v1/members/web2/evict", "").await.problem(),
        ApiErrorKind::NotFound
    );

    let found = |response: &hivemind_test_support::http::HttpResponse| {
        response.json::<EventPage>().next.as_deref() == Some(evicted.position.as_str())
    };
    let events: EventPage = get_until(cluster.at, "/api/v1/events", found).await.json();
    let left_at = |event: hivemind_api::model::LoggedEvent| match event.event {
        Event::Left { member, reason, .. } => Some((event.position, member, reason)),
        _ => None,
    };
    let leaves: Vec<_> = events.events.into_iter().filter_map(left_at).collect();
    let expected = [
        (left.position, left.member, LeaveReason::Requested),
        (evicted.position, evicted.member, LeaveReason::Evicted),
    ];
    assert_eq!(leaves, expected);
    drop(hosts);
}

#[tokio::test]
async fn the_last_voter_cannot_be_evicted() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let response = send_request(
        cluster.at,
        "POST",
        "/api/v1/members/voter1/evict",
        &[ADMIN],
        "",
    )
    .await;
    assert_eq!(response.problem(), ApiErrorKind::Conflict);
}

#[tokio::test]
async fn without_a_quorum_linearizable_reads_fail_and_outcomes_are_unknown() {
    let limits = HttpLimits {
        request_timeout: Duration::from_millis(500),
        ..limits()
    };
    let cluster = Cluster::with_credentials(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let host = cluster.host("web1", 80).await;
    let others = cluster.add_two_voters().await;
    let leads =
        |status: &hivemind_node::NodeStatus| status.machine.leader == Some(status.machine.node);
    within(
        "voter1 leads",
        cluster.voter.handle().wait_for_status(leads),
    )
    .await
    .unwrap();
    for voter in &others {
        voter.filter().isolate([]);
    }
    let post = async |path: &str| send_request(cluster.at, "POST", path, &[ADMIN], "").await;
    let response = post("/api/v1/members/web1/leave").await;
    assert_eq!(
        response.problem(),
        ApiErrorKind::OutcomeUnknown,
        "the command is in the leader's log, but no quorum has it"
    );

    let response = get(cluster.at, "/api/v1/members?consistency=linearizable").await;
    assert_eq!(response.problem(), ApiErrorKind::NoQuorum);
    assert!(response.header("retry-after").is_some());
    assert_eq!(
        post("/api/v1/members/web1/leave?dry_run=true")
            .await
            .problem(),
        ApiErrorKind::NoQuorum
    );

    within(
        "voter1 is degraded",
        cluster
            .voter
            .handle()
            .wait_for_view(|view| view.condition.degraded),
    )
    .await
    .unwrap();
    let response = get(cluster.at, "/api/v1/status").await;
    assert_eq!(response.header("hivemind-degraded"), Some("true"));
    let status: Status = response.json();
    assert!(status.condition.degraded && status.members == 4);
    assert_eq!(
        get(cluster.at, "/api/v1/members/web1").await.status,
        200,
        "known members are still returned"
    );
    let ready: Readiness = get(cluster.at, "/readyz").await.json();
    assert!(ready.degraded, "it still serves its last data");
    assert_eq!(
        get(cluster.at, "/readyz?max_stale=100ms").await.problem(),
        ApiErrorKind::Unavailable
    );
    drop((host, others));
}
