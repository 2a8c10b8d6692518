//! Disks lose the end of a Raft log. No acknowledged change disappears in silence.

use hivemind_core::ids::GroupId;
use hivemind_core::machine::MachineInput;
use hivemind_core::regions::GLOBAL;
use hivemind_core::storage::RecoveredRaftLog;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{LogLoss, VoterChange, lose_entries_above};

use crate::damaged_copies::{
    VOTERS, assert_three_voters_have_copies, cluster, put, revision, storage_problem,
};
use crate::network::{Network, NodeKind, seconds};

fn log(net: &Network, name: &str, group: GroupId) -> RecoveredRaftLog {
    net.disk(name).take_log(group).expect("it has a log")
}

fn last_index(net: &Network, name: &str, group: GroupId) -> u64 {
    let log = log(net, name, group);
    log.entries
        .last()
        .map_or(log.snapshot.expect("it has a state").index, |entry| {
            entry.index
        })
}

fn has_evidence(net: &Network, name: &str, group: GroupId) -> bool {
    LogLoss::of_log(&log(net, name, group)).is_some()
}

fn restart_with(net: &mut Network, name: &str, group: GroupId, log: RecoveredRaftLog) {
    net.kill(name);
    let mut disk = net.disk(name);
    disk.add_logs([(group, log)]);
    net.replace_disk(name, disk);
    net.restart(name);
}

fn lose_above(net: &mut Network, name: &str, group: GroupId, index: u64) {
    let mut log = log(net, name, group);
    lose_entries_above(&mut log, index);
    assert!(LogLoss::of_log(&log).is_some());
    restart_with(net, name, group, log);
}

fn sole_voter() -> Network {
    let mut net = Network::new();
    net.has_region = true;
    net.bootstrap("v1", NodeKind::RegionVoter);
    net.run(seconds(2));
    assert!(put(&mut net, "v1", GLOBAL));
    net
}

/// Returns whether the control plane has committed it.
fn create_region(net: &mut Network, request: u64) -> bool {
    let name = RegionName::new(&format!("r{request}")).expect("a valid name");
    net.propose(
        "v1",
        request,
        ControlOperation::CreateRegion {
            name: name.clone(),
            voters: 1,
        },
    );
    net.run(seconds(1));
    net.machine("v1")
        .view()
        .expect("a member")
        .cluster_state
        .region(&name)
        .is_some()
}

#[test]
fn a_voter_gets_all_lost_entries_back_under_its_id() {
    let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
    let groups = [GroupId::CONTROL, GLOBAL, eu];
    // The snapshots of v1 still name it as the only voter.
    for name in ["v3", "v1"] {
        let id = net.node(name);
        let revisions = [GLOBAL, eu].map(|group| revision(&net, "v2", group));
        groups
            .iter()
            .for_each(|group| lose_above(&mut net, name, *group, 0));
        net.run(seconds(8));
        assert_eq!(net.node(name), id);
        assert_eq!(
            [GLOBAL, eu].map(|group| revision(&net, name, group)),
            revisions
        );
        assert_eq!(
            groups.map(|group| has_evidence(&net, name, group)),
            [false; 3]
        );
        assert_three_voters_have_copies(&mut net, &groups);
    }
}

#[test]
fn a_voter_with_lost_entries_elects_only_a_leader_that_has_them() {
    let (mut net, _) = cluster([NodeKind::RegionVoter; 3], 3);
    let before = last_index(&net, "v3", GLOBAL);
    net.isolate("v3", true);
    assert!(put(&mut net, "v1", GLOBAL));
    let written = revision(&net, "v1", GLOBAL);
    net.kill("v1");
    lose_above(&mut net, "v2", GLOBAL, before);
    net.isolate("v3", false);
    for _restart in 0..2 {
        net.run(seconds(4));
        assert!(!put(&mut net, "v3", GLOBAL));
        assert!(storage_problem(&net, "v2").is_some());
        net.kill("v2");
        net.restart("v2");
    }
    net.kill("v3");
    net.restart("v1");
    net.run(seconds(8));
    assert_eq!(revision(&net, "v2", GLOBAL), written);
    assert!(put(&mut net, "v2", GLOBAL));
}

#[test]
fn lost_entries_that_were_never_committed_block_no_election() {
    let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
    for voters in [3, 2] {
        if voters == 2 {
            net.kill("v3");
            net.restart_as("v3", NodeKind::Voter);
            net.run(seconds(8));
        }
        assert_eq!(net.survey("v1")[&eu].hosts().len(), voters);
        let mut log = log(&net, "v1", eu);
        let mut extra = log.entries.last().unwrap().clone();
        let kept = extra.index;
        extra.index += 50;
        log.entries.push(extra);
        lose_entries_above(&mut log, kept);
        restart_with(&mut net, "v1", eu, log);
        net.run(seconds(8));
        assert!(put(&mut net, "v1", eu));
        assert!(!has_evidence(&net, "v1", eu));
    }
}

