//! `hivemind kv`, `hivemind stream` and `hivemind consumer`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::{ChildStdout, Stdio};

use hivemind_api::model::{ConsumerDetail, KeyPage, Record, Status};
use hivemind_test_support::host::{Host, free_port, send};
use hivemind_test_support::process::{PipeLines, Process};
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _};
use hivemind_test_support::wait;
use serde_json::Value;

/// A command that prints JSON lines until it is dropped.
struct Watcher {
    _child: Process,
    lines: PipeLines<ChildStdout>,
}

impl Watcher {
    fn start(host: &Host, arguments: &[&str]) -> Self {
        let mut child = host
            .hivemind_command()
            .args(arguments)
            .arg("--json")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.timed_stdout()).lines();
        Watcher {
            _child: child.into(),
            lines,
        }
    }

    /// The next line that is a record: its subject and text.
    fn next_record(&mut self) -> (String, Option<String>) {
        loop {
            let line: Value =
                serde_json::from_str(&self.lines.next().expect("the command goes on").unwrap())
                    .unwrap();
            if line.get("synced").is_none() {
                let record: Record = serde_json::from_value(line).unwrap();
                return (record.subject, record.text);
            }
        }
    }
}

fn record(subject: &str, text: &str) -> (String, Option<String>) {
    (subject.to_owned(), Some(text.to_owned()))
}

#[test]
fn keys_are_written_with_conditions_and_keep_any_bytes() {
    let (host, _daemon) = Host::first_voter();
    let kv = |arguments: &[&str]| host.hivemind(&[&["kv"], arguments].concat());
    kv(&["put", "settings/colour", "blue"]).success();
    assert_eq!(kv(&["get", "settings/colour"]).success(), "blue");
    let first: Record = kv(&["get", "settings/colour", "--json"]).json();
    assert!(first.author.starts_with("user "), "{first:?}");
    let revision = first.revision.to_string();
    kv(&["put", "settings/colour", "-1", "--if-revision", &revision]).success();
    for refused in [
        &["put", "settings/colour", "red", "--if-revision", &revision][..],
        &["put", "settings/colour", "red", "--if-absent"],
        &["delete", "settings/colour", "--if-revision", &revision],
        &["get", "settings/size"],
        &["delete", "settings/size"],
        &["put", "a//b", "x"],
        &["put", "a/*", "x"],
    ] {
        let output = kv(refused);
        assert!(
            output.status == 1 && output.stderr.contains(refused[1]),
            "{refused:?}: {output:?}"
        );
    }
    let with_space = kv(&["put", "a b", "x"]);
    assert!(
        with_space.status == 1 && with_space.stderr.contains("must not contain spaces"),
        "{with_space:?}"
    );
    assert_eq!(kv(&["get", "settings/colour"]).success(), "-1");

    let bytes: Vec<u8> = (0..=255).cycle().take(512 << 10).collect();
    host.hivemind_with_input(&["kv", "put", "files/all", "-"], &bytes)
        .success();
    let read = host
        .hivemind_command()
        .args(["kv", "get", "files/all"])
        .timed_output()
        .unwrap();
    assert!(read.stdout == bytes, "{} bytes", read.stdout.len());
    let too_large = host.hivemind_with_input(
        &["kv", "put", "files/large", "-"],
        [&bytes[..], b"x"].concat(),
    );
    assert!(
        too_large.status == 1 && too_large.stderr.contains("512 KiB"),
        "{too_large:?}"
    );
    let list: KeyPage = kv(&["list", "--json"]).json();
    assert_eq!(
        list.records
            .iter()
            .map(|one| one.subject.as_str())
            .collect::<Vec<_>>(),
        ["files/all", "settings/colour"]
    );
    assert!(kv(&["list", "settings/"]).success().ends_with(" -1\n"));

    host.hivemind(&["stream", "create", "prices", "--table"])
        .success();
    kv(&["--table", "prices", "put", "apple", "3"]).success();
    assert_eq!(
        (
            kv(&["get", "apple", "--table", "prices"])
                .success()
                .as_str(),
            kv(&["get", "apple"]).status
        ),
        ("3", 1)
    );
}

