//! Tests of the rules by which members are removed as failed.

use std::time::Duration;

use hivemind_types::ids::{BootNonce, NodeId, ProposalId};
use hivemind_types::settings::Settings;
use hivemind_types::time::Time;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason};

use super::network::{Network, V1, V2, V3, V4};
use super::with_voters as settings;
use crate::control::health::failure_reports::FailureReports;
use crate::protocol::message::{FailureReport, MAX_REPORTED_MEMBERS, MembershipMessage};

const LONG: Duration = Duration::from_secs(10);
const H5: NodeId = NodeId::new(1, 5);
const H6: NodeId = NodeId::new(1, 6);

/// Three voters and three other members.
fn six() -> Network {
    Network::of(1, 6, settings(3))
}

fn is_member(net: &Network, node: NodeId) -> bool {
    net.cluster_state(V1).member(node).is_some()
}

#[test]
fn a_member_that_enough_reporters_and_the_leader_miss_is_removed() {
    let mut net = six();
    net.report_failed(V1, V1, H6);
    net.report_failed(V1, V2, H6);
    net.run(Duration::from_millis(500));
    assert!(is_member(&net, H6), "two of three are not enough");
    net.report_failed(V1, V4, H6);
    net.run(Duration::from_millis(500));
    assert!(!is_member(&net, H6));
    let last = net.node(V1).events.last().unwrap().event().unwrap();
    assert_eq!(
        last,
        Event::Left {
            node: H6,
            reason: LeaveReason::Failed {
                reporters: vec![V1, V2, V4]
            },
            listed: vec![]
        }
    );
}

#[test]
fn a_member_that_the_leader_hears_is_not_removed() {
    let mut net = six();
    for _ in 0..20 {
        [V1, V2, V3, V4, H5]
            .into_iter()
            .for_each(|reporter| net.report_failed(V1, reporter, H6));
        net.record_contact(V1, H6);
        net.run(Duration::from_millis(200));
    }
    assert!(is_member(&net, H6), "the leader still receives its frames");
    report_repeatedly(&mut net, &[V2, V3, V4, H5], &[H6], 10);
    assert!(
        is_member(&net, H6),
        "the leader's own probes have not failed yet"
    );
    report_repeatedly(&mut net, &[V1, V2, V3, V4, H5], &[H6], 2);
    assert!(!is_member(&net, H6), "the leader's own probes failed too");
}

#[test]
fn the_leaders_suspicion_is_enough_only_for_a_silent_member() {
    let is_member_after_suspicion = |sends_frames: bool| {
        let mut net = six();
        for _ in 0..10 {
            [V2, V3, V4]
                .into_iter()
                .for_each(|reporter| net.report_failed(V1, reporter, H6));
            net.report_suspected(V1, V1, H6);
            if sends_frames {
                net.record_frame(V1, H6);
            }
            net.run(Duration::from_millis(200));
        }
        is_member(&net, H6)
    };
    assert!(is_member_after_suspicion(true));
    assert!(!is_member_after_suspicion(false));
}

#[test]
fn the_leader_probes_a_member_as_soon_as_it_is_suspected() {
    let mut net = six();
    net.report_suspected(V1, H5, H6);
    net.run(Duration::from_millis(300));
    assert_eq!(net.node(V1).probes, [], "a single member may be malicious");
    net.report_suspected(V1, V4, H6);
    net.run(Duration::from_millis(300));
    assert_eq!(net.node(V1).probes, [H6]);
    assert_eq!(net.node(V2).probes, [], "other voters do not probe it yet");
    for _ in 0..10 {
        [V1, V2, V3, V4, H5]
            .into_iter()
            .for_each(|reporter| net.report_suspected(V1, reporter, H6));
        net.run(Duration::from_millis(200));
    }
    assert!(is_member(&net, H6), "suspicions do not remove a member");
}

#[test]
fn a_reporter_can_withdraw_its_report() {
    let mut net = six();
    net.report_failed(V1, V2, H6);
    net.send_failure_report(V1, V2, &FailureReport::default());
    net.report_failed(V1, V1, H6);
    net.report_failed(V1, V3, H6);
    net.run(Duration::from_millis(500));
    assert!(is_member(&net, H6), "the third report was withdrawn");
    net.report_failed(V1, V2, H6);
    net.run(Duration::from_millis(500));
    assert!(!is_member(&net, H6));
}

