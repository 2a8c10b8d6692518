//! The shore refuses a ship for its version, or after a restore. The ship works on its own until
//! that is repaired.

use hivemind_core::keys::Keys as _;
use hivemind_core::machine::Phase;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::access::AdmissionPolicy;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::feature::FeatureName;

use crate::backup::{backup, restore};
use crate::enrollment::{create_token, enroll};
use crate::network::{Network, NodeKind, keys_of, seconds};
use crate::recovery::follow;
use crate::sites::{has_problem, served, view};

const ABOARD: [&str; 2] = ["bridge", "engine"];

/// The voter `v1`, and the subscriber `dns`.
fn shore() -> Network {
    let mut net = Network::new();
    net.settings.control.admission = AdmissionPolicy::Enrolled;
    net.settings.control.recovery_key = Some(keys_of("recovery").public());
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(2));
    admit(&mut net, "v1", "dns", NodeKind::Subscriber);
    net.start("dns", NodeKind::Subscriber, &["v1"]);
    net.run(seconds(2));
    net
}

fn admit(net: &mut Network, voter: &str, host: &str, kind: NodeKind) {
    let token = format!("{voter}{host}");
    for command in [create_token(&token, 1), enroll(&token, host, kind)] {
        net.propose(voter, 1, command);
        net.run(seconds(1));
    }
}

fn add_ship(net: &mut Network) {
    for (host, kind) in [("bridge", NodeKind::Subscriber), ("engine", NodeKind::Host)] {
        admit(net, "v1", host, kind);
        net.start_in_site(host, kind, &["v1"], "aurora", true);
    }
    net.publish("engine", 1, "old");
    net.run(seconds(6));
}

fn assert_works_while_refused(net: &mut Network, voter: &str) {
    net.run_checked(seconds(60), |net| {
        assert!(served(net, "bridge").contains("engine"))
    });
    ABOARD.iter().for_each(|host| net.restart(host));
    net.publish("engine", 2, "at sea");
    net.run(seconds(60));
    assert!(served(net, "bridge").contains("engine"));
    assert_eq!(
        net.config_text("bridge", "engine").as_deref(),
        Some("at sea")
    );
    for at in [voter, "bridge", "engine"] {
        assert!(has_problem(net, at, ProblemKind::NotAdmitted), "{at}");
    }

    net.captured = Some(Vec::new());
    net.run(seconds(80));
    let frames = net.captured.take().unwrap();
    let sent = frames
        .iter()
        .filter(|frame| frame.from == "bridge" && frame.to != "engine")
        .count();
    assert!((1..=9).contains(&sent), "{sent} frames");
}

fn assert_returns(net: &mut Network, voter: &str) {
    net.run(seconds(90));
    for at in ["dns", "bridge"] {
        assert!(served(net, at).contains("engine"), "{at}");
    }
    for at in [voter, "dns", "bridge", "engine"] {
        assert_eq!(
            view(net, at).cluster_state.position(),
            view(net, voter).cluster_state.position(),
            "{at}"
        );
        assert!(
            !has_problem(net, at, ProblemKind::NotAdmitted)
                && !has_problem(net, at, ProblemKind::UnconfirmedRecovery),
            "{at}"
        );
    }
}

/// The ship is downgraded while it is away, and the shore enables the feature.
fn outdated_ship(feature: &FeatureName) -> Network {
    let mut net = shore();
    net.settings.features.insert(feature.clone());
    ["v1", "dns"].iter().for_each(|host| net.restart(host));
    net.run(seconds(5));
    add_ship(&mut net);
    net.cut_site("aurora", true);
    net.settings.features.remove(feature);
    ABOARD.iter().for_each(|host| net.restart(host));
    net.propose(
        "v1",
        2,
        ControlOperation::EnableFeature {
            feature: feature.clone(),
        },
    );
    net.run(seconds(10));
    net.cut_site("aurora", false);
    assert_works_while_refused(&mut net, "v1");
    net
}

#[test]
fn a_ship_without_an_enabled_feature_works_until_it_is_upgraded_host_by_host() {
    let feature = FeatureName::new("next").unwrap();
    let mut net = outdated_ship(&feature);
    net.settings.features.insert(feature);
    net.restart("engine");
    net.run(seconds(30));
    assert_eq!(net.phase("bridge"), Some(Phase::Member));
    net.restart("bridge");
    assert_returns(&mut net, "v1");
}

#[test]
fn an_eviction_stops_a_refused_host() {
    let mut net = outdated_ship(&FeatureName::new("next").unwrap());
    net.propose(
        "v1",
        3,
        ControlOperation::Leave {
            node: net.node("engine"),
            reason: LeaveReason::Evicted,
        },
    );
    net.run(seconds(60));
    assert!(net.nodes["engine"].halted.is_some());
    assert_eq!(net.phase("bridge"), Some(Phase::Member));
    assert!(!served(&net, "bridge").contains("engine"));
}

#[test]
fn a_ship_that_joined_after_the_backup_works_until_it_is_admitted_again() {
    let mut net = shore();
    let backup = backup(&net, "v1");
    add_ship(&mut net);
    net.kill("v1");
    restore(&mut net, "v2", backup, 1, Some("recovery"));
    assert_works_while_refused(&mut net, "dns");
    for (host, kind) in [("bridge", NodeKind::Subscriber), ("engine", NodeKind::Host)] {
        admit(&mut net, "v2", host, kind);
        net.restart(host);
        // The join token has this address.
        net.set_seeds(host, vec![net.nodes["v2"].address]);
    }
    assert_returns(&mut net, "v2");
}

#[test]
fn a_ship_finds_a_restore_at_a_new_address_and_is_a_problem_until_it_may_follow() {
    for key in [Some("recovery"), None] {
        let mut net = shore();
        add_ship(&mut net);
        let backup = backup(&net, "v1");
        net.kill("v1");
        let statement = restore(&mut net, "v2", backup, 1, key);
        if key.is_none() {
            follow(&mut net, "dns", &statement).unwrap();
            net.run_checked(seconds(100), |net| {
                assert!(served(net, "bridge").contains("engine"))
            });
            assert!(has_problem(&net, "dns", ProblemKind::UnconfirmedRecovery));
            ABOARD
                .iter()
                .for_each(|host| follow(&mut net, host, &statement).unwrap());
        }
        assert_returns(&mut net, "v2");
    }
}

#[test]
fn a_ship_works_if_its_link_fails_between_the_notice_of_a_restore_and_the_new_state() {
    let mut net = shore();
    add_ship(&mut net);
    let backup = backup(&net, "v1");
    net.kill("v1");
    let statement = restore(&mut net, "v2", backup, 1, Some("recovery"));
    net.cut_site("aurora", true);
    ABOARD
        .iter()
        .for_each(|host| follow(&mut net, host, &statement).unwrap());
    net.restart("bridge");
    net.publish("engine", 2, "at sea");
    net.run(seconds(45));
    assert_eq!(
        net.config_text("bridge", "engine").as_deref(),
        Some("at sea")
    );
    net.cut_site("aurora", false);
    assert_returns(&mut net, "v2");
}
