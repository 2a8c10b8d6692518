//! Tests of elections, proposals and reads.

use std::time::Duration;

use hivemind_raft::VotingChange;
use hivemind_types::ids::{GroupId, Index, NodeId};
use hivemind_types::settings::Settings;
use hivemind_types::testing::seeds::seeds;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::event::VotingStatus;

use super::network::{Network, V1, V2, V3, request, signed};
use crate::context::timers::Timer;
use crate::protocol::node_message::ControlGroupMessage;
use crate::test_network::Subsystem as _;

const LONG: Duration = Duration::from_secs(10);

#[test]
fn the_only_voter_becomes_the_leader_immediately() {
    let mut net = Network::new(1);
    let took = net.until(LONG, "v1 is the leader and has committed an entry", |net| {
        net.control(V1).is_leader() && net.control(V1).group.is_established()
    });
    assert!(took <= Duration::from_millis(5), "{took:?}");
    net.crash(V1);
    net.restart(V1);
    let took = net.until(LONG, "v1 is the leader again", |net| {
        net.control(V1).group.is_established()
    });
    assert!(took <= Duration::from_millis(5), "{took:?}");
}

#[test]
fn a_crashed_leader_is_replaced_in_about_a_second() {
    for seed in seeds(40) {
        let mut net = Network::of_voters(seed, 3);
        net.crash(V1);
        let took = net.until(LONG, "another node is the leader", |net| {
            net.leader()
                .is_some_and(|leader| net.control(leader).group.is_established())
        });
        assert!(took <= Duration::from_millis(1500), "seed {seed}: {took:?}");
    }
}

#[test]
fn a_follower_forwards_a_proposal_and_returns_its_outcome() {
    let mut net = Network::of_voters(1, 3);
    let outcome = net.propose_and_wait(V3, signed(request("a", 5)));
    assert!(
        matches!(outcome, Outcome::Committed { position } if position.index == net.cluster_state(V3).position().index)
    );
    assert!(
        net.control(V3)
            .granted_node(super::network::key_of("a"), 5)
            .is_some(),
        "the proposing voter has applied it"
    );
}

#[test]
fn a_member_outside_the_group_gets_the_outcome_as_a_message() {
    let mut settings = Settings::default();
    settings.control.voters = Some(1);
    let mut net = Network::of(1, 2, settings);
    let id = net.id(V2);
    let proposal = hivemind_types::wire::command::Proposal {
        id,
        time: hivemind_types::time::Timestamp(0),
        command: signed(request("a", 5)),
    };
    net.deliver(V2, V1, ControlGroupMessage::Forward(proposal.clone()));
    net.run(Duration::from_millis(50));
    assert!(matches!(net.outcome(id), Some(Outcome::Committed { .. })));
    let events = net.node(V1).events.len();
    net.deliver(V2, V1, ControlGroupMessage::Forward(proposal));
    net.run(Duration::from_millis(50));
    assert_eq!(
        net.node(V1).events.len(),
        events,
        "a duplicate has no effect"
    );
}

#[test]
fn a_proposal_in_the_name_of_another_member_is_dropped() {
    let mut settings = Settings::default();
    settings.control.voters = Some(1);
    let mut net = Network::of(1, 3, settings);
    let id = net.id(V3);
    let proposal = hivemind_types::wire::command::Proposal {
        id,
        time: hivemind_types::time::Timestamp(0),
        command: signed(request("a", 5)),
    };
    net.deliver(V2, V1, ControlGroupMessage::Forward(proposal));
    net.run(Duration::from_millis(50));
    assert_eq!((net.outcome(id), net.dropped_frames(V1)), (None, 1));
}

#[test]
fn without_a_leader_a_proposal_is_refused() {
    let mut net = Network::of_voters(1, 3);
    net.crash(V1);
    net.crash(V2);
    net.run(Duration::from_secs(3));
    assert_eq!(
        net.propose_and_wait(V3, signed(request("a", 5))),
        Outcome::Refused(Refusal::Degraded)
    );
}

