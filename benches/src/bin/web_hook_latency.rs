//! Measures the time from a change of an application to the first request to its web-hook, with
//! three real daemons.
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && target/release/web_hook_latency [SAMPLES]`
//!
//! The time starts before the change is sent, so it includes that a majority writes the change to
//! disk. The hook and the changes use different voters.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hivemind_benches::daemon_host::{Host, Programs};
use hivemind_benches::measurement_output::print_times;

const USAGE: &str = "usage: web_hook_latency [SAMPLES]";
/// The pause between two changes, so that each finds an idle cluster.
const PAUSE: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(30);
/// The first changes open connections.
const WARM_UP: usize = 5;

fn main() -> Result<()> {
    let samples: usize = std::env::args()
        .nth(1)
        .map_or(Ok(200), |text| text.parse().context(USAGE))?;
    ensure!(samples > 0, USAGE);
    let programs = Programs::find()?;
    let mut hosts = vec![Host::first(&programs, "v0")?];
    hosts[0].start();
    hosts[0].wait_until_ready();
    let token = hosts[0].run_cli(&["token", "create", "--voter", "--uses", "2"])?;
    for name in ["v1", "v2"] {
        let mut host = Host::join(&programs, name, &token, true)?;
        host.start();
        host.wait_until_ready();
        hosts.push(host);
    }
    let voters = || hosts[0].run_cli(&["voters", "--json"]);
    let start = Instant::now();
    while voters()?
        .replace([' ', '\n'], "")
        .matches("\"voting_status\":\"voter\"")
        .count()
        < hosts.len()
    {
        ensure!(
            start.elapsed() < TIMEOUT,
            "the hosts do not become voters: {}",
            voters()?
        );
        std::thread::sleep(PAUSE);
    }

    let receiver = TcpListener::bind("127.0.0.1:0")?;
    let endpoint = format!("http://{}/", receiver.local_addr()?);
    let (sender, received) = mpsc::sync_channel(1);
    std::thread::spawn(move || {
        for stream in receiver.incoming() {
            let (Ok(mut stream), time) = (stream, Instant::now()) else {
                return;
            };
            let lines = BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty());
            if lines.count() > 0 && sender.send(time).is_err() {
                return;
            }
            // Fails if the daemon has stopped.
            let _ = stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n");
        }
    });
    request(
        &hosts[0].socket(),
        "PUT",
        "/app/dm",
        r#"{"name":"dm","config":{}}"#,
    )?;
    request(
        &hosts[1].socket(),
        "POST",
        "/app/dm/web-hooks",
        &format!(r#"{{"name":"bench","endpoint":"{endpoint}"}}"#),
    )?;
    let mut to_answer = Vec::new();
    let mut to_hook = Vec::new();
    for number in 0..samples + WARM_UP {
        std::thread::sleep(PAUSE);
        let start = Instant::now();
        request(
            &hosts[2].socket(),
            "PUT",
            "/app/dm",
            &format!(r#"{{"name":"dm","config":{number}}}"#),
        )?;
        let answered = start.elapsed();
        let notified = received
            .recv_timeout(TIMEOUT)
            .context("the web-hook got no request")?;
        if number >= WARM_UP {
            to_answer.push(answered);
            to_hook.push(notified.saturating_duration_since(start));
        }
    }
    print_times("change to its answer", &mut to_answer);
    print_times("change to web-hook", &mut to_hook);
    Ok(())
}

/// Sends an HTTP request to a daemon.
fn request(socket: &Path, method: &str, path: &str, body: &str) -> Result<()> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let length = body.len();
    stream.write_all(
        format!("{method} {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}").as_bytes(),
    )?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    ensure!(
        answer.starts_with("HTTP/1.1 20"),
        "{method} {path}: {answer}"
    );
    Ok(())
}
