//! Voters that are low on disk space.

use std::time::Duration;

use hivemind_core::regions::GLOBAL;
use hivemind_core::storage::DISK_RESERVE;

use crate::damaged_copies::VOTERS;
use crate::network::{Network, seconds};
use crate::regions::put_within;
use crate::repeated_writes::{cluster, set_disk_full};

fn leader(net: &Network) -> &'static str {
    let leader = net
        .machine("v1")
        .groups()
        .find(|status| status.group == GLOBAL)
        .and_then(|status| status.leader);
    VOTERS
        .into_iter()
        .find(|name| Some(net.node(name)) == leader)
        .expect("a leader")
}

fn put(net: &mut Network, at: &str) -> bool {
    put_within(net, (at, GLOBAL), "key", "1".into(), seconds(2))
}

#[test]
fn a_leader_that_is_short_of_space_hands_over_and_refuses_no_write() {
    for at in VOTERS {
        let mut net = cluster(u64::MAX);
        set_disk_full(&mut net, "v2", true);
        set_disk_full(&mut net, "v1", true);
        assert!(put(&mut net, at));
        net.run_checked(seconds(15), |net| assert_eq!(leader(net), "v3"));
    }
}

#[test]
fn leadership_rests_while_all_disks_are_full_and_moves_to_the_first_with_space() {
    let mut net = cluster(u64::MAX);
    for name in VOTERS {
        set_disk_full(&mut net, name, true);
    }
    net.run_checked(seconds(15), |net| assert_eq!(leader(net), "v1"));
    assert!(!put(&mut net, "v2"));
    set_disk_full(&mut net, "v2", false);
    net.run(seconds(1));
    assert!(put(&mut net, "v1"));
    assert_eq!(leader(&net), "v2");
}

#[test]
fn a_large_table_stops_only_without_a_majority_that_has_space_and_the_problem_names_the_host() {
    let mut net = crate::record_files::cluster(&VOTERS);
    set_disk_full(&mut net, "v3", true);
    for key in 0..7 {
        assert!(put_within(
            &mut net,
            ("v3", GLOBAL),
            &format!("large{key}"),
            vec![1; 500_000].into(),
            seconds(1)
        ));
    }
    assert!(put(&mut net, "v1"));

    net.kill("v2");
    net.run(seconds(25));
    assert!(!put(&mut net, "v1"));
    let problems = net.machine("v1").status().problems;
    assert!(
        problems
            .iter()
            .any(|problem| problem.finding.message.contains("data folder of v3")),
        "{problems:?}"
    );

    set_disk_full(&mut net, "v3", false);
    net.run(seconds(1));
    assert!(put(&mut net, "v1"));
}

#[test]
fn a_follower_that_starts_without_space_waits_before_it_writes_a_snapshot_of_its_own() {
    let mut net = crate::record_files::cluster(&VOTERS);
    let snapshot_index = |net: &Network, name: &str| {
        net.disk(name).recover().raft_logs[&GLOBAL]
            .snapshot
            .as_ref()
            .expect("a snapshot")
            .index
    };
    net.kill("v3");
    // The disk reports that its reserve is used up. It takes no file, so a snapshot is due after 16
    // MiB of entries.
    net.disk("v3")
        .files
        .set_capacity(Some(DISK_RESERVE.wrapping_neg()));
    let before = snapshot_index(&net, "v3");
    net.restart("v3");
    net.run(seconds(1));
    for _ in 0..36 {
        assert!(put_within(
            &mut net,
            ("v1", GLOBAL),
            "large",
            vec![1; 500_000].into(),
            Duration::from_millis(200)
        ));
    }
    assert!(snapshot_index(&net, "v2") > before);
    assert_eq!(snapshot_index(&net, "v3"), before);
    net.run(seconds(15));
    assert!(snapshot_index(&net, "v3") > before);
}
