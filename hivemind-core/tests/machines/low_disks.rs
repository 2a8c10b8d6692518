//! Voters that are short of room.

use hivemind_core::regions::GLOBAL;

use crate::damaged_copies::VOTERS;
use crate::network::{Network, seconds};
use crate::regions::put_within;
use crate::repeated_writes::{cluster, set_disk_full};

fn leader(net: &Network) -> &'static str {
    let leader = net.machine("v1").groups().find(|status| status.group == GLOBAL).and_then(|status| status.leader);
    VOTERS.into_iter().find(|name| Some(net.node(name)) == leader).expect("a leader")
}

fn put(net: &mut Network, at: &str) -> bool {
    put_within(net, (at, GLOBAL), "key", "1".into(), seconds(2))
}

#[test]
fn a_leader_that_is_short_of_room_hands_over_and_refuses_no_write() {
    for at in VOTERS {
        let mut net = cluster(u64::MAX);
        set_disk_full(&mut net, "v2", true);
        set_disk_full(&mut net, "v1", true);
        assert!(put(&mut net, at));
        net.run_checked(seconds(15), |net| assert_eq!(leader(net), "v3"));
    }
}

#[test]
fn leadership_rests_while_all_disks_are_full_and_moves_to_the_first_with_room() {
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
fn a_large_table_stops_only_without_a_majority_that_has_room_and_the_problem_names_the_host() {
    let mut net = crate::record_files::cluster(&VOTERS);
    set_disk_full(&mut net, "v3", true);
    for key in 0..7 {
        assert!(put_within(&mut net, ("v3", GLOBAL), &format!("large{key}"), vec![1; 500_000].into(), seconds(1)));
    }
    assert!(put(&mut net, "v1"));

    net.kill("v2");
    net.run(seconds(25));
    assert!(!put(&mut net, "v1"));
    let problems = net.machine("v1").status().problems;
    assert!(problems.iter().any(|problem| problem.finding.message.contains("data folder of v3")), "{problems:?}");

    set_disk_full(&mut net, "v3", false);
    net.run(seconds(1));
    assert!(put(&mut net, "v1"));
}
