//! Jobs: `hivemind stream watch` as a reader of a consumer, the commands for unfinished records,
//! and `hivemind once`.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _, read_to_string};
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _};
use hivemind_test_support::wait::{TIMEOUT, until};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::backup_files::tool;

/// A host with the stream `jobs`, and its consumer `work` with these options.
fn with_consumer(options: &[&str]) -> (Host, Process) {
    let (host, daemon) = Host::first_voter();
    host.hivemind(&["stream", "create", "jobs"]).success();
    host.hivemind(&[&["consumer", "create", "jobs", "work"], options].concat())
        .success();
    (host, daemon)
}

fn append(host: &Host, subject: &str, lines: impl AsRef<[u8]>) {
    host.hivemind_with_input(&["stream", "append", "jobs", subject], lines)
        .success();
}

/// A reader in the directory of the host.
fn reader(host: &Host, options: &[&str]) -> Command {
    let mut command = host.hivemind_command();
    command
        .args(["stream", "watch", "jobs", "--consumer", "work"])
        .args(options)
        .current_dir(host.path(""));
    command
}

fn run(mut command: Command) -> CommandOutput {
    CommandOutput::new(&command.timed_output().unwrap())
}

#[test]
fn what_the_reader_of_a_pipe_has_not_taken_is_not_acknowledged() {
    let (host, _daemon) = with_consumer(&["--ack-timeout", "1h"]);
    append(
        &host,
        "job",
        (1..=500)
            .map(|number| format!("{number}\n"))
            .collect::<String>(),
    );
    let next = || {
        run(reader(&host, &["--ack", "--count", "1"]))
            .success()
            .split_whitespace()
            .last()
            .unwrap()
            .to_owned()
    };
    for (stop, expected) in [(None, "4"), (Some(Signal::TERM), "8")] {
        let mut process = Process::spawn(reader(&host, &["--ack"]).stdout(Stdio::piped()));
        // A shell reads byte by byte.
        let mut output = BufReader::with_capacity(1, process.timed_stdout());
        assert_eq!(output.by_ref().lines().take(3).count(), 3);
        let _open = stop.map(|signal| (process.signal(signal), output));
        assert_eq!((process.wait(), next().as_str()), (Some(0), expected));
    }
}

#[test]
fn each_signal_ends_a_reader_whose_pipe_is_full() {
    let (host, _daemon) = with_consumer(&["--ack-timeout", "1h"]);
    append(&host, "job", "x".repeat(400_000));
    for (signal, status) in [(Signal::TERM, 0), (Signal::INT, 130), (Signal::HUP, 129)] {
        let mut process = Process::spawn(reader(&host, &["--ack"]).stdout(Stdio::piped()));
        let mut output = process.timed_stdout();
        output.read_exact(&mut [0]).unwrap();
        process.signal(signal);
        assert_eq!(process.wait(), Some(status));
    }
    assert_eq!(
        run(reader(&host, &["--json", "--count", "1"])).json::<Value>()["attempt"],
        1
    );
}

#[test]
fn a_worker_gets_the_exact_content_and_repeats_a_failed_record_before_the_next_of_its_subject() {
    let (host, _daemon) = with_consumer(&[]);
    append(&host, "a.$(b)", b"tab\t\x1b\nnot text \xff\n");
    let script = r#"echo "$HIVEMIND_STREAM $HIVEMIND_SUBJECT $HIVEMIND_ATTEMPT"; [ -e failed ] && exec cat >> contents; touch failed; exit 3"#;
    let output = run(reader(
        &host,
        &["--exec", script, "--parallel", "4", "--count", "3"],
    ));
    assert_eq!(
        (output.status, output.stdout.as_str()),
        (1, "jobs a.$(b) 1\njobs a.$(b) 2\njobs a.$(b) 1\n"),
        "{output:?}"
    );
    assert!(
        output
            .stderr
            .contains("failed in attempt 1: exit status: 3"),
        "{output:?}"
    );
    assert_eq!(
        fs::read(host.path("contents")).unwrap(),
        b"tab\t\x1bnot text \xff"
    );
    let consumer: Value = host
        .hivemind(&["consumer", "show", "jobs", "work", "--json"])
        .json();
    assert_eq!(
        [&consumer["pending"], &consumer["lag"], &consumer["failed"]],
        [0, 0, 0],
        "{consumer}"
    );

    append(&host, "b", "1");
    let mistyped = run(reader(&host, &["--exec", "no-such-program"]));
    assert!(
        mistyped.status == 1 && mistyped.stderr.contains("correct --exec"),
        "{mistyped:?}"
    );
}

