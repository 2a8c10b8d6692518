//! One settings file for many hosts: further files, variables, a daemon that joins automatically,
//! `hivemind config` and `hivemind reload`.

use std::fs;

use hivemind_api::model::Members;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

/// What the hosts of these tests share.
const SHARED: &str =
    "listen = '127.0.0.1:0'\naddresses = ['127.0.0.0/8']\n[http]\nlisten = '127.0.0.1:0'\n";

/// A machine with the shared file. Its name and data directory, which real machines need not set,
/// are in `conf.d`.
fn machine(name: &str, shared: &str) -> Host {
    let host = Host::new();
    host.write_settings(shared);
    fs::create_dir(host.path("conf.d")).unwrap();
    fs::write(
        host.path("conf.d/own.toml"),
        format!("name = '{name}'\ndata_dir = '{}'\n", host.data_dir()),
    )
    .unwrap();
    host
}

fn setting(host: &Host, name: &str) -> (String, String) {
    let found = &host.hivemind(&["config", name, "--json"]).json::<Value>()["settings"][0];
    (
        found["value"].as_str().unwrap().to_owned(),
        found["origin"].as_str().unwrap().to_owned(),
    )
}

fn is_member(members: &Value, name: &str) -> bool {
    members["members"]
        .as_array()
        .unwrap()
        .iter()
        .any(|member| member["name"] == name)
}

#[test]
fn a_daemon_waits_for_a_valid_token_and_then_joins_by_itself() {
    let (voter, _daemon) = Host::first_voter();
    let host = machine("web1", SHARED);
    let file = host.path("join-token");
    let expired = voter.create_token(&["--ttl", "1s"]);
    let list = || voter.hivemind(&["token", "list"]).success();
    until(list, || (!list().contains(" min")).then_some(()));
    fs::write(&file, "nonsense").unwrap();
    let mut daemon = host.spawn_daemon(&[("HIVEMIND_SET_LABELS", "edge,rack=a7")]);
    daemon.wait_for_log(&format!("cannot start yet, and waits: {}", file.display()));
    fs::write(&file, expired).unwrap();
    assert!(daemon.wait_for_log("expired").contains("join-token"));
    let doctor = host.hivemind(&["doctor"]).stdout;
    assert!(doctor.contains(&format!("with the token in {}", file.display())));
    assert!(!doctor.contains("hivemind init"), "{doctor}");
    fs::write(&file, format!("\u{feff}{}\r\n", voter.create_token(&[]))).unwrap();
    voter.poll(&["members"], |members| is_member(members, "web1"));
    host.poll(&["status"], |_: &Value| true);

    assert_eq!(host.read_settings(), SHARED);
    assert_eq!(
        setting(&host, "labels"),
        (
            r#"["edge", "rack=a7"]"#.to_owned(),
            "HIVEMIND_SET_LABELS".to_owned()
        )
    );
    assert!(setting(&host, "name").1.ends_with("conf.d/own.toml:1"));
    assert!(
        fs::read_to_string(host.path("data/found"))
            .unwrap()
            .contains("127.0.0.0/8 127.0.0.1")
    );
    daemon.stop();
    fs::remove_file(file).unwrap();
    let _daemon = host.spawn_daemon(&[]);
    host.poll(&["status"], |status: &Value| status["phase"] == "member");
}

#[test]
fn a_daemon_without_its_network_waits_and_names_the_setting() {
    let (voter, _daemon) = Host::first_voter();
    let host = machine("web1", &SHARED.replace("127.0.0.0/8", "missing0"));
    fs::write(host.path("join-token"), voter.create_token(&[])).unwrap();
    let mut daemon = host.spawn_daemon(&[]);
    let log = daemon.wait_for_log("cannot start yet, and waits");
    assert!(
        log.contains("node.toml:2") && log.contains("missing0"),
        "{log}"
    );
    host.write_settings(&SHARED.replace("127.0.0.0/8", "lo"));
    voter.poll(&["members"], |members| is_member(members, "web1"));
}

#[test]
fn an_unknown_setting_and_files_that_disagree_are_named() {
    let host = machine("web1", SHARED);
    for (text, parts) in [
        ("lisen = 1", ["conf.d/z.toml:1", "`listen`"]),
        ("name = 'web2'", ["conf.d/z.toml:1", "conf.d/own.toml:1"]),
    ] {
        fs::write(host.path("conf.d/z.toml"), text).unwrap();
        for refused in [host.run_daemon(), host.hivemind(&["config"])] {
            assert!(
                refused.status == 2 && parts.iter().all(|part| refused.stderr.contains(part)),
                "{refused:?}"
            );
        }
    }
    fs::remove_file(host.path("conf.d/z.toml")).unwrap();
    let mut daemon = host.spawn_daemon(&[("HIVEMIND_SET_LISEN", "1")]);
    daemon.wait_for_log("HIVEMIND_SET_LISEN");
    assert_eq!(daemon.wait(), Some(2));
}

