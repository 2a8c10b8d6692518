//! A region whose records are in files, with real daemons.

use std::fs;
use std::path::PathBuf;

use hivemind_api::model::{Status, VotingStatus};
use hivemind_test_support::host::{Host, add_second_voter, try_send};
use hivemind_test_support::wait::until;

use crate::backup_files::create_key;
use crate::damaged_copies::{three_voters, wait_for_three_voters};
use crate::salvage::{back_up, flip_bit};

/// More than a region keeps in memory.
const KEYS: usize = 45;

fn value(key: usize) -> String {
    format!("{key:05}").repeat(100_000)
}

fn fill(host: &Host, query: &str) {
    put_keys(host, KEYS, query);
}

pub(crate) fn put_keys(host: &Host, count: usize, query: &str) {
    for key in 0..count {
        // On a busy machine, the outcome may be unknown. A put can be retried.
        let put = || {
            try_send(
                &host.path("data/hivemind.sock"),
                "PUT",
                &format!("/api/v1/kv/k{key}{query}"),
                &value(key),
            )
        };
        let (status, body) = until(
            || format!("{:?}", put()),
            || put().filter(|(status, _)| ![503, 504].contains(status)),
        );
        assert_eq!(status, 200, "{body}");
    }
}

fn assert_has_all(host: &Host, options: &[&str]) {
    for key in [0, KEYS / 2, KEYS - 1] {
        assert!(
            host.hivemind(&[&["kv", "get", &format!("k{key}")], options].concat())
                .success()
                == value(key)
        );
    }
}

/// The files of more than 1 MB.
fn large_files(host: &Host) -> Vec<PathBuf> {
    let files = fs::read_dir(host.path("data/records"))
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path());
    files
        .filter(|path| {
            path.extension().is_none() && path.metadata().is_ok_and(|found| found.len() > 1 << 20)
        })
        .collect()
}

fn wait_for_files(host: &Host, condition: impl Fn(usize) -> bool) {
    host.poll(&["status"], |_: &Status| condition(large_files(host).len()));
}

#[test]
fn a_voter_with_a_flipped_bit_gets_the_records_from_the_others() {
    let mut voters = three_voters();
    let (host, _daemon) = voters.pop().unwrap();
    fill(&voters[0].0, "");
    wait_for_files(&host, |count| count >= 2);
    let before: Status = host.hivemind(&["status", "--json"]).json();
    for file in large_files(&host) {
        flip_bit(&file, 1_000);
    }
    assert_has_all(&host, &[]);
    // A backup reads all files, so it succeeds only after the repair.
    back_up(&host, "backup");
    let after: Status = host.hivemind(&["status", "--json"]).json();
    assert_eq!(
        (after.id, after.voting_status),
        (before.id, VotingStatus::Voter)
    );
    wait_for_three_voters(&voters[0].0);
    assert_has_all(&host, &[]);
}

