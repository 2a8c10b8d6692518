//! Grants on records: refusals name the missing one, and the command that gives it.

use hivemind_api::model::{Credentials, GrantsSetting, Members, Record, Streams};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedCommand as _;

/// Runs the command that a refusal recommends, on the voter.
fn follow_advice(voter: &Host, refused: &CommandOutput) {
    assert_eq!(refused.status, 1, "{refused:?}");
    let (_, command) = refused
        .stderr
        .split_once(": hivemind ")
        .unwrap_or_else(|| panic!("no command in {refused:?}"));
    let (words, grant) = command.split_once(" '").unwrap();
    let words: Vec<&str> = words.split(' ').chain(grant.split('\'').take(1)).collect();
    voter.hivemind(&words).success();
}

#[test]
fn the_command_in_a_refusal_gives_a_host_the_missing_grant() {
    let (voter, _daemon) = Host::first_voter();
    voter.hivemind(&["kv", "put", "colour", "blue"]).success();
    let web = Host::new();
    web.join(&[&voter.create_token(&["--roles", "host"])], "web1")
        .success();
    let _web_daemon = web.start_daemon();
    assert_eq!(
        web.hivemind(&["kv", "get", "colour"]).success(),
        "blue",
        "by default, hosts read everything"
    );
    let put = || web.hivemind(&["kv", "put", "colour", "red"]);
    follow_advice(&voter, &put());
    put().success();
    let written: Record = web.hivemind(&["kv", "get", "colour", "--json"]).json();
    assert!(written.author.ends_with(" on web1"), "{written:?}");
    follow_advice(&voter, &web.hivemind(&["stream", "create", "orders"]));
    web.hivemind(&["stream", "create", "orders"]).success();

    let members: Members = voter.hivemind(&["members", "--json"]).json();
    let web1 = members
        .members
        .iter()
        .find(|member| member.name == "web1")
        .unwrap();
    assert_eq!(
        web1.grants,
        ["read */*", "write global/kv", "write global/orders"]
    );
    voter
        .hivemind(&[
            "member",
            "set",
            "web1",
            "--revoke",
            "read */*",
            "--revoke",
            "write global/kv",
        ])
        .success();
    let streams: Streams = web.hivemind(&["stream", "list", "--json"]).json();
    assert_eq!(
        streams
            .streams
            .iter()
            .map(|stream| stream.name.as_str())
            .collect::<Vec<_>>(),
        ["orders"]
    );
    follow_advice(&voter, &web.hivemind(&["kv", "get", "colour"]));
    assert_eq!(web.hivemind(&["kv", "get", "colour"]).success(), "red");
    let unknown = voter.hivemind(&["member", "set", "web1", "--revoke", "admin */*"]);
    assert!(
        unknown.status == 1 && unknown.stderr.contains("read global/kv"),
        "it lists the grants: {unknown:?}"
    );
}

#[test]
fn while_grants_are_off_a_host_may_do_everything_and_doctor_says_how_to_end_that() {
    let (voter, _daemon) = Host::first_voter();
    let warning = |host: &Host| {
        let report = host.hivemind(&["doctor"]).report();
        report
            .lines()
            .find(|line| line.starts_with("warn  grants"))
            .map(str::to_owned)
    };
    assert_eq!(warning(&voter), None);
    voter.hivemind(&["grants", "off", "--yes"]).success();
    // The new host gets the setting with its first snapshot.
    let web = Host::new();
    web.join(
        &[&voter.create_token(&["--grant", "read global/other"])],
        "web1",
    )
    .success();
    let _web_daemon = web.start_daemon();
    web.hivemind(&["kv", "put", "colour", "red"]).success();
    assert_eq!(web.hivemind(&["kv", "get", "colour"]).success(), "red");
    web.hivemind(&["stream", "create", "orders"]).success();
    web.hivemind(&["app", "put", "dm", "{}"]).success();
    web.hivemind(&["hook", "add", "app/dm", "reload", "http://127.0.0.1:9/hook"])
        .success();
    assert!(
        !web.hivemind(&["grants", "show", "--json"])
            .json::<GrantsSetting>()
            .enabled
    );
    assert_eq!(
        web.hivemind(&["grants", "on"]).status,
        1,
        "only voters may switch"
    );

    let advice = warning(&web).unwrap();
    let (_, command) = advice.split_once("run on a voter: hivemind ").unwrap();
    voter
        .hivemind(&command.split(' ').collect::<Vec<_>>())
        .success();
    assert_eq!(warning(&voter), None);
    for arguments in [
        &["kv", "put", "colour", "blue"][..],
        &["kv", "get", "colour"],
    ] {
        let refused = web.hivemind(arguments);
        assert!(
            refused.status == 1 && refused.stderr.contains("global/kv"),
            "{refused:?}"
        );
    }
}

