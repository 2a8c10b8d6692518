//! Regions whose records are in files: transfers, damage, replicas that are set aside, and backups.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::groups::{Access, ReplicatedData as _};
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{MachineInput, Reply, files_named_by};
use hivemind_core::message::GroupOutcome;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{
    DEFAULT_TABLE, GLOBAL, NewRecord, RegionState, Revision, StreamName, Subject,
};
use hivemind_core::storage::{FileId, FileReader, Files as _};
use hivemind_records::{Operation, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, NodeKind, seconds};
use crate::regions::put_within;

/// Voters whose region `global` has 60 records of 20 KB.
pub(crate) fn cluster(voters: &[&str]) -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net.uses_files = true;
    net.bootstrap("v1", NodeKind::Voter);
    for name in &voters[1..] {
        net.run(seconds(2));
        net.start(name, NodeKind::Voter, &["v1"]);
    }
    net.run(seconds(4));
    write(&mut net, 0..60);
    net
}

pub(crate) fn write(net: &mut Network, keys: std::ops::Range<u8>) {
    for key in keys {
        assert!(put_within(
            net,
            ("v1", GLOBAL),
            &format!("k{key}"),
            Bytes::from(vec![key; 20_000]),
            Duration::from_millis(60)
        ));
    }
    net.run(seconds(3));
}

/// The encoded records of a node, wherever they are. The head of the encoding is cut off, because
/// it changes with each election.
pub(crate) fn records(net: &Network, name: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    net.machine(name)
        .group_data::<RegionState>(GLOBAL)?
        .encode_part(&mut Default::default(), usize::MAX, &mut bytes);
    Some(
        bytes.split_off(
            bytes
                .windows(20_000)
                .position(|body| body.iter().all(|byte| *byte == 0))?,
        ),
    )
}

/// Reads all files that a node uses, as a backup does. Returns whether they are intact.
pub(crate) fn verify(net: &Network, name: &str) -> bool {
    let files = net.disk(name).files;
    let ids = net
        .machine(name)
        .group_data::<RegionState>(GLOBAL)
        .and_then(RegionState::file_backed)
        .expect("a copy")
        .file_ids();
    ids.iter()
        .filter(|id| {
            files
                .get(id)
                .is_none_or(|file| FileReader::new(file).verify().is_err())
        })
        .count()
        == 0
}

/// The files that the snapshot on the disk of a node names.
fn named_files(net: &Network, name: &str, group: GroupId) -> Vec<FileId> {
    files_named_by(
        group,
        net.disk(name).recover().raft_logs[&group]
            .snapshot
            .as_ref()
            .expect("a snapshot"),
    )
    .expect("a valid snapshot")
}

pub(crate) fn storage_problems(net: &Network, name: &str) -> Vec<String> {
    let findings = net
        .machine(name)
        .status()
        .problems
        .into_iter()
        .map(|problem| problem.finding);
    findings
        .filter(|finding| finding.kind == ProblemKind::Storage)
        .map(|finding| finding.message)
        .collect()
}

fn begin_put(net: &mut Network, request: RequestId, bytes: usize) {
    let key = Subject::new(&format!("request{}", request.0)).expect("a valid key");
    let command = Operation::Write {
        stream: StreamName::new(DEFAULT_TABLE).expect("a valid name"),
        records: [NewRecord::new(key, vec![1; bytes].into())].into(),
        author: "v1".into(),
        batch: None,
    };
    net.handle(
        "v1",
        MachineInput::ProposePatiently {
            request,
            group: GLOBAL,
            command: wire::encode_operation(&command).into(),
        },
    );
}

#[test]
fn a_manifest_waits_for_the_flush_of_a_burst_also_after_a_crash() {
    let mut net = cluster(&["v1"]);
    let stored = |net: &Network| {
        let log = net.disk("v1").recover().raft_logs.remove(&GLOBAL);
        log.unwrap().snapshot.unwrap()
    };
    let before = stored(&net).index;
    // No job ends before the crash.
    net.uses_files = false;
    for number in 1..=36 {
        begin_put(&mut net, RequestId(number), 500_000);
    }
    net.run(seconds(1));
    assert_eq!(stored(&net).index, before);

    net.kill("v1");
    net.uses_files = true;
    net.restart("v1");
    for _ in 0..100 {
        net.run(Duration::from_millis(20));
        assert!(stored(&net).bytes.len() < 500_000);
    }
    assert!(stored(&net).index > before);
}

