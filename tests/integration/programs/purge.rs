//! A purged value leaves the data directories, and is in no later backup.

use std::fs;
use std::path::{Path, PathBuf};

use hivemind_api::model::PurgedKey;
use hivemind_test_support::host::Host;
use hivemind_test_support::wait::until;

use crate::damaged_copies::three_voters;
use crate::salvage::{back_up, move_to_files, places_of};

const SECRET: &str = "Zq7-xK2pW9vLm4Tb";

fn files_with_secret(path: &Path) -> Vec<PathBuf> {
    places_of(path, SECRET)
        .into_iter()
        .map(|(file, _)| file)
        .collect()
}

/// This does not see into the Raft logs, whose entries are scrambled.
fn wait_until_erased(host: &Host) {
    let files = || files_with_secret(&host.path("data"));
    until(
        || format!("the value is in {:?}", files()),
        || files().is_empty().then_some(()),
    );
}

#[test]
fn a_purged_value_leaves_all_voters_also_one_that_was_away() {
    let mut voters = three_voters();
    let (away, daemon) = voters.pop().unwrap();
    let first = &voters[0].0;
    first.hivemind(&["kv", "put", "password", SECRET]).success();
    move_to_files(&away, "kv", SECRET);
    // This one is only in memory and in the Raft logs.
    first.hivemind(&["kv", "put", "password", SECRET]).success();
    first.hivemind(&["kv", "delete", "password"]).success();
    daemon.stop();
    let purged: PurgedKey = first
        .hivemind(&["kv", "purge", "password", "--json"])
        .json();
    assert_eq!(
        (purged.count, purged.silent_hosts),
        (2, vec!["eu3".to_owned()])
    );
    assert_eq!(first.hivemind(&["kv", "rollback", "password"]).status, 1);
    voters.iter().for_each(|(host, _)| wait_until_erased(host));
    let _daemon = away.start_daemon();
    wait_until_erased(&away);
    away.hivemind(&["kv", "get", "k0"]).success();
}

#[test]
fn a_backup_that_continues_after_a_purge_lacks_the_value() {
    let (host, _daemon) = Host::first_voter();
    host.hivemind(&["kv", "put", "password", SECRET]).success();
    move_to_files(&host, "kv", SECRET);
    // This one is in the head of the backup.
    host.hivemind(&["kv", "put", "password", SECRET]).success();
    back_up(&host, "backup.partial");
    assert!(!files_with_secret(&host.path("backup.partial")).is_empty());
    host.hivemind(&["kv", "purge", "password"]).success();
    assert_eq!(host.hivemind(&["kv", "get", "password"]).status, 1);
    let continued = back_up(&host, "backup");
    assert!(
        continued.stderr.contains("continuing after"),
        "{continued:?}"
    );
    assert!(files_with_secret(&host.path("backup")).is_empty());
    assert_eq!(
        continued.json::<serde_json::Value>()["bytes"],
        fs::metadata(host.path("backup")).unwrap().len()
    );
}

#[test]
fn a_purge_needs_one_key_of_a_table_and_the_right_admin() {
    let (host, _daemon) = Host::first_voter();
    host.hivemind(&["kv", "put", "a/b", "1"]).success();
    host.hivemind(&["stream", "create", "orders"]).success();
    let credential = host.path("writer");
    fs::write(
        &credential,
        host.hivemind(&[
            "credential",
            "create",
            "writer",
            "--grant",
            "write global/kv",
        ])
        .success(),
    )
    .unwrap();
    let as_writer = ["a/b", "--credential-file", credential.to_str().unwrap()];
    for arguments in [
        &["a/*"][..],
        &[""],
        &["a", "--table", "orders"],
        &["a", "--table", "none"],
        &as_writer,
    ] {
        let refused = host.hivemind(&[&["kv", "purge"], arguments].concat());
        assert_eq!(refused.status, 1, "{refused:?}");
    }
    let purge = || {
        host.hivemind(&["kv", "purge", "a/b", "--json"])
            .json::<PurgedKey>()
            .count
    };
    assert_eq!([purge(), purge()], [1, 0]);
}
