//! Replicas of regions: a recovery of the cluster or of a region deletes none, and deleted records
//! do not return.

use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{
    ClusterBootstrap, CopyInfo, HostCopies, InputAnswer, MachineInput, RecoveryError,
    RegionRecoveryError, region_outlooks,
};
use hivemind_core::regions::{GLOBAL, RegionState};
use hivemind_core::storage::Write;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::recovery::SignedRecovery;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{
    BackupMessage, BackupStep, BackupTransfer, RegionBackup, SavedRegion, unconfirmed_backup,
};

use crate::backup::{backup, restore, restore_decoded};
use crate::content::{Content, KeySet, for_each_content};
use crate::gate::pass_gate;
use crate::log_failures::{fail_logs, repair_logs};
use crate::network::{Network, NodeKind, SYNC, keys_of, seconds};
use crate::recovery::{follow, recover};
use crate::regions::{
    HOSTS, cluster_of, commit, eu, keys, kill, propose, put, put_into, region, voters,
};

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];

fn all_copies(net: &Network) -> Vec<HostCopies> {
    net.nodes
        .values()
        .filter_map(|node| Some(node.machine.as_ref()?.region_copies()))
        .collect()
}

/// The replicas of `eu` that a host has set aside.
fn set_aside(net: &Network, name: &str) -> Vec<CopyInfo> {
    net.machine(name)
        .region_copies()
        .of_region(&eu())
        .filter(|copy| !copy.is_in_use)
        .cloned()
        .collect()
}

/// The running hosts that have set a replica of `eu` aside.
pub(crate) fn hosts_with_set_aside(net: &Network) -> Vec<String> {
    all_copies(net)
        .iter()
        .map(|host| host.host.to_string())
        .filter(|name| !set_aside(net, name).is_empty())
        .collect()
}

pub(crate) fn plan(
    net: &mut Network,
    at: &str,
    name: &RegionName,
    copy: Option<&str>,
) -> Result<ControlOperation, RegionRecoveryError> {
    let others: Vec<HostCopies> = all_copies(net)
        .into_iter()
        .filter(|host| host.host.as_str() != at)
        .collect();
    match net.answer_to(
        at,
        MachineInput::PlanRegionRecovery {
            name: name.clone(),
            selected: copy.map(String::from),
            others,
        },
    ) {
        Some(InputAnswer::RegionRecoveryPlan(plan)) => plan,
        other => panic!("not a plan: {other:?}"),
    }
}

pub(crate) fn recover_region(net: &mut Network, at: &str, copy: Option<&str>) {
    let command = plan(net, at, &eu(), copy).expect("the region can be recovered here");
    commit(net, at, command);
}

fn revision(net: &Network, at: &str) -> u64 {
    let (group, _) = region(net, at).expect("it exists");
    match net.content {
        Content::Records => {
            net.machine(at)
                .group_data::<RegionState>(group)
                .expect("a voter")
                .revision()
                .0
        }
        Content::StateMachine => {
            net.machine(at)
                .group_data::<KeySet>(group)
                .expect("a voter")
                .revision
        }
    }
}

pub(crate) fn lose(net: &mut Network, names: &[&str]) {
    kill(net, names);
    names.iter().for_each(|name| net.lose_disk(name));
}

fn names_a_copy(net: &Network, name: &str) -> bool {
    net.machine(name)
        .status()
        .problems
        .iter()
        .any(|problem| problem.finding.message.contains("`hivemind region copies`"))
}

for_each_content!(
    a_region_that_is_newer_than_the_backup_continues,
    a_region_continues_with_voters_that_the_backup_does_not_know,
    a_recovered_region_continues_if_the_cluster_forgets_its_recovery,
    the_former_copies_continue_a_region_whose_recovered_voter_is_lost,
    a_replaced_voter_deletes_its_copy_only_if_the_region_runs,
    a_region_continues_with_the_newest_copy_unless_the_operator_selects_another,
    a_region_whose_voters_do_not_answer_although_they_run_is_not_recovered,
    deleting_a_region_deletes_its_copies_on_hosts_that_return_much_later,
    a_restore_goes_back_to_the_records_of_a_running_region_on_request,
    the_last_host_saves_a_region_that_then_continues_elsewhere,
);

