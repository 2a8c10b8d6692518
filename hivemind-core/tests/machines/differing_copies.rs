//! Voters whose replica differs from those of the others, and transfers of records that are deleted
//! meanwhile.

use std::time::Duration;

use hivemind_core::continues_outvoted_copy;
use hivemind_core::groups::ReplicatedData as _;
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{InputAnswer, MachineInput, RegionRecoveryError, Reply};
use hivemind_core::regions::{GLOBAL, RegionState, Revision, Subject};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_records::{Operation, Query, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, seconds};
use crate::record_files::{cluster, records};
use crate::record_repairs::{assert_whole, propose, table};
use crate::recovery::recover;
use crate::region_copies::plan;
use crate::regions::{HOSTS, cluster_of, commit, eu, kill, put_within, region};

const RIGHT: &str = "genuine";
const WRONG: &str = "altered";

fn offset_of(text: &str, bytes: &[u8]) -> Option<usize> {
    bytes
        .windows(text.len())
        .position(|window| window == text.as_bytes())
}

fn put(net: &mut Network, key: &str, body: impl Into<bytes::Bytes>) {
    assert!(put_within(
        net,
        ("v1", GLOBAL),
        key,
        body.into(),
        Duration::from_millis(200)
    ));
}

/// After a purge, each running voter replaces its snapshot, and erases its log on disk.
fn purge(net: &mut Network, key: &str) {
    let key = Subject::new(key).expect("a valid key");
    propose(
        net,
        &Operation::Purge {
            stream: table(),
            key,
            author: "v1".into(),
        },
    );
}

fn restart(net: &mut Network, names: &[&str]) {
    for name in names {
        net.kill(name);
        net.restart(name);
    }
    net.run(seconds(4));
}

/// Stops `v3`, and changes the value with the revision 61 in its snapshot.
fn cluster_with_wrong_value() -> Network {
    let mut net = cluster(&VOTERS);
    put(&mut net, "colour", RIGHT);
    purge(&mut net, "k59");
    stop_and_falsify(&mut net, "v3", GLOBAL, RIGHT);
    net
}

/// Puts [`WRONG`] in the place of a value of the same length, in the snapshot of a voter.
fn stop_and_falsify(net: &mut Network, name: &str, group: GroupId, value: &str) {
    net.kill(name);
    let disk = &mut net.node_mut(name).disk;
    let mut log = disk.take_log(group).expect("a log");
    let snapshot = log.snapshot.as_mut().expect("a snapshot");
    let mut bytes = snapshot.bytes.to_vec();
    let offset = offset_of(value, &bytes).expect("a small record stays in the manifest");
    bytes[offset..offset + WRONG.len()].copy_from_slice(WRONG.as_bytes());
    snapshot.bytes = bytes.into();
    disk.add_logs([(group, log)]);
}

/// A read at `v3` that needs no quorum.
fn read(net: &mut Network, revision: u64) -> Option<bytes::Bytes> {
    let request = RequestId(net.nodes["v3"].replies.len() as u64 + 60_000);
    let query = wire::encode_query(&Query::Exact {
        stream: table(),
        revisions: vec![Revision(revision)],
    })
    .into();
    net.handle(
        "v3",
        MachineInput::QueryGroup {
            request,
            group: GLOBAL,
            query,
            is_linearizable: false,
        },
    );
    for _ in 0..300 {
        net.run(Duration::from_millis(100));
        if let Some(Reply::GroupAnswer(answer)) = net.nodes["v3"].replies.get(&request) {
            return answer.clone();
        }
    }
    panic!("no reply");
}

fn copies_set_aside(net: &Network) -> Vec<String> {
    net.machine("v3")
        .region_copies()
        .copies
        .iter()
        .filter(|copy| !copy.is_in_use)
        .map(|copy| copy.id())
        .collect()
}

fn restart_until_outvoted(net: &mut Network, name: &str) {
    net.restart(name);
    let is_found = |_: &u32| {
        net.run(Duration::from_millis(5));
        net.machine(name)
            .region_copies()
            .copies
            .iter()
            .any(|copy| !copy.is_replica)
    };
    (0..6_000)
        .find(is_found)
        .expect("a comparison follows the start");
}

