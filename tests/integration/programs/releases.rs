//! Named releases, `hivemind releases` and `hivemind rollback`, with real daemons.

use std::fs;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::free_port;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::rollouts::{ROLLOUT, add_instance, install, roll_out, take_touched, wait_for_statuses};
use crate::runs::{Cluster, assert_fails};

/// Runs the CLI on the voter, with the signing key in this file.
fn signed(cluster: &Cluster, key: &str, line: &str) -> CommandOutput {
    let file = cluster.voter.path(key).display().to_string();
    let words = line.split(' ').chain(["--signing-key-file", &file]);
    cluster.voter.hivemind(&words.collect::<Vec<_>>())
}

fn current(cluster: &Cluster) -> String {
    let printed = cluster.voter.hivemind(&["releases", "web", "--current"]);
    printed.success().trim().to_owned()
}

/// Waits until the items of a list have these values of a field.
fn wait_for_values(cluster: &Cluster, list: &str, field: &str, expected: &str) {
    cluster.voter.poll(&[list, "web"], |found: &Value| {
        let items = found[list].as_array().unwrap().iter();
        let values = items.map(|item| item[field].as_str().unwrap_or("-"));
        values.eq(expected.split(' '))
    });
}

#[test]
fn a_rollback_repeats_the_last_good_release_that_a_trusted_key_has_signed() {
    let cluster = Cluster::new();
    let teammate = signed(&cluster, "teammate", "signing-key").success();
    let allow = format!("allow = [\"*=KEY\", \"*={}\"]", teammate.trim());
    let hosts = ["web1", "web2"].map(|name| cluster.add(name, &allow));
    let _daemons = hosts.each_ref().map(|host| host.start_daemon());
    add_instance(&cluster, &hosts[0], "web1");
    add_instance(&cluster, &hosts[1], "web2");
    wait_for_statuses(&cluster, "passing passing");
    let refused = signed(&cluster, "key", "rollback web");
    assert_fails(&refused, 1, "no earlier good release");

    let unnamed = cluster.detach(ROLLOUT, &install(&cluster, "good-$HIVEMIND_RELEASE"));
    cluster.wait_for(&unnamed, "done done");
    assert_eq!(current(&cluster), unnamed);
    roll_out(&cluster, "--release v2", "good-$HIVEMIND_RELEASE").success();
    let broken = roll_out(&cluster, "--release v3 --healthy-timeout 1s", "broken");
    assert_fails(&broken, 1, "hivemind rollback web");
    assert_eq!(current(&cluster), "v2");
    wait_for_values(&cluster, "services", "release", "v3 v2");
    take_touched(&cluster);

    let refused = signed(&cluster, "teammate", "rollback web");
    assert_fails(&refused, 1, "--trust");
    assert_eq!(take_touched(&cluster), "");
    let rollback = format!("rollback web --trust {}", cluster.key);
    signed(&cluster, "teammate", &rollback).success();
    assert_eq!(take_touched(&cluster), "web1 web2");
    wait_for_values(&cluster, "services", "release", "v2 v2");

    signed(&cluster, "key", "rollback web").success();
    let installed = fs::read_to_string(cluster.voter.path("web2")).unwrap();
    assert_eq!(installed.trim(), format!("good-{unnamed}"));
    let results = "succeeded rolled_back failed rolled_back succeeded";
    wait_for_values(&cluster, "releases", "result", results);
    assert_eq!(current(&cluster), unnamed);
}

