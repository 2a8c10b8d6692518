//! How nodes join.

use super::{all_know, has_all_configs, host, start_healthy_cluster, subscriber};
use crate::{ClusterHarness, timeouts};

/// It knows only one host, and no voter. It becomes a member, and its config is published.
pub fn a_node_joins_through_a_member_that_does_not_vote<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(options, vec![subscriber("dns1"), host("web1", 1)]);
    let newest = cluster
        .view("voter1")
        .cluster_state
        .members()
        .keys()
        .copied()
        .max();
    let timeout = timeouts::join(cluster.settings());
    cluster.add_node_through(host("web2", 2), "web1");
    cluster.wait_until("all know it", timeout, |views| all_know(views, 6, 6));
    assert!(
        Some(cluster.id("web2")) > newest,
        "an id is never used again"
    );
    cluster.wait_until("its config is active", timeout, |views| {
        has_all_configs(&views["dns1"])
    });
    cluster
}
