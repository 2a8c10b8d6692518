//! `hivemind run --file` and `--keep-output`, with the hosts of a ship.

use std::fs::{self, File};
use std::path::PathBuf;

use hivemind_core::keys::hash;
use hivemind_test_support::host::{Host, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::runs::{Cluster, assert_fails};

fn start_aboard(cluster: &Cluster, name: &str) -> (Host, Process) {
    let host = Host::new();
    host.join(
        &[
            &cluster.voter.create_token(&[]),
            "--site",
            "aurora",
            "--behind-nat",
        ],
        name,
    )
    .success();
    host.edit_settings(
        "\n[commands]\n",
        &format!("\n[commands]\nallow = [\"shellcommand={}\"]\n", cluster.key),
    );
    let daemon = host.start_daemon();
    (host, daemon)
}

fn downloads(host: &Host) -> Vec<PathBuf> {
    fs::read_dir(host.path("data/run-files"))
        .unwrap()
        .map(|entry| entry.unwrap().path().join("content"))
        .collect()
}

#[test]
fn a_file_stays_aboard_until_its_run_ends_and_a_changed_one_starts_nothing() {
    let cluster = Cluster::new();
    let (one, _first) = start_aboard(&cluster, "ship1");
    let (two, _second) = start_aboard(&cluster, "ship2");
    let file = cluster.voter.path("notes.txt").display().to_string();
    fs::write(&file, "signed".repeat(20_000)).unwrap();
    let status = |host: &Host, id: &str| {
        try_send(
            &host.path("data/hivemind.sock"),
            "GET",
            &format!("/api/v1/runs/{id}/file"),
            "",
        )
        .unwrap()
        .0
    };

    // An earlier command keeps the second host from fetching.
    let earlier = cluster.detach("--on ship2", &cluster.gated_script());
    cluster.wait_for(&earlier, "running");
    let id = cluster.detach(
        &format!("--site aurora --file {file}"),
        &format!("cmp {file} $HIVEMIND_FILE && rm $HIVEMIND_FILE"),
    );
    assert_eq!(
        cluster.wait_for(&id, "done waiting")["targets"][0]["exit_status"],
        0
    );
    assert_eq!([status(&cluster.voter, &id), status(&two, &id)], [200, 403]);

    // The voter has the signed content. So the refusal also shows that the second host copies from
    // the first.
    let forged = "forged".repeat(20_000).into_bytes();
    let checksums = [
        &(forged.len() as u64).to_le_bytes()[..],
        &hash(&[&forged]).0[..8],
    ]
    .concat();
    fs::write(&downloads(&one)[0], forged).unwrap();
    fs::write(downloads(&one)[0].with_file_name("checksums"), checksums).unwrap();
    fs::write(cluster.voter.path("go"), "").unwrap();
    let ended = cluster.wait_for(&id, "done refused");
    assert!(
        ended["targets"][1]["reason"]
            .as_str()
            .unwrap()
            .contains("was changed"),
        "{ended}"
    );
    assert_eq!(status(&cluster.voter, &id), 404);
    until(|| two.log(), || downloads(&two).is_empty().then_some(()));

    let key = cluster.voter.path("key").display().to_string();
    let retry = |options: &[&str]| {
        cluster
            .voter
            .hivemind(&[&["runs", "retry", &id, "--signing-key-file", &key], options].concat())
    };
    assert_fails(&retry(&[]), 2, "notes.txt of run");
    assert_fails(&retry(&["--file", &key]), 1, "was changed");
    retry(&["--wait", "--file", &file]).success();

    File::create(&file)
        .unwrap()
        .set_len((256 << 20) + 1)
        .unwrap();
    assert_fails(
        &cluster.run(&format!("--site aurora --file {file}"), "true"),
        2,
        "256 MiB",
    );
    assert_fails(
        &cluster.run("--site aurora --file /", "true"),
        2,
        "not a regular file",
    );
    assert_fails(&cluster.run("--site arora", "true"), 1, "the site `arora`");
}

#[test]
fn a_file_that_was_damaged_aboard_is_fetched_again() {
    let cluster = Cluster::new();
    let (one, _first) = start_aboard(&cluster, "ship1");
    let (_two, _second) = start_aboard(&cluster, "ship2");
    let file = cluster.voter.path("notes.txt").display().to_string();
    fs::write(&file, "signed".repeat(20_000)).unwrap();
    let earlier = cluster.detach("--on ship2", &cluster.gated_script());
    cluster.wait_for(&earlier, "running");
    let id = cluster.detach(
        &format!("--site aurora --file {file}"),
        &format!("cmp {file} $HIVEMIND_FILE"),
    );
    cluster.wait_for(&id, "done waiting");

    fs::write(&downloads(&one)[0], "signed".repeat(19_999) + "singed").unwrap();
    fs::write(cluster.voter.path("go"), "").unwrap();
    assert_eq!(
        cluster.wait_for(&id, "done done")["targets"][1]["exit_status"],
        0
    );
}

#[test]
fn the_voters_have_the_end_of_the_output_before_the_result() {
    let cluster = Cluster::new();
    let (host, daemon) = start_aboard(&cluster, "ship1");
    let [short, long] =
        ["echo kept", "seq 30000"].map(|script| cluster.detach("--on ship1 --keep-output", script));
    let shown: Value = cluster.wait_for(&long, "done");
    assert_eq!(shown["run"]["keeps_output"], true);
    assert_fails(
        &host.hivemind(&["runs", "logs", &short, "ship1"]),
        1,
        "write global/runs",
    );

    fs::remove_dir_all(host.path("data/commands/output")).unwrap();
    let end = cluster.voter.hivemind(&["runs", "logs", &long, "ship1"]);
    assert!(
        end.stderr.contains("cannot read 103358 bytes"),
        "{}",
        end.stderr
    );
    assert!(end.stdout.len() == 64 << 10 && end.stdout.ends_with("\n30000\n"));
    drop(daemon);
    assert_eq!(
        cluster
            .voter
            .hivemind(&["runs", "logs", &short, "ship1"])
            .success(),
        "kept\n"
    );
}
