//! The daemon's log: no secrets, request ids, rate limit, priorities, JSON format and elections.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use data_encoding::{BASE64_MIME_PERMISSIVE, BASE64_NOPAD, BASE64URL_NOPAD, HEXLOWER, HEXUPPER};
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::{TIMEOUT, until};
use rustix::process::Signal;
use serde_json::Value;

use crate::damaged_copies::{three_voters, wait_for_three_voters};

/// The number of characters of an encoded secret that count as a leak.
const LEAK_LENGTH: usize = 16;
/// The bytes before the 32 bytes of an Ed25519 private key in PKCS #8 (RFC 8410, section 7).
const PRIVATE_KEY_PREFIX: [u8; 4] = [0x04, 0x22, 0x04, 0x20];

/// All encodings in which a secret may appear, even as part of longer data.
fn encodings(secret: &[u8]) -> Vec<String> {
    let debug = format!("{secret:?}");
    let mut encodings = vec![
        HEXLOWER.encode(secret),
        HEXUPPER.encode(secret),
        debug.trim_matches(['[', ']']).to_owned(),
    ];
    for shift in 0..3 {
        encodings.extend([
            BASE64URL_NOPAD.encode(&secret[shift..]),
            BASE64_NOPAD.encode(&secret[shift..]),
        ]);
    }
    encodings
}

/// Finds a part of a secret in a log.
fn find_leak(log: &str, secret: &[u8]) -> Option<String> {
    let encodings = encodings(secret);
    let mut parts = encodings
        .iter()
        .flat_map(|encoding| encoding.as_bytes().windows(LEAK_LENGTH));
    parts.find_map(|part| {
        str::from_utf8(part)
            .ok()
            .filter(|part| log.contains(part))
            .map(str::to_owned)
    })
}

/// The private keys in a binary or PEM file.
fn read_private_keys(file: &Path) -> Vec<Vec<u8>> {
    let bytes = std::fs::read(file).unwrap();
    let text = String::from_utf8_lossy(&bytes).into_owned();
    let base64: String = text
        .lines()
        .skip_while(|line| !line.contains("PRIVATE KEY"))
        .skip(1)
        .take_while(|line| !line.contains("-----"))
        .collect();
    let base64 = base64.get(..base64.len() / 4 * 4).unwrap_or_default();
    let decoded = BASE64_MIME_PERMISSIVE
        .decode(base64.as_bytes())
        .unwrap_or_default();
    let find_key = |bytes: &[u8]| {
        let start = bytes
            .windows(PRIVATE_KEY_PREFIX.len())
            .position(|window| window == PRIVATE_KEY_PREFIX)?;
        bytes
            .get(start + PRIVATE_KEY_PREFIX.len()..)
            .and_then(|rest| rest.get(..32))
            .map(<[u8]>::to_vec)
    };
    [bytes.as_slice(), &decoded]
        .into_iter()
        .filter_map(find_key)
        .collect()
}

/// The private keys in a host's data directory: the node's key, and the CA key on a voter.
fn private_keys(host: &Host) -> Vec<Vec<u8>> {
    let mut keys = read_private_keys(&host.path("data/identity"));
    assert_eq!(keys.len(), 1, "a node has a key");
    if let Ok(files) = std::fs::read_dir(host.path("data/ca")) {
        keys.extend(files.flat_map(|file| read_private_keys(&file.unwrap().path())));
    }
    keys
}

/// An initialized first voter with a known HTTP port. Its daemon is not running.
fn new_voter() -> (Host, u16) {
    let voter = Host::new();
    let port = free_port();
    voter.init_with_http(&format!("127.0.0.1:{port}")).success();
    (voter, port)
}