#[test]
fn a_report_with_too_many_members_is_dropped() {
    let mut net = six();
    let report = FailureReport {
        failed: vec![H6; MAX_REPORTED_MEMBERS],
        suspected: vec![H6],
    };
    net.send_failure_report(V1, V4, &report);
    assert_eq!(net.dropped_frames(V1), 1);
}

#[test]
fn an_overloaded_leader_removes_no_members() {
    let mut net = six();
    for _ in 0..20 {
        net.with(V1, |_, ctx| {
            ctx.timers.note_delay(Duration::from_secs(1), ctx.now.time)
        });
        report_repeatedly(&mut net, &[V1, V2, V3, V4], &[H6], 1);
    }
    assert!(
        is_member(&net, H6),
        "the answer may still be queued at the leader"
    );
    report_repeatedly(&mut net, &[V1, V2, V3, V4], &[H6], 5);
    assert!(!is_member(&net, H6));
}

/// Three members report 20 of 24 members as failed. The leader still receives frames from
/// `speaking` of these. Returns the number of remaining members.
fn members_after_mass_alarm(speaking: usize) -> usize {
    let mut settings = settings(3);
    settings.control.max_leaves = 100;
    let mut net = Network::of(1, 24, settings);
    let accused: Vec<NodeId> = (5..=24).map(|number| NodeId::new(1, number)).collect();
    for _ in 0..20 {
        let name = |nodes: &[NodeId]| FailureReport {
            failed: nodes.to_vec(),
            suspected: Vec::new(),
        };
        [V2, V3, V4]
            .into_iter()
            .for_each(|reporter| net.send_failure_report(V1, reporter, &name(&accused)));
        net.send_failure_report(V1, V1, &name(&accused[speaking..]));
        accused[..speaking]
            .iter()
            .for_each(|node| net.record_contact(V1, *node));
        net.run(Duration::from_millis(200));
    }
    net.cluster_state(V1).members().len()
}

#[test]
fn a_false_mass_alarm_removes_no_members() {
    assert_eq!(members_after_mass_alarm(12), 24);
}

#[test]
fn a_real_mass_failure_removes_the_silent_members() {
    assert_eq!(members_after_mass_alarm(5), 24 - 15);
}

#[test]
fn repeated_reports_count_once() {
    let mut net = six();
    for _ in 0..10 {
        net.report_failed(V1, V2, H6);
        net.run(Duration::from_millis(100));
    }
    assert!(is_member(&net, H6));
}

#[test]
fn expired_reports_do_not_count() {
    let mut net = six();
    net.report_failed(V1, V2, H6);
    net.report_failed(V1, V3, H6);
    net.run(Duration::from_millis(2500));
    net.report_failed(V1, V1, H6);
    net.run(Duration::from_millis(500));
    assert!(is_member(&net, H6));
}

#[test]
fn reports_by_or_about_unknown_nodes_are_ignored() {
    let mut net = six();
    for stranger in 90..95 {
        net.report_failed(V1, NodeId::new(1, stranger), H6);
        net.report_failed(V1, V2, NodeId::new(1, stranger));
    }
    net.report_failed(V1, H6, H6);
    net.run(Duration::from_millis(500));
    assert_eq!(net.cluster_state(V1).members().len(), 6);
}

#[test]
fn an_isolated_node_cannot_remove_other_members() {
    let mut net = six();
    for _ in 0..20 {
        for suspect in [V1, V2, V3, V4, H5] {
            net.report_failed(V1, H6, suspect);
        }
        net.run(Duration::from_millis(200));
    }
    assert_eq!(net.cluster_state(V1).members().len(), 6);
}

