//! All readers of services respond for the site of their clients: two data centres, and two ships
//! with the same private addresses.

use std::fs;
use std::net::SocketAddr;

use hivemind_test_support::blocking_http;
use hivemind_test_support::dns::resolve_until;
use hivemind_test_support::host::{Host, free_port, instance, send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::sessions::run;

const TEMPLATE: &str = "near:{% for one in near('web') %} {{ one.host }}{% endfor %}, \
                        all:{% for one in service('web') %} {{ one.host }}{% endfor %}, \
                        pump:{% for one in near('pump', 'http') %} {{ one.address }}{% endfor %}.";

/// Starts a host that runs `web` at this address.
fn start(host: &Host, address: &str) -> Process {
    fs::create_dir_all(host.path("hosts.d")).unwrap();
    fs::write(
        host.path("hosts.d/web.toml"),
        format!("addresses = ['{address}']\n[[service]]\nname = 'web'\nport = 80\n"),
    )
    .unwrap();
    fs::write(host.path("near.j2"), TEMPLATE).unwrap();
    host.start_daemon()
}

fn join(voter: &Host, name: &str, roles: &str, options: &str) -> Host {
    let host = Host::new();
    let arguments = format!(
        "{} --roles {roles} {options}",
        voter.create_token(&["--roles", roles, "--grant", "write global/registry"])
    );
    host.join(&Vec::from_iter(arguments.split(' ')), name)
        .success();
    host
}

fn expect_output(host: &Host, command: &str, part: &str) {
    let output = || run(host, command).stdout;
    until(
        || format!("`{command}` prints {part:?}, not {:?}", output()),
        || output().contains(part).then_some(()),
    );
}

fn expect_template(host: &Host, text: &str) {
    expect_output(
        host,
        &format!("watch --once --template {}", host.path("near.j2").display()),
        text,
    );
}

#[test]
fn each_site_gets_its_own_instances_and_no_private_address_of_another() {
    let [dns, ship_dns, consul] = [(); 3].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
    let oslo = Host::new();
    let options = format!(
        "--set site=oslo --roles host,dns_processor,consul_api,hosts_file --set dns_processor.listen={dns} \
         --set consul_api.listen={consul} --set hosts_file.path={}",
        oslo.path("hosts").display()
    );
    oslo.init_with(&Vec::from_iter(options.split(' ')))
        .success();
    let _voter = start(&oslo, "10.1.0.1");
    let rome = join(&oslo, "rome1", "host", "--set site=rome");
    let aurora = join(
        &oslo,
        "a1",
        "host,dns_processor",
        &format!("--set site=aurora --behind-nat --set dns_processor.listen={ship_dns}"),
    );
    let boreas = join(&oslo, "b1", "host", "--set site=boreas --behind-nat");
    let _daemons = [
        start(&rome, "10.2.0.1"),
        start(&aurora, "192.168.1.1"),
        start(&boreas, "192.168.1.1"),
    ];
    send(
        &aurora,
        "PUT",
        "/srv/pump/a",
        &instance("a", "http://192.168.1.9:81/"),
    );
    send(
        &boreas,
        "PUT",
        "/srv/pump/b",
        &instance("b", "http://192.168.1.9:82/"),
    );

    for site in ["aurora", "boreas"] {
        expect_output(&oslo, "services pump", &format!("192.168.1.9@{site}"));
        expect_output(
            &oslo,
            "explain --offline web.near.hive",
            &format!("served only in the site {site}"),
        );
    }
    expect_output(
        &oslo,
        "explain --offline a1.node.hive",
        "only in the site of a1",
    );
    expect_output(
        &rome,
        "explain --offline web.near.hive",
        "the site rome is nearer",
    );
    resolve_until(dns, "web.service.hive A", &["10.1.0.1", "10.2.0.1"]);
    resolve_until(dns, "web.near.hive A", &["10.1.0.1"]);
    resolve_until(ship_dns, "web.near.hive SRV", &["1 1 80 a1.node.hive."]);
    resolve_until(
        ship_dns,
        "pump.service.hive SRV",
        &["1 1 81 c0a80109.addr.hive."],
    );

    // A member in another site responds for these hosts.
    expect_template(&rome, "near: rome1, all: eu1 rome1, pump:.");
    expect_template(
        &boreas,
        "near: b1, all: b1 eu1 rome1, pump: 192.168.1.9:82.",
    );

    let from_consul = |path| {
        blocking_http::json::<Value>(consul, path)
            .unwrap_or_default()
            .to_string()
    };
    let read = || {
        [
            from_consul("/v1/health/service/web"),
            from_consul("/v1/catalog/nodes"),
            fs::read_to_string(oslo.path("hosts")).unwrap_or_default(),
        ]
    };
    let texts = until(
        || format!("all have rome1: {:?}", read()),
        || Some(read()).filter(|texts| texts.iter().all(|text| text.contains("10.2.0.1"))),
    );
    assert!(
        texts.iter().all(|text| !text.contains("192.168.")),
        "{texts:?}"
    );

    for (name, is_near) in [("a", false), ("b", true)] {
        let route = format!(
            "[[http]]\nnames = ['{name}.example.org']\nservice = 'web'\nnear = {is_near}\n"
        );
        fs::write(rome.path(&format!("hosts.d/{name}.toml")), route).unwrap();
    }
    expect_output(
        &rome,
        "explain --offline b.example.org",
        "to web, near first",
    );
    run(&rome, "service drain web --allow-outage").success();
    expect_template(&rome, "near: eu1,");
}

#[test]
fn a_limited_ship_serves_its_own_services_and_the_listed_ones_of_other_sites() {
    let dns = SocketAddr::from(([127, 0, 0, 1], free_port()));
    let oslo = Host::new();
    oslo.init_with(&["--set", "site=oslo", "--roles", "host,observer"])
        .success();
    let _voter = start(&oslo, "10.1.0.1");
    let options = format!(
        "--set site=aurora --behind-nat --set remote_services=db --set dns_processor.listen={dns}"
    );
    let aurora = join(&oslo, "a1", "host,dns_processor", &options);
    let _ship = start(&aurora, "192.168.1.1");

    run(&oslo, "service create db --port 5432").success();
    resolve_until(dns, "db.service.hive A", &["10.1.0.1"]);
    resolve_until(dns, "web.service.hive A", &["192.168.1.1"]);
    run(&oslo, "service delete db").success();
    resolve_until(dns, "db.service.hive A", &[]);
    for host in [&oslo, &aurora] {
        assert!(
            send(host, "GET", "/metrics", "")
                .contains("hivemind_ship_bytes_total{site=\"aurora\",direction=\"to_ship\"}")
        );
    }
}
