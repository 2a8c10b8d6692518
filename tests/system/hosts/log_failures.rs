//! The Raft logs fail for a while: the disk is full, or returns I/O errors.

use std::fs;
use std::process::{Command, Stdio};

use hivemind_test_support::host::Host;
use hivemind_test_support::network::Family;
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::cluster::{Cluster, VOTERS};
use crate::disk_failures::{fill_disk, free_disk, mount_disk};

const STOPPED: &str = "The host then continues automatically";

fn put(host: &Host, key: &str) {
    until(
        || format!("{key} is written; {}", host.log()),
        || (host.hivemind(&["kv", "put", key, key]).status == 0).then_some(()),
    );
}

fn assert_has(host: &Host, keys: &[&str]) {
    for key in keys {
        assert_eq!(host.hivemind(&["kv", "get", key]).success(), *key);
    }
}

/// Starts a command whose outcome does not matter. It would take until its timeout.
fn begin(host: &Host, arguments: &[&str]) -> Process {
    Process::spawn(
        host.hivemind_command()
            .args(arguments)
            .stdout(Stdio::null())
            .stderr(Stdio::null()),
    )
}

fn wait_for_problem(host: &Host, is_expected: bool) {
    host.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains(STOPPED) == is_expected
    });
}

/// Starts a daemon whose log in `folder` fails as `io_errors.c` describes.
fn start_with_faulty_log(host: &Host, folder: &str) -> Process {
    let library = host.path("io_errors.so");
    if !library.exists() {
        let source = host.path("io_errors.c");
        fs::write(&source, include_str!("io_errors.c")).unwrap();
        assert!(
            Command::new("cc")
                .args(["-shared", "-fPIC", "-o"])
                .arg(&library)
                .arg(source)
                .status()
                .unwrap()
                .success()
        );
    }
    let faults = host.path("");
    let daemon = host.spawn_daemon(&[
        ("LD_PRELOAD", library.to_str().unwrap()),
        ("FAULTS", faults.to_str().unwrap()),
        ("FAULTY_LOG", folder),
    ]);
    host.wait_until_member();
    daemon
}

fn assert_lost_record_was_written_again(host: &Host) {
    assert!(!host.path("lost").exists() && !host.path("repeated").exists());
}

#[test]
fn a_region_continues_after_the_disks_of_all_voters_were_full() {
    let mut cluster =
        Cluster::with_prepared_hosts(VOTERS, Family::V4, |host| mount_disk(host, "64m"));
    let before = cluster.member_ids();
    for (host, daemon) in cluster.hosts.iter().zip(&mut cluster.daemons) {
        // Without a limit, the region does not refuse the writes first.
        daemon.take().unwrap().stop();
        host.write_settings(&format!("min_free_space = 0\n{}", host.read_settings()));
        *daemon = Some(host.start_daemon());
    }
    cluster.wait_until_healthy();
    let first = &cluster.hosts[0];
    put(first, "before");
    cluster.hosts.iter().for_each(fill_disk);
    let mut puts = (0..20)
        .map(|_| first.hivemind_with_input(&["kv", "put", "large", "-"], "x".repeat(500_000)));
    let failed = puts
        .find(|output| output.status != 0)
        .expect("the log fills");
    until(
        || format!("a voter reports it: {failed:?}"),
        || {
            cluster
                .hosts
                .iter()
                .find(|host| host.log().contains(STOPPED))
        },
    );
    cluster.hosts.iter().for_each(free_disk);
    for host in &cluster.hosts {
        wait_for_problem(host, false);
        put(host, "after");
        assert_has(host, &["before", "after"]);
    }
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn a_region_continues_after_io_errors_with_and_without_a_restart() {
    let mut cluster = Cluster::new(1, Family::V4);
    cluster.daemons[0].take().unwrap().stop();
    let host = &cluster.hosts[0];
    let mut daemon = start_with_faulty_log(host, "groups/raft");
    put(host, "first");
    for (call, restarts, key) in [
        ("write", false, "a"),
        ("sync", false, "b"),
        ("sync", true, "c"),
    ] {
        fs::write(host.path(call), "").unwrap();
        let _client = begin(host, &["kv", "put", "unknown", "1"]);
        wait_for_problem(host, true);
        if restarts {
            daemon.kill();
            daemon = start_with_faulty_log(host, "groups/raft");
            wait_for_problem(host, true);
        }
        fs::remove_file(host.path(call)).unwrap();
        put(host, key);
        wait_for_problem(host, false);
        assert_lost_record_was_written_again(host);
    }
    assert_has(host, &["first", "a", "b", "c"]);
}

#[test]
fn the_control_plane_writes_a_record_again_whose_sync_has_failed() {
    let mut cluster = Cluster::new(1, Family::V4);
    cluster.daemons[0].take().unwrap().stop();
    let host = &cluster.hosts[0];
    let daemon = start_with_faulty_log(host, "data/raft");
    fs::write(host.path("sync"), "").unwrap();
    let _client = begin(host, &["token", "create"]);
    assert_eq!(daemon.wait(), Some(1));
    assert!(host.path("lost").exists());
    fs::remove_file(host.path("sync")).unwrap();
    let _daemon = start_with_faulty_log(host, "data/raft");
    cluster.commit(0, "after the failure");
    assert_lost_record_was_written_again(host);
}
