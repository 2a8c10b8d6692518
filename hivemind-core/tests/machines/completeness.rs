//! A subscriber that starts applies no state before it has all its sources, and waits for none of
//! them for ever.

use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::{Source, SourceState};

use super::network::{Network, NodeKind, seconds};
use super::sites::has_problem;

const HOSTS: [&str; 3] = ["h1", "h2", "h3"];

fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for host in HOSTS {
        net.start(host, NodeKind::Host, &["v1"]);
        net.publish(host, 1, "old");
    }
    net.start("dns", NodeKind::Subscriber, &["v1"]);
    net.run(seconds(5));
    net
}

fn restart(net: &mut Network) {
    net.node_mut("dns").desired_versions.clear();
    net.restart("dns");
}

fn report(net: &mut Network, source: Source, state: SourceState) {
    net.handle("dns", MachineInput::SourceChanged { source, state });
}

/// The number of hosts in the state that the role has got. The role itself does not look at the
/// condition of its view.
fn applied(net: &Network) -> Option<usize> {
    net.nodes["dns"]
        .desired_versions
        .get(&0)
        .map(|versions| versions.len())
}

#[test]
fn the_first_state_has_the_host_that_joined_meanwhile() {
    // After the longer time, the node must join again.
    for (downtime, loses_cache) in [(1, false), (1, true), (20, false), (20, true)] {
        let mut net = cluster();
        net.kill("dns");
        net.start("h4", NodeKind::Host, &["v1"]);
        net.publish("h4", 1, "new");
        net.run(seconds(downtime));
        if loses_cache {
            let mut disk = net.disk("dns");
            disk.lose_cache();
            net.replace_disk("dns", disk);
        }
        restart(&mut net);
        let first = (0..5_000).find_map(|_| {
            net.run(seconds(1) / 1_000);
            applied(&net)
        });
        assert_eq!(
            first,
            Some(4),
            "down for {downtime} s, cache lost: {loses_cache}"
        );
    }
}

#[test]
fn a_missing_source_delays_the_node_while_it_arrives_and_is_then_a_problem() {
    for source in [Source::Registry, Source::OwnServices] {
        let mut net = cluster();
        restart(&mut net);
        for _ in 0..2 {
            report(&mut net, source, SourceState::Missing);
            net.run(seconds(9));
            assert_eq!(applied(&net), None, "{source:?}");
        }
        net.run(seconds(4));
        assert_eq!(applied(&net), Some(3), "{source:?}");
        assert!(has_problem(&net, "dns", ProblemKind::Role));
        report(&mut net, source, SourceState::Current);
        net.run(seconds(1));
        assert!(!has_problem(&net, "dns", ProblemKind::Role));
    }
}

#[test]
fn without_a_quorum_the_node_serves_its_copies_and_remembers_an_empty_registry() {
    for is_isolated in [false, true] {
        let mut net = cluster();
        report(&mut net, Source::Registry, SourceState::Current);
        net.kill("v1");
        net.run(seconds(5));
        net.isolate("dns", is_isolated);
        restart(&mut net);
        report(&mut net, Source::Registry, SourceState::Missing);
        report(&mut net, Source::OwnServices, SourceState::Stored);
        net.run(seconds(2));
        assert_eq!(applied(&net), Some(3));
        net.run(seconds(15));
        assert!(!has_problem(&net, "dns", ProblemKind::Role));
    }
}