fn a_region_that_is_newer_than_the_backup_continues(content: Content) {
    for restarts in [false, true] {
        let mut net = cluster_of(content.network(), &HOSTS[..3]);
        let backup = backup(&net, "v1");
        commit(&mut net, "v1", content.creation(3));
        assert!(put(&mut net, "v1", "a"));
        let group = region(&net, "v1").unwrap().0;
        let before = revision(&net, "r1");
        kill(&mut net, &VOTERS);
        let outlooks = region_outlooks(
            backup.clone().decode().unwrap().cluster_state(),
            &all_copies(&net),
        );
        assert!(
            matches!(&outlooks[..], [outlook] if outlook.continues_on.len() == 3),
            "{outlooks:?}"
        );
        if restarts {
            kill(&mut net, &HOSTS[..3]);
            for name in &HOSTS[..3] {
                let mut disk = net.disk(name);
                disk.lose_cache();
                net.replace_disk(name, disk);
                net.restart(name);
            }
        }
        restore(&mut net, "v4", backup, 1, Some("recovery"));
        net.run(seconds(30));
        assert_eq!(keys(&mut net, "v4").unwrap(), ["a"]);
        assert_eq!(
            (region(&net, "v4").unwrap().0, revision(&net, "r1")),
            (group, before),
            "it is the same Raft group"
        );
        assert!(hosts_with_set_aside(&net).is_empty());
    }
}

fn a_region_continues_with_voters_that_the_backup_does_not_know(content: Content) {
    for restarts in [false, true] {
        let mut net = content.cluster(&HOSTS);
        assert!(put(&mut net, "v1", "old"));
        let backup = backup(&net, "v1");
        for name in &HOSTS[..2] {
            net.kill(name);
            net.run(seconds(40));
        }
        assert!(put(&mut net, "v1", "new"));
        kill(&mut net, &["v1", "v2", "v3", "r3"]);
        if restarts {
            ["r4", "r5"].iter().for_each(|name| net.restart(name));
        }
        restore(&mut net, "v4", backup, 1, Some("recovery"));
        net.run(seconds(30));
        assert_eq!(keys(&mut net, "v4").unwrap(), ["new", "old"]);
        assert!(
            hosts_with_set_aside(&net).is_empty(),
            "the region has all records of the backup"
        );
    }
}

fn a_recovered_region_continues_if_the_cluster_forgets_its_recovery(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    assert!(put(&mut net, "v1", "old"));
    kill(&mut net, &["r2", "r3", "v3"]);
    net.run(seconds(20));
    recover_region(&mut net, "r1", None);
    assert!(put(&mut net, "v1", "new"));
    kill(&mut net, &["v1", "v2"]);
    net.run(seconds(20));
    net.restart("v3");
    net.run(seconds(20));
    assert_eq!(
        plan(&mut net, "r1", &eu(), None),
        Err(RegionRecoveryError::NoQuorum)
    );
    recover(&mut net, "v3", Some("recovery")).unwrap();
    net.run(seconds(40));
    assert_eq!(keys(&mut net, "v3").unwrap(), ["new", "old"]);
}

fn the_former_copies_continue_a_region_whose_recovered_voter_is_lost(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    assert!(put(&mut net, "v1", "old"));
    kill(&mut net, &["r2", "r3"]);
    net.run(seconds(20));
    recover_region(&mut net, "r1", None);
    assert!(put(&mut net, "v1", "lost"));
    let highest = revision(&net, "r1");
    lose(&mut net, &["r1"]);
    net.run(seconds(20));
    for _ in 0..2 {
        ["r2", "r3"].iter().for_each(|name| net.restart(name));
        net.run(seconds(40));
        assert_eq!(hosts_with_set_aside(&net), ["r2", "r3"]);
        assert!(names_a_copy(&net, "r2"));
        assert_eq!(keys(&mut net, "v1"), None, "no copy continues by itself");
    }
    assert!(matches!(
        plan(&mut net, "v1", &eu(), None),
        Err(RegionRecoveryError::NewerCopy { own: None, .. })
    ));
    recover_region(&mut net, "r2", None);
    assert_eq!(keys(&mut net, "v1").unwrap(), ["old"]);
    assert!(revision(&net, "r2") > highest);

    let id = set_aside(&net, "r3")[0].id();
    assert!(matches!(
        plan(&mut net, "r3", &eu(), Some(&id)),
        Err(RegionRecoveryError::Works { .. })
    ));
    let in_use = net
        .machine("r3")
        .region_copies()
        .of_region(&eu())
        .find(|copy| copy.is_in_use)
        .unwrap()
        .id();
    assert_eq!(
        net.answer_to("r3", MachineInput::DeleteRegionCopy { id: in_use }),
        Some(InputAnswer::RegionCopyDeleted(false))
    );
    assert_eq!(
        net.answer_to("r3", MachineInput::DeleteRegionCopy { id }),
        Some(InputAnswer::RegionCopyDeleted(true))
    );
    net.run(seconds(1));
    net.restart("r3");
    net.run(seconds(20));
    assert!(hosts_with_set_aside(&net).is_empty() && !names_a_copy(&net, "r3"));
}