#[test]
fn a_leader_that_hears_no_host_removes_nobody() {
    // The leader's own connection has probably failed.
    let mut net = Network::of(1, 3, settings(1));
    net.run(Duration::from_secs(3));
    for _ in 0..10 {
        net.report_failed(V1, V1, V2);
        net.report_failed(V1, V1, V3);
        net.run(Duration::from_millis(200));
    }
    assert_eq!(net.cluster_state(V1).members().len(), 3);
    for round in 0..50 {
        assert!(
            round > 30 || is_member(&net, V2),
            "it gets time to connect again"
        );
        net.report_failed(V1, V1, V2);
        net.report_failed(V1, V3, V2);
        net.run(Duration::from_millis(200));
    }
    assert!(!is_member(&net, V2) && is_member(&net, V3));
}

#[test]
fn two_members_that_miss_each_other_both_stay() {
    let mut net = Network::of(1, 3, settings(1));
    for _ in 0..10 {
        net.report_failed(V1, V2, V3);
        net.report_failed(V1, V3, V2);
        net.run(Duration::from_millis(200));
    }
    assert_eq!(net.cluster_state(V1).members().len(), 3);
}

#[test]
fn a_restarting_member_is_removed_only_after_its_grace_period() {
    let mut net = six();
    net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: H6,
            grace: Duration::from_secs(5),
        },
    );
    let report = |net: &mut Network| {
        for reporter in [V1, V2, V3] {
            net.report_failed(V1, reporter, H6);
        }
        net.run(Duration::from_millis(500));
    };
    for _ in 0..8 {
        report(&mut net);
    }
    assert!(is_member(&net, H6));
    for _ in 0..4 {
        report(&mut net);
    }
    assert!(!is_member(&net, H6));
}

#[test]
fn a_wrong_wall_clock_does_not_prolong_a_restart() {
    let mut net = six();
    net.wall_clock.0 += 3_600_000;
    net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: H6,
            grace: Duration::from_secs(5),
        },
    );
    net.wall_clock.0 -= 3_600_000;
    for _ in 0..15 {
        for reporter in [V1, V2, V3] {
            net.report_failed(V1, reporter, H6);
        }
        net.run(Duration::from_millis(500));
    }
    assert!(!is_member(&net, H6));
}

#[test]
fn removals_have_a_maximum_rate() {
    let mut settings = settings(1);
    settings.control.max_leaves = 2;
    settings.control.failure_reporters = 2;
    let mut net = Network::of(1, 10, settings);
    let alarm = |net: &mut Network, seconds: u64| {
        for _ in 0..seconds * 5 {
            for suspect in 4..=10 {
                net.report_failed(V1, V1, NodeId::new(1, suspect));
                net.report_failed(V1, V2, NodeId::new(1, suspect));
            }
            net.run(Duration::from_millis(200));
        }
    };
    alarm(&mut net, 5);
    assert_eq!(net.cluster_state(V1).members().len(), 8);
    alarm(&mut net, 8);
    assert_eq!(net.cluster_state(V1).members().len(), 6);
}

fn report_v3_failed(net: &mut Network, rounds: u32) {
    for _ in 0..rounds {
        net.report_failed(V1, V1, V3);
        net.report_failed(V1, V2, V3);
        if net.nodes().any(|(node, _)| node == V4) {
            net.report_failed(V1, V4, V3);
        }
        net.run(Duration::from_millis(200));
    }
}

#[test]
fn a_crashed_voter_stays_if_no_replacement_exists() {
    let mut net = Network::of_voters(1, 3);
    net.crash(V3);
    report_v3_failed(&mut net, 30);
    assert_eq!(net.voters(V1), [V1, V2, V3]);
    assert!(is_member(&net, V3));
}

#[test]
fn a_crashed_voter_is_replaced_and_then_removed() {
    let mut net = Network::of(1, 4, settings(3));
    net.crash(V3);
    report_v3_failed(&mut net, 140);
    assert_eq!(net.voters(V1), [V1, V2, V3], "it may still return");
    report_v3_failed(&mut net, 30);
    assert_eq!(net.voters(V1), [V1, V2, V4]);
    assert!(!is_member(&net, V3));
}

#[test]
fn old_events_are_compacted() {
    let mut settings = settings(1);
    settings.control.compact_after_events = 8;
    let mut net = Network::of(1, 1, settings);
    for seq in 1..=30 {
        net.propose_and_wait(
            V1,
            ControlOperation::UpdateAddresses {
                node: V1,
                seq,
                addresses: Vec::new(),
            },
        );
    }
    net.until(LONG, "the floor rises", |net| {
        net.cluster_state(V1).floor().0 > 20
    });
    assert!(net.cluster_state(V1).epoch().number > 2);
    assert_eq!(
        net.control(V1).tail().first().unwrap().index,
        net.cluster_state(V1).floor()
    );
}

