//! Tests of changes of the voters: additions, demotions and replacements.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{LeaveReason, VotingStatus};

use super::network::{Network, V1, V2, V3, V4, key_of, request, signed};
use super::with_voters as settings;

const LONG: Duration = Duration::from_secs(10);

fn leave(node: NodeId) -> ControlOperation {
    ControlOperation::Leave {
        node,
        reason: LeaveReason::Requested,
    }
}

#[test]
fn members_become_voters_up_to_the_configured_number() {
    let net = Network::of(1, 5, settings(3));
    assert_eq!(net.voters(V1), [V1, V2, V3]);
    assert_eq!(net.cluster_state(V3), net.cluster_state(V1));
    assert!(net.node(V4).control.is_none());
}

#[test]
fn a_member_that_is_not_eligible_never_votes() {
    let mut net = Network::with_settings(1, settings(3));
    let mut join_request = request("a", 5);
    join_request.voter_eligible = false;
    net.join_with(join_request);
    net.run(Duration::from_secs(3));
    assert_eq!(net.cluster_state(V1).raft_members().len(), 1);
}

#[test]
fn a_voter_that_leaves_is_demoted_first() {
    let mut net = Network::of(1, 4, settings(3));
    let outcome = net.propose_and_wait(V2, leave(V3));
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    net.until(LONG, "v4 replaces v3", |net| net.voters(V1) == [V1, V2, V4]);
    assert!(net.cluster_state(V1).member(V3).is_none());
    assert!(net.node(V3).removed);
}

#[test]
fn a_leaving_leader_transfers_leadership_first() {
    let mut net = Network::of_voters(1, 3);
    let outcome = net.propose_and_wait(V1, leave(V1));
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    let leader = net.leader().unwrap();
    assert!(leader != V1 && net.cluster_state(leader).member(V1).is_none());
}

#[test]
fn the_last_voter_cannot_leave() {
    let mut net = Network::of(1, 1, settings(1));
    let begin = net.now;
    assert_eq!(
        net.propose_and_wait(V1, leave(V1)),
        Outcome::Refused(Refusal::StillVoter { node: V1 })
    );
    assert!(net.now.since(begin) < Duration::from_millis(100));
}

#[test]
fn the_last_voter_can_leave_if_a_replacement_exists() {
    let mut net = Network::of(1, 2, settings(1));
    let outcome = net.propose_and_wait(V1, leave(V1));
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    net.until(LONG, "v2 is the leader", |net| net.leader() == Some(V2));
    net.until(LONG, "v1 is no longer a member", |net| {
        net.cluster_state(V2).member(V1).is_none()
    });
    assert_eq!(net.voters(V2), [V2]);
}

#[test]
fn a_leave_that_would_lose_the_quorum_is_refused() {
    let mut net = Network::of_voters(1, 3);
    net.crash(V3);
    net.run(Duration::from_secs(2));
    // Without v2, only one of the two remaining voters would be reachable.
    assert_eq!(
        net.propose_and_wait(V1, leave(V2)),
        Outcome::Refused(Refusal::StillVoter { node: V2 })
    );
    assert_eq!(net.voters(V1).len(), 3);
}

#[test]
fn a_voter_that_lost_its_disk_joins_under_a_new_id() {
    let mut net = Network::of_voters(1, 3);
    net.crash(V3);
    let again = net.join("v3");
    net.until(LONG, "v3 is a voter under its new id", |net| {
        net.voters(V1) == [V1, V2, again]
    });
    let cluster_state = net.cluster_state(V1);
    assert!(cluster_state.member(V3).is_none());
    assert_eq!(
        cluster_state.member_by_key(&key_of("v3")).unwrap().node,
        again
    );
}

#[test]
fn an_evicted_voter_is_demoted_and_its_key_is_revoked() {
    let mut net = Network::of_voters(1, 3);
    net.propose_and_wait(
        V1,
        ControlOperation::Leave {
            node: V3,
            reason: LeaveReason::Evicted,
        },
    );
    let nonce = net.nonce();
    assert_eq!(
        net.propose_and_wait(V1, signed(request("v3", nonce))),
        Outcome::Refused(Refusal::Revoked)
    );
}

#[test]
fn a_disconnected_voter_learns_of_its_demotion_from_its_view() {
    let mut net = Network::of_voters(1, 3);
    net.partition(&[V3], &[V1, V2]);
    net.settings.control.voters = Some(1);
    net.until(LONG, "v3 is demoted", |net| net.voters(V1) == [V1]);
    net.cut.clear();
    net.run(Duration::from_secs(2));
    assert!(
        !net.node(V3).removed,
        "it receives no messages from the group"
    );
    let cluster_state = net.cluster_state(V1).clone();
    net.with(V3, |host, _| {
        host.control.as_mut().unwrap().handle_view(&cluster_state)
    });
    assert!(net.node(V3).removed);
}

