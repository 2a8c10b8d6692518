//! Tests of joint configuration changes, including crashes at every step.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason, VotingStatus};

use super::network::{Network, V1, V2, V3, V4};
use super::read_rounds::is_confirmed_at_once;

const LONG: Duration = Duration::from_secs(20);

/// A cluster with the members v1 to v`count`, of which three are voters.
fn of(seed: u64, count: u64) -> Network {
    Network::of(seed, count, super::with_late_reports(3))
}

/// All running nodes report a member as failed to the leader.
fn report_failed_by_all(net: &mut Network, removed: NodeId) {
    let Some(leader) = net.leader() else { return };
    let up: Vec<NodeId> = net
        .ids()
        .into_iter()
        .filter(|node| *node != removed)
        .collect();
    for reporter in up {
        net.report_failed(leader, reporter, removed);
    }
}

fn has_joint_configuration(net: &Network, node: NodeId) -> bool {
    net.node(node).control.as_ref().is_some_and(|control| {
        control
            .group
            .state()
            .is_some_and(|one| one.voters.joint_change.is_some())
    })
}

/// The changes of voting status that `node` has applied.
fn parts(net: &Network, node: NodeId) -> Vec<(NodeId, VotingStatus)> {
    let events = net
        .node(node)
        .events
        .iter()
        .map(|logged| logged.event().unwrap());
    events
        .filter_map(|event| {
            if let Event::VotingStatusChanged { member, status } = event {
                Some((member.node, status))
            } else {
                None
            }
        })
        .collect()
}

/// Waits until the leader has started a joint configuration.
pub(super) fn until_joint(net: &mut Network, removed: NodeId) {
    for _ in 0..200 {
        report_failed_by_all(net, removed);
        for _ in 0..20 {
            net.steps(1);
            if net
                .leader()
                .is_some_and(|leader| has_joint_configuration(net, leader))
            {
                return;
            }
        }
    }
    panic!(
        "the leader started no joint configuration\n{}",
        net.last_lines()
    );
}

#[test]
fn a_failed_voter_is_replaced_in_one_joint_change() {
    let mut net = of(1, 4);
    net.crash(V3);
    until_joint(&mut net, V3);
    assert_eq!(
        net.voters(V1),
        [V1, V2, V3, V4],
        "the old voter stays until the joint configuration ends"
    );
    net.until(LONG, "the joint configuration ends", |net| {
        net.voters(V1) == [V1, V2, V4]
    });
    let last = [
        (V4, VotingStatus::Learner),
        (V4, VotingStatus::Voter),
        (V3, VotingStatus::None),
    ];
    assert!(parts(&net, V1).ends_with(&last), "{:?}", parts(&net, V1));
}

#[test]
fn a_read_in_a_joint_configuration_needs_a_majority_of_both_sets() {
    let mut net = of(1, 4);
    net.crash(V3);
    until_joint(&mut net, V3);
    for (reader, is_in_both_sets) in [(V3, false), (V4, false), (V2, true)] {
        let id = hivemind_types::ids::ProposalId {
            node: reader,
            ..net.id(V2)
        };
        assert_eq!(
            is_confirmed_at_once(&mut net, id, |_| {}),
            is_in_both_sets,
            "{reader}"
        );
    }
}

#[test]
fn a_leaving_voter_is_replaced_first() {
    let mut net = of(1, 4);
    let proposed = net.propose(
        V2,
        ControlOperation::Leave {
            node: V3,
            reason: LeaveReason::Requested,
        },
    );
    let mut sizes = BTreeSet::new();
    while net.outcome(proposed).is_none() {
        net.steps(1);
        sizes.insert(
            net.voters(V1)
                .iter()
                .filter(|voter| net.cluster_state(V1).is_voter(**voter))
                .count(),
        );
    }
    assert!(matches!(
        net.outcome(proposed),
        Some(Outcome::Committed { .. })
    ));
    assert_eq!(net.voters(V1), [V1, V2, V4]);
    assert!(
        !sizes.contains(&2),
        "there were always three voters: {sizes:?}"
    );
}

#[test]
fn a_leaving_leader_is_replaced_by_the_new_leader() {
    let mut net = of(1, 4);
    let outcome = net.propose_and_wait(
        V1,
        ControlOperation::Leave {
            node: V1,
            reason: LeaveReason::Requested,
        },
    );
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    let leader = net.leader().unwrap();
    assert_eq!(
        (net.voters(leader), leader == V1),
        (vec![V2, V3, V4], false)
    );
    assert!(net.node(V1).removed);
}

#[test]
fn a_leave_waits_for_a_replacement_for_a_limited_time() {
    let mut net = of(1, 4);
    net.crash(V4);
    let begin = net.now;
    let outcome = net.propose_and_wait(
        V2,
        ControlOperation::Leave {
            node: V3,
            reason: LeaveReason::Requested,
        },
    );
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    assert_eq!(net.voters(V1), [V1, V2], "there was no replacement");
    assert!(net.now.since(begin) >= net.settings.raft.proposal_timeout / 2);
}

#[test]
fn two_failed_voters_of_five_are_replaced_one_by_one() {
    let mut net = Network::of(1, 7, super::with_late_reports(5));
    let v5 = NodeId::new(1, 5);
    let v6 = NodeId::new(1, 6);
    let v7 = NodeId::new(1, 7);
    net.crash(V4);
    net.crash(v5);
    for _ in 0..40 {
        report_failed_by_all(&mut net, V4);
        report_failed_by_all(&mut net, v5);
        net.run(Duration::from_millis(200));
    }
    assert_eq!(net.voters(V1), [V1, V2, V3, v6, v7]);
}