#[test]
fn large_writes_wait_for_a_slow_flush_while_small_ones_pass() {
    let mut net = cluster(&["v1"]);
    let put = |net: &mut Network, key: &str, bytes: usize| {
        put_within(net, ("v1", GLOBAL), key, vec![1; bytes].into(), seconds(1))
    };
    // From now on, no job ends.
    net.uses_files = false;
    assert!(put(&mut net, "flushed", 20_000));
    net.run(seconds(1));
    let request = RequestId(1);
    begin_put(&mut net, request, 20_000);
    net.run(seconds(1));
    assert!(put(&mut net, "small", 100));

    // The wait is longer than the timeout of a write.
    net.run(seconds(15));
    assert!(!net.nodes["v1"].replies.contains_key(&request));
    net.uses_files = true;
    net.run(seconds(1));
    let reply = &net.nodes["v1"].replies[&request];
    assert!(
        matches!(reply, Reply::GroupOutcome(GroupOutcome::Applied { .. })),
        "{reply:?}"
    );
}

#[test]
fn a_new_voter_continues_its_transfer_after_a_crash() {
    let mut net = cluster(&VOTERS);
    // The next snapshot names all files.
    assert!((0..17).all(|_| put_within(
        &mut net,
        ("v1", GLOBAL),
        "large",
        vec![1; 500_000].into(),
        Duration::from_millis(200)
    )));
    net.kill("v2");
    net.lose_disk("v2");
    net.restart("v2");
    let is_half_done = |_: &u32| {
        net.run(Duration::from_millis(1));
        net.machine("v2")
            .region_transfer(GLOBAL)
            .is_some_and(|(arrived, all)| arrived > all / 2)
    };
    (0..20_000).find(is_half_done).expect("a transfer");
    net.kill("v2");
    let saved = net.disk("v2").files.bytes();
    assert!(saved > 4_000_000, "{saved} bytes");
    net.sent_frames = Some(Vec::new());
    net.restart("v2");
    net.run(seconds(10));
    assert!(records(&net, "v2") == records(&net, "v1"));
    let sent: usize = net
        .sent_frames
        .take()
        .unwrap()
        .iter()
        .map(|(_, frame)| frame.len())
        .filter(|bytes| *bytes > 2_000)
        .sum();
    assert!(
        sent as u64 + saved < net.disk("v1").files.bytes() + 600_000,
        "{sent} bytes were sent after {saved}"
    );
}

#[test]
fn a_voter_repairs_a_damaged_or_missing_file_under_its_id() {
    for is_missing in [false, true] {
        let mut net = cluster(&VOTERS);
        let before = net.node("v3");
        let files = net.disk("v3").files;
        net.kill("v3");
        let first = named_files(&net, "v3", GLOBAL)[0];
        if is_missing {
            files.lose(&first)
        } else {
            files.damage(&first, 9)
        }
        net.restart("v3");
        net.run(seconds(2));
        verify(&net, "v3");
        net.run(seconds(38));
        assert_eq!(net.node("v3"), before);
        assert!(verify(&net, "v3"));
        assert!(records(&net, "v3") == records(&net, "v1"));
        assert_eq!(
            (
                net.survey("v1")[&GLOBAL].tolerated_failures(),
                storage_problems(&net, "v3")
            ),
            (1, Vec::new())
        );
    }
}

#[test]
fn each_request_to_compare_copies_also_checks_all_files_of_a_follower() {
    let mut net = cluster(&VOTERS);
    let files = net.disk("v3").files;
    for _ in 0..2 {
        let before = files
            .all()
            .iter()
            .map(|file| file.verified_at())
            .max()
            .unwrap();
        net.handle(
            "v2",
            MachineInput::CompareCopies {
                group: GLOBAL,
                trusted: None,
            },
        );
        net.run(seconds(1));
        let ids = net
            .machine("v3")
            .group_data::<RegionState>(GLOBAL)
            .and_then(RegionState::file_backed)
            .unwrap()
            .file_ids();
        assert!(ids.len() > 1, "the daily check takes one file at a time");
        assert!(
            ids.iter()
                .all(|id| files.get(id).unwrap().verified_at() > before)
        );
    }
}