fn a_replaced_voter_deletes_its_copy_only_if_the_region_runs(content: Content) {
    for is_lost in [false, true] {
        let mut net = content.cluster(&HOSTS[..4]);
        assert!(put(&mut net, "v1", "a"));
        net.kill("r1");
        net.run(seconds(60));
        assert!(!voters(&net, "v1").contains("r1"));
        if is_lost {
            lose(&mut net, &HOSTS[1..4]);
            net.run(seconds(20));
        }
        net.restart("r1");
        net.run(seconds(30));
        assert_eq!(set_aside(&net, "r1").len(), usize::from(is_lost));
        if is_lost {
            recover_region(&mut net, "r1", None);
        }
        assert_eq!(keys(&mut net, "v1").unwrap(), ["a"]);
        net.restart("r1");
        net.run(seconds(5));
        assert!(hosts_with_set_aside(&net).is_empty());
    }
}

fn a_region_continues_with_the_newest_copy_unless_the_operator_selects_another(content: Content) {
    let mut net = content.cluster(&HOSTS[..4]);
    assert!(put(&mut net, "v1", "old"));
    net.kill("r1");
    net.run(seconds(60));
    assert!(put(&mut net, "v1", "unwanted"));
    lose(&mut net, &["r2", "r3"]);
    net.run(seconds(20));
    net.restart("r1");
    net.run(seconds(20));
    let Err(RegionRecoveryError::NewerCopy {
        host,
        own: Some(id),
        ..
    }) = plan(&mut net, "r1", &eu(), None)
    else {
        panic!("it is not refused")
    };
    assert_eq!(host.as_str(), "r4");
    assert!(matches!(
        plan(&mut net, "r1", &eu(), Some("1-2-3")),
        Err(RegionRecoveryError::NoSuchCopy(_))
    ));
    recover_region(&mut net, "r1", Some(&id));
    assert_eq!(keys(&mut net, "v1").unwrap(), ["old"]);
    net.run(seconds(20));
    assert_eq!(hosts_with_set_aside(&net), ["r4"]);
}

fn a_region_whose_voters_do_not_answer_although_they_run_is_not_recovered(content: Content) {
    let mut net = content.cluster(&HOSTS[..4]);
    let input = MachineInput::PlanRegionRecovery {
        name: eu(),
        selected: Some("1-2-3".into()),
        others: Vec::new(),
    };
    let Some(InputAnswer::RegionRecoveryPlan(refused)) = net.answer_to("r4", input) else {
        panic!("r4 does not run")
    };
    assert!(
        matches!(
            refused,
            Err(RegionRecoveryError::UnknownCopy { own: None, .. })
        ),
        "{refused:?}"
    );
}

#[test]
fn a_voter_in_another_neighborhood_is_lost_only_when_it_has_failed() {
    let mut net = Content::Records.network();
    net.settings.control.neighborhoods.max_members = 4;
    net.settings.control.neighborhoods.min_members = 1;
    let mut net = cluster_of(net, &HOSTS);
    commit(&mut net, "v1", Content::Records.creation(5));
    net.run(seconds(10));
    assert!(put(&mut net, "v1", "a"));
    // Not all five can be neighbors of v1.
    for silent in HOSTS {
        let mut others = all_copies(&net);
        others.retain(|host| host.host.as_str() != silent);
        for host in &mut others {
            host.copies.clear();
        }
        let input = MachineInput::PlanRegionRecovery {
            name: eu(),
            selected: None,
            others,
        };
        let Some(InputAnswer::RegionRecoveryPlan(refused)) = net.answer_to("v1", input) else {
            panic!("v1 does not run")
        };
        assert!(
            matches!(refused, Err(RegionRecoveryError::UnknownCopy { .. })),
            "{silent}: {refused:?}"
        );
    }
    kill(&mut net, &HOSTS[1..]);
    net.run(seconds(90));
    recover_region(&mut net, "r1", None);
    assert_eq!(keys(&mut net, "v1").unwrap(), ["a"]);
}

