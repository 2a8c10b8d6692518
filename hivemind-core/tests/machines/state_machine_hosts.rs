//! Which members hold the state machine of an application, and how one of version 0.1.2 becomes a
//! region.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::problem::{Finding, ProblemKind};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature;
use hivemind_core::wire::region::RegionName;

use crate::content::{Content, KeySet};
use crate::gate::{pass_gate, upgrade};
use crate::network::{Network, NodeKind, SYNC, keys_of, seconds};
use crate::recovery::recover;
use crate::regions::{cluster_of, commit, eu, propose, region, voters};

/// It may vote in the cluster, and installs the state machine without the role of its region.
const PROGRAM: NodeKind = NodeKind::VotingHost;
pub(crate) const PROGRAMS: [&str; 3] = ["p1", "p2", "p3"];

/// A cluster of three applications, with the key `a`.
fn programs_in(mut net: Network) -> Network {
    net.settings.control.recovery_key = Some(keys_of("recovery").public());
    net.bootstrap("p1", PROGRAM);
    assert!(put(&mut net, "p1", "a"));
    for name in ["p2", "p3"] {
        net.start(name, PROGRAM, &["p1"]);
        net.run(seconds(4));
    }
    net
}

pub(crate) fn programs() -> Network {
    programs_in(Content::StateMachine.network())
}

/// The same with version 0.1.2, whose state machine has no entry.
pub(crate) fn older_programs() -> Network {
    let mut net = Content::StateMachine.network();
    net.settings
        .features
        .retain(|name| name.as_str() != feature::V0_1_3);
    let net = programs_in(net);
    assert_eq!(region(&net, "p1"), None);
    net
}

pub(crate) fn put(net: &mut Network, at: &str, key: &str) -> bool {
    KeySet::put(net, at, KeySet::group(), key)
}

pub(crate) fn keys(net: &mut Network, at: &str) -> Vec<String> {
    KeySet::keys(net, at, KeySet::group(), true).expect("it answers")
}

#[track_caller]
fn assert_voters(net: &Network, expected: &[&str]) {
    assert_eq!(Vec::from_iter(voters(net, expected[0])), expected);
    assert!(region(net, expected[0]).expect("it exists").1.is_settled());
}

pub(crate) fn has_problem(net: &Network, at: &str, text: &str) -> bool {
    net.machine(at)
        .status()
        .problems
        .iter()
        .any(|problem| problem.finding.message.contains(text))
}

#[test]
fn the_state_machine_of_the_first_node_follows_the_voters_of_the_cluster() {
    let mut net = Content::StateMachine.network();
    net.settings.control.voters = Some(5);
    let mut net = programs_in(net);
    assert_voters(&net, &PROGRAMS);
    for name in ["p4", "p5"] {
        net.start(name, PROGRAM, &["p1"]);
    }
    net.run(seconds(10));
    assert_voters(&net, &["p1", "p2", "p3", "p4", "p5"]);
    assert_eq!(keys(&mut net, "p5"), ["a"]);
}

#[test]
fn only_a_program_takes_the_vote_of_a_dead_program() {
    let mut net = programs();
    net.daemons.insert("d1".into());
    net.start("d1", NodeKind::RegionVoter, &["p1"]);
    net.kill("p3");
    net.run(net.settings.control.replace_after + seconds(30));
    assert!(
        net.machine("p1")
            .view()
            .unwrap()
            .cluster_state
            .is_voter(net.node("d1"))
    );
    assert_voters(&net, &PROGRAMS);

    net.start("p4", PROGRAM, &["p1"]);
    net.run(seconds(15));
    assert_voters(&net, &["p1", "p2", "p4"]);
    assert!(
        net.machine("p4").view().unwrap().cluster_state.is_full(),
        "it checks the grants of all members"
    );
    net.kill("p1");
    net.run(seconds(5));
    assert_eq!(keys(&mut net, "p4"), ["a"]);
}

#[test]
fn a_plain_host_gets_no_state_machine_by_its_own_word() {
    let mut net = programs();
    net.start("h1", NodeKind::Host, &["p1"]);
    net.run(seconds(2));
    let node = net.node("h1");
    net.propose(
        "h1",
        1,
        ControlOperation::DeclareStateMachines {
            node,
            names: BTreeSet::from([eu()]),
        },
    );
    net.run_checked(seconds(3), |net| {
        assert!(
            !net.machine("p1")
                .view()
                .unwrap()
                .cluster_state
                .has_installed(node, &eu())
        )
    });

    let adoption = ControlOperation::AdoptStateMachine {
        node,
        name: RegionName::new("us").unwrap(),
        voters: BTreeSet::from([node]),
    };
    let recovery = ControlOperation::RecoverRegion {
        node,
        group: region(&net, "h1").unwrap().0,
    };
    for operation in [adoption, recovery] {
        assert!(matches!(
            propose(&mut net, "h1", operation),
            Outcome::Refused(_)
        ));
    }
}

#[test]
fn a_daemon_on_the_folder_of_a_program_keeps_its_log_and_its_place() {
    let mut net = programs();
    let (group, _) = region(&net, "p3").unwrap();
    let log = net.disk("p3").take_log(group).expect("it is a voter");
    net.daemons.insert("p3".into());
    net.restart("p3");
    net.run(net.settings.control.replace_after + seconds(20));
    assert!(put(&mut net, "p1", "b"));
    assert!(has_problem(&net, "p3", "without its program"));
    assert_eq!(net.disk("p3").take_log(group), Some(log));

    net.daemons.clear();
    net.kill("p1");
    net.restart("p3");
    net.run(seconds(10));
    assert_eq!(keys(&mut net, "p3"), ["a", "b"]);
}