#[test]
fn an_interrupted_backup_continues_and_restores_all_records() {
    let (host, daemon) = Host::first_voter();
    fill(&host, "");
    // Each table is larger than the memory of a region, and gets files of its own.
    host.hivemind(&["stream", "create", "other", "--table"])
        .success();
    put_keys(&host, 20, "?table=other");
    wait_for_files(&host, |count| count >= 2);
    daemon.kill();
    let daemon = host.start_daemon();
    assert_has_all(&host, &[]);

    let path = host.path("backup");
    let partial = host.path("backup.partial");
    // Only complete files are kept, and the last one is cut below. After a crash, the records of
    // the newest files are in memory for a while.
    let back_up = || {
        host.hivemind(&["backup", path.to_str().unwrap()]).success();
        fs::rename(&path, host.path("complete")).unwrap();
        let backup = fs::read(host.path("complete")).unwrap();
        let files = String::from_utf8_lossy(&backup).matches("hm:recrd").count();
        (files >= 2).then_some(backup.len() as u64)
    };
    let size = until(
        || "the backup has fewer than two files of records".to_owned(),
        back_up,
    );
    fs::rename(host.path("complete"), &partial).unwrap();
    fs::File::options()
        .write(true)
        .open(&partial)
        .unwrap()
        .set_len(size - 1)
        .unwrap();
    let restored = Host::new();
    let restore = |file: &PathBuf| {
        restored.set_up(&["restore", file.to_str().unwrap(), "--without-key", "--yes"])
    };
    let refused = restore(&partial);
    assert!(
        refused.status == 1
            && refused
                .stderr
                .contains(&format!("{} bytes instead of {size}", size - 1)),
        "{refused:?}"
    );

    host.hivemind(&["kv", "put", "later", "1"]).success();
    let continued = host.hivemind(&["backup", path.to_str().unwrap()]);
    assert!(
        continued.status == 0 && continued.stderr.contains("continuing after") && !partial.exists(),
        "{continued:?}"
    );
    daemon.stop();
    let mut damaged = fs::read(&path).unwrap();
    damaged[size as usize / 2] ^= 1;
    fs::write(&partial, damaged).unwrap();
    assert!(restore(&partial).stderr.contains("it is damaged"));
    // The files of records are also found in an encrypted backup.
    let recipient: age::x25519::Recipient = create_key(&host, "key").parse().unwrap();
    fs::write(
        &path,
        age::encrypt(&recipient, &fs::read(&path).unwrap()).unwrap(),
    )
    .unwrap();
    let key = host.path("key");
    restored
        .set_up(&[
            "restore",
            path.to_str().unwrap(),
            "--identity-file",
            key.to_str().unwrap(),
            "--without-key",
            "--yes",
        ])
        .success();
    let _daemon = restored.start_daemon();
    assert_has_all(&restored, &[]);
    assert_eq!(restored.hivemind(&["kv", "get", "later"]).success(), "1");
}

#[test]
fn a_new_voter_gets_the_files_and_a_deleted_table_frees_them() {
    let (first, _daemon) = Host::first_voter();
    first
        .hivemind(&["stream", "create", "large", "--table"])
        .success();
    fill(&first, "?table=large");
    wait_for_files(&first, |count| count >= 2);
    let (second, _second_daemon) = add_second_voter(&first);
    wait_for_files(&second, |count| count >= 2);
    assert_has_all(&second, &["--table", "large"]);
    first
        .hivemind(&["stream", "delete", "large", "--yes"])
        .success();
    [&first, &second]
        .into_iter()
        .for_each(|host| wait_for_files(host, |count| count == 0));
}

#[test]
fn a_backup_has_the_files_of_a_region_on_another_host() {
    let (voter, daemon) = Host::first_voter();
    let host = Host::new();
    host.join(
        &[
            &voter.create_token(&["--regions", "eu", "--grant", "write */*"]),
            "--regions",
            "eu",
        ],
        "eu2",
    )
    .success();
    let host_daemon = host.start_daemon();
    voter
        .hivemind(&["region", "create", "eu", "--voters", "1"])
        .success();
    host.poll(
        &["kv", "list", "--region", "eu"],
        |_: &serde_json::Value| true,
    );
    fill(&host, "?region=eu");
    wait_for_files(&host, |count| count >= 2);
    let path = voter.path("backup");
    voter
        .hivemind(&["backup", path.to_str().unwrap()])
        .success();
    drop((daemon, host_daemon));
    let restored = Host::new();
    restored
        .set_up(&[
            "restore",
            path.to_str().unwrap(),
            "--without-key",
            "--yes",
            "--reset-region",
            "eu",
        ])
        .success();
    let _restored_daemon = restored.start_daemon();
    restored.poll(
        &["kv", "get", "k0", "--region", "eu"],
        |_: &serde_json::Value| true,
    );
    assert_has_all(&restored, &["--region", "eu"]);
}
