//! The data of 96024b3 is converted. Its scenarios use commands and JSON fields that have other names
//! today, so they are ported as the changelog says.

use std::fs;
use std::time::Duration;

use serde_json::{Value, json};

use crate::release::{Machine, Release};
use crate::since_f1457315::the_packaged_settings_are_valid;

const RELEASE: Release = Release("96024b3");
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_hours(24);
const RENAMED: [(&str, &str); 7] = [
    ("HIVEMIND_TOKEN_FILE", "HIVEMIND_CREDENTIAL_FILE"),
    (" --at ", " --endpoint "),
    (" authority ", " ca "),
    ("/why/web1", "/members/web1/history"),
    ("on eu1 --json admitted", "api eu1 /api/v1/admitted"),
    ("on eu2 --json admitted", "api eu2 /api/v1/admitted"),
    ("on eu3 --json admitted", "api eu3 /api/v1/admitted"),
];

fn perform(scenario: &str, later: Duration) -> Machine {
    let mut machine = RELEASE.unpack(later);
    fs::write(
        machine.path("former-names.jq"),
        include_str!("former_names.jq"),
    )
    .unwrap();
    let steps = RELEASE.read(&format!("scenarios/{scenario}.jsonl"));
    let ported: Vec<String> = steps.lines().filter_map(ported).collect();
    machine.perform(&ported.join("\n"));
    machine
}

/// `None` for a step about a former form of responses: a list of their fields, or sections as text.
fn ported(step: &str) -> Option<String> {
    if step.contains("paths(. != null)") || step.contains(".contents[]") {
        return None;
    }
    let mut step: Value = serde_json::from_str(step).unwrap();
    for kind in ["poll", "run"] {
        let Some(mut script) = step[kind].as_str().map(str::to_owned) else {
            continue;
        };
        for (former, today) in RENAMED {
            script = script.replace(former, today);
        }
        if script.starts_with("api ") || script.contains("--json") {
            let end = script.find(" | ").unwrap_or(script.len());
            script.insert_str(end, " | jq -f former-names.jq");
        }
        step[kind] = script.into();
    }
    Some(step.to_string())
}

#[test]
fn the_cluster_continues_with_all_its_data() {
    let machine = perform("cluster", MINUTE);
    // The section `dns` of web1, beside the TXT record that the scenario reads.
    for (question, answer) in [
        ("printer.hive A", "10.0.7.9"),
        ("printer.hive AAAA", "fd00::9"),
        ("www.hive CNAME", "web1.node.hive."),
        ("_ipp._tcp.printer.hive SRV", "1 2 631 printer.hive."),
        ("9.7.0.10.in-addr.arpa PTR", "printer.hive."),
    ] {
        machine.poll(
            &format!("ask-dns {question}"),
            &json!(format!("{answer}\n")),
        );
    }
    // No DNS server has the zone of the last record.
    machine.poll(
        r#"api eu1 /api/v1/configs/web1 | jq -c '.. | select(.name? == "www.example.org.")' | grep -c 10.0.0.11"#,
        &json!(1),
    );
    machine.poll(
        "api eu1 /api/v1/services | jq -c '[.services[] | [.name, .port, .tags]]'",
        &json!([["web", 8080, ["v2"]]]),
    );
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
fn a_settings_file_with_former_names_still_loads() {
    let mut machine = RELEASE.unpack(MINUTE);
    machine
        .run(r"sed -i 's/^\[http\]/&\nformer_names = true/' eu2/node.toml; grep former_names eu2/node.toml")
        .success();
    machine.start("eu2");
    machine.poll(
        "api eu2 /api/v1/status | jq -c '[.name, has(\"cluster\")]'",
        &json!(["eu2", false]),
    );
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
