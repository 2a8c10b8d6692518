//! The data of 96024b3 is converted.

use std::time::Duration;

use serde_json::json;

use crate::release::{Machine, Release};
use crate::since_f1457315::the_packaged_settings_are_valid;

const RELEASE: Release = Release("96024b3");
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_hours(24);

fn perform(scenario: &str, later: Duration) -> Machine {
    let mut machine = RELEASE.unpack(later);
    machine.perform(&RELEASE.read(&format!("scenarios/{scenario}.jsonl")));
    machine
}

#[test]
fn the_cluster_continues_with_all_its_data() {
    let machine = perform("cluster", MINUTE);
    machine.poll(
        "on eu1 kv put colour blue >&2; on web1 kv get colour | grep -c blue",
        &json!(1),
    );
    machine.poll(
        "ls -d */data/before-upgrade | grep -v -- -evicted/ || true",
        &json!(""),
    );
}

#[test]
fn an_entry_that_only_the_former_leader_has_gets_the_same_result_on_all_voters() {
    perform("leader", MINUTE);
}

#[test]
fn the_folders_open_after_twenty_years() {
    perform("voter", 20 * 365 * DAY);
}

#[test]
fn the_former_names_can_be_switched_off() {
    let mut machine = RELEASE.unpack(MINUTE);
    machine
        .run(r"sed -i 's/^\[http\]/&\nformer_names = false/' eu2/node.toml")
        .success();
    for (host, has_former_name) in [("eu1", true), ("eu2", false)] {
        machine.start(host);
        machine.poll(
            &format!("api {host} /api/v1/status | jq 'has(\"cluster\")'"),
            &json!(has_former_name),
        );
    }
}

#[test]
fn the_doctor_accepts_an_unconverted_folder_and_does_not_change_it() {
    let machine = RELEASE.unpack(MINUTE);
    let checksums = || {
        machine
            .run("find eu1 web1 -type f ! -name lock | sort | xargs sha256sum")
            .success()
    };
    let before = checksums();
    for host in ["eu1", "web1"] {
        let output = machine.run(&format!("on {host} doctor 2>&1")).stdout;
        assert!(
            output.contains(&format!("/run/{host}/data")) && !output.contains("damaged"),
            "{output}"
        );
    }
    assert_eq!(checksums(), before);
}

#[test]
fn all_settings_are_valid() {
    the_packaged_settings_are_valid(RELEASE.0);
}
