//! Every command works on a non-voter, which passes it on to a voter. The voter trusts only the
//! credential.

use std::fs;

use hivemind_api::model::{Voters, VotingStatus};
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_node::Node;
use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::{TIMEOUT, until};
use rustix::process::Signal;
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

fn plain_host(voter: &Host, name: &str) -> (Host, Process) {
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], name).success();
    let daemon = host.start_daemon();
    (host, daemon)
}

/// Creates a credential, and returns its file.
fn credential(voter: &Host, right: &str) -> String {
    fs::write(
        voter.path(right),
        voter
            .hivemind(&["credential", "create", right, "--right", right])
            .success(),
    )
    .unwrap();
    voter.path(right).display().to_string()
}

#[test]
fn a_plain_host_does_what_only_voters_can_if_it_has_a_credential() {
    let (voter, daemon) = Host::first_voter();
    let (host, _host_daemon) = plain_host(&voter, "web1");
    let admin = credential(&voter, "admin");
    let read = credential(&voter, "read");
    let with = |file: &str, arguments: &[&str]| {
        host.hivemind(&[arguments, &["--credential-file", file]].concat())
    };
    let backup = host.path("backup").display().to_string();
    for arguments in [
        &["token", "create"][..],
        &["token", "list"],
        &["credential", "create", "other", "--right", "read"],
        &["backup", &backup],
        &["voters"],
    ] {
        with(&admin, arguments).success();
    }
    assert!(
        voter
            .hivemind(&["credential", "list"])
            .success()
            .contains("other")
    );

    fs::write(
        host.path("guessed"),
        fs::read_to_string(&admin)
            .unwrap()
            .trim()
            .chars()
            .rev()
            .collect::<String>(),
    )
    .unwrap();
    for change in [&["grants", "on"][..], &["grants", "off", "--yes"]] {
        voter.hivemind(change).success();
        let as_root = host.hivemind(&["token", "create"]);
        assert!(
            as_root.status == 1
                && as_root
                    .stderr
                    .contains("a credential with the `admin` permission"),
            "{as_root:?}"
        );
        for file in [&read, host.path("guessed").to_str().unwrap()] {
            assert_ne!(with(file, &["token", "create"]).status, 0, "{file}");
        }
    }
    voter.hivemind(&["credential", "delete", "admin"]).success();
    assert_eq!(with(&admin, &["token", "create"]).status, 1);
    drop(daemon);
    assert_eq!(with(&admin, &["token", "list"]).status, 3);
}

#[test]
fn a_change_on_a_spare_voter_has_a_known_outcome_although_the_leader_has_just_stopped() {
    let (leader, leader_daemon) = Host::first_voter();
    let admin = credential(&leader, "admin");
    let token = leader.create_token(&["--voter", "--uses", "3"]);
    let candidate = |name| {
        let host = Host::new();
        host.join(&[&token, "--voter"], name).success();
        let daemon = host.start_daemon();
        (host, daemon)
    };
    let (second, _second_daemon) = candidate("eu2");
    let _third = candidate("eu3");
    second.poll(&["voters"], |list: &Voters| {
        list.voters
            .iter()
            .filter(|voter| voter.voting_status == VotingStatus::Voter)
            .count()
            == 3
    });
    let (spare, _spare_daemon) = candidate("eu4");
    // Otherwise, the fourth candidate would be a learner.
    until(
        || "eu4 keeps its place".to_owned(),
        || (second.hivemind(&["voters", "remove", "eu4"]).status == 0).then_some(()),
    );
    // From this refusal, the spare voter learns which voter leads. Its next proposal would go
    // there.
    until(
        || "the spare voter acts as a voter".to_owned(),
        || (spare.hivemind(&["token", "create"]).status == 1).then_some(()),
    );

    leader_daemon.signal(Signal::STOP);
    until(
        || "the others have no leader".to_owned(),
        || (second.hivemind(&["token", "create"]).status == 0).then_some(()),
    );
    let has_created = || {
        let output = spare.hivemind(&["token", "create", "--credential-file", &admin]);
        assert!(matches!(output.status, 0 | 3), "{output:?}");
        (output.status == 0).then_some(())
    };
    until(
        || "the spare voter creates no token".to_owned(),
        has_created,
    );
}

