//! `hivemind kv export` of a region without a quorum.

use hivemind_api::model::Region;
use hivemind_test_support::host::{Host, try_send};
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::backup_files::tool;
use crate::faulty_proxy::{FaultyProxy, problem};

/// The exit status of an export whose requests with `part` find no quorum. Its first one does.
fn status_after_late_loss(host: &Host, options: &str, part: &'static str) -> i32 {
    let mut requests = 0;
    let proxy = FaultyProxy::start(host, move |head| {
        requests += 1;
        let fails = requests > 1 && head.contains(part) && !head.contains("consistency=local");
        fails.then(|| problem(503, "no-quorum"))
    });
    proxy.tool(host, &format!("kv export {options}")).status
}

/// Exports a region on the last of its three hosts. Returns the exit statuses without and with
/// `--allow-stale`, which must be the same if the quorum is lost midway.
fn statuses_on_last_host(join_options: &[&str]) -> [i32; 2] {
    let (voter, voter_daemon) = Host::first_voter();
    let hosts = ["db1", "db2", "db3"].map(|name| {
        let token = voter.create_token(&["--regions", "eu", "--grant", "write eu/*"]);
        let host = Host::new();
        host.join(
            &[&[token.as_str(), "--regions", "eu"], join_options].concat(),
            name,
        )
        .success();
        host
    });
    let [_last_daemon, second_daemon, third_daemon] = hosts.each_ref().map(Host::start_daemon);
    let last = &hosts[0];
    tool(&voter, "region create eu").success();
    last.poll(&["region", "show", "eu"], |report: &Region| {
        report
            .group
            .as_ref()
            .is_some_and(|group| group.tolerated_failures == 1)
    });
    last.poll(
        &["kv", "set", "--region", "eu", "price", "1"],
        |_: &Value| true,
    );
    let read_replica = || {
        try_send(
            &last.path("data/hivemind.sock"),
            "GET",
            "/api/v1/kv/price?region=eu&consistency=local",
            "",
        )
    };
    until(
        || last.log(),
        || read_replica().filter(|(status, _)| *status == 200),
    );
    let complete = tool(last, "kv export --region eu").success();
    // The protected paths, and the keys.
    let after_late_loss = ["protected", "/entries"].map(|part| {
        assert_eq!(status_after_late_loss(&voter, "--allow-stale", part), 3);
        ["--region eu", "--region eu --allow-stale"]
            .map(|options| status_after_late_loss(last, options, part))
    });

    for daemon in [voter_daemon, second_daemon, third_daemon] {
        daemon.kill();
    }
    let statuses = ["", "--allow-stale"].map(|option| {
        let output = tool(last, &format!("kv export --region eu {option}"));
        assert!(
            output.stdout == complete && output.stderr.contains("quorum"),
            "{output:?}"
        );
        output.status
    });
    assert_eq!(after_late_loss, [statuses; 2]);
    statuses
}

#[test]
fn an_export_without_a_quorum_is_printed_but_succeeds_only_with_the_option() {
    assert_eq!(statuses_on_last_host(&["--site", "oslo"]), [3, 0]);
}

#[test]
fn the_last_host_of_a_ship_exports_its_region_without_the_option() {
    assert_eq!(
        statuses_on_last_host(&["--site", "aurora", "--behind-nat"]),
        [0, 0]
    );
}
