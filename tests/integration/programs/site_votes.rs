//! Tokens that fix a site, and the sites of votes and leaders.

use std::fs;

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::backup_files::tool;
use crate::damaged_copies::wait_for_three_voters;

/// Retries a command until it prints this text, as a result or as an error.
fn wait_for(host: &Host, line: &str, expected: &str) {
    let printed = || {
        let output = tool(host, line);
        output.stdout + &output.stderr
    };
    until(
        || format!("`{line}` prints {expected:?}: {}", printed()),
        || printed().contains(expected).then_some(()),
    );
}

#[test]
fn hosts_get_their_sites_from_tokens_and_leaders_go_where_an_operator_wants() {
    let first = Host::new();
    first
        .init_with(&["--site", "oslo", "--regions", "eu"])
        .success();
    let _first_daemon = first.start_daemon();
    let token = |site| first.create_token(&["--voter", "--regions", "eu", "--site", site]);
    wait_for(&first, "token create --site olso", "did you mean `oslo`?");
    wait_for(&first, "token list", "olso");

    // Each token has one use, which a contradiction does not take.
    let second = Host::new();
    let for_oslo = token("oslo");
    let refused = second.join(&[&for_oslo, "--site", "bergen"], "other");
    assert!(
        refused.status == 2 && refused.stderr.contains("is for the site oslo"),
        "{}",
        refused.stderr
    );
    second
        .join(&[&for_oslo, "--voter", "--regions", "eu"], "eu2")
        .success();
    second.edit_settings(
        "listen = \"127.0.0.1:0\"",
        &format!("listen = \"127.0.0.1:{}\"", free_port()),
    );
    let second_daemon = second.start_daemon();

    let third = Host::new();
    let network = "listen = '127.0.0.1:0'\n[http]\nlisten = '127.0.0.1:0'";
    third.write_settings(&format!(
        "name = 'eu3'\nsite = 'oslo'\nvoter = true\nregions = ['eu']\ndata_dir = '{}'\n{network}",
        third.data_dir()
    ));
    fs::write(third.path("join-token"), token("rome")).unwrap();
    let mut third_daemon = third.spawn_daemon(&[]);
    third_daemon.wait_for_log("is for the site rome");
    third.edit_settings("site = 'oslo'\n", "");
    wait_for_three_voters(&first);
    tool(&first, "region create eu").success();
    for group in [
        "the control plane",
        "the global data store",
        "the region eu",
    ] {
        wait_for(
            &first,
            "voters",
            &format!("{group} survives 1 more failure; the loss of oslo would stop it"),
        );
    }

    second_daemon.stop();
    second.edit_settings("site = \"oslo\"", "site = \"bergen\"");
    let _second_daemon = second.start_daemon();
    wait_for(&second, "problems", "hivemind member set eu2 --site bergen");
    first.poll(&["member", "show", "eu2"], |member: &Value| {
        member["site"] == "oslo"
    });
    wait_for(
        &first,
        "member set eu2 --site bergen",
        "only for the site bergen",
    );
    wait_for(
        &first,
        "region show eu",
        "survives 1 more failure, or the loss of any one site",
    );
    second.poll(&["problems"], |problems: &Value| {
        !problems.to_string().contains("not_admitted")
    });

    wait_for(&first, "region verify eu", "are equal");
    wait_for(&second, "region verify --control-plane", "are equal");
    wait_for(&second, "region show eu", "last found equal at");
    wait_for(
        &first,
        "region verify eu --trust eu2 --yes",
        "nothing to choose",
    );

    wait_for(
        &first,
        "leader transfer --region global",
        "is the leader of the region global",
    );
    wait_for(
        &first,
        "leader transfer --region eu eu2",
        "eu2 is already the leader",
    );
    wait_for(
        &first,
        "leader transfer --region us",
        "the region does not exist",
    );
    wait_for(
        &first,
        "leader prefer --region eu roma",
        "choose one of: bergen, oslo, rome",
    );
    wait_for(
        &first,
        "leader prefer --region eu rome",
        "prefers the site rome",
    );
    wait_for(
        &first,
        "voters",
        "eu3 leads the region eu, which prefers the site rome",
    );
    wait_for(&first, "leader transfer --region eu eu2", "--any-site");
    wait_for(
        &first,
        "timeline",
        "the region eu prefers rome for its leader",
    );

    // A backup has a snapshot of the control plane.
    tool(&first, "backup cluster.backup").success();
    tool(&first, "backup verify cluster.backup").success();
}