#[test]
fn a_voter_that_does_not_know_what_it_has_lost_gets_a_new_id() {
    for group in [GroupId::CONTROL, GLOBAL] {
        let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
        let id = net.node("v3");
        let hard_state = LogLoss {
            end: None,
            voter_change: VoterChange::Unknown,
        }
        .hard_state_after(&Default::default(), 0);
        let rest = RecoveredRaftLog {
            hard_state: Some(hard_state),
            entries: Vec::new(),
            ..log(&net, "v3", group)
        };
        restart_with(&mut net, "v3", group, rest);
        net.run(seconds(15));
        assert_ne!(net.node("v3"), id);
        assert_three_voters_have_copies(&mut net, &[GroupId::CONTROL, GLOBAL, eu]);
    }
}

#[test]
fn a_sole_voter_continues_a_region_and_uses_no_lost_revision_again() {
    let mut net = sole_voter();
    let before = last_index(&net, "v1", GLOBAL);
    assert!(put(&mut net, "v1", GLOBAL) && put(&mut net, "v1", GLOBAL));
    let lost = revision(&net, "v1", GLOBAL);
    lose_above(&mut net, "v1", GLOBAL, before);
    net.run(seconds(1));
    assert!(put(&mut net, "v1", GLOBAL));
    let continued = revision(&net, "v1", GLOBAL);
    assert!(continued > lost);
    net.kill("v1");
    net.restart("v1");
    net.run(seconds(1));
    assert_eq!(revision(&net, "v1", GLOBAL), continued);
}

#[test]
fn a_sole_voter_recovers_the_control_plane_by_itself_only_without_other_members() {
    for has_member in [false, true] {
        let mut net = sole_voter();
        if has_member {
            net.start("h1", NodeKind::Host, &["v1"]);
            net.run(seconds(2));
        }
        let before = last_index(&net, "v1", GroupId::CONTROL);
        assert!(create_region(&mut net, 1));
        lose_above(&mut net, "v1", GroupId::CONTROL, before);
        net.run(seconds(10));
        assert!(put(&mut net, "v1", GLOBAL));
        assert_eq!(create_region(&mut net, 2), !has_member);
        assert_eq!(storage_problem(&net, "v1").is_some(), has_member);
        assert_eq!(net.plan_recovery("v1", 1, 1).is_ok(), has_member);
    }
}

#[test]
fn a_voter_sets_its_copy_aside_if_the_others_have_forgotten_what_it_has_committed() {
    for later_writes in [1, 8] {
        let (mut net, _) = cluster([NodeKind::RegionVoter; 3], 3);
        let old_logs = ["v1", "v2"].map(|name| (name, log(&net, name, GLOBAL)));
        assert!((0..6).all(|_| put(&mut net, "v3", GLOBAL)));
        net.run(seconds(2));
        VOTERS.iter().for_each(|name| net.kill(name));
        net.run(seconds(1));
        for (name, log) in old_logs {
            restart_with(&mut net, name, GLOBAL, log);
        }
        net.run(seconds(3));
        assert!((0..later_writes).all(|_| put(&mut net, "v1", GLOBAL)));
        net.restart("v3");
        net.run(seconds(15));
        assert_eq!(
            VOTERS.map(|name| revision(&net, name, GLOBAL)),
            [revision(&net, "v1", GLOBAL); 3]
        );
        let is_copy =
            |group: &GroupId| group.slot_number().is_some() && *group != GroupId::REGION_LABELS;
        assert!(net.disk("v3").recover().raft_logs.keys().any(is_copy));
    }
}

#[test]
fn a_running_voter_replaces_a_damaged_log_with_a_snapshot() {
    let mut net = sole_voter();
    let groups = [GroupId::CONTROL, GLOBAL];
    net.handle(
        "v1",
        MachineInput::LogsChecked {
            damaged: groups.into(),
            requests: 0,
        },
    );
    net.run(seconds(2));
    assert_eq!(
        groups.map(|group| log(&net, "v1", group).entries.len()),
        [0, 0]
    );
    assert!(storage_problem(&net, "v1").is_some());
    net.handle(
        "v1",
        MachineInput::LogsChecked {
            damaged: [].into(),
            requests: 0,
        },
    );
    net.run(seconds(2));
    assert_eq!(storage_problem(&net, "v1"), None);
}
