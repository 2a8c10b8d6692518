//! Members that are busy, or that a node cannot reach for a reason on its own side, are not
//! reported as failed.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeId;

use super::network::{Network, id, ms, secs};
use crate::protocol::message::{FailureReport, MembershipMessage};
use crate::protocol::node_message::NodeMessage;

/// The failure reports in the log, each with its sender and recipient.
pub(super) fn reports(net: &Network) -> Vec<(NodeId, NodeId, FailureReport)> {
    let reports = net.sent().filter_map(|(from, to, message)| match message {
        NodeMessage::Membership(MembershipMessage::FailureReport(report)) => {
            Some((from, to, report.clone()))
        }
        _ => None,
    });
    reports.collect()
}

#[test]
fn pings_that_never_left_do_not_count() {
    let mut net = Network::new(12, 1);
    net.run(secs(5));
    let busy = id(12);
    // It loses all connections, accepts no new ones for a while, and reaches no other node.
    for other in net.ids() {
        net.node_mut(other).unconnected.insert(busy);
        net.cut.insert((busy, other));
    }
    net.run(secs(20));
    assert!(
        net.confirmed_failures().is_empty(),
        "{:?}",
        net.confirmed_failures()
    );
    assert!(!net.is_unreachable(id(1), busy));
    net.ids()
        .into_iter()
        .for_each(|node| net.node_mut(node).unconnected.clear());
    assert!(
        net.run_until(secs(5), |net| net.confirmed_failures().contains(&busy)),
        "pings that leave count"
    );
}

#[test]
fn a_dead_host_is_found_without_a_connection() {
    let mut net = Network::new(12, 2);
    net.run(secs(5));
    let dead = id(12);
    net.stop_node(dead);
    net.ids()
        .into_iter()
        .for_each(|other| assert!(net.node_mut(other).unconnected.insert(dead)));
    let live: Vec<_> = net.ids().into_iter().filter(|node| *node != dead).collect();
    for _ in 0..4 {
        net.run(secs(3));
        live.iter().for_each(|node| {
            net.with(*node, |node, ctx| {
                node.membership.handle_dial_timeout(dead, ctx)
            })
        });
    }
    assert!(net.confirmed_failures().contains(&dead));
}

#[test]
fn one_dial_timeout_is_not_a_failure() {
    let mut net = Network::new(12, 2);
    net.run(secs(5));
    let busy = id(12);
    for other in net.ids() {
        net.node_mut(other).unconnected.insert(busy);
        net.cut.insert((busy, other));
    }
    net.run(secs(4));
    for node in (1..12).map(id) {
        net.with(node, |node, ctx| {
            node.membership.handle_dial_timeout(busy, ctx)
        });
    }
    net.run(secs(10));
    assert!(
        net.confirmed_failures().is_empty(),
        "{:?}",
        net.confirmed_failures()
    );
}

#[test]
fn voters_learn_of_missing_answers_before_the_probe_fails() {
    let mut net = Network::new(12, 3);
    net.run(secs(5));
    net.stop_node(id(12));
    net.log = Some(Vec::new());
    assert!(net.run_until(secs(10), |net| net.confirmed_failures().contains(&id(12))));
    let reports = reports(&net);
    let first = |reporter: u64| {
        reports
            .iter()
            .find(|(from, to, _)| (*from, *to) == (id(reporter), id(1)))
            .map(|(_, _, report)| report)
    };
    let expected = FailureReport {
        failed: vec![],
        suspected: vec![id(12)],
    };
    assert!(
        (4..=11).all(|node| first(node) == Some(&expected)),
        "{reports:?}"
    );
}

#[test]
fn a_member_that_answers_again_is_removed_from_the_reports() {
    let mut net = Network::new(12, 4);
    net.run(secs(5));
    let silent = id(12);
    for other in net.ids() {
        net.cut.insert((silent, other));
    }
    assert!(net.run_until(secs(10), |net| net.confirmed_failures().contains(&silent)));
    net.cut.clear();
    net.log = Some(Vec::new());
    net.run(secs(5));
    let reports = reports(&net);
    for reporter in 4..=11 {
        let last = reports
            .iter()
            .rfind(|(from, _, _)| *from == id(reporter))
            .expect("it withdraws its report");
        assert_eq!(last.2, FailureReport::default(), "{reporter}");
    }
}

#[test]
fn a_voter_gets_at_most_four_reports_a_second_from_each_member() {
    let mut net = Network::new(48, 5);
    net.run(secs(5));
    // Members that are not voters only reach the voters.
    for from in (4..=48).map(id) {
        (4..=48)
            .map(id)
            .filter(|to| *to != from)
            .for_each(|to| assert!(net.cut.insert((from, to))));
    }
    net.run(secs(20));
    net.log = Some(Vec::new());
    net.run(secs(10));
    let reports = reports(&net);
    let pairs: BTreeSet<(NodeId, NodeId)> =
        reports.iter().map(|(from, to, _)| (*from, *to)).collect();
    assert!(pairs.len() >= 45 * 3, "{} pairs", pairs.len());
    assert!(
        reports.len() <= pairs.len() * 41,
        "{} frames of {} pairs in 10 s",
        reports.len(),
        pairs.len()
    );
}

#[test]
fn a_node_that_reads_its_frames_late_reports_no_failures() {
    let mut net = Network::new(12, 6);
    net.run(secs(5));
    let late = id(5);
    net.stop_node(id(12));
    net.log = Some(Vec::new());
    for _ in 0..50 {
        net.with(late, |_, ctx| ctx.timers.note_delay(ms(400), ctx.now.time));
        net.run(ms(200));
    }
    let reports = reports(&net);
    assert!(
        reports.iter().all(|(from, _, _)| *from != late)
            && reports.iter().any(|(from, _, _)| *from == id(6)),
        "{reports:?}"
    );
    assert!(!net.is_unreachable(late, id(12)));
    net.run(secs(5));
    assert!(net.is_unreachable(late, id(12)), "it is not late any more");
}
