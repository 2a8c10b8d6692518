//! `hivemind timeline`, and the other routes that the console needs.

use std::fs;

use hivemind_test_support::host::{Host, add_second_voter_with, try_send};
use hivemind_test_support::wait::until;
use serde_json::{Value, json};

/// Waits until the timeline has all these texts.
fn timeline_with(host: &Host, options: &[&str], texts: &[&str]) -> String {
    let read = || host.hivemind(&[&["timeline"], options].concat());
    until(
        || format!("{texts:?} in {:?}", read()),
        || Some(read().stdout).filter(|all| texts.iter().all(|text| all.contains(text))),
    )
}

#[test]
fn the_timeline_has_all_kinds_and_outlives_a_restart_without_a_quorum() {
    let first = Host::new();
    first.init_with(&["--roles", "observer,host"]).success();
    let daemon = first.start_daemon();
    let (second, second_daemon) = add_second_voter_with(&first, &["--roles", "host"]);
    first
        .hivemind(&["kv", "set", "settings/colour", "blue"])
        .success();
    first.hivemind(&["app", "set", "shop", "{}"]).success();
    first
        .hivemind(&[
            "service",
            "create",
            "web",
            "--port",
            "80",
            "--check-ttl",
            "1h",
        ])
        .success();
    timeline_with(&first, &["--kind", "problem"], &["no report yet"]);
    first
        .hivemind(&["drain", "eu2", "--reason", "new disk", "--allow-outage"])
        .success();
    first.hivemind(&["leader", "transfer", "eu2"]).success();
    let texts = [
        "eu2 joined",
        "settings/colour was set (by user",
        "app/shop was set",
        "web on eu1:80 fails",
        "eu2 was drained: new disk",
        "eu2 was elected",
    ];
    assert!(!timeline_with(&second, &[], &texts).contains("blue"));
    for (filter, wanted, unwanted) in [
        (["--service", "web"], 3, 0),
        (["--key", "sett"], 1, 2),
        (["--host", "eu2"], 4, 1),
    ] {
        assert!(
            !timeline_with(&first, &filter, &[texts[wanted]]).contains(texts[unwanted]),
            "{filter:?}"
        );
    }
    let file = format!("{}/timeline-1", first.data_dir());
    until(
        || file.clone(),
        || {
            fs::read_to_string(&file)
                .ok()
                .filter(|text| text.contains(texts[5]))
        },
    );

    second_daemon.kill();
    timeline_with(&first, &[], &["no quorum", texts[1]]);
    daemon.kill();
    let _daemon = first.spawn_daemon(&[]);
    assert_eq!(
        timeline_with(&first, &[], &texts[3..])
            .matches(texts[0])
            .count(),
        1
    );
}

#[test]
fn a_reader_sees_only_what_it_may_read_also_through_another_member() {
    let (voter, _daemon) = Host::first_voter();
    voter
        .hivemind(&["stream", "create", "private", "--table"])
        .success();
    voter
        .hivemind(&["kv", "set", "hidden", "1", "--table", "private"])
        .success();
    voter.hivemind(&["kv", "set", "open", "1"]).success();
    let host = Host::new();
    host.join(
        &[&voter.create_token(&["--grant", "read global/kv"])],
        "web1",
    )
    .success();
    let _host_daemon = host.start_daemon();
    assert!(!timeline_with(&host, &[], &["web1 joined", "open was set"]).contains("hidden"));
    fs::write(
        host.path("secret"),
        voter
            .hivemind(&[
                "credential",
                "create",
                "one",
                "--grant",
                "read global/private",
            ])
            .success(),
    )
    .unwrap();
    let shown = timeline_with(
        &host,
        &["--credential-file", host.path("secret").to_str().unwrap()],
        &["hidden was set in global/private"],
    );
    assert_eq!(shown.lines().count(), 1, "{shown}");
}

#[test]
fn a_timeline_of_keys_says_which_of_them_need_a_grant() {
    let (voter, _daemon) = Host::first_voter();
    voter.hivemind(&["kv", "set", "db/name", "1"]).success();
    voter.hivemind(&["kv", "protect", "db/password"]).success();
    let notes = |prefix| voter.hivemind(&["timeline", "--key", prefix]).stderr;
    let partial = notes("db/");
    assert!(
        partial.contains("protected keys in db/password"),
        "{partial}"
    );
    let closed = notes("db/password/");
    assert!(closed.contains("grant"), "{closed}");
    let whole = notes("web/");
    assert!(!whole.contains("grant"), "{whole}");
}

#[test]
fn pages_of_the_timeline_and_of_folders_miss_and_repeat_nothing() {
    let (voter, _daemon) = Host::first_voter();
    let socket = voter.path("data/hivemind.sock");
    let get = |path: &str| {
        serde_json::from_str::<Value>(
            &try_send(&socket, "GET", &format!("/api/v1/{path}"), "")
                .unwrap()
                .1,
        )
        .unwrap()
    };
    // All have the same time.
    let keys = ["a", "a-b", "a/b", "a/c/d", "a0", "b/a", "c"]
        .map(|key| json!({ "key": key, "value": "" }));
    voter
        .hivemind_with_input(&["kv", "import"], json!(keys).to_string())
        .success();
    let in_pages = |path: &str, field: &str| {
        let next = |page: &Value| {
            Some(get(&format!(
                "{path}&limit=2&after={}",
                page["next"].as_str()?
            )))
        };
        std::iter::successors(Some(get(&format!("{path}&limit=2"))), next)
            .flat_map(|page| page[field].as_array().unwrap().clone())
            .collect::<Vec<_>>()
    };
    assert!(
        in_pages("timeline?since=1h", "entries")
            .iter()
            .filter_map(|entry| entry.get("key"))
            .eq(keys.iter().rev().map(|entry| &entry["key"]))
    );
    assert_eq!(
        in_pages("folder?prefix=", "names"),
        ["a", "a-b", "a/", "a0", "b/", "c"]
    );
    assert_eq!(in_pages("folder?prefix=a/", "names"), ["a/b", "a/c/"]);
    for histogram in [
        &get("timeline?kind=key&limit=1")["histogram"],
        &get("streams/kv/rate"),
    ] {
        assert_eq!(
            histogram["counts"]
                .as_array()
                .unwrap()
                .iter()
                .filter_map(Value::as_u64)
                .sum::<u64>(),
            7
        );
    }
    assert_eq!(get("timeline?until=1h")["entries"], json!([]));
    for (path, status) in [
        ("/api/v1/timeline?since=soon", 400),
        ("/api/v1/timeline?kind=keys", 400),
        ("/lite/nodes", 404),
    ] {
        assert_eq!(
            try_send(&socket, "GET", path, "").unwrap().0,
            status,
            "{path}"
        );
    }
}
