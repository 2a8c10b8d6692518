//! Daemons that are killed.

use hivemind_test_support::network::Family;

use crate::cluster::{Cluster, VOTERS};
use crate::lost_write_check::{FENCE, KEPT, under_load};

/// The number of kills, unless the environment variable `HIVEMIND_KILLS` is set.
const DEFAULT_KILLS: usize = 10;
/// The number of acknowledged changes before each kill.
const CHANGES_BEFORE_KILL: usize = 3;

#[test]
fn the_voters_elect_a_new_leader_after_a_crash() {
    let mut cluster = Cluster::new(5, Family::V4);
    let before = cluster.member_ids();
    let leader = cluster.leader(&[0, 1, 2]);
    cluster.daemons[leader].take().unwrap().kill();
    let others: Vec<usize> = (0..VOTERS).filter(|index| *index != leader).collect();
    let new_leader = cluster.leader(&others);
    cluster.commit(new_leader, "after the crash");
    cluster.daemons[leader] = Some(cluster.hosts[leader].start_daemon());
    cluster.wait_until_healthy();
    let after = cluster.member_ids();
    for (name, id) in &before {
        assert!(
            *name == cluster.hosts[leader].name || after.get(name) == Some(id),
            "{name} lost its membership"
        );
    }
}

#[test]
fn no_acknowledged_change_is_lost_by_crashes() {
    let kills = std::env::var("HIVEMIND_KILLS").map_or(DEFAULT_KILLS, |text| text.parse().unwrap());
    let mut cluster = Cluster::new(VOTERS, Family::V4);
    let before = cluster.member_ids();
    let hosts = &cluster.hosts;
    let daemons = &mut cluster.daemons;
    let ledger = under_load(hosts, |load| {
        for kill in 0..kills {
            let index = kill % VOTERS;
            load.wait_for_acknowledged(CHANGES_BEFORE_KILL);
            daemons[index].take().unwrap().kill();
            daemons[index] = Some(hosts[index].start_daemon());
        }
    });
    cluster.wait_until_healthy();
    cluster.commit(0, FENCE);
    println!("kills: {kills}, {ledger}");
    assert!(
        ledger.existing_count() * KEPT >= kills,
        "too little load: {ledger}"
    );
    ledger.check(&cluster.hosts);
    assert_eq!(cluster.member_ids(), before);
}