fn deleting_a_region_deletes_its_copies_on_hosts_that_return_much_later(content: Content) {
    let mut net = content.cluster(&HOSTS[..4]);
    assert!(put(&mut net, "v1", "secret"));
    kill(&mut net, &["r2", "r3"]);
    net.run(seconds(20));
    recover_region(&mut net, "r1", None);
    net.restart("r2");
    net.run(seconds(30));
    assert_eq!(hosts_with_set_aside(&net), ["r2"]);
    kill(&mut net, &["r1", "r2", "r4"]);
    commit(
        &mut net,
        "v1",
        ControlOperation::DeleteRegion { name: eu() },
    );
    // Not even a restore makes the cluster take over the former voters, which are a majority.
    let backup = backup(&net, "v1");
    kill(&mut net, &VOTERS);
    restore(&mut net, "v4", backup, 1, Some("recovery"));
    for name in &HOSTS[..4] {
        net.restart(name);
        net.set_seeds(name, vec![net.nodes["v4"].address]);
    }
    net.run(seconds(60));
    assert_eq!(region(&net, "v4"), None);
    for name in &HOSTS[..4] {
        net.restart(name);
        assert_eq!(
            net.machine(name).region_copies().of_region(&eu()).count(),
            0,
            "{name}"
        );
    }
}

fn a_restore_goes_back_to_the_records_of_a_running_region_on_request(content: Content) {
    let mut net = cluster_of(content.network(), &HOSTS[..3]);
    commit(&mut net, "v1", content.creation(3));
    assert!(put(&mut net, "v1", "old"));
    let mut saved = backup(&net, "v1");
    let group = region(&net, "v1").unwrap().0;
    saved
        .add_region(
            group,
            net.machine("r1").region_backup(group).encode().snapshots[&group].clone(),
        )
        .unwrap();
    assert!(put(&mut net, "v1", "new"));
    let highest = revision(&net, "r1");
    kill(&mut net, &VOTERS);
    let mut decoded = saved.decode().unwrap();
    decoded.go_back(&eu());
    restore_decoded(&mut net, "v4", decoded, (0, 1), Some("recovery"));
    net.run(seconds(60));
    assert_eq!(keys(&mut net, "v4").unwrap(), ["old"]);
    assert!(revision(&net, "r1") > highest);
    assert_eq!(hosts_with_set_aside(&net), HOSTS[..3]);
}

#[test]
fn without_the_feature_an_unknown_region_is_kept_but_not_taken_over() {
    let mut net = Network::new();
    net.settings.features.clear();
    let mut net = cluster_of(net, &HOSTS[..3]);
    let backup = backup(&net, "v1");
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    assert!(put(&mut net, "v1", "a"));
    kill(&mut net, &VOTERS);
    restore(&mut net, "v4", backup, 1, Some("recovery"));
    net.run(seconds(20));
    net.restart("r1");
    net.run(seconds(30));
    assert_eq!(region(&net, "v4"), None);
    assert_eq!(hosts_with_set_aside(&net), HOSTS[..3]);
    let command = plan(&mut net, "r1", &eu(), None).unwrap();
    assert!(matches!(
        propose(&mut net, "r1", command),
        Outcome::Refused(Refusal::FeatureDisabled { .. })
    ));
}

#[test]
fn a_former_voter_can_restore_the_cluster_if_the_recovered_voter_is_lost() {
    let mut net = Network::new();
    net.settings.control.recovery_key = Some(keys_of("recovery").public());
    net.has_region = true;
    net.bootstrap("v1", NodeKind::Voter);
    for name in ["v2", "v3"] {
        net.run(seconds(2));
        net.start(name, NodeKind::Voter, &["v1"]);
    }
    net.run(seconds(5));
    net.kill("v1");
    assert!(put_into(&mut net, "v2", GLOBAL, "later"));
    kill(&mut net, &["v2", "v3"]);
    net.restart("v1");
    net.run(seconds(20));
    recover(&mut net, "v1", Some("recovery")).unwrap();
    net.restart("v2");
    net.run(seconds(60));
    net.restart("v2");
    let copies = net.machine("v2").region_copies().copies;
    let copy = copies
        .iter()
        .find(|copy| copy.group == GLOBAL && !copy.is_in_use)
        .expect("it has records that the recovery lacks");
    let backup = net
        .machine("v2")
        .backup_of_copy(&copy.id())
        .unwrap()
        .1
        .encode();
    assert!(
        backup.snapshots[&GLOBAL]
            .windows(5)
            .any(|bytes| bytes == b"later")
    );
    assert!(backup.snapshots.contains_key(&GroupId::CONTROL) && backup.decode().is_ok());
}

