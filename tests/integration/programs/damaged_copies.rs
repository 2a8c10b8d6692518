//! A voter whose Raft data is damaged keeps the files, and gets new replicas without an operator.

use std::fs;
use std::path::PathBuf;

use hivemind_api::model::{Problems, Region, Status, Voters, VotingStatus};
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;

/// The voters `eu1` to `eu3`, as soon as they survive a failure.
pub(crate) fn three_voters() -> Vec<(Host, Process)> {
    let mut voters = vec![Host::first_voter()];
    let token = voters[0].0.create_token(&["--voter", "--uses", "2"]);
    for name in ["eu2", "eu3"] {
        let host = Host::new();
        host.join(&[&token, "--voter"], name).success();
        host.edit_settings(
            "listen = \"127.0.0.1:0\"",
            &format!("listen = \"127.0.0.1:{}\"", free_port()),
        );
        let daemon = host.start_daemon();
        voters.push((host, daemon));
    }
    wait_for_three_voters(&voters[0].0);
    voters
}

pub(crate) fn wait_for_three_voters(host: &Host) {
    host.poll(&["voters"], |report: &Voters| {
        let voters = report
            .voters
            .iter()
            .filter(|voter| voter.voting_status == VotingStatus::Voter);
        voters.count() == 3
            && report
                .groups
                .iter()
                .all(|group| group.tolerated_failures == 1)
    });
}

/// Zeroes the second half of the first log file in a directory. Returns the new content.
fn damage_log(host: &Host, folder: &str) -> Vec<u8> {
    let file = host.path(&format!("data/{folder}/0000000000000001.raftlog"));
    let mut content = fs::read(&file).unwrap();
    let middle = content.iter().rposition(|byte| *byte != 0).unwrap() / 2;
    content[middle..].fill(0);
    fs::write(file, &content).unwrap();
    content
}

fn damaged_folders(host: &Host) -> Vec<PathBuf> {
    let mut folders: Vec<PathBuf> = fs::read_dir(host.path("data/damaged"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    folders.sort();
    folders
}

#[test]
fn a_voter_with_a_damaged_log_returns_with_all_records() {
    let mut voters = three_voters();
    let (host, mut daemon) = voters.pop().unwrap();
    let first = &voters[0].0;
    for folder in ["groups/raft", "raft"] {
        first.hivemind(&["kv", "put", "last", folder]).success();
        assert_eq!(host.hivemind(&["kv", "get", "last"]).success(), folder);
        let before: Status = host.hivemind(&["status", "--json"]).json();
        daemon.stop();
        let content = damage_log(&host, folder);
        daemon = host.start_daemon();
        host.poll(&["status"], |status: &Status| {
            status.id == before.id && status.voting_status == VotingStatus::Voter
        });
        wait_for_three_voters(first);
        assert_eq!(host.hivemind(&["kv", "get", "last"]).success(), folder);
        let kept = damaged_folders(&host).pop().unwrap();
        assert_eq!(
            fs::read(kept.join(folder).join("0000000000000001.raftlog")).unwrap(),
            content
        );
        let is_named = |list: &Problems| {
            list.problems
                .iter()
                .any(|one| one.problem.message.contains(kept.to_str().unwrap()))
        };
        host.poll(&["problems"], is_named);
    }
}

#[test]
fn a_sole_voter_serves_what_is_left_of_its_log_and_reports_the_loss() {
    let (host, daemon) = Host::first_voter();
    host.hivemind(&["kv", "put", "kept", "1"]).success();
    host.hivemind(&["kv", "put", "lost", &"x".repeat(50_000)])
        .success();
    daemon.stop();
    damage_log(&host, "groups/raft");
    let _daemon = host.start_daemon();
    host.poll(&["voters"], |report: &Voters| {
        report.groups.iter().all(|group| group.has_quorum)
    });
    assert_eq!(host.hivemind(&["kv", "get", "kept"]).success(), "1");
    host.hivemind(&["kv", "put", "new", "2"]).success();
    let lost = fs::read_to_string(damaged_folders(&host)[0].join("lost")).unwrap();
    host.poll(&["problems"], |list: &Problems| {
        list.problems
            .iter()
            .any(|one| one.problem.message.contains(lost.trim()))
    });
}

#[test]
fn a_sole_voter_without_its_log_is_not_shown_as_a_voter() {
    let (host, daemon) = Host::first_voter();
    for number in 0..5 {
        host.hivemind(&["kv", "put", "number", &number.to_string()])
            .success();
    }
    daemon.stop();
    fs::remove_dir_all(host.path("data/groups/raft")).unwrap();
    let _daemon = host.start_daemon();
    let report: Voters = host.hivemind(&["voters", "--json"]).json();
    assert_eq!(
        report.voters[0].voting_status,
        VotingStatus::Learner,
        "{report:?}"
    );
    let global: Region = host
        .hivemind(&["region", "show", "global", "--json"])
        .json();
    assert!(!global.hosts[0].voter && !global.group.unwrap().has_quorum);
    assert_eq!(damaged_folders(&host).len(), 1);
}

#[test]
fn a_voter_can_stop_only_while_the_others_are_a_majority() {
    let (alone, _daemon) = Host::first_voter();
    assert_eq!(alone.hivemind(&["voters", "--can-stop", "eu1"]).status, 1);
    let mut voters = three_voters();
    let can_stop = |host: &Host, name: &str| host.hivemind(&["voters", "--can-stop", name]).status;
    assert_eq!(
        ["eu1", "eu2", "eu3", "unknown", ".."].map(|name| can_stop(&voters[1].0, name)),
        [0, 0, 0, 1, 2]
    );
    assert_eq!(
        voters[0]
            .0
            .hivemind(&["voters", "--can-stop", "eu1", "remove", "eu1"])
            .status,
        2
    );
    let (third, daemon) = voters.pop().unwrap();
    drop(daemon);
    let first = &voters[0].0;
    assert_eq!(
        ["eu1", "eu2", "eu3"].map(|name| can_stop(first, name)),
        [1, 1, 0]
    );
    let report: Voters = first.hivemind(&["voters", "--json"]).json();
    assert!(
        report
            .groups
            .iter()
            .all(|group| group.has_quorum && group.tolerated_failures == 0),
        "{report:?}"
    );
    let _daemon = third.start_daemon();
    wait_for_three_voters(first);
    assert_eq!(can_stop(first, "eu2"), 0);
}
