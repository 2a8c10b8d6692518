//! `hivemind doctor` on a host that is not a node yet.

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::set_clock;
use hivemind_test_support::network::{Namespaces, VirtualNetwork};
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

/// A host without settings, and with a disk of this size under `/var/lib`.
fn new_host(disk_size: &str) -> (VirtualNetwork, Namespaces) {
    let network = VirtualNetwork::new();
    let host = network.add_host(1);
    host.sh(&format!(
        "mount -t tmpfs -o size={disk_size} none /var/lib; if [ -d /etc/hivemind ]; then mount -t tmpfs none /etc/hivemind; fi"
    ));
    (network, host)
}

fn doctor(host: &Namespaces, clock: Option<&str>) -> CommandOutput {
    let mut command = host.command(env!("CARGO_BIN_EXE_hivemind"));
    set_clock(&mut command, clock);
    CommandOutput::new(&command.args(["doctor", "--json"]).timed_output().unwrap())
}

/// The results of all checks, as pairs of check and status.
fn check_results(output: &CommandOutput) -> Vec<(String, String)> {
    let report: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|error| panic!("{error}: {output:?}"));
    let text = |result: &Value, field: &str| result[field].as_str().unwrap().to_owned();
    report["checks"]
        .as_array()
        .unwrap()
        .iter()
        .map(|result| (text(result, "check"), text(result, "status")))
        .collect()
}

fn failed_checks(output: &CommandOutput) -> Vec<String> {
    check_results(output)
        .into_iter()
        .filter(|(_, status)| status == "fail")
        .map(|(check, _)| check)
        .collect()
}

#[test]
fn a_host_without_settings_is_checked_with_the_defaults() {
    let (_network, host) = new_host("2g");
    let output = doctor(&host, None);
    assert_eq!(
        (output.status, failed_checks(&output)),
        (0, vec![]),
        "{output:?}"
    );
    let results = check_results(&output);
    let checks: Vec<&str> = results.iter().map(|(check, _)| check.as_str()).collect();
    assert_eq!(
        checks,
        [
            "settings", "data", "space", "disk", "clock", "peers", "http"
        ],
        "{output:?}"
    );
    assert_eq!(results[0].1, "warn");
    assert_eq!(host.sh("ls -A /var/lib"), "", "the checks leave no files");
}

#[test]
fn a_small_disk_and_an_unset_clock_fail() {
    let (_network, host) = new_host("1m");
    let output = doctor(&host, Some("@1970-01-01 00:01:00"));
    assert_eq!(
        (output.status, failed_checks(&output)),
        (1, vec!["space".to_owned(), "clock".to_owned()]),
        "{output:?}"
    );
}
