//! `hivemind hook`.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;

use hivemind_test_support::host::{Host, add_second_voter};
use hivemind_test_support::wait;
use serde_json::Value;

use crate::registered_services::wait_for_problem;

/// Accepts one request, responds to it with a status, and returns its body.
fn receive(listener: &TcpListener, status: &str) -> Value {
    listener.set_nonblocking(true).unwrap();
    let (mut stream, _) = wait::until(|| "a notification".to_owned(), || listener.accept().ok());
    let mut reader = BufReader::new(stream.try_clone().unwrap());
    let mut length = 0;
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).unwrap();
        if line == "\r\n" {
            break;
        }
        length = line
            .to_lowercase()
            .strip_prefix("content-length: ")
            .map_or(length, |text| text.trim().parse().unwrap());
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    stream
        .write_all(format!("HTTP/1.1 {status}\r\n\r\n").as_bytes())
        .unwrap();
    serde_json::from_slice(&body).unwrap()
}

#[test]
fn a_hook_can_be_added_parked_resumed_and_deleted() {
    let (host, _daemon) = Host::first_voter();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://user:secret@{}/hook", listener.local_addr().unwrap());
    host.hivemind(&["hook", "add", "app/dm", "dm-host1", &url])
        .success();
    let hooks = || {
        host.hivemind(&["hook", "list", "app/dm", "--json"])
            .json::<Value>()["hooks"]
            .clone()
    };
    let listed = hooks();
    let id = listed[0]["id"].as_str().unwrap().to_owned();
    assert!(
        listed[0]["endpoint"]
            .as_str()
            .unwrap()
            .starts_with("http://***@127.0.0.1:"),
        "{listed}"
    );

    host.hivemind(&[
        "kv",
        "--table",
        "registry",
        "put",
        "app/dm",
        r#"{"name":"dm","config":{}}"#,
    ])
    .success();
    assert_eq!(receive(&listener, "410 Gone")["name"], "dm-host1");
    host.poll(&["hook", "list"], |list: &Value| {
        list["hooks"][0]["parked"].is_string()
    });
    let advice = format!("hivemind hook resume app/dm {id}");
    host.poll(&["problems"], |problems: &Value| {
        [advice.as_str(), "410"]
            .iter()
            .all(|part| problems.to_string().contains(part))
    });
    host.hivemind(&["hook", "resume", "app/dm", &id]).success();
    assert_eq!(receive(&listener, "200 OK")["name"], "dm-host1");

    host.hivemind(&["app", "put", "dm", r#"{"a":1}"#]).success();
    receive(&listener, "429 Too Many Requests\r\nRetry-After: 1500");
    host.poll(&["hook", "list"], |list: &Value| {
        list["hooks"][0]["failing"] == true
    });

    // A name stands for the id, unless it is ambiguous.
    host.hivemind(&["hook", "add", "app/dm", "dm-host1", &format!("{url}2")])
        .success();
    let by_name = |action| host.hivemind(&["hook", action, "app/dm", "dm-host1"]);
    let ambiguous = by_name("delete");
    assert!(
        ambiguous.status == 1 && ambiguous.stderr.contains(&id),
        "{ambiguous:?}"
    );
    host.hivemind(&["hook", "delete", "app/dm", &id]).success();
    for action in ["show", "resume", "delete"] {
        by_name(action).success();
    }
    assert_eq!(hooks(), serde_json::json!([]));
}

#[test]
fn only_an_admin_changes_a_hook_for_problems_and_a_test_shows_the_answer() {
    let (host, _daemon) = Host::first_voter();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let create = format!(
        "hook create problems http://{}/hunter2 --delay 1h",
        listener.local_addr().unwrap()
    );
    let tool = |line: &str| host.hivemind(&line.split(' ').collect::<Vec<_>>());
    assert_eq!(tool("hook test problems").status, 1);
    tool(&create).success();
    let id = tool("hook list --json").json::<Value>()["hooks"][0]["id"]
        .as_str()
        .unwrap()
        .to_owned();

    let writer = host.path("writer");
    std::fs::write(
        &writer,
        tool("credential create writer --right write").success(),
    )
    .unwrap();
    let as_writer = |line: &str| tool(&format!("{line} --credential-file {}", writer.display()));
    as_writer("kv --table registry set problems/other 1").success();
    for line in [
        create.as_str(),
        "hook delete problems ID",
        "kv --table registry set problems/web-hooks/ID/reported {}",
        "kv --table registry delete problems/web-hooks/ID",
        "kv --table registry purge problems/web-hooks/ID",
        "kv --table registry delete --prefix problems/ --yes",
    ] {
        let refused = as_writer(&line.replace("ID", &id));
        assert!(
            refused.status == 1 && refused.stderr.contains("admin"),
            "{line}: {}",
            refused.stderr
        );
    }

    for (answer, status) in [("404 Not Found", 1), ("200 OK", 0)] {
        std::thread::scope(|scope| {
            scope.spawn(|| assert_eq!(receive(&listener, answer)["test"], true));
            assert_eq!(tool("hook test problems").status, status);
        });
    }

    // The hook tells its receiver that it stops with the credential that created it.
    tool("hook delete problems 127.0.0.1").success();
    let admin = host.path("admin");
    std::fs::write(
        &admin,
        tool("credential create anna --right admin").success(),
    )
    .unwrap();
    tool(&format!("{create} --credential-file {}", admin.display())).success();
    tool("credential set anna --ttl 1s").success();
    for answer in ["503 Service Unavailable", "200 OK"] {
        let notice = receive(&listener, answer);
        assert_eq!(notice["began"][0]["id"], format!("hook/{id}/parked"));
    }
}

#[test]
fn a_voter_that_starts_without_a_quorum_reports_that_until_the_receiver_accepts_it() {
    let (host, daemon) = Host::first_voter();
    let (_second, second_daemon) = add_second_voter(&host);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/hunter2", listener.local_addr().unwrap());
    host.hivemind(&[
        "hook",
        "create",
        "problems",
        &url,
        "--severity",
        "critical",
        "--delay",
        "0s",
    ])
    .success();
    // The entry of this write saves that the hook is committed.
    host.hivemind(&["kv", "set", "a", "1"]).success();
    drop(daemon);
    drop(second_daemon);
    let _daemon = host.spawn_daemon(&[]);
    let names_quorum = |body: Value| {
        body["began"]
            .as_array()
            .unwrap()
            .iter()
            .any(|problem| problem["id"] == "cluster/quorum")
    };
    assert!((0..4).any(|_| names_quorum(receive(&listener, "503 Service Unavailable"))));
    assert!(names_quorum(receive(&listener, "200 OK")));
}

#[test]
fn credentials_in_endpoints_are_not_in_the_log() {
    let host = Host::new();
    host.init().success();
    host.edit_settings("# level = \"info\"", "level = \"debug\"");
    let daemon = host.start_daemon();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!(
        "http://user:hunter2@{}/hook",
        listener.local_addr().unwrap()
    );
    assert_eq!(
        host.hivemind(&[
            "hook",
            "add",
            "srv/dm",
            "refused",
            &url.replace("127.0.0.1", "0.0.0.0")
        ])
        .status,
        1
    );
    host.hivemind(&["hook", "add", "srv/dm", "dm-host1", &url])
        .success();
    host.hivemind(&["srv", "put", "dm", "host1", &format!("http={url}")])
        .success();
    for status in ["500 Internal Server Error", "410 Gone"] {
        receive(&listener, status);
    }
    let problems = host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("hivemind hook resume")
    });
    let log = daemon.stop();
    assert!(log.contains("a webhook failed"), "{log}");
    // The second one is the value of the header `Authorization`.
    for secret in ["hunter2", "dXNlcjpodW50ZXIy"] {
        assert!(
            !log.contains(secret) && !problems.to_string().contains(secret),
            "{log} {problems}"
        );
    }
}

