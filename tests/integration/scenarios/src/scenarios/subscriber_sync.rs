//! How a new subscriber gets all configs.

use super::{
    has_all_configs, has_version, host, kill_after_announcement, start_healthy_cluster, subscriber,
    version,
};
use crate::{ClusterHarness, timeouts};

/// It has all configs before it reports that it is complete, even of hosts that published earlier.
pub fn the_first_subscriber_gets_all_configs_from_the_hosts<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![host("web1", 1), host("web2", 2), host("web3", 3)],
    );
    let timeout = timeouts::join(cluster.settings());
    let versions = ["web1", "web2", "web3"].map(|host| {
        (
            host,
            version(&cluster.view(host), host).expect("it has published"),
        )
    });
    cluster.add_node(subscriber("dns1"));
    let mut was_wrongly_complete = false;
    cluster.wait_until("it has all configs", timeout, |views| {
        let Some(view) = views.get("dns1") else {
            return false;
        };
        was_wrongly_complete |= !view.condition.incomplete && view.hosts().count() < 3;
        has_all_configs(view)
    });
    assert!(
        !was_wrongly_complete,
        "it reported that it was complete, but it was not"
    );
    assert!(
        versions
            .iter()
            .all(|(host, seq)| has_version(&cluster.views(), "dns1", host, *seq))
    );
    cluster
}

/// It gets all configs although every host is stopped.
pub fn a_later_subscriber_gets_all_configs_from_other_subscribers<S: ClusterHarness>(
    options: S::Options,
) -> S {
    let hosts = ["web1", "web2", "web3"];
    let mut cluster: S = start_healthy_cluster(
        options,
        vec![
            subscriber("dns1"),
            host("web1", 1),
            host("web2", 2),
            host("web3", 3),
        ],
    );
    let timeout = timeouts::join(cluster.settings());
    let versions = hosts.map(|host| {
        (
            host,
            version(&cluster.view("dns1"), host).expect("it is complete"),
        )
    });
    kill_after_announcement(&mut cluster, &hosts);
    let requests_before = cluster.sent_messages("configs/fetch");
    cluster.add_node(subscriber("dns2"));
    cluster.wait_until("it has all configs", timeout, |views| {
        let view = views.get("dns2");
        view.is_some_and(|view| has_all_configs(view))
            && versions
                .iter()
                .all(|(host, seq)| has_version(views, "dns2", host, *seq))
    });
    let expected_requests = requests_before.map(|count| count + 1);
    assert!(
        cluster.sent_messages("configs/fetch") <= expected_requests,
        "it fetched all missing configs with one request"
    );
    cluster
}
