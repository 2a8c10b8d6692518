//! Tests the HTTP API of `hivemind-lite`.

use std::collections::BTreeSet;

use hivemind_api::model::{FailedHosts, MemberState, Members, Problems, Services, Status};
use hivemind_test_support::blocking_http::{get, until};
use hivemind_test_support::lite::{Hosts, Lite};
use hivemind_test_support::wait;

const WEB: &str = "addresses = ['10.0.0.1']\n[[service]]\nname = 'web'\nport = 80\n";

#[test]
fn voter1_serves_the_api_while_it_runs() {
    let hosts = Hosts::new(&[("web1.toml", WEB), ("web2.toml", WEB)]);
    let mut lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let at = lite.http();

    let services: Services = until(at, "/api/v1/services", |services: &Services| {
        services.complete && services.total == 2
    });
    let hosts_of: Vec<&str> = services
        .services
        .iter()
        .map(|service| service.host.as_str())
        .collect();
    assert_eq!(hosts_of, ["web1", "web2"]);
    until(
        at,
        "/api/v1/status?consistency=linearizable",
        |status: &Status| status.name == "voter1" && status.members == 6,
    );
    assert!(get(at, "/").unwrap().contains("web2"));

    lite.type_and_expect("kill web2", "killed web2");
    let gone = |members: &Members| {
        members
            .members
            .iter()
            .all(|one| one.name != "web2" || one.state == MemberState::Unreachable)
    };
    until(at, "/api/v1/members", gone);
    let series = [
        r#"hivemind_host_down{host="web2",ephemeral="false"} 1"#,
        r#"hivemind_service_instances{service="web",state="down"} 1"#,
        r#"hivemind_group_tolerated_failures{group="global"} 1"#,
        r#"hivemind_disk_free_bytes{host="voter1"} "#,
    ];
    let is_unknown = |line: &str| line.starts_with("hivemind_unknown") && line.ends_with(" 1");
    let is_complete = |text: &String| {
        series.iter().all(|one| text.contains(one)) && !text.lines().any(is_unknown)
    };
    wait::until(
        || get(at, "/metrics").unwrap(),
        || get(at, "/metrics").filter(is_complete),
    );

    hosts.write("web3.toml", "addresses = 1\n");
    let has_file_error = |list: &Problems| {
        list.problems
            .iter()
            .any(|one| one.problem.message.contains("web3.toml:1"))
    };
    until(at, "/api/v1/problems", has_file_error);
    assert_eq!(lite.output_of("status").matches("web3.toml:1").count(), 1);

    lite.type_and_expect("kill voter1", "killed voter1");
    assert_eq!(get(at, "/healthz"), None, "the node was killed");
    lite.type_and_expect("start voter1", "started voter1");
    until(at, "/api/v1/problems", has_file_error);
    hosts.remove("web3.toml");
    until(at, "/api/v1/problems", |list| !has_file_error(list));
    until(at, "/api/v1/services", |services: &Services| {
        services.complete
    });
    lite.quit();
}

#[test]
fn a_lost_service_is_a_problem_until_its_host_file_is_removed_also_between_two_runs() {
    let hosts = Hosts::new(&[
        ("web1.toml", WEB),
        ("db1.toml", &WEB.replace("web", "db").replace("0.1", "0.2")),
    ]);
    let data = tempfile::tempdir().unwrap();
    let arguments = [
        "--hosts",
        hosts.dir(),
        "--data-dir",
        data.path().to_str().unwrap(),
    ];
    let wait_for = |lite: &Lite, expected: &[&str]| {
        until(lite.http(), "/api/v1/failed", |list: &FailedHosts| {
            list.failed.len() == expected.len()
        });
        until(lite.http(), "/api/v1/problems", |list: &Problems| {
            let lost = list
                .problems
                .iter()
                .filter(|one| one.problem.message.contains("no healthy instance"));
            lost.filter_map(|one| one.problem.message.split('`').nth(1))
                .collect::<BTreeSet<_>>()
                .iter()
                .eq(expected)
        });
    };
    let mut lite = Lite::start(&arguments);
    until(lite.http(), "/api/v1/services", |list: &Services| {
        list.total == 2
    });
    lite.type_and_expect("kill db1", "killed db1");
    lite.type_and_expect("kill web1", "killed web1");
    wait_for(&lite, &["db", "web"]);
    lite.wait_for_output("status", |status| {
        status
            .contains("`db` has no healthy instance")
            .then_some(())
    });
    hosts.remove("db1.toml");
    wait_for(&lite, &["web"]);
    lite.quit();

    hosts.remove("web1.toml");
    hosts.write("db1.toml", &WEB.replace("web", "db"));
    let lite = Lite::start(&arguments);
    wait_for(&lite, &[]);
    until(
        lite.http(),
        "/api/v1/services?down=true",
        |list: &Services| matches!(&list.services[..], [db] if db.served),
    );
    lite.quit();
}