/// Sends a GET request with additional headers, and returns the response.
fn get(port: u16, path: &str, headers: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n{headers}\r\n"
    )
    .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn the_leak_search_finds_a_secret_in_all_encodings() {
    let secret: Vec<u8> = (0..32_u8)
        .map(|byte| byte.wrapping_mul(37).wrapping_add(201))
        .collect();
    let embedded = [&[1, 2, 3, 4][..], &secret, &[5]].concat();
    for log in [
        BASE64URL_NOPAD.encode(&embedded),
        BASE64_NOPAD.encode(&embedded[1..]),
        HEXUPPER.encode(&embedded),
        format!("{embedded:?}"),
    ] {
        assert!(find_leak(&log, &secret).is_some(), "{log}");
    }
    assert_eq!(find_leak(&HEXLOWER.encode(&[7; 64]), &secret), None);
}

#[test]
fn no_secret_appears_in_the_log() {
    let (voter, port) = new_voter();
    voter.edit_settings("# level = \"info\"", "level = \"debug\"");
    let voter_daemon = voter.start_daemon();
    let token = voter.create_token(&["--uses", "2"]);
    let web = Host::new();
    let joined = web.join(&[&token], "web1");
    let mut log = joined.stderr.clone();
    joined.success();
    web.edit_settings("# level = \"info\"", "level = \"debug\"");
    let web_daemon = web.start_daemon();
    let credential = voter
        .hivemind(&["credential", "create", "--right", "admin"])
        .success();
    let credential = credential.trim();
    let mut secrets = private_keys(&voter);
    assert_eq!(secrets.len(), 2, "a voter has the CA key");

    let credential_file = voter.path("credential").display().to_string();
    std::fs::write(&credential_file, credential).unwrap();
    let endpoint = format!("http://127.0.0.1:{port}");
    voter
        .hivemind(&[
            "token",
            "list",
            "--endpoint",
            &endpoint,
            "--credential-file",
            &credential_file,
        ])
        .success();
    for (path, headers, status) in [
        (
            "/api/v1/tokens",
            format!("Authorization: Bearer {credential}\r\n"),
            200,
        ),
        (
            "/api/v1/tokens",
            format!("Authorization: Basic {credential}\r\n"),
            401,
        ),
        (
            "/api/v1/tokens",
            format!("Authorization: Bearer {credential}x\r\n"),
            401,
        ),
        (
            &format!("/api/v1/members?token={credential}"),
            String::new(),
            400,
        ),
    ] {
        let response = get(port, path, &headers);
        assert!(
            response.starts_with(&format!("HTTP/1.1 {status} ")),
            "{path} {headers}: {response}"
        );
    }
    voter.hivemind(&["ca", "rotate"]).success();
    let refused = Host::new().join(&[&token], "eu1");
    assert_ne!(refused.status, 0, "the name is in use");
    log.push_str(&refused.stderr);

    secrets.extend(private_keys(&voter));
    secrets.extend(private_keys(&web));
    secrets.push(
        BASE64URL_NOPAD
            .decode(token.trim_start_matches("hm1-").as_bytes())
            .unwrap()[33..65]
            .to_vec(),
    );
    secrets.push(
        BASE64URL_NOPAD
            .decode(credential.trim_start_matches("hmc1-").as_bytes())
            .unwrap(),
    );
    for daemon in [web_daemon, voter_daemon] {
        let daemon_log = daemon.stop();
        assert!(
            daemon_log.contains(" DEBUG hivemind_transport"),
            "{daemon_log}"
        );
        log.push_str(&daemon_log);
    }
    for secret in &secrets {
        assert_eq!(find_leak(&log, secret), None, "{log}");
    }
    for text in ["hm1-", "hmc1-", "PRIVATE KEY", "-----BEGIN"] {
        assert!(!log.contains(text), "{text}: {log}");
    }
}