#[test]
fn a_region_that_was_deleted_before_the_feature_does_not_return_by_itself() {
    for is_enabled_first in [false, true] {
        let mut net = Network::new();
        net.settings.features.clear();
        let mut net = cluster_of(net, &HOSTS[..1]);
        commit(
            &mut net,
            "v1",
            ControlOperation::CreateRegion {
                name: eu(),
                voters: 1,
            },
        );
        assert!(put(&mut net, "v1", "secret"));
        net.kill("r1");
        commit(
            &mut net,
            "v1",
            ControlOperation::DeleteRegion { name: eu() },
        );
        if is_enabled_first {
            pass_gate(&mut net, "v1");
        }
        let backup = backup(&net, "v1");
        kill(&mut net, &VOTERS);
        restore(&mut net, "v4", backup, 1, Some("recovery"));
        net.restart("r1");
        net.set_seeds("r1", vec![net.nodes["v4"].address]);
        net.run(seconds(30));
        if !is_enabled_first {
            pass_gate(&mut net, "v4");
        }
        net.run(seconds(30));
        assert_eq!(region(&net, "v4"), None);
        assert_eq!(hosts_with_set_aside(&net), ["r1"]);
        recover_region(&mut net, "r1", None);
        assert_eq!(
            keys(&mut net, "v4").unwrap(),
            ["secret"],
            "an operator can still continue it"
        );
    }
}

#[test]
fn a_voter_without_a_copy_of_global_continues_it_empty_and_other_copies_are_kept() {
    let mut net = Network::new();
    net.settings.control.recovery_key = Some(keys_of("recovery").public());
    net.has_region = true;
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(2));
    net.start("v2", NodeKind::Voter, &["v1"]);
    net.run(seconds(10));
    assert!(put_into(&mut net, "v1", GLOBAL, "old"));
    let revision = |net: &Network, at| {
        net.machine(at)
            .group_data::<RegionState>(GLOBAL)
            .map(RegionState::revision)
    };
    let before = revision(&net, "v1");
    assert_eq!(
        revision(&net, "v2"),
        None,
        "a learner of the control plane has no copy"
    );
    net.kill("v1");
    net.run(seconds(20));
    let signed = recover(&mut net, "v2", Some("recovery")).unwrap();
    assert!(
        !signed.recovery.kept_until.contains_key(&GLOBAL),
        "the tool warns of that"
    );
    net.run(seconds(5));
    assert!(revision(&net, "v2") > before);
    assert!(put_into(&mut net, "v2", GLOBAL, "new"));
    net.restart("v1");
    net.run(seconds(60));
    assert!(names_a_copy(&net, "v1"));
}

/// Three voters with the region `global`.
fn cluster_with_global() -> Network {
    let mut net = Network::new();
    net.has_region = true;
    let mut net = cluster_of(net, &[]);
    net.run(seconds(5));
    net
}

fn revision_of_global(net: &Network, name: &str) -> u64 {
    net.machine(name)
        .group_data::<RegionState>(GLOBAL)
        .expect("a voter has a copy")
        .revision()
        .0
}

/// The revision of the newest replica of `global` that is set aside on the disk of a host.
fn kept_revision_of_global(net: &mut Network, name: &str) -> Option<u64> {
    net.restart(name);
    let copies = net.machine(name).region_copies().copies;
    copies
        .iter()
        .filter(|copy| copy.group == GLOBAL && !copy.is_replica)
        .filter_map(|copy| copy.revision)
        .max()
}

