//! Services that applications register over HTTP, as clients of the cluster find them.

use hivemind_api::model::{ListedInstance, Problems, Services};
use hivemind_test_support::dns::addresses;
use hivemind_test_support::host::{Host, free_port, instance, send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait;

#[test]
fn dns_servers_answer_with_registered_services_after_all_voters_are_gone() {
    let voter = Host::new();
    voter.init_with(&["--roles", "host,observer"]).success();
    let daemon = voter.start_daemon();
    std::fs::write(
        voter.path("hosts.d/eu1.toml"),
        "addresses = [\"10.0.0.1\"]\n",
    )
    .unwrap();
    let dns = Host::new();
    let port = free_port();
    let token = voter.create_token(&["--roles", "host,dns_processor,observer"]);
    let setting = format!("dns_processor.listen=127.0.0.1:{port}");
    dns.join(
        &[
            "--roles",
            "host,dns_processor,observer",
            "--set",
            &setting,
            &token,
        ],
        "dns1",
    )
    .success();
    let dns_daemon = dns.start_daemon();
    let wait_for = |name: &str, expected: &[&str]| {
        let is_answered = || (addresses(port, name)? == expected).then_some(());
        wait::until(
            || {
                format!(
                    "{name} has the addresses {expected:?}, not {:?}",
                    addresses(port, name)
                )
            },
            is_answered,
        );
    };
    send(
        &voter,
        "PUT",
        "/srv/dm/host1",
        &instance("host1", "http://localhost:5432/"),
    );
    send(
        &voter,
        "PUT",
        "/srv/dm/printer",
        &instance("printer", "http://192.0.2.9/"),
    );
    wait_for("dm.service.hive", &["10.0.0.1", "192.0.2.9"]);
    send(&voter, "DELETE", "/srv/dm/printer", "");
    wait_for("dm.service.hive", &["10.0.0.1"]);
    send(
        &voter,
        "PUT",
        "/srv/brief/host1?ttl=3s",
        &instance("host1", "http://localhost:1/"),
    );
    wait_for("brief.service.hive", &["10.0.0.1"]);
    wait_for("brief.service.hive", &[]);

    let services: Services = dns.hivemind(&["services", "--json"]).json();
    let [
        ListedInstance {
            name,
            host,
            port: 5432,
            registered: Some(registered),
            ..
        },
    ] = &services.services[..]
    else {
        panic!("{services:?}")
    };
    assert_eq!(
        (name.as_str(), host.as_str(), registered.entry.as_str()),
        ("dm", "eu1", "srv/dm/host1")
    );
    assert!(
        dns.hivemind(&["services"])
            .success()
            .contains("srv/dm/host1 by user ")
    );
    // The same service in a host file: both sources are visible.
    std::fs::write(
        voter.path("hosts.d/eu1.toml"),
        "addresses = [\"10.0.0.2\"]\n[[service]]\nname = \"dm\"\nport = 5432\ntags = [\"x\"]\n",
    )
    .unwrap();
    wait_for("x.dm.service.hive", &["10.0.0.2"]);
    let services: Services = dns.hivemind(&["services", "--json"]).json();
    assert!(
        services.services.len() == 1 && services.services[0].registered.is_some(),
        "{services:?}"
    );
    std::fs::write(
        voter.path("hosts.d/eu1.toml"),
        "addresses = [\"10.0.0.1\"]\n",
    )
    .unwrap();
    wait_for("dm.service.hive", &["10.0.0.1"]);

    drop(daemon);
    drop(dns_daemon);
    let _dns_daemon = dns.spawn_daemon(&[]);
    wait_for("dm.service.hive", &["10.0.0.1"]);
}

/// A new cluster whose only voter is a DNS server at the returned port.
fn dns_voter() -> (Host, Process, u16) {
    let voter = Host::new();
    let port = free_port();
    let dns = format!("dns_processor.listen=127.0.0.1:{port}");
    voter
        .init_with(&["--roles", "host,dns_processor", "--set", &dns])
        .success();
    let daemon = voter.start_daemon();
    (voter, daemon, port)
}

fn wait_for_address(port: u16, name: &str, expected: &str) {
    wait::until(
        || format!("{name} has the addresses {:?}", addresses(port, name)),
        || (addresses(port, name)? == [expected]).then_some(()),
    );
}

/// Waits until a problem of the cluster contains a text, or until none does.
pub(crate) fn wait_for_problem(host: &Host, text: &str, is_shown: bool) {
    let problems = || host.hivemind(&["problems", "--json"]).stdout;
    let has_text = || {
        let problems: Problems = serde_json::from_str(&problems()).unwrap();
        problems
            .problems
            .iter()
            .any(|one| one.problem.message.contains(text))
    };
    wait::until(problems, || (has_text() == is_shown).then_some(()));
}

#[test]
fn services_are_answered_although_the_registry_is_larger_than_all_copies_of_tables_may_be() {
    let (voter, _daemon, port) = dns_voter();
    let config = "x".repeat(500_000);
    for number in 0..136 {
        send(
            &voter,
            "PUT",
            &format!("/app/a{number}"),
            &format!(r#"{{"name":"a{number}","config":"{config}"}}"#),
        );
    }
    send(
        &voter,
        "PUT",
        "/srv/dm/host1",
        &instance("host1", "http://192.0.2.9/"),
    );
    wait_for_address(port, "dm.service.hive", "192.0.2.9");
}

#[test]
fn each_of_many_entries_that_dns_cannot_have_is_a_problem_and_the_others_are_answered() {
    let (voter, _daemon, port) = dns_voter();
    for number in 10..50 {
        send(
            &voter,
            "PUT",
            &format!("/srv/dm/bad{number}"),
            &instance(&format!("bad{number}"), "redis://db.example.org/"),
        );
    }
    for name in ["first", "again"] {
        send(
            &voter,
            "PUT",
            &format!("/srv/dm/{name}"),
            &instance(name, "http://192.0.2.9/"),
        );
    }
    send(
        &voter,
        "PUT",
        "/srv/later/host1",
        &instance("host1", "http://192.0.2.9:81/"),
    );
    wait_for_address(port, "later.service.hive", "192.0.2.9");
    wait_for_address(port, "dm.service.hive", "192.0.2.9");
    wait_for_problem(&voter, "/srv/dm/bad49", true);
    send(&voter, "DELETE", "/srv/dm", "");
    wait_for_problem(&voter, "/srv/dm/", false);
}

#[test]
fn a_host_that_may_not_read_the_registry_has_a_problem_until_it_may() {
    let (voter, _daemon) = Host::first_voter();
    send(
        &voter,
        "PUT",
        "/srv/dm/host1",
        &instance("host1", "http://192.0.2.9/"),
    );
    let dns = Host::new();
    let port = free_port();
    let token = voter.create_token(&["--roles", "dns_processor", "--grant", "read global/other"]);
    dns.join(
        &[
            "--roles",
            "dns_processor",
            "--set",
            &format!("dns_processor.listen=127.0.0.1:{port}"),
            &token,
        ],
        "dns1",
    )
    .success();
    let _dns_daemon = dns.start_daemon();
    wait_for_problem(&dns, "global/registry", true);
    voter
        .hivemind(&["member", "set", "dns1", "--grant", "read global/registry"])
        .success();
    wait_for_address(port, "dm.service.hive", "192.0.2.9");
    wait_for_problem(&dns, "global/registry", false);
}