#[test]
fn each_request_is_logged_once_with_the_id_of_its_response() {
    let (voter, port) = new_voter();
    let daemon = voter.start_daemon();
    let with_id = get(port, "/api/v1/status", "X-Request-Id: deploy-42.b\r\n");
    let without_id = get(port, "/api/v1/members", "");
    let request_id = |response: &str| {
        response
            .lines()
            .find_map(|line| line.strip_prefix("x-request-id: "))
            .unwrap()
            .to_owned()
    };
    assert_eq!(request_id(&with_id), "deploy-42.b");
    let log = daemon.stop();
    for (id, path) in [
        (request_id(&with_id), "/api/v1/status"),
        (request_id(&without_id), "/api/v1/members"),
    ] {
        let lines: Vec<&str> = log
            .lines()
            .filter(|line| line.contains(&format!("id={id} ")))
            .collect();
        assert!(
            lines.len() == 1 && lines[0].contains(path) && lines[0].contains("status=200"),
            "{id}: {log}"
        );
    }
}

#[test]
fn the_rate_limit_of_read_requests_does_not_drop_changes_from_the_log() {
    let (voter, port) = new_voter();
    let daemon = voter.start_daemon();
    for _ in 0..250 {
        get(port, "/healthz", "");
    }
    voter
        .hivemind(&["credential", "create", "--right", "read"])
        .success();
    let log = daemon.stop();
    assert!(log.matches("path=\"/healthz\"").count() < 250, "{log}");
    assert_eq!(
        log.matches("method=POST path=\"/api/v1/credentials\"")
            .count(),
        1,
        "{log}"
    );
}

#[test]
fn the_json_format_has_one_object_per_line() {
    let (voter, port) = new_voter();
    voter.edit_settings("# format = \"text\"", "format = \"json\"");
    let daemon = voter.start_daemon();
    get(port, "/api/v1/status", "X-Request-Id: deploy-42\r\n");
    let log = daemon.stop();
    let lines: Vec<Value> = log
        .lines()
        .map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}")))
        .collect();
    for line in &lines {
        let time = line["timestamp"].as_str().unwrap_or_default();
        assert!(time.contains('T') && time.ends_with('Z'), "{line}");
        assert!(
            ["INFO", "WARN", "ERROR"].contains(&line["level"].as_str().unwrap_or_default()),
            "{line}"
        );
        assert!(
            line["fields"]["message"]
                .as_str()
                .is_some_and(|message| !message.is_empty()),
            "{line}"
        );
    }
    let request = lines
        .iter()
        .find(|line| line["fields"]["id"] == "deploy-42")
        .unwrap_or_else(|| panic!("{log}"));
    assert_eq!(request["fields"]["status"], 200, "{request}");
}

#[test]
fn a_log_that_is_not_read_stops_neither_the_node_nor_its_end() {
    let (voter, port) = new_voter();
    let daemon = Process::spawn(
        voter
            .command("hivemind-node")
            .stderr(std::process::Stdio::piped()),
    );
    voter.wait_until_member();
    // A few lines fill one page.
    rustix::pipe::fcntl_setpipe_size(daemon.stderr.as_ref().unwrap(), 4096).unwrap();
    for _ in 0..100 {
        let response = get(port, "/api/v1/members", "");
        assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
    }
    voter
        .hivemind(&["credential", "create", "--right", "read"])
        .success();
    let metrics = get(port, "/metrics", "");
    assert!(
        metrics.contains("\nhivemind_log_dropped_lines_total 0\n"),
        "the lines wait: {metrics}"
    );
    daemon.signal(Signal::TERM);
    daemon.wait();
}