#[test]
fn a_new_host_is_a_problem_until_the_advised_command_has_given_it_the_current_release() {
    let cluster = Cluster::new();
    let (web1, daemon) = cluster.start("web1");
    add_instance(&cluster, &web1, "web1");
    wait_for_statuses(&cluster, "passing");
    let file = cluster.voter.path("archive");
    fs::write(&file, "content").unwrap();
    let with_file = format!("--file {}", file.display());
    let options = format!("--release v1 --allow-outage {with_file}");
    roll_out(&cluster, &options, "good").success();
    daemon.stop();
    let _daemon = web1.start_daemon();

    let (web2, _daemon) = cluster.start("web2");
    add_instance(&cluster, &web2, "web2");
    wait_for_values(&cluster, "services", "release", "v1 -");
    let advice = "rollback web v1 --on web2";
    let has_problem = |list: &Value| list.to_string().contains(advice);
    cluster.voter.poll(&["problems"], has_problem);
    assert_fails(&signed(&cluster, "key", advice), 2, "--file");
    signed(&cluster, "key", &format!("{advice} {with_file}")).success();
    wait_for_values(&cluster, "services", "release", "v1 v1");
    let is_solved = |list: &Value| !list.to_string().contains("missed-rollout");
    cluster.voter.poll(&["problems"], is_solved);
}

#[test]
fn a_key_can_be_limited_to_the_rollouts_of_one_service() {
    let cluster = Cluster::new();
    let hosts = [("web1", "web"), ("web2", "staging")].map(|(name, service)| {
        let allow = format!("allow = [\"shellcommand=KEY\", \"rollout:{service}=KEY\"]");
        let host = cluster.add(name, &allow);
        let daemon = host.start_daemon();
        add_instance(&cluster, &host, name);
        (host, daemon)
    });
    wait_for_statuses(&cluster, "passing passing");
    roll_out(&cluster, "--on web1", "good").success();
    let refused = roll_out(&cluster, "--on web2", "good");
    assert_fails(&refused, 1, "only rollouts of staging");
    assert_fails(&cluster.run("--on web1", "true"), 1, "only rollouts of web");
    assert_eq!(take_touched(&cluster), "web1");
    drop(hosts);
}

#[test]
fn a_rollback_does_not_wait_for_the_command_of_another_service() {
    let cluster = Cluster::new();
    let (web1, _daemon) = cluster.start("web1");
    let staging = [
        "service",
        "create",
        "staging",
        "--port",
        "81",
        "--",
        "/bin/true",
    ];
    add_instance(&cluster, &web1, "web1");
    web1.hivemind(&staging).success();
    let has_both = |host: &Value| host["services"][1] == "web";
    cluster.voter.poll(&["runs", "hosts", "web1"], has_both);
    let slow = cluster.detach("--rollout staging --allow-outage", &cluster.gated_script());
    until(
        || "the command does not start".to_owned(),
        || (cluster.starts() == 1).then_some(()),
    );
    roll_out(&cluster, "--replace --allow-outage", "good").success();
    cluster.wait_for(&slow, "running");
}

#[test]
fn a_turn_continues_after_its_daemon_was_killed_before_or_after_the_command() {
    let cluster = Cluster::new();
    let (web1, daemon) = cluster.start("web1");
    let (web2, _daemon) = cluster.start("web2");
    add_instance(&cluster, &web1, "web1");
    add_instance(&cluster, &web2, "web2");
    wait_for_statuses(&cluster, "passing passing");
    let options =
        "--rollout web --on web1 --drain-time 3s --drain-timeout 0 --watch-time 0 --release v2";
    let id = cluster.detach(options, &install(&cluster, "starting"));
    wait_for_statuses(&cluster, "draining passing");
    daemon.kill();
    let daemon = web1.start_daemon();
    wait_for_values(&cluster, "services", "release", "v2 -");
    daemon.kill();
    let _daemon = web1.start_daemon();
    fs::write(cluster.voter.path("web1"), "good").unwrap();
    let run = cluster.wait_for(&id, "done");
    assert_eq!(run["targets"][0]["exit_status"], 0, "{run}");
    assert_eq!(take_touched(&cluster), "web1");
    wait_for_statuses(&cluster, "passing passing");
}

#[test]
fn the_cli_uses_the_next_address_if_a_node_is_down() {
    let cluster = Cluster::new();
    let addresses = format!("http://127.0.0.1:{}, http://{}", free_port(), cluster.http);
    let mut command = cluster.voter.hivemind_command();
    command.env("HIVEMIND_ADDR", addresses).arg("members");
    let members = CommandOutput::new(&command.timed_output().unwrap()).success();
    assert!(members.contains("eu1"), "{members}");
}