#[test]
fn watchers_continue_after_a_restart_of_the_daemon() {
    let (host, daemon) = Host::first_voter();
    host.hivemind(&["kv", "put", "settings/a", "1"]).success();
    host.hivemind(&["stream", "create", "orders", "--keep", "1d"])
        .success();
    let append = |text: &str| {
        host.hivemind_with_input(
            &["stream", "append", "orders", "eu.created"],
            text.as_bytes(),
        )
    };
    append("1\n2").success();
    let mut keys = Watcher::start(&host, &["kv", "watch", "settings/"]);
    let mut records = Watcher::start(
        &host,
        &[
            "stream", "watch", "orders", "--from", "start", "--filter", "eu.*",
        ],
    );
    assert_eq!(keys.next_record(), record("settings/a", "1"));
    assert_eq!(
        [records.next_record(), records.next_record()],
        ["1", "2"].map(|text| record("eu.created", text))
    );
    daemon.stop();
    assert_eq!(append("x").status, 3);
    host.wait_for_notification("STOPPING=1");
    let _daemon = host.start_daemon();
    host.hivemind(&["kv", "put", "settings/b", "2"]).success();
    append("3\n4\n").success();
    assert_eq!(keys.next_record(), record("settings/b", "2"));
    assert_eq!(
        [records.next_record(), records.next_record()],
        ["3", "4"].map(|text| record("eu.created", text))
    );
}

#[test]
fn readers_share_a_consumer_and_acknowledge_what_they_printed() {
    let (host, _daemon) = Host::first_voter();
    host.hivemind(&["stream", "create", "orders"]).success();
    assert_eq!(host.hivemind(&["stream", "create", "orders"]).status, 1);
    let lines: String = (0..1_200).map(|number| format!("{number}\n")).collect();
    let appended: Value = host
        .hivemind_with_input(
            &["stream", "append", "orders", "eu.created", "--json"],
            lines.as_bytes(),
        )
        .json();
    assert_eq!(appended["count"], 1_200);
    assert_eq!(
        host.hivemind_with_input(&["stream", "append", "nothing", "a"], b"x")
            .status,
        1
    );

    let read = |count: &str| {
        let output = host
            .hivemind(&[
                "stream",
                "watch",
                "orders",
                "--consumer",
                "billing",
                "--ack",
                "--count",
                count,
                "--json",
            ])
            .success();
        let text = |line: &str| serde_json::from_str::<Record>(line).unwrap().text.unwrap();
        output.lines().map(text).collect::<Vec<_>>()
    };
    assert_eq!(read("1"), ["0"]);
    assert_eq!(
        read("250"),
        (1..=250)
            .map(|number| number.to_string())
            .collect::<Vec<_>>()
    );
    let consumer: ConsumerDetail = host
        .hivemind(&["consumer", "show", "orders", "billing", "--json"])
        .json();
    assert_eq!(
        (
            consumer.consumer.lag,
            consumer.consumer.pending,
            consumer.consumer.failed
        ),
        (949, 0, 0)
    );
    let lag = |expected: u64| {
        let line = format!(
            "hivemind_consumer_lag{{region=\"global\",stream=\"orders\",consumer=\"billing\"}} {expected}\n"
        );
        let metrics = send(&host, "GET", "/metrics", "");
        assert!(metrics.contains(&line), "no {line} in {metrics}");
    };
    lag(949);
    let seek = |from: &str| {
        host.hivemind(&[
            "consumer", "set", "orders", "billing", "--from", from, "--yes",
        ])
        .success()
    };
    seek("new");
    lag(0);
    seek(&consumer.consumer.revision.to_string());
    assert_eq!(read("1"), ["251"]);
    seek("start");
    lag(1_200);
    assert_eq!(read("1"), ["0"]);
    let shown = host.hivemind(&["stream", "show", "orders"]).success();
    assert!(
        shown.contains("1200 records") && shown.contains("billing"),
        "{shown}"
    );
    let other_filter = [
        "stream",
        "watch",
        "orders",
        "--consumer",
        "billing",
        "--ack",
        "--filter",
        "us.>",
    ];
    assert_eq!(
        host.hivemind(&other_filter).status,
        2,
        "an existing consumer keeps its filter"
    );

    let lower_limit = ["stream", "set", "orders", "--max-records", "10", "--yes"];
    assert_eq!(host.hivemind(&lower_limit[..5]).status, 2);
    host.hivemind(&lower_limit).success();
    assert!(
        host.hivemind(&["stream", "list"])
            .success()
            .contains("orders  log    10 ")
    );
    host.hivemind(&["consumer", "delete", "orders", "billing", "--yes"])
        .success();
    assert_eq!(
        host.hivemind(&["stream", "delete", "orders"]).status,
        2,
        "nobody can confirm it"
    );
    host.hivemind(&["stream", "delete", "orders", "--yes"])
        .success();
    assert_eq!(host.hivemind(&["stream", "watch", "orders"]).status, 1);
}

