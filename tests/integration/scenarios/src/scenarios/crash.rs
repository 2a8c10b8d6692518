//! How the cluster handles crashed nodes.

use hivemind_sim::roles;

use super::{
    all_know, has_all_configs, has_version, host, kill_after_announcement, start_healthy_cluster,
    subscriber, version, voter_count,
};
use crate::{ClusterHarness, timeouts};

/// Its removal is committed and its names disappear. After a restart it rejoins as a new member.
pub fn a_killed_host_is_removed_and_rejoins_under_a_new_id<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), host("web1", 1), host("web2", 2)],
    );
    let before = cluster.id("web1");
    let leave = timeouts::leave(cluster.settings(), 6);
    let join = timeouts::join(cluster.settings());
    cluster.kill("web1");
    cluster.wait_until(
        "its removal is known, and its config is gone",
        leave,
        |views| all_know(views, 5, 5) && version(&views["dns1"], "web1").is_none(),
    );
    assert!(
        version(&cluster.view("dns1"), "web2").is_some(),
        "the other host's config stays"
    );

    cluster.restart("web1");
    cluster.wait_until("it has rejoined", join, |views| {
        all_know(views, 6, 6) && has_all_configs(&views["dns1"])
    });
    assert!(cluster.id("web1") > before, "an id is never used again");
    cluster
}

/// It restarts before it is reported as failed, so no event is committed.
pub fn a_host_that_restarts_before_its_removal_keeps_its_id<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(options, vec![subscriber("dns1"), host("web1", 1)]);
    let timeout = timeouts::join(cluster.settings());
    let before = cluster.view("web1");
    cluster.kill("web1");
    cluster.restart("web1");
    cluster.wait_until("all know it again", timeout, |views| all_know(views, 5, 5));
    assert_eq!(cluster.id("web1"), before.node);
    assert_eq!(
        cluster.view("web1").cluster_state.position(),
        before.cluster_state.position(),
        "nothing was committed"
    );
    let seq = cluster.publish("web1", roles::host_sections(1, 1));
    cluster.wait_until("its new config is active", timeout, |views| {
        has_version(views, "dns1", "web1", seq)
    });
    cluster
}

/// The other voters commit a join meanwhile. After its restart it is a voter again and knows what
/// it missed.
pub fn a_killed_leader_is_replaced_and_votes_again_after_a_restart<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(options, vec![subscriber("dns1"), host("web1", 1)]);
    let timeout = timeouts::election(cluster.settings()) * 2 + timeouts::join(cluster.settings());
    let leader_id = cluster
        .status("voter1")
        .and_then(|status| status.leader)
        .expect("a voter of a formed cluster knows its leader");
    let leader = cluster
        .view("dns1")
        .cluster_state
        .member(leader_id)
        .expect("a leader is a member")
        .name
        .to_string();
    kill_after_announcement(&mut cluster, &[&leader]);
    cluster.add_node(host("web2", 2));
    cluster.wait_until("a join is granted without it", timeout, |views| {
        all_know(views, 5, 6)
    });

    cluster.restart(&leader);
    cluster.wait_until("it knows what it missed", timeout, |views| {
        all_know(views, 6, 6) && views.values().all(|view| voter_count(view) == 3)
    });
    assert_eq!(cluster.id(&leader), leader_id);
    let position = cluster.read(&leader);
    assert!(
        position.index
            >= cluster
                .view("dns1")
                .cluster_state
                .member(cluster.id("web2"))
                .expect("it joined")
                .joined
    );
    cluster
}
