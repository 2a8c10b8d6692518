//! Measures real daemons on this machine: how long operations take.
//!
//! `cargo build --profile dist -p hivemind-node -p hivemind-benches && target/dist/daemons [ROW…] [--samples N]`
//!
//! | row | measures the time |
//! |---|---|
//! | `join` | from a new host to a member |
//! | `cold` | from the start of three killed voters to the first commit |
//! | `leader` | from the kill of the leader to the answer to one command at another voter, and to one read at a host |
//!
//! Without rows, it runs all. Each result is one line of text and one line of JSON.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use hivemind_benches::daemon_host::{Host, Programs, can_commit, can_read};
use hivemind_benches::measurement_output::print_times;

const USAGE: &str = "usage: daemons [join|cold|leader]… [--samples N]";
/// Number of voters in every row.
const VOTERS: usize = 3;
/// Interval between two attempts to commit.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(25);
/// Largest number of attempts.
const MAX_ATTEMPTS: usize = 1_000;

fn main() -> Result<()> {
    let (mut rows, mut samples) = (Vec::new(), 50);
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--samples" => samples = arguments.next().context(USAGE)?.parse().context(USAGE)?,
            row @ ("join" | "cold" | "leader") => rows.push(row.to_owned()),
            other => bail!("unknown argument {other}\n{USAGE}"),
        }
    }
    ensure!(samples > 0, "--samples must be at least 1");
    let is_selected = |row: &str| rows.is_empty() || rows.iter().any(|wanted| wanted == row);
    let programs = Programs::find()?;
    if is_selected("join") {
        join(&programs, samples)?;
    }
    if is_selected("cold") {
        cold(&programs, samples)?;
    }
    if is_selected("leader") {
        leader(&programs, samples)?;
    }

    Ok(())
}

fn start_first_voter(programs: &Programs) -> Result<Host> {
    let mut host = Host::first(programs, "v1")?;
    host.start();
    host.wait_until_ready();
    Ok(host)
}

/// Starts three hosts, and waits until all are voters.
fn start_voters(programs: &Programs) -> Result<Vec<Host>> {
    let mut hosts = vec![start_first_voter(programs)?];
    let token = hosts[0].run_cli(&["token", "create", "--voter", "--uses", "2"])?;
    for name in (2..=VOTERS).map(|number| format!("v{number}")) {
        let mut host = Host::join(programs, &name, &token, true)?;
        host.start();
        host.wait_until_ready();
        hosts.push(host);
    }
    wait_until("three hosts vote", || Ok(leader_and_voter_count(&hosts[0])?.1 == VOTERS))?;
    Ok(hosts)
}

/// Returns the leader's name and the number of voters.
fn leader_and_voter_count(host: &Host) -> Result<(Option<String>, usize)> {
    let answer: serde_json::Value = serde_json::from_str(&host.run_cli(&["voters", "--json"])?)?;
    let voters = answer["voters"].as_array().context("no voters in the answer")?;
    let leader_name = answer["leader"]["name"].as_str().map(str::to_owned);
    Ok((leader_name, voters.iter().filter(|voter| voter["voting_status"] == "voter").count()))
}

fn wait_until(what: &str, mut reached: impl FnMut() -> Result<bool>) -> Result<()> {
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(60) {
        if reached()? {
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    bail!("timed out after a minute, waiting until {what}")
}

fn join(programs: &Programs, samples: usize) -> Result<()> {
    let founder = start_first_voter(programs)?;
    let token = founder.run_cli(&["token", "create", "--uses", &samples.to_string()])?;
    let mut times = Vec::new();
    for sample in 0..samples {
        let start = Instant::now();
        let mut host = Host::join(programs, &format!("h{sample}"), &token, false)?;
        host.start();
        host.wait_until_ready();
        times.push(start.elapsed());
        host.run_cli(&["leave"])?;
    }
    print_times("bare host to member", &mut times);
    Ok(())
}

fn cold(programs: &Programs, samples: usize) -> Result<()> {
    let mut hosts = start_voters(programs)?;
    let mut times = Vec::new();
    for _ in 0..samples {
        hosts.iter_mut().try_for_each(Host::kill)?;
        let start = Instant::now();
        hosts.iter_mut().for_each(Host::start);
        times.push(time_to_first_commit(&hosts, start)?);
    }
    print_times("cold start of three voters", &mut times);
    Ok(())
}

fn leader(programs: &Programs, samples: usize) -> Result<()> {
    let mut hosts = start_voters(programs)?;
    let token = hosts[0].run_cli(&["token", "create"])?;
    let mut host = Host::join(programs, "h1", &token, false)?;
    host.start();
    host.wait_until_ready();
    let (mut commits, mut reads) = (Vec::new(), Vec::new());
    for sample in 0..samples {
        let mut leader_name = None;
        wait_until("there is a leader", || {
            leader_name = leader_and_voter_count(&hosts[0])?.0;
            Ok(leader_name.is_some())
        })?;
        let at = ["v1", "v2", "v3"].iter().position(|name| Some(*name) == leader_name.as_deref()).context("unknown leader")?;
        // The last sample has ended with a heartbeat. Kills must fall on all times between two of them.
        std::thread::sleep(Duration::from_millis(300 + (200 * sample / samples) as u64));
        let mut killed = hosts.remove(at);
        killed.kill()?;
        let (start, reader) = (Instant::now(), host.socket());
        let read = std::thread::spawn(move || can_read(&reader).map(|is_read| (is_read, start.elapsed())));
        let is_committed = can_commit(&hosts[sample % hosts.len()].socket())?;
        commits.push(start.elapsed());
        let (is_read, took) = read.join().map_err(|_| anyhow!("the reader panicked"))??;
        reads.push(took);
        ensure!(is_committed && is_read, "the answer to the first command or read is an error");
        killed.start();
        killed.wait_until_ready();
        hosts.insert(at, killed);
        wait_until("the restarted voter knows the leader", || Ok(leader_and_voter_count(&hosts[at])?.0.is_some()))?;
    }
    print_times("leader killed to commit", &mut commits);
    print_times("leader killed to read", &mut reads);
    Ok(())
}

/// Returns the time from `start` to the first commit. Sends an attempt to each host in turn, every few milliseconds.
fn time_to_first_commit(hosts: &[Host], start: Instant) -> Result<Duration> {
    let (done, results) = mpsc::sync_channel(MAX_ATTEMPTS);
    let is_finished = Arc::new(AtomicBool::new(false));
    let mut last = None;
    for attempt in 0..MAX_ATTEMPTS {
        let (done, stop, socket) = (done.clone(), is_finished.clone(), hosts[attempt % hosts.len()].socket());
        std::thread::spawn(move || {
            if stop.load(Ordering::Relaxed) {
                return;
            }
            // The receiver may be gone, because an earlier attempt succeeded.
            let _ = match can_commit(&socket) {
                Ok(true) => done.send(Ok(start.elapsed())),
                Ok(false) => Ok(()),
                Err(error) => done.send(Err(error)),
            };
        });
        match results.recv_timeout(ATTEMPT_INTERVAL) {
            Ok(Ok(took)) => {
                is_finished.store(true, Ordering::Relaxed);
                return Ok(took);
            }
            // The daemon does not listen yet, or the attempt failed. Others are in progress.
            Ok(Err(error)) => last = Some(error),
            Err(_) => {}
        }
    }
    Err(last.unwrap_or_else(|| anyhow!("no daemon answers"))).with_context(|| format!("nothing was committed in {:?}", start.elapsed()))
}
