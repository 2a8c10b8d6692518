//! Members that are not voters send reads and proposals while a voter is down.

use std::time::Duration;

use hivemind_core::ids::{NodeId, RequestId};
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::view::Availability;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;

use super::network::{Network, NodeKind};

/// The number of requests in a test. Voters are chosen at random, so that each gets some of them
/// first.
const TRIES: u64 = 20;

/// The leader v1, two more voters, and a host. A further candidate stays a spare.
fn cluster() -> Network {
    let mut net = Network::new();
    net.settings.control.voters = Some(3);
    net.bootstrap("v1", NodeKind::Voter);
    net.run(Duration::from_secs(1));
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("web", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
        net.run(Duration::from_secs(2));
    }
    assert_eq!(net.machine("v1").status().leader, Some(net.node("v1")));
    net
}

/// Just after the voter `dead` failed, all reads and proposals succeed within `time`.
fn succeeds_without(dead: &str, time: Duration) {
    let mut net = cluster();
    let web = net.node("web");
    net.kill(dead);
    for request in 0..TRIES {
        net.handle(
            "web",
            MachineInput::Read {
                request: RequestId(request),
            },
        );
        // The host is not restarting, so the command changes nothing.
        net.propose(
            "web",
            TRIES + request,
            ControlOperation::FinishRestart { node: web },
        );
    }
    net.run(time);
    let replies = &net.nodes["web"].replies;
    let reads = (0..TRIES)
        .filter(|request| {
            matches!(
                replies.get(&RequestId(*request)),
                Some(Reply::Readable { .. })
            )
        })
        .count();
    let is_committed = |request: &u64| {
        matches!(
            net.outcome("web", TRIES + request),
            Some(Outcome::Committed { .. })
        )
    };
    let proposals = (0..TRIES).filter(is_committed).count();
    assert_eq!(
        (reads, proposals),
        (TRIES as usize, TRIES as usize),
        "without {dead}"
    );
}

#[test]
fn every_read_and_proposal_succeeds_although_a_voter_is_down() {
    succeeds_without("v2", Duration::from_millis(700));
    succeeds_without("v3", Duration::from_millis(700));
}

#[test]
fn every_read_and_proposal_succeeds_although_the_leader_has_just_failed() {
    succeeds_without("v1", Duration::from_secs(3));
}

#[test]
fn a_command_that_needs_a_voter_is_refused_at_once_although_a_voter_is_silent() {
    let mut net = cluster();
    let v3 = net.node("v3");
    // Some proposals go to v2 first, and are lost.
    net.cut_link("web", "v2", true);
    for request in 0..TRIES {
        net.propose("web", request, ControlOperation::RemoveVoter { node: v3 });
    }
    net.run(Duration::from_millis(700));
    let is_refused =
        |request: &u64| net.outcome("web", *request) == Some(&Outcome::Refused(Refusal::NotAVoter));
    assert_eq!((0..TRIES).filter(is_refused).count(), TRIES as usize);
}

/// It may have become a learner without knowing it, so that its lost attempt is in the log.
#[test]
fn a_candidate_for_a_vote_does_not_take_one_refusal_for_that_of_all_attempts() {
    let mut net = cluster();
    net.start("spare", NodeKind::Voter, &["v1"]);
    net.run(Duration::from_secs(2));
    let v3 = net.node("v3");
    net.cut_link("spare", "v2", true);
    for request in 0..TRIES {
        net.propose("spare", request, ControlOperation::RemoveVoter { node: v3 });
    }
    net.run(Duration::from_secs(10));
    let count = |outcome: Outcome| {
        (0..TRIES)
            .filter(|request| net.outcome("spare", *request) == Some(&outcome))
            .count()
    };
    assert!(count(Outcome::OutcomeUnknown) > 0);
    assert_eq!(
        count(Outcome::OutcomeUnknown) + count(Outcome::Refused(Refusal::NotAVoter)),
        TRIES as usize
    );
}

#[test]
fn a_proposal_that_reached_two_voters_is_applied_once() {
    let mut net = cluster();
    let web = net.node("web");
    // All replies are lost, so the host tries each voter.
    for voter in ["v1", "v2", "v3"] {
        net.cut_link(voter, "web", true);
    }
    let before = net
        .machine("v1")
        .status()
        .position
        .expect("a member has a view")
        .index;
    net.propose(
        "web",
        1,
        ControlOperation::UpdateAddresses {
            node: web,
            seq: 9,
            addresses: vec![net.nodes["web"].address],
        },
    );
    net.run(Duration::from_secs(2));
    for voter in ["v1", "v2", "v3"] {
        net.cut_link(voter, "web", false);
    }
    net.run(Duration::from_secs(3));
    assert!(
        matches!(net.outcome("web", 1), Some(Outcome::Committed { .. })),
        "{:?}",
        net.outcome("web", 1)
    );
    assert_eq!(
        net.machine("v1")
            .status()
            .position
            .map(|position| position.index),
        Some(before.next()),
        "one event"
    );
}

#[test]
fn a_voter_that_does_not_return_from_its_restart_is_not_served_any_more() {
    let mut net = cluster();
    let v3 = net.node("v3");
    net.propose(
        "v3",
        1,
        ControlOperation::AnnounceRestart {
            node: v3,
            grace: Duration::from_secs(10),
        },
    );
    net.run(Duration::from_millis(500));
    net.kill("v3");
    net.run(Duration::from_secs(8));
    let seen = |net: &Network, node: NodeId| {
        ["v1", "v2", "web"].map(|name| net.machine(name).view().map(|view| view.availability(node)))
    };
    assert_eq!(
        seen(&net, v3),
        [Some(Availability::Restarting); 3],
        "it may still return"
    );
    net.run(Duration::from_secs(4));
    assert_eq!(seen(&net, v3), [Some(Availability::Down); 3]);
    assert!(
        net.machine("v1")
            .view()
            .is_some_and(|view| view.cluster_state.is_voter(v3)),
        "no other member can replace it as a voter"
    );
}

#[test]
fn a_failed_voter_that_nobody_can_replace_leaves_all_answers_until_it_returns() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.run(Duration::from_secs(1));
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::VotingHost),
        ("dns", NodeKind::Subscriber),
    ] {
        net.start(name, kind, &["v1"]);
        net.run(Duration::from_secs(2));
    }
    net.publish("v3", 1, "service");
    net.run(Duration::from_secs(3));
    assert_eq!(net.config_text("dns", "v3").as_deref(), Some("service"));
    let v3 = net.node("v3");
    net.kill("v3");
    net.run(Duration::from_secs(10));
    assert_eq!(net.config_text("dns", "v3"), None);
    assert!(
        net.machine("v1")
            .view()
            .is_some_and(|view| view.cluster_state.is_voter(v3)),
        "no other member can replace it as a voter"
    );
    net.restart("v3");
    net.run(Duration::from_secs(5));
    assert_eq!(
        (net.config_text("dns", "v3").as_deref(), net.node("v3")),
        (Some("service"), v3)
    );
}
