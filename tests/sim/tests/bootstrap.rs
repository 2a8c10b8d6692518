//! Machines with one bootstrap token, under crashes, partitions, lost disks and late starts.

use std::collections::BTreeMap;

use hivemind_sim::bootstrap::{DriverBug, Ending, Violation, run};
use hivemind_types::testing::seeds::{seeds, share};

const SEEDS: u64 = 50_000;

#[test]
fn a_token_founds_at_most_one_cluster_while_a_seed_keeps_its_disk() {
    let mut endings = BTreeMap::new();
    for seed in seeds(SEEDS) {
        let ending = run(seed, None).unwrap_or_else(|broken| panic!("seed {seed}: {broken:?}"));
        *endings.entry(ending).or_insert(0) += 1;
    }
    assert!(endings[&Ending::Founded] > share(SEEDS) / 2, "{endings:?}");
    assert!(endings[&Ending::FounderLost] > 0, "{endings:?}");
}

#[test]
fn the_checker_finds_the_second_cluster_of_a_faulty_driver() {
    for bug in [DriverBug::VolatilePromise, DriverBug::MemberAgrees] {
        let is_found = |seed| run(seed, Some(bug)) == Err(Violation::SecondCluster);
        assert!((0..SEEDS).any(is_found), "{bug:?}");
    }
}