#[test]
fn a_member_that_lies_gains_no_right() {
    let voter = Host::new();
    voter
        .init_with(&["--set", "http.anonymous=write"])
        .success();
    let _daemon = voter.start_daemon();
    voter.hivemind(&["grants", "off", "--yes"]).success();
    let admin = fs::read_to_string(credential(&voter, "admin")).unwrap();
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "web1").success();
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let settings = NodeSettings::load(&host.path("node.toml")).unwrap();
        let node = Node::builder(settings.name)
            .data_dir(settings.data_dir)
            .listen(settings.listen)
            .seeds(settings.seeds)
            .start()
            .await
            .unwrap();
        let view = until(
            || "no view".to_owned(),
            || {
                node.handle()
                    .view()
                    .filter(|view| view.members().count() == 2)
            },
        );
        let voters: Vec<_> = view
            .members()
            .filter(|member| member.name.as_str() == "eu1")
            .collect();
        let status = async |request: &str, header: &str| {
            let mut stream = node.handle().open_tunnel(&voters, 3).await.unwrap().stream;
            let body = if request.starts_with("GET") { "" } else { "{}" };
            let head = format!(
                "{request} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {}",
                body.len()
            );
            stream
                .write_all(format!("{head}\r\n{header}\r\n\r\n{body}").as_bytes())
                .await
                .unwrap();
            let mut start = [0; 12];
            tokio::time::timeout(TIMEOUT, stream.read_exact(&mut start))
                .await
                .unwrap()
                .unwrap();
            String::from_utf8_lossy(&start[9..]).into_owned()
        };
        for lie in [
            "X-Forwarded-For: 127.0.0.1",
            "Forwarded: for=unix",
            "Authorization: Bearer root",
        ] {
            for request in [
                "POST /api/v1/tokens",
                "GET /api/v1/tokens",
                "POST /api/v1/backup",
                "POST /api/v1/members/eu1/evict",
            ] {
                assert_eq!(status(request, lie).await, "401", "{request} with {lie}");
            }
        }
        let admin = format!("Authorization: Bearer {}", admin.trim());
        for request in [
            "PUT /api/v1/kv/a",
            "POST /api/v1/host/settings/reload",
            "GET /api/v1/host/settings",
        ] {
            assert_eq!(status(request, &admin).await, "403", "{request}");
        }
        assert_eq!(status("GET /api/v1/tokens", &admin).await, "200");
        node.stop().await;
    });
    assert_eq!(
        voter.hivemind(&["token", "list", "--json"]).json::<Value>()["tokens"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
}

#[test]
fn tables_show_a_failed_host_and_json_only_on_request() {
    let (voter, _daemon) = Host::first_voter();
    let (host, _host_daemon) = plain_host(&voter, "web1");
    let (failing, failing_daemon) = plain_host(&voter, "web2");
    fs::write(
        failing.path("hosts.d/web.toml"),
        "addresses = ['10.0.0.2']\n[[service]]\nname = 'web'\nport = 80\n",
    )
    .unwrap();
    host.poll(&["services", "web"], |_: &Value| true);
    failing_daemon.kill();
    let is_failed = |list: &Value| {
        list["failed"][0]["name"] == "web2" && list["failed"][0]["failed_ms"].as_u64() > Some(0)
    };
    for node in [&voter, &host] {
        for list in ["members", "services"] {
            node.poll(&[list, "--failed"], is_failed);
            let table = node.hivemind(&[list]).success();
            assert!(
                table
                    .lines()
                    .any(|row| row.contains("web2") && row.contains("failed") && row.contains(':')),
                "{table}"
            );
            node.poll(&[list], |json: &Value| {
                json.get("failed").is_none() && !json[list].to_string().contains("web2")
            });
        }
    }
    let _failing_daemon = failing.start_daemon();
    host.poll(&["members", "--failed"], |list: &Value| {
        list["failed"] == Value::Array(Vec::new())
    });
}
