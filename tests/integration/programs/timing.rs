//! `hivemind timing`, and how long the sessions and bound entries of a host last.

use std::fs;

use hivemind_api::model::ClusterTiming;
use hivemind_test_support::host::{Host, send};
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::sessions::run;

#[test]
fn the_times_survive_a_crash_and_contradictions_change_nothing() {
    let (voter, daemon) = Host::first_voter();
    let times = || {
        let timing: ClusterTiming = run(&voter, "timing --json").json();
        [
            timing.down_after_ms,
            timing.release_after_ms,
            timing.replace_after_ms,
        ]
    };
    assert_eq!(times(), [2_500, 15_000, 30_000]);
    run(&voter, "timing --replace-after 2min").success();
    run(&voter, "timing --down-after 5s --release-after 1min").success();
    for options in [
        "--down-after 1min",
        "--down-after 0s",
        "--release-after 3min",
        "--replace-after 59s",
        "--replace-after 25h",
    ] {
        assert_ne!(
            run(&voter, &format!("timing {options}")).status,
            0,
            "{options}"
        );
    }
    daemon.kill();
    let _daemon = voter.start_daemon();
    until(
        || format!("{:?}", times()),
        || (times() == [5_000, 60_000, 120_000]).then_some(()),
    );
}

#[test]
fn ties_outlast_a_restart_and_a_new_id_but_not_a_reboot() {
    let (voter, _daemon) = Host::first_voter();
    run(
        &voter,
        "timing --down-after 1.5s --release-after 1h --replace-after 1h",
    )
    .success();
    let web = Host::new();
    web.join(&[&voter.create_token(&["--grant", "admin */*"])], "web1")
        .success();
    let daemon = web.start_daemon();
    let tie = |name: &str| {
        run(&web, &format!("session create {name} --host web1")).success();
        send(
            &web,
            "PUT",
            &format!("/srv/shop/{name}"),
            &format!(r#"{{"name":"{name}","endpoints":{{}},"bound_to_member":true}}"#),
        );
    };
    let exists = |name: &str| {
        ["session list", "srv list shop --json"].map(|line| run(&voter, line).stdout.contains(name))
    };
    tie("earlier");
    daemon.stop();
    let daemon = web.start_daemon();
    voter.poll(&["members"], |members: &Value| {
        !members.to_string().contains("\"restarting\"")
    });
    daemon.kill();
    voter.poll(&["members"], |members: &Value| members["total"] == 1);
    let daemon = web.start_daemon();
    voter.poll(&["members"], |members: &Value| members["total"] == 2);
    assert_eq!(exists("earlier"), [true; 2]);

    // A test cannot change the boot id of the kernel, so the host and its entry get another former
    // one.
    daemon.stop();
    fs::write(web.path("data/boot-1"), "0000000000000001\n").unwrap();
    let entry =
        r#"{"name":"earlier","endpoints":{},"bound_to_member":true,"@member":"web1","@boot":"1"}"#;
    run(
        &voter,
        &format!("kv set --table registry srv/shop/earlier {entry}"),
    )
    .success();
    let _daemon = web.start_daemon();
    tie("later");
    until(
        || format!("{:?}", exists("earlier")),
        || (exists("earlier") == [false; 2]).then_some(()),
    );
    assert_eq!(exists("later"), [true; 2]);
}
