//! Tests of adding and removing voters, and of leadership transfers.

use hivemind_api::model::{
    ActionOutcome, ActionResult, ApiErrorKind, LeaderTransferResult, VoterOverride, Voters,
    VotingStatus as ApiVotingStatus,
};
use hivemind_core::view::View;
use hivemind_core::wire::event::VotingStatus;
use hivemind_node::NodeStatus;
use hivemind_node::http::HttpListener;
use hivemind_test_support::cluster::{Cluster, loopback, name};
use hivemind_test_support::http::{ADMIN, HttpResponse, get, get_until, send_request};
use hivemind_test_support::wait::within;

#[tokio::test]
async fn a_removed_voter_stays_removed_until_it_is_added_again() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let others = cluster.add_two_voters().await;
    let dry_run: ActionResult = cluster
        .post("/api/v1/voters/voter3/remove?dry_run=true", "")
        .await
        .json();
    assert_eq!(dry_run.outcome, ActionOutcome::DryRun);
    let removed: ActionResult = cluster
        .post("/api/v1/voters/voter3/remove", "")
        .await
        .json();
    assert_eq!(
        (removed.outcome, removed.member.name.as_deref()),
        (ActionOutcome::Committed, Some("voter3"))
    );
    let node = cluster
        .voter
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .member_by_name(&name("voter3"))
        .unwrap()
        .node;
    assert!(
        !cluster
            .voter
            .handle()
            .view()
            .unwrap()
            .cluster_state
            .raft_members()
            .contains_key(&node),
        "the removal is in effect"
    );

    let listed: Voters = get(cluster.at, "/api/v1/voters").await.json();
    let found = listed
        .voters
        .iter()
        .find(|voter| voter.member.name.as_deref() == Some("voter3"))
        .unwrap();
    assert_eq!(
        (found.voting_status, found.voter_override),
        (ApiVotingStatus::None, Some(VoterOverride::Never))
    );

    let again = cluster.post("/api/v1/voters/voter3/remove", "").await;
    assert_eq!(again.problem(), ApiErrorKind::Conflict);

    cluster
        .post("/api/v1/voters/voter3/add", "")
        .await
        .json::<ActionResult>();
    let votes =
        |view: &View| view.cluster_state.raft_members().get(&node) == Some(&VotingStatus::Voter);
    assert!(votes(&cluster.voter.handle().view().unwrap()));
    drop(others);
}

#[tokio::test]
async fn impossible_changes_of_voters_are_refused() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let host = cluster.host("web1", 80).await;
    for path in [
        "/api/v1/voters/web1/add",
        "/api/v1/voters/web1/add?dry_run=true",
    ] {
        let response = cluster.post(path, "").await;
        assert_eq!(response.problem(), ApiErrorKind::Conflict);
    }
    assert_eq!(
        cluster
            .post("/api/v1/voters/web1/remove", "")
            .await
            .problem(),
        ApiErrorKind::Conflict
    );
    assert_eq!(
        cluster
            .post("/api/v1/voters/nobody/add", "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    for action in [
        "voters/voter1/remove",
        "members/voter1/leave",
        "members/voter1/evict",
    ] {
        for query in ["", "?dry_run=true"] {
            let response = cluster.post(&format!("/api/v1/{action}{query}"), "").await;
            assert_eq!(
                response.problem(),
                ApiErrorKind::Conflict,
                "voter1 is the last voter: {action}{query}"
            );
        }
    }

    let listener = HttpListener::bind(loopback()).unwrap();
    let at = listener.local_addr();
    let server = listener.serve(host.handle().clone());
    within(
        "the host has the credentials",
        host.handle()
            .wait_for_view(|view| view.cluster_state.credentials().len() == 3),
    )
    .await
    .unwrap();
    let response = send_request(at, "POST", "/api/v1/voters/voter1/remove", &[ADMIN], "").await;
    assert_eq!(response.problem(), ApiErrorKind::Conflict);
    assert!(
        !response.body.contains("only voters"),
        "the host passes on the refusal of the voter: {response:?}"
    );
    server.stop().await;
}

#[tokio::test]
async fn leadership_is_transferred_to_the_named_voter() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let host = cluster.host("web1", 80).await;
    let others = cluster.add_two_voters().await;
    let dry_run: LeaderTransferResult = cluster
        .post(
            "/api/v1/leader/transfer?dry_run=true",
            "{\"target\":\"voter2\"}",
        )
        .await
        .json();
    assert_eq!(dry_run.outcome, ActionOutcome::DryRun);
    assert_eq!(
        cluster.voter.handle().status().machine.leader,
        Some(cluster.voter.handle().status().machine.node),
        "a dry run changes nothing"
    );
    let moved: LeaderTransferResult = cluster
        .post("/api/v1/leader/transfer", "{\"target\":\"voter2\"}")
        .await
        .json();
    assert_eq!(moved.outcome, ActionOutcome::Committed);
    assert_eq!(
        moved.leader.and_then(|leader| leader.name).as_deref(),
        Some("voter2")
    );
    let leads = |status: &NodeStatus| status.machine.leader == Some(status.machine.node);
    within("voter2 leads", others[0].handle().wait_for_status(leads))
        .await
        .unwrap();

    let listener = HttpListener::bind(loopback()).unwrap();
    let at = listener.local_addr();
    let server = listener.serve(host.handle().clone());
    within(
        "the host has the credentials",
        host.handle()
            .wait_for_view(|view| view.cluster_state.credentials().len() == 3),
    )
    .await
    .unwrap();
    let through_host: LeaderTransferResult =
        send_request(at, "POST", "/api/v1/leader/transfer", &[ADMIN], "")
            .await
            .json();
    assert_eq!(through_host.outcome, ActionOutcome::Committed);
    let led_by_another = |response: &HttpResponse| {
        let leader = response
            .json::<Voters>()
            .leader
            .and_then(|leader| leader.name);
        leader.is_some_and(|leader| leader != "voter2")
    };
    get_until(cluster.at, "/api/v1/voters", led_by_another).await;
    server.stop().await;
}

#[tokio::test]
async fn leadership_transfers_to_invalid_targets_are_refused() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let host = cluster.host("web1", 80).await;
    for (body, kind) in [
        ("{\"target\":\"voter1\"}", ApiErrorKind::Conflict),
        ("{\"target\":\"web1\"}", ApiErrorKind::Conflict),
        ("{\"target\":\"unknown\"}", ApiErrorKind::NotFound),
        ("{\"target\":\"..\"}", ApiErrorKind::NotFound),
        ("{\"towards\":\"voter1\"}", ApiErrorKind::BadBody),
        ("", ApiErrorKind::Conflict),
    ] {
        assert_eq!(
            cluster
                .post("/api/v1/leader/transfer", body)
                .await
                .problem(),
            kind,
            "{body}"
        );
        if !body.is_empty() {
            assert_eq!(
                cluster
                    .post("/api/v1/leader/transfer?dry_run=true", body)
                    .await
                    .problem(),
                kind,
                "{body}"
            );
        }
    }
    drop(host);
}
