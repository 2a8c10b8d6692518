//! Crashes are reported in time, and live members are not.

use std::time::Duration;

use hivemind_types::ids::{Index, NeighborhoodId, NodeId};
use hivemind_types::testing::seeds::{seeds, share};

use super::network::{CREATED, NEIGHBORHOOD, Network, id, ms, secs};
use crate::swim::Output;
use crate::test_network::Action;

fn percentile(sorted: &[Duration], percent: usize) -> Duration {
    sorted[(sorted.len() * percent)
        .div_ceil(100)
        .clamp(1, sorted.len())
        - 1]
}

#[test]
fn three_members_report_a_crash_in_time() {
    // A 99th percentile needs all of its seeds.
    let seeds = from_env("SWIM_SEEDS", 100);
    let mut times: Vec<Duration> = (0..seeds)
        .map(|seed| {
            let mut net = Network::new(48, seed);
            net.loss_ppm = 10_000;
            net.run(secs(5) + ms(seed * 37 % 1_000));
            let victim = id(1 + seed % 48);
            let crashed = net.now;
            net.stop_node(victim);
            assert!(
                net.run_until(secs(30), |net| net.confirmed_failures().contains(&victim)),
                "seed {seed}"
            );
            assert_eq!(
                net.confirmed_failures().len(),
                1,
                "seed {seed}: a live node was reported"
            );
            net.now.since(crashed)
        })
        .collect();
    times.sort_unstable();
    let median = percentile(&times, 50);
    let p99 = percentile(&times, 99);
    let max = percentile(&times, 100);
    println!(
        "crash at 48 nodes, 1 % loss, {seeds} seeds: three reports after {median:?} (median), {p99:?} (p99), {max:?} (maximum)"
    );
    assert!(median < secs(5) && p99 < secs(8), "{median:?} {p99:?}");
}

#[test]
fn three_members_never_report_a_live_one() {
    let minutes = from_env("SWIM_MINUTES", 10);
    let mut net = Network::new(48, from_env("SWIM_SEED", 7));
    net.loss_ppm = 10_000;
    for _ in 0..minutes {
        net.run(secs(60));
        assert!(
            net.confirmed_failures().is_empty(),
            "{:?} by {:?}",
            net.confirmed_failures(),
            net.now
        );
    }
    println!(
        "{minutes} virtual minutes of 48 nodes, 1 % loss: {} failed direct probes, none by three nodes",
        net.sum(|node| node.direct_failures)
    );
    println!(
        "per node and second: {} bytes, {} frames",
        net.total_bytes() as u64 / (48 * 60 * minutes),
        net.frames * 100 / (48 * 60 * minutes)
    );
}

#[test]
fn a_neighborhood_that_starts_together_does_not_connect_all_pairs_at_once() {
    for seed in seeds(5) {
        let mut net = Network::new(48, seed);
        net.run(secs(3));
        let recipients = net.sum(|node| node.recipients.len() as u64) / 48;
        assert!(recipients <= 20, "seed {seed}: {recipients} for each node");
    }
}

/// The extent of a test. `SWIM_MINUTES=600` or `SWIM_SEEDS=2000` make it large.
#[expect(
    clippy::disallowed_methods,
    reason = "the extent of a test is not an input of the core"
)]
fn from_env(name: &str, default: u64) -> u64 {
    std::env::var(name)
        .ok()
        .map_or(default, |text| text.parse().expect("a number"))
}

#[test]
fn a_node_that_pauses_causes_no_reports_about_others() {
    let mut pauses = 0;
    let mut failures = 0;
    for seed in seeds(4) {
        let mut net = Network::new(48, seed);
        net.loss_ppm = 10_000;
        net.run(secs(5));
        let paused = id(1 + seed * 5 % 48);
        for round in 0..20 {
            net.pause(paused, secs(2 + round % 6));
            net.run(secs(8));
            pauses += 1;
        }
        assert!(
            net.confirmed_failures().iter().all(|node| *node == paused),
            "seed {seed}: {:?}",
            net.confirmed_failures()
        );
        net.run(secs(5));
        failures += net.sum(|node| node.direct_failures);
        let all_reachable = net
            .ids()
            .into_iter()
            .all(|at| net.node(at).membership.unreachable().is_empty());
        assert!(all_reachable, "seed {seed}: a member is still unreachable");
    }
    println!(
        "a node paused {pauses} times for 2 to 7 s: {failures} failed direct probes, of it and by it"
    );
    assert_eq!(pauses, 20 * share(4));
}

