//! Tests roles that the user adds to the first voter.

use hivemind_api::model::Status;
use hivemind_test_support::blocking_http::until;
use hivemind_test_support::lite::{Hosts, Lite};

#[test]
fn an_added_role_applies_what_the_hosts_publish() {
    let hosts = Hosts::new(&[("web1.toml", "addresses = ['10.0.0.1']\n")]);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("hosts");
    let role = format!("hosts_file.path={}", file.display());
    let lite = Lite::start(&[
        "--hosts",
        hosts.dir(),
        "--dns",
        "0",
        "--voters",
        "1",
        "--role",
        &role,
    ]);
    let has_host = || {
        std::fs::read_to_string(&file)
            .is_ok_and(|text| text.contains("10.0.0.1 web1.node.hive web1\n"))
    };
    until(lite.http(), "/api/v1/status", |status: &Status| {
        status.problems.is_empty() && has_host()
    });
    lite.quit();
}