#[test]
fn commands_run_side_by_side_and_keep_their_records_beyond_the_timeout() {
    let (host, _daemon) = with_consumer(&["--ack-timeout", "3s"]);
    ["a", "b", "c"]
        .into_iter()
        .for_each(|subject| append(&host, subject, "1"));
    let script = "echo $HIVEMIND_SUBJECT; until [ -e go ]; do sleep 0.05; done";
    let (worker, mut lines, _errors) = Process::with_lines(&mut reader(
        &host,
        &["--exec", script, "--parallel", "2", "--count", "2"],
    ));
    let mut started = [lines.next(), lines.next()].map(|line| line.unwrap().unwrap());
    started.sort();
    assert_eq!(started, ["a", "b"]);
    // Another reader leaves the third record twice to its timeout. The first two would be due
    // before it.
    let others = run(reader(&host, &["--json", "--count", "3"])).success();
    assert_eq!(others.matches(r#""subject":"c""#).count(), 3, "{others}");
    fs::write(host.path("go"), "").unwrap();
    assert_eq!(worker.wait(), Some(0));
}

#[test]
fn a_worker_passes_each_signal_on_and_returns_its_record() {
    let (host, _daemon) = with_consumer(&["--ack-timeout", "1h"]);
    append(&host, "a", "1");
    for (signal, name, status) in [
        (Signal::TERM, "TERM", 0),
        (Signal::INT, "INT", 130),
        (Signal::HUP, "HUP", 129),
    ] {
        let script = format!(
            "trap 'touch {name}; exit 1' {name}; echo $HIVEMIND_ATTEMPT; while :; do sleep 0.05; done"
        );
        let (worker, mut lines, _errors) =
            Process::with_lines(&mut reader(&host, &["--exec", &script]));
        assert_eq!(lines.next().unwrap().unwrap(), "1");
        worker.signal(signal);
        assert_eq!(
            (worker.wait(), host.path(name).exists()),
            (Some(status), true)
        );
    }
    // Nobody reads what the commands print.
    let mut worker = Process::spawn(reader(&host, &["--exec", "yes"]).stdout(Stdio::piped()));
    worker.timed_stdout().read_exact(&mut [0]).unwrap();
    assert_eq!(
        until(|| "the worker ends".to_owned(), || worker.exit_status()),
        0
    );
}

#[test]
fn a_worker_waits_for_its_daemon_and_a_partial_append_says_so() {
    let (host, daemon) = with_consumer(&[]);
    let partial = host.hivemind_with_input(
        &["stream", "append", "jobs", "a"],
        format!("first\n{}", "x".repeat(600_000)),
    );
    assert!(
        partial.status == 4 && partial.stderr.contains("the first 1 lines were written"),
        "{partial:?}"
    );
    daemon.stop();
    let (_worker, mut lines, mut notes) =
        Process::with_lines(&mut reader(&host, &["--exec", "cat", "--count", "1"]));
    assert!(notes.next().unwrap().unwrap().contains("reconnecting"));
    let _daemon = host.start_daemon();
    assert_eq!(lines.next().unwrap().unwrap(), "first");
}

fn shown(host: &Host) -> Value {
    tool(host, "consumer show jobs work --json").json()
}

fn send(host: &Host, method: &str, path: &str, body: &Value) -> Value {
    let mut socket = UnixStream::connect(host.path("data/hivemind.sock")).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    let body = body.to_string();
    write!(
        socket,
        "{method} /api/v1/streams/jobs/consumers/work{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    let response = read_to_string(socket).unwrap();
    serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
}

#[test]
fn all_failed_records_are_a_problem_until_they_are_retried_or_dropped() {
    // With this subject, they exceed both one response and one request.
    const JOBS: usize = 1_200;
    let (host, _daemon) = with_consumer(&["--max-attempts", "1"]);
    append(&host, &"a".repeat(900), "x\n".repeat(JOBS));
    let fail_all = || {
        let mut failed = Vec::new();
        loop {
            let fetched = send(
                &host,
                "POST",
                "/fetch",
                &json!({"failed": failed, "max": 256}),
            );
            let records = fetched["records"].as_array().unwrap();
            if records.is_empty() {
                return assert_eq!(shown(&host)["failed"], JOBS);
            }
            failed = Vec::from_iter(records.iter().map(|record| record["revision"].clone()));
        }
    };
    let is_problem = |list: &Value| list.to_string().contains("failed-records/jobs/work");
    fail_all();
    host.poll(&["problems"], is_problem);
    let retried = send(&host, "POST", "/retry", &json!({}));
    assert_eq!(retried["revisions"].as_array().unwrap().len(), JOBS);
    assert_eq!(shown(&host)["pending"], JOBS);

    fail_all();
    assert_eq!(tool(&host, "consumer drop jobs work").status, 2);
    tool(&host, "consumer drop jobs work --yes").success();
    assert_eq!(shown(&host)["failed"], 0);
    host.poll(&["problems"], |list: &Value| !is_problem(list));
}

#[test]
fn no_unfinished_record_is_skipped_without_a_confirmation() {
    let (host, _daemon) = with_consumer(&["--from", "new"]);
    append(&host, "a", "1\n2");
    run(reader(&host, &["--ack", "--count", "1"])).success();
    let before = shown(&host);
    for from in ["new", "start", "new --ensure"] {
        tool(&host, &format!("consumer create jobs work --from {from}")).success();
    }
    for line in [
        "create jobs work --filter b",
        "set jobs work --from new",
        "set jobs work --from 99",
        "delete jobs work",
    ] {
        let refused = tool(&host, &format!("consumer {line}"));
        assert!(
            refused.status != 0 && refused.stderr.contains("--yes"),
            "{line}: {refused:?}"
        );
    }
    assert_eq!(
        send(&host, "PUT", "", &json!({"from": "new"}))["status"],
        409
    );
    assert_eq!(shown(&host), before);

    tool(&host, "consumer set jobs work --from start").success();
    assert_eq!(shown(&host)["lag"], 2);
    tool(&host, "consumer set jobs work --from new --yes").success();
    tool(&host, "consumer delete jobs work").success();
}

#[test]
fn only_a_lost_race_skips_a_job_for_one_host() {
    let (host, daemon) = Host::first_voter();
    let status = |arguments: &str| tool(&host, &format!("once {arguments}")).status;
    assert_eq!([status("a --ttl 1h"), status("a --ttl 1h")], [0, 1]);
    let failing = "b --ttl 1h -- false";
    assert_eq!([status(failing), status(failing)], [1, 0]);

    tool(&host, "kv set permanent 1").success();
    let reader = tool(&host, "credential create reader --right read").success();
    fs::write(host.path("reader"), reader).unwrap();
    for arguments in [
        "permanent --ttl 1h",
        "c --ttl 1h --credential-file reader",
        "c --ttl 1h --credential-file missing",
        "c --ttl 1h --region missing",
        "c --ttl 0s",
        "c --tll 1h",
        "d --ttl 1h -- /missing",
    ] {
        assert_eq!(status(arguments), 255, "{arguments}");
    }
    daemon.stop();
    assert_eq!(status("e --ttl 1h"), 255);
}