#[test]
fn a_failing_receiver_is_a_problem_until_it_accepts_a_change() {
    let (host, _daemon) = Host::first_voter();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    host.hivemind(&[
        "hook",
        "add",
        "app/dm",
        "dm-host1",
        &format!("http://{}/", listener.local_addr().unwrap()),
    ])
    .success();
    host.hivemind(&["app", "put", "dm", "{}"]).success();
    for _ in 0..5 {
        receive(&listener, "503 Service Unavailable");
    }
    host.poll(&["problems"], |problems: &Value| {
        ["web_hook", "503"]
            .iter()
            .all(|part| problems.to_string().contains(part))
    });
    receive(&listener, "200 OK");
    host.poll(&["problems"], |problems: &Value| {
        !problems.to_string().contains("web_hook")
    });
}

#[test]
fn a_url_with_a_query_and_without_a_path_is_delivered() {
    let (host, _daemon) = Host::first_voter();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    host.hivemind(&[
        "hook",
        "add",
        "app/dm",
        "dm-host1",
        &format!("http://{}?token=x", listener.local_addr().unwrap()),
    ])
    .success();
    host.hivemind(&["app", "put", "dm", "{}"]).success();
    assert_eq!(receive(&listener, "200 OK")["name"], "dm-host1");
}

#[test]
fn a_hook_that_only_a_host_without_the_grant_can_deliver_is_a_problem_until_it_has_it_again() {
    let (voter, _daemon) = Host::first_voter();
    let web = Host::new();
    let grant = "write global/registry";
    web.join(&[&voter.create_token(&["--grant", grant])], "web1")
        .success();
    let web_daemon = web.start_daemon();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    web.hivemind(&[
        "hook",
        "add",
        "app/dm",
        "dm-host1",
        &format!("http://{}/", listener.local_addr().unwrap()),
    ])
    .success();
    voter
        .hivemind(&["member", "set", "web1", "--revoke", grant])
        .success();
    wait_for_problem(&voter, grant, true);
    // After a restart, the host does not know its hook, and may not read it.
    web_daemon.stop();
    let _web_daemon = web.start_daemon();
    let refusal = || web.hivemind(&["hook", "list"]).stderr;
    wait::until(refusal, || {
        refusal().contains("global/registry").then_some(())
    });
    voter.hivemind(&["app", "put", "dm", "{}"]).success();
    voter
        .hivemind(&["member", "set", "web1", "--grant", grant])
        .success();
    assert_eq!(receive(&listener, "200 OK")["name"], "dm-host1");
    wait_for_problem(&voter, grant, false);
}
