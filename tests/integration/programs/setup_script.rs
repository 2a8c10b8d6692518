//! The option `--ensure`, and what each command that creates something does in a second run.

use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;
use std::sync::Arc;

use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedChild as _;
use hivemind_test_support::wait::until;
use serde_json::{Value, json};

use self::Repetition::{Harmless, Refused, Warns};
use crate::backup_files::tool;
use crate::destructive_commands::{command_line, commands_below};
use crate::faulty_proxy::FaultyProxy;

/// What a command does without `--ensure`, if its name is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Repetition {
    Refused,
    Warns,
    Harmless,
}

/// The commands with `--ensure`: the name, the first arguments, other arguments for the same thing,
/// and a repetition of the first ones.
const DEFINITIONS: [(&str, &str, &str, Repetition); 11] = [
    ("region create", "eu --voters 1", "eu --voters 3", Refused),
    (
        "stream create",
        "orders --keep 1d",
        "orders --max-records 9",
        Refused,
    ),
    (
        "consumer create",
        "orders billing --from new",
        "orders billing --from new --max-attempts 2",
        Harmless,
    ),
    (
        "consumer set",
        "orders billing --max-pending 5 --from new",
        "",
        Refused,
    ),
    (
        "credential create",
        "shop --right read",
        "shop --no-grants --ttl 1d",
        Warns,
    ),
    (
        "hook create",
        "app/dm one http://127.0.0.1:1/a",
        "app/dm one http://u:p@127.0.0.1:1/b?c",
        Warns,
    ),
    (
        "member set",
        "db1 --roles host,observer,nginx",
        "db1 --no-grants",
        Harmless,
    ),
    ("kv protect", "secrets", "", Harmless),
    ("stream protect", "orders", "", Harmless),
    ("grants off", "--yes", "", Harmless),
    ("grants on", "", "", Harmless),
];

/// The commands that create data, or something short-lived.
const OTHERS: [(&str, &str, Repetition); 6] = [
    ("kv create", "a 1", Refused),
    ("app create", "dm {}", Refused),
    ("srv create", "dm one http=http://127.0.0.1:1/", Refused),
    ("service create", "web --port 80", Harmless),
    ("token create", "--label fleet", Warns),
    // Its name is only a description. Each caller needs a session of its own.
    ("session create", "backup --ttl 1h", Harmless),
];

fn ensure(host: &Host, line: &str) -> Value {
    tool(host, &format!("{line} --ensure --json")).json()
}

fn append(host: &Host, count: usize) {
    host.hivemind_with_input(
        &["stream", "append", "orders", "a"],
        "order\n".repeat(count),
    )
    .success();
}

fn repetition_of(host: &Host, line: &str) -> Repetition {
    let output = tool(host, line);
    match output.status {
        0 if output.stderr.contains("warning") => Warns,
        0 => Harmless,
        1 => Refused,
        _ => panic!("{line}: {output:?}"),
    }
}

#[test]
fn each_command_that_creates_something_is_in_a_list() {
    let root = command_line();
    let has_option = |name: &String| {
        let command = name
            .split(' ')
            .fold(&root, |parent, word| parent.find_subcommand(word).unwrap());
        command
            .get_arguments()
            .any(|argument| argument.get_long() == Some("ensure"))
    };
    let (definitions, mut others): (BTreeSet<String>, BTreeSet<String>) =
        commands_below(&root).into_iter().partition(has_option);
    others.retain(|name| name.ends_with(" create"));
    assert_eq!(
        definitions,
        BTreeSet::from(DEFINITIONS.map(|(name, ..)| name.to_owned()))
    );
    assert_eq!(
        others,
        BTreeSet::from(OTHERS.map(|(name, ..)| name.to_owned()))
    );
}

#[test]
fn each_definition_changes_only_once_and_no_repetition_does_silent_harm() {
    let host = &Host::new();
    host.init_with(&["--roles", "host", "--regions", "eu"])
        .success();
    let _daemon = host.start_daemon();
    Host::new()
        .join(&[&host.create_token(&[])], "db1")
        .success();
    for (name, first, second, repetition) in DEFINITIONS {
        let versions = if second.is_empty() {
            vec![first]
        } else {
            vec![first, second]
        };
        for arguments in versions {
            let line = format!("{name} {arguments}");
            let reports = [
                ensure(host, &format!("{line} --dry-run")),
                ensure(host, &line),
                ensure(host, &line),
            ];
            assert_eq!(
                reports.each_ref().map(|report| report["changed"].clone()),
                [true, true, false],
                "{line}"
            );
            assert_eq!(reports[0]["changes"], reports[1]["changes"], "{line}");
            assert!(
                arguments == first || reports[1]["created"] == false,
                "{line}"
            );
        }
        if name == "consumer create" {
            append(host, 3);
        }
        // The first URL of a hook has given it its id.
        assert_eq!(
            repetition_of(host, &format!("{name} {first}").replace(":1/a", ":1/other")),
            repetition,
            "{name}"
        );
    }
    for (name, arguments, repetition) in OTHERS {
        let line = format!("{name} {arguments}");
        assert_eq!(
            [repetition_of(host, &line), repetition_of(host, &line)],
            [Harmless, repetition],
            "{name}"
        );
    }
    assert_eq!(
        tool(host, "credential create shop --ensure").status,
        1,
        "two have the label"
    );
}

