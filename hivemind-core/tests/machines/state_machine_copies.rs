//! The data of a state machine outlives hosts that cannot run it: daemons, and applications on
//! which it has stopped.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::GroupId;
use hivemind_core::machine::{
    Backup, CopyInfo, InputAnswer, MachineInput, RecoveryError, RegionRecoveryError,
};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;

use crate::backup::{backup, restore};
use crate::content::{Content, KeySet};
use crate::gate::pass_gate;
use crate::network::{Network, NodeKind, seconds};
use crate::recovery::{follow, recover};
use crate::region_copies::{hosts_with_set_aside, lose, plan, recover_region};
use crate::regions::{HOSTS, commit, eu, kill, region, voters};
use crate::state_machine_hosts::{PROGRAMS, has_problem, keys, older_programs, programs, put};

fn copies(net: &Network, at: &str) -> Vec<CopyInfo> {
    net.machine(at).region_copies().copies
}

/// Loses some hosts, and restores the backup of the first one on a daemon.
fn restore_on_daemon(net: &mut Network, lost: &[&str], daemon: &str) {
    let saved: Backup = backup(net, lost[0]);
    lose(net, lost);
    restore(net, daemon, saved, 1, Some("recovery"));
    net.run(seconds(3));
}

/// Restarts a host with another hard state in a log, and returns the former one.
fn swap_hard_state(
    net: &mut Network,
    name: &str,
    group: GroupId,
    hard_state: Option<Bytes>,
) -> Option<Bytes> {
    let mut disk = net.disk(name);
    let mut log = disk.take_log(group).expect("the log is still there");
    let former = std::mem::replace(&mut log.hard_state, hard_state);
    disk.add_logs([(group, log)]);
    net.replace_disk(name, disk);
    net.restart(name);
    net.run(seconds(5));
    former
}

/// Stops the state machine on a host. Returns the function that repairs it.
fn stop_on(net: &mut Network, name: &'static str) -> impl FnOnce(&mut Network) + use<> {
    let group = net.machine(name).current_group(KeySet::group());
    let intact = swap_hard_state(net, name, group, Some(Bytes::from_static(b"\xff")));
    assert!(net.machine(name).region_copies().stopped.contains(&group));
    move |net: &mut Network| _ = swap_hard_state(net, name, group, intact)
}

#[test]
fn a_daemon_holds_a_restored_state_through_restarts_and_further_restores() {
    let mut net = programs();
    restore_on_daemon(&mut net, &PROGRAMS, "d1");
    net.restart("d1");
    net.run(seconds(30));
    let id = copies(&net, "d1")[0].id();
    assert_eq!(
        net.answer_to("d1", MachineInput::DeleteRegionCopy { id }),
        Some(InputAnswer::RegionCopyDeleted(false))
    );
    assert!(
        voters(&net, "d1").is_empty()
            && has_problem(&net, "d1", "holds the data of the state machine eu")
    );

    restore_on_daemon(&mut net, &["d1"], "d2");
    net.start("r1", NodeKind::RegionHost, &["d2"]);
    net.run_checked(seconds(20), |net| {
        assert!(!voters(net, "d2").contains("d2"))
    });
    assert_eq!(keys(&mut net, "r1"), ["a"]);
    assert_eq!(copies(&net, "d2"), []);
}

#[test]
fn a_crash_of_either_host_does_not_end_the_handover() {
    for crashed in ["d1", "r1"] {
        for milliseconds in [30, 70] {
            let mut net = programs();
            assert!(put(&mut net, "p1", &format!("b {}", "x".repeat(600_000))));
            restore_on_daemon(&mut net, &PROGRAMS, "d1");
            net.latency = Duration::from_millis(10);
            net.start("r1", NodeKind::RegionHost, &["d1"]);
            let is_chosen = (0..2_000).any(|_| {
                net.run(Duration::from_millis(5));
                region(&net, "r1").is_some_and(|(_, region)| !region.voters.is_empty())
            });
            assert!(is_chosen);
            net.run(Duration::from_millis(milliseconds));
            net.restart(crashed);
            net.run(seconds(10));
            assert_eq!(
                keys(&mut net, "r1"),
                ["a", "b"],
                "{crashed} after {milliseconds} ms"
            );
        }
    }
}