/// A cluster of `count` members in neighborhoods of at most four.
fn many(voters: usize, count: u64) -> Network {
    let mut settings = settings(voters);
    settings.control.neighborhoods.max_members = 4;
    settings.control.neighborhoods.min_members = 1;
    settings.control.max_leaves = 100;
    Network::of(1, count, settings)
}

/// The members of each neighborhood without a voter.
fn hoods_without_voters(net: &Network) -> Vec<Vec<NodeId>> {
    let cluster_state = net.cluster_state(V1);
    let neighborhoods = cluster_state
        .neighborhoods()
        .values()
        .map(|neighborhood| neighborhood.members.iter().copied().collect::<Vec<_>>());
    neighborhoods
        .filter(|neighborhood| {
            neighborhood
                .iter()
                .all(|node| !cluster_state.is_voter(*node))
        })
        .collect()
}

/// Sends failure reports to the leader every 200 ms.
fn report_repeatedly(net: &mut Network, reporters: &[NodeId], suspects: &[NodeId], rounds: u32) {
    for _ in 0..rounds {
        // Others are alive.
        let mut hosts = net
            .cluster_state(V1)
            .members()
            .keys()
            .copied()
            .filter(|node| !net.cluster_state(V1).is_voter(*node));
        let speaking = hosts.rfind(|host| !suspects.contains(host));
        speaking
            .iter()
            .for_each(|host| net.record_contact(V1, *host));
        for suspect in suspects {
            reporters
                .iter()
                .filter(|reporter| *reporter != suspect)
                .for_each(|reporter| net.report_failed(V1, *reporter, *suspect));
        }
        net.run(Duration::from_millis(200));
    }
}

#[test]
fn only_reports_from_neighbors_and_voters_count() {
    let mut net = many(3, 24);
    let neighborhoods = hoods_without_voters(&net);
    let suspect = neighborhoods[0][0];
    let strangers: Vec<NodeId> = neighborhoods[1].iter().copied().chain([V1]).collect();
    report_repeatedly(&mut net, &strangers, &[suspect], 20);
    assert!(
        is_member(&net, suspect),
        "only the leader among them probes it"
    );
    let neighbors: Vec<NodeId> = neighborhoods[0]
        .iter()
        .copied()
        .filter(|node| *node != suspect)
        .chain([V1])
        .collect();
    report_repeatedly(&mut net, &neighbors, &[suspect], 4);
    assert_eq!(is_member(&net, suspect), neighbors.len() < 3);
    report_repeatedly(&mut net, &[V1, V2, V3], &[suspect], 4);
    assert!(!is_member(&net, suspect));
}

#[test]
fn voters_probe_a_member_with_too_few_reports() {
    let mut net = many(3, 24);
    let neighborhood = hoods_without_voters(&net)[0].clone();
    report_repeatedly(&mut net, &[neighborhood[1]], &[neighborhood[0]], 3);
    assert_eq!(net.node(V1).probes, [], "its neighbors get some time first");
    report_repeatedly(&mut net, &[neighborhood[1]], &[neighborhood[0]], 6);
    for voter in [V1, V2, V3] {
        assert!(net.node(voter).probes.contains(&neighborhood[0]), "{voter}");
        assert!(
            net.node(voter).probes.len() <= 2,
            "probe requests are rate limited"
        );
    }
    let stranger = neighborhood[2];
    let request = MembershipMessage::ProbeRequest {
        suspect: neighborhood[0],
    };
    net.with(V2, |node, ctx| {
        node.receive_membership(stranger, request, ctx)
    });
    assert_eq!(net.dropped_frames(V2), 1, "only a voter may request probes");
}