#[test]
fn a_leader_that_loses_its_quorum_reports_an_unknown_outcome() {
    let mut net = Network::of_voters(1, 3);
    net.partition(&[V1], &[V2, V3]);
    let id = net.propose(V1, signed(request("a", 5)));
    net.until(LONG, "an outcome", |net| net.outcome(id).is_some());
    assert_eq!(net.outcome(id), Some(&Outcome::OutcomeUnknown));
    net.until(LONG, "the others have a leader", |net| {
        net.leader().is_some()
    });
    net.propose_and_wait(V2, signed(request("b", 6)));
    net.cut.clear();
    net.run(Duration::from_secs(2));
    let cluster_state = net.cluster_state(V1);
    assert!(
        cluster_state
            .member_by_key(&super::network::key_of("a"))
            .is_none()
            && cluster_state
                .member_by_key(&super::network::key_of("b"))
                .is_some()
    );
}

#[test]
fn a_proposal_without_an_answer_times_out() {
    let mut net = Network::of_voters(1, 3);
    net.partition(&[V1], &[V2, V3]);
    let begin = net.now;
    let outcome = net.propose_and_wait(V3, signed(request("a", 5)));
    assert_eq!(outcome, Outcome::OutcomeUnknown);
    let limit = net.settings.raft.proposal_timeout + net.settings.raft.tick * 4;
    assert!(net.now.since(begin) <= limit);
}

#[test]
fn more_proposals_than_the_limit_are_refused_as_busy() {
    let mut settings = Settings::default();
    settings.raft.max_proposals = 4;
    settings.control.voters = Some(1);
    let mut net = Network::of(1, 1, settings);
    let ids: Vec<_> = (0..6)
        .map(|nonce| net.propose(V1, signed(request(&format!("a{nonce}"), nonce))))
        .collect();
    net.run(Duration::from_millis(100));
    let busy = |id: &&hivemind_types::ids::ProposalId| {
        net.outcome(**id) == Some(&Outcome::Refused(Refusal::Busy))
    };
    assert_eq!(ids.iter().filter(busy).count(), 2);
    assert_eq!(net.cluster_state(V1).members().len(), 5);
}

#[test]
fn a_repeated_proposal_is_applied_once() {
    let mut net = Network::of_voters(1, 3);
    let id = net.propose(V2, signed(request("a", 5)));
    net.propose_as(id, signed(request("a", 5)));
    net.until(LONG, "an outcome", |net| net.outcome(id).is_some());
    let first = net.node_mut(V2).outcomes.remove(&id);
    net.propose_as(id, signed(request("a", 5)));
    net.run(Duration::from_millis(100));
    assert_eq!(net.outcome(id), first.as_ref());
    assert_eq!(net.cluster_state(V1).members().len(), 4);
}

#[test]
fn a_read_sees_all_previously_acknowledged_commands() {
    let mut net = Network::of_voters(1, 3);
    for (voter, nonce) in [(V1, 1), (V2, 2), (V3, 3)] {
        let Outcome::Committed { position } =
            net.propose_and_wait(V2, signed(request(&format!("a{nonce}"), nonce)))
        else {
            panic!("not committed")
        };
        let read = net.read(voter);
        net.until(LONG, "an answer", |net| {
            net.node(voter).reads.contains_key(&read)
        });
        assert!(net.node(voter).reads[&read].unwrap() >= position.index);
    }
}

#[test]
fn a_read_waits_for_entries_without_events_too() {
    let mut net = Network::of_voters(1, 3);
    let index = net.cluster_state(V3).position().index;
    let state = net.control(V3).group.applied_index();
    let read = net.read(V3);
    net.deliver(
        V1,
        V3,
        ControlGroupMessage::ReadIndexResponse {
            id: read,
            index: Some(index),
            raft_index: state + 1,
        },
    );
    assert!(
        !net.node(V3).reads.contains_key(&read),
        "an entry without an event may be missing"
    );
    net.propose_and_wait(V1, signed(request("a", 5)));
    net.until(LONG, "an answer", |net| {
        net.node(V3).reads.contains_key(&read)
    });
    assert!(net.control(V3).group.applied_index() > state);
}

