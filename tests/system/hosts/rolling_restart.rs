//! Members keep their ids when all hosts restart one after another.

use std::fs;

use hivemind_api::model::{Configs, Services};
use hivemind_test_support::network::Family;
use hivemind_test_support::wait::until;

use crate::cluster::Cluster;

fn restart_seven_hosts(family: Family) {
    let mut cluster = Cluster::new(7, family);
    let text = "addresses = [\"10.0.0.7\"]\n\n[[service]]\nname = \"web\"\nport = 80\n";
    fs::write(cluster.hosts[6].path("hosts.d/h7.toml"), text).unwrap();
    cluster.hosts[6].poll(&["configs"], |list: &Configs| {
        list.configs.iter().any(|config| config.host == "h7")
    });
    // The first host has the role observer, so it receives the configs of all hosts.
    cluster.hosts[0].poll(&["services"], |list: &Services| {
        list.services.iter().any(|service| service.name == "web")
    });
    let before = cluster.member_ids();
    for index in 0..cluster.hosts.len() {
        let host = &cluster.hosts[index];
        let ask = || host.hivemind(&["voters", "--can-stop", &host.name]);
        until(
            || format!("{} can stop; {:?}", host.name, ask()),
            || (ask().status == 0).then_some(()),
        );
        cluster.daemons[index].take().unwrap().stop();
        cluster.daemons[index] = Some(cluster.hosts[index].start_daemon());
    }
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn seven_hosts_keep_their_membership_over_ipv4() {
    restart_seven_hosts(Family::V4);
}

#[test]
fn seven_hosts_keep_their_membership_over_ipv6() {
    restart_seven_hosts(Family::V6);
}
