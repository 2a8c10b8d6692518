//! A lost response to a change has exit status 4: the change may have been made.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Stdio};
use std::thread;

use hivemind_api::model::{Credentials, Status};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, add_second_voter};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _, when_readable};
use hivemind_test_support::wait::TIMEOUT;
use rustix::process::Signal;

/// Commands that make a change, each with the command that shows whether it was made.
const CHANGES: [(&[&str], &str); 10] = [
    (
        &["credential", "create", "--right", "read"],
        "`hivemind credential list`",
    ),
    (&["token", "create"], "`hivemind token list`"),
    (&["grants", "off", "--yes"], "`hivemind grants show`"),
    (&["leave", "web1", "--yes"], "`hivemind members`"),
    (&["evict", "web1", "--yes"], "`hivemind members`"),
    (&["voters", "add", "web1"], "`hivemind voters list`"),
    (&["voters", "remove", "web1"], "`hivemind voters list`"),
    (&["leader", "transfer", "web1"], "`hivemind voters list`"),
    (&["ca", "rotate", "--yes"], "`hivemind ca show`"),
    (
        &["features", "enable", "fast-joins", "--yes"],
        "`hivemind features list`",
    ),
];
/// Commands that only read.
const READS: [&[&str]; 4] = [
    &["status"],
    &["members"],
    &["events", "--follow"],
    &["token", "list"],
];

fn read_request(stream: &mut TcpStream) {
    let mut request = String::new();
    let mut buffer = [0; 4096];
    loop {
        let length = stream.read(&mut buffer).unwrap();
        request.push_str(str::from_utf8(&buffer[..length]).unwrap());
        let Some((head, body)) = request.split_once("\r\n\r\n") else {
            continue;
        };
        let content_length = head.lines().find_map(|line| {
            line.to_lowercase()
                .strip_prefix("content-length: ")
                .map(str::to_owned)
        });
        if length == 0 || body.len() >= content_length.map_or(0, |length| length.parse().unwrap()) {
            return;
        }
    }
}

