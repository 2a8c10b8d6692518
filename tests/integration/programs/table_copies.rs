//! What the table caches leave on the disk of a host, and what they return.

use std::fs;
use std::path::Path;

use hivemind_test_support::host::{Host, send, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;

/// The bytes of all files in a directory. A file that disappears meanwhile is empty.
fn content_of(path: &Path) -> Vec<u8> {
    match fs::read_dir(path) {
        Ok(entries) => entries
            .flatten()
            .map(|entry| content_of(&entry.path()))
            .collect::<Vec<_>>()
            .concat(),
        Err(_) => fs::read(path).unwrap_or_default(),
    }
}

fn wait_for_disk(host: &Host, present: &str, absent: &str) {
    let check = || {
        let content = content_of(&host.path("data"));
        let text = String::from_utf8_lossy(&content);
        (text.contains(present) && !text.contains(absent)).then_some(())
    };
    until(
        || format!("the disk has {present}, and not {absent}\n{}", host.log()),
        check,
    );
}

/// A host that has saved its cache of the table `kv`.
fn host_with_copy(voter: &Host) -> (Host, Process) {
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "web1").success();
    let daemon = host.start_daemon();
    voter
        .hivemind(&["kv", "set", "colour", "turquoise"])
        .success();
    host.hivemind(&["kv", "show", "colour"]).success();
    wait_for_disk(&host, "turquoise", "hunter2");
    (host, daemon)
}

#[test]
fn a_deleted_or_protected_value_leaves_the_disk_of_a_host_also_if_that_was_away() {
    let (voter, _daemon) = Host::first_voter();
    let (host, daemon) = host_with_copy(&voter);
    for key in ["a", "b", "c"] {
        voter
            .hivemind(&["kv", "set", key, &format!("secret-{key}")])
            .success();
    }
    wait_for_disk(&host, "secret-c", "hunter2");

    voter.hivemind(&["kv", "delete", "a"]).success();
    voter.hivemind(&["kv", "set", "a", "harmless"]).success();
    wait_for_disk(&host, "harmless", "secret-a");

    voter.hivemind(&["kv", "protect", "b"]).success();
    wait_for_disk(&host, "secret-c", "secret-b");

    daemon.kill();
    voter.hivemind(&["kv", "delete", "c"]).success();
    let _daemon = host.start_daemon();
    wait_for_disk(&host, "turquoise", "secret-c");
}

#[test]
fn large_values_and_queued_events_cross_the_link_of_a_ship_whole() {
    let (voter, voter_daemon) = Host::first_voter();
    let large = |word: &str| {
        (0..30_000)
            .map(|number| format!("{word}{number}"))
            .collect::<String>()
    };
    send(&voter, "PUT", "/api/v1/kv/listed", &large("listed"));
    let host = Host::new();
    host.join(
        &[&voter.create_token(&[]), "--site", "aurora", "--behind-nat"],
        "ship1",
    )
    .success();
    let _daemon = host.start_daemon();
    until(
        || host.log(),
        || (host.hivemind(&["kv", "show", "listed"]).status == 0).then_some(()),
    );
    wait_for_disk(&host, "listed2999", "hunter2");
    send(&voter, "PUT", "/api/v1/kv/changed", &large("changed"));
    wait_for_disk(&host, "changed2999", "hunter2");

    let picture = large("picture");
    host.hivemind_with_input(
        &["stream", "append", "--queue", "events", "ship1.camera"],
        &picture,
    )
    .success();
    let read = || {
        try_send(
            &voter.path("data/hivemind.sock"),
            "GET",
            "/api/v1/streams/events/records?from=0",
            "",
        )
    };
    until(|| host.log(), || read()?.1.contains(&picture).then_some(()));

    voter_daemon.kill();
    for key in ["listed", "changed"] {
        until(
            || host.log(),
            || (host.hivemind(&["kv", "show", key]).stdout.trim() == large(key)).then_some(()),
        );
    }
}

#[test]
fn the_copy_of_a_key_that_is_written_often_stays_small() {
    let (voter, _daemon) = Host::first_voter();
    let (host, _other_daemon) = host_with_copy(&voter);
    for round in 0..40 {
        send(
            &voter,
            "PUT",
            "/api/v1/kv/state",
            &format!("round {round:04}").repeat(50_000),
        );
    }
    wait_for_disk(&host, "round 0039", "hunter2");
    let bytes = content_of(&host.path("data")).len();
    assert!(bytes < 14 << 20, "{bytes} bytes");
}

#[test]
fn a_key_outside_the_prefixes_of_a_copy_is_an_error_also_after_they_have_changed() {
    let (voter, voter_daemon) = Host::first_voter();
    voter
        .hivemind(&["kv", "set", "own/colour", "turquoise"])
        .success();
    voter
        .hivemind(&["kv", "set", "other/colour", "magenta"])
        .success();
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "web1").success();
    host.edit_settings("# copy_prefixes = []", "copy_prefixes = [\"own\"]");
    assert!(host.run_daemon().stderr.contains("copy_prefixes"));
    host.edit_settings("[\"own\"]", "[\"own/\"]");
    let daemon = host.start_daemon();
    assert_eq!(
        host.hivemind(&["kv", "show", "other/colour"])
            .success()
            .trim(),
        "magenta"
    );
    wait_for_disk(&host, "turquoise", "magenta");

    voter_daemon.kill();
    let check_reads = || {
        until(
            || host.log(),
            || {
                host.hivemind(&["kv", "list", "own/"])
                    .stdout
                    .contains("turquoise")
                    .then_some(())
            },
        );
        assert_eq!(host.hivemind(&["kv", "show", "own/missing"]).status, 1);
        for [verb, key] in [
            ["show", "other/colour"],
            ["history", "other/colour"],
            ["list", "o"],
            ["list", ""],
        ] {
            let outside = host.hivemind(&["kv", verb, key]);
            assert!(
                outside.status == 3 && outside.stderr.contains("copy_prefixes"),
                "{verb} {key}: {outside:?}"
            );
        }
    };
    check_reads();
    daemon.kill();
    host.edit_settings("[\"own/\"]", "[]");
    let _daemon = host.spawn_daemon(&[]);
    check_reads();
    let _voter_daemon = voter.start_daemon();
    wait_for_disk(&host, "magenta", "hunter2");
}