#[test]
fn a_reload_says_what_has_changed_and_what_needs_a_restart() {
    let (voter, _daemon) = Host::first_voter();
    let host = machine("web1", SHARED);
    host.hivemind(&[
        "join",
        &voter.create_token(&[]),
        "--set",
        "http.max_rate=77",
    ])
    .success();
    let _host_daemon = host.start_daemon();
    assert_eq!(
        (
            host.read_settings().as_str(),
            setting(&host, "http.max_rate").0.as_str()
        ),
        (SHARED, "77")
    );
    assert_eq!(
        host.hivemind(&["reload"]).success(),
        "no setting has changed\n"
    );

    fs::write(
        host.path("conf.d/new.toml"),
        "labels = ['edge']\n[http]\nanonymous = 'none'\n",
    )
    .unwrap();
    let changes = |options: &[&str]| -> Vec<(String, bool)> {
        let reloaded: Value = host
            .hivemind(&[&["reload", "--json"], options].concat())
            .json();
        let change = |change: &Value| {
            (
                change["setting"].as_str().unwrap().to_owned(),
                change["needs_restart"] == true,
            )
        };
        reloaded["changes"]
            .as_array()
            .unwrap()
            .iter()
            .map(change)
            .collect()
    };
    let expected = [
        ("labels".to_owned(), false),
        ("http.anonymous".to_owned(), true),
    ];
    assert_eq!(changes(&["--dry-run"]), expected);
    assert_eq!(changes(&[]), expected);
    assert_eq!(changes(&[]), expected[1..]);
    fs::write(
        host.path("conf.d/own.toml"),
        format!("name = 'web2'\ndata_dir = '{}'\n", host.data_dir()),
    )
    .unwrap();
    assert!(
        host.hivemind(&["reload"])
            .stderr
            .contains("conf.d/own.toml:1: name")
    );
    fs::write(host.path("conf.d/new.toml"), "labels = 1").unwrap();
    let refused = host.hivemind(&["reload"]);
    assert!(
        refused.status == 1 && refused.stderr.contains("conf.d/new.toml:1"),
        "{refused:?}"
    );
}

/// Joins with `hivemind join` or with a token file, and starts the daemon.
fn join(host: &Host, token: &str, uses_tool: bool) -> Process {
    if uses_tool {
        host.hivemind(&["join", token]).success();
    } else {
        fs::write(host.path("join-token"), token).unwrap();
    }
    let daemon = host.spawn_daemon(&[]);
    host.poll(&["status"], |status: &Value| status["phase"] == "member");
    daemon
}

#[test]
fn a_token_admits_hosts_through_their_seeds_after_the_voter_has_moved() {
    let (voter, daemon) = Host::first_voter();
    let token = voter.create_token(&["--uses", "2"]);
    let old = setting(&voter, "listen").0;
    daemon.stop();
    let port = free_port();
    voter.edit_settings(&old, &format!("'127.0.0.1:{port}'"));
    let _daemon = voter.start_daemon();
    for (name, uses_tool) in [("web1", true), ("web2", false)] {
        let host = machine(name, &format!("seeds = ['localhost:{port}']\n{SHARED}"));
        let _daemon = join(&host, &token, uses_tool);
        voter.poll(&["members"], |members| is_member(members, name));
    }
}

#[test]
fn a_voter_without_named_roles_is_an_observer_if_its_token_allows_that() {
    let (first, _daemon) = Host::first_voter();
    let default = first.create_token(&["--voter", "--uses", "2"]);
    let narrow = first.create_token(&["--voter", "--roles", "host", "--uses", "2"]);
    let refused = Host::new().join(&[&narrow, "--voter", "--roles", "observer"], "eu9");
    assert!(
        refused.status == 1 && refused.stderr.contains("observer"),
        "a named role is never dropped: {refused:?}"
    );
    let mut running = Vec::new();
    for (name, token, uses_tool) in [
        ("eu2", &default, true),
        ("eu3", &default, false),
        ("eu4", &narrow, true),
        ("eu5", &narrow, false),
    ] {
        let host = machine(name, &format!("voter = true\n{SHARED}"));
        running.push((join(&host, token, uses_tool), host));
        let list: Members = first.poll(&["members"], |list: &Members| {
            list.members.iter().any(|member| member.name == name)
        });
        let member = list
            .members
            .iter()
            .find(|member| member.name == name)
            .unwrap();
        let expected: &[&str] = if *token == default {
            &["observer"]
        } else {
            &[]
        };
        assert!(
            member.voter_eligible && member.roles == expected,
            "{member:?}"
        );
    }
}

#[test]
fn daemons_with_one_template_found_one_cluster_whose_voters_are_the_seeds() {
    let ports = [free_port(), free_port(), free_port(), free_port()];
    let seeds = [0, 1, 2].map(|number| format!("127.0.0.1:{}", ports[number]));
    let token = Host::new()
        .hivemind(&["token", "create", "--bootstrap", "3", "--label", "fleet"])
        .success();
    let hosts = [0, 1, 2, 3].map(|number| {
        let shared = SHARED.replacen(":0'", &format!(":{}'", ports[number]), 1);
        let host = machine(
            &format!("n{number}"),
            &format!("seeds = {seeds:?}\n{shared}"),
        );
        fs::write(host.path("join-token"), &token).unwrap();
        host
    });
    let mut first = hosts[2].spawn_daemon(&[]);
    let log = first.wait_for_log("cannot start yet, and waits");
    assert!(log.contains(&seeds[0]) || log.contains(&seeds[1]), "{log}");
    first.stop();

    let _daemons = hosts.each_ref().map(|host| host.spawn_daemon(&[]));
    hosts[0].poll(&["members"], |members: &Members| {
        let eligible = members.members.iter().filter(|one| one.voter_eligible);
        let mut names = Vec::from_iter(eligible.map(|one| one.name.as_str()));
        names.sort_unstable();
        members.members.len() == 4 && names == ["n0", "n1", "n2"]
    });
    for voter in &hosts[..3] {
        assert_eq!(setting(voter, "voter").0, "true");
        voter.poll(&["token", "list"], |tokens: &Value| {
            tokens["tokens"][0]["label"] == "fleet" && tokens["tokens"][0]["uses_left"] == 99
        });
    }
    hosts[1].hivemind(&["token", "delete", "fleet"]).success();
}
