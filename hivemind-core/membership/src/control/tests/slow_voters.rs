//! Tests with partial failures: disks that hang, and connections that fail in one direction.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::settings::Settings;
use hivemind_types::testing::seeds::seeds;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason, VotingStatus};

use super::network::{Network, V1, V2, V3, V4, request, signed};
use crate::control::VoterProblem;
use crate::protocol::node_message::ControlGroupMessage;

const LONG: Duration = Duration::from_secs(20);

/// A cluster with the members v1 to v`count`, of which at most three are voters.
fn of(count: u64) -> Network {
    Network::of(1, count, Settings::default())
}

fn problems(net: &Network, node: NodeId) -> Vec<VoterProblem> {
    net.control(node).problems(net.now, &net.settings.control)
}

#[test]
fn a_leader_with_a_hanging_disk_steps_down() {
    let mut net = of(3);
    net.node_mut(V1).disk_hangs = true;
    let asked = net.propose(V2, signed(request("a", 5)));
    let took = net.until(LONG, "another node is the leader", |net| {
        net.leader()
            .is_some_and(|leader| leader != V1 && net.control(leader).group.is_established())
    });
    assert!(took <= Duration::from_millis(2_500), "{took:?}");
    net.run(Duration::from_secs(1));
    assert!(
        net.cluster_state(V2)
            .member_by_key(&super::network::key_of("a"))
            .is_some(),
        "the proposed member is missing: {:?}",
        net.outcome(asked)
    );
    assert!(matches!(
        net.propose_and_wait(V3, signed(request("b", 6))),
        Outcome::Committed { .. }
    ));
}

#[test]
fn a_leader_with_a_hanging_disk_stays_if_it_is_the_only_voter() {
    let mut net = of(1);
    net.node_mut(V1).disk_hangs = true;
    let _unanswered = net.propose(V1, signed(request("a", 5)));
    net.run(Duration::from_secs(10));
    assert!(net.control(V1).is_leader());
    assert_eq!(problems(&net, V1), [VoterProblem::DiskHangs]);
}

#[test]
fn a_voter_with_a_hanging_disk_is_reported_and_replaced() {
    let mut net = of(4);
    net.node_mut(V3).disk_hangs = true;
    assert!(matches!(
        net.propose_and_wait(V1, signed(request("a", 5))),
        Outcome::Committed { .. }
    ));
    net.run(Duration::from_secs(5));
    for node in [V1, V2] {
        assert_eq!(
            problems(&net, node),
            [VoterProblem::NotFollowing { node: V3 }],
            "{node}"
        );
    }
    assert_eq!(net.voters(V1), [V1, V2, V3], "the disk may recover");
    net.until(LONG * 2, "v4 takes its place", |net| {
        net.voters(V1) == [V1, V2, V4]
    });
    net.run(Duration::from_secs(2));
    assert_eq!((problems(&net, V1), problems(&net, V2)), (vec![], vec![]));
    assert!(
        net.cluster_state(V1).member(V3).is_some(),
        "it answers pings, so it stays a member"
    );
}

#[test]
fn a_voter_without_a_connection_to_the_leader_is_replaced() {
    let cuts: [fn(&mut Network); 3] = [
        |net| net.partition(&[V1], &[V3]),
        |net| net.cut.extend([(V3, V1)]),
        |net| net.cut.extend([(V1, V3)]),
    ];
    for cut in cuts {
        let mut net = of(4);
        cut(&mut net);
        net.until(LONG * 2, "v4 takes its place", |net| {
            net.voters(V1) == [V1, V2, V4]
        });
    }
}

#[test]
fn a_lagging_voter_stays_if_no_replacement_exists() {
    let mut net = of(3);
    net.cut.insert((V3, V1));
    net.run(LONG * 3);
    assert_eq!(net.voters(V1), [V1, V2, V3]);
    assert_eq!(
        problems(&net, V1),
        [VoterProblem::NotFollowing { node: V3 }]
    );
    net.cut.clear();
    net.run(Duration::from_secs(1));
    assert_eq!(problems(&net, V1), []);
}

#[test]
fn a_lagging_learner_is_replaced() {
    let mut net = of(4);
    net.cut.insert((V4, V1));
    assert!(matches!(
        net.propose_and_wait(
            V1,
            ControlOperation::Leave {
                node: V3,
                reason: LeaveReason::Requested
            }
        ),
        Outcome::Committed { .. }
    ));
    net.until(LONG, "v4 is a learner", |net| {
        net.cluster_state(V1).raft_members().get(&V4) == Some(&VotingStatus::Learner)
    });
    let fifth = net.join("v5");
    net.until(LONG * 3, "v5 replaces v4", |net| {
        net.voters(V1) == [V1, V2, fifth]
    });
}

