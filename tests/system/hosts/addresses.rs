//! Addresses that a machine does not have, loses, or gets late.

use std::net::SocketAddr;

use hivemind_api::model::{Members, Status};
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::wait::until;

#[test]
fn a_dns_address_that_the_machine_lacks_is_a_problem_until_it_has_it() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    let init = |listen: &str| {
        host.set_up(&[
            "init",
            "--roles",
            "dns_processor,host",
            "--set",
            &format!("dns_processor.listen={listen}"),
        ])
    };
    assert_eq!(
        init("10.9.9.9").status,
        1,
        "the server would answer nowhere"
    );
    assert_eq!(
        init("0.0.0.0,127.0.0.1").status,
        2,
        "the second could never be bound"
    );
    let created = init("127.0.0.1,10.9.9.9");
    assert!(
        created.status == 0 && created.stderr.contains("10.9.9.9 is not an address"),
        "{created:?}"
    );
    let _daemon = host.start_daemon();
    let has_problem = |status: &Status| {
        status
            .problems
            .iter()
            .any(|problem| problem.message.contains("10.9.9.9"))
    };
    let answers = |server: &str| {
        host.namespaces
            .sh(&format!("dig +short @{server} hive SOA"))
            .contains("hive.")
    };
    host.poll(&["status"], has_problem);
    assert!(answers("127.0.0.1"));
    host.namespaces.sh("ip addr add 10.9.9.9/32 dev lo");
    host.poll(&["status"], |status: &Status| !has_problem(status));
    assert!(answers("10.9.9.9"));
    // keepalived lets applications bind addresses of other machines.
    host.namespaces
        .sh("echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind && ip addr del 10.9.9.9/32 dev lo");
    host.poll(&["status"], has_problem);
}

/// Runs `init` or `join` without naming an IP address.
fn set_up_without_address(host: &Host, arguments: &[&str]) {
    host.hivemind(
        &[
            arguments,
            &["--name", &host.name, "--data-dir", &host.data_dir()],
        ]
        .concat(),
    )
    .success();
}

fn replace_address(host: &Host, old: &str, new: &str) {
    host.namespaces.sh(&format!(
        "ip addr del {old}/24 dev eth0; ip addr add {new}/24 dev eth0"
    ));
}

/// Waits until the list of members and the DNS server of `voter` have only this address for `host`.
fn wait_for_address(voter: &Host, host: &Host, ip: &str) {
    let addresses = [SocketAddr::new(ip.parse().unwrap(), 6550)];
    voter.poll(&["members"], |list: &Members| {
        list.members
            .iter()
            .any(|member| member.name == host.name && member.addresses == addresses)
    });
    let ask = || {
        voter.namespaces.sh(&format!(
            "dig +short @127.0.0.1 -p 5300 {0}.node.hive A {0}.node.hive AAAA || true",
            host.name
        ))
    };
    until(
        || format!("DNS has {ip}: {}\n{}", ask(), host.log()),
        || (ask().trim() == ip).then_some(()),
    );
}

