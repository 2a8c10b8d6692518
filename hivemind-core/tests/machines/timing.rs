//! The times after which a silent host is down, loses its ties, and loses its votes.

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::TIMING;
use hivemind_core::wire::timing::{Reboot, Timing};

use crate::network::{Network, seconds};
use crate::regions::{HOSTS, cluster, cluster_of, commit, eu, kill, put, voters};

fn state(net: &Network) -> &ClusterState {
    &net.machine("v1").view().expect("a member").cluster_state
}

#[test]
fn each_consequence_waits_for_the_time_that_an_operator_has_set() {
    let mut net = cluster(&HOSTS);
    commit(
        &mut net,
        "v1",
        ControlOperation::SetTiming {
            timing: Timing::new(seconds(10), seconds(40), seconds(70)),
        },
    );
    let [voter, plain] = ["r1", "r5"].map(|name| net.node(name));
    let since = state(&net).position().index;
    kill(&mut net, &["r1", "r5"]);
    for (step, consequences) in [(8, 0), (10, 1), (21, 1), (11, 2), (19, 2), (11, 3)] {
        net.run(seconds(step));
        let state = state(&net);
        for node in [voter, plain] {
            assert_eq!(
                state.has_failed(node) || !state.is_member(node),
                consequences >= 1
            );
            assert_eq!(state.holds_tie(node, since), consequences < 2);
        }
        assert_eq!(voters(&net, "v1").contains("r1"), consequences < 3);
        assert_eq!(
            &codec::decode::<ClusterState, { 1 << 20 }>(&codec::encode(state)).unwrap(),
            state
        );
    }
}

#[test]
fn a_repeated_report_of_a_reboot_spares_the_ties_of_the_new_boot() {
    let mut net = cluster(&HOSTS[..1]);
    let node = net.node("r1");
    let report = ControlOperation::ReportReboot {
        node,
        reboot: Reboot::new(1, 2),
    };
    let before = state(&net).position().index;
    commit(&mut net, "r1", report.clone());
    let after = state(&net).position().index;
    commit(&mut net, "r1", report);
    assert_eq!(
        [before, after].map(|since| state(&net).holds_tie(node, since)),
        [false, true]
    );
}

#[test]
fn without_the_feature_a_failed_voter_of_a_region_still_leaves_the_answers() {
    let mut net = Network::new();
    net.settings
        .features
        .retain(|feature| feature.as_str() != TIMING);
    let mut net = cluster_of(net, &HOSTS[..3]);
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    let node = net.node("r1");
    net.kill("r1");
    net.run(seconds(10));
    assert!(!state(&net).is_member(node));
    assert!(put(&mut net, "v1", "a"));
}