#[test]
fn a_log_that_a_crash_has_left_behind_does_not_hide_the_copy_of_global() {
    let mut net = cluster_with_global();
    VOTERS.iter().for_each(|name| net.isolate(name, true));
    net.run(seconds(10));
    let first = recover(&mut net, "v1", Some("recovery")).unwrap();

    // v3 crashes after it has written its new identity, and before it has dropped its logs.
    let former_logs = net.disk("v3").recover().raft_logs;
    follow(&mut net, "v3", &first).unwrap();
    let mut disk = net.disk("v3");
    disk.add_logs(former_logs);
    net.replace_disk("v3", disk);
    net.restart("v3");
    VOTERS.iter().for_each(|name| net.isolate(name, false));
    net.run(seconds(30));

    net.isolate("v1", true);
    net.run(seconds(10));
    assert!(put_into(&mut net, "v3", GLOBAL, "unknown-to-v1"));
    let acknowledged = revision_of_global(&net, "v3");
    let second = recover(&mut net, "v1", Some("recovery")).unwrap();
    follow(&mut net, "v3", &second).unwrap();
    assert_eq!(kept_revision_of_global(&mut net, "v3"), Some(acknowledged));
}

#[test]
fn a_voter_follows_a_recovery_only_when_it_can_set_global_aside() {
    let mut net = cluster_with_global();
    net.isolate("v1", true);
    net.run(seconds(10));
    assert!(put_into(&mut net, "v3", GLOBAL, "unknown-to-v1"));
    let acknowledged = revision_of_global(&net, "v3");
    fail_logs(&mut net, &["v3"]);
    assert!(!put_into(&mut net, "v3", GLOBAL, "unwritten"));
    let signed = recover(&mut net, "v1", Some("recovery")).unwrap();
    assert_eq!(
        follow(&mut net, "v3", &signed),
        Err(RecoveryError::GlobalHasStopped)
    );
    net.isolate("v1", false);
    net.run(seconds(30));

    repair_logs(&mut net, &["v3"]);
    net.run(seconds(30));
    assert_eq!(crate::recovery::generation(&net, "v3"), 2);
    assert_eq!(kept_revision_of_global(&mut net, "v3"), Some(acknowledged));
}

#[test]
fn a_member_would_leave_a_working_cluster_only_while_it_hears_a_leader() {
    let mut net = cluster_with_global();
    net.isolate("v1", true);
    net.run(seconds(10));
    let signed = recover(&mut net, "v1", None).unwrap();
    let would_leave = |net: &Network| {
        VOTERS.map(|name| {
            net.machine(name)
                .would_leave_working_cluster(&signed.recovery)
        })
    };
    assert_eq!(would_leave(&net), [false, true, true]);
    net.isolate("v2", true);
    net.run(seconds(10));
    assert_eq!(would_leave(&net), [false; 3]);
    net.restart("v3");
    net.run(seconds(1));
    assert_eq!(
        would_leave(&net),
        [false; 3],
        "a lost voter that returns can follow at once"
    );
}

#[test]
fn a_voter_that_joins_again_leaves_global_to_its_driver_only_if_it_cannot_set_it_aside() {
    for has_stopped in [false, true] {
        let mut net = cluster_with_global();
        net.start("v4", NodeKind::Voter, &["v1"]);
        net.run(seconds(10));
        let id = net.node("v3");
        if has_stopped {
            fail_logs(&mut net, &["v3"]);
        }
        assert!(put_into(&mut net, "v1", GLOBAL, "precious"));
        net.isolate("v3", true);
        net.run(seconds(90));
        net.isolate("v3", false);
        net.run(seconds(60));
        assert_ne!(net.node("v3"), id);
        assert_eq!(
            net.disk("v3").kept_for_operator.contains(&GLOBAL),
            has_stopped
        );
    }
}

#[test]
fn the_log_of_an_interrupted_bootstrap_does_not_hide_the_copy_of_global() {
    let mut net = Network::new();
    net.has_region = true;
    net.bootstrap("v1", NodeKind::Voter);
    net.run(SYNC);

    // The crash comes before the last write, which lists the logs in the identity.
    let mut disk = net.disk("v1");
    assert!(disk.recover().raft_logs.contains_key(&GLOBAL));
    let mut identity = disk.recover().identity.unwrap();
    let bootstrap = ClusterBootstrap {
        cluster: identity.cluster,
        tag: identity.epoch.tag,
        admissions: None,
    };
    identity.raft_groups.clear();
    disk.write(Write::Identity(identity));
    net.replace_disk("v1", disk);
    net.boot("v1", Some(bootstrap));
    net.run(seconds(2));

    assert!(put_into(&mut net, "v1", GLOBAL, "precious"));
    assert_eq!(
        net.machine("v1").region_copies().copies[0].revision,
        Some(revision_of_global(&net, "v1"))
    );
}