#[test]
fn a_host_answers_from_its_copy_after_the_voters_are_gone() {
    let (voter, daemon) = Host::first_voter();
    let host = Host::new();
    host.join(&[&voter.create_token(&[])], "web1").success();
    let other_daemon = host.start_daemon();
    voter
        .hivemind(&["kv", "put", "settings/colour", "blue"])
        .success();
    assert_eq!(
        host.hivemind(&["kv", "get", "settings/colour"]).success(),
        "blue"
    );
    host.poll(&["status"], |status: &Status| {
        status.table_copies.iter().any(|copy| copy.keys == 1)
    });
    drop(daemon);
    drop(other_daemon);
    let _daemon = host.spawn_daemon(&[]);
    let read = || {
        Some(host.hivemind(&["kv", "get", "settings/colour"])).filter(|output| output.status == 0)
    };
    let output = wait::until(|| "the host answers without voters".to_owned(), read);
    assert!(
        output.stdout == "blue" && output.stderr.contains("no voter answers"),
        "{output:?}"
    );
    assert!(
        host.hivemind(&["kv", "list"])
            .success()
            .contains("settings/colour")
    );
    let missing = host.hivemind(&["kv", "get", "settings/size"]);
    assert!(
        missing.status == 1 && missing.stderr.contains("no voter answers"),
        "{missing:?}"
    );
    assert!(
        host.hivemind(&["status"])
            .success()
            .contains("table kv of the region global, stale")
    );
    assert_ne!(
        host.hivemind(&["kv", "put", "settings/colour", "red"])
            .status,
        0
    );
}

#[test]
fn a_key_has_a_history_and_returns_to_a_former_value() {
    let (host, _daemon) = Host::first_voter();
    let kv = |arguments: &[&str]| host.hivemind(&[&["kv", "--table", "t"], arguments].concat());
    wait::until(
        || "the region is upgraded".to_owned(),
        || {
            host.hivemind(&["stream", "show", "kv"])
                .stdout
                .find("the last 10 of each key")
        },
    );
    let created = host
        .hivemind(&[
            "stream",
            "create",
            "t",
            "--table",
            "--max-records",
            "1",
            "--versions",
            "2",
        ])
        .success();
    assert!(
        created.contains("always the last 2 of each key"),
        "{created}"
    );
    for value in ["first", "second", "tab\t\u{1b}[2J", "fourth"] {
        kv(&["put", "a", value]).success();
    }
    let history = kv(&["history", "a"]).success();
    assert!(
        history.lines().count() == 4
            && history.contains(" on eu1 ")
            && !history.contains("first")
            && !history.contains('\u{1b}'),
        "{history}"
    );
    let second =
        kv(&["history", "a", "--json"]).json::<Value>()["records"][0]["revision"].to_string();
    kv(&["rollback", "a"]).success();
    assert_eq!(kv(&["get", "a"]).success(), "tab\t\u{1b}[2J");
    for refused in [
        &["rollback", "a", "--to", &second][..],
        &["history", "b"],
        &["history", "*"],
    ] {
        assert_eq!(kv(refused).status, 1, "{refused:?}");
    }

    for arguments in [
        &["put", "b", "kept"][..],
        &["delete", "b"],
        &["rollback", "b"],
    ] {
        host.hivemind(&[&["kv"], arguments].concat()).success();
    }
    assert_eq!(host.hivemind(&["kv", "get", "b"]).success(), "kept");

    kv(&["put", "lease", "1", "--ttl", "1h"]).success();
    kv(&["put", "lease", "2"]).success();
    kv(&["rollback", "lease"]).success();
    let lease: Value = kv(&["get", "lease", "--json"]).json();
    assert_eq!(
        lease["expires_ms"],
        lease["time_ms"].as_u64().unwrap() + 3_600_000
    );
}

