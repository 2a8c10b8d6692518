//! Tests that the event history and member histories survive restarts.

use std::path::Path;
use std::sync::Arc;

use hivemind_api::model::{Event, EventPage, HistoryEntryKind, MemberHistory};
use hivemind_basic_roles::observer::Observer;
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_node::http::{HttpListener, HttpServer};
use hivemind_node::{Node, NodeBuilder};
use hivemind_pki::CertificateAuthority;
use hivemind_test_support::cluster::{
    authority, builder, loopback, name, wait_for_leader, wait_until_member,
};
use hivemind_test_support::http::{HttpResponse, get, get_until};
use hivemind_test_support::wait::within;

fn in_folder(authority: &Arc<CertificateAuthority>, node: &str, folder: &Path) -> NodeBuilder {
    builder(authority, node)
        .data_dir(folder.join(node))
        .role(Observer)
}

async fn bootstrap(authority: &Arc<CertificateAuthority>, folder: &Path) -> Node {
    let voter = in_folder(authority, "voter1", folder)
        .bootstrap()
        .start()
        .await
        .unwrap();
    wait_for_leader(&voter).await;
    voter
}

/// Serves a node before it is a member, as the daemon does.
fn serve(node: &Node) -> HttpServer {
    HttpListener::bind(loopback())
        .unwrap()
        .serve(node.handle().clone())
}

async fn commit(voter: &Node, command: ControlOperation) {
    let outcome = within("the command is committed", voter.handle().propose(command)).await;
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

/// The events, as soon as they include the node's current position.
async fn events(node: &Node, http: &HttpServer) -> EventPage {
    wait_until_member(node).await;
    let last = node
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .position()
        .to_string();
    let is_complete = |response: &HttpResponse| {
        response.status == 200
            && response.json::<EventPage>().next.as_deref() == Some(last.as_str())
    };
    get_until(http.local_addr(), "/api/v1/events", is_complete)
        .await
        .json()
}

/// The index in a position such as `1.1-41`.
fn index_of(position: &str) -> u64 {
    position.split_once('-').unwrap().1.parse().unwrap()
}

async fn committed_indices(voter: &Node, http: &HttpServer) -> Vec<u64> {
    wait_until_member(voter).await;
    let has_entries = |response: &HttpResponse| {
        response.status == 200 && !response.json::<MemberHistory>().entries.is_empty()
    };
    let history: MemberHistory = get_until(
        http.local_addr(),
        "/api/v1/members/web1/history",
        has_entries,
    )
    .await
    .json();
    let index = |kind: &HistoryEntryKind| match kind {
        HistoryEntryKind::Committed { position, .. } => index_of(position),
        HistoryEntryKind::Unreachable
        | HistoryEntryKind::Reachable
        | HistoryEntryKind::FailureReported { .. } => 0,
    };
    history
        .entries
        .iter()
        .map(|entry| index(&entry.kind))
        .filter(|index| *index > 0)
        .collect()
}

#[tokio::test]
async fn event_and_member_histories_survive_restarts() {
    let folder = tempfile::tempdir().unwrap();
    let authority = authority();
    let voter = bootstrap(&authority, folder.path()).await;
    let web1 = in_folder(&authority, "web1", folder.path())
        .seeds([voter.local_addr()])
        .start()
        .await
        .unwrap();
    wait_until_member(&web1).await;
    let node = web1.handle().status().machine.node;
    let at = voter.local_addr();
    let own_at = web1.local_addr();
    // More events than the node stores between two full writes of the cluster state. In the middle,
    // a new epoch begins.
    for round in 0..40 {
        commit(
            &voter,
            ControlOperation::AnnounceRestart {
                node,
                grace: std::time::Duration::from_secs(9),
            },
        )
        .await;
        commit(&voter, ControlOperation::FinishRestart { node }).await;
        if round == 20 {
            commit(
                &voter,
                ControlOperation::AdvanceEpoch {
                    floor: hivemind_core::ids::Index(4),
                },
            )
            .await;
        }
    }
    let last = voter.handle().view().unwrap().cluster_state.position();
    within(
        "web1 has the events",
        web1.handle()
            .wait_for_view(|view: &View| view.cluster_state.position().index >= last.index),
    )
    .await
    .unwrap();
    web1.stop().await;
    voter.stop().await;

    let voter = in_folder(&authority, "voter1", folder.path())
        .listen(at)
        .start()
        .await
        .unwrap();
    let http = serve(&voter);
    let page = events(&voter, &http).await;
    let positions: Vec<&str> = page
        .events
        .iter()
        .map(|event| event.position.as_str())
        .collect();
    let from = positions.first().unwrap();
    let to = positions.last().unwrap();
    assert!(page.events.len() >= 78, "{from} to {to}, {:?}", page.gap);
    assert_eq!(
        positions.first(),
        Some(&"1.1-4"),
        "compacted events are missing"
    );
    assert!(
        positions.contains(&last.to_string().as_str()),
        "{from} to {to}"
    );
    let advanced = page
        .events
        .iter()
        .position(|event| matches!(event.event, Event::EpochAdvanced { .. }))
        .unwrap();
    assert!(
        positions[advanced].starts_with("1.2-") && positions[advanced - 1].starts_with("1.1-"),
        "{positions:?}"
    );
    let known = committed_indices(&voter, &http).await;
    assert!(known.len() >= 60 && known.is_sorted(), "{known:?}");
    assert_eq!(
        get(
            http.local_addr(),
            &format!("/api/v1/events?after={}", positions[3])
        )
        .await
        .json::<EventPage>()
        .gap,
        None
    );

    let web1 = in_folder(&authority, "web1", folder.path())
        .listen(own_at)
        .seeds([at])
        .start()
        .await
        .unwrap();
    let own = serve(&web1);
    let page_of_web1 = events(&web1, &own).await;
    let common = page
        .events
        .iter()
        .filter(|event| page_of_web1.events.contains(event))
        .count();
    assert!(
        common >= 70,
        "{common} of {:?}",
        page_of_web1
            .events
            .iter()
            .map(|event| &event.position)
            .collect::<Vec<_>>()
    );
    assert!(committed_indices(&web1, &own).await.len() >= 60);
    assert!(
        web1.handle()
            .view()
            .unwrap()
            .cluster_state
            .member_by_name(&name("web1"))
            .is_some()
    );
}
