//! Runs the control plane with random faults, and checks that no acknowledged command is lost.

use std::time::Duration;

use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::keys::hash;
use hivemind_types::rng::Rng;
use hivemind_types::settings::Settings;
use hivemind_types::testing::seeds::{seeds, share};
use hivemind_types::wire::command::Outcome;

use super::network::{Network, V1, key_of, request, signed};

/// Counts the faults and outcomes of a run, so that a test can check that they occurred.
#[derive(Default, Debug, PartialEq, Eq)]
struct ChaosStats {
    crashes: u64,
    splits: u64,
    committed: u64,
    unknown: u64,
    leaders: u64,
}

/// Runs a cluster with random faults, then without. Checks that all nodes then agree and have
/// all acknowledged commands.
fn chaos(seed: u64, voters: u64) -> (Network, ChaosStats) {
    let mut settings = Settings::default();
    settings.control.voters = Some(usize::try_from(voters).unwrap());
    settings.raft.snapshot_entries = 16;
    let mut net = Network::of(seed, voters, settings);
    let mut rng = Rng::new(seed ^ 0xc4a05);
    let mut stats = ChaosStats::default();
    let nodes: Vec<NodeId> = (1..=voters).map(|number| NodeId::new(1, number)).collect();
    let mut proposed: Vec<(ProposalId, u64)> = Vec::new();
    let mut acknowledged: Vec<u64> = Vec::new();
    let without_faults = (net.latency, net.disk_latency);
    net.loss_ppm = 50_000;
    net.duplicate_ppm = 50_000;
    net.latency = (Duration::from_micros(200), Duration::from_millis(30));
    net.disk_latency = (Duration::from_micros(100), Duration::from_millis(20));
    for round in 0..120 {
        let node = nodes[usize::try_from(rng.below(voters)).unwrap()];
        match rng.below(12) {
            0 if net.node(node).control.is_some() => {
                net.crash_after(node, usize::try_from(rng.below(3)).unwrap());
                stats.crashes += 1;
            }
            1 => {
                let others: Vec<NodeId> = nodes
                    .iter()
                    .copied()
                    .filter(|other| *other != node)
                    .collect();
                net.partition(&[node], &others);
                stats.splits += 1;
            }
            2 => net.cut.clear(),
            3 => nodes
                .iter()
                .copied()
                .filter(|node| net.node(*node).control.is_none())
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|node| net.restart(node)),
            _ if net.node(node).control.is_some() => proposed.push((
                net.propose(node, signed(request(&format!("c{round}"), round))),
                round,
            )),
            _ => {}
        }
        net.run(rng.duration_below(Duration::from_millis(250)));
        collect(&net, &mut proposed, &mut acknowledged, &mut stats);
    }
    net.cut.clear();
    net.loss_ppm = 0;
    net.duplicate_ppm = 0;
    (net.latency, net.disk_latency) = without_faults;
    for node in &nodes {
        if net.node(*node).control.is_none() {
            net.restart(*node);
        }
    }
    net.until(
        Duration::from_secs(15),
        "there is a leader and all nodes agree",
        |net| {
            let leads = net
                .leader()
                .is_some_and(|leader| net.control(leader).group.is_established());
            let one = net.control(V1).cluster_state();
            leads
                && nodes.iter().all(|node| {
                    net.control(*node).cluster_state() == one
                        && net.control(*node).leader() == net.leader()
                })
        },
    );
    net.run(Duration::from_secs(6));
    collect(&net, &mut proposed, &mut acknowledged, &mut stats);
    for nonce in &acknowledged {
        assert!(
            net.cluster_state(V1)
                .member_by_key(&key_of(&format!("c{nonce}")))
                .is_some(),
            "seed {seed}: c{nonce} was acknowledged but is missing"
        );
    }
    stats.leaders = net.control(V1).term();
    (net, stats)
}

fn collect(
    net: &Network,
    proposed: &mut Vec<(ProposalId, u64)>,
    acknowledged: &mut Vec<u64>,
    stats: &mut ChaosStats,
) {
    proposed.retain(|(id, nonce)| match net.outcome(*id) {
        None => true,
        Some(Outcome::Committed { .. }) => {
            acknowledged.push(*nonce);
            stats.committed += 1;
            false
        }
        Some(Outcome::OutcomeUnknown) => {
            stats.unknown += 1;
            false
        }
        Some(Outcome::Refused(_)) => false,
    });
}

#[test]
fn acknowledged_commands_survive_faults() {
    let mut all = ChaosStats::default();
    for seed in seeds(24) {
        let (_, stats) = chaos(seed, if seed % 2 == 0 { 3 } else { 5 });
        all.crashes += stats.crashes;
        all.splits += stats.splits;
        all.committed += stats.committed;
        all.unknown += stats.unknown;
        all.leaders += stats.leaders;
    }
    assert!(
        all.crashes > share(50)
            && all.splits > share(50)
            && all.committed > share(200)
            && all.unknown > share(5)
            && all.leaders > share(60),
        "there were too few faults: {all:?}"
    );
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "only the thread differs between the runs"
)]
fn a_seed_determines_the_whole_run() {
    // raft-rs draws numbers from a generator that is different in each thread. They must not affect
    // the run.
    let trace = |seed| hash(&[chaos(seed, 3).0.lines().join("\n").as_bytes()]);
    let traces: Vec<_> = (0..3)
        .map(|_| std::thread::spawn(move || trace(77)))
        .map(|run| run.join().unwrap())
        .collect();
    assert!(traces.iter().all(|trace| *trace == traces[0]), "{traces:?}");
    assert_ne!(trace(78), traces[0]);
}