fn reports_copy(net: &Network) -> bool {
    net.machine("v3").status().problems.iter().any(|problem| {
        problem
            .finding
            .message
            .contains("has set aside a copy of the region global")
    })
}

fn assert_repaired_and_set_aside(net: &mut Network) {
    assert_whole(net, &VOTERS);
    assert!(read(net, 61).is_some_and(|answer| offset_of(RIGHT, &answer).is_some()));
    let [id] = &copies_set_aside(net)[..] else {
        panic!("one copy is set aside")
    };
    let (_, backup) = net
        .machine("v3")
        .backup_of_copy(id)
        .expect("the copy can be saved");
    assert!(offset_of(WRONG, &backup.encode().snapshots[&GLOBAL]).is_some());

    net.isolate("v3", true);
    restart(net, &["v3"]);
    assert!(
        net.machine("v3").backup().is_ok(),
        "a mended copy stays mended"
    );
}

#[test]
fn a_voter_that_differs_serves_no_wrong_value_also_after_a_restart_and_keeps_its_id() {
    let mut net = cluster_with_wrong_value();
    restart_until_outvoted(&mut net, "v3");
    let node = net.node("v3");
    net.isolate("v3", true);
    net.run(seconds(5));
    assert!(read(&mut net, 1).is_some(), "other records are served");
    for _ in 0..2 {
        assert_eq!(read(&mut net, 61), None);
        assert!(net.machine("v3").backup().is_err());
        restart(&mut net, &["v3"]);
    }

    net.isolate("v3", false);
    net.sent_frames = Some(Vec::new());
    net.run(seconds(20));
    assert!(
        net.sent_frames
            .take()
            .unwrap()
            .iter()
            .all(|(_, frame)| frame.len() < 20_000),
        "no other record was sent"
    );
    assert_eq!(net.node("v3"), node);
    assert_repaired_and_set_aside(&mut net);
}

#[test]
fn a_copy_that_has_differed_is_a_problem_until_an_operator_deletes_it() {
    let mut net = cluster_with_wrong_value();
    net.restart("v3");
    net.run(seconds(45));
    assert!(reports_copy(&net));

    let id = copies_set_aside(&net).pop().unwrap();
    net.handle("v3", MachineInput::DeleteRegionCopy { id });
    net.run(seconds(15));
    assert!(!reports_copy(&net));
    assert_whole(&net, &VOTERS);
}

#[test]
fn a_copy_that_has_differed_cannot_be_deleted_before_its_replica_is_repaired() {
    let mut net = cluster_with_wrong_value();
    restart_until_outvoted(&mut net, "v3");
    net.isolate("v3", true);
    net.run(seconds(5));
    for _ in 0..2 {
        let id = copies_set_aside(&net).pop().unwrap();
        assert_eq!(
            net.answer_to("v3", MachineInput::DeleteRegionCopy { id }),
            Some(InputAnswer::RegionCopyDeleted(false))
        );
        restart(&mut net, &["v3"]);
    }
    assert_eq!(read(&mut net, 61), None);
}

#[test]
fn a_region_continues_with_an_outvoted_copy_only_if_the_operator_names_it() {
    let mut net = Network::new();
    net.has_region = true;
    net.uses_files = true;
    let mut net = cluster_of(net, &HOSTS[..3]);
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    let (group, _) = region(&net, "v1").unwrap();
    for (key, value) in [("colour", RIGHT), ("other", "1")] {
        assert!(put_within(
            &mut net,
            ("v1", group),
            key,
            value.into(),
            seconds(7)
        ));
    }
    let command = wire::encode_operation(&Operation::Purge {
        stream: table(),
        key: Subject::new("other").unwrap(),
        author: "v1".into(),
    });
    net.handle(
        "v1",
        MachineInput::ProposeToGroup {
            request: RequestId(1),
            group,
            command: command.into(),
        },
    );
    net.run(seconds(7));
    stop_and_falsify(&mut net, "r3", group, RIGHT);
    restart_until_outvoted(&mut net, "r3");
    kill(&mut net, &["r1", "r2"]);
    net.run(seconds(20));

    let refused = plan(&mut net, "r3", &eu(), None);
    let Err(RegionRecoveryError::Outvoted(id)) = &refused else {
        panic!("{refused:?}")
    };
    plan(&mut net, "r3", &eu(), Some(id.as_str())).expect("the operator has chosen the copy");
}

