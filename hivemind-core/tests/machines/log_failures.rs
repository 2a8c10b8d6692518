//! Regions continue without a restart when their logs work again.

use hivemind_core::ids::{GroupId, WriteId};
use hivemind_core::machine::MachineInput;
use hivemind_core::regions::GLOBAL;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;

use crate::damaged_copies::{VOTERS, assert_three_voters_have_copies, cluster, put};
use crate::network::{Network, NodeKind, seconds};

pub(crate) fn fail_logs(net: &mut Network, names: &[&str]) {
    names
        .iter()
        .for_each(|name| net.node_mut(name).disk.fails_group_writes = true);
}

fn report_logs(net: &mut Network, name: &str, after: WriteId) {
    let logs = Ok(net.disk(name).recover().raft_logs);
    net.handle(name, MachineInput::GroupLogsReopened { after, logs });
}

pub(crate) fn repair_logs(net: &mut Network, names: &[&str]) {
    for name in names {
        net.node_mut(name).disk.fails_group_writes = false;
        report_logs(net, name, WriteId(u64::MAX));
    }
    net.run(seconds(15));
}

#[test]
fn a_region_starts_although_the_first_write_of_each_founder_has_failed() {
    let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
    let ids = VOTERS.map(|name| net.node(name));
    let name = RegionName::new("eu").expect("a valid name");
    fail_logs(&mut net, &VOTERS);
    net.propose(
        "v1",
        2,
        ControlOperation::DeleteRegion { name: name.clone() },
    );
    net.run(seconds(2));
    net.propose(
        "v1",
        3,
        ControlOperation::CreateRegion {
            name: name.clone(),
            voters: 3,
        },
    );
    net.run(seconds(5));
    assert!(
        VOTERS
            .iter()
            .all(|name| net.machine(name).awaits_group_logs())
    );
    repair_logs(&mut net, &VOTERS);
    let (new, _) = net
        .machine("v1")
        .view()
        .expect("a member")
        .cluster_state
        .region(&name)
        .expect("it was created");
    assert!(put(&mut net, "v1", new));
    assert_eq!(VOTERS.map(|name| net.node(name)), ids);
    for name in VOTERS {
        assert_eq!(
            net.disk(name).take_log(eu).unwrap_or_default(),
            Default::default(),
            "the failed deletion is repeated"
        );
    }
}

#[test]
fn logs_that_were_read_before_the_last_write_are_ignored() {
    let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
    let id = net.node("v3");
    fail_logs(&mut net, &["v3"]);
    assert!(put(&mut net, "v1", GLOBAL) && put(&mut net, "v1", eu));
    report_logs(&mut net, "v3", WriteId(0));
    assert!(net.machine("v3").awaits_group_logs());
    repair_logs(&mut net, &["v3"]);
    assert_eq!(net.node("v3"), id);
    assert_three_voters_have_copies(&mut net, &[GLOBAL, eu]);
}

#[test]
fn a_voter_whose_log_turns_out_to_be_lost_returns_under_a_new_id() {
    for is_stopped_group in [true, false] {
        let (mut net, eu) = cluster([NodeKind::RegionVoter; 3], 3);
        let id = net.node("v3");
        fail_logs(&mut net, &["v3"]);
        assert!(put(&mut net, "v1", GLOBAL));
        net.node_mut("v3")
            .disk
            .take_log(if is_stopped_group { GLOBAL } else { eu });
        repair_logs(&mut net, &["v3"]);
        assert_ne!(net.node("v3"), id);
        assert_three_voters_have_copies(&mut net, &[GroupId::CONTROL, GLOBAL, eu]);
    }
}
