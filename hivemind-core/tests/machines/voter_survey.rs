//! A survey shows how many failures each Raft group survives.

use std::time::Duration;

use hivemind_core::groups::{CopyState, StopObstacle};
use hivemind_core::ids::GroupId;
use hivemind_core::regions::GLOBAL;

use crate::damaged_copies::{VOTERS, cluster, restart_without};
use crate::network::{Network, NodeKind, seconds};

fn tolerated(net: &mut Network, at: &str) -> Vec<usize> {
    net.survey(at)
        .values()
        .map(|health| health.tolerated_failures())
        .collect()
}

fn obstacles(net: &mut Network, at: &str, name: &str) -> Vec<Option<StopObstacle>> {
    let node = net.node(name);
    net.survey(at)
        .values()
        .map(|health| health.stop_obstacle(node))
        .collect()
}

#[test]
fn every_node_sees_a_failure_before_the_failure_detector_does() {
    let (mut net, _) = cluster([NodeKind::RegionVoter; 3], 3);
    net.start("h1", NodeKind::Host, &["v1"]);
    net.run(seconds(2));
    for at in ["v1", "v2", "h1"] {
        assert_eq!(tolerated(&mut net, at), [1, 1, 1], "{at}");
        assert_eq!(obstacles(&mut net, at, "h1"), [None; 3], "{at}");
    }
    assert_eq!(obstacles(&mut net, "v2", "v1"), [None; 3]);
    let unknown = Some(StopObstacle::VotersUnknown);
    assert_eq!(obstacles(&mut net, "h1", "v1"), [unknown, unknown, None]);
    let failed = net.node("v3");
    net.kill("v3");
    let node = net.node("v2");
    let groups = net.survey("v2");
    for health in groups.values() {
        assert!(
            health.tolerated_failures() == 0 && health.stop_obstacle(node).is_some(),
            "{health:?}"
        );
    }
    for group in [GroupId::CONTROL, GLOBAL] {
        let health = &groups[&group];
        assert!(
            health.has_quorum()
                && health.is_voter(failed)
                && health.stop_obstacle(failed).is_none(),
            "{health:?}"
        );
    }
}

#[test]
fn a_voter_without_its_copy_does_not_count() {
    for lost in [GroupId::CONTROL, GLOBAL] {
        // The region keeps v3 from getting a new replica.
        let (mut net, _) = cluster([NodeKind::Voter, NodeKind::Voter, NodeKind::RegionVoter], 1);
        restart_without(&mut net, "v3", lost);
        net.run(seconds(1));
        for at in VOTERS {
            let health = net.survey(at).remove(&lost).expect("it exists");
            assert_eq!(
                VOTERS.map(|name| health.is_voter(net.node(name))),
                [true, true, false],
                "{at}: {health:?}"
            );
            assert_eq!(
                (health.has_quorum(), health.tolerated_failures()),
                (true, 0),
                "{at}: {health:?}"
            );
            assert_eq!(
                health.stop_obstacle(net.node("v1")),
                Some(StopObstacle::NeededForMajority)
            );
        }
    }
}

#[test]
fn a_missing_copy_is_shown_without_a_leader_too() {
    let (mut net, _) = cluster([NodeKind::RegionVoter; 3], 3);
    net.kill("v1");
    restart_without(&mut net, "v3", GLOBAL);
    net.run(seconds(10));
    let health = net.survey("v2").remove(&GLOBAL).expect("it exists");
    assert_eq!(
        (health.has_quorum(), health.copy(net.node("v3"))),
        (false, Some(CopyState::Missing))
    );
    assert!(
        health.is_voter(net.node("v2")) && !health.is_voter(net.node("v3")),
        "{health:?}"
    );
}

#[test]
fn the_first_voter_can_fail_as_soon_as_three_voters_are_shown() {
    for (delay, at) in (0..12).zip(VOTERS.into_iter().cycle()) {
        let mut net = Network::new();
        net.has_region = true;
        net.bootstrap("v1", NodeKind::Voter);
        net.run(seconds(1));
        net.start("v2", NodeKind::Voter, &["v1"]);
        net.run(seconds(1));
        net.start("v3", NodeKind::Voter, &["v1"]);
        net.run(Duration::from_millis(delay));
        let shows_three = |net: &mut Network| {
            let groups = net.survey(at);
            net.run(Duration::from_millis(1));
            !groups.is_empty()
                && groups
                    .values()
                    .all(|health| VOTERS.iter().all(|name| health.is_voter(net.node(name))))
        };
        assert!(
            (0..5_000).any(|_| shows_three(&mut net)),
            "{at} never shows three voters"
        );
        net.kill("v1");
        net.run(seconds(5));
        assert!(
            net.survey("v2").values().all(|health| health.has_quorum()),
            "after {delay} ms at {at}"
        );
    }
}