#[test]
fn an_outvoted_copy_of_global_is_marked_and_can_still_continue_the_cluster() {
    let mut net = cluster_with_wrong_value();
    restart_until_outvoted(&mut net, "v3");
    kill(&mut net, &["v1", "v2"]);
    for _ in 0..2 {
        net.run(seconds(20));
        let recovery = net.plan_recovery("v3", 0, 1).unwrap();
        assert!(continues_outvoted_copy(net.machine("v3"), &recovery));
        assert!(
            net.machine("v3")
                .region_copies()
                .copies
                .iter()
                .all(|copy| copy.differs)
        );
        restart(&mut net, &["v3"]);
    }

    net.run(seconds(20));
    recover(&mut net, "v3", None).unwrap();
    restart(&mut net, &["v3"]);
    assert!(read(&mut net, 61).is_some_and(|answer| offset_of(WRONG, &answer).is_some()));
    assert!(
        net.machine("v3")
            .region_copies()
            .copies
            .iter()
            .all(|copy| copy.differs != copy.is_replica)
    );
}

#[test]
fn two_voters_that_are_wrong_in_different_ranges_are_both_repaired() {
    let faults = [("v2", "rounded"), ("v3", RIGHT)];
    let mut net = cluster(&VOTERS);
    for (name, value) in faults {
        put(&mut net, name, value);
    }
    purge(&mut net, "k59");
    for (name, value) in faults {
        stop_and_falsify(&mut net, name, GLOBAL, value);
        net.restart(name);
    }
    net.run(seconds(30));

    assert_whole(&net, &VOTERS);
    for name in VOTERS {
        let content = records(&net, name).unwrap();
        assert!(
            faults
                .iter()
                .all(|(_, value)| offset_of(value, &content).is_some()),
            "{name}"
        );
        let has_set_aside = net
            .machine(name)
            .region_copies()
            .copies
            .iter()
            .any(|copy| !copy.is_in_use);
        assert_eq!(has_set_aside, name != "v1", "{name}");
    }
}

#[test]
fn catching_up_never_installs_a_record_that_the_leader_does_not_have() {
    let mut net = cluster_with_wrong_value();
    purge(&mut net, "k58");
    restart(&mut net, &["v1", "v2"]);
    net.restart("v3");
    let has_caught_up = |_: &u32| {
        net.run(Duration::from_millis(50));
        net.machine("v3").repair_counts(GLOBAL).catch_ups > 0
    };
    (0..600)
        .find(has_caught_up)
        .expect("the log does not reach the voter");
    net.run(Duration::from_millis(10));
    let mut content = Vec::new();
    net.machine("v3")
        .group_data::<RegionState>(GLOBAL)
        .unwrap()
        .encode_part(&mut Default::default(), usize::MAX, &mut content);
    assert_eq!(offset_of(WRONG, &content), None);
    net.run(seconds(15));
    assert_repaired_and_set_aside(&mut net);
}

#[test]
fn a_voter_without_space_does_not_wait_for_records_that_are_deleted_since() {
    // A large part of the region is deleted, or a small one.
    for kept in [0, 14] {
        let mut net = cluster(&VOTERS);
        (0..kept).for_each(|number| put(&mut net, &format!("kept{number}"), vec![1; 500_000]));
        purge(&mut net, "k59");
        net.kill("v3");
        (0..4).for_each(|_| put(&mut net, "large", vec![2; 500_000]));
        purge(&mut net, "k58");
        restart(&mut net, &["v1", "v2"]);
        let files = net.disk("v3").files;
        files.set_capacity(Some(files.bytes() + 100_000));
        net.restart("v3");
        net.run(seconds(4));
        assert!(
            net.machine("v3").region_transfer(GLOBAL).is_some(),
            "the transfer waits for room"
        );
        purge(&mut net, "large");
        net.run(seconds(6));
        assert_whole(&net, &VOTERS);
        assert!(copies_set_aside(&net).is_empty());
    }
}
