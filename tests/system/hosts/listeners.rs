//! Each listener of the daemon serves another machine, over IPv4 and IPv6. A request from the
//! server's own address would prove little.

use std::net::{IpAddr, SocketAddr};

use hivemind_api::model::Members;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::wait::until;

/// The first voter has the address `own`, and its listeners are bound to `bound`.
fn ask_all_listeners(family: Family, own: &str, bound: &str) {
    let own: IpAddr = own.parse().unwrap();
    let at = |port| SocketAddr::new(own, port);
    let bound_at = |port| SocketAddr::new(bound.parse().unwrap(), port);
    let network = VirtualNetwork::new();
    let [server, client] = [1, 2].map(|number| Host::in_network(&network, number, family));
    let settings = [
        format!("--set=http.listen={}", bound_at(6553)),
        format!("--set=http.metrics_listen={}", bound_at(6554)),
        format!("--set=http.plaintext={}", at(6555)),
        format!("--set=dns_processor.listen={}", bound_at(53)),
        format!("--set=consul_api.listen={}", at(8500)),
        format!("--set=syslog.listen=app={}", bound_at(5514)),
    ];
    let mut init = vec!["init", "--roles", "host,dns_processor,consul_api"];
    init.extend(settings.iter().map(String::as_str));
    server.set_up(&init).success();
    let _server = server.start_daemon();

    let expect = |command: &str, text: &str| {
        let output = || client.namespaces.sh(&format!("{command} 2>&1 || true"));
        until(
            || format!("{command}: {}", output()),
            || output().contains(text).then_some(()),
        );
    };
    for transport in ["+notcp", "+tcp"] {
        expect(&format!("dig {transport} @{own} hive SOA"), "ANSWER: 1");
    }

    let curl = "curl --silent --show-error --fail --globoff --noproxy '*'";
    let credential = server.hivemind(&["credential", "create", "app", "--right", "read"]);
    let ca = client.path("ca.pem");
    std::fs::write(&ca, server.hivemind(&["ca"]).success()).unwrap();
    let https = format!(
        "{curl} --cacert {} --connect-to ::{} --oauth2-bearer {}",
        ca.display(),
        at(6553),
        credential.success().trim()
    );
    expect(&format!("{https} https://h1/api/v1/members"), "\"h1\"");
    for (port, path, text) in [
        (6554, "metrics", "# TYPE hivemind_"),
        (6555, "api/v1/members", "\"h1\""),
        (8500, "v1/catalog/nodes", "\"h1\""),
    ] {
        expect(&format!("{curl} http://{}/{path}", at(port)), text);
    }

    let logger = format!("logger --udp --server {own} --port 5514 from-another-machine");
    until(
        || "the syslog message arrives".to_owned(),
        || {
            client.namespaces.sh(&logger);
            let logs = server.hivemind(&["logs"]).stdout;
            logs.contains("from-another-machine").then_some(())
        },
    );

    client
        .set_up(&["join", &server.create_token(&[])])
        .success();
    let _client = client.start_daemon();
    client.poll(&["members"], |list: &Members| list.members.len() == 2);
}

#[test]
fn each_listener_at_an_ipv4_address_serves_another_machine() {
    ask_all_listeners(Family::V4, "10.0.0.1", "10.0.0.1");
}

#[test]
fn each_listener_at_all_ipv4_addresses_serves_another_machine() {
    ask_all_listeners(Family::V4, "10.0.0.1", "0.0.0.0");
}

#[test]
fn each_listener_at_an_ipv6_address_serves_another_machine() {
    ask_all_listeners(Family::V6, "fd00::1", "fd00::1");
}

#[test]
fn each_listener_at_all_ipv6_addresses_serves_another_machine() {
    ask_all_listeners(Family::V6, "fd00::1", "::");
}