#[test]
fn a_node_with_too_little_cpu_time_causes_no_reports_about_others() {
    let mut net = Network::new(48, 18);
    net.run(secs(5));
    let paused = id(30);
    for _ in 0..200 {
        net.pause(paused, ms(1_600));
        net.run(ms(1_620));
    }
    assert!(
        net.confirmed_failures().iter().all(|node| *node == paused),
        "{:?}",
        net.confirmed_failures()
    );
    println!(
        "20 ms of CPU time every 1.6 s: {} failed direct probes, {} new identities",
        net.sum(|node| node.direct_failures),
        net.sum(|node| node.membership.swim_renewals().into())
    );
}

#[test]
fn a_node_that_receives_nothing_causes_no_confirmed_failure_of_others() {
    let mut net = Network::new(48, 11);
    net.run(secs(5));
    let deaf = id(20);
    for other in net.ids() {
        net.cut.insert((other, deaf));
    }
    net.run(secs(60));
    assert!(
        net.node(deaf).membership.unreachable().len() > 40,
        "it reaches no other member"
    );
    // It responds to no pings, so the reports about it are right.
    assert!(
        net.confirmed_failures().iter().all(|node| *node == deaf),
        "{:?}",
        net.confirmed_failures()
    );
    net.cut.clear();
    net.run(secs(3));
    assert!(net.node(deaf).membership.unreachable().is_empty());
}

#[test]
fn without_direct_probes_a_node_that_receives_nothing_causes_false_reports() {
    let mut net = Network::new(48, 11);
    net.settings.membership.confirm_pings = 0;
    net.run(secs(5));
    let deaf = id(20);
    for other in net.ids() {
        net.cut.insert((other, deaf));
    }
    net.run(secs(20));
    assert!(
        net.confirmed_failures().iter().any(|node| *node != deaf),
        "this shows that the tests above would find a missing direct probe"
    );
}

#[test]
fn a_single_broken_link_leaves_both_ends_reachable() {
    let mut net = Network::new(12, 12);
    net.run(secs(5));
    net.partition(&[id(3)], &[id(4)]);
    net.run(secs(120));
    assert!(
        net.confirmed_failures().is_empty(),
        "{:?}",
        net.confirmed_failures()
    );
    assert!(
        net.ids()
            .into_iter()
            .all(|at| net.node(at).membership.unreachable().is_empty())
    );
}

#[test]
fn a_restarted_node_is_probed_again_at_once() {
    for seed in seeds(20) {
        let mut net = Network::new(48, seed);
        net.loss_ppm = 10_000;
        net.run(secs(5));
        let node = id(1 + seed % 48);
        net.stop_node(node);
        // Either all members consider it unreachable, or none has noticed the stop.
        net.run(if seed % 2 == 0 { secs(15) } else { ms(300) });
        net.start(node);
        let back = |net: &Network| {
            net.ids()
                .into_iter()
                .all(|at| at == node || net.node(at).membership.swim_status(node).0)
        };
        assert!(net.run_until(secs(3), back), "seed {seed}");
        net.run(secs(20));
        assert!(back(&net), "seed {seed}: SWIM lost it again");
        assert!(
            net.ids()
                .into_iter()
                .all(|at| net.node(at).membership.unreachable().is_empty()),
            "seed {seed}"
        );
    }
}

#[test]
fn two_nodes_find_each_other_after_a_partition() {
    let mut net = Network::new(2, 13);
    net.run(secs(5));
    net.partition(&[id(1)], &[id(2)]);
    net.run(secs(30));
    assert!(net.is_unreachable(id(1), id(2)) && net.is_unreachable(id(2), id(1)));
    net.cut.clear();
    let healed = |net: &Network| {
        let up = |at, of| !net.is_unreachable(at, of) && net.node(at).membership.swim_status(of).0;
        up(id(1), id(2)) && up(id(2), id(1))
    };
    assert!(net.run_until(secs(5), healed));
}

#[test]
fn a_neighborhood_recovers_from_a_partition() {
    let mut net = Network::new(48, 14);
    net.run(secs(5));
    let (left, right): (Vec<NodeId>, Vec<NodeId>) =
        net.ids().into_iter().partition(|node| node.counter() <= 24);
    net.partition(&left, &right);
    net.run(secs(60));
    assert_eq!(net.node(id(1)).membership.unreachable().len(), 24);
    net.cut.clear();
    let healed = |net: &Network| {
        net.ids().into_iter().all(|at| {
            let membership = &net.node(at).membership;
            membership.unreachable().is_empty()
                && net
                    .ids()
                    .into_iter()
                    .all(|of| of == at || membership.swim_status(of).0)
        })
    };
    assert!(net.run_until(secs(10), healed));
}

