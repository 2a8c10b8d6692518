//! The data of each release since f1457315 opens.

use std::time::Duration;

use hivemind_daemon::settings_file::NodeSettings;
use hivemind_test_support::test_each_release;
use serde_json::{Value, json};

use crate::release::{Machine, Release};

pub(crate) const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_hours(24);

test_each_release!(
    the_cluster_continues_with_all_its_data,
    the_backup_restores_all_data,
    hosts_with_expired_certificates_continue_and_get_new_ones,
    the_folder_of_the_voter_opens_after_twenty_years,
    the_packaged_settings_are_valid,
);

pub(crate) fn perform(commit: &'static str, scenario: &str, later: Duration) -> Machine {
    let mut machine = Release(commit).unpack(later);
    machine.perform(&Release(commit).read(&format!("scenarios/{scenario}.jsonl")));
    machine
}

fn the_cluster_continues_with_all_its_data(commit: &'static str) {
    perform(commit, "cluster", MINUTE);
}

fn the_backup_restores_all_data(commit: &'static str) {
    let machine = perform(commit, "backup", MINUTE);
    let summary: Value = machine
        .run("hivemind backup verify cluster.backup --json")
        .json();
    let has_keys = |stream: &Value| {
        stream["region"] == "global"
            && stream["name"] == "kv"
            && stream["subjects"].as_u64() > Some(0)
    };
    assert!(
        summary["streams"].as_array().unwrap().iter().any(has_keys),
        "{summary}"
    );
}

fn hosts_with_expired_certificates_continue_and_get_new_ones(commit: &'static str) {
    let machine = perform(commit, "expired", 30 * DAY);
    for host in ["eu1", "web1"] {
        let expiry = format!(
            "api {host} /metrics | awk '/^hivemind_certificate_expiry_timestamp_seconds/ {{ print $2 }}'"
        );
        machine.poll(
            &format!("test $({expiry}) -gt $(LD_PRELOAD=$CLOCK_LIBRARY date +%s)"),
            &json!(""),
        );
    }
}

fn the_folder_of_the_voter_opens_after_twenty_years(commit: &'static str) {
    perform(commit, "voter", 20 * 365 * DAY);
}

/// The file shows each setting in a comment, which a user may have made effective.
pub(crate) fn the_packaged_settings_are_valid(commit: &'static str) {
    let packaged = Release(commit).read("node.toml");
    NodeSettings::parse(&packaged).unwrap();

    let is_code = |text: &&str| {
        let name = text.split_once(" = ").map(|(name, _)| name);
        let is_setting = name.is_some_and(|name| !name.contains(' '));
        is_setting || (text.starts_with('[') && text.ends_with(']'))
    };
    let lines: Vec<&str> = packaged
        .lines()
        .map(|line| line.strip_prefix("# ").filter(is_code).unwrap_or(line))
        .collect();
    // The empty path is a placeholder, which the release refuses too.
    let all = lines
        .join("\n")
        .replace(r#"socket = """#, r#"socket = "/run/a.sock""#);
    assert!(all.contains("\nsocket = "), "{all}");
    NodeSettings::parse(&all).unwrap();
}