#[test]
fn following_the_messages_causes_no_message() {
    let (voter, port) = new_voter();
    let daemon = voter.start_daemon();
    for stream in ["events", "orders"] {
        voter.hivemind(&["stream", "create", stream]).success();
        voter
            .hivemind_with_input(&["stream", "append", stream, "eu1.event.test.a"], "1")
            .success();
        voter
            .hivemind(&[
                "stream",
                "watch",
                stream,
                "--consumer",
                "reader",
                "--ack",
                "--count",
                "1",
            ])
            .success();
    }
    let secret = voter
        .hivemind(&["credential", "create", "reader", "--right", "read"])
        .success();
    let headers = format!(
        "X-Request-Id: routine\r\nAuthorization: Bearer {}\r\n",
        secret.trim()
    );
    for path in [
        "/api/v1/streams/events/records?from=start",
        "/api/v1/streams/orders/records?from=start&wait=10s",
        "/metrics",
    ] {
        assert!(
            get(port, path, &headers).starts_with("HTTP/1.1 200 "),
            "{path}"
        );
    }
    get(
        port,
        "/api/v1/streams/events/records?wait=10s",
        "X-Request-Id: refused\r\nAuthorization: Bearer wrong\r\n",
    );
    let log = daemon.stop();
    assert!(
        !log.contains("id=routine") && !log.contains("events/consumers/reader/fetch"),
        "{log}"
    );
    assert!(
        log.contains("id=refused") && log.contains("orders/consumers/reader/fetch"),
        "{log}"
    );
}

#[test]
fn only_the_journal_gets_the_priority_of_each_line() {
    let (voter, _) = new_voter();
    let file = std::fs::File::create(voter.path("log"))
        .unwrap()
        .metadata()
        .unwrap();
    let journal = format!("{}:{}", file.dev(), file.ino());
    let mut inherited = voter.spawn_daemon(&[("JOURNAL_STREAM", "1:1")]);
    assert!(!inherited.wait_for_log("is a member").starts_with('<'));
    inherited.stop();

    let mut daemon = voter.spawn_daemon(&[("JOURNAL_STREAM", &journal)]);
    assert!(daemon.wait_for_log("is a member").starts_with("<6>"));
    voter.edit_settings("# metrics_listen = []", "metrics_listen = ['127.0.0.1']");
    daemon.signal(Signal::HUP);
    assert!(
        daemon
            .wait_for_log("to apply: http.metrics_listen")
            .starts_with("<4>")
    );
    daemon.stop();

    voter.write_settings("wrong = 1");
    let mut failed = voter.spawn_daemon(&[("JOURNAL_STREAM", &journal)]);
    assert!(failed.wait_for_log("wrong").starts_with("<3>"));
}

/// The value of a field in a line of the text format.
fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.split(' ')
        .find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}

fn term(line: &str) -> u64 {
    field(line, "term").unwrap().parse().unwrap()
}

/// Waits until a voter has logged a matching line about a group. Returns one with the highest term.
fn wait_for_group_line(
    voters: &[(Host, Process)],
    group: &str,
    matches: impl Fn(&str) -> bool,
) -> String {
    let logs = || {
        voters
            .iter()
            .map(|(host, _)| host.log())
            .collect::<String>()
    };
    until(logs, || {
        logs()
            .lines()
            .filter(|line| line.contains("a Raft group has "))
            .filter(|line| field(line, "group") == Some(group) && matches(line))
            .max_by_key(|line| term(line))
            .map(str::to_owned)
    })
}

#[test]
fn the_default_log_tells_who_led_before_and_after_a_failover() {
    let mut voters = three_voters();
    for group in ["@control", "global"] {
        wait_for_group_line(&voters, group, |line| {
            field(line, "voters") == Some("eu1,eu2,eu3")
        });
        let before = wait_for_group_line(&voters, group, |line| field(line, "leader").is_some());
        let old = field(&before, "leader").unwrap();
        let index = ["eu1", "eu2", "eu3"]
            .iter()
            .position(|name| *name == old)
            .unwrap();
        let (host, daemon) = voters.remove(index);
        daemon.kill();

        wait_for_group_line(&voters, group, |line| {
            line.contains("no known leader")
                && field(line, "previous_leader") == Some(old)
                && term(line) >= term(&before)
        });
        wait_for_group_line(&voters, group, |line| {
            field(line, "leader").is_some_and(|new| new != old && new.starts_with("eu"))
                && field(line, "previous_leader") == Some(old)
                && term(line) > term(&before)
        });

        let daemon = host.start_daemon();
        wait_for_three_voters(&host);
        voters.insert(index, (host, daemon));
    }
}
