//! The setting `site`, with names that are invalid, misspelt and changed.

use hivemind_test_support::host::{Host, send};
use hivemind_test_support::wait::until;
use serde_json::Value;

fn wait_for_log(host: &Host, text: &str) {
    until(
        || format!("`{text}` in {}", host.log()),
        || host.log().contains(text).then_some(()),
    );
}

#[test]
fn a_misspelt_site_is_named_and_its_correction_keeps_the_member() {
    let voter = Host::new();
    voter.init_with(&["--site", "oslo"]).success();
    let _voter_daemon = voter.start_daemon();
    let token = voter.create_token(&[]);
    let web = Host::new();
    for invalid in [["--site", "Oslo 1"], ["--set", "site=Oslo 1"]] {
        let refused = web.join(&[&token, invalid[0], invalid[1]], "web1");
        assert!(
            refused.status == 2 && refused.stderr.contains("not the name of a site"),
            "{refused:?}"
        );
    }

    web.join(
        &[&token, "--site", "olso", "--set", "labels=site=bergen"],
        "web1",
    )
    .success();
    let daemon = web.start_daemon();
    wait_for_log(&web, "did you mean `oslo`?");
    assert!(
        web.hivemind(&["doctor"])
            .stdout
            .contains("did you mean `oslo`?")
    );
    let before: Value = voter.poll(&["member", "show", "web1"], |member: &Value| {
        member["site"] == "olso"
    });
    assert!(
        !voter
            .hivemind(&["members", "--site", "oslo"])
            .success()
            .contains("web1")
    );
    let by_label = voter.hivemind(&["members", "--site", "bergen"]);
    assert!(
        by_label.status == 1 && by_label.stderr.contains("olso, oslo"),
        "{by_label:?}"
    );

    web.edit_settings("site = \"olso\"", "site = \"oslo\"");
    web.poll(&["reload"], |reloaded: &Value| {
        reloaded["changes"][0]["needs_restart"] == true
    });
    daemon.stop();
    let _daemon = web.start_daemon();
    wait_for_log(&web, "has changed its site");
    let after: Value = web.poll(&["status"], |status: &Value| status["site"] == "oslo");
    assert_eq!(after["id"], before["id"]);
    let metrics = || send(&voter, "GET", "/metrics", "");
    until(metrics, || {
        metrics()
            .contains("hivemind_site_hosts{site=\"oslo\",state=\"up\"} 2")
            .then_some(())
    });
    let history = voter.hivemind(&["history", "web1"]).success();
    assert!(
        history.contains("(site olso)")
            && history.contains("(site oslo)")
            && !history.contains("_in_"),
        "{history}"
    );
    assert!(
        !voter
            .hivemind(&["features", "list"])
            .success()
            .contains("oslo")
    );
}
