//! Addresses that the settings leave out, or that the machine does not have.

use std::fs;

use hivemind_node::http::model::{MemberState, Members, Status};

use crate::cluster::Cluster;
use crate::host::{Family, Host};
use crate::network::VirtualNetwork;

#[test]
fn a_host_without_addresses_in_its_settings_uses_the_one_on_the_way_to_the_cluster() {
    let cluster = Cluster::new(1, Family::V4);
    let host = Host::new(&cluster.network, 2, Family::V4);
    host.namespaces.sh("ip link add nat0 type veth peer nat1; ip addr add 10.9.0.2/24 dev nat0; ip link set nat0 up; ip link set nat1 up");
    host.namespaces.sh("ip route replace default via 10.9.0.1");
    let settings = format!("name = 'h2'\ndata_dir = '{}'\nroles.host.folder = '{}'\n", host.data_dir(), host.path("hosts.d").display());
    fs::write(host.path("node.toml"), settings).unwrap();
    host.hivemind(&["join", cluster.hosts[0].hivemind(&["token", "create"]).success().trim()]).success();
    for _start in 0..2 {
        let daemon = host.start_daemon();
        let is_there = |list: &Members| list.total == 2 && list.members.iter().all(|member| member.state == MemberState::Reachable);
        let list = cluster.hosts[0].poll(&["members"], is_there);
        assert_eq!(list.members[1].addresses, ["10.0.0.2:6550".parse().unwrap()], "{list:?}");
        daemon.stop();
    }
}

#[test]
fn a_dns_address_that_the_machine_lacks_is_a_problem_until_it_has_it() {
    let network = VirtualNetwork::new();
    let host = Host::new(&network, 1, Family::V4);
    let init = |listen: &str| host.init_with(&["--roles", "dns_processor,host", "--set", &format!("dns_processor.listen={listen}")]);
    assert_eq!(init("10.9.9.9").status, 1, "the server would answer nowhere");
    let created = init("127.0.0.1,10.9.9.9");
    assert!(created.status == 0 && created.stderr.contains("10.9.9.9 is not an address"), "{created:?}");
    let _daemon = host.start_daemon();
    let has_problem = |status: &Status| status.problems.iter().any(|problem| problem.message.contains("10.9.9.9"));
    let answers = |server: &str| host.namespaces.sh(&format!("dig +short @{server} hive SOA")).contains("hive.");
    host.poll(&["status"], has_problem);
    assert!(answers("127.0.0.1"));
    host.namespaces.sh("ip addr add 10.9.9.9/32 dev lo");
    host.poll(&["status"], |status: &Status| !has_problem(status));
    assert!(answers("10.9.9.9"));
    host.namespaces.sh("ip addr del 10.9.9.9/32 dev lo");
    host.poll(&["status"], has_problem);
}