#[test]
fn late_gossip_does_not_bring_back_a_member_that_left() {
    let mut net = Network::new(12, 15);
    net.run(secs(5));
    let left = id(12);
    // The other half of the nodes has not applied the leave, and still probes it.
    for node in 1..=6 {
        net.with(id(node), |node, ctx| node.membership.member_left(left, ctx));
    }
    net.run(secs(10));
    net.stop_node(left);
    net.run(secs(10));
    net.start(left);
    net.run(secs(10));
    for node in 1..=6 {
        assert!(
            !net.node(id(node)).membership.swim_status(left).1,
            "{node} still knows it"
        );
        assert!(!net.is_unreachable(id(node), left));
    }
    assert!(
        net.node(id(7)).membership.swim_status(left).0,
        "node 7 has not applied the leave"
    );
}

#[test]
fn the_same_seed_gives_the_same_trace() {
    let trace = |seed| {
        let mut net = Network::new(24, seed);
        net.loss_ppm = 20_000;
        net.log = Some(Vec::new());
        net.run(secs(5));
        net.stop_node(id(3));
        net.pause(id(5), secs(3));
        net.run(secs(10));
        net.start(id(3));
        net.run(secs(5));
        net.log
    };
    assert_eq!(trace(1), trace(1));
    assert_ne!(trace(1), trace(2));
}

#[test]
fn a_node_that_left_sends_nothing() {
    let mut net = Network::new(4, 19);
    net.run(secs(5));
    for node in net.ids() {
        net.with(node, |node, _| node.membership.reset());
    }
    let before = net.frames;
    net.run(secs(120));
    assert_eq!(
        net.frames, before,
        "a timer of the ended instance had an effect"
    );
    assert_eq!(net.with(id(1), |_, ctx| ctx.timers.next_due()), None);
}

#[test]
fn entering_the_same_neighborhood_again_only_updates_its_members() {
    let mut net = Network::new(5, 20);
    net.run(secs(5));
    net.stop_node(id(4));
    net.run(secs(6));
    assert!(net.is_unreachable(id(1), id(4)));
    let before = net.frames;
    net.with(id(1), |node, ctx| {
        node.membership.enter_neighborhood(
            NEIGHBORHOOD,
            CREATED,
            &[id(1), id(2), id(3), id(5), id(6)],
            ctx,
        )
    });
    assert_eq!(net.frames, before, "it announced itself again");
    let is_known = |node| net.node(id(1)).membership.swim_status(id(node)).1;
    assert_eq!(
        [2, 3, 4, 5, 6].map(is_known),
        [true, true, false, true, true]
    );
    assert!(!net.is_unreachable(id(1), id(4)));
}

#[test]
fn entering_another_neighborhood_forgets_former_neighbors() {
    let mut net = Network::new(5, 21);
    net.run(secs(5));
    net.stop_node(id(4));
    net.run(secs(6));
    net.log = Some(Vec::new());
    net.with(id(5), |node, ctx| {
        node.membership
            .enter_neighborhood(NeighborhoodId(1), Index(77), &[id(5), id(2)], ctx)
    });
    let log = net.log.take().expect("it was set above");
    let recovery = Action::Output(Output::Reachability {
        node: id(4),
        reachable: true,
    });
    assert!(
        log.iter().any(|(_, _, action)| *action == recovery),
        "{log:?}"
    );
    assert!(!net.is_unreachable(id(5), id(4)));
}

#[test]
fn a_pause_of_two_seconds_is_no_failure_even_with_a_cut_link() {
    for seed in seeds(20) {
        let mut net = Network::new(8, seed);
        net.run(secs(5) + ms(seed * 43));
        net.partition(&[id(7)], &[id(8)]);
        net.pause(id(8), secs(2) - ms(seed % 2 * 700));
        net.run(secs(6));
        assert!(net.confirmed_failures().is_empty(), "seed {seed}");
        assert!(
            seed % 2 == 0 || !net.is_unreachable(id(7), id(8)),
            "seed {seed}: a refuted suspicion ends the direct probe"
        );
    }
}
