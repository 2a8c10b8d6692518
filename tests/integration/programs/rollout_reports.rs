//! What the CLI and the list of problems say about rollouts that fail, wait or expire.

use hivemind_test_support::host::Host;
use serde_json::Value;

use crate::rollouts::{ROLLOUT, add_instance, roll_out, wait_for_statuses};
use crate::runs::{Cluster, assert_fails};

/// Waits until the problems of the service have these ids and severities, and returns the first one.
fn wait_for_problems(voter: &Host, expected: &[(&str, &str)]) -> Value {
    let of_service = |list: &Value| -> Vec<Value> {
        let causes = list["causes"].as_array().unwrap().iter();
        causes
            .filter(|one| one["subject"] == "service/web")
            .cloned()
            .collect()
    };
    let list = voter.poll(&["problems"], |list: &Value| {
        let causes = of_service(list);
        let text = |one: &Value, name: &str| one[name].as_str().unwrap().to_owned();
        let found = causes
            .iter()
            .map(|one| (text(one, "id"), text(one, "severity")));
        found.eq(expected
            .iter()
            .map(|(name, severity)| (format!("service/web/{name}"), (*severity).to_owned())))
    });
    of_service(&list).into_iter().next().unwrap_or_default()
}

#[test]
fn a_failed_rollout_shows_its_untouched_hosts_and_the_check_behind_its_drain() {
    let cluster = Cluster::new();
    let (web1, _one) = cluster.start("web1");
    let (web2, _two) = cluster.start("web2");
    add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web2, "web2");
    wait_for_statuses(&cluster, "passing passing");
    let failed = roll_out(&cluster, "--healthy-timeout 2s", "no database");
    assert_fails(&failed, 1, "0 of 2 hosts succeeded, 1 failed, 1 untouched");
    let print = |arguments: &[&str]| cluster.voter.hivemind(arguments).success();
    let list = cluster
        .voter
        .poll(&["runs"], |list: &Value| list["runs"][0]["untouched"] == 1);
    assert_eq!(list["runs"][0]["failed"], 2);
    let id = list["runs"][0]["id"].as_str().unwrap();
    assert!(print(&["runs"]).contains("1 failed, 1 untouched"));
    assert!(print(&["runs", "show", id]).contains("1 failed, 1 untouched"));

    wait_for_problems(&cluster.voter, &[("rollout", "warning")]);
    let list = cluster.voter.poll(&["services", "web"], |list: &Value| {
        list.to_string().contains("no database")
    });
    let mut instances = list["services"].as_array().unwrap().iter();
    let drained = instances.find(|one| one["status"] == "draining").unwrap();
    assert_eq!(drained["drained_by_run"], id);
    assert!(!drained["reason"].as_str().unwrap().contains("resume"));
    assert!(print(&["services"]).contains(&format!("draining: rollout {id}; failing: ")));

    // An operator's drain of the other instance does not excuse the loss, but one of both does.
    let hosts = if drained["host"] == "web1" {
        [&web2, &web1]
    } else {
        [&web1, &web2]
    };
    hosts[0]
        .hivemind(&["service", "drain", "web", "--allow-outage"])
        .success();
    wait_for_problems(&cluster.voter, &[("unhealthy", "critical")]);
    hosts[1]
        .hivemind(&["service", "drain", "web", "--allow-outage"])
        .success();
    wait_for_problems(&cluster.voter, &[("rollout", "warning")]);
}

#[test]
fn a_host_that_is_down_holds_no_rollout_back_and_is_a_problem_until_it_gets_the_expired_one() {
    let cluster = Cluster::new();
    let (web1, _one) = cluster.start("web1");
    let (web2, daemon) = cluster.start("web2");
    add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web2, "web2");
    wait_for_statuses(&cluster, "passing passing");
    daemon.stop();
    let options = format!("{ROLLOUT} --allow-outage --expires 10s");
    let first = cluster.detach(&options, "true");
    cluster.wait_for(&first, "done waiting");
    let second = cluster.run(&format!("{options} --detach"), "true");
    assert!(!second.stderr.contains("waiting for run"), "{second:?}");
    let id = second.success().trim().to_owned();
    cluster.wait_for(&id, "done expired");

    let _daemon = web2.start_daemon();
    // An announced restart counts as up, so the problem may be from before the second expiry.
    cluster.voter.poll(&["problems"], |list: &Value| {
        list.to_string().contains("runs retry")
    });
    let problem = wait_for_problems(&cluster.voter, &[("missed-rollout", "warning")]);
    let message = problem["message"].as_str().unwrap();
    assert!(
        message.contains("web2") && message.contains(&id),
        "{message}"
    );
    let advice = message.rsplit('`').nth(1).unwrap();
    let key = cluster.voter.path("key").display().to_string();
    let mut arguments: Vec<&str> = advice.split(' ').skip(1).collect();
    arguments.extend(["--signing-key-file", &key]);
    cluster.voter.hivemind(&arguments).success();
    wait_for_problems(&cluster.voter, &[]);
}
