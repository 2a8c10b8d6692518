//! The registry of `hivemind-lite` with curl, and its webhooks.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc;

use hivemind_test_support::blocking_http::get;
use hivemind_test_support::lite::{Hosts, Lite, text};
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::{TIMEOUT, until};
use hivemind_test_support::web_hook_receiver::own_address;

/// Replaces the values of `updated_at`, which have the same length in each response.
fn without_times(text: &str) -> String {
    let mut rest = text;
    let mut found = String::new();
    while let Some((before, after)) = rest.split_once("\"updated_at\": \"") {
        let (time, after) = after.split_once('"').unwrap();
        assert_eq!(time.len(), "2011-08-29 11:46:35.739202".len(), "{time}");
        found += &format!("{before}TIME");
        rest = after;
    }
    found + rest
}

/// Receives webhooks on a port of its own. Returns the port, and the path and body of each
/// request.
fn receive_web_hooks() -> (u16, mpsc::Receiver<(String, String)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    (
        listener.local_addr().unwrap().port(),
        answer_web_hooks(listener),
    )
}

fn answer_web_hooks(listener: TcpListener) -> mpsc::Receiver<(String, String)> {
    let (sender, received) = mpsc::sync_channel(16);
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let head: Vec<String> = stream
                .by_ref()
                .lines()
                .map(Result::unwrap)
                .take_while(|line| !line.is_empty())
                .collect();
            let length = head
                .iter()
                .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok())
                .unwrap();
            let mut body = vec![0; length];
            stream.read_exact(&mut body).unwrap();
            stream
                .into_inner()
                .write_all(b"HTTP/1.1 204 No Content\r\n\r\n")
                .unwrap();
            let path = head[0]
                .strip_prefix("POST ")
                .unwrap()
                .split(' ')
                .next()
                .unwrap();
            sender.send((path.to_owned(), text(&body))).unwrap();
        }
    });
    received
}

/// Commands with the responses that users expect. `...` stands for any lines, and a command without
/// a response can print anything. Lines after `# POST` are the body of the request that the webhook
/// at this URL gets.
#[test]
fn the_registry_answers_curl_as_in_the_recorded_session() {
    let hosts = Hosts::new(&[]);
    let lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let port = lite.http().port();
    let (receiver, received) = receive_web_hooks();
    for step in include_str!("registry_session.txt").split("$ ").skip(1) {
        let (command, expected) = step.split_once('\n').unwrap();
        let address = |text: &str| {
            text.replace(":6553", &format!(":{port}"))
                .replace(":4322", &format!(":{receiver}"))
        };
        let output = Command::new("sh")
            .args(["-c", &address(command)])
            .timed_output()
            .unwrap();
        assert!(output.status.success(), "{command}: {output:?}");
        let (expected, notification) = expected
            .split_once("# POST ")
            .map_or((expected, None), |(before, after)| (before, Some(after)));
        let printed = text(&output.stdout);
        let expected = address(expected);
        if let Some(lines) = expected.strip_prefix("...\n") {
            // The names of headers are the same in lower case.
            let messages = text(&output.stderr).to_lowercase();
            for line in lines.lines() {
                let expected = if line.starts_with("< Date: ") {
                    "< date: "
                } else {
                    line
                };
                assert!(
                    messages.contains(&expected.to_lowercase()),
                    "{command}: no {line} in {messages}"
                );
            }
        } else if !expected.is_empty() {
            assert_eq!(
                without_times(&printed),
                without_times(&expected),
                "{command}"
            );
        }
        if let Some((url, body)) =
            notification.and_then(|notification| notification.split_once('\n'))
        {
            let (path, received) = received.recv_timeout(TIMEOUT).unwrap();
            assert_eq!(
                (address(url), received),
                (
                    format!("http://localhost:{receiver}{path}"),
                    address(body.trim_end())
                ),
                "{command}"
            );
        }
    }
    lite.quit();
}

#[test]
fn another_voter_delivers_web_hooks_while_voter1_is_killed() {
    // As in a real cluster, other nodes do not deliver to loopback addresses.
    let address = own_address();
    let hosts = Hosts::new(&[]);
    let mut lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let has_three_voters = || {
        get(lite.http(), "/metrics")
            .unwrap()
            .contains("hivemind_region_voters{region=\"global\"} 3\n")
    };
    until(
        || "the region has three voters".to_owned(),
        || has_three_voters().then_some(()),
    );
    // Until voter1 is killed, its attempts get no response.
    let listener = TcpListener::bind((address, 0)).unwrap();
    let endpoint = listener.local_addr().unwrap();
    let send = |method: &str, path: &str, body: &str| {
        let output = Command::new("curl")
            .args([
                "-fsS",
                "-X",
                method,
                "-d",
                body,
                &format!("http://{}{path}", lite.http()),
            ])
            .timed_output();
        assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    };
    send(
        "POST",
        "/srv/dm/web-hooks",
        &format!(r#"{{"name":"a","endpoint":"http://{endpoint}/"}}"#),
    );
    send("PUT", "/srv/dm/host1", r#"{"name":"host1","endpoints":{}}"#);
    lite.type_and_expect("kill voter1", "killed voter1");
    // Discards the connections of voter1. If another voter has connected already, it tries again.
    listener.set_nonblocking(true).unwrap();
    while listener.accept().is_ok() {}
    listener.set_nonblocking(false).unwrap();
    let received = answer_web_hooks(listener);
    assert_eq!(received.recv_timeout(TIMEOUT).unwrap().0, "/");
    lite.quit();
}