#[test]
fn a_daemon_on_the_last_folder_passes_on_the_commands_in_its_log() {
    let mut net = Content::StateMachine.cluster(&HOSTS[..3]);
    assert!(put(&mut net, "r1", "only-in-the-log"));
    lose(&mut net, &["r2", "r3"]);
    net.daemons.insert("r1".into());
    net.restart("r1");
    net.run(seconds(20));

    let records = RegionName::new("us").unwrap();
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: records.clone(),
            voters: 1,
        },
    );
    let id = copies(&net, "r1")[0].id();
    assert_eq!(
        plan(&mut net, "r1", &records, Some(&id)),
        Err(RegionRecoveryError::OtherContent(id))
    );

    recover_region(&mut net, "r1", None);
    net.start("r4", NodeKind::RegionHost, &["v1"]);
    net.run(seconds(20));
    assert_eq!(keys(&mut net, "r4"), ["only-in-the-log"]);
    assert_eq!(copies(&net, "r1"), []);
}

#[test]
fn a_held_copy_waits_for_a_host_that_runs() {
    let mut net = Content::StateMachine.cluster(&HOSTS[..3]);
    assert!(put(&mut net, "r1", "a"));
    net.daemons.insert("r1".into());
    net.restart("r1");
    net.run(seconds(5));

    // The leader does not know of these failures yet.
    let recovery = ControlOperation::RecoverRegion {
        node: net.node("r1"),
        group: region(&net, "v1").unwrap().0,
    };
    net.kill("r2");
    net.kill("r3");
    commit(&mut net, "r1", recovery);
    net.start("r4", NodeKind::RegionHost, &["v1"]);
    net.run(seconds(20));
    assert_eq!(keys(&mut net, "r4"), ["a"]);
}

#[test]
fn a_backup_without_the_name_of_its_state_machine_reaches_the_program() {
    for is_created_first in [false, true] {
        let mut net = older_programs();
        restore_on_daemon(&mut net, &PROGRAMS, "d1");
        restore_on_daemon(&mut net, &["d1"], "d2");
        net.run(seconds(30));
        assert!(has_problem(&net, "d2", "cannot run it"));
        pass_gate(&mut net, "d2");
        if is_created_first {
            commit(&mut net, "d2", Content::StateMachine.creation(1));
        }
        net.start("r1", NodeKind::RegionHost, &["d2"]);
        net.run(seconds(20));
        assert_eq!(keys(&mut net, "r1"), ["a"]);
        assert_eq!(copies(&net, "d2"), []);
    }
}

#[test]
fn a_recovery_does_not_continue_with_a_copy_that_has_stopped() {
    let mut net = programs();
    let repair = stop_on(&mut net, "p3");
    assert!(put(&mut net, "p1", "b"));
    kill(&mut net, &["p1", "p2"]);
    net.run(seconds(20));
    recover(&mut net, "p3", Some("recovery")).unwrap();
    repair(&mut net);
    net.restart("p1");
    net.run(seconds(30));
    assert_eq!(keys(&mut net, "p3"), ["a", "b"]);
}

#[test]
fn without_the_feature_a_stopped_copy_neither_begins_nor_follows_a_recovery() {
    let mut net = older_programs();
    net.isolate("p1", true);
    net.run(seconds(5));
    assert!(put(&mut net, "p2", "b"));
    net.kill("p3");
    let repair = stop_on(&mut net, "p2");
    net.run(seconds(20));
    assert_eq!(
        recover(&mut net, "p2", Some("recovery")),
        Err(RecoveryError::StateMachineHasStopped)
    );
    let signed = recover(&mut net, "p1", Some("recovery")).unwrap();
    assert_eq!(
        follow(&mut net, "p2", &signed),
        Err(RecoveryError::StateMachineHasStopped)
    );

    repair(&mut net);
    net.isolate("p1", false);
    net.run(seconds(40));
    assert_eq!(keys(&mut net, "p2"), ["a"]);
    assert!(
        copies(&net, "p2")
            .iter()
            .any(|copy| !copy.is_in_use && copy.revision == Some(2))
    );
}

#[test]
fn without_the_feature_the_copies_outlive_a_recovery_on_a_daemon() {
    let mut net = older_programs();
    net.daemons.insert("p3".into());
    net.restart("p3");
    net.run(seconds(5));
    assert!(put(&mut net, "p1", "b"));
    kill(&mut net, &["p1", "p2"]);
    net.run(seconds(20));
    recover(&mut net, "p3", Some("recovery")).unwrap();
    net.restart("p1");
    net.run(seconds(40));
    assert_eq!(hosts_with_set_aside(&net), ["p1"]);
    assert_eq!(
        plan(&mut net, "p1", &eu(), None),
        Err(RegionRecoveryError::NotARegion)
    );

    pass_gate(&mut net, "p3");
    recover_region(&mut net, "p1", None);
    assert_eq!(keys(&mut net, "p1"), ["a", "b"]);
}
