//! Imports that are repeated, rollbacks, and deletions of many keys.

use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedChild as _;
use hivemind_test_support::wait::until;
use serde_json::{Value, json};

use crate::backup_files::tool;
use crate::terminal::Terminal;

fn import(host: &Host, table: &str, keys: &Value) -> Value {
    host.hivemind_with_input(
        &["kv", "import", "--json", "--table", table],
        keys.to_string(),
    )
    .json()
}

#[test]
fn a_repeated_import_adds_no_version_and_a_rollback_returns_value_and_flags() {
    let (host, _daemon) = Host::first_voter();
    until(
        || "the region is upgraded".to_owned(),
        || {
            tool(&host, "stream show kv")
                .stdout
                .find("the last 10 of each key")
        },
    );
    // This table forgets its former states at once, and keeps only the versions of each key.
    tool(
        &host,
        "stream create t --table --max-records 1 --versions 5",
    )
    .success();
    let kv = |line: &str| tool(&host, &format!("kv --table t {line}"));
    let versions = |key: &str| {
        kv(&format!("history {key} --json")).json::<Value>()["records"]
            .as_array()
            .unwrap()
            .len()
    };
    let exported = |key: &str| kv(&format!("export {key}")).json::<Value>()[0].take();
    let old = json!({ "key": "a", "value": "MQ==", "flags": 42 });
    let new = json!({ "key": "a", "value": "Mgo=", "flags": 0 });
    import(&host, "t", &json!([old]));
    // They fill more than a page between the keys of the file.
    import(
        &host,
        "t",
        &Value::from_iter((0..3).map(
            |number| json!({ "key": format!("m/{number}"), "value": "eHh4".repeat(120_000) }),
        )),
    );
    let file = json!([old, new, { "key": "lease", "value": "", "ttl_s": 600 }, { "key": "z/with space", "value": "/w==", "flags": 7 }]);
    assert_eq!(
        import(&host, "t", &file)["unchanged"],
        1,
        "of two equal keys, the last one counts"
    );
    assert_eq!(exported("a"), new);
    let mut longer = file.clone();
    longer[2]["ttl_s"] = 60_000.into();
    assert_eq!(
        import(&host, "t", &longer),
        json!({ "count": 4, "unchanged": 4 })
    );
    assert_eq!((versions("a"), versions("lease")), (2, 1));
    assert!(exported("lease")["ttl_s"].as_u64().unwrap() > 600);

    host.hivemind(&["kv", "--table", "t", "set", "a", "2\n"])
        .success();
    assert_eq!(versions("a"), 3, "an ordinary write always counts");
    for value in 0..8 {
        kv(&format!("set other {value}")).success();
    }
    kv("rollback a").success();
    assert_eq!(exported("a"), old);
    kv("rollback a").success();
    assert_eq!(exported("a"), new);

    import(
        &host,
        "kv",
        &json!([{ "key": "gone", "value": "MQ==", "flags": 9 }]),
    );
    tool(&host, "kv delete gone").success();
    tool(&host, "kv rollback gone").success();
    assert_eq!(tool(&host, "kv export gone").json::<Value>()[0]["flags"], 9);
}

#[test]
fn a_deletion_of_many_keys_shows_what_it_selects_and_needs_a_confirmation() {
    let (host, _daemon) = Host::first_voter();
    let keys = Value::from_iter(
        ["other", "test/a", "test2/b", "test2/c"].map(|key| json!({ "key": key, "value": "" })),
    );
    let left = || tool(&host, "kv delete --all --dry-run --json").json::<Value>()["count"].take();
    import(&host, "kv", &keys);
    let preview = tool(&host, "kv delete --prefix test --dry-run");
    assert!(
        preview.stdout == "test/a\ntest2/b\ntest2/c\n"
            && preview.stderr.contains("also selects test2/;"),
        "{preview:?}"
    );
    assert!(
        !tool(&host, "kv delete --prefix test/ --dry-run")
            .stderr
            .contains("also")
    );
    assert_eq!(
        ["other", "none"].map(|key| tool(&host, &format!("kv delete {key} --dry-run")).status),
        [0, 1]
    );
    assert_eq!(left(), 4);

    for (options, answer, status, count) in [
        ("--prefix test", "no\n", 1, 4),
        ("--prefix test/", "yes\n", 0, 3),
        ("--all --yes", "", 0, 0),
    ] {
        let mut terminal = Terminal::new();
        terminal.type_text(answer);
        let mut command = host.hivemind_command();
        command
            .args(["kv", "delete"])
            .args(options.split(' '))
            .stdin(terminal.stdio())
            .stdout(terminal.stdio())
            .stderr(terminal.stdio());
        assert_eq!(
            (command.spawn().unwrap().timed_wait().code(), left()),
            (Some(status), count.into()),
            "{options}"
        );
    }

    import(&host, "kv", &keys);
    assert_eq!(tool(&host, "kv delete --prefix test").status, 2);
    let script = tool(&host, "kv delete --prefix test --yes");
    assert!(
        script.stdout == "deleted 3 keys\n" && script.stderr.contains("also selects test2/;"),
        "{script:?}"
    );
}
