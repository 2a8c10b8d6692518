//! Runs every scenario over real sockets, and tests that need a real disk.

use hivemind_core::machine::HaltReason;
use hivemind_tests::real_cluster::{RealCluster, fast_settings};
use hivemind_tests::{
    ClusterHarness, NodeKind, NodeSpec, for_each_scenario, name, scenarios, timeouts,
};

macro_rules! real {
    ($($scenario:ident),* $(,)?) => {
        $(
            #[test]
            fn $scenario() {
                scenarios::$scenario::<RealCluster>(fast_settings());
            }
        )*
    };
}

for_each_scenario!(real);

#[test]
fn one_of_two_nodes_with_the_same_id_stops() {
    let node = |text: &str, kind| NodeSpec {
        name: name(text),
        kind,
        sections: Vec::new(),
    };
    let nodes = vec![
        node("voter1", NodeKind::Voter),
        node("web1", NodeKind::Host),
        node("dns1", NodeKind::Subscriber),
    ];
    let mut cluster = RealCluster::start(fast_settings(), nodes);
    let timeout = timeouts::join(cluster.settings());
    cluster.wait_until("all are members", timeout, |views| {
        views.len() == 3
            && views
                .values()
                .all(|view| view.cluster_state.members().len() == 3)
    });
    let [id, others @ ..] = ["web1", "voter1", "dns1"].map(|name| cluster.id(name));
    let reason = cluster.start_with_cloned_disk("web1");
    // The cluster may remove the killed host before it hears one of the two. They join again then,
    // and get a new id.
    assert!(
        matches!(reason, HaltReason::DuplicateIdentity { node } if node >= id && !others.contains(&node)),
        "{reason:?}"
    );
}
