//! The data of 96024b3 is converted, and its commands, settings, routes, fields and metrics exist.

use std::time::Duration;

use hivemind_node::settings_file::NodeSettings;
use serde_json::json;

use crate::release::{Machine, Release};

const RELEASE: Release = Release("96024b3");
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_hours(24);
const NOTHING: [&str; 0] = [];

fn perform(scenario: &str, later: Duration) -> Machine {
    let mut machine = RELEASE.unpack(later);
    machine.perform(&RELEASE.read(&format!("scenarios/{scenario}.jsonl")));
    machine
}

#[test]
fn the_cluster_continues_with_all_its_data_and_has_all_routes_fields_and_metrics() {
    let machine = perform("cluster", MINUTE);
    machine.poll(
        "on eu1 kv put colour blue >&2; on web1 kv get colour | grep -c blue",
        &json!(1),
    );
    machine.poll(
        "ls -d */data/before-upgrade | grep -v -- -evicted/ || true",
        &json!(""),
    );

    let today = |list: &str, script: &str| {
        machine
            .run(&format!("{script} | interface.py {list}"))
            .success()
    };
    assert_eq!(
        RELEASE.missing_lines(
            "metrics.txt",
            &today(
                "metrics",
                "for host in eu1 eu2 web1; do api $host /metrics; done"
            )
        ),
        NOTHING
    );
    // The description of the API has only today's names. The scenario has used the former routes,
    // and compared the fields that have a value.
    let former = |list: &str| {
        today(list, "api eu1 /openapi.json")
            .replace("/api/v1/ca", "/api/v1/authority")
            .replace("members/{name}/history", "why/{name}")
    };
    assert_eq!(
        RELEASE.missing_lines("routes.txt", &former("routes")),
        NOTHING
    );
    let translations = [
        include_str!("../../../hivemind-node/api/src/legacy.rs"),
        include_str!("../../../hivemind-node/api/src/model/actions.rs"),
    ]
    .concat();
    let is_translated = |line: &String| {
        let mut names = line
            .split([' ', '.', '[', '"'])
            .skip_while(|word| !word.starts_with('/'))
            .skip(1);
        names.any(|name| !name.is_empty() && translations.contains(&format!("\"{name}\"")))
    };
    let mut missing = RELEASE.missing_lines("fields.txt", &former("fields"));
    missing.retain(|line| !is_translated(line) && !line.ends_with("header hivemind-age"));
    // It is null only for a kind of credential that the old version does not have.
    assert_eq!(missing, ["GET /api/v1/events 200 .events[].right string"]);
    machine
        .run("api eu1 /api/v1/members -i | grep -c '^hivemind-age: [0-9]'")
        .success();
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
fn all_commands_flags_and_variables_exist() {
    let machine = RELEASE.unpack(MINUTE);
    let is_accepted = |line: &str| {
        let output = machine.run(&format!(
            "{} --help",
            line.replace(" [VALUE]", "")
                .replace("VALUE", "1")
                .replace("ARGUMENT", "a")
        ));
        output.status == 0 || output.stderr.contains("invalid value")
    };
    // The tests of hivemind-lite check its lines.
    let commands = RELEASE.read("commands.txt");
    assert_eq!(
        commands
            .lines()
            .filter(|line| !line.starts_with("hivemind-lite") && !is_accepted(line))
            .collect::<Vec<_>>(),
        NOTHING
    );
    let script = format!(
        "grep -aohFf '{}' $(which hivemind hivemind-node) | sort -u",
        RELEASE.path("variables.txt").display()
    );
    assert_eq!(
        RELEASE.missing_lines("variables.txt", &machine.run(&script).success()),
        NOTHING
    );
}

#[test]
fn all_settings_are_valid() {
    NodeSettings::parse(&RELEASE.read("node.toml")).unwrap();
    // The empty path is a placeholder, which the old version refuses too.
    NodeSettings::parse(
        &RELEASE
            .read("settings.txt")
            .replace(r#"socket = """#, r#"socket = "/run/a.sock""#),
    )
    .unwrap();
}
