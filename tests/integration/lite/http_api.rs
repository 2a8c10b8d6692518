//! Tests the HTTP API of `hivemind-lite`.

use hivemind_node::http::model::{MemberState, Members, Problems, Services, Status};
use hivemind_test_support::blocking_http::{get, until};
use hivemind_test_support::lite::{Hosts, Lite};

const WEB: &str = "addresses = ['10.0.0.1']\n[[service]]\nname = 'web'\nport = 80\n";

#[test]
fn voter1_serves_the_api_while_it_runs() {
    let hosts = Hosts::new(&[("web1.toml", WEB), ("web2.toml", WEB)]);
    let mut lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let at = lite.http();

    let services: Services = until(at, "/api/v1/services", |services: &Services| services.complete && services.total == 2);
    let hosts_of: Vec<&str> = services.services.iter().map(|service| service.host.as_str()).collect();
    assert_eq!(hosts_of, ["web1", "web2"]);
    until(at, "/api/v1/status?consistency=linearizable", |status: &Status| status.name == "voter1" && status.members == 6);
    assert!(get(at, "/").unwrap().contains("web2"));

    lite.type_and_expect("kill web2", "killed web2");
    let gone = |members: &Members| members.members.iter().all(|one| one.name != "web2" || one.state == MemberState::Unreachable);
    until(at, "/api/v1/members", gone);

    hosts.write("web3.toml", "addresses = 1\n");
    let has_file_error = |list: &Problems| list.problems.iter().any(|one| one.problem.message.contains("web3.toml:1"));
    until(at, "/api/v1/problems", has_file_error);
    assert_eq!(lite.output_of("status").matches("web3.toml:1").count(), 1);

    lite.type_and_expect("kill voter1", "killed voter1");
    assert_eq!(get(at, "/healthz"), None, "the node was killed");
    lite.type_and_expect("start voter1", "started voter1");
    until(at, "/api/v1/problems", has_file_error);
    hosts.remove("web3.toml");
    until(at, "/api/v1/problems", |list| !has_file_error(list));
    until(at, "/api/v1/services", |services: &Services| services.complete);
    lite.quit();
}