#[test]
fn a_leader_does_not_pass_on_a_damaged_file() {
    let mut net = cluster(&VOTERS);
    let expected = records(&net, "v1");
    let damaged = named_files(&net, "v1", GLOBAL)
        .into_iter()
        .max_by_key(|id| id.bytes)
        .unwrap();
    net.disk("v1").files.damage(&damaged, 9);
    net.kill("v3");
    net.lose_disk("v3");
    net.restart("v3");
    net.run(seconds(5));
    net.run(seconds(10));
    assert!(
        VOTERS
            .iter()
            .all(|name| records(&net, name) == expected && verify(&net, name))
    );
}

#[test]
fn a_sole_voter_keeps_its_other_files_while_one_is_missing() {
    let mut net = cluster(&["v1"]);
    net.kill("v1");
    let files = net.disk("v1").files;
    let mut named = named_files(&net, "v1", GLOBAL);
    named.sort_by_key(|id| id.bytes);
    let lost = named.pop().unwrap();
    files.lose(&lost);
    net.restart("v1");
    net.run(seconds(120));
    assert!(net.machine("v1").status().problems.iter().any(|problem| {
        problem
            .finding
            .message
            .contains("hivemind region salvage global")
    }));
    let region = net.machine("v1").group_data::<RegionState>(GLOBAL).unwrap();
    let is_readable = |revision: &u64| {
        let mut query = hivemind_records::Query::Exact {
            stream: StreamName::new("kv").unwrap(),
            revisions: vec![Revision(*revision)],
        };
        region
            .answer(&mut query, false, &Access::FULL)
            .unwrap()
            .len()
            > 20_000
    };
    assert_eq!(
        (1..=60).filter(is_readable).count() as u64,
        60 - lost.bytes / 20_000
    );
}

#[test]
fn files_that_no_snapshot_names_stay_while_a_log_is_missing() {
    let mut net = cluster(&["v1"]);
    let expected = records(&net, "v1");
    net.kill("v1");
    let mut disk = net.disk("v1");
    let log = disk.take_log(GLOBAL).unwrap();
    net.replace_disk("v1", disk);
    net.restart("v1");
    net.run(seconds(120));
    net.kill("v1");
    let mut disk = net.disk("v1");
    disk.add_logs([(GLOBAL, log)]);
    net.replace_disk("v1", disk);
    net.restart("v1");
    net.run(seconds(2));
    assert!(records(&net, "v1") == expected);
}

#[test]
fn a_full_disk_is_a_problem_and_loses_nothing() {
    let mut net = cluster(&VOTERS);
    let files = net.disk("v2").files;
    files.set_capacity(Some(files.bytes()));
    write(&mut net, 60..70);
    net.run(seconds(20));
    let is_reported = |net: &Network| {
        net.machine("v2")
            .status()
            .problems
            .iter()
            .any(|one| one.finding.message.contains("the disk is full"))
    };
    assert!(is_reported(&net));
    files.set_capacity(None);
    net.run(seconds(10));
    assert!(!is_reported(&net) && records(&net, "v2") == records(&net, "v1"));
}

#[test]
fn the_disks_of_a_running_majority_limit_the_region() {
    let mut net = cluster(&VOTERS);
    let limit = |net: &Network| {
        net.machine("v1")
            .group_data::<RegionState>(GLOBAL)
            .unwrap()
            .limit(u64::MAX)
            >> 20
    };
    net.disk("v1").files.set_capacity(Some(9_000 << 20));
    net.disk("v3")
        .files
        .set_capacity(Some((2_000 << 20) + 500_000));
    net.run(seconds(2));
    assert!((8_000..=9_000).contains(&limit(&net)));
    net.kill("v2");
    net.run(seconds(11));
    assert_eq!(limit(&net), 2_000);
}

#[test]
fn the_backup_of_the_first_release_contains_the_records() {
    let net = cluster(&["v1"]);
    let whole = net.machine("v1").backup().unwrap().encode();
    let (manifest, files) = net
        .machine("v1")
        .backup()
        .unwrap()
        .encode_with_files()
        .unwrap();
    assert!(
        whole.files().is_empty()
            && whole.snapshots[&GLOBAL].ends_with(&records(&net, "v1").unwrap())
    );
    assert!(
        manifest.snapshots[&GLOBAL].len() < 50_000
            && files.iter().map(|file| file.id()).eq(manifest.files())
    );
}