#[test]
fn many_keys_are_imported_listed_exported_and_deleted() {
    let (host, _daemon) = Host::first_voter();
    let entry = |number| format!(r#"{{"key":"many/{number:04}","flags":0,"value":"AP8K"}}"#);
    let file = format!(
        "[\n{}\n]\n",
        (0..2_100).map(entry).collect::<Vec<_>>().join(",\n")
    );
    let import = |file: &[u8]| host.hivemind_with_input(&["kv", "import"], file);
    for invalid in [
        r#"{"key": "", "value": ""}"#,
        r#"{"key": "a", "value": "?"}"#,
        r#"{"key": "a"}"#,
        "7",
    ] {
        let output = import(file.replace("\n]", &format!(",{invalid}]")).as_bytes());
        assert!(
            output.status == 2 && output.stderr.contains("nothing was changed"),
            "{output:?}"
        );
    }
    assert_eq!(host.hivemind(&["kv", "export"]).success(), "[]\n");
    assert_eq!(import(file.as_bytes()).success(), "imported 2100 keys\n");
    assert!(host.hivemind(&["kv", "export"]).success() == file);
    assert_eq!(
        host.hivemind(&["kv", "list"]).success().lines().count(),
        2_101
    );
    assert_eq!(
        host.hivemind(&["kv", "list", "--json"])
            .json::<KeyPage>()
            .records
            .len(),
        2_100
    );

    // From Consul, saved by PowerShell.
    let consul = "\u{feff}[{\"key\": \"dir/\", \"flags\": 0, \"value\": null},\r\n{\"key\": \"dir/é\", \"flags\": 0, \"value\": \"eA==\"}]";
    import(
        &consul
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<_>>(),
    )
    .success();
    assert_eq!(host.hivemind(&["kv", "delete", "--prefix", ""]).status, 2);
    assert_eq!(
        host.hivemind(&["kv", "delete", "--prefix", "many/", "--yes"])
            .success(),
        "deleted 2100 keys\n"
    );
    assert_eq!(host.hivemind(&["kv", "get", "dir/é"]).success(), "x");
    assert_eq!(
        host.hivemind(&["kv", "delete", "--all", "--yes"]).success(),
        "deleted 2 keys\n"
    );
}

#[test]
fn hundreds_of_programs_wait_while_others_are_served() {
    let host = Host::new();
    let address = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&address).success();
    let _daemon = host.start_daemon();
    let watch = |number| {
        let mut stream = TcpStream::connect(&address).unwrap();
        stream.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
        let (path, accept) = if number % 2 == 0 {
            ("/key?wait=1min", "*/*")
        } else {
            ("?prefix=key", "text/event-stream")
        };
        stream
            .write_all(
                format!(
                    "GET /api/v1/kv{path} HTTP/1.1\r\nHost: localhost\r\nAccept: {accept}\r\n\r\n"
                )
                .as_bytes(),
            )
            .unwrap();
        BufReader::new(stream)
    };
    let watchers: Vec<_> = (0..300).map(watch).collect();
    let all_wait = || {
        send(&host, "GET", "/metrics", "")
            .contains("\nhivemind_http_open_streams 300\n")
            .then_some(())
    };
    wait::until(|| "all wait".to_owned(), all_wait);
    let other = host
        .hivemind_command()
        .args(["kv", "get", "other"])
        .env("HIVEMIND_ADDR", format!("http://{address}"))
        .timed_output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&other.stderr).contains("there is no key"),
        "{other:?}"
    );
    host.hivemind(&["kv", "put", "key", "changed\n"]).success();
    assert!(watchers.into_iter().all(|watcher| {
        watcher
            .lines()
            .any(|line| line.unwrap().contains("changed"))
    }));
}

#[test]
fn a_host_that_may_only_write_cannot_confirm_the_date() {
    let (voter, _daemon) = Host::first_voter();
    let host = Host::new();
    host.join(
        &[&voter.create_token(&["--grant", "write global/*"])],
        "web1",
    )
    .success();
    let _host_daemon = host.start_daemon();
    let is_denied = || {
        let output = host.hivemind(&["region", "confirm-date", "global", "--yes"]);
        assert_ne!(output.status, 0, "{output:?}");
        output.stderr.contains("admin global/*").then_some(())
    };
    hivemind_test_support::wait::until(
        || "the region names the missing grant".to_owned(),
        is_denied,
    );
}
