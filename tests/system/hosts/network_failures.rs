//! Network partitions and packet loss.

use hivemind_api::model::{MemberState, Members, Problems, Status};
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};

use crate::cluster::{Cluster, VOTERS};

#[test]
fn a_leader_that_was_disconnected_becomes_a_member_again() {
    let cluster = Cluster::new(7, Family::V4);
    let before = cluster.member_ids();
    let all: Vec<usize> = (0..VOTERS).collect();
    let isolated = cluster.leader(&all);
    let others: Vec<usize> = all
        .iter()
        .copied()
        .filter(|index| *index != isolated)
        .collect();
    cluster.network.set_connected(isolated + 1, false);
    cluster.hosts[isolated].poll(&["status"], |status: &Status| status.condition.degraded);
    let output =
        cluster.hosts[isolated].hivemind(&["credential", "create", "minority", "--right", "read"]);
    assert!(
        [3, 4].contains(&output.status),
        "a minority must not commit: {output:?}"
    );
    let leader = cluster.leader(&others);
    cluster.commit(leader, "majority");
    let isolated_name = cluster.hosts[isolated].name.clone();
    cluster.hosts[leader].poll(&["members"], |list: &Members| {
        list.members
            .iter()
            .all(|member| member.name != isolated_name || member.state == MemberState::Unreachable)
    });
    cluster.network.set_connected(isolated + 1, true);
    cluster.wait_until_healthy();
    let after = cluster.member_ids();
    for (name, id) in &before {
        assert!(
            after.get(name) == Some(id) || *name == isolated_name,
            "{name} lost its membership, but was connected"
        );
    }
    assert_eq!(
        after.len(),
        before.len(),
        "the isolated host is a member again, maybe with a new id"
    );
}

#[test]
fn packet_loss_costs_no_membership() {
    let cluster = Cluster::new(5, Family::V6);
    let before = cluster.member_ids();
    let leader = cluster.leader(&[0, 1, 2]);
    let receiver = (0..VOTERS).find(|index| *index != leader).unwrap();
    let [leader_address, receiver_address] =
        [leader, receiver].map(|index| format!("fd00::{}", index + 1));
    // Packets from the leader to one voter are lost. Packets in the other direction arrive.
    cluster.hosts[receiver].namespaces.sh(&format!(
        "nft add table inet cut; nft 'add chain inet cut in {{ type filter hook input priority 0; }}'; nft add rule inet cut in ip6 saddr {leader_address} ip6 daddr {receiver_address} counter drop"
    ));
    for number in 0..5 {
        cluster.commit(leader, &format!("one way {number}"));
    }
    let counters = cluster.hosts[receiver]
        .namespaces
        .sh("nft list table inet cut; nft delete table inet cut");
    assert!(
        counters.contains("counter packets") && !counters.contains("counter packets 0 "),
        "no packets were dropped: {counters}"
    );
    for host in &cluster.hosts {
        host.namespaces
            .sh("nft add table inet loss; nft 'add chain inet loss in { type filter hook input priority 0; }'; nft add rule inet loss in iifname eth0 numgen random mod 100 '<' 10 counter drop");
    }
    for number in 0..10 {
        cluster.commit(number % VOTERS, &format!("lossy {number}"));
    }
    // With a loss of 10%, a host with little traffic may lose no packet.
    let lossy_hosts = cluster.hosts.iter().filter(|host| {
        let counters = host
            .namespaces
            .sh("nft list table inet loss; nft delete table inet loss");
        assert!(counters.contains("counter packets"), "{counters}");
        !counters.contains("counter packets 0 ")
    });
    assert!(lossy_hosts.count() > 0, "no packets were dropped");
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

#[test]
fn voters_with_the_same_nat_interface_elect_a_leader_after_any_of_them_has_died() {
    let network = VirtualNetwork::new();
    let hosts: Vec<Host> = (1..=VOTERS)
        .map(|number| Host::in_network(&network, number, Family::V4))
        .collect();
    for host in &hosts {
        // As in virtual machines whose default route leads to a NAT of their own.
        host.namespaces.sh(
            "ip link add nat0 type veth peer name nat1; ip link set nat0 up; ip link set nat1 up",
        );
        host.namespaces
            .sh("ip addr add 10.0.2.15/24 dev nat0; ip route add default via 10.0.2.2");
    }
    hosts[0]
        .set_up(&["init", "--roles", "observer,host"])
        .success();
    let mut daemons = vec![Some(hosts[0].start_daemon())];
    let token = hosts[0]
        .hivemind(&["token", "create", "--voter", "--uses", "2"])
        .success();
    for host in &hosts[1..] {
        let own = [
            "--name",
            &host.name,
            "--listen",
            "0.0.0.0:6550",
            "--data-dir",
            &host.data_dir(),
        ];
        host.hivemind(&[&["join", token.trim(), "--voter"], own.as_slice()].concat())
            .success();
        daemons.push(Some(host.start_daemon()));
    }
    let mut cluster = Cluster {
        daemons,
        hosts,
        network,
        recovery_key: String::new(),
    };
    for dead in 0..VOTERS {
        cluster.wait_until_healthy();
        cluster.wait_until_any_voter_can_stop();
        cluster.daemons[dead].take().expect("it runs").kill();
        cluster.commit((dead + 1) % VOTERS, &format!("without {dead}"));
        cluster.daemons[dead] = Some(cluster.hosts[dead].start_daemon());
    }
}

#[test]
fn a_host_with_a_wrong_address_is_a_problem_until_it_has_another() {
    let cluster = Cluster::new(1, Family::V4);
    let voter = &cluster.hosts[0];
    let host = Host::in_network(&cluster.network, 2, Family::V4);
    let token = voter.hivemind(&["token", "create"]).success();
    host.set_up(&["join", token.trim()]).success();
    let change_address = |from: &str, to: &str| {
        let settings = std::fs::read_to_string(host.path("node.toml")).unwrap();
        std::fs::write(host.path("node.toml"), settings.replace(from, to)).unwrap();
    };
    change_address("10.0.0.2", "10.9.9.9");
    // keepalived lets applications bind addresses of other machines.
    host.namespaces
        .sh("echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind");
    let daemon = host.start_daemon();
    let is_wrong = |list: &Problems| {
        list.problems.iter().any(|one| {
            one.problem
                .message
                .contains("does not answer at 10.9.9.9:6550")
        })
    };
    voter.poll(&["problems"], is_wrong);
    host.poll(&["problems"], |list: &Problems| {
        list.problems.iter().any(|one| {
            one.problem
                .message
                .contains("does not have the address 10.9.9.9")
        })
    });
    daemon.stop();
    change_address("10.9.9.9", "10.0.0.2");
    let _daemon = host.start_daemon();
    voter.poll(&["problems"], |list: &Problems| !is_wrong(list));
}