#[test]
fn a_former_leader_answers_no_read() {
    let mut net = Network::of_voters(1, 3);
    net.partition(&[V1], &[V2, V3]);
    let read = net.read(V1);
    net.until(LONG, "the others have a leader", |net| {
        net.leader().is_some_and(|leader| leader != V1)
    });
    net.propose_and_wait(V2, signed(request("a", 5)));
    net.run(Duration::from_secs(6));
    assert_eq!(
        net.node(V1).reads.get(&read),
        Some(&None),
        "the read timed out without an index"
    );
}

#[test]
fn a_read_is_repeated_after_a_change_of_the_leader() {
    let mut net = Network::of_voters(1, 3);
    net.crash(V1);
    let read = net.read(V3);
    net.until(LONG, "an answer", |net| {
        net.node(V3).reads.contains_key(&read)
    });
    assert!(net.node(V3).reads[&read].is_some_and(|index| index >= Index(6)));
}

#[test]
fn a_voter_without_a_leader_is_degraded_after_a_delay() {
    let mut net = Network::of_voters(1, 3);
    net.crash(V1);
    net.crash(V2);
    let degraded =
        |net: &Network, node: NodeId| net.control(node).is_cut_off(net.now, &net.settings.control);
    net.run(Duration::from_secs(1));
    assert!(!degraded(&net, V3));
    net.run(Duration::from_secs(4));
    assert!(degraded(&net, V3));
    net.restart(V2);
    net.until(LONG, "v2 and v3 are no longer degraded", |net| {
        !degraded(net, V3) && !degraded(net, V2)
    });
}

#[test]
fn a_leader_without_a_quorum_sends_no_heartbeats() {
    let mut net = Network::of_voters(1, 3);
    net.run(Duration::from_secs(3));
    assert!(net.node(V1).heartbeats >= 5);
    net.partition(&[V1], &[V2, V3]);
    net.run(Duration::from_secs(1));
    let heartbeats = net.node(V1).heartbeats;
    net.run(Duration::from_secs(5));
    assert_eq!(net.node(V1).heartbeats, heartbeats);
    assert!(net.control(V1).is_cut_off(net.now, &net.settings.control));
}

#[test]
fn a_disconnected_voter_does_not_disturb_the_others() {
    let mut net = Network::of_voters(1, 3);
    let term = net.control(V1).term();
    net.partition(&[V3], &[V1, V2]);
    net.run(Duration::from_secs(5));
    net.cut.clear();
    net.run(Duration::from_secs(2));
    assert_eq!((net.leader(), net.control(V3).term()), (Some(V1), term));
}

#[test]
fn a_leader_that_applies_its_own_removal_steps_down() {
    let mut net = Network::of_voters(1, 3);
    let removal = [VotingChange {
        node: V1,
        status: VotingStatus::None,
    }];
    assert!(net.with(V1, |node, ctx| {
        node.control
            .as_mut()
            .unwrap()
            .group
            .change_voters(&removal, ctx)
    }));
    net.until(LONG, "v1 has applied its removal", |net| {
        net.node(V1).removed
    });
    assert!(!net.control(V1).is_leader());
    net.until(LONG, "another voter leads", |net| net.leader().is_some());
}

#[test]
fn early_and_duplicate_timers_have_no_effect() {
    let mut net = Network::of_voters(1, 3);
    for _ in 0..100 {
        for (node, timer) in [
            (
                V3,
                Timer::RaftTick {
                    group: GroupId::CONTROL,
                },
            ),
            (V1, Timer::LeaderHeartbeat),
            (V1, Timer::Housekeeping),
            (V1, Timer::PendingRequests),
        ] {
            net.with(node, |node, ctx| node.handle_timer(timer, ctx));
        }
    }
    net.run(Duration::from_millis(300));
    assert_eq!(net.leader(), Some(V1));
    assert!(net.control(V3).leader() == Some(V1));
}
