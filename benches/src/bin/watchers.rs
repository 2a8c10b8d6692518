//! Measures how long 10,000 watchers on one daemon need to get each change. Fails if one misses a
//! change.
//!
//! Usage: `watchers [COUNT]`

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use hivemind_benches::daemon_host::{Host, Programs};
use hivemind_test_support::host::send;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

const CHANGES: usize = 5;
const IDLE: Duration = Duration::from_secs(4);

fn main() -> Result<()> {
    let count = std::env::args()
        .nth(1)
        .map_or(Ok(10_000), |count| count.parse::<usize>())
        .context("usage: watchers [COUNT]")?;
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(
        Resource::Nofile,
        Rlimit {
            current: maximum,
            maximum,
        },
    )?;
    let programs = Programs::find()?;
    let mut voter = Host::first(&programs, "voter")?;
    voter.start();
    voter.wait_until_ready();
    let mut host = Host::join(
        &programs,
        "host",
        &voter.run_cli(&["token", "create"])?,
        false,
    )?;
    host.start();
    host.wait_until_ready();
    send(&voter, "PUT", "/api/v1/streams/log", "");
    println!(
        "| {count} watchers | on | a change at all, median | CPU while idle | memory |\n|---|---|---|---|---|"
    );
    for (name, node) in [("a voter", &voter), ("another host", &host)] {
        let write_key = |change: usize| {
            drop(send(
                &voter,
                "PUT",
                "/api/v1/kv/app/key",
                &format!("{name} {change}"),
            ))
        };
        let append = |change: usize| {
            drop(send(
                &voter,
                "POST",
                "/api/v1/streams/log/records/all",
                &format!("{name} {change}"),
            ))
        };
        measure(
            ("of the same keys", name),
            node,
            (0..count).map(|_| "/kv?prefix=app/".to_owned()),
            write_key,
        )?;
        let own_filters =
            (0..count).map(|number| format!("/streams/log/records?filter=all%20own{number}"));
        measure(
            ("of a log, with a filter each", name),
            node,
            own_filters,
            append,
        )?;
    }
    Ok(())
}

/// Opens an event stream for each path, and prints a row of the table.
fn measure(
    (what, name): (&str, &str),
    node: &Host,
    paths: impl Iterator<Item = String>,
    write: impl Fn(usize),
) -> Result<()> {
    let open = |path: String| {
        let mut stream = UnixStream::connect(node.socket())?;
        stream.set_read_timeout(Some(Duration::from_mins(1)))?;
        stream.write_all(
            format!(
                "GET /api/v1{path} HTTP/1.0\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n"
            )
            .as_bytes(),
        )?;
        let mut stream = BufReader::with_capacity(512, stream);
        read_until(&mut stream, " 200 ").map(|()| stream)
    };
    let mut streams = paths.map(open).collect::<Result<Vec<_>>>()?;
    let before = node.processor_seconds()?;
    std::thread::sleep(IDLE);
    let idle_percent = (node.processor_seconds()? - before) / IDLE.as_secs_f64() * 100.0;
    let mut times = Vec::new();
    for change in 0..CHANGES {
        let start = Instant::now();
        write(change);
        streams
            .iter_mut()
            .try_for_each(|stream| read_until(stream, &format!("{name} {change}")))?;
        times.push(start.elapsed());
    }
    times.sort();
    println!(
        "| {what} | {name} | {} ms | {idle_percent:.0} % | {:.0} MB |",
        times[CHANGES / 2].as_millis(),
        node.resident_mb()?
    );
    Ok(())
}

fn read_until(stream: &mut BufReader<UnixStream>, expected: &str) -> Result<()> {
    let mut lines = String::new();
    while !lines.contains(expected) {
        ensure!(
            stream.read_line(&mut lines)? > 0,
            "the stream ended without `{expected}`: {lines}"
        );
    }
    Ok(())
}
