//! A cluster that lacks the features up to 0.1.5 passes the gate after a full stop. Without any
//! feature, a machine applies and stores by the rules of the first release.

use std::time::Duration;

use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{MachineInput, Phase};
use hivemind_core::regions::{DEFAULT_TABLE, GLOBAL, NewRecord, StreamName, Subject};
use hivemind_core::rng::Rng;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::{self, FeatureName, V0_1_5, V0_2_0};
use hivemind_core::{ComparisonFinding, comparison};
use hivemind_records::{Operation, wire};

use crate::damaged_copies::VOTERS;
use crate::enrollment::create_token;
use crate::network::{Network, NodeKind, seconds};
use crate::regions::{cluster_of, commit, eu, keys, kill, put, region};
use crate::sites::{served, view};

const REGION_VOTERS: [&str; 3] = ["r1", "r2", "r3"];
const ALL: [&str; 6] = ["v1", "v2", "v3", "r1", "r2", "r3"];

/// Restarts all nodes that run, at once, with all features.
pub(crate) fn upgrade(net: &mut Network) {
    net.settings.features = feature::known();
    let running = net.nodes.iter().filter(|(_, node)| node.machine.is_some());
    for name in Vec::from_iter(running.map(|(name, _)| name.clone())) {
        net.restart(&name);
    }
}

/// Like [`upgrade`], and waits until the node `at` is behind the gate.
pub(crate) fn pass_gate(net: &mut Network, at: &str) {
    upgrade(net);
    net.run(seconds(15));
    assert!(view(net, at).cluster_state.has_passed_gate());
}

/// [`ALL`] without any feature. The region `eu` has the key `old`.
fn old_cluster() -> Network {
    let mut net = Network::new();
    net.settings.features.clear();
    net.has_region = true;
    net.uses_files = true;
    let mut net = cluster_of(net, &REGION_VOTERS);
    commit(
        &mut net,
        "v1",
        ControlOperation::CreateRegion {
            name: eu(),
            voters: 3,
        },
    );
    assert!(put(&mut net, "v1", "old"));
    net
}

