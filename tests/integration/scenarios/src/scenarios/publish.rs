//! How published configs spread.

use hivemind_sim::roles;

use super::{
    all_know, has_all_configs, has_version, host, kill_after_announcement, start_healthy_cluster,
    subscriber, version,
};
use crate::{ClusterHarness, timeouts};

/// Every subscriber gets the last published config, with exactly its content.
pub fn a_published_config_reaches_every_subscriber<S: ClusterHarness>(options: S::Options) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![
            subscriber("dns1"),
            subscriber("dns2"),
            subscriber("dns3"),
            host("web1", 1),
        ],
    );
    let timeout = timeouts::spread(cluster.settings());
    let mut last = version(&cluster.view("dns1"), "web1");
    for number in 1..=3 {
        let sections = roles::host_sections(1, number);
        let seq = cluster.publish("web1", sections.clone());
        assert!(Some(seq) > last, "{seq} after {last:?}");
        last = Some(seq);
        cluster.wait_until("every subscriber has it", timeout, |views| {
            ["dns1", "dns2", "dns3"]
                .iter()
                .all(|subscriber| has_version(views, subscriber, "web1", seq))
        });
        for subscriber in ["dns1", "dns2", "dns3"] {
            let view = cluster.view(subscriber);
            let held = &view
                .config_of(&crate::name("web1"))
                .expect("it has it")
                .config;
            assert!(
                sections
                    .iter()
                    .all(|section| held.section(&section.kind) == Some(section)),
                "{subscriber}: {held:?}"
            );
        }
    }
    cluster
}

/// An isolated subscriber reconnects with an old version while the host is stopped. The newer
/// version wins on both subscribers.
pub fn a_stale_config_never_overwrites_a_newer_one<S: ClusterHarness>(options: S::Options) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![subscriber("dns1"), subscriber("dns2"), host("web1", 1)],
    );
    let timeout = timeouts::join(cluster.settings());
    cluster.isolate(&["dns2"]);
    let newer = cluster.publish("web1", roles::host_sections(1, 1));
    cluster.wait_until("one subscriber has it", timeout, |views| {
        has_version(views, "dns1", "web1", newer)
    });
    assert!(
        version(&cluster.view("dns2"), "web1") < Some(newer),
        "the other one is isolated"
    );
    kill_after_announcement(&mut cluster, &["web1"]);
    cluster.heal();
    let mut fell_back = false;
    cluster.wait_until("the other has it", timeout, |views| {
        fell_back |= !has_version(views, "dns1", "web1", newer);
        has_version(views, "dns2", "web1", newer)
    });
    assert!(!fell_back, "the newer one was overwritten");

    cluster.restart("web1");
    cluster.wait_until("it has restarted", timeout, |views| {
        all_know(views, 6, 6)
            && ["dns1", "dns2"]
                .iter()
                .all(|subscriber| has_all_configs(&views[*subscriber]))
    });
    assert!(
        version(&cluster.view("dns1"), "web1") >= Some(newer),
        "the host continues with higher versions"
    );
    cluster
}
