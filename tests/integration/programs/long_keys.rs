//! Keys of 4 KiB, through the CLI.

use hivemind_test_support::host::Host;
use serde_json::{Value, json};

use crate::backup_files::tool;

#[test]
fn keys_of_4_kib_survive_an_export_a_restart_and_a_backup() {
    let (host, daemon) = Host::first_voter();
    // The last two are the stored forms of 4,096 spaces and of 4,096 slashes.
    let keys = [
        "k".repeat(4_096),
        "a/".repeat(2_047) + "aa",
        "ü".repeat(2_048),
        "␠".repeat(4_096),
        ["∅"; 4_097].join("/"),
    ];
    let assert_keys = |host: &Host| {
        for key in &keys {
            assert_eq!(host.hivemind(&["kv", "show", key]).success(), "value");
        }
    };
    for key in &keys {
        host.hivemind(&["kv", "set", key, "value"]).success();
        let conflict = host.hivemind(&["kv", "set", key, "other", "--if-absent"]);
        assert_eq!(conflict.status, 1, "the outcome is known: {conflict:?}");
        let too_long = host.hivemind(&["kv", "set", &format!("{key}x"), "value"]);
        assert!(
            too_long.status != 0 && too_long.stderr.contains("1 to 4096 bytes"),
            "{too_long:?}"
        );
    }
    let exported = tool(&host, "kv export").success();
    tool(&host, "kv delete --all --yes").success();
    host.hivemind_with_input(&["kv", "import", "-"], &exported)
        .success();
    tool(&host, "stream create orders").success();
    host.hivemind_with_input(&["stream", "append", "orders", &keys[0]], "1\n".repeat(500))
        .success();
    daemon.stop();

    let daemon = host.start_daemon();
    assert_keys(&host);
    tool(&host, "backup saved").success();
    daemon.stop();

    let other = Host::new();
    let file = host.path("saved").display().to_string();
    other
        .set_up(&[
            "restore",
            "--without-key",
            "--yes",
            &file,
            "--http-listen",
            "127.0.0.1:0",
        ])
        .success();
    let _daemon = other.start_daemon();
    assert_keys(&other);
}

#[test]
fn many_long_keys_between_short_ones_survive_a_restart_and_can_be_deleted_at_once() {
    let (host, daemon) = Host::first_voter();
    let key = |number: usize| {
        format!(
            "w/{number:05}{}",
            if number % 82 == 81 {
                String::new()
            } else {
                "x".repeat(1_100)
            }
        )
    };
    let entries: Vec<Value> = (0..2_000)
        .map(|number| json!({ "key": key(number), "flags": 0, "value": "" }))
        .collect();
    host.hivemind_with_input(&["kv", "import", "-"], json!(entries).to_string())
        .success();
    daemon.stop();

    let _daemon = host.start_daemon();
    let exported = || tool(&host, "kv export").json::<Vec<Value>>().len();
    assert_eq!(exported(), entries.len());
    tool(&host, "kv delete --prefix w/ --yes").success();
    assert_eq!(exported(), 0);
}
