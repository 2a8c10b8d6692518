//! Addresses in the settings that the machine does not have.

use hivemind_node::http::model::Status;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};

#[test]
fn a_dns_address_that_the_machine_lacks_is_a_problem_until_it_has_it() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    let init = |listen: &str| host.set_up(&["init", "--roles", "dns_processor,host", "--set", &format!("dns_processor.listen={listen}")]);
    assert_eq!(init("10.9.9.9").status, 1, "the server would answer nowhere");
    assert_eq!(init("0.0.0.0,127.0.0.1").status, 2, "the second could never be bound");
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
    // keepalived lets programs bind addresses of other machines.
    host.namespaces.sh("echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind && ip addr del 10.9.9.9/32 dev lo");
    host.poll(&["status"], has_problem);
}