#[test]
fn three_voters_can_remove_a_whole_neighborhood() {
    let mut net = many(3, 24);
    let neighborhood = hoods_without_voters(&net)[0].clone();
    report_repeatedly(&mut net, &[V1, V2], &neighborhood, 15);
    assert!(
        neighborhood.iter().all(|node| is_member(&net, *node)),
        "two of three possible reporters are not enough"
    );
    report_repeatedly(&mut net, &[V1, V2, V3], &neighborhood, 3);
    assert!(neighborhood.iter().all(|node| !is_member(&net, *node)));
}

#[test]
fn the_only_voter_removes_a_neighborhood_after_a_longer_time() {
    let mut net = many(1, 24);
    let neighborhoods = hoods_without_voters(&net);
    report_repeatedly(&mut net, &[V1], &neighborhoods[0], 8);
    assert!(
        neighborhoods[0].iter().all(|node| is_member(&net, *node)),
        "the reports have not lasted long enough"
    );
    report_repeatedly(&mut net, &[V1], &neighborhoods[0], 6);
    assert!(neighborhoods[0].iter().all(|node| !is_member(&net, *node)));
}

#[test]
fn an_isolated_voter_removes_no_members() {
    let mut net = many(1, 24);
    let all: Vec<NodeId> = net
        .cluster_state(V1)
        .members()
        .keys()
        .copied()
        .filter(|node| *node != V1)
        .collect();
    report_repeatedly(&mut net, &[V1], &all, 60);
    assert_eq!(net.cluster_state(V1).members().len(), 24);
}

#[test]
fn a_single_report_from_a_neighbor_is_not_credible() {
    let mut net = Network::of(1, 6, settings(3));
    net.report_failed(V1, V4, H6);
    let suspects = |net: &Network| {
        net.control(V1)
            .leader
            .failure_reports
            .suspects(net.control(V1).group.state().expect("a voter has a state"))
    };
    assert!(
        suspects(&net).is_empty(),
        "a malicious member could prevent {H6} from becoming a voter"
    );
    net.report_failed(V1, H5, H6);
    assert!(suspects(&net).contains(&H6));
}

#[test]
fn a_single_report_from_a_voter_is_credible() {
    let mut net = Network::of(1, 6, settings(3));
    net.report_failed(V1, V2, H6);
    let control = net.control(V1);
    assert!(
        control
            .leader
            .failure_reports
            .suspects(control.group.state().expect("a voter has a state"))
            .contains(&H6)
    );
}

#[test]
fn refused_removals_do_not_count_toward_the_limit() {
    let settings = Settings::default().control;
    let mut reports = FailureReports::default();
    for counter in 0..=settings.max_leaves as u64 {
        assert!(reports.may_propose(V4, &settings));
        let id = ProposalId {
            node: V1,
            boot: BootNonce::new(1, 1),
            counter,
        };
        reports.propose(V4, id, Time::ZERO);
        reports.proposal_decided(id, &Outcome::Refused(Refusal::Busy));
    }
}

#[test]
fn a_member_that_is_silent_to_the_leader_is_removed_during_a_false_alarm() {
    // One path between hosts is broken. The leader reaches all members except one.
    let mut net = Network::of(1, 24, settings(3));
    let accused: Vec<NodeId> = (5..=24).map(|number| NodeId::new(1, number)).collect();
    for _ in 0..60 {
        let report = |nodes: &[NodeId]| FailureReport {
            failed: nodes.to_vec(),
            suspected: Vec::new(),
        };
        [V2, V3, V4]
            .into_iter()
            .for_each(|reporter| net.send_failure_report(V1, reporter, &report(&accused)));
        net.send_failure_report(V1, V1, &report(&accused[..1]));
        accused[1..]
            .iter()
            .for_each(|node| net.record_contact(V1, *node));
        net.run(Duration::from_millis(200));
    }
    assert!(!is_member(&net, accused[0]));
    assert_eq!(net.cluster_state(V1).members().len(), 23);
}

#[test]
fn a_leader_that_is_always_late_transfers_leadership() {
    let mut net = six();
    for _ in 0..80 {
        if net.leader() == Some(V1) {
            net.with(V1, |_, ctx| {
                ctx.timers.note_delay(Duration::from_secs(1), ctx.now.time)
            });
        }
        net.run(Duration::from_millis(200));
    }
    assert_ne!(net.leader(), Some(V1));
}
