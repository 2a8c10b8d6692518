//! Refused requests: exit statuses, and the names of members in the messages.

use hivemind_test_support::host::Host;

#[test]
fn the_exit_status_tells_refusals_usage_errors_and_missing_nodes_apart() {
    let (voter, daemon) = Host::first_voter();
    for (arguments, status) in [
        (&["leave"][..], 1),
        (&["evict", "unknown"], 1),
        (&["evict", "No Name"], 2),
        (&["membres"], 2),
        (&["members", "--endpoint", "ftp://127.0.0.1:1"], 2),
        (&["members", "--endpoint", "https://127.0.0.1:1"], 3),
        (&["members", "--endpoint", "http://127.0.0.1:1"], 3),
    ] {
        let output = voter.hivemind(arguments);
        assert_eq!(output.status, status, "{arguments:?}: {output:?}");
    }
    drop(daemon);
    assert_eq!(voter.hivemind(&["members"]).status, 3);
}

#[test]
fn a_refusal_names_the_member_and_not_the_api() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    let _web_daemon = web.start_daemon();
    for (arguments, name) in [
        (["features", "enable", "fast-joins"], "fast-joins"),
        (["leave", "unknown", "--json"], "unknown"),
        (["voters", "add", "web1"], "web1"),
        (["voters", "remove", "eu1"], "eu1"),
    ] {
        let output = voter.hivemind(&arguments);
        assert!(
            output.status == 1 && output.stderr.contains(name) && !output.stderr.contains("/api/"),
            "{arguments:?}: {output:?}"
        );
    }
    for (arguments, status) in [
        (["token", "list"], 1),
        (["evict", "eu1"], 1),
        (["voters", "list"], 0),
    ] {
        let output = web.hivemind(&arguments);
        assert_eq!(
            output.status, status,
            "{arguments:?} at a node that is not a voter: {output:?}"
        );
    }
}