#[test]
fn a_new_host_appends_events_only_under_its_own_name() {
    let (voter, _daemon) = Host::first_voter();
    let ship = Host::new();
    ship.join(&[&voter.create_token(&[])], "ship1").success();
    let _ship_daemon = ship.start_daemon();
    std::fs::write(ship.path("line.json"), "{}\n").unwrap();
    let append = |subject: &str| {
        let input = std::fs::File::open(ship.path("line.json")).unwrap();
        CommandOutput::new(
            &ship
                .hivemind_command()
                .args(["stream", "append", "events", subject])
                .stdin(input)
                .timed_output()
                .unwrap(),
        )
    };
    append("ship1.event.syslogforwarding.nginx").success();
    let forged = append("eu1.event.syslogforwarding.nginx");
    assert!(
        forged.status == 1 && forged.stderr.contains("write global/events"),
        "{forged:?}"
    );
    let misspelled = append("Ship1.event.syslogforwarding.nginx");
    assert!(
        misspelled.status != 0
            && misspelled
                .stderr
                .contains("write ship1.event.syslogforwarding.nginx"),
        "{misspelled:?}"
    );
    let streams: Streams = ship.hivemind(&["stream", "list", "--json"]).json();
    let events = streams
        .streams
        .iter()
        .find(|stream| stream.name == "events")
        .unwrap();
    assert_eq!((events.records, events.max_bytes), (1, Some(64 << 20)));
}

#[test]
fn the_command_in_a_refusal_gives_a_credential_the_missing_grant() {
    let (voter, _daemon) = Host::first_voter();
    voter.hivemind(&["stream", "create", "orders"]).success();
    let secret = voter
        .hivemind(&[
            "credential",
            "create",
            "ci",
            "--grant",
            "write global/orders",
            "--grant",
            "read */*",
        ])
        .success();
    let file = voter.path("credential");
    std::fs::write(&file, secret).unwrap();
    let file = file.display().to_string();
    let with_credential =
        |arguments: &[&str]| voter.hivemind(&[arguments, &["--credential-file", &file]].concat());
    with_credential(&["consumer", "create", "orders", "billing"]).success();
    follow_advice(&voter, &with_credential(&["kv", "put", "a", "1"]));
    with_credential(&["kv", "put", "a", "1"]).success();
    let listed: Credentials = voter.hivemind(&["credential", "list", "--json"]).json();
    let ci = listed
        .credentials
        .iter()
        .find(|credential| credential.credential.label == "ci")
        .unwrap();
    assert_eq!(
        (ci.credential.right, ci.credential.grants.as_slice()),
        (
            None,
            ["read */*", "write global/kv", "write global/orders"]
                .map(str::to_owned)
                .as_slice()
        )
    );
    voter
        .hivemind(&["credential", "set", "ci", "--revoke", "write global/kv"])
        .success();
    assert_eq!(with_credential(&["kv", "put", "a", "2"]).status, 1);
    voter.hivemind(&["credential", "revoke", "ci"]).success();
    assert_eq!(with_credential(&["kv", "get", "a"]).status, 1);
    for invalid in [
        &["--grant", "write orders"][..],
        &["--grant", "own */*"],
        &[],
    ] {
        assert_eq!(
            voter
                .hivemind(&[&["credential", "create", "x"], invalid].concat())
                .status,
            2,
            "{invalid:?}"
        );
    }
}