#[test]
fn a_state_machine_that_is_added_later_is_a_problem_until_it_is_created() {
    let mut net = cluster_of(Content::StateMachine.network(), &["r1"]);
    let request = RequestId(1);
    net.handle(
        "r1",
        MachineInput::ProposeToGroup {
            request,
            group: KeySet::group(),
            command: b"early".to_vec().into(),
        },
    );
    net.run(seconds(20));
    assert!(matches!(
        net.nodes["r1"].replies[&request],
        Reply::GroupOutcome(GroupOutcome::NoLeader)
    ));
    assert!(has_problem(
        &net,
        "r1",
        "hivemind region create eu --state-machine"
    ));

    // It does not count among the regions of records.
    for number in 0..256 {
        net.propose(
            "v1",
            number,
            ControlOperation::CreateRegion {
                name: RegionName::new(&format!("r{number}")).unwrap(),
                voters: 1,
            },
        );
        net.run(seconds(1) / 50);
    }
    net.propose(
        "v1",
        256,
        ControlOperation::CreateRegion {
            name: RegionName::new("one-more").unwrap(),
            voters: 1,
        },
    );
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 1,
        },
    );
    assert!(put(&mut net, "r1", "a"));
    assert_eq!(keys(&mut net, "r1"), ["a"]);
    assert_eq!(
        net.machine("r1")
            .view()
            .unwrap()
            .cluster_state
            .record_regions()
            .count(),
        256,
        "the last one is refused"
    );
    assert_eq!(net.machine("r1").status().problems, []);
}

#[test]
fn a_recovery_of_the_cluster_continues_the_state_machine_of_its_voters() {
    for mut net in [programs(), older_programs()] {
        net.kill("p1");
        net.kill("p2");
        net.run(seconds(20));
        recover(&mut net, "p3", Some("recovery")).unwrap();
        assert!(put(&mut net, "p3", "b"));
        net.restart("p1");
        net.restart("p2");
        net.run(seconds(40));
        net.kill("p3");
        net.run(seconds(5));
        assert_eq!(keys(&mut net, "p1"), ["a", "b"]);
    }
}

#[test]
fn each_command_during_the_adoption_is_applied_once() {
    const COMMANDS: u64 = 4_000;
    let mut net = older_programs();
    upgrade(&mut net);
    let has_leader = |net: &Network| {
        net.machine("p2")
            .groups()
            .any(|status| status.leader.is_some())
    };
    while !has_leader(&net) {
        net.run(Duration::from_millis(1));
    }
    assert_eq!(region(&net, "p2"), None);
    for number in 0..COMMANDS {
        net.handle(
            "p2",
            MachineInput::ProposeToGroup {
                request: RequestId(number),
                group: KeySet::group(),
                command: b"b".to_vec().into(),
            },
        );
        net.run(Duration::from_millis(1));
    }
    assert!(
        region(&net, "p2").is_some(),
        "the commands cover the adoption"
    );
    net.run(seconds(10));
    assert_voters(&net, &PROGRAMS);
    for name in PROGRAMS {
        assert_eq!(
            net.machine(name)
                .group_data::<KeySet>(KeySet::group())
                .unwrap()
                .revision,
            1 + COMMANDS
        );
    }
}

#[test]
fn the_adoption_survives_a_crash_of_all_voters_after_each_write() {
    for syncs in 0..6 {
        let mut net = older_programs();
        upgrade(&mut net);
        let end = net.now + seconds(10);
        while region(&net, "p1").is_none() {
            assert!(net.now < end, "it is not adopted");
            net.run(SYNC);
        }
        net.run(SYNC * syncs);
        for name in PROGRAMS {
            net.restart(name);
        }
        net.run(seconds(10));
        assert_eq!(keys(&mut net, "p1"), ["a"]);
        assert_voters(&net, &PROGRAMS);
        for name in PROGRAMS {
            assert_eq!(
                net.disk(name)
                    .take_log(KeySet::group())
                    .and_then(|log| log.snapshot),
                None,
                "{name} after {syncs}"
            );
        }
    }
}

#[test]
fn a_voter_with_a_full_disk_moves_its_log_when_it_has_space() {
    let mut net = older_programs();
    upgrade(&mut net);
    while net
        .machine("p1")
        .groups()
        .all(|status| status.leader.is_none())
    {
        net.run(SYNC);
    }
    let leader = net
        .machine("p1")
        .groups()
        .find_map(|status| status.leader)
        .unwrap();
    let full = PROGRAMS
        .into_iter()
        .find(|name| net.node(name) != leader)
        .unwrap();
    net.handle(
        full,
        MachineInput::DriverFindings {
            findings: vec![Finding {
                kind: ProblemKind::DiskFull,
                message: "full".into(),
            }],
        },
    );
    net.run(seconds(20));
    assert!(has_problem(&net, full, "no space"));

    net.handle(
        full,
        MachineInput::DriverFindings {
            findings: Vec::new(),
        },
    );
    assert!(put(&mut net, full, "b"));
    assert_eq!(
        net.machine(full)
            .group_data::<KeySet>(KeySet::group())
            .unwrap()
            .revision,
        2
    );
}

#[test]
fn a_voter_that_was_down_during_the_adoption_returns_with_its_vote() {
    let mut net = older_programs();
    let node = net.node("p3");
    net.kill("p3");
    net.run(seconds(4));
    pass_gate(&mut net, "p1");
    assert!(put(&mut net, "p1", "b"));
    net.kill("p1");
    net.restart("p3");
    net.run(seconds(10));
    assert_eq!(keys(&mut net, "p3"), ["a", "b"]);
    assert_eq!(net.node("p3"), node);
}
