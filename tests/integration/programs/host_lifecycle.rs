//! What the manual says about hosts that were re-installed, renamed or moved.

use hivemind_api::model::Members;
use hivemind_test_support::host::{Host, free_port};

fn names(voter: &Host) -> Vec<String> {
    let members: Members = voter.hivemind(&["members", "--json"]).json();
    members
        .members
        .into_iter()
        .map(|member| member.name)
        .collect()
}

#[test]
fn a_host_is_reinstalled_renamed_and_moved_as_the_manual_says() {
    let (voter, _voter_daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let daemon = web.start_daemon();

    // The machine was re-installed: its data directory is gone.
    drop(daemon);
    std::fs::remove_dir_all(web.path("data")).unwrap();
    voter.hivemind(&["evict", "web1", "--yes"]).success();
    web.hivemind(&["join", &voter.create_token(&[])]).success();
    let daemon = web.start_daemon();
    assert_eq!(names(&voter), ["eu1", "web1"]);

    // It gets another name.
    web.hivemind(&["leave", "--yes"]).success();
    daemon.wait();
    std::fs::remove_dir_all(web.path("data")).unwrap();
    web.edit_settings("name = \"web1\"", "name = \"shop1\"");
    web.hivemind(&["join", &voter.create_token(&[])]).success();
    let daemon = web.start_daemon();
    assert_eq!(names(&voter), ["eu1", "shop1"]);

    // It gets another address.
    let before: Members = voter.hivemind(&["members", "--json"]).json();
    daemon.stop();
    let port = free_port();
    web.edit_settings(
        "listen = \"127.0.0.1:0\"",
        &format!("listen = \"127.0.0.1:{port}\""),
    );
    let _daemon = web.start_daemon();
    let has_moved = |members: &Members| {
        members.members.iter().any(|member| {
            member
                .addresses
                .iter()
                .any(|address| address.port() == port)
        })
    };
    let after = voter.poll(&["members"], has_moved);
    let id = |members: &Members| {
        members
            .members
            .iter()
            .find(|member| member.name == "shop1")
            .map(|member| member.id.clone())
    };
    assert_eq!(id(&after), id(&before), "it is the same member");
}
