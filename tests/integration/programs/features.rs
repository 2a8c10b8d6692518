//! A feature can be held back, and changes the format numbers only when it is enabled.

use std::fs;

use hivemind_api::model::{Credentials, Feature, Features};
use hivemind_core::wire::feature::V0_2_0;
use hivemind_test_support::host::Host;

fn folder_format(host: &Host) -> String {
    fs::read_to_string(host.path("data/format"))
        .unwrap()
        .split_whitespace()
        .last()
        .unwrap()
        .to_owned()
}

#[test]
fn a_new_cluster_has_all_features() {
    let (voter, _daemon) = Host::first_voter();
    let listed: Features = voter.hivemind(&["features", "list", "--json"]).json();
    assert!(
        !listed.features.is_empty() && listed.features.iter().all(|feature| feature.enabled),
        "{listed:?}"
    );
    assert_eq!(folder_format(&voter), "7");
    assert_eq!(
        voter.hivemind(&["features", "hold", V0_2_0]).status,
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

fn newest(listed: &Features) -> &Feature {
    let mut all = listed.features.iter();
    all.find(|feature| feature.name == V0_2_0).unwrap()
}

#[test]
fn one_command_holds_releases_or_enables_all_pending_features() {
    let voter = Host::new();
    voter.init_with(&["--hold-features"]).success();
    let _daemon = voter.start_daemon();
    let features = |arguments: &[&str]| voter.hivemind(&[&["features"], arguments].concat());
    let wait_until = |holds: fn(&Feature) -> bool| {
        voter.poll(&["features", "list"], |listed: &Features| {
            holds(newest(listed))
        });
    };
    wait_until(|feature| feature.due_in_s.is_some());
    assert_eq!(features(&["enable"]).status, 2);
    assert_eq!(features(&["enable", "--all", V0_2_0]).status, 2);

    features(&["release", "--all"]).success();
    wait_until(|feature| !feature.held);
    features(&["hold", "--all"]).success();
    wait_until(|feature| feature.held && !feature.enabled);
    assert_eq!(features(&["enable", "--all"]).status, 1);

    features(&["release", "--all"]).success();
    let enabled: serde_json::Value = features(&["enable", "--all", "--json"]).json();
    assert_eq!(enabled["features"].as_array().unwrap().len(), 1);
    wait_until(|feature| feature.enabled);
}

#[test]
fn the_formats_stay_until_a_held_feature_is_released_and_enabled() {
    let voter = Host::new();
    voter.init_with(&["--hold-features"]).success();
    let _daemon = voter.start_daemon();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let list = ["features", "list"];
    let waits_for = |listed: &Features, hosts: &[&str]| {
        let delayed_by = newest(listed).delayed_by.as_ref();
        delayed_by.is_some_and(|found| found == hosts)
    };
    assert!(newest(&voter.poll(&list, |listed| waits_for(listed, &["web1"]))).held);
    let web_daemon = web.start_daemon();
    assert!(newest(&voter.poll(&list, |listed| waits_for(listed, &[]))).due_in_s > Some(23 * 3600));
    let credentials: Credentials = voter.hivemind(&["credential", "list", "--json"]).json();
    assert_eq!(
        credentials.credentials.len(),
        1,
        "a hold is not listed: {credentials:?}"
    );

    let refused = voter.hivemind(&["features", "enable", V0_2_0]);
    assert!(
        refused.status == 1 && refused.stderr.contains("`hivemind features release"),
        "{refused:?}"
    );
    for action in ["hold", "release", "release"] {
        voter.hivemind(&["features", action, V0_2_0]).success();
    }
    let formats = || [&voter, &web].map(folder_format);
    assert_eq!(formats(), ["6", "6"]);

    voter
        .hivemind(&["features", "enable", V0_2_0, "--yes"])
        .success();
    web.poll(&list, |listed| newest(listed).enabled);
    web_daemon.stop();
    assert_eq!(formats(), ["7", "7"]);
    web.start_daemon().stop();
}