fn groups(net: &Network) -> [(GroupId, [&'static str; 3]); 3] {
    let (eu, _) = region(net, "v1").expect("it exists");
    [
        (GroupId::CONTROL, VOTERS),
        (GLOBAL, VOTERS),
        (eu, REGION_VOTERS),
    ]
}

/// Each voter proposes to its groups while links fail, and then all stop. So their logs end with
/// different entries, and none knows which are committed.
fn stop_with_unequal_logs(net: &mut Network, rng: &mut Rng) {
    let groups = groups(net);
    for round in 0..4 {
        let cut = ALL[rng.below(ALL.len() as u64) as usize];
        net.isolate(cut, true);
        for (number, (group, voters)) in (0..).zip(groups) {
            for at in voters {
                let name = format!("{at}-{round}");
                let request = RequestId(100 + round * 10 + number);
                if group == GroupId::CONTROL {
                    net.propose(at, request.0, create_token(&name, 1));
                } else {
                    let command = write(&name).into();
                    net.handle(
                        at,
                        MachineInput::ProposeToGroup {
                            request,
                            group,
                            command,
                        },
                    );
                }
            }
        }
        // Some rounds outlast an election, but not the last.
        let limit = if round < 3 { 2_500_000 } else { 4_000 };
        net.run(Duration::from_micros(rng.below(limit)));
        net.isolate(cut, false);
    }
    kill(net, &ALL);
}

fn write(key: &str) -> Vec<u8> {
    let record = NewRecord::new(Subject::new(key).expect("a valid key"), "1".into());
    wire::encode_operation(&Operation::Write {
        stream: StreamName::new(DEFAULT_TABLE).expect("a valid name"),
        records: [record].into(),
        author: "test".into(),
        batch: None,
    })
}

/// What `hivemind region verify` does.
fn assert_equal_replicas(net: &mut Network, seed: u64) {
    for (group, voters) in groups(net) {
        net.handle(
            voters[0],
            MachineInput::CompareCopies {
                group,
                trusted: None,
            },
        );
        net.run(seconds(10));
        let status = comparison(net.machine(voters[0]), group);
        let verdict = status
            .and_then(|status| status.last)
            .expect("a round has ended");
        assert_eq!(
            (verdict.finding, verdict.agreeing.len()),
            (ComparisonFinding::Equal, 3),
            "{group:?} with the seed {seed}"
        );
    }
}

#[test]
fn voters_with_unequal_logs_that_crash_around_the_gate_end_with_equal_replicas() {
    for seed in 0..12 {
        let mut rng = Rng::new(seed);
        let mut net = old_cluster();
        stop_with_unequal_logs(&mut net, &mut rng);
        net.settings.features = feature::known();
        ALL.iter().for_each(|name| net.restart(name));

        // Each crash of a voter comes just after it has applied something, up to the end of the gate.
        let position = |net: &Network, name| net.machine(name).status().position;
        for _ in 0..6 {
            let victim = VOTERS[rng.below(3) as usize];
            let before = position(&net, victim);
            let end = net.now + seconds(4);
            while position(&net, victim) == before && net.now < end {
                net.run(Duration::from_millis(1));
            }
            net.restart(victim);
            net.restart(REGION_VOTERS[rng.below(3) as usize]);
        }

        net.run(seconds(30));
        for name in ALL {
            assert!(
                view(&net, name).cluster_state.has_passed_gate(),
                "{name} with the seed {seed}"
            );
        }
        assert!(put(&mut net, "v1", "new"));
        let keys = keys(&mut net, "v2").unwrap();
        assert!(
            ["old", "new"]
                .iter()
                .all(|key| keys.contains(&key.to_string()))
        );
        assert_equal_replicas(&mut net, seed);
    }
}

#[test]
fn the_gate_overrides_all_holds_but_that_of_the_newest_feature() {
    let mut net = old_cluster();
    for feature in feature::known() {
        commit(&mut net, "v1", ControlOperation::HoldFeature { feature });
    }
    pass_gate(&mut net, "v1");
    net.skip_time(Duration::from_hours(48));
    net.run(seconds(10));
    let state = &view(&net, "v1").cluster_state;
    assert!(state.is_held(&FeatureName::known(V0_2_0)) && !state.has_feature(V0_2_0));
}

#[test]
fn the_gate_does_not_wait_for_voters_that_never_return() {
    let mut net = old_cluster();
    kill(&mut net, &["v3", "r3"]);
    pass_gate(&mut net, "v1");
    assert!(put(&mut net, "v1", "new"));
    assert_eq!(keys(&mut net, "v2").unwrap(), ["new", "old"]);
}

#[test]
fn voters_that_return_after_the_gate_catch_up() {
    let mut net = old_cluster();
    kill(&mut net, &["v3", "r3"]);
    pass_gate(&mut net, "v1");
    assert!(put(&mut net, "v1", "new"));
    net.restart("v3");
    net.restart("r3");
    net.run(seconds(40));
    assert_equal_replicas(&mut net, 0);
}

#[test]
fn a_dormant_host_keeps_its_id() {
    let mut net = Network::new();
    net.settings
        .features
        .retain(|name| ![V0_1_5, V0_2_0].contains(&name.as_str()));
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(2));
    for name in ["witness", "sleeper"] {
        net.start_in_site(name, NodeKind::Host, &["v1"], "oslo", false);
    }
    net.run(seconds(8));
    let id = net.node("sleeper");
    net.kill("sleeper");
    net.run(seconds(90));
    assert!(view(&net, "v1").cluster_state.is_dormant(id));

    // The newest feature is not part of the gate, and would take the id.
    let feature = FeatureName::known(V0_2_0);
    commit(&mut net, "v1", ControlOperation::HoldFeature { feature });
    pass_gate(&mut net, "v1");
    assert!(view(&net, "v1").cluster_state.is_dormant(id));
    net.restart("sleeper");
    net.run(seconds(15));
    assert_eq!(net.node("sleeper"), id);
    assert!(!view(&net, "v1").cluster_state.has_failed(id));
}

#[test]
fn a_ship_returns_a_month_after_the_gate() {
    let mut net = Network::new();
    net.settings
        .features
        .retain(|name| !name.as_str().starts_with("v0-"));
    net.bootstrap("v1", NodeKind::Voter);
    net.run(seconds(2));
    net.start("dns", NodeKind::Subscriber, &["v1"]);
    net.start_in_site("bridge", NodeKind::Subscriber, &["v1"], "aurora", true);
    net.start_in_site("engine", NodeKind::Host, &["v1"], "aurora", true);
    net.run(seconds(8));
    net.cut_site("aurora", true);
    net.run(seconds(30));

    pass_gate(&mut net, "v1");
    net.publish("engine", 1, "at sea");
    net.skip_time(Duration::from_hours(24 * 30));
    net.run(seconds(30));
    assert!(served(&net, "bridge").contains("engine"));

    net.cut_site("aurora", false);
    net.run(seconds(120));
    for name in ["bridge", "engine"] {
        assert_eq!(net.phase(name), Some(Phase::Member));
        assert!(view(&net, name).cluster_state.has_passed_gate());
    }
    assert_eq!(net.config_text("dns", "engine").as_deref(), Some("at sea"));
}
