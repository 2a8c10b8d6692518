//! Tests the HTTP API of `hivemind-lite`.
#![allow(clippy::unwrap_used, reason = "a panic is the right failure in a test")]

mod lite;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{IpAddr, TcpListener, UdpSocket};
use std::process::Command;
use std::sync::mpsc;

use hivemind_node::http::model::{MemberState, Members, Problems, Services, Status};
use lite::http::{get, until};
use lite::{Hosts, Lite, TIMEOUT, text};
use tokio::time::Instant;

const WEB: &str = "addresses = ['10.0.0.1']\n[[service]]\nname = 'web'\nport = 80\n";

#[test]
fn voter1_serves_the_api_while_it_runs() {
    let hosts = Hosts::new(&[("web1.toml", WEB), ("web2.toml", WEB)]);
    let mut lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let at = lite.http();

    let services: Services = until(at, "/api/v1/services", |services: &Services| services.complete && services.total == 2);
    let hosts_of: Vec<&str> = services.services.iter().map(|service| service.host.as_str()).collect();
    assert_eq!(hosts_of, ["web1", "web2"]);
    until(at, "/api/v1/status?consistency=linearizable", |status: &Status| status.name == "voter1" && status.members == 6);
    assert!(get(at, "/").unwrap().contains("web2"));

    lite.type_and_expect("kill web2", "killed web2");
    let gone = |members: &Members| members.members.iter().all(|one| one.name != "web2" || one.state == MemberState::Unreachable);
    until(at, "/api/v1/members", gone);

    hosts.write("web3.toml", "addresses = 1\n");
    let has_file_error = |list: &Problems| list.problems.iter().any(|one| one.problem.message.contains("web3.toml:1"));
    until(at, "/api/v1/problems", has_file_error);
    assert_eq!(lite.output_of("status").matches("web3.toml:1").count(), 1);

    lite.type_and_expect("kill voter1", "killed voter1");
    assert_eq!(get(at, "/healthz"), None, "the node was killed");
    lite.type_and_expect("start voter1", "started voter1");
    until(at, "/api/v1/problems", has_file_error);
    hosts.remove("web3.toml");
    until(at, "/api/v1/problems", |list| !has_file_error(list));
    until(at, "/api/v1/services", |services: &Services| services.complete);
    lite.quit();
}

/// Replaces the values of `updated_at`, which have the same length in each answer.
fn without_times(text: &str) -> String {
    let (mut rest, mut found) = (text, String::new());
    while let Some((before, after)) = rest.split_once("\"updated_at\": \"") {
        let (time, after) = after.split_once('"').unwrap();
        assert_eq!(time.len(), "2011-08-29 11:46:35.739202".len(), "{time}");
        found += &format!("{before}TIME");
        rest = after;
    }
    found + rest
}

/// Receives web-hooks on a port of its own. Returns the port, and the path and body of each request.
fn receive_web_hooks() -> (u16, mpsc::Receiver<(String, String)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    (listener.local_addr().unwrap().port(), answer_web_hooks(listener))
}

fn answer_web_hooks(listener: TcpListener) -> mpsc::Receiver<(String, String)> {
    let (sender, received) = mpsc::sync_channel(16);
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let head: Vec<String> = stream.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).unwrap();
            let mut body = vec![0; length];
            stream.read_exact(&mut body).unwrap();
            stream.into_inner().write_all(b"HTTP/1.1 204 No Content\r\n\r\n").unwrap();
            let path = head[0].strip_prefix("POST ").unwrap().split(' ').next().unwrap();
            sender.send((path.to_owned(), text(&body))).unwrap();
        }
    });
    received
}

/// Commands with the answers that users expect. `...` stands for any lines, and a command without an answer can print anything.
/// Lines after `# POST` are the body of the request that the web-hook at this URL gets.
#[test]
fn the_registry_answers_curl_as_in_the_recorded_session() {
    let hosts = Hosts::new(&[]);
    let lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let port = lite.http().port();
    let (receiver, received) = receive_web_hooks();
    for step in include_str!("registry_session.txt").split("$ ").skip(1) {
        let (command, expected) = step.split_once('\n').unwrap();
        let address = |text: &str| text.replace(":6553", &format!(":{port}")).replace(":4322", &format!(":{receiver}"));
        let output = Command::new("sh").args(["-c", &address(command)]).output().unwrap();
        assert!(output.status.success(), "{command}: {output:?}");
        let (expected, notification) = expected.split_once("# POST ").map_or((expected, None), |(before, after)| (before, Some(after)));
        let (printed, expected) = (text(&output.stdout), address(expected));
        if let Some(lines) = expected.strip_prefix("...\n") {
            // The names of headers are the same in lower case.
            let messages = text(&output.stderr).to_lowercase();
            for line in lines.lines() {
                let expected = if line.starts_with("< Date: ") { "< date: " } else { line };
                assert!(messages.contains(&expected.to_lowercase()), "{command}: no {line} in {messages}");
            }
        } else if !expected.is_empty() {
            assert_eq!(without_times(&printed), without_times(&expected), "{command}");
        }
        if let Some((url, body)) = notification.and_then(|notification| notification.split_once('\n')) {
            let (path, received) = received.recv_timeout(TIMEOUT).unwrap();
            assert_eq!((address(url), received), (format!("http://localhost:{receiver}{path}"), address(body.trim_end())), "{command}");
        }
    }
    lite.quit();
}

#[test]
fn another_voter_delivers_web_hooks_while_voter1_is_killed() {
    // As in a real cluster, other nodes do not deliver to loopback addresses.
    let Some(address) = own_address() else { return };
    let hosts = Hosts::new(&[]);
    let mut lite = Lite::start(&["--hosts", hosts.dir(), "--dns", "1"]);
    let end = Instant::now() + TIMEOUT;
    while !get(lite.http(), "/metrics").unwrap().contains("hivemind_region_voters{region=\"global\"} 3\n") {
        assert!(Instant::now() < end, "the region does not get three voters");
        std::thread::park_timeout(std::time::Duration::from_millis(50));
    }
    // Until voter1 is killed, its attempts get no answer.
    let listener = TcpListener::bind((address, 0)).unwrap();
    let endpoint = listener.local_addr().unwrap();
    let send = |method: &str, path: &str, body: &str| {
        let output = Command::new("curl").args(["-fsS", "-X", method, "-d", body, &format!("http://{}{path}", lite.http())]).output();
        assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    };
    send("POST", "/srv/dm/web-hooks", &format!(r#"{{"name":"a","endpoint":"http://{endpoint}/"}}"#));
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

/// An address of this machine that is not loopback. `None` without a network.
fn own_address() -> Option<IpAddr> {
    let socket = UdpSocket::bind("0.0.0.0:0").ok()?;
    socket.connect("192.0.2.254:9").ok()?;
    socket.local_addr().ok().map(|address| address.ip()).filter(|address| !address.is_loopback())
}
