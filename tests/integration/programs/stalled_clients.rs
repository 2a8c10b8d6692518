//! Clients that request large responses and do not read them, against a daemon with a limit on its
//! memory.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::Path;

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::TIMEOUT;
use rustix::process::{Pid, Resource, Rlimit, prlimit};

const MIB: u64 = 1 << 20;
const EVENT_STREAM: &str = "Accept: text/event-stream\r\n";

fn send<S: Write>(mut stream: S, request: &str, headers: &str, body: &str) -> S {
    write!(
        stream,
        "{request} HTTP/1.0\r\nHost: localhost\r\n{headers}Content-Length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    stream
}

/// The body of a successful response.
fn receive(mut stream: impl Read) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    let (head, body) = response.split_once("\r\n\r\n").expect("a response");
    assert!(head.starts_with("HTTP/1.0 20"), "{head} {body}");
    body.to_owned()
}

/// The highest resident memory of the daemon so far, in bytes.
fn peak_memory(daemon: &Process) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", daemon.id())).unwrap();
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() << 10
}

#[test]
fn clients_that_do_not_read_share_one_budget_and_others_are_served() {
    let host = Host::new();
    let address = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&address).success();
    let daemon = host.start_daemon();
    let cap = Rlimit {
        current: Some(1024 * MIB),
        maximum: Some(1024 * MIB),
    };
    prlimit(
        Pid::from_raw(daemon.id().cast_signed()),
        Resource::Data,
        cap,
    )
    .unwrap();
    let tcp = |request: &str, headers: &str| {
        let stream = TcpStream::connect(&address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        send(stream, request, headers, "")
    };
    let socket = |request: &str, headers: &str, body: &str| {
        let stream =
            UnixStream::connect(Path::new(&host.data_dir()).join("hivemind.sock")).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        send(stream, request, headers, body)
    };
    host.hivemind(&["kv", "put", "ready", "1"]).success();
    let large = "x".repeat(500_000);
    for number in 0..8 {
        receive(socket(
            &format!("PUT /app/a{number}"),
            "",
            &format!(r#"{{"name":"a{number}","config":"{large}"}}"#),
        ));
        receive(socket(&format!("PUT /api/v1/kv/k{number}"), "", &large));
    }
    let list = receive(tcp("GET /app", ""));
    let before = peak_memory(&daemon);

    let reads = [
        ("GET /app", ""),
        ("GET /api/v1/kv", ""),
        ("GET /api/v1/kv", EVENT_STREAM),
        ("GET /api/v1/kv/k0", ""),
    ];
    let stalled: Vec<TcpStream> = reads
        .iter()
        .cycle()
        .take(256)
        .map(|(request, headers)| tcp(request, headers))
        .collect();
    let on_socket = reads
        .iter()
        .chain(&[("POST /api/v1/backup", "")])
        .cycle()
        .take(20);
    let _stalled_on_socket: Vec<UnixStream> = on_socket
        .map(|(request, headers)| socket(request, headers, ""))
        .collect();

    receive(tcp("GET /readyz", ""));
    assert!(receive(tcp("GET /app", "")) == list);
    assert!(receive(socket("GET /api/v1/kv/k7", "", "")) == large);
    for client in &stalled {
        // Each client gets the beginning of a response, or its connection is closed.
        client.peek(&mut [0]).unwrap();
        let metrics = receive(socket("GET /metrics", "", ""));
        let used = metrics
            .lines()
            .find_map(|line| line.strip_prefix("hivemind_http_response_bytes "))
            .unwrap();
        assert!(used.parse::<u64>().unwrap() <= 128 * MIB, "{used}");
    }
    let growth = (peak_memory(&daemon) - before) / MIB;
    println!("the memory has grown by {growth} MiB");
    assert!(growth < 400, "{growth} MiB");
}
