//! Deleted data that comes back, seen through DNS. This happened to users of chitchat and
//! memberlist.
//!
//! Here a node returns after a long absence with old configs, configs of removed hosts, and members
//! that were evicted. No other node may show any of that, and the returning node must drop it at
//! once.

use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_sim::cluster::{NodeSpec, SimCluster};
use hivemind_sim::node::NodeKind;
use hivemind_sim::roles;

use super::{answers_for_all_hosts, cluster, commit, is_up_to_date, name, run_and_check, seconds};

/// Changes the cluster while `dns2` and `web5` are away: members leave, join and publish, and old
/// events are removed.
fn change_cluster(cluster: &mut SimCluster) {
    let evicted = cluster.status("web2").expect("it runs").node;
    commit(
        cluster,
        "voter1",
        ControlOperation::Leave {
            node: evicted,
            reason: LeaveReason::Evicted,
        },
    );
    cluster.leave("web3").expect("it leaves");
    // A new host joins.
    cluster
        .join(NodeSpec {
            name: name("web6"),
            kind: NodeKind::Host,
            sections: roles::host_sections(6, 0),
        })
        .expect("it joins");
    for version in 1..=20 {
        cluster
            .publish("web1", roles::host_sections(1, version))
            .expect("it is published");
    }
    cluster.run_for(seconds(60)).expect("nothing breaks");
    let floor = cluster.read("voter1").expect("a quorum").index.next();
    commit(cluster, "voter1", ControlOperation::AdvanceEpoch { floor });
    cluster.run_for(seconds(3_600)).expect("nothing breaks");
}

fn assert_no_removed_hosts(cluster: &SimCluster, node: &str) {
    for removed in ["web2", "web3"] {
        assert!(
            !cluster.resolves(node, &name(removed)),
            "{node} answers for {removed} at {:?}",
            cluster.now()
        );
        let view = cluster.views().remove(node).expect("it has a view");
        assert!(
            view.cluster_state.member_by_name(&name(removed)).is_none()
                && view.config_of(&name(removed)).is_none(),
            "{node} knows {removed}"
        );
    }
}

fn assert_clean_return(mut cluster: SimCluster, bring_back: impl FnOnce(&mut SimCluster)) {
    let newest = cluster.active_configs("dns1").expect("it answers")[&name("web1")];
    assert_no_removed_hosts(&cluster, "dns1");
    bring_back(&mut cluster);
    // Roles run within `role_update_delay` after a view has changed, which is less than one check
    // interval.
    let mut was_up_to_date = false;
    run_and_check(&mut cluster, seconds(60), |cluster| {
        assert_no_removed_hosts(cluster, "dns1");
        assert_eq!(
            cluster
                .active_configs("dns1")
                .expect("it answers")
                .get(&name("web1")),
            Some(&newest),
            "at {:?}",
            cluster.now()
        );
        let is_up_to_date = is_up_to_date(cluster, "dns2");
        if was_up_to_date && is_up_to_date {
            assert_no_removed_hosts(cluster, "dns2");
        }
        was_up_to_date = is_up_to_date;
    });
    for node in ["dns2", "web5"] {
        assert!(is_up_to_date(&cluster, node), "{node} is up to date");
    }
    assert_eq!(
        cluster.active_configs("dns2").expect("it answers"),
        cluster.active_configs("dns1").expect("it answers")
    );
    assert!(cluster.resolves("dns1", &name("web5")) && cluster.resolves("dns2", &name("web6")));
}

#[test]
fn a_node_that_was_isolated_for_an_hour_brings_back_no_old_data() {
    let mut cluster = cluster(41);
    cluster.isolate(&["dns2", "web5"]).expect("they are there");
    change_cluster(&mut cluster);
    assert!(
        answers_for_all_hosts(&cluster, "dns2"),
        "it still shows its last state"
    );
    assert_clean_return(cluster, SimCluster::heal);
}

#[test]
fn a_node_with_an_hour_old_disk_brings_back_no_old_data() {
    let mut cluster = cluster(42);
    cluster.kill("dns2").expect("it is there");
    cluster.kill("web5").expect("it is there");
    change_cluster(&mut cluster);
    assert_clean_return(cluster, |cluster| {
        cluster.restart("dns2").expect("it starts");
        cluster.restart("web5").expect("it starts");
    });
}
