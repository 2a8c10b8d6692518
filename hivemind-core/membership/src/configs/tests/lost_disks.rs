//! A host whose disk was lost, rolled back or copied never publishes below a version that others
//! hold.

use std::time::Duration;

use super::network::Network;
use super::*;
use crate::context::Report;

const SECOND: Duration = Duration::from_secs(1);

fn has_jumped(net: &Network, counter: u64) -> bool {
    net.reports(id(counter))
        .any(|report| *report == Report::SeqJumped)
}

#[test]
fn after_a_rollback_of_its_disk_a_host_publishes_above_all_its_former_versions() {
    let mut net = Network::settled(20, 22);
    let old = net.disk(7);
    for round in 0..300_u32 {
        net.publish(7, format!("round {round}").as_bytes());
        net.run(SECOND / 50);
    }
    assert_eq!(net.held_seq(21, 7), Some(Seq(301)));
    net.start_with(7, old.0, old.1);
    net.run(SECOND);
    net.publish(7, b"after");
    net.run(SECOND);
    assert!(has_jumped(&net, 7));
    assert!(net.held_seq(7, 7) > Some(Seq(301)));
    assert_eq!(net.held_seq(21, 7), net.held_seq(7, 7));
    assert_eq!(net.held_seq(22, 7), net.held_seq(7, 7));
}

#[test]
fn a_host_that_is_cut_off_after_a_rollback_raises_its_seq_when_it_returns() {
    let mut net = Network::settled(20, 22);
    let old = net.disk(7);
    for round in 0..300_u32 {
        net.publish(7, format!("round {round}").as_bytes());
        net.run(SECOND / 50);
    }
    net.partition(&[id(7)], &net.ids());
    net.start_with(7, old.0, old.1);
    net.run(SECOND);
    net.publish(7, b"after");
    net.run(SECOND * 3);
    assert!(
        net.held_seq(7, 7) < Some(Seq(301)),
        "it does not know of the later versions yet"
    );
    net.cut.clear();
    net.run(SECOND * 3);
    assert!(net.held_seq(7, 7) > Some(Seq(301)));
    assert_eq!(net.held_seq(21, 7), net.held_seq(7, 7));
}

#[test]
fn if_a_disk_lost_the_config_others_keep_it_until_the_host_publishes_above_it() {
    let mut net = Network::settled(20, 22);
    net.publish(7, b"the second");
    net.run(SECOND);
    let reserved = net.disk(7).1;
    for lost in [reserved, Seq(0)] {
        let before = net.held_seq(21, 7).expect("it was published");
        net.start_with(7, None, lost);
        net.run(SECOND);
        assert_eq!(net.held_seq(21, 7), Some(before), "the config stays");
        net.publish(7, b"the next");
        net.run(SECOND);
        assert!(net.held_seq(21, 7) > Some(before));
        assert_eq!(net.held_seq(22, 7), net.held_seq(7, 7));
    }
}

#[test]
fn of_two_copies_of_a_host_the_one_that_sees_a_config_of_the_other_publishes_above_it() {
    let mut net = Network::settled(20, 22);
    let (own, reserved) = net.disk(7);
    // The copy has published under the seq that the original uses next.
    let seq = Seq(own.as_ref().map_or(0, |own| own.config.seq.0) + 1);
    let config = hivemind_types::wire::host_config::HostConfig {
        node: id(7),
        seq,
        sections: vec![super::network::section(b"of the copy")],
    };
    let entry = HeldConfig {
        member: id(7),
        config: SignedConfig::new(config, &FakeKeys::of(7)),
    };
    net.with(id(21), |node, ctx| {
        let (configs, cluster) = node.parts();
        assert!(configs.insert(entry, None, &cluster, ctx).is_ok());
    });
    net.publish(7, b"of the original");
    net.run(SECOND * 4);
    assert!(has_jumped(&net, 7));
    assert!(net.held_seq(7, 7) > Some(seq) && reserved > seq);
    assert_eq!(net.held_seq(21, 7), net.held_seq(7, 7));
    assert_eq!(net.held_seq(22, 7), net.held_seq(7, 7));
}

#[test]
fn a_replica_that_lost_its_cache_fetches_the_configs_again() {
    let mut net = Network::settled(30, 30);
    let neighborhood = net.cluster_state.neighborhood_of(id(9)).expect("a member");
    let replica =
        super::super::placement::replica_order(&net.cluster_state, neighborhood, id(9))[0];
    let counter = (1..=30)
        .find(|&counter| id(counter) == replica)
        .expect("a member");
    assert!(net.held_seq(counter, 9).is_some());
    let (own, reserved) = net.disk(counter);
    net.start_with(counter, own, reserved);
    net.run(SECOND);
    assert!(net.held_seq(counter, 9).is_some());
}
