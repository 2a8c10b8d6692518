//! Public outages of other systems as tests, frame by frame. `tests/sim/tests/public_outages` shows
//! what DNS clients would see.

mod duplicate_ids;
mod one_way_links;
mod poison_pill;
mod resurrected_data;
mod stale_plan;

use std::time::Duration;

use hivemind_core::machine::Phase;

use super::network::{Network, NodeKind, seconds};

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];

/// Three voters, two subscribers, and two hosts that have published `one of h1` and `one of h2`.
fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    let others = [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("c1", NodeKind::Subscriber),
        ("c2", NodeKind::Subscriber),
        ("h1", NodeKind::Host),
        ("h2", NodeKind::Host),
    ];
    for (name, kind) in others {
        let seeds: Vec<&str> = VOTERS
            .into_iter()
            .filter(|seed| net.nodes.contains_key(*seed))
            .collect();
        net.start(name, kind, &seeds);
        net.run(Duration::from_secs(1));
    }
    net.publish("h1", 1, "one of h1");
    net.publish("h2", 2, "one of h2");
    net.run(Duration::from_secs(4));
    assert!(
        net.nodes
            .keys()
            .all(|name| net.phase(name) == Some(Phase::Member))
    );
    assert!(
        ["c1", "c2"]
            .iter()
            .all(|subscriber| net.config_text(subscriber, "h1").as_deref() == Some("one of h1"))
    );
    net
}
