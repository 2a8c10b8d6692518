//! A feature can be held back, and changes the format numbers only when it is enabled.

use std::fs;

use hivemind_api::model::{FeatureState, FeatureStates};
use hivemind_core::wire::feature::{self, RECORDS_2, V0_1_3};
use hivemind_node::http::model::Credentials;
use hivemind_test_support::host::Host;

fn folder_format(host: &Host) -> String {
    fs::read_to_string(host.path("data/format"))
        .unwrap()
        .split_whitespace()
        .last()
        .unwrap()
        .to_owned()
}

/// Creates a backup, and returns the version in its header.
fn backup_version(voter: &Host, name: &str) -> u8 {
    let file = voter.path(name);
    voter
        .hivemind(&["backup", file.to_str().unwrap()])
        .success();
    fs::read(file).unwrap()[8]
}

#[test]
fn a_new_cluster_has_all_features() {
    let (voter, _daemon) = Host::first_voter();
    let listed: FeatureStates = voter.hivemind(&["features", "list", "--json"]).json();
    assert!(
        !listed.features.is_empty() && listed.features.iter().all(|state| state.feature.enabled),
        "{listed:?}"
    );
    assert_eq!(folder_format(&voter), "7");
    assert_eq!(
        voter.hivemind(&["features", "hold", RECORDS_2]).status,
        1,
        "it is too late"
    );
    assert_eq!(
        voter.hivemind(&["features", "hold", "--all"]).status,
        1,
        "it must not promise a way back"
    );
    voter.hivemind(&["features", "enable", "--all"]).success();
}

#[test]
fn one_command_holds_releases_or_enables_all_pending_features() {
    let voter = Host::new();
    voter.init_with(&["--hold-features"]).success();
    let _daemon = voter.start_daemon();
    let features = |arguments: &[&str]| voter.hivemind(&[&["features"], arguments].concat());
    let wait_until_all = |holds: fn(&FeatureState) -> bool| {
        voter.poll(&["features", "list"], |listed: &FeatureStates| {
            listed.features.iter().all(holds)
        });
    };
    wait_until_all(|state| state.due_in_s.is_some());
    assert!(
        voter
            .hivemind(&["run", "--rollout", "web", "--dry-run"])
            .stderr
            .contains(V0_1_3)
    );
    assert_eq!(features(&["enable"]).status, 2);
    assert_eq!(features(&["enable", "--all", V0_1_3]).status, 2);

    features(&["release", "--all"]).success();
    wait_until_all(|state| !state.held);
    assert!(features(&["hold", V0_1_3]).stderr.contains("hold --all"));
    assert_eq!(features(&["enable", "--all"]).status, 1);
    features(&["hold", "--all"]).success();
    wait_until_all(|state| state.held && !state.feature.enabled);

    features(&["release", "--all"]).success();
    features(&["enable", RECORDS_2]).success();
    let enabled: serde_json::Value = features(&["enable", "--all", "--json"]).json();
    assert_eq!(
        enabled["features"].as_array().unwrap().len(),
        feature::ALL.len() - 1
    );
    wait_until_all(|state| state.feature.enabled);
}

#[test]
fn the_formats_stay_until_a_held_feature_is_released_and_enabled() {
    let voter = Host::new();
    voter.init_with(&["--hold-features"]).success();
    let _daemon = voter.start_daemon();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let list = ["features", "list"];
    let records = |listed: &FeatureStates| {
        listed
            .features
            .iter()
            .find(|state| state.feature.name == RECORDS_2)
            .unwrap()
            .clone()
    };
    let waits_for = |listed: &FeatureStates, hosts: &[&str]| {
        records(listed)
            .delayed_by
            .as_ref()
            .is_some_and(|found| found == hosts)
    };
    assert!(records(&voter.poll(&list, |listed| waits_for(listed, &["web1"]))).held);
    let web_daemon = web.start_daemon();
    assert!(
        records(&voter.poll(&list, |listed| waits_for(listed, &[]))).due_in_s > Some(23 * 3600)
    );
    let credentials: Credentials = voter.hivemind(&["credential", "list", "--json"]).json();
    assert_eq!(
        credentials.credentials.len(),
        1,
        "a hold is not listed: {credentials:?}"
    );

    let refused = voter.hivemind(&["features", "enable", RECORDS_2]);
    assert!(
        refused.status == 1 && refused.stderr.contains("`hivemind features release"),
        "{refused:?}"
    );
    for action in ["hold", "release", "release"] {
        voter.hivemind(&["features", action, RECORDS_2]).success();
    }
    assert_eq!(
        (
            folder_format(&voter),
            folder_format(&web),
            backup_version(&voter, "before")
        ),
        ("1".into(), "1".into(), 1)
    );

    let versions = ["stream", "set", "kv", "--versions", "3"];
    assert!(
        voter
            .hivemind(&versions)
            .stderr
            .contains("needs the feature records-2")
    );
    let long = "k".repeat(513);
    let deep = ["a"; 33].join("/");
    let with_long_keys = [
        &["kv", "set", &long, "1"][..],
        &["kv", "set", &deep, "1"],
        &["kv", "show", &long],
    ];
    for command in [&["kv", "purge", "a"][..], &["region", "salvage", "global"]]
        .into_iter()
        .chain(with_long_keys)
    {
        let refused = voter.hivemind(command);
        assert!(
            refused.status == 1 && refused.stderr.contains("needs the feature records-3"),
            "{refused:?}"
        );
    }

    let id = credentials.credentials[0].id.as_str();
    for command in [
        &["credential", "create", "--monitoring"][..],
        &["credential", "rotate", id],
        &["credential", "set", id, "--ttl", "1d"],
    ] {
        let refused = voter.hivemind(command);
        assert!(
            refused.status == 1 && refused.stderr.contains("needs the feature credentials-2"),
            "{refused:?}"
        );
    }

    let service = [
        "service",
        "create",
        "web",
        "--port",
        "80",
        "--tag",
        "v2",
        "--check-ttl",
        "1h",
    ];
    web.hivemind(&service).success();
    for option in [
        ["--meta", "a=b"],
        ["--tag", "v1.2"],
        ["--address", "192.0.2.1"],
        ["--check", "tcp://127.0.0.1:1"],
    ] {
        let refused = web.hivemind(&[&service[..], &option].concat());
        assert!(
            refused.status == 1 && refused.stderr.contains("the feature services-2"),
            "{refused:?}"
        );
    }

    for check in [
        &["grpc://127.0.0.1:1"][..],
        &["http://127.0.0.1:1", "--check-follow-redirects"],
    ] {
        let refused = web.hivemind(
            &[
                &["service", "create", "shop", "--port", "80", "--check"],
                check,
            ]
            .concat(),
        );
        assert!(
            refused.status == 1 && refused.stderr.contains("the feature services-2"),
            "{refused:?}"
        );
    }

    voter
        .hivemind(&["features", "enable", RECORDS_2, "--yes"])
        .success();
    hivemind_test_support::wait::until(
        || "the region is upgraded".to_owned(),
        || (voter.hivemind(&versions).status == 0).then_some(()),
    );
    web.poll(&list, |listed| records(listed).feature.enabled);
    web_daemon.stop();
    assert_eq!(
        (
            backup_version(&voter, "after"),
            folder_format(&voter),
            folder_format(&web)
        ),
        (2, "2".into(), "2".into())
    );
    web.start_daemon().stop();
}