/// Runs `hivemind` with a server that accepts one request, sends `response` and closes.
fn run_with_response(arguments: &[&str], response: &str) -> CommandOutput {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let mut command = Host::new().hivemind_command();
    command
        .env("HIVEMIND_ADDR", endpoint)
        .args(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let child = command.spawn().unwrap();
    if matches!(arguments[0], "leave" | "evict") {
        // These read the roles of the host first, and must go on without them.
        drop(when_readable(&listener).accept().unwrap());
    }
    let (mut stream, _) = when_readable(&listener).accept().unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    read_request(&mut stream);
    stream.write_all(response.as_bytes()).unwrap();
    drop((stream, listener));
    CommandOutput::new(&child.timed_output())
}

#[test]
fn without_a_valid_response_a_change_has_status_4_and_a_read_has_status_3() {
    let incomplete =
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{";
    let incomplete_error = "HTTP/1.1 504 Gateway Timeout\r\nContent-Type: application/problem+json\r\nContent-Length: 100\r\n\r\n{";
    let proxy_error = "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n";
    for response in ["", incomplete, incomplete_error, proxy_error] {
        for (change, check_command) in CHANGES {
            let output = run_with_response(change, response);
            assert_eq!(
                (output.status, output.stdout.as_str()),
                (4, ""),
                "{change:?} after {response:?}: {output:?}"
            );
            assert!(
                output.stderr.contains(check_command),
                "{change:?} after {response:?}: {output:?}"
            );
        }
        for read in READS {
            let output = run_with_response(read, response);
            assert_eq!(
                (output.status, output.stdout.as_str()),
                (3, ""),
                "{read:?} after {response:?}: {output:?}"
            );
        }
    }
    let client_error = run_with_response(
        CHANGES[0].0,
        "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n",
    );
    assert_eq!(
        client_error.status, 3,
        "a proxy did not forward the request: {client_error:?}"
    );
}

#[test]
fn a_change_succeeds_even_if_the_requests_after_it_fail() {
    let member = r#"{"id":"1.2","name":"web1"}"#;
    let responses = [
        (
            ["voters", "add", "web1"],
            format!(
                r#"{{"action":"add_voter","member":{member},"outcome":"committed","position":"1.1-9"}}"#
            ),
        ),
        (
            ["voters", "remove", "web1"],
            format!(
                r#"{{"action":"remove_voter","member":{member},"outcome":"committed","position":"1.1-9"}}"#
            ),
        ),
        (
            ["ca", "rotate", "--yes"],
            r#"{"fingerprint":"ab","outcome":"committed","position":"1.1-9"}"#.to_owned(),
        ),
    ];
    for (change, body) in responses {
        let head = format!(
            "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {}",
            body.len()
        );
        let output = run_with_response(&change, &format!("{head}\r\n\r\n{body}"));
        assert!(
            output.status == 0 && !output.stdout.is_empty() && output.stderr.contains("`hivemind "),
            "{change:?}: {output:?}"
        );
    }
}

#[test]
fn without_a_server_nothing_was_changed() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    drop(listener);
    for arguments in CHANGES.iter().map(|(change, _)| *change).chain(READS) {
        let output = CommandOutput::new(
            &Host::new()
                .hivemind_command()
                .env("HIVEMIND_ADDR", &endpoint)
                .args(arguments)
                .timed_output()
                .unwrap(),
        );
        assert_eq!(
            (output.status, output.stdout.as_str()),
            (3, ""),
            "{arguments:?}: {output:?}"
        );
    }
}

/// The number of HTTP connections that the daemon has accepted, including the one for this request.
fn connection_count(host: &Host) -> u64 {
    let mut stream =
        UnixStream::connect(Path::new(&host.data_dir()).join("hivemind.sock")).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(
        stream,
        "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    let mut metrics = String::new();
    stream.read_to_string(&mut metrics).unwrap();
    let count = metrics
        .lines()
        .find_map(|line| line.strip_prefix("hivemind_http_connections_total "));
    count
        .unwrap_or_else(|| panic!("{metrics}"))
        .parse()
        .unwrap()
}

fn has_quorum(status: &Status) -> bool {
    !status.condition.degraded && status.leader.is_some()
}

/// Suspends the second voter, so that nothing can be committed, and starts to create a credential.
/// Returns while the command waits.
fn start_command_without_quorum(first: &Host, second: &Process) -> Child {
    for _ in 0..50 {
        first.poll(&["status"], has_quorum);
        second.signal(Signal::STOP);
        let mut before = connection_count(first);
        let mut command = first.hivemind_command();
        command
            .args(["credential", "create", "open", "--right", "read"])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let exit_status = loop {
            let now = connection_count(first);
            if now > before + 1 {
                break child.try_wait().unwrap();
            }
            before = now;
            thread::yield_now();
        };
        match exit_status {
            None => return child,
            // The daemon noticed the missing quorum before the request came.
            Some(status) => assert_eq!(status.code(), Some(3)),
        }
        second.signal(Signal::CONT);
    }
    panic!("the command never waits");
}

#[test]
fn a_daemon_that_is_killed_while_a_command_waits_leaves_the_result_unknown() {
    let (first, daemon) = Host::first_voter();
    let (_second, second_daemon) = add_second_voter(&first);
    first
        .hivemind(&["credential", "create", "before", "--right", "read"])
        .success();
    let command = start_command_without_quorum(&first, &second_daemon);
    drop(daemon);
    let output = CommandOutput::new(&command.timed_output());
    assert_eq!(
        (output.status, output.stdout.as_str()),
        (4, ""),
        "{output:?}"
    );
    assert!(
        output.stderr.contains("`hivemind credential list`"),
        "{output:?}"
    );
    second_daemon.signal(Signal::CONT);
    let _daemon = first.start_daemon();
    first.poll(&["status"], has_quorum);
    first
        .hivemind(&["credential", "create", "after", "--right", "read"])
        .success();
    let credentials: Credentials = first.hivemind(&["credential", "list", "--json"]).json();
    let count = |label: &str| {
        credentials
            .credentials
            .iter()
            .filter(|credential| credential.credential.label == label)
            .count()
    };
    assert_eq!((count("before"), count("after")), (1, 1), "{credentials:?}");
    assert!(count("open") <= 1, "{credentials:?}");
}
