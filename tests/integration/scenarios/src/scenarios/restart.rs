//! How a node restarts with its data.

use hivemind_sim::roles;

use super::{
    all_know, has_version, host, kill_after_announcement, start_healthy_cluster, subscriber,
    version,
};
use crate::{ClusterHarness, name, timeouts};

/// It keeps its id, learns what it missed, and continues its config versions.
pub fn a_node_that_restarts_with_its_data_keeps_its_id<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(options, vec![subscriber("dns1"), host("web1", 1)]);
    let timeout = timeouts::join(cluster.settings());
    let published = cluster.publish("web1", roles::host_sections(1, 1));
    cluster.wait_until("its config is active", timeout, |views| {
        has_version(views, "dns1", "web1", published)
    });
    let before = cluster
        .view("web1")
        .cluster_state
        .member_by_name(&name("web1"))
        .expect("it is a member")
        .clone();

    kill_after_announcement(&mut cluster, &["web1"]);
    cluster.add_node(host("web2", 2));
    cluster.wait_until("the others commit a join meanwhile", timeout, |views| {
        all_know(views, 5, 6)
    });
    cluster.restart("web1");
    cluster.wait_until("it knows what it missed", timeout, |views| {
        all_know(views, 6, 6)
    });

    let after = cluster
        .view("dns1")
        .cluster_state
        .member_by_name(&name("web1"))
        .expect("it is a member")
        .clone();
    assert_eq!(
        (after.node, after.joined),
        (before.node, before.joined),
        "it did not rejoin"
    );
    let kept = version(&cluster.view("dns1"), "web1").expect("its config stays active");
    assert!(kept >= published, "{kept} after {published}");
    let next = cluster.publish("web1", roles::host_sections(1, 2));
    assert!(next > kept, "{next} after {kept}");
    cluster.wait_until("its next version is active", timeout, |views| {
        has_version(views, "dns1", "web1", next)
    });
    cluster
}