#[test]
fn entries_from_before_its_demotion_do_not_make_a_node_a_voter_again() {
    let mut later = Network::of_voters(1, 3);
    later.settings.control.voters = Some(1);
    later.until(LONG, "v3 is demoted", |net| net.voters(V1) == [V1]);
    later.join("h1");

    // The same cluster before that. The view of v3 is ahead of its log.
    let mut net = Network::of_voters(1, 3);
    net.with(V3, |host, _| {
        host.control
            .as_mut()
            .unwrap()
            .handle_view(later.cluster_state(V1))
    });
    assert!(!net.control(V3).is_voter_or_learner());
    let index = |net: &Network, node| net.cluster_state(node).position().index;
    let before = index(&net, V3);
    net.join("h1");
    net.until(LONG, "v3 applies an entry", |net| index(net, V3) > before);
    assert!(index(&net, V3) < index(&later, V1));
    assert!(
        !net.control(V3).is_voter_or_learner(),
        "only newer entries can add it"
    );
}

#[test]
fn a_demoted_voter_keeps_its_log_and_can_be_added_again() {
    let mut net = Network::of_voters(1, 3);
    net.settings.control.voters = Some(1);
    net.until(LONG, "v3 is demoted", |net| net.node(V3).removed);
    net.run(Duration::from_millis(50));
    net.crash(V3);
    net.restart(V3);
    net.settings.control.voters = Some(3);
    net.until(LONG, "v3 votes again", |net| net.voters(V1) == [V1, V2, V3]);
    net.until(LONG, "v3 has the same state", |net| {
        net.control(V3).cluster_state() == net.control(V1).cluster_state()
    });
    net.run(Duration::from_millis(100));
    net.crash(V1);
    net.until(LONG, "there is a leader with the vote of v3", |net| {
        net.leader()
            .is_some_and(|leader| net.control(leader).group.is_established())
    });
}

#[test]
fn a_demoted_voter_can_be_added_again_without_knowing_of_its_demotion() {
    let mut net = Network::of_voters(1, 3);
    net.partition(&[V3], &[V1, V2]);
    net.settings.control.voters = Some(1);
    net.until(LONG, "v3 is demoted", |net| net.voters(V1) == [V1]);
    net.settings.control.voters = Some(3);
    net.until(LONG, "v3 is a learner", |net| {
        net.cluster_state(V1).raft_members().contains_key(&V3)
    });
    net.cut.clear();
    net.until(LONG, "v3 votes again", |net| net.voters(V1) == [V1, V2, V3]);
    net.until(LONG, "v3 has the same state", |net| {
        net.control(V3).cluster_state() == net.control(V1).cluster_state()
    });
}

/// The commit index is only written together with the next entry. If a node crashes before that, it
/// still has the old configuration.
#[test]
fn a_demoted_voter_votes_for_a_node_that_forgot_the_demotion() {
    let mut net = Network::of(1, 2, settings(1));
    net.propose_and_wait(V1, ControlOperation::AddVoter { node: V2 });
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2]);
    net.run(Duration::from_millis(300));
    net.propose_and_wait(V1, ControlOperation::RemoveVoter { node: V2 });
    net.until(LONG, "v2 is demoted", |net| net.node(V2).removed);
    net.crash(V1);
    net.run(Duration::from_secs(5));
    net.restart(V1);
    net.until(LONG, "v1 becomes the leader with the vote of v2", |net| {
        net.leader() == Some(V1) && net.control(V1).group.is_established()
    });
    net.until(LONG, "v2 is demoted again", |net| net.voters(V1) == [V1]);
}

#[test]
fn surplus_voters_are_demoted_one_by_one() {
    let mut net = Network::of_voters(1, 5);
    net.settings.control.voters = Some(3);
    net.until(LONG, "three voters remain", |net| {
        net.voters(V1) == [V1, V2, V3]
    });
    net.run(Duration::from_secs(2));
    assert_eq!(net.voters(V1), [V1, V2, V3]);
}

#[test]
fn a_new_learner_gets_a_snapshot_that_contains_it() {
    let mut settings = settings(1);
    settings.raft.snapshot_entries = 8;
    let mut net = Network::of(1, 1, settings);
    for number in 2..40 {
        net.join(&format!("v{number}"));
    }
    net.settings.control.voters = Some(3);
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2, V3]);
    net.run(Duration::from_millis(200));
    assert_eq!(net.cluster_state(V2), net.cluster_state(V1));
    assert_eq!(
        net.cluster_state(V2).raft_members().get(&V2),
        Some(&VotingStatus::Voter)
    );
    let tail = net.control(V2).tail();
    assert_eq!(
        tail.last().unwrap().index,
        net.cluster_state(V2).position().index
    );
}

#[test]
fn a_lost_snapshot_is_sent_again() {
    let mut net = Network::of(1, 3, settings(1));
    net.partition(&[V1], &[V2]);
    net.settings.control.voters = Some(3);
    net.until(LONG, "v2 is a learner", |net| {
        net.cluster_state(V1).raft_members().contains_key(&V2)
    });
    net.run(Duration::from_secs(3));
    net.cut.clear();
    net.until(LONG, "v2 votes", |net| net.voters(V1) == [V1, V2, V3]);
}