#[test]
fn a_definition_deletes_records_only_with_force_and_keeps_other_options() {
    let (host, _daemon) = &Host::first_voter();
    ensure(host, "stream create orders --keep 1d");
    append(host, 50);
    for options in [
        "--max-records 49",
        "--max-size 1K",
        "--keep 1s",
        "--max-records 1 --dry-run",
        "--table",
    ] {
        assert_eq!(
            tool(host, &format!("stream create orders {options} --ensure")).status,
            1,
            "{options}"
        );
    }
    ensure(host, "consumer create orders billing");
    assert_eq!(
        tool(host, "consumer create orders billing --filter b --ensure").status,
        1
    );
    ensure(host, "consumer create orders billing --filter a");
    ensure(host, "stream create orders --max-records 50 --keep 1h");
    ensure(host, "stream create orders --max-records 10 --force");
    let shown: Value = tool(host, "stream show orders --json").json();
    assert_eq!(
        [&shown["stream"]["records"], &shown["stream"]["keep_s"]],
        [&json!(10), &json!(3600)]
    );
    let is_refused =
        || tool(host, "stream create orders --keep 31s --ensure --dry-run").status == 1;
    until(
        || "the records are too old".to_owned(),
        || is_refused().then_some(()),
    );

    ensure(host, "stream create kv --keep 7d");
    assert_eq!(
        ensure(host, "stream create kv --versions 10")["changed"],
        false
    );

    for right in ["admin", "read", "write"] {
        ensure(host, &format!("credential create anna --right {right}"));
    }
    assert_eq!(
        tool(host, "credential show anna --json").json::<Value>()["grants"],
        json!(["read */*"])
    );
}

#[test]
fn a_run_that_loses_a_race_or_its_answer_moves_no_consumer_and_loses_no_secret() {
    let (host, _daemon) = Host::first_voter();
    let host = Arc::new(host);
    // Another run acts between the read and the write of this one.
    let overtaken = |line: &str, other: &'static str, response: Option<String>| {
        let other_host = Arc::clone(&host);
        let proxy = FaultyProxy::start(&host, move |head| {
            if head.starts_with("GET ") {
                return None;
            }
            ensure(&other_host, other);
            append(&other_host, 1);
            response.clone()
        });
        proxy.tool(&host, &format!("{line} --ensure --json"))
    };
    for line in [
        "stream create orders",
        "consumer create orders billing --from new",
        "credential create shop --right read",
    ] {
        assert_eq!(
            overtaken(line, line, None).json::<Value>()["changed"],
            false,
            "{line}"
        );
    }
    assert_eq!(
        tool(&host, "consumer show orders billing --json").json::<Value>()["lag"],
        2
    );

    let line = "credential create app --right read --save-secret secret";
    let same_request = "credential create app --right read --secret-file .secret.proposed";
    assert_eq!(overtaken(line, same_request, Some(String::new())).status, 4);
    assert_eq!(ensure(&host, line)["changed"], false);
    assert_eq!(
        tool(
            &host,
            "credential create other --right admin --save-secret secret --ensure"
        )
        .status,
        1,
        "the file is in use"
    );
    assert_eq!(
        tool(
            &host,
            "credential create other --right admin --save-secret - --ensure"
        )
        .status,
        2
    );
    assert_eq!(
        ensure(&host, "credential create app --secret-file secret")["changed"],
        false
    );

    fs::copy(host.path("secret"), host.path("revoked")).unwrap();
    tool(&host, "credential delete app").success();
    assert_eq!(ensure(&host, line)["created"], true);
    assert_eq!(
        tool(
            &host,
            "credential create app --secret-file revoked --ensure"
        )
        .status,
        1,
        "a revoked secret does not return"
    );
}

#[test]
fn no_new_secret_goes_to_a_file_that_the_next_run_would_empty() {
    let (host, _daemon) = Host::first_voter();
    for (appends, status) in [(false, 2), (true, 0)] {
        let file = fs::File::options()
            .create(true)
            .write(true)
            .truncate(!appends)
            .append(appends)
            .open(host.path("secret"))
            .unwrap();
        let mut command = host.hivemind_command();
        command
            .args([
                "credential",
                "create",
                "shop",
                "--right",
                "read",
                "--ensure",
            ])
            .stdout(file)
            .stderr(Stdio::piped());
        let output = command.spawn().unwrap().timed_output();
        assert_eq!(output.status.code(), Some(status), "{output:?}");
    }
    assert!(
        !fs::read(host.path("secret")).unwrap().is_empty(),
        "the refused run has created nothing"
    );
}
