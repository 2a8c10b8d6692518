//! How nodes resync if the events that they missed were removed.

use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_sim::roles;

use super::{
    all_know, announce_restarts, commit, has_all_configs, has_version, host,
    kill_after_announcement, start_healthy_cluster, subscriber, version,
};
use crate::{ClusterHarness, timeouts};

/// The nodes that are away while old events are removed.
const AWAY: [&str; 2] = ["web1", "dns2"];

/// A host and a subscriber restart after the events that they missed were removed. They get a
/// snapshot and keep their ids.
pub fn a_restarted_node_below_the_floor_resyncs_and_keeps_its_id<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut snapshots = None;
    let take_away = |cluster: &mut S| kill_after_announcement(cluster, &AWAY);
    let bring_back = |cluster: &mut S| {
        snapshots = cluster.sent_messages("events/snapshot");
        AWAY.into_iter().for_each(|name| cluster.restart(name));
    };
    let cluster = resync_after_compaction(options, take_away, bring_back);
    if let (Some(before), Some(after)) = (snapshots, cluster.sent_messages("events/snapshot")) {
        assert!(after >= before + 2, "both received a snapshot");
    }
    cluster
}

/// As above, for nodes that kept running but were isolated. The missing events may still reach
/// them.
pub fn an_isolated_node_below_the_floor_resyncs_and_keeps_its_id<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let take_away = |cluster: &mut S| {
        announce_restarts(cluster, &AWAY);
        cluster.isolate(&AWAY);
    };
    resync_after_compaction(options, take_away, S::heal)
}

fn resync_after_compaction<S: ClusterHarness>(
    options: S::Options,
    take_away: impl FnOnce(&mut S),
    bring_back: impl FnOnce(&mut S),
) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), subscriber("dns2"), host("web1", 1)],
    );
    let timeout = timeouts::join(cluster.settings());
    let before = AWAY.map(|name| (name, cluster.id(name)));
    let published = version(&cluster.view("dns1"), "web1").expect("it is complete");
    take_away(&mut cluster);

    cluster.add_node(host("web2", 2));
    cluster.wait_until("the others commit further events", timeout, |views| {
        let others = views
            .iter()
            .filter(|(name, _)| !AWAY.contains(&name.as_str()));
        others
            .filter(|(_, view)| view.cluster_state.members().len() == 7)
            .count()
            == 5
    });
    let floor = cluster.read("voter1").index.next();
    commit(
        &mut cluster,
        "voter1",
        ControlOperation::AdvanceEpoch { floor },
    );

    bring_back(&mut cluster);
    cluster.wait_until("both have resynced into the new epoch", timeout, |views| {
        all_know(views, 7, 7)
            && views
                .values()
                .all(|view| view.cluster_state.epoch().number == 2 && has_all_configs(view))
    });
    for (name, id) in before {
        assert_eq!(cluster.id(name), id, "{name} keeps its id");
    }
    let next = cluster.publish("web1", roles::host_sections(1, 1));
    assert!(next > published, "{next} after {published}");
    cluster.wait_until("its next config is active", timeout, |views| {
        ["dns1", "dns2"]
            .iter()
            .all(|node| has_version(views, node, "web1", next))
    });
    cluster
}
