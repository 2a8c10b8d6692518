//! Tests of the history of members.

use std::time::Duration;

use hivemind_api::model::{ApiErrorKind, Event, HistoryEntryKind, LeaveReason, MemberHistory};
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_test_support::cluster::{Cluster, loopback, name};
use hivemind_test_support::http::{ADMIN, HttpResponse, get, get_until, send_request};
use hivemind_test_support::wait::within;

fn committed_events(history: &MemberHistory) -> Vec<&'static str> {
    let events = history
        .entries
        .iter()
        .filter_map(|entry| match &entry.kind {
            HistoryEntryKind::Committed { event, .. } => Some(event),
            HistoryEntryKind::Unreachable
            | HistoryEntryKind::Reachable
            | HistoryEntryKind::FailureReported { .. } => None,
        });
    let name_of = |event: &Event| match event {
        Event::Joined { .. } => "joined",
        Event::Restarting { .. } => "restarting",
        Event::Restarted { .. } => "restarted",
        Event::Left {
            reason: LeaveReason::Evicted,
            ..
        } => "evicted",
        Event::Left {
            reason: LeaveReason::Failed,
            reporters,
            ..
        } if !reporters.is_empty() => "failed",
        _ => "other",
    };
    events.map(name_of).collect()
}

#[tokio::test]
async fn the_history_of_a_former_member_is_found_by_name_and_id() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let host = cluster.host("web1", 80).await;
    let node = host.handle().status().machine.node;
    for command in [
        ControlOperation::AnnounceRestart {
            node,
            grace: Duration::from_secs(9),
        },
        ControlOperation::FinishRestart { node },
    ] {
        let outcome = within(
            "the command is committed",
            cluster.voter.handle().propose(command),
        )
        .await;
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    }
    send_request(
        cluster.at,
        "POST",
        "/api/v1/members/web1/evict",
        &[ADMIN],
        "",
    )
    .await;
    let has_ended = |response: &HttpResponse| {
        response.status == 200 && committed_events(&response.json()).ends_with(&["evicted"])
    };
    let history: MemberHistory = get_until(cluster.at, "/api/v1/members/web1/history", has_ended)
        .await
        .json();
    assert_eq!(
        committed_events(&history),
        ["joined", "restarting", "restarted", "evicted"]
    );
    assert!(
        history.member.is_none()
            && history.is_leader
            && history
                .entries
                .iter()
                .all(|entry| entry.at_ms >= Some(history.observed_since_ms)),
        "{history:?}"
    );
    let indices = history
        .entries
        .iter()
        .filter_map(|entry| match &entry.kind {
            HistoryEntryKind::Committed { position, .. } => {
                position.split_once('-').unwrap().1.parse::<u64>().ok()
            }
            HistoryEntryKind::Unreachable
            | HistoryEntryKind::Reachable
            | HistoryEntryKind::FailureReported { .. } => None,
        });
    assert!(indices.is_sorted(), "{history:?}");
    let by_id: MemberHistory = get(cluster.at, &format!("/api/v1/members/{node}/history"))
        .await
        .json();
    assert_eq!(by_id.entries, history.entries);
}

#[tokio::test]
async fn the_history_of_a_failed_member_has_the_failure_reports() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let host = cluster.host("web1", 80).await;
    host.kill().await;
    let gone = |view: &View| view.cluster_state.member_by_name(&name("web1")).is_none();
    within(
        "web1 is removed",
        cluster.voter.handle().wait_for_view(gone),
    )
    .await
    .unwrap();
    let has_ended = |response: &HttpResponse| {
        response.status == 200 && committed_events(&response.json()).ends_with(&["failed"])
    };
    let history: MemberHistory = get_until(cluster.at, "/api/v1/members/web1/history", has_ended)
        .await
        .json();
    let has_entry =
        |what: fn(&HistoryEntryKind) -> bool| history.entries.iter().any(|entry| what(&entry.kind));
    assert!(
        has_entry(|what| *what == HistoryEntryKind::Unreachable),
        "{history:?}"
    );
    assert!(
        has_entry(
            |what| matches!(what, HistoryEntryKind::FailureReported { reporter } if reporter.name.as_deref() == Some("voter1"))
        ),
        "{history:?}"
    );
}

#[tokio::test]
async fn an_unknown_member_has_no_history() {
    let cluster = Cluster::bootstrap(loopback()).await;
    for path in [
        "/api/v1/members/nobody/history",
        "/api/v1/members/9.9/history",
        "/api/v1/members/%00/history",
    ] {
        let response = get(cluster.at, path).await;
        assert_eq!(response.problem(), ApiErrorKind::NotFound);
    }
    assert_eq!(
        get(cluster.at, "/api/v1/members/voter1/history")
            .await
            .json::<MemberHistory>()
            .member
            .unwrap()
            .name,
        "voter1"
    );
}
