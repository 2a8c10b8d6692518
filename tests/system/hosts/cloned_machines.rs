//! Machines that start with a copy of another one's data directory.

use hivemind_api::model::{Members, Problems, Status};
use hivemind_test_support::network::Family;

use crate::cluster::Cluster;

#[test]
fn a_clone_is_refused_while_the_original_runs_and_replaces_it_afterwards_until_it_ends() {
    let mut cluster = Cluster::new(4, Family::V4);
    let before = cluster.member_ids();
    let clone = cluster.hosts[3].cloned(&cluster.network, 5);
    assert_eq!(clone.spawn_daemon(&[]).wait(), Some(6), "{}", clone.log());
    assert!(
        clone.log().contains("10.0.0.4:6550"),
        "it names the original: {}",
        clone.log()
    );
    let doctor = clone.hivemind(&["doctor"]);
    assert!(
        doctor.status == 1
            && doctor
                .stdout
                .contains("the machine at 10.0.0.4 runs with the key"),
        "{doctor:?}"
    );
    let original = cluster.hosts[3].log();
    assert!(
        original.contains("a copy of this node's data directory")
            && original.contains("10.0.0.5:6550"),
        "{original}"
    );
    cluster.hosts[0].poll(&["problems"], |list: &Problems| {
        let problems = list.problems.iter().map(|one| &one.problem);
        problems
            .filter(|one| one.kind == "copied_identity")
            .any(|one| one.message.contains("10.0.0.5") && one.message.contains("10.0.0.4"))
    });
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
    cluster.daemons[3].take().expect("it runs").kill();
    let _daemon = clone.start_daemon();
    let is_clone = |list: &Members| {
        let member = list.members.iter().find(|member| member.name == clone.name);
        member.is_some_and(|member| {
            member
                .addresses
                .iter()
                .any(|address| address.ip().to_string() == "10.0.0.5")
        })
    };
    cluster.hosts[0].poll(&["members"], is_clone);
    assert_eq!(
        cluster.hosts[3].spawn_daemon(&[]).wait(),
        Some(6),
        "now the clone is the running one"
    );
    cluster.hosts[0].poll(&["members"], is_clone);
}

#[test]
fn a_clone_of_a_voter_is_refused_although_its_settings_have_the_address_of_the_original() {
    let cluster = Cluster::new(3, Family::V4);
    let before = cluster.member_ids();
    let clone = cluster.hosts[1].cloned(&cluster.network, 5);
    let settings = std::fs::read_to_string(clone.path("node.toml")).unwrap();
    std::fs::write(
        clone.path("node.toml"),
        settings.replace("10.0.0.5", "10.0.0.2"),
    )
    .unwrap();
    // keepalived lets applications bind addresses of other machines.
    for may_bind in [0, 1] {
        clone.namespaces.sh(&format!(
            "echo {may_bind} > /proc/sys/net/ipv4/ip_nonlocal_bind"
        ));
        assert_eq!(clone.spawn_daemon(&[]).wait(), Some(6), "{}", clone.log());
    }
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn a_clone_of_a_voter_is_refused_although_its_network_comes_up_late() {
    let cluster = Cluster::new(3, Family::V4);
    let before = cluster.member_ids();
    let leader = cluster.leader(&[0, 1, 2]);
    for (number, index) in [(5, (leader + 1) % 3), (6, leader)] {
        let clone = cluster.hosts[index].cloned(&cluster.network, number);
        cluster.network.set_connected(number, false);
        let daemon = clone.spawn_daemon(&[]);
        clone.poll(&["status"], |status: &Status| status.condition.degraded);
        cluster.commit(0, &format!("unknown to clone {number}"));
        cluster.network.set_connected(number, true);
        assert_eq!(daemon.wait(), Some(6), "{}", clone.log());
        cluster.commit(index, &format!("after clone {number}"));
        cluster.wait_until_healthy();
        assert_eq!(cluster.member_ids(), before);
    }
}