#[test]
fn a_new_leader_ends_the_joint_configuration() {
    let mut net = of(1, 4);
    net.crash(V3);
    until_joint(&mut net, V3);
    // While v1 is disconnected, neither side has a majority of the old voters.
    net.partition(&[V1], &[V2, V4]);
    net.run(Duration::from_secs(2));
    assert!(net.leader().is_none() && has_joint_configuration(&net, V1));
    net.crash(V1);
    net.cut.clear();
    net.restart(V1);
    net.until(LONG, "the joint configuration ends", |net| {
        net.leader().is_some_and(|leader| {
            net.voters(leader) == [V1, V2, V4] && !has_joint_configuration(net, leader)
        })
    });
    assert!(net.control(V2).term() > 2, "in a later term");
}

#[test]
fn a_joint_configuration_needs_a_majority_of_both_sets() {
    let mut net = of(1, 4);
    net.crash(V3);
    until_joint(&mut net, V3);
    net.crash(V2);
    net.run(Duration::from_secs(3));
    assert!(
        has_joint_configuration(&net, V1),
        "v1 and v4 are not a majority of v1, v2 and v3"
    );
    let proposed = net.propose(
        V1,
        ControlOperation::AnnounceRestart {
            node: V1,
            grace: Duration::from_secs(1),
        },
    );
    net.run(Duration::from_secs(8));
    assert!(!matches!(
        net.outcome(proposed),
        Some(Outcome::Committed { .. })
    ));
    net.restart(V2);
    net.until(
        LONG,
        "the joint configuration ends after v2 returns",
        |net| {
            net.leader().is_some_and(|leader| {
                net.voters(leader) == [V1, V2, V4] && !has_joint_configuration(net, leader)
            })
        },
    );
}

#[test]
fn a_joint_configuration_survives_in_a_snapshot() {
    let mut net = of(1, 4);
    net.settings.raft.snapshot_entries = 1;
    net.crash(V3);
    until_joint(&mut net, V3);
    // There is a snapshot after every entry, so the latest one contains the joint configuration.
    net.partition(&[V1], &[V2, V4]);
    net.run(Duration::from_millis(20));
    assert!(
        has_joint_configuration(&net, V1),
        "v1 cannot end it without the others"
    );
    for node in [V1, V2, V4] {
        net.crash(node);
    }
    net.restart(V1);
    assert!(
        has_joint_configuration(&net, V1)
            && net
                .control(V1)
                .group
                .installed_conf_state()
                .is_some_and(|state| state.voters_outgoing.len() == 3)
    );
    net.cut.clear();
    net.restart(V2);
    net.restart(V4);
    net.until(LONG, "the joint configuration ends", |net| {
        net.leader().is_some_and(|leader| {
            net.voters(leader) == [V1, V2, V4] && !has_joint_configuration(net, leader)
        })
    });
    net.restart(V3);
    net.run(Duration::from_secs(2));
}

/// Replaces v3, and crashes a node after some steps. The first `done` of its pending writes are
/// completed. The node restarts after a pause.
fn crash_at(step: usize, victim: NodeId, done: usize, pause: Duration) -> Option<(Network, bool)> {
    let mut net = of(1, 4);
    net.crash(V3);
    for _ in 0..3 {
        report_failed_by_all(&mut net, V3);
        net.run(Duration::from_millis(60));
    }
    net.steps(step);
    net.node(victim).control.as_ref()?;
    let is_joint = has_joint_configuration(&net, victim);
    net.crash_after(victim, done);
    let end = net.now + pause;
    while net.now < end {
        report_failed_by_all(&mut net, V3);
        net.run(Duration::from_millis(200));
    }
    net.restart(victim);
    Some((net, is_joint))
}

/// Checks that the replacement completes: v1, v2 and v4 are voters, and v3 is no longer a member.
fn expect_replacement(net: &mut Network, what: &str) {
    for _ in 0..60 {
        report_failed_by_all(net, V3);
        net.run(Duration::from_millis(200));
        let all = [V1, V2, V4];
        let has_left = |node: NodeId| {
            net.node(node)
                .control
                .as_ref()
                .and_then(|one| one.cluster_state())
                .is_some_and(|cluster_state| cluster_state.member(V3).is_none())
        };
        if all.iter().all(|node| {
            has_left(*node) && !has_joint_configuration(net, *node) && net.voters(*node) == all
        }) {
            return;
        }
    }
    panic!(
        "{what}: {:?}\n{}",
        net.leader().map(|leader| net.voters(leader)),
        net.last_lines()
    );
}

#[test]
fn a_replacement_completes_despite_a_crash_at_any_step() {
    let mut runs = 0;
    let mut in_joint = 0;
    let mut new_leader = 0;
    for step in 0..120 {
        for (victim, done) in [V1, V2, V4]
            .into_iter()
            .flat_map(|victim| [(victim, 0), (victim, 1)])
        {
            let pause = Duration::from_millis(if step % 2 == 0 { 300 } else { 1500 });
            // v4 may not have a control plane yet.
            let Some((mut net, is_joint)) = crash_at(step, victim, done, pause) else {
                continue;
            };
            expect_replacement(&mut net, &format!("step {step}, {victim}, {done} writes"));
            runs += 1;
            in_joint += u32::from(is_joint);
            new_leader += u32::from(net.leader() != Some(V1));
        }
    }
    assert!(
        runs > 600 && in_joint > 10 && new_leader > 100,
        "{runs} {in_joint} {new_leader}"
    );
}