#[test]
fn a_voter_that_follows_another_recovery_during_its_own_keeps_its_copy_of_global() {
    for delay in (0..4).map(|writes| SYNC * writes) {
        let mut net = cluster_with_global();
        assert!(put_into(&mut net, "v1", GLOBAL, "precious"));
        let acknowledged = revision_of_global(&net, "v1");
        VOTERS.iter().for_each(|name| net.isolate(name, true));
        net.run(seconds(10));
        let later = recover(&mut net, "v2", Some("recovery")).unwrap();
        let own =
            SignedRecovery::sign(net.plan_recovery("v1", 0, 1).unwrap(), &keys_of("recovery"));
        net.handle(
            "v1",
            MachineInput::Recover {
                request: RequestId(1),
                recovery: Box::new(own),
            },
        );
        net.run(delay);
        follow(&mut net, "v1", &later).unwrap();
        assert!(
            kept_revision_of_global(&mut net, "v1") >= Some(acknowledged),
            "after {delay:?}"
        );
    }
}

fn plan_restore(
    net: &mut Network,
    at: &str,
    backup: &RegionBackup,
) -> Result<ControlOperation, RegionRecoveryError> {
    let others = all_copies(net)
        .into_iter()
        .filter(|host| host.host.as_str() != at)
        .collect();
    match net.answer_to(
        at,
        MachineInput::PlanRegionRestore {
            backup: Box::new(backup.clone()),
            others,
        },
    ) {
        Some(InputAnswer::RegionRecoveryPlan(plan)) => plan,
        other => panic!("not a plan: {other:?}"),
    }
}

fn the_last_host_saves_a_region_that_then_continues_elsewhere(content: Content) {
    let mut net = content.cluster(&HOSTS[..3]);
    assert!(put(&mut net, "v1", "saved"));
    let group = region(&net, "v1").expect("it exists").0;
    kill(&mut net, &HOSTS[..3]);
    net.restart("r3");
    net.run(seconds(5));
    let snapshot = unconfirmed_backup(net.machine("r3"), group)
        .expect("a copy")
        .encode()
        .snapshots[&group]
        .clone();
    let state = &net.machine("r3").view().expect("a member").cluster_state;
    let backup = RegionBackup {
        region: SavedRegion::new(state, group, false).expect("it exists"),
        snapshot,
    };
    net.kill("r3");
    net.start("r4", NodeKind::RegionHost, &VOTERS);
    net.run(seconds(20));

    let mut foreign = backup.clone();
    foreign.region.cluster.0 ^= 1;
    assert_eq!(
        plan_restore(&mut net, "r4", &foreign),
        Err(RegionRecoveryError::OtherCluster)
    );
    let operation = plan_restore(&mut net, "r4", &backup).expect("the region is lost");
    commit(&mut net, "r4", operation);
    assert_eq!(keys(&mut net, "r4").expect("it works"), ["saved"]);
    assert!(matches!(
        plan_restore(&mut net, "r4", &backup),
        Err(RegionRecoveryError::Works { .. })
    ));
    net.restart("r1");
    net.run(seconds(20));
    assert_eq!(hosts_with_set_aside(&net), ["r1"]);
}

#[test]
fn only_a_voter_of_the_cluster_can_ask_for_the_backup_of_a_region() {
    let mut net = cluster_of(Content::Records.network(), &HOSTS[..2]);
    for (sender, named, dropped) in [("v1", "v1", 0), ("r2", "r2", 1), ("r2", "v1", 1)] {
        let before = net.machine("r1").status().dropped_frames;
        let transfer = BackupTransfer {
            voter: net.node(named),
            host: net.node("r1"),
            number: 1,
        };
        net.handle(
            sender,
            MachineInput::SendBackup(BackupMessage {
                transfer,
                step: BackupStep::Wanted { offset: 0, max: 1 },
            }),
        );
        net.run(seconds(1));
        assert_eq!(
            net.machine("r1").status().dropped_frames - before,
            dropped,
            "{sender} as {named}"
        );
    }
}
