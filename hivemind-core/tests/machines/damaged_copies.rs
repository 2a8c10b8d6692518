//! A voter that has lost the log of one Raft group gets a new replica, and does no harm meanwhile.

use bytes::Bytes;
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{MachineInput, Phase, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{DEFAULT_TABLE, GLOBAL, NewRecord, RegionState, StreamName, Subject};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use hivemind_records::{Operation, wire};

use crate::network::{Network, NodeKind, seconds};

pub(crate) const VOTERS: [&str; 3] = ["v1", "v2", "v3"];

/// Three voters with the region `global`, and the region `eu` with `size` voters. `kinds` says
/// which of them take part in `eu`.
pub(crate) fn cluster(kinds: [NodeKind; 3], size: u8) -> (Network, GroupId) {
    let mut net = Network::new();
    net.has_region = true;
    net.bootstrap("v1", kinds[0]);
    net.run(seconds(1));
    for (name, kind) in VOTERS.into_iter().zip(kinds).skip(1) {
        net.start(name, kind, &["v1"]);
        net.run(seconds(2));
    }
    let name = RegionName::new("eu").expect("a valid name");
    net.propose(
        "v1",
        1,
        ControlOperation::CreateRegion {
            name: name.clone(),
            voters: size,
        },
    );
    net.run(seconds(5));
    let (eu, _) = net
        .machine("v1")
        .view()
        .expect("a member")
        .cluster_state
        .region(&name)
        .expect("it was created");
    assert!(put(&mut net, "v1", GLOBAL) && put(&mut net, "v1", eu));
    (net, eu)
}

/// Writes a record through the node `at`. Returns whether it was confirmed.
pub(crate) fn put(net: &mut Network, at: &str, group: GroupId) -> bool {
    let request = RequestId(net.nodes[at].replies.len() as u64 + 100);
    let record = NewRecord::new(
        Subject::new(&format!("{at}.{}", request.0)).expect("a valid key"),
        Bytes::from_static(b"1"),
    );
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    let command = Operation::Write {
        stream,
        records: [record].into(),
        author: at.into(),
        batch: None,
    };
    net.handle(
        at,
        MachineInput::ProposeToGroup {
            request,
            group,
            command: wire::encode_operation(&command).into(),
        },
    );
    while !net.nodes[at].replies.contains_key(&request) {
        net.run(seconds(1) / 10);
    }
    matches!(
        net.nodes[at].replies[&request],
        Reply::GroupOutcome(GroupOutcome::Applied { .. })
    )
}

/// Kills a node, and starts it without the log of a group.
pub(crate) fn restart_without(net: &mut Network, name: &str, group: GroupId) {
    net.kill(name);
    let mut disk = net.disk(name);
    disk.take_log(group).expect("it had a log");
    net.replace_disk(name, disk);
    net.restart(name);
}

pub(crate) fn revision(net: &Network, at: &str, group: GroupId) -> Option<u64> {
    net.machine(at)
        .group_data::<RegionState>(group)
        .map(|region| region.revision().0)
}

pub(crate) fn storage_problem(net: &Network, at: &str) -> Option<String> {
    let mut findings = net
        .machine(at)
        .status()
        .problems
        .into_iter()
        .map(|problem| problem.finding);
    findings
        .find(|finding| finding.kind == ProblemKind::Storage)
        .map(|finding| finding.message)
}

pub(crate) fn assert_three_voters_have_copies(net: &mut Network, groups: &[GroupId]) {
    for group in groups {
        let health = net.survey("v1").remove(group).expect("the group exists");
        assert!(
            VOTERS.iter().all(|name| health.is_voter(net.node(name)))
                && health.tolerated_failures() == 1,
            "{group}: {health:?}"
        );
    }
    assert_eq!(
        VOTERS.map(|name| storage_problem(net, name)),
        [None, None, None]
    );
}

#[test]
fn a_voter_gets_any_lost_copy_back_without_a_spare_host() {
    for (name, lost) in [("v1", 0), ("v3", 0), ("v1", 1), ("v3", 1), ("v2", 2)] {
        let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
        let groups = [GroupId::CONTROL, GLOBAL, eu];
        let before = net.node(name);
        let revisions = [GLOBAL, eu].map(|group| revision(&net, "v1", group));
        restart_without(&mut net, name, groups[lost]);
        net.run(seconds(15));
        assert_ne!(
            net.node(name),
            before,
            "{name} has forgotten its vote in {}",
            groups[lost]
        );
        assert_three_voters_have_copies(&mut net, &groups);
        assert_eq!(
            [GLOBAL, eu].map(|group| revision(&net, name, group)),
            revisions
        );
    }
}

#[test]
fn two_voters_that_lost_different_copies_get_both_back() {
    let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
    let revisions = [GLOBAL, eu].map(|group| revision(&net, "v1", group));
    restart_without(&mut net, "v2", GLOBAL);
    restart_without(&mut net, "v3", eu);
    net.run(seconds(60));
    assert_three_voters_have_copies(&mut net, &[GroupId::CONTROL, GLOBAL, eu]);
    assert_eq!(
        [GLOBAL, eu].map(|group| revision(&net, "v2", group)),
        revisions
    );
}

#[test]
fn a_voter_without_its_copy_does_not_elect_a_leader_that_lacks_a_record() {
    for is_global in [true, false] {
        let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
        let (group, intact) = if is_global {
            (GLOBAL, eu)
        } else {
            (eu, GLOBAL)
        };
        // Only v1 and v2 have the record.
        net.isolate("v3", true);
        assert!(put(&mut net, "v1", group));
        let written = revision(&net, "v1", group);
        let before = net.node("v2");
        net.kill("v1");
        restart_without(&mut net, "v2", group);
        net.isolate("v3", false);
        net.run(seconds(40));
        assert!(!put(&mut net, "v3", group), "v2 must not vote");
        assert!(
            put(&mut net, "v3", intact),
            "v2 still votes with its other logs"
        );
        assert_eq!(net.node("v2"), before);
        assert!(storage_problem(&net, "v2").is_some_and(|problem| problem.contains("no majority")));
        net.restart("v1");
        net.run(seconds(60));
        assert_three_voters_have_copies(&mut net, &[GroupId::CONTROL, GLOBAL, eu]);
        assert_eq!(VOTERS.map(|name| revision(&net, name, group)), [written; 3]);
    }
}

#[test]
fn the_only_copy_of_a_region_is_kept_until_another_host_has_it() {
    for lost in [GroupId::CONTROL, GLOBAL] {
        let (mut net, eu) = cluster([NodeKind::Voter, NodeKind::Voter, NodeKind::RegionVoter], 1);
        let before = net.node("v3");
        restart_without(&mut net, "v3", lost);
        net.run(seconds(70));
        assert!(net.node("v3") == before && put(&mut net, "v1", eu));
        assert_eq!(
            net.machine("v1")
                .view()
                .expect("a member")
                .cluster_state
                .voters()
                .count(),
            3,
            "v2 is not demoted"
        );
        assert!(storage_problem(&net, "v3").is_some_and(|problem| problem.contains("region eu")));
        let written = revision(&net, "v3", eu);
        net.start("r1", NodeKind::RegionHost, &["v1"]);
        net.run(seconds(20));
        assert_three_voters_have_copies(&mut net, &[GroupId::CONTROL, GLOBAL]);
        assert_eq!(revision(&net, "r1", eu), written);
    }
}

#[test]
fn a_spare_host_replaces_a_voter_that_must_wait_for_its_new_copy() {
    let (mut net, eu) = cluster([NodeKind::Voter, NodeKind::Voter, NodeKind::RegionVoter], 1);
    net.start("v4", NodeKind::Voter, &["v1"]);
    net.run(seconds(2));
    restart_without(&mut net, "v3", GLOBAL);
    net.run(seconds(15));
    let health = net.survey("v1").remove(&GLOBAL).expect("it exists");
    assert!(
        health.is_voter(net.node("v4")) && health.tolerated_failures() == 1,
        "{health:?}"
    );
    assert!(put(&mut net, "v1", eu));
}

#[test]
fn a_sole_voter_continues_when_its_files_return() {
    for lost in [
        &[GroupId::CONTROL][..],
        &[GLOBAL],
        &[GroupId::CONTROL, GLOBAL],
    ] {
        let mut net = Network::new();
        net.has_region = true;
        net.bootstrap("v1", NodeKind::Voter);
        net.run(seconds(1));
        assert!(put(&mut net, "v1", GLOBAL));
        let written = revision(&net, "v1", GLOBAL);
        net.kill("v1");
        let mut disk = net.disk("v1");
        let logs: Vec<_> = lost
            .iter()
            .map(|group| (*group, disk.take_log(*group).expect("it had a log")))
            .collect();
        net.replace_disk("v1", disk);
        net.restart("v1");
        net.run(seconds(60));
        assert!(
            storage_problem(&net, "v1").is_some_and(|problem| problem.contains("restore")),
            "{lost:?}"
        );
        net.kill("v1");
        let mut disk = net.disk("v1");
        disk.add_logs(logs);
        net.replace_disk("v1", disk);
        net.restart("v1");
        net.run(seconds(2));
        assert_eq!(
            (net.phase("v1"), revision(&net, "v1", GLOBAL)),
            (Some(Phase::Member), written),
            "{lost:?}"
        );
    }
}

#[test]
fn a_log_that_cannot_be_read_is_not_replaced() {
    let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
    let before = net.node("v3");
    net.kill("v3");
    let mut disk = net.disk("v3");
    let logs = [GLOBAL, eu].map(|group| (group, disk.take_log(group).expect("it had a log")));
    net.replace_disk("v3", disk);
    net.restart("v3");
    net.call("v3", |machine| {
        machine.set_group_logs_unreadable("input/output error".into())
    });
    net.run(seconds(60));
    net.kill("v3");
    let mut disk = net.disk("v3");
    disk.add_logs(logs);
    net.replace_disk("v3", disk);
    net.restart("v3");
    net.run(seconds(3));
    assert_eq!(net.node("v3"), before);
    assert_three_voters_have_copies(&mut net, &[GroupId::CONTROL, GLOBAL, eu]);
}

#[test]
fn a_recovery_continues_global_if_only_the_control_plane_has_a_majority() {
    let mut net = Network::new();
    net.has_region = true;
    net.settings.control.recovery_key = Some(hivemind_core::keys::Keys::public(
        &crate::network::keys_of("key"),
    ));
    net.bootstrap("v1", NodeKind::Voter);
    for name in ["v2", "v3"] {
        net.run(seconds(2));
        net.start(name, NodeKind::Voter, &["v1"]);
    }
    net.run(seconds(5));
    assert!(put(&mut net, "v1", GLOBAL));
    net.kill("v2");
    restart_without(&mut net, "v3", GLOBAL);
    net.run(seconds(30));
    assert!(!put(&mut net, "v1", GLOBAL));
    assert!(
        crate::recovery::recover(&mut net, "v3", Some("key")).is_err(),
        "it has no copy"
    );
    crate::recovery::recover(&mut net, "v1", Some("key")).unwrap();
    net.run(seconds(30));
    assert!(put(&mut net, "v3", GLOBAL));
}

#[test]
fn a_leader_without_its_copy_waits_for_a_failed_voter_that_global_needs() {
    for (damaged, failed) in [("v2", "v1"), ("v3", "v1"), ("v1", "v2"), ("v1", "v3")] {
        let (mut net, _) = cluster([NodeKind::RegionVoter; 3], 3);
        net.start("spare", NodeKind::Voter, &["v1"]);
        net.run(seconds(5));
        net.kill(failed);
        restart_without(&mut net, damaged, GLOBAL);
        net.run(seconds(15));
        net.restart(failed);
        net.run(seconds(60));
        assert!(
            put(&mut net, "spare", GLOBAL),
            "{damaged} lost its copy, and {failed} was away"
        );
    }
}
