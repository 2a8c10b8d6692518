//! When the followers of a region learn of a commit.

use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::machine::Input;
use hivemind_core::regions::{DEFAULT_TABLE, GLOBAL, NewRecord, RegionCommand, StreamName, Subject};
use hivemind_core::wire::codec;

use crate::network::Network;
use crate::repeated_writes::cluster;

/// Returns as soon as the write has its outcome.
fn write(net: &mut Network, at: &str, request: u64) {
    let records = vec![NewRecord::new(Subject::new("a").expect("a valid key"), "x".into())];
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    let command = codec::encode(&RegionCommand::Write { stream, records, author: at.into(), batch: None }).into();
    net.handle(at, Input::ProposeToGroup { request: RequestId(request), group: GLOBAL, command });
    let is_answered = (0..100).any(|_| {
        net.run(Duration::from_micros(100));
        net.nodes[at].replies.contains_key(&RequestId(request))
    });
    assert!(is_answered);
}

fn is_current(net: &Network, follower: &str) -> bool {
    let applied = |name| net.machine(name).groups().find(|status| status.group == GLOBAL).expect("it has the region").applied;
    applied(follower) == applied("v1")
}

#[test]
fn a_single_write_is_announced_at_once_and_the_last_of_a_series_soon() {
    let mut net = cluster(1 << 20);
    write(&mut net, "v1", 1);
    net.run(Duration::from_millis(1));
    assert!(is_current(&net, "v2"));

    net.captured = Some(Vec::new());
    (2..22).for_each(|request| write(&mut net, "v1", request));
    let frames = net.captured.iter().flatten().filter(|frame| frame.from == "v1" && frame.to == "v2").count();
    assert!((20..30).contains(&frames), "{frames} frames for 20 writes");
    net.run(Duration::from_millis(5));
    assert!(is_current(&net, "v2") && is_current(&net, "v3"));
}

#[test]
fn a_follower_has_its_own_write_when_it_gets_the_outcome() {
    let mut net = cluster(1 << 20);
    for round in 0..10 {
        write(&mut net, "v1", round);
        write(&mut net, "v2", round);
        assert!(is_current(&net, "v2"));
    }
}