#[test]
fn a_host_follows_the_address_of_its_machine() {
    let network = VirtualNetwork::new();
    let [voter, routed, by_network, by_interface, behind_nat] =
        [1, 2, 3, 4, 5].map(|number| Host::in_network(&network, number, Family::V4));
    voter.namespaces.sh("ip route add default dev eth0");
    set_up_without_address(&voter, &["init", "--roles", "dns_processor,host"]);
    replace_address(&voter, "10.0.0.1", "10.0.0.11");
    let _daemon = voter.start_daemon();
    wait_for_address(&voter, &voter, "10.0.0.11");
    let token = voter.create_token(&["--uses", "4"]);

    // Its default route leads elsewhere.
    routed
        .namespaces
        .sh("ip link add nat0 up type veth peer name nat1; ip link set nat1 up");
    routed
        .namespaces
        .sh("ip addr add 10.0.2.15/24 dev nat0; ip route add default via 10.0.2.2");
    set_up_without_address(&routed, &["join", &token]);
    by_network.namespaces.sh("ip addr add 10.0.0.100/32 dev lo");
    set_up_without_address(&by_network, &["join", &token, "--address", "10.0.0.0/24"]);
    by_interface
        .namespaces
        .sh("ip link add eth1 up type veth peer name peer1; ip link set peer1 up; ip addr add fd01::4/64 dev eth1 nodad");
    voter
        .namespaces
        .sh("ip route add fd01::/64 via fd00::4; ip route add 10.0.1.0/24 via 10.0.0.4");
    set_up_without_address(&by_interface, &["join", &token, "--address", "eth1"]);
    set_up_without_address(&behind_nat, &["join", &token, "--behind-nat"]);
    let [
        mut routed_daemon,
        network_daemon,
        mut interface_daemon,
        _nat_daemon,
    ] = [&routed, &by_network, &by_interface, &behind_nat].map(Host::start_daemon);
    wait_for_address(&voter, &routed, "10.0.0.2");
    wait_for_address(&voter, &by_network, "10.0.0.3");
    wait_for_address(&voter, &by_interface, "fd01::4");

    // Unfinished edits neither keep an old address nor end a daemon.
    behind_nat.write_settings(&(behind_nat.read_settings() + "\ntypo = 1\n"));
    routed.edit_settings("\"h2\"", "\"renamed\"");
    routed.namespaces.sh("ip addr del 10.0.0.2/24 dev eth0");
    by_interface
        .namespaces
        .sh("ip addr add 10.0.1.4/24 dev eth1");
    replace_address(&behind_nat, "10.0.0.5", "10.0.0.15");
    network_daemon.stop();
    replace_address(&by_network, "10.0.0.3", "10.0.0.13");
    // The role cannot start without its directory, so the host has only its stored config.
    std::fs::remove_dir(by_network.path("hosts.d")).unwrap();
    let _network_daemon = by_network.spawn_daemon(&[]);
    routed_daemon.wait_for_log("10.0.2.15");
    wait_for_address(&voter, &by_network, "10.0.0.13");
    routed.namespaces.sh("ip addr add 10.0.0.12/24 dev eth0");
    wait_for_address(&voter, &by_interface, "10.0.1.4");

    // It still reaches the voter, but has no address that it could publish.
    by_interface.namespaces.sh("ip addr flush dev eth1");
    interface_daemon.wait_for_log("no address in `eth1`");
    wait_for_address(&voter, &routed, "10.0.0.12");
    let ask = || {
        voter
            .namespaces
            .sh("dig +short @127.0.0.1 -p 5300 h4.node.hive A h5.node.hive A")
    };
    until(ask, || (ask() == "10.0.0.15\n").then_some(()));
}

#[test]
fn a_host_publishes_a_stable_ipv6_address() {
    let network = VirtualNetwork::new();
    let [voter, routed, by_network] =
        [1, 2, 3].map(|number| Host::in_network(&network, number, Family::V6));
    voter
        .set_up(&["init", "--roles", "dns_processor,host"])
        .success();
    let _daemon = voter.start_daemon();
    let token = voter.create_token(&["--uses", "2"]);
    for (host, number) in [(&routed, 2), (&by_network, 3)] {
        // It gets a temporary and a deprecated address. A third stays tentative, because its link
        // is down.
        host.namespaces.sh(&format!(
            "echo 2 > /proc/sys/net/ipv6/conf/eth0/use_tempaddr; echo 0 > /proc/sys/net/ipv6/conf/eth0/accept_dad
             ip addr change fd00::{number}/64 dev eth0 nodad mngtmpaddr
             ip addr add fd00::d{number}/64 dev eth0 nodad preferred_lft 0
             ip link add eth1 type veth peer name peer1; ip addr add fd00::e{number}/128 dev eth1"
        ));
        let route = || host.namespaces.sh("ip route get fd00::1");
        until(route, || {
            (!route().contains(&format!("src fd00::{number} "))).then_some(())
        });
    }
    set_up_without_address(&routed, &["join", &token]);
    set_up_without_address(&by_network, &["join", &token, "--address", "fd00::/64"]);
    let _daemons = [&routed, &by_network].map(Host::start_daemon);
    wait_for_address(&voter, &routed, "fd00::2");
    wait_for_address(&voter, &by_network, "fd00::3");

    // The host leaves an address before it expires.
    routed
        .namespaces
        .sh("ip addr add fd00::12/64 dev eth0 nodad mngtmpaddr; ip addr change fd00::2/64 dev eth0 nodad preferred_lft 0");
    wait_for_address(&voter, &routed, "fd00::12");
}