#[test]
fn an_announced_restart_ends_if_the_voter_does_not_return() {
    let mut net = of(3);
    net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: V3,
            grace: Duration::from_secs(5),
        },
    );
    net.crash(V3);
    net.run(Duration::from_secs(4));
    assert!(net.cluster_state(V1).restarting_until(V3).is_some() && problems(&net, V1).is_empty());
    net.run(Duration::from_secs(2));
    for node in [V1, V2] {
        assert_eq!(net.cluster_state(node).restarting_until(V3), None, "{node}");
        assert_eq!(
            net.node(node).events.last().map(|logged| logged.event()),
            Some(Ok(Event::RestartOverdue { node: V3 }))
        );
    }
}

#[test]
fn a_second_restart_announcement_extends_the_first() {
    let mut net = of(3);
    net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: V3,
            grace: Duration::from_secs(1),
        },
    );
    net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: V3,
            grace: Duration::from_secs(9),
        },
    );
    net.propose_and_wait(V1, ControlOperation::ExpireRestart { node: V3 });
    net.run(Duration::from_secs(5));
    assert!(net.cluster_state(V1).restarting_until(V3).is_some());
}

#[test]
fn a_leader_without_a_quorum_refuses_remote_reads() {
    let mut net = of(4);
    net.partition(&[V1], &[V2, V3]);
    let id = net.id(V4);
    net.deliver(V4, V1, ControlGroupMessage::ReadIndex { id });
    net.until(Duration::from_secs(2), "an answer", |net| {
        net.node(V4).reads.contains_key(&id)
    });
    assert_eq!(net.node(V4).reads[&id], None, "another voter may answer");
}

#[test]
fn a_new_leader_answers_reads_after_its_first_commit() {
    let mut net = of(4);
    net.crash(V1);
    net.until(LONG, "another node is the leader", |net| {
        net.leader().is_some()
    });
    let leader = net.leader().unwrap();
    assert!(!net.control(leader).group.is_established());
    let id = net.id(V4);
    net.deliver(V4, leader, ControlGroupMessage::ReadIndex { id });
    net.until(Duration::from_secs(1), "an answer", |net| {
        net.node(V4).reads.contains_key(&id)
    });
    assert!(net.node(V4).reads[&id].is_some());
}

#[test]
fn a_repeated_proposal_reaches_the_new_leader() {
    let mut net = of(3);
    net.partition(&[V1], &[V2, V3]);
    let id = net.propose(V3, signed(request("a", 5)));
    net.until(LONG, "it knows another leader", |net| {
        net.control(V3).leader().is_some_and(|leader| leader != V1)
    });
    net.propose_as(id, signed(request("a", 5)));
    net.until(Duration::from_secs(1), "an outcome", |net| {
        net.outcome(id).is_some()
    });
    assert!(matches!(net.outcome(id), Some(Outcome::Committed { .. })));
}

#[test]
fn the_replicated_state_has_a_maximum_size() {
    let mut settings = Settings::default();
    settings.control.max_state_bytes = 16 << 10;
    let mut net = Network::of(1, 1, settings);
    let mut joined = Vec::new();
    let refused = loop {
        let name = format!("h{}", joined.len());
        match net.propose_and_wait(V1, signed(request(&name, 7))) {
            Outcome::Committed { .. } => joined.push(
                net.control(V1)
                    .granted_node(super::network::key_of(&name), 7)
                    .unwrap(),
            ),
            other => break other,
        }
        assert!(joined.len() < 1_000, "the state exceeds its limit");
    };
    assert!(
        matches!(
            refused,
            Outcome::Refused(Refusal::Full { limit: 16_384, .. })
        ),
        "{refused:?}"
    );
    let leave = ControlOperation::Leave {
        node: joined[0],
        reason: LeaveReason::Requested,
    };
    assert!(
        matches!(net.propose_and_wait(V1, leave), Outcome::Committed { .. }),
        "a full state can still shrink"
    );
}

#[test]
fn a_leader_is_elected_although_all_disks_are_slow() {
    for seed in seeds(8) {
        let mut settings = Settings::default();
        settings.control.voters = Some(3);
        let mut net = Network::of(seed, 3, settings);
        net.disk_latency = (Duration::from_millis(450), Duration::from_millis(550));
        for _ in 0..3 {
            net.propose(
                V1,
                ControlOperation::AnnounceRestart {
                    node: V1,
                    grace: Duration::from_millis(1),
                },
            );
            net.run(Duration::from_secs(1));
        }
        let leader = net.leader().expect("a leader");
        net.crash(leader);
        net.until(Duration::from_secs(20), "a new leader", |net| {
            net.leader()
                .is_some_and(|new| new != leader && net.control(new).group.is_established())
        });
    }
}
